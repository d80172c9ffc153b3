/* troupe take and troupe give-back: what their files share. move.c has the commands and what they
 * check first, move_calls.c asks the entities' owners, move_report.c tells what has come of it.
 *
 * The owners do the work, each entity's in one transaction: so the command may end at any time. */
#ifndef TROUPE_TOOLS_MAP_DATA_MOVE_H
#define TROUPE_TOOLS_MAP_DATA_MOVE_H

#include <jansson.h>

#include "tools/cli/load/run.h"
#include "tools/map/data/choice.h"
#include "tools/map/data/rules.h"
#include "tools/map/install/keepers.h"

/* The outcome for an entity, in kept.end. */
enum move_end {
    MOVE_WAITS,  /* not asked yet, or without an answer */
    MOVE_MOVED,  /* by this command; in a dry run, it would be */
    MOVE_BEFORE, /* the wanted side kept it already */
    MOVE_BUSY,
    MOVE_REFUSED,
    MOVE_NO_ROWS, /* found by the command, and not named: it does not count */
    MOVE_ENDS_N,
};

struct move {
    bool to_troupe, dry_run, discard, one_way, drop_pending;
    struct common common;
    struct map_session session;
    struct choice choice;
    struct kept_list lists[CHOICE_KINDS_MAX]; /* by choice.kinds */
    Troupe__Rpc__KeeperRequest rules[CHOICE_KINDS_MAX];
    struct load_run run;
    json_t *writers;
    bool stopped; /* by a signal, or as the cluster does not answer */

    /* Written on the client's threads, under the lock of run.report. */
    size_t asking; /* the place of the kind whose calls are under way */
    struct arena whys;
    const char *last_why;
    const char *silence; /* why a call has no answer; NULL: all have one */
    json_t *dropped;     /* of {entity, what} */
    size_t dropped_shown;
};

/* Finds the entities, and which of them are to be moved. False: see db.error. */
bool move__find(struct move *m);
/* Moves all that waits. Returns an exit code, after saying what is wrong. */
int move__all(struct move *m);

/* Adds up the ends of one kind's entities. */
void move__count(const struct kept_list *list, uint64_t counts[MOVE_ENDS_N]);
/* Prints what has been dropped since the last time. */
void move__show_dropped(struct move *m);
/* Prints the outcome, and returns the exit code. */
int move__report(struct move *m);

#endif
