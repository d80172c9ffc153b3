/* Decides whether a map's `out` may run on a state, given the code that has produced the state.
 *
 * `out` writes NULL, or deletes child rows, where it reads a member that the state lacks. That is
 * right for a declared field without a value. It erases the application's data if new code has
 * moved, renamed or removed the field. So a state is a *misfit* if it lacks something that `out`
 * reads and the kind's schema does not declare that either. A field that is no longer declared but
 * is still in the state is harmless.
 *
 * A schema that was inferred from initial values omits optional members and the contents of lists.
 * There, a missing member is a misfit only if a draft reads it, or if the kind has a version and so
 * may have moved the member.
 *
 * The SDKs keep undeclared fields in the state, so only an upgrade or another map separates a field
 * from its column. Until one of these happens, a map is trusted wherever the schema leaves room for
 * doubt: its author may know of members that the schema omits. Pure. */
#ifndef TROUPE_PROTO_MAP_FIT_H
#define TROUPE_PROTO_MAP_FIT_H

#include "proto/map/reads.h"

struct map_kind {
    struct troupe_bytes schema; /* of the state; references may point into its "$defs" */
    uint32_t version;
    const char *const *collections;
    size_t collections_n;
    /* The version has not been raised under a map, and no map was installed ahead of its code. */
    bool is_unchanged;
};

/* A read that the kind's schema does not cover. */
struct map_suspect {
    const struct map_read *read;
    unsigned declared_n; /* steps that the schema declares; all of them if only the type differs */
    struct map_suspect *next;
};

struct map_misfit {
    char path[MAP_PATH_BYTES];
    bool is_missing; /* otherwise the field has another structure than `out` expects */
};

/* Sets *suspects to a list in the arena, which is empty if every state of the kind fits. Returns
 * false when out of memory. */
bool map_suspects_find(const struct map_read *reads, const struct map_kind *kind,
                       struct arena *arena, struct map_suspect **suspects);
/* Returns whether the state, which is valid JSON, is a misfit, and describes that in *misfit. */
bool map_misfit_find(const struct map_suspect *suspects, struct troupe_bytes state,
                     struct map_misfit *misfit);

#endif
