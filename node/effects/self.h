/* What this node is: its configuration, the phase of its life, and what the store has told about
 * it. Every part reads this ownership. node/runtime writes the configuration and the phase,
 * node/ownership what the store says, node/ops what an operator wants. Nobody else writes here. */
#ifndef TROUPE_NODE_SELF_H
#define TROUPE_NODE_SELF_H

#include "common/base/arena.h"
#include "common/base/sm.h"
#include "storage/store.h"

struct black_box;
struct history_kept;
struct lineage;
struct outside;
struct troupe_kind;
struct worker_hello;

/* A point in time. mono_ns: CLOCK_BOOTTIME, wall_ms: CLOCK_REALTIME since 1970. */
struct runtime_time {
    uint64_t mono_ns;
    uint64_t wall_ms;
};

#define BACKLOG_BYTES_MAX ((uint64_t)256 << 20) /* the highest `backlog-max` */

/* The limits on an entity's messages, reminders and tasks; 0 = the default in brackets. Only
 * bytes_max is a setting. Tests shrink the others. */
struct backlog_config {
    uint64_t bytes_max;        /* [64 MiB] of one entity */
    uint32_t receipts_max;     /* [131,072] senders that one entity remembers */
    uint32_t row_bytes;        /* [4 KiB] larger plans or keys are stored as entries */
    uint32_t window;           /* [256] messages in flight to one recipient */
    uint32_t flights_max;      /* [1,024] messages in flight to all recipients */
    uint32_t flight_bytes_max; /* [4 MiB] of these */
    uint32_t slowed_above;     /* [20,000] deliverable messages and queued tasks */
    uint32_t unsaved_bytes; /* [4 MiB] of unsaved entries, from which calls wait for the commit */
};

struct runtime_config {
    /* The node. Strings are copied. */
    const char *name; /* unique in the cluster, at most STORE_NAME_BYTES_MAX */
    const char *cluster;
    const char *address; /* where clients reach it */
    /* Where other nodes reach it, "host:port": gossip, and forwarded calls and transfers. NULL = no
     * other node shall know of it: it is a cluster by itself. */
    const char *gossip_address, *peer_address;
    const char *zone;      /* what fails together; NULL = "" */
    uint32_t weight;       /* 0 = 1: its share of the partitions, at most RING_WEIGHT_MAX */
    uint32_t members_max;  /* [1,024] nodes known at once, dead ones included */
    const char *proof;     /* see struct store_register */
    const char *version;   /* for status */
    const char *revision;  /* likewise: of the program's sources; NULL = unknown */
    const char *store_url; /* for status: without a password */
    uint64_t incarnation;  /* unlike any other run's of this name: the wall clock in ns will do */
    uint64_t seed;         /* of troupe_random and of jitter */
    uint32_t partitions;   /* 0 = 4,096 */

    const struct troupe_kind *const *kinds;
    size_t kinds_n;
    /* Programs whose workers run the callbacks of some of these kinds: what each says of itself. */
    const struct worker_hello *const *programs;
    size_t programs_n;
    /* A slot that holds `kinds`, in which the node publishes their changes; may be NULL. */
    struct catalog_slot *catalog;
    uint32_t worker_timeout_ms; /* [10,000] a worker that is silent for so long is ended */

    /* Limits and intervals; 0 = the default in brackets. */
    uint32_t lease_ttl_ms;   /* [5,000] */
    uint32_t lease_renew_ms; /* [1,000] */
    uint32_t neighbors;      /* [3] other nodes whose lease rows every renewal reads */
    /* [600,000] A node that nobody could evict serves for this long without the store. */
    uint32_t outage_grace_ms;
    bool outage_fence;  /* store_outage = fence: stop serving at the lease's deadline in any case */
    bool single_writer; /* the store commits one request at a time, as SQLite does */
    uint64_t entities_max; /* [unlimited] resident entities, beyond which the coldest are stopped */
    uint64_t memory_bytes_max;      /* [unlimited] the same by estimated memory */
    uint64_t entry_cache_bytes_max; /* [a quarter of that, or 256 MiB] of cached entries */
    uint32_t calls_waiting_max;     /* [1,000,000] calls queued for loads and restarts, in all */
    uint32_t calls_gated_max; /* [200,000] replies waiting for a commit; when the store is down too,
                                 calls of durable methods are refused at once beyond it */
    uint32_t polls_max;       /* [2,048] of callers who wait for news, a quarter of them from one
                                 connection; at most 2,048 */
    uint32_t web_polls_max;   /* [10,000] of those that came in on the web port */
    uint32_t save_rows_max;   /* [1,000] rows of one commit */
    uint32_t save_bytes_max;  /* [4 MiB] of one commit, reached by the row that exceeds it */
    uint32_t saves_in_flight_max; /* [8] */
    uint32_t load_keys_max;       /* [1,024] */
    uint32_t loads_in_flight_max; /* [4] */
    uint32_t state_bytes_max;     /* [4 MiB] of one saved state, at most STORE_STATE_BYTES_MAX */
    struct backlog_config backlog;
    uint64_t handoff_bytes_per_s; /* of state given away, on average; 0: no limit */
    uint32_t handoff_concurrency; /* [2] batches of partitions given away at once, at most 8 */
    uint64_t slow_call_ms;        /* calls that take longer are logged; 0: none */
    uint64_t slow_commit_ms;      /* commits that take longer, on average, are slow; 0: none */
    uint32_t drain_ms;            /* [30,000] at the stop: for partitions to move to other nodes */
    uint32_t
        stop_waits_ms; /* limits the waits for calls in flight at the stop; 0: no further limit */
    uint32_t task_grace_ms; /* how long a stopping node waits for running tasks; 0: not at all */
    /* Returns the TZif data of a time zone, valid until the end of the step, or no bytes if the
     * zone is unknown. NULL: only UTC is known. */
    struct troupe_bytes (*find_zone)(void *data, const char *name);
    void *zones_data;
    /* The driver's clock, which goes on while a step is under way; on that of runtime_time.mono_ns.
     * NULL: there is none, and no step takes any time. See node/effects/turn.h. */
    uint64_t (*clock_ns)(void *data);
    void *clock_data;
    /* Returns the memory of the plug-in that contains this address, as common/os/image.h does.
     * Returns NULL if it is unknown. */
    struct troupe_bytes (*image_of)(const void *address);
    /* Returns a hash of the plug-in that has this kind, for index_revision. May be NULL. */
    uint32_t (*code_of)(void *data, const struct troupe_kind *def);
    void *code_data;
    /* What the node can tell of the world to those who look at it; must outlive the runtime. NULL:
     * nothing, and no history is kept. */
    const struct outside *outside;
    /* Where callbacks of kinds are written down, with the names and versions of the kinds as their
     * driver knows them; it must outlive the runtime. NULL: nowhere that lasts. */
    struct black_box *black_box;
    /* The history of the runs before, to which this one's is added; must outlive the runtime. NULL:
     * the history ends with the run. */
    struct history_kept *history;
    struct lineage *lineage; /* must outlive the runtime; NULL: the node has no guardian */
    /* Where records of unsaved changes outlive the process (common/base/trail.h): all zeros, or an
     * empty trail; aligned to 16, and it must outlive the runtime. NULL: there is no trail. */
    void *trail;
    size_t trail_bytes;
    /* Makes sure that the first `bytes` of the trail can be touched, and returns whether they can:
     * a file system may be full. NULL: all of it can. */
    bool (*trail_reserve)(void *data, size_t bytes);
    /* Gives memory of the trail back: see trail.release. NULL: none is given back. */
    void (*trail_release)(void *data, size_t offset, size_t bytes);
    void *trail_data;
    /* Why the guardian cannot write an earlier run's records, or "". Another process changes the
     * text at any time, but it is always terminated. NULL: there is no guardian. */
    const char *recovery_problem;
    uint64_t warm_entities_max; /* [100,000] after a failover: loaded before they are called */
    bool is_development;        /* the node runs under `troupe dev`, and logs advice for authors */
    bool warm_off;              /* after a failover nothing is loaded before it is called */
};

enum { RUNTIME_SECURITY_BYTES = 512 };

enum runtime_phase {
    RUNTIME_STARTING, /* registering, claiming; calls wait */
    RUNTIME_SERVING,
    RUNTIME_SUSPENDED, /* the lease ran out: nothing is answered from memory until the store has
                          confirmed us */
    RUNTIME_STOPPING,  /* no more calls; persisting */
    RUNTIME_STOPPED,   /* all is persisted, the lease is given back, nothing is out: exit 0 */
    RUNTIME_FAILED, /* cannot go on (the name is taken, the store is of another version): exit with
                       failure_code */
};

struct self {
    struct runtime_config config; /* with defaults filled in, strings in arena */
    struct arena *arena;          /* lives as long as the node */
    unsigned partition_bits;      /* partitions = 2 to the power of this */
    enum runtime_phase phase;
    int failure_code; /* in phase FAILED */
    char failure[STORE_ERRMSG_BYTES + 256];
    bool draining;    /* the node gives everything away, and then stops */
    bool drain_asked; /* an operator wants the node to own nothing, and to go on running */

    /* While it stops: answers are waited for until then, and entities' messages to each other are
     * executed until then. */
    uint64_t answers_until_ns, letters_until_ns;

    char security[RUNTIME_SECURITY_BYTES]; /* for status, as the driver has told */

    /* As the store has told. */
    uint64_t generation; /* of this run; 0: not registered yet */
    char cluster_uid[STORE_UID_BYTES + 1];
    uint64_t server, timeline; /* the latest server of the store that has answered */
    bool timeline_known;       /* some server has answered */
    uint64_t timeline_ns;      /* when the store was seen to have failed over; 0 = never */
    uint64_t restores;         /* how often the store was seen to have been restored */
};

/* Which phase may follow which; by enum runtime_phase. */
extern const struct sm_state runtime_phases[];
const char *runtime_phase_name(enum runtime_phase phase);

/* Returns a setting, or its default when it is 0. */
uint32_t or_default(uint32_t value, uint32_t fallback);

/* Returns a number that all nodes on the same timeline of the store share, or 0 if the store cannot
 * tell servers apart. */
static inline uint64_t self_history(const struct self *self)
{
    return self->server > self->restores ? self->timeline + 1 : 0;
}

/* Returns how long a stopping node waits for something that usually gets `ms`. */
static inline uint32_t self_stop_wait_ms(const struct self *self, uint32_t ms)
{
    uint32_t most_ms = self->config.stop_waits_ms;
    return most_ms != 0 && most_ms < ms ? most_ms : ms;
}

#endif
