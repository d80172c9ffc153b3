/* Reads and writes the registry's entries in lists of kinds: see index_registry.h. */
#include "node/kinds/index_registry.h"

#include <inttypes.h>
#include <stdio.h>

#include "node/kinds/kinds_impl.h"

#define PREFIX       "$index."
#define CONFIRMATION "$indexes"

/* ---- entries ---- */

static bool has_prefix(struct troupe_bytes name)
{
    return name.len > strlen(PREFIX) && memcmp(name.data, PREFIX, strlen(PREFIX)) == 0;
}

bool registry_is_entry(struct troupe_bytes name)
{
    return has_prefix(name) || troupe_bytes_equal(name, troupe_bytes_of(CONFIRMATION));
}

struct troupe_bytes registry__name(const struct registered_index *index,
                                   char text[REGISTRY_ENTRY_BYTES])
{
    snprintf(text, REGISTRY_ENTRY_BYTES,
             PREFIX "%s.%s.%016" PRIx64 ".%08" PRIx32 ".%08" PRIx32 ".%08" PRIx32, index->kind,
             index->name, index->number, index->revision, index->version, index->rule);
    return troupe_bytes_of(text);
}

/* Copies the text before the next dot, and returns what follows the dot. */
static const char *take_field(const char *from, char field[NAME_KIND_BYTES_MAX + 1])
{
    size_t len = strcspn(from, ".");
    snprintf(field, NAME_KIND_BYTES_MAX + 1, "%.*s", (int)len, from);
    return from + len + (from[len] == '.');
}

static uint64_t take_hex(const char **from)
{
    char field[NAME_KIND_BYTES_MAX + 1];
    *from = take_field(*from, field);
    return strtoull(field, NULL, 16);
}

bool registry__parse(struct troupe_bytes name, struct registered_index *out)
{
    char text[REGISTRY_ENTRY_BYTES];
    if (!has_prefix(name) || name.len >= sizeof text)
        return false;
    snprintf(text, sizeof text, "%.*s", (int)name.len, (const char *)name.data);
    *out = (struct registered_index){0};
    const char *rest = take_field(take_field(text + strlen(PREFIX), out->kind), out->name);
    out->number = take_hex(&rest);
    out->revision = (uint32_t)take_hex(&rest);
    out->version = (uint32_t)take_hex(&rest);
    out->rule = (uint32_t)take_hex(&rest);
    return troupe_bytes_equal(name, registry__name(out, text));
}

static bool next_index(const char **list, struct registered_index *out)
{
    struct troupe_bytes name;
    uint32_t build;
    while (*list != NULL && kinds__next_entry(list, &name, &build)) {
        if (registry__parse(name, out)) {
            out->build = build;
            return true;
        }
    }
    return false;
}

const struct registered_index *registry_find(const struct kinds *kinds, uint64_t number)
{
    const struct index_registry *r = kinds->registry;
    for (size_t i = 0; i < r->n; i++) {
        if (r->all[i].number == number)
            return &r->all[i];
    }
    return NULL;
}

uint64_t registry_barrier(const struct registered_index *index)
{
    return worker_hash(index->number, troupe_bytes_of("$barrier")) >> 1 | 1; /* 1 to 2^63 - 1 */
}

/* ---- declarations ---- */

struct registered_index registry__declared(const struct kind *k, const struct troupe_index *index)
{
    struct registered_index entry = {.number = index_number(k->def, index),
                                     .revision = index_revision(k->def, index, k->code),
                                     .version = index->version,
                                     .rule = index_rule(index)};
    snprintf(entry.kind, sizeof entry.kind, "%s", k->def->name);
    snprintf(entry.name, sizeof entry.name, "%s", index->name);
    return entry;
}

void registry__add_own(const struct kinds *kinds, struct kinds_list *list)
{
    char text[REGISTRY_ENTRY_BYTES];
    if (kinds->registry->n > 0)
        kinds__add(list, troupe_bytes_of(CONFIRMATION), kinds->registry->hash);
    for (const struct kind *k = kinds->all; k < kinds->all + kinds->n; k++) {
        for (size_t i = 0; k->served && i < k->def->indexes_n; i++) {
            struct registered_index entry = registry__declared(k, &k->def->indexes[i]);
            kinds__add(list, registry__name(&entry, text), 0);
        }
    }
}

const char *registry_declarer(const struct kinds *kinds, const struct registered_index *index)
{
    const struct kinds_open *o = &kinds->opened;
    const struct kind *k = kinds_named(kinds, troupe_bytes_of(index->kind));
    const struct troupe_index *own =
        k == NULL || k->removed ? NULL : index_named(k->def, troupe_bytes_of(index->name));
    struct registered_index theirs;
    if (own != NULL && index_number(k->def, own) == index->number)
        return kinds->self->config.name;
    for (size_t i = 0; i < o->rows_n; i++) {
        for (const char *list = o->rows[i].kinds; next_index(&list, &theirs);) {
            if (theirs.number == index->number)
                return o->rows[i].name;
        }
    }
    return NULL;
}

/* ---- the cluster's list ---- */

static int compare_entries(const void *left, const void *right)
{
    const struct registered_index *a = left, *b = right;
    int order = strcmp(a->kind, b->kind);
    if (order == 0)
        order = strcmp(a->name, b->name);
    return order != 0 ? order : (a->number > b->number) - (a->number < b->number);
}

/* A failover or restore can bring back an index that this node had stopped maintaining. */
static enum index_request request_for(const struct kinds *kinds, const struct registered_index *now)
{
    const struct registered_index *before = registry_find(kinds, now->number);
    if (before != NULL && before->build == now->build)
        return before->request;
    bool is_back = (before == NULL || registry_is_dropping(before)) && !registry_is_dropping(now);
    return kinds__has_failed_over(kinds) && is_back ? INDEX_DROP : INDEX_KEEP;
}

static uint32_t hash_of(const char *list)
{
    struct registered_index entry;
    char text[REGISTRY_ENTRY_BYTES];
    uint64_t sum = 0;
    while (next_index(&list, &entry))
        sum += worker_hash(entry.build, registry__name(&entry, text));
    return (uint32_t)sum | (sum != 0);
}

bool registry__matches(const struct kinds *kinds, const char *list)
{
    return hash_of(list) == kinds->registry->hash;
}

static void read_entries(struct kinds *kinds)
{
    struct index_registry *r = kinds->registry;
    struct registered_index all[REGISTRY_MAX];
    size_t n = 0;
    for (const char *list = kinds->opened.open; n < REGISTRY_MAX && next_index(&list, &all[n]);
         n++) {
        const struct registered_index *before = registry_find(kinds, all[n].number);
        all[n].request = request_for(kinds, &all[n]);
        all[n].has_skipped = before != NULL && before->build == all[n].build && before->has_skipped;
    }
    qsort(all, n, sizeof *all, compare_entries);
    memcpy(r->all, all, n * sizeof *all);
    r->n = n;
    r->hash = hash_of(kinds->opened.open);
    r->was_used |= n > 0;
}

void registry__assign(struct kinds *kinds)
{
    struct index_registry *r = kinds->registry;
    r->revision++;
    for (size_t i = 0; i < kinds->n; i++)
        kinds->all[i].registered_n = 0;
    for (size_t i = 0; i < r->n; i++) {
        struct kind *k = kinds_named(kinds, troupe_bytes_of(r->all[i].kind));
        if (k == NULL || k->registered_n == INDEX_PARTS_MAX)
            continue;
        k->is_indexed = true;
        if (k->registered_n++ == 0)
            k->registered = &r->all[i];
    }
}

static const char *find_unconfirmed(const struct kinds *kinds)
{
    const struct kinds_open *o = &kinds->opened;
    uint32_t hash;
    for (size_t i = 0; kinds->registry->n > 0 && i < o->rows_n; i++) {
        const char *list = o->rows[i].kinds;
        if (list == NULL || !kinds_find(list, troupe_bytes_of(CONFIRMATION), &hash) ||
            hash != kinds->registry->hash)
            return o->rows[i].name;
    }
    return NULL;
}

static void restart_rule_checks(struct kinds *kinds)
{
    struct index_registry *r = kinds->registry;
    r->learned_ns = kinds->fx->now.mono_ns;
    for (size_t i = 0; i < r->n; i++)
        r->all[i].freshness = FRESHNESS_UNWANTED;
}

bool registry__learn(struct kinds *kinds)
{
    bool has_changed = !registry__matches(kinds, kinds->opened.open);
    if (has_changed) {
        read_entries(kinds);
        registry__assign(kinds);
    }
    if (has_changed || kinds__has_failed_over(kinds))
        restart_rule_checks(kinds);
    kinds->registry->server = kinds->self->server;
    kinds->registry->is_unread = false;
    kinds->registry->unconfirmed = find_unconfirmed(kinds);
    return has_changed;
}
