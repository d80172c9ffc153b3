/* troupe get KIND/ID: the state of an entity or its entries, as JSON; troupe view KIND/ID: what it
 * shows of itself.
 */
#include <stdio.h>

#include "tools/cli/cluster/entries.h"
#include "tools/cli/common/connect.h"

enum { DEFAULT_TIMEOUT_MS = 5000, DEFAULT_LIMIT = 100 };

static const char about_get[] =
    "Prints the state of an entity as JSON, loading the entity if necessary. Fails with\n"
    "NOT_FOUND if it has never had a state.\n"
    "\n"
    "With COLLECTION, prints the entries of that table or log as JSON Lines. With an ACL,\n"
    "this requires the operate role.\n"
    "\n"
    "Examples:\n"
    "  troupe get venue/42\n"
    "  troupe get chat/7 messages --reverse --limit 20";

static const char about_view[] =
    "Prints the view that an entity has published, without running its code. With\n"
    "--max-age, any node can reply from its cache. Fails with NOT_FOUND if the entity has\n"
    "no view; use `troupe get` for its state.\n"
    "\n"
    "Example:\n"
    "  troupe view venue/42 --max-age 1s";

static const char epilogue[] =
    "Exit codes: 0 success; 1 error reply, such as NOT_FOUND; 2 usage error; 3 no reply.";

/* Reading needs no request id: asked again, it changes nothing. It has one all the same, so that a
 * lost answer is asked for again. */
static int show(const struct usage *usage, const char *entity, struct call_args *args)
{
    args->flags = TROUPE_CALL_JSON;
    return parse_entity(usage->command, entity, &args->kind, &args->id)
               ? command_connect(usage, connection_show, args)
               : EXIT_USAGE;
}

struct paging {
    struct entries_walk walk;
    uint32_t limit;
    json_t *last; /* the key of the page's last entry */
};

static void explain_more(const struct paging *p)
{
    fflush(stdout);
    fprintf(stderr, "There are more entries: continue with --%s ",
            p->walk.reverse ? "before" : "after");
    if (!json_is_string(p->last)) {
        fprintf(stderr, "%" JSON_INTEGER_FORMAT "\n", json_integer_value(p->last));
        return;
    }
    const char *key = json_string_value(p->last);
    bool is_plain = true; /* safe in a terminal and between single quotes */
    for (size_t i = 0; i < json_string_length(p->last); i++)
        is_plain &= (unsigned char)key[i] >= ' ' && key[i] != '\'';
    if (is_plain)
        fprintf(stderr, "'%s'\n", key);
    else
        fputs("and the last key\n", stderr);
}

static bool print_entry(const struct entries_walk *walk, const struct listed_entry *entry)
{
    struct paging *p = walk->data;
    if (p->limit != 0 && walk->entries_n == p->limit) {
        explain_more(p);
        return false;
    }
    if (walk->entries_n + 1 == p->limit)
        p->last = json_loadb((const char *)entry->key.data, entry->key.len,
                             JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
    putchar('{');
    entries_put_members(stdout, entry);
    putchar('\n');
    return !ferror(stdout);
}

static int show_entries(struct connection *connection, void *data)
{
    struct paging *p = data;
    p->walk.client = connection->client;
    p->walk.timeout_ms = connection->common->timeout_ms;
    p->walk.limit = p->limit == 0 ? 0 : (uint64_t)p->limit + 1;
    p->walk.data = p;
    bool ok = entries_walk(&p->walk);
    json_decref(p->last);
    if (ok && p->walk.entries_n == 0 && !connection->common->json)
        fputs("no entries\n", stderr);
    return ok ? EXIT_OK : view_show_error(&p->walk.why, connection->common->json, stdout, stderr);
}

int command_get(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    struct paging p = {.walk.take = print_entry, .limit = DEFAULT_LIMIT};
    const char *about = about_get;
    char *arguments[2];
    bool lists = false;
    int n;
    const struct option options[] = {
        FLAG_OPTION("collections", &lists, "list the entity's tables and logs"),
        TEXT_OPTION("after", &p.walk.after, "KEY",
                    "only entries after this key or sequence number"),
        TEXT_OPTION("before", &p.walk.before, "KEY", "only entries before it"),
        NUMBER_OPTION("limit", &p.limit, 0, UINT32_MAX, "N",
                      "stop after N entries (default 100; 0: all)"),
        FLAG_OPTION("reverse", &p.walk.reverse, "begin with the last entry"),
        {0},
    };
    const struct usage usage = USAGE("get", "KIND/ID [COLLECTION]", 1, 2, &common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (n == 1 && (p.walk.after != NULL || p.walk.before != NULL || p.walk.reverse ||
                   p.limit != DEFAULT_LIMIT))
        return usage_error("get", "--after, --before, --limit and --reverse require COLLECTION");
    if (n == 1)
        return show(&usage, arguments[0],
                    &(struct call_args){.method = troupe_bytes_of(lists ? "$entries" : "$get")});
    if (lists)
        return usage_error("get", "use either COLLECTION or --collections");
    p.walk.name = arguments[1];
    return parse_entity("get", arguments[0], &p.walk.kind, &p.walk.id)
               ? command_connect(&usage, show_entries, &p)
               : EXIT_USAGE;
}

int command_view(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    const char *about = about_view;
    char *arguments[1], payload[40];
    int n;
    uint32_t max_age_ms = 0;
    const struct option options[] = {
        DURATION_OPTION("max-age", &max_age_ms,
                        "accept a view up to this old: 500ms, 1s (default: current)"),
        {0},
    };
    const struct usage usage = USAGE("view", "KIND/ID", 1, 1, &common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    snprintf(payload, sizeof payload, "{\"max_age_ms\": %u}", max_age_ms);
    struct call_args args = {.method = troupe_bytes_of("$view"),
                             .payload = troupe_bytes_of(payload)};
    return show(&usage, arguments[0], &args);
}
