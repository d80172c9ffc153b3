/* Plans as messages of proto/plans.proto. Internal to this folder. */
#ifndef TROUPE_NODE_PLANS_ENTITY_CODE_H
#define TROUPE_NODE_PLANS_ENTITY_CODE_H

#include "node/plans/entity/plans.h"
#include "plans.pb-c.h"

/* Formats 1 to 3 are only read. They are subsets of FORMAT. */
enum {
    FORMAT = 4,
    FORMAT_HISTORY = 5,    /* has the summary of a history */
    RECEIPT_SETTLED = 128, /* or'ed to a receipt's status */
};

/* Fills an initialized message with one plan, to which it then points. Returns false if out of
 * memory. */
bool code__fill_one(const struct plan *plan, struct arena *arena, Troupe__Plans__Plans *to);
/* Unpacks a message into the arena. Returns 0 or TROUPE_EMALFORMED. */
int code__unpack(struct troupe_bytes bytes, struct arena *arena, Troupe__Plans__Plans **message);
/* Adds the message's reminders, sends and receipts. Returns 0, TROUPE_EMALFORMED or
 * TROUPE_ENOMEM. */
int code__read_lists(struct plans *p, const Troupe__Plans__Plans *from);

#endif
