/* Connects the trail to the core: see node/entities/features.h. */
#include "node/trail/entity/trail.h"

const struct feature trail_feature = {
    .init = trail__init,
    .detach = trail__close,
    .stats = trail__stats,
};
