/* Which callbacks get a history record, and how long records stay. */
#include <time.h>

#include "node/history/history_impl.h"
#include "node/runtime/runtime_impl.h"
#include "tests/sim/workers/manual_worker.h"

#define HELLO(members)                                                                             \
    "{'protocol':1,'code':'b','kinds':[{'name':'till'," members                                    \
    "'collections':[{'name':'pins','type':'table'},{'name':'notes','type':'log'}],"                \
    "'methods':[{'name':'pay'},{'name':'get','keep':'read'},{'name':'move','transaction':true},"   \
    "{'name':'tip','repeatable':true,'batch_bytes':1}]}]}"
#define KEEP(options) HELLO("'history':{" options "},")
#define SET(n)        "['durable',7,{'n':" #n "},[]]"
#define STOP          "['durable',7,null,[['stop']]]"
#define THROW         "['failed','boom']"

enum { HOUR_MS = 3600000 };

static void reload(const char *hello)
{
    start_worker(0, hello);
    testcluster_run(&t, 100);
}

static int set_up(void **state)
{
    open_cluster(NULL);
    reload(KEEP(""));
    return 0;
}

static void run(const char *method, const char *result, enum troupe_status status)
{
    struct testcluster_peer *p = begin(0, method, 0, LONG_MS);
    finish(next_invocation(), result);
    expect(p, status, "");
}

static void pay(const char *result)
{
    run("pay", result, TROUPE_OK);
}

static struct testcluster_peer *begin_with(const char *method, const char *request)
{
    static char text[2 * HISTORY_REQUEST_BYTES_MAX];
    struct rpc_call call = till_call("a", method, 0);
    snprintf(text, sizeof text, "%s", request);
    call.payload = requote(text);
    return testcluster_begin(&t, 0, &call, 1, LONG_MS);
}

static const char *expect_reply(const char *request, const char *part)
{
    char text[TEXT_BYTES];
    snprintf(text, sizeof text, "%s", part);
    requote(text);
    return expect(begin_with("$history", request), TROUPE_OK, text);
}

/* Returns "CHANGE:VIA" of each record, newest first, and `!` for an error. */
static const char *records(void)
{
    static char text[TEXT_BYTES];
    json_t *reply = json_loads(expect_reply("{}", ""), 0, NULL), *r;
    size_t i, len = 0;
    assert_non_null(reply);
    text[0] = '\0';
    json_array_foreach(json_object_get(reply, "records"), i, r)
    {
        len += (size_t)snprintf(text + len, sizeof text - len, "%s%lld:%s%s", i == 0 ? "" : " ",
                                json_integer_value(json_object_get(r, "change")),
                                json_string_value(json_object_get(r, "via")),
                                json_object_get(r, "error") != NULL ? "!" : "");
    }
    json_decref(reply);
    return text;
}

#define assert_records(expected) assert_string_equal(records(), expected)

static void pass_hours(int64_t hours)
{
    t.nodes[0].wall_offset_ms += hours * HOUR_MS;
    testcluster_run(&t, 3000);
}

static void a_record_names_the_call_and_hides_secrets(void **state)
{
    reload(KEEP("'requests':['pay','tip'],'redact':['card','pins','tip']"));
    t.traceparent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    t.caller = &(struct troupe_caller){
        .name = "ann", .proof = TROUPE_PROOF_JWT, .claims = "{}", .through = ""};
    struct testcluster_peer *p = begin_with("pay", "{'card': 41,\n'n': 1}");
    finish(next_invocation(),
           "['durable',7,{'card':41},[['put','pins','41',41],['put','notes',1,41],"
           "['view',41],['send','till','b','pay',41,9e9]]]");
    expect(p, TROUPE_OK, "7");
    expect_reply(
        "{}", "'method':'pay','via':'call','request':{'card':'[redacted]','n':1},'user':'ann',"
              "'trace_id':'4bf92f3577b34da6a3ce929d0e0e4736','changes':[{'path':'/card','after':"
              "'[redacted]'}],'entries':[{'collection':'pins','action':'put','key':'[redacted]'},"
              "{'collection':'notes','action':'put','key':1}],'effects':[{'type':'send','to':"
              "'till/b','method':'pay'}],'version':0,'hash':");
    expect_reply("{'state':true}", "'state':{'card':'[redacted]'}");
    p = begin_with("tip", "41");
    finish(next_invocation(), SET(1));
    expect(p, TROUPE_OK, "7");
    expect_reply("{}", "'request':'[redacted]'");
    t.caller = NULL;
}

static void a_request_has_only_the_listed_values(void **state)
{
    static const char *const cases[][3] = {
        {"pay", "{'pin':1,'all':{'a':1}}", "{'pin':'[redacted]','all':'[redacted]'}"},
        {"pay", "'hunter2'", "'[redacted]'"},
        {"pay", "[1]", "'[redacted]'"},
        {"pay", "{'Cents':{'a':1,'api_token':2},'b':3}",
         "{'Cents':{'a':1,'api_token':'[redacted]'},'b':'[redacted]'}"},
        {"pay", "{'password':1}", "{'password':'[redacted]'}"},
        {"pay", "{'kind':'user','id':'7'}", "{'kind':'user','id':'7'}"},
        {"pay", "{'id':'7'}", "{'id':'[redacted]'}"},
        {"tip", "{'a':1,'newPassWord':2}", "{'a':1,'newPassWord':'[redacted]'}"},
    };
    char text[TEXT_BYTES];
    reload(KEEP("'requests':['cents','password','tip']"));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct testcluster_peer *p = begin_with(cases[i][0], cases[i][1]);
        finish(next_invocation(), i % 2 == 0 ? SET(1) : SET(2));
        expect(p, TROUPE_OK, "7");
        snprintf(text, sizeof text, "'request':%s,", cases[i][2]);
        expect_reply("{'limit':1}", text);
    }
}

static void the_usual_names_of_secrets_are_always_redacted(void **state)
{
    pay("['durable',7,{'passwd':1,'a':[{'client-Secret':1}],'TOKENS':{'b':1},'pass':1},[]]");
    expect_reply("{'state':true}",
                 "'state':{'passwd':'[redacted]','a':[{'client-Secret':'[redacted]'}],"
                 "'TOKENS':'[redacted]','pass':1}");
    expect_reply("{}", "{'path':'/TOKENS','after':'[redacted]'}");
}

static void paths_and_padded_names_are_redacted(void **state)
{
    reload(KEEP("'redact':['x.a','/x/b/0','c\\r',' d','\\ufeffe','f.*']"));
    pay("['durable',7,{'x':{'a':1,'b':[1],'c':1,'d':1,'e':1,'f':{'z':1},'g':1}},[]]");
    expect_reply("{'field':'x.a'}",
                 "{'a':'[redacted]','b':'[redacted]','c':'[redacted]','d':'[redacted]',"
                 "'e':'[redacted]','f':'[redacted]','g':1}");
    expect(begin_with("$history", "{'trace':'zz'}"), TROUPE_INVALID_ARGUMENT, "not executed");
}

static void the_request_of_a_failed_call_is_redacted(void **state)
{
    reload(KEEP("'redact':['card']"));
    pay(SET(1));
    struct testcluster_peer *p = begin_with("pay", "{'card':41}");
    finish(next_invocation(), THROW);
    expect(p, TROUPE_INTERNAL, "boom");
    expect_reply("{}", "'request':{'card':'[redacted]'},'error':'boom'");
}

static void the_name_of_a_task_hides_its_outcome(void **state)
{
    reload(HELLO("'history':{'redact':['job']},'handles':['reminder'],"));
    start_worker(0, "{'protocol':1,'tasks':[{'name':'job'}]}");
    cause("['task','job','',41,'pay']");
    testcluster_run(&t, 100);
    say(0, manual.workers_n, "{'finish':[[%lld,'OK',41]]}", manual.attempt);
    finish(next_invocation(), SET(1));
    expect_reply("{}", "'method':'pay','via':'done','request':'[redacted]'");
}

static void a_large_request_is_omitted(void **state)
{
    char request[HISTORY_REQUEST_BYTES_MAX + 2];
    snprintf(request, sizeof request, "'%*s'", HISTORY_REQUEST_BYTES_MAX - 1, "");
    struct testcluster_peer *p = begin_with("pay", request);
    finish(next_invocation(), SET(1));
    expect(p, TROUPE_OK, "7");
    expect_reply("{}", "'via':'call','request_omitted':true,'changes'");
}

static void reads_refusals_and_duplicates_leave_no_record(void **state)
{
    uint64_t sequence = t.now.wall_ms << 20;
    struct testcluster_peer *p = begin(0, "pay", sequence, LONG_MS);
    finish(next_invocation(), SET(1));
    expect(p, TROUPE_OK, "7");
    expect(begin(0, "pay", sequence, LONG_MS), TROUPE_OK, "7");
    pay(SET(1));
    run("get", "['read',1,null,[]]", TROUPE_OK);
    run("get", THROW, TROUPE_INTERNAL);
    run("pay", "['refused','NOT_FOUND','no',{}]", TROUPE_NOT_FOUND);
    assert_records("1:call");
}

static void a_method_has_one_error_between_two_changes(void **state)
{
    run("pay", THROW, TROUPE_INTERNAL);
    expect(begin(0, "$get", 0, LONG_MS), TROUPE_NOT_FOUND, "");
    pay(SET(1));
    run("pay", THROW, TROUPE_INTERNAL);
    pay(STOP);
    run("pay", THROW, TROUPE_INTERNAL);
    run("tip", "['durable',7,{'n':5},[['nonsense']]]", TROUPE_INTERNAL);
    pay(SET(2));
    run("pay", THROW, TROUPE_INTERNAL);
    assert_records("5:call! 4:call 3:call! 2:call! 1:call");
}

static void calls_are_not_batched_and_keep_their_order(void **state)
{
    struct rpc_call calls[] = {till_call("a", "tip", 0), till_call("a", "tip", 0)};
    pay(SET(1));
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 2, LONG_MS);
    struct seen_invocation i = next_invocation();
    assert_int_equal(i.joins, 0);
    finish(i, THROW "," SET(2));
    expect(p, TROUPE_OK, "7");
    assert_records("3:call 2:call! 1:call");
}

static void a_rollback_removes_records_but_keeps_the_error(void **state)
{
    pay(SET(1));
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    finish(next_invocation(), "['delete',7,null,[['also','till','b','pay',null]]]");
    finish(next_invocation(), THROW);
    expect(p, TROUPE_INTERNAL, "boom");
    assert_records("1:call");
    pass_hours(25);
    run("move", THROW, TROUPE_INTERNAL);
    assert_records("2:call! 1:call");
    pass_hours(30 * INT64_C(24));
    assert_records("2:call!");
}

static void volatile_changes_share_a_record(void **state)
{
    pay(SET(1));
    pay("['volatile',7,{'n':2},[]]");
    pay("['volatile',7,{'n':3},[]]");
    expect_reply("{'state':true}", "'state':{'n':1}");
    pay("['soon',7,{'n':4},[]]");
    expect_reply("{}", "'via':'volatile','changes':[{'path':'/n','before':1,'after':3}]");
    pay("['volatile',7,{'n':5},[['stop']]]");
    assert_records("4:volatile 3:call 2:volatile 1:call");
    pay("['volatile',7,{'n':6},[['stop']]]");
    expect_reply("{'state':true}",
                 "'newest':4,'recording':'on','has_collections':true,'state':{'n':5}");
}

static void volatile_changes_are_redacted_as_their_own_code_says(void **state)
{
    reload(KEEP("'redact':['card']"));
    pay(SET(1));
    pay("['volatile',7,{'n':1,'card':41},[]]");
    reload(KEEP(""));
    pay("['durable',7,{'n':2,'card':41},[]]");
    expect_reply("{}", "'via':'volatile','changes':[{'path':'/card','after':'[redacted]'}]");
}

static void an_upgrade_has_its_own_record(void **state)
{
    pay(SET(1));
    reload(HELLO("'history':{},'state_version':1,'handles':['upgrade'],"));
    pay("['volatile',null,{'n':10},[]]," SET(11));
    assert_records("3:call 2:upgrade 1:call");
}

static void reading_does_not_start_the_entity(void **state)
{
    pay("['durable',7,{'n':1},[['stop']]]");
    reload(HELLO("'history':{},'handles':['start'],"));
    assert_records("1:call");
    expect_no_invocation();
    assert_int_equal(t.nodes[0].rt->entities.entities_n, 0);
    struct rpc_call calls[] = {till_call("a", "$history", 0), till_call("a", "pay", 0)};
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 2, LONG_MS);
    finish(next_invocation(), "['read',null,null,[]]," SET(2));
    expect(p, TROUPE_OK, "7");
}

static void the_log_is_trimmed_and_paged(void **state)
{
    reload(KEEP("'changes':3"));
    pay(SET(1));
    run("tip", SET(2), TROUPE_OK);
    pay(SET(3));
    pay("['durable',7,{'n':4},[['stop']]]");
    assert_records("4:call 3:call 2:call");
    expect_reply("{'limit':2}", "'next':3");
    expect_reply("{'limit':1,'before':3}", "'next':null");
    expect_reply("{'limit':1,'method':'tip','field':'n'}", "[{'change':2");
    expect_reply("{'limit':1,'method':'pay'}", "'next':4");
    expect_reply("{'before':0}", "[],'next':null");
    expect(begin_with("$history", "{'limit':1001}"), TROUPE_INVALID_ARGUMENT, "not executed");
    expect(begin_with("$history", "{'clear':true}"), TROUPE_INVALID_ARGUMENT, "not executed");
}

static void an_idle_entity_expires_without_its_code(void **state)
{
    reload(KEEP("'days':2"));
    pay(SET(1));
    pass_hours(23);
    pay(SET(2));
    pass_hours(2);
    pay("['durable',7,{'n':3},[['stop']]]");
    pass_hours(46);
    assert_records("3:call 2:call 1:call");
    reload(HELLO("'handles':['start'],"));
    uint64_t saved_n = t.nodes[0].rt->entities.rows_saved_n;
    t.nodes[0].wall_offset_ms += HOUR_MS - 30000;
    testcluster_run(&t, 40000);
    assert_int_equal(t.nodes[0].rt->entities.rows_saved_n, saved_n + 1);
    assert_int_equal(t.nodes[0].rt->entities.entities_n, 0);
    expect_no_invocation();
    reload(HELLO(""));
    assert_records("3:call");
    pass_hours(26);
    expect_reply("{'state':true}", "[],'next':null,'newest':0,'recording':'off'}");
}

static void the_rest_of_a_trimmed_day_expires_on_time(void **state)
{
    reload(KEEP("'changes':3,'days':2"));
    pay(SET(1));
    pay(SET(2));
    pass_hours(25);
    pay(SET(3));
    pay(SET(4));
    assert_records("4:call 3:call 2:call");
    pass_hours(48);
    assert_records("4:call 3:call");
}

static void a_long_retention_is_exceeded_by_a_thirtieth(void **state)
{
    reload(KEEP("'days':60"));
    pay(SET(1));
    pass_hours(47);
    pay(SET(2));
    pass_hours(2);
    pay(SET(3));
    pass_hours(60 * INT64_C(24) - 2);
    assert_records("3:call 2:call 1:call");
    pass_hours(2);
    assert_records("3:call");
}

static void a_shorter_retention_applies_and_numbers_continue(void **state)
{
    pay(SET(1));
    pass_hours(49);
    reload(KEEP("'days':1"));
    assert_records("");
    pay(SET(2));
    assert_records("2:call");
}

static void deletion_purge_and_clearing_remove_records(void **state)
{
    pay(SET(1));
    pay("['delete',7,null,[]]");
    assert_records("");
    reload(KEEP("'after_delete':true"));
    pay(SET(1));
    pay("['delete',7,null,[]]");
    expect_reply("{}", "'changes':[{'path':'/n','before':1}],'deleted':true");
    expect(begin(0, "$clear_history", 0, LONG_MS), TROUPE_OK, ":2");
    assert_records("");
    expect(begin(0, "$get", 0, LONG_MS), TROUPE_NOT_FOUND, "");
    pay(SET(1));
    expect(begin(0, "$purge", 0, LONG_MS), TROUPE_OK, "");
    assert_records("");
}

static void clearing_is_durable_and_covers_volatile_changes(void **state)
{
    pay(SET(1));
    pay("['volatile',7,{'n':2},[]]");
    expect(begin(0, "$clear_history", 0, LONG_MS), TROUPE_OK, ":1");
    assert_int_equal(t.nodes[0].rt->entities.dirty_n, 0);
    assert_records("");
}

static void the_state_reverts_with_its_records(void **state)
{
    pay(SET(1));
    assert_true(store_memory_keep(t.store));
    pay(SET(2));
    testcluster_run(&t, 70000);
    pay(SET(3));
    store_memory_fail_over(t.store);
    testcluster_run(&t, 5000);
    pay(STOP);
    assert_records("1:call");
    expect(begin(0, "$get", 0, LONG_MS), TROUPE_OK, "1");
}

static void times_are_those_of_the_c_library(void **state)
{
    for (time_t s = 0; s < INT64_C(5000000000); s += 80021) {
        struct arena arena;
        struct json_text text = {.arena = &arena};
        char expected[64];
        struct tm parts;
        arena_init(&arena, 0, 0);
        history__put_time(&text, (uint64_t)s * 1000 + 70);
        strftime(expected, sizeof expected, ",\"at\":\"%FT%T.070Z\"", gmtime_r(&s, &parts));
        assert_memory_equal(text.data, expected, strlen(expected));
        arena_close(&arena);
    }
}

static void the_hash_does_not_reveal_a_secret(void **state)
{
    char hash[HISTORY_HASH_BYTES];
    reload(KEEP("'redact':['n']"));
    pay(SET(1));
    expect_reply("{}", history_hash(troupe_bytes_of("{\"n\":\"[redacted]\"}"), hash));
}

static void creating_an_empty_entity_has_a_record(void **state)
{
    pay("['durable',7,{},[]]");
    assert_records("1:call");
}

static void effects_beyond_the_limit_are_only_counted(void **state)
{
    char result[TEXT_BYTES] = "['durable',7,{},[";
    for (int i = 1; i <= HISTORY_ITEMS_MAX + 1; i++)
        snprintf(result + strlen(result), sizeof result - strlen(result), "['forget','%d']%s", i,
                 i <= HISTORY_ITEMS_MAX ? "," : "]]");
    pay(result);
    expect_reply("{}", "'name':'100'}],'effects_omitted':1,");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_record_names_the_call_and_hides_secrets),
        TEST(paths_and_padded_names_are_redacted),
        TEST(a_request_has_only_the_listed_values),
        TEST(the_usual_names_of_secrets_are_always_redacted),
        TEST(the_request_of_a_failed_call_is_redacted),
        TEST(the_name_of_a_task_hides_its_outcome),
        TEST(a_large_request_is_omitted),
        TEST(reads_refusals_and_duplicates_leave_no_record),
        TEST(a_method_has_one_error_between_two_changes),
        TEST(calls_are_not_batched_and_keep_their_order),
        TEST(a_rollback_removes_records_but_keeps_the_error),
        TEST(volatile_changes_share_a_record),
        TEST(volatile_changes_are_redacted_as_their_own_code_says),
        TEST(an_upgrade_has_its_own_record),
        TEST(reading_does_not_start_the_entity),
        TEST(the_log_is_trimmed_and_paged),
        TEST(an_idle_entity_expires_without_its_code),
        TEST(the_rest_of_a_trimmed_day_expires_on_time),
        TEST(a_long_retention_is_exceeded_by_a_thirtieth),
        TEST(a_shorter_retention_applies_and_numbers_continue),
        TEST(deletion_purge_and_clearing_remove_records),
        TEST(clearing_is_durable_and_covers_volatile_changes),
        TEST(the_state_reverts_with_its_records),
        TEST(times_are_those_of_the_c_library),
        TEST(the_hash_does_not_reveal_a_secret),
        TEST(creating_an_empty_entity_has_a_record),
        TEST(effects_beyond_the_limit_are_only_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
