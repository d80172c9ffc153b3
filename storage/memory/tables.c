/* See tables.h: maps, the application's own writes with their notes, and reading. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/invariant.h"
#include "storage/memory/database.h"
#include "storage/request.h"

bool tables_clone(const struct tables *from, struct tables *to)
{
    to->held = (struct rows){0}; /* a standby has no locks */
    to->notes_max = from->notes_n + 1;
    to->notes = calloc(to->notes_max, sizeof *to->notes);
    bool good = to->notes != NULL;
    if (good && from->notes_n > 0)
        memcpy(to->notes, from->notes, from->notes_n * sizeof *to->notes);
    good &= rows_clone(&from->states, &to->states) == 0;
    good &= rows_clone(&from->keepers, &to->keepers) == 0;
    good &= rows_clone(&from->conflicts, &to->conflicts) == 0;
    return rows_clone(&from->behind, &to->behind) == 0 && good;
}

void tables_close(struct tables *t)
{
    rows_close(&t->states);
    rows_close(&t->keepers);
    rows_close(&t->conflicts);
    rows_close(&t->held);
    rows_close(&t->behind);
    free(t->notes);
}

void tables_put(struct rows *rows, const struct store_row *row, uint64_t at_ms)
{
    struct stored_row *copy = rows_copy(row, at_ms);
    int rc = rows_reserve(rows, 1);
    INVARIANT(copy != NULL && rc == 0);
    rows_put(rows, &row->key, copy);
}

void tables_remove(struct rows *rows, const struct store_key *key)
{
    if (rows_find(rows, key) != NULL)
        rows_remove(rows, key);
}

/* ---- maps ---- */

static uint32_t place_of(const struct tables *t, struct troupe_bytes kind)
{
    uint32_t i = 0;
    while (i < t->maps_n && !troupe_bytes_equal(troupe_bytes_of(t->maps[i].kind), kind))
        i++;
    return i;
}

const struct tables_map *tables_map_of(const struct tables *t, struct troupe_bytes kind)
{
    uint32_t i = place_of(t, kind);
    return i < t->maps_n && (t->maps[i].reads || t->maps[i].writes) ? &t->maps[i] : NULL;
}

int tables_list_maps(const struct tables *t, struct store_request *r)
{
    struct store_maps *all = &r->u.maps;
    *all = (struct store_maps){.maps = arena_calloc(r->arena, TABLES_MAPS_MAX, sizeof *all->maps)};
    if (all->maps == NULL)
        return store__fail_memory(r);
    for (const struct tables_map *map = t->maps; map < t->maps + t->maps_n; map++) {
        if (!map->reads && !map->writes)
            continue;
        struct store_map *to = &all->maps[all->maps_n++];
        *to = (struct store_map){.kind = arena_copy(r->arena, troupe_bytes_of(map->kind)),
                                 .revision = map->revision,
                                 .source = troupe_bytes_of(map->source != NULL ? map->source : "")};
        if (to->kind.data == NULL)
            return store__fail_memory(r);
    }
    return 0;
}

/* Writes the maps that are in use into the cluster's kinds, in the place of those that were. */
static void list_maps(struct cluster *c)
{
    const size_t MAP_ENTRY_BYTES = NAME_KIND_BYTES_MAX + sizeof ",$map.:4294967295";
    size_t used = 0, bytes = strlen(cluster_kinds(c)) + 2 + c->tables.maps_n * MAP_ENTRY_BYTES;
    char *list = calloc(1, bytes);
    INVARIANT(list != NULL);
    for (const char *at = cluster_kinds(c); *at != '\0';) {
        int len = (int)strcspn(at, ",");
        if (strncmp(at, "$map.", 5) != 0 || memchr(at, '/', (size_t)len) != NULL) /* a mark */
            used += (size_t)snprintf(list + used, bytes - used, ",%.*s", len, at);
        at += len + (at[len] == ',');
    }
    for (uint32_t i = 0; i < c->tables.maps_n; i++) {
        const struct tables_map *map = &c->tables.maps[i];
        if (map->reads || map->writes)
            used += (size_t)snprintf(list + used, bytes - used, ",$map.%s:%u", map->kind,
                                     map->revision);
    }
    free(c->kinds_open);
    c->kinds_open = memmove(list, list + 1, used);
}

struct tables_map *tables_use_map(struct cluster *c, const char *kind, bool reads, bool writes)
{
    struct tables *t = &c->tables;
    uint32_t i = place_of(t, troupe_bytes_of(kind));
    INVARIANT(i < TABLES_MAPS_MAX);
    t->maps_n += i == t->maps_n;
    snprintf(t->maps[i].kind, sizeof t->maps[i].kind, "%s", kind);
    if (reads && !t->maps[i].reads)
        tables_keep_saved(c, troupe_bytes_of(kind));
    t->maps[i].revision++;
    t->maps[i].reads = reads;
    t->maps[i].writes = writes;
    t->maps[i].takes = false;
    list_maps(c);
    return &t->maps[i];
}

/* ---- the application writes ---- */

bool tables_keep(const struct cluster *c, const struct store_key *key)
{
    const struct tables_map *map = tables_map_of(&c->tables, key->kind);
    const struct stored_row *row = rows_find(&c->rows, key);
    struct store_key name = {.kind = key->kind, .id = key->id};
    return map != NULL && map->reads && (row == NULL || row->deleted) &&
           rows_find(&c->tables.keepers, &name) == NULL;
}

void tables_note(struct tables *t, uint64_t now_ms, const struct store_key *key, uint64_t number)
{
    if (t->notes_n == t->notes_max) {
        t->notes_max = t->notes_max * 2 + 16;
        t->notes = realloc(t->notes, t->notes_max * sizeof *t->notes);
        INVARIANT(t->notes != NULL);
    }
    number = number == 0 ? ++t->last_number : number;
    size_t at = t->notes_n++;
    for (; at > 0 && t->notes[at - 1].number > number; at--)
        t->notes[at] = t->notes[at - 1];
    t->notes[at] = (struct tables_note){.number = number,
                                        .at_ms = now_ms,
                                        .map = (uint8_t)place_of(t, key->kind),
                                        .id_len = (uint8_t)key->id.len};
    if (key->id.len > 0)
        memcpy(t->notes[at].id, key->id.data, key->id.len);
}

void tables_set(struct cluster *c, uint64_t now_ms, const struct store_key *key, const char *json,
                uint64_t number)
{
    const struct tables_map *map = tables_map_of(&c->tables, key->kind);
    struct store_row row = {.key = {.kind = key->kind, .id = key->id},
                            .state = troupe_bytes_of(json)};
    if (map != NULL && map->reads)
        tables_note(&c->tables, now_ms, key, number);
    if (json == NULL)
        tables_remove(&c->tables.states, &row.key);
    else
        tables_put(&c->tables.states, &row, now_ms);
}

void tables_truncate(struct cluster *c, uint64_t now_ms, const char *kind)
{
    struct rows *states = &c->tables.states;
    struct store_key all = {.kind = troupe_bytes_of(kind)};
    for (size_t i = 0; i < states->slots_n;) {
        const struct stored_row *row = states->slots[i].row;
        struct store_key key = row == NULL ? (struct store_key){0} : stored_row_key(row);
        if (row != NULL && troupe_bytes_equal(key.kind, all.kind))
            rows_remove(states, &key); /* another row may move into its slot */
        else
            i++;
    }
    if (tables_map_of(&c->tables, all.kind) != NULL)
        tables_note(&c->tables, now_ms, &all, 0);
}

/* ---- requests ---- */

bool tables_refuse(const struct tables *t, struct troupe_bytes id)
{
    size_t len = strlen(t->refused);
    return t->has_refused && id.len >= len && (len == 0 || memcmp(id.data, t->refused, len) == 0);
}

static int fail_query(struct store_request *r)
{
    r->refused = true;
    return store__fail(r, TROUPE_EUNAVAILABLE, TABLES_REFUSAL);
}

int tables_in(const struct tables *t, const struct store_key *key, struct store_request *r,
              struct troupe_bytes *json)
{
    struct store_key name = {.kind = key->kind, .id = key->id};
    const struct stored_row *row = rows_find(&t->states, &name);
    *json = row == NULL ? troupe_bytes(NULL, 0) : stored_row_state(row);
    return tables_refuse(t, row == NULL ? troupe_bytes(NULL, 0) : key->id) ? fail_query(r) : 0;
}

int tables_read(const struct cluster *c, struct store_request *r)
{
    struct store_tables_read *read = &r->u.tables_read;
    const struct tables_map *map = tables_map_of(&c->tables, read->kind);
    read->revision = map == NULL ? 0 : map->revision;
    read->reads = map != NULL && map->reads;
    read->writes = map != NULL && map->writes;
    read->takes = map != NULL && map->takes;
    read->states = arena_calloc(r->arena, read->keys_n + 1, sizeof *read->states);
    if (read->states == NULL)
        return store__fail_memory(r);
    if (read->reads && tables_refuse(&c->tables, troupe_bytes(NULL, 0)))
        return fail_query(r);
    for (size_t i = 0; i < read->keys_n; i++) {
        struct troupe_bytes json = {0};
        read->states[i].kept_by_tables = tables_keep(c, &read->keys[i]);
        if (read->states[i].kept_by_tables && tables_in(&c->tables, &read->keys[i], r, &json) != 0)
            return r->error;
        if (json.data == NULL)
            continue;
        read->states[i].json = arena_copy(r->arena, json);
        if (read->states[i].json.data == NULL)
            return store__fail_memory(r);
    }
    return 0;
}

int tables_changes(const struct tables *t, uint64_t now_ms, struct store_request *r)
{
    struct store_changes *changes = &r->u.changes;
    size_t at = 0;
    while (at < t->notes_n && t->notes[at].number <= changes->after)
        at++;
    changes->more = t->notes_n - at > changes->rows_max;
    changes->notes_n = changes->more ? changes->rows_max : t->notes_n - at;
    changes->notes = arena_calloc(r->arena, changes->notes_n + 1, sizeof *changes->notes);
    if (changes->notes == NULL)
        return store__fail_memory(r);
    for (size_t i = 0; i < changes->notes_n; i++) {
        const struct tables_note *n = &t->notes[at + i];
        changes->notes[i] =
            (struct store_note){.number = n->number,
                                .kind = arena_copy(r->arena, troupe_bytes_of(t->maps[n->map].kind)),
                                .id = arena_copy(r->arena, troupe_bytes(n->id, n->id_len)),
                                .age_ms = now_ms > n->at_ms ? now_ms - n->at_ms : 0};
        if (changes->notes[i].kind.data == NULL || changes->notes[i].id.data == NULL)
            return store__fail_memory(r);
    }
    return 0;
}

static int by_number(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

int tables_drop_changes(struct tables *t, struct store_request *r)
{
    size_t n = r->u.changes_drop.numbers_n, kept = 0;
    uint64_t *numbers = arena_calloc(r->arena, n + 1, sizeof *numbers);
    if (numbers == NULL)
        return store__fail_memory(r);
    for (size_t i = 0; i < n; i++)
        numbers[i] = r->u.changes_drop.numbers[i];
    qsort(numbers, n, sizeof *numbers, by_number);
    for (size_t i = 0; i < t->notes_n; i++) {
        if (bsearch(&t->notes[i].number, numbers, n, sizeof *numbers, by_number) == NULL)
            t->notes[kept++] = t->notes[i];
    }
    t->notes_n = kept;
    return 0;
}
