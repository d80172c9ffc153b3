/* The caller of the test's calls. A world has no authentication: the node trusts the caller that
 * the test names. */
#include "common/base/utf8.h"
#include "proto/json/scan.h"
#include "sdk/testkit/world_impl.h"

static bool is_object(struct troupe_bytes text)
{
    struct troupe_bytes value;
    return utf8_is_valid(text) && json_is_value(text, &value) && value.data[0] == '{';
}

/* Returns what is wrong with the caller of a request; NULL: nothing. */
static const char *check(const struct rpc_request *rpc)
{
    if (rpc->caller.len > RPC_CALLER_BYTES_MAX || rpc->through.len > RPC_CALLER_BYTES_MAX)
        return "a caller's name must be at most 255 bytes";
    if (rpc->proof > TROUPE_PROOF_UNKNOWN)
        return "a caller's proof must be certificate, token, jwt, uid, secret, impersonated or "
               "unknown";
    if (rpc->claims.len > RPC_CLAIMS_BYTES_MAX || (rpc->claims.len > 0 && !is_object(rpc->claims)))
        return "a caller's claims must be a JSON object of at most 1,024 bytes";
    return NULL;
}

const char *caller__set(struct world *w, const struct troupe_caller *caller)
{
    struct rpc_request rpc = {0};
    if (caller != NULL)
        testcluster_put_caller(&rpc, caller);
    if (rpc.proof == TROUPE_PROOF_NONE)
        rpc.proof = rpc.through.len > 0 ? TROUPE_PROOF_IMPERSONATED : TROUPE_PROOF_JWT;
    const char *why = check(&rpc);
    w->p->caller_len = why == NULL ? behalf_write(&rpc, w->p->caller).len : 0;
    w->p->on_behalf = caller != NULL && caller->on_behalf;
    w->p->is_trusted = false;
    w->p->trace = (struct trace_context){0};
    return why;
}

void caller__give(const struct world *w, struct asked *a)
{
    struct troupe_bytes behalf =
        arena_copy(&a->arena, troupe_bytes(w->p->caller, w->p->caller_len));
    if (behalf.data == NULL)
        world__misuse("out of memory");
    a->caller = behalf_read(behalf);
    a->caller.on_behalf = w->p->on_behalf;
    a->is_trusted = w->p->is_trusted;
    a->call.trace = trace_format(&w->p->trace, a->trace);
    if (!a->caller.on_behalf)
        return;
    uint8_t *room =
        behalf.len == 0 || a->is_trusted ? NULL : arena_alloc(&a->arena, BEHALF_BYTES_MAX);
    a->call.behalf = room == NULL ? behalf
                                  : behalf_bind(memcpy(room, behalf.data, behalf.len), behalf.len,
                                                troupe_bytes(NULL, 0));
}

void world_as_caller(struct world *w, const struct troupe_caller *caller)
{
    const char *why = caller__set(w, caller);
    if (why != NULL)
        world__misuse("world_as: %s", why);
}

void world_as(struct world *w, const char *name)
{
    world_as_caller(w, &(struct troupe_caller){.name = name});
}

void world_as_trusted(struct world *w, const char *name)
{
    world_as(w, name);
    w->p->is_trusted = true;
}
