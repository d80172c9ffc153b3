/* An entity's one timer: the earliest of its own timers, of the moment from which it is idle, and,
 * while it owes answers, of a look at who still waits for them. */
#include <stdlib.h>

#include "node/entities/deferred/deferred.h"

#define TIMED_OUT "timed out waiting for the reply"

/* Fires one timer at a time, as its handler may do anything to the entity. The others, if due, fire
 * at the next tick. */
static void fire_timers(struct entities *es, struct entity *e)
{
    struct entity_extra *x = e->extra;
    uint32_t i = timers__earliest(x);
    if (x->timers[i].due_ns > es->fx->now.mono_ns) {
        timers__rearm(es, e);
        return;
    }
    struct entity_timer timer = x->timers[i];
    const struct info_origin origin = {.trace = timer.trace};
    struct troupe_info info = {
        .type = TROUPE_INFO_TIMER, .tag = timer.tag, .name = "", .kind = "", .method = ""};
    if (timer.label != NULL) {
        info.name = timer.label->name;
        info.payload = timer.label->payload;
    }
    if (!invocations__may_tell(es, e, &info, origin))
        return;
    timers__take(x, i);
    e->used_ns = es->fx->now.mono_ns;
    timers__rearm(es, e);
    handler__info(es, e, &info, origin, INPUT_TIMER);
    free(timer.label);
}

void entity__wake(struct entities *es, struct entity *e)
{
    if (e->phase == ENTITY_QUARANTINED) {
        if (list_is_empty(&e->mailbox) && e->saving == 0)
            entity__remove(es, e);
        return;
    }
    if (e->phase == ENTITY_LOADING && e->io == IO_NONE && !e->reading && e->queue == QUEUE_NONE)
        entity__load(es, e); /* paused because it could not be taken: see maps/keeper.h */
    if (e->phase != ENTITY_ACTIVE)
        return;
    if (!entity__admits(es, e, INPUT_TIMER)) {
        wheel_set(&es->fx->wheel, &e->wake, es->fx->now.mono_ns + 100 * NS_PER_MS);
        return;
    }
    if (keeper__is_provisional(es, e) && es->fx->now.mono_ns >= timers__idle_ns(es, e) &&
        list_is_empty(&e->mailbox)) { /* whatever timers and subscriptions it has */
        e->moving = true;
        entity__stop_soon(es, e);
        return;
    }
    if (e->slowed)
        backlog__review(es, e);
    if (e->owes && e->extra->deferred_tidy_ns <= es->fx->now.mono_ns)
        deferred__tidy(es, e);
    if (e->extra != NULL && planning__wake(es, e))
        return; /* likewise */
    if (e->extra != NULL && e->extra->timers_n > 0) {
        fire_timers(es, e); /* may end the entity: it is not touched afterwards */
        return;
    }
    if (deferred__is_awaited(es, e)) /* to be waited for is to be used */
        e->used_ns = es->fx->now.mono_ns;
    if (es->fx->now.mono_ns < timers__idle_ns(es, e) || timers__has_business(es, e)) {
        timers__rearm(es, e);
        return;
    }
    e->stop_idle = true;
    if (!entity__is_clean(e))
        save__want_soon(es, e);
    else if (!entity__try_stop(es, e, TROUPE_STOP_IDLE))
        timers__rearm(es, e);
}

void entity__wake_in_turn(struct entities *es, struct entity *e)
{
    unsigned stops = entity__stops(es, e, INPUT_TIMER);
    if ((stops & WAIT_PHASE) == 0 && (stops & WAITS_TURN) != 0 && runqueue__wait(es, e))
        e->due = true;
    else
        entity__wake(es, e);
}

/* Puts the timeout into the mailbox as a reply, since a hot entity is hardly ever unlocked. */
static void queue_timeout(struct entities *es, struct outcall *call)
{
    const struct entity *e = call->caller;
    struct letter *l =
        call->timed_out
            ? NULL
            : letter_new_error(es->calls, e->kind, e->hash, troupe_bytes(e->id, e->id_len),
                               node_error(TROUPE_DEADLINE_EXCEEDED, TIMED_OUT));
    if (l == NULL)
        return;
    l->call_id = call->call_id;
    call->timed_out = true;
    calls_post(es->calls, &l->m);
}

/* Only an active entity has calls out. While its partition is in doubt, its handlers must not run.
 */
void entity__outcall_expired(struct entities *es, struct outcall *call)
{
    struct entity *e = call->caller;
    unsigned stops = entity__stops(es, e, INPUT_TIMEOUT);
    if (stops == WAIT_LOCK && !call->reads)
        queue_timeout(es, call);
    if (stops != 0 && (stops & WAIT_PHASE) == 0) {
        wheel_set(&es->fx->wheel, &call->timer, es->fx->now.mono_ns + 100 * NS_PER_MS);
        return;
    }
    INVARIANT(timers__take_outcall(es, e, call->call_id) == call);
    if (stops == 0) {
        struct troupe_info info =
            timers__reply_info(es, call, TROUPE_DEADLINE_EXCEEDED, troupe_bytes_of(TIMED_OUT));
        handler__info(es, e, &info, outcall_origin(call), INPUT_TIMEOUT);
    }
    free(call);
}
