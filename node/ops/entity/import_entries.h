/* The entries of an $import (ImportEntries in proto/inventory.proto).
 *
 * Entries go into hidden collections, which replace the visible ones in the commit of the state. An
 * *upload* fills them with several requests. It is identified by their random numbers, and counts
 * their changes, so it notices another import, a deletion or a lost commit. The next import drops
 * the hidden collections of an abandoned upload.
 *
 * An import compares entries by a *digest*: the sum of their hashes, in any order. */
#ifndef TROUPE_NODE_OPS_ENTITY_IMPORT_ENTRIES_H
#define TROUPE_NODE_OPS_ENTITY_IMPORT_ENTRIES_H

#include "inventory.pb-c.h"
#include "node/entities/entities_impl.h"

struct imported_entries {
    const Troupe__Rpc__ImportEntries *part;
    uint32_t version; /* of the state */
    bool dry_run;
    struct troupe_bytes judged; /* set by import_entries__check, for offer.judged */
};

/* ---- import_entries.c: a function that returns false or NULL has failed the call ---- */

/* Validates the part, and converts its values to their saved form in place. */
bool import_entries__check(struct troupe_ctx *ctx, struct imported_entries *in);
/* Returns the text for offer.bounds. */
const char *import_entries__bounds(struct troupe_ctx *ctx, const struct imported_entries *in);
/* Saves a part that is not the last, and replies. An absent entity stays absent. */
void import_entries__upload(struct troupe_ctx *ctx, const struct imported_entries *in);
/* Stages the last part, and that the imported collections replace all others. */
bool import_entries__reveal(struct troupe_ctx *ctx, const struct imported_entries *in);

/* ---- import_compare.c ---- */

/* Returns the digest of the staged entries in the hidden or the visible collections. That of the
 * visible ones includes the bounds of the logs. */
uint64_t import_entries__digest(const struct troupe_ctx *ctx, bool hidden);
/* Returns whether the entity has a visible collection. */
bool import_entries__exist(const struct entity *e);
/* Reads all visible entries, and replies SAME if they have this digest, or else ALREADY_EXISTS. */
void import_entries__compare(struct troupe_ctx *ctx, uint64_t digest);

#endif
