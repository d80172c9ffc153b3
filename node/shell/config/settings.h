/* Tells operators a running node's settings (`$node settings`), and lets them change one
 * (`$node log_level`). */
#ifndef TROUPE_NODE_SHELL_CONFIG_SETTINGS_H
#define TROUPE_NODE_SHELL_CONFIG_SETTINGS_H

#include "node/effects/outside.h"
#include "node/shell/config/config.h"

/* Fills in what `outside` has of settings. Once in a process: the text is kept in a static place.
 */
void settings_offer(const struct config *config, struct outside *outside);

#endif
