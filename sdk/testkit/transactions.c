/* A client's transaction in a test. */
#include "proto/transaction.h"
#include "sdk/testkit/world_impl.h"

/* Sets *out to the kind's own method of this name, or to `$get`. Returns false if there is none. */
static bool find_method(const struct troupe_kind *kind, struct troupe_bytes name,
                        struct troupe_method *out)
{
    for (size_t i = 0; i < kind->methods_n; i++) {
        if (troupe_bytes_equal(troupe_bytes_of(kind->methods[i].name), name)) {
            *out = kind->methods[i];
            return true;
        }
    }
    *out = (struct troupe_method){.name = "$get", .response = kind->state};
    return troupe_bytes_equal(troupe_bytes_of(out->name), name);
}

bool transactions__knows(const struct troupe_kind *kind, const char *method)
{
    struct troupe_method unused;
    return find_method(kind, troupe_bytes_of(method), &unused);
}

static struct rpc_call call_of(struct world *w, struct arena *arena, const struct world_step *step)
{
    struct troupe_method method;
    struct place at = look__find(w, step->entity);
    const struct troupe_kind *kind = look__kind(w, at.kind);
    struct rpc_call call = {.kind = at.kind,
                            .id = at.id,
                            .method = troupe_bytes_of(step->method),
                            .payload = step->payload};
    if (!find_method(kind, call.method, &method))
        world__misuse("%s: kind %s has no method \"%s\"", step->entity, kind->name, step->method);
    if ((step->request != NULL) + (step->json != NULL) + (step->payload.len > 0) > 1)
        world__misuse("%s: set only one of request, json and payload", step->entity);
    if (step->request != NULL)
        call.payload = calls__pack(arena, step->entity, &method, step->request);
    else if (step->json != NULL)
        call.payload = calls__pack_json(arena, step->entity, &method, step->json);
    return call;
}

struct troupe_bytes transactions__pack(struct world *w, struct arena *arena,
                                       const struct world_step *steps, size_t n)
{
    struct rpc_call whole = {0}, *calls = arena_calloc(arena, n, sizeof *calls);
    for (size_t i = 0; calls != NULL && i < n; i++)
        calls[i] = call_of(w, arena, &steps[i]);
    if (calls == NULL || rpc_transaction_pack(arena, calls, n, &whole) != 0)
        world__misuse("out of memory");
    return whole.payload;
}

enum troupe_status world_transaction(struct world *w, const struct world_step *steps, size_t n)
{
    if (n == 0)
        world__misuse("world_transaction: a transaction needs at least one call");
    arena_reset(&w->p->request);
    return world_call_bytes(w, steps[0].entity, "$transaction",
                            transactions__pack(w, &w->p->request, steps, n));
}

struct rpc_reply transactions__replies(struct world *w)
{
    const char *why;
    struct rpc_reply reply = {0};
    if (w->p->last != NULL && w->status == TROUPE_OK &&
        rpc_call_is_transaction(&w->p->last->call) &&
        rpc_reply_decode(&w->p->shown, w->payload, &reply, &why) != 0)
        world__misuse("invalid reply to a transaction: %s", why);
    return reply;
}

struct troupe_bytes world_step_reply_bytes(struct world *w, size_t i)
{
    struct rpc_reply reply = transactions__replies(w);
    return i < reply.results_n ? reply.results[i].payload : troupe_bytes(NULL, 0);
}

const void *world_step_reply(struct world *w, size_t i)
{
    struct rpc_transaction asked;
    struct troupe_method method;
    struct rpc_reply reply = transactions__replies(w);
    if (i >= reply.results_n || rpc_transaction_open(&w->p->last->call, &asked) != NULL ||
        !find_method(look__kind(w, asked.calls[i].kind), asked.calls[i].method, &method))
        return NULL;
    return look__message(&w->p->shown, method.response, reply.results[i].payload);
}
