/* Keeps a node from serving an empty application after its store has changed by mistake, as when
 * DATABASE_URL is added, lost or misspelt.
 *
 * A node that is ready notes its store and cluster in the `data-folder`. If they differ at the next
 * start, the node looks into both stores. It starts unless it would leave data behind for none.
 * Without that setting, both functions do nothing. */
#ifndef TROUPE_NODE_SHELL_LAST_STORE_H
#define TROUPE_NODE_SHELL_LAST_STORE_H

#include "node/shell/node.h"

/* Returns NODE_EXIT_OK, or else has said why the node must not start. Waits up to `store-wait` for
 * a database that does not answer. */
enum node_exit last_store_check(const struct config *config);
/* Writes the note, unless the folder is read-only. */
void last_store_note(const struct config *config);

#endif
