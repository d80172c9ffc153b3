/* The checks of the requests of store_tables.h; see request.h. */
#include "common/base/name.h"
#include "storage/request.h"

static int check_names(struct store_request *r, struct troupe_bytes kind,
                       const struct troupe_bytes *id)
{
    const char *why;
    if (name_check_kind(kind, &why) != 0 || (id != NULL && name_check_id(*id, &why) != 0))
        return store__fail(r, TROUPE_EINVAL, "%s", why);
    return 0;
}

static int check_read(struct store_request *r)
{
    const struct store_tables_read *read = &r->u.tables_read;
    if (read->keys_n > STORE_KEYS_MAX)
        return store__fail(r, TROUPE_EINVAL, "a read is limited to %d keys", STORE_KEYS_MAX);
    int rc = check_names(r, read->kind, NULL);
    for (size_t i = 0; rc == 0 && i < read->keys_n; i++) {
        if (!troupe_bytes_equal(read->keys[i].kind, read->kind))
            return store__fail(r, TROUPE_EINVAL, "the keys of a read must belong to one kind");
        rc = check_names(r, read->kind, &read->keys[i].id);
    }
    return rc;
}

static int check_write(struct store_request *r)
{
    const struct store_tables_write *write = &r->u.tables_write;
    int rc = 0;
    if (write->rows_n > STORE_ROWS_MAX)
        return store__fail(r, TROUPE_EINVAL, "a write is limited to %d rows", STORE_ROWS_MAX);
    for (size_t i = 0; rc == 0 && i < write->rows_n; i++) {
        const struct store_row *row = &write->rows[i];
        if (row->epoch > INT64_MAX || row->version > INT64_MAX)
            return store__fail(r, TROUPE_EINVAL, "epochs and versions must be below 2^63");
        if (row->tables > STORE_TABLES_BEHIND)
            return store__fail(r, TROUPE_EINVAL, "there is no task number %d for the tables",
                               row->tables);
        rc = check_names(r, row->key.kind, &row->key.id);
    }
    return rc;
}

static int check_changes(struct store_request *r)
{
    const struct store_changes *changes = &r->u.changes;
    if (changes->rows_max == 0 || changes->rows_max > STORE_NOTES_MAX)
        return store__fail(r, TROUPE_EINVAL, "a poll must request 1 to %d change records",
                           STORE_NOTES_MAX);
    if (changes->after > INT64_MAX)
        return store__fail(r, TROUPE_EINVAL, "a change record's number must be below 2^63");
    return 0;
}

static int check_drop(struct store_request *r)
{
    const struct store_changes_drop *drop = &r->u.changes_drop;
    if (drop->numbers_n > STORE_NOTES_MAX)
        return store__fail(r, TROUPE_EINVAL, "a drop is limited to %d change records",
                           STORE_NOTES_MAX);
    for (size_t i = 0; i < drop->numbers_n; i++) {
        if (drop->numbers[i] > INT64_MAX)
            return store__fail(r, TROUPE_EINVAL, "a change record's number must be below 2^63");
    }
    return 0;
}

static int check_behind(struct store_request *r)
{
    const struct store_behind *behind = &r->u.behind;
    if (behind->rows_max == 0 || behind->rows_max > STORE_BEHIND_MAX ||
        behind->partition_ids_n > STORE_PARTITION_IDS_MAX)
        return store__fail(r, TROUPE_EINVAL,
                           "expected at most %d partitions and 1 to %d rows per request",
                           STORE_PARTITION_IDS_MAX, STORE_BEHIND_MAX);
    for (size_t i = 1; i < behind->partition_ids_n; i++) {
        if (behind->partition_ids[i] <= behind->partition_ids[i - 1])
            return store__fail(r, TROUPE_EINVAL, "the partitions must ascend");
    }
    return 0;
}

/* Checks what KEEPER demands of its rows beyond SAVE. */
static int check_moves(struct store_request *r)
{
    const struct store_keeper *keeper = &r->u.keeper;
    if (keeper->rows_n > 0 && keeper->moves == NULL)
        return store__fail(r, TROUPE_EINVAL, "each row that changes its keeper must have a move");
    for (size_t i = 0; i < keeper->rows_n; i++) {
        const struct store_row *row = &keeper->rows[i];
        if (!troupe_bytes_equal(row->key.kind, keeper->rows[0].key.kind))
            return store__fail(r, TROUPE_EINVAL,
                               "rows that change their keeper must belong to one kind");
        if (row->tables > STORE_TABLES_BEHIND)
            return store__fail(r, TROUPE_EINVAL, "there is no task number %d for the tables",
                               row->tables);
        if (keeper->moves[i].saved_version > INT64_MAX)
            return store__fail(r, TROUPE_EINVAL, "epochs and versions must be below 2^63");
        if (!keeper->to_troupe && (!row->deleted || row->wake.due_ms != 0))
            return store__fail(r, TROUPE_EINVAL,
                               "a row that is given back must be a tombstone without a wake time");
    }
    return 0;
}

int store__check_tables(struct store_request *r)
{
    if (r->op == STORE_KEEPER)
        return check_moves(r);
    if (r->op == STORE_TABLES_READ)
        return check_read(r);
    if (r->op == STORE_TABLES_WRITE)
        return check_write(r);
    if (r->op == STORE_CHANGES)
        return check_changes(r);
    return r->op == STORE_CHANGES_DROP ? check_drop(r) : check_behind(r);
}
