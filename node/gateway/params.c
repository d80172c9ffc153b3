/* The query of a request. A parameter that nobody knows is a mistake, and is told so: a misspelled
 * timeout_ms would else be a timeout that does not hold. */
#include <ctype.h>
#include <stdio.h>

#include "node/gateway/gateway_impl.h"
#include "proto/json/scan.h"

bool gateway__read_params(struct work *w)
{
    struct troupe_bytes query = w->request->query;
    size_t n = 1;
    for (size_t i = 0; i < query.len; i++)
        n += query.data[i] == '&';
    if (n > PARAMS_MAX)
        return gateway__refuse(w, TROUPE_INVALID_ARGUMENT,
                               "the query has %zu parameters: send at most %d", n, PARAMS_MAX);
    w->params = arena_calloc(w->arena, n, sizeof *w->params);
    if (w->params == NULL)
        return gateway__refuse(w, TROUPE_UNAVAILABLE, "there is no memory left: try again later");
    while (query.len > 0) {
        struct troupe_bytes value = uri_take(&query, '&');
        if (value.len == 0)
            continue;
        struct param *p = &w->params[w->params_n++];
        struct troupe_bytes name = uri_take(&value, '=');
        const char *why = uri_decode(w->arena, name, true, &p->name);
        if (why == NULL)
            why = uri_decode(w->arena, value, true, &p->value);
        if (why != NULL)
            return gateway__refuse(w, TROUPE_INVALID_ARGUMENT, "invalid query parameter '%s': %s",
                                   gateway__show(w->arena, name), why);
    }
    return true;
}

const struct param *gateway__param(struct work *w, const char *name)
{
    for (size_t i = 0; i < w->params_n; i++) {
        struct param *p = &w->params[i];
        if (!p->used && troupe_bytes_equal(p->name, troupe_bytes_of(name))) {
            p->used = true;
            return p;
        }
    }
    return NULL;
}

bool gateway__number_param(struct work *w, const char *name, uint32_t max, uint32_t *value)
{
    const struct param *p = gateway__param(w, name);
    uint64_t number = 0;
    if (p == NULL)
        return true;
    size_t i = 0;
    while (i < p->value.len && isdigit(p->value.data[i]) && number <= max)
        number = number * 10 + (uint64_t)(p->value.data[i++] - '0');
    if (i == 0 || i < p->value.len || number > max)
        return gateway__refuse(w, TROUPE_INVALID_ARGUMENT, "%s=%s: expected a number up to %u",
                               name, gateway__show(w->arena, p->value), max);
    *value = (uint32_t)number;
    return true;
}

bool gateway__end_params(struct work *w, const char *known)
{
    for (size_t i = 0; i < w->params_n; i++) {
        if (!w->params[i].used)
            return gateway__refuse(w, TROUPE_INVALID_ARGUMENT,
                                   "unknown or duplicate query parameter '%s'; allowed: %s",
                                   gateway__show(w->arena, w->params[i].name), known);
    }
    return true;
}

/* ---- a request in the query ---- */

/* Whether the value has to stand in quotes, by the type that the request's schema gives it. Without
 * one it is a number if it looks like one. */
static bool is_text(const char *type, struct troupe_bytes value)
{
    struct troupe_bytes same;
    bool text = strcmp(type, "string") == 0;
    return text || value.len == 0 || value.data[0] == '"' || !json_is_value(value, &same);
}

/* Whether a parameter is the JSON of the whole member: null, or an array instead of one item. */
static bool is_whole(const struct json_property *p, struct troupe_bytes value)
{
    struct troupe_bytes same;
    if (p->is_nullable && troupe_bytes_equal(value, troupe_bytes_of("null")))
        return true;
    return strcmp(p->type, "array") == 0 && strcmp(p->item_type, "array") != 0 && value.len > 0 &&
           value.data[0] == '[' && json_is_value(value, &same);
}

/* Puts a parameter of a request that is JSON itself. */
static void put_json_field(struct work *w, struct json_text *t, const struct json_type *type,
                           const struct param *first)
{
    struct json_property p;
    size_t i = 0;
    while (json_type_property(type, i, &p) && !troupe_bytes_equal(p.name, first->name))
        i++;
    if (!json_type_property(type, i, &p))
        p = (struct json_property){0};
    bool whole = is_whole(&p, first->value), repeated = !whole && strcmp(p.type, "array") == 0;
    json_text_put_string(t, first->name);
    json_text_put_literal(t, repeated ? ":[" : ":");
    for (const struct param *next = first; next != NULL;) {
        if (!whole && is_text(repeated ? p.item_type : p.type, next->value))
            json_text_put_string(t, next->value);
        else
            json_text_put(t, (const char *)next->value.data, next->value.len);
        next = repeated ? gateway__param(w, (const char *)first->name.data) : NULL;
        json_text_put_literal(t, next == NULL ? "" : ",");
    }
    json_text_put_literal(t, repeated ? "]" : "");
}

/* As ProtoJSON wants it: numbers may be in quotes, true and false may not. Bytes are text here. */
static void put_value(struct json_text *t, const ProtobufCFieldDescriptor *f,
                      struct troupe_bytes value)
{
    bool is_bool = f != NULL && f->type == PROTOBUF_C_TYPE_BOOL &&
                   (troupe_bytes_equal(value, troupe_bytes_of("true")) ||
                    troupe_bytes_equal(value, troupe_bytes_of("false")));
    if (is_bool)
        json_text_put(t, (const char *)value.data, value.len);
    else if (f != NULL && f->type == PROTOBUF_C_TYPE_BYTES)
        json_text_put_base64(t, value);
    else
        json_text_put_string(t, value);
}

static void put_field(struct work *w, struct json_text *t, const ProtobufCFieldDescriptor *f,
                      const struct param *first)
{
    bool repeated = f != NULL && f->label == PROTOBUF_C_LABEL_REPEATED;
    json_text_put_string(t, first->name);
    json_text_put_literal(t, repeated ? ":[" : ":");
    put_value(t, f, first->value);
    const struct param *next;
    while (repeated && (next = gateway__param(w, (const char *)first->name.data)) != NULL) {
        json_text_put_literal(t, ",");
        put_value(t, f, next->value);
    }
    json_text_put_literal(t, repeated ? "]" : "");
}

bool gateway__params_to_json(struct work *w, const ProtobufCMessageDescriptor *descriptor,
                             struct troupe_bytes *json)
{
    struct json_text t = {.arena = w->arena};
    bool any = false;
    json_text_put_literal(&t, "{");
    for (size_t i = 0; i < w->params_n; i++) {
        struct param *p = &w->params[i];
        if (p->used)
            continue;
        p->used = true;
        json_text_put_literal(&t, any ? "," : "");
        any = true;
        if (json_type_of(descriptor) != NULL) {
            put_json_field(w, &t, json_type_of(descriptor), p);
            continue;
        }
        const ProtobufCFieldDescriptor *f = descriptor == NULL
                                                ? NULL
                                                : protobuf_c_message_descriptor_get_field_by_name(
                                                      descriptor, (const char *)p->name.data);
        if (f != NULL && f->type == PROTOBUF_C_TYPE_MESSAGE)
            return gateway__refuse(w, TROUPE_INVALID_ARGUMENT,
                                   "the field %s is a message and cannot be a query parameter: "
                                   "POST the request as JSON",
                                   f->name);
        put_field(w, &t, f, p);
    }
    json_text_put_literal(&t, "}");
    *json = any ? troupe_bytes(t.data, t.len) : troupe_bytes(NULL, 0);
    return !t.is_full ||
           gateway__refuse(w, TROUPE_UNAVAILABLE, "there is no memory left: try again later");
}
