/* Finds out which kinds have a policy, for the hints of `troupe dev`. */
#include <stdio.h>
#include <string.h>

#include "tools/cli/cluster/protection.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/dev/dev.h"

struct dev_access dev_access_ask(const struct dev_node *node, const char *kind, uint32_t timeout_ms)
{
    char errmsg[256];
    struct dev_access found = {0};
    struct troupe_client *client;
    struct view view, why;
    bool is_protected;
    if (client_open(&client, node->address, timeout_ms, errmsg, sizeof errmsg) != 0)
        return found;
    view_ask(client, VIEW_STATUS, timeout_ms, &view);
    for (size_t i = 0; view.status != NULL && i < view.status->n_kinds; i++) {
        const char *name = view.status->kinds[i];
        size_t len = strlen(found.unprotected);
        if (!protection_ask(client, name, timeout_ms, &is_protected, &why))
            continue;
        found.needs_user |= is_protected && strcmp(name, kind) == 0;
        if (!is_protected)
            snprintf(found.unprotected + len, sizeof found.unprotected - len, "%s%s",
                     len == 0 ? "" : ", ", name);
    }
    view_close(&view);
    troupe_client_close(client);
    return found;
}
