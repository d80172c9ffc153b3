/* An entity's history: one record for each change, in the change's own commit. See README.md.
 *
 * Nothing here fails a call. If a record cannot be made, going back reports the gap. */
#ifndef TROUPE_NODE_HISTORY_HISTORY_H
#define TROUPE_NODE_HISTORY_HISTORY_H

#include "node/entities/entities_impl.h"

struct section;
struct worker_entity;

/* ---- recording.c ---- */

/* Notes the state that the running callback is about to replace, and the callback's effects. Call
 * it if the entity's code keeps a history, once the result is certain. */
void history__note_change(struct troupe_ctx *ctx, struct troupe_bytes effects);
/* Notes the exception of the running callback. Its record waits for the end of any transaction. */
void history__note_error(struct troupe_ctx *ctx, struct troupe_bytes text);
/* Records the noted exceptions as a change. The entity must admit messages. */
void history__save_errors(struct entities *es, struct worker_entity *a);
/* Records the volatile changes, because a row, image or savepoint is about to contain them. */
void history__record_volatile(struct entities *es, struct entity *e);
/* Frees what has not been recorded. */
void history__forget(struct worker_entity *a);
size_t history__memory(const struct worker_entity *a);

/* ---- log.c ---- */

/* Returns whether the entity has records, or may get some. */
bool history__is_kept(const struct entities *es, const struct entity *e);
bool history__exists(const struct entity *e);
/* Removes all records. Returns whether that has changed the row, which the caller must then save.
 */
bool history__clear(struct entities *es, struct entity *e);
/* Applies the kind's current `days`, and removes expired records. The entity must admit messages.
 */
void history__expire(struct entities *es, struct entity *e);
/* Does the same. Returns true, and stops the entity, if it was loaded for nothing else. */
bool history__expire_and_stop(struct entities *es, struct entity *e);
/* Gives up records that the store has lost, so that they do not take the state with them. Returns
 * whether the next row differs from the one that had a gap. is_fresh: that row was just loaded. */
bool history__skip_lost(struct entities *es, struct entity *e, const struct section *refused,
                        bool is_fresh);

/* ---- call.c: each function runs a built-in method, and closes the context ---- */

void history__run_read(struct troupe_ctx *ctx);
void history__run_clear(struct troupe_ctx *ctx);

#endif
