/* troupe report: what all nodes tell, in one file for somebody who is to help.
 *
 * A report is wanted most when something is broken. So it needs one node that tells its status, and
 * nothing else: whatever a node does not tell is a note in the file. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "telemetry.pb-c.h"
#include "tools/cli/admin/report_layout.h"
#include "tools/cli/admin/report_scrub.h"
#include "tools/cli/cluster/cluster_layout.h"
#include "tools/cli/cluster/survey.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/common/duration.h"
#include "tools/cli/common/output.h"

enum { DEFAULT_TIMEOUT_MS = 5000, AGREE_MS = 1000, LOG_LINES = 500, STORE_AWAY_MS = 1000 };

static const char about[] =
    "Collects diagnostics from all live nodes into one JSON file: status, members, ring,\n"
    "kinds, quarantine, settings, metrics with an hour of history, and recent log lines.\n"
    "FILE defaults to troupe-report-TIME.json; \"-\" is standard output. With an ACL, the\n"
    "observe role is sufficient.\n"
    "\n"
    "The report contains node names, entity ids, addresses and paths, so review it before\n"
    "you share it. It omits passwords, tokens, keys and entity states.\n"
    "\n"
    "Example:\n"
    "  troupe report shop.json";

static const char epilogue[] =
    "Exit codes: 0 written, even if incomplete; 1 rejected, or cannot write the file;\n"
    "2 usage error; 3 no reply.";

/* The questions to each node, in this order. No answer has the state of an entity. */
static const struct part {
    const char *method;
    const ProtobufCMessageDescriptor *answer;
} parts[] = {
    {"status", &troupe__rpc__node_status__descriptor},
    {"log", &troupe__rpc__log__descriptor},
    {"settings", &troupe__rpc__settings__descriptor},
    {"members", &troupe__rpc__members__descriptor},
    {"kinds", &troupe__rpc__kinds__descriptor},
    {"transfers", &troupe__rpc__transfers__descriptor},
    {"rates", &troupe__rpc__rates__descriptor},
    {"metrics", &troupe__rpc__metrics__descriptor},
    {"series", &troupe__rpc__series__descriptor},
    {"ring", &troupe__rpc__ring__descriptor},
    {"quarantine", &troupe__rpc__quarantine__descriptor}, /* last, as it waits for the store */
};

struct report {
    const char *path;
    bool app_text;
    const struct common *common;
    char made[DURATION_TEXT_BYTES];
    struct survey survey;
    json_t **nodes; /* answers by node; one thread writes each until all have been asked */
};

/* ---- asking ---- */

static void note_missing(json_t *node, const char *part, const char *why)
{
    json_object_set_new(json_object_get(node, "missing"), part, view_text_json(why));
}

/* Returns how long to wait for a part: not long for a store that is known to be failing. */
static uint32_t timeout_of(const struct report *r, const struct part *part, size_t i)
{
    uint32_t ms = r->common->timeout_ms;
    bool may_hang = strcmp(part->method, "quarantine") == 0 && !r->survey.nodes[i].status->store_ok;
    return may_hang && ms > STORE_AWAY_MS ? STORE_AWAY_MS : ms;
}

/* Returns whether the node is worth asking for more. */
static bool ask_part(const struct report *r, const struct part *part, struct troupe_client *client,
                     size_t i)
{
    struct view view;
    json_t *node = r->nodes[i];
    Troupe__Rpc__LogRequest log = TROUPE__RPC__LOG_REQUEST__INIT;
    log.limit = LOG_LINES;
    const ProtobufCMessage *payload = strcmp(part->method, "log") == 0 ? &log.base : NULL;
    ProtobufCMessage *answer =
        view_call(client, part->method, payload, part->answer, timeout_of(r, part, i), &view);
    if (answer == NULL) {
        note_missing(node, part->method, view.message);
        return view.answered;
    }
    if (json_object_set_new(node, part->method, report_part(answer)) != 0)
        note_missing(node, part->method, "cannot convert to JSON: contains text that is not UTF-8");
    protobuf_c_message_free_unpacked(answer, NULL);
    return true;
}

static void ask_node(void *data, size_t i, struct troupe_client *client)
{
    const struct report *r = data;
    const struct cluster_node *listed = &r->survey.nodes[i];
    json_t *node = r->nodes[i] = json_pack("{s:o, s:o, s:{}}", "name", view_text_json(listed->name),
                                           "address", view_text_json(listed->address), "missing");
    if (client == NULL || listed->status == NULL) { /* the survey has waited for the node */
        note_missing(node, "all", listed->why);
        return;
    }
    bool answers = true;
    for (size_t at = 0; at < sizeof parts / sizeof parts[0]; at++) {
        if (answers)
            answers = ask_part(r, &parts[at], client, i);
        else
            note_missing(node, parts[at].method, "skipped because the node stopped responding");
    }
}

static json_t *verdict_json(const struct cluster_view *view)
{
    struct arena arena;
    struct verdict verdict;
    arena_init(&arena, 0, 0);
    judge(view, &arena, &verdict);
    json_t *json = cluster_json(view, &verdict);
    arena_close(&arena);
    return json;
}

/* Returns the whole report, scrubbed; NULL: out of memory. */
static json_t *gather(struct report *r, struct troupe_client *client)
{
    const struct survey *s = &r->survey;
    r->nodes = calloc(s->view.nodes_n, sizeof(json_t *));
    if (r->nodes == NULL)
        return NULL;
    ask_node(r, survey_first(s), client);
    survey_visit_others(s, r->common->timeout_ms, r, ask_node);
    json_t *nodes = json_array();
    for (size_t i = 0; i < s->view.nodes_n; i++)
        json_array_append_new(nodes, r->nodes[i]);
    free(r->nodes);
    json_t *all = json_pack("{s:s, s:s, s:b, s:o?, s:o, s:o?}", "made", r->made, "made_by",
                            "troupe " TROUPE_VERSION, "app_text", r->app_text, "status",
                            verdict_json(&s->view), "nodes", nodes, "owners",
                            s->store == NULL ? NULL : view_json(&s->store->base));
    report_scrub(all, r->app_text);
    return all;
}

/* ---- telling ---- */

/* Returns 0 or an errno. Only its owner may read a new file, until he has looked at it. */
static int write_file(const char *path, json_t *all)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    FILE *out = fd < 0 ? NULL : fdopen(fd, "w");
    if (out == NULL) {
        int error = errno;
        if (fd >= 0)
            close(fd);
        return error;
    }
    report_print(out, all);
    int error = fflush(out) != 0 || ferror(out) ? errno : 0;
    return fclose(out) != 0 && error == 0 ? errno : error;
}

/* Names the nodes that have not told everything, on stderr unless `quiet`. Returns their names. */
static json_t *tell_missing(const json_t *nodes, bool quiet)
{
    json_t *names = json_array();
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        json_t *name = json_object_get(node, "name"), *missing = json_object_get(node, "missing");
        void *first = json_object_iter(missing);
        if (first == NULL)
            continue;
        json_array_append(names, name);
        if (quiet)
            continue;
        fprintf(stderr, "missing from %s:", json_string_value(name));
        for (void *at = first; at != NULL; at = json_object_iter_next(missing, at))
            fprintf(stderr, "%s %s", at == first ? "" : ",", json_object_iter_key(at));
        fprintf(stderr, " (%s)\n", json_string_value(json_object_iter_value(first)));
    }
    return names;
}

static int deliver(const struct report *r, json_t *all)
{
    bool to_stdout = strcmp(r->path, "-") == 0;
    int error = to_stdout ? 0 : write_file(r->path, all);
    if (error != 0) {
        fprintf(stderr, "troupe report: %s: %s. Choose another path: troupe report FILE\n", r->path,
                strerror(error));
        return EXIT_ANSWERED;
    }
    size_t n = r->survey.view.nodes_n;
    json_t *incomplete = tell_missing(json_object_get(all, "nodes"), r->common->json);
    if (to_stdout)
        report_print(stdout, all);
    else if (r->common->json)
        view_print_json(stdout, json_pack("{s:o, s:I, s:O}", "file", view_text_json(r->path),
                                          "nodes", (json_int_t)n, "incomplete", incomplete));
    else
        printf("%s contains the report for %zu node%s. It names nodes and entities; review it "
               "before sharing\n",
               r->path, n, output_s(n));
    json_decref(incomplete);
    return EXIT_OK;
}

static int run(struct connection *connection, void *data)
{
    struct report *r = data;
    const struct common *common = r->common;
    json_t *all = NULL;
    int rc;
    if (!survey_make(&r->survey, connection->client, common->node, common->timeout_ms, AGREE_MS))
        rc = view_show_error(&r->survey.first, common->json, stdout, stderr);
    else if ((all = gather(r, connection->client)) == NULL)
        rc = view_refuse(TROUPE_RESOURCE_EXHAUSTED, "out of memory", common->json);
    else
        rc = deliver(r, all);
    json_decref(all);
    survey_close(&r->survey);
    return rc;
}

int command_report(int argc, char **argv)
{
    struct common common = {.timeout_ms = DEFAULT_TIMEOUT_MS};
    struct report r = {.common = &common};
    char *arguments[1], name[64];
    int n;
    const struct option options[] = {
        FLAG_OPTION("app-text", &r.app_text,
                    "include entity logs, worker output and crash reasons,\n"
                    "which may contain application secrets"),
        {0},
    };
    const struct usage usage = USAGE("report", "[OPTION]... [FILE]", 0, 1, &common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    struct tm tm;
    time_t now = time(NULL);
    duration_date((uint64_t)now * 1000, r.made);
    strftime(name, sizeof name, "troupe-report-%Y%m%dT%H%M%SZ.json", gmtime_r(&now, &tm));
    r.path = n == 1 ? arguments[0] : name;
    return command_connect(&usage, run, &r);
}
