/* A worker's handler asks another entity, and waits for the answer. The node makes that call as a
 * client does: with a request id and a deadline, on whatever node the other one is. It leaves when
 * what the asking entity has done before is as safe as its replies have to be.
 *
 * A question begins a chain, to which all that are asked on its behalf belong. One that comes to an
 * entity which waits for an answer of the same chain would wait for ever, and is refused. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/query_name.h"
#include "node/access/entity/guard.h"
#include "node/entities/run/provenance.h"
#include "node/tasks/attempt.h"
#include "node/workers/entity/invocation.h"

struct question {
    struct runtime_request request; /* first: the runtime gives it back */
    struct list link; /* among es->invocations->questions: first those that are still to be sent */
    struct worker_entity *worker_entity; /* of the entity that asks; NULL: it has ended */
    uint64_t invocation, number;         /* by which the worker knows both */
    uint64_t version;                    /* of the asking entity, which is to be saved before */
    struct attempt *attempt;             /* set instead of worker_entity while a task asks */
    uint64_t asking_call;                /* the `random` of the call that asks; 0: unknown */
    uint64_t place;                      /* of that call in its invocation; UINT64_MAX: unknown */
    struct troupe_bytes roles;           /* JSON in the worker's frame, until `inherit`; or empty */
    char trace[TRACE_BYTES];
    bool sent;
    struct rpc_request rpc;
    struct rpc_call call;
    struct arena arena;
};

static bool may_leave(const struct question *q)
{
    return q->version <= q->worker_entity->e->saved;
}

static void free_question(struct entities *es, struct question *q)
{
    if (q->sent)
        message_unlink(es->calls, &q->request.calls[0]);
    if (q->worker_entity != NULL) {
        q->worker_entity->questions_n--;
        if (q->sent && q->worker_entity->asks_hash == name_hash(q->call.kind, q->call.id))
            q->worker_entity->asks_hash = 0;
    }
    if (q->attempt != NULL)
        q->attempt->questions_n--;
    list_remove(&q->link);
    arena_close(&q->arena);
    free(q);
}

/* Tells the worker, whose invocation must not be over. With TROUPE_OK, the text is the reply. */
static void answer(struct entities *es, const struct question *q, struct rpc_error outcome)
{
    if (q->attempt != NULL)
        task_worker_answer(es->workers, q->attempt->worker, q->number, outcome);
    else
        workers_answer(es->workers, &q->worker_entity->invocation, q->number, outcome);
}

static void decline(struct entities *es, const struct question *q, enum troupe_status status,
                    struct troupe_bytes cause, const char *why)
{
    char room[ERROR_TEXT_BYTES];
    answer(es, q, error_format(room, status, cause, "%s", why));
}

/* ---- asking ---- */

/* The same each time the handler asks this, so that it is done once. */
static void draw_id(struct question *q, uint64_t asker, struct troupe_bytes key)
{
    uint64_t hash = name_text_hash(key) ^ asker;
    q->rpc.client = rpc_key_client(name_text_hash(troupe_bytes(&hash, sizeof hash)));
}

/* Returns the number in a key of the form "RANDOM.N", or 0 for any other key. */
static uint64_t call_of_key(struct troupe_bytes key)
{
    uint64_t number = 0;
    size_t i = 0;
    for (; i < key.len && key.data[i] >= '0' && key.data[i] <= '9'; i++)
        number = number * 10 + (uint64_t)(key.data[i] - '0');
    return i < key.len && key.data[i] == '.' ? number : 0;
}

static bool read_text(struct json_scan *s, struct arena *arena, struct troupe_bytes *text)
{
    struct troupe_bytes found;
    if (!json_scan_next(s, ']') || !json_scan_string(s, arena, &found))
        return false;
    *text = arena_copy(arena, found);
    return text->data != NULL;
}

/* Reads the optional index of the asking call, and the optional span and roles after it. */
static void read_origin(struct question *q, struct json_scan *s)
{
    struct json_scan ahead = *s;
    struct troupe_bytes span;
    uint64_t place = q->place = UINT64_MAX;
    if (!json_scan_next(&ahead, ']') || !(json_scan_null(&ahead) || json_scan_uint(&ahead, &place)))
        return;
    q->place = place;
    *s = ahead;
    if (!json_scan_next(&ahead, ']'))
        return;
    if (!json_scan_null(&ahead) && json_scan_string(&ahead, &q->arena, &span) &&
        rpc_trace_is_valid(span))
        q->rpc.traceparent = arena_copy(&q->arena, span);
    if (q->rpc.traceparent.data == NULL)
        q->rpc.traceparent.len = 0;
    if (!json_scan_next(&ahead, ']') || !json_scan_value(&ahead, &q->roles))
        q->roles.len = 0;
}

/* Names the entity that asks. `trace` applies unless the worker has given a span. */
static void set_provenance(struct question *q, struct troupe_bytes kind, struct troupe_bytes id,
                           const struct trace_context *trace)
{
    uint8_t *room = arena_alloc(&q->arena, SENDER_BYTES_MAX);
    q->call.via = q->attempt != NULL ? RPC_VIA_TASK : RPC_VIA_ASK;
    if (room != NULL)
        q->call.sender_name = provenance__name(kind, id, room);
    if (q->rpc.traceparent.len == 0 && trace->relation == TRACE_PARENT)
        q->rpc.traceparent = trace_format(trace, q->trace);
}

/* Reads [key, kind, id, method, request, timeout_ms, index, span, roles]. */
static bool read_question(struct question *q, uint64_t asker, struct json_scan *s)
{
    struct troupe_bytes key, request;
    uint64_t timeout_ms;
    struct arena *a = &q->arena;
    if (!read_text(s, a, &key) || !read_text(s, a, &q->call.kind) ||
        !read_text(s, a, &q->call.id) || !read_text(s, a, &q->call.method) ||
        !json_scan_next(s, ']') || !json_scan_value(s, &request) || !json_scan_next(s, ']') ||
        !json_scan_uint(s, &timeout_ms))
        return false;
    q->call.payload = arena_copy(a, request);
    read_origin(q, s);
    draw_id(q, asker, key);
    q->asking_call = call_of_key(key);
    q->rpc.timeout_ms = timeout_ms < 1                    ? 1
                        : timeout_ms < RPC_TIMEOUT_MS_MAX ? (uint32_t)timeout_ms
                                                          : RPC_TIMEOUT_MS_MAX;
    return q->call.payload.data != NULL;
}

/* Has the payload as the other kind wants it; false: that has been answered. */
static bool convert(struct entities *es, struct question *q)
{
    char why[WORKER_WHY_BYTES];
    if (name_is_query_method(q->call.method)) {
        if (q->attempt == NULL)
            decline(es, q, TROUPE_FAILED_PRECONDITION, NOT_STARTED(FAULT), QUERY_FROM_ENTITY);
        return q->attempt != NULL;
    }
    int rc =
        invocations__convert(es, &q->arena, q->call.kind, q->call.method, &q->call.payload, why);
    if (rc != 0)
        answer(
            es, q,
            (struct rpc_error){TROUPE_INVALID_ARGUMENT, troupe_bytes_of(why),
                               rc == TROUPE_EMALFORMED ? NOT_STARTED(FAULT) : NOT_STARTED(NODE)});
    return rc == 0;
}

/* Gives the question the caller and the trace of the call that asks. False: the question has been
 * answered. */
static bool inherit(struct entities *es, struct question *q)
{
    const struct entity *e = q->worker_entity->e;
    uint8_t room[BEHALF_BYTES_MAX];
    struct info_origin origin = {0};
    if (q->place == UINT64_MAX) {
        origin.trace = invocations__trace_of(q->worker_entity, q->asking_call);
        origin.behalf = invocations__behalf_of(q->worker_entity, q->asking_call, room);
    } else if (!invocations__origin_of(q->worker_entity, q->place, room, &origin)) {
        decline(es, q, TROUPE_CANCELLED, NOT_STARTED(NODE),
                "the call that made this request has been abandoned");
        return false;
    }
    set_provenance(q, es->kinds->all[e->kind].name, troupe_bytes(e->id, e->id_len), &origin.trace);
    if (q->roles.len > 0)
        origin.behalf = guard__pass_roles(q->worker_entity, q->roles, origin.behalf, &q->arena);
    q->call.behalf = arena_copy(&q->arena, origin.behalf);
    if (q->call.behalf.data == NULL)
        answer(es, q, node_error(TROUPE_RESOURCE_EXHAUSTED, "the node is out of memory"));
    return q->call.behalf.data != NULL;
}

static bool is_in_transaction(const struct question *q)
{
    const struct worker_entity *a = q->worker_entity;
    return a->transaction_call != 0 &&
           (a->invocation.calls_n == 1 || q->asking_call == a->transaction_call);
}

/* False: a transaction would have to roll the question back, which has been answered. */
static bool is_allowed(struct entities *es, struct question *q)
{
    if (!is_in_transaction(q) || kinds_is_read(es->kinds, q->call.kind, q->call.method))
        return true;
    decline(es, q, TROUPE_FAILED_PRECONDITION, NOT_STARTED(FAULT), INVOCATION_NO_ASK);
    return false;
}

/* Returns whether its invocation is over: nobody waits for the answer any more. */
static bool is_over(const struct question *q)
{
    if (q->attempt != NULL)
        return false;
    return q->worker_entity == NULL || q->worker_entity->invocation.number != q->invocation;
}

static void send(struct entities *es, struct question *q)
{
    q->rpc.calls = &q->call;
    q->rpc.calls_n = 1;
    q->call.sequence = rpc_key_sequence(es->fx->now.wall_ms);
    if (runtime_request_init(&q->request, &q->arena, &q->rpc) != 0) {
        answer(es, q, node_error(TROUPE_RESOURCE_EXHAUSTED, "the node is out of memory"));
        free_question(es, q);
        return;
    }
    q->request.data = es; /* by which the runtime knows whose it is */
    q->request.from_entity = true;
    q->sent = true;
    if (q->worker_entity != NULL) {
        invocations__note_ask(q->worker_entity, q->asking_call, &q->call);
        q->worker_entity->asks_hash = name_hash(q->call.kind, q->call.id);
    }
    list_remove(&q->link);
    list_push(&es->invocations->questions, &q->link);
    UPCALL(es->fx->upcalls, asks, &q->request);
}

/* Returns NULL if out of memory. */
static struct question *new_question(struct entities *es, uint64_t number)
{
    struct question *q = calloc(1, sizeof *q);
    if (q == NULL)
        return NULL;
    arena_init(&q->arena, 0, 64 << 20);
    list_init(&q->link);
    list_push(es->invocations->questions.next, &q->link);
    q->number = number;
    return q;
}

/* A task blocks no entity, so its question begins no chain and waits for no commit. */
bool invocations__task_asks(struct entities *es, struct attempt *a, uint64_t number,
                            struct json_scan *s)
{
    struct question *q = new_question(es, number);
    if (q == NULL)
        return true; /* the attempt times out */
    q->attempt = a;
    q->call.first = a->is_first;
    a->questions_n++;
    q->call.behalf = arena_copy(&q->arena, a->behalf);
    bool good = q->call.behalf.data != NULL && read_question(q, a->token, s);
    set_provenance(q, a->kind, a->id, &a->trace);
    if (good && convert(es, q))
        send(es, q);
    else
        free_question(es, q);
    return good;
}

bool invocations__asks(void *entities, struct invocation *r, uint64_t number, struct json_scan *s)
{
    struct entities *es = entities;
    struct worker_entity *a = LIST_ENTRY(r, struct worker_entity, invocation);
    struct question *q = new_question(es, number);
    if (q == NULL)
        return true; /* the handler's own time limit ends its waiting */
    q->worker_entity = a;
    a->questions_n++;
    q->invocation = r->number;
    q->version = a->e->durable;
    bool good = read_question(q, a->e->hash, s);
    if (!good || !inherit(es, q) || !is_allowed(es, q) || !convert(es, q)) {
        free_question(es, q);
        return good;
    }
    q->call.first = invocations__is_first_run(a, q->asking_call);
    a->asks_ns = es->fx->now.mono_ns;
    q->rpc.chain = is_in_transaction(q) && a->participates_in != 0 ? a->participates_in : a->chain;
    while (q->rpc.chain == 0)
        q->rpc.chain = effects_random(es->fx);
    if (may_leave(q))
        send(es, q);
    return true;
}

static struct question *question_at(struct list *l)
{
    return LIST_ENTRY(l, struct question, link);
}

/* Returns the first question that is to be sent, and can be, or is over; NULL: there is none. */
static struct question *next_question(const struct entities *es)
{
    struct list *l = es->invocations->questions.next;
    /* The analyser does not see that what is freed has been taken out of the list. */
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc) */
    for (; l != &es->invocations->questions && !question_at(l)->sent; l = l->next) {
        struct question *q = question_at(l);
        if (is_over(q) || may_leave(q))
            return q;
    }
    return NULL;
}

bool invocations__have_questions(const struct entities *es)
{
    return next_question(es) != NULL;
}

void invocations__send_questions(struct entities *es)
{
    struct question *q;
    while ((q = next_question(es)) != NULL) {
        if (is_over(q))
            free_question(es, q);
        else
            send(es, q);
    }
}

/* ---- being answered ---- */

void invocations__forget_questions(struct entities *es, struct worker_entity *a)
{
    for (struct list *l = es->invocations->questions.next, *next; a->questions_n > 0; l = next) {
        struct question *q = question_at(l);
        next = l->next;
        if (q->worker_entity != a)
            continue;
        if (!q->sent) {
            free_question(es, q);
            continue;
        }
        q->worker_entity = NULL; /* the answer comes yet */
        a->questions_n--;
    }
}

void invocations__forget_task_questions(struct entities *es, struct attempt *a)
{
    for (struct list *l = es->invocations->questions.next; a->questions_n > 0; l = l->next) {
        if (question_at(l)->attempt != a)
            continue;
        question_at(l)->attempt = NULL;
        a->questions_n--;
    }
}

/* Gives the worker the reply of the other kind, as JSON. */
static void take_reply(struct entities *es, struct question *q)
{
    const struct rpc_result *result = &q->request.reply.results[0];
    struct troupe_bytes reply = result->payload;
    char why[JSON_WHY_BYTES];
    if (result->status != TROUPE_OK) {
        answer(es, q, rpc_result_error(result));
        return;
    }
    const struct kind *k = kinds_named(es->kinds, q->call.kind);
    int at = k == NULL ? -1 : kind_method(k, q->call.method);
    const ProtobufCMessageDescriptor *type =
        at < 0 || method_is_built_in(at) ? NULL : k->def->methods[at].response;
    bool is_json = name_is_query_method(q->call.method);
    if (!is_json && type == NULL) /* opaque bytes, which are not JSON */
        answer(es, q, (struct rpc_error){.text = troupe_bytes_of("null")});
    else if (is_json || json_from_message(&q->arena, type, reply, true, &reply, why) == 0)
        answer(es, q, (struct rpc_error){.text = reply});
    else
        answer(es, q, node_error(TROUPE_INTERNAL, why));
}

struct runtime_request *invocations_take_answers(struct entities *es,
                                                 struct runtime_request *replies)
{
    if (list_is_empty(&es->invocations->questions)) /* nearly always */
        return replies;
    struct runtime_request *others = NULL, **tail = &others;
    for (struct runtime_request *r = replies, *next; r != NULL; r = next) {
        next = r->next;
        r->next = NULL;
        if (r->data != es) {
            *tail = r;
            tail = &r->next;
            continue;
        }
        struct question *q = (struct question *)r;
        if (!is_over(q))
            take_reply(es, q);
        free_question(es, q);
    }
    return others;
}

void invocations__close_questions(struct entities *es)
{
    if (es->invocations == NULL)
        return;
    for (struct list *l = es->invocations->questions.next, *next; l != &es->invocations->questions;
         l = next) {
        next = l->next;
        free_question(es, question_at(l));
    }
}

/* ---- circles ---- */

/* Looks at questions of invocations that were given up, too: the invocation is asked again, and so
 * will be its question, behind the one that comes back now. */
bool invocations__is_circle(const struct entities *es, const struct entity *e,
                            const struct message *m)
{
    uint64_t chain = m->type == MESSAGE_REQUEST ? m->request->rpc->chain : 0;
    if (chain == 0 || es->kinds->all[e->kind].worker == NULL || e->phase != ENTITY_ACTIVE)
        return false;
    const struct worker_entity *a = e->state;
    for (struct list *l = es->invocations->questions.next;
         a->questions_n > 0 && l != &es->invocations->questions; l = l->next) {
        if (question_at(l)->worker_entity == a && question_at(l)->rpc.chain == chain)
            return true;
    }
    return false;
}
