/* Slows an entity whose backlog or unsaved entries are large: see backlog.h. */
#include "node/plans/entity/backlog.h"
#include "node/plans/entity/planning.h"

enum {
    CREDIT_MAX = 1024,    /* calls that can be saved up by completions */
    TIME_CREDIT_MAX = 10, /* calls that can be saved up by waiting */
    FLIGHTS_COUNTED = 64, /* in sends_out_n, so that one entity cannot block all wakes */
};

static struct planning *planning_of(const struct entity *e)
{
    return e->extra == NULL ? NULL : e->extra->planning;
}

static bool has_backlog(const struct entity *e)
{
    return planning_of(e) != NULL && !list_is_empty(&planning_of(e)->slowed);
}

static bool awaits_commit(const struct entities *es, const struct entity *e)
{
    return !entity__is_clean(e) &&
           system__unsaved_bytes(e) >= es->self->config.backlog.unsaved_bytes;
}

/* ---- credit ---- */

static uint64_t ticks_since(const struct entities *es, const struct planning *g)
{
    return (es->fx->now.mono_ns - g->credited_ns) / (SLOWED_CALL_MS * NS_PER_MS);
}

static int64_t credit_of(const struct entities *es, const struct planning *g)
{
    uint64_t completed_n = g->plans->completed_n - g->credited_n;
    int64_t credit = g->credit + (int64_t)(completed_n < CREDIT_MAX ? completed_n : CREDIT_MAX);
    int64_t with_time = credit + (int64_t)ticks_since(es, g);
    if (credit < TIME_CREDIT_MAX)
        return with_time < TIME_CREDIT_MAX ? with_time : TIME_CREDIT_MAX;
    return credit < CREDIT_MAX ? credit : CREDIT_MAX;
}

static void add_credit(const struct entities *es, struct planning *g)
{
    g->credit = credit_of(es, g);
    g->credited_ns += ticks_since(es, g) * SLOWED_CALL_MS * NS_PER_MS;
    g->credited_n = g->plans->completed_n;
}

bool backlog__slows(const struct entities *es, const struct message *m)
{
    bool is_call = m->type == MESSAGE_REQUEST || m->type == MESSAGE_CALL ||
                   (m->type == MESSAGE_CAST && !m->sent);
    return is_call && !method_is_built_in(m->method) &&
           (es->kinds->all[m->kind].def->methods[m->method].flags & TROUPE_METHOD_READ) == 0;
}

uint32_t backlog__allowance(const struct entities *es, const struct entity *e)
{
    if (awaits_commit(es, e))
        return 0;
    int64_t credit = has_backlog(e) ? credit_of(es, planning_of(e)) : UINT32_MAX;
    return credit > 0 ? (uint32_t)credit : 0;
}

void backlog__spend(struct entities *es, struct entity *e)
{
    if (!has_backlog(e))
        return;
    add_credit(es, planning_of(e));
    planning_of(e)->credit -= planning_of(e)->credit > 0;
}

uint64_t backlog__next_ns(const struct entities *es, const struct entity *e)
{
    if (!has_backlog(e) || list_is_empty(&e->mailbox))
        return UINT64_MAX;
    const struct planning *g = planning_of(e);
    return g->credited_ns + (ticks_since(es, g) + 1) * SLOWED_CALL_MS * NS_PER_MS;
}

/* ---- reviewing ---- */

static void count(struct entities *es, struct planning *g)
{
    const struct plans *p = g->plans;
    size_t memory = p == NULL ? 0 : plans_memory(p),
           backlog = p == NULL ? 0 : plans_backlog_bytes(p);
    uint32_t flights_n = p == NULL ? 0 : p->flights_n;
    flights_n = flights_n < FLIGHTS_COUNTED ? flights_n : FLIGHTS_COUNTED;
    entities__account(es, g->memory, memory);
    es->planner->backlog.bytes = es->planner->backlog.bytes - g->backlog + backlog;
    es->planner->sends_out_n = es->planner->sends_out_n - g->flights_n + flights_n;
    g->memory = memory;
    g->backlog = backlog;
    g->flights_n = flights_n;
}

static void review_backlog(struct entities *es, struct planning *g)
{
    const struct plans *p = g->plans;
    bool is_slowed = p != NULL && p->counts[PLANS_DELIVERABLE] + p->counts[PLANS_QUEUED_TASKS] >
                                      es->self->config.backlog.slowed_above;
    if (is_slowed != list_is_empty(&g->slowed))
        return;
    if (!is_slowed) {
        list_remove(&g->slowed);
        es->planner->backlog.slowed_n--;
        return;
    }
    list_push(&es->planner->backlog.slowed, &g->slowed);
    es->planner->backlog.slowed_n++;
    g->credit = 0;
    g->credited_ns = es->fx->now.mono_ns;
    g->credited_n = p->completed_n;
}

void backlog__review(struct entities *es, struct entity *e)
{
    bool was_slowed = e->slowed;
    if (planning_of(e) != NULL) {
        count(es, planning_of(e));
        review_backlog(es, planning_of(e));
    }
    entity__set_slowed(e, has_backlog(e) || awaits_commit(es, e));
    if (e->queue == QUEUE_DIRTY && !entity__is_clean(e) &&
        (e->slowed || system__unsaved_bytes(e) > ENTRIES_EARLY_BYTES))
        save__want_soon(es, e); /* each record repeats the pending changes */
    if (!was_slowed || e->phase != ENTITY_ACTIVE || e->in_transaction ||
        list_is_empty(&e->mailbox) || backlog__holds_mailbox(es, e))
        return;
    if (!runqueue__wait(es, e))
        mailbox__return(es, e);
}

bool backlog__holds_mailbox(const struct entities *es, const struct entity *e)
{
    return e->slowed && !list_is_empty(&e->mailbox) &&
           !backlog__admits(es, e, LIST_ENTRY(e->mailbox.next, struct message, link));
}
