/* See invocation.h. Here the worker has answered: what the invocation was about runs by its
 * results, one after the other, as long as each is for what is next. */
#include <stdio.h>

#include "common/base/utf8.h"
#include "node/workers/entity/invocation.h"

static struct worker_entity *worker_entity_of(struct invocation *r)
{
    return LIST_ENTRY(r, struct worker_entity, invocation);
}

/* Runs `upgrade`, `start` or `view`, whichever is next, by its result. */
static void run_todo(struct entities *es, struct worker_entity *a)
{
    struct troupe_info none = {.type = TROUPE_INFO_REPLY, .name = "", .kind = "", .method = ""};
    enum worker_type type = invocations__next_todo(a);
    struct troupe_bytes text = a->result->what == INVOCATION_WORKED
                                   ? troupe_bytes_of("its effects cannot be applied; see the log")
                                   : a->result->text;
    char why[160];
    snprintf(why, sizeof why, "its %s failed: %.*s", worker_type_names[type],
             (int)utf8_cut(text, 120), (const char *)text.data);
    handler__info(es, a->e, &none, (struct info_origin){0}, INPUT_RESULT);
    if (es->invocations->running != a)
        return;
    if (type == WORKER_VIEW) {
        struct letter *failure = a->undone ? view__failure(es, a->e, troupe_bytes_of(why)) : NULL;
        if (failure != NULL)
            view__output(es, a->e, failure);
        a->todo = 0;
        a->undone = false;
        return;
    }
    if (a->undone &&
        !entity__is_clean(a->e)) { /* a crash would lose what earlier code has changed */
        entity__stop_soon(es, a->e);
        return;
    }
    if (a->undone) {
        entity__set_damaged(a->e, a->resumes);
        entity__crash(es, a->e, why);
        return;
    }
    a->todo &= ~(1U << type);
    a->version = a->declared->kind.state_version;
}

/* Runs the callback that the result is for. False: the results that follow mean nothing, since this
 * callback is not next any more, or has come to something else than the worker thinks. */
static bool run_next(struct entities *es, struct worker_entity *a,
                     const struct invocation_result *result)
{
    struct entity *e = a->e;
    if (invocations__is_offering(a))
        return invocations__note_offer(a, result);
    if (invocations__must_hold(a, result)) {
        invocations__hold(a, result);
        return false;
    }
    uint32_t i = a->taken_n++;
    a->result = result;
    a->undone = false;
    if (a->todo != 0 && !a->skips_todo) {
        a->random = invocations__number(a);
        run_todo(es, a);
    } else if (a->info != NULL && info__is_timed(a->info)) {
        if (i > 0)
            return false;
        a->random = invocations__number(a);
        a->moved &= a->info->type != TROUPE_INFO_TIMER;
        entity__set_due(e, false);
        entity__wake(es, e);
        if (es->invocations->running == a)
            invocations__count_turn(a, true);
    } else {
        struct message *m =
            list_is_empty(&e->mailbox) ? NULL : LIST_ENTRY(e->mailbox.next, struct message, link);
        if (m == NULL || m->invocation != invocations__mark(a, i))
            return false;
        a->random = m->random;
        if (m->detached)
            invocations__attach_retry(a, m);
        m = mailbox__pop(es, e);
        invocations__note_also(a, m, result);
        if (a->round_n != 0)
            invocations__count_turn(a, false);
        runqueue__run(es, e, m, INPUT_RESULT);
    }
    return es->invocations->running == a && a->result == NULL && !a->undone &&
           e->phase == ENTITY_ACTIVE && !e->in_transaction;
}

bool invocations__run_held(struct entities *es, struct worker_entity *a)
{
    struct invocation_result *held = a->held;
    bool runs = entity__stops(es, a->e, INPUT_RESULT) == 0;
    if (runs && invocations__must_hold(a, held))
        return false;
    a->held = NULL;
    if (runs)
        run_next(es, a, held);
    if (es->invocations->running == a)
        a->result = NULL;
    free(held);
    return true;
}

/* Applies the batch that begins the n results. Returns its length, or 0 as run_next returns false.
 */
static uint32_t run_batch(struct entities *es, struct worker_entity *a,
                          struct invocation_result *results, uint32_t n)
{
    if ((a->joins >> a->taken_n & 2) == 0) { /* the worker would only repeat this result */
        results->what = INVOCATION_FAILED;
        results->status = TROUPE_INTERNAL;
        results->text =
            troupe_bytes_of("the worker returned `batched`, but the next call lacks `joins`");
        run_next(es, a, results);
        return 0;
    }
    n = invocations__open_batch(a, results, n);
    uint32_t applied_n = 0;
    if (n == 0)
        return 0;
    a->in_batch = true;
    while (applied_n < n && run_next(es, a, &results[applied_n]))
        applied_n++;
    if (es->invocations->running != a)
        return 0;
    a->in_batch = false;
    /* Only a lack of memory gets past the checks. The state has this call's change already. */
    if (applied_n < n && a->e->phase == ENTITY_ACTIVE)
        entity__crash(es, a->e, "the node could not apply a whole batch of calls");
    return applied_n < n ? 0 : n;
}

/* Returns whether the next result is for a call that can change the state. Other callbacks are
 * never part of a batch. */
static bool is_write_next(const struct worker_entity *a)
{
    if (a->info != NULL || list_is_empty(&a->e->mailbox))
        return false;
    const struct message *m = LIST_ENTRY(a->e->mailbox.next, struct message, link);
    return m->invocation == invocations__mark(a, a->taken_n) && !method_is_built_in(m->method) &&
           (a->es->kinds->all[m->kind].def->methods[m->method].flags & TROUPE_METHOD_READ) == 0;
}

static void take_results(struct entities *es, struct worker_entity *a,
                         struct invocation_result *results, uint32_t n)
{
    uint32_t i = 0, taken_n = 1;
    bool failed = false;
    for (; i < n && taken_n > 0; i += taken_n) {
        failed |= results[i].what >= INVOCATION_REFUSED && is_write_next(a);
        taken_n = results[i].what == INVOCATION_BATCHED ? run_batch(es, a, results + i, n - i)
                                                        : run_next(es, a, &results[i]);
    }
    if (es->invocations->running != a)
        return;
    if (a->taken_n > 0) /* else the results were for an offer, are held, or come again unbatched */
        invocations__adapt_offer(a, a->taken_n, a->undone);
    if (failed || (a->joins != 0 && i < a->invocation.calls_n))
        invocations__pause_batches(a);
    else
        a->unbatched_n -= i < a->unbatched_n ? i : a->unbatched_n;
}

/* Takes the detached calls from the entity, which may stop while one of them runs. */
static struct detached_call *begin_results(struct entities *es, struct worker_entity *a)
{
    struct detached_call *detached = a->detached;
    a->detached = NULL;
    es->invocations->running = a;
    return detached;
}

/* Looks for what is next, unless the entity is gone. */
static void end_invocation(struct entities *es, struct worker_entity *a,
                           struct detached_call *detached)
{
    if (detached != NULL)
        invocations__free_detached(es, es->invocations->running, detached);
    if (es->invocations->running == a) {
        if (a->asks != NULL)
            invocations__forget_asks(a);
        invocations__forget_traces(a);
        a->invocation.again |= a->info != NULL && (a->result != NULL || a->taken_n == 0);
        a->result = NULL;
        if (a->e->phase == ENTITY_ACTIVE)
            invocations__want(es, a->e);
    }
    es->invocations->running = NULL;
}

void invocations__answered(void *entities, struct invocation *r, struct invocation_result *results,
                           uint32_t n)
{
    struct entities *es = entities;
    struct worker_entity *a = worker_entity_of(r);
    struct detached_call *detached = begin_results(es, a);
    if (r->has_room && n < r->calls_n)
        invocations__forget_skipped(a, n);
    if (n > 0 && results[n - 1].what == INVOCATION_OMITTED)
        n--;
    if (entity__stops(es, a->e, INPUT_RESULT) == 0)
        take_results(es, a, results, n);
    end_invocation(es, a, detached);
}

void invocations__declined(void *entities, struct invocation *r)
{
    (void)entities;
    invocations__forget_skipped(worker_entity_of(r), 0);
}

/* Refuses the call; or leaves an entity alone that cannot start without ending its worker. */
void invocations__failed(void *entities, struct invocation *r, enum invocation_failure why)
{
    struct entities *es = entities;
    struct worker_entity *a = worker_entity_of(r);
    bool deadly = why == INVOCATION_DEADLY;
    const struct invocation_result result = {
        .what = INVOCATION_FAILED,
        .status = deadly ? TROUPE_INTERNAL : TROUPE_DEADLINE_EXCEEDED,
        .text = troupe_bytes_of(deadly ? "the handler crashes its worker or never "
                                         "returns; see the worker's last output in the node's log"
                                       : "the handler timed out")};
    struct detached_call *detached = begin_results(es, a);
    if (invocations__is_offering(a)) { /* the state that was offered is to blame, not the entity */
        invocations__note_offer(a, &result);
        end_invocation(es, a, detached);
        return;
    }
    if (entity__stops(es, a->e, INPUT_RESULT) == 0 && (!deadly || a->todo == 0))
        run_next(es, a, &result);
    if (es->invocations->running == a && deadly && a->e->phase == ENTITY_ACTIVE)
        entity__quarantine(es, a->e, "a call crashed its worker twice");
    /* NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape): end_invocation clears a->result */
    end_invocation(es, a, detached);
}

void invocations__says(void *entities, struct invocation *r, struct application_line *line)
{
    struct entities *es = entities;
    const struct worker_entity *a = worker_entity_of(r);
    const struct trace_context trace = invocations__trace_of(a, 0);
    char text[TRACE_BYTES];
    line->entity = troupe_bytes_of(entity__name(es, a->e));
    if (line->trace_id.len == 0 && trace.relation == TRACE_PARENT)
        log_set_trace(line, trace_format(&trace, text));
    log_application(es->fx, line);
}
