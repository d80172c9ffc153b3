/* See reload_all.h. Nothing is reloaded unless all live nodes answer.
 *
 * A node counts as healthy when it has had workers and no new health condition for STEADY_MS.
 * Health conditions from before the deploy do not count, because the release may be their fix. Nor
 * do the health conditions that last until all nodes have the same code, or that an operator can
 * end only then. */
#include "tools/cli/admin/reload_all.h"

#include <stdarg.h>
#include <string.h>

#include "common/base/node_name.h"
#include "tools/cli/admin/reload_node.h"
#include "tools/cli/cluster/survey.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/table.h"
#include "tools/cli/common/terminal.h"

enum { POLL_MS = 100, STEADY_MS = 1000, WHY_BYTES = 1024 };

struct rollout {
    const struct common *common;
    uint32_t wait_ms;
    enum reload_scope scope;
    json_t *reloads;     /* the outcomes by node name, each with its "result" */
    char why[WHY_BYTES]; /* empty: no failure */
};

static bool fail(struct rollout *r, const char *format, ...) __attribute__((format(printf, 2, 3)));

static bool fail(struct rollout *r, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(r->why, sizeof r->why, format, args);
    va_end(args);
    terminal_clean(r->why);
    return false;
}

/* ---- health ---- */

static bool has_kind(const Troupe__Rpc__NodeStatus *s, const char *kind)
{
    for (size_t i = 0; i < s->n_kinds; i++)
        if (strcmp(s->kinds[i], kind) == 0)
            return true;
    return false;
}

static bool is_removed_kind(const Troupe__Rpc__NodeStatus *s, const Troupe__Rpc__Trouble *t)
{
    return strcmp(t->cause, "kind_unserved") == 0 && !has_kind(s, t->subject);
}

static bool is_expected(const Troupe__Rpc__NodeStatus *before, const Troupe__Rpc__Trouble *t)
{
    static const char *const transitional[] = {"kind_lacking", "kind_closed", "code_awaited",
                                               "policy_removed"};
    for (size_t i = 0; i < sizeof transitional / sizeof transitional[0]; i++)
        if (strcmp(t->cause, transitional[i]) == 0)
            return true;
    for (size_t i = 0; i < before->n_troubles; i++)
        if (strcmp(t->cause, before->troubles[i]->cause) == 0 &&
            strcmp(t->subject, before->troubles[i]->subject) == 0)
            return true;
    return strcmp(t->level, "note") == 0;
}

/* Returns why the node is not healthy, or NULL. */
static const char *fault_of(const Troupe__Rpc__NodeStatus *before, const struct view *now)
{
    const Troupe__Rpc__NodeStatus *s = now->status;
    if (s == NULL)
        return now->message;
    for (size_t i = 0; i < s->n_troubles; i++)
        if (!is_expected(before, s->troubles[i]) && !is_removed_kind(s, s->troubles[i]))
            return s->troubles[i]->text;
    for (size_t i = 0; i < s->n_programs; i++)
        if (s->programs[i]->workers == 0 && s->programs[i]->n_kinds > 0)
            return "its workers do not stay connected; see the node's log";
    return NULL;
}

static bool await_health(struct rollout *r, const struct cluster_node *n,
                         struct troupe_client *client)
{
    uint64_t since_ms = now_ms(), until_ms = since_ms + r->wait_ms;
    for (;; pause_ms(POLL_MS)) {
        struct view view;
        view_ask(client, VIEW_STATUS, r->common->timeout_ms, &view);
        const char *fault = fault_of(n->status, &view);
        uint64_t at_ms = now_ms();
        if (fault != NULL)
            since_ms = at_ms;
        if (fault != NULL && at_ms >= until_ms)
            fail(r, "%s is not healthy after its reload: %s", n->name, fault);
        view_close(&view);
        if (r->why[0] != '\0' || at_ms - since_ms >= STEADY_MS)
            return r->why[0] == '\0';
    }
}

/* ---- node by node ---- */

static bool check_outcome(struct rollout *r, const struct reload *one)
{
    if (!r->common->json)
        reload_print(one);
    if (reload_has_failed(one))
        return fail(r, "the reload of %s failed", one->node);
    if (!one->is_known)
        return fail(r, "cannot read the outcome on %s; the ACL must allow last_reload", one->node);
    if (one->unsupported[0] != '\0')
        return fail(r, "%s has external workers that cannot reload", one->node);
    return true;
}

static void visit(struct rollout *r, const struct cluster_node *n, struct troupe_client *client)
{
    struct reload one;
    struct view error;
    bool accepted = reload_node(client, r->common->timeout_ms, &one, &error);
    bool done = accepted ? check_outcome(r, &one) && await_health(r, n, client)
                         : fail(r, "cannot reload %s: %s", n->name, error.message);
    json_t *told = accepted ? reload_json(&one) : json_pack("{s:s}", "node", n->name);
    json_object_set_new(told, "result", json_string(done ? "reloaded" : "failed"));
    json_object_set_new(r->reloads, n->name, told);
}

static bool is_in_scope(const struct rollout *r, const struct cluster_view *v, size_t i)
{
    if (r->scope == RELOAD_CLUSTER)
        return true;
    int index = node_name_index(v->asked->machine, troupe_bytes_of(v->nodes[i].name));
    return index >= 0 && (uint32_t)index < v->asked->machine_nodes;
}

static bool all_answer(struct rollout *r, const struct cluster_view *v)
{
    for (size_t i = 0; i < v->nodes_n; i++) {
        const struct cluster_node *n = &v->nodes[i];
        if (!is_in_scope(r, v, i))
            continue;
        if (n->status == NULL)
            return fail(r, "%s does not answer: %s", n->name, n->why);
        if (strcmp(n->status->name, n->name) != 0 ||
            strcmp(n->status->cluster_uid, v->asked->cluster_uid) != 0)
            return fail(r, "another node answers at %s, the address of %s", n->address, n->name);
    }
    return true;
}

static void visit_all(struct rollout *r, const struct cluster_view *v, struct troupe_client *first)
{
    if (v->nodes_n == 1) { /* works through a tunnel, too */
        visit(r, &v->nodes[0], first);
        return;
    }
    for (size_t i = 0; i < v->nodes_n && r->why[0] == '\0'; i++) {
        const struct cluster_node *n = &v->nodes[i];
        struct troupe_client *client;
        char errmsg[VIEW_MESSAGE_BYTES];
        if (!is_in_scope(r, v, i))
            continue;
        if (client_open(&client, n->address, r->common->timeout_ms, errmsg, sizeof errmsg) != 0) {
            fail(r, "cannot connect to %s: %s", n->name, errmsg);
            return;
        }
        visit(r, n, client);
        troupe_client_close(client);
    }
}

/* ---- the result ---- */

static void compare_code(struct rollout *r, const struct cluster_view *v)
{
    const Troupe__Rpc__NodeStatus *first = NULL;
    for (size_t i = 0; i < v->nodes_n && r->why[0] == '\0'; i++) {
        const Troupe__Rpc__NodeStatus *s = v->nodes[i].status;
        if (!is_in_scope(r, v, i) || s->code[0] == '\0')
            continue;
        if (first == NULL)
            first = s;
        else if (strcmp(first->code, s->code) != 0)
            fail(r, "%s and %s run different code; every node needs the same files", first->name,
                 s->name);
    }
}

/* Adds the nodes that were not reloaded, and the code that each node runs now. */
static void note_nodes(struct rollout *r, const struct cluster_view *v)
{
    for (size_t i = 0; i < v->nodes_n; i++) {
        const struct cluster_node *n = &v->nodes[i];
        if (!is_in_scope(r, v, i))
            continue;
        if (json_object_get(r->reloads, n->name) == NULL)
            json_object_set_new(r->reloads, n->name,
                                json_pack("{s:s, s:s}", "node", n->name, "result", "skipped"));
        if (n->status != NULL && n->status->code[0] != '\0')
            json_object_set_new(json_object_get(r->reloads, n->name), "code",
                                view_text_json(n->status->code));
    }
}

static void print_json(const struct rollout *r)
{
    const char *name;
    json_t *one, *nodes = json_array();
    json_object_foreach(r->reloads, name, one)
    {
        json_array_append(nodes, one);
    }
    json_t *told = json_pack("{s:b, s:o}", "ok", r->why[0] == '\0', "nodes", nodes);
    if (r->why[0] != '\0')
        json_object_set_new(told, "why", view_text_json(r->why));
    view_print_json(stdout, told);
}

static void print_nodes(const struct rollout *r)
{
    static const struct table_column columns[] = {
        {"NODE", false}, {"CODE", false}, {"RESULT", false}};
    struct table table;
    const char *name;
    json_t *one;
    table_init(&table, columns, sizeof columns / sizeof columns[0]);
    json_object_foreach(r->reloads, name, one)
    {
        const char *code = json_string_value(json_object_get(one, "code"));
        table_cell(&table, "%s", name);
        table_cell(&table, "%s", code == NULL ? "-" : code);
        table_cell(&table, "%s", json_string_value(json_object_get(one, "result")));
    }
    putchar('\n');
    table_print(&table, stdout);
    table_close(&table);
    fflush(stdout);
}

static void print_advice(const struct rollout *r, const Troupe__Rpc__NodeStatus *before,
                         const Troupe__Rpc__NodeStatus *after)
{
    if (r->why[0] != '\0') {
        fprintf(stderr,
                "\ntroupe reload: %s\n"
                "To continue, fix the cause and run `troupe reload%s` again.\n"
                "To roll back, restore the previous code on every node and run the same command.\n"
                "Exception: once all live nodes have had a higher state version, they refuse the "
                "previous code.\n",
                r->why, r->scope == RELOAD_CLUSTER ? " --all" : "");
        return;
    }
    for (size_t i = 0; i < before->n_kinds; i++)
        if (!has_kind(after, before->kinds[i]))
            printf("\nThis release removes the kind %s: run `troupe kinds forget %s`.\n",
                   before->kinds[i], before->kinds[i]);
    for (size_t i = 0; i < after->n_troubles; i++)
        if (strcmp(after->troubles[i]->cause, "policy_removed") == 0)
            printf("\nThe kind %s has lost its policy and denies its clients: restore the policy, "
                   "or run `troupe kinds forget '$access.%s'`.\n",
                   after->troubles[i]->subject, after->troubles[i]->subject);
}

static bool look(struct survey *s, const struct connection *c)
{
    return survey_make_parts(s, c->client, c->common->node, VIEW_STATUS | VIEW_MEMBERS, VIEW_STATUS,
                             c->common->timeout_ms);
}

static void finish(struct rollout *r, const struct connection *c, const struct cluster_view *before)
{
    struct survey after;
    if (!look(&after, c) && r->why[0] == '\0')
        fail(r, "cannot check the cluster after the reload: %s", after.first.message);
    if (r->why[0] == '\0' && all_answer(r, &after.view))
        compare_code(r, &after.view);
    note_nodes(r, &after.view);
    if (r->common->json) {
        print_json(r);
    } else {
        print_nodes(r);
        print_advice(r, before->asked, after.first.status);
    }
    survey_close(&after);
}

int reload_all(struct connection *connection, enum reload_scope scope, uint32_t wait_ms)
{
    struct survey before;
    int rc;
    if (look(&before, connection)) {
        struct rollout r = {.common = connection->common,
                            .wait_ms = wait_ms,
                            .scope = scope,
                            .reloads = json_object()};
        if (all_answer(&r, &before.view))
            visit_all(&r, &before.view, connection->client);
        finish(&r, connection, &before.view);
        json_decref(r.reloads);
        rc = r.why[0] == '\0' ? EXIT_OK : EXIT_ANSWERED;
    } else {
        rc = view_show_error(&before.first, connection->common->json, stdout, stderr);
    }
    survey_close(&before);
    return rc;
}
