/* Parses `hello`, a worker's first message, which declares the kinds that the worker serves
 * (docs/reference/worker-protocol.md). */
#ifndef TROUPE_NODE_HELLO_H
#define TROUPE_NODE_HELLO_H

#include "common/base/arena.h"
#include "proto/json/type.h"
#include "troupe/entity.h"

enum {
    WORKER_PROTOCOL = 1,
    WORKER_SLOTS = 128, /* default number of errands that a worker runs at once */
    WORKER_SLOTS_MAX = 4096,
    WORKER_TIMEOUT_MS = 10000, /* default timeout of a call */
    WORKER_WHY_BYTES = 512,
};

/* Callbacks other than method calls, in the order in which they appear in an errand. */
enum worker_type {
    WORKER_UPGRADE,
    WORKER_JUDGE,
    WORKER_START,
    WORKER_TAKEN,
    WORKER_REREAD,
    WORKER_TIMER,
    WORKER_REMINDER,
    WORKER_EVENT,
    WORKER_SENT,
    WORKER_TYPES_N,
};
/* Protocol name of each type, such as "upgrade" for WORKER_UPGRADE. */
extern const char *const worker_type_names[WORKER_TYPES_N];

struct worker_kind {
    struct troupe_kind kind;     /* the kind as the node runs it; payloads and states are JSON */
    unsigned handles;            /* bit 1 << enum worker_type for each callback that the kind has */
    const uint32_t *timeouts_ms; /* timeout of each method */
    const char *const *texts;    /* one-line description of each method, or "" */
};

struct worker_hello {
    const char *program, *code; /* the program's name and version, for display */
    uint32_t slots;
    const struct worker_kind *kinds;
    size_t kinds_n;
};

/* Parses a `hello` message; `text` is the JSON value of its "hello" member. Each kind gets the
 * callback functions of `callbacks`, whose other fields are ignored. The result lives in the arena.
 * Errors, explained in `why`: TROUPE_EMALFORMED, TROUPE_EVERSION (another protocol version),
 * TROUPE_ENOMEM. */
int worker_hello_read(struct arena *arena, struct troupe_bytes text,
                      const struct troupe_kind *callbacks, struct worker_hello *hello,
                      char why[WORKER_WHY_BYTES]);

/* Returns whether two workers declare the same kinds, so that either can run the other's errands.
 * If not, `why` names the difference. */
bool worker_kinds_match(const struct worker_hello *a, const struct worker_hello *b,
                        char why[WORKER_WHY_BYTES]);

#endif
