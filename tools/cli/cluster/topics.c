/* troupe topics: how much is watched and published, by the word of each node. */
#include "tools/cli/cluster/survey.h"
#include "tools/cli/cluster/watch.h"
#include "tools/cli/common/table.h"

enum { DEFAULT_TIMEOUT_MS = 2000, WATCH_MS = 1000 };

static const char about[] =
    "Shows topic activity for each node: topics in use, topics that it hosts, topics being\n"
    "watched, events published per second, and the delay of updates from other nodes. A\n"
    "delay of up to 500 ms is normal.\n"
    "\n"
    "Example:\n"
    "  troupe topics --watch";

static const char epilogue[] =
    "Exit codes: 0 success; 1 error reply, or no data from a node; 2 usage error; 3 no\n"
    "reply.";

static void show_node(struct table *table, const struct cluster_node *node)
{
    const Troupe__Rpc__NodeTopics *t = node->status == NULL ? NULL : node->status->topics;
    table_cell(table, "%s", node->name);
    if (t == NULL) {
        table_cell(table, "%s", node->status == NULL ? "no answer" : "no data");
        return;
    }
    const uint64_t figures[] = {t->known, t->owned, t->watched, t->published_per_s};
    for (size_t i = 0; i < sizeof figures / sizeof figures[0]; i++)
        table_number(table, figures[i]);
    table_cell(table, "%llu ms", (unsigned long long)t->lag_ms);
}

static void show(const struct survey *s, FILE *out)
{
    static const struct table_column columns[] = {{"NODE", false},    {"TOPICS", true},
                                                  {"HOSTED", true},   {"WATCHED", true},
                                                  {"EVENTS/S", true}, {"BEHIND", true}};
    struct table table;
    table_init(&table, columns, sizeof columns / sizeof columns[0]);
    for (size_t i = 0; i < s->view.nodes_n; i++) {
        show_node(&table, &s->nodes[i]);
        while (table.filled % (sizeof columns / sizeof columns[0]) != 0)
            table_cell(&table, "%s", "");
    }
    table_print(&table, out);
    table_close(&table);
}

static json_t *to_json(const struct survey *s)
{
    json_t *all = json_array();
    for (size_t i = 0; i < s->view.nodes_n; i++) {
        const struct cluster_node *node = &s->nodes[i];
        json_t *one = node->status == NULL || node->status->topics == NULL
                          ? json_object()
                          : view_json(&node->status->topics->base);
        json_object_set_new(one, "node", view_text_json(node->name));
        json_object_set_new(one, "answered", json_boolean(node->status != NULL));
        json_array_append_new(all, one);
    }
    return json_pack("{s:o}", "nodes", all);
}

static int look(struct watch *watch, struct troupe_client *client, FILE *out, FILE *errors)
{
    struct survey s;
    int rc = EXIT_OK;
    if (!survey_make_parts(&s, client, watch->common.node, VIEW_STATUS | VIEW_MEMBERS, VIEW_STATUS,
                           watch->common.timeout_ms)) {
        rc = view_show_error(&s.first, watch->common.json, out, errors);
        survey_close(&s);
        return rc;
    }
    watch_learn(watch, s.first.members);
    for (size_t i = 0; i < s.view.nodes_n; i++)
        rc = s.nodes[i].status == NULL ? EXIT_ANSWERED : rc;
    if (watch->common.json)
        view_print_json(out, to_json(&s));
    else
        show(&s, out);
    survey_close(&s);
    return rc;
}

int command_topics(int argc, char **argv)
{
    struct watch watch = {
        .usage = {.command = "topics", .about = about, .epilogue = epilogue},
        .common.timeout_ms = DEFAULT_TIMEOUT_MS,
        .look = look,
    };
    const struct option options[] = {
        OPTION_WATCH(&watch, WATCH_MS, "second"),
        {0},
    };
    return watch_run(&watch, options, argc, argv);
}
