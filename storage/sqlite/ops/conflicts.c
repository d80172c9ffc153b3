/* Saves of entities that troupe_keeper does not assign to Troupe: storage/conflicts.h. The
 * transaction's write lock keeps the application out between the comparison and the commit. */
#include "storage/conflicts.h"

#include "storage/request.h"
#include "storage/sqlite/ops/indexes.h"
#include "storage/sqlite/sqlite.h"

enum { READ_NS = 1000000000 /* for the rows of one entity */ };

int sqlite__try_in(struct sqlite_connection *c, struct store_request *r, struct sqlite_used *used,
                   struct troupe_bytes id, struct arena *arena, struct troupe_bytes *json,
                   struct sqlite_refusal *refusal)
{
    enum sqlite_outcome outcome = used->map.in != NULL
                                      ? SQLITE_MAP_DONE
                                      : sqlite_map_prepare_in(&used->map, used->in_sql, refusal);
    if (outcome == SQLITE_MAP_DONE)
        outcome = sqlite_map_read(&used->map, id, uv_hrtime() + READ_NS, arena, json, refusal);
    if (outcome == SQLITE_MAP_DONE)
        return json->data == NULL ? store__fail_memory(r) : 0;
    *json = troupe_bytes(NULL, 0);
    return outcome == SQLITE_MAP_FAILED ? sqlite__fail(c, r) : 0;
}

int sqlite__record_conflict(struct sqlite_connection *c, struct store_request *r,
                            const struct store_row *row, const char *cause)
{
    static const enum sqlite_statement steps[] = {SQL_CONFLICT_TOMBSTONE, SQL_DROP_WAKE,
                                                  SQL_GIVE_BACK,          SQL_DROP_BEHIND,
                                                  SQL_DROP_RESTORED,      SQL_DROP_ENTRY_KEYS};
    struct troupe_bytes json =
        row->tables == STORE_TABLES_STATE ? row->json : troupe_bytes(NULL, 0);
    uint64_t now_ms = sqlite__now_ms();
    int rc =
        sqlite__run(c, r, SQL_PUT_CONFLICT,
                    SQLITE_VALUES(KEY(&row->key), VALUE(json), VALUE(cause), VALUE(now_ms)), NULL);
    for (size_t i = 0; rc == 0 && i < sizeof steps / sizeof steps[0]; i++)
        rc = sqlite__run(c, r, steps[i], SQLITE_VALUES(KEY(&row->key)), NULL);
    if (rc == 0)
        rc = sqlite__save_index_set(c, r, &row->key, troupe_bytes_of(""));
    if (rc != 0)
        return rc;
    if (r->op == STORE_SAVE && r->u.save.applied > 0) {
        r->u.save.applied--;
        r->u.save.skipped++;
    }
    return sqlite__run(c, r, SQL_PUT_CHANGE, SQLITE_VALUES(KEY(&row->key), VALUE(now_ms)), NULL);
}

static int repeat_take(struct sqlite_connection *c, struct store_request *r,
                       struct sqlite_used *used, const struct store_row *row, bool *ours)
{
    struct sqlite_refusal refusal;
    struct troupe_bytes json = {0}, fingerprint = store_fingerprint_in(row->plans);
    struct arena arena;
    bool barred = false;
    arena_init(&arena, 0, 0);
    int rc = sqlite__run(c, r, fingerprint.len == 0 ? SQL_IS_GIVEN_BACK : SQL_HAS_CONFLICT,
                         SQLITE_VALUES(KEY(&row->key)), &barred);
    if (rc == 0 && !barred)
        rc = sqlite__try_in(c, r, used, row->key.id, &arena, &json, &refusal);
    *ours = json.data != NULL && store_was_taken_from(row, json);
    arena_close(&arena);
    if (rc == 0 && *ours && fingerprint.len > 0)
        rc = sqlite__run(c, r, SQL_HAS_TAKEN, SQLITE_VALUES(VALUE(used->id)), NULL);
    if (rc != 0)
        return rc;
    return *ours ? sqlite__run(c, r, SQL_KEEP, SQLITE_VALUES(KEY(&row->key)), NULL)
                 : sqlite__record_conflict(c, r, row, "lost take");
}

int sqlite__check_keeper(struct sqlite_connection *c, struct store_request *r,
                         struct sqlite_used *used, const struct store_row *row, bool *ours)
{
    int rc = sqlite__run(c, r, SQL_IS_TAKEN, SQLITE_VALUES(KEY(&row->key)), ours);
    if (rc == 0 && !*ours && (!row->deleted || store_fingerprint_in(row->plans).len > 0))
        rc = repeat_take(c, r, used, row, ours);
    if (rc == 0 && store_has_only_fingerprint(row))
        rc = sqlite__run(c, r, SQL_DROP_PLANS, SQLITE_VALUES(KEY(&row->key)), NULL);
    return rc;
}
