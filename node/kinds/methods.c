/* The methods of a kind by name and by number, those that every kind has among them. */
#include <stdio.h>

#include "inventory.pb-c.h"
#include "keeper.pb-c.h"
#include "node/kinds/kinds_impl.h"
#include "proto/json/type.h"
#include "status.pb-c.h"
#include "topic.pb-c.h"

static int find(const struct troupe_kind *def, struct troupe_bytes name)
{
    /* A client's bytes, zeros among them: the ACL has looked at them all, so they all count. */
    for (size_t i = 0; i < def->methods_n; i++)
        if (troupe_bytes_equal(name, troupe_bytes_of(def->methods[i].name)))
            return (int)i;
    int method = built_in_named(name);
    return method_has(method, BUILT_IN_CONTINUES) ? -1 : method; /* only routing knows these */
}

int kind_method(const struct kind *kind, struct troupe_bytes name)
{
    return find(kind->def, name);
}

void kind_explain_no_method(const struct kind *kind, struct troupe_bytes name,
                            char why[KINDS_WHY_BYTES])
{
    const struct troupe_kind *def = kind_declared(kind);
    size_t at = (size_t)snprintf(why, KINDS_WHY_BYTES, "%s has no method '%.*s'; it has ",
                                 def->name, (int)(name.len < 80 ? name.len : 80),
                                 name.len == 0 ? "" : (const char *)name.data);
    for (size_t i = 0; i < def->methods_n && at < KINDS_WHY_BYTES; i++)
        at += (size_t)snprintf(why + at, KINDS_WHY_BYTES - at, "%s, ", def->methods[i].name);
    if (at < KINDS_WHY_BYTES)
        snprintf(why + at, KINDS_WHY_BYTES - at, "$get");
}

bool kinds_is_read(const struct kinds *kinds, struct troupe_bytes kind, struct troupe_bytes method)
{
    const struct kind *k = kinds_named(kinds, kind);
    int number = k == NULL || method.len == 0 ? -1 : kind_method(k, method);
    if (number < 0 || method_is_built_in(number))
        return number == METHOD_GET;
    return (k->def->methods[number].flags & TROUPE_METHOD_READ) != 0;
}

const char *kind_method_name(const struct kind *kind, uint16_t method)
{
    return method_is_built_in(method) ? method_built_in(method)->name
                                      : kind->def->methods[method].name;
}

bool kinds_method_types(const struct kinds *kinds, struct troupe_bytes kind,
                        struct troupe_bytes name, const ProtobufCMessageDescriptor **request,
                        const ProtobufCMessageDescriptor **response)
{
    const struct troupe_kind *def = name.len == 0 ? NULL : catalog_kind(kinds->catalog, kind);
    int method = def == NULL ? -1 : find(def, name);
    *request = *response = NULL;
    if (method < 0)
        return false;
    if (!method_is_built_in(method)) {
        *request = def->methods[method].request;
        *response = def->methods[method].response;
        return true;
    }
    switch ((enum built_in_method)method) {
    case METHOD_IMPORT:
        *request = &troupe__rpc__import_request__descriptor;
        *response = &troupe__rpc__import__descriptor;
        break;
    case METHOD_PURGE:
        *request = &troupe__rpc__purge_request__descriptor;
        *response = &troupe__rpc__purge__descriptor;
        break;
    case METHOD_VIEW:
        *request = &troupe__rpc__view_request__descriptor;
        *response = def->view;
        break;
    case METHOD_PLANS:
        *request = &troupe__rpc__plans_request__descriptor;
        *response = &troupe__rpc__plans__descriptor;
        break;
    case METHOD_GET:
        *response = def->state;
        break;
    case METHOD_KEEPER:
        *request = &troupe__rpc__keeper_request__descriptor;
        *response = &troupe__rpc__keeper__descriptor;
        break;
    case METHOD_OUTPUT:
    case METHOD_ENTRIES:
    case METHOD_HISTORY:
    case METHOD_CLEAR_HISTORY:
    case METHOD_QUERY:
        *request = *response = &json_type_any.type;
        break;
    case METHOD_LATER:
    case METHOD_TASK:
    case METHOD_ROLES:
    case METHOD_INDEX:
    case METHOD_TRANSACTION:
        break;
    }
    return true;
}
