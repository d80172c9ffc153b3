/* Writes and reads of a kind in C: outcomes, limits and outages. */
#include "node/runtime/runtime_impl.h"
#include "tests/sim/collections/journal.h"

static uint8_t large[ENTRY_VALUE_BYTES_MAX + 1];

static enum troupe_outcome tags(struct troupe_ctx *ctx)
{
    assert_int_equal(troupe_entry_put(ctx, "tags", troupe_bytes_of("b"), troupe_bytes_of("y")), 0);
    assert_int_equal(troupe_entry_put(ctx, "tags", troupe_bytes_of(""), troupe_bytes_of("x")), 0);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome clears(struct troupe_ctx *ctx)
{
    assert_int_equal(troupe_entries_clear(ctx, "tags"), 0);
    assert_int_equal(troupe_entries_clear(ctx, "lines"), 0);
    assert_int_equal(troupe_entries_next(ctx, "lines"), 2);
    assert_int_equal(troupe_entry_put(ctx, "lines", troupe_seq_key(ctx, 1), troupe_bytes_of("z")),
                     TROUPE_EINVAL);
    assert_int_equal(troupe_entry_put(ctx, "tags", troupe_bytes_of("c"), troupe_bytes_of("z")), 0);
    return TROUPE_TRANSIENT;
}

static enum troupe_outcome clears_and_refuses(struct troupe_ctx *ctx)
{
    clears(ctx);
    return troupe_fail(ctx, TROUPE_FAILED_PRECONDITION, "no");
}

static enum troupe_outcome clears_and_crashes(struct troupe_ctx *ctx)
{
    clears(ctx);
    return TROUPE_CRASH;
}

static enum troupe_outcome deletes(struct troupe_ctx *ctx)
{
    tags(ctx);
    return TROUPE_DELETE;
}

static void writes_count_unless_the_call_fails(void **state)
{
    (void)state;
    say("a");
    assert_int_equal(run(tags), TROUPE_OK);
    assert_int_equal(run(clears_and_refuses), TROUPE_FAILED_PRECONDITION);
    unload();
    assert_int_equal(run(clears_and_crashes), TROUPE_INTERNAL);
    assert_string_equal(list("tags"), "1:xy");
    assert_string_equal(list("lines"), "1:a");
    assert_int_equal(run(clears), TROUPE_OK);
    unload();
    assert_string_equal(list("tags"), "1:z");
    assert_string_equal(list("lines"), "1:");
}

static void a_deleted_entity_has_no_entries(void **state)
{
    (void)state;
    say("a");
    assert_int_equal(run(deletes), TROUPE_OK);
    say("b");
    unload();
    assert_string_equal(list("lines"), "1:b");
    assert_string_equal(list("tags"), "1:");
}

static enum troupe_outcome errs(struct troupe_ctx *ctx)
{
    struct troupe_bytes x = troupe_bytes_of("x");
    assert_int_equal(troupe_entry_put(ctx, "other", x, x), TROUPE_EINVAL);
    assert_int_equal(troupe_entry_put(ctx, "tags", troupe_bytes_of("\xff"), x), TROUPE_EINVAL);
    assert_int_equal(troupe_entry_put(ctx, "tags", troupe_bytes(large, 513), x), TROUPE_ELIMIT);
    assert_int_equal(troupe_entry_put(ctx, "tags", x, troupe_bytes(large, sizeof large)),
                     TROUPE_ELIMIT);
    assert_int_equal(troupe_entry_put(ctx, "lines", x, x), TROUPE_EINVAL);
    assert_int_equal(troupe_entry_put(ctx, "lines", troupe_seq_key(ctx, 2), x), TROUPE_EINVAL);
    assert_int_equal(troupe_entry_append(ctx, "tags", x, NULL), TROUPE_EINVAL);
    assert_int_equal(troupe_entries_trim(ctx, "tags", 1), TROUPE_EINVAL);
    assert_int_equal(troupe_entries_read(ctx, "tags", &(struct troupe_range){.limit = 1001}, 0),
                     TROUPE_ELIMIT);
    assert_int_equal(troupe_entry_delete(ctx, "tags", x), 0);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome may_not_write(struct troupe_ctx *ctx)
{
    assert_int_equal(troupe_entry_append(ctx, "lines", troupe_bytes_of("x"), NULL), TROUPE_EINVAL);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome tags_and_refuses(struct troupe_ctx *ctx)
{
    tags(ctx);
    return troupe_fail(ctx, TROUPE_FAILED_PRECONDITION, "no");
}

static void only_a_kept_write_sets_the_mark_for_good(void **state)
{
    (void)state;
    assert_int_equal(run(tags_and_refuses), TROUPE_FAILED_PRECONDITION);
    assert_false(kinds_has_mark(t.nodes[0].rt->entities.kinds, MARK_ENTRIES));
    assert_int_equal(run(tags), TROUPE_OK);
    assert_true(kinds_has_mark(t.nodes[0].rt->entities.kinds, MARK_ENTRIES));
    testcluster_run(&t, 100);
    static const char *const requests[] = {"\n\x08$entries", "\n\x0b$bound_keys"}; /* ForgetKind */
    for (size_t i = 0; i < 2; i++) {
        struct testcluster_answer a = testcluster_call(&t, 0, "$node", "self", "forget_kind",
                                                       troupe_bytes_of(requests[i]), 0, 5000);
        assert_int_equal(a.status, TROUPE_FAILED_PRECONDITION);
        assert_non_null(strstr(a.message, "cannot be forgotten"));
    }
}

static void invalid_writes_do_not_create_the_entity(void **state)
{
    (void)state;
    assert_int_equal(run(errs), TROUPE_OK);
    journal_body = may_not_write;
    assert_int_equal(call("peek", "").status, TROUPE_OK);
    assert_int_equal(call("$get", "").status, TROUPE_NOT_FOUND);
}

static enum troupe_outcome appends_a_megabyte(struct troupe_ctx *ctx)
{
    memset(large, 'm', sizeof large);
    if (troupe_entry_append(ctx, "lines", troupe_bytes(large, ENTRY_VALUE_BYTES_MAX), NULL) != 0)
        return troupe_fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "full");
    return TROUPE_DIRTY;
}

static void unsaved_entries_and_reads_are_bounded(void **state)
{
    (void)state;
    t.nodes[0].saves_cut = true;
    for (int i = 0; i < 5; i++) /* from 4 MiB, calls wait for the commit */
        assert_int_equal(run(appends_a_megabyte), i < 4 ? TROUPE_OK : TROUPE_UNAVAILABLE);
    t.nodes[0].saves_cut = false;
    testcluster_run(&t, 3000);
    for (int i = 0; i < 10; i++) { /* each is saved long before the persist interval ends */
        assert_int_equal(run(appends_a_megabyte), TROUPE_OK);
        testcluster_run(&t, 10);
    }
    assert_in_range(figures().bytes, 7 << 20, OVERLAY_BYTES_MAX);
    assert_string_equal(list("lines"), "0+mmmm");
    testcluster_run(&t, 70000);
    assert_in_range(figures().bytes, 1, 1000);
    unload();
    assert_int_equal(figures().bytes, 0);
}

static void an_outage_fails_only_reads_that_need_the_store(void **state)
{
    (void)state;
    say("a");
    unload();
    assert_int_equal(run(tags), TROUPE_OK);
    t.store_down = true;
    assert_string_equal(list("tags"), "1:xy");
    struct testcluster_answer failed = call("lines", "");
    assert_int_equal(failed.status, TROUPE_UNAVAILABLE);
    assert_in_range(failed.took_ns / TESTCLUSTER_MS, 2000, 3000);
    t.store_down = false;
    assert_string_equal(list("lines"), "1:a");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(writes_count_unless_the_call_fails),
        TEST(a_deleted_entity_has_no_entries),
        TEST(only_a_kept_write_sets_the_mark_for_good),
        TEST(invalid_writes_do_not_create_the_entity),
        TEST(unsaved_entries_and_reads_are_bounded),
        TEST(an_outage_fails_only_reads_that_need_the_store),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
