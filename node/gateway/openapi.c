/* GET /v1/openapi.json: what this node can be asked, made from the descriptors of its kinds
 * (https://spec.openapis.org/oas/v3.1.0). */
#include "node/gateway/gateway_impl.h"
#include "proto/json/schema.h"

/* Parts that are the same for all paths. */
static const char COMPONENTS[] =
    "\"parameters\":{"
    "\"id\":{\"name\":\"id\",\"in\":\"path\",\"required\":true,\"description\":\"The entity id: 1 "
    "to "
    "255 bytes of UTF-8, percent-encoded.\",\"schema\":{\"type\":\"string\"}},"
    "\"ack\":{\"name\":\"ack\",\"in\":\"query\",\"description\":\"The durability required before "
    "the reply.\",\"schema\":{\"type\":\"string\",\"enum\":[\"memory\",\"replica\","
    "\"durable\"]}},"
    "\"timeout_ms\":{\"name\":\"timeout_ms\",\"in\":\"query\",\"schema\":{\"type\":\"integer\","
    "\"minimum\":0,\"maximum\":3600000,\"default\":5000}},"
    "\"max_age_ms\":{\"name\":\"max_age_ms\",\"in\":\"query\",\"description\":\"Maximum age of the "
    "view.\",\"schema\":{\"type\":\"integer\",\"minimum\":0,\"maximum\":3600000}},"
    "\"key\":{\"name\":\"Idempotency-Key\",\"in\":\"header\",\"description\":\"Deduplicates "
    "retries while the entity retains this key.\",\"schema\":{\"type\":\"string\",\"maxLength\":"
    "255}}},"
    "\"responses\":{\"problem\":{\"description\":\"The request was rejected or "
    "failed.\",\"content\":{"
    "\"application/problem+json\":{\"schema\":{\"$ref\":\"#/components/schemas/"
    "troupe.http.Problem\"}}}}},"
    "\"securitySchemes\":{\"token\":{\"type\":\"http\",\"scheme\":\"bearer\",\"description\":"
    "\"A static ACL token or a JWT.\"},\"user\":{\"type\":\"apiKey\",\"in\":\"header\","
    "\"name\":\"Troupe-User\",\"description\":\"The user to act as; requires the role "
    "impersonate.\"}},"
    "\"schemas\":{\"troupe.http.Problem\":{\"type\":\"object\",\"required\":[\"type\",\"title\","
    "\"status\","
    "\"detail\",\"code\"],\"properties\":{\"type\":{\"type\":\"string\"},\"title\":{\"type\":"
    "\"string\",\"description\":\"The status name.\"},\"status\":{\"type\":"
    "\"integer\"},\"detail\":{\"type\":\"string\",\"description\":\"What is wrong, and what to "
    "do.\"},\"code\":{\"type\":\"integer\",\"description\":\"The gRPC status code.\"},"
    "\"refused_by\":{\"type\":\"string\",\"description\":\"The KIND/ID of the entity that "
    "refused a transaction.\"},\"reason\":{\"type\":\"string\",\"description\":\"Why the call "
    "failed, such as APPLICATION.\"},\"execution\":{\"type\":\"string\",\"enum\":["
    "\"NOT_STARTED\",\"MAY_HAVE_RUN\"]},\"error_id\":{\"type\":\"string\",\"description\":"
    "\"Identifies the hidden message in the node's log.\"},\"application\":{\"type\":\"object\","
    "\"description\":\"The handler's own refusal.\",\"required\":[\"message\"],\"properties\":{"
    "\"message\":{\"type\":\"string\"},\"code\":{\"type\":\"string\"},\"data\":{}}}}}";

#define REF(name)              "{\"$ref\":\"#/components/parameters/" name "\"}"
#define TRANSACTION_PARAMETERS REF("ack") "," REF("timeout_ms") "," REF("key")

static const char TRANSACTION[] =
    ",\"/v1/transaction\":{\"post\":{\"operationId\":\"transaction\",\"summary\":\"Call several "
    "entities in one transaction\",\"parameters\":[" TRANSACTION_PARAMETERS "],"
    "\"requestBody\":{\"required\":true,\"content\":{\"application/json\":{\"schema\":{"
    "\"type\":\"object\",\"required\":[\"calls\"],\"additionalProperties\":false,\"properties\":{"
    "\"calls\":{\"type\":\"array\",\"minItems\":1,\"maxItems\":16,\"items\":{\"type\":\"object\","
    "\"required\":[\"kind\",\"id\",\"method\"],\"additionalProperties\":false,\"properties\":{"
    "\"kind\":{\"type\":\"string\"},\"id\":{\"type\":\"string\"},\"method\":{\"type\":\"string\"},"
    "\"request\":{}}}}}}}}},"
    "\"responses\":{\"200\":{\"description\":\"The replies, in the order of the calls.\","
    "\"content\":{\"application/json\":{\"schema\":{\"type\":\"object\",\"required\":[\"results\"],"
    "\"properties\":{\"results\":{\"type\":\"array\",\"items\":{}}}}}}},"
    "\"default\":{\"$ref\":\"#/components/responses/problem\"}}}}";

_Static_assert(RPC_TRANSACTION_CALLS_MAX == 16, "maxItems names it");

static const char TOPICS[] =
    "\"/v1/topic/{topic}\":{\"post\":{\"operationId\":\"publish\",\"summary\":\"Publish an event\","
    "\"parameters\":[{\"name\":\"topic\",\"in\":\"path\",\"required\":true,\"schema\":{\"type\":"
    "\"string\"}}],\"requestBody\":{\"content\":{\"application/json\":{\"schema\":{}},"
    "\"text/plain\":{\"schema\":{\"type\":\"string\"}}}},\"responses\":{\"200\":{\"description\":"
    "\"The event was published.\"},\"default\":{\"$ref\":\"#/components/responses/problem\"}}}},"
    "\"/v1/watch\":{\"get\":{\"operationId\":\"watch\",\"summary\":\"Stream the events of "
    "topics\",\"parameters\":[{\"name\":\"topic\",\"in\":\"query\",\"required\":true,\"schema\":{"
    "\"type\":\"array\",\"items\":{\"type\":\"string\"}}},{\"name\":\"ids\",\"in\":\"query\","
    "\"schema\":{\"enum\":[\"each\",\"sparse\"]}},"
    "{\"name\":\"renew\",\"in\":\"query\",\"schema\":{\"enum\":[true]}},"
    "{\"name\":\"views\",\"in\":\"query\",\"schema\":{\"enum\":[1]}},"
    "{\"name\":\"lag\",\"in\":\"query\","
    "\"schema\":{\"type\":\"string\",\"enum\":[\"resync\",\"latest\",\"close\"]}}],\"responses\":{"
    "\"200\":{\"description\":\"Server-sent events.\",\"content\":{\"text/event-stream\":{"
    "\"schema\":{\"type\":\"string\"}}}},\"default\":{\"$ref\":\"#/components/responses/problem\"}"
    "}}}";

struct doc {
    struct json_text t;
    struct json_schemas schemas;
    const struct gateway_config *config;
};

static void put(struct doc *d, const char *text)
{
    json_text_put_literal(&d->t, text);
}

/* ---- operations ---- */

static void put_content(struct doc *d, const ProtobufCMessageDescriptor *type)
{
    put(d, "\"content\":{");
    put(d, type == NULL ? "\"application/octet-stream\":{}" : "\"application/json\":{\"schema\":");
    if (type != NULL) {
        json_schemas_put_ref(&d->schemas, &d->t, type);
        put(d, "}");
    }
    put(d, "}");
}

static void put_responses(struct doc *d, const ProtobufCMessageDescriptor *type)
{
    put(d, "\"responses\":{\"200\":{\"description\":\"Done.\",");
    put_content(d, type);
    put(d, "},\"default\":{\"$ref\":\"#/components/responses/problem\"}}");
}

/* The same of a request that is JSON itself. */
static void put_json_query(struct doc *d, const struct json_type *type)
{
    struct json_property p;
    for (size_t i = 0; json_type_property(type, i, &p); i++) {
        if (strcmp(p.type, "object") == 0)
            continue;
        put(d, ",{\"name\":\"");
        json_text_put(&d->t, (const char *)p.name.data, p.name.len);
        put(d, "\",\"in\":\"query\",\"schema\":");
        json_text_put(&d->t, (const char *)p.schema.data, p.schema.len);
        put(d, "}");
    }
}

/* The fields of a request that fit into a query. */
static void put_query(struct doc *d, const ProtobufCMessageDescriptor *type)
{
    if (json_type_of(type) != NULL) {
        put_json_query(d, json_type_of(type));
        return;
    }
    for (unsigned i = 0; type != NULL && i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &type->fields[i];
        bool repeated = f->label == PROTOBUF_C_LABEL_REPEATED;
        if (f->type == PROTOBUF_C_TYPE_MESSAGE || strcmp(f->name, "timeout_ms") == 0 ||
            strcmp(f->name, "ack") == 0)
            continue;
        put(d, ",{\"name\":");
        json_text_put_string(&d->t, troupe_bytes_of(f->name));
        put(d, ",\"in\":\"query\",\"schema\":");
        put(d, repeated ? "{\"type\":\"array\",\"items\":" : "");
        if (f->type == PROTOBUF_C_TYPE_BYTES)
            put(d, "{\"type\":\"string\"}"); /* as text, see params.c */
        else
            json_schemas_put_value(&d->schemas, &d->t, f);
        put(d, repeated ? "}}" : "}");
    }
}

/* One method at one path. `name` ends the operation's id, which must be the only one. */
struct operation {
    const char *http, *path, *name; /* "post", "call/venue/{id}", "book" */
    const char *parameters;         /* references, with commas */
    const ProtobufCMessageDescriptor *request, *response;
};

static void put_operation(struct doc *d, const struct operation *o)
{
    bool reads = strcmp(o->http, "get") == 0;
    put(d, "\"");
    put(d, o->http);
    put(d, "\":{\"operationId\":\"");
    put(d, o->http);
    for (const char *c = o->path; *c != '\0'; c++) {
        bool plain = (*c >= 'a' && *c <= 'z') || (*c >= '0' && *c <= '9') || *c == '_';
        json_text_put(&d->t, plain ? c : ".", 1);
    }
    put(d, ".");
    put(d, o->name);
    put(d, "\",\"parameters\":[");
    put(d, o->parameters);
    if (reads)
        put_query(d, o->request);
    put(d, "],");
    if (!reads && o->request != NULL) {
        put(d, "\"requestBody\":{");
        put_content(d, o->request);
        put(d, "},");
    }
    put_responses(d, o->response);
    put(d, "}");
}

static void begin_path(struct doc *d, const char *path, const char *name)
{
    put(d, ",\"/v1/");
    put(d, path);
    put(d, name[0] == '\0' ? "" : "/");
    put(d, name);
    put(d, "\":{");
}

/* ---- paths ---- */

#define QUERY_PARAMETER(name, rest) ",{\"name\":\"" name "\",\"in\":\"query\"," rest "}"
#define QUERY_TEXT(name, about)                                                                    \
    QUERY_PARAMETER(name, "\"description\":\"" about "\",\"schema\":{\"type\":\"string\"}")

static void put_index_parameters(struct doc *d, const struct troupe_index *index)
{
    put(d, REF("timeout_ms"));
    if (index->by != NULL)
        put(d, QUERY_PARAMETER("eq", "\"required\":true,\"schema\":{\"type\":\"string\"}"));
    if (index->order != NULL && index->order[0] != '\0') {
        put(d, QUERY_TEXT("from", "Inclusive lower bound: a JSON value, or an array of them."));
        put(d, QUERY_TEXT("to", "Exclusive upper bound: a JSON value, or an array of them."));
    }
    put(d, QUERY_TEXT("after", "The `next` of the previous page."));
    put(d, QUERY_PARAMETER(
               "limit",
               "\"schema\":{\"type\":\"integer\",\"minimum\":1,\"maximum\":1000,\"default\":50}"));
    put(d, QUERY_PARAMETER("reverse", "\"schema\":{\"type\":\"boolean\"}"));
    put(d, QUERY_PARAMETER("partial", "\"schema\":{\"type\":\"boolean\"}"));
}

static void put_index(struct doc *d, const char *kind, const struct troupe_index *index)
{
    const char *head = arena_printf(
        d->t.arena,
        ",\"/v1/query/%s/%s\":{\"get\":{\"operationId\":\"query.%s.%s\",\"parameters\":[", kind,
        index->name, kind, index->name);
    if (head == NULL) {
        d->t.is_full = true;
        return;
    }
    put(d, head);
    put_index_parameters(d, index);
    put(d, "],\"responses\":{\"200\":{\"description\":\"One page.\",\"content\":{"
           "\"application/json\":{\"schema\":{\"type\":\"object\","
           "\"required\":[\"rows\",\"next\"],\"properties\":{"
           "\"next\":{\"type\":[\"string\",\"null\"]},"
           "\"partial\":{\"type\":\"boolean\"},\"stale\":{\"type\":\"boolean\"},"
           "\"rows\":{\"type\":\"array\",\"items\":{\"type\":\"object\","
           "\"required\":[\"id\",\"value\"],\"properties\":{"
           "\"id\":{\"type\":\"string\"},\"shortened\":{\"type\":\"boolean\"},\"value\":");
    if (index->value != NULL)
        json_schemas_put_ref(&d->schemas, &d->t, index->value);
    else
        put(d, "{\"type\":\"object\"}");
    put(d, "}}}}}}}},\"default\":{\"$ref\":\"#/components/responses/problem\"}}}}");
}

static void put_kind(struct doc *d, const struct troupe_kind *kind)
{
    const char *path = arena_printf(d->t.arena, "call/%s/{id}", kind->name);
    const char *state = arena_printf(d->t.arena, "state/%s/{id}", kind->name);
    const char *view = arena_printf(d->t.arena, "view/%s/{id}", kind->name);
    if (path == NULL || state == NULL || view == NULL) {
        d->t.is_full = true;
        return;
    }
    for (size_t i = 0; i < kind->methods_n; i++) {
        const struct troupe_method *m = &kind->methods[i];
        if ((m->flags & TROUPE_METHOD_INTERNAL) != 0)
            continue;
        struct operation o = {
            "post",     path,
            m->name,    REF("id") "," REF("ack") "," REF("timeout_ms") "," REF("key"),
            m->request, m->response};
        begin_path(d, path, m->name);
        put_operation(d, &o);
        if ((m->flags & TROUPE_METHOD_READ) != 0) {
            put(d, ",");
            o.http = "get";
            o.parameters = REF("id") "," REF("ack") "," REF("timeout_ms");
            put_operation(d, &o);
        }
        put(d, "}");
    }
    for (size_t i = 0; i < kind->indexes_n; i++)
        put_index(d, kind->name, &kind->indexes[i]);
    begin_path(d, state, "");
    put_operation(d, &(struct operation){"get", state, "", REF("id") "," REF("timeout_ms"), NULL,
                                         kind->state});
    put(d, "}");
    begin_path(d, view, "");
    put_operation(d, &(struct operation){"get", view, "",
                                         REF("id") "," REF("max_age_ms") "," REF("timeout_ms"),
                                         NULL, kind->view});
    put(d, "}");
}

static void put_cluster(struct doc *d)
{
    const struct node_method *m;
    for (size_t i = 0; (m = gateway__node_method(i)) != NULL; i++) {
        struct operation o = {m->reads ? "get" : "post", "cluster", m->name,
                              REF("timeout_ms"),         NULL,      NULL};
        if (d->config->method == NULL ||
            !d->config->method(d->config->method_data, troupe_bytes_of("$node"),
                               troupe_bytes_of(m->name), &o.request, &o.response))
            continue;
        begin_path(d, "cluster", m->name);
        put_operation(d, &o);
        put(d, "}");
    }
}

void gateway__route_openapi(struct work *w)
{
    struct doc d = {.t = {.arena = w->arena},
                    .schemas = {.arena = w->arena, .place = "#/components/schemas/"},
                    .config = w->config};
    /* For who may ask for the methods of kinds. */
    if (gateway__begin_call(w, troupe_bytes_of("$node"), troupe_bytes_of("self"),
                            troupe_bytes_of("methods")) == NULL ||
        !gateway__end_params(w, "none"))
        return;
    put(&d, "{\"openapi\":\"3.1.0\",\"info\":{\"title\":\"Troupe\",\"version\":");
    json_text_put_string(&d.t, troupe_bytes_of(w->config->version));
    put(&d, "},\"servers\":[{\"url\":\"/\"}],\"security\":[{},{\"token\":[]},"
            "{\"token\":[],\"user\":[]}],\"paths\":{");
    put(&d, TOPICS);
    put(&d, TRANSACTION);
    const struct catalog *catalog = catalog_current(w->config->kinds);
    for (size_t i = 0; i < catalog->n; i++)
        put_kind(&d, catalog->kinds[i]);
    put_cluster(&d);
    put(&d, "},\"components\":{");
    put(&d, COMPONENTS);
    put(&d, d.schemas.n > 0 ? "," : "");
    json_schemas_put_all(&d.schemas, &d.t);
    put(&d, "}}}");
    w->route->what = GATEWAY_LOOK;
    if (d.t.is_full || d.schemas.is_full) {
        gateway__refuse(w, TROUPE_UNAVAILABLE, "there is no memory left: try again later");
        return;
    }
    w->route->response.body = troupe_bytes(d.t.data, d.t.len);
    gateway__add_field(&w->route->response, "Content-Type", troupe_bytes_of("application/json"));
}
