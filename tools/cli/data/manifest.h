/* The folder of `troupe export --all`: KIND.jsonl for each kind, and manifest.json, which is
 * written last and says what the files have. KIND.reserved.ndjson has the ids of deleted parents,
 * and its own entry in "kinds", with "reserved": true. The files are listed in import order.
 *
 *   {"format": 1, "entities": 2, "kinds": [{"kind": "user", "entities": 2, "sha256": "9f…"}]} */
#ifndef TROUPE_TOOLS_CLI_DATA_MANIFEST_H
#define TROUPE_TOOLS_CLI_DATA_MANIFEST_H

#include <limits.h>

#include "tools/cli/csv/csv.h"
#include "tools/cli/data/inventory.h"

enum { MANIFEST_SUM_BYTES = 65 };

struct manifest_kind {
    char kind[INVENTORY_KIND_BYTES];
    bool is_reserved;           /* the file has reserved ids instead of states */
    uint64_t entities, entries; /* each has one line */
    unsigned rank;              /* files with a lower rank are imported first; only for writing */
    char sha256[MANIFEST_SUM_BYTES];
};

/* Zeroed before, but for the folder. */
struct manifest {
    const char *folder;
    struct manifest_kind *kinds;
    size_t kinds_n;
    json_t *parents; /* the claimable parents of each kind: {"gig": ["org"]}; may be NULL */
    json_t *mapped;  /* the parents that have a map: {"org": true}; may be NULL */
};

/* Returns what the file's `entities` counts, for messages. */
static inline const char *manifest_noun(const struct manifest_kind *kind)
{
    return kind->is_reserved ? "reserved id" : "state";
}

void manifest_close(struct manifest *manifest);
/* Returns the kind's entry; NULL: there is none. */
struct manifest_kind *manifest_find(const struct manifest *manifest, const char *kind,
                                    bool is_reserved);
/* Adds an entry, and may move the others. NULL: out of memory. */
struct manifest_kind *manifest_add(struct manifest *manifest, const char *kind, bool is_reserved);
/* Records that `child` may inherit roles from the claimable kind `parent`. Returns false if out of
 * memory. */
bool manifest_add_parent(struct manifest *manifest, const char *child, const char *parent,
                         bool is_mapped);
/* Returns whether the kind is a claimable parent whose reserved ids are missing because of a map.
 */
bool manifest_is_mapped(const struct manifest *manifest, const char *kind);
/* Returns the kind's claimable parent at that index, or NULL after the last. */
const char *manifest_parent(const struct manifest *manifest, const char *kind, size_t index);
/* Returns whether the kind is a claimable parent. */
bool manifest_is_parent(const struct manifest *manifest, const char *kind);
/* Returns the number of states. */
uint64_t manifest_entities(const struct manifest *manifest);
/* Returns the path of a kind's file, in `path`. */
const char *manifest_path(const struct manifest *manifest, const struct manifest_kind *kind,
                          char path[PATH_MAX]);

/* Sorts, syncs and sums the files, then writes the manifest. On failure, fills `why`. */
bool manifest_write(struct manifest *manifest, char why[CSV_WHY_BYTES]);
/* Reads the manifest. False with why. */
bool manifest_read(struct manifest *manifest, char why[CSV_WHY_BYTES]);
/* Returns whether a kind's file is as it was written; false with why. */
bool manifest_verify(const struct manifest *manifest, const struct manifest_kind *kind,
                     char why[CSV_WHY_BYTES]);

#endif
