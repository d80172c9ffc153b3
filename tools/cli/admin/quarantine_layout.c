/* See quarantine_layout.h. */
#include "tools/cli/admin/quarantine_layout.h"

#include "tools/cli/cluster/view.h"
#include "tools/cli/common/duration.h"
#include "tools/cli/common/output.h"

void quarantine_init(struct quarantine *q)
{
    static const struct table_column columns[] = {{"ENTITY", false},  {"BLOCKED", false},
                                                  {"STRIKES", true},  {"LAST", true},
                                                  {"AT NODE", false}, {"WHY", false}};
    *q = (struct quarantine){.all = json_array()};
    table_init(&q->table, columns, sizeof columns / sizeof columns[0]);
}

static void add_line(struct quarantine *q, const char *node, const Troupe__Rpc__Quarantined *e)
{
    char text[DURATION_TEXT_BYTES];
    table_cell(&q->table, "%s", e->entity);
    if (e->until_released)
        table_cell(&q->table, "until released");
    else if (e->left_ms > 0)
        table_cell(&q->table, "for %s", duration_text(e->left_ms, text));
    else
        table_cell(&q->table, "no longer");
    table_number(&q->table, e->strikes);
    table_cell(&q->table, "%s", duration_short(e->age_ms, text));
    table_cell(&q->table, "%s", e->ended_node ? "all" : node);
    table_cell(&q->table, "%s", e->why);
}

static void add_json(struct quarantine *q, const char *node, const Troupe__Rpc__Quarantined *e)
{
    json_t *json = view_json(&e->base);
    json_object_set_new(json, "node", e->ended_node ? json_null() : view_text_json(node));
    json_array_append_new(q->all, json);
}

void quarantine_add(struct quarantine *q, const char *node, const Troupe__Rpc__Quarantine *answer)
{
    for (size_t i = 0; i < answer->n_entities; i++) {
        const Troupe__Rpc__Quarantined *e = answer->entities[i];
        if (e->ended_node && q->told)
            continue;
        add_line(q, node, e);
        add_json(q, node, e);
        q->n++;
    }
    q->told = true;
}

void quarantine_show(const struct quarantine *q, FILE *out)
{
    if (q->n == 0)
        fprintf(out, "no entities are quarantined\n");
    else
        table_print(&q->table, out);
}

json_t *quarantine_json(struct quarantine *q)
{
    json_t *all = q->all;
    q->all = NULL;
    return json_pack("{s:o}", "entities", all);
}

void quarantine_close(struct quarantine *q)
{
    json_decref(q->all);
    table_close(&q->table);
}
