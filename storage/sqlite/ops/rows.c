/* Load and save: the entity table. */
#include <stdio.h>

#include "common/base/section.h"
#include "storage/conflicts.h"
#include "storage/request.h"
#include "storage/sqlite/ops/indexes.h"
#include "storage/sqlite/sqlite.h"

static int fail_entity(struct sqlite_connection *c, struct store_request *r,
                       const struct store_key *key)
{
    char name[128];
    snprintf(name, sizeof name, "%.*s/%.*s", (int)key->kind.len, (const char *)key->kind.data,
             (int)key->id.len, (const char *)key->id.data);
    r->refused = true;
    return sqlite__fail_row(c, r, "entity", name);
}

/* ---- load ---- */

int sqlite__read_entity(struct sqlite_connection *c, struct store_request *r, sqlite3_stmt *s,
                        const struct store_key *key, struct store_row *row)
{
    struct troupe_bytes state = sqlite__column_bytes(s, 3), dedup = sqlite__column_bytes(s, 4);
    struct troupe_bytes plans = sqlite__column_bytes(s, 5);
    if (!sqlite__column_u63(s, 0, &row->epoch) || !sqlite__column_u63(s, 1, &row->version))
        return fail_entity(c, r, key);
    row->deleted = sqlite3_column_int(s, 2) != 0;
    row->state = arena_copy(r->arena, state);
    row->envelope = arena_copy(r->arena, dedup);
    row->plans = arena_copy(r->arena, plans);
    if (row->state.data == NULL || row->envelope.data == NULL || row->plans.data == NULL)
        return store__fail_memory(r);
    return 0;
}

static int load_all(struct sqlite_connection *c, struct store_request *r, sqlite3_stmt *s)
{
    struct store_load *load = &r->u.load;
    for (size_t i = 0; i < load->keys_n; i++) {
        const struct store_key *key = &load->keys[i];
        int rc = 0;
        sqlite3_bind_int64(s, 2, key->partition_id);
        sqlite__bind_text(s, 3, key->kind);
        sqlite__bind_text(s, 4, key->id);
        int step = sqlite3_step(s);
        if (step == SQLITE_ROW)
            rc = sqlite__read_entity(c, r, s, key, &load->rows[i]);
        else if (step != SQLITE_DONE)
            rc = sqlite__fail(c, r);
        load->found[i] = step == SQLITE_ROW;
        sqlite3_reset(s);
        if (rc != 0)
            return rc;
    }
    return 0;
}

int sqlite__load(struct sqlite_connection *c, struct store_request *r)
{
    struct store_load *load = &r->u.load;
    load->rows = arena_calloc(r->arena, load->keys_n, sizeof *load->rows);
    load->found = arena_calloc(r->arena, load->keys_n, sizeof *load->found);
    load->blames = NULL;
    load->marks = NULL;
    if (load->rows == NULL || load->found == NULL)
        return store__fail_memory(r);
    int rc = sqlite__find_cluster(c, r);
    if (rc != 0 || c->cluster == 0)
        return rc;
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_LOAD_ENTITY, NULL, 0);
    if (s == NULL)
        return r->error;
    rc = load_all(c, r, s);
    if (rc == 0)
        rc = sqlite__load_marks(c, r);
    if (rc == 0)
        rc = sqlite__report_behind(c, r);
    return rc == 0 ? sqlite__load_blames(c, r) : rc;
}

int sqlite__find_version(struct sqlite_connection *c, struct store_request *r,
                         const struct store_key *key, struct sqlite_version *saved)
{
    *saved = (struct sqlite_version){0};
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_ENTITY_VERSION, SQLITE_VALUES(KEY(key)));
    if (s == NULL)
        return r->error;
    if (sqlite3_step(s) == SQLITE_ROW)
        *saved = (struct sqlite_version){.found = true,
                                         .epoch = (uint64_t)sqlite3_column_int64(s, 0),
                                         .version = (uint64_t)sqlite3_column_int64(s, 1)};
    return sqlite3_reset(s) == SQLITE_OK ? 0 : sqlite__fail(c, r);
}

/* ---- save ---- */

/* Whether the partition of this row is still ours at its epoch. */
static int check_fence(struct sqlite_connection *c, struct store_request *r, sqlite3_stmt *fence,
                       const struct store_row *row, bool *open)
{
    sqlite3_bind_int64(fence, 2, row->key.partition_id);
    sqlite__bind_u64(fence, 5, row->epoch);
    *open = sqlite3_step(fence) == SQLITE_ROW;
    return sqlite3_reset(fence) == SQLITE_OK ? 0 : sqlite__fail(c, r);
}

/* The statements of a save, with the values that all rows share. */
struct saving {
    sqlite3_stmt *fence, *put, *update;
};

/* Returns SQL_SAVE_ENTITY or SQL_UPDATE_ENTITY with what all rows share, or NULL. */
static sqlite3_stmt *begin_saving(struct sqlite_connection *c, enum sqlite_statement which)
{
    sqlite3_stmt *save = sqlite__use(c, which);
    if (save != NULL) {
        sqlite3_bind_int64(save, 1, c->cluster);
        sqlite__bind_u64(save, 10, sqlite__now_ms());
    }
    return save;
}

/* Writes a row, and counts it in *applied unless the statement leaves it out. */
static int save_row(struct sqlite_connection *c, struct store_request *r, sqlite3_stmt *save,
                    const struct store_row *row, size_t *applied)
{
    sqlite3_bind_int64(save, 2, row->key.partition_id);
    sqlite__bind_text(save, 3, row->key.kind);
    sqlite__bind_text(save, 4, row->key.id);
    sqlite__bind_u64(save, 5, row->epoch);
    sqlite__bind_u64(save, 6, row->version);
    sqlite3_bind_int(save, 7, row->deleted);
    sqlite__bind_blob(save, 8, row->state);
    sqlite__bind_blob(save, 9, row->envelope);
    sqlite__bind_blob(save, 11, row->plans);
    sqlite3_step(save);
    if (sqlite3_reset(save) != SQLITE_OK)
        return sqlite__fail(c, r);
    if (sqlite3_changes(c->db) != 1)
        return 0;
    ++*applied;
    if (row->index_changed && sqlite__save_index_set(c, r, &row->key, store__index_set(row)) != 0)
        return r->error;
    return row->wake.changed ? sqlite__save_wake(c, r, row) : 0;
}

int sqlite__save_row(struct sqlite_connection *c, struct store_request *r,
                     const struct store_row *row)
{
    size_t applied = 0;
    sqlite3_stmt *save = begin_saving(c, SQL_SAVE_ENTITY);
    return save == NULL ? sqlite__fail(c, r) : save_row(c, r, save, row, &applied);
}

/* Writes a row of a save with its collections, unless it is outdated or has a gap. */
static int save_entity(struct sqlite_connection *c, struct store_request *r, const struct saving *s,
                       struct store_row *row)
{
    struct store_save *save = &r->u.save;
    struct sqlite_version saved;
    bool has_section = envelope_has_section(row->envelope);
    if (!has_section && row->base.version == 0)
        return save_row(c, r, s->put, row, &save->applied);
    if (!has_section) { /* the usual case needs no lookup */
        size_t applied = save->applied;
        sqlite__bind_u64(s->update, 12, row->base.version);
        int rc = save_row(c, r, s->update, row, &save->applied);
        if (rc != 0 || save->applied > applied)
            return rc;
    }
    int rc = sqlite__find_version(c, r, &row->key, &saved);
    if (rc != 0 ||
        (saved.epoch != row->epoch ? saved.epoch > row->epoch : saved.version > row->version))
        return rc;
    row->gap = store_lacks_base(row->base, saved.found, saved.version);
    if (has_section && !row->gap)
        rc = sqlite__save_collections(c, r, row, save->rescue);
    save->gaps_n += row->gap;
    if (rc != 0 || row->gap)
        return rc;
    struct store_row stored = *row;
    if (has_section && !save->rescue &&
        (stored.envelope = section_strip(row->envelope, r->arena)).data == NULL)
        return store__fail_memory(r);
    return save_row(c, r, s->put, &stored, &save->applied);
}

/* Writes a row of a rescue, unless it would undo a purge or a give-back. */
static int rescue_row(struct sqlite_connection *c, struct store_request *r, const struct saving *s,
                      struct store_row *row)
{
    struct sqlite_used *used = NULL;
    struct sqlite_version saved = {0};
    bool marked = false, ours = true;
    size_t applied = r->u.save.applied;
    int rc = sqlite__is_marked(c, r, r->u.save.mark_secret, row, &marked);
    if (rc == 0)
        rc = sqlite__find_map(c, r, row->key.kind, &used);
    bool reads = used != NULL && used->in_sql != NULL,
         writes = used != NULL && used->out_sql != NULL;
    if (rc == 0 && reads)
        rc = sqlite__run(c, r, SQL_TROUPE_KEEPS, SQLITE_VALUES(KEY(&row->key)), &ours);
    if (rc == 0 && used != NULL)
        rc = sqlite__find_version(c, r, &row->key, &saved);
    if (rc != 0 || marked || (!ours && store_rescue_is_late(row, saved.version)))
        return rc;
    rc = save_entity(c, r, s, row);
    if (rc == 0 && reads && r->u.save.applied > applied)
        rc = sqlite__check_keeper(c, r, used, row, &ours);
    bool same = saved.found && saved.epoch == row->epoch && saved.version == row->version;
    if (rc != 0 || !writes || same || r->u.save.applied == applied)
        return rc;
    return sqlite__run(c, r, SQL_NOTE_DUE, SQLITE_VALUES(KEY(&row->key), VALUE(sqlite__now_ms())),
                       NULL);
}

/* The rows are sorted by partition, so each partition's fence is looked at once. The write lock
 * keeps claims out until the commit. */
static int save_all(struct sqlite_connection *c, struct store_request *r, const struct saving *s)
{
    struct store_save *save = &r->u.save;
    bool open = false;
    size_t tried = 0;
    for (size_t i = 0; i < save->rows_n; i++) {
        struct store_row *row = &save->rows[i];
        int rc = 0;
        row->gap = false; /* the transaction may be a repeat */
        if (i == 0 || row->key.partition_id != save->rows[i - 1].key.partition_id) {
            rc = check_fence(c, r, s->fence, row, &open);
            if (rc == 0 && !open)
                save->fenced[save->fenced_n++] = row->key.partition_id;
        }
        if (rc == 0 && open && (row->tables != STORE_TABLES_NOTHING || save->rescue))
            rc = sqlite__copy_migrated(c, r, &row->key);
        if (rc == 0 && open)
            rc = save->rescue ? rescue_row(c, r, s, row) : save_entity(c, r, s, row);
        if (rc != 0)
            return rc;
        tried += open;
    }
    save->skipped = tried - save->applied - save->gaps_n;
    return 0;
}

int sqlite__save(struct sqlite_connection *c, struct store_request *r)
{
    struct store_save *save = &r->u.save;
    save->applied = save->skipped = save->fenced_n = save->gaps_n = 0;
    save->fenced = arena_alloc(r->arena, save->rows_n * sizeof *save->fenced);
    if (save->fenced == NULL)
        return store__fail_memory(r);
    int rc = sqlite__find_cluster(c, r);
    if (rc != 0)
        return rc;
    struct saving s = {.fence = sqlite__use(c, SQL_FENCE),
                       .put = begin_saving(c, SQL_SAVE_ENTITY),
                       .update = begin_saving(c, SQL_UPDATE_ENTITY)};
    if (s.fence == NULL || s.put == NULL || s.update == NULL)
        return sqlite__fail(c, r);
    sqlite3_bind_int64(s.fence, 1, c->cluster);
    sqlite__bind_string(s.fence, 3, save->name);
    sqlite__bind_u64(s.fence, 4, save->generation);
    rc = save_all(c, r, &s);
    return rc == 0 ? sqlite__write_rows(c, r, save->rows, save->rows_n, NULL) : rc;
}
