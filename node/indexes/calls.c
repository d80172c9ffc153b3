/* Answers calls of $query. Each call has its own read, which begins after the call has arrived.
 * Every attempt checks the call again, because code and roles can change while it waits. */
#include <stdio.h>
#include <stdlib.h>

#include "node/calls/origin.h"
#include "node/indexes/indexes_impl.h"

enum {
    CALLS_MAX = 10000,      /* anonymous end users get half of them */
    ADDRESS_CALLS_MAX = 64, /* of anonymous end users; user-calls-max limits named ones */
    PAUSE_MS_MIN = 10,
    PAUSE_MS_MAX = 500,
    ATTEMPTS_PER_BATCH = 256, /* bounds the length of a turn */
};

struct query_call {
    struct access_waiter roles; /* first: wake casts it */
    struct indexes *ix;
    struct message *m;
    struct query query;
    struct treap_node due, by_address;
    struct list link;
    void **reading; /* the call's place in a batch, or NULL */
    uint64_t begun_ns;
    bool was_incomplete;
};

/* ---- the queue ---- */

static void schedule(struct query_call *c, uint64_t in_ns)
{
    treap_set(&c->ix->queue->due, &c->due, c->ix->fx->now.mono_ns + in_ns, ++c->ix->sequence);
}

/* The pause grows with the call's age, so that a short wait ends promptly, and a long one is cheap.
 */
static void postpone(struct query_call *c)
{
    uint64_t ns = (c->ix->fx->now.mono_ns - c->begun_ns) / 4;
    schedule(c, earliest(latest(ns, PAUSE_MS_MIN * NS_PER_MS), PAUSE_MS_MAX * NS_PER_MS));
}

static void wake(struct access_waiter *waiter)
{
    struct query_call *c = (struct query_call *)waiter;
    if (c->reading == NULL)
        schedule(c, 0);
}

static void let_go(struct message *m)
{
    struct query_call *c = m->kept_in;
    m->waiter = NULL;
    if (c->reading != NULL)
        *c->reading = NULL;
    treap_remove(&c->ix->queue->due, &c->due);
    list_remove(&c->roles.link);
    treap_remove(&c->ix->queue->by_address, &c->by_address);
    list_remove(&c->link);
    c->ix->queue->n--;
    free(c);
}

static const struct waiter waiter = {.let_go = let_go, .what = KEPT_FOR_INDEX};

/* ---- attempts ---- */

/* An index without a rule is closed to clients, and open to tasks. */
static bool is_checked(const struct message *m, const struct query_target *t)
{
    if (message_is_from_client(m))
        return true;
    if (t->index == NULL)
        return false;
    return !rule_is_empty(t->index->roles) && t->kind->def->policy != NULL &&
           message_has_bound_caller(m, t->kind->name);
}

static bool authorize(struct query_call *c, const struct query_target *t,
                      struct query_problem *problem)
{
    uint8_t room[BEHALF_BYTES_MAX];
    if (!is_checked(c->m, t))
        return true;
    const struct access_query who = {.caller = message_behalf(c->m, room),
                                     .since_ns = access_time_of(c->ix->access, c->m->request),
                                     .waiter = &c->roles};
    enum access_verdict verdict = target_authorize(c->ix, t, who, c->m->access);
    if (verdict == ACCESS_DENIED)
        return problem__set(problem, TROUPE_PERMISSION_DENIED, "a policy denies the query");
    return verdict == ACCESS_ALLOWED ||
           problem__set(problem, TROUPE_UNAVAILABLE, ACCESS_UNKNOWN_ROLES);
}

/* Returns the range if the call can be read now. It is valid until the next use of the scratch
 * arena. */
static const struct query_range *prepare(struct query_call *c, bool explains,
                                         struct query_problem *problem)
{
    struct indexes *ix = c->ix;
    const struct query_target t = target_find(ix, &c->query, c->m->request);
    if (!authorize(c, &t, problem) || !target__exists(ix, &t, problem))
        return NULL;
    arena_rewind(&ix->scratch);
    const struct query_range *range = range__make(ix, &t, &ix->scratch, problem);
    return range != NULL && target__is_ready(ix, &t, explains, problem) ? range : NULL;
}

static struct rpc_error denial(const struct query_call *c, char text[ERROR_TEXT_BYTES])
{
    uint8_t room[BEHALF_BYTES_MAX];
    char reason[ERROR_TEXT_BYTES];
    bool is_direct = message_is_from_client(c->m);
    struct rpc_error error =
        target_denial(c->ix, &c->query, message_behalf(c->m, room), is_direct ? text : reason);
    if (is_direct)
        return error;
    snprintf(text, ERROR_TEXT_BYTES,
             "%.300s, even through a task. To query with the task's own authority, use an index "
             "without a rule",
             reason);
    return (struct rpc_error){TROUPE_PERMISSION_DENIED, troupe_bytes_of(text), error.cause};
}

static void refuse(struct query_call *c, const struct query_problem *problem)
{
    struct calls *calls = c->ix->calls;
    struct message *m = c->m;
    char text[ERROR_TEXT_BYTES];
    struct rpc_error error =
        problem->status == TROUPE_PERMISSION_DENIED
            ? denial(c, text)
            : error_format(text, problem->status, NOT_STARTED(NODE), "%s", problem->text);
    message_unlink(calls, m);
    request_fail_with(calls, m, error);
}

/* Adds the call to the batch, postpones it, or refuses it. */
static void attempt(struct query_call *c, struct read_batch *b)
{
    struct query_problem problem;
    const struct query_range *range = prepare(c, false, &problem);
    if (range != NULL && (c->reading = batch__add(b, range, c)) != NULL)
        treap_remove(&c->ix->queue->due, &c->due);
    else if (range != NULL || problem.is_passing)
        postpone(c);
    else
        refuse(c, &problem);
}

static bool has_room(const struct query_calls *queue, const struct runtime_request *r)
{
    if (!is_anonymous_user(r))
        return queue->n < CALLS_MAX;
    uint32_t own_n = 0;
    for (const struct treap_node *n = treap_find(&queue->by_address, r->address, 0); n != NULL;
         n = treap_find(&queue->by_address, r->address, n->tie))
        own_n++;
    return own_n < ADDRESS_CALLS_MAX && queue->n < CALLS_MAX / 2;
}

void indexes_query(struct indexes *ix, struct message *m)
{
    struct query query;
    struct query_problem problem;
    const char *why = query_from_call(m->request->arena, &m->request->rpc->calls[m->index], &query);
    if (why != NULL) {
        message_decline(ix->calls, m, TROUPE_INVALID_ARGUMENT, "%s", why);
        return;
    }
    struct query_call *c = has_room(ix->queue, m->request) ? malloc(sizeof *c) : NULL;
    if (c == NULL) {
        message_decline(
            ix->calls, m, TROUPE_RESOURCE_EXHAUSTED,
            "too many queries are waiting, on this node or from this address: retry later");
        return;
    }
    *c = (struct query_call){
        .roles.wake = wake, .ix = ix, .m = m, .query = query, .begun_ns = ix->fx->now.mono_ns};
    list_init(&c->roles.link);
    list_push(&ix->queue->all, &c->link);
    ix->queue->n++;
    if (is_anonymous_user(m->request) && m->request->address != 0)
        treap_set(&ix->queue->by_address, &c->by_address, m->request->address, ++ix->sequence);
    ix->in_use = true;
    m->waiter = &waiter;
    m->kept_in = c;
    if (prepare(c, false, &problem) != NULL || problem.is_passing)
        schedule(c, 0);
    else
        refuse(c, &problem);
}

void indexes_expire(struct indexes *ix, struct message *m)
{
    struct query_call *c = m->kept_in;
    struct query_problem problem;
    const struct query_range *range = prepare(c, true, &problem);
    if (range != NULL && c->was_incomplete)
        problem__incomplete(&problem, &c->query, range);
    else if (range != NULL)
        problem__store(&problem, ix, ix->queue->error);
    refuse(c, &problem);
}

/* ---- batches ---- */

static void answer(struct indexes *ix, struct message *m, const struct query_range *range,
                   const struct store_page *page)
{
    arena_rewind(&ix->scratch);
    struct troupe_bytes json = page__json(&ix->scratch, range, page);
    message_unlink(ix->calls, m);
    request_finish_packed(ix->calls, m,
                          json.data == NULL ? json : arena_copy(m->request->arena, json));
}

static void batch_done(void *owner, struct store_slot *slot)
{
    struct indexes *ix = owner;
    struct read_batch *b = (struct read_batch *)slot;
    bool counts = batch__accept(ix, b);
    snprintf(ix->queue->error, sizeof ix->queue->error, "%s",
             slot->request.error == 0 ? "" : slot->request.errmsg);
    slot->retry_ns = counts ? 0 : ix->fx->now.mono_ns + QUERY_RETRY_MS * NS_PER_MS;
    for (size_t i = 0; i < b->n; i++) {
        struct query_call *c = b->readers[i];
        if (c == NULL)
            continue;
        c->reading = NULL;
        c->was_incomplete = counts && b->pages[i].incomplete && !b->ranges[i]->partial;
        const struct query_target t = target_find(ix, &c->query, c->m->request);
        struct query_problem problem;
        if (!counts || c->was_incomplete || t.number != b->ranges[i]->number ||
            !authorize(c, &t, &problem))
            postpone(c);
        else
            answer(ix, c->m, b->ranges[i], &b->pages[i]);
    }
    batch__clear(b);
}

static void refuse_all(struct indexes *ix)
{
    struct query_problem problem;
    problem__set(&problem, TROUPE_UNAVAILABLE,
                 "the node is stopping: retry, on another node if possible");
    for (struct list *l; (l = list_pop(&ix->queue->all)) != NULL;)
        refuse(LIST_ENTRY(l, struct query_call, link), &problem);
}

void queue__flush(struct indexes *ix)
{
    struct query_calls *queue = ix->queue;
    if (ix->self->phase >= RUNTIME_STOPPING)
        refuse_all(ix);
    if (queue->n == 0 || !reads__are_safe(ix))
        return;
    for (struct read_batch *b = queue->batches; b < queue->batches + QUERY_BATCHES; b++) {
        if (!slot_is_free(ix->fx, &b->slot))
            continue;
        for (size_t n = 0; n < ATTEMPTS_PER_BATCH && batch__has_room(b) &&
                           treap_min(&queue->due) <= ix->fx->now.mono_ns;
             n++)
            attempt(TREAP_ENTRY(treap_first(&queue->due), struct query_call, due), b);
        batch__send(ix, b);
    }
}

uint64_t queue__next_ns(const struct indexes *ix)
{
    uint64_t free_ns = UINT64_MAX;
    for (size_t i = 0; i < QUERY_BATCHES; i++)
        free_ns = earliest(free_ns, slot_next_ns(ix->fx, &ix->queue->batches[i].slot, true));
    return latest(free_ns, treap_min(&ix->queue->due));
}

void queue__init(struct indexes *ix)
{
    list_init(&ix->queue->all);
    for (size_t i = 0; i < QUERY_BATCHES; i++)
        slot_init(&ix->queue->batches[i].slot, batch_done, ix);
}

void queue__close(struct indexes *ix)
{
    for (struct list *l; (l = list_pop(&ix->queue->all)) != NULL;)
        free(LIST_ENTRY(l, struct query_call, link));
    for (size_t i = 0; i < QUERY_BATCHES; i++)
        arena_close(&ix->queue->batches[i].slot.arena);
}
