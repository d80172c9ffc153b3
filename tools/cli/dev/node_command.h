/* The command line of a node that `troupe dev` or `troupe start` runs: settings as flags, of which
 * a later one overrides an earlier one, the environment and any settings file. */
#ifndef TROUPE_TOOLS_CLI_DEV_NODE_COMMAND_H
#define TROUPE_TOOLS_CLI_DEV_NODE_COMMAND_H

#include <stdint.h>

#include "tools/cli/common/options.h"

enum { NODE_FLAG_BYTES = 64, NODE_SETTINGS_MAX = 32 + 2 * OPTION_TEXTS_MAX };

struct node_setting {
    char flag[NODE_FLAG_BYTES]; /* "--", then the setting's name */
    const char *value;          /* the caller's */
};

/* Zero-initialized. */
struct node_command {
    struct node_setting all[NODE_SETTINGS_MAX];
    size_t n;
};

/* Reads NAME=VALUE, as given to --set; the node checks both. Returns OPTIONS_GO_ON or EXIT_USAGE.
 */
int node_setting_parse(struct node_setting *setting, const char *user, const char *text);
void node_command_add(struct node_command *command, const char *name, const char *value);
void node_command_append(struct node_command *command, const struct node_command *more);
/* Returns the last value of the setting, or NULL. */
const char *node_command_get(const struct node_command *command, const char *name);
/* Becomes the troupe-node beside this program, or else on the PATH. `word`: its first argument, or
 * NULL. Returns only on failure, with errno. */
void node_command_run(const struct node_command *command, const char *word);
/* Says why node_command_run has failed. */
void node_command_explain(const char *user, int error);

#endif
