/* Builds rows with collections, for the tests of all stores. */
#ifndef TROUPE_TESTS_UNIT_STORAGE_CONTRACT_ENTRIES_RIG_H
#define TROUPE_TESTS_UNIT_STORAGE_CONTRACT_ENTRIES_RIG_H

#include "common/base/section.h"
#include "tests/unit/storage/contract/parts.h"

/* Appends a change, and raises `head`. A value with NULL data deletes the key. The entry's version
 * is UINT32_MAX. */
void contract_change(struct arena *a, struct section_collection *c, struct troupe_bytes key,
                     struct troupe_bytes value);
/* Appends a value to a log. */
void contract_push(struct arena *a, struct section_collection *c, const char *value);
/* Returns a `dedup` column that lists these collections. */
struct troupe_bytes contract_section(struct arena *a, const struct section_collection *all,
                                     size_t n);
/* Saves the entity k/`id` in partition 5 as run 1 of "a". Its table "t" has the entries ""="" and
 * "é"="1". Its log "l" has 2^53 - 2 = "old", which is trimmed, and 2^53 - 1 = "new". A hidden and a
 * dropped collection have one entry each. The collections' numbers are 1 to 4. */
void contract_save_sample(struct contract_store *s, uint64_t epoch, const char *id);

#endif
