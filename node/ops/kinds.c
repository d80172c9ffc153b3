/* What operators ask about kinds: who has what and what is open (kinds), and that one which is
 * given up be forgotten (forget_kind), so that nobody misses it. */
#include <stdio.h>

#include "node/kinds/index_registry.h"
#include "node/kinds/policy_record.h"
#include "node/ops/ops_impl.h"
#include "proto/unpack.h"

enum { KINDS_SHOWN_MAX = 1024 };

/* ---- kinds ---- */

struct listing {
    struct arena *arena;
    Troupe__Rpc__Kinds out;
    bool failed;
};

static Troupe__Rpc__Kind *find(struct listing *l, struct troupe_bytes name)
{
    for (size_t i = 0; i < l->out.n_kinds; i++) {
        if (troupe_bytes_equal(troupe_bytes_of(l->out.kinds[i]->name), name))
            return l->out.kinds[i];
    }
    return NULL;
}

static Troupe__Rpc__Kind *take(struct listing *l, struct troupe_bytes name)
{
    Troupe__Rpc__Kind *k = find(l, name);
    if (k != NULL || l->out.n_kinds == KINDS_SHOWN_MAX)
        return k;
    k = arena_alloc(l->arena, sizeof *k);
    const char *text = arena_printf(l->arena, "%.*s", (int)name.len, (const char *)name.data);
    l->failed |= k == NULL || text == NULL;
    if (l->failed)
        return NULL;
    troupe__rpc__kind__init(k);
    k->name = pack_text(text);
    l->out.kinds[l->out.n_kinds++] = k;
    return k;
}

static void take_all(struct listing *l, const char *list, bool open)
{
    struct troupe_bytes name;
    uint32_t version;
    while (!l->failed && list != NULL && kinds_next(&list, &name, &version)) {
        Troupe__Rpc__Kind *k = take(l, name);
        if (k == NULL || !open)
            continue;
        k->open = true;
        k->version = version;
    }
}

static void add_node(struct listing *l, Troupe__Rpc__Kind *k, const char *node, const char *list)
{
    Troupe__Rpc__KindNode *n = arena_alloc(l->arena, sizeof *n);
    l->failed |= n == NULL;
    if (l->failed)
        return;
    troupe__rpc__kind_node__init(n);
    n->node = pack_text(node);
    n->untold = list == NULL;
    n->has = list != NULL && kinds_find(list, troupe_bytes_of(k->name), &n->version);
    if (!n->has)
        n->version = 0;
    k->nodes[k->n_nodes++] = n;
}

struct troupe_bytes ops__kinds(struct ops *ops, struct arena *arena)
{
    const struct kinds_open *o = kinds_opened(ops->kinds);
    struct listing l = {.arena = arena, .out = TROUPE__RPC__KINDS__INIT};
    char why[KINDS_WHY_BYTES];
    const char *mine = strchr(o->mine, ';');
    mine = mine == NULL ? "" : mine + 1;
    l.out.node = pack_text(ops->self->config.name);
    l.out.lacks = pack_text(o->why);
    l.out.counts = true;
    l.out.kinds = arena_calloc(arena, KINDS_SHOWN_MAX, sizeof(Troupe__Rpc__Kind *));
    l.failed = l.out.kinds == NULL;
    take_all(&l, o->open, true);
    take_all(&l, mine, false);
    for (size_t i = 0; i < o->rows_n; i++)
        take_all(&l, o->rows[i].kinds, false);
    for (size_t i = 0; i < l.out.n_kinds && !l.failed; i++) {
        Troupe__Rpc__Kind *k = l.out.kinds[i];
        const struct kind *ours = kinds_named(ops->kinds, troupe_bytes_of(k->name));
        k->claimable = ours != NULL && policy_is_claimable(ops->kinds, ours);
        if (ours != NULL && !ours->removed) {
            k->held = pack_text(breaker_why(ours));
            k->methods = (uint32_t)kind_declared(ours)->methods_n;
            k->entities = ours->entities_n;
        }
        if (kinds_refuses(ops->kinds, troupe_bytes_of(k->name), why)) {
            const char *held = arena_printf(arena, "%s", why);
            l.failed |= held == NULL;
            k->held = held == NULL ? k->held : pack_text(held);
        }
        k->nodes = arena_calloc(arena, o->rows_n + 1, sizeof(Troupe__Rpc__KindNode *));
        l.failed |= k->nodes == NULL;
        if (!l.failed)
            add_node(&l, k, ops->self->config.name, mine);
        for (size_t at = 0; at < o->rows_n && !l.failed; at++)
            add_node(&l, k, o->rows[at].name, o->rows[at].kinds);
    }
    return l.failed ? troupe_bytes(NULL, 0) : pack_message(arena, &l.out.base);
}

/* ---- forget_kind ---- */

static bool read_name(struct ops *ops, struct message *m, struct troupe_bytes *name)
{
    ProtobufCMessage *message;
    if (unpack_message(m->request->arena, &troupe__rpc__forget_kind__descriptor,
                       m->request->rpc->calls[m->index].payload, &message) != 0) {
        request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT,
                     "the payload is not a valid ForgetKind");
        return false;
    }
    *name = troupe_bytes_of(((const Troupe__Rpc__ForgetKind *)(void *)message)->name);
    return true;
}

/* Returns whether the name is the record of a policy that a node still has. */
static bool is_declared_policy(const struct ops *ops, struct troupe_bytes name)
{
    size_t prefix = strlen(POLICY_RECORD_PREFIX);
    return name.len > prefix && memcmp(name.data, POLICY_RECORD_PREFIX, prefix) == 0 &&
           policy_is_declared(ops->kinds, troupe_bytes(name.data + prefix, name.len - prefix));
}

static bool begin_forget(struct ops *ops, struct message *m, struct store_request *request)
{
    const struct kinds_open *o = kinds_opened(ops->kinds);
    struct troupe_bytes name;
    uint32_t version;
    if (!read_name(ops, m, &name))
        return false;
    /* The caller may be gone when the store answers. */
    struct arena *arena = &LIST_ENTRY(request, struct store_slot, request)->arena;
    const char *has = kinds_holder(ops->kinds, name), *was, *is;
    if (!kinds_find(o->open, name, &version))
        request_fail(ops->calls, m, TROUPE_NOT_FOUND,
                     "no kind '%.*s' has been opened in this cluster: see `troupe kinds`",
                     (int)name.len, (const char *)name.data);
    else if (registry_is_entry(name))
        request_fail(ops->calls, m, TROUPE_FAILED_PRECONDITION,
                     "this is an index: use `troupe indexes drop`");
    else if (name.len > 0 && name.data[0] == '$' && !protection_is_entry(name))
        request_fail(ops->calls, m, TROUPE_FAILED_PRECONDITION,
                     "%.*s describes stored data and cannot be forgotten: name a kind, "
                     "'$access.KIND' or '$keys.KIND'",
                     (int)name.len, (const char *)name.data);
    else if (is_declared_policy(ops, name))
        request_fail(ops->calls, m, TROUPE_FAILED_PRECONDITION,
                     "a node still has this policy: first deploy code without it to all nodes");
    else if (has != NULL)
        request_fail(ops->calls, m, TROUPE_FAILED_PRECONDITION,
                     "node %s has kind %.*s, or does not report its kinds: restart the nodes "
                     "without the kind first",
                     has, (int)name.len, (const char *)name.data);
    else if (!ops->lease->held)
        request_fail(ops->calls, m, TROUPE_UNAVAILABLE,
                     "the node has no lease at the moment: retry");
    else if ((was = arena_printf(arena, "%s", o->open)) == NULL ||
             (is = kinds_without(o->open, name, arena)) == NULL)
        request_fail(ops->calls, m, TROUPE_RESOURCE_EXHAUSTED, "out of memory: retry");
    else {
        request->u.kinds = (struct store_kinds){.name = ops->self->config.name,
                                                .generation = ops->self->generation,
                                                .was = was,
                                                .is = is};
        return true;
    }
    return false;
}

static void forget_done(struct ops *ops, struct message *m, const struct store_request *request)
{
    if (request->error == 0) {
        kinds_note_change(ops->kinds, &request->u.kinds);
        ops__changed(ops);
    }
    if (m == NULL)
        return;
    if (request->error != 0)
        request_fail(ops->calls, m, TROUPE_UNAVAILABLE, "the store query failed: %s",
                     request->errmsg);
    else if (!request->u.kinds.done)
        message_decline(ops->calls, m, TROUPE_UNAVAILABLE,
                        "the list of kinds changed at the same time: retry");
    else
        request_finish_packed(ops->calls, m, ops__kinds(ops, m->request->arena));
}

const struct node_answer ops__forget_kind = {
    .op = STORE_KINDS, .begin = begin_forget, .done = forget_done};
