/* Wrong words about owners, and whether they are forgotten. See false_owners.c. */
#ifndef TROUPE_TOOLS_SIM_FAULTS_FALSE_OWNERS_H
#define TROUPE_TOOLS_SIM_FAULTS_FALSE_OWNERS_H

#include <stdbool.h>

struct world;

/* Some node hears some. */
void poison_one(struct world *w);
/* No node has an epoch that is above the store's; else *why says which. */
bool poison_is_healed(const struct world *w, char why[64]);

#endif
