/* Which side keeps which entities of a kind, as the database tells. Ids are read in pages, each in
 * a short transaction that can write nothing. A function that returns false has left the reason in
 * db.error. */
#ifndef TROUPE_TOOLS_MAP_INSTALL_KEEPERS_H
#define TROUPE_TOOLS_MAP_INSTALL_KEEPERS_H

#include "tools/map/common/map.h"

/* The entities of one kind that a command is about. */
struct chosen {
    const char *kind;
    const char *where; /* NULL: no condition */
    const char **ids;  /* sorted, distinct */
    size_t ids_n;      /* 0: none are named */
    /* After choice_open. */
    struct sqlmap *map;
    uint32_t revision;
};

/* Takes apart the kind's map in use; to have none is an error. */
bool keepers_find_map(struct map_session *session, const char *kind, struct sqlmap *map,
                      uint32_t *revision);
/* Returns whether a node that tells this uid is of the session's cluster, or nothing tells. */
bool keepers_is_cluster(struct map_session *session, const char *uid);
/* In a transaction: has names mean what they mean in the kind's map. */
bool keepers_set_path(struct map_session *session, const char *kind);

struct kept {
    const char *id;
    bool by_troupe;
    /* For the caller; zeroed when the entity is added. */
    uint8_t end;
    bool lacks_rows; /* the reason in `why` */
    const char *why;
};

/* Entities of one kind: sorted by id, and distinct. Zeroed at first. */
struct kept_list {
    struct kept *all;
    size_t n, room;
    struct arena ids;
};

/* Which entities a kind stands for, if neither ids nor a condition choose them. */
enum { KEEPERS_WITH_ROWS = 1, KEEPERS_OF_TROUPE = 2 };

/* Adds the chosen entities to the list. Of those that it has, the ones found get `by_troupe` anew.
 * The map has `in`. */
bool keepers_list(struct map_session *session, const struct chosen *kind, unsigned which,
                  struct kept_list *list);
/* Adds the ids that a table has, for a map without `in`. */
bool keepers_list_table(struct map_session *session, const struct chosen *kind,
                        const struct sqlmap_rows *rows, struct kept_list *list);
/* Adds one entity; call keepers_sort after the last. */
void keepers_add(struct kept_list *list, struct troupe_bytes id, bool by_troupe);
void keepers_sort(struct kept_list *list);
void keepers_free(struct kept_list *list);

/* Sets `by_troupe` of some entities. */
bool keepers_look_up(struct map_session *session, const char *kind, struct kept *all, size_t n);
/* Has the database judge the kind's `where`. */
bool keepers_try_where(struct map_session *session, const struct chosen *kind);
/* Tells whether `in` has rows of an entity. */
bool keepers_has_rows(struct map_session *session, const struct chosen *kind, const char *id,
                      bool *has);

#define KEEPERS_NO_ROWS "the tables have no rows for it"

/* Returns KEEPERS_NO_ROWS and what may have been meant, for a typed id without rows. NULL: it has
 * rows, or they cannot be read. */
const char *keepers_missing(struct map_session *session, const struct chosen *kind, const char *id);

#define KEEPERS_UNKNOWN UINT64_MAX

/* Counts the entities that tables keep and have rows of, and Troupe's. KEEPERS_UNKNOWN: the tables
 * are locked, too large, or not the user's to read. */
void keepers_count(struct map_session *session, const struct sqlmap *map, uint64_t *tables_n,
                   uint64_t *troupe_n);
/* Counts only Troupe's. */
uint64_t keepers_count_troupe(struct map_session *session, const struct sqlmap *map);

#endif
