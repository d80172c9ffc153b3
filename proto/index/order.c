/* See order.h. */
#include "proto/index/order.h"

#include <stdlib.h>

#include "proto/json/scan.h"

#define WRONG_TYPE "an order value must be null, a boolean, a number or a string"

static void add_value(struct index_key *key, struct troupe_bytes json, struct arena *scratch)
{
    struct json_scan s = json_scan(json);
    struct troupe_bytes text;
    switch (json.data[0]) {
    case 'n':
        index_key_add_null(key);
        break;
    case 't':
    case 'f':
        index_key_add_bool(key, json.data[0] == 't');
        break;
    case '"':
        if (json_scan_string(&s, scratch, &text))
            index_key_add_text(key, text);
        else
            key->wrong = "an order value is not valid Unicode";
        break;
    case '[':
    case '{':
        key->wrong = WRONG_TYPE;
        break;
    default:
        text = arena_copy(scratch, json); /* for the terminating zero */
        if (text.data != NULL)
            index_key_add_number(key, strtod((const char *)text.data, NULL));
        else
            key->wrong = "the node is out of memory";
    }
}

size_t index_key_add_json(struct index_key *key, struct troupe_bytes json, struct arena *scratch)
{
    if (!json_is_value(json, &json)) {
        key->wrong = WRONG_TYPE;
        return 0;
    }
    struct json_scan s = json_scan(json);
    size_t n = 0;
    if (!json_scan_enter(&s, '[')) {
        add_value(key, json, scratch);
        return 1;
    }
    for (; key->wrong == NULL && json_scan_next(&s, ']') && json_scan_value(&s, &json); n++)
        add_value(key, json, scratch);
    return n;
}
