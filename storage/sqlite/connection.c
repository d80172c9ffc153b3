/* See connection.h.
 *
 * Happy path: the file is opened (and created, the first time), switched to WAL, migrated to this
 * program's schema; statements are prepared as they are needed and stay.
 *
 * Failures: whatever SQLite reports except a lock (and a full disk, where the transaction is rolled
 * back and the connection is as good as before) marks the connection as failed; its thread closes
 * it and the next request opens it anew. That covers a file that was replaced by a backup, a disk
 * that was remounted, permissions that were repaired. A file that vanishes while it is in use is
 * not made again: an operator who moves it by mistake shall find an error, not an empty store. */
#include "storage/sqlite/connection.h"

#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "storage/request.h"
#include "storage/sqlite/functions.h"
#include "storage/sqlite/migrate.h"
#include "storage/sqlite/names.h"
#include "storage/sqlite/note.h"
#include "storage/sqlite/restored.h"

enum {
    WAL_BYTES_KEPT = 64 << 20, /* a larger log is cut to this when it is started anew */
};

/* ---- opening ---- */

static int on_commit(void *data, sqlite3 *db, const char *name, int pages)
{
    struct sqlite_connection *c = data;
    (void)db;
    (void)name;
    c->wal_pages = pages < 0 ? 0 : (uint32_t)pages;
    return SQLITE_OK;
}

/* Two connections that switch a new file to WAL at the same time meet SQLITE_BUSY without their
 * busy handlers being asked. */
static int switch_to_wal(struct sqlite_connection *c)
{
    int rc;
    for (int count = 0;; count++) {
        rc = sqlite3_exec(c->db, "PRAGMA journal_mode = WAL", NULL, NULL, NULL);
        if ((rc & 0xFF) != SQLITE_BUSY || !sqlite__on_busy(c, count))
            return rc;
    }
}

static int configure(struct sqlite_connection *c)
{
    char sql[512];
    int rc = sqlite_functions_add(c->db);
    if (rc == SQLITE_OK)
        rc = switch_to_wal(c);
    if (rc != SQLITE_OK)
        return rc;
    /* FULL: a commit has reached the disk when it is done. secure_delete (on in some builds) would
     * only write zeros over what an update frees. The other two are for an application's tables:
     * unless the schema is trusted, SQLite 3.40 calls a file malformed that has json_valid in a
     * CHECK, and runs no trigger that keeps a full-text index. */
    snprintf(sql, sizeof sql,
             "PRAGMA synchronous = FULL; PRAGMA secure_delete = OFF; PRAGMA temp_store = MEMORY;"
             "PRAGMA cell_size_check = ON; PRAGMA trusted_schema = ON; PRAGMA foreign_keys = ON;"
             "PRAGMA journal_size_limit = %d; PRAGMA cache_size = -%u",
             WAL_BYTES_KEPT, c->cache_kib);
    rc = sqlite3_exec(c->db, sql, NULL, NULL, NULL);
    sqlite3_wal_autocheckpoint(c->db, 0); /* worker.c chooses the moment */
    sqlite3_wal_hook(c->db, on_commit, c);
    if (rc != SQLITE_OK) /* the log is opened, or made, by who reads first */
        return rc;
    return sqlite3_exec(c->db, "SELECT count(*) FROM sqlite_schema", NULL, NULL, NULL);
}

/* Returns the request's error for what a function of migrate.h has returned. */
static int migrated(struct sqlite_connection *c, struct store_request *r, int rc)
{
    if (rc == TROUPE_EIO)
        return sqlite__fail(c, r);
    r->error = rc;
    return rc;
}

/* ---- another database in the place of ours ---- */

static void known_uid(const struct sqlite_config *config, char uid[STORE_UID_BYTES + 1])
{
    uv_mutex_lock(config->lock);
    memcpy(uid, config->uid, sizeof config->uid);
    uv_mutex_unlock(config->lock);
}

static int fail_replaced(struct sqlite_connection *c, struct store_request *r, const char *before,
                         const char *now)
{
    return store__fail(r, TROUPE_EVERSION,
                       "the database has been replaced: cluster '%s' was %s and is %s now; put the "
                       "file back, or restart the node to use this one: %s",
                       c->config->cluster, before, now, c->config->path);
}

/* The cluster's uid, as far as the file has one; "missing" without. SQLITE_OK, or the error. */
static int read_uid(struct sqlite_connection *c, char uid[STORE_UID_BYTES + 1])
{
    sqlite3_stmt *s = NULL;
    snprintf(uid, STORE_UID_BYTES + 1, "missing");
    int rc =
        sqlite3_prepare_v2(c->db, "SELECT uid FROM cluster_meta WHERE name = ?1", -1, &s, NULL);
    if (rc == SQLITE_ERROR) /* no such table */
        return SQLITE_OK;
    if (rc != SQLITE_OK)
        return rc;
    sqlite__bind_string(s, 1, c->config->cluster);
    rc = sqlite3_step(s);
    const char *text = rc == SQLITE_ROW ? (const char *)sqlite3_column_text(s, 0) : NULL;
    if (text != NULL)
        snprintf(uid, STORE_UID_BYTES + 1, "%s", text);
    sqlite3_finalize(s);
    return rc == SQLITE_ROW || rc == SQLITE_DONE ? SQLITE_OK : rc;
}

/* Nothing is written to a database that has come into the place of ours: no schema, no note, and no
 * log copied into it by closing it. */
static int check_place(struct sqlite_connection *c, struct store_request *r)
{
    char known[STORE_UID_BYTES + 1], now[STORE_UID_BYTES + 1];
    if (!atomic_load(&c->config->inode))
        return 0;
    known_uid(c->config, known);
    if (known[0] == '\0')
        return 0;
    if (read_uid(c, now) != SQLITE_OK)
        return sqlite__fail(c, r);
    if (strcmp(known, now) == 0)
        return 0;
    sqlite3_db_config(c->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
    int rc = fail_replaced(c, r, known, now);
    if (r->op == STORE_RENEW) /* no lease of ours is in it: who registers again is told why */
        r->error = rc = TROUPE_EFENCED;
    return rc;
}

static int open_file(struct sqlite_connection *c, struct store_request *r)
{
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX;
    if (!atomic_load(&c->config->inode) && !c->config->create_never)
        flags |= SQLITE_OPEN_CREATE;
    if (c->config->create_never && !atomic_load(&c->config->inode) &&
        access(c->config->path, F_OK) != 0)
        return store__fail(r, TROUPE_EVERSION,
                           "there is no file %s, and create is never: correct store, or set create "
                           "to auto once",
                           c->config->path);
    if (sqlite3_open_v2(c->config->path, &c->db, flags, NULL) != SQLITE_OK)
        return sqlite__fail(c, r);
    if (sqlite3_db_readonly(c->db, "main") == 1) /* SQLite settles for what it gets */
        return store__fail(r, TROUPE_EUNAVAILABLE,
                           "the database cannot be written; check the owner and permissions of "
                           "the file: %s",
                           c->config->path);
    sqlite3_extended_result_codes(c->db, 1);
    sqlite3_busy_handler(c->db, sqlite__on_busy, c);
    sqlite_guard_init(&c->tables.guard, c->db);
    int rc = sqlite__names_take(c, r);
    if (rc == 0)
        rc = sqlite__restored_begun(c, r);
    if (rc == 0)
        rc = check_place(c, r);
    if (rc == 0) /* before the journal mode is set: a file that is refused stays as it is */
        rc = migrated(c, r, sqlite__check_schema(c, r->errmsg));
    if (rc != 0)
        return rc;
    if (configure(c) != SQLITE_OK)
        return sqlite__fail(c, r);
    rc = sqlite__names_take_log(c, r);
    if (rc == 0)
        rc = sqlite__note_look(c, r);
    if (rc == 0)
        rc = migrated(c, r, sqlite__migrate(c, r->errmsg));
    return rc == 0 ? sqlite__note_leave(c, r) : rc;
}

int sqlite__open(struct sqlite_connection *c, struct store_request *r)
{
    if (c->db != NULL)
        return 0;
    int rc = sqlite__restored_open(c, r);
    if (rc == 0)
        rc = open_file(c, r);
    if (rc != 0) {
        sqlite__close(c);
        return rc;
    }
    atomic_store(&c->config->inode, sqlite__names_inode(c));
    return 0;
}

void sqlite__close(struct sqlite_connection *c)
{
    for (size_t i = 0; i < SQL_STATEMENTS_N; i++) {
        sqlite3_finalize(c->statements[i]);
        c->statements[i] = NULL;
    }
    sqlite__tables_close(c);
    sqlite__names_begin_close(c);
    bool replaced = atomic_load(&c->config->replaced) != 0;
    if (replaced && c->db != NULL) /* the log is not copied into what is there now */
        sqlite3_db_config(c->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
    if (!replaced)
        sqlite__note_take_away(c);
    sqlite__names_leave_log(c);
    int rc = sqlite3_close(c->db);
    INVARIANT(rc == SQLITE_OK); /* every statement is finalized */
    c->db = NULL;
    sqlite__names_end_close(c);
    c->cluster = 0;
    c->wal_pages = c->wal_tidied = 0;
    c->seen.known = c->has_failed = false;
}

int sqlite__check_file(struct sqlite_connection *c, struct store_request *r)
{
    int moved = 0;
    sqlite3_file_control(c->db, "main", SQLITE_FCNTL_HAS_MOVED, &moved);
    if (moved)
        return sqlite__restored_moved(c, r);
    sqlite__names_look(c);
    return sqlite__names_has_log(c) ? 0 : sqlite__names_fail_log(c, r);
}

/* Another database may have come under our name while the connection was closed: what is there is
 * not what this store has been asked about so far. */
static int check_uid(struct sqlite_connection *c, struct store_request *r, struct troupe_bytes uid)
{
    char known[sizeof c->config->uid];
    if (uid.len != STORE_UID_BYTES)
        return sqlite__fail_row(c, r, "cluster_meta", c->config->cluster);
    memcpy(c->uid, uid.data, uid.len);
    known_uid(c->config, known);
    if (known[0] == '\0' || memcmp(known, uid.data, uid.len) == 0)
        return 0;
    return fail_replaced(c, r, known, c->uid);
}

/* Nor is a file without the cluster. Before anybody has made the cluster that is no error. */
static int check_missing(struct sqlite_connection *c, struct store_request *r)
{
    char known[sizeof c->config->uid];
    known_uid(c->config, known);
    return known[0] == '\0' ? 0 : fail_replaced(c, r, known, "missing");
}

void sqlite__confirm_cluster(struct sqlite_connection *c)
{
    if (c->uid[0] == '\0')
        return;
    uv_mutex_lock(c->config->lock);
    if (c->config->uid[0] == '\0')
        memcpy(c->config->uid, c->uid, sizeof c->uid);
    uv_mutex_unlock(c->config->lock);
    c->uid[0] = '\0';
}

int sqlite__find_cluster(struct sqlite_connection *c, struct store_request *r)
{
    if (c->cluster != 0)
        return 0;
    sqlite3_stmt *s = sqlite__use(c, SQL_FIND_CLUSTER);
    if (s == NULL)
        return sqlite__fail(c, r);
    sqlite__bind_string(s, 1, c->config->cluster);
    int step = sqlite3_step(s), rc = 0;
    uint64_t partitions = 0;
    if (step == SQLITE_ROW) {
        if (!sqlite__column_u63(s, 2, &partitions) || partitions > PARTITIONS_MAX)
            rc = sqlite__fail_row(c, r, "cluster_meta", c->config->cluster);
        else
            rc = check_uid(c, r, sqlite__column_bytes(s, 1));
        if (rc == 0)
            c->cluster = sqlite3_column_int64(s, 0);
        c->partitions = (uint32_t)partitions;
    } else if (step != SQLITE_DONE) {
        rc = sqlite__fail(c, r);
    } else {
        rc = check_missing(c, r);
    }
    sqlite3_reset(s);
    return rc;
}
