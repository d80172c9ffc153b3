/* Watchers learn that an entity keeps failing to start, or that its view has failed, on the
 * entity's node and on others. */
#include "node/runtime/runtime_impl.h"
#include "proto/pack.h"
#include "topic.pb-c.h"

static const struct troupe_kind lamp_kind;
#define SCENARIOS_KINDS &lamp_kind
#include "tests/sim/fixtures/scenarios.h"

static uint64_t broken_until_ns;

static int lamp_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    return t.now.mono_ns < broken_until_ns ? TROUPE_EINVAL
                                           : troupe_view_set(ctx, troupe_bytes_of("on"));
}

static enum troupe_outcome lamp_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    static const uint8_t large[TROUPE_VIEW_BYTES_MAX + 1];
    struct troupe_bytes view = payload.len > 0 ? payload : troupe_bytes(large, sizeof large);
    TROUPE_ENSURE(ctx, troupe_view_set(ctx, view) == 0);
    return TROUPE_DURABLE;
}

static int lamp_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    return 0;
}

static void lamp_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
}

static const struct troupe_method methods[] = {{.name = "show"}};
static const struct troupe_kind lamp_kind = {.name = "lamp",
                                             .methods = methods,
                                             .methods_n = 1,
                                             .start = lamp_start,
                                             .call = lamp_call,
                                             .save = lamp_save,
                                             .stop = lamp_stop};

/* The position of a watcher of changed views. */
struct place {
    char token[64], view_token[64];
};

/* Polls, and returns "view", the name of the fault, or "nothing" within 4 s. */
static const char *next_news(uint32_t node, bool faults, struct place *at)
{
    Troupe__Rpc__Watch watch = TROUPE__RPC__WATCH__INIT, *watches = &watch;
    Troupe__Rpc__PollRequest request = TROUPE__RPC__POLL_REQUEST__INIT;
    uint8_t packed[192];
    watch.topic = pack_text("lamp:a");
    watch.faults = faults;
    watch.views = true;
    watch.token = at->token;
    watch.view_token = at->view_token;
    request.watches = &watches;
    request.n_watches = 1;
    struct troupe_bytes payload = {packed, troupe__rpc__poll_request__pack(&request, packed)};
    struct testcluster_answer a =
        testcluster_call(&t, node, "$topic", "self", "poll", payload, 0, 4000);
    assert_int_equal(a.status, TROUPE_OK);
    Troupe__Rpc__PollReply *reply =
        troupe__rpc__poll_reply__unpack(NULL, a.payload.len, a.payload.data);
    const char *news = reply->n_news == 0         ? "nothing"
                       : reply->news[0]->has_view ? "view"
                                                  : troupe_status_name((int)reply->news[0]->fault);
    if (reply->n_news > 0 && reply->news[0]->has_view) {
        snprintf(at->token, sizeof at->token, "%s", reply->news[0]->token);
        snprintf(at->view_token, sizeof at->view_token, "%s", reply->news[0]->view_token);
    }
    troupe__rpc__poll_reply__free_unpacked(reply, NULL);
    return news;
}

static const char *first_news(uint32_t node, bool faults)
{
    return next_news(node, faults, &(struct place){0});
}

static struct testcluster_answer call_lamp(uint32_t node, const char *method, const char *payload)
{
    return testcluster_call(&t, node, "lamp", "a", method, troupe_bytes_of(payload), 0, 4000);
}

static void a_view_that_is_too_large_fails_for_its_readers_only(void **state)
{
    struct place at[2] = {0};
    start_calm(2);
    broken_until_ns = 0;
    for (uint32_t node = 0; node < 2; node++)
        assert_string_equal(next_news(node, true, &at[node]), "view");
    assert_int_equal(call_lamp(0, "show", "").status, TROUPE_OK);
    for (uint32_t node = 0; node < 2; node++) {
        struct testcluster_answer read = call_lamp(node, "$view", "");
        assert_int_equal(read.status, TROUPE_INTERNAL);
        assert_non_null(strstr(read.message, "the view has 65537 bytes"));
        assert_string_equal(next_news(node, true, &at[node]), "INTERNAL");
        assert_string_equal(first_news(node, true), "INTERNAL");
        assert_string_equal(first_news(node, false), "nothing");
    }
    assert_int_equal(call_lamp(0, "show", "off").status, TROUPE_OK);
    testcluster_run(&t, 100);
    for (uint32_t node = 0; node < 2; node++) {
        assert_int_equal(call_lamp(node, "$view", "").status, TROUPE_OK);
        assert_string_equal(first_news(node, true), "view");
    }
}

static void a_lasting_fault_is_reported_on_request_until_it_ends(void **state)
{
    start_calm(2);
    broken_until_ns = UINT64_MAX;
    for (uint32_t node = 0; node < 2; node++) {
        assert_string_equal(first_news(node, true), "UNAVAILABLE");
        assert_string_equal(first_news(node, false), "nothing");
    }
    broken_until_ns = 0;
    testcluster_run(&t, 20000);
    for (uint32_t node = 0; node < 2; node++)
        assert_string_equal(first_news(node, true), "view");
}

static void a_short_fault_only_delays_the_view(void **state)
{
    start_calm(1);
    broken_until_ns = t.now.mono_ns + 500 * TESTCLUSTER_MS;
    assert_string_equal(first_news(0, true), "view");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_lasting_fault_is_reported_on_request_until_it_ends),
        SCENARIO(a_short_fault_only_delays_the_view),
        SCENARIO(a_view_that_is_too_large_fails_for_its_readers_only),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
