/* Keys of new list entries reach the states of C and worker kinds. The tests play the map: they add
 * the keys to the store's answer. */
#include "node/maps/entry_keys.h"
#include "sample.pb-c.h"
#include "tests/sim/workers/test_workers.h"

static const char *next_keys;

static void assign_keys(struct testcluster *tc, uint32_t n, const struct store_request *request,
                        struct testcluster_fate *fate)
{
    (void)tc, (void)n;
    if (request->op != STORE_SAVE || request->u.save.rows_n == 0 || next_keys == NULL)
        return;
    request->u.save.rows[0].entry_keys = next_keys;
    fate->back_ns = 20 * TESTCLUSTER_MS;
    next_keys = NULL;
}

static void expect_rows(const char *kind, const char *part)
{
    char rows[2048];
    testcluster_run(&t, 300);
    assert_true(store_memory_get_rows(t.store, kind, "a", rows, sizeof rows));
    if (strstr(rows, part) == NULL)
        fail_msg("%s lacks %s", rows, part);
}

static void keys_wait_for_a_running_invocation(void **state)
{
    (void)state;
    store_memory_map_taking(t.store, "jar", true);
    assert_true(store_memory_set_rows(t.store, "jar", "a", "{\"n\":[{}]}", 0));
    testcluster_run(&t, 1100);
    expect(call("a", "put", "{\"n\":0}"), TROUPE_OK, NULL);
    store_memory_map(t.store, "jar", false, true); /* without `in`, calls run during a save */
    testcluster_run(&t, 2100);
    t.on_store = assign_keys;
    next_keys = "[[[\"n\"], [\"id\"], {\"0\": 17}]]";
    fakes.answer_ns = 50 * TESTCLUSTER_MS;
    struct testcluster_peer *first = begin((told[]){{"a", "put", "{\"n\":1}"}, {0}}, 5000);
    testcluster_run(&t, 10);
    expect(call("a", "put", "{\"n\":2}"), TROUPE_OK, NULL);
    end(first, (enum troupe_status[]){TROUPE_OK});
    expect_in("a", "[{\"id\":17},0,1,2]");
    expect_rows("jar", "[{\"id\":17},0,1,2]");
}

static enum troupe_outcome add_leaf(struct troupe_ctx *ctx, void *state, size_t method,
                                    struct troupe_bytes payload)
{
    (void)ctx, (void)method, (void)payload;
    Sample__Every *tree = state;
    tree->leaves = realloc(tree->leaves, (tree->n_leaves + 1) * sizeof(Sample__Leaf *));
    tree->leaves[tree->n_leaves++] = sample__leaf__unpack(NULL, 0, NULL);
    return TROUPE_DURABLE;
}

static void a_c_entity_gets_its_keys(void **state)
{
    static const struct troupe_method methods[] = {{.name = "add"}};
    static const struct troupe_kind tree = {.name = "tree",
                                            .methods = methods,
                                            .methods_n = 1,
                                            .state = &sample__every__descriptor,
                                            .state_is_message = true,
                                            .call = add_leaf};
    static const struct troupe_kind *const kinds[] = {&tree};
    static const char *const keys[] = {NULL, "[[[\"leaves\"], [\"price\"], {\"0\": 5, \"1\": 6}]]"};
    (void)state;
    testcluster_open(&t, kinds, 1);
    store_memory_map(t.store, "tree", false, true);
    t.on_store = assign_keys;
    testcluster_start(&t, N1);
    assert_true(testcluster_until(&t, serves, N1, 20000));
    for (size_t i = 0; i < 2; i++) {
        next_keys = keys[i];
        expect(testcluster_call(&t, N1, "tree", "a", "add", troupe_bytes_of(""), 0, 20000),
               TROUPE_OK, NULL);
    }
    expect_rows("tree", "\"price\":\"5\"},{\"name\":\"\",\"price\":\"6\"}");
    testcluster_close(&t);
}

/* Returns the text with double quotes in place of single quotes. */
static char *quoted(struct arena *arena, const char *text)
{
    char *copy = arena_printf(arena, "%s", text);
    for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    return copy;
}

static void only_unchanged_entries_get_keys(void **state)
{
    static const char two[] = "[[['l'], ['id'], {'0': 7, '1': 8}]]";
    static const struct {
        const char *keys, *saved, *current, *wanted; /* current NULL: as saved */
    } cases[] = {
        {two, "{'l':[{'id':null},{'x':1.10}],'n':123456789012345678901}", NULL,
         "{'l':[{'id':7},{'x':1.10,'id':8}],'n':123456789012345678901}"},
        {two, "{'l':[{'x':1},{}]}", "{'l':[{'x':2},{},{}]}", "{'l':[{'x':2},{'id':8},{}]}"},
        {two, "{'l':[{'x':1},{'x':2}]}", "{'l':[{'x':2}]}", ""},
        {two, "{'l':[{'x':1},{}]}", "{'l':[{'id':8},{}]}", ""},
        {two, "{'l':[{}]}", "{'l':null}", ""},
        {two, "{'l':[null,3]}", NULL, ""},
        {"[[['a','d'], ['r','id'], {'A': '7'}], [['l'], ['id'], {'0': 7}]]",
         "{'l':[{'id':0}],'a':{'d':{'\\u0041':{'r':{'id':''}}}}}", NULL,
         "{'l':[{'id':7}],'a':{'d':{'\\u0041':{'r':{'id':'7'}}}}}"},
        {"[[['l'], [], {'0': 7}], 3]", "{'l':[{}]}", NULL, ""},
    };
    struct arena arena;
    (void)state;
    arena_init(&arena, 0, 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *current = cases[i].current != NULL ? cases[i].current : cases[i].saved;
        struct troupe_bytes json = entry_keys__insert(
            &arena, quoted(&arena, cases[i].keys), troupe_bytes_of(quoted(&arena, cases[i].saved)),
            troupe_bytes_of(quoted(&arena, current)));
        assert_string_equal(json.len == 0 ? "" : (const char *)arena_copy(&arena, json).data,
                            quoted(&arena, cases[i].wanted));
    }
    arena_close(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(keys_wait_for_a_running_invocation),
        cmocka_unit_test(a_c_entity_gets_its_keys),
        cmocka_unit_test(only_unchanged_entries_get_keys),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
