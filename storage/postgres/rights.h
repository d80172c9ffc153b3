/* The GRANT that mends a refusal for lack of rights (SQLSTATE 42501): docs/operations/postgresql.md
 * has all that nodes need. Pure. */
#ifndef TROUPE_POSTGRES_RIGHTS_H
#define TROUPE_POSTGRES_RIGHTS_H

#include <stdbool.h>

enum { PG_GRANT_BYTES = 160 };

/* Writes the statement for that role, from the server's message. Returns false if the message names
 * nothing of Troupe's. */
bool pg_missing_grant(const char *message, const char *role, char grant[PG_GRANT_BYTES]);

#endif
