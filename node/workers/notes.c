/* Parses what a worker reports beside its results: notes and log lines. See results.h. */
#include "node/workers/results.h"
#include "proto/rpc.h"

struct string_member {
    const char *name; /* NULL ends a list */
    struct troupe_bytes *value;
};

/* Reads a member's value if the list has its name, and skips it otherwise. */
static bool read_member(struct json_scan *s, struct arena *arena, struct troupe_bytes name,
                        const struct string_member *members)
{
    struct troupe_bytes skipped;
    for (const struct string_member *m = members; m->name != NULL; m++) {
        if (troupe_bytes_equal(name, troupe_bytes_of(m->name)))
            return json_scan_null(s) || json_scan_string(s, arena, m->value);
    }
    return json_scan_value(s, &skipped);
}

static bool read_strings(struct json_scan *s, struct arena *arena,
                         const struct string_member *members)
{
    struct troupe_bytes name;
    if (json_scan_null(s))
        return true;
    bool good = json_scan_enter(s, '{');
    while (good && json_scan_next(s, '}'))
        good = json_scan_name(s, &name) && read_member(s, arena, name, members);
    return good && !s->failed;
}

bool worker_note_read(struct json_scan *s, struct arena *arena, struct invocation_result *r)
{
    const struct string_member note[] = {{"span", &r->span}, {0}};
    const struct string_member error[] = {{"class", &r->error_class},
                                          {"frame", &r->error_frame},
                                          {"stack", &r->error_stack},
                                          {"message", &r->error_message},
                                          {0}};
    struct troupe_bytes name;
    if (json_scan_null(s))
        return true;
    bool good = json_scan_enter(s, '{');
    while (good && json_scan_next(s, '}') && json_scan_name(s, &name))
        good = troupe_bytes_equal(name, troupe_bytes_of("error"))
                   ? read_strings(s, arena, error)
                   : read_member(s, arena, name, note);
    if (!rpc_trace_is_valid(r->span))
        r->span.len = 0;
    return good && !s->failed;
}

static bool is_hex(struct troupe_bytes text, size_t len)
{
    size_t i = 0;
    while (i < text.len && text.data[i] != 0 && strchr("0123456789abcdef", text.data[i]) != NULL)
        i++;
    return text.len == len && i == len;
}

bool worker_line_read(struct json_scan *s, struct arena *arena, struct application_line *line)
{
    const struct string_member members[] = {{"entity", &line->entity},
                                            {"method", &line->method},
                                            {"trace_id", &line->trace_id},
                                            {"span_id", &line->span_id},
                                            {0}};
    struct troupe_bytes level;
    *line = (struct application_line){0};
    if (!json_scan_next(s, ']') || !json_scan_string(s, arena, &level) || !json_scan_next(s, ']') ||
        !json_scan_string(s, arena, &line->text))
        return false;
    line->level = worker_log_level(level);
    struct json_scan ahead = *s;
    if (!json_scan_next(&ahead, ']'))
        return true;
    *s = ahead;
    bool good = read_strings(s, arena, members);
    if (!is_hex(line->trace_id, TRACE_ID_BYTES - 1))
        line->trace_id.len = 0;
    if (!is_hex(line->span_id, SPAN_ID_BYTES - 1))
        line->span_id.len = 0;
    return good;
}
