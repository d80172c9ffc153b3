/* The entities that are held back, as several nodes tell of them. */
#ifndef TROUPE_TOOLS_CLI_ADMIN_QUARANTINE_LAYOUT_H
#define TROUPE_TOOLS_CLI_ADMIN_QUARANTINE_LAYOUT_H

#include <jansson.h>
#include <stdio.h>

#include "status.pb-c.h"
#include "tools/cli/common/table.h"

struct quarantine {
    struct table table;
    json_t *all;
    bool told; /* what the store remembers is the same from each node, and taken from the first */
    size_t n;
};

void quarantine_init(struct quarantine *q);
/* Adds what that node tells; nothing of it is kept. */
void quarantine_add(struct quarantine *q, const char *node, const Troupe__Rpc__Quarantine *answer);
void quarantine_show(const struct quarantine *q, FILE *out);
/* Returns the list, which is the caller's; once. */
json_t *quarantine_json(struct quarantine *q);
void quarantine_close(struct quarantine *q);

#endif
