/* Until its first change, a purged entity has the version of the purge's mark, and no row. */
#include "troupe/entity.h"

static const struct troupe_kind blob_kind;
#define SCENARIOS_KINDS &bag_kind, &blob_kind
#include "tests/sim/fixtures/scenarios.h"

/* ---- a kind whose state is as long as its last payload ---- */

static bool was_new; /* at the last start of a blob */

static int blob_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    was_new = is_new;
    size_t *len = *state = malloc(sizeof *len);
    *len = saved.len;
    return 0;
}

static enum troupe_outcome blob_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    *(size_t *)state = payload.len;
    return TROUPE_DURABLE;
}

static int blob_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    const size_t *len = state;
    uint8_t *room = troupe_buffer_add(out, *len);
    if (room != NULL)
        memset(room, 'x', *len);
    return room == NULL ? -1 : 0;
}

static void blob_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    free(state);
}

static const struct troupe_method blob_methods[] = {{.name = "set"}};

static const struct troupe_kind blob_kind = {.name = "blob",
                                             .methods = blob_methods,
                                             .methods_n = 1,
                                             .start = blob_start,
                                             .call = blob_call,
                                             .save = blob_save,
                                             .stop = blob_stop};

static enum troupe_status call_blob(const char *method, size_t len)
{
    static const uint8_t bytes[2000];
    return testcluster_call(&t, 0, "blob", "0", method, troupe_bytes(bytes, len), 0, 5000).status;
}

/* ---- scenarios ---- */

static void with_small_states(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->state_bytes_max = 1000;
}

static void a_purged_entity_is_as_one_that_never_was(void **state)
{
    t.tune = with_small_states;
    start_calm(1);
    assert_int_equal(call_blob("set", 1), TROUPE_OK);
    assert_int_equal(call_blob("$purge", 0), TROUPE_OK);
    assert_int_equal(call_blob("set", 2000), TROUPE_RESOURCE_EXHAUSTED);
    assert_true(was_new); /* started again, to undo the call */
}

static void a_purged_entity_moves_without_a_row(void **state)
{
    char id[16];
    start_calm(2);
    uint32_t bag = bag_of(1, "n0");
    snprintf(id, sizeof id, "%u", bag);
    assert_int_equal(give(0, bag, "put", 1).status, TROUPE_OK);
    assert_int_equal(call_bag(0, bag, "$purge", 0, 5000).status, TROUPE_OK);
    assert_int_equal(call_bag(0, bag, "tick", 2, 5000).status, TROUPE_OK);
    uint64_t resident = stats_of(1).entities_resident;
    ask_node(0, "drain");
    assert_true(testcluster_until(&t, has_none, 0, 900));
    assert_true(testcluster_until(&t, has_all, 1, 100));
    assert_int_equal(stats_of(1).entities_resident, resident + 1);
    struct testcluster_answer a =
        testcluster_call(&t, 1, "bag", id, "$get", troupe_bytes(NULL, 0), 0, 100);
    assert_non_null(strstr(a.message, "nothing was ever written"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_purged_entity_is_as_one_that_never_was),
        SCENARIO(a_purged_entity_moves_without_a_row),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
