/* Plans are seen to: entities wake for them, reminders take their turns, sends leave. See
 * planning.h.
 */
#include <stdlib.h>

#include "node/history/history.h"
#include "node/plans/entity/backlog.h"
#include "node/plans/entity/planning.h"
#include "node/plans/entity/schedule.h"
#include "node/tasks/tasks_impl.h"
#include "node/transactions/entity/locks_impl.h"
#include "node/workers/entity/invocation.h"

enum {
    CONFLICT_PAUSE_MS = 10,        /* lets the older transaction pass */
    NUMBERED_BYTES_MAX = 64 << 10, /* of delayed sends at a time, so that commits stay small */
};

/* ---- waking ---- */

enum entity_woken entities_wake(struct entities *es, const struct store_key *key)
{
    const struct kind *k = kinds_named(es->kinds, key->kind);
    if (k == NULL || !k->open || k->breaker.tripped)
        return ENTITY_NOT_WOKEN;
    uint8_t kind = (uint8_t)(k - es->kinds->all);
    uint64_t hash = name_hash(key->kind, key->id);
    struct entity *e = table_find(&es->partitions[key->partition_id], hash, kind, key->id);
    if (e == NULL && tasks__only_waits(es, hash, kind, key->id))
        return ENTITY_AWAKE;
    if (evict__is_full(es))
        return ENTITY_NOT_WOKEN;
    if (e != NULL && e->phase == ENTITY_ACTIVE) /* the clock may have been set since it looked */
        timers__rearm(es, e);
    if (e != NULL && e->phase != ENTITY_QUARANTINED)
        return ENTITY_AWAKE;
    if (e != NULL && es->fx->now.mono_ns < e->extra->quarantined_until_ns)
        return ENTITY_NOT_WOKEN;
    if (e != NULL)
        entity__load(es, e);
    else
        e = entity__new(es, kind, hash, key->id);
    if (e == NULL)
        return ENTITY_NOT_WOKEN;
    entity__set_woken(es, e, true);
    return ENTITY_AWAKE;
}

uint32_t entities_waking(const struct entities *es)
{
    return es->woken_n + es->planner->sends_out_n / 16;
}

/* ---- starting, and after a save ---- */

static void count_failure(struct entities *es, struct entity *e, uint64_t key)
{
    struct plans *p = entity__plans(e);
    uint64_t now_ms = es->fx->now.wall_ms;
    struct plan_send *s = plans_find_send(p, key);
    if (s != NULL && !s->parked) {
        plans_send_failed(s, TROUPE_INTERNAL, now_ms);
        if (s->parked)
            plans_set_error(s, troupe_bytes_of("the sender crashed while handling the failure"));
        plans_send_changed(p, s);
        if (s->parked)
            parking__keep(es, e, s);
    }
    struct plan_reminder *r = plans_find_key(p, key);
    if (r != NULL)
        failed_turns__count(es, e, r);
}

void planning__retry(struct entities *es, struct entity *e, uint64_t plan, enum reminder_retry how,
                     uint8_t restarts_n)
{
    struct plans *p = entity__plans(e);
    if (e->partial) /* the entity was loaded again meanwhile */
        return;
    struct plan_reminder *r = plans_find_key(p, plan);
    if (how == RETRY_FAILED) {
        count_failure(es, e, plan);
        save__changed(es, e, false);
    } else if (r != NULL) {
        r->not_before_ms =
            es->fx->now.wall_ms + (how == RETRY_LATER ? PLAN_PAUSE_MS_MIN : CONFLICT_PAUSE_MS);
        r->restarts_n = restarts_n;
        plans_reminder_changed(p, r);
    }
    timers__rearm(es, e);
}

uint8_t planning__take_restarts(struct entity *e, uint64_t plan)
{
    struct plan_reminder *r = plans_find_key(entity__plans(e), plan);
    uint8_t restarts_n = r == NULL ? 0 : r->restarts_n;
    if (r != NULL)
        r->restarts_n = 0;
    return restarts_n;
}

static void start(struct entities *es, struct entity *e)
{
    struct plans *p = planning__on_clock(es, entity__plans(e));
    bool has_turn = es->tasks->is_used && tasks__drop_tickets(es, e);
    /* When its plans are seen to, it is idle. But loading a backlog is expensive. */
    if (e->woken && !has_turn && (p == NULL || !p->in_entries))
        entity__mark_unused(e);
    backlog__review(es, e);
    if (p != NULL && e->extra->planning->trying != 0) {
        count_failure(es, e, e->extra->planning->trying);
        planning__try(e, 0);
        save__changed(es, e, false);
        save__want_soon(es, e);
    }
    planning__rest(es, e);
    timers__rearm(es, e);
}

void planning__saved(struct entities *es, struct entity *e)
{
    if (entity__plans(e) == NULL)
        return;
    struct planning *g = e->extra->planning;
    g->told = g->telling;
    g->sure = true;
    if (e->saved >= g->tried_version && g->tried_version != 0)
        g->trying = g->tried_version = 0;
    tasks__saved(e);
    if (e->phase != ENTITY_ACTIVE || e->undecided || e->partial) /* their end wakes the entity */
        return;
    plans_release_receipts(g->plans, e->saved);
    sending__settle(es, e);
    sending__flush(es, e);
    planning__rest(es, e);
    timers__rearm(es, e);
}

/* ---- what is due ---- */

static void fail_schedule(struct entities *es, struct entity *e, struct plan_reminder *r,
                          const char *why)
{
    log_add(es->fx, RUNTIME_WARN, "cannot evaluate a reminder's schedule", "entity",
            entity__name(es, e), "reminder", r->name, "why", why, NULL);
    failed_turns__count(es, e, r);
    save__changed(es, e, false);
    timers__rearm(es, e);
}

/* The turn is in the plans when the callback runs; it is saved with what that changes. */
static void take_turn(struct entities *es, struct entity *e, struct plan_reminder *r,
                      struct troupe_info *info, uint64_t now_ms)
{
    struct plans *p = entity__plans(e);
    struct plan_turn turn;
    char why[CRON_WHY_BYTES];
    if (!schedule_turn(&es->self->config, r, now_ms, &turn, why)) {
        fail_schedule(es, e, r, why);
        return;
    }
    const struct info_origin origin = {r->behalf, r->trace};
    info->due_ms = turn.due_ms;
    info->missed = turn.missed_before + turn.missed;
    if (turn.call && !invocations__may_tell(es, e, info, origin))
        return;
    if (turn.call && !locks__begin_reminder(es, e, plans_reminder_key(r), info))
        return;
    plans_take_turn(p, r, &turn);
    if (!turn.call) {
        plans_end_turn(r);
        save__changed(es, e, false);
        timers__rearm(es, e);
        return;
    }
    planning__try(e, plans_reminder_key(r));
    es->planner->reminded_n += r->task == NULL;
    e->extra->planning->delivering = r->task == NULL ? NULL : r;
    es->tasks->in_schedule = plans_repeats(r);
    bool transacts = e->in_transaction; /* then a rollback returns the turn */
    if (transacts)
        locks__run_reminder(es, e, info, origin);
    if (!transacts && !handler__info(es, e, info, origin, INPUT_TIMER)) {
        plans_return_turn(p, r, &turn);
        failed_turns__count(es, e, r);
        save__changed(es, e, false);
        timers__rearm(es, e);
    }
    plans_end_turn(r);
    es->tasks->in_schedule = false;
}

static void remind(struct entities *es, struct entity *e, struct plan_reminder *r, uint64_t now_ms)
{
    struct troupe_info info = {
        .type = TROUPE_INFO_REMINDER,
        .tag = r->tag,
        .payload = r->payload,
        .name = r->name,
        .kind = "",
        .method = "",
    };
    struct arena arena;
    arena_init(&arena, 0, 0);
    if (r->task == NULL || tasks__prepare_delivery(r->task, &arena, &info))
        take_turn(es, e, r, &info, now_ms);
    arena_close(&arena);
}

bool planning__wake(struct entities *es, struct entity *e)
{
    struct plans *p = planning__on_clock(es, entity__plans(e));
    uint64_t now_ms = invocations__now_ms(es, e);
    if (p == NULL || es->self->phase != RUNTIME_SERVING)
        return false;
    if (p->history != NULL)
        history__expire(es, e);
    if (plans_find_lost(p, now_ms) > 0)
        plans_note_again(p, es->fx->now.mono_ns / NS_PER_MS);
    if (plans_number_due(p, now_ms, e->version + 1, NUMBERED_BYTES_MAX))
        save__changed(es, e, true);
    sending__flush(es, e);
    struct plan_reminder *r = plans_due(p, now_ms);
    if (r != NULL && r->parked)
        failed_turns__resume(es, e, r);
    else if (r != NULL)
        remind(es, e, r, now_ms);
    return r != NULL;
}

void planning__resume(struct entities *es, struct entity *e)
{
    bool woken = e->woken;
    start(es, e);
    if (entity__entries(e) == NULL)
        return;
    const struct plans *p = entity__plans(e);
    bool is_due = p != NULL && p->counts[PLANS_LIVE_TASKS] + p->counts[PLANS_DELIVERABLE] > 0;
    if (woken && !e->woken && !is_due) /* no plan explains the wake time */
        entity__distrust_wake(e);
    if (e->stale_wake)
        save__check(es, e);
}
