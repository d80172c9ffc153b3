/* The shared steps of the commands about maps in use, in any database. A function that returns
 * false has left the reason in db.error. */
#ifndef TROUPE_TOOLS_MAP_INSTALL_CHANGE_H
#define TROUPE_TOOLS_MAP_INSTALL_CHANGE_H

#include "tools/map/install/maps.h"

/* A map in use, as maps_ops.list tells. */
struct map_facts {
    const char *kind, *source;
    uint32_t revision; /* 0: the kind has no map */
    bool reads, writes;
    uint64_t notes_n, notes_age_ms, behind_n, refused_n;
};

const struct maps_ops *change_ops(const struct map_session *session);
/* Checks the user's rights on the store, and finds the cluster. */
bool change_open(struct map_session *session, bool changes);

/* Takes a row of maps_ops.list; the texts are the row's. */
struct map_facts change_facts_of(const struct db_rows *rows, size_t row);
/* Looks up a kind's map; `source` only on demand, as it stays in the arena. */
bool change_facts(struct map_session *session, const char *kind, bool source,
                  struct map_facts *facts);
/* Prints why tables refuse entities of the kind. */
bool change_print_refusals(struct map_session *session, const char *kind);

/* Refuses to replace a map with `in` by one without, while the tables keep an entity that was given
 * back: Troupe would keep everything, and have only a tombstone of that one. `sql` gives the id of
 * such an entity, for a cluster's id and a kind. */
bool change_check_given_back(struct map_session *session, const struct sqlmap *map,
                             const char *sql);

/* Fails with the reason why a kind with collections cannot have a map with `in`. */
bool change_refuse_collections(struct map_session *session, const char *kind);

/* Runs `work` in a transaction that has the kind's map to itself. While others hold locks it begins
 * anew, until the time is over. */
bool change_map(struct map_session *session, const char *kind, uint32_t timeout_ms,
                bool (*work)(struct map_session *session, void *data), void *data);
/* Notes all that Troupe keeps of the kind as behind, and counts it. */
bool change_note_behind(struct map_session *session, const char *kind, uint32_t timeout_ms,
                        uint64_t *n);

/* ---- conflicts.c ---- */

/* Returns the ids of the kind's entities that have conflicts. Call db_rows_free. */
bool change_list_conflicts(struct map_session *session, const char *kind, struct db_rows *ids);
bool change_count_conflicts(struct map_session *session, const char *kind, uint64_t *n);

/* ---- nodes.c ---- */

/* In a transaction: makes the cluster's kinds name this revision; 0: no map. */
bool nodes_announce(struct map_session *session, const char *kind, uint32_t revision);
/* In a transaction: tells the nodes that the map may be ahead of the kind's code
 * (node/kinds/maps.c). The mark stays until the map is dropped. */
bool nodes_announce_change(struct map_session *session, const char *kind);
/* Refuses a map with `in` for a kind with a registered index. With `locked`, no index can be
 * registered until the transaction ends. */
bool nodes_review_indexes(struct map_session *session, const struct sqlmap *map, bool locked);
/* Counts the nodes that run. */
bool nodes_count(struct map_session *session, size_t *n);
/* Returns whether the cluster has the kind, or the database does not tell; else *meant is one with
 * a name like it, or NULL. */
bool nodes_have_kind(struct map_session *session, const char *kind, const char **meant);
/* Waits until each running node has confirmed the revision. Sets *n to their number. */
bool nodes_wait(struct map_session *session, const char *kind, uint32_t revision,
                uint32_t timeout_ms, size_t *n);
/* Waits likewise, before a command changes anything. */
bool nodes_confirmed(struct map_session *session, const char *kind, uint32_t revision,
                     uint32_t timeout_ms);

#endif
