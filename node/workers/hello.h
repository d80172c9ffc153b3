/* The first message of a worker: the kinds that it serves (docs/workers.md, `hello`).
 */
#ifndef TROUPE_NODE_HELLO_H
#define TROUPE_NODE_HELLO_H

#include "common/base/arena.h"
#include "proto/json/type.h"
#include "troupe/entity.h"

enum {
    WORKER_PROTOCOL = 1,
    WORKER_SLOTS = 128, /* unless it says otherwise */
    WORKER_SLOTS_MAX = 4096,
    WORKER_TIMEOUT_MS = 10000, /* of a call, likewise */
    WORKER_WHY_BYTES = 512,
};

/* Types of calls beside those of methods; in the order in which an errand has them. */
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
/* "upgrade" for WORKER_UPGRADE, and so on. */
extern const char *const worker_type_names[WORKER_TYPES_N];

struct worker_kind {
    struct troupe_kind kind;     /* as the node has it; its payloads and states are JSON */
    unsigned handles;            /* 1 << enum worker_type, of those that it takes */
    const uint32_t *timeouts_ms; /* of its methods */
    const char *const *texts;    /* a line on each method for people, or "" */
};

struct worker_hello {
    const char *program, *code; /* for people */
    uint32_t slots;
    const struct worker_kind *kinds;
    size_t kinds_n;
};

/* Reads the message `hello`; text: what stands behind its name. callbacks: what runs the kinds'
 * callbacks; of the rest of it nothing counts. Everything is in the arena. Errors, and why says
 * what is wrong: TROUPE_EMALFORMED, TROUPE_EVERSION (another protocol), TROUPE_ENOMEM. */
int worker_hello_read(struct arena *arena, struct troupe_bytes text,
                      const struct troupe_kind *callbacks, struct worker_hello *hello,
                      char why[WORKER_WHY_BYTES]);

/* Returns whether both have the same kinds, and an errand of one can go to the other. If not, why
 * says what differs. */
bool worker_kinds_match(const struct worker_hello *a, const struct worker_hello *b,
                        char why[WORKER_WHY_BYTES]);

#endif
