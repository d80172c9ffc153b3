/* Tells what callers can ask of a kind: its methods, with an example of each message, and its
 * schema if that is wanted. Only a node that has the kind knows the messages; tools need no .proto
 * files. */
#include <stdio.h>

#include "node/maps/maps.h"
#include "node/ops/ops_impl.h"
#include "proto/json/schema.h"
#include "proto/json/type.h"
#include "proto/unpack.h"

static void refuse_kind(struct ops *ops, struct message *m, const char *name)
{
    const char *node = ops->self->config.name;
    const char *holder = kinds_holder(ops->kinds, troupe_bytes_of(name));
    char known[256] = "";
    if (holder != NULL) {
        request_fail(ops->calls, m, TROUPE_NOT_FOUND,
                     "%s does not have kind '%.63s'. Ask a node that has it: see `troupe kinds`",
                     node, name);
        return;
    }
    kinds_list_own(ops->kinds, known, sizeof known);
    request_fail(ops->calls, m, TROUPE_NOT_FOUND, "no node has a kind '%.63s'; %s has %s", name,
                 node, known[0] == '\0' ? "none" : known);
}

/* The type's name and an example of it; both stay empty for bytes of the kind's own form. */
static bool describe(struct arena *arena, const ProtobufCMessageDescriptor *type, char **name,
                     char **example)
{
    if (type == NULL)
        return true;
    struct troupe_bytes text = json_example(arena, type);
    *name = pack_text(type->name);
    *example = pack_text((const char *)text.data);
    return text.data != NULL;
}

/* Leaves the schema empty for bytes of the kind's own form. */
static bool put_schema(struct json_schemas *schemas, const ProtobufCMessageDescriptor *type,
                       char **schema)
{
    struct json_text text = {.arena = schemas->arena};
    if (type == NULL)
        return true;
    json_schemas_put_ref(schemas, &text, type);
    json_text_put(&text, "", 1);
    *schema = text.data;
    return !text.is_full;
}

/* Writes a schema that stands alone: clients' types have no use for the messages of states. */
static bool put_state_schema(const struct troupe_kind *kind, struct arena *arena, char **schema)
{
    if (kind->state == NULL)
        return true;
    *schema = (char *)(uintptr_t)json_schema_standalone(arena, kind->state).data;
    return *schema != NULL;
}

/* The list is for clients, which cannot call internal methods. */
static bool is_listed(const struct troupe_method *method)
{
    return (method->flags & TROUPE_METHOD_INTERNAL) == 0;
}

static bool list_indexes(const struct troupe_kind *kind, struct json_schemas *schemas,
                         Troupe__Rpc__Methods *out)
{
    size_t n = kind->indexes_n;
    Troupe__Rpc__DeclaredIndex *all = arena_calloc(schemas->arena, n + 1, sizeof *all);
    out->indexes = arena_calloc(schemas->arena, n + 1, sizeof(Troupe__Rpc__DeclaredIndex *));
    if (all == NULL || out->indexes == NULL)
        return false;
    for (size_t i = 0; i < n; i++) {
        const struct troupe_index *index = &kind->indexes[i];
        troupe__rpc__declared_index__init(&all[i]);
        all[i].name = pack_text(index->name);
        all[i].has_groups = index->by != NULL;
        if (!put_schema(schemas, index->value, &all[i].value_schema))
            return false;
        out->indexes[out->n_indexes++] = &all[i];
    }
    return true;
}

static bool put_schemas(const struct troupe_kind *kind, struct arena *arena,
                        Troupe__Rpc__Methods *out)
{
    struct json_schemas schemas = {.arena = arena, .place = "#/types/"};
    struct json_text types = {.arena = arena};
    for (size_t i = 0, listed = 0; i < kind->methods_n; i++) {
        const struct troupe_method *method = &kind->methods[i];
        if (!is_listed(method))
            continue;
        Troupe__Rpc__Method *to = out->methods[listed++];
        if (!put_schema(&schemas, method->request, &to->request_schema) ||
            !put_schema(&schemas, method->response, &to->response_schema))
            return false;
    }
    if (!list_indexes(kind, &schemas, out))
        return false;
    json_text_put_literal(&types, "{");
    json_schemas_put_all(&schemas, &types);
    json_text_put(&types, "}", 2);
    out->types = types.data;
    return !types.is_full && !schemas.is_full && put_state_schema(kind, arena, &out->state_schema);
}

static bool list_collections(const struct troupe_kind *kind, struct arena *arena,
                             Troupe__Rpc__Methods *out)
{
    size_t n = kind->collections_n;
    Troupe__Rpc__DeclaredCollection *all = arena_calloc(arena, n + 1, sizeof *all);
    out->collections = arena_calloc(arena, n + 1, sizeof(Troupe__Rpc__DeclaredCollection *));
    if (all == NULL || out->collections == NULL)
        return false;
    for (size_t i = 0; i < n; i++) {
        const struct troupe_collection *c = &kind->collections[i];
        troupe__rpc__declared_collection__init(&all[i]);
        all[i].name = pack_text(c->name);
        all[i].type = pack_text(c->is_log ? "log" : "table");
        if (!describe(arena, c->value, &all[i].value_type, &all[i].value))
            return false;
        out->collections[out->n_collections++] = &all[i];
    }
    return true;
}

static struct troupe_bytes pack_methods(struct ops *ops, const struct kind *k, bool with_schemas,
                                        struct arena *arena)
{
    const struct troupe_kind *kind = kind_declared(k);
    Troupe__Rpc__Methods out = TROUPE__RPC__METHODS__INIT;
    Troupe__Rpc__Method *all = arena_calloc(arena, kind->methods_n + 1, sizeof *all);
    out.methods = arena_calloc(arena, kind->methods_n + 1, sizeof(Troupe__Rpc__Method *));
    if (all == NULL || out.methods == NULL)
        return troupe_bytes(NULL, 0);
    for (size_t i = 0; i < kind->methods_n; i++) {
        const struct troupe_method *method = &kind->methods[i];
        if (!is_listed(method))
            continue;
        troupe__rpc__method__init(&all[i]);
        all[i].name = pack_text(method->name);
        all[i].read = (method->flags & TROUPE_METHOD_READ) != 0;
        all[i].durable = (method->flags & TROUPE_METHOD_DURABLE) != 0;
        all[i].no_ids = (method->flags & TROUPE_METHOD_NO_IDS) != 0;
        if (k->worker != NULL)
            all[i].text = pack_text(k->worker->methods[i].text);
        if (!describe(arena, method->request, &all[i].request_type, &all[i].request) ||
            !describe(arena, method->response, &all[i].response_type, &all[i].response))
            return troupe_bytes(NULL, 0);
        out.methods[out.n_methods++] = &all[i];
    }
    if (!list_collections(kind, arena, &out) || (with_schemas && !put_schemas(kind, arena, &out)))
        return troupe_bytes(NULL, 0);
    out.node = pack_text(ops->self->config.name);
    out.kind = pack_text(kind->name);
    if (k->map != 0)
        out.map_direction = pack_text(tables_may_read(ops->entities, k) ? "in" : "out");
    return pack_message(arena, &out.base);
}

void ops__methods(struct ops *ops, struct message *m)
{
    struct arena *arena = m->request->arena;
    ProtobufCMessage *message;
    if (unpack_message(arena, &troupe__rpc__methods_request__descriptor, message_payload(m),
                       &message) != 0) {
        request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT,
                     "the payload is not a valid MethodsRequest: {\"kind\": \"venue\"}");
        return;
    }
    const Troupe__Rpc__MethodsRequest *wanted = (const void *)message;
    const struct kind *kind = kinds_named(ops->kinds, troupe_bytes_of(wanted->kind));
    if (kind == NULL || kind->removed)
        refuse_kind(ops, m, wanted->kind);
    else
        request_finish_packed(ops->calls, m, pack_methods(ops, kind, wanted->schemas, arena));
}
