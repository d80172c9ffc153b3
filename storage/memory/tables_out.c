/* See tables.h: states become rows, or are noted as behind. */
#include <stdlib.h>

#include "storage/behind.h"
#include "storage/conflicts.h"
#include "storage/memory/database.h"
#include "storage/request.h"

static void note_refused(struct tables *t, uint64_t now_ms, const struct store_key *key,
                         struct troupe_bytes why)
{
    const struct stored_row *was = rows_find(&t->behind, key);
    uint64_t refusals = was == NULL ? 0 : was->version;
    uint64_t pause_ms = (uint64_t)STORE_BEHIND_RETRY_MS_MIN << (refusals < 20 ? refusals : 20);
    if (pause_ms > STORE_BEHIND_RETRY_MS_MAX)
        pause_ms = STORE_BEHIND_RETRY_MS_MAX;
    struct store_row row = {
        .key = *key, .epoch = now_ms + pause_ms, .version = refusals + 1, .state = why};
    tables_put(&t->behind, &row, was == NULL ? now_ms : was->saved_at_ms);
}

static bool is_current(const struct cluster *c, const struct store_row *row)
{
    const struct stored_row *stored = rows_find(&c->rows, &row->key);
    if (stored == NULL)
        return row->deleted && row->version == 0 && rows_find(&c->tables.behind, &row->key) != NULL;
    return stored->epoch == row->epoch && stored->version == row->version;
}

static void write_one(struct tables *t, uint64_t now_ms, const struct store_row *row, bool reads)
{
    struct store_row name = {.key = {.kind = row->key.kind, .id = row->key.id}};
    if (row->deleted && reads && rows_find(&t->keepers, &name.key) == NULL) {
        tables_remove(&t->behind, &row->key); /* the rows are the tables' own */
        return;
    }
    if (row->tables == STORE_TABLES_BEHIND) {
        note_refused(t, now_ms, &row->key, row->json);
        return;
    }
    if (tables_refuse(t, row->key.id)) {
        note_refused(t, now_ms, &row->key, troupe_bytes_of(TABLES_REFUSAL));
        return;
    }
    tables_remove(&t->behind, &row->key);
    if (row->version == 0) /* no purged name is left */
        tables_remove(&t->keepers, &name.key);
    name.state = row->json;
    if (row->deleted)
        tables_remove(&t->states, &name.key);
    else
        tables_put(&t->states, &name, now_ms);
}

void tables_write(struct cluster *c, uint64_t now_ms, const struct store_row *rows, size_t n)
{
    for (size_t i = 0; c->tables.maps_n > 0 && i < n; i++) {
        const struct tables_map *map = tables_map_of(&c->tables, rows[i].key.kind);
        if (rows[i].tables != STORE_TABLES_NOTHING && map != NULL && map->writes &&
            is_current(c, &rows[i]) && !cluster_is_locked(c, &rows[i].key) &&
            tables_check_keeper(c, now_ms, &rows[i]))
            write_one(&c->tables, now_ms, &rows[i], map->reads);
    }
}

bool tables_would_refuse(const struct tables *t, const struct store_row *row)
{
    const struct tables_map *map = tables_map_of(t, row->key.kind);
    struct store_key name = {.kind = row->key.kind, .id = row->key.id};
    if (map == NULL || !map->writes)
        return false;
    bool ignored = row->deleted && map->reads && rows_find(&t->keepers, &name) == NULL &&
                   store_fingerprint_in(row->plans).len == 0;
    return !ignored && tables_refuse(t, row->key.id);
}

void tables_note_behind(struct tables *t, uint64_t now_ms, const struct store_key *key)
{
    const struct tables_map *map = tables_map_of(t, key->kind);
    if (map != NULL && map->writes)
        tables_put(&t->behind, &(struct store_row){.key = *key, .epoch = now_ms}, now_ms);
}

void tables_report_behind(const struct tables *t, struct store_request *r)
{
    store__behind_clear(r);
    for (size_t i = 0; t->maps_n > 0 && i < store__behind_count(r); i++) {
        const struct store_key *key = store__behind_key(r, i);
        const struct stored_row *found = key == NULL ? NULL : rows_find(&t->behind, key);
        if (found != NULL)
            store__behind_set(r, i, troupe_bytes(NULL, 0), stored_row_state(found));
    }
}

/* ---- BEHIND ---- */

static int by_due(const void *left, const void *right)
{
    const struct stored_row *a = *(const struct stored_row *const *)left;
    const struct stored_row *b = *(const struct stored_row *const *)right;
    struct store_key x = stored_row_key(a), y = stored_row_key(b);
    return a->epoch != b->epoch ? (a->epoch > b->epoch ? 1 : -1) : rows_compare_keys(&x, &y);
}

/* False: out of memory. */
static bool tell_row(const struct cluster *c, const struct stored_row *behind, struct arena *a,
                     struct store_row *out)
{
    *out = (struct store_row){.deleted = true};
    if (!stored_row_copy_key(a, behind, &out->key))
        return false;
    const struct stored_row *row = rows_find(&c->rows, &out->key);
    if (row == NULL)
        return true;
    out->epoch = row->epoch;
    out->version = row->version;
    out->deleted = row->deleted;
    out->state = arena_copy(a, stored_row_state(row));
    out->envelope = arena_copy(a, stored_row_dedup(row));
    out->plans = arena_copy(a, stored_row_plans(row));
    return out->state.data != NULL && out->envelope.data != NULL && out->plans.data != NULL;
}

/* Counts what is behind of one map's kind. False: out of memory. */
static bool count(const struct rows *behind, const struct tables_map *map, uint64_t now_ms,
                  struct arena *a, struct store_behind_kind *out)
{
    const struct stored_row *oldest = NULL;
    *out = (struct store_behind_kind){.kind = arena_printf(a, "%s", map->kind), .table = ""};
    for (size_t i = 0; i < behind->slots_n; i++) {
        const struct stored_row *row = behind->slots[i].row;
        if (row == NULL ||
            !troupe_bytes_equal(stored_row_key(row).kind, troupe_bytes_of(map->kind)))
            continue;
        out->entities_n++;
        out->refused_n += row->version > 0;
        if (row->version > 0 && (oldest == NULL || row->saved_at_ms < oldest->saved_at_ms))
            oldest = row;
    }
    out->why = "";
    if (oldest == NULL)
        return out->kind != NULL;
    out->age_ms = now_ms > oldest->saved_at_ms ? now_ms - oldest->saved_at_ms : 0;
    out->id = arena_copy(a, stored_row_key(oldest).id);
    out->why = (const char *)arena_copy(a, stored_row_state(oldest)).data;
    return out->kind != NULL && out->id.data != NULL && out->why != NULL;
}

int tables_behind(const struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    const struct tables *t = &c->tables;
    struct store_behind *b = &r->u.behind;
    const struct stored_row **due =
        arena_calloc(r->arena, t->behind.used_n + 1, sizeof(struct stored_row *));
    b->rows = arena_calloc(r->arena, b->rows_max, sizeof *b->rows);
    b->kinds = arena_calloc(r->arena, TABLES_MAPS_MAX, sizeof *b->kinds);
    b->rows_n = b->kinds_n = 0;
    bool good = due != NULL && b->rows != NULL && b->kinds != NULL;
    size_t n = 0;
    for (size_t i = 0; good && i < t->behind.slots_n; i++) {
        const struct stored_row *row = t->behind.slots[i].row;
        if (row != NULL && row->epoch <= now_ms &&
            rows_has_partition_id(b->partition_ids, b->partition_ids_n, row->partition_id) &&
            tables_map_of(t, stored_row_key(row).kind) != NULL)
            due[n++] = row;
    }
    if (good)
        qsort(due, n, sizeof(struct stored_row *), by_due);
    for (; good && b->rows_n < n && b->rows_n < b->rows_max; b->rows_n++)
        good = tell_row(c, due[b->rows_n], r->arena, &b->rows[b->rows_n]);
    for (uint32_t i = 0; good && b->counts && i < t->maps_n; i++) {
        struct store_behind_kind *kind = &b->kinds[b->kinds_n];
        good = count(&t->behind, &t->maps[i], now_ms, r->arena, kind);
        kind->conflicts_n = tables_count_conflicts(t, troupe_bytes_of(t->maps[i].kind));
        b->kinds_n += (t->maps[i].writes && kind->entities_n > 0) || kind->conflicts_n > 0;
    }
    return good ? 0 : store__fail_memory(r);
}
