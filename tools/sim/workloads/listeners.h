/* Entities that subscribe to a topic, in scenarios with workers and topics.
 *
 * A client puts numbers on one post, and keeps a few listeners in memory, which subscribe to the
 * post's topic when they start. Each listener checks that the events come in their order, and that
 * `missed` counts exactly the events in between, or says that their number is unknown. */
#ifndef TROUPE_TOOLS_SIM_WORKLOADS_LISTENERS_H
#define TROUPE_TOOLS_SIM_WORKLOADS_LISTENERS_H

#define LISTENERS_POST "feed"

struct world;

void listeners_open(struct world *w);

#endif
