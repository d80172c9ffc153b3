/* Resolves PostgreSQL's partitions to their root table, so that a map covers all rows.
 *
 * A table that inherits from one parent and adds no columns counts as a partition too. A table is
 * not treated as a partition if a sibling's foreign key on the same columns references another
 * table, because the root then mixes unrelated ids.
 *
 * Call the functions in a transaction. Results are in the arena, or in that of the database. NULL:
 * see db->error. */
#ifndef TROUPE_TOOLS_MAP_COMMON_PARTITIONS_H
#define TROUPE_TOOLS_MAP_COMMON_PARTITIONS_H

#include "proto/map/sqlmap.h"
#include "tools/map/common/catalog.h"

/* Returns the root of a table, or the table itself. A root without a primary key gets the one that
 * its partitions agree on. */
struct table *partitions_root(struct arena *arena, struct db *db, const char *name);
/* Returns the roots that reference `parent`, and then NULL. Foreign keys from and to partitions
 * count as those of their roots. A parent table comes before the tables that extend it. */
struct table **partitions_children(struct arena *arena, struct db *db, const struct table *parent);
/* Returns "1" if a query of `ancestor` includes the rows of `table`, else "". */
const char *partitions_includes(struct db *db, const struct table *ancestor,
                                const struct table *table);
/* Returns a message if a map with `in` names a partition instead of its root, else "". */
const char *partitions_named(struct db *db, const struct sqlmap *map);

#endif
