/* The entities of an author's kinds that a scenario knows of: those that were called, and those
 * that some node has saved. Of each it knows what clients were promised: a version that was
 * acknowledged as durable is in the store from then on, or a later one. */
#ifndef TROUPE_TOOLS_SIM_KNOWN_H
#define TROUPE_TOOLS_SIM_KNOWN_H

#include "tools/sim/world.h"

enum { KNOWN_BUCKETS = 4096 };

/* As an entity was at one moment. */
struct known_state {
    bool exists;
    uint64_t version;
    struct troupe_bytes saved; /* as `save` writes it */
};

struct known {
    struct world *w;
    struct known *next, *next_in_bucket;
    const struct troupe_kind *kind;
    struct troupe_bytes id; /* with a NUL behind it */
    uint64_t hash;
    uint32_t partition_id;
    uint64_t promised; /* the highest version that was acknowledged as durable */
    struct known_state now, before;
    bool is_seen;      /* ending.c has its state */
    bool is_transient; /* … which has had changes that may be lost */
    size_t place;      /* for verdict.c */
};

struct known_all {
    struct world *w;
    struct known *first, **last;
    size_t n;
    struct known *buckets[KNOWN_BUCKETS];
    struct arena arena; /* of everything here, to the end of the scenario */
};

void known_open(struct known_all *all, struct world *w);
void known_close(struct known_all *all);
/* The entity of that name, which is known from now on. */
struct known *known_get(struct known_all *all, const struct troupe_kind *kind,
                        struct troupe_bytes id);
/* A client was told that this version is durable. */
void known_promise(struct world *w, struct known *entity, uint64_t version);
/* A node has saved that row. */
void known_saved(struct world *w, const struct store_key *key, const struct store_row *now);

#endif
