/* The *announced* users of a worker's entity are those for which its presence hook has run. A
 * worker keeps a short list in the state. It keeps a long one in the table WATCHERS_TABLE, so that
 * a call does not rewrite it. The state's member of that name is then `true`. The kind does not
 * declare the table. Otherwise it is an ordinary one, so it is committed, deleted, exported and
 * imported together with the state.
 *
 * The node reads the table before each list of watchers, and sends its keys with the list. The
 * entity continues to run calls during the read. */
#ifndef TROUPE_NODE_WORKERS_ENTITY_ANNOUNCED_H
#define TROUPE_NODE_WORKERS_ENTITY_ANNOUNCED_H

#include "node/entities/entities_impl.h"
#include "proto/json/text.h"

#define WATCHERS_TABLE "$watchers"

/* Returns whether a list can go to the entity's worker now. If not, the table is being read, and
 * the list will be requested again; or the worker does not declare `watchers_table`. */
bool announced__are_known(struct entities *es, struct entity *e);
/* Writes the member "table" of a worker's request, for a list of so many bytes. Requires that
 * announced__are_known has just returned true. */
void announced__put(struct entities *es, const struct entity *e, size_t list_bytes,
                    struct json_text *t);
/* Frees the keys that were read, and abandons a read. */
void announced__forget(struct entity *e);
/* Stages the removal of the table, unless the state that an import brings refers to it. */
void announced__follow_import(struct troupe_ctx *ctx, struct troupe_bytes state);

#endif
