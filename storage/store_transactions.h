/* Commits of transactions: rows of several entities that are written together or not at all. Part
 * of the specification in store.h, which includes this file. node/transactions/README.md has the
 * protocol. */
#ifndef TROUPE_STORAGE_STORE_TRANSACTIONS_H
#define TROUPE_STORAGE_STORE_TRANSACTIONS_H

/* The run in whose name a row is written. */
struct store_run {
    const char *name;
    uint64_t generation;
};

/* The result of a group. If several causes apply, the store reports any one of them. */
enum store_group_outcome {
    STORE_GROUP_WRITTEN,
    STORE_GROUP_FENCED,   /* a row's run does not own its partition at the row's epoch */
    STORE_GROUP_OUTDATED, /* the store has a newer (epoch, version) of a row, or a purge mark */
    STORE_GROUP_LOCKED,   /* another database session has locked a row, in any table */
    STORE_GROUP_GAP,      /* a row has a gap: see store_base and store_entries.h */
    /* An application's table has refused a row. DUPLICATE: by a unique or exclusion constraint. */
    STORE_GROUP_REFUSED,
    STORE_GROUP_DUPLICATE,
    STORE_GROUP_FOUND, /* only with `resolves`: the store has exactly the row in question */
};

struct store_group {
    /* in, only with `resolves` */
    uint64_t unless_epoch, unless_version;
    /* out */
    uint8_t outcome; /* enum store_group_outcome */
    size_t culprit;  /* unless WRITTEN: the index in `rows` of a row that caused the outcome */
    /* In the arena. LOCKED: describes the session, or is "". REFUSED, DUPLICATE: "TABLE: REASON" or
     * "REASON", which names the constraint as far as the database does. Otherwise NULL. */
    const char *why;
};

/* TRANSACT: writes groups of rows, each group whole or not at all. A group that is not written does
 * not affect the others. A group is written only if, for each of its rows:
 *
 * - runs[row.run] owns the row's partition at exactly row.epoch. The run need not be the caller's,
 *   nor active. A concurrent claim or transfer either waits for the request or is visible to it.
 * - The stored (epoch, version) is <= the row's; equality is an idempotent repeat. If the store has
 *   no row, the name has no mark at or above the row's (epoch, version).
 * - The row has no gap, and no other session keeps it locked after a short wait.
 * - The application's tables accept it, if row.tables is STORE_TABLES_STATE. Unlike in SAVE, a
 *   refusal or a lock in these tables leaves the whole group unwritten, and records nothing as
 *   behind. Deferred constraints count, and are checked once all rows of the group are written.
 *   The order of the rows does not matter to constraints. The group is also LOCKED while the map is
 *   being replaced, if it runs out of time, or while a restored entity awaits its comparison. A row
 *   that would become a conflict (conflicts.h) makes it OUTDATED, and no conflict is recorded.
 *
 * The tables cannot refuse a row that the store already has; it is written to them as in SAVE. Even
 * so, if a repeat after an unknown outcome is not WRITTEN, the first request may have been.
 *
 * A written row has the effects that it has in an owner's SAVE: wake row, collections, table rows,
 * and the outputs `behind` and `entry_keys`. Other sessions see all of a group appear at once.
 *
 * With `resolves`, each group has one row, and decides a transaction that is in doubt. If the
 * stored row has exactly (unless_epoch, unless_version), nothing is written, and the outcome is
 * FOUND. This is tested after the fence and before all other conditions. Otherwise the row is
 * written as in SAVE, so the application's tables cannot refuse it; if it becomes a conflict, it is
 * OUTDATED. A concurrent request that writes the row in question either commits first and is seen,
 * or finds the new row and is OUTDATED.
 *
 * A failover can lose such a resolution. The commit must not succeed on the new server then, so the
 * commit has a `server_limit`. A server with that number or a later one writes nothing, and the
 * request fails with TROUPE_EUNAVAILABLE. A restored database counts as a later server.
 *
 * Rows must be in the order of store_sort_rows, with one row per entity. Rows of one partition may
 * differ in run and epoch. Each group has at least one row. row.tables must not be
 * STORE_TABLES_BEHIND, except with `resolves`. */
struct store_transact {
    /* in; the arrays must stay valid until done */
    const struct store_run *runs; /* runs[0] is the caller's own */
    size_t runs_n;
    struct store_row *rows; /* at most STORE_ROWS_MAX */
    size_t rows_n;
    struct store_group *groups;
    size_t groups_n;
    bool resolves;
    uint64_t server_limit; /* as store_request.server; 0: any server */
    uint64_t mark_secret;  /* see store_mark_hash */
};

#endif
