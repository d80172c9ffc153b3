/* troupe purge --everywhere and --again: what their files share. */
#ifndef TROUPE_TOOLS_MAP_DATA_FORGET_H
#define TROUPE_TOOLS_MAP_DATA_FORGET_H

#include "tools/cli/data/purge.h"
#include "tools/map/data/refers.h"

/* An entity that is to go. */
struct forget_subject {
    const struct purge_entry *entry;
    const struct refers_place *places;
    /* By name, the entities that were called for a reference: false if they only have its id. */
    json_t *referrers;
    json_t *pending; /* by name, the unfinished entities: {status, message, kept_by_tables} */
    json_t *left;    /* rows that stay: [{table, column, rows, why, cared_for}] */
    /* Entries, states and index rows that stay: [{kind, in, collection, match, entries, examples,
     * cared_for}] */
    json_t *entries;
    json_t *histories;      /* keys: the entities whose records are FORGET_MATCH_UNSURE */
    const char *unsearched; /* why some entries were not searched, or NULL */
    struct purge_dropped dropped;
    bool purged;
    bool was_there; /* the cluster had something of it */
};

struct forget {
    struct purge_order order;
    struct map_session session;
    struct connection *connection;
    struct refers refers;
    struct forget_subject *subjects;
    size_t n;
    bool has_history; /* some entities may have history records */
    bool unreached;   /* a call has had no answer: no more are made */
};

/* Returns whether the place has references to the subject, in rows of known entities. */
static inline bool forget__is_referring(const struct refers_place *p)
{
    return p->map != NULL && p->column != NULL && p->of->owner != NULL;
}

/* ---- forget_entries.c ---- */

enum forget_match {
    FORGET_MATCH_NONE,
    FORGET_MATCH_NUMBER, /* a number like the id, in a member whose name does not suggest one */
    FORGET_MATCH_ID,     /* the id alone, which may mean something else */
    FORGET_MATCH_NAME,   /* KIND/ID */
    FORGET_MATCH_UNSURE, /* the record of a forget call, which may have erased nothing of it */
};

enum forget_source { FORGET_IN_ENTRY, FORGET_IN_STATE, FORGET_IN_INDEX, FORGET_SOURCES_N };

/* An entry, a state or an index row. */
struct forget_entry {
    enum forget_source source;
    const char *kind, *id, *collection; /* the collection is "" unless the source is an entry */
    enum forget_match match;
    bool is_callable; /* false if the id has a NUL byte, which `id` shows as ? */
};

typedef void (*forget_entry_cb)(void *data, const struct forget_entry *entry);

/* Calls `found` for each saved state, index row and entry that mentions the subject, except in
 * system collections. `kind` selects their owners; NULL means all. Each search has the whole
 * timeout. A failure sets s->unsearched, so that the subject is not done. */
void forget__search_entries(struct forget *f, struct forget_subject *s, const char *kind,
                            forget_entry_cb found, void *data);
/* Searches the histories of the map's kind for the records of forgetting the subject. A record is
 * FORGET_MATCH_NAME if it shows the removal of KIND/ID from the state. The id alone proves
 * nothing, because the method may have removed an equal string for another reason. */
void forget__search_records(struct forget *f, struct forget_subject *s, const struct sqlmap *map,
                            forget_entry_cb found, void *data);
/* Returns whether the kind's map refers to the subject's kind, and names a forget method. */
bool forget__is_forgotten_by(const struct forget_subject *s, const char *kind);
/* Fills in s->entries. */
void forget__count_entries(struct forget *f, struct forget_subject *s);

/* ---- forget_newer.c ---- */

/* Marks the subjects as pending that were saved after their recorded purge. False: see db.error. */
bool forget__spare_newer(struct forget *f);

/* ---- forget_calls.c; false: see db.error ---- */

/* Records that the entity `name` has not done its part. */
void forget__add_pending(struct forget_subject *s, const char *name, enum troupe_status status,
                         const char *why, bool kept_by_tables);
/* Calls the method of `-- forget:` on all that refer to the subject. */
bool forget__call_referrers(struct forget *f, struct forget_subject *s);
bool forget__purge(struct forget *f, struct forget_subject *s);
/* Waits until the rows of the subjects and their referrers are written, or refused. */
bool forget__await_rows(struct forget *f);

/* ---- forget_report.c ---- */

/* Fills in `left`. False: see db.error. */
bool forget__count_left(struct forget *f, struct forget_subject *s);
/* Prints what has become of all subjects, and returns the exit code. */
int forget__report(struct forget *f);

#endif
