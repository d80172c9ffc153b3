/* The methods of a kind by name and by number, those that every kind has among them. */
#include "inventory.pb-c.h"
#include "keeper.pb-c.h"
#include "node/kinds/kinds_impl.h"
#include "status.pb-c.h"
#include "topic.pb-c.h"

/* In the order of their numbers. */
const struct built_in methods_built_in[] = {
    {.name = "$import",
     .request = &troupe__rpc__import_request__descriptor,
     .response = &troupe__rpc__import__descriptor,
     .operators_do = "import",
     .too_old = "import states. Upgrade all nodes, and import again"},
    {.name = "$purge", .response = &troupe__rpc__purge__descriptor, .operators_do = "purge"},
    {.name = "$view", .request = &troupe__rpc__view_request__descriptor},
    {.name = "$plans",
     .request = &troupe__rpc__plans_request__descriptor,
     .response = &troupe__rpc__plans__descriptor},
    {.name = ""}, /* METHOD_LATER */
    {.name = "$get"},
    {.name = "$keeper",
     .request = &troupe__rpc__keeper_request__descriptor,
     .response = &troupe__rpc__keeper__descriptor,
     .operators_do = "take and give back",
     .too_old = "take entities or give them back. Upgrade all nodes, and try again"},
};

_Static_assert(sizeof methods_built_in / sizeof methods_built_in[0] == METHODS_END - METHOD_IMPORT,
               "every built-in method has a row");

int kind_method(const struct kind *kind, struct troupe_bytes name)
{
    /* A client's bytes, zeros among them: the ACL has looked at them all, so they all count. */
    for (size_t i = 0; i < kind->def->methods_n; i++)
        if (troupe_bytes_equal(name, troupe_bytes_of(kind->def->methods[i].name)))
            return (int)i;
    /* Backwards, as $get is called most. */
    for (int i = METHODS_END - 1; i >= METHOD_IMPORT && name.len > 0; i--)
        if (troupe_bytes_equal(name, troupe_bytes_of(method_built_in(i)->name)))
            return i;
    return -1;
}

const char *kind_method_name(const struct kind *kind, uint16_t method)
{
    return method_is_built_in(method) ? method_built_in(method)->name
                                      : kind->def->methods[method].name;
}
