/* troupe top: which entities and methods cost the cluster most. Nodes count that only while
 * somebody asks, so the first answer says nothing, and a second one follows a moment later. All
 * nodes are asked by way of one. */
#include <stdlib.h>
#include <string.h>

#include "telemetry.pb-c.h"
#include "tools/cli/cluster/transactions_layout.h"
#include "tools/cli/cluster/watch.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/table.h"
#include "tools/cli/common/terminal.h"

enum {
    DEFAULT_TIMEOUT_MS = 2000,
    WATCH_MS = 2000,
    FIRST_MS = 1000, /* from the first question to the second */
    BATCH_MAX = 16,  /* calls to $node in one message */
    LIMIT_DEFAULT = 20,
    LIMIT_MAX = 100,
    LIMIT_METHODS = 10,
};

enum by { BY_TIME, BY_CALLS, BY_BYTES };

static const char *const by_names[] = {"time", "calls", "bytes", NULL};

struct top {
    uint32_t limit;
    int by;
    bool begun; /* the nodes count */
};

/* Answers in the order of the nodes; NULL: that node said nothing. */
struct answers {
    Troupe__Rpc__Top **all;
    size_t n;
    char why[VIEW_MESSAGE_BYTES]; /* of the last one that said nothing */
};

static void answers_close(struct answers *a)
{
    for (size_t i = 0; a->all != NULL && i < a->n; i++) {
        if (a->all[i] != NULL)
            troupe__rpc__top__free_unpacked(a->all[i], NULL);
    }
    free(a->all);
}

/* ---- asking ---- */

static void read_answer(struct answers *a, size_t i, const struct troupe_call_result *r)
{
    if (r->status == TROUPE_OK)
        a->all[i] = troupe__rpc__top__unpack(NULL, r->payload.len, r->payload.data);
    if (a->all[i] != NULL)
        return;
    snprintf(a->why, sizeof a->why, "%s: %.*s", troupe_status_name(r->status),
             (int)(r->message.len < 280 ? r->message.len : 280), (const char *)r->message.data);
    terminal_clean(a->why);
}

static int ask_some(struct troupe_client *client, const struct top *top,
                    const Troupe__Rpc__Members *members, size_t from, size_t n, uint32_t timeout_ms,
                    struct answers *a)
{
    uint8_t packed[32];
    Troupe__Rpc__TopRequest request = TROUPE__RPC__TOP_REQUEST__INIT;
    struct troupe_batch *batch = troupe_batch_new(client);
    int rc = batch == NULL ? TROUPE_ENOMEM : 0;
    request.limit = top->limit;
    request.by = (char *)(uintptr_t)by_names[top->by];
    size_t len = troupe__rpc__top_request__pack(&request, packed);
    for (size_t i = 0; rc == 0 && i < n; i++)
        rc = troupe_batch_add(batch, troupe_bytes_of("$node"),
                              troupe_bytes_of(members->members[from + i]->name),
                              troupe_bytes_of("top"), troupe_bytes(packed, len), TROUPE_ACK_MEMORY,
                              TROUPE_CALL_NO_ID);
    if (rc == 0)
        rc = troupe_batch_send_wait(batch, timeout_ms);
    for (size_t i = 0; rc == 0 && i < n; i++)
        read_answer(a, from + i, troupe_batch_result(batch, i));
    troupe_batch_free(batch);
    return rc;
}

static int ask_all(struct troupe_client *client, const struct top *top,
                   const Troupe__Rpc__Members *members, uint32_t timeout_ms, struct answers *a)
{
    int rc = 0;
    *a = (struct answers){.n = members->n_members};
    a->all = calloc(a->n + 1, sizeof *a->all);
    if (a->all == NULL)
        return TROUPE_ENOMEM;
    for (size_t i = 0; rc == 0 && i < a->n; i += BATCH_MAX)
        rc = ask_some(client, top, members, i, a->n - i < BATCH_MAX ? a->n - i : BATCH_MAX,
                      timeout_ms, a);
    return rc;
}

/* ---- sorting ---- */

struct row {
    const char *node;
    const Troupe__Rpc__HotEntity *entity;
    double rank;
};

struct method {
    const char *kind, *method;
    double calls, busy, bytes, rank;
};

static double rank(int by, double busy, double calls, double bytes)
{
    return by == BY_TIME ? busy : by == BY_CALLS ? calls : bytes;
}

static int rows_descending(const void *a, const void *b)
{
    double x = ((const struct row *)a)->rank, y = ((const struct row *)b)->rank;
    return (x < y) - (x > y);
}

static int methods_descending(const void *a, const void *b)
{
    double x = ((const struct method *)a)->rank, y = ((const struct method *)b)->rank;
    return (x < y) - (x > y);
}

static size_t gather_rows(const struct answers *a, int by, struct row *rows)
{
    size_t n = 0;
    for (size_t i = 0; i < a->n; i++) {
        const Troupe__Rpc__Top *t = a->all[i];
        for (size_t k = 0; t != NULL && k < t->n_entities; k++) {
            const Troupe__Rpc__HotEntity *e = t->entities[k];
            rows[n++] = (struct row){
                t->node, e,
                rank(by, (double)e->busy_percent, (double)e->calls_per_s, (double)e->bytes_per_s)};
        }
    }
    qsort(rows, n, sizeof *rows, rows_descending);
    return n;
}

static struct method *find_method(struct method *all, size_t *n, const Troupe__Rpc__HotMethod *m)
{
    for (size_t i = 0; i < *n; i++) {
        if (strcmp(all[i].kind, m->kind) == 0 && strcmp(all[i].method, m->method) == 0)
            return &all[i];
    }
    all[*n] = (struct method){.kind = m->kind, .method = m->method};
    return &all[(*n)++];
}

/* Adds up a method over the nodes. */
static size_t gather_methods(const struct answers *a, int by, struct method *all)
{
    size_t n = 0;
    for (size_t i = 0; i < a->n; i++) {
        const Troupe__Rpc__Top *t = a->all[i];
        for (size_t k = 0; t != NULL && k < t->n_methods; k++) {
            struct method *m = find_method(all, &n, t->methods[k]);
            m->calls += (double)t->methods[k]->calls_per_s;
            m->busy += (double)t->methods[k]->busy_percent;
            m->bytes += (double)t->methods[k]->bytes_per_s;
            m->rank = rank(by, m->busy, m->calls, m->bytes);
        }
    }
    qsort(all, n, sizeof *all, methods_descending);
    return n;
}

/* ---- showing ---- */

static void show_cost(struct table *table, double calls, double busy, double bytes)
{
    char text[OUTPUT_NUMBER_BYTES];
    table_cell(table, "%.1f", calls);
    table_cell(table, "%.2f %%", busy);
    table_cell(table, "%.1f", calls > 0 ? busy * 1e4 / calls : 0);
    table_cell(table, "%s", output_bytes((uint64_t)bytes, text));
}

static void show_entities(const struct row *rows, size_t n, FILE *out)
{
    static const struct table_column columns[] = {{"ENTITY", false}, {"NODE", false},
                                                  {"CALLS/S", true}, {"BUSY", true},
                                                  {"US/CALL", true}, {"BYTES/S", true}};
    struct table table;
    table_init(&table, columns, sizeof columns / sizeof columns[0]);
    for (size_t i = 0; i < n; i++) {
        const Troupe__Rpc__HotEntity *e = rows[i].entity;
        table_cell(&table, "%s", e->entity);
        table_cell(&table, "%s", rows[i].node);
        show_cost(&table, (double)e->calls_per_s, (double)e->busy_percent, (double)e->bytes_per_s);
    }
    table_print(&table, out);
    table_close(&table);
}

static void show_large_states(const struct row *rows, size_t n, FILE *out)
{
    static const struct table_column columns[] = {{"LARGE STATE", false}, {"SIZE", true}};
    char text[OUTPUT_NUMBER_BYTES];
    struct table table;
    bool found = false;
    table_init(&table, columns, sizeof columns / sizeof columns[0]);
    for (size_t i = 0; i < n; i++) {
        if (rows[i].entity->large_state_bytes == 0)
            continue;
        found = true;
        table_cell(&table, "%s", rows[i].entity->entity);
        table_cell(&table, "%s", output_bytes(rows[i].entity->large_state_bytes, text));
    }
    if (found) {
        fprintf(out, "\n");
        table_print(&table, out);
        fprintf(out, "Every save writes the whole state. Move growing data to a table or log:\n"
                     "see docs/guides/collections.md\n");
    }
    table_close(&table);
}

static void show_methods(const struct method *all, size_t n, FILE *out)
{
    static const struct table_column columns[] = {
        {"METHOD", false}, {"CALLS/S", true}, {"BUSY", true}, {"US/CALL", true}, {"BYTES/S", true}};
    struct table table;
    table_init(&table, columns, sizeof columns / sizeof columns[0]);
    for (size_t i = 0; i < n; i++) {
        table_cell(&table, "%s %s", all[i].kind, all[i].method);
        show_cost(&table, all[i].calls, all[i].busy, all[i].bytes);
    }
    table_print(&table, out);
    table_close(&table);
}

static int show(const struct answers *a, const struct top *top, FILE *out)
{
    size_t entities = 0, methods = 0;
    for (size_t i = 0; i < a->n; i++) {
        entities += a->all[i] == NULL ? 0 : a->all[i]->n_entities;
        methods += a->all[i] == NULL ? 0 : a->all[i]->n_methods;
    }
    struct row *rows = calloc(entities + 1, sizeof *rows);
    struct method *all = calloc(methods + 1, sizeof *all);
    if (rows != NULL && all != NULL) {
        size_t n = gather_rows(a, top->by, rows), m = gather_methods(a, top->by, all);
        n = n < top->limit ? n : top->limit;
        show_entities(rows, n, out);
        if (m > 0)
            fprintf(out, "\n");
        if (m > 0)
            show_methods(all, m < LIMIT_METHODS ? m : LIMIT_METHODS, out);
        show_large_states(rows, n, out);
        if (entities == 0)
            fprintf(out, "No entities were called recently.\n");
        transactions_layout_top(out, a->all, a->n);
    }
    free(rows);
    free(all);
    return entities == 0 || (rows != NULL && all != NULL) ? EXIT_OK : EXIT_ANSWERED;
}

static json_t *to_json(const struct answers *a)
{
    json_t *all = json_array();
    for (size_t i = 0; i < a->n; i++) {
        if (a->all[i] != NULL)
            json_array_append_new(all, view_json(&a->all[i]->base));
    }
    return json_pack("{s:o}", "nodes", all);
}

/* ---- the command ---- */

static int tell(const struct watch *watch, const struct answers *a, FILE *out, FILE *errors)
{
    size_t silent = 0;
    for (size_t i = 0; i < a->n; i++)
        silent += a->all[i] == NULL;
    if (silent == a->n) {
        fprintf(errors, "%s\n", a->why);
        return EXIT_ANSWERED;
    }
    int rc = EXIT_OK;
    if (watch->common.json)
        view_print_json(out, to_json(a));
    else
        rc = show(a, watch->data, out);
    if (silent > 0)
        fprintf(errors, "%zu node%s did not report: %s\n", silent, output_s(silent), a->why);
    return silent > 0 ? EXIT_ANSWERED : rc;
}

/* Leaves out the nodes that are gone. */
static void keep_live(Troupe__Rpc__Members *members)
{
    size_t n = 0;
    for (size_t i = 0; i < members->n_members; i++) {
        Troupe__Rpc__Member *m = members->members[i];
        if (!view_is_gone(m)) { /* the others go behind, so that all are freed */
            members->members[i] = members->members[n];
            members->members[n++] = m;
        }
    }
    members->n_members = n;
}

static int look(struct watch *watch, struct troupe_client *client, FILE *out, FILE *errors)
{
    struct top *top = watch->data;
    struct view view;
    struct answers answers = {0};
    int rc = watch_ask(watch, client, VIEW_STATUS | VIEW_MEMBERS, &view, out, errors);
    size_t all_n = rc == EXIT_OK ? view.members->n_members : 0;
    if (rc == EXIT_OK) {
        keep_live(view.members);
        int error = ask_all(client, top, view.members, watch->common.timeout_ms, &answers);
        if (error == 0 && !top->begun) {
            answers_close(&answers);
            pause_ms(FIRST_MS);
            error = ask_all(client, top, view.members, watch->common.timeout_ms, &answers);
        }
        top->begun = true;
        rc = error == 0
                 ? tell(watch, &answers, out, errors)
                 : view_refuse(TROUPE_INTERNAL, troupe_error_text(error), watch->common.json);
        view.members->n_members = all_n;
    }
    answers_close(&answers);
    view_close(&view);
    return rc;
}

int command_top(int argc, char **argv)
{
    static const char about[] =
        "Shows the busiest entities and methods: calls per second, the share of a CPU that\n"
        "their handlers use, mean time per call, and traffic. Values are averages over the last\n"
        "few seconds. Nodes collect them only on demand, so the first output takes a second.\n"
        "Busy entities with over 10 KB of state are listed again. Nodes that run transactions\n"
        "also show their outcomes, conflicts, waits for locks, and a contended entity.\n"
        "\n"
        "Example:\n"
        "  troupe top --by calls --watch";
    static const char epilogue[] =
        "Exit codes: 0 success; 1 error reply, or no data from a node; 2 usage error; 3 no\n"
        "reply.";
    struct top top = {.limit = LIMIT_DEFAULT};
    struct watch watch = {
        .usage = {.command = "top", .about = about, .epilogue = epilogue},
        .common.timeout_ms = DEFAULT_TIMEOUT_MS,
        .look = look,
        .data = &top,
    };
    const struct option options[] = {
        CHOICE_OPTION("by", &top.by, by_names, "WHAT", "sort order (default: time)"),
        NUMBER_OPTION("limit", &top.limit, 1, LIMIT_MAX, "N",
                      "number of entities to show, 1 to 100 (default 20)"),
        OPTION_WATCH(&watch, WATCH_MS, "2 s"),
        {0},
    };
    return watch_run(&watch, options, argc, argv);
}
