/* See entry_form.h. */
#include "node/ops/entity/entry_form.h"

#include "common/base/utf8.h"
#include "proto/json/scan.h"
#include "proto/json/type.h"

static void begin_element(struct json_text *t)
{
    json_text_put_literal(t, t->len > 0 && t->data[t->len - 1] == '[' ? "{" : ",{");
}

static void put_number(struct json_text *t, const char *before, uint64_t number)
{
    json_text_put_literal(t, before);
    json_text_put_uint(t, number);
}

void entry_form_put_revision(struct json_text *t, uint64_t number, uint64_t head)
{
    put_number(t, ",\"revision\":\"", number);
    put_number(t, ".", head);
    json_text_put_literal(t, "\"");
}

void entry_form_put_collection(struct json_text *t, const struct section_collection *c)
{
    begin_element(t);
    json_text_put_literal(t, "\"name\":");
    json_text_put_string(t, c->name);
    json_text_put_literal(t, c->next != 0 ? ",\"type\":\"log\"" : ",\"type\":\"table\"");
    entry_form_put_revision(t, c->number, c->head);
    if (c->next != 0) {
        put_number(t, ",\"first\":", c->low);
        put_number(t, ",\"next\":", c->next);
    }
    json_text_put_literal(t, "}");
}

/* Returns false if JSON would lose data. An entry of another version may have unknown fields. */
static bool to_json(const struct kind *k, const ProtobufCMessageDescriptor *type,
                    const struct troupe_entry *entry, struct arena *arena,
                    struct troupe_bytes *json)
{
    char why[JSON_WHY_BYTES];
    struct troupe_bytes again;
    if (json_type_of(type) != NULL)
        return utf8_is_valid(entry->value) && json_is_value(entry->value, json);
    if (type == NULL || json_from_message(arena, type, entry->value, true, json, why) != 0)
        return false;
    return entry->version == k->def->state_version ||
           (json_to_message(arena, type, *json, &again, why) == 0 &&
            troupe_bytes_equal(again, entry->value));
}

void entry_form_put_entry(struct json_text *t, const struct kind *k,
                          const ProtobufCMessageDescriptor *type, const struct troupe_entry *entry)
{
    struct troupe_bytes json;
    struct arena arena;
    arena_init(&arena, 0, 0);
    begin_element(t);
    if (entry->seq != 0) {
        put_number(t, "\"seq\":", entry->seq);
    } else {
        json_text_put_literal(t, "\"key\":");
        json_text_put_string(t, entry->key);
    }
    if (to_json(k, type, entry, &arena, &json)) {
        json_text_put_literal(t, ",\"value\":");
        json_text_put(t, (const char *)json.data, json.len);
    } else {
        json_text_put_literal(t, ",\"saved\":");
        json_text_put_base64(t, entry->value);
    }
    put_number(t, ",\"version\":", entry->version);
    json_text_put_literal(t, "}");
    arena_close(&arena);
}
