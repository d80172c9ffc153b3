/* See redact.h. */
#include "proto/history/redact.h"

#include "proto/json/scan.h"

/* Returns the next byte that counts, in lower case, or -1 at the end. */
static int next_letter(struct troupe_bytes name, size_t *at)
{
    while (*at < name.len) {
        uint8_t c = name.data[(*at)++];
        if (c != '_' && c != '-')
            return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c;
    }
    return -1;
}

bool history_same_name(struct troupe_bytes a, struct troupe_bytes b)
{
    size_t i = 0, k = 0;
    for (int c; (c = next_letter(a, &i)) == next_letter(b, &k);) {
        if (c < 0)
            return true;
    }
    return false;
}

static bool is_listed(const char *const *names, size_t n, struct troupe_bytes name)
{
    for (size_t i = 0; i < n; i++) {
        if (history_same_name(troupe_bytes_of(names[i]), name))
            return true;
    }
    return false;
}

static bool continues_with(struct troupe_bytes name, size_t at, const char *rest)
{
    while (*rest != '\0' && next_letter(name, &at) == *rest)
        rest++;
    return *rest == '\0';
}

static bool looks_secret(struct troupe_bytes name)
{
    size_t at = 0;
    for (int c; (c = next_letter(name, &at)) >= 0;) {
        if ((c == 'p' && continues_with(name, at, "assw")) ||
            (c == 's' && continues_with(name, at, "ecret")) ||
            (c == 't' && continues_with(name, at, "oken")))
            return true;
    }
    return false;
}

bool redact_has(const struct redaction *r, struct troupe_bytes name)
{
    return looks_secret(name) || is_listed(r->names, r->n, name);
}

bool redact_shows(const struct redaction *r, struct troupe_bytes name)
{
    return is_listed(r->shown, r->shown_n, name);
}

enum redact_place redact_member(const struct redaction *r, struct troupe_bytes name)
{
    if (redact_has(r, name))
        return REDACT_SECRET;
    return troupe_bytes_equal(name, troupe_bytes_of("$map")) ? REDACT_PAIRS : REDACT_PLAIN;
}

static void put_value(struct json_text *t, const struct redaction *r, enum redact_place place,
                      struct json_scan *s);

static void put_object(struct json_text *t, const struct redaction *r, struct json_scan *s)
{
    struct troupe_bytes name;
    json_text_put(t, "{", 1);
    while (json_scan_member(s, t->arena, &name)) {
        json_text_put_comma(t);
        json_text_put_string(t, name);
        json_text_put(t, ":", 1);
        put_value(t, r, redact_member(r, name), s);
    }
    json_text_put(t, "}", 1);
}

static void put_array(struct json_text *t, const struct redaction *r, enum redact_place place,
                      struct json_scan *s)
{
    enum redact_place inner = place == REDACT_PAIRS ? REDACT_PAIR : REDACT_PLAIN;
    struct troupe_bytes key;
    json_text_put(t, "[", 1);
    while (json_scan_next(s, ']')) {
        struct json_scan element = *s;
        json_text_put_comma(t);
        put_value(t, r, inner, s);
        if (place == REDACT_PAIR && json_scan_string(&element, t->arena, &key) &&
            redact_has(r, key))
            inner = REDACT_SECRET;
    }
    json_text_put(t, "]", 1);
}

static void put_value(struct json_text *t, const struct redaction *r, enum redact_place place,
                      struct json_scan *s)
{
    struct json_scan object = *s, array = *s;
    struct troupe_bytes text;
    if (place == REDACT_SECRET) {
        json_scan_value(s, &text);
        json_text_put_literal(t, REDACTED);
    } else if (json_scan_enter(&object, '{')) {
        *s = object;
        put_object(t, r, s);
    } else if (json_scan_enter(&array, '[')) {
        *s = array;
        put_array(t, r, place, s);
    } else if (json_scan_value(s, &text)) {
        json_text_put(t, (const char *)text.data, text.len);
    }
}

void redact_put(struct json_text *t, const struct redaction *r, enum redact_place place,
                struct troupe_bytes json)
{
    struct json_scan s = json_scan(json);
    put_value(t, r, place, &s);
    t->is_full |= s.failed; /* there was no memory for a name */
}

/* Returns whether an object has only `kind` and `id`, as the request of a forget method has.
 * `troupe purge` needs those values to find the histories of a user. */
static bool names_an_entity(struct json_scan s, struct arena *arena)
{
    struct troupe_bytes name, value;
    size_t n = 0;
    for (; json_scan_member(&s, arena, &name) && json_scan_value(&s, &value); n++) {
        if (!troupe_bytes_equal(name, troupe_bytes_of("kind")) &&
            !troupe_bytes_equal(name, troupe_bytes_of("id")))
            return false;
    }
    return n == 2;
}

void redact_put_request(struct json_text *t, const struct redaction *r, struct troupe_bytes json)
{
    struct json_scan s = json_scan(json);
    struct troupe_bytes name;
    if (!json_scan_enter(&s, '{')) {
        json_text_put_literal(t, REDACTED);
        return;
    }
    bool shows_all = names_an_entity(s, t->arena);
    json_text_put(t, "{", 1);
    while (json_scan_member(&s, t->arena, &name)) {
        json_text_put_comma(t);
        json_text_put_string(t, name);
        json_text_put(t, ":", 1);
        bool is_shown = shows_all || redact_shows(r, name);
        put_value(t, r, is_shown ? redact_member(r, name) : REDACT_SECRET, &s);
    }
    json_text_put(t, "}", 1);
    t->is_full |= s.failed;
}
