/* A kind for the simulation that is watched: posts. A post counts its calls, publishes each number,
 * and shows the last one. watchers.c knows what must be seen. */
#ifndef TROUPE_TOOLS_SIM_WORKLOADS_POST_H
#define TROUPE_TOOLS_SIM_WORKLOADS_POST_H

#include "troupe/entity.h"

/* Its method `put` is durable, and answers the number, 8 bytes as they are in memory. */
extern const struct troupe_kind post_kind;

#endif
