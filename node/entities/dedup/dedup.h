/* Request deduplication, for exactly-once effects. The *window* holds the request ids that an
 * entity has executed, with their replies. The window is part of the entity's row, so the state and
 * the ids that produced it share one version and one write.
 *
 * A request id is (client, sequence). A client's sequences grow: ms since 1970 << 20 | counter. A
 * forgotten id is never executed again, whatever any clock says, because each way of forgetting
 * leaves a bound:
 * - A request says below which sequence its client has all replies (`acked`). Those entries are
 *   dropped at once. The bound stays in the client's entry as its *floor*, and ids below the floor
 *   are refused (RIFL, SOSP 2015, §3). A client that calls sequentially costs one entry.
 * - Old or excess entries are dropped. The highest sequence dropped this way is the *horizon*,
 *   which is kept forever. Unknown ids up to the horizon are refused.
 * - At DEDUP_BYTES_MAX, a client with many unacked calls loses the lower half of its entries, and
 *   its floor rises as if it had acked them. This avoids raising the horizon.
 *
 * So an id is new only if it is not in the window, not below its client's floor, and above the
 * horizon. No executed id is ever new: neither a retry, nor a first attempt that arrives after its
 * retry was forgotten.
 *
 * Clocks only decide how early an id is refused. An entry is kept for the kind's window_ms (10 min)
 * while the window is within DEDUP_BUDGET_BYTES, for 30 s beyond that budget, and for less only at
 * DEDUP_BYTES_MAX or ids_max. Space permitting, an entry also stays until its sequence is 30 s in
 * the past. So the horizon lags the clock by 30 s, and refuses no client whose clock is off by
 * less. To preserve that lag, sequences too far ahead of the node's clock are refused
 * (dedup__ahead_ms). A refusal tells the client from which sequence to continue.
 *
 * *Silent* clients, such as those of protocol version 1, never ack, and ignore the sequence in a
 * refusal. So no clock applies to them while there is space: their sequences may be ahead, and
 * their latest replies are kept at any age. Forgetting a silent client's entry raises its floor,
 * not the horizon. Floors are dropped last: only beyond the budget, and once they are in the past.
 *
 * An id made from an idempotency key (proto/rpc.h) has a different sequence in each attempt, so it
 * is matched by `client`. Such an id is known while it is in the window, and new afterwards. It is
 * not checked against the horizon and does not raise the horizon.
 * Keys, including UUIDv7 keys, do not count against the budget: only DEDUP_BYTES_MAX and ids_max
 * evict a key before window_ms has passed. Steps of the wall clock do not count as age.
 *
 * A *rejection* is the reply to a call that changed nothing. It is recorded so that a delayed
 * attempt cannot succeed later. Recording causes no write: the entry is saved with the next change,
 * which is the first that could let the delayed attempt succeed. The rejection of a request id is
 * an ordinary entry. The rejection of a key applies only to attempts that arrived before it, so the
 * key can be used again. It is stored under a derived key.
 *
 * Where the kind allows it, keys and ids move to an *archive* (archive.h) before the window is
 * full. They are still "in the window" for all of the above, but have the archive's limits.
 *
 * The module is pure. It does not allocate under a steady load that fits. */
#ifndef TROUPE_NODE_ENTITIES_DEDUP_DEDUP_H
#define TROUPE_NODE_ENTITIES_DEDUP_DEDUP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/arena.h"
#include "common/base/prefetch.h"
#include "troupe/bytes.h"

enum {
    DEDUP_WINDOW_MS = 600000,     /* a kind's default window_ms */
    DEDUP_TOMBSTONE_MS = 3600000, /* minimum window_ms when a deleted entity's row is loaded */
    DEDUP_KEEP_MS = 30000,        /* minimum time for which an entry is kept, within BYTES_MAX */
    DEDUP_BUDGET_BYTES = 1024,    /* above this size, entries older than KEEP_MS are dropped */
    DEDUP_BYTES_MAX = 64 << 10,
    DEDUP_ROOMY_BYTES_MAX = 1 << 20, /* replaces it while entries wait for the archive */
    DEDUP_REPLY_BYTES_MAX = 4096,    /* of a larger reply, only the id and status are kept */
    DEDUP_REJECTION_BYTES_MAX = 256, /* a longer OK reply is a query result, not a rejection */
    DEDUP_SILENT_REPLIES = 64,       /* replies kept at any age, for all silent clients together */
    DEDUP_CLIENT_REPLIES = 64,       /* at BYTES_MAX, a client with more entries loses half */
    DEDUP_BLOCK_BYTES_MAX = 4 << 20  /* largest persisted window that dedup_parse accepts */
};

/* The status of an executed id whose reply is deferred and not yet given. */
enum { DEDUP_OWED = 31 };

struct dedup; /* NULL = empty */

struct dedup_id {
    uint64_t client, sequence;
    uint64_t acked; /* the client has received or abandoned all replies below this; 0: unknown */
};

/* The node's wall clock, and the kind's limits for the window. */
struct dedup_time {
    uint64_t now_ms, window_ms;
    uint32_t ids_max; /* limit for all clients together; 0: as many as fit */
    int64_t steps_ms; /* sum of the steps that the node's wall clock has made */
    /* For dedup_parse: the writer's clock may have been behind by up to behind_ms, and the entries
     * that this affects were made before behind_until_ms. */
    int64_t behind_ms;
    uint64_t behind_until_ms;
};

struct dedup_reply {
    uint8_t status;
    bool kept;                   /* false: the payload was too large or has been dropped */
    bool durable;                /* the reply waited, or must wait, for the change's commit */
    bool is_withheld;            /* for dedup_add: keep only the id and the status */
    struct troupe_bytes payload; /* if status is not OK: the error, as error_store writes it */
};

enum dedup_verdict {
    DEDUP_NEW,   /* not executed yet: execute the request */
    DEDUP_DONE,  /* executed; found->reply is valid until the window next changes */
    DEDUP_OLD,   /* may have been executed and forgotten */
    DEDUP_AHEAD, /* the sequence is too far in the future */
};

struct dedup_found {
    struct dedup_reply reply;
    /* For OLD and AHEAD: sequences above this are new. A client that has already used higher
     * sequences needs a new client id. */
    uint64_t from;
    uint64_t ahead_ms; /* AHEAD: how far ahead of the node's clock */
    bool own;          /* OLD: because of the client's own floor, not the horizon */
};

enum dedup_verdict dedup_look(const struct dedup *d, const struct dedup_id *id,
                              const struct dedup_time *time, struct dedup_found *found);
/* Adds an executed id for which dedup_look returned DEDUP_NEW. Ignores reply->kept. Returns 0, or
 * TROUPE_ENOMEM with nothing changed. */
int dedup_add(struct dedup **d, const struct dedup_id *id, const struct dedup_time *time,
              const struct dedup_reply *reply);
/* Stores the reply of an id that dedup_look found with status DEDUP_OWED. Ignores reply->kept.
 * Returns 0, or TROUPE_ENOMEM with the id still owed. */
int dedup_answer(struct dedup **d, const struct dedup_id *id, const struct dedup_time *time,
                 const struct dedup_reply *reply);
/* Records the reply to a new id that changed nothing, unless the status invites a retry. Never
 * evicts an executed key to make room. Returns 0, or TROUPE_ENOMEM. */
int dedup_reject(struct dedup **d, const struct dedup_id *id, const struct dedup_time *time,
                 const struct dedup_reply *reply);
/* Returns whether the id is a key that was rejected less than age_ms ago, and sets *reply if so. */
bool dedup_was_rejected(struct dedup *d, const struct dedup_id *id, const struct dedup_time *time,
                        uint64_t age_ms, struct dedup_reply *reply);
/* Raises the horizon to a time, or to now if that is earlier, because the ids from before it have
 * been erased. Returns 0, or TROUPE_ENOMEM. */
int dedup_forget_before(struct dedup **d, uint64_t ms, const struct dedup_time *time);
/* Shifts the entries' times by the clock steps since the last call. Accepts NULL. */
void dedup_follow_clock(struct dedup *d, const struct dedup_time *time);
/* Returns how many executed keys were evicted before their time since the last call. */
uint32_t dedup_take_evicted(struct dedup *d);
/* Serializes the window into the arena. Returns no bytes if there is nothing to keep, and NULL data
 * with a nonzero len if out of memory. */
struct troupe_bytes dedup_write(const struct dedup *d, struct arena *arena);
/* Parses and fully validates a persisted window, also in older formats, and drops expired entries.
 * Returns 0, TROUPE_EMALFORMED or TROUPE_ENOMEM. */
int dedup_parse(struct dedup **d, struct troupe_bytes bytes, const struct dedup_time *time);
/* Prefetches the window's header and first entry; most windows have only one entry. */
static inline void dedup_prefetch(const struct dedup *d)
{
    prefetch_bytes(d, PREFETCH_SMALL_BYTES);
}
/* Returns the bytes that the window takes without its archive, and with it. Both accept NULL. */
size_t dedup_block_bytes(const struct dedup *d);
size_t dedup_memory(const struct dedup *d);
void dedup_free(struct dedup *d);

#endif
