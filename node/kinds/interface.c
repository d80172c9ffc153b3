/* See interface.h. The hashes and the alphabet are part of the format of a lease row. */
#include "node/kinds/interface.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/name.h"
#include "node/kinds/kinds_impl.h"

enum { DIGIT_BITS = 6, DIGITS_PER_ITEM = 4, DIGITS_MIN = 32, PROBES = 12 };
enum item { ITEM_METHOD, ITEM_LISTS, ITEM_PARAMETER, ITEM_SCHEMA };

static const char DIGITS[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

static uint64_t item_of(uint64_t method, enum item item, struct troupe_bytes text)
{
    return worker_hash(method + item, text);
}

/* Returns the next bit of an item in a filter of `len` digits. */
static size_t probe(uint64_t *item, size_t len)
{
    *item = *item * UINT64_C(6364136223846793005) + 1;
    return (size_t)(*item >> 32) % (len * DIGIT_BITS);
}

uint64_t interface_method(struct troupe_bytes kind, struct troupe_bytes method)
{
    return worker_hash(name_text_hash(kind), method);
}

/* ---- writing ---- */

struct builder {
    uint8_t *filter;
    size_t len; /* 0: items are only counted */
    size_t items_n;
};

static void add(struct builder *b, uint64_t item)
{
    b->items_n++;
    for (int i = 0; i < PROBES && b->len > 0; i++) {
        size_t bit = probe(&item, b->len);
        b->filter[bit / DIGIT_BITS] |= (uint8_t)(1U << bit % DIGIT_BITS);
    }
}

static void add_kind(struct builder *b, const struct worker_kind *k)
{
    for (size_t i = 0; i < k->kind.methods_n; i++) {
        const struct troupe_method *m = &k->kind.methods[i];
        uint64_t method = interface_method(troupe_bytes_of(k->kind.name), troupe_bytes_of(m->name));
        add(b, item_of(method, ITEM_METHOD, troupe_bytes_of("")));
        add(b, item_of(method, ITEM_SCHEMA, json_type_of(m->request)->schema));
        if (k->methods[i].parameters == NULL)
            continue;
        add(b, item_of(method, ITEM_LISTS, troupe_bytes_of("")));
        for (const char *const *p = k->methods[i].parameters; *p != NULL; p++)
            add(b, item_of(method, ITEM_PARAMETER, troupe_bytes_of(*p)));
    }
}

size_t interface_build(const struct worker_kind *const *kinds, size_t n,
                       uint8_t filter[INTERFACE_FILTER_BYTES_MAX])
{
    struct builder b = {.filter = filter};
    for (size_t i = 0; i < n; i++)
        add_kind(&b, kinds[i]);
    b.len = DIGITS_MIN + b.items_n * DIGITS_PER_ITEM;
    if (b.len > INTERFACE_FILTER_BYTES_MAX)
        b.len = INTERFACE_FILTER_BYTES_MAX;
    memset(filter, 0, b.len);
    for (size_t i = 0; i < n; i++)
        add_kind(&b, kinds[i]);
    for (size_t i = 0; i < b.len; i++)
        filter[i] = (uint8_t)DIGITS[filter[i]];
    return b.len;
}

void interface_write(const struct interface *i, struct kinds_list *list)
{
    if (i->filter.len > 0)
        kinds__append(list, ",@%08" PRIx32 ".%" PRIu64 ".%.*s", i->code, i->since_ms,
                      (int)i->filter.len, (const char *)i->filter.data);
}

/* ---- reading ---- */

struct interface interface_read(const char *list)
{
    const char *at = list == NULL ? NULL : strstr(list, ",@");
    struct interface i = {0};
    char *end;
    if (at == NULL)
        return i;
    i.code = (uint32_t)strtoul(at + 2, &end, 16);
    if (*end == '.')
        i.since_ms = strtoull(end + 1, &end, 10);
    if (*end == '.')
        i.filter = troupe_bytes(end + 1, strspn(end + 1, DIGITS));
    return i;
}

static bool has(const struct interface *i, uint64_t item)
{
    bool found = i->filter.len > 0;
    for (int n = 0; n < PROBES && found; n++) {
        size_t bit = probe(&item, i->filter.len);
        size_t digit = (size_t)(strchr(DIGITS, i->filter.data[bit / DIGIT_BITS]) - DIGITS);
        found = (digit >> bit % DIGIT_BITS & 1) != 0;
    }
    return found;
}

bool interface_has_method(const struct interface *i, uint64_t method)
{
    return has(i, item_of(method, ITEM_METHOD, troupe_bytes_of("")));
}

bool interface_lists_parameters(const struct interface *i, uint64_t method)
{
    return has(i, item_of(method, ITEM_LISTS, troupe_bytes_of("")));
}

bool interface_has_parameter(const struct interface *i, uint64_t method, struct troupe_bytes name)
{
    return has(i, item_of(method, ITEM_PARAMETER, name));
}

bool interface_has_schema(const struct interface *i, uint64_t method,
                          const struct troupe_method *ours)
{
    return has(i, item_of(method, ITEM_SCHEMA, json_type_of(ours->request)->schema));
}
