/* From the application's tables: which map a kind has, states made of rows, and the notes of the
 * triggers. */
#include <stdlib.h>
#include <string.h>

#include "storage/request.h"
#include "storage/sqlite/sqlite.h"

/* ---- maps ---- */

static void free_used(struct sqlite_used *used)
{
    sqlite_map_close(&used->map);
    free(used->kind);
    free(used->in_sql);
    free(used->out_sql);
    free(used);
}

void sqlite__tables_close(struct sqlite_connection *c)
{
    while (c->tables.used != NULL) {
        struct sqlite_used *used = c->tables.used;
        c->tables.used = used->next;
        free_used(used);
    }
}

static bool copy_column(sqlite3_stmt *s, int at, char **copy)
{
    const char *text = (const char *)sqlite3_column_text(s, at);
    *copy = text == NULL ? NULL : strdup(text);
    return text == NULL || *copy != NULL;
}

/* Returns the map at which SQL_FIND_MAP stands, or NULL: out of memory. */
static struct sqlite_used *remember(struct sqlite_connection *c, sqlite3_stmt *s,
                                    struct troupe_bytes kind)
{
    struct sqlite_used **at = &c->tables.used;
    while (*at != NULL && !troupe_bytes_equal(troupe_bytes_of((*at)->kind), kind))
        at = &(*at)->next;
    struct sqlite_used *was = *at;
    if (was != NULL && was->id == sqlite3_column_int64(s, 0))
        return was;
    struct sqlite_used *used = malloc(sizeof *used);
    if (used == NULL)
        return NULL;
    *used = (struct sqlite_used){.next = was == NULL ? NULL : was->next,
                                 .kind = strndup((const char *)kind.data, kind.len),
                                 .id = sqlite3_column_int64(s, 0),
                                 .revision = (uint32_t)sqlite3_column_int64(s, 1),
                                 .takes = sqlite3_column_int(s, 4) != 0,
                                 .map = {.db = c->db, .guard = &c->tables.guard}};
    if (used->kind == NULL || !copy_column(s, 2, &used->in_sql) ||
        !copy_column(s, 3, &used->out_sql)) {
        free_used(used);
        return NULL;
    }
    if (was != NULL)
        free_used(was);
    *at = used;
    return used;
}

int sqlite__find_map(struct sqlite_connection *c, struct store_request *r, struct troupe_bytes kind,
                     struct sqlite_used **used)
{
    *used = NULL;
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_FIND_MAP, SQLITE_VALUES(VALUE(kind)));
    if (s == NULL)
        return r->error;
    bool found = sqlite3_step(s) == SQLITE_ROW;
    if (found)
        *used = remember(c, s, kind);
    if (*used != NULL) /* changes while a map is in use */
        (*used)->noted = sqlite3_column_int(s, 5) != 0;
    if (sqlite3_reset(s) != SQLITE_OK)
        return sqlite__fail(c, r);
    return found && *used == NULL ? store__fail_memory(r) : 0;
}

static bool read_map(struct arena *a, sqlite3_stmt *s, struct store_maps *all)
{
    if (all->maps_n == 0)
        all->maps = arena_calloc(a, (size_t)sqlite3_column_int64(s, 3), sizeof *all->maps);
    if (all->maps == NULL)
        return false;
    struct store_map *map = &all->maps[all->maps_n++];
    *map = (struct store_map){.kind = arena_copy(a, sqlite__column_bytes(s, 0)),
                              .revision = (uint32_t)sqlite3_column_int64(s, 1),
                              .source = arena_copy(a, sqlite__column_bytes(s, 2))};
    return map->kind.data != NULL && map->source.data != NULL;
}

int sqlite__maps(struct sqlite_connection *c, struct store_request *r)
{
    r->u.maps = (struct store_maps){.is_sqlite = true};
    sqlite3_stmt *s =
        sqlite__find_cluster(c, r) == 0 ? sqlite__bind(c, r, SQL_MAPS, NULL, 0) : NULL;
    if (s == NULL)
        return r->error;
    bool fits = true;
    while (fits && sqlite3_step(s) == SQLITE_ROW)
        fits = read_map(r->arena, s, &r->u.maps);
    if (sqlite3_reset(s) != SQLITE_OK)
        return sqlite__fail(c, r);
    return fits ? 0 : store__fail_memory(r);
}

/* ---- TABLES_READ ---- */

int sqlite__read_rows(struct sqlite_connection *c, struct store_request *r,
                      struct sqlite_used *used, struct troupe_bytes id, uint64_t until_ns,
                      struct arena *arena, struct troupe_bytes *json)
{
    struct sqlite_refusal refusal;
    enum sqlite_outcome outcome = used->map.in != NULL
                                      ? SQLITE_MAP_DONE
                                      : sqlite_map_prepare_in(&used->map, used->in_sql, &refusal);
    if (outcome == SQLITE_MAP_DONE)
        outcome = sqlite_map_read(&used->map, id, until_ns, arena, json, &refusal);
    if (outcome == SQLITE_MAP_FAILED)
        return sqlite__fail(c, r);
    if (outcome == SQLITE_MAP_DONE)
        return json->data == NULL ? store__fail_memory(r) : 0;
    r->refused = !refusal.overdue;
    return store__fail(r, TROUPE_EUNAVAILABLE, "the map of %s cannot read the rows: %s", used->kind,
                       refusal.why);
}

static int read_states(struct sqlite_connection *c, struct store_request *r,
                       struct sqlite_used *used)
{
    struct store_tables_read *read = &r->u.tables_read;
    uint64_t until_ns = uv_hrtime() + c->config->timeout_ms * UINT64_C(1000000);
    struct troupe_bytes none = troupe_bytes_of("");
    /* Without keys, the request asks whether the query works at all. */
    int rc = read->keys_n == 0 ? sqlite__read_rows(c, r, used, none, until_ns, r->arena, &none) : 0;
    for (size_t i = 0; rc == 0 && i < read->keys_n; i++) {
        bool ours;
        rc = sqlite__run(c, r, SQL_TROUPE_KEEPS, SQLITE_VALUES(KEY(&read->keys[i])), &ours);
        if (rc != 0 || ours)
            continue;
        read->states[i].kept_by_tables = true;
        rc = sqlite__read_rows(c, r, used, read->keys[i].id, until_ns, r->arena,
                               &read->states[i].json);
    }
    return rc;
}

int sqlite__tables_read(struct sqlite_connection *c, struct store_request *r)
{
    struct store_tables_read *read = &r->u.tables_read;
    struct sqlite_used *used = NULL;
    read->revision = 0;
    read->reads = read->writes = read->takes = false;
    read->states = arena_calloc(r->arena, read->keys_n, sizeof *read->states);
    if (read->states == NULL)
        return store__fail_memory(r);
    int rc = sqlite__find_cluster(c, r);
    if (rc == 0)
        rc = sqlite__find_map(c, r, read->kind, &used);
    if (used == NULL)
        return rc;
    read->revision = used->revision;
    read->reads = used->in_sql != NULL;
    read->writes = used->out_sql != NULL;
    read->takes = used->takes;
    return read->reads ? read_states(c, r, used) : 0;
}

/* ---- CHANGES ---- */

/* Warns of triggers that are gone, once for each change of the schema. Django, Rails and others
 * alter a table by making it anew, and the triggers go with the old one. */
static int miss_triggers(struct sqlite_connection *c, struct store_request *r)
{
    sqlite3_stmt *s = sqlite__use(c, SQL_SCHEMA_VERSION);
    if (s == NULL)
        return sqlite__fail(c, r);
    int64_t version = sqlite3_step(s) == SQLITE_ROW ? sqlite3_column_int64(s, 0) : 0;
    if (sqlite3_reset(s) != SQLITE_OK)
        return sqlite__fail(c, r);
    if (version == c->tables.schema_seen)
        return 0;
    s = sqlite__bind(c, r, SQL_LOST_TRIGGERS, NULL, 0);
    if (s == NULL)
        return r->error;
    while (sqlite3_step(s) == SQLITE_ROW)
        sqlite__log(c->config, STORE_LOG_ERROR,
                    "the table %s has lost the triggers of the map of %s, so its changes are "
                    "neither tracked nor rejected; run troupe map use again",
                    sqlite3_column_text(s, 1), sqlite3_column_text(s, 0));
    c->tables.schema_seen = version;
    return sqlite3_reset(s) == SQLITE_OK ? 0 : sqlite__fail(c, r);
}

static bool read_note(struct arena *a, sqlite3_stmt *s, uint64_t now_ms, struct store_note *note)
{
    uint64_t at_ms = (uint64_t)sqlite3_column_int64(s, 3);
    *note = (struct store_note){.number = (uint64_t)sqlite3_column_int64(s, 0),
                                .kind = arena_copy(a, sqlite__column_bytes(s, 1)),
                                .id = arena_copy(a, sqlite__column_bytes(s, 2)),
                                .age_ms = now_ms > at_ms ? now_ms - at_ms : 0};
    return note->kind.data != NULL && note->id.data != NULL;
}

int sqlite__changes(struct sqlite_connection *c, struct store_request *r)
{
    struct store_changes *changes = &r->u.changes;
    changes->notes_n = 0;
    changes->more = false;
    changes->notes = arena_alloc(r->arena, changes->rows_max * sizeof *changes->notes);
    if (changes->notes == NULL)
        return store__fail_memory(r);
    int rc = sqlite__find_cluster(c, r);
    if (rc == 0)
        rc = miss_triggers(c, r);
    sqlite3_stmt *s =
        rc == 0 ? sqlite__bind(c, r, SQL_CHANGES, SQLITE_VALUES(VALUE(changes->after))) : NULL;
    if (s == NULL)
        return r->error;
    uint64_t now_ms = sqlite__now_ms();
    bool fits = true;
    while (fits && !changes->more && sqlite3_step(s) == SQLITE_ROW) {
        changes->more = changes->notes_n == changes->rows_max;
        if (!changes->more)
            fits = read_note(r->arena, s, now_ms, &changes->notes[changes->notes_n++]);
    }
    if (sqlite3_reset(s) != SQLITE_OK)
        return sqlite__fail(c, r);
    return fits ? 0 : store__fail_memory(r);
}

int sqlite__changes_drop(struct sqlite_connection *c, struct store_request *r)
{
    const struct store_changes_drop *drop = &r->u.changes_drop;
    int rc = sqlite__find_cluster(c, r);
    for (size_t i = 0; rc == 0 && i < drop->numbers_n; i++)
        rc = sqlite__run(c, r, SQL_DROP_CHANGE, SQLITE_VALUES(VALUE(drop->numbers[i])), NULL);
    return rc;
}
