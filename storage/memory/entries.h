/* Collections and their entries (storage/store_entries.h), in one tree per cluster. */
#ifndef TROUPE_STORAGE_MEMORY_ENTRIES_H
#define TROUPE_STORAGE_MEMORY_ENTRIES_H

#include "storage/memory/tree.h"
#include "storage/store.h"

/* Checks a row that has a section, and sets row->gap. Unless there is a gap or this is a rescue,
 * stages its changes. Returns false if out of memory. */
bool stored_entries_save(struct tree *t, struct store_row *row, bool rescue);
/* Stages the drop of an entity's collections, except those in `keep`, which may be NULL. Returns
 * their number, or -1 if out of memory. */
int stored_entries_drop(struct tree *t, const struct store_key *key, const struct section *keep);
int stored_entries_read(const struct tree *t, struct store_request *r);
void stored_entries_reap(struct tree *t, struct store_reap *reap);

#endif
