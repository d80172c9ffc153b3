/* Calls of the test, as a client makes them: each in a request of its own, with a request id. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/query_name.h"
#include "proto/json/json.h"
#include "proto/uri.h"
#include "sdk/testkit/world_impl.h"

/* ---- what happens next ---- */

bool world__once(struct world *w, uint64_t until_ns)
{
    watchers__poll(w);
    uint64_t late_ns = messages__next_ns(w), worker_ns = remote__next_ns(w);
    uint64_t next_ns = late_ns < worker_ns ? late_ns : worker_ns;
    if (next_ns > until_ns)
        return testcluster_once(&w->p->t, until_ns);
    if (testcluster_once(&w->p->t, next_ns))
        return true;
    if (worker_ns < late_ns)
        remote__wake(w);
    else
        messages__deliver(w);
    return true;
}

/* ---- to the node ---- */

static struct asked **asked_at(struct world *w, uint64_t sequence)
{
    struct asked **at = &w->p->asked;
    while (*at != NULL && (*at)->call.sequence != sequence)
        at = &(*at)->next;
    return at;
}

void calls__ran(struct world *w, uint64_t sequence, int outcome)
{
    struct asked *a = *asked_at(w, sequence);
    if (a != NULL)
        a->outcome = outcome;
}

/* As a client draws them: by the clock. */
static uint64_t next_sequence(struct world *w)
{
    uint64_t by_clock = w->p->t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS;
    w->p->sequence = (w->p->sequence < by_clock ? by_clock : w->p->sequence) + 1;
    return w->p->sequence;
}

/* Below that the test has all answers, and will not ask for them again. */
static uint64_t acked(const struct world *w)
{
    uint64_t least = w->p->last == NULL ? UINT64_MAX : w->p->last->call.sequence;
    for (const struct asked *a = w->p->asked; a != NULL; a = a->next)
        least = a->call.sequence < least ? a->call.sequence : least;
    return least;
}

static void send(struct world *w, struct asked *a)
{
    struct testcluster *t = &w->p->t;
    struct rpc_call call = a->call;
    a->node = w->p->node;
    a->run = t->nodes[a->node].run;
    a->outcome = WORLD_NOT_RUN;
    t->acked = acked(w);
    t->caller = &a->caller;
    t->trusts = a->is_trusted;
    a->peer = testcluster_begin(t, a->node, &call, 1, w->timeout_ms == 0 ? 5000 : w->timeout_ms);
    t->caller = NULL;
    t->trusts = false;
}

struct testcluster_peer *calls__begin_trusted(struct world *w, struct rpc_call *call,
                                              uint32_t timeout_ms)
{
    w->p->t.trusts = true;
    struct testcluster_peer *peer = testcluster_begin(&w->p->t, w->p->node, call, 1, timeout_ms);
    w->p->t.trusts = false;
    return peer;
}

void calls__reconnect(struct world *w)
{
    for (struct asked *a = w->p->asked; a != NULL; a = a->next) {
        if (testcluster_answered(a->peer) == NULL && w->p->t.nodes[a->node].run != a->run)
            send(w, a);
    }
}

static uint64_t begin(struct world *w, const char *entity, const struct troupe_method *method,
                      struct troupe_bytes payload)
{
    struct asked *a = world__allocate(sizeof *a);
    arena_init(&a->arena, 256, 0);
    const char *name = world__print(&a->arena, "%s", entity);
    a->call.id = troupe_bytes_of(name);
    a->call.kind = uri_take(&a->call.id, '/');
    a->call.method = troupe_bytes_of(method->name);
    a->call.payload = arena_copy(&a->arena, payload);
    a->call.sequence = next_sequence(w);
    a->method = method;
    caller__give(w, a);
    if (a->call.payload.data == NULL)
        world__misuse("out of memory");
    a->next = w->p->asked;
    w->p->asked = a; /* its handler may run at once */
    send(w, a);
    return a->call.sequence;
}

/* ---- and back ---- */

static void forget(struct asked *a)
{
    if (a == NULL)
        return;
    if (testcluster_answered(a->peer) != NULL)
        testcluster_end(a->peer); /* the others go with the test cluster */
    arena_close(&a->arena);
    free(a);
}

/* Beside what the nodes log. */
static void log_last(const struct world *w)
{
    const struct rpc_call *call = &w->p->last->call;
    printf("%8" PRIu64 " call %.*s/%.*s %.*s -> %s%s%s\n", w->p->t.now.mono_ns / TESTCLUSTER_MS,
           (int)call->kind.len, (const char *)call->kind.data, (int)call->id.len,
           (const char *)call->id.data, (int)call->method.len, (const char *)call->method.data,
           troupe_status_name(w->status), w->text[0] == '\0' ? "" : ": ", w->text);
    fflush(stdout); /* the test may end at the next line, by abort() */
}

static void show_last(struct world *w)
{
    const struct rpc_result *result = &testcluster_answered(w->p->last->peer)->results[0];
    snprintf(w->p->text, sizeof w->p->text, "%.*s", (int)result->message.len,
             (const char *)result->message.data);
    w->status = (enum troupe_status)result->status;
    w->text = w->p->text;
    w->cause = cause_of(rpc_result_error(result));
    w->payload = result->payload;
    w->ack = (enum troupe_ack)result->ack;
    w->outcome = w->p->last->outcome;
    if (w->p->t.trace)
        log_last(w);
}

static void wait_for(struct world *w, uint64_t sequence)
{
    struct asked *a = *asked_at(w, sequence);
    if (a == NULL)
        world__misuse("world_wait: no such call, or it was already awaited");
    while (testcluster_answered(a->peer) == NULL)
        (void)world__once(w, w->p->t.now.mono_ns + 1000 * TESTCLUSTER_MS);
    *asked_at(w, sequence) = a->next;
    forget(w->p->last);
    w->p->last = a;
    show_last(w);
}

/* The call has ended the process, if there had been no child. */
static enum troupe_status fail(struct world *w)
{
    forget(w->p->last);
    w->p->last = NULL;
    w->status = TROUPE_INTERNAL;
    w->cause =
        (struct troupe_cause){.reason = TROUPE_REASON_FAULT, .execution = TROUPE_MAY_HAVE_RUN};
    w->text = w->p->text;
    w->payload = troupe_bytes(NULL, 0);
    w->ack = TROUPE_ACK_MEMORY;
    w->outcome = WORLD_NOT_RUN;
    return w->status;
}

void calls__close(struct world *w)
{
    forget(w->p->last);
    for (struct asked *a = w->p->asked, *next; a != NULL; a = next) {
        next = a->next;
        forget(a);
    }
}

/* ---- requests ---- */

const struct troupe_method *calls__method(const struct troupe_kind *kind, const char *name)
{
    static const struct troupe_method built_in[] = {
        {.name = "$entries"}, {.name = "$transaction"}, {.name = "$view"}, {.name = "$output"}};
    for (size_t i = 0; i < kind->methods_n; i++) {
        if (strcmp(kind->methods[i].name, name) == 0)
            return &kind->methods[i];
    }
    for (size_t i = 0; i < sizeof built_in / sizeof built_in[0]; i++) {
        if (strcmp(built_in[i].name, name) == 0)
            return &built_in[i];
    }
    return NULL;
}

static const struct troupe_method *find_method(struct world *w, const char *entity,
                                               const char *name)
{
    static const struct troupe_method query = {.name = QUERY_METHOD};
    if (strcmp(name, QUERY_METHOD) == 0) /* the node checks the kind and the index */
        return &query;
    const struct troupe_kind *kind = look__kind(w, look__find(w, entity).kind);
    const struct troupe_method *method = calls__method(kind, name);
    if (method == NULL)
        world__misuse("%s: kind %s has no method \"%s\"", entity, kind->name, name);
    return method;
}

struct troupe_bytes calls__pack(struct arena *arena, const char *entity,
                                const struct troupe_method *method, const void *request)
{
    const ProtobufCMessage *message = request;
    if (message == NULL)
        return troupe_bytes(NULL, 0);
    if (method->request == NULL)
        world__misuse("%s: method %s takes bytes, not messages: use world_call_bytes", entity,
                      method->name);
    if (message->descriptor != method->request)
        world__misuse("%s: method %s takes a %s, but got another type", entity, method->name,
                      method->request->name);
    uint8_t *packed = arena_alloc(arena, protobuf_c_message_get_packed_size(message));
    if (packed == NULL)
        world__misuse("out of memory");
    return troupe_bytes(packed, protobuf_c_message_pack(message, packed));
}

struct troupe_bytes calls__pack_json(struct arena *arena, const char *entity,
                                     const struct troupe_method *method, const char *json)
{
    char why[JSON_WHY_BYTES];
    struct troupe_bytes payload;
    if (method->request == NULL)
        world__misuse("%s: method %s takes bytes, not messages: use world_call_bytes", entity,
                      method->name);
    if (json_to_message(arena, method->request, troupe_bytes_of(json), &payload, why) != 0)
        world__misuse("%s: %s takes a %s: %s", entity, method->name, method->request->name, why);
    return payload;
}

/* Returns the payload, which is valid until the next one is packed. */
static struct troupe_bytes pack(struct world *w, const char *entity,
                                const struct troupe_method *method, const void *request)
{
    arena_reset(&w->p->request);
    return calls__pack(&w->p->request, entity, method, request);
}

enum troupe_status calls__call(struct world *w, const char *entity, const struct troupe_method *m,
                               struct troupe_bytes payload)
{
    if (!world__enter(w))
        return fail(w);
    wait_for(w, begin(w, entity, m, payload));
    world__leave(w);
    return w->status;
}

enum troupe_status world_call_bytes(struct world *w, const char *entity, const char *method,
                                    struct troupe_bytes payload)
{
    return calls__call(w, entity, find_method(w, entity, method), payload);
}

enum troupe_status world_call(struct world *w, const char *entity, const char *method,
                              const void *request)
{
    struct troupe_bytes payload = pack(w, entity, find_method(w, entity, method), request);
    return world_call_bytes(w, entity, method, payload);
}

enum troupe_status world_call_json(struct world *w, const char *entity, const char *method,
                                   const char *json)
{
    const struct troupe_method *m = find_method(w, entity, method);
    arena_reset(&w->p->request);
    return calls__call(w, entity, m, calls__pack_json(&w->p->request, entity, m, json));
}

enum troupe_status world_retry(struct world *w)
{
    struct asked *a = w->p->last;
    if (a == NULL)
        world__misuse("world_retry: no previous call to retry");
    if (!world__enter(w))
        return fail(w);
    testcluster_end(a->peer);
    w->p->last = NULL;
    a->next = w->p->asked;
    w->p->asked = a;
    send(w, a);
    wait_for(w, a->call.sequence);
    world__leave(w);
    return w->status;
}

uint64_t calls__begin(struct world *w, const char *entity, const char *method,
                      struct troupe_bytes payload)
{
    const struct troupe_method *m = find_method(w, entity, method);
    if (!world__enter(w))
        return 0;
    uint64_t sequence = begin(w, entity, m, payload);
    world__leave(w);
    return sequence;
}

uint64_t world_begin(struct world *w, const char *entity, const char *method, const void *request)
{
    return calls__begin(w, entity, method,
                        pack(w, entity, find_method(w, entity, method), request));
}

bool world_is_answered(struct world *w, uint64_t call)
{
    const struct asked *a = *asked_at(w, call);
    return a == NULL || testcluster_answered(a->peer) != NULL;
}

enum troupe_status world_wait(struct world *w, uint64_t call)
{
    if (call == 0 || !world__enter(w))
        return fail(w);
    wait_for(w, call);
    world__leave(w);
    return w->status;
}

/* ---- replies ---- */

const void *world_reply(struct world *w)
{
    const struct troupe_method *method = w->p->last == NULL ? NULL : w->p->last->method;
    if (method == NULL || w->status != TROUPE_OK)
        return NULL;
    return look__message(&w->p->shown, method->response, w->payload);
}

const char *world_reply_json(struct world *w)
{
    char why[JSON_WHY_BYTES];
    struct troupe_bytes text;
    const struct troupe_method *method = w->p->last == NULL ? NULL : w->p->last->method;
    if (method == NULL || w->status != TROUPE_OK || method->response == NULL ||
        json_from_message(&w->p->shown, method->response, w->payload, false, &text, why) != 0)
        return NULL;
    return (const char *)text.data;
}
