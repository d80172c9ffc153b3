/* How a store gets its schema. An empty database gets storage/schema/<store>/schema.sql. An
 * existing one takes the numbered steps of storage/migrations/<store>/ that it lacks. The version
 * of a schema is the number of the last step that it includes. cmake/TroupeEmbed.cmake compiles the
 * files in. Never edit a step that has been released; add a new step.
 *
 * A schema belongs to one protocol (cluster/protocol.h), and only nodes of that protocol can
 * register. The step that changes the protocol is refused while a node is live: that is, while it
 * renews its lease. That step also fences the runs that are merely silent (STORE_RENUMBERED), so
 * safety does not depend on any clock. */
#ifndef TROUPE_STORAGE_MIGRATION_H
#define TROUPE_STORAGE_MIGRATION_H

#include "storage/store.h"

struct store_migration {
    uint32_t version; /* 1, 2, 3, … */
    const char *name; /* "0001_tables" */
    const char *sql;  /* any number of statements */
};

/* The protocol that this program registers with, and its first schema versions. The store cannot
 * include cluster/protocol.h, so node/membership/rows.c checks that the numbers are equal. */
#define MIGRATION_PROTOCOL 6
enum { MIGRATION_PROTOCOL_POSTGRES = 30, MIGRATION_PROTOCOL_SQLITE = 16 };

/* An active lease is recent for its TTL after a renewal, but at most this long. The TTL of a node
 * that is alone is minutes, although it renews every second. */
enum { MIGRATION_SILENCE_MS = 10000 };

struct migration_lease {
    bool found;
    char name[STORE_NAME_BYTES_MAX + 1], cluster[STORE_NAME_BYTES_MAX + 1];
    int64_t renewed_ms; /* by the store's clock */
};

/* Finds the last renewed of the recent leases in all clusters of a database, unless the schema
 * already belongs to this protocol. Returns 0, or an error that is passed on. */
typedef int (*migration_find_fn)(void *db, struct migration_lease *lease,
                                 char errmsg[STORE_ERRMSG_BYTES]);

/* Blocks until no lease is recent, and returns 0; or until one is renewed, and returns
 * TROUPE_EVERSION with errmsg. Reports one line if it has to wait. */
int migration_await_silence(migration_find_fn find, void *db,
                            void (*report)(void *data, const char *line), void *data,
                            char errmsg[STORE_ERRMSG_BYTES]);
/* Returns TROUPE_EVERSION, with errmsg, if a lease is recent. For the migration's transaction,
 * after migration_await_silence and with registrations locked out. */
int migration_check_silence(migration_find_fn find, void *db, char errmsg[STORE_ERRMSG_BYTES]);

#endif
