/* Lost takes, restores and conflicts. Part of the specification in store_tables.h.
 *
 * A take stores a *fingerprint* of the table rows that it has read, as the last bytes of the row's
 * `plans`. The fingerprint therefore follows the entity through handoffs and the trail.
 *
 * A restore of the tables can lose a take although the entity has its row, and so can a failover
 * that leaves a tombstone's base unchecked (struct store_base). So a SAVE with data for the tables,
 * a rescue and TABLES_WRITE check the `keeper` entry of a map with `in`. If the entry does not name
 * Troupe, the store locks it and runs `in`:
 *
 * - If the result has the row's fingerprint, the store repeats the take. An entity without a
 *   fingerprint, such as one created just before `map use`, is taken only if it has neither table
 *   rows nor a `keeper` entry. A tombstone without a fingerprint changes nothing.
 * - Otherwise the row becomes a *conflict*. The store moves it to a separate table, replaces it by
 *   an empty tombstone of the next version, and adds a note. The tables stay the keeper. SAVE
 * counts the row as skipped. A later row with the same fingerprint replaces the conflict's state.
 *
 * A restore can also bring back a `keeper` entry that names Troupe although the table rows are
 * newer. Such a *restored* entity stays behind, and BEHIND returns its state as of the restore.
 * TABLES_WRITE compares that state with the rows, and releases the entity or records a conflict.
 * They differ if `out` would change the result of `in`, or if a list or dictionary has more entries
 * in the rows. A migration of the mapped tables leads to the same comparison, with the state last
 * written to them.
 *
 * The memory store cannot be restored apart from its tables, so it omits this step. */
#ifndef TROUPE_STORAGE_CONFLICTS_H
#define TROUPE_STORAGE_CONFLICTS_H

#include <string.h>

#include "common/base/checksums/sha256.h"
#include "storage/store.h"

/* A fingerprint is this tag, followed by the first bytes of the SHA-256 of the result of `in`. */
#define STORE_FINGERPRINT_TAG "takenrow"

enum {
    STORE_FINGERPRINT_TAG_BYTES = sizeof STORE_FINGERPRINT_TAG - 1,
    /* The size of plans that hold nothing else. The store removes such plans from a tombstone once
     * it has checked the keeper, because SWEEP skips tombstones with plans. */
    STORE_FINGERPRINT_ONLY_BYTES = 21,
};

static inline void store_fingerprint_of(struct troupe_bytes json,
                                        uint8_t fingerprint[STORE_FINGERPRINT_BYTES])
{
    uint8_t digest[SHA256_BYTES];
    sha256_digest(json, digest);
    memcpy(fingerprint, STORE_FINGERPRINT_TAG, STORE_FINGERPRINT_TAG_BYTES);
    memcpy(fingerprint + STORE_FINGERPRINT_TAG_BYTES, digest,
           STORE_FINGERPRINT_BYTES - STORE_FINGERPRINT_TAG_BYTES);
}

/* Returns the fingerprint at the end of a row's plans; len 0: there is none. */
static inline struct troupe_bytes store_fingerprint_in(struct troupe_bytes plans)
{
    if (plans.len < STORE_FINGERPRINT_BYTES)
        return troupe_bytes_of("");
    const uint8_t *at = plans.data + plans.len - STORE_FINGERPRINT_BYTES;
    bool tagged = memcmp(at, STORE_FINGERPRINT_TAG, STORE_FINGERPRINT_TAG_BYTES) == 0;
    return troupe_bytes(at, tagged ? STORE_FINGERPRINT_BYTES : 0);
}

static inline bool store_has_only_fingerprint(const struct store_row *row)
{
    return row->deleted && row->plans.len == STORE_FINGERPRINT_ONLY_BYTES &&
           store_fingerprint_in(row->plans).len > 0;
}

/* Returns whether SWEEP can remove the row some time after it was saved. */
static inline bool store_may_sweep(const struct store_row *row)
{
    return (row->deleted && row->plans.len == 0) || store_has_only_fingerprint(row);
}

/* Returns whether `json`, the result of `in`, is what the row's take has read. */
static inline bool store_was_taken_from(const struct store_row *row, struct troupe_bytes json)
{
    struct troupe_bytes taken = store_fingerprint_in(row->plans);
    uint8_t now[STORE_FINGERPRINT_BYTES];
    store_fingerprint_of(json, now);
    return taken.len == 0 ? json.len == 0 : memcmp(taken.data, now, sizeof now) == 0;
}

/* Returns whether a rescue must skip the row of an entity that the tables keep. A give-back leaves
 * a tombstone above every earlier version; without one, the take has been lost. */
static inline bool store_rescue_is_late(const struct store_row *row, uint64_t stored_version)
{
    return store_fingerprint_in(row->plans).len == 0 ? !row->deleted
                                                     : stored_version > row->version;
}

#endif
