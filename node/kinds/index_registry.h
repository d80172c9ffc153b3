/* The indexes that the cluster maintains, whether or not this node's code declares them.
 *
 * A node lists "$index.KIND.NAME.NUMBER.REVISION.VERSION.RULE:0" in its row for each index that it
 * declares. When all nodes do, the entry joins the cluster's list, with a random *build* in place
 * of the 0. The same commit starts that build in the store. An index that is being dropped has the
 * revision 0. If nodes declare it, they register it again when the drop has ended.
 *
 * Each node *confirms* the cluster's entries by their hash, "$indexes:HASH". From then on, each
 * change that it makes has the rows of these indexes, or placeholders. */
#ifndef TROUPE_NODE_KINDS_INDEX_REGISTRY_H
#define TROUPE_NODE_KINDS_INDEX_REGISTRY_H

#include "node/kinds/kinds.h"
#include "proto/index/declared.h"

enum {
    REGISTRY_MAX = 128,
    REGISTRY_ENTRY_BYTES = 2 * NAME_KIND_BYTES_MAX + 56,
};

/* A change of an entry that this node is to propose. */
enum index_request { INDEX_KEEP, INDEX_REFRESH, INDEX_DROP, INDEX_REMOVE };

/* A new rule is registered only when no stale rows are left, because they can have data that only
 * the old rule protects. The backfill finds that out on request. */
enum index_freshness { FRESHNESS_UNWANTED, FRESHNESS_WANTED, FRESHNESS_CONFIRMED };

/* Stands between an entry's old and new rule. It differs from every declared rule, so no node shows
 * stale rows or writes rows of another version. Earlier rows may still be unsaved, so the entry
 * begins a *barrier*: a build under another number, in which each partition's owner only reports
 * that it has saved them. Queries do not wait for it. */
#define REGISTRY_RULE_CHANGING UINT32_MAX

struct registered_index {
    char kind[NAME_KIND_BYTES_MAX + 1], name[NAME_KIND_BYTES_MAX + 1];
    uint64_t number;
    uint32_t revision, build;
    uint32_t version, rule;     /* see index_conflicts */
    enum index_request request; /* lasts as long as `build` */
    bool has_skipped;           /* lasts as long as `build`: see registry_note_skipped */
    enum index_freshness freshness;
};

struct index_registry {
    struct registered_index all[REGISTRY_MAX]; /* sorted by kind, name and number */
    size_t n;
    uint32_t hash;     /* 0: there are no entries */
    bool was_used;     /* there has been an entry since the node started */
    bool is_unread;    /* this run has not renewed yet, so no backfill has waited for it */
    uint32_t revision; /* grows with the entries' and the code's changes, and FRESHNESS_WANTED */
    const char *unconfirmed; /* an active node that has not confirmed the entries, or NULL */
    uint64_t learned_ns;     /* when the node learned the entries, or of a later failover */
    uint64_t server;         /* of the last renewal */

    struct store_index_change changes[3 * REGISTRY_MAX]; /* of the last proposal */
    size_t changes_n;
    uint64_t server_limit; /* of the last proposal */
};

static inline bool registry_is_dropping(const struct registered_index *index)
{
    return index->revision == 0;
}

/* Returns whether a node with this declaration may answer queries from the entry's rows. */
static inline bool registry_can_serve(const struct registered_index *entry,
                                      const struct troupe_index *declared)
{
    return !registry_is_dropping(entry) && entry->request < INDEX_DROP &&
           !index_conflicts(declared, entry->version, entry->rule);
}

/* Returns the entry of an index, also one that is being dropped, or NULL. */
const struct registered_index *registry_find(const struct kinds *kinds, uint64_t number);
/* Returns the number of the index's barrier: see REGISTRY_RULE_CHANGING. */
uint64_t registry_barrier(const struct registered_index *index);
/* Returns whether the name in a list of kinds belongs to the registry. */
bool registry_is_entry(struct troupe_bytes name);
/* Returns an active node that declares the index in any revision, or NULL. */
const char *registry_declarer(const struct kinds *kinds, const struct registered_index *index);
/* Returns whether something keeps this node's version of the index from being registered, and
 * writes what it is. */
bool registry_obstacle(const struct kinds *kinds, const struct kind *k,
                       const struct troupe_index *index, char why[KINDS_WHY_BYTES]);
/* Proposes a change of the entry, until it has another build. */
void registry_request(struct kinds *kinds, const struct registered_index *index,
                      enum index_request request);
/* Records that the current build has left out an entity, so that a refresh must follow it. */
void registry_note_skipped(struct kinds *kinds, uint64_t number);
/* Records that the store has no stale rows of the index, if a new rule waits for that. */
void registry_note_fresh(struct kinds *kinds, const struct registered_index *index);

/* ---- for this folder ---- */

struct kinds_list;

/* Returns the entry that a declared index would have, without a build. */
struct registered_index registry__declared(const struct kind *k, const struct troupe_index *index);
/* Convert between an entry and its name in a list. */
struct troupe_bytes registry__name(const struct registered_index *index,
                                   char text[REGISTRY_ENTRY_BYTES]);
bool registry__parse(struct troupe_bytes name, struct registered_index *out);
/* Adds this node's confirmation and declarations to the list for its row. */
void registry__add_own(const struct kinds *kinds, struct kinds_list *list);
/* Reads the list and the rows that a renewal has brought. Returns whether the entries have changed.
 * Only renewals arrive in order, and a node must never go back on its confirmation. */
bool registry__learn(struct kinds *kinds);
/* Gives each kind its entries, after they or the kinds have changed. */
void registry__assign(struct kinds *kinds);
/* Returns whether the list has exactly the entries that were learned. */
bool registry__matches(const struct kinds *kinds, const char *list);
/* Updates the entries of a proposed list, and sets the registry's `changes`. */
void registry__propose(struct kinds *kinds, struct kinds_list *list);

#endif
