/* Reloads one node, and waits for the outcome. */
#ifndef TROUPE_TOOLS_CLI_ADMIN_RELOAD_NODE_H
#define TROUPE_TOOLS_CLI_ADMIN_RELOAD_NODE_H

#include "tools/cli/cluster/view.h"

enum { RELOAD_NAME_BYTES = 128, RELOAD_TEXT_BYTES = 512 };

struct reload {
    char node[RELOAD_NAME_BYTES];
    char previous_code[RELOAD_NAME_BYTES], code[RELOAD_NAME_BYTES]; /* empty: unknown */
    /* Workers that were to be replaced, those that were, and those whose successor failed. */
    uint32_t workers, taken, kept;
    bool is_known;  /* false: the node did not report the outcome */
    bool is_denied; /* the caller may reload, but may not read the outcome */
    char why[RELOAD_TEXT_BYTES];
    char rejected[RELOAD_TEXT_BYTES];    /* why the node keeps previous files, such as the ACL */
    char unsupported[RELOAD_TEXT_BYTES]; /* names of external workers that cannot reload */
};

/* Returns false if the node did not accept the request; `error` then says why. */
bool reload_node(struct troupe_client *client, uint32_t timeout_ms, struct reload *r,
                 struct view *error);
bool reload_has_failed(const struct reload *r);
/* Prints the outcome for people; a failure goes to stderr. */
void reload_print(const struct reload *r);
json_t *reload_json(const struct reload *r);

#endif
