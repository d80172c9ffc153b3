/* See query.h. */
#include "proto/query.h"

#include <strings.h>

#include "common/base/utf8.h"
#include "proto/uri.h"

enum { PAYLOAD_BYTES_MAX = 16 << 10 };

#define NOT_AN_OBJECT "the request of a query must be a JSON object of at most 16 KiB"

const char *const query_option_names[] = {"eq",      "after", "from",   "to",
                                          "reverse", "limit", "partial"};

/* ---- reading ---- */

static const char *explain(struct arena *arena, struct troupe_bytes name, const char *problem)
{
    char shown[48];
    name_escape(name, shown, sizeof shown);
    const char *text = arena_printf(arena, "option '%s' %s", shown, problem);
    return text != NULL ? text : "an option is invalid";
}

static bool is_named(struct troupe_bytes name, unsigned option)
{
    return troupe_bytes_equal(name, troupe_bytes_of(query_option_names[option]));
}

static const char *set_option(struct arena *arena, struct query *q, struct troupe_bytes name,
                              struct troupe_bytes value)
{
    unsigned i = 0;
    while (i < QUERY_OPTIONS_N && !is_named(name, i))
        i++;
    if (i == QUERY_OPTIONS_N)
        return explain(arena, name,
                       "is unknown: use eq, from, to, reverse, limit, after or partial");
    if (q->options[i].data != NULL)
        return explain(arena, name, "is given twice");
    if (i == QUERY_EQ && (value.len == 0 || value.len > NAME_ID_BYTES_MAX || !utf8_is_valid(value)))
        return explain(arena, name, "must be 1 to 255 bytes of UTF-8");
    if (i > QUERY_AFTER && !json_is_value(value, &value))
        return explain(arena, name, "must be JSON, such as 20, true or \"text\" with its quotes");
    if (i <= QUERY_AFTER || value.data[0] != 'n')
        q->options[i] = value;
    return NULL;
}

static bool is_word(struct troupe_bytes text, const char *word)
{
    return text.len == strlen(word) && strncasecmp((const char *)text.data, word, text.len) == 0;
}

/* Checks only for a year and the characters of a date, none of which JSON escapes. */
static bool looks_like_date(struct troupe_bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        const char *allowed = i < 4 ? "0123456789" : i == 4 ? "-" : "0123456789-+:. TZ";
        if (text.data[i] == '\0' || strchr(allowed, text.data[i]) == NULL)
            return false;
    }
    return text.len > 4;
}

/* Unlike a JSON request, a URL can have empty values, unquoted dates and `True`. */
const char *query_set(struct arena *arena, struct query *q, struct troupe_bytes name,
                      struct troupe_bytes value)
{
    bool is_bound = is_named(name, QUERY_FROM) || is_named(name, QUERY_TO);
    bool is_null = troupe_bytes_equal(value, troupe_bytes_of("null"));
    if ((is_bound || is_named(name, QUERY_AFTER)) && (value.len == 0 || is_null))
        return NULL;
    if (is_bound && looks_like_date(value)) {
        const char *json =
            arena_printf(arena, "{\"$date\":\"%.*s\"}", (int)value.len, (const char *)value.data);
        if (json == NULL)
            return URI_NO_MEMORY;
        value = troupe_bytes_of(json);
    } else if ((is_named(name, QUERY_REVERSE) || is_named(name, QUERY_PARTIAL)) && !is_null) {
        if (!is_word(value, "true") && !is_word(value, "false"))
            return explain(arena, name, "is invalid: expected true or false");
        value = troupe_bytes_of(is_word(value, "true") ? "true" : "false");
    }
    return set_option(arena, q, name, value);
}

static const char *check_names(const struct query *q)
{
    const char *why;
    if (name_check_kind(q->kind, &why) != 0)
        return why;
    if (name_check_kind(q->index, &why) != 0)
        return "the name of an index is snake_case: 1 to 63 characters from a-z, 0-9 and _, such "
               "as by_city";
    return NULL;
}

static const char *read_member(struct arena *arena, struct json_scan *s, struct query *q)
{
    struct troupe_bytes name, value;
    if (!json_scan_name(s, &name))
        return NOT_AN_OBJECT;
    if (is_named(name, QUERY_EQ))
        return explain(arena, name, "belongs in the call's id, as in by_city/berlin");
    if (!is_named(name, QUERY_AFTER))
        return json_scan_value(s, &value) ? set_option(arena, q, name, value) : NOT_AN_OBJECT;
    if (json_scan_null(s))
        return NULL;
    return json_scan_string(s, arena, &value)
               ? set_option(arena, q, name, value)
               : explain(arena, name, "must be the `next` of the previous page");
}

static const char *read_payload(struct arena *arena, struct troupe_bytes payload, struct query *q)
{
    struct json_scan s = json_scan(payload);
    if (payload.len == 0 || troupe_bytes_equal(payload, troupe_bytes_of("null")))
        return NULL;
    if (payload.len > PAYLOAD_BYTES_MAX || !utf8_is_valid(payload) || !json_scan_enter(&s, '{'))
        return NOT_AN_OBJECT;
    while (json_scan_next(&s, '}')) {
        const char *why = read_member(arena, &s, q);
        if (why != NULL)
            return why;
    }
    return json_scan_is_done(&s) ? NULL : NOT_AN_OBJECT;
}

const char *query_from_call(struct arena *arena, const struct rpc_call *call, struct query *out)
{
    struct troupe_bytes eq = call->id;
    *out = (struct query){.kind = call->kind, .index = uri_take(&eq, '/')};
    const char *why = check_names(out);
    if (why == NULL && eq.data != NULL)
        why = query_set(arena, out, troupe_bytes_of("eq"), eq);
    return why != NULL ? why : read_payload(arena, call->payload, out);
}

const char *query_from_topic(struct arena *arena, struct troupe_bytes topic, struct query *out)
{
    const char *why;
    *out = (struct query){0};
    if (name_check_watch(topic, &why) != 0)
        return why;
    uri_take(&topic, '/');
    out->index = uri_take(&topic, '?');
    out->kind = uri_take(&out->index, '/');
    why = out->index.len == 0 ? "the topic of a live query is $query/KIND/INDEX?OPTIONS"
                              : check_names(out);
    while (why == NULL && topic.len > 0) {
        struct troupe_bytes value = uri_take(&topic, '&'), name = uri_take(&value, '=');
        why = uri_decode(arena, value, true, &value);
        if (why == NULL)
            why = query_set(arena, out, name, value);
    }
    return why;
}

/* ---- writing ---- */

static void put_bytes(struct json_text *t, const char *before, struct troupe_bytes bytes)
{
    json_text_put_literal(t, before);
    json_text_put(t, (const char *)bytes.data, bytes.len);
}

static struct troupe_bytes finish(struct json_text *t)
{
    json_text_put(t, "", 1);
    return t->is_full ? troupe_bytes(NULL, 0) : troupe_bytes(t->data, t->len - 1);
}

struct troupe_bytes query_id(struct arena *arena, const struct query *q)
{
    struct troupe_bytes eq = q->options[QUERY_EQ];
    if (eq.data == NULL)
        return arena_copy(arena, q->index);
    size_t len = q->index.len + 1 + eq.len;
    char *id = arena_calloc(arena, len + 1, 1);
    if (id == NULL)
        return troupe_bytes(NULL, 0);
    memcpy(id, q->index.data, q->index.len);
    id[q->index.len] = '/';
    memcpy(id + q->index.len + 1, eq.data, eq.len);
    return troupe_bytes(id, len);
}

struct troupe_bytes query_payload(struct arena *arena, const struct query *q)
{
    struct json_text t = {.arena = arena};
    json_text_put_literal(&t, "{");
    for (unsigned i = QUERY_AFTER; i < QUERY_OPTIONS_N; i++) {
        if (q->options[i].data == NULL)
            continue;
        put_bytes(&t, t.len > 1 ? ",\"" : "\"", troupe_bytes_of(query_option_names[i]));
        json_text_put_literal(&t, "\":");
        if (i == QUERY_AFTER)
            json_text_put_mended(&t, q->options[i]);
        else
            put_bytes(&t, "", q->options[i]);
    }
    json_text_put_literal(&t, "}");
    return finish(&t);
}

struct troupe_bytes query_topic(struct arena *arena, const struct query *q)
{
    struct json_text t = {.arena = arena};
    const char *separator = "?";
    put_bytes(&t, QUERY_TOPIC_PREFIX, q->kind);
    put_bytes(&t, "/", q->index);
    for (unsigned i = 0; i < QUERY_OPTIONS_N; i++) {
        if (q->options[i].data == NULL)
            continue;
        put_bytes(&t, separator, troupe_bytes_of(query_option_names[i]));
        json_text_put_literal(&t, "=");
        uri_encode(&t, q->options[i]);
        separator = "&";
    }
    return finish(&t);
}
