/* A database can go back to an earlier state while nodes run: somebody restores a dump. It is still
 * the same server and timeline (server.c), but leases, epochs and entities are those of then. What
 * nodes have done since is a future that is lost, and its epochs must not be handed out again.
 *
 * A node notices it by its own row, with which each renewal and registration compares what the node
 * has been told before: fewer renewals than there were, an earlier run of its name, or none; and by
 * the tables, as restored ones are others. Then the database raises the cluster's *incarnation*, in
 * the same transaction (troupe.cluster_turn), once, whoever of the nodes is first; the others find
 * that it is another one. It is added to the timeline, so all epochs from then on are beyond those
 * of the lost future. For the node that is a failover that has lost commits, and ends as one does
 * (node/ownership/server.c).
 *
 * Loads and saves can come between the restore and the next renewal, or while tables are still
 * empty. They are not believed, because of the tables. */
#include <stdio.h>
#include <string.h>

#include "storage/postgres/postgres.h"

static const char *name_of(const struct store_request *r)
{
    return r->op == STORE_RENEW ? r->u.renew.name : r->u.reg.name;
}

void pg_restored_params(const struct pg_store *s, const struct store_request *r,
                        struct pg_params *p)
{
    const struct pg_restored *restored = &s->restored;
    bool same = strcmp(restored->name, name_of(r)) == 0;
    bool same_run = same && r->op == STORE_RENEW && restored->generation == r->u.renew.generation;
    pg_add_int8(p, restored->floor);
    if (r->op == STORE_REGISTER) {
        pg_add_int8(p, same ? restored->generation : 0);
        return;
    }
    pg_add_int8(p, same_run ? restored->renew_seq : 0);
    pg_add_int8(p, restored->tables);
}

/* What was sent before is not believed any more; this answer is. */
static void turn(struct pg_conn *c, struct store_request *r)
{
    struct pg_store *s = c->store;
    struct pg_task *t = r->impl;
    t->turns = ++s->restored.turns;
    s->restored.tables = 0;
    pg_log(s, STORE_LOG_WARN,
           "postgres: the database has gone back to an earlier state, as after a restore: "
           "rechecking ownership and the entities in memory");
}

void pg_restored_told(struct pg_conn *c, struct store_request *r, const PGresult *result)
{
    struct pg_restored *restored = &c->store->restored;
    bool renewal = r->op == STORE_RENEW;
    int column = renewal ? 3 : 16; /* the incarnation */
    if (PQntuples(result) == 0 || PQgetisnull(result, 0, column))
        return;
    uint64_t incarnation = pg_get_int(result, 0, column);
    if (restored->told && incarnation != restored->incarnation)
        turn(c, r);
    restored->told = true;
    restored->incarnation = incarnation;
    restored->floor = renewal ? pg_get_int(result, 0, 2) + incarnation : pg_get_int(result, 0, 17);
    if (renewal)
        restored->tables = pg_get_int(result, 0, 7);
    if (r->error != 0)
        return;
    uint64_t generation = renewal ? r->u.renew.generation : r->u.reg.generation;
    bool same_run = strcmp(restored->name, name_of(r)) == 0 && restored->generation == generation;
    if (renewal)
        restored->renew_seq = r->u.renew.renew_seq;
    else if (!same_run)
        restored->renew_seq = 0;
    restored->generation = generation;
    snprintf(restored->name, sizeof restored->name, "%s", name_of(r));
}

int pg_restored_check(const struct pg_store *s, struct store_request *r, uint64_t tables)
{
    if (s->restored.tables == 0 || tables == s->restored.tables)
        return 0;
    return store__fail(
        r, store_op_writes(r->op) ? TROUPE_EOUTCOME : TROUPE_EUNAVAILABLE,
        "the database's tables have been restored since this node acquired its lease");
}

void pg_restored_missing(const struct pg_store *s, struct store_request *r)
{
    if (r->op == STORE_REGISTER && r->error == TROUPE_EVERSION && s->restored.told)
        r->error = TROUPE_EUNAVAILABLE;
}
