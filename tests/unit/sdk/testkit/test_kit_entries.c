/* The kit shows entries, and its checks take them into account. */
#include "probe.h"
#include "troupe/error.h"

/* Appends `value` entries and counts them. Relies on the writes to make the state dirty. */
static enum troupe_outcome append(struct troupe_ctx *ctx, void *state, const void *request)
{
    for (uint64_t i = 0; i < ((const Counter__State *)request)->value; i++) {
        TROUPE_ENSURE(ctx, troupe_entry_append(ctx, "log", troupe_bytes_of("abc"), NULL) == 0);
        ((Counter__State *)state)->value++;
    }
    return TROUPE_UNCHANGED;
}

/* Handles a failed write only by another write, and only if `value` is not 0. */
static enum troupe_outcome fall_back(struct troupe_ctx *ctx, void *state, const void *request)
{
    const Counter__State *r = request;
    struct troupe_bytes key = troupe_bytes_of("key");
    if (troupe_entry_put_message(ctx, "undeclared", key, &r->base) != 0 && r->value != 0)
        TROUPE_ENSURE(ctx, troupe_entry_put_message(ctx, "table", key, &r->base) == 0);
    return TROUPE_DIRTY;
}

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    const Counter__State *s = *state;
    return s->value + 1 == troupe_entries_next(ctx, "log") ? 0 : TROUPE_EMALFORMED;
}

static const struct troupe_method methods[] = {
    {.name = "append", .request = &counter__state__descriptor, .handle = append},
    {.name = "fall_back", .request = &counter__state__descriptor, .handle = fall_back},
};
static const struct troupe_collection collections[] = {
    {.name = "log", .is_log = true},
    {.name = "table", .value = &counter__state__descriptor},
};
static const struct troupe_kind book = {.name = "book",
                                        .methods = methods,
                                        .methods_n = 2,
                                        .state = &counter__state__descriptor,
                                        .state_is_message = true,
                                        .start = start,
                                        .collections = collections,
                                        .collections_n = 2};

static void entries_are_shown_and_outlive_a_replaced_state(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&book));
    assert_string_equal(world_entries_json(w, "book/1", "log"), "{}");
    assert_int_equal(tell(w, "book/1", "append", 2, ""), TROUPE_OK);
    world_put_state(w, "book/1", 0, troupe_bytes_of("\x08\x02"));
    assert_string_equal(world_entries_json(w, "book/1", "log"), "{\"1\":\"YWJj\",\"2\":\"YWJj\"}");
    assert_int_equal(tell(w, "book/1", "append", 1000, ""), TROUPE_OK);
    world_handoff(w);
    assert_says(world_entries_json(w, "book/1", "log"), "\"1002\":\"YWJj\"}");
    world_close(w);
}

static char mistake[1024];

static void keep_mistake(struct world *w, const char *text)
{
    snprintf(mistake, sizeof mistake, "%s", text);
}

static void a_write_counts_as_handling_an_error(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&book));
    w->on_mistake = keep_mistake;
    assert_int_equal(tell(w, "book/1", "fall_back", 7, ""), TROUPE_OK);
    assert_string_equal(mistake, "");
    assert_says(world_entries_json(w, "book/1", "table"), "{\"key\":{\"value\":\"7\"");
    assert_int_equal(tell(w, "book/1", "fall_back", 0, ""), TROUPE_OK);
    assert_says(mistake, "ignores the failure of troupe_entry_put_message");
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(entries_are_shown_and_outlive_a_replaced_state),
        cmocka_unit_test(a_write_counts_as_handling_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
