/* See import_shape.h. */
#include "tools/cli/data/import_shape.h"

#include <string.h>

#include "common/base/name.h"
#include "tools/cli/cluster/view.h"

/* Returns the name of a node that has the kind; "self" if none is known. */
static const char *holder_of(const Troupe__Rpc__Kinds *kinds, const char *name)
{
    for (size_t i = 0; kinds != NULL && i < kinds->n_kinds; i++) {
        const Troupe__Rpc__Kind *kind = kinds->kinds[i];
        for (size_t k = 0; strcmp(kind->name, name) == 0 && k < kind->n_nodes; k++)
            if (kind->nodes[k]->has)
                return kind->nodes[k]->node;
    }
    return "self";
}

static Troupe__Rpc__Methods *ask(struct troupe_client *client, const char *node, const char *kind,
                                 uint32_t timeout_ms, struct view *view)
{
    char name[NAME_KIND_BYTES_MAX + 1];
    Troupe__Rpc__MethodsRequest request = TROUPE__RPC__METHODS_REQUEST__INIT;
    snprintf(name, sizeof name, "%s", kind);
    request.kind = name;
    request.schemas = true;
    return (Troupe__Rpc__Methods *)(void *)view_call_node(client, node, "methods", &request.base,
                                                          &troupe__rpc__methods__descriptor,
                                                          timeout_ms, view);
}

int import_shape_ask(struct troupe_client *client, const struct common *common, const char *kind,
                     json_t **schema)
{
    char why[VIEW_MESSAGE_BYTES];
    struct view view, all;
    Troupe__Rpc__Methods *methods = ask(client, "self", kind, common->timeout_ms, &view);
    if (methods == NULL && view.code == TROUPE_NOT_FOUND) {
        view_ask(client, VIEW_KINDS, common->timeout_ms, &all);
        methods = ask(client, holder_of(all.kinds, kind), kind, common->timeout_ms, &view);
        view_close(&all);
    }
    if (methods == NULL)
        return view_show_error(&view, common->json, stdout, stderr);
    *schema = json_loads(methods->state_schema, 0, NULL);
    snprintf(why, sizeof why,
             "%s reports no fields for %s, so CSV cannot be read: the kind has a custom state "
             "format (import lines with \"state_base64\")",
             methods->node, kind);
    troupe__rpc__methods__free_unpacked(methods, NULL);
    return *schema != NULL ? 0 : view_refuse(TROUPE_FAILED_PRECONDITION, why, common->json);
}
