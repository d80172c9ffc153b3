/* See form.h. */
#include "node/entities/admin/form.h"

#include <jansson.h>
#include <stdio.h>

#include "common/base/name.h"
#include "common/base/utf8.h"
#include "proto/json/scan.h"
#include "proto/json/type.h"
#include "troupe/error.h"

/* The SDKs allow 100 levels, and their encoding can add a few. A frame needs the rest. */
enum { SAVED_DEPTH_MAX = 112 };

static int fail(int rc, char why[JSON_WHY_BYTES], const char *text)
{
    snprintf(why, JSON_WHY_BYTES, "%s", text);
    return rc;
}

static int check_known(const struct troupe_kind *def, uint32_t version, char why[JSON_WHY_BYTES])
{
    if (def->state == NULL)
        return fail(TROUPE_EINVAL, why, "the kind does not declare a state type");
    if (version > def->state_version)
        return fail(TROUPE_EVERSION, why,
                    "the state version is newer than this node's version of the kind");
    if (version < def->state_version && def->upgrade != NULL)
        return fail(TROUPE_EVERSION, why,
                    "the state has an older version; it is upgraded when the entity starts");
    return 0;
}

int form_to_json(const struct kind *k, uint32_t version, struct troupe_bytes saved,
                 struct arena *arena, struct troupe_bytes *json, char why[JSON_WHY_BYTES])
{
    char what[JSON_WHY_BYTES];
    *json = troupe_bytes(NULL, 0);
    int rc = check_known(k->def, version, why);
    if (rc != 0 || (rc = json_from_message(arena, k->def->state, saved, true, json, what)) == 0)
        return rc;
    *json = troupe_bytes(NULL, 0);
    snprintf(why, JSON_WHY_BYTES, "the state is not a valid %.60s: %.160s", k->def->state->name,
             what);
    return rc;
}

int form_pack(struct arena *arena, const ProtobufCMessageDescriptor *type, struct troupe_bytes json,
              struct troupe_bytes *saved, char why[JSON_WHY_BYTES])
{
    struct json_scan s = json_scan(json);
    s.depth = JSON_SCAN_DEPTH_MAX - SAVED_DEPTH_MAX;
    if (json_type_of(type) != NULL && utf8_is_valid(json) && json_scan_value(&s, saved) &&
        json_scan_is_done(&s))
        return 0;
    return json_to_message(arena, type, json, saved, why); /* also explains invalid JSON */
}

int form_from_json(const struct kind *k, uint32_t version, struct troupe_bytes json,
                   struct arena *arena, struct troupe_bytes *saved, char why[JSON_WHY_BYTES])
{
    int rc = check_known(k->def, version, why);
    if (rc != 0)
        return rc;
    if ((rc = form_pack(arena, k->def->state, json, saved, why)) != 0)
        return rc;
    if (k->worker != NULL && (saved->len == 0 || saved->data[0] != '{'))
        return fail(TROUPE_EMALFORMED, why,
                    "the state must be a JSON object, such as {\"name\": 1}");
    return 0;
}

bool form_is_same(const struct kind *k, struct troupe_bytes a, struct troupe_bytes b)
{
    if (troupe_bytes_equal(a, b))
        return true;
    if (k->worker == NULL || a.len == 0 || b.len == 0)
        return false;
    json_t *x = json_loadb((const char *)a.data, a.len, JSON_ALLOW_NUL, NULL);
    json_t *y = json_loadb((const char *)b.data, b.len, JSON_ALLOW_NUL, NULL);
    bool same = json_equal(x, y) != 0;
    json_decref(x);
    json_decref(y);
    return same;
}

static uint64_t hash_pair(uint64_t a, uint64_t b)
{
    const uint64_t pair[] = {a, b};
    return name_text_hash(troupe_bytes(pair, sizeof pair));
}

static uint64_t hash_scalar(struct troupe_bytes json, struct arena *arena)
{
    struct json_scan s = json_scan(json);
    struct troupe_bytes text;
    arena_rewind(arena);
    return json_scan_string(&s, arena, &text) ? hash_pair('"', name_text_hash(text))
                                              : name_text_hash(json);
}

/* The text must be valid, which limits the recursion. */
static uint64_t hash_json(struct json_scan *s, struct arena *arena)
{
    struct json_scan array = *s, object = *s;
    struct troupe_bytes text;
    uint64_t hash = 0;
    if (json_scan_enter(&array, '[')) {
        for (*s = array; json_scan_next(s, ']');)
            hash = hash_pair(hash, hash_json(s, arena));
        return hash_pair('[', hash);
    }
    if (json_scan_enter(&object, '{')) {
        for (*s = object; json_scan_next(s, '}') && json_scan_name(s, &text);) {
            struct troupe_bytes quoted = troupe_bytes(text.data - 1, text.len + 2);
            hash += hash_pair(hash_scalar(quoted, arena), hash_json(s, arena));
        }
        return hash_pair('{', hash);
    }
    json_scan_value(s, &text);
    return hash_scalar(text, arena);
}

uint64_t form_hash(const struct kind *k, struct troupe_bytes saved)
{
    struct troupe_bytes json;
    struct arena arena;
    if (k->worker == NULL || !json_is_value(saved, &json))
        return name_text_hash(saved);
    struct json_scan s = json_scan(json);
    arena_init(&arena, 0, 0);
    uint64_t hash = hash_json(&s, &arena);
    arena_close(&arena);
    return hash;
}
