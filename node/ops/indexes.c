/* See indexes.h. */
#include "node/ops/indexes.h"

#include "node/indexes/entity/backfill.h"
#include "node/kinds/index_registry.h"

/* ---- indexes ---- */

struct listing {
    const struct kinds *kinds;
    struct arena *arena;
    Troupe__Rpc__Indexes reply;
    Troupe__Rpc__Index *all;
};

static Troupe__Rpc__Index *add_index(struct listing *l, const char *kind, const char *name,
                                     uint64_t number)
{
    Troupe__Rpc__Index *index = &l->all[l->reply.n_indexes];
    l->reply.indexes[l->reply.n_indexes++] = index;
    troupe__rpc__index__init(index);
    index->kind = pack_text(kind);
    index->name = pack_text(name);
    index->number = number;
    index->state = pack_text("waiting");
    index->pending = l->reply.partitions;
    return index;
}

/* Returns whether this node runs a release that the cluster has not registered. */
static bool has_other_code(const struct kinds *kinds, const struct registered_index *index)
{
    const struct kind *k = kinds_named(kinds, troupe_bytes_of(index->kind));
    const struct troupe_index *own =
        k == NULL || !k->served ? NULL : index_named(k->def, troupe_bytes_of(index->name));
    return own != NULL && index_revision(k->def, own, k->code) != index->revision;
}

static const char *state_name(const struct kinds *kinds, const struct registered_index *index,
                              const struct store_index_state *state)
{
    if (registry_is_dropping(index))
        return "dropping";
    if (registry_declarer(kinds, index) == NULL)
        return "unused";
    if (!state->complete)
        return "building";
    if (state->missing_n > 0)
        return "incomplete";
    if (state->pending_n + state->stale_n > 0 || index->has_skipped || has_other_code(kinds, index))
        return "refreshing";
    return state->failed_n > 0 ? "failing" : "ready";
}

static void add_registered(struct listing *l, const struct registered_index *entry,
                           const struct store_index_states *states)
{
    Troupe__Rpc__Index *index = add_index(l, entry->kind, entry->name, entry->number);
    const char *node = l->kinds->registry->unconfirmed;
    index->version = entry->version;
    index->rule = entry->rule;
    index->revision = entry->revision;
    for (size_t i = 0; i < states->n; i++) {
        const struct store_index_state *state = &states->all[i];
        if (state->number != entry->number)
            continue;
        index->state = pack_text(state_name(l->kinds, entry, state));
        index->pending = (uint32_t)state->pending_n;
        index->missing = state->missing_n + state->failed_n;
        index->stale = state->stale_n;
    }
    if (entry->rule == REGISTRY_RULE_CHANGING)
        index->why =
            pack_text("a new rule is being registered; it waits until all old rows are saved");
    else if (node != NULL && index->pending + index->missing + index->stale > 0)
        index->why = arena_printf(l->arena, "node %s has not confirmed the index yet", node);
}

/* The registered indexes are listed already, in the registry's order. */
static void add_declared(struct listing *l, const struct kind *k,
                         const struct troupe_index *declared)
{
    char why[KINDS_WHY_BYTES];
    uint64_t number = index_number(k->def, declared);
    const struct registered_index *entry = registry_find(l->kinds, number);
    Troupe__Rpc__Index *index = entry != NULL ? &l->all[entry - l->kinds->registry->all]
                                              : add_index(l, k->def->name, declared->name, number);
    if (registry_obstacle(l->kinds, k, declared, why))
        index->why = arena_printf(l->arena, "%s", why);
    else if (entry != NULL && entry->rule != index_rule(declared) &&
             strcmp(index->state, "refreshing") == 0)
        index->why = pack_text("queries wait for the refresh, because the policy's rule is new");
}

static struct troupe_bytes pack_with_failures(const struct ops *ops, Troupe__Rpc__Indexes reply,
                                              struct arena *arena)
{
    Troupe__Rpc__IndexFailure all[BACKFILL_FAILURES_MAX], *list[BACKFILL_FAILURES_MAX];
    const struct backfill_failure *failures = backfill_failures(ops->entities, &reply.n_failures);
    reply.failures = list;
    for (size_t i = 0; i < reply.n_failures; i++) {
        troupe__rpc__index_failure__init(list[i] = &all[i]);
        all[i].kind = pack_text(failures[i].kind);
        all[i].id = pack_binary(troupe_bytes(failures[i].id, failures[i].id_len));
        all[i].why = pack_text(failures[i].why);
    }
    return pack_message(arena, &reply.base);
}

static struct troupe_bytes pack_indexes(struct ops *ops, const struct store_request *request,
                                        struct arena *arena)
{
    const struct kinds *kinds = ops->kinds;
    struct listing l = {.kinds = kinds, .arena = arena, .reply = TROUPE__RPC__INDEXES__INIT};
    size_t max = kinds->registry->n + kinds->n * INDEXES_MAX;
    l.all = arena_calloc(arena, max, sizeof *l.all);
    l.reply.indexes = arena_calloc(arena, max, sizeof(Troupe__Rpc__Index *));
    l.reply.partitions = ops->self->config.partitions;
    if (l.all == NULL || l.reply.indexes == NULL)
        return troupe_bytes(NULL, 0);
    for (size_t i = 0; i < kinds->registry->n; i++)
        add_registered(&l, &kinds->registry->all[i], &request->u.index_states);
    for (const struct kind *k = kinds->all; k < kinds->all + kinds->n; k++) {
        for (size_t i = 0; !k->removed && i < k->def->indexes_n; i++)
            add_declared(&l, k, &k->def->indexes[i]);
    }
    return pack_with_failures(ops, l.reply, arena);
}

static bool begin_indexes(struct ops *ops, struct message *m, struct store_request *request)
{
    (void)ops, (void)m;
    request->u.index_states = (struct store_index_states){0};
    return true;
}

const struct node_answer ops__indexes = {
    .op = STORE_INDEX_STATES, .begin = begin_indexes, .pack = pack_indexes};

/* ---- drop_index ---- */

/* A name has one index, apart from earlier ones that are being dropped. */
static const struct registered_index *find_named(const struct index_registry *r,
                                                 const Troupe__Rpc__DropIndex *in)
{
    const struct registered_index *found = NULL;
    for (const struct registered_index *index = r->all; index < r->all + r->n; index++) {
        if (strcmp(index->kind, in->kind) == 0 && strcmp(index->name, in->name) == 0 &&
            (found == NULL || registry_is_dropping(found)))
            found = index;
    }
    return found;
}

void ops__drop_index(struct ops *ops, struct message *m)
{
    const Troupe__Rpc__DropIndex *in = ops__read(ops, m, &troupe__rpc__drop_index__descriptor,
                                                 "{\"kind\": \"gig\", \"name\": \"by_city\"}");
    if (in == NULL)
        return;
    const struct registered_index *index = find_named(ops->kinds->registry, in);
    const char *node = index == NULL ? NULL : registry_declarer(ops->kinds, index);
    if (ops->self->phase != RUNTIME_SERVING) {
        request_fail(ops->calls, m, TROUPE_UNAVAILABLE, "the node is not serving: retry");
    } else if (index == NULL) {
        request_fail(ops->calls, m, TROUPE_NOT_FOUND,
                     "the cluster has no such index: see `troupe indexes`");
    } else if (node != NULL) {
        request_fail(ops->calls, m, TROUPE_FAILED_PRECONDITION,
                     "node %s still declares the index: first deploy code without it to all nodes",
                     node);
    } else {
        if (!registry_is_dropping(index))
            registry_request(ops->kinds, index, INDEX_DROP);
        request_finish_packed(ops->calls, m, pack_message(m->request->arena, &in->base));
    }
}

/* ---- health ---- */

static void diagnose_limit(const struct kinds *kinds, struct health_conditions *list)
{
    for (const struct kind *k = kinds->all; k < kinds->all + kinds->n; k++) {
        bool is_full = kinds->registry->n == REGISTRY_MAX || k->registered_n == INDEX_PARTS_MAX;
        for (size_t i = 0; is_full && k->served && i < k->def->indexes_n; i++) {
            if (registry_find(kinds, index_number(k->def, &k->def->indexes[i])) != NULL)
                continue;
            health_conditions_add(
                list, CAUSE_INDEX_LIMIT, k->def->name,
                "%s.%s exceeds the limit of %d indexes per cluster, or %d per kind", k->def->name,
                k->def->indexes[i].name, REGISTRY_MAX, INDEX_PARTS_MAX);
            return;
        }
    }
}

void ops__diagnose_indexes(const struct ops *ops, struct health_conditions *list)
{
    diagnose_limit(ops->kinds, list);
    char id[NAME_ID_BYTES_MAX + 1];
    size_t n;
    const struct backfill_failure *all = backfill_failures(ops->entities, &n);
    for (const struct backfill_failure *f = all; f < all + n; f++) {
        if (!f->is_lasting)
            continue;
        name_escape(troupe_bytes(f->id, f->id_len), id, sizeof id);
        health_conditions_add(list, CAUSE_INDEX_FAILING, f->kind, "%s/%s cannot be indexed: %s",
                              f->kind, id, f->why);
        return;
    }
}
