/* Holds the rows of states that the kind's map would misread, for example after new code has moved
 * a mapped field (proto/map/fit.h). Each node compares the installed maps with the code that it
 * runs, so it does not matter how the code or the map arrived. */
#ifndef TROUPE_NODE_MAPS_MAP_FIT_H
#define TROUPE_NODE_MAPS_MAP_FIT_H

#include "node/entities/entities_impl.h"
#include "node/maps/maps.h"
#include "proto/json/json.h"
#include "proto/map/reads.h"

/* Returns 0 or TROUPE_ENOMEM. Call map_fit__close even after a failure. */
int map_fit__init(struct entities *es);
void map_fit__close(struct entities *es);
uint64_t map_fit__next_ns(const struct entities *es);
bool map_fit__is_out(const struct entities *es);

/* Returns 0 if `out` may run on the state. Errors, described in `why`: TROUPE_EINVAL (a misfit),
 * TROUPE_EUNAVAILABLE (the node has not received the map yet), TROUPE_ENOMEM. */
int map_fit__check(struct entities *es, const struct kind *k, struct troupe_bytes json,
                   char why[JSON_WHY_BYTES]);
/* Returns whether the kind's map reads a field that the new code `def` would not supply. Also
 * returns true if the node cannot tell yet. */
bool map_fit__may_miss(const struct entities *es, const struct kind *k,
                       const struct troupe_kind *def, const char *field);
/* Returns whether the new code `def` drops a field that the map reads, while the rows would not be
 * held for that. Writes the field to `path`. Only an inferred schema allows this. */
bool map_fit__drops_unnoticed(const struct entities *es, const struct kind *k,
                              const struct troupe_kind *def, char path[MAP_PATH_BYTES]);
/* Returns whether a state of kinds->all[kind] has been a misfit for its current map and code. */
bool map_fit__has_held(const struct entities *es, size_t kind);

#endif
