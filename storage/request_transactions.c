/* The part of request.h that concerns transactions. */
#include "storage/request.h"

static int check_member(struct store_request *r, const struct store_row *row)
{
    const struct store_transact *t = &r->u.transact;
    if (row->group >= t->groups_n || row->run >= t->runs_n)
        return store__fail(r, TROUPE_EINVAL, "a row's group or run is not in the request");
    if (row->tables > STORE_TABLES_BEHIND)
        return store__fail(r, TROUPE_EINVAL, "there is no task number %d for the tables",
                           row->tables);
    if (row->tables == STORE_TABLES_BEHIND && !t->resolves)
        return store__fail(r, TROUPE_EINVAL, "a transaction must not leave its tables behind");
    return 0;
}

int store__check_groups(struct store_request *r)
{
    const struct store_transact *t = &r->u.transact;
    bool has_row[STORE_ROWS_MAX] = {0};
    if (t->groups_n > t->rows_n)
        return store__fail(r, TROUPE_EINVAL, "each group must have a row");
    if (t->resolves && t->groups_n != t->rows_n)
        return store__fail(r, TROUPE_EINVAL, "a group that resolves must have exactly one row");
    for (size_t i = 0; i < t->rows_n; i++) {
        if (check_member(r, &t->rows[i]) != 0)
            return r->error;
        has_row[t->rows[i].group] = true;
    }
    for (size_t i = 0; i < t->groups_n; i++) {
        const struct store_group *group = &t->groups[i];
        if (!has_row[i])
            return store__fail(r, TROUPE_EINVAL, "each group must have a row");
        if (t->resolves && (group->unless_epoch > INT64_MAX || group->unless_version > INT64_MAX))
            return store__fail(r, TROUPE_EINVAL, "epochs and versions must be below 2^63");
    }
    store__reset_groups(r);
    return 0;
}

void store__reset_groups(struct store_request *r)
{
    const struct store_transact *t = &r->u.transact;
    for (size_t i = 0; i < t->groups_n; i++) {
        t->groups[i].outcome = STORE_GROUP_WRITTEN;
        t->groups[i].culprit = 0;
        t->groups[i].why = NULL;
    }
    for (size_t i = 0; i < t->rows_n; i++) {
        t->rows[i].gap = false;
        t->rows[i].behind = t->rows[i].entry_keys = NULL;
    }
}

void store__stop_group(struct store_request *r, size_t culprit, enum store_group_outcome outcome,
                       const char *why)
{
    const struct store_transact *t = &r->u.transact;
    struct store_group *group = &t->groups[t->rows[culprit].group];
    bool has_why = outcome == STORE_GROUP_LOCKED || outcome == STORE_GROUP_REFUSED ||
                   outcome == STORE_GROUP_DUPLICATE;
    t->rows[culprit].gap = outcome == STORE_GROUP_GAP;
    if (group->outcome != STORE_GROUP_WRITTEN)
        return;
    group->outcome = (uint8_t)outcome;
    group->culprit = culprit;
    group->why = !has_why ? NULL : why == NULL ? "" : why;
}
