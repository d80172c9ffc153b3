/* A rescue writes records (common/base/record.h) into the store in the name of the run that made
 * them, which may be dead. Crash recovery does so with a trail (redo.h).
 *
 * The caller opens a rescue, adds all records, and then submits what rescue_next returns and hands
 * each answer to rescue_answer, until rescue_is_done. Records that come later need another rescue.
 *
 * Rows go sorted and in batches, several at once. A batch that fails is sent again for as long as
 * the store is away: the same write twice does no harm. A batch that the store refuses is halved
 * until the row at fault stands alone. After a failover of the store everything is written again.
 */
#ifndef TROUPE_NODE_TRAIL_RESCUE_H
#define TROUPE_NODE_TRAIL_RESCUE_H

#include "common/base/record.h"
#include "common/base/section.h"
#include "storage/store.h"

/* Returns the row that a record stands for, which points into the record's bytes. */
static inline struct store_row rescue_row(const struct record *r)
{
    return (struct store_row){
        .key = {.partition_id = r->partition_id, .kind = r->kind, .id = r->id},
        .epoch = r->epoch,
        .version = r->version,
        .deleted = r->deleted,
        .index_changed = true,
        .state = r->state,
        .envelope = r->envelope,
        .plans = r->plans,
        .wake = {.changed = r->wake.changed,
                 /* The next owner has to apply the changes of collections at once. */
                 .due_ms = envelope_has_section(r->envelope) ? 1 : r->wake.due_ms,
                 .reminders_n = r->wake.reminders_n,
                 .sends_n = r->wake.sends_n,
                 .parked_n = r->wake.parked_n},
        .base = {r->base_version, r->base_may_be_swept},
    };
}

struct rescue_options {
    const char *name; /* of the run whose records these are; copied */
    uint64_t generation;
    uint64_t mark_secret; /* see store_mark_hash */
    /* 0 = the default in brackets. */
    uint32_t rows_max;    /* [1,000] of one save */
    uint32_t bytes_max;   /* [4 MiB] of one save, reached by the row that exceeds it */
    uint32_t flights_max; /* [3] saves under way, at most 8 */
};

enum rescue_outcome {
    RESCUE_PENDING,
    RESCUE_WRITTEN, /* the store has each record, something newer, or a reason to leave it out */
    RESCUE_FENCED,  /* the partition is not that run's at that epoch any more */
    RESCUE_FAILED,  /* the store does not take some of its rows; the others are written */
};

struct rescue_partition {
    store_partition_id partition_id;
    uint64_t epoch; /* the highest of its records */
    enum rescue_outcome outcome;
    uint32_t rows_n;    /* entities */
    uint32_t written_n; /* of these, so far */
    uint32_t fenced_n;  /* of these, so far */
    uint32_t gaps_n;    /* of written_n: left out for good, see store_row.gap */
    uint32_t dropped_n; /* records of earlier epochs */
};

struct rescue;

/* Returns a new rescue, or NULL without memory. */
struct rescue *rescue_open(const struct rescue_options *options);
/* Frees the rescue, whose requests the store must not touch any more. NULL is fine. */
void rescue_close(struct rescue *r);

/* Adds a record, before the first rescue_next. It was read from `bytes`, which must stay unchanged
 * until rescue_close. Of several records for one entity the newest counts.
 *
 * The record is written under `epoch`. The store takes it for newer than any row of an earlier
 * epoch, so the caller has to know that it is. Returns 0, TROUPE_EINVAL or TROUPE_ENOMEM. */
int rescue_add(struct rescue *r, const struct record *record, struct troupe_bytes bytes,
               uint64_t epoch);

/* Returns a save to submit now, or NULL; call it until then. The request is the rescue's memory,
 * and its `data`, `done`, `next` and `driver` are the caller's to set. */
struct store_request *rescue_next(struct rescue *r, uint64_t now_ns);
/* Takes a request back that the store has answered. */
void rescue_answer(struct rescue *r, struct store_request *request, uint64_t now_ns);
/* Returns when rescue_next has something without a further answer; UINT64_MAX: never. */
uint64_t rescue_deadline(const struct rescue *r);

/* Returns how many requests are under way. */
size_t rescue_flights(const struct rescue *r);
/* Returns whether no partition is pending, and no request is under way. */
bool rescue_is_done(const struct rescue *r);
/* Returns the partitions that have records, ascending, from the first rescue_next on. An outcome
 * can go back to pending, by a failover of the store, as long as the rescue is not done. */
const struct rescue_partition *rescue_partitions(const struct rescue *r, size_t *n);
/* Returns why a row had to wait last, such as who has locked it; "": none had to. */
const char *rescue_obstacle(const struct rescue *r);

#endif
