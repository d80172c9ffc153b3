/* $node log: the last lines of the node's log, which the driver keeps. */
#include "node/ops/ops_impl.h"

enum { LINES_DEFAULT = 100, LINES_MAX = 500 };

static const char *const level_names[] = {"debug", "info", "warn", "error"};

/* 4: there is no such level. */
static uint8_t read_level(const char *name)
{
    uint8_t level = 0;
    while (name[0] != '\0' && level < 4 && strcmp(level_names[level], name) != 0)
        level++;
    return level;
}

static bool fill_line(const struct outside_line *from, struct arena *arena,
                      Troupe__Rpc__LogLine *out)
{
    Troupe__Rpc__LogField *all = arena_calloc(arena, from->fields_n + 1, sizeof *all);
    troupe__rpc__log_line__init(out);
    out->number = (double)from->number;
    out->at_ms = (double)from->at_ms;
    out->level = pack_text(level_names[from->level % 4]);
    out->message = pack_text(from->message);
    out->fields = arena_calloc(arena, from->fields_n + 1, sizeof(Troupe__Rpc__LogField *));
    if (all == NULL || out->fields == NULL)
        return false;
    for (size_t i = 0; i < from->fields_n; i++) {
        troupe__rpc__log_field__init(&all[i]);
        all[i].key = pack_text(from->fields[i].key);
        all[i].value = pack_text(from->fields[i].value);
        out->fields[out->n_fields++] = &all[i];
    }
    return true;
}

static struct troupe_bytes pack_log(const struct ops *ops, const Troupe__Rpc__LogRequest *in,
                                    uint8_t level, struct arena *arena)
{
    const struct outside *outside = ops->self->config.outside;
    const struct outside_line *lines = NULL;
    uint64_t after = in->after >= 1 && in->after < 1e15 ? (uint64_t)in->after : 0, next = after;
    size_t max = in->limit == 0 ? LINES_DEFAULT : in->limit < LINES_MAX ? in->limit : LINES_MAX;
    size_t n = outside == NULL || outside->log == NULL
                   ? 0
                   : outside->log(outside->data, after, level, max, arena, &lines, &next);
    Troupe__Rpc__Log out = TROUPE__RPC__LOG__INIT;
    Troupe__Rpc__LogLine *all = arena_calloc(arena, n + 1, sizeof *all);
    out.lines = arena_calloc(arena, n + 1, sizeof(Troupe__Rpc__LogLine *));
    if (all == NULL || out.lines == NULL)
        return troupe_bytes(NULL, 0);
    for (size_t i = 0; i < n; i++) {
        if (!fill_line(&lines[i], arena, &all[i]))
            return troupe_bytes(NULL, 0);
        out.lines[out.n_lines++] = &all[i];
    }
    out.node = pack_text(ops->self->config.name);
    out.next = (double)next;
    return pack_message(arena, &out.base);
}

void ops__log(struct ops *ops, struct message *m)
{
    const Troupe__Rpc__LogRequest *in =
        ops__read(ops, m, &troupe__rpc__log_request__descriptor, "{\"level\": \"info\"}");
    uint8_t level = in == NULL ? 0 : read_level(in->level);
    if (in == NULL)
        return;
    if (level == 4)
        request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT,
                     "unknown level '%.40s': expected debug, info, warn or error", in->level);
    else
        request_finish_packed(ops->calls, m, pack_log(ops, in, level, m->request->arena));
}
