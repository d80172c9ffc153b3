/* Judges results as an SDK does (docs/reference/worker-protocol.md#room). The workloads' names and
 * payloads are short, so only counts, totals and recipients matter. */
#ifndef TROUPE_TOOLS_SIM_WORKERS_ROOM_H
#define TROUPE_TOOLS_SIM_WORKERS_ROOM_H

#include <stdbool.h>
#include <stdint.h>

#include "troupe/bytes.h"

struct script_room {
    int64_t state, sends, reminders, plan_bytes, timers, deferred, letter_bytes, entry_bytes;
    struct troupe_bytes to; /* as JSON */
};

struct script_room script_room_read(struct troupe_bytes json);
/* Counts effects, which are JSON values with commas between them. Returns false if the node might
 * refuse one. */
bool script_room_take(struct script_room *room, struct troupe_bytes effects);

#endif
