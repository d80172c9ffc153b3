/* A *batch* is a run of calls to repeatable methods, for which the worker returns the state only
 * once, after the last call. The states in between do not exist, so the node applies all of these
 * results or none.
 *
 * The node first tries the whole batch and undoes it. Then each call runs on the usual path, all in
 * one step, so that no save or trail record sees a part of the batch. The calls of a
 * rejected batch stay in the mailbox, and go to the worker again without batching. */
#include "node/entities/dedup/trial.h"
#include "node/entities/rollback/savepoint.h"
#include "node/plans/entity/planning.h"
#include "node/workers/entity/invocation.h"

enum { PAUSE_RESULTS = 4096 }; /* so that at most 1 call in 64 runs twice */

_Static_assert(INVOCATION_CALLS_MAX <= 64, "worker_entity.joins has a bit for each call");

struct batch {
    struct worker_entity *a;
    struct invocation_result *results;
    struct message *calls[INVOCATION_CALLS_MAX];
    uint32_t n;
    enum troupe_outcome keep;
};

static unsigned flags_of(const struct worker_entity *a, const struct message *m)
{
    return a->es->kinds->all[m->kind].def->methods[m->method].flags;
}

static bool is_batchable(const struct worker_entity *a, const struct message *m)
{
    uint32_t from = kind_worker_method(&a->es->kinds->all[m->kind], m->method)->batch_bytes;
    return from != 0 && a->state.len >= from && (flags_of(a, m) & TROUPE_METHOD_READ) == 0;
}

/* Mapped tables, deferred replies, an entity's creation and the test kit each handle a call in
 * ways that no trial shows. A history needs the state after each call. */
static bool takes_batches(const struct worker_entity *a)
{
    bool may_be_created = a->e->absent && (!a->e->transient || a->start_effects != NULL);
    return !a->e->table_backed && !a->e->owes && !may_be_created && a->es->watch == NULL &&
           a->declared->history == NULL;
}

/* Calls with different durability stay apart, so that none waits longer than it has to. */
bool invocations__may_batch(const struct worker_entity *a, const struct message *previous,
                            const struct message *m)
{
    return is_batchable(a, m) && is_batchable(a, previous) && a->unbatched_n == 0 &&
           takes_batches(a) && m->ack == previous->ack &&
           ((flags_of(a, m) ^ flags_of(a, previous)) & TROUPE_METHOD_DURABLE) == 0;
}

void invocations__pause_batches(struct worker_entity *a)
{
    a->unbatched_n = PAUSE_RESULTS;
}

/* ---- checks ---- */

/* Sets b->n and b->keep. Returns whether the batch ends with a state that can be saved. */
static bool find_end(struct batch *b, uint32_t results_n)
{
    while (b->n < results_n && b->results[b->n].what == INVOCATION_BATCHED)
        b->n++;
    if (b->n == results_n)
        return false;
    const struct invocation_result *last = &b->results[b->n++];
    b->keep = last->keep;
    return last->what == INVOCATION_WORKED &&
           (b->keep == TROUPE_DURABLE || b->keep == TROUPE_DIRTY) && last->state.len > 0 &&
           last->state.len <= b->a->es->self->config.state_bytes_max;
}

/* Sets b->calls. Returns whether they all still wait, and were offered as one batch. */
static bool find_calls(struct batch *b)
{
    struct worker_entity *a = b->a;
    struct list *mailbox = &a->e->mailbox, *previous = mailbox;
    if (a->todo != 0 || a->taken_n + b->n > a->invocation.calls_n)
        return false;
    for (uint32_t i = 0; i < b->n; i++, previous = previous->next) {
        if (previous->next == mailbox || (i > 0 && (a->joins >> (a->taken_n + i) & 1) == 0))
            return false;
        struct message *m = LIST_ENTRY(previous->next, struct message, link);
        if (m->invocation != invocations__mark(a, a->taken_n + i))
            return false;
        if (m->detached)
            invocations__attach_retry(a, m);
        b->calls[i] = LIST_ENTRY(previous->next, struct message, link);
        if (b->calls[i]->ack != b->calls[0]->ack)
            return false;
    }
    return true;
}

/* Returns whether call i, a durable send, is new even after the earlier calls' receipts. */
static bool is_new_send(const struct batch *b, uint32_t i)
{
    struct plans *p = entity__plans(b->a->e);
    const struct send_origin from = receiving__origin(b->calls[i]);
    for (uint32_t k = i; k-- > 0;) {
        if (b->calls[k]->sent && receiving__origin(b->calls[k]).sender == from.sender)
            return from.after == receiving__origin(b->calls[k]).sequence;
    }
    return !receiving__has_answer(b->a->es, p, b->calls[i]) &&
           (p == NULL || p->receipts_n + i < b->a->es->self->config.backlog.receipts_max);
}

/* Looks twice, because the look-up of one send can expire the receipt that made another one new. */
static bool are_sends_new(const struct batch *b)
{
    for (int pass = 0; pass < 2; pass++) {
        for (uint32_t i = 0; i < b->n; i++) {
            if (b->calls[i]->sent && !is_new_send(b, i))
                return false;
        }
    }
    return true;
}

static bool try_calls(const struct batch *b, struct troupe_ctx *ctx)
{
    bool works = true;
    for (uint32_t i = 0; works && i < b->n; i++) {
        ctx->m = b->calls[i];
        ctx->letters_n = 0; /* SENDS_MAX is per call */
        works = dedup_trial__add(ctx, b->results[i].reply) &&
                invocations__try_effects(ctx, b->a, b->results[i].effects);
    }
    ctx->m = NULL;
    return works;
}

/* Returns whether all calls would run and all effects would work. Only the last view is kept: it
 * leaves with the first call, because a view must never be older than an event. */
static bool try_batch(struct batch *b)
{
    struct entities *es = b->a->es;
    struct entity *e = b->a->e;
    struct troupe_ctx ctx;
    struct savepoint before;
    context__open(&ctx, es, e, NULL);
    if (savepoint_take(&before, &ctx, SAVEPOINT_EFFECTS | SAVEPOINT_IDS) != 0) {
        context__close(&ctx);
        return false;
    }
    bool works = try_calls(b, &ctx);
    if (works) {
        b->a->batch_view = ctx.view;
        ctx.view = NULL;
    }
    if (ctx.planned || (flags_of(b->a, b->calls[0]) & TROUPE_METHOD_DURABLE) != 0)
        b->keep = TROUPE_DURABLE; /* the view shows a change that needs a commit */
    bool undone = savepoint_restore(&before, &ctx) == 0;
    savepoint_release(&before);
    context__close(&ctx);
    if (!undone)
        entity__crash(es, e, ctx.crash);
    return works && undone;
}

uint32_t invocations__open_batch(struct worker_entity *a, struct invocation_result *results,
                                 uint32_t n)
{
    struct batch b = {.a = a, .results = results};
    if (!takes_batches(a) || !find_end(&b, n) || !find_calls(&b) || !are_sends_new(&b) ||
        !try_batch(&b))
        return 0;
    results[0].state = results[b.n - 1].state;
    results[0].index_rows = results[b.n - 1].index_rows;
    results[b.n - 1].state = troupe_bytes(NULL, 0);
    for (uint32_t i = 0; i < b.n; i++) {
        results[i].what = INVOCATION_WORKED;
        results[i].keep = b.keep;
    }
    return b.n;
}
