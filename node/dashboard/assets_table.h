/* The table of files that EmbedAssets.cmake generates from node/dashboard/dist. */
#ifndef TROUPE_NODE_DASHBOARD_ASSETS_TABLE_H
#define TROUPE_NODE_DASHBOARD_ASSETS_TABLE_H

#include "node/dashboard/assets.h"

extern const struct web_asset web_assets[]; /* the last has no path */

#endif
