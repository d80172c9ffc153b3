/* Between the parts of maps_sqlite. */
#ifndef TROUPE_TOOLS_MAP_INSTALL_MAPS_SQLITE_H
#define TROUPE_TOOLS_MAP_INSTALL_MAPS_SQLITE_H

#include "tools/map/install/maps.h"

#define NOW_MS "CAST((julianday('now') - 2440587.5) * 86400000 AS INTEGER)"

/* Puts the triggers of the map with this id on the tables of its `-- rows:`, and notes them in
 * troupe_trigger. Sets installed->tables_n, and adds to its advice. Fails as maps_ops.install does.
 */
bool maps__sqlite_triggers(struct map_session *session, const struct sqlmap *map, const char *id,
                           struct maps_installed *installed);

#endif
