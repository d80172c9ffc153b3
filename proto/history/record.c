/* See record.h. */
#include "proto/history/record.h"

#include <stddef.h>

#include "proto/history/redact.h"
#include "proto/json/hash.h"

enum { WRAPPER_DEPTH = 8 };

static bool is(struct troupe_bytes name, const char *text)
{
    return troupe_bytes_equal(name, troupe_bytes_of(text));
}

const char *history_hash(struct troupe_bytes state, char text[HISTORY_HASH_BYTES])
{
    uint64_t hash = json_hash(state);
    text[HISTORY_HASH_BYTES - 1] = '\0';
    for (int i = HISTORY_HASH_BYTES - 2; i >= 0; i--, hash >>= 4)
        text[i] = "0123456789abcdef"[hash & 15];
    return text;
}

bool history_may_nest(struct troupe_bytes json)
{
    struct json_scan s = json_scan(json);
    s.depth = WRAPPER_DEPTH;
    return json_scan_value(&s, &json) && json_scan_is_done(&s);
}

/* ---- pointers (RFC 6901) ---- */

void history_put_step(struct json_text *path, struct troupe_bytes name)
{
    json_text_put(path, "/", 1);
    for (size_t i = 0; i < name.len; i++) {
        char c = (char)name.data[i];
        if (c == '~' || c == '/')
            json_text_put(path, c == '~' ? "~0" : "~1", 2);
        else
            json_text_put(path, &c, 1);
    }
}

struct troupe_bytes history_take_step(struct troupe_bytes *path, struct arena *arena)
{
    const uint8_t *slash = memchr(path->data + 1, '/', path->len - 1);
    size_t end = slash == NULL ? path->len : (size_t)(slash - path->data), len = 0;
    struct troupe_bytes step = troupe_bytes(path->data + 1, end - 1);
    *path = troupe_bytes(path->data + end, path->len - end);
    uint8_t *name = memchr(step.data, '~', step.len) == NULL ? NULL : arena_alloc(arena, step.len);
    if (name == NULL)
        return step;
    for (size_t i = 0; i < step.len; i++) {
        uint8_t c = step.data[i];
        if (c == '~' && i + 1 < step.len)
            c = step.data[++i] == '1' ? '/' : '~';
        name[len++] = c;
    }
    return troupe_bytes(name, len);
}

/* ---- reading ---- */

static bool read_member(struct json_scan *s, struct troupe_bytes name, struct arena *arena,
                        struct history_record *r)
{
    const struct {
        const char *name;
        struct troupe_bytes *to;
        bool is_json;
    } members[] = {{"at", &r->at, false},          {"method", &r->method, false},
                   {"via", &r->via, false},        {"user", &r->user, false},
                   {"sender", &r->sender, false},  {"trace_id", &r->trace_id, false},
                   {"hash", &r->hash, false},      {"error", &r->error, false},
                   {"changes", &r->changes, true}, {"entries", &r->entries, true},
                   {"effects", &r->effects, true}};
    struct troupe_bytes other;
    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++) {
        if (is(name, members[i].name))
            return members[i].is_json ? json_scan_value(s, members[i].to)
                                      : json_scan_string(s, arena, members[i].to);
    }
    if (is(name, "change"))
        return json_scan_uint(s, &r->change);
    if (is(name, "entries_omitted"))
        return json_scan_uint(s, &r->entries_omitted);
    if (is(name, "effects_omitted"))
        return json_scan_uint(s, &r->effects_omitted);
    if (is(name, "gap") || is(name, "deleted"))
        return json_scan_bool(s, is(name, "gap") ? &r->is_gap : &r->is_deleted);
    return json_scan_value(s, &other);
}

bool history_read_record(struct troupe_bytes json, struct arena *arena, struct history_record *r)
{
    struct json_scan s = json_scan(json);
    struct troupe_bytes name;
    *r = (struct history_record){0};
    json_scan_enter(&s, '{');
    while (json_scan_member(&s, arena, &name) && read_member(&s, name, arena, r))
        continue;
    return json_scan_is_done(&s) && r->change > 0;
}

struct json_scan history_enter_list(struct troupe_bytes json)
{
    struct json_scan s = json_scan(json.len == 0 ? troupe_bytes_of("[]") : json);
    json_scan_enter(&s, '[');
    return s;
}

bool history_next_change(struct json_scan *s, struct arena *arena, struct history_change *c)
{
    struct troupe_bytes name, other;
    *c = (struct history_change){0};
    if (!json_scan_next(s, ']') || !json_scan_enter(s, '{'))
        return false;
    while (json_scan_member(s, arena, &name)) {
        if (is(name, "path"))
            json_scan_string(s, arena, &c->path);
        else if (is(name, "splice"))
            json_scan_bool(s, &c->is_splice);
        else
            json_scan_value(s, is(name, "before")  ? &c->before
                               : is(name, "after") ? &c->after
                                                   : &other);
    }
    return !s->failed;
}

struct troupe_bytes history_member(struct troupe_bytes object, const char *name,
                                   struct arena *arena)
{
    struct json_scan s = json_scan(object);
    struct troupe_bytes found, value, text;
    json_scan_enter(&s, '{');
    while (json_scan_member(&s, arena, &found) && json_scan_value(&s, &value)) {
        struct json_scan string = json_scan(value);
        if (is(found, name))
            return json_scan_string(&string, arena, &text) ? text : value;
    }
    return troupe_bytes("", 0);
}

/* ---- filters ---- */

/* Returns whether one path is inside the other. Only the field's name can have another spelling,
 * because deeper steps may be keys. A splice can move any element of its array. */
static bool touches(const struct history_change *c, struct troupe_bytes field, struct arena *arena)
{
    struct troupe_bytes path = c->path;
    for (bool is_first = true; path.len > 0 && field.len > 0; is_first = false) {
        struct troupe_bytes a = history_take_step(&path, arena),
                            b = history_take_step(&field, arena);
        if (!(is_first ? history_same_name(a, b) : troupe_bytes_equal(a, b)))
            return c->is_splice && path.len == 0;
    }
    return true;
}

static bool has_field(const struct history_record *r, struct troupe_bytes field,
                      struct arena *arena)
{
    struct history_change c;
    struct troupe_bytes entry;
    for (struct json_scan s = history_enter_list(r->changes); history_next_change(&s, arena, &c);) {
        if (touches(&c, field, arena))
            return true;
    }
    struct troupe_bytes name = history_take_step(&field, arena);
    for (struct json_scan s = history_enter_list(r->entries);
         json_scan_next(&s, ']') && json_scan_value(&s, &entry);) {
        if (history_same_name(history_member(entry, "collection", arena), name))
            return true;
    }
    return false;
}

bool history_matches(const struct history_record *r, const struct history_filter *f,
                     struct arena *arena)
{
    if (f->method.len > 0 && !history_same_name(f->method, r->method))
        return false;
    if (f->trace.len > r->trace_id.len ||
        !history_same_name(f->trace, troupe_bytes(r->trace_id.data, f->trace.len)))
        return false;
    return f->field.len == 0 || has_field(r, f->field, arena);
}
