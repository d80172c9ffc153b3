/* Validates the options of a query, and converts them to keys. Every key begins with the encoded
 * group, so no bound or cursor can reach another one. */
#include "node/indexes/indexes_impl.h"

enum { LIMIT_DEFAULT = 50 };

static bool refuse(struct query_problem *problem, enum query_option option, const char *why)
{
    return problem__set(problem, TROUPE_INVALID_ARGUMENT, "option '%s': %s",
                        query_option_names[option], why);
}

static bool read_flag(const struct query *q, enum query_option option, bool *flag,
                      struct query_problem *problem)
{
    struct json_scan s = json_scan(q->options[option]);
    return q->options[option].data == NULL || json_scan_bool(&s, flag) ||
           refuse(problem, option, "expected true or false");
}

static bool read_limit(const struct query *q, uint16_t *limit, struct query_problem *problem)
{
    struct json_scan s = json_scan(q->options[QUERY_LIMIT]);
    uint64_t n = LIMIT_DEFAULT;
    if (q->options[QUERY_LIMIT].data != NULL &&
        (!json_scan_uint(&s, &n) || !json_scan_is_done(&s) || n == 0 || n > STORE_PAGE_ROWS_MAX))
        return refuse(problem, QUERY_LIMIT, "expected an integer from 1 to 1000");
    *limit = (uint16_t)n;
    return true;
}

static bool read_bound(const struct query_target *t, enum query_option option, struct arena *arena,
                       struct index_key *key, struct query_problem *problem)
{
    struct troupe_bytes group = t->query->options[QUERY_EQ], json = t->query->options[option];
    index_key_begin(key, group);
    size_t n = json.data == NULL ? 0 : bound__add(key, json, t->index->order_types, arena);
    if (key->wrong != NULL)
        return refuse(problem, option, key->wrong);
    if (n > 0 && index_order_n(t->index) == 0)
        return refuse(problem, option, "the index has no `order`, so it takes no bounds");
    if (n > index_order_n(t->index))
        return problem__set(problem, TROUPE_INVALID_ARGUMENT,
                            "option '%s' has %zu values, but the index is ordered only by: %s",
                            query_option_names[option], n, t->index->order);
    if (n == 0 && option == QUERY_TO)
        index_key_end_of_group(key, group);
    return true;
}

static uint16_t append(uint8_t **end, const uint8_t *data, size_t len)
{
    memcpy(*end, data, len);
    *end += len;
    return (uint16_t)len;
}

static bool read_keys(const struct query_target *t, struct arena *arena, struct query_range *r,
                      struct query_problem *problem)
{
    struct troupe_bytes cursor = t->query->options[QUERY_AFTER];
    struct index_key key;
    uint8_t id[NAME_ID_BYTES_MAX], *end = r->data;
    size_t id_len;
    if (!read_bound(t, QUERY_FROM, arena, &key, problem))
        return false;
    r->from_len = append(&end, key.data, key.len);
    if (!read_bound(t, QUERY_TO, arena, &key, problem))
        return false;
    r->to_len = append(&end, key.data, key.len);
    index_key_begin(&key, t->query->options[QUERY_EQ]);
    r->group_len = (uint16_t)key.len;
    if (cursor.data == NULL)
        return true;
    if (!cursor__read(cursor, t->number, &key, id, &id_len))
        return refuse(problem, QUERY_AFTER,
                      "the cursor is malformed, or from another index or group. Pass the `next` of "
                      "the previous page");
    r->after_key_len = append(&end, key.data, key.len);
    r->after_id_len = append(&end, id, id_len);
    return true;
}

const struct query_range *range__make(const struct indexes *ix, const struct query_target *t,
                                      struct arena *arena, struct query_problem *problem)
{
    struct query_range *r =
        arena_alloc(arena, sizeof *r + 3 * INDEX_KEY_BYTES_MAX + NAME_ID_BYTES_MAX);
    if (r == NULL) {
        problem__set(problem, TROUPE_RESOURCE_EXHAUSTED, QUERY_NO_MEMORY);
        return NULL;
    }
    memset(r, 0, sizeof *r);
    r->number = t->number;
    r->stale = target__is_stale(ix, t);
    r->has_new_rule = target__has_new_rule(ix, t);
    bool is_valid = bound__check_group(t, problem) && read_limit(t->query, &r->limit, problem) &&
                    read_flag(t->query, QUERY_REVERSE, &r->reverse, problem) &&
                    read_flag(t->query, QUERY_PARTIAL, &r->partial, problem) &&
                    read_keys(t, arena, r, problem);
    return is_valid ? r : NULL;
}

struct troupe_bytes range__bytes(const struct query_range *r)
{
    return troupe_bytes(r, offsetof(struct query_range, data) + r->from_len + r->to_len +
                               r->after_key_len + r->after_id_len);
}

struct store_page range__page(const struct query_range *r)
{
    const uint8_t *to = r->data + r->from_len, *after = to + r->to_len;
    return (struct store_page){.number = r->number,
                               .from = troupe_bytes(r->data, r->from_len),
                               .to = troupe_bytes(to, r->to_len),
                               .after_key = troupe_bytes(after, r->after_key_len),
                               .after_id = troupe_bytes(after + r->after_key_len, r->after_id_len),
                               .reverse = r->reverse,
                               .limit = r->limit,
                               .bytes_max = STORE_PAGE_BYTES_MAX};
}
