/* The request ids of a client. They are drawn here, and this code knows up to which id all calls
 * have been answered.
 *
 * A sequence is a time (ms since 1970 << 20) and a counter, and grows. The time is this machine's
 * until a node says that it is wrong (`sequence_from`). From then on it is that node's, as far as
 * the client knows it. If that time is behind what has been drawn already, the client takes a new
 * random number. Calls under way with ids of the old number are retried as they are.
 *
 * To know what has been answered (RIFL, SOSP 2015, §3), batches are counted in *spans*, in the
 * order in which their ids were drawn. Nothing below the beginning of the first span with an
 * unanswered batch is under way. There are at most IDS_SPANS spans. If all of them are open, the
 * latest takes further batches, and the limit is then a little less exact. */
#ifndef TROUPE_SDK_C_IDS_H
#define TROUPE_SDK_C_IDS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { IDS_SPANS = 256, IDS_NO_SPAN = IDS_SPANS };

struct ids_span {
    uint64_t first;   /* sequences of its batches are not below */
    atomic_uint open; /* batches that are not answered yet */
    bool of_an_other; /* of an earlier number of this client's */
};

struct ids {
    uint64_t client;  /* the number of today; unlike 0 */
    uint64_t last;    /* the highest sequence drawn */
    uint64_t add_ms;  /* to this machine's clock; modulo 2^64 */
    unsigned head, n; /* spans in use, as a ring */
    struct ids_span spans[IDS_SPANS];
};

/* Returns a random number that nobody can predict, so that no two clients share request ids; never
 * 0. */
uint64_t ids_random(void);

/* ---- with the client's lock ---- */

/* Begins a span, and returns it: everything drawn from now on belongs to a batch of it. */
unsigned ids_begin(struct ids *ids, uint64_t wall_ms);
static inline uint64_t ids_draw(struct ids *ids)
{
    return ++ids->last;
}
/* Returns the sequence below which all have been answered, or given up. */
uint64_t ids_acked(struct ids *ids);
/* Notes that a node has refused ids of this number, and above which it would take new ones. */
void ids_learn(struct ids *ids, uint64_t client, uint64_t from, uint64_t wall_ms);
/* Lets a batch draw its ids anew. Returns its span from now on. */
unsigned ids_begin_again(struct ids *ids, unsigned span, uint64_t wall_ms);

/* ---- without ---- */

/* Notes that the batch will not be sent again. */
static inline void ids_answered(struct ids *ids, unsigned span)
{
    if (span != IDS_NO_SPAN)
        atomic_fetch_sub_explicit(&ids->spans[span].open, 1, memory_order_release);
}

#endif
