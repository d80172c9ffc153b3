/* The kind $node: what the node itself answers, whatever the state of its lease: its status, the
 * members as it sees them, the ring with the owners of all partitions. What an operator wants
 * changed is in drain.c and evict.c, and what only the store knows in ask.c. */
#include <stdio.h>

#include "access.pb-c.h"
#include "inventory.pb-c.h"
#include "node/ops/indexes.h"
#include "node/ops/names.h"
#include "node/ops/ops_impl.h"

/* One of `answer`, which has it at once, `ask`, for which the store is asked, and `run`, which
 * reads the request and answers it. */
static const struct method {
    const char *name;
    const ProtobufCMessageDescriptor *request, *response;
    struct troupe_bytes (*answer)(struct ops *ops, struct arena *arena);
    const struct node_answer *ask;
    void (*run)(struct ops *ops, struct message *m);
    bool acts; /* on a node or the cluster: only for clients of this node, see remote.c */
} methods[] = {
    {"status", NULL, &troupe__rpc__node_status__descriptor, ops__status, NULL, NULL, false},
    {"members", NULL, &troupe__rpc__members__descriptor, ops__members, NULL, NULL, false},
    {"ring", NULL, &troupe__rpc__ring__descriptor, ops__ring, NULL, NULL, false},
    {"transfers", NULL, &troupe__rpc__transfers__descriptor, ops__transfers, NULL, NULL, false},
    {"drain", NULL, &troupe__rpc__drain__descriptor, NULL, &ops__drain, NULL, true},
    {"undrain", NULL, &troupe__rpc__drain__descriptor, NULL, &ops__undrain, NULL, true},
    {"evict", &troupe__rpc__evict_request__descriptor, &troupe__rpc__evict__descriptor, NULL,
     &ops__evict, NULL, true},
    {"forget", &troupe__rpc__forget_request__descriptor, &troupe__rpc__forget__descriptor, NULL,
     &ops__forget, NULL, true},
    {"abandon", &troupe__rpc__abandon_request__descriptor, &troupe__rpc__abandon__descriptor, NULL,
     NULL, ops__abandon, true},
    {"history", &troupe__rpc__history_request__descriptor, &troupe__rpc__history__descriptor, NULL,
     &ops__history, NULL, false},
    {"owners", NULL, &troupe__rpc__owners__descriptor, NULL, &ops__owners, NULL, false},
    {"kinds", NULL, &troupe__rpc__kinds__descriptor, ops__kinds, NULL, NULL, false},
    {"forget_kind", &troupe__rpc__forget_kind__descriptor, &troupe__rpc__kinds__descriptor, NULL,
     &ops__forget_kind, NULL, true},
    {"methods", &troupe__rpc__methods_request__descriptor, &troupe__rpc__methods__descriptor, NULL,
     NULL, ops__methods, false},
    {"quarantine", NULL, &troupe__rpc__quarantine__descriptor, NULL, &ops__quarantine, NULL, false},
    {"planned", &troupe__rpc__planned_request__descriptor, &troupe__rpc__planned__descriptor, NULL,
     &ops__planned, NULL, false},
    {"list", &troupe__rpc__list_request__descriptor, &troupe__rpc__list__descriptor, NULL,
     &ops__list, NULL, false},
    {"export", &troupe__rpc__export_request__descriptor, &troupe__rpc__export__descriptor, NULL,
     &ops__export, NULL, false},
    {"maps", &troupe__rpc__maps_request__descriptor, &troupe__rpc__maps__descriptor, NULL,
     &ops__maps, NULL, false},
    {"sweep", &troupe__rpc__sweep_request__descriptor, &troupe__rpc__sweep__descriptor, NULL,
     &ops__sweep, NULL, true},
    {"release", &troupe__rpc__release_request__descriptor, &troupe__rpc__release__descriptor, NULL,
     &ops__release, NULL, true},
    {"release_kind", &troupe__rpc__release_kind_request__descriptor,
     &troupe__rpc__release__descriptor, NULL, NULL, ops__release_kind, true},
    {"metrics", &troupe__rpc__metrics_request__descriptor, &troupe__rpc__metrics__descriptor, NULL,
     NULL, ops__metrics, false},
    {"series", &troupe__rpc__series_request__descriptor, &troupe__rpc__series__descriptor, NULL,
     NULL, ops__series, false},
    {"rates", NULL, &troupe__rpc__rates__descriptor, ops__rates, NULL, NULL, false},
    {"heat", &troupe__rpc__heat_request__descriptor, &troupe__rpc__heat__descriptor, NULL, NULL,
     ops__heat, false},
    {"top", &troupe__rpc__top_request__descriptor, &troupe__rpc__top__descriptor, NULL, NULL,
     ops__top, false},
    {"inspect", &troupe__rpc__inspect_request__descriptor, &troupe__rpc__inspect__descriptor, NULL,
     NULL, ops__inspect, false},
    {"persist", &troupe__rpc__inspect_request__descriptor, &troupe__rpc__inspect__descriptor, NULL,
     NULL, ops__persist, false},
    {"stop", &troupe__rpc__inspect_request__descriptor, &troupe__rpc__inspect__descriptor, NULL,
     NULL, ops__stop, false},
    {"log", &troupe__rpc__log_request__descriptor, &troupe__rpc__log__descriptor, NULL, NULL,
     ops__log, false},
    {"log_level", &troupe__rpc__log_level_request__descriptor, &troupe__rpc__log_level__descriptor,
     NULL, NULL, ops__log_level, true},
    {"settings", NULL, &troupe__rpc__settings__descriptor, NULL, NULL, ops__settings, false},
    {"reload", NULL, &troupe__rpc__reload__descriptor, NULL, NULL, ops__reload, true},
    {"last_reload", NULL, &troupe__rpc__last_reload__descriptor, NULL, NULL, ops__last_reload,
     false},
    {"persist_all", &troupe__rpc__persist_all_request__descriptor,
     &troupe__rpc__persist_all__descriptor, NULL, NULL, ops__persist_all, false},
    {"tasks", &troupe__rpc__tasks_request__descriptor, &troupe__rpc__tasks__descriptor, NULL, NULL,
     ops__tasks, false},
    {"saved_tasks", &troupe__rpc__saved_tasks_request__descriptor,
     &troupe__rpc__saved_tasks__descriptor, NULL, NULL, ops__saved_tasks, false},
    {"access", &troupe__rpc__access_request__descriptor, &troupe__rpc__access__descriptor, NULL,
     NULL, ops__access, false},
    {"indexes", NULL, &troupe__rpc__indexes__descriptor, NULL, &ops__indexes, NULL, false},
    {"drop_index", &troupe__rpc__drop_index__descriptor, &troupe__rpc__drop_index__descriptor, NULL,
     NULL, ops__drop_index, true},
    {"failures", &troupe__rpc__failures_request__descriptor, &troupe__rpc__failures__descriptor,
     NULL, NULL, ops__failures, false},
    {"failure_counts", &troupe__rpc__failures_request__descriptor,
     &troupe__rpc__failures__descriptor, NULL, NULL, ops__failure_counts, false},
    {"saved_entities", &troupe__rpc__list_request__descriptor, &troupe__rpc__list__descriptor, NULL,
     &ops__saved_entities, NULL, false},
};

enum { METHODS_N = sizeof methods / sizeof methods[0] };

_Static_assert((int)METHODS_N <= (int)NODE_METHODS_MAX, "each has its place in node_cached");

void ops_init(struct ops *ops)
{
    for (size_t i = 0; i < METHODS_N; i++)
        arena_init(&ops->cached[i].arena, 16 << 10, 0);
    list_init(&ops->reload_wanted.calls);
    list_init(&ops->reload_told.calls);
    ops__init_asks(ops);
    ops__init_reap(ops);
}

void ops_close(struct ops *ops)
{
    for (size_t i = 0; i < METHODS_N; i++)
        arena_close(&ops->cached[i].arena);
    ops__close_asks(ops);
    arena_close(&ops->reap.arena);
}

uint64_t ops_next_ns(const struct ops *ops)
{
    uint64_t why_ns = ops__why_next_ns(ops), reap_ns = ops__reap_next_ns(ops);
    return why_ns < reap_ns ? why_ns : reap_ns;
}

const char *ops_method_name(size_t i)
{
    return i < METHODS_N ? methods[i].name : NULL;
}

static const struct method *find_method(struct troupe_bytes name)
{
    for (size_t i = 0; i < METHODS_N; i++) {
        if (troupe_bytes_equal(name, troupe_bytes_of(methods[i].name)))
            return &methods[i];
    }
    return NULL;
}

static bool method_messages(struct troupe_bytes method, const ProtobufCMessageDescriptor **request,
                            const ProtobufCMessageDescriptor **response)
{
    const struct method *known = find_method(method);
    if (known == NULL)
        return false;
    *request = known->request;
    *response = known->response;
    return true;
}

static void refuse_method(struct ops *ops, struct message *m, struct troupe_bytes name)
{
    char known[512] = "";
    for (size_t i = 0, used = 0; i < METHODS_N && used < sizeof known; i++)
        used += (size_t)snprintf(known + used, sizeof known - used, "%s%s", i == 0 ? "" : ", ",
                                 methods[i].name);
    request_fail(ops->calls, m, TROUPE_UNIMPLEMENTED, "$node has no method '%.*s'; it has %s",
                 (int)(name.len < 80 ? name.len : 80), (const char *)name.data, known);
}

/* A copy of the last answer, if that is young enough. */
static struct troupe_bytes answer_cached(struct ops *ops, const struct method *method,
                                         struct arena *arena)
{
    struct node_cached *c = &ops->cached[method - methods];
    if (c->packed.data == NULL || ops->fx->now.mono_ns - c->at_ns >= NODE_CACHE_MS * NS_PER_MS) {
        arena_reset(&c->arena);
        c->packed = method->answer(ops, &c->arena);
        c->at_ns = ops->fx->now.mono_ns;
    }
    return c->packed.data == NULL ? c->packed : arena_copy(arena, c->packed);
}

static void call(void *owner, struct message *m)
{
    struct ops *ops = owner;
    struct troupe_bytes name = m->request->rpc->calls[m->index].method;
    const struct method *method = find_method(name);
    struct troupe_bytes id = m->request->rpc->calls[m->index].id;
    bool acts = method != NULL && method->acts;
    /* Every role may call `status`, but its details are not for the application's users. */
    bool is_limited = m->request->from_end_user && method != NULL && method->answer == ops__status;
    if (m->request->from_peer && acts) /* who has a node's key must not operate others */
        message_decline(ops->calls, m, TROUPE_PERMISSION_DENIED,
                        "this method is available only on the client port");
    else if (++m->request->node_calls_n > NODE_CALLS_MAX)
        message_decline(ops->calls, m, TROUPE_RESOURCE_EXHAUSTED,
                        "at most %d calls to $node in one batch: send the others in "
                        "the next one",
                        NODE_CALLS_MAX);
    else if (is_limited && ops__is_for_us(ops, id))
        request_finish_packed(ops->calls, m, ops__identity(ops, m->request->arena));
    else if (is_limited)
        message_decline(ops->calls, m, TROUPE_PERMISSION_DENIED,
                        "the status of another node needs the role observe");
    else if (!ops__is_for_us(ops, id))
        ops__pass_on(ops, m, acts);
    else if (method == NULL)
        refuse_method(ops, m, name);
    else if (method->ask != NULL)
        ops__ask(ops, m, method->ask);
    else if (method->run != NULL)
        method->run(ops, m);
    else
        request_finish_packed(ops->calls, m, answer_cached(ops, method, m->request->arena));
}

const struct system_kind node_kind = {.name = "$node", .call = call, .method = method_messages};
