/* troupe methods KIND: what the entities of a kind can be asked, as commands to paste. The node
 * makes the examples, for it has the kind's messages. */
#include <string.h>

#include "tools/cli/cluster/view.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/terminal.h"

enum { DEFAULT_TIMEOUT_MS = 5000 };

static const char about[] =
    "Lists the methods of a kind, each with an example command and an example reply.\n"
    "Replace ID with an entity id. The example values show the type of each field.\n"
    "The kind's tables and logs follow.\n"
    "\n"
    "Example:\n"
    "  troupe methods venue";

static const char epilogue[] =
    "Exit codes: 0 success; 1 error reply, such as an unknown kind; 2 usage error; 3 no\n"
    "reply.";

/* ---- for people ---- */

/* Prints what the method does, as comments of a shell. */
static void show_text(char *text)
{
    char *rest = NULL;
    for (char *line = strtok_r(text, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        terminal_clean(line);
        printf("\n  # %s", line);
    }
}

static void show_method(const char *kind, const Troupe__Rpc__Method *m)
{
    const char *const notes[] = {m->read ? "read-only" : NULL,
                                 m->durable ? "waits for a commit" : NULL,
                                 m->no_ids ? "retries are not deduplicated" : NULL};
    const char *separator = ": ";
    printf("%s", m->name);
    for (size_t i = 0; i < sizeof notes / sizeof notes[0]; i++) {
        if (notes[i] == NULL)
            continue;
        printf("%s%s", separator, notes[i]);
        separator = ", ";
    }
    show_text(m->text);
    printf("\n  troupe ");
    output_call(stdout, kind, "ID", m->name, m->request);
    printf("\n  %s\n", m->response[0] != '\0' ? m->response : "(binary data)");
}

static void show_collection(const Troupe__Rpc__DeclaredCollection *c)
{
    terminal_clean(c->type);
    terminal_clean(c->name);
    terminal_clean(c->value);
    printf("  %s: a %s of %s\n", c->name, c->type, c->value[0] != '\0' ? c->value : "binary data");
}

static void show(const Troupe__Rpc__Methods *all)
{
    terminal_clean(all->kind);
    for (size_t i = 0; i < all->n_methods; i++) {
        const Troupe__Rpc__Method *m = all->methods[i];
        char *const texts[] = {m->name, m->request, m->response};
        for (size_t t = 0; t < sizeof texts / sizeof texts[0]; t++)
            terminal_clean(texts[t]);
        if (i > 0)
            putchar('\n');
        show_method(all->kind, m);
    }
    if (all->n_methods == 0)
        printf("kind %s has no methods for clients; `troupe get %s/ID` shows a state\n", all->kind,
               all->kind);
    if (all->n_collections > 0)
        printf("\nCollections:\n");
    for (size_t i = 0; i < all->n_collections; i++)
        show_collection(all->collections[i]);
}

/* ---- for programs ---- */

/* The example is a text within the message, and JSON of its own here; null if there is none. */
static void set_example(json_t *method, const char *key, const char *text)
{
    json_t *example = json_loads(text, 0, NULL);
    json_object_set_new(method, key, example != NULL ? example : json_null());
}

static json_t *to_json(const Troupe__Rpc__Methods *all)
{
    json_t *json = view_json(&all->base), *methods = json_object_get(json, "methods");
    for (size_t i = 0; i < all->n_methods; i++) {
        json_t *method = json_array_get(methods, i);
        set_example(method, "request", all->methods[i]->request);
        set_example(method, "response", all->methods[i]->response);
        if (all->methods[i]->text[0] == '\0')
            json_object_del(method, "text");
        json_object_del(method, "request_schema"); /* `troupe types` has these */
        json_object_del(method, "response_schema");
    }
    for (size_t i = 0; i < all->n_collections; i++) {
        json_t *value = json_loads(all->collections[i]->value, JSON_DECODE_ANY, NULL);
        json_object_set_new(json_array_get(json_object_get(json, "collections"), i), "value",
                            value != NULL ? value : json_null());
    }
    json_object_del(json, "types");
    return json;
}

/* ---- the command ---- */

static int ask(struct connection *connection, void *kind)
{
    const struct common *common = connection->common;
    struct view view;
    Troupe__Rpc__MethodsRequest request = TROUPE__RPC__METHODS_REQUEST__INIT;
    request.kind = kind;
    ProtobufCMessage *message =
        view_call(connection->client, "methods", &request.base, &troupe__rpc__methods__descriptor,
                  common->timeout_ms, &view);
    if (message == NULL)
        return view_show_error(&view, common->json, stdout, stderr);
    const Troupe__Rpc__Methods *all = (const Troupe__Rpc__Methods *)(const void *)message;
    if (common->json)
        view_print_json(stdout, to_json(all));
    else
        show(all);
    protobuf_c_message_free_unpacked(message, NULL);
    return EXIT_OK;
}

int command_methods(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    char *arguments[1];
    int n;
    const struct usage usage = USAGE("methods", "KIND", 1, 1, &common, NULL);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (strchr(arguments[0], '/') != NULL)
        return usage_error("methods",
                           "expected a kind without /ID: all its entities have the same methods");
    return command_connect(&usage, ask, arguments[0]);
}
