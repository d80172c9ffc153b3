/* What a node can ask its driver about the world while it steps, for those who look at the node:
 * figures of the process and its ports, the last lines of the log. Nothing that the node
 * does depends on an answer. Without a driver that can tell (a simulation), the node keeps no
 * history, and all of this is 0. */
#ifndef TROUPE_NODE_OUTSIDE_H
#define TROUPE_NODE_OUTSIDE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/arena.h"

enum outside_port { PORT_CLIENTS, PORT_NODES, PORT_WEB, PORTS_N };

struct outside_port_figures {
    uint64_t open;              /* connections, now */
    uint64_t accepted, refused; /* so far; refused: no slot was free, or TLS failed */
    uint64_t tls_failures;      /* of these: handshakes that came to nothing */
};

struct outside_figures {
    uint64_t cpu_us; /* that the process has used */
    uint64_t memory_bytes, descriptors, descriptors_max;
    uint64_t started_ms;   /* since 1970 */
    uint64_t loop_lag_us;  /* how late the loop's timer was, at worst, since the last time this was
                              asked */
    uint64_t log_lines[4]; /* by level */
    uint64_t log_lines_lost;
    uint64_t no_memory; /* how often a port has found rpc-memory-max used up */
    uint64_t certificate_ends_s;
    uint32_t store_allowed, store_used; /* database connections; see struct store_room */
    bool store_is_low, store_shares_lease, store_has_async_standbys_only;
    uint64_t tokens_refused, tokens_checked; /* so far; checked: signed ones */
    uint64_t beyond_share; /* calls and connections that were refused, as their user had too many */
    uint64_t web_requests, web_streams; /* so far; open now */
    struct outside_port_figures ports[PORTS_N];
};

/* Of a line of the log. */
struct outside_field {
    const char *key, *value;
};

struct outside_line {
    uint64_t number, at_ms;
    uint8_t level; /* enum runtime_log_level */
    const char *message;
    const struct outside_field *fields;
    size_t fields_n;
};

struct outside_log_level {
    const char *level, *configured; /* names, which live as long as the process */
    uint32_t left_ms;               /* until the configured one counts again; 0: no time is set */
};

enum { RELOAD_PROGRAM_BYTES = 128, RELOAD_WHY_BYTES = 512 };
enum reload_state { RELOAD_PENDING, RELOAD_DONE, RELOAD_FAILED, RELOAD_UNSUPPORTED };

/* The outcome of a reload for one worker; see WorkerReload in status.proto. */
struct outside_worker {
    enum reload_state state;
    bool external;
    char program[RELOAD_PROGRAM_BYTES], why[RELOAD_WHY_BYTES];
};

struct outside_reload {
    uint32_t wanted, begun; /* numbers of the latest reloads */
    struct outside_worker *workers;
    size_t workers_n;
};

/* Each may be NULL. They are called by whoever steps the node, on any thread. */
struct outside {
    void *data;
    void (*figures)(void *data, struct outside_figures *figures);
    /* Lines behind that number, of that level at least, the oldest first; with `after` 0 the last
     * ones. They are copied into the arena. *next: the number of the last line that was looked at.
     */
    size_t (*log)(void *data, uint64_t after, uint8_t level, size_t max, struct arena *arena,
                  const struct outside_line **lines, uint64_t *next);
    /* As --print-config writes them, without secrets. NULL: both functions below are NULL, too. */
    const char *settings;
    const char *trace_url; /* the setting, or NULL */
    struct outside_log_level (*log_level)(void);
    /* Takes "" for the configured level, and for_ms 0 for no end. False: there is no such level. */
    bool (*set_log_level)(const char *level, uint32_t for_ms);
    /* The node itself starts the workers of so many programs, the first ones of the configuration,
     * and so many of each. */
    uint32_t programs_n, copies;
    const char *machine; /* see NodeStatus in status.proto */
    uint32_t machine_nodes;
    bool reports_reloads; /* the driver answers the effect `reload` with RUNTIME_RELOADED */
    void *pool;           /* of workers; NULL: the node has none */
    /* Copies the outcome of the latest reload into the arena. Returns false if memory runs out. */
    bool (*last_reload)(void *pool, struct arena *arena, struct outside_reload *reload);
};

#endif
