/* $node forget: an operator wants to see a name no more that will not come back. The store decides
 * whether that may be; each node forgets for itself what it remembers of the dead, so the command
 * asks all of them. A node that was not asked shows the name for another hour at most. */
#include <string.h>

#include "common/base/node_name.h"
#include "node/ops/ops_impl.h"
#include "proto/unpack.h"

bool ops__is_forgotten(const struct node_info *n)
{
    return n->forgotten_generation == n->generation + 1 ||
           (node_name_is_generated(n->name) && !n->row_active && !node_is_live(n));
}

static bool begin_forget(struct ops *ops, struct message *m, struct store_request *request)
{
    const Troupe__Rpc__ForgetRequest *in =
        ops__read(ops, m, &troupe__rpc__forget_request__descriptor, "{\"node\": \"n2\"}");
    if (in == NULL)
        return false;
    if (in->node[0] == '\0' || strlen(in->node) > STORE_NAME_BYTES_MAX) {
        request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT, "a node name must be 1 to %d bytes",
                     STORE_NAME_BYTES_MAX);
        return false;
    }
    if (strcmp(in->node, ops->self->config.name) == 0 || !ops->lease->held) {
        request_fail(ops->calls, m, TROUPE_FAILED_PRECONDITION,
                     ops->lease->held ? "%s is alive and is handling this request"
                                      : "%s has no lease and cannot forget nodes: use another node",
                     ops->self->config.name);
        return false;
    }
    /* The caller may be gone when the store answers. */
    struct arena *arena = &LIST_ENTRY(request, struct store_slot, request)->arena;
    const char *target = arena_printf(arena, "%s", in->node);
    if (target == NULL) {
        request_fail(ops->calls, m, TROUPE_RESOURCE_EXHAUSTED, "out of memory: retry");
        return false;
    }
    request->u.evict = (struct store_evict){.name = ops->self->config.name,
                                            .generation = ops->self->generation,
                                            .target = target,
                                            .why = STORE_EVICT_FORGET};
    return true;
}

static void forget(struct ops *ops, const char *name)
{
    struct node_info *n =
        members_node(ops->members, nodes_find(&ops->members->nodes, troupe_bytes_of(name)));
    if (n != NULL)
        n->forgotten_generation = n->generation + 1;
    log_add(ops->fx, RUNTIME_INFO, "an operator removed a node's name", "node", name, NULL);
    ops__changed(ops);
}

static void forget_done(struct ops *ops, struct message *m, const struct store_request *request)
{
    const struct store_evict *e = &request->u.evict;
    Troupe__Rpc__Forget out = TROUPE__RPC__FORGET__INIT;
    if (request->error == 0 && e->evicted)
        forget(ops, e->target);
    if (m == NULL)
        return;
    out.node = pack_text(e->target);
    if (request->error != 0)
        request_fail(ops->calls, m, TROUPE_UNAVAILABLE,
                     "the store did not record the change: %s. Try again", request->errmsg);
    else if (!e->evicted)
        request_fail(ops->calls, m, TROUPE_FAILED_PRECONDITION,
                     "cannot forget %s: it may be alive, owns partitions, or does not exist. If it "
                     "is gone permanently, run `troupe evict %s` first",
                     e->target, e->target);
    else
        request_finish_packed(ops->calls, m, pack_message(m->request->arena, &out.base));
}

const struct node_answer ops__forget = {
    .op = STORE_EVICT, .begin = begin_forget, .done = forget_done};
