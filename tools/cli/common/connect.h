/* What the commands that ask a node have in common: a client from options to the end. */
#ifndef TROUPE_TOOLS_CLI_COMMON_CONNECT_H
#define TROUPE_TOOLS_CLI_COMMON_CONNECT_H

#include "tools/cli/common/options.h"
#include "troupe/client.h"

struct connection {
    const char *command;
    const struct common *common;
    struct troupe_client *client; /* may be replaced: whichever is there at the end is closed */
    struct troupe_batch *batch;   /* of connection_call */
};

/* Connects in the background to the node that usage->common names, and runs the command with it.
 * Returns its exit code, or another one after everything has been said. */
int command_connect(const struct usage *usage,
                    int (*run)(struct connection *connection, void *data), void *data);

/* Opens a client of these addresses and no others, whatever the nodes tell. 0 or an error, with its
 * text. */
int client_open(struct troupe_client **client, const char *addresses, uint32_t timeout_ms,
                char *errmsg, size_t errmsg_size);

struct call_args {
    struct troupe_bytes kind, id, method, payload;
    enum troupe_ack ack;
    unsigned flags;  /* of enum troupe_call_flags */
    const char *key; /* the idempotency key, or NULL */
};

/* Waits for the answer, which is the connection's until its next call. NULL after saying why the
 * call cannot be made. */
const struct troupe_call_result *connection_call(struct connection *connection,
                                                 const struct call_args *args);
/* Returns false after saying why a call cannot have that key. */
bool check_key(const char *command, const struct call_args *args);
/* Makes the call `args` (struct call_args) and shows its answer: for command_connect. */
int connection_show(struct connection *connection, void *args);

/* Takes "venue/42" apart; false after saying what is wrong with it. */
bool parse_entity(const char *command, const char *name, struct troupe_bytes *kind,
                  struct troupe_bytes *id);

/* Asks on the terminal whether to go on. OPTIONS_GO_ON, or an exit code after saying why not. */
int ask_back(const char *command, const char *question);

#endif
