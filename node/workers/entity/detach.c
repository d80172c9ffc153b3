/* Lets a started call finish after its caller's deadline.
 *
 * The handler may already have called other entities or external services, so dropping its result
 * would leave the work half done. A call lives in its request's memory, which is freed with the
 * reply. A *detached* copy with the same request id therefore takes its place in the mailbox and
 * receives the result. A retry that is waiting by then takes the result over; a later one finds it
 * in the deduplication window.
 *
 * A copy lives only as long as its invocation, and is never sent to a worker or another node. An
 * invocation that has only detached read calls left is cancelled. */
#include <stdlib.h>

#include "node/entities/dedup/scope.h"
#include "node/workers/entity/invocation.h"

enum { RECENT_MAX = 256 };

struct detached_call {
    struct detached_call *next;
    struct runtime_request request;
    struct rpc_request rpc;
    struct rpc_call call;
    struct arena arena;
};

static struct message *message_at(struct list *l)
{
    return LIST_ENTRY(l, struct message, link);
}

static bool has_flag(const struct entities *es, const struct message *m, unsigned flags)
{
    return (es->kinds->all[m->kind].def->methods[m->method].flags & flags) != 0;
}

static bool is_deduplicated(const struct entities *es, const struct message *m)
{
    return !has_flag(es, m, TROUPE_METHOD_READ | (m->sent ? 0 : TROUPE_METHOD_NO_IDS));
}

/* ---- attempts of the same call ---- */

/* A started call's `random` is its identity, unless invocations__draw has bound it. */
static bool has_identity(const struct entities *es, const struct message *started,
                         uint64_t identity)
{
    if (!es->kinds->all[started->kind].binds_call_keys)
        return started->random == identity;
    return identity != 0 && invocations__identity(started) == identity;
}

const struct message *invocations__earlier_attempt(const struct worker_entity *a,
                                                   const struct message *m)
{
    const struct list *mailbox = &a->e->mailbox;
    if (mailbox->next == &m->link || !is_deduplicated(a->es, m))
        return NULL;
    uint64_t identity = invocations__identity(m);
    for (struct list *l = mailbox->next;
         l != &m->link && invocations__is_in_invocation(a, message_at(l)); l = l->next) {
        if (message_at(l)->method == m->method && has_identity(a->es, message_at(l), identity))
            return message_at(l);
    }
    return NULL;
}

/* Returns the first waiting retry of a copy that is in the mailbox, or NULL. A retry follows the
 * deadline, so it is among the latest messages. An earlier one finds the stored reply. */
static struct message *find_retry(const struct worker_entity *a, const struct message *copy)
{
    if (!is_deduplicated(a->es, copy))
        return NULL;
    struct message *first = NULL;
    struct list *l = a->e->mailbox.prev;
    for (uint32_t n = 0; n < RECENT_MAX && l != &copy->link; n++, l = l->prev) {
        struct message *m = message_at(l);
        if ((m->type == MESSAGE_REQUEST || m->type == MESSAGE_CALL) && m->method == copy->method &&
            !invocations__is_in_invocation(a, m) &&
            has_identity(a->es, copy, invocations__identity(m)) && scope__is_shared(a->es, m, copy))
            first = m;
    }
    return first;
}

static void inherit_start(struct message *retry, const struct message *started)
{
    retry->starts_n = started->starts_n;
    retry->started_at = started->started_at;
}

void invocations__attach_retry(struct worker_entity *a, struct message *copy)
{
    struct message *retry = find_retry(a, copy);
    if (retry == NULL)
        return;
    inherit_start(retry, copy);
    retry->invocation = copy->invocation;
    retry->random = copy->random;
    list_remove(&retry->link);
    list_push(&copy->link, &retry->link);
    message_unlink(a->es->calls, copy);
}

/* ---- copies ---- */

/* Copies the call, its request id and its caller. Returns false if out of memory. */
static bool copy_request(struct detached_call *d, const struct message *m)
{
    const struct runtime_request *from = m->request;
    d->call = from->rpc->calls[m->index];
    d->rpc = *from->rpc;
    d->rpc.calls = &d->call;
    d->rpc.calls_n = 1;
    d->rpc.token = d->rpc.user = d->rpc.roles = d->rpc.cluster_uid = troupe_bytes(NULL, 0);
    struct troupe_bytes *parts[] = {&d->rpc.caller, &d->rpc.claims, &d->rpc.through,
                                    &d->rpc.traceparent};
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        *parts[i] = arena_copy(&d->arena, *parts[i]);
        if (parts[i]->data == NULL)
            return false;
    }
    if (!rpc_call_copy(&d->arena, &d->call) ||
        runtime_request_init(&d->request, &d->arena, &d->rpc) != 0)
        return false;
    if (from->bypassed_kinds != NULL) {
        d->request.bypassed_kinds = arena_printf(&d->arena, "%s", from->bypassed_kinds);
        if (d->request.bypassed_kinds == NULL)
            return false;
    }
    d->request.from_peer = from->from_peer;
    d->request.from_entity = from->from_entity;
    d->request.arrived_ns = from->arrived_ns;
    d->request.deadline_ns = from->deadline_ns;
    d->request.pending++; /* never reaches 0, so that no reply is sent */
    return true;
}

/* Replaces the call in the mailbox by a copy. Does nothing if out of memory. */
static void detach(struct worker_entity *a, struct message *m)
{
    struct detached_call *d = calloc(1, sizeof *d);
    if (d == NULL)
        return;
    arena_init(&d->arena, 0, 0);
    if (!copy_request(d, m)) {
        arena_close(&d->arena);
        free(d);
        return;
    }
    struct message *copy = d->request.calls;
    *copy = *m;
    copy->request = &d->request;
    copy->index = 0;
    copy->detached = true;
    list_init(&copy->link);
    list_push(&m->link, &copy->link);
    list_remove(&m->link);
    m->waiting = false; /* the counters now count the copy */
    m->mailbox_n = NULL;
    d->next = a->detached;
    a->detached = d;
}

void invocations__free_detached(struct entities *es, const struct worker_entity *a,
                                struct detached_call *all)
{
    for (struct detached_call *d = all, *next; d != NULL; d = next) {
        struct message *copy = d->request.calls;
        struct message *retry = a == NULL || copy->mailbox_n == NULL ? NULL : find_retry(a, copy);
        next = d->next;
        if (retry != NULL)
            inherit_start(retry, copy);
        message_unlink(es->calls, copy);
        arena_close(&d->arena);
        free(d);
    }
}

/* ---- deadlines ---- */

/* Cancels the invocation if it has only detached reads. An invocation with a `start` or `upgrade`
 * is cancelled only once, because impatient readers could otherwise keep the entity from starting.
 */
static void cancel_unwanted(struct worker_entity *a)
{
    const struct list *mailbox = &a->e->mailbox;
    if (a->todo != 0 && a->invocation.again)
        return;
    for (struct list *l = mailbox->next;
         l != mailbox && invocations__is_in_invocation(a, message_at(l)); l = l->next) {
        if (!message_at(l)->detached || !has_flag(a->es, message_at(l), TROUPE_METHOD_READ))
            return;
    }
    invocation_recall(a->es->workers, &a->invocation);
    a->invocation.again = a->todo != 0;
    invocations__forget_detached(a);
    invocations__want(a->es, a->e);
}

static void answer_running(struct entities *es, struct message *m)
{
    uint32_t timeout_ms = m->request->rpc->timeout_ms;
    message_unlink(es->calls, m);
    bool has_id = is_deduplicated(es, m) && invocations__identity(m) != 0;
    if (has_flag(es, m, TROUPE_METHOD_READ))
        request_fail(es->calls, m, TROUPE_DEADLINE_EXCEEDED,
                     "the read method did not finish within %u ms; this entity is unchanged",
                     timeout_ms);
    else
        request_fail_as(
            es->calls, m, TROUPE_UNKNOWN, has_id ? MAY_HAVE_RUN(RETRY_SAME_ID) : MAY_HAVE_RUN(NODE),
            "the call is still running after %u ms, and may yet take effect. %s", timeout_ms,
            has_id ? "To get its result, retry with the same key or with the same request id"
                   : "Read the state before trying again");
}

/* Answers a retry whose stored reply is stuck behind other calls. Returns false for other calls. */
static bool answer_finished(struct entities *es, const struct entity *e, struct message *m)
{
    if (!message_bears_id(m) || !is_deduplicated(es, m) || !dedup_call__knows(es, e, e->dedup, m))
        return false;
    message_unlink(es->calls, m);
    request_fail_as(es->calls, m, TROUPE_UNKNOWN, MAY_HAVE_RUN(RETRY_SAME_ID),
                    "an earlier attempt may have been executed, and the entity is busy with other "
                    "calls. Retry with the same key or with the same request id");
    return true;
}

bool invocations_expire_started(struct entities *es, struct message *m)
{
    if (m->mailbox_n == NULL || es->kinds->all[m->kind].worker == NULL ||
        method_is_built_in(m->method))
        return false;
    struct entity *e =
        table_find(&es->partitions[m->partition_id], m->hash, m->kind, message_id(m));
    if (e == NULL || e->phase != ENTITY_ACTIVE)
        return false;
    struct worker_entity *a = e->state;
    const struct message *started =
        invocations__is_in_invocation(a, m) ? m : invocations__earlier_attempt(a, m);
    if (started == NULL)
        return answer_finished(es, e, m);
    inherit_start(m, started);
    if (!invocation_is_sent(&a->invocation))
        return false;
    if (started == m)
        detach(a, m);
    answer_running(es, m);
    cancel_unwanted(a);
    return true;
}
