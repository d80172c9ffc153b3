/* An entity's collections as a part of its row: loaded, saved and checked with it. See
 * node/collections/README.md. */
#ifndef TROUPE_NODE_COLLECTIONS_ENTITY_ENTRIES_H
#define TROUPE_NODE_COLLECTIONS_ENTITY_ENTRIES_H

#include "node/collections/collections.h"
#include "node/entities/entities_impl.h"

enum {
    ENTRIES_RETAIN_S = 60, /* of a reachable store: applied changes stay for reads in flight */
    ENTRIES_EARLY_BYTES = 16 << 10, /* pending changes from which an entity is saved at once */
    SYSTEM_KEY_BYTES_MAX = 40,
};

/* Exists for an entity whose row has a section. The section stays even without collections, so that
 * a save after a failover drops them again. */
struct entity_entries {
    struct collections set;
    struct list link;       /* in entries.retaining */
    struct list cache_link; /* in entries.caching */
    struct entity *e;
    uint32_t look_s;        /* when to look for expired changes, by entries.clock_s */
    size_t counted, cached; /* bytes of changes and of caches, included in entities.entity_bytes */
    uint64_t serial;        /* differs after the entity was loaded again */
    uint64_t fresh_ns;      /* the time of the load, until the first save; then 0 */
    bool staged;            /* created by the running callback */

    /* See system.h. */
    bool system_wrote;    /* an owner has staged changes */
    bool has_new_history; /* see history__skip_lost */
    uint8_t read_key_len;
    uint8_t read_key[SYSTEM_KEY_BYTES_MAX]; /* while the entity is partial: the last key read */
};

/* The state of the node (es->entries). */
struct entries {
    struct list retaining; /* entities with applied changes, by look_s */
    struct list caching;   /* entities with cached entries, least recently read first */
    uint32_t clock_s;      /* advances only while the store answers */
    uint64_t clock_ns;     /* when clock_s last advanced */
    uint64_t last_serial;
    struct entry_reads *reads; /* see entries_read.h; NULL until the first read */
    struct entry_figures figures;
};

static inline struct entity_entries *entity__entries(const struct entity *e)
{
    return e->extra == NULL ? NULL : e->extra->entries;
}

static inline struct collections *entity__collections(const struct entity *e)
{
    return entity__entries(e) == NULL ? NULL : &e->extra->entries->set;
}

static inline size_t entries__pending_bytes(const struct entity *e)
{
    return entity__entries(e) == NULL ? 0 : collections_pending_bytes(&e->extra->entries->set);
}

/* Returns es->entries, allocating it on first use. Returns NULL if out of memory. */
struct entries *entries__node(struct entities *es);
/* Forgets expired changes, and shrinks the caches. Call at each collect, if es->entries exists. */
void entries__tick(struct entities *es);

/* ---- callbacks ---- */

/* Returns the entity's collections for the callback's writes, and sets ctx->wrote. e->extra must
 * exist. Returns NULL if out of memory. */
struct collections *entries__stage(struct troupe_ctx *ctx);
/* Keeps the staged writes. */
void entries__keep(struct entities *es, struct entity *e);
/* Rolls the collections back to their newest mark. `marked` is false if the entity had none. */
void entries__roll_back(struct entities *es, struct entity *e, bool marked);

/* ---- the row ---- */

/* Reads the section of a snapshot. e->extra must exist. Returns 0,
 * TROUPE_EMALFORMED or TROUPE_ENOMEM. */
int entries__load(struct entities *es, struct entity *e, struct troupe_bytes bytes,
                  bool from_store);
/* Gives the entity an empty section, unless it has one. e->extra must exist. Returns NULL if out of
 * memory. */
struct entity_entries *entries__ensure(struct entities *es, struct entity *e);
/* Notes that the store has written the owner's row, and applied its changes. */
void entries__applied(struct entities *es, struct entity *e, const struct store_row *row);

/* Frees the collections of an entity that loses its state. */
void entries__forget(struct entities *es, struct entity *e);

/* ---- caching.c ---- */

/* Applies the limit of each collection's cache, and updates the memory estimate. */
void caching__count(struct entities *es, struct entity_entries *own);
/* Does the same after a read, and makes the entity the last to lose its caches. */
void caching__touch(struct entities *es, struct entity_entries *own);
/* Applies the node's limits. */
void caching__trim(struct entities *es);

#endif
