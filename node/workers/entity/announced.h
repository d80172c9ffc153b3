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

/* Stages the removal of the table, unless the state that an import brings refers to it. */
void announced__follow_import(struct troupe_ctx *ctx, struct troupe_bytes state);

#endif
