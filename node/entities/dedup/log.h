/* Writes a window as a log (proto/window.h), so that a record holds only the changes since
 * the previous record.
 *
 * The window's block serves as the journal: new entries are at its end, and removed ones leave a
 * chain of holes. An entry's number in the log is its position in the block. When the block is
 * compacted or a logged entry is modified, the log starts over with all entries. So a log never
 * outgrows the block by much. */
#ifndef TROUPE_NODE_ENTITIES_DEDUP_LOG_H
#define TROUPE_NODE_ENTITIES_DEDUP_LOG_H

#include "common/base/record.h"
#include "node/entities/dedup/dedup.h"

/* Sets the record's window, in the arena: the whole window if it is small or `have` is NULL, else
 * the changes since the last call. `have` is the log that the trail has; an empty one starts
 * the log over. Returns false if out of memory. */
bool dedup_record(struct dedup *d, const struct record_log *have, struct arena *arena,
                  struct record *record);
/* Estimates how many bytes the window will need in the trail. Accepts NULL. */
size_t dedup_record_room(const struct dedup *d);
/* Starts the log over, because the last record did not reach the trail. Accepts NULL. */
void dedup_restart_log(struct dedup *d);

#endif
