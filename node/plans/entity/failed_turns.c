/* Keeps a repeating reminder going when a turn fails.
 *
 * The turn is retried like any reminder, but it is never parked, since that would end the schedule.
 * It is given up after PLAN_ATTEMPTS_MAX attempts, or when a retry would delay the next turn. A
 * reminder that asks for each turn gets all attempts, and its later turns wait. */
#include <stdio.h>

#include "node/plans/entity/planning.h"
#include "node/plans/entity/schedule.h"

/* Returns false if the schedule cannot be evaluated. The reminder is then retried until it can. */
static bool turn_at(const struct entities *es, const struct plan_reminder *r, uint64_t at_ms,
                    struct plan_turn *turn)
{
    char why[CRON_WHY_BYTES];
    return schedule_turn(&es->self->config, r, at_ms, turn, why);
}

static void report(struct entities *es, const struct entity *e)
{
    es->planner->failed_turns.n++;
    es->planner->failed_turns.last_ns = es->fx->now.mono_ns;
    snprintf(es->planner->failed_turns.last_name, sizeof es->planner->failed_turns.last_name, "%s",
             entity__name(es, e));
}

static void give_up(struct entities *es, struct entity *e, struct plan_reminder *r,
                    uint64_t next_ms)
{
    char attempts[LOG_NUMBER_BYTES], failed[LOG_NUMBER_BYTES];
    struct plan_turn latest;
    r->failed_turns_n += r->failed_turns_n < UINT32_MAX;
    log_add(es->fx, RUNTIME_WARN, "an occurrence of a repeating reminder failed", "entity",
            entity__name(es, e), "reminder", r->name, "attempts", log_number(attempts, r->attempts),
            "in_a_row", log_number(failed, r->failed_turns_n), NULL);
    report(es, e);
    r->attempts = 0;
    r->not_before_ms = 0;
    r->due_ms = next_ms;
    r->missed++;
    /* After a crash, the reminder is as it was saved, which may be many turns ago. */
    if (next_ms <= es->fx->now.wall_ms && turn_at(es, r, es->fx->now.wall_ms, &latest)) {
        r->due_ms = latest.due_ms;
        r->missed += latest.missed;
    }
}

static void count(struct entities *es, struct entity *e, struct plan_reminder *r)
{
    struct plan_turn turn;
    plans_reminder_failed(r, es->fx->now.wall_ms);
    if (!plans_repeats(r))
        return;
    if (!turn_at(es, r, r->due_ms, &turn)) {
        if (r->attempts >= PLAN_ATTEMPTS_MAX)
            report(es, e);
        return;
    }
    if (r->attempts >= PLAN_ATTEMPTS_MAX ||
        (r->catch_up != TROUPE_CATCH_UP_EACH && r->not_before_ms >= turn.next_ms))
        give_up(es, e, r, turn.next_ms);
}

void failed_turns__count(struct entities *es, struct entity *e, struct plan_reminder *r)
{
    count(es, e, r);
    plans_reminder_changed(entity__plans(e), r);
}

void failed_turns__resume(struct entities *es, struct entity *e, struct plan_reminder *r)
{
    struct plan_turn latest;
    struct plan_reminder once = *r;
    once.catch_up = TROUPE_CATCH_UP_ONCE; /* the turns of the parked time are not replayed */
    plans_retry_reminder(r);
    if (turn_at(es, &once, es->fx->now.wall_ms, &latest)) {
        r->not_before_ms = 0;
        r->due_ms = latest.next_ms;
        r->missed += latest.missed + 1;
        r->failed_turns_n = 1;
    }
    log_add(es->fx, RUNTIME_INFO, "a parked repeating reminder resumes", "entity",
            entity__name(es, e), "reminder", r->name, NULL);
    plans_reminder_changed(entity__plans(e), r);
    planning__note_parked(es);
    save__changed(es, e, true);
    timers__rearm(es, e);
}
