/* Connects transactions to the node's event loop: see transactions.h. */
#include "node/transactions/transactions_impl.h"

enum { CONTENDED_S = 60 };

void transactions_init(struct transactions *ts)
{
    list_init(&ts->running);
    list_init(&ts->waiting);
    list_init(&ts->open);
    list_init(&ts->sealed);
    list_init(&ts->verdicts);
    ts->next_ns = UINT64_MAX;
    commit__init(ts);
}

void transactions_attach(struct transactions *ts)
{
    ts->overlap.single_writer = ts->self->config.single_writer;
    ts->entities->locks->owner = (struct lock_owner){.data = ts,
                                                     .begin_call = coordinator__begin_call,
                                                     .begin_reminder = coordinator__begin_reminder,
                                                     .begin_request = request__begin};
}

/* The memory of requests may be gone. */
static void discard(struct transaction *t)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        participant_release(t->ts->entities, &t->parts[i]->p);
        remote__forget(t->parts[i]);
    }
    if (t->has_letter && !t->is_loading) /* or else its wait queue has it */
        letter_free(letter_of(t->m));
    t->m = NULL;
    transaction__free(t);
}

static void discard_batches(struct transactions *ts, struct list *batches)
{
    while (!list_is_empty(batches)) {
        struct transaction_batch *b = batch_at(batches->next);
        batch__roll_back(ts, b, VERDICT_UNKNOWN);
        for (struct transaction *t; (t = batch__take_member(b)) != NULL;)
            discard(t);
        batch__free(b);
    }
}

void transactions_close(struct transactions *ts)
{
    while (!list_is_empty(&ts->waiting))
        discard(transaction_at(ts->waiting.next));
    while (!list_is_empty(&ts->running))
        discard(transaction_at(ts->running.next));
    discard_batches(ts, &ts->open);
    discard_batches(ts, &ts->sealed);
    if (ts->entities->locks != NULL)
        wait_queues_close(ts->entities);
    remote__close(ts);
    for (size_t i = 0; i < TRANSACTION_FLIGHTS; i++)
        arena_close(&ts->flights[i].slot.arena);
}

/* ---- steps ---- */

static void advance(struct transaction *t)
{
    struct effects *fx = t->ts->fx;
    if (t->trace.len > 0)
        trace_begin(fx, t->trace);
    if (t->is_loading)
        loading__advance(t);
    else if (t->origin == FROM_PEER)
        served__advance(t);
    else
        coordinator__advance(t);
    trace_end(fx);
}

/* Returns whether there were any. */
static bool take_news(struct transactions *ts)
{
    bool any = !list_is_empty(&ts->entities->locks->news);
    for (struct participant *p; (p = participant_take_news(ts->entities)) != NULL;)
        advance(part_of(p)->t);
    return any;
}

void transactions_go_on(struct transactions *ts, bool turn_ends)
{
    while (take_news(ts) && turn_ends)
        locks_advance_turns(ts->entities);
}

/* Returns whether the transaction waits for a save, of which no news tell. */
static bool awaits_store(const struct transaction *t)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        const struct part *part = t->parts[i];
        if (t->refuser == NULL && part->place != PART_RELEASED && part->place != PART_READ &&
            part->place != PART_WRITTEN && !participant_has_run_here(&part->p))
            return false;
    }
    return true;
}

static void review(struct transaction *t)
{
    struct transactions *ts = t->ts;
    bool served = t->origin == FROM_PEER;
    const struct part *conflict;
    wake_at(ts, t->until_ns);
    if (t->is_loading) { /* no event reports a load whose call is still queued */
        advance(t);
        return;
    }
    if (loading__steps_aside(t))
        return;
    reads__yield(t);
    if (now_ns(ts) >= t->until_ns && served)
        served__time_out(t);
    else if (now_ns(ts) >= t->until_ns)
        coordinator__time_out(t);
    else if ((conflict = conflicts__find(t)) != NULL && served)
        served__give_way(t);
    else if (conflict != NULL)
        conflicts__give_way(t, conflict);
    else if (awaits_store(t))
        advance(t);
}

/* Ending one transaction frees no other running one, and new ones are added at the end.
 *
 * Thousands can wait for one entity, which serves one per turn. So each turn reviews only the
 * oldest, and the others after a pause that grows with their number. */
static void review_running(struct transactions *ts)
{
    enum { EACH_TURN_MAX = 256 };
    uint64_t max = now_ns(ts) >= ts->review_all_ns ? UINT64_MAX : EACH_TURN_MAX, n = 0;
    struct list todo, *link;
    list_init(&todo);
    list_splice(&todo, &ts->running);
    for (; n < max && (link = list_pop(&todo)) != NULL; n++) {
        list_push(&ts->running, link);
        review(transaction_at(link));
    }
    if (n > EACH_TURN_MAX)
        ts->review_all_ns = now_ns(ts) + n * REVIEW_PAUSE_NS;
    if (!list_is_empty(&todo))
        wake_at(ts, ts->review_all_ns);
    list_splice(&ts->running, &todo);
}

void transactions_collect(struct transactions *ts)
{
    ts->next_ns = UINT64_MAX;
    do
        locks_advance_workers(ts->entities);
    while (take_news(ts) && turn_has_time(&ts->fx->turn, TURN_SLOW, 1));
    admission__review(ts);
    review_running(ts);
    if (take_news(ts))
        wake_at(ts, now_ns(ts)); /* for another review */
    wake_at(ts, wait_queues_return(ts->entities));
    commit__flush(ts);
    remote__flush(ts);
}

uint64_t transactions_next_ns(const struct transactions *ts)
{
    bool has_work = !list_is_empty(&ts->entities->locks->news) || !list_is_empty(&ts->verdicts);
    return has_work ? now_ns(ts) : ts->next_ns;
}

bool transactions_are_busy(const struct transactions *ts)
{
    return !list_is_empty(&ts->running) || !list_is_empty(&ts->waiting) ||
           !list_is_empty(&ts->open) || !list_is_empty(&ts->sealed) ||
           !list_is_empty(&ts->verdicts) || !list_is_empty(&ts->entities->locks->ready);
}

/* ---- for operators ---- */

void transactions_stats(const struct transactions *ts, struct transaction_figures *figures)
{
    *figures = ts->figures;
    locks_stats(ts->entities, figures);
    for (const struct list *l = ts->sealed.next; l != &ts->sealed; l = l->next) {
        const struct transaction_batch *b = batch_at(l);
        if (b->phase == BATCH_IN_DOUBT)
            figures->in_doubt += b->members_n > 0 ? b->members_n : 1;
    }
}

const char *transactions_contended(const struct transactions *ts)
{
    return now_ns(ts) - ts->contended_ns < CONTENDED_S * NS_PER_S ? ts->contended : "";
}
