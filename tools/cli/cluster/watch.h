/* The commands that show a cluster. They all look at it in the same way, once or again and again
 * (--watch): from a node that answers, or from another one when it is gone. */
#ifndef TROUPE_TOOLS_CLI_CLUSTER_WATCH_H
#define TROUPE_TOOLS_CLI_CLUSTER_WATCH_H

#include <stdio.h>

#include "tools/cli/cluster/view.h"
#include "tools/cli/common/connect.h"

struct watch {
    struct usage usage;   /* without the options; arguments: NULL for a command that has none */
    struct common common; /* timeout_ms: what it is when --timeout is not given */
    uint32_t every_ms;    /* 0: one look, no more */
    /* Shows what `client` tells on out, or what went wrong on errors; the exit code. May leave what
     * it learned of the members in `learned`. */
    int (*look)(struct watch *watch, struct troupe_client *client, FILE *out, FILE *errors);
    void *data;
    /* Ctrl-C is how a watch is meant to end: exit code 0, unless the last look's is wanted. */
    bool last_code;

    char learned[VIEW_CLIENT_ADDRESSES_MAX * 80]; /* of the other members, separated by commas */
};

#define OPTION_WATCH(watch, every, every_text)                                                     \
    {                                                                                              \
        .name = "watch", .type = OPTION_PERIOD, .target = &(watch)->every_ms, .standard = (every), \
        .value = "[=TIME]", .help = "refresh every " every_text " (or TIME) until Ctrl-C"          \
    }

/* The whole command; the exit code. The options write into the watch and its data. */
int watch_run(struct watch *watch, const struct option *options, int argc, char **argv);
/* The two halves of watch_run. OPTIONS_GO_ON, or the exit code after everything has been said. */
int watch_parse(struct watch *watch, const struct option *options, int argc, char **argv);
int watch_look(struct watch *watch);

/* Asks one node for a look, and learns of the members, which have to be among the parts.
 * EXIT_OK, or the exit code after saying why there is nothing to show; view_close it anyway. */
int watch_ask(struct watch *watch, struct troupe_client *client, unsigned parts, struct view *view,
              FILE *out, FILE *errors);
/* Keeps the addresses of the live members for the day when the node that tells them is gone. */
void watch_learn(struct watch *watch, const Troupe__Rpc__Members *members);

#endif
