/* TRANSACT (storage/store_transactions.h). The write lock keeps claims and all other writers out.
 *
 * All rows are checked before any is written, so only the application's tables can stop a group
 * that has begun. Such a group is written under a savepoint: see transact_tables.c. */
#include "storage/sqlite/ops/transact.h"

#include "common/base/section.h"
#include "storage/request.h"

static int check_fence(struct sqlite_connection *c, struct store_request *r,
                       const struct store_row *row, bool *open)
{
    const struct store_run *run = &r->u.transact.runs[row->run];
    return sqlite__run(c, r, SQL_FENCE,
                       SQLITE_VALUES(VALUE(row->key.partition_id), VALUE(run->name),
                                     VALUE(run->generation), VALUE(row->epoch)),
                       open);
}

/* Stops the row's group if the row cannot be written. *repeated: the row is stored already. */
static int check_row(struct sqlite_connection *c, struct store_request *r, size_t i, bool *repeated)
{
    const struct store_transact *t = &r->u.transact;
    struct store_row *row = &t->rows[i];
    const struct store_group *group = &t->groups[row->group];
    struct sqlite_version saved;
    bool open = false;
    if (check_fence(c, r, row, &open) != 0 || sqlite__find_version(c, r, &row->key, &saved) != 0)
        return r->error;
    bool outdated =
        saved.epoch != row->epoch ? saved.epoch > row->epoch : saved.version > row->version;
    if (!saved.found && sqlite__is_marked(c, r, t->mark_secret, row, &outdated) != 0)
        return r->error;
    *repeated = saved.found && saved.epoch == row->epoch && saved.version == row->version;
    if (!open)
        store__stop_group(r, i, STORE_GROUP_FENCED, NULL);
    else if (t->resolves && saved.found && saved.epoch == group->unless_epoch &&
             saved.version == group->unless_version)
        store__stop_group(r, i, STORE_GROUP_FOUND, NULL);
    else if (outdated)
        store__stop_group(r, i, STORE_GROUP_OUTDATED, NULL);
    else if (store_lacks_base(row->base, saved.found, saved.version))
        row->gap = true;
    else if (envelope_has_section(row->envelope) && sqlite__save_collections(c, r, row, true) != 0)
        return r->error;
    if (row->gap)
        store__stop_group(r, i, STORE_GROUP_GAP, NULL);
    return 0;
}

static int write_row(struct sqlite_connection *c, struct store_request *r, struct store_row *row)
{
    if (!envelope_has_section(row->envelope))
        return sqlite__save_row(c, r, row);
    struct store_row stored = *row;
    stored.envelope = section_strip(row->envelope, r->arena);
    if (stored.envelope.data == NULL)
        return store__fail_memory(r);
    int rc = sqlite__save_collections(c, r, row, false);
    return rc == 0 ? sqlite__save_row(c, r, &stored) : rc;
}

/* The rows of each group, as lists that end with END. */
enum { END = UINT16_MAX };
struct members {
    uint16_t first[STORE_ROWS_MAX], next[STORE_ROWS_MAX];
    bool decided[STORE_ROWS_MAX]; /* the tables cannot refuse the row; it is written as in SAVE */
};

static int write_group(struct sqlite_connection *c, struct store_request *r,
                       const struct members *m, size_t group)
{
    const struct store_transact *t = &r->u.transact;
    uint16_t refusable[STORE_ROWS_MAX];
    size_t n = 0;
    int rc = 0;
    for (uint16_t i = m->first[group]; i != END; i = m->next[i]) {
        if (t->rows[i].tables != STORE_TABLES_NOTHING && !m->decided[i])
            refusable[n++] = i;
    }
    if (n > 0 && sqlite__exec(c, SQL_SAVEPOINT) != SQLITE_OK)
        return sqlite__fail(c, r);
    for (uint16_t i = m->first[group]; rc == 0 && i != END; i = m->next[i]) {
        if (t->rows[i].tables != STORE_TABLES_NOTHING && m->decided[i])
            rc = sqlite__copy_migrated(c, r, &t->rows[i].key);
        if (rc == 0)
            rc = write_row(c, r, &t->rows[i]);
    }
    if (rc != 0 || n == 0)
        return rc;
    rc = sqlite__transact_tables(c, r, refusable, n);
    if (rc != 0)
        return rc;
    bool written = t->groups[group].outcome == STORE_GROUP_WRITTEN;
    for (size_t i = 0; !written && i < n; i++)
        t->rows[refusable[i]].entry_keys = NULL;
    return sqlite__end_savepoint(c, r, written);
}

/* Stops the groups of rows that resolve and have become conflicts. */
static int report_conflicts(struct sqlite_connection *c, struct store_request *r,
                            const bool *written)
{
    const struct store_transact *t = &r->u.transact;
    for (size_t i = 0; i < t->rows_n; i++) {
        struct sqlite_version saved;
        if (!written[i] || t->rows[i].tables == STORE_TABLES_NOTHING)
            continue;
        if (sqlite__find_version(c, r, &t->rows[i].key, &saved) != 0)
            return r->error;
        if (saved.version != t->rows[i].version)
            store__stop_group(r, i, STORE_GROUP_OUTDATED, NULL);
    }
    return 0;
}

int sqlite__transact(struct sqlite_connection *c, struct store_request *r)
{
    const struct store_transact *t = &r->u.transact;
    struct members m;
    store__reset_groups(r); /* the transaction may be a repeat */
    int rc = sqlite__find_cluster(c, r);
    for (size_t group = 0; group < t->groups_n; group++)
        m.first[group] = END;
    for (size_t i = t->rows_n; rc == 0 && i-- > 0;) {
        bool repeated = false;
        rc = check_row(c, r, i, &repeated);
        m.decided[i] = repeated || t->resolves;
        m.next[i] = m.first[t->rows[i].group];
        m.first[t->rows[i].group] = (uint16_t)i;
    }
    for (size_t group = 0; rc == 0 && group < t->groups_n; group++) {
        if (t->groups[group].outcome == STORE_GROUP_WRITTEN)
            rc = write_group(c, r, &m, group);
    }
    if (rc != 0)
        return rc;
    for (size_t i = 0; i < t->rows_n; i++)
        m.decided[i] = m.decided[i] && t->groups[t->rows[i].group].outcome == STORE_GROUP_WRITTEN;
    rc = sqlite__write_rows(c, r, t->rows, t->rows_n, m.decided);
    return rc == 0 && t->resolves ? report_conflicts(c, r, m.decided) : rc;
}
