/* A new watcher learns that an entity keeps failing to start, on the entity's node and on others.
 */
#include "node/runtime/runtime_impl.h"
#include "proto/pack.h"
#include "topic.pb-c.h"

static const struct troupe_kind lamp_kind;
#define STORIES_KINDS &lamp_kind
#include "tests/sim/fixtures/stories.h"

static uint64_t broken_until_ns;

static int lamp_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    return t.now.mono_ns < broken_until_ns ? TROUPE_EINVAL
                                           : troupe_view_set(ctx, troupe_bytes_of("on"));
}

static enum troupe_outcome lamp_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    return TROUPE_UNCHANGED;
}

static int lamp_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    return 0;
}

static void lamp_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
}

static const struct troupe_method methods[] = {{.name = "look"}};
static const struct troupe_kind lamp_kind = {.name = "lamp",
                                             .methods = methods,
                                             .methods_n = 1,
                                             .start = lamp_start,
                                             .call = lamp_call,
                                             .save = lamp_save,
                                             .stop = lamp_stop};

/* Begins a watch, and returns "view", the name of the fault, or "nothing" within 4 s. */
static const char *first_news(uint32_t node, bool faults)
{
    Troupe__Rpc__Watch watch = TROUPE__RPC__WATCH__INIT, *watches = &watch;
    Troupe__Rpc__PollRequest request = TROUPE__RPC__POLL_REQUEST__INIT;
    uint8_t packed[64];
    watch.topic = pack_text("lamp:a");
    watch.faults = faults;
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
    troupe__rpc__poll_reply__free_unpacked(reply, NULL);
    return news;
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
        STORY(a_lasting_fault_is_reported_on_request_until_it_ends),
        STORY(a_short_fault_only_delays_the_view),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
