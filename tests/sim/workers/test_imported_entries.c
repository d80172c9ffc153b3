/* A worker checks the entries of each import, also when imports of one state wait together. */
#include "inventory.pb-c.h"
#include "proto/pack.h"
#include "tests/sim/workers/manual_worker.h"

#define JUDGING_HELLO                                                                              \
    "{'protocol':1,'code':'b','kinds':[{'name':'till','handles':['judge'],"                        \
    "'collections':[{'name':'prices','type':'table'}],'methods':[{'name':'pay'}]}]}"

static int set_up(void **state)
{
    open_cluster(NULL);
    testcluster_hear_worker(&t, 0, worker_frame_new(1, WORKER_GONE, troupe_bytes(NULL, 0)),
                            t.now.mono_ns);
    start_worker(0, JUDGING_HELLO);
    testcluster_run(&t, 3000);
    return 0;
}

static struct testcluster_peer *begin_import(const char *value)
{
    Troupe__Rpc__ImportEntry entry = TROUPE__RPC__IMPORT_ENTRY__INIT, *entries[] = {&entry};
    Troupe__Rpc__ImportCollection prices = TROUPE__RPC__IMPORT_COLLECTION__INIT, *all[] = {&prices};
    Troupe__Rpc__ImportEntries part = TROUPE__RPC__IMPORT_ENTRIES__INIT;
    Troupe__Rpc__ImportRequest request = TROUPE__RPC__IMPORT_REQUEST__INIT;
    entry.key = pack_binary(troupe_bytes_of("tea"));
    entry.value = pack_binary(troupe_bytes_of(value));
    prices.name = pack_text("prices");
    prices.entries = entries;
    prices.n_entries = 1;
    part.collections = all;
    part.n_collections = 1;
    request.state_json = pack_text("{}");
    request.entries = &part;
    request.dry_run = true;
    struct rpc_call call = till_call("a", "$import", 0);
    call.payload = pack_message(&manual.arena, &request.base);
    return testcluster_begin(&t, 0, &call, 1, LONG_MS);
}

static void an_import_does_not_get_the_verdict_on_other_entries(void **state)
{
    struct testcluster_peer *good = begin_import("12");
    struct seen_invocation first = next_invocation();
    struct testcluster_peer *bad = begin_import("\"free\"");
    expect_no_invocation();
    finish(first, "['volatile',null,{},[]]");
    expect(good, TROUPE_OK, "");
    struct seen_invocation second = next_invocation();
    assert_non_null(strstr(manual.call, "free"));
    finish(second, "['refused','INVALID_ARGUMENT','not a number']");
    expect(bad, TROUPE_INVALID_ARGUMENT, "not a number");
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(an_import_does_not_get_the_verdict_on_other_entries)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
