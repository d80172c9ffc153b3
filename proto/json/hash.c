/* See hash.h. */
#include "proto/json/hash.h"

#include <endian.h>

#include "common/base/name.h"
#include "proto/json/scan.h"

static uint64_t hash_pair(uint64_t a, uint64_t b)
{
    const uint64_t pair[] = {htole64(a), htole64(b)};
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

uint64_t json_hash(struct troupe_bytes json)
{
    struct json_scan s = json_scan(json);
    struct arena arena;
    arena_init(&arena, 0, 0);
    uint64_t hash = hash_json(&s, &arena);
    arena_close(&arena);
    return hash;
}
