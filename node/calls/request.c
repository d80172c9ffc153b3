/* RPC requests: a batch of calls with one deadline in, a result per call out. A request is
 * finished, and on its way out, when its last call is. While the lease is in doubt, finished
 * requests are held here. */
#include "node/calls/calls.h"

int runtime_request_init(struct runtime_request *r, struct arena *arena,
                         const struct rpc_request *rpc)
{
    r->arena = arena;
    r->rpc = rpc;
    r->next = NULL;
    r->pending = rpc->calls_n;
    r->deadline_ns = 0;
    r->access_ns = 0;
    r->losses_n = 0;
    r->deadline = NULL;
    r->executed = r->from_peer = r->from_web = r->from_entity = r->from_end_user = false;
    r->speaker = r->bypassed_kinds = NULL;
    r->origin = r->address = 0;
    r->batch = 0;
    r->caller_left = NULL;
    r->acl_version = NULL;
    r->arrived_ns = 0;
    list_init(&r->intake_link);
    r->handed_n = 0;
    r->node_calls_n = 0;
    r->shed_first = 0;
    r->shed = NULL;
    r->reply = (struct rpc_reply){.results_n = rpc->calls_n};
    r->reply.results = arena_calloc(arena, rpc->calls_n, sizeof *r->reply.results);
    r->calls = arena_calloc(arena, rpc->calls_n, sizeof *r->calls);
    if (r->reply.results == NULL || r->calls == NULL)
        return TROUPE_ENOMEM;
    for (size_t i = 0; i < rpc->calls_n; i++) {
        struct message *m = &r->calls[i];
        list_init(&m->link);
        m->type = MESSAGE_REQUEST;
        m->kind = KIND_NONE;
        m->request = r;
        m->index = (uint32_t)i;
        /* Only a commit outlasts the owner's machine. */
        m->ack = rpc->calls[i].ack == TROUPE_ACK_REPLICA ? TROUPE_ACK_DURABLE : rpc->calls[i].ack;
    }
    return 0;
}

void runtime_request_refuse(struct runtime_request *r, size_t i, enum troupe_status status,
                            const char *message)
{
    INVARIANT(i < r->reply.results_n && status != TROUPE_OK);
    if (r->calls[i].finished)
        return;
    r->calls[i].finished = true;
    rpc_result_set_error(&r->reply.results[i],
                         (struct rpc_error){status, troupe_bytes_of(message), NOT_STARTED(NODE)});
    INVARIANT(r->pending > 0);
    r->pending--;
}

static void revoke(struct calls *calls, struct message *m, const char *why)
{
    struct rpc_result *result = &m->request->reply.results[m->index];
    rpc_result_set_error(result, (struct rpc_error){TROUPE_UNKNOWN, troupe_bytes_of(why),
                                                    MAY_HAVE_RUN(RETRY_SAME_ID)});
    result->sequence_from = 0; /* it went with the reply that was */
    calls->calls_failed_n++;
    m->executed = false;
}

/* Whether what a handler saw and did may be gone: what we had of its partition has been dropped
 * since, or the partition is not ours just now, and what we have of it may or may not be right.
 * (One that we have handed over has taken along what its handlers did.) */
static bool is_lost(const struct calls *calls, const struct message *m, bool now)
{
    const struct ownership_entry *e = &calls->ownership->entries[m->partition_id];
    bool limbo = e->kept != 0 && !ownership_is_held(calls->ownership, m->partition_id);
    return m->executed && (e->lost > m->losses_n || (now && limbo));
}

/* A reply tells what a handler saw and did in a partition that was ours then. It may leave while
 * that stands: if the partition has been lost since, another node may have run it, without what
 * this handler did. That it is ours again by now does not help, unless nobody else had it in
 * between: then what we had is right, and was kept. now: it is to leave, and does not wait for
 * that. */
static void revoke_lost(struct calls *calls, struct runtime_request *r, bool now)
{
    bool executed = false;
    for (size_t i = 0; i < r->reply.results_n; i++) {
        struct message *m = &r->calls[i];
        if (is_lost(calls, m, now))
            revoke(calls, m,
                   "executed, but this node no longer owned the entity: the effect may be lost. "
                   "Retry with the same request id");
        executed |= m->executed;
    }
    r->executed = executed;
}

void request_send_off(struct calls *calls, struct runtime_request *r)
{
    if (r->executed && r->losses_n != calls->ownership->losses_n) {
        revoke_lost(calls, r, false);
        calls->replies_in_doubt = true;
    }
    if (r->from_end_user)
        request_hide_warnings(r);
    if (r->deadline != NULL) {
        wheel_cancel(&calls->fx->wheel, &r->deadline->timer);
        list_remove(&r->deadline->link);
    }
    r->next = NULL;
    *calls->replies_tail = r;
    calls->replies_tail = &r->next;
}

static void adjust_error(struct calls *calls, const struct message *m)
{
    struct rpc_result *result = &m->request->reply.results[m->index];
    struct rpc_error error = rpc_result_error(result);
    struct error_room admitted, hidden;
    if (m->starts_n > 0)
        error = error_admit_start(error, &admitted);
    if (m->request->from_end_user)
        error = request_hide_error(calls, m, error, &hidden);
    if (error.text.data != result->message.data)
        rpc_result_set_error(result, error_copy(m->request->arena, error));
}

/* Not inlined, so that request_complete needs no stack frame for a successful call. */
__attribute__((noinline)) static void complete_failed(struct calls *calls, const struct message *m)
{
    calls->calls_failed_n += !m->detached;
    adjust_error(calls, m);
    if (m->request->pending == 0)
        request_send_off(calls, m->request);
}

void request_complete(struct calls *calls, struct message *m)
{
    INVARIANT(m->type == MESSAGE_REQUEST && !m->finished);
    struct runtime_request *r = m->request;
    m->finished = true;
    INVARIANT(r->pending > 0);
    r->pending--;
    if (r->reply.results[m->index].status != TROUPE_OK)
        complete_failed(calls, m);
    else if (r->pending == 0)
        request_send_off(calls, r);
}

void request_finish(struct calls *calls, struct message *m, enum troupe_status status,
                    struct troupe_bytes payload, struct troupe_bytes text)
{
    struct rpc_result *result = &m->request->reply.results[m->index];
    result->status = (uint8_t)status;
    result->payload = payload;
    result->message = text;
    result->cause = status == TROUPE_OK ? troupe_bytes(NULL, 0) : MAY_HAVE_RUN(NODE);
    request_complete(calls, m);
}

void request_finish_packed(struct calls *calls, struct message *m, struct troupe_bytes packed)
{
    if (packed.data == NULL)
        request_fail(calls, m, TROUPE_RESOURCE_EXHAUSTED,
                     "no memory for the reply: request less data");
    else
        request_finish(calls, m, TROUPE_OK, packed, troupe_bytes(NULL, 0));
}

static void revoke_since(struct calls *calls, uint64_t deadline_ns, const char *why)
{
    for (struct runtime_request *r = calls->replies; r != NULL; r = r->next) {
        if (!r->executed || r->deadline_ns > deadline_ns)
            continue;
        for (size_t i = 0; i < r->reply.results_n; i++) {
            if (r->calls[i].executed)
                revoke(calls, &r->calls[i], why);
        }
        r->executed = false;
    }
}

void request_expire_held(struct calls *calls)
{
    revoke_since(calls, calls->fx->now.mono_ns,
                 "executed, but this node's lease could not be confirmed in time: the effect may "
                 "be lost. Retry "
                 "with the same request id");
}

bool request_start_deadline(struct calls *calls, struct runtime_request *r)
{
    r->deadline = arena_calloc(r->arena, 1, sizeof *r->deadline);
    if (r->deadline == NULL)
        return false;
    r->deadline->request = r;
    r->deadline->timer.type = TIMER_REQUEST;
    list_init(&r->deadline->link);
    list_push(&calls->deadlines, &r->deadline->link);
    wheel_set(&calls->fx->wheel, &r->deadline->timer, r->deadline_ns);
    return true;
}

static bool is_stranded(const struct runtime_request *r, bool parked_too)
{
    for (size_t i = 0; i < r->reply.results_n; i++) {
        const struct message *m = &r->calls[i];
        bool kept = m->waiter != NULL &&
                    (m->waiter->what == KEPT_FOR_ENTITY || m->waiter->what == KEPT_FOR_COMMIT ||
                     m->waiter->what == KEPT_FOR_INDEX);
        if (m->gated || m->mailbox_n != NULL || kept || (m->waiting && parked_too))
            return true;
    }
    return false;
}

/* A handler's unfinished calls keep waiting, because the handler cannot turn to another node. */
void request_expire_stranded(struct calls *calls, bool parked_too)
{
    uint64_t now_ns = calls->fx->now.mono_ns;
    for (struct list *l = calls->deadlines.next; l != &calls->deadlines; l = l->next) {
        struct request_deadline *d = LIST_ENTRY(l, struct request_deadline, link);
        struct runtime_request *r = d->request;
        if ((!r->from_entity || r->from_peer) && is_stranded(r, parked_too))
            wheel_set(&calls->fx->wheel, &d->timer, now_ns);
    }
    revoke_since(calls, UINT64_MAX,
                 "executed, but this node has lost its lease and cannot reach the store: the "
                 "effect may be lost. Retry with the same request id");
}

void request_revoke_all(struct calls *calls)
{
    revoke_since(calls, UINT64_MAX,
                 "executed, but this node is stopping and its lease is unconfirmed: the effect may "
                 "be lost. Retry with the same request id");
}

/* Revokes replies that were finished since the last collect, or are held, if something was lost
 * since their requests came. */
static void revoke_all_lost(struct calls *calls, bool now)
{
    for (struct runtime_request *r = calls->replies; r != NULL; r = r->next)
        revoke_lost(calls, r, now);
    calls->losses_checked_n = calls->ownership->losses_n;
    calls->replies_in_doubt = !now;
}

/* While suspended, only what does not rely on the lease goes out. */
static struct runtime_request *take_some(struct calls *calls)
{
    struct runtime_request *out = NULL, **tail = &out, *held = NULL, **held_tail = &held;
    for (struct runtime_request *r = calls->replies, *next; r != NULL; r = next) {
        next = r->next;
        struct runtime_request ***to = r->executed ? &held_tail : &tail;
        r->next = NULL;
        **to = r;
        *to = &r->next;
    }
    calls->replies = held;
    calls->replies_tail = held == NULL ? &calls->replies : held_tail;
    return out;
}

bool request_has_replies(const struct calls *calls)
{
    return calls->replies != NULL;
}

struct runtime_request *request_take_replies(struct calls *calls, bool holds)
{
    struct runtime_request *out = calls->replies;
    if (calls->replies_in_doubt || calls->ownership->losses_n != calls->losses_checked_n)
        revoke_all_lost(calls, !holds);
    if (holds)
        return take_some(calls);
    calls->replies = NULL;
    calls->replies_tail = &calls->replies;
    return out;
}
