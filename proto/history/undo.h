/* Finds an earlier state: begins with the newest state, and undoes one record after the other. */
#ifndef TROUPE_PROTO_HISTORY_UNDO_H
#define TROUPE_PROTO_HISTORY_UNDO_H

#include "proto/history/record.h"

enum history_step {
    HISTORY_GO_ON,
    HISTORY_FOUND,    /* `state` is the state after the wanted change */
    HISTORY_GAP,      /* the record of `change` has no values */
    HISTORY_MISSING,  /* there is no record of `change` */
    HISTORY_MISMATCH, /* the record of `change` does not fit the state that later ones lead to */
    HISTORY_NO_MEMORY,
};

struct history_undo {
    struct troupe_bytes state; /* redacted; after `change` */
    uint64_t change, wanted;
    struct arena arenas[2];
    unsigned current; /* the arena that has the state */
};

/* Copies the state after the change `newest`, which must be valid JSON. */
void history_undo_init(struct history_undo *u, struct troupe_bytes state, uint64_t newest,
                       uint64_t wanted);
/* Takes the next older record. Only HISTORY_GO_ON allows another call. */
enum history_step history_undo_step(struct history_undo *u, const struct history_record *r);
void history_undo_close(struct history_undo *u);

#endif
