/* Shared by the files of this folder. */
#ifndef TROUPE_NODE_HISTORY_HISTORY_IMPL_H
#define TROUPE_NODE_HISTORY_HISTORY_IMPL_H

#include "node/collections/entity/entries.h"
#include "node/history/history.h"
#include "node/history/summary.h"
#include "node/plans/entity/planning.h"
#include "node/workers/entity/invocation.h"
#include "proto/history/record.h"

static inline struct collection *history__log(const struct entity *e)
{
    return collections_find(entity__collections(e), troupe_bytes_of(HISTORY_COLLECTION), true);
}

static inline struct history_summary *history__summary(const struct entity *e)
{
    return entity__plans(e) == NULL ? NULL : entity__plans(e)->history;
}

/* Returns the options of the kind's current code, or NULL. */
static inline const struct worker_history *history__options(const struct kind *k)
{
    return k->worker == NULL ? NULL : k->worker->history;
}

static inline uint64_t history__next_change(const struct entity *e)
{
    const struct collection *log = history__log(e);
    return log == NULL ? 1 : log->next;
}

/* ---- log.c ---- */

/* Makes a new version in which only the history differs. */
void history__save(struct entities *es, struct entity *e, bool durable);
/* Appends the record of history__next_change, and trims the log. An empty record only uses up the
 * number. Returns the summary, or NULL if out of memory. */
struct history_summary *history__append(struct entities *es, struct entity *e,
                                        const struct worker_history *options,
                                        struct troupe_bytes record);

/* ---- recording.c ---- */

/* Returns the state after the newest record, without redaction. */
struct troupe_bytes history__recorded_state(const struct worker_entity *a);

/* ---- describe.c: each function adds members to a record ---- */

void history__put_time(struct json_text *t, uint64_t unix_ms);
/* Adds the time, and the method, request, user, sender and trace of the running callback. */
void history__put_cause(struct json_text *t, struct troupe_ctx *ctx, const struct redaction *r);
/* Adds `entries` and `effects`, from the effects of a worker's result. */
void history__put_effects(struct json_text *t, struct troupe_bytes effects,
                          const struct redaction *r);

#endif
