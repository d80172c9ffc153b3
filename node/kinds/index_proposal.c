/* Decides how the cluster's registry of indexes should change: see index_registry.h. */
#include <stdio.h>

#include "node/kinds/index_registry.h"
#include "node/kinds/kinds_impl.h"

/* ---- obstacles ---- */

static const char *node_without(const struct kinds *kinds, const struct registered_index *entry)
{
    const struct kinds_open *o = &kinds->opened;
    char text[REGISTRY_ENTRY_BYTES];
    struct troupe_bytes name = registry__name(entry, text);
    uint32_t build;
    for (size_t i = 0; i < o->rows_n; i++) {
        if (o->rows[i].kinds == NULL || !kinds_find(o->rows[i].kinds, name, &build))
            return o->rows[i].name;
    }
    return NULL;
}

static bool has_room(const char *list, const char *kind)
{
    struct registered_index entry;
    struct troupe_bytes name;
    uint32_t build;
    size_t all_n = 0, own_n = 0;
    while (kinds__next_entry(&list, &name, &build)) {
        if (!registry__parse(name, &entry))
            continue;
        all_n++;
        own_n += strcmp(entry.kind, kind) == 0;
    }
    return all_n < REGISTRY_MAX && own_n < INDEX_PARTS_MAX;
}

bool registry_obstacle(const struct kinds *kinds, const struct kind *k,
                       const struct troupe_index *index, char why[KINDS_WHY_BYTES])
{
    struct registered_index entry = registry__declared(k, index);
    const char *node = node_without(kinds, &entry);
    why[0] = '\0';
    if (k->map != 0 && k->map != k->map_without_in)
        snprintf(why, KINDS_WHY_BYTES,
                 "a kind cannot have indexes while its map has `in`: take all its entities with "
                 "`troupe take`, then use a map without `in`");
    else if (registry_find(kinds, entry.number) == NULL &&
             !has_room(kinds->opened.open, entry.kind))
        snprintf(why, KINDS_WHY_BYTES,
                 "the cluster has too many indexes: remove unused ones with `troupe indexes drop`");
    else if (!k->served)
        snprintf(why, KINDS_WHY_BYTES, "node %s does not serve the kind: see `troupe kinds`",
                 kinds->self->config.name);
    else if (node != NULL)
        snprintf(why, KINDS_WHY_BYTES, "node %s does not run the same code as node %s", node,
                 kinds->self->config.name);
    return why[0] != '\0';
}

/* ---- changes ---- */

static void remove_entry(struct kinds_list *list, const struct registered_index *entry)
{
    char text[REGISTRY_ENTRY_BYTES];
    kinds__remove(list, registry__name(entry, text));
}

/* Adds a change of a state in the store, and returns its build. Returns 0 if the state already
 * changes: the next proposal then makes this change. */
static uint32_t change_state(struct kinds *kinds, uint64_t number, unsigned action)
{
    enum { BUILD_MIN = 1 << 30 };
    struct index_registry *r = kinds->registry;
    for (size_t i = 0; i < r->changes_n; i++) {
        if (r->changes[i].number == number)
            return 0;
    }
    uint32_t build = BUILD_MIN + (uint32_t)(effects_random(kinds->fx) % BUILD_MIN);
    r->changes[r->changes_n++] =
        (struct store_index_change){.number = number, .action = action, .build = build};
    return build;
}

/* Replaces the entry with that number. */
static void change(struct kinds *kinds, struct kinds_list *list,
                   const struct registered_index *entry, unsigned action)
{
    const struct registered_index *old = registry_find(kinds, entry->number);
    char text[REGISTRY_ENTRY_BYTES];
    uint32_t build = change_state(kinds, entry->number, action);
    if (build == 0)
        return;
    if (old != NULL)
        remove_entry(list, old);
    if (action != STORE_INDEX_REMOVE)
        kinds__add(list, registry__name(entry, text), build);
    if (entry->rule == REGISTRY_RULE_CHANGING)
        change_state(kinds, registry_barrier(entry),
                     registry_is_dropping(entry) ? STORE_INDEX_REMOVE : STORE_INDEX_BUILD);
}

static void drop(struct kinds *kinds, struct kinds_list *list, struct registered_index entry)
{
    entry.revision = 0;
    change(kinds, list, &entry, STORE_INDEX_BUILD);
}

/* Registers an index, and drops any with the same name and another `by` or `order`. */
static void add(struct kinds *kinds, struct kinds_list *list, const struct kind *k,
                const struct registered_index *entry)
{
    if (!has_room(kinds__text(list), entry->kind))
        return;
    change(kinds, list, entry, STORE_INDEX_BUILD);
    for (size_t i = 0; i < k->registered_n; i++) {
        if (!registry_is_dropping(&k->registered[i]) &&
            strcmp(k->registered[i].name, entry->name) == 0)
            drop(kinds, list, k->registered[i]);
    }
}

static void set_freshness(struct kinds *kinds, const struct registered_index *entry,
                          enum index_freshness freshness)
{
    struct index_registry *r = kinds->registry;
    r->all[entry - r->all].freshness = freshness;
    r->revision += freshness == FRESHNESS_WANTED;
}

/* Changes the revision of an index whose rows can stay, and after the refresh its rule. */
static void update(struct kinds *kinds, struct kinds_list *list, const struct registered_index *old,
                   struct registered_index entry)
{
    char text[REGISTRY_ENTRY_BYTES];
    if (old->revision != entry.revision) {
        entry.rule = old->rule;
        change(kinds, list, &entry, STORE_INDEX_REFRESH);
    } else if (old->freshness == FRESHNESS_UNWANTED) {
        set_freshness(kinds, old, FRESHNESS_WANTED);
    } else if (old->freshness == FRESHNESS_CONFIRMED) {
        bool begins = old->rule != REGISTRY_RULE_CHANGING;
        if (begins)
            entry.rule = REGISTRY_RULE_CHANGING;
        change_state(kinds, registry_barrier(old), begins ? STORE_INDEX_BUILD : STORE_INDEX_REMOVE);
        remove_entry(list, old);
        kinds__add(list, registry__name(&entry, text), old->build);
        /* A later server may have lost the saves that made the rows fresh. */
        kinds->registry->server_limit = kinds->registry->server + 1;
    }
}

static void propose_declared(struct kinds *kinds, struct kinds_list *list, const struct kind *k,
                             const struct troupe_index *index)
{
    struct registered_index entry = registry__declared(k, index);
    const struct registered_index *old = registry_find(kinds, entry.number);
    char why[KINDS_WHY_BYTES];
    bool stays = old != NULL && (registry_is_dropping(old) || old->request != INDEX_KEEP ||
                                 (old->revision == entry.revision && old->rule == entry.rule));
    if (stays || registry_obstacle(kinds, k, index, why)) {
        if (old != NULL) /* other code may still write stale rows */
            set_freshness(kinds, old, FRESHNESS_UNWANTED);
    } else if (old == NULL) {
        add(kinds, list, k, &entry);
    } else if (index_conflicts(index, old->version, old->rule)) {
        drop(kinds, list, *old);
    } else {
        update(kinds, list, old, entry);
    }
}

void registry__propose(struct kinds *kinds, struct kinds_list *list)
{
    struct index_registry *r = kinds->registry;
    r->changes_n = 0;
    r->server_limit = 0;
    if (!registry__matches(kinds, kinds__text(list)))
        return;
    for (const struct registered_index *entry = r->all; entry < r->all + r->n; entry++) {
        if (entry->request == INDEX_REMOVE)
            change(kinds, list, entry, STORE_INDEX_REMOVE);
        else if (entry->request == INDEX_DROP)
            drop(kinds, list, *entry);
        else if (entry->request == INDEX_REFRESH)
            change(kinds, list, entry, STORE_INDEX_REFRESH);
    }
    for (const struct kind *k = kinds->all; k < kinds->all + kinds->n; k++) {
        for (size_t i = 0; i < k->def->indexes_n; i++)
            propose_declared(kinds, list, k, &k->def->indexes[i]);
    }
}

void registry_request(struct kinds *kinds, const struct registered_index *index,
                      enum index_request request)
{
    kinds->registry->all[index - kinds->registry->all].request = request;
    kinds__propose(kinds);
}

void registry_note_skipped(struct kinds *kinds, uint64_t number)
{
    struct index_registry *r = kinds->registry;
    for (struct registered_index *index = r->all; index < r->all + r->n; index++)
        index->has_skipped |= index->number == number;
}

void registry_note_fresh(struct kinds *kinds, const struct registered_index *index)
{
    if (index->freshness != FRESHNESS_WANTED)
        return;
    set_freshness(kinds, index, FRESHNESS_CONFIRMED);
    kinds__propose(kinds);
}
