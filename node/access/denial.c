/* The error for a caller that a policy denies. It is the same whether or not the entity exists. */
#include "node/access/access.h"

enum { ID_SHOWN_BYTES = 100 };

struct rpc_error access_denial(char room[ERROR_TEXT_BYTES], const struct access_query *q,
                               const char *action)
{
    const char *name = behalf_read(q->caller).name;
    char id[ID_SHOWN_BYTES];
    name_escape(q->id, id, sizeof id);
    if (name[0] == '\0')
        return error_format(
            room, TROUPE_UNAUTHENTICATED, NOT_STARTED(NODE),
            "authentication required: no policy lets an anonymous caller %s %.*s/%s", action,
            (int)q->kind.len, (const char *)q->kind.data, id);
    return error_format(room, TROUPE_PERMISSION_DENIED, NOT_STARTED(NODE),
                        "no policy lets %s %s %.*s/%s. To see why, use `troupe access`", name,
                        action, (int)q->kind.len, (const char *)q->kind.data, id);
}

struct rpc_error access_unlisted_denial(char room[ERROR_TEXT_BYTES], const struct access_query *q,
                                        const char *action)
{
    const char *name = behalf_read(q->caller).name;
    bool is_named = name[0] != '\0';
    char id[ID_SHOWN_BYTES];
    name_escape(q->id, id, sizeof id);
    return error_format(room, is_named ? TROUPE_PERMISSION_DENIED : TROUPE_UNAUTHENTICATED,
                        NOT_STARTED(NODE),
                        "no policy lets %s %s %.*s/%s, because no rule lists it. Check the names, "
                        "or add a rule to the kind's policy",
                        is_named ? name : "an anonymous caller", action, (int)q->kind.len,
                        (const char *)q->kind.data, id);
}

/* Never UNAUTHENTICATED, which would make a client renew a token that it has not sent. */
struct rpc_error access_relayed_denial(char room[ERROR_TEXT_BYTES], const struct access_query *q,
                                       const char *action)
{
    const char *name = behalf_read(q->caller).name;
    char id[ID_SHOWN_BYTES];
    name_escape(q->id, id, sizeof id);
    return error_format(room, TROUPE_PERMISSION_DENIED, NOT_STARTED(NODE),
                        "no policy lets %.100s %s %.*s/%s, even through another entity. To act "
                        "with an entity's own authority, call an internal method",
                        name[0] == '\0' ? "an anonymous caller" : name, action, (int)q->kind.len,
                        (const char *)q->kind.data, id);
}
