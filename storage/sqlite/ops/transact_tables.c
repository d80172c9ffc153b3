/* The application's tables in a transaction, where a refusal stops the whole group.
 *
 * Entities are written one by one, in any order that the constraints accept: an entity that is
 * refused is tried again after the others. Deferred foreign keys are checked at the end. */
#include "storage/request.h"
#include "storage/sqlite/ops/definitions.h"
#include "storage/sqlite/ops/transact.h"

struct failure {
    enum store_group_outcome outcome; /* WRITTEN: there is none */
    size_t culprit;
    struct sqlite_refusal refusal;
};

static void swap(uint16_t *a, uint16_t *b)
{
    uint16_t was = *a;
    *a = *b;
    *b = was;
}

/* Checks the keepers, and moves the places for which `out` must run to the front, *n in all. */
static int plan(struct sqlite_connection *c, struct store_request *r, uint16_t *places, size_t *n,
                struct failure *f)
{
    size_t all = *n;
    *n = 0;
    for (size_t i = 0; i < all && f->outcome == STORE_GROUP_WRITTEN; i++) {
        struct store_row *row = &r->u.transact.rows[places[i]];
        struct sqlite_used *used;
        struct sqlite_version saved;
        enum sqlite_out_plan what;
        if (sqlite__plan_out(c, r, row, &used, &what) != 0 ||
            sqlite__find_version(c, r, &row->key, &saved) != 0)
            return r->error;
        f->culprit = places[i];
        if (saved.version != row->version) { /* the row has become a conflict */
            f->outcome = STORE_GROUP_OUTDATED;
        } else if (what == SQLITE_OUT_HELD) {
            enum sqlite_outcome schema = sqlite__require_schema(c, used, &f->refusal);
            if (schema == SQLITE_MAP_FAILED)
                return sqlite__fail(c, r);
            f->outcome = schema == SQLITE_MAP_DONE ? STORE_GROUP_LOCKED : STORE_GROUP_REFUSED;
        } else if (what == SQLITE_OUT_WRITE) {
            swap(&places[(*n)++], &places[i]);
        }
    }
    return 0;
}

static int write_one(struct sqlite_connection *c, struct store_request *r, size_t place,
                     struct failure *f)
{
    struct store_row *row = &r->u.transact.rows[place];
    struct sqlite_used *used;
    bool written = false;
    *f = (struct failure){.outcome = STORE_GROUP_LOCKED, .culprit = place};
    if (uv_hrtime() >= c->tables.rollbacks.until_ns)
        return 0;
    if (sqlite__find_map(c, r, row->key.kind, &used) != 0 ||
        sqlite__try_out(c, r, used, row, &f->refusal, &written) != 0)
        return r->error;
    if (written)
        f->outcome = STORE_GROUP_WRITTEN;
    else if (!f->refusal.overdue)
        f->outcome = f->refusal.duplicate ? STORE_GROUP_DUPLICATE : STORE_GROUP_REFUSED;
    return written ? sqlite__finish_out(c, r, used, row) : 0;
}

/* Writes entities until all are written, or all that are left have been refused in a row. */
static int write_each(struct sqlite_connection *c, struct store_request *r, uint16_t *places,
                      size_t n, struct failure *f)
{
    for (size_t done = 0, at = 0; at < n;) {
        if (write_one(c, r, places[at], f) != 0)
            return r->error;
        if (f->outcome == STORE_GROUP_LOCKED)
            break;
        if (f->outcome != STORE_GROUP_WRITTEN) {
            at++;
            continue;
        }
        swap(&places[done], &places[at]);
        at = ++done;
    }
    return 0;
}

static int write_all(struct sqlite_connection *c, struct store_request *r, uint16_t *places,
                     size_t n, struct failure *f)
{
    if (sqlite__exec(c, SQL_SAVEPOINT) != SQLITE_OK)
        return sqlite__fail(c, r);
    c->tables.guard.defers_keys = true;
    int rc = write_each(c, r, places, n, f);
    c->tables.guard.defers_keys = false;
    if (rc != 0)
        return rc;
    bool broken = f->outcome == STORE_GROUP_WRITTEN && sqlite_has_open_keys(c->db);
    rc = sqlite__end_savepoint(c, r, !broken);
    /* SQLite does not say which row breaks a deferred key. It is one that cannot be written with
     * the keys checked after each entity. */
    return rc == 0 && broken ? write_each(c, r, places, n, f) : rc;
}

int sqlite__transact_tables(struct sqlite_connection *c, struct store_request *r, uint16_t *places,
                            size_t n)
{
    struct failure f = {0};
    if (sqlite__begin_out(c, r) != 0 || plan(c, r, places, &n, &f) != 0 ||
        (f.outcome == STORE_GROUP_WRITTEN && write_all(c, r, places, n, &f) != 0))
        return r->error;
    if (f.outcome == STORE_GROUP_WRITTEN)
        return sqlite__run(c, r, SQL_WRITES_END, NULL, 0, NULL);
    const char *table = f.refusal.table;
    store__stop_group(
        r, f.culprit, f.outcome,
        f.outcome == STORE_GROUP_LOCKED
            ? NULL
            : arena_printf(r->arena, "%s%s%s", table, table[0] == '\0' ? "" : ": ", f.refusal.why));
    return 0;
}
