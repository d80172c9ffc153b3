/* The checks of messages and reminders: what the store has of them, and their order. */
#include <stdlib.h>

#include "node/plans/entity/plans.h"
#include "tools/sim/combined/model.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/workers/processes.h"

/* ---- what is stored ---- */

static bool has_stored_step(const struct order *o, const struct step *cause)
{
    const struct step *s = o->steps;
    while (s != NULL && !(s->is_stored && s->cause == cause))
        s = s->earlier;
    return s != NULL;
}

/* Returns how many reminders the stored steps have set that have not taken effect. */
static uint32_t count_expected_reminders(const struct member *m)
{
    uint32_t n = 0;
    for (const struct step *s = m->stored; s != NULL; s = s->parent) {
        const struct order *child = s->order->children[EFFECT_REMINDER];
        n += child != NULL && !has_stored_step(child, s);
    }
    return n;
}

static void check_reminders(struct world *w, const struct member *m, const struct plans *p)
{
    uint32_t n = 0, expected_n = count_expected_reminders(m);
    for (const struct plan_reminder *r = p == NULL ? NULL : plans_reminder_after(p, 0); r != NULL;
         r = plans_reminder_after(p, r->plan.serial)) {
        if (r->task != NULL)
            continue;
        const char *number = r->name + strcspn(r->name, "0123456789"); /* after a worker's method */
        const struct step *cause = combined__step(w, (uint32_t)strtoul(number, NULL, 10));
        const struct order *o = cause->order->children[EFFECT_REMINDER];
        n++;
        if (!cause->is_stored || has_stored_step(o, cause))
            combined__fail(w, o, "the store has the reminder of step %u, but should not",
                           cause->number);
    }
    if (n != expected_n)
        world_fail(w, "member/%s: the store has %u reminders, expected %u", m->id, n, expected_n);
}

static void check_sends(struct world *w, struct member *m, const struct plans *p)
{
    m->has_parked_relay = false;
    for (const struct order *o = m->orders; o != NULL; o = o->next_of_member) {
        for (struct step *step = o->steps; step != NULL; step = step->earlier)
            step->sends_in_outbox = 0;
    }
    for (const struct plan_send *s = NULL; p != NULL && (s = plans_send_after(p, s)) != NULL;) {
        struct member_request r = member_request_of(processes_decode(w, m->key.kind, s->payload));
        struct order *o = combined__order(w, r.order);
        struct step *cause = combined__step(w, r.cause);
        cause->sends_in_outbox |= s->parked ? 0 : EFFECT_BIT(o->via);
        m->has_parked_relay |= s->parked && order_is_via(o, EFFECT_RELAY);
        if (!cause->was_committed)
            combined__fail(w, o, "it is in the stored outbox without step %u", r.cause);
    }
}

void combined__check_stored_plans(struct world *w, struct member *m, const struct store_row *row)
{
    struct plans *p;
    if (disk_read_plans(w, m->key.partition_id, row, &p) != 0) {
        world_fail(w, "member/%s: the stored plans do not match their row", m->id);
        return;
    }
    w->stats.combined.plans_in_entries += p != NULL && p->in_entries;
    check_reminders(w, m, p);
    check_sends(w, m, p);
    plans_free(p);
}

/* ---- order ---- */

/* `sender` has sent `before`. Another run of its order may have sent it again, later. */
static void check_predecessor(struct world *w, const struct step *step, const struct order *before,
                              const struct step *sender)
{
    bool is_in_outbox = (sender->sends_in_outbox & EFFECT_BIT(before->via)) != 0;
    const struct step *s = before->steps;
    while (s != NULL && !(s->may_be_stored && s->number < step->number))
        s = s->earlier;
    w->stats.combined.ordered_sends++;
    if (s != NULL || (combined__may_be_rejected(before) && !is_in_outbox) ||
        combined__excuses(w, before, EXCUSE_MESSAGES))
        return;
    combined__fail(w, step->order, "step %u overtakes order %u, %s", step->number, before->number,
                   combined__may_be_rejected(before) ? "whose refusal is not committed"
                                                     : "which has not taken effect");
}

/* Compares with the latest predecessor only, which has passed the same check. */
void combined__check_send_order(struct world *w, const struct step *step)
{
    const struct order *o = step->order;
    int effect = (int)o->via;
    if (o->member->deletion != NULL) /* a deleted row names no steps */
        return;
    for (const struct step *s = step->cause; s != NULL; s = s->parent, effect = EFFECTS) {
        while (effect-- > 0) {
            const struct order *before = s->order->children[effect];
            if (before == NULL || !order_is(before, CHILD_SENT) || before->member != o->member)
                continue;
            check_predecessor(w, step, before, s);
            if (!combined__may_be_rejected(before))
                return;
        }
    }
}

void combined__check_report(struct world *w, struct troupe_bytes request, bool is_from_handler,
                            bool is_denied)
{
    struct order *o = combined__order(w, member_request_of(request).order);
    o->is_reported = true;
    if (is_denied)
        combined__check_denied(w, o);
    if (is_from_handler && !combined__is_always_refused(o))
        combined__fail(w, o, "its sender hears of a refusal, but it does not refuse");
}
