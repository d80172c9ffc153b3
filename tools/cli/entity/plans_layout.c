/* See plans_layout.h. */
#include "tools/cli/entity/plans_layout.h"

#include "tools/cli/common/duration.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/table.h"

/* "in 4m8s", "12s ago" */
static void cell_time(struct table *t, uint64_t at_ms, uint64_t now_ms)
{
    char text[DURATION_TEXT_BYTES];
    if (at_ms > now_ms)
        table_cell(t, "in %s", duration_short(at_ms - now_ms, text));
    else
        table_cell(t, "%s ago", duration_short(now_ms - at_ms, text));
}

static void cell_state(struct table *t, bool parked, bool sent, uint64_t not_before_ms,
                       uint64_t now_ms)
{
    char text[DURATION_TEXT_BYTES];
    if (parked)
        table_cell(t, "parked");
    else if (sent)
        table_cell(t, "in flight");
    else if (not_before_ms > now_ms)
        table_cell(t, "retry in %s", duration_short(not_before_ms - now_ms, text));
    else
        table_cell(t, "waiting");
}

static void show_rest(uint32_t total, size_t shown_n, FILE *out)
{
    char number[OUTPUT_NUMBER_BYTES];
    if (total > shown_n)
        fprintf(out, "… and %s more: --json lists all\n", output_number(total - shown_n, number));
}

void plans_show_reminders(const Troupe__Rpc__Plans *plans, uint64_t now_ms, FILE *out)
{
    static const struct table_column columns[] = {{"NAME", false},    {"DUE", false},
                                                  {"EVERY", true},    {"CATCH UP", false},
                                                  {"ATTEMPTS", true}, {"STATE", false}};
    struct table t;
    char text[DURATION_TEXT_BYTES];
    if (plans->n_reminders == 0 && plans->reminders_total == 0) {
        fprintf(out, "no reminders\n");
        return;
    }
    table_init(&t, columns, sizeof columns / sizeof columns[0]);
    for (size_t i = 0; i < plans->n_reminders; i++) {
        const Troupe__Rpc__PlannedReminder *r = plans->reminders[i];
        table_cell(&t, "%s", r->name);
        cell_time(&t, r->due_ms, now_ms);
        if (r->cron[0] != '\0')
            table_cell(&t, "%s (%s)", r->cron, r->zone);
        else
            table_cell(&t, "%s", r->period_ms == 0 ? "-" : duration_short(r->period_ms, text));
        table_cell(&t, "%s", r->period_ms == 0 && r->cron[0] == '\0' ? "-" : r->catch_up);
        table_number(&t, r->attempts);
        if (r->failed_occurrences > 0 && r->attempts == 0)
            table_cell(&t, "waiting; the last %u failed", r->failed_occurrences);
        else
            cell_state(&t, r->parked, false, r->not_before_ms, now_ms);
    }
    table_print(&t, out);
    table_close(&t);
    show_rest(plans->reminders_total, plans->n_reminders, out);
}

void plans_show_messages(const Troupe__Rpc__Plans *plans, uint64_t now_ms, FILE *out)
{
    static const struct table_column columns[] = {
        {"TO", false},      {"METHOD", false},      {"BYTES", true}, {"STATE", false},
        {"ATTEMPTS", true}, {"LAST STATUS", false}, {"ID", false},   {"ERROR", false}};
    struct table t;
    if (plans->n_messages == 0) {
        fprintf(out, "no pending messages\n");
        return;
    }
    table_init(&t, columns, sizeof columns / sizeof columns[0]);
    for (size_t i = 0; i < plans->n_messages; i++) {
        const Troupe__Rpc__PlannedMessage *m = plans->messages[i];
        table_cell(&t, "%s", m->to);
        table_cell(&t, "%s", m->method);
        table_number(&t, m->payload_bytes);
        cell_state(&t, m->parked, m->sent, m->not_before_ms, now_ms);
        table_number(&t, m->attempts);
        table_cell(&t, "%s", m->status[0] == '\0' ? "-" : m->status);
        table_cell(&t, "%s", m->id[0] == '\0' ? "-" : m->id);
        table_cell(&t, "%s", m->error[0] == '\0' ? "-" : m->error);
    }
    table_print(&t, out);
    table_close(&t);
    show_rest(plans->messages_total, plans->n_messages, out);
}

void plans_show_entities(const Troupe__Rpc__Planned *planned, uint64_t now_ms, FILE *out)
{
    static const struct table_column columns[] = {{"ENTITY", false},
                                                  {"MESSAGES", true},
                                                  {"PARKED", true},
                                                  {"REMINDERS", true},
                                                  {"NEXT", false}};
    struct table t;
    if (planned->n_entities == 0) {
        fprintf(out, "no pending messages or parked items\n");
        return;
    }
    table_init(&t, columns, sizeof columns / sizeof columns[0]);
    for (size_t i = 0; i < planned->n_entities; i++) {
        const Troupe__Rpc__PlannedEntity *e = planned->entities[i];
        table_cell(&t, "%s", e->entity);
        table_number(&t, e->messages);
        table_number(&t, e->parked);
        table_number(&t, e->reminders);
        if (e->due_ms == 0)
            table_cell(&t, "-");
        else
            cell_time(&t, e->due_ms, now_ms);
    }
    table_print(&t, out);
    table_close(&t);
    if (planned->more)
        fprintf(out, "… and more: specify an entity\n");
}
