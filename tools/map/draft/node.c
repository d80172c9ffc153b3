/* See node.h. */
#include "tools/map/draft/node.h"

#include <string.h>

#include "tools/cli/cluster/view.h"
#include "tools/map/common/catalog.h"

/* Returns a node that has the kind, if possible the one that we are connected to. */
static const char *holder_of(const Troupe__Rpc__Kinds *kinds, const char *name)
{
    const char *holder = "self";
    for (size_t i = 0; kinds != NULL && i < kinds->n_kinds; i++) {
        const Troupe__Rpc__Kind *kind = kinds->kinds[i];
        for (size_t k = 0; strcmp(kind->name, name) == 0 && k < kind->n_nodes; k++) {
            if (kind->nodes[k]->has && strcmp(kind->nodes[k]->node, kinds->node) == 0)
                return "self";
            if (kind->nodes[k]->has)
                holder = kind->nodes[k]->node;
        }
    }
    return holder;
}

/* A kind as a node describes it. */
struct declared {
    const char *schema;
    const char **collections;
};

static int ask(struct connection *connection, struct arena *arena, const char *kind,
               struct declared *out)
{
    const struct common *common = connection->common;
    struct view all, view;
    view_ask(connection->client, VIEW_STATUS | VIEW_KINDS, common->timeout_ms, &all);
    if (all.kinds == NULL) {
        int code = view_show_error(&all, common->json, stdout, stderr);
        view_close(&all);
        return code;
    }
    Troupe__Rpc__MethodsRequest request = TROUPE__RPC__METHODS_REQUEST__INIT;
    request.kind = (char *)(uintptr_t)kind;
    request.schemas = true;
    ProtobufCMessage *message =
        view_call_node(connection->client, holder_of(all.kinds, kind), "methods", &request.base,
                       &troupe__rpc__methods__descriptor, common->timeout_ms, &view);
    view_close(&all);
    if (message == NULL)
        return view_show_error(&view, common->json, stdout, stderr);
    const Troupe__Rpc__Methods *methods = (const void *)message;
    out->schema = catalog_printf(arena, "%s", methods->state_schema);
    out->collections = catalog_alloc(arena, methods->n_collections + 1, sizeof *out->collections);
    for (size_t i = 0; i < methods->n_collections; i++)
        out->collections[i] = catalog_printf(arena, "%s", methods->collections[i]->name);
    protobuf_c_message_free_unpacked(message, NULL);
    return EXIT_OK;
}

int draft_ask_schema(struct connection *connection, struct arena *arena, const char *kind,
                     const char **schema)
{
    struct declared declared = {.schema = ""};
    int code = ask(connection, arena, kind, &declared);
    if (code == EXIT_OK)
        *schema = declared.schema;
    return code;
}

int draft_ask_shape(struct connection *connection, struct arena *arena, const char *kind,
                    const struct field **state, const char ***collections)
{
    struct declared declared = {.schema = ""};
    int code = ask(connection, arena, kind, &declared);
    *collections = declared.collections;
    if (code == EXIT_OK)
        *state = shape_read(arena, declared.schema);
    return code;
}
