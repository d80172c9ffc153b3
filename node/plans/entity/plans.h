/* An entity's *plans*: its reminders and tasks, its outbox of durable sends not yet executed, and
 * the receipts of the sends that it has executed as a receiver. They are saved with the entity's
 * state: one version, one commit. All plans of a loaded entity are in memory. Small plans are
 * stored in the row, and large ones as entries (entries.h).
 *
 * The headers included here have the data structure; planning.h executes the plans. Times are in ms
 * since 1970, unless stated otherwise. */
#ifndef TROUPE_NODE_PLANS_ENTITY_PLANS_H
#define TROUPE_NODE_PLANS_ENTITY_PLANS_H

#include "common/base/arena.h"
#include "node/plans/entity/receipts.h"
#include "node/plans/entity/reminders.h"
#include "node/plans/entity/sends.h"

/* ---- plans.c ---- */

/* Allocates empty plans. Returns NULL if out of memory. */
struct plans *plans_new(void);
void plans_free(struct plans *p); /* p may be NULL */
/* Makes the plans as they were when new. */
void plans_clear(struct plans *p);
/* Returns whether there is nothing to save: no plans, receipts, fingerprint or used sequence
 * numbers. */
bool plans_are_empty(const struct plans *p);
/* Drops all reminders and sends, and keeps the receipts. */
void plans_drop_planned(struct plans *p);

/* Returns the size of the backlog: the sends, reminders and tasks. */
size_t plans_backlog_bytes(const struct plans *p);
/* Returns about how many bytes all plans take when stored. */
size_t plans_stored_bytes(const struct plans *p);
/* Returns the estimated memory use of the plans, in bytes. */
size_t plans_memory(const struct plans *p);

/* Corrects the times that were taken from a wrong wall clock, on this node or another. Ends retry
 * delays and timeouts that would last too long, and keeps a step forward from aging receipts. */
void plans_follow_clock(struct plans *p, uint64_t wall_ms, uint64_t mono_ms);

/* Returns when the next plan needs attention, ignoring sends that wait for a version above `saved`.
 * A time in the past means now; UINT64_MAX means never. */
uint64_t plans_next_ms(const struct plans *p, uint64_t saved);
/* Returns the wake time and counts for the store. Ignores whether sends are in flight, so the
 * result depends only on what is saved. `changed` is false. Retry delays are left out: the clock
 * that set them may be wrong, and only a loaded entity can correct them. */
struct store_wake plans_wake(const struct plans *p);
/* Returns the counts and the wake time, even while the entries are being read. */
struct plans_summary plans_summarize(const struct plans *p);

/* ---- changes.c: commit and rollback ---- */

/* Returns whether the running callback has changed reminders or sends. */
bool plans_have_changes(const struct plans *p);
/* Commits the running callback's changes. Its sends leave once `version` is saved. */
void plans_keep(struct plans *p, uint64_t version);
/* Rolls back the running callback's changes. */
void plans_undo(struct plans *p);

/* Pushes a mark, of which there can be PLANS_MARKS_MAX. The entries must be up to date, and must be
 * rolled back together with the plans. Returns 0 or TROUPE_ENOMEM. */
int plans_mark(struct plans *p);
/* Takes back everything that was kept since the newest mark, and pops it. Returns 0, or
 * TROUPE_ENOMEM if the plans could not be restored and must be discarded. */
int plans_roll_back(struct plans *p);
/* Pops the newest mark and keeps the changes. An older mark can still roll them back. */
void plans_unmark(struct plans *p);

/* ---- code_write.c, code_read.c: the row ---- */

/* Serializes the plans, or their summary if they are in entries, into the arena. Returns no bytes
 * for empty plans, and NULL data with a nonzero len if out of memory. */
struct troupe_bytes plans_write(const struct plans *p, struct arena *arena);
/* Does the same for a row that has all receipts, and no reminders or sends. */
struct troupe_bytes plans_write_receipts(const struct plans *p, struct arena *arena);
/* Parses plans; sets *p to NULL for empty input. If they are in entries, sets `reading`. Returns 0,
 * TROUPE_EMALFORMED, TROUPE_EVERSION (written by a newer node) or TROUPE_ENOMEM. */
int plans_parse(struct plans **p, struct troupe_bytes bytes);

/* ---- internal to this folder ---- */

/* Frees every reminder, send and receipt. */
void plans__free_all(struct plans *p);

#endif
