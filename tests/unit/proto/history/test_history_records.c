/* Comparing, redacting, filtering and undoing. JSON has single quotes here. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <jansson.h>

#include "proto/history/diff.h"
#include "proto/history/undo.h"

static struct arena arena;
static const struct redaction none,
    secrets = {.names = (const char *[]){"card_number", "pin"}, .n = 2};

static struct troupe_bytes json(const char *text)
{
    char *copy = arena_printf(&arena, "%s", text);
    for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    return troupe_bytes_of(copy);
}

#define assert_json(found, expected)                                                               \
    assert_string_equal(arena_copy(&arena, found).data, json(expected).data)

static void changes_are_small_and_redacted(void **state)
{
    static const char *const cases[][3] = {
        {"{'a':1,'b':[2]}", "{ 'b': [ 2 ], '\\u0061': 1 }", ""},
        {"{'a':9007199254740993}", "{'a':1.10}",
         "[{'path':'/a','before':9007199254740993,'after':1.10}]"},
        {"{'a/~':null}", "{'':1}", "[{'path':'/','after':1},{'path':'/a~1~0','before':null}]"},
        {"{'a':[1,2,3]}", "{'a':[1,7,8,3]}",
         "[{'path':'/a/1','splice':true,'before':[2],'after':[7,8]}]"},
        {"[{'n':1},5,2]", "[{'n':2},5,3]",
         "[{'path':'/0/n','before':1,'after':2},{'path':'/2','before':2,'after':3}]"},
        {"{'cardNumber':{'x':1}}", "{'cardNumber':{'y':1}}",
         "[{'path':'/cardNumber','before':'[redacted]','after':'[redacted]'}]"},
        {"{'a':[{'P\\u0049N':1}]}", "{}", "[{'path':'/a','before':[{'PIN':'[redacted]'}]}]"},
        {"{'$map':[['pin',1]]}", "{'$map':[['x',{'pin':2}]]}",
         "[{'path':'/$map/0','before':['pin','[redacted]'],'after':['x',{'pin':'[redacted]'}]}]"},
        {"{'$map':[]}", "{'$map':[['pin',1]]}",
         "[{'path':'/$map/0','splice':true,'before':[],'after':[['pin','[redacted]']]}]"},
        {"{}", "{'Card-Number':1}", "[{'path':'/Card-Number','after':'[redacted]'}]"},
        {"{}", "{'pins':['pin',1]}", "[{'path':'/pins','after':['pin',1]}]"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct history_diff diff =
            history_diff(json(cases[i][0]), json(cases[i][1]), &secrets, &arena);
        assert_json(diff.changes, cases[i][2]);
        assert_false(diff.is_gap);
    }
}

static void expect_gap(const char *after, const char *changes)
{
    struct history_diff diff = history_diff(json("{'a':{}}"), json(after), &none, &arena);
    assert_true(diff.is_gap);
    assert_json(diff.changes, changes);
}

static void large_changes_keep_only_their_paths(void **state)
{
    enum { LONG = HISTORY_CHANGES_BYTES_MAX, DEEP = JSON_SCAN_DEPTH_MAX - 2 };
    char deep[2 * DEEP + 1] = "";
    memset(deep, '[', DEEP);
    memset(deep + DEEP, ']', DEEP);
    expect_gap(arena_printf(&arena, "{'a':{'b':'%*s'}}", LONG, ""), "[{'path':'/a/b'}]");
    expect_gap(arena_printf(&arena, "{'a':{'%*s':1}}", LONG, ""), "[{'path':'/a'}]");
    expect_gap(arena_printf(&arena, "{'%*s':1}", LONG, ""), "[{'path':''}]");
    expect_gap(arena_printf(&arena, "{'a':%s}", deep), "[{'path':'/a'}]");
}

static void filters_match_what_people_type(void **state)
{
    static const struct {
        const char *field, *method, *trace;
        bool matches;
    } cases[] = {
        {"/paid_cents", "setPrice", "4BF9", true},
        {"/paid", "", "", false},
        {"/by", "", "", true},
        {"/by/Ann/x", "", "", true},
        {"/by/ann", "", "", false},
        {"/list/7", "", "", true},
        {"/seats", "", "", true},
        {"", "set", "", false},
        {"", "", "bf9", false},
        {"", "", "4bf92f0", false},
    };
    struct history_record r;
    assert_true(history_read_record(
        json(
            "{'change':1,'method':'set_price','trace_id':'4bf92f','changes':[{'path':'/paidCents'},"
            "{'path':'/by/Ann'},{'path':'/list/"
            "0','splice':true}],'entries':[{'collection':'seats'}]}"),
        &arena, &r));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct history_filter f = {json(cases[i].field), json(cases[i].method),
                                   json(cases[i].trace)};
        if (history_matches(&r, &f, &arena) != cases[i].matches)
            fail_msg("case %zu", i);
    }
}

static void going_back_does_not_guess(void **state)
{
    char hash[HISTORY_HASH_BYTES];
    struct history_undo u;
    struct history_record r = {.change = 4, .is_gap = true, .hash = json("0")};
    history_undo_init(&u, json("{'a':[1,'x'],'b':2}"), 5, 4);
    assert_int_equal(history_undo_step(&u, &r), HISTORY_MISSING);
    r.change = 5;
    assert_int_equal(history_undo_step(&u, &r), HISTORY_MISMATCH);
    r.hash = json(history_hash(json("{'b':2, 'a':[1,'\\u0078']}"), hash));
    assert_string_equal(hash, "102cfeac208692f7"); /* stored records depend on this value */
    assert_int_equal(history_undo_step(&u, &r), HISTORY_GAP);
    u.wanted = 5;
    assert_int_equal(history_undo_step(&u, &r), HISTORY_FOUND);
    history_undo_close(&u);
}

/* ---- random states, with Jansson as the oracle ---- */

static unsigned draw(unsigned n)
{
    static uint64_t seed = 1;
    seed = seed * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)(seed >> 33) % n;
}

static void edit(json_t *value, unsigned depth)
{
    static const char *const names[] = {"a", "", "~1/", "0", "\"\n", "pin", "$map"};
    const char *name = names[draw(7)];
    size_t index = draw((unsigned)json_array_size(value) + 1);
    json_t *inner =
        json_is_array(value) ? json_array_get(value, index) : json_object_get(value, name);
    if ((json_is_array(inner) || json_is_object(inner)) && draw(12) > 0) {
        edit(inner, depth + 1);
    } else if (draw(4) == 0) {
        json_array_remove(value, index);
        json_object_del(value, name);
    } else {
        unsigned type = draw(2 + 2 * depth);
        json_t *added = type == 0   ? json_object()
                        : type == 1 ? json_array()
                        : type == 2 ? json_string("pin")
                                    : json_integer(draw(3));
        if (json_is_array(value))
            json_array_insert_new(value, index, added);
        else
            json_object_set_new(value, name, added);
    }
}

static struct troupe_bytes dump(const json_t *value)
{
    char *text = json_dumps(value, draw(4) == 0 ? JSON_SORT_KEYS | JSON_INDENT(1) : JSON_COMPACT);
    struct troupe_bytes copy = arena_copy(&arena, troupe_bytes_of(text));
    free(text);
    return copy;
}

static struct troupe_bytes redacted(struct troupe_bytes text)
{
    struct json_text t = {.arena = &arena};
    redact_put(&t, &secrets, REDACT_PLAIN, text);
    return troupe_bytes(t.data, t.len);
}

static void expect_equal(struct troupe_bytes a, struct troupe_bytes b)
{
    json_t *x = json_loadb((const char *)a.data, a.len, JSON_REJECT_DUPLICATES, NULL);
    json_t *y = json_loadb((const char *)b.data, b.len, 0, NULL);
    assert_true(json_equal(x, y));
    json_decref(x);
    json_decref(y);
}

static void undoing_any_change_gives_the_earlier_state(void **state)
{
    json_t *value = json_object();
    for (int i = 0; i < 10000; i++) {
        char hash[HISTORY_HASH_BYTES];
        struct history_undo u;
        struct troupe_bytes before = dump(value);
        for (unsigned n = draw(30); n > 0; n--)
            edit(value, 0);
        struct troupe_bytes after = dump(value);
        const struct history_record r = {.change = 2,
                                         .changes =
                                             history_diff(before, after, &secrets, &arena).changes,
                                         .hash = json(history_hash(redacted(after), hash))};
        history_undo_init(&u, redacted(after), 2, 1);
        assert_int_equal(history_undo_step(&u, &r), HISTORY_GO_ON);
        expect_equal(u.state, redacted(before));
        history_undo_close(&u);
        arena_rewind(&arena);
    }
    json_decref(value);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(changes_are_small_and_redacted),
        cmocka_unit_test(large_changes_keep_only_their_paths),
        cmocka_unit_test(filters_match_what_people_type),
        cmocka_unit_test(going_back_does_not_guess),
        cmocka_unit_test(undoing_any_change_gives_the_earlier_state),
    };
    arena_init(&arena, 0, 0);
    int failed_n = cmocka_run_group_tests(tests, NULL, NULL);
    arena_close(&arena);
    return failed_n;
}
