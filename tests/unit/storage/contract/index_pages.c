/* Compares random pages with a list that is sorted by typed values, without the key encoding. */
#include "common/base/section.h"
#include "tests/unit/storage/contract/indexes_rig.h"

enum { ENTITIES = 400, BATCHES = 12, VALUES = 2 };

struct value {
    enum { ABSENT, IS_NULL, IS_BOOL, IS_NUMBER, IS_TEXT } type;
    double number;
    struct troupe_bytes text;
};

/* A row, a cursor or a bound. Only a bound has absent values, and no id. */
struct place {
    struct troupe_bytes group;
    struct value values[VALUES];
    struct troupe_bytes id, value;
};

static struct index_rig rig;
static struct place sorted[ENTITIES];
static unsigned seed;

static uint32_t below(size_t n)
{
    return (uint32_t)((size_t)rand_r(&seed) % n);
}

static struct troupe_bytes random_text(size_t len_max)
{
    static const char *const alphabet[] = {"\0", "\1", "a", "é", "😀"};
    char text[8];
    size_t len = 0;
    for (size_t n = below(len_max + 1); n > 0; n--) {
        const char *letter = alphabet[below(5)];
        size_t bytes = 1 + strlen(letter + 1);
        memcpy(text + len, letter, bytes);
        len += bytes;
    }
    return arena_copy(&rig.arena, troupe_bytes(text, len));
}

static struct value random_value(void)
{
    static const double scales[] = {0.0, -0.0, 5e-324, 0.1, 1, 256, 1e15};
    switch (below(6)) {
    case 0:
        return (struct value){.type = IS_NULL};
    case 1:
        return (struct value){.type = IS_BOOL, .number = below(2)};
    case 2:
    case 3:
        return (struct value){.type = IS_NUMBER, .number = scales[below(7)] * (below(5) - 2.0)};
    default:
        return (struct value){.type = IS_TEXT, .text = random_text(2)};
    }
}

/* Half of the places repeat the key of one of the first `known_n` rows. */
static struct place random_place(size_t known_n)
{
    if (known_n > 0 && below(2) == 0)
        return sorted[below(known_n)];
    return (struct place){.group = random_text(1),
                          .values = {random_value(), random_value()},
                          .id = troupe_bytes_of("2")};
}

static struct place random_bound(void)
{
    struct place bound = random_place(ENTITIES);
    bound.id.len = 0;
    for (size_t i = below(VALUES + 1); i < VALUES; i++)
        bound.values[i] = (struct value){0};
    return bound;
}

static int compare(const void *left, const void *right)
{
    const struct place *a = left, *b = right;
    int order = entry_key_compare(a->group, b->group);
    for (size_t i = 0; order == 0 && i < VALUES; i++) {
        const struct value *x = &a->values[i], *y = &b->values[i];
        order = x->type != y->type   ? (int)x->type - (int)y->type
                : x->type == IS_TEXT ? entry_key_compare(x->text, y->text)
                                     : (x->number > y->number) - (x->number < y->number);
    }
    return order != 0 ? order : entry_key_compare(a->id, b->id);
}

static struct troupe_bytes encode(const struct place *place)
{
    struct index_key key;
    index_key_begin(&key, place->group);
    for (const struct value *v = place->values; v < place->values + VALUES; v++) {
        if (v->type == IS_NULL)
            index_key_add_null(&key);
        else if (v->type == IS_BOOL)
            index_key_add_bool(&key, v->number > 0);
        else if (v->type == IS_NUMBER)
            index_key_add_number(&key, v->number);
        else if (v->type == IS_TEXT)
            index_key_add_text(&key, v->text);
    }
    assert_null(key.wrong);
    return arena_copy(&rig.arena, index_key_bytes(&key));
}

static void fill(uint64_t version)
{
    static struct store_row rows[ENTITIES];
    for (size_t i = 0; i < ENTITIES; i++) {
        const char *id = arena_printf(&rig.arena, "%zu%s", i / 2, i % 2 == 0 ? "" : "é");
        struct place place = random_place(i);
        place.id = troupe_bytes_of(id);
        place.value = random_text(2);
        sorted[i] = place;
        rows[i] = index_rig_row_of(&rig, id, version,
                                   &(struct index_row){encode(&place), place.value}, 1);
    }
    assert_int_equal(index_rig_save(&rig, rows, ENTITIES)->applied, ENTITIES);
    qsort(sorted, ENTITIES, sizeof *sorted, compare);
}

struct asked {
    struct place from, to, after;
};

static struct store_page random_page(struct asked *q)
{
    *q = (struct asked){random_bound(), random_bound(), random_place(ENTITIES)};
    if (compare(&q->from, &q->to) > 0 && below(8) != 0)
        *q = (struct asked){q->to, q->from, q->after};
    if (below(3) == 0)
        q->after.id.len = 0;
    return (struct store_page){.number = RIG_INDEX,
                               .from = encode(&q->from),
                               .to = encode(&q->to),
                               .after_key = encode(&q->after),
                               .after_id = q->after.id,
                               .reverse = below(2) == 0,
                               .limit = 1 + below(below(2) == 0 ? 5 : ENTITIES),
                               .bytes_max = below(3) == 0 ? 1 + below(20) : STORE_PAGE_BYTES_MAX};
}

static void check_page(const struct asked *q, const struct store_page *page)
{
    size_t n = 0, bytes = 0;
    bool more = false;
    for (size_t i = 0; i < ENTITIES && !more; i++) {
        const struct place *row = &sorted[page->reverse ? ENTITIES - 1 - i : i];
        int beyond = page->reverse ? compare(&q->after, row) : compare(row, &q->after);
        if (compare(row, &q->from) < 0 || compare(row, &q->to) > 0 ||
            (q->after.id.len > 0 && beyond <= 0))
            continue;
        bytes += row->id.len + row->value.len;
        more = n == page->limit || (n > 0 && bytes > page->bytes_max);
        if (more)
            continue;
        assert_true(n < page->rows_n && troupe_bytes_equal(page->rows[n].id, row->id));
        assert_true(troupe_bytes_equal(page->rows[n].key, encode(row)));
        assert_true(troupe_bytes_equal(page->rows[n++].value, row->value));
    }
    assert_int_equal(page->rows_n, n);
    assert_int_equal(page->more, more);
}

static void random_pages_match_a_sorted_list(void **state)
{
    static struct asked asked[STORE_QUERIES_MAX];
    static struct store_page pages[STORE_QUERIES_MAX];
    bed_open(&rig.store, *state);
    index_rig_start(&rig);
    seed = 1;
    for (uint64_t batch = 0; batch < BATCHES; batch++) {
        if (batch % 4 == 0)
            fill(batch + 1);
        for (size_t i = 0; i < STORE_QUERIES_MAX; i++)
            pages[i] = random_page(&asked[i]);
        index_rig_request(&rig, STORE_QUERY)->u.query =
            (struct store_query){pages, STORE_QUERIES_MAX};
        index_rig_run(&rig);
        for (size_t i = 0; i < STORE_QUERIES_MAX; i++)
            check_page(&asked[i], &pages[i]);
    }
    index_rig_close(&rig);
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(random_pages_match_a_sorted_list)};
CONTRACT_PART(index_pages, tests);
