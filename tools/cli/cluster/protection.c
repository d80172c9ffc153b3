/* See protection.h. A question about an anonymous caller loads no entity. */
#include "tools/cli/cluster/protection.h"

#include <string.h>

#include "access.pb-c.h"
#include "proto/pack.h"

bool protection_ask(struct troupe_client *client, const char *kind, uint32_t timeout_ms,
                    bool *is_protected, struct view *why)
{
    Troupe__Rpc__AccessRequest request = TROUPE__RPC__ACCESS_REQUEST__INIT;
    request.kind = pack_text(kind);
    request.id = pack_binary(troupe_bytes_of("1"));
    void *reply = view_call(client, "access", &request.base, &troupe__rpc__access__descriptor,
                            timeout_ms, why);
    *is_protected = false;
    if (reply == NULL)
        return false;
    *is_protected = strcmp(((Troupe__Rpc__Access *)reply)->protection, "none") != 0;
    troupe__rpc__access__free_unpacked(reply, NULL);
    return true;
}
