/* troupe purge --everywhere and --again: what their files share. */
#ifndef TROUPE_TOOLS_MAP_DATA_FORGET_H
#define TROUPE_TOOLS_MAP_DATA_FORGET_H

#include "tools/cli/data/purge.h"
#include "tools/map/data/refers.h"

/* An entity that is to go. */
struct forget_subject {
    const struct purge_entry *entry;
    const struct refers_place *places;
    json_t *referrers; /* keys: the names of those whose rows refer to it, and who were called */
    json_t *pending;   /* by name, who has not done his part: {status, message, kept_by_tables} */
    json_t *left;      /* rows that stay: [{table, column, rows, why, cared_for}] */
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
    bool unreached; /* a call has had no answer: no more are made */
};

/* ---- forget_calls.c; false: see db.error ---- */

/* Calls the method of `-- forget:` on all that refer to the subject. */
bool forget__call_referrers(struct forget *f, struct forget_subject *s);
bool forget__purge(struct forget *f, struct forget_subject *s);
/* Waits until the rows of the subjects and their referrers are written, or refused. */
bool forget__await_rows(struct forget *f);

/* ---- forget_report.c ---- */

/* Fills in `left`. False: see db.error. */
bool forget__count_left(struct forget *f, struct forget_subject *s);
/* Prints what has become of all subjects, and returns the exit code. */
int forget__report(struct forget *f, const Troupe__Rpc__Kinds *kinds);

#endif
