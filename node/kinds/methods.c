/* The methods of a kind by name and by number, those that every kind has among them. */
#include "node/kinds/kinds_impl.h"

int kind_method(const struct kind *kind, struct troupe_bytes name)
{
    /* A client's bytes, zeros among them: the ACL has looked at them all, so they all count. */
    for (size_t i = 0; i < kind->def->methods_n; i++)
        if (troupe_bytes_equal(name, troupe_bytes_of(kind->def->methods[i].name)))
            return (int)i;
    if (troupe_bytes_equal(name, troupe_bytes_of("$get")))
        return METHOD_GET;
    if (troupe_bytes_equal(name, troupe_bytes_of("$view")))
        return METHOD_VIEW;
    if (troupe_bytes_equal(name, troupe_bytes_of("$purge")))
        return METHOD_PURGE;
    if (troupe_bytes_equal(name, troupe_bytes_of("$import")))
        return METHOD_IMPORT;
    if (troupe_bytes_equal(name, troupe_bytes_of("$keeper")))
        return METHOD_KEEPER;
    return troupe_bytes_equal(name, troupe_bytes_of("$plans")) ? METHOD_PLANS : -1;
}

const char *kind_method_name(const struct kind *kind, uint16_t method)
{
    switch (method) {
    case METHOD_GET:
        return "$get";
    case METHOD_PLANS:
        return "$plans";
    case METHOD_IMPORT:
        return "$import";
    case METHOD_KEEPER:
        return "$keeper";
    case METHOD_PURGE:
        return "$purge";
    case METHOD_VIEW:
        return "$view";
    case METHOD_LATER:
        return "";
    default:
        return kind->def->methods[method].name;
    }
}
