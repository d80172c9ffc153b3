/* See map.h. */
#include "storage/sqlite/ops/map.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "storage/sqlite/connection.h"
#include "storage/sqlite/guest.h"

enum {
    STEPS_PER_LOOK = 1000,
    LOOKS_MIN = 50, /* a short statement is not ended because its thread had to wait */
};

/* ---- the guard ---- */

/* Returns whether the table is one that the triggers of maps use, and such a trigger asks. */
static bool is_for_trigger(const char *table, const char *trigger)
{
    return trigger != NULL && strncmp(trigger, "troupe_", 7) == 0 &&
           strncmp(table, "troupe_", 7) == 0;
}

static int authorize(void *data, int action, const char *table, const char *column,
                     const char *database, const char *trigger)
{
    struct sqlite_guard *g = data;
    bool changes = action == SQLITE_INSERT || action == SQLITE_UPDATE || action == SQLITE_DELETE;
    (void)column;
    (void)database;
    if (!g->on)
        return SQLITE_OK;
    if (action == SQLITE_TRANSACTION || action == SQLITE_SAVEPOINT || action == SQLITE_ATTACH)
        return SQLITE_DENY;
    if (!changes && action != SQLITE_READ)
        return SQLITE_OK;
    if (strcmp(table, "troupe_entry_key") == 0) /* drafts use it: see entry_keys.h */
        return SQLITE_OK;
    if (!is_for_trigger(table, trigger) && sqlite__is_own_name(table)) {
        snprintf(g->denied, sizeof g->denied, "%s", table);
        return SQLITE_DENY;
    }
    /* A virtual table such as json_each asks for sqlite_master when it is first used. */
    if (changes && g->table[0] == '\0' && strncmp(table, "sqlite_", 7) != 0)
        snprintf(g->table, sizeof g->table, "%s", table);
    return SQLITE_OK;
}

static int is_overdue(void *data)
{
    struct sqlite_guard *g = data;
    return g->on && ++g->looks >= LOOKS_MIN && uv_hrtime() >= g->until_ns;
}

void sqlite_guard_init(struct sqlite_guard *guard, sqlite3 *db)
{
    *guard = (struct sqlite_guard){0};
    sqlite3_set_authorizer(db, authorize, guard);
    sqlite3_progress_handler(db, STEPS_PER_LOOK, is_overdue, guard);
}

void sqlite_guard_close(sqlite3 *db)
{
    sqlite3_set_authorizer(db, NULL, NULL);
    sqlite3_progress_handler(db, 0, NULL, NULL);
}

static void guard_begin(struct sqlite_guard *g, uint64_t until_ns)
{
    g->on = true;
    g->until_ns = until_ns;
    g->looks = 0;
    g->table[0] = g->denied[0] = '\0';
}

/* ---- refusals ---- */

static enum sqlite_outcome refuse(struct sqlite_refusal *refusal, const char *table,
                                  const char *why)
{
    snprintf(refusal->table, sizeof refusal->table, "%s", table);
    snprintf(refusal->why, sizeof refusal->why, "%s", why);
    refusal->constraint = refusal->foreign_key = refusal->duplicate = refusal->overdue = false;
    return SQLITE_MAP_REFUSED;
}

/* Tells whose fault the connection's last error is. */
static enum sqlite_outcome judge(const struct sqlite_map *map, const char *table,
                                 struct sqlite_refusal *refusal)
{
    int code = sqlite3_extended_errcode(map->db);
    refuse(refusal, table, sqlite3_errmsg(map->db));
    refusal->constraint = (code & 0xFF) == SQLITE_CONSTRAINT;
    refusal->foreign_key = code == SQLITE_CONSTRAINT_FOREIGNKEY;
    refusal->duplicate = code == SQLITE_CONSTRAINT_UNIQUE || code == SQLITE_CONSTRAINT_PRIMARYKEY ||
                         code == SQLITE_CONSTRAINT_ROWID;
    if (map->guard->denied[0] != '\0')
        snprintf(refusal->why, sizeof refusal->why,
                 "%s is a table of the store, which a map may not use", map->guard->denied);
    if (code == SQLITE_CORRUPT_VTAB) /* SQLite's words blame the file, which is sound */
        return refuse(
            refusal, table,
            "a full-text index or another virtual table is out of sync with its rows: rebuild it");
    switch (code & 0xFF) {
    case SQLITE_INTERRUPT:
        refuse(refusal, table, "the statement takes too long; check for a missing index");
        refusal->overdue = true;
        return SQLITE_MAP_REFUSED;
    case SQLITE_ERROR:
    case SQLITE_CONSTRAINT:
    case SQLITE_MISMATCH:
    case SQLITE_TOOBIG:
    case SQLITE_AUTH:
    case SQLITE_SCHEMA:
        return SQLITE_MAP_REFUSED;
    default:
        return SQLITE_MAP_FAILED;
    }
}

static enum sqlite_outcome prepare(struct sqlite_map *map, const char **sql, sqlite3_stmt **s,
                                   struct sqlite_refusal *refusal)
{
    guard_begin(map->guard, UINT64_MAX);
    int rc = sqlite3_prepare_v3(map->db, *sql, -1, SQLITE_PREPARE_PERSISTENT, s, sql);
    map->guard->on = false;
    return rc == SQLITE_OK ? SQLITE_MAP_DONE : judge(map, map->guard->table, refusal);
}

/* ---- in ---- */

enum sqlite_outcome sqlite_map_prepare_in(struct sqlite_map *map, const char *sql,
                                          struct sqlite_refusal *refusal)
{
    return prepare(map, &sql, &map->in, refusal);
}

/* Binds the id as a number if that is written so, else as text. */
static void bind_id(sqlite3_stmt *s, int at, struct troupe_bytes id)
{
    char text[24], again[24];
    snprintf(text, sizeof text, "%.*s", (int)id.len, (const char *)id.data);
    int64_t number = strtoll(text, NULL, 10);
    snprintf(again, sizeof again, "%" PRId64, number);
    if (troupe_bytes_equal(id, troupe_bytes_of(again)))
        sqlite3_bind_int64(s, at, number);
    else
        sqlite__bind_text(s, at, id);
}

enum sqlite_outcome sqlite_map_read(struct sqlite_map *map, struct troupe_bytes id,
                                    uint64_t until_ns, struct arena *arena,
                                    struct troupe_bytes *json, struct sqlite_refusal *refusal)
{
    *json = troupe_bytes_of("");
    sqlite__bind_text(map->in, 1, id);
    bind_id(map->in, 2, id);
    guard_begin(map->guard, until_ns);
    int step = sqlite3_step(map->in);
    if (step == SQLITE_ROW) {
        *json = arena_copy(arena, sqlite__column_bytes(map->in, 1));
        step = sqlite3_step(map->in);
    }
    map->guard->on = false;
    if (sqlite3_reset(map->in) != SQLITE_OK)
        return judge(map, "", refusal);
    return step == SQLITE_ROW ? refuse(refusal, "", "`in` returns more than one row for the id")
                              : SQLITE_MAP_DONE;
}

/* ---- out ---- */

static void close_out(struct sqlite_map *map)
{
    for (size_t i = 0; i < map->out_n; i++)
        sqlite3_finalize(map->out[i].statement);
    free(map->out);
    map->out = NULL;
    map->out_n = 0;
}

enum sqlite_outcome sqlite_map_prepare_out(struct sqlite_map *map, const char *sql,
                                           struct sqlite_refusal *refusal)
{
    enum sqlite_outcome outcome = SQLITE_MAP_DONE;
    while (outcome == SQLITE_MAP_DONE && *sql != '\0') {
        struct sqlite_map_out *all = realloc(map->out, (map->out_n + 1) * sizeof *all);
        if (all == NULL) {
            outcome = refuse(refusal, "", "out of memory");
            break;
        }
        map->out = all;
        struct sqlite_map_out *out = &all[map->out_n];
        outcome = prepare(map, &sql, &out->statement, refusal);
        memcpy(out->table, map->guard->table, sizeof out->table);
        map->out_n += out->statement != NULL;
    }
    if (outcome != SQLITE_MAP_DONE)
        close_out(map);
    return outcome;
}

bool sqlite_has_open_keys(sqlite3 *db)
{
    int open = 0, most = 0;
    sqlite3_db_status(db, SQLITE_DBSTATUS_DEFERRED_FKS, &open, &most, 0);
    return open != 0;
}

enum sqlite_outcome sqlite_map_write(struct sqlite_map *map, struct troupe_bytes id,
                                     struct troupe_bytes json, struct sqlite_refusal *refusal)
{
    return sqlite_map_write_checked(map, id, json, refusal, NULL, NULL);
}

enum sqlite_outcome sqlite_map_write_checked(struct sqlite_map *map, struct troupe_bytes id,
                                             struct troupe_bytes json,
                                             struct sqlite_refusal *refusal, sqlite_map_after after,
                                             void *data)
{
    const char *open = NULL; /* the table since whose statement a deferred key is broken */
    uint64_t until_ns = uv_hrtime() + SQLITE_MAP_OUT_MS * UINT64_C(1000000);
    for (const struct sqlite_map_out *out = map->out; out < map->out + map->out_n; out++) {
        int64_t changes = sqlite3_total_changes64(map->db);
        sqlite__bind_text(out->statement, 1, id);
        sqlite__bind_text(out->statement, 2, json);
        guard_begin(map->guard, until_ns);
        while (sqlite3_step(out->statement) == SQLITE_ROW)
            continue;
        map->guard->on = false;
        if (sqlite3_reset(out->statement) != SQLITE_OK)
            return judge(map, out->table, refusal);
        enum sqlite_outcome outcome = after != NULL && sqlite3_total_changes64(map->db) != changes
                                          ? after(data, out->table)
                                          : SQLITE_MAP_DONE;
        if (outcome != SQLITE_MAP_DONE)
            return outcome;
        open = !sqlite_has_open_keys(map->db) ? NULL : open != NULL ? open : out->table;
    }
    if (open == NULL || map->guard->defers_keys)
        return SQLITE_MAP_DONE;
    refuse(refusal, open, "FOREIGN KEY constraint failed (a deferred one)");
    refusal->constraint = refusal->foreign_key = true;
    return SQLITE_MAP_REFUSED;
}

void sqlite_map_close(struct sqlite_map *map)
{
    sqlite3_finalize(map->in);
    map->in = NULL;
    close_out(map);
}
