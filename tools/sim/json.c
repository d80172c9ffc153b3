/* See json.h. */
#include "tools/sim/json.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "proto/json/scan.h"

struct troupe_bytes sim_json_member(struct troupe_bytes object, const char *name)
{
    struct json_scan s = json_scan(object);
    struct troupe_bytes found, value;
    json_scan_enter(&s, '{');
    while (json_scan_next(&s, '}') && json_scan_name(&s, &found) && json_scan_value(&s, &value)) {
        if (troupe_bytes_equal(found, troupe_bytes_of(name)))
            return value;
    }
    return troupe_bytes("", 0);
}

struct troupe_bytes sim_json_element(struct troupe_bytes array, size_t index)
{
    struct json_scan s = json_scan(array);
    struct troupe_bytes value;
    json_scan_enter(&s, '[');
    for (size_t i = 0; json_scan_next(&s, ']') && json_scan_value(&s, &value); i++) {
        if (i == index)
            return value;
    }
    return troupe_bytes("", 0);
}

uint64_t sim_json_number(struct troupe_bytes text)
{
    struct json_scan s = json_scan(text);
    uint64_t number;
    return json_scan_uint(&s, &number) ? number : 0;
}

struct troupe_bytes sim_json_string(struct troupe_bytes object, const char *name)
{
    struct troupe_bytes value = sim_json_member(object, name);
    return value.len == 0 ? value : troupe_bytes(value.data + 1, value.len - 2);
}

uint64_t sim_json_tag(struct troupe_bytes key)
{
    char digits[17] = "";
    INVARIANT(key.len == 32);
    memcpy(digits, key.data, 16);
    return strtoull(digits, NULL, 16);
}
