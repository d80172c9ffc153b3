/* The cluster's record of its kinds. Part of the specification in store.h, which includes this
 * file. The record has no size limit.
 *
 * - The *list* has the open kinds, and their policies, indexes and maps (node/kinds/kinds.h). A
 *   store keeps one row per entry. Requests carry it as the text "NAME:NUMBER,NAME:NUMBER", with
 *   distinct names of printable ASCII, without quotation marks or backslashes.
 * - The *layouts* describe the fields that a kind has had (proto/layout/layout.h). */
#ifndef TROUPE_STORAGE_STORE_KINDS_H
#define TROUPE_STORAGE_STORE_KINDS_H

/* KINDS: replaces the list with `is`, if it still equals `was` (compare and set). Deletes the
 * layouts of the kinds that leave the list. TROUPE_EFENCED if the caller's row is not active. */
struct store_kinds {
    /* in */
    const char *name;
    uint64_t generation;
    const char *was, *is;
    const struct store_index_change *indexes; /* distinct numbers; see store_indexes.h */
    size_t indexes_n;
    uint64_t server_limit; /* as in TRANSACT */
    /* out */
    bool done; /* false: the stored list differs from `was`; the next renewal returns it */
};

struct store_layout {
    const char *kind;
    uint64_t hash;    /* of `version` and `text`; below 2^63 */
    uint32_t version; /* of the kind's states */
    bool saved;       /* states may have this layout; false: code with it was only accepted */
    const char *text; /* opaque to the store */
};

/* LAYOUTS: reads the whole record. It needs no registration: a cluster that does not exist yet has
 * an empty record. */
struct store_layouts {
    /* out, in the arena */
    const char *kinds_open;   /* the list */
    struct store_layout *all; /* ordered by kind and hash */
    size_t n;
};

/* LAYOUTS_ADD: adds the layouts that the record lacks. `saved` only ever changes to true, so
 * requests can repeat, and come in any order. */
struct store_layouts_add {
    /* in */
    const struct store_layout *all; /* distinct; must stay valid until done */
    size_t n;
};

#endif
