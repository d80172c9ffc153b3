/* An entity whose callbacks run in a worker finds out what is next, and asks for it. */
#include "node/access/entity/guard.h"
#include "node/history/history.h"
#include "node/maps/entry_keys.h"
#include "node/ops/entity/replace.h"
#include "node/plans/entity/backlog.h"
#include "node/plans/entity/planning.h"
#include "node/transactions/entity/locks_impl.h"
#include "node/workers/entity/invocation.h"

/* While both wait, so many timers or reminders alternate with so many messages. Slow ones end their
 * half of the round after ROUND_MS. */
enum { ROUND_HALF = 64, ROUND_MS = 100 };

void invocations__count_turn(struct worker_entity *a, bool is_timed)
{
    struct entity *e = a->e;
    if (is_timed && a->round_n < ROUND_HALF) {
        uint64_t now_ns = a->es->fx->now.mono_ns;
        a->round_ns = a->round_n == 0 ? now_ns : a->round_ns;
        a->round_n = now_ns - a->round_ns < ROUND_MS * NS_PER_MS ? a->round_n + 1 : ROUND_HALF;
        /* The wheel reports the next one only at its next tick, after an invocation of calls. */
        if (e->phase == ENTITY_ACTIVE && !list_is_empty(&e->mailbox) && timers__have_due(a->es, e))
            entity__set_due(e, true);
    } else if (is_timed || a->round_n < ROUND_HALF || ++a->round_n == 2 * ROUND_HALF) {
        a->round_n = 0;
    }
}

static bool is_turn_of_messages(const struct worker_entity *a)
{
    return a->round_n >= ROUND_HALF && !list_is_empty(&a->e->mailbox) &&
           !backlog__holds_mailbox(a->es, a->e);
}

/* An import does not wait for `start`, as it may be all that the entity is there for. */
static bool next_goes_before_start(const struct entity *e)
{
    return !list_is_empty(&e->mailbox) &&
           method_has(LIST_ENTRY(e->mailbox.next, struct message, link)->method,
                      BUILT_IN_BEFORE_START);
}

/* The lock wakes the entity again when it ends, or when its batch can take more. */
static bool join_batch(struct entities *es, struct entity *e)
{
    if (partition__waits(es, entity__partition_id(es, e)) != 0)
        mailbox__return(es, e);
    if (!locks__admits_next(es, e))
        return false;
    runqueue__run(es, e, mailbox__pop(es, e), INPUT_JOIN);
    return true;
}

/* Does the next thing, or finds that it is for the worker. The entity may be gone then. False:
 * there is nothing to do. */
static bool go_one_step(struct entities *es, struct worker_entity *a)
{
    struct entity *e = a->e;
    invocations__end_offering(a);
    if (a->held != NULL)
        return invocations__run_held(es, a);
    if (e->in_transaction)
        return join_batch(es, e);
    if (e->partial && partition__waits(es, entity__partition_id(es, e)) == 0)
        return false; /* the end of the read wakes the entity */
    if (!entity__admits(es, e, INPUT_MESSAGE)) {
        mailbox__return(es, e); /* messages find out where the entity goes */
        if (es->kinds->all[e->kind].removed && entity__stops(es, e, INPUT_STOP) == 0)
            entity__stop_soon(es, e);
        else if (e->due || a->todo != 0 || a->reread != NULL)
            entity__wake(es, e); /* looks again in a while */
        return false;
    }
    if (a->errors != NULL)
        history__save_errors(es, a);
    if (e->extra != NULL && history__expire_and_stop(es, e)) /* before the kind's `start` can run */
        return false;
    if (a->revision != es->kinds->all[e->kind].revision)
        invocations__take_code(es, a);
    if (a->reread != NULL) {
        if (!replace__go_on(es, e))
            a->found = true;
        return true;
    }
    if (a->shows_history && !e->due && list_is_empty(&e->mailbox))
        return false;
    a->shows_history = false;
    bool has_todo = a->todo != 0 && !guard__delays_start(a);
    if (has_todo && !next_goes_before_start(e)) {
        a->found = true;
        return true;
    }
    if (a->keys != NULL && a->todo == 0) {
        entry_keys__apply_pending(es, e);
        return true;
    }
    if (e->due && !has_todo && !is_turn_of_messages(a)) {
        entity__set_due(e, false);
        entity__wake(es, e);
        return true;
    }
    if (backlog__holds_mailbox(es, e)) {
        timers__rearm(es, e);
        return false;
    }
    struct message *m = mailbox__pop(es, e);
    if (m == NULL)
        return false;
    runqueue__run(es, e, m, INPUT_MESSAGE);
    if (es->invocations->running == a && a->round_n >= ROUND_HALF && !a->found)
        invocations__count_turn(a, false); /* the message has needed no worker */
    return true;
}

/* A participant's call has an invocation to itself. If a crowd waits behind it, each of those
 * invocations would queue behind the invocations of the crowd's own entities, until the
 * transactions time out. */
static bool holds_up_many(const struct entity *e)
{
    return e->mailbox_n > INVOCATION_CALLS_MAX &&
           message_participant(LIST_ENTRY(e->mailbox.next, struct message, link)) != NULL;
}

/* Does what needs no worker, up to the first thing that needs one, and asks it; or to the end. */
static void go_on(struct entities *es, struct worker_entity *a)
{
    es->invocations->running = a;
    a->found = a->undone = false;
    invocations__forget_info(a);
    while (es->invocations->running == a && a->e->phase == ENTITY_ACTIVE && !a->found &&
           list_is_empty(&a->wants) && go_one_step(es, a))
        continue;
    if (es->invocations->running == a && !(a->found && invocations__is_offering(a)))
        invocations__forget_offers(a);
    if (es->invocations->running == a && a->e->phase == ENTITY_ACTIVE && a->found) {
        list_remove(&a->wants); /* the invocation's result wakes the entity */
        a->invocation.is_urgent = holds_up_many(a->e);
        invocation_ask(es->workers, &a->invocation);
    }
    es->invocations->running = NULL;
}

void invocations__flush(struct entities *es)
{
    struct list now, *node;
    list_init(&now);
    list_splice(&now, &es->invocations->queue);
    while ((node = list_pop(&now)) != NULL)
        go_on(es, LIST_ENTRY(node, struct worker_entity, wants));
}
