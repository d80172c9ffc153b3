/* See tables.h: KEEPER. All moves are judged before the first is made, so that a request which
 * fails has changed nothing. */
#include "storage/memory/database.h"
#include "storage/request.h"

static struct store_key name_of(const struct store_row *row)
{
    return (struct store_key){.kind = row->key.kind, .id = row->key.id};
}

static bool has_null(struct troupe_bytes json)
{
    return json.len > 0 && memmem(json.data, json.len, ":null", 5) != NULL;
}

/* Applies `verify` to a move that would succeed. The one change that `out` can make to these rows
 * is to replace a null with the kind's default. */
static enum store_keeper_end verify(const struct cluster *c, struct store_request *r, size_t i)
{
    struct store_keeper_move *move = &r->u.keeper.moves[i];
    struct troupe_bytes json;
    if (tables_in(&c->tables, &r->u.keeper.rows[i].key, r, &json) != 0)
        return STORE_KEEPER_BUSY;
    if (r->u.keeper.to_troupe ? !has_null(json) || has_null(move->state)
                              : troupe_bytes_equal(json, move->was))
        return STORE_KEEPER_MOVED;
    move->found = r->u.keeper.to_troupe
                      ? troupe_bytes_of("writing its state back would change a null")
                      : arena_copy(r->arena, json);
    return move->found.data == NULL ? STORE_KEEPER_BUSY : STORE_KEEPER_DIFFERS;
}

static enum store_keeper_end judge_take(const struct cluster *c, struct store_request *r, size_t i)
{
    const struct store_key *key = &r->u.keeper.rows[i].key;
    struct troupe_bytes json;
    if (!tables_keep(c, key) || tables_in(&c->tables, key, r, &json) != 0)
        return STORE_KEEPER_CHANGED;
    return troupe_bytes_equal(json, r->u.keeper.moves[i].was) ? STORE_KEEPER_MOVED
                                                              : STORE_KEEPER_CHANGED;
}

static enum store_keeper_end judge_give_back(const struct cluster *c, const struct tables_map *map,
                                             const struct store_row *row,
                                             const struct store_keeper_move *move)
{
    const struct stored_row *stored = rows_find(&c->rows, &row->key);
    if ((stored == NULL ? 0 : stored->version) != move->saved_version)
        return STORE_KEEPER_CHANGED;
    bool lacking = !map->writes || rows_find(&c->tables.behind, &row->key) != NULL;
    return lacking && !move->discard ? STORE_KEEPER_BEHIND : STORE_KEEPER_MOVED;
}

/* Returns how move i is to end. A failure of `in` sets the request's error. */
static enum store_keeper_end judge(struct cluster *c, struct store_request *r, size_t i)
{
    const struct store_keeper *k = &r->u.keeper;
    const struct store_row *row = &k->rows[i];
    const struct stored_row *stored = rows_find(&c->rows, &row->key);
    const struct tables_map *map = tables_map_of(&c->tables, row->key.kind);
    struct store_key name = name_of(row);
    if (!cluster_may_write(c, cluster_find_node(c, k->name), k->generation, row))
        return STORE_KEEPER_FENCED;
    if (stored_row_is_same(stored, row)) {
        bool by_troupe = !stored->deleted || rows_find(&c->tables.keepers, &name) != NULL;
        return by_troupe == k->to_troupe ? STORE_KEEPER_MOVED : STORE_KEEPER_CHANGED;
    }
    if (map == NULL || !map->reads || map->revision != k->revision ||
        stored_row_is_newer(stored, row))
        return STORE_KEEPER_CHANGED;
    if (cluster_is_locked(c, &row->key) || rows_find(&c->tables.held, &name) != NULL)
        return STORE_KEEPER_BUSY;
    enum store_keeper_end end =
        k->to_troupe ? judge_take(c, r, i) : judge_give_back(c, map, row, &k->moves[i]);
    return end == STORE_KEEPER_MOVED && k->moves[i].verify && map->writes ? verify(c, r, i) : end;
}

static void move(struct cluster *c, uint64_t now_ms, const struct store_row *row, bool to_troupe)
{
    const struct stored_row *stored = rows_find(&c->rows, &row->key);
    struct store_row name = {.key = name_of(row)}, written = *row;
    if (stored_row_is_same(stored, row))
        return;
    if (!row->wake.changed)
        written.wake = stored == NULL ? (struct store_wake){0} : stored->wake;
    tables_put(&c->rows, &written, now_ms);
    if (row->index_changed)
        stored_indexes_put(&c->indexes, &written);
    if (!to_troupe) {
        tables_remove(&c->tables.keepers, &name.key);
        tables_remove(&c->tables.behind, &row->key);
        return;
    }
    tables_put(&c->tables.keepers, &name, now_ms);
    if (row->tables != STORE_TABLES_NOTHING)
        tables_note_behind(&c->tables, now_ms, &row->key);
}

int tables_move(struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    const struct store_keeper *k = &r->u.keeper;
    for (size_t i = 0; r->error == 0 && i < k->rows_n; i++)
        k->moves[i].end = (uint8_t)judge(c, r, i);
    for (size_t i = 0; r->error == 0 && i < k->rows_n; i++) {
        if (k->moves[i].end == STORE_KEEPER_MOVED)
            move(c, now_ms, &k->rows[i], k->to_troupe);
    }
    return r->error;
}
