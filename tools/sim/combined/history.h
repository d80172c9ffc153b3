/* The history of members, in two of three runs with workers. The others keep their batches.
 *
 * A member's JSON then also has a secret, its state version, and the key of the last callback that
 * has written it. `start` changes that key as a volatile change. */
#ifndef TROUPE_TOOLS_SIM_COMBINED_HISTORY_H
#define TROUPE_TOOLS_SIM_COMBINED_HISTORY_H

#include "tools/sim/combined/model.h"

enum { MEMBER_HISTORY_DAYS = 2 };

/* Add members to the kind's declaration, and to a state. */
void member_declare_history(struct json_text *t, const struct release *release);
void member_put_fields(struct json_text *t, const struct script_call *c);

/* Checks the stored records against the steps that have led to m->stored. */
void combined__check_history(struct world *w, struct member *m, const struct store_row *row);
/* Checks that purged records are gone. In some runs, it also upgrades the members, and then moves
 * all clocks past the retention. Call it last. */
void combined_test_history(struct world *w);

#endif
