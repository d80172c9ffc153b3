/* What the store has, page by page: memory does not grow with the number of entities, and no
 * question takes a node longer than a few ms. */
#ifndef TROUPE_TOOLS_CLI_DATA_INVENTORY_H
#define TROUPE_TOOLS_CLI_DATA_INVENTORY_H

#include "inventory.pb-c.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/connect.h"

enum { INVENTORY_KIND_BYTES = 64, INVENTORY_ID_BYTES = 256 };

/* A walk over the entities of a kind, or of all. Zeroed before, but for what follows. */
struct inventory {
    struct troupe_client *client;
    const struct common *common;
    const char *kind; /* "": all of them */
    bool deleted;     /* tombstones that are so old, instead */
    uint64_t older_ms;
    bool with_reserved; /* also lists deleted entities whose ids may be reserved */
    bool pending;       /* export_fetch also gets reminders and messages */
    bool must_save;     /* export_fetch has the nodes save once, when it first finds collections */

    /* Where it stands: behind this entity, or at the beginning of the partition. */
    char after_kind[INVENTORY_KIND_BYTES];
    uint8_t after[INVENTORY_ID_BYTES];
    size_t after_len;
    uint32_t partition;
    bool ended;

    /* Whether the node answers others, too. */
    uint64_t node_calls, busy_until_ms;
    bool is_busy;
};

/* Begins behind that entity. */
void inventory_begin_behind(struct inventory *all, const char *id);
/* The next page, which the caller frees; it may be empty. NULL: the error has been shown, and *rc
 * is the exit code. */
Troupe__Rpc__List *inventory_next(struct inventory *all, int *rc);
/* view_call, which shows the error, as above. */
ProtobufCMessage *inventory_ask(struct inventory *all, const char *method,
                                const ProtobufCMessage *payload,
                                const ProtobufCMessageDescriptor *answer, int *rc);
/* Returns whether some node has the kind, or has not told yet. */
bool inventory_has_kind(const Troupe__Rpc__Kinds *kinds, const char *name);

#endif
