/* The life of an attempt on its runner: see attempt.h. */
#include "node/tasks/attempt.h"
#include "common/base/utf8.h"

#include <stdlib.h>

#include "node/entities/run/results.h"
#include "node/plans/entity/planning.h"
#include "node/workers/entity/invocation.h"

void attempt__set_worker(struct attempt *a, struct task_worker *tw)
{
    if (a->worker != NULL) {
        invocations__forget_task_questions(a->queue->es, a);
        list_remove(&a->worker_link);
        a->worker->attempts_n--;
        a->worker->unsent_n -= a->phase < ATTEMPT_RUNNING;
        a->queue->running_n--;
    }
    a->worker = tw;
    if (tw != NULL) {
        INVARIANT(tw->attempts_n + tw->aborted_n < tw->hello.slots && a->phase < ATTEMPT_RUNNING);
        list_push(&tw->attempts, &a->worker_link);
        tw->attempts_n++;
        tw->unsent_n++;
        a->queue->running_n++;
    }
    if (tw != NULL && tw->is_spare && (tw->taken_n++ == 0 || a->group_max < tw->group_max))
        tw->group_max = a->group_max;
}

void attempt__touch(struct attempt *a)
{
    if (list_is_empty(&a->due_link))
        list_push(&a->queue->es->tasks->due, &a->due_link);
}

bool attempt__reserve(struct plan_task *t, struct task_worker *tw)
{
    struct entities *es = t->queue->es;
    INVARIANT(t->granted == NULL);
    struct attempt *a = malloc(sizeof *a);
    if (a == NULL)
        return false;
    *a = (struct attempt){
        .timer = {.type = TIMER_ATTEMPT},
        .queue = t->queue,
        .task = t,
        .number = ++es->tasks->last_number,
        .token = t->token,
        .trace = t->reminder->trace,
        .group_max = t->group_max,
        .is_first = t->attempt == 1,
        .kind = es->kinds->all[t->e->kind].name,
        .base_items = t->checkpoint_items,
        .acked_items = t->checkpoint_items,
        .accepted_ns = es->fx->now.mono_ns,
    };
    list_init(&a->link);
    list_init(&a->due_link);
    list_init(&a->worker_link);
    list_push(&es->tasks->attempts, &a->link);
    es->tasks->attempts_n++;
    a->queue->attempts_n++;
    t->granted = a;
    attempt__set_worker(a, tw);
    if (task_set_bytes(&a->id, troupe_bytes(t->e->id, t->e->id_len)) &&
        task_set_bytes(&a->behalf, t->reminder->behalf) && protocol__describe(a, t))
        return true;
    attempt__close(a);
    return false;
}

void attempt__start(struct attempt *a)
{
    INVARIANT(a->phase == ATTEMPT_RESERVED);
    a->phase = ATTEMPT_COMMITTED;
    a->started_ns = a->accepted_ns = a->queue->es->fx->now.mono_ns;
    attempt__touch(a);
}

void attempt__detach(struct attempt *a)
{
    a->task->granted = NULL;
    a->task = NULL;
    if (a->phase == ATTEMPT_RESERVED) /* the grant may still be committed */
        attempt__end(a, END(NOT_STARTED), (struct rpc_error){0});
}

/* ---- ending ---- */

static void leave_worker(struct attempt *a, enum attempt_phase next)
{
    struct entities *es = a->queue->es;
    if (a->phase == ATTEMPT_RUNNING)
        histogram_add(&a->queue->totals.durations,
                      (es->fx->now.mono_ns - a->started_ns) / NS_PER_MS);
    attempt__set_worker(a, NULL);
    a->phase = next;
    es->tasks->has_work = true;
}

static void note_result(const struct attempt *a, struct rpc_error outcome,
                        const struct invocation_result *note)
{
    struct entities *es = a->queue->es;
    char trace[TRACE_BYTES];
    tally_run(es->kinds, kinds_named(es->kinds, a->kind), a->queue->name, outcome.status);
    if (outcome.status == TROUPE_OK)
        return;
    struct failure f = results__describe(outcome, note);
    f.is_refusal &= sending__is_final(outcome.status);
    f.kind = a->kind;
    f.id = a->id;
    f.method = troupe_bytes_of(a->queue->name);
    f.via = "task";
    f.traceparent = trace_format(&a->trace, trace);
    failures_add(es->kinds->failures, &f, es->fx->now.wall_ms);
}

void attempt__end(struct attempt *a, Troupe__Plans__TaskReport__End end, struct rpc_error outcome)
{
    attempt__end_with(a, end, outcome, NULL);
}

void attempt__end_with(struct attempt *a, Troupe__Plans__TaskReport__End end,
                       struct rpc_error outcome, const struct invocation_result *note)
{
    INVARIANT(a->phase < ATTEMPT_ENDED);
    if (a->phase == ATTEMPT_RUNNING)
        note_result(a, outcome, note);
    if (outcome.status != TROUPE_OK)
        outcome.text.len = utf8_cut(outcome.text, TASK_ERROR_BYTES_MAX);
    bool kept =
        task_set_bytes(&a->result, outcome.text) && task_set_bytes(&a->cause, outcome.cause);
    a->end = kept ? end : END(LOST);
    a->status = kept ? outcome.status : TROUPE_UNKNOWN;
    leave_worker(a, ATTEMPT_ENDED);
    attempt__touch(a);
}

void attempt__abort(struct attempt *a, Troupe__Plans__TaskReport__End end,
                    enum troupe_status status, const char *why)
{
    aborted__add(a);
    attempt__end(a, end, node_error(status, why));
}

void attempt__close(struct attempt *a)
{
    struct entities *es = a->queue->es;
    if (a->phase == ATTEMPT_RUNNING)
        aborted__add(a);
    es->tasks->attempts_n -= a->phase != ATTEMPT_CLOSED;
    leave_worker(a, ATTEMPT_CLOSED);
    if (a->task != NULL)
        attempt__detach(a);
    wheel_cancel(&es->fx->wheel, &a->timer);
    list_remove(&a->due_link);
    if (a->report != NULL)
        return;
    a->queue->attempts_n--;
    list_remove(&a->link);
    task_clear_bytes(&a->id);
    task_clear_bytes(&a->behalf);
    task_clear_bytes(&a->run);
    task_clear_bytes(&a->checkpoint);
    task_clear_bytes(&a->result);
    task_clear_bytes(&a->cause);
    free(a->output.data);
    free(a);
}

/* ---- time ---- */

static void time_out(struct attempt *a)
{
    suspects__timed_out(a);
    if (a->worker->hello.overdue)
        protocol__notify(a, "overdue");
    attempt__abort(a, END(FINISHED), TROUPE_DEADLINE_EXCEEDED, "the attempt timed out");
}

/* Aborts a running attempt that has reached a time limit. Otherwise returns the next limit. */
static uint64_t apply_limits(struct attempt *a)
{
    const struct entities *es = a->queue->es;
    uint64_t now_ns = es->fx->now.mono_ns, grace_ns = es->tasks->grace_until_ns;
    uint64_t lease_ns = a->accepted_ns + ATTEMPT_LEASE_MS * NS_PER_MS;
    uint64_t timeout_ns = task_worker_is_debugged(a->worker) ? UINT64_MAX : a->timeout_ns;
    if (now_ns >= timeout_ns)
        time_out(a);
    else if (now_ns >= lease_ns)
        attempt__abort(a, END(LOST), TROUPE_UNKNOWN,
                       "the attempt was lost: its node could not reach the entity for 8 s");
    else if (now_ns >= grace_ns)
        attempt__abort(a, END(LOST), TROUPE_UNKNOWN,
                       "the attempt was lost: its node stopped after task-grace");
    else
        return earlier_ns(timeout_ns, earlier_ns(lease_ns, grace_ns));
    return UINT64_MAX;
}

void attempt__advance(struct attempt *a)
{
    struct entities *es = a->queue->es;
    uint64_t now_ns = es->fx->now.mono_ns;
    INVARIANT(a->phase == ATTEMPT_RUNNING || a->phase == ATTEMPT_ENDED);
    uint64_t limit_ns = a->phase == ATTEMPT_RUNNING ? apply_limits(a) : UINT64_MAX;
    uint64_t hold_ms = es->self->draining ? TASK_LEASE_MS : ATTEMPT_HOLD_MS;
    if (now_ns >= a->accepted_ns + hold_ms * NS_PER_MS || es->self->phase >= RUNTIME_STOPPING) {
        attempt__close(a);
        return;
    }
    if (now_ns >= report__due_ns(a))
        report__send(a);
    uint64_t next_ns = earlier_ns(limit_ns, report__due_ns(a));
    if (next_ns == UINT64_MAX || a->phase == ATTEMPT_CLOSED)
        wheel_cancel(&es->fx->wheel, &a->timer);
    else
        wheel_set(&es->fx->wheel, &a->timer, next_ns);
}
