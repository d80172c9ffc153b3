/* The states of indexes; see indexes.h. An item's version is the build, with COMPLETE as a flag.
 * Its value is the array of pending partitions. */
#include "common/base/index_key.h"
#include "storage/memory/database.h"
#include "storage/request.h"

#define COMPLETE (UINT32_C(1) << 31)

static const struct tree_item *find(const struct stored_indexes *x, uint64_t number)
{
    uint8_t path[ENTRY_SEQ_BYTES];
    return tree_find(&x->states, entry_seq_key(number, path));
}

static bool is_complete(const struct tree_item *item)
{
    return item != NULL && (item->version & COMPLETE) != 0;
}

/* Returns false if the arena is full. */
static bool decode(const struct tree_item *item, struct arena *a, struct store_index_state *out)
{
    *out = (struct store_index_state){.number = entry_key_seq(tree_key(item)),
                                      .build = item->version & ~COMPLETE,
                                      .complete = is_complete(item),
                                      .pending = arena_alloc(a, item->value_len + 1),
                                      .pending_n = item->value_len / sizeof(store_partition_id)};
    if (out->pending != NULL)
        memcpy(out->pending, tree_value(item).data, item->value_len);
    return out->pending != NULL;
}

static bool stage(struct stored_indexes *x, const struct store_index_state *state, bool removed)
{
    uint8_t path[ENTRY_SEQ_BYTES];
    struct section_change change = {
        .key = entry_seq_key(state->number, path),
        .value = troupe_bytes(state->pending, state->pending_n * sizeof(store_partition_id)),
        .version = state->build | (state->complete ? COMPLETE : 0),
        .removed = removed};
    return tree_stage(&x->states, &change);
}

int index_states_change(struct cluster *c, struct store_request *r)
{
    struct stored_indexes *x = &c->indexes;
    if (r->u.kinds.indexes_n == 0)
        return 0;
    store_partition_id *all = arena_calloc(r->arena, c->partitions_n, sizeof *all);
    bool good = all != NULL;
    for (store_partition_id partition_id = 0; good && partition_id < c->partitions_n;
         partition_id++)
        all[partition_id] = partition_id;
    for (size_t i = 0; good && i < r->u.kinds.indexes_n; i++) {
        const struct store_index_change *change = &r->u.kinds.indexes[i];
        struct store_index_state state = {.number = change->number,
                                          .build = change->build,
                                          .complete = change->action == STORE_INDEX_REFRESH &&
                                                      is_complete(find(x, change->number)),
                                          .pending = all,
                                          .pending_n = c->partitions_n};
        good = stage(x, &state, change->action == STORE_INDEX_REMOVE) &&
               index_log_stage(x, change->number, INDEX_KEY_MISSING);
    }
    stored_indexes_finish(x, good);
    return good ? 0 : store__fail_memory(r);
}

int index_states_built(struct cluster *c, struct store_request *r)
{
    const struct store_index_built *built = &r->u.index_built;
    const struct cluster_node *own = cluster_find_node(c, built->name);
    const struct tree_item *item = find(&c->indexes, built->number);
    struct store_index_state state;
    if (item == NULL || (item->version & ~COMPLETE) != built->build || item->value_len == 0)
        return 0;
    if (!decode(item, r->arena, &state))
        return store__fail_memory(r);
    size_t left_n = 0;
    for (size_t i = 0, at = 0; i < state.pending_n; i++) {
        store_partition_id partition_id = state.pending[i];
        while (at + 1 < built->partition_ids_n && built->partition_ids[at] < partition_id)
            at++;
        if (built->partition_ids[at] != partition_id ||
            built->epochs[at] != c->partitions[partition_id].epoch ||
            !cluster_is_owned_by(c, &c->partitions[partition_id], own, built->generation))
            state.pending[left_n++] = partition_id;
    }
    state.pending_n = left_n;
    state.complete |= left_n == 0;
    bool good = stage(&c->indexes, &state, false) &&
                (left_n > 0 || index_log_stage(&c->indexes, built->number, INDEX_KEY_MISSING));
    stored_indexes_finish(&c->indexes, good);
    return good ? 0 : store__fail_memory(r);
}

int index_states_read(const struct stored_indexes *x, struct store_request *r)
{
    struct store_index_states *states = &r->u.index_states;
    const struct tree_item *first = tree_after(&x->states, troupe_bytes("", 0)), *item;
    size_t n = 0;
    for (item = first; item != NULL; item = tree_after(&x->states, tree_key(item)))
        n++;
    states->all = arena_calloc(r->arena, n + 1, sizeof *states->all);
    if (states->all == NULL)
        return store__fail_memory(r);
    for (item = first; item != NULL; item = tree_after(&x->states, tree_key(item))) {
        struct store_index_state *state = &states->all[states->n++];
        if (!decode(item, r->arena, state))
            return store__fail_memory(r);
        state->missing_n =
            stored_indexes_count(x, state->number, INDEX_KEY_MISSING, STORE_PLACEHOLDERS_COUNTED);
        state->failed_n =
            stored_indexes_count(x, state->number, INDEX_KEY_FAILED, STORE_PLACEHOLDERS_COUNTED);
        state->stale_n =
            stored_indexes_count(x, state->number, INDEX_KEY_STALE, STORE_PLACEHOLDERS_COUNTED);
    }
    return 0;
}

void index_states_describe(const struct stored_indexes *x, struct store_page *page)
{
    const struct tree_item *item = find(x, page->number);
    page->incomplete =
        !is_complete(item) || stored_indexes_count(x, page->number, INDEX_KEY_MISSING, 1) > 0;
    page->stale = (item != NULL && item->value_len > 0) ||
                  stored_indexes_count(x, page->number, INDEX_KEY_STALE, 1) > 0;
}
