/* troupe check: compares what every node believes of the partitions with what the store says. Looks
 * twice, since news take a moment, and tells what it has seen both times. */
#include <stdlib.h>

#include "tools/cli/cluster/compare.h"
#include "tools/cli/cluster/members_layout.h"
#include "tools/cli/cluster/survey.h"
#include "tools/cli/cluster/watch.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"

enum { DEFAULT_TIMEOUT_MS = 5000, AGAIN_MS = 1000, SHOWN_MAX = 20 };

static const char about[] =
    "Checks that all live nodes agree with each other and with the store on the members,\n"
    "the ring and the partition owners. Also reports unreachable nodes, partitions without\n"
    "a live owner, and failing store operations.\n"
    "\n"
    "Brief differences are normal while partitions move, so only those that are still\n"
    "present after 1 s are reported. --timeout applies to each node.\n"
    "\n"
    "Example:\n"
    "  troupe check";

static const char epilogue[] =
    "Exit codes: 0 no differences; 1 error reply, or only store operations fail; 2 usage\n"
    "error; 3 no reply from some or all nodes; 4 differences found.";

/* A look at all nodes. */
struct look {
    struct survey survey;
    struct compare_node *nodes;
    struct arena arena;
    struct findings found;
};

static void look_close(struct look *l)
{
    survey_close(&l->survey);
    arena_close(&l->arena);
}

/* Asks all nodes. Returns false if the first did not answer. */
static bool look_make(struct look *l, struct troupe_client *client, const struct common *common)
{
    const unsigned parts = VIEW_STATUS | VIEW_MEMBERS | VIEW_RING;
    *l = (struct look){0};
    arena_init(&l->arena, 0, 0);
    if (!survey_make_parts(&l->survey, client, common->node, parts | VIEW_OWNERS, parts,
                           common->timeout_ms))
        return false;
    size_t n = l->survey.view.nodes_n;
    l->nodes = arena_calloc(&l->arena, n + 1, sizeof *l->nodes);
    l->found.out_of_memory = l->nodes == NULL;
    for (size_t i = 0; l->nodes != NULL && i < n; i++) {
        const struct view *view = survey_of(&l->survey, i);
        const struct cluster_node *node = &l->survey.nodes[i];
        l->nodes[i] = (struct compare_node){
            .name = node->name,
            .address = node->address,
            .why = node->why,
            .status = node->status,
            .members = view->members,
            .ring = view->code == TROUPE_OK ? view->ring : NULL,
        };
    }
    if (l->nodes != NULL)
        compare(l->nodes, n, l->survey.first.owners, &l->arena, &l->found);
    return true;
}

static int code_of(const struct findings *f)
{
    bool silent = false;
    for (size_t i = 0; i < f->n; i++) {
        if (f->all[i].type != FINDING_SILENT && f->all[i].type != FINDING_STORE)
            return EXIT_DISAGREED;
        silent |= f->all[i].type == FINDING_SILENT;
    }
    if (silent)
        return EXIT_UNREACHED;
    return f->n == 0 ? EXIT_OK : EXIT_ANSWERED;
}

/* ---- showing ---- */

static void show_lacking(const struct cluster_view *v, FILE *out)
{
    size_t lacking = 0;
    for (size_t i = 0; i < v->nodes_n; i++) {
        const struct cluster_node *n = &v->nodes[i];
        if (n->status != NULL && n->status->lacks[0] != '\0' && lacking++ < SHOWN_MAX)
            fprintf(out, "%s takes no partitions: %s; see `troupe kinds`\n", n->name,
                    n->status->lacks);
    }
    if (lacking > SHOWN_MAX)
        fprintf(out, "and %zu more like these\n", lacking - SHOWN_MAX);
}

static void show(const struct look *l, FILE *out)
{
    char partitions[OUTPUT_NUMBER_BYTES], number[OUTPUT_NUMBER_BYTES];
    const struct findings *f = &l->found;
    size_t of_type = 0;
    members_headline(out, l->survey.first.status);
    fprintf(out, "%zu live node%s, %s partitions", l->survey.view.nodes_n,
            output_s(l->survey.view.nodes_n),
            output_number(l->survey.first.owners->n_owner, partitions));
    if (f->n == 0)
        fprintf(out, ": the nodes agree with each other and with the store\n");
    else
        fprintf(out, ": %s difference%s, seen twice\n\n", output_number(f->n, number),
                output_s(f->n));
    show_lacking(&l->survey.view, out);
    for (size_t i = 0; i < f->n; i++) {
        bool first = i == 0 || f->all[i - 1].type != f->all[i].type;
        bool last = i + 1 == f->n || f->all[i + 1].type != f->all[i].type;
        of_type = first ? 1 : of_type + 1;
        if (of_type <= SHOWN_MAX)
            fprintf(out, "%s\n", f->all[i].text);
        else if (last)
            fprintf(out, "and %s more of this type; --json shows all\n",
                    output_number(of_type - SHOWN_MAX, number));
    }
}

static void show_json(const struct look *l, int code, FILE *out)
{
    const struct findings *f = &l->found;
    const Troupe__Rpc__NodeStatus *asked = l->survey.first.status;
    json_t *list = json_array();
    for (size_t i = 0; i < f->n; i++) {
        const struct finding *one = &f->all[i];
        json_array_append_new(
            list,
            json_pack("{s:s, s:o, s:o, s:s}", "type", finding_name(one->type), "partition",
                      one->partition == UINT32_MAX ? json_null() : json_integer(one->partition),
                      "node", one->node[0] == '\0' ? json_null() : view_text_json(one->node),
                      "text", one->text));
    }
    view_print_json(out, json_pack("{s:b, s:i, s:s, s:s, s:s, s:i, s:i, s:o}", "agree",
                                   code == EXIT_OK || code == EXIT_ANSWERED, "exit_code", code,
                                   "cluster", asked->cluster, "cluster_uid", asked->cluster_uid,
                                   "answered_by", asked->name, "nodes", (int)l->survey.view.nodes_n,
                                   "partitions", (int)l->survey.first.owners->n_owner,
                                   "differences", list));
}

static int judge_and_show(const struct look *l, bool json, FILE *out, FILE *errors)
{
    int code = code_of(&l->found);
    if (l->found.out_of_memory) {
        fprintf(errors, "troupe check: out of memory\n");
        return EXIT_UNREACHED;
    }
    if (json)
        show_json(l, code, out);
    else
        show(l, out);
    return code;
}

static int look(struct watch *watch, struct troupe_client *client, FILE *out, FILE *errors)
{
    struct look first, second;
    const struct common *common = &watch->common;
    struct look *shown = &first;
    bool made = look_make(&first, client, common);
    bool again = made && first.found.n > 0;
    if (again) {
        pause_ms(AGAIN_MS);
        made = look_make(&second, client, common);
        shown = &second;
        if (made)
            compare_persist(&first.found, &second.found);
    }
    int rc = made ? judge_and_show(shown, common->json, out, errors)
                  : view_show_error(&shown->survey.first, common->json, out, errors);
    look_close(&first);
    if (again)
        look_close(&second);
    return rc;
}

int command_check(int argc, char **argv)
{
    struct watch watch = {
        .usage = {.command = "check", .about = about, .epilogue = epilogue},
        .common.timeout_ms = DEFAULT_TIMEOUT_MS,
        .look = look,
    };
    return watch_run(&watch, NULL, argc, argv);
}
