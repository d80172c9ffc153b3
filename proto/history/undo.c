/* See undo.h. Each change is undone by copying the state's text with one part replaced. A change
 * that does not fit gives a wrong state, which the next record's hash reveals. */
#include "proto/history/undo.h"

static void put_undone(struct json_text *t, struct troupe_bytes value, struct troupe_bytes path,
                       const struct history_change *c);

static void put_bytes(struct json_text *t, struct troupe_bytes text)
{
    json_text_put(t, (const char *)text.data, text.len);
}

static void put_name(struct json_text *t, struct troupe_bytes name)
{
    json_text_put_comma(t);
    json_text_put_string(t, name);
    json_text_put_literal(t, ":");
}

static void put_object(struct json_text *t, struct json_scan s, struct troupe_bytes path,
                       const struct history_change *c)
{
    struct troupe_bytes wanted = history_take_step(&path, t->arena), name, value;
    bool was_added = path.len == 0 && c->before.len == 0;
    json_text_put_literal(t, "{");
    while (json_scan_member(&s, t->arena, &name) && json_scan_value(&s, &value)) {
        bool is_wanted = troupe_bytes_equal(name, wanted);
        if (is_wanted && was_added)
            continue;
        put_name(t, name);
        if (is_wanted)
            put_undone(t, value, path, c);
        else
            put_bytes(t, value);
    }
    if (path.len == 0 && c->after.len == 0) {
        put_name(t, wanted);
        put_bytes(t, c->before);
    }
    json_text_put_literal(t, "}");
}

static bool next_element(struct json_scan *s, struct troupe_bytes *value)
{
    return json_scan_next(s, ']') && json_scan_value(s, value);
}

static void copy_elements(struct json_text *t, struct json_scan *s, uint64_t n)
{
    for (struct troupe_bytes value; n > 0 && next_element(s, &value); n--) {
        json_text_put_comma(t);
        put_bytes(t, value);
    }
}

static void put_array(struct json_text *t, struct json_scan s, struct troupe_bytes path,
                      const struct history_change *c)
{
    struct json_scan step = json_scan(history_take_step(&path, t->arena));
    struct troupe_bytes value;
    uint64_t index;
    json_scan_uint(&step, &index);
    json_text_put_literal(t, "[");
    copy_elements(t, &s, index);
    if (c->is_splice && path.len == 0) {
        struct json_scan removed = history_enter_list(c->before);
        struct json_scan inserted = history_enter_list(c->after);
        copy_elements(t, &removed, UINT64_MAX);
        while (next_element(&inserted, &value) && next_element(&s, &value))
            continue;
    } else if (next_element(&s, &value)) {
        json_text_put_comma(t);
        put_undone(t, value, path, c);
    }
    copy_elements(t, &s, UINT64_MAX);
    json_text_put_literal(t, "]");
}

/* Writes the value as it was before the change at `path`, which is relative to the value. */
static void put_undone(struct json_text *t, struct troupe_bytes value, struct troupe_bytes path,
                       const struct history_change *c)
{
    struct json_scan object = json_scan(value), array = object;
    if (path.len == 0)
        put_bytes(t, c->before);
    else if (json_scan_enter(&object, '{'))
        put_object(t, object, path, c);
    else if (json_scan_enter(&array, '['))
        put_array(t, array, path, c);
}

static enum history_step undo_changes(struct history_undo *u, struct troupe_bytes changes)
{
    struct json_scan s = history_enter_list(changes);
    for (struct history_change c;; u->current ^= 1) {
        struct json_text t = {.arena = &u->arenas[u->current ^ 1]};
        arena_rewind(t.arena);
        if (!history_next_change(&s, t.arena, &c))
            break;
        put_undone(&t, u->state, c.path, &c);
        if (t.is_full)
            return HISTORY_NO_MEMORY;
        u->state = troupe_bytes(t.data, t.len);
    }
    if (s.failed || !json_is_value(u->state, &u->state))
        return HISTORY_MISMATCH;
    u->change--;
    return HISTORY_GO_ON;
}

void history_undo_init(struct history_undo *u, struct troupe_bytes state, uint64_t newest,
                       uint64_t wanted)
{
    *u = (struct history_undo){.change = newest, .wanted = wanted};
    arena_init(&u->arenas[0], 0, 0);
    arena_init(&u->arenas[1], 0, 0);
    u->state = arena_copy(&u->arenas[0], state);
}

enum history_step history_undo_step(struct history_undo *u, const struct history_record *r)
{
    char hash[HISTORY_HASH_BYTES];
    if (u->state.data == NULL)
        return HISTORY_NO_MEMORY;
    if (r->change != u->change)
        return HISTORY_MISSING;
    if (!troupe_bytes_equal(r->hash, troupe_bytes_of(history_hash(u->state, hash))))
        return HISTORY_MISMATCH;
    if (r->change == u->wanted)
        return HISTORY_FOUND;
    return r->is_gap ? HISTORY_GAP : undo_changes(u, r->changes);
}

void history_undo_close(struct history_undo *u)
{
    arena_close(&u->arenas[0]);
    arena_close(&u->arenas[1]);
}
