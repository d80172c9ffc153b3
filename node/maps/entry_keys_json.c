/* See entry_keys.h. States are edited as text, because a JSON parser would round large numbers. */
#include <jansson.h>

#include "node/maps/entry_keys.h"
#include "proto/json/scan.h"
#include "proto/json/text.h"

/* A pass over one list, which copies the state to `out`. */
struct edit {
    struct json_text out;
    const uint8_t *copied; /* the end of the text that `out` already has */
    const json_t *field;   /* the path of the key in an entry */
    json_t *used;          /* the list's keys, as names of an object */
};

/* A cursor over a list or dictionary. */
struct entries {
    struct json_scan scan;
    char closing;
    size_t index;
    struct troupe_bytes place, value; /* place: the index as text, or the name */
};

static struct entries entries_of(struct troupe_bytes json)
{
    bool is_list = json.len > 0 && json.data[0] == '[';
    struct entries all = {.scan = json_scan(json), .closing = is_list ? ']' : '}'};
    all.scan.failed = !json_scan_enter(&all.scan, is_list ? '[' : '{');
    return all;
}

static bool next_entry(struct entries *all, struct arena *arena)
{
    if (!json_scan_next(&all->scan, all->closing))
        return false;
    struct json_scan name = all->scan;
    if (all->closing == ']')
        all->place = troupe_bytes_of(arena_printf(arena, "%zu", all->index++));
    else if (!json_scan_name(&all->scan, &all->place) ||
             !json_scan_string(&name, arena, &all->place))
        return false;
    return json_scan_value(&all->scan, &all->value);
}

static struct troupe_bytes name_in(const json_t *path, size_t i)
{
    return troupe_bytes_of(json_string_value(json_array_get(path, i)));
}

/* Returns the value at the first `depth` names of a path. Its length is 0 if it is missing. */
static struct troupe_bytes value_at(struct arena *arena, struct troupe_bytes json,
                                    const json_t *path, size_t depth)
{
    for (size_t i = 0; i < depth; i++) {
        struct entries members = entries_of(json);
        json = troupe_bytes(NULL, 0);
        while (json.len == 0 && next_entry(&members, arena))
            if (troupe_bytes_equal(members.place, name_in(path, i)))
                json = members.value;
    }
    return json;
}

static void copy_until(struct edit *edit, const uint8_t *end)
{
    json_text_put(&edit->out, (const char *)edit->copied, (size_t)(end - edit->copied));
    edit->copied = end;
}

/* Adds the entry's key to edit->used. Returns false if memory runs out. */
static bool note_key(struct edit *edit, struct troupe_bytes entry)
{
    struct troupe_bytes key =
        value_at(edit->out.arena, entry, edit->field, json_array_size(edit->field));
    if (key.len >= 2 && key.data[0] == '"')
        key = troupe_bytes(key.data + 1, key.len - 2);
    return key.len == 0 || json_object_setn_new_nocheck(edit->used, (const char *)key.data, key.len,
                                                        json_true()) == 0;
}

/* Sets the entry's key, unless an equal entry has received that key from an earlier save. */
static void set_key(struct edit *edit, struct troupe_bytes entry, const json_t *key)
{
    struct arena *arena = edit->out.arena;
    size_t depth = json_array_size(edit->field);
    const char *digits = json_is_string(key) ? json_string_value(key)
                                             : arena_printf(arena, "%lld", json_integer_value(key));
    struct troupe_bytes record = value_at(arena, entry, edit->field, depth - 1);
    struct troupe_bytes old = value_at(arena, entry, edit->field, depth);
    if (digits == NULL || json_object_get(edit->used, digits) != NULL || record.len == 0 ||
        record.data[0] != '{')
        return;
    copy_until(edit, old.len > 0 ? old.data : record.data + record.len - 1);
    edit->copied += old.len;
    if (old.len == 0) {
        struct entries members = entries_of(record);
        if (next_entry(&members, arena))
            json_text_put_literal(&edit->out, ",");
        json_text_put_string(&edit->out, name_in(edit->field, depth - 1));
        json_text_put_literal(&edit->out, ":");
    }
    if (json_is_string(key))
        json_text_put_string(&edit->out, troupe_bytes_of(digits));
    else
        json_text_put_literal(&edit->out, digits);
}

/* Applies one record of store_row.entry_keys. Returns `current` itself if nothing changes. */
static struct troupe_bytes insert_into_list(struct arena *arena, const json_t *record,
                                            struct troupe_bytes saved, struct troupe_bytes current)
{
    const json_t *path = json_array_get(record, 0), *keys = json_array_get(record, 2);
    struct entries before = entries_of(value_at(arena, saved, path, json_array_size(path)));
    struct entries now = entries_of(value_at(arena, current, path, json_array_size(path)));
    struct edit edit = {.out = {.arena = arena},
                        .copied = current.data,
                        .field = json_array_get(record, 1),
                        .used = json_object()};
    bool ok = edit.used != NULL && json_array_size(edit.field) > 0;
    for (struct entries all = now; ok && next_entry(&all, arena);)
        ok = note_key(&edit, all.value);
    while (ok && next_entry(&before, arena) && next_entry(&now, arena)) {
        const json_t *key = json_object_getn(keys, (const char *)now.place.data, now.place.len);
        if (key != NULL && troupe_bytes_equal(before.place, now.place) &&
            troupe_bytes_equal(before.value, now.value))
            set_key(&edit, now.value, key);
    }
    json_decref(edit.used);
    if (edit.copied == current.data)
        return current;
    copy_until(&edit, current.data + current.len);
    return edit.out.is_full ? current : troupe_bytes(edit.out.data, edit.out.len);
}

struct troupe_bytes entry_keys__insert(struct arena *arena, const char *keys,
                                       struct troupe_bytes saved, struct troupe_bytes current)
{
    json_t *records = json_loads(keys, 0, NULL);
    struct troupe_bytes json = current;
    for (size_t i = 0; i < json_array_size(records); i++)
        json = insert_into_list(arena, json_array_get(records, i), saved, json);
    json_decref(records);
    return json.data == current.data ? troupe_bytes(NULL, 0) : json;
}
