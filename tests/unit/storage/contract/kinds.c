/* The contract: kinds. What a node tells of its own goes about with renewals; what the cluster
 * remembers is set by who knows what it was, and is active. */
#include <string.h>

#include "tests/unit/storage/contract/parts.h"

static int renew(struct contract_store *s, struct contract_request *q, const char *name,
                 const char *kinds)
{
    contract_init(q, STORE_RENEW);
    q->r.u.renew = (struct store_renew){
        .name = name, .generation = 1, .ttl_ms = CONTRACT_TTL_MS, .kinds = kinds};
    return contract_do(s, q);
}

static int set(struct contract_store *s, const char *name, uint64_t generation, const char *was,
               const char *is, bool *done)
{
    struct contract_request q;
    contract_init(&q, STORE_KINDS);
    q.r.u.kinds =
        (struct store_kinds){.name = name, .generation = generation, .was = was, .is = is};
    int rc = contract_do(s, &q);
    *done = q.r.u.kinds.done;
    contract_free(&q);
    return rc;
}

static void kinds_go_about(void **state)
{
    struct contract_store s;
    struct contract_request q;
    bed_open(&s, *state);
    contract_must_register(&s, "a", 7);
    contract_must_register(&s, "b", 8);
    assert_int_equal(renew(&s, &q, "a", "1;x:2"), 0);
    assert_int_equal(q.r.u.renew.others_n, 1);
    assert_string_equal(q.r.u.renew.others[0].kinds, "");
    assert_string_equal(q.r.u.renew.kinds_open, "");
    contract_free(&q);
    for (int i = 0; i < 2; i++) { /* it stays without being said again */
        assert_int_equal(renew(&s, &q, "b", NULL), 0);
        assert_string_equal(q.r.u.renew.others[0].kinds, "1;x:2");
        contract_free(&q);
        assert_int_equal(renew(&s, &q, "a", NULL), 0);
        contract_free(&q);
    }
    contract_close(&s);
}

static void kinds_are_compared_and_set(void **state)
{
    struct contract_store s, t;
    struct contract_request q;
    bool done;
    bed_open(&s, *state);
    bed_open(&t, *state);
    contract_must_register(&s, "a", 7);
    contract_must_register(&t, "b", 8);
    assert_int_equal(set(&s, "a", 1, "", "x:0", &done), 0);
    assert_true(done);
    assert_int_equal(set(&t, "b", 1, "", "y:0", &done), 0);
    assert_false(done);
    assert_int_equal(renew(&t, &q, "b", NULL), 0);
    assert_string_equal(q.r.u.renew.kinds_open, "x:0");
    contract_free(&q);
    assert_int_equal(set(&t, "b", 1, "x:0", "x:0,y:0", &done), 0);
    assert_true(done);
    assert_int_equal(set(&s, "a", 2, "x:0,y:0", "", &done), TROUPE_EFENCED);
    assert_int_equal(renew(&s, &q, "a", NULL), 0);
    assert_string_equal(q.r.u.renew.kinds_open, "x:0,y:0");
    contract_free(&q);
    assert_int_equal(set(&s, "a", 1, "x:0,y:0", "", &done), 0);
    assert_true(done);
    contract_close(&s);
    contract_close(&t);
}

static void a_later_server_refuses_the_kinds(void **state)
{
    struct contract_store s;
    struct contract_request q;
    bed_open(&s, *state);
    contract_must_register(&s, "a", 7);
    assert_int_equal(renew(&s, &q, "a", NULL), 0);
    uint64_t server = q.r.server; /* 0: the store only ever has one server */
    contract_free(&q);
    for (uint64_t limit = server == 0 ? 1 : server; limit <= server + 1; limit++) {
        contract_init(&q, STORE_KINDS);
        q.r.u.kinds = (struct store_kinds){
            .name = "a", .generation = 1, .was = "", .is = "x:0", .server_limit = limit};
        contract_submit(&s, &q);
        assert_int_equal(contract_wait(&s, &q), limit > server ? 0 : TROUPE_EUNAVAILABLE);
        assert_int_equal(q.r.u.kinds.done, limit > server);
        contract_free(&q);
    }
    contract_close(&s);
}

static void long_kinds_are_kept(void **state)
{
    enum { ENTRIES = 3000, ENTRY_BYTES = 80 };
    static char text[ENTRIES * ENTRY_BYTES];
    struct contract_store s;
    struct contract_request q;
    bool done;
    size_t len = 0;
    for (int i = ENTRIES; i > 0; i--)
        len += (size_t)snprintf(text + len, sizeof text - len, "%sk%062d:4294967295",
                                len == 0 ? "" : ",", i);
    bed_open(&s, *state);
    contract_must_register(&s, "a", 7);
    assert_int_equal(set(&s, "a", 1, "", text, &done), 0);
    assert_true(done);
    assert_int_equal(renew(&s, &q, "a", text), 0);
    assert_string_equal(q.r.u.renew.kinds_open, text);
    contract_free(&q);
    contract_close(&s);
}

static void add_layouts(struct contract_store *s, const struct store_layout *all, size_t n)
{
    struct contract_request q;
    contract_init(&q, STORE_LAYOUTS_ADD);
    q.r.u.layouts_add = (struct store_layouts_add){.all = all, .n = n};
    assert_int_equal(contract_do(s, &q), 0);
    contract_free(&q);
}

static void assert_record(struct contract_store *s, const char *expected)
{
    struct contract_request q;
    char text[256];
    contract_init(&q, STORE_LAYOUTS);
    assert_int_equal(contract_do(s, &q), 0);
    const struct store_layouts *record = &q.r.u.layouts;
    int len = snprintf(text, sizeof text, "%s", record->kinds_open);
    for (const struct store_layout *l = record->all; l < record->all + record->n; l++)
        len += snprintf(text + len, sizeof text - (size_t)len, "; %s %llx v%u %s %s", l->kind,
                        (unsigned long long)l->hash, l->version, l->saved ? "saved" : "accepted",
                        l->text);
    assert_string_equal(text, expected);
    contract_free(&q);
}

static void layouts_grow_until_their_kind_is_forgotten(void **state)
{
    const struct store_layout first[] = {
        {"b", 2, 0, true, "ä"}, {"a", INT64_MAX, UINT32_MAX, false, "x"}, {"c", 1, 0, false, ""}};
    const struct store_layout again[] = {{"b", 2, 0, false, "ä"},
                                         {"a", INT64_MAX, UINT32_MAX, true, "x"}};
    struct contract_store s;
    bool done;
    bed_open(&s, *state);
    assert_record(&s, ""); /* the cluster does not exist yet */
    contract_must_register(&s, "a", 7);
    assert_int_equal(set(&s, "a", 1, "", "b:0,a:1", &done), 0);
    add_layouts(&s, first, 3);
    assert_record(
        &s, "b:0,a:1; a 7fffffffffffffff v4294967295 accepted x; b 2 v0 saved ä; c 1 v0 accepted ");
    add_layouts(&s, again, 2);
    assert_record(
        &s, "b:0,a:1; a 7fffffffffffffff v4294967295 saved x; b 2 v0 saved ä; c 1 v0 accepted ");
    assert_int_equal(set(&s, "a", 1, "b:0,a:1", "b:1", &done), 0);
    assert_record(&s, "b:1; b 2 v0 saved ä; c 1 v0 accepted ");
    contract_close(&s);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(kinds_go_about),
    cmocka_unit_test(kinds_are_compared_and_set),
    cmocka_unit_test(long_kinds_are_kept),
    cmocka_unit_test(layouts_grow_until_their_kind_is_forgotten),
    cmocka_unit_test(a_later_server_refuses_the_kinds),
};

CONTRACT_PART(kinds, tests);
