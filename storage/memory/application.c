/* Tests play an application with tables of its own: see memory.h. */
#include <stdio.h>

#include "storage/memory/database.h"

static struct store_key key_of(const struct cluster *c, const char *kind, const char *id)
{
    struct store_key key = {.kind = troupe_bytes_of(kind), .id = troupe_bytes_of(id)};
    if (c->partitions_n > 0)
        key.partition_id =
            name_partition(name_hash(key.kind, key.id), name_partition_bits(c->partitions_n));
    return key;
}

void store_memory_map(struct store *store, const char *kind, bool reads, bool writes)
{
    struct entered in = store_memory__enter(store);
    tables_use_map(in.cluster, kind, reads, writes);
    database_leave(in);
}

void store_memory_map_file(struct store *store, const char *kind, const char *source)
{
    struct entered in = store_memory__enter(store);
    tables_use_map(in.cluster, kind, false, true)->source = source;
    database_leave(in);
}

void store_memory_map_taking(struct store *store, const char *kind, bool writes)
{
    struct entered in = store_memory__enter(store);
    tables_use_map(in.cluster, kind, true, writes)->takes = true;
    database_leave(in);
}

/* Decides as the triggers do, which only a map with `in` has. */
static bool is_refused(const struct cluster *c, const struct store_key *key)
{
    const struct tables_map *map = tables_map_of(&c->tables, key->kind);
    return map != NULL && map->reads && !tables_keep(c, key);
}

bool store_memory_set_rows(struct store *store, const char *kind, const char *id, const char *json,
                           uint64_t number)
{
    struct entered in = store_memory__enter(store);
    struct store_key key = key_of(in.cluster, kind, id);
    bool refused = is_refused(in.cluster, &key);
    if (!refused)
        tables_set(in.cluster, in.now_ms, &key, json, number);
    database_leave(in);
    return !refused;
}

void store_memory_force_rows(struct store *store, const char *kind, const char *id,
                             const char *json, uint64_t number)
{
    struct entered in = store_memory__enter(store);
    struct store_key key = key_of(in.cluster, kind, id);
    tables_set(in.cluster, in.now_ms, &key, json, number);
    database_leave(in);
}

bool store_memory_tables_keep(struct store *store, const char *kind, const char *id)
{
    struct entered in = store_memory__enter(store);
    struct store_key key = key_of(in.cluster, kind, id);
    bool kept = tables_keep(in.cluster, &key);
    database_leave(in);
    return kept;
}

uint64_t store_memory_conflict(struct store *store, const char *kind, const char *id)
{
    struct entered in = store_memory__enter(store);
    struct store_key name = {.kind = troupe_bytes_of(kind), .id = troupe_bytes_of(id)};
    const struct stored_row *row = rows_find(&in.cluster->tables.conflicts, &name);
    uint64_t version = row == NULL ? 0 : row->version;
    database_leave(in);
    return version;
}

void store_memory_hold_keeper(struct store *store, const char *kind, const char *id, bool holds)
{
    struct entered in = store_memory__enter(store);
    struct rows *held = &in.cluster->tables.held;
    struct store_row name = {.key = {.kind = troupe_bytes_of(kind), .id = troupe_bytes_of(id)}};
    const struct stored_row *was = rows_find(held, &name.key);
    uint64_t holders = was == NULL ? 0 : was->version;
    name.version = holds ? holders + 1 : holders - (holders > 0);
    if (name.version == 0)
        tables_remove(held, &name.key);
    else
        tables_put(held, &name, in.now_ms);
    database_leave(in);
}

uint64_t store_memory_draw_note(struct store *store)
{
    struct entered in = store_memory__enter(store);
    uint64_t number = ++in.cluster->tables.last_number;
    database_leave(in);
    return number;
}

bool store_memory_get_rows(struct store *store, const char *kind, const char *id, char *json,
                           size_t bytes)
{
    struct entered in = store_memory__enter(store);
    struct store_key key = {.kind = troupe_bytes_of(kind), .id = troupe_bytes_of(id)};
    const struct stored_row *row = rows_find(&in.cluster->tables.states, &key);
    if (row != NULL)
        snprintf(json, bytes, "%.*s", (int)row->state_len,
                 (const char *)stored_row_state(row).data);
    database_leave(in);
    return row != NULL;
}

void store_memory_truncate(struct store *store, const char *kind)
{
    struct entered in = store_memory__enter(store);
    tables_truncate(in.cluster, in.now_ms, kind);
    database_leave(in);
}

void store_memory_refuse(struct store *store, const char *prefix)
{
    struct entered in = store_memory__enter(store);
    struct tables *t = &in.cluster->tables;
    t->has_refused = prefix != NULL;
    snprintf(t->refused, sizeof t->refused, "%s", prefix == NULL ? "" : prefix);
    database_leave(in);
}

size_t store_memory_count_notes(struct store *store)
{
    struct entered in = store_memory__enter(store);
    size_t n = in.cluster->tables.notes_n;
    database_leave(in);
    return n;
}
