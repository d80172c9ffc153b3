/* What the environment or the node's settings file say, for options that are not given. */
#ifndef TROUPE_TOOLS_CLI_COMMON_SETTINGS_H
#define TROUPE_TOOLS_CLI_COMMON_SETTINGS_H

/* variable: TROUPE_NODE, TROUPE_TLS_CA, TROUPE_ACL and so on. NULL: neither says anything. */
const char *setting_of(const char *variable);
/* Returns the same for a setting with the node's name, such as "http-listen". */
const char *setting_named(const char *name);

#endif
