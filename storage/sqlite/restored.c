/* See restored.h.
 *
 * How a `cp` over the file is told from copying the log back: SQLite writes to the file only while
 * it copies, and the log's shared memory says how far that is (sqlite.org/walformat.html,
 * "WAL-Index File Format"). If the file has another time of change, and nobody has copied since the
 * last look, somebody else has written to it. The first pages, in which the leases are, then tell
 * whether it is another content, or was merely touched. A copy that is made in the same second as
 * the log is copied back goes unnoticed. */
#include "storage/sqlite/restored.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#include "storage/request.h"
#include "storage/sqlite/names.h"

enum {
    INDEX_BYTES = 32768, /* of the first part of the log's shared memory */
    AT_SALT = 32 / 4,    /* in words of 4 bytes */
    AT_COPIED = 96 / 4,
    AT_COPYING = 128 / 4,
    HEAD_BYTES = 256 << 10,
};

enum { NOT, GONE_BACK, REPLACED }; /* config->replaced */

/* ---- telling it ---- */

static int fail(struct sqlite_connection *c, struct store_request *r, int how)
{
    if (r->op == STORE_RENEW)
        r->u.renew.replaced = true;
    atomic_store(&c->config->replaced, how);
    c->has_failed = true;
    if (how == GONE_BACK)
        return store__fail(r, TROUPE_EVERSION,
                           "a backup was restored while nodes ran: stop all nodes, run troupe-node "
                           "recover, and start them again: %s",
                           c->config->path);
    return store__fail(
        r, TROUPE_EVERSION,
        "the file was replaced while nodes ran, and its WAL does not match: stop all nodes, remove "
        "FILE-wal, FILE-shm and FILE-replaced, and restore the backup again: %s",
        c->config->path);
}

static void mark_name(const struct sqlite_connection *c, char name[PATH_MAX])
{
    snprintf(name, PATH_MAX, "%s-replaced", c->config->path);
}

static int fail_replaced(struct sqlite_connection *c, struct store_request *r)
{
    char name[PATH_MAX];
    mark_name(c, name);
    int fd = open(name, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    if (fd >= 0)
        close(fd);
    return fail(c, r, REPLACED);
}

int sqlite__restored_open(struct sqlite_connection *c, struct store_request *r)
{
    char name[PATH_MAX];
    mark_name(c, name);
    if (access(name, F_OK) == 0)
        return fail(c, r, REPLACED);
    return atomic_load(&c->config->replaced) == NOT ? 0 : fail(c, r, GONE_BACK);
}

/* ---- another file ---- */

static bool has_lease(const struct sqlite_connection *c)
{
    uv_mutex_lock(c->config->lock);
    bool has = c->config->restored.name[0] != '\0';
    uv_mutex_unlock(c->config->lock);
    return has;
}

int sqlite__restored_moved(struct sqlite_connection *c, struct store_request *r)
{
    if (access(c->config->path, F_OK) == 0 && has_lease(c))
        return sqlite__names_has_log(c) ? fail_replaced(c, r) : fail(c, r, GONE_BACK);
    c->has_failed = true;
    return store__fail(r, TROUPE_EUNAVAILABLE,
                       "the database was moved or deleted while it was in use; put it back, or "
                       "restart to begin with an empty one: %s",
                       c->config->path);
}

int sqlite__restored_begun(struct sqlite_connection *c, struct store_request *r)
{
    struct stat st;
    /* Another file that is empty is a database that somebody is just making. */
    if (atomic_load(&c->config->inode) != sqlite__names_inode(c) ||
        fstat(sqlite__names_file(c), &st) != 0 || st.st_size > 0)
        return 0;
    return has_lease(c) ? fail_replaced(c, r) : 0;
}

/* ---- another content ---- */

/* How far the log is copied into the file. False: it is being copied, or cannot be told. */
static bool read_copied(sqlite3 *db, uint32_t copied[3])
{
    sqlite3_file *file = NULL;
    void volatile *index = NULL;
    if (sqlite3_file_control(db, "main", SQLITE_FCNTL_FILE_POINTER, &file) != SQLITE_OK ||
        file == NULL || file->pMethods == NULL || file->pMethods->iVersion < 2 ||
        file->pMethods->xShmMap(file, 0, INDEX_BYTES, 0, &index) != SQLITE_OK || index == NULL)
        return false;
    const volatile uint32_t *words = index;
    copied[0] = words[AT_SALT];
    copied[1] = words[AT_SALT + 1];
    copied[2] = words[AT_COPIED];
    return words[AT_COPYING] == copied[2];
}

static uint64_t hash_head(int fd)
{
    static _Thread_local char head[HEAD_BYTES];
    ssize_t n = pread(fd, head, sizeof head, 0);
    return XXH3_64bits(head, n < 0 ? 0 : (size_t)n);
}

static bool same_time(const struct timespec *a, const struct timespec *b)
{
    return a->tv_sec == b->tv_sec && a->tv_nsec == b->tv_nsec;
}

/* All of one moment, in which nobody has copied. */
static bool see(struct sqlite_connection *c, const struct sqlite_seen *last,
                struct sqlite_seen *seen)
{
    uint32_t after[3];
    struct stat before, st;
    int fd = sqlite__names_file(c);
    *seen = (struct sqlite_seen){.known = true};
    if (!read_copied(c->db, seen->copied) || fstat(fd, &before) != 0)
        return false;
    seen->changed = before.st_mtim;
    bool same = last->known && same_time(&last->changed, &seen->changed);
    seen->head = same ? last->head : hash_head(fd);
    return read_copied(c->db, after) && memcmp(after, seen->copied, sizeof after) == 0 &&
           fstat(fd, &st) == 0 && same_time(&before.st_mtim, &st.st_mtim);
}

int sqlite__restored_look(struct sqlite_connection *c, struct store_request *r)
{
    struct sqlite_seen seen, last = c->seen;
    if (!see(c, &last, &seen))
        return 0;
    c->seen = seen;
    bool copied = memcmp(last.copied, seen.copied, sizeof seen.copied) != 0;
    return last.known && !copied && last.head != seen.head ? fail_replaced(c, r) : 0;
}

/* ---- an earlier state ---- */

int sqlite__restored_check(struct sqlite_connection *c, struct store_request *r)
{
    char uid[STORE_UID_BYTES + 1];
    uv_mutex_lock(c->config->lock);
    struct sqlite_restored restored =
        c->config->restored; /* before the transaction sees anything */
    memcpy(uid, c->config->uid, sizeof uid);
    uv_mutex_unlock(c->config->lock);
    if (restored.name[0] == '\0')
        return 0;
    sqlite3_stmt *s = sqlite__use(c, SQL_LAST_RENEWAL);
    if (s == NULL)
        return sqlite__fail(c, r);
    sqlite__bind_string(s, 1, c->config->cluster);
    sqlite__bind_string(s, 2, restored.name);
    /* That it is another cluster, or none, is told by who looks for it. */
    bool is_back = false;
    if (sqlite3_step(s) == SQLITE_ROW &&
        troupe_bytes_equal(sqlite__column_bytes(s, 0), troupe_bytes_of(uid))) {
        uint64_t generation = (uint64_t)sqlite3_column_int64(s, 1);
        uint64_t renew_seq = (uint64_t)sqlite3_column_int64(s, 2);
        is_back = generation < restored.generation ||
                  (generation == restored.generation && renew_seq < restored.renew_seq);
    }
    if (sqlite3_reset(s) != SQLITE_OK)
        return sqlite__fail(c, r);
    return is_back ? fail(c, r, GONE_BACK) : 0;
}

void sqlite__restored_note(struct sqlite_connection *c, const struct store_request *r)
{
    struct sqlite_restored restored = {.name = ""};
    if (r->op == STORE_RENEW) {
        snprintf(restored.name, sizeof restored.name, "%s", r->u.renew.name);
        restored.generation = r->u.renew.generation;
        restored.renew_seq = r->u.renew.renew_seq;
    } else if (r->op != STORE_LEAVE) {
        return;
    }
    uv_mutex_lock(c->config->lock);
    c->config->restored = restored;
    uv_mutex_unlock(c->config->lock);
}
