/* How runs have died, and what is held against entities: the tables node_death and blame. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/request.h"
#include "storage/sqlite/sqlite.h"

static void bind_key(sqlite3_stmt *s, const struct store_key *key)
{
    sqlite3_bind_int64(s, 2, key->partition_id);
    sqlite__bind_text(s, 3, key->kind);
    sqlite__bind_text(s, 4, key->id);
}

/* ---- writing ---- */

static int strike(struct sqlite_connection *c, struct store_request *r, const char *node,
                  const struct store_death *death)
{
    const struct store_key *key = &death->blamed;
    int rc = sqlite__run(c, r, SQL_FORGET_BLAMES,
                         SQLITE_VALUES(VALUE(sqlite__now_ms() - STORE_STRIKES_MS)), NULL);
    return rc != 0 ? rc
                   : sqlite__run(c, r, SQL_STRIKE,
                                 SQLITE_VALUES(KEY(key), VALUE(node), VALUE(death->generation),
                                               VALUE(death->why), VALUE(death->version),
                                               VALUE(sqlite__now_ms())),
                                 NULL);
}

int sqlite__note_death(struct sqlite_connection *c, struct store_request *r, const char *node,
                       const struct store_death *death)
{
    int rc = death->blamed.kind.len > 0 ? strike(c, r, node, death) : 0;
    return rc != 0 ? rc
                   : sqlite__run(c, r, SQL_NOTE_DEATH,
                                 SQLITE_VALUES(VALUE(node), VALUE(death->generation),
                                               VALUE(death->why), VALUE(sqlite__now_ms())),
                                 NULL);
}

int sqlite__release(struct sqlite_connection *c, struct store_request *r)
{
    struct store_release *release = &r->u.release;
    release->released = false;
    int rc = sqlite__find_cluster(c, r);
    if (rc != 0 || c->cluster == 0)
        return rc;
    const struct store_key *key = &release->key;
    rc = sqlite__run(c, r, SQL_RELEASE, SQLITE_VALUES(KEY(key)), NULL);
    release->released = rc == 0 && sqlite3_changes(c->db) > 0;
    return rc;
}

/* ---- reading ---- */

static uint64_t since(uint64_t at_ms)
{
    uint64_t now_ms = sqlite__now_ms();
    return now_ms > at_ms ? now_ms - at_ms : 0;
}

/* The row at which the statement stands. */
static int read_blame(struct sqlite_connection *c, struct store_request *r, sqlite3_stmt *s,
                      struct store_blame *blame)
{
    uint64_t strikes, at_ms;
    if (!sqlite__column_u63(s, 0, &strikes) || strikes > UINT32_MAX ||
        !sqlite__column_u63(s, 1, &at_ms))
        return sqlite__fail_row(c, r, "blame", (const char *)sqlite3_column_text(s, 2));
    *blame = (struct store_blame){
        .strikes = (uint32_t)strikes,
        .age_ms = since(at_ms),
        .why = (const char *)arena_copy(r->arena, sqlite__column_bytes(s, 2)).data,
        .version = (const char *)arena_copy(r->arena, sqlite__column_bytes(s, 3)).data,
    };
    return blame->why == NULL || blame->version == NULL ? store__fail_memory(r) : 0;
}

static int load_blame(struct sqlite_connection *c, struct store_request *r, sqlite3_stmt *s,
                      size_t i)
{
    struct store_load *load = &r->u.load;
    struct store_blame *blame = arena_alloc(r->arena, sizeof *blame);
    if (load->blames == NULL)
        load->blames = arena_calloc(r->arena, load->keys_n, sizeof(struct store_blame *));
    if (blame == NULL || load->blames == NULL)
        return store__fail_memory(r);
    load->blames[i] = blame;
    return read_blame(c, r, s, blame);
}

int sqlite__load_blames(struct sqlite_connection *c, struct store_request *r)
{
    struct store_load *load = &r->u.load;
    bool any = false;
    int rc = sqlite__run(c, r, SQL_HAS_BLAMES, NULL, 0, &any); /* which is rare */
    if (rc != 0 || !any)
        return rc;
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_LOAD_BLAME, NULL, 0);
    if (s == NULL)
        return r->error;
    for (size_t i = 0; rc == 0 && i < load->keys_n; i++) {
        bind_key(s, &load->keys[i]);
        int step = sqlite3_step(s);
        if (step == SQLITE_ROW)
            rc = load_blame(c, r, s, i);
        else if (step != SQLITE_DONE)
            rc = sqlite__fail(c, r);
        sqlite3_reset(s);
    }
    return rc;
}

static int read_listed(struct sqlite_connection *c, struct store_request *r, sqlite3_stmt *s,
                       struct store_blame *blame)
{
    int rc = read_blame(c, r, s, blame);
    if (rc != 0)
        return rc;
    blame->key.partition_id = (store_partition_id)sqlite3_column_int64(s, 4);
    blame->key.kind = arena_copy(r->arena, sqlite__column_bytes(s, 5));
    blame->key.id = arena_copy(r->arena, sqlite__column_bytes(s, 6));
    return blame->key.kind.data == NULL || blame->key.id.data == NULL ? store__fail_memory(r) : 0;
}

int sqlite__blames(struct sqlite_connection *c, struct store_request *r)
{
    struct store_blames *list = &r->u.blames;
    *list = (struct store_blames){0};
    int rc = sqlite__find_cluster(c, r), step = SQLITE_DONE;
    if (rc != 0 || c->cluster == 0)
        return rc;
    list->blames = arena_calloc(r->arena, STORE_BLAMES_MAX, sizeof *list->blames);
    if (list->blames == NULL)
        return store__fail_memory(r);
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_ALL_BLAMES, NULL, 0);
    if (s == NULL)
        return r->error;
    while (rc == 0 && list->blames_n < STORE_BLAMES_MAX && (step = sqlite3_step(s)) == SQLITE_ROW)
        rc = read_listed(c, r, s, &list->blames[list->blames_n++]);
    if (rc == 0 && step != SQLITE_ROW && step != SQLITE_DONE)
        rc = sqlite__fail(c, r);
    sqlite3_reset(s);
    return rc;
}

/* ---- deaths ---- */

static int compare_name(const void *name, const void *node)
{
    return strcmp(name, ((const struct store_node *)node)->name);
}

static int read_death(struct store_request *r, sqlite3_stmt *s)
{
    struct store_owners *map = &r->u.owners;
    const char *name = (const char *)sqlite3_column_text(s, 0);
    struct store_node *n =
        name == NULL ? NULL
                     : bsearch(name, map->nodes, map->nodes_n, sizeof *map->nodes, compare_name);
    if (n == NULL)
        return 0;
    n->death = (const char *)arena_copy(r->arena, sqlite__column_bytes(s, 1)).data;
    n->death_age_ms = since((uint64_t)sqlite3_column_int64(s, 2));
    return n->death == NULL ? store__fail_memory(r) : 0;
}

int sqlite__read_deaths(struct sqlite_connection *c, struct store_request *r)
{
    struct store_owners *map = &r->u.owners;
    int rc = 0, step;
    for (size_t i = 0; i < map->nodes_n; i++)
        map->nodes[i].death = "";
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_ALL_DEATHS, NULL, 0);
    if (s == NULL)
        return r->error;
    while (rc == 0 && (step = sqlite3_step(s)) != SQLITE_DONE)
        rc = step == SQLITE_ROW ? read_death(r, s) : sqlite__fail(c, r);
    sqlite3_reset(s);
    return rc;
}
