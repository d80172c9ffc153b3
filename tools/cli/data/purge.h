/* The parts of `troupe purge` that troupe-map uses, which runs it for --everywhere and --again. */
#ifndef TROUPE_TOOLS_CLI_DATA_PURGE_H
#define TROUPE_TOOLS_CLI_DATA_PURGE_H

#include "tools/cli/data/purge_record.h"

struct purge_order {
    struct common common;
    bool yes, tombstones, newer, free_id;
    const char *older, *record, *again, *store, *cluster;
    uint64_t older_ms;
    const char *entity; /* as it was typed; NULL: none */
    struct purge_entry entry;
};

/* The work that a purged entity had left: see Purge in inventory.proto. */
struct purge_dropped {
    uint32_t reminders, messages, parked;
};

/* Prints a line about the work, if there is any. `width` is that of the label's column. */
void purge_show_dropped(const struct purge_dropped *dropped, int width);
/* Reads the command's words. Returns OPTIONS_GO_ON, or an exit code. */
int purge_parse(struct purge_order *order, int argc, char **argv);
/* Asks back, unless --yes was said. Returns as above. */
int purge_ask_user(const struct purge_order *order, const char *what);
/* Runs a function with a client of the order's node, as command_connect does. */
int purge_connect(struct purge_order *order, int (*run)(struct connection *connection, void *data),
                  void *data);
/* Refuses a claimable kind without --free-id, as the entity's node would. Call it before any step
 * that precedes the purge. Returns the exit code. */
int purge_check_kind(const struct purge_order *order, const Troupe__Rpc__Kinds *kinds,
                     const char *kind);
/* Writes the entity to the file of --record, if the cluster has its kind and purge_check_kind
 * passes. Returns the exit code. */
int purge_write_record(const struct purge_order *order, struct troupe_client *client);

#endif
