/* See errand.h. Here the worker has answered: what the errand was about runs by its results, one
 * after the other, as long as each is for what is next. */
#include <stdio.h>

#include "common/base/utf8.h"
#include "node/workers/entity/errand.h"

static struct worker_entity *worker_entity_of(struct errand *r)
{
    return LIST_ENTRY(r, struct worker_entity, errand);
}

/* Runs `upgrade`, `start` or `view`, whichever is next, by its result. */
static void run_todo(struct entities *es, struct worker_entity *a)
{
    struct troupe_info none = {.type = TROUPE_INFO_REPLY, .name = "", .kind = "", .method = ""};
    enum worker_type type = errands__next_todo(a);
    struct troupe_bytes text = a->result->what == ERRAND_WORKED
                                   ? troupe_bytes_of("its effects cannot be applied; see the log")
                                   : a->result->text;
    char why[160];
    snprintf(why, sizeof why, "its %s failed: %.*s", worker_type_names[type],
             (int)utf8_cut(text, 120), (const char *)text.data);
    handler__info(es, a->e, &none, (struct info_origin){0}, INPUT_RESULT);
    if (es->errands->running != a)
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
                     const struct errand_result *result)
{
    struct entity *e = a->e;
    if (errands__is_offering(a))
        return errands__note_offer(a, result);
    if (errands__must_hold(a, result)) {
        errands__hold(a, result);
        return false;
    }
    uint32_t i = a->taken_n++;
    a->result = result;
    a->undone = false;
    if (a->todo != 0 && !a->skips_todo) {
        a->random = errands__number(a);
        run_todo(es, a);
    } else if (a->info != NULL && info__is_timed(a->info)) {
        if (i > 0)
            return false;
        a->random = errands__number(a);
        a->moved &= a->info->type != TROUPE_INFO_TIMER;
        entity__set_due(e, false);
        entity__wake(es, e);
        if (es->errands->running == a)
            errands__count_turn(a, true);
    } else {
        struct message *m =
            list_is_empty(&e->mailbox) ? NULL : LIST_ENTRY(e->mailbox.next, struct message, link);
        if (m == NULL || m->errand != errands__mark(a, i))
            return false;
        a->random = m->random;
        if (m->detached)
            errands__attach_retry(a, m);
        m = mailbox__pop(es, e);
        errands__note_also(a, m, result);
        if (a->round_n != 0)
            errands__count_turn(a, false);
        runqueue__run(es, e, m, INPUT_RESULT);
    }
    return es->errands->running == a && a->result == NULL && !a->undone &&
           e->phase == ENTITY_ACTIVE && !e->in_transaction;
}

bool errands__run_held(struct entities *es, struct worker_entity *a)
{
    struct errand_result *held = a->held;
    bool runs = entity__stops(es, a->e, INPUT_RESULT) == 0;
    if (runs && errands__must_hold(a, held))
        return false;
    a->held = NULL;
    if (runs)
        run_next(es, a, held);
    if (es->errands->running == a)
        a->result = NULL;
    free(held);
    return true;
}

/* Applies the batch that begins the n results. Returns its length, or 0 as run_next returns false.
 */
static uint32_t run_batch(struct entities *es, struct worker_entity *a,
                          struct errand_result *results, uint32_t n)
{
    if ((a->joins >> a->taken_n & 2) == 0) { /* the worker would only repeat this result */
        results->what = ERRAND_FAILED;
        results->status = TROUPE_INTERNAL;
        results->text =
            troupe_bytes_of("the worker returned `batched`, but the next call lacks `joins`");
        run_next(es, a, results);
        return 0;
    }
    n = errands__open_batch(a, results, n);
    uint32_t applied_n = 0;
    if (n == 0)
        return 0;
    a->in_batch = true;
    while (applied_n < n && run_next(es, a, &results[applied_n]))
        applied_n++;
    if (es->errands->running != a)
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
    return m->errand == errands__mark(a, a->taken_n) && !method_is_built_in(m->method) &&
           (a->es->kinds->all[m->kind].def->methods[m->method].flags & TROUPE_METHOD_READ) == 0;
}

static void take_results(struct entities *es, struct worker_entity *a,
                         struct errand_result *results, uint32_t n)
{
    uint32_t i = 0, taken_n = 1;
    bool failed = false;
    for (; i < n && taken_n > 0; i += taken_n) {
        failed |= results[i].what >= ERRAND_REFUSED && is_write_next(a);
        taken_n = results[i].what == ERRAND_BATCHED ? run_batch(es, a, results + i, n - i)
                                                    : run_next(es, a, &results[i]);
    }
    if (es->errands->running != a)
        return;
    if (a->taken_n > 0) /* else the results were for an offer, are held, or come again unbatched */
        errands__adapt_offer(a, a->taken_n, a->undone);
    if (failed || (a->joins != 0 && i < a->errand.calls_n))
        errands__pause_batches(a);
    else
        a->unbatched_n -= i < a->unbatched_n ? i : a->unbatched_n;
}

/* Takes the detached calls from the entity, which may stop while one of them runs. */
static struct detached_call *begin_results(struct entities *es, struct worker_entity *a)
{
    struct detached_call *detached = a->detached;
    a->detached = NULL;
    es->errands->running = a;
    return detached;
}

/* Looks for what is next, unless the entity is gone. */
static void end_errand(struct entities *es, struct worker_entity *a, struct detached_call *detached)
{
    if (detached != NULL)
        errands__free_detached(es, es->errands->running, detached);
    if (es->errands->running == a) {
        if (a->asks != NULL)
            errands__forget_asks(a);
        errands__forget_traces(a);
        a->errand.again |= a->info != NULL && (a->result != NULL || a->taken_n == 0);
        a->result = NULL;
        if (a->e->phase == ENTITY_ACTIVE)
            errands__want(es, a->e);
    }
    es->errands->running = NULL;
}

void errands__answered(void *entities, struct errand *r, struct errand_result *results, uint32_t n)
{
    struct entities *es = entities;
    struct worker_entity *a = worker_entity_of(r);
    struct detached_call *detached = begin_results(es, a);
    if (r->has_room && n < r->calls_n)
        errands__forget_skipped(a, n);
    if (n > 0 && results[n - 1].what == ERRAND_OMITTED)
        n--;
    if (entity__stops(es, a->e, INPUT_RESULT) == 0)
        take_results(es, a, results, n);
    end_errand(es, a, detached);
}

void errands__declined(void *entities, struct errand *r)
{
    (void)entities;
    errands__forget_skipped(worker_entity_of(r), 0);
}

/* Refuses the call; or leaves an entity alone that cannot start without ending its worker. */
void errands__failed(void *entities, struct errand *r, enum errand_failure why)
{
    struct entities *es = entities;
    struct worker_entity *a = worker_entity_of(r);
    bool deadly = why == ERRAND_DEADLY;
    const struct errand_result result = {
        .what = ERRAND_FAILED,
        .status = deadly ? TROUPE_INTERNAL : TROUPE_DEADLINE_EXCEEDED,
        .text = troupe_bytes_of(deadly ? "the handler crashes its worker or never "
                                         "returns; see the worker's last output in the node's log"
                                       : "the handler timed out")};
    struct detached_call *detached = begin_results(es, a);
    if (errands__is_offering(a)) { /* the state that was offered is to blame, not the entity */
        errands__note_offer(a, &result);
        end_errand(es, a, detached);
        return;
    }
    if (entity__stops(es, a->e, INPUT_RESULT) == 0 && (!deadly || a->todo == 0))
        run_next(es, a, &result);
    if (es->errands->running == a && deadly && a->e->phase == ENTITY_ACTIVE)
        entity__quarantine(es, a->e, "a call crashed its worker twice");
    /* NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape): end_errand clears a->result */
    end_errand(es, a, detached);
}

void errands__says(void *entities, struct errand *r, struct application_line *line)
{
    struct entities *es = entities;
    const struct worker_entity *a = worker_entity_of(r);
    const struct trace_context trace = errands__trace_of(a, 0);
    char text[TRACE_BYTES];
    line->entity = troupe_bytes_of(entity__name(es, a->e));
    if (line->trace_id.len == 0 && trace.relation == TRACE_PARENT)
        log_set_trace(line, trace_format(&trace, text));
    log_application(es->fx, line);
}
