/* Keeps the records in a system collection, and removes them: see history.h. */
#include <stdlib.h>

#include "node/history/history_impl.h"
#include "node/maps/tables_out.h"

/* Calls wait for a commit long before this. Timers do not, so their records can be left out. */
enum { UNSAVED_BYTES_MAX = 32 << 20 };

bool history__exists(const struct entity *e)
{
    return summary_has_records(history__summary(e));
}

bool history__is_kept(const struct entities *es, const struct entity *e)
{
    const struct worker_entity *a = invocations__worker_entity(es, e);
    return history__exists(e) || (a != NULL && a->declared->history != NULL);
}

void history__save(struct entities *es, struct entity *e, bool durable)
{
    tables_out__spare(es, e);
    save__changed(es, e, durable);
}

/* ---- appending ---- */

static struct history_summary *ensure_summary(struct entity *e)
{
    struct plans *p = planning__plans(e);
    if (p != NULL && p->history == NULL)
        p->history = calloc(1, sizeof *p->history);
    return p == NULL ? NULL : p->history;
}

static struct collection *ensure_log(struct entities *es, struct entity *e)
{
    struct collection *log = history__log(e);
    if (log != NULL || entries__ensure(es, e) == NULL)
        return log;
    int rc = collections_add(entity__collections(e), troupe_bytes_of(HISTORY_COLLECTION), true,
                             true, effects_random(es->fx), &log);
    return rc == 0 ? log : NULL;
}

struct history_summary *history__append(struct entities *es, struct entity *e,
                                        const struct worker_history *options,
                                        struct troupe_bytes record)
{
    struct history_summary *summary = ensure_summary(e);
    struct collection *log = summary == NULL ? NULL : ensure_log(es, e);
    if (log == NULL || !collection_is_log(log) || log->next > ENTRY_SEQ_MAX)
        return NULL;
    uint8_t key[ENTRY_SEQ_BYTES];
    uint64_t change = log->next, expiry_ms = summary_expiry_ms(summary);
    if (record.len > 0 && record.len <= ENTRY_VALUE_BYTES_MAX &&
        log->pending_bytes < UNSAVED_BYTES_MAX)
        (void)collections_write(
            entity__collections(e), log,
            &(struct section_change){.key = entry_seq_key(change, key), .value = record});
    uint64_t low = change - log->low < options->changes ? log->low : change + 1 - options->changes;
    if (low != log->low || log->next == change)
        collection_set_bounds(log, low, change + 1);
    entries__keep(es, e);
    kinds_set_mark(es->kinds, MARK_HISTORY);
    summary->days = options->days;
    summary_add(summary, change, low, es->fx->now.wall_ms);
    if (summary_expiry_ms(summary) < expiry_ms && e->phase == ENTITY_ACTIVE)
        timers__rearm(es, e);
    return summary;
}

/* ---- removing ---- */

bool history__clear(struct entities *es, struct entity *e)
{
    struct worker_entity *a = invocations__worker_entity(es, e);
    struct history_summary *summary = history__summary(e);
    struct collection *log = history__log(e);
    bool changes = log != NULL || summary_has_records(summary);
    if (a != NULL)
        history__forget(a);
    if (summary != NULL)
        *summary = (struct history_summary){0};
    if (log != NULL) {
        collections_drop(entity__collections(e), log);
        entries__keep(es, e);
    }
    return changes;
}

/* An entity that will get more records keeps its empty log, so that their numbers continue. */
static void remove_expired(struct entities *es, struct entity *e, struct history_summary *summary,
                           bool goes_on)
{
    struct collection *log = history__log(e);
    uint64_t first = summary_expire(summary, es->fx->now.wall_ms);
    if (summary->periods_n == 0)
        summary->failed_n = 0;
    if (log == NULL || !collection_is_log(log) || (summary->periods_n == 0 && !goes_on)) {
        history__clear(es, e);
    } else if (first > log->low) {
        collection_set_bounds(log, first < log->next ? first : log->next, log->next);
        entries__keep(es, e);
    }
}

void history__expire(struct entities *es, struct entity *e)
{
    const struct worker_history *options = history__options(&es->kinds->all[e->kind]);
    struct history_summary *summary = history__summary(e);
    if (!summary_has_records(summary))
        return;
    uint32_t days = options == NULL ? summary->days : options->days;
    if (days == summary->days && summary_expiry_ms(summary) > es->fx->now.wall_ms)
        return;
    INVARIANT(!e->in_transaction && !e->partial);
    summary->days = days;
    remove_expired(es, e, summary, options != NULL && !e->absent);
    history__save(es, e, false);
    save__want_soon(es, e);
    planning__rest(es, e);
    timers__rearm(es, e);
}

bool history__expire_and_stop(struct entities *es, struct entity *e)
{
    uint64_t now_ms = es->fx->now.wall_ms;
    bool is_woken = e->woken && summary_expiry_ms(history__summary(e)) <= now_ms;
    history__expire(es, e);
    if (!is_woken || !list_is_empty(&e->mailbox))
        return false;
    uint64_t due_ms = plans_wake(entity__plans(e)).due_ms;
    if (due_ms != 0 && due_ms <= now_ms + PLANNING_STAYS_MS)
        return false;
    entity__stop_soon(es, e);
    return true;
}

/* ---- gaps ---- */

/* Records are never overwritten, so those in memory fit on top of any part that the store has. If
 * the stored log is ahead or was dropped, as after a map's conflict, a new log replaces it. */
bool history__skip_lost(struct entities *es, struct entity *e, const struct section *refused,
                        bool is_fresh)
{
    struct entity_entries *own = entity__entries(e);
    struct collection *log = history__log(e);
    bool builds_on_store = false;
    if (log == NULL)
        return false;
    for (size_t i = 0; i < refused->n; i++)
        builds_on_store |= refused->all[i].number == log->number && refused->all[i].base > 0;
    if (!builds_on_store && (!is_fresh || own->has_new_history))
        return false;
    if (!builds_on_store) {
        own->has_new_history = true;
        log->number = (effects_random(es->fx) & INT64_MAX) | 1;
    }
    log->floor = log->base = 0;
    log->pending_bytes = log->bytes;
    return true;
}
