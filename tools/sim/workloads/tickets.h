/* Deferred replies and questions, in scenarios with workers.
 *
 * A client opens a ticket with a token, and retries with the same request id. The handler defers
 * its reply and sets a reminder. The reminder's handler asks a tally to add the token, and answers
 * the client with the tally's reply. Checked:
 *   - a ticket is opened once, however often the client retries;
 *   - the tally adds a token once, however often the reminder's handler runs;
 *   - the client gets its own token, and only after the tally has committed it;
 *   - after the last fault, every client gets a reply again.
 * For tickets of an ended era (eras.h), only the token and the last point are checked. */
#ifndef TROUPE_TOOLS_SIM_WORKLOADS_TICKETS_H
#define TROUPE_TOOLS_SIM_WORKLOADS_TICKETS_H

#include <stdbool.h>

#include "troupe/bytes.h"

enum { TICKET_DELAY_MS_MAX = 1500 };

struct world;

void tickets_open(struct world *w);
void tickets_close(struct world *w);
void tickets_settle(struct world *w);
/* Returns whether the state of a ticket or a tally has the token. */
bool tickets_have(struct troupe_bytes state, uint64_t token);

#endif
