/* $node metrics: the text that Prometheus reads. */
#include "node/ops/ops_impl.h"

#include <string.h>

#include "proto/unpack.h"

const void *ops__read(struct ops *ops, struct message *m,
                      const ProtobufCMessageDescriptor *descriptor, const char *example)
{
    ProtobufCMessage *message;
    if (unpack_message(m->request->arena, descriptor, message_payload(m), &message) == 0)
        return message;
    request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT, "the payload is not a valid %s: %s",
                 descriptor->short_name, example);
    return NULL;
}

static bool is_first_of_its_subject(const struct health_conditions *list, size_t at)
{
    const struct health_condition *t = &list->all[at];
    for (size_t i = 0; i < at; i++)
        if (list->all[i].cause == t->cause && strcmp(list->all[i].subject, t->subject) == 0)
            return false;
    return true;
}

/* Gives each cause a sample, and one more for each subject that it has. Returns false without
 * memory. */
static bool list_conditions(struct ops *ops, struct arena *arena, struct metrics_source *source)
{
    struct health_conditions list = {.arena = arena};
    ops__health_conditions(ops, source->stats, &list);
    struct metrics_condition *all = arena_calloc(arena, CAUSES + list.n, sizeof *all);
    if (list.failed || all == NULL)
        return false;
    source->conditions = all;
    for (size_t i = 0; i < CAUSES; i++)
        all[source->conditions_n++].cause = causes[i].name;
    for (size_t i = 0; i < list.n; i++) {
        const struct health_condition *t = &list.all[i];
        const struct cause_info *cause = &causes[t->cause];
        if (cause->label == NULL)
            all[t->cause].present = true;
        else if (is_first_of_its_subject(&list, i))
            all[source->conditions_n++] =
                (struct metrics_condition){cause->name, cause->label, t->subject, true};
    }
    return true;
}

void ops__metrics(struct ops *ops, struct message *m)
{
    struct arena *arena = m->request->arena;
    const Troupe__Rpc__MetricsRequest *in =
        ops__read(ops, m, &troupe__rpc__metrics_request__descriptor, "{\"openmetrics\": true}");
    struct runtime_stats stats;
    if (in == NULL)
        return;
    ops_stats(ops, ops->fx->now, &stats);
    stats.outside = ops->past.look.stats.outside; /* a second old at most */
    stats.outside.log_lines_lost += ops->fx->log.lost_n;
    struct metrics_source source = {
        .stats = &stats, .kinds = ops->kinds, .self = ops->self, .workers = ops->entities->workers};
    source.tasks = ops__task_stats(ops, arena, &source.tasks_n);
    struct troupe_bytes text = source.tasks != NULL && list_conditions(ops, arena, &source)
                                   ? metrics_write(&source, in->openmetrics, arena)
                                   : troupe_bytes(NULL, 0);
    Troupe__Rpc__Metrics out = TROUPE__RPC__METRICS__INIT;
    out.content_type = pack_text(in->openmetrics ? METRICS_TYPE_OPEN : METRICS_TYPE_TEXT);
    out.text = pack_text(text.data == NULL ? "" : (const char *)text.data);
    request_finish_packed(ops->calls, m, text.data == NULL ? text : pack_message(arena, &out.base));
}
