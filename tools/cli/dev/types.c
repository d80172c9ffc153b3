/* troupe types: the types of all kinds of a cluster, for clients in other languages. The nodes
 * describe their kinds as JSON Schemas; a file for each language makes its types of these. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/cluster/view.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/common/output.h"
#include "tools/cli/dev/typescript.h"

enum { DEFAULT_TIMEOUT_MS = 5000 };

static const char about[] =
    "Generates TypeScript client types for all kinds in the cluster, so that your editor\n"
    "completes calls and the compiler checks them. For kinds written in TypeScript, you can\n"
    "import their types directly instead. With --json, prints the JSON Schemas. With an\n"
    "ACL, it requires the observe role.\n"
    "\n"
    "Example:\n"
    "  troupe types --typescript --output kinds.ts\n"
    "\n"
    "Then, in the client:\n"
    "  import type { Kinds } from \"./kinds.ts\";\n"
    "  const troupe = new Client<Kinds>();";

static const char epilogue[] =
    "Exit codes: 0 success; 1 error reply, or cannot write the file; 2 usage error; 3 no\n"
    "reply.";

struct wanted {
    bool typescript;
    const char *output;
};

/* ---- asking ---- */

/* A schema is a text within the message; null if there is none. */
static json_t *schema_of(const char *text)
{
    json_t *schema = json_loads(text, 0, NULL);
    return schema != NULL ? schema : json_null();
}

/* Returns NULL if the kind has no index. */
static json_t *describe_indexes(const Troupe__Rpc__Methods *kind)
{
    json_t *indexes = kind->n_indexes == 0 ? NULL : json_array();
    for (size_t i = 0; i < kind->n_indexes; i++) {
        const Troupe__Rpc__DeclaredIndex *index = kind->indexes[i];
        json_array_append_new(indexes, json_pack("{s:s, s:b, s:o}", "name", index->name,
                                                 "has_groups", index->has_groups, "value",
                                                 schema_of(index->value_schema)));
    }
    return indexes;
}

static json_t *describe(const Troupe__Rpc__Methods *kind)
{
    json_t *methods = json_array();
    for (size_t i = 0; i < kind->n_methods; i++) {
        const Troupe__Rpc__Method *m = kind->methods[i];
        json_array_append_new(methods, json_pack("{s:s, s:s, s:o, s:o}", "name", m->name, "text",
                                                 m->text, "request", schema_of(m->request_schema),
                                                 "reply", schema_of(m->response_schema)));
    }
    return json_pack("{s:s, s:o, s:o*}", "name", kind->kind, "methods", methods, "indexes",
                     describe_indexes(kind));
}

/* Adds a kind, of which `node` knows. Returns an exit code, after saying what is wrong. */
static int add_kind(struct connection *connection, char *name, const char *node, json_t *all)
{
    const struct common *common = connection->common;
    struct view view;
    Troupe__Rpc__MethodsRequest request = TROUPE__RPC__METHODS_REQUEST__INIT;
    request.kind = name;
    request.schemas = true;
    ProtobufCMessage *message =
        view_call_node(connection->client, node, "methods", &request.base,
                       &troupe__rpc__methods__descriptor, common->timeout_ms, &view);
    if (message == NULL)
        return view_show_error(&view, common->json, stdout, stderr);
    const Troupe__Rpc__Methods *kind = (const Troupe__Rpc__Methods *)(const void *)message;
    json_t *types = json_loads(kind->types, 0, NULL);
    int rc = EXIT_OK;
    if (types != NULL) {
        json_array_append_new(json_object_get(all, "kinds"), describe(kind));
        json_object_update_missing(json_object_get(all, "types"), types);
    } else {
        rc = view_refuse(TROUPE_INTERNAL, "cannot decode the kind's types", common->json);
    }
    json_decref(types);
    protobuf_c_message_free_unpacked(message, NULL);
    return rc;
}

/* Returns a node that has the kind, if possible the one that we are connected to. */
static const char *holder_of(const Troupe__Rpc__Kind *kind, const char *self)
{
    const char *holder = "self";
    for (size_t i = 0; i < kind->n_nodes; i++) {
        if (!kind->nodes[i]->has)
            continue;
        if (strcmp(kind->nodes[i]->node, self) == 0)
            return "self";
        holder = kind->nodes[i]->node;
    }
    return holder;
}

static int by_name(const void *a, const void *b)
{
    const Troupe__Rpc__Kind *const *left = a, *const *right = b;
    return strcmp((*left)->name, (*right)->name);
}

static int add_kinds(struct connection *connection, const Troupe__Rpc__Kinds *kinds, json_t *all)
{
    int rc = EXIT_OK;
    if (kinds->n_kinds > 1)
        qsort(kinds->kinds, kinds->n_kinds, sizeof(Troupe__Rpc__Kind *), by_name);
    for (size_t i = 0; i < kinds->n_kinds && rc == EXIT_OK; i++)
        rc = add_kind(connection, kinds->kinds[i]->name, holder_of(kinds->kinds[i], kinds->node),
                      all);
    return rc;
}

/* ---- writing ---- */

static int write_out(const json_t *all, const struct wanted *wanted, bool json)
{
    FILE *out = wanted->output == NULL ? stdout : fopen(wanted->output, "we");
    if (out != NULL && json)
        view_print_json(out, json_incref((json_t *)(uintptr_t)all));
    else if (out != NULL)
        typescript_write(out, all);
    bool failed = out == NULL || fflush(out) != 0 || ferror(out) != 0;
    int error = errno;
    if (out != NULL && out != stdout && fclose(out) != 0 && !failed) {
        failed = true;
        error = errno;
    }
    if (failed)
        fprintf(stderr, "troupe types: %s: %s\n",
                wanted->output == NULL ? "standard output" : wanted->output, strerror(error));
    return failed ? EXIT_ANSWERED : EXIT_OK;
}

static int run(struct connection *connection, void *data)
{
    const struct common *common = connection->common;
    struct view view;
    view_ask(connection->client, VIEW_STATUS | VIEW_KINDS, common->timeout_ms, &view);
    json_t *all = json_pack("{s:[], s:{}}", "kinds", "types");
    int rc = view.kinds == NULL ? view_show_error(&view, common->json, stdout, stderr)
                                : add_kinds(connection, view.kinds, all);
    if (rc == EXIT_OK)
        rc = write_out(all, data, common->json);
    json_decref(all);
    view_close(&view);
    return rc;
}

int command_types(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    struct wanted wanted = {0};
    char *arguments[1];
    int n;
    const struct option options[] = {
        FLAG_OPTION("typescript", &wanted.typescript,
                    "generate an interface for `new Client<Kinds>()`"),
        TEXT_OPTION("output", &wanted.output, "FILE", "write to FILE instead of standard output"),
        {0},
    };
    const struct usage usage = USAGE("types", "[OPTION]...", 0, 0, &common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (wanted.typescript == common.json)
        return usage_error("types", "choose a format: --typescript, or --json for the schemas");
    return command_connect(&usage, run, &wanted);
}
