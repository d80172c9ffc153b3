/* The methods of a kind by name and by number, those that every kind has among them. */
#include "inventory.pb-c.h"
#include "keeper.pb-c.h"
#include "node/kinds/kinds_impl.h"
#include "status.pb-c.h"
#include "topic.pb-c.h"

int kind_method(const struct kind *kind, struct troupe_bytes name)
{
    /* A client's bytes, zeros among them: the ACL has looked at them all, so they all count. */
    for (size_t i = 0; i < kind->def->methods_n; i++)
        if (troupe_bytes_equal(name, troupe_bytes_of(kind->def->methods[i].name)))
            return (int)i;
    int method = built_in_named(name);
    return method_has(method, BUILT_IN_CONTINUES) ? -1 : method; /* only routing knows these */
}

const char *kind_method_name(const struct kind *kind, uint16_t method)
{
    return method_is_built_in(method) ? method_built_in(method)->name
                                      : kind->def->methods[method].name;
}

void kind_method_types(const struct kind *kind, uint16_t method,
                       const ProtobufCMessageDescriptor **request,
                       const ProtobufCMessageDescriptor **response)
{
    *request = *response = NULL;
    if (!method_is_built_in(method)) {
        *request = kind->def->methods[method].request;
        *response = kind->def->methods[method].response;
        return;
    }
    switch ((enum built_in_method)method) {
    case METHOD_IMPORT:
        *request = &troupe__rpc__import_request__descriptor;
        *response = &troupe__rpc__import__descriptor;
        break;
    case METHOD_PURGE:
        *response = &troupe__rpc__purge__descriptor;
        break;
    case METHOD_VIEW:
        *request = &troupe__rpc__view_request__descriptor;
        *response = kind->def->view;
        break;
    case METHOD_PLANS:
        *request = &troupe__rpc__plans_request__descriptor;
        *response = &troupe__rpc__plans__descriptor;
        break;
    case METHOD_GET:
        *response = kind->def->state;
        break;
    case METHOD_KEEPER:
        *request = &troupe__rpc__keeper_request__descriptor;
        *response = &troupe__rpc__keeper__descriptor;
        break;
    case METHOD_LATER:
        break;
    }
}
