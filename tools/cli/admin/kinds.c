/* troupe kinds: which kinds the cluster has, who has them in which version, and whether they are
 * open; troupe kinds forget NAME: that one is given up.
 *
 * Any node knows who has what. Only each node itself can count its entities, and knows whether it
 * holds a kind back, so all are asked. */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/cluster/survey.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/table.h"

enum { DEFAULT_TIMEOUT_MS = 5000, NAMES_BYTES = 512 };

static const char about[] =
    "Lists the kinds in the cluster and the nodes that run them. A kind opens for calls\n"
    "once all nodes have it, and the cluster remembers it from then on. A node that is\n"
    "missing an open kind takes no partitions while another node has that kind.\n"
    "\n"
    "`forget NAME` unregisters a kind that no node runs any more. Its entities stay in the\n"
    "store. To list the methods of a kind, use `troupe methods KIND`.\n"
    "`forget '$access.KIND'` reopens a kind whose policy was removed.\n"
    "`forget '$keys.KIND'` binds call keys to callers in a kind that gained its policy later.\n"
    "\n"
    "Examples:\n"
    "  troupe kinds\n"
    "  troupe kinds forget venue";

static const char epilogue[] =
    "Exit codes: 0 success; 1 error reply, or a kind is not open, is missing on a node or\n"
    "rejects calls; 2 usage error; 3 no reply.";

/* "node-1, node-2 (2)": those that have it, with the version where it is not the written one. */
static void list_nodes(const Troupe__Rpc__Kind *k, bool having, char text[NAMES_BYTES])
{
    text[0] = '\0';
    for (size_t i = 0; i < k->n_nodes; i++) {
        const Troupe__Rpc__KindNode *n = k->nodes[i];
        size_t used = strlen(text);
        if (n->has != having)
            continue;
        snprintf(text + used, NAMES_BYTES - used, "%s%s", used == 0 ? "" : ", ", n->node);
        used = strlen(text);
        if (n->untold)
            snprintf(text + used, NAMES_BYTES - used, " (unknown)");
        else if (having && n->version != k->version)
            snprintf(text + used, NAMES_BYTES - used, " (%" PRIu32 ")", n->version);
    }
}

static Troupe__Rpc__Kind *find_kind(const Troupe__Rpc__Kinds *all, const char *name)
{
    for (size_t i = 0; all != NULL && i < all->n_kinds; i++)
        if (strcmp(all->kinds[i]->name, name) == 0)
            return all->kinds[i];
    return NULL;
}

/* Returns why node i refuses calls of the kind; NULL: it does not, or does not tell. */
static const char *held_by(const struct survey *s, size_t i, const char *name)
{
    const Troupe__Rpc__Kind *k = find_kind(survey_of(s, i)->kinds, name);
    return k == NULL || k->held[0] == '\0' ? NULL : k->held;
}

static bool is_held(const struct survey *s, const char *name)
{
    for (size_t i = 0; i < s->view.nodes_n; i++)
        if (held_by(s, i, name) != NULL)
            return true;
    return false;
}

static bool is_well(const struct survey *s)
{
    const Troupe__Rpc__Kinds *all = s->first.kinds;
    bool well = all->lacks[0] == '\0';
    for (size_t i = 0; i < all->n_kinds; i++) {
        const Troupe__Rpc__Kind *k = all->kinds[i];
        well &= k->open && !is_held(s, k->name);
        for (size_t at = 0; at < k->n_nodes; at++)
            well &= k->nodes[at]->has || k->nodes[at]->untold;
    }
    return well;
}

/* ---- counting ---- */

/* Adds what other nodes count to what the first one does. */
static void count_in(Troupe__Rpc__Kinds *all, const Troupe__Rpc__Kinds *other)
{
    for (size_t i = 0; i < other->n_kinds; i++) {
        const Troupe__Rpc__Kind *theirs = other->kinds[i];
        Troupe__Rpc__Kind *k = find_kind(all, theirs->name);
        if (k == NULL)
            continue;
        k->entities += theirs->entities;
        if (k->methods == 0)
            k->methods = theirs->methods;
    }
}

static bool has_counted(const struct survey *s, size_t i)
{
    return survey_of(s, i)->kinds != NULL;
}

static void count_all(struct survey *s)
{
    for (size_t i = 0; i < s->view.nodes_n; i++)
        if (!s->nodes[i].self && has_counted(s, i))
            count_in(s->first.kinds, survey_of(s, i)->kinds);
}

/* ---- showing ---- */

static void show_row(struct table *table, const struct survey *s, const Troupe__Rpc__Kind *k)
{
    char having[NAMES_BYTES], lacking[NAMES_BYTES];
    list_nodes(k, true, having);
    list_nodes(k, false, lacking);
    table_cell(table, "%s", k->name);
    table_cell(table, "%s", is_held(s, k->name) ? "refused" : k->open ? "open" : "waiting");
    table_number(table, k->version);
    table_number(table, k->methods);
    table_number(table, k->entities);
    table_cell(table, "%s", having[0] == '\0' ? "-" : having);
    table_cell(table, "%s", lacking);
}

static void show(const struct survey *s)
{
    const Troupe__Rpc__Kinds *all = s->first.kinds;
    static const struct table_column columns[] = {
        {"KIND", false},    {"STATE", false}, {"WRITES", true},     {"METHODS", true},
        {"ENTITIES", true}, {"NODES", false}, {"MISSING ON", false}};
    struct table table;
    table_init(&table, columns, sizeof columns / sizeof columns[0]);
    for (size_t i = 0; i < all->n_kinds; i++)
        show_row(&table, s, all->kinds[i]);
    table_print(&table, stdout);
    table_close(&table);
    for (size_t i = 0; i < all->n_kinds; i++) {
        const char *name = all->kinds[i]->name;
        for (size_t at = 0; at < s->view.nodes_n; at++)
            if (held_by(s, at, name) != NULL)
                printf("%s rejects calls to kind %s: %s\n", s->nodes[at].name, name,
                       held_by(s, at, name));
    }
    for (size_t i = 0; i < s->view.nodes_n; i++)
        if (!has_counted(s, i))
            printf("the entities on %s are not counted: %s\n", s->nodes[i].name,
                   survey_of(s, i)->answered ? survey_of(s, i)->message : "it did not reply");
    if (all->n_kinds == 0)
        printf("no node has a kind: start the nodes with --worker COMMAND or --kinds FILE.so\n");
}

static json_t *refusals_json(const struct survey *s)
{
    json_t *json = json_array();
    for (size_t i = 0; i < s->first.kinds->n_kinds; i++) {
        const char *name = s->first.kinds->kinds[i]->name;
        for (size_t at = 0; at < s->view.nodes_n; at++)
            if (held_by(s, at, name) != NULL)
                json_array_append_new(json,
                                      json_pack("{s:o, s:o, s:o}", "kind", view_text_json(name),
                                                "node", view_text_json(s->nodes[at].name), "why",
                                                view_text_json(held_by(s, at, name))));
    }
    return json;
}

static json_t *to_json(const struct survey *s)
{
    json_t *json = view_json(&s->first.kinds->base), *missing = json_array();
    for (size_t i = 0; i < s->view.nodes_n; i++)
        if (!has_counted(s, i))
            json_array_append_new(missing, view_text_json(s->nodes[i].name));
    json_object_set_new(json, "not_counted", missing);
    json_object_set_new(json, "refused", refusals_json(s));
    return json;
}

/* ---- the command ---- */

static int list(struct connection *connection)
{
    struct survey survey;
    const struct common *common = connection->common;
    bool made =
        survey_make_parts(&survey, connection->client, common->node,
                          VIEW_STATUS | VIEW_MEMBERS | VIEW_KINDS, VIEW_KINDS, common->timeout_ms);
    int rc;
    if (!made) {
        rc = view_show_error(&survey.first, common->json, stdout, stderr);
    } else {
        count_all(&survey);
        if (common->json)
            view_print_json(stdout, to_json(&survey));
        else
            show(&survey);
        rc = is_well(&survey) ? EXIT_OK : EXIT_ANSWERED;
    }
    survey_close(&survey);
    return rc;
}

static bool has_agreed(const char *name)
{
    char question[NAMES_BYTES];
    if (!isatty(STDIN_FILENO)) {
        usage_error("kinds", "cannot ask for confirmation without a terminal: use --yes");
        return false;
    }
    if (strncmp(name, "$access.", strlen("$access.")) == 0)
        return ask_back("kinds", "Only the ACL will protect this kind, and without an ACL every "
                                 "client can use it. Continue?") == OPTIONS_GO_ON;
    if (strncmp(name, "$keys.", strlen("$keys.")) == 0)
        return ask_back("kinds", "This can change the keys of the kind's calls, so a retry of an "
                                 "earlier call can run twice. Have its clients stopped, with no "
                                 "retries pending?") == OPTIONS_GO_ON;
    snprintf(question, sizeof question,
             "Nodes without kind %.80s will take partitions. Its entities stay in the store but "
             "will be unreachable. Forget it?",
             name);
    return ask_back("kinds", question) == OPTIONS_GO_ON;
}

static int forget(struct connection *connection, char *name)
{
    struct view view;
    Troupe__Rpc__ForgetKind what = TROUPE__RPC__FORGET_KIND__INIT;
    what.name = name;
    ProtobufCMessage *message =
        view_call(connection->client, "forget_kind", &what.base, &troupe__rpc__kinds__descriptor,
                  connection->common->timeout_ms, &view);
    if (message == NULL)
        return view_show_error(&view, connection->common->json, stdout, stderr);
    protobuf_c_message_free_unpacked(message, NULL);
    list(connection);
    return EXIT_OK;
}

static int run(struct connection *connection, void *name)
{
    return name != NULL ? forget(connection, name) : list(connection);
}

int command_kinds(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    bool yes = false;
    char *arguments[2];
    int n;
    const struct option options[] = {
        FLAG_OPTION("yes", &yes, "skip the confirmation; required without a terminal"),
        {0},
    };
    const struct usage usage = USAGE("kinds", "[OPTION]... [forget NAME]", 0, 2, &common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (n != 0 && (n != 2 || strcmp(arguments[0], "forget") != 0))
        return usage_error("kinds", "expected no arguments, or forget NAME");
    if (n == 2 && !yes && !has_agreed(arguments[1]))
        return EXIT_USAGE;
    return command_connect(&usage, run, n == 2 ? arguments[1] : NULL);
}
