/* The fields of an error reach every kind of caller, and its text decides nothing. */
#include "tests/sim/workers/manual_worker.h"

#include "sdk/testkit/cluster/impl.h"

#define HELLO(more)                                                                                \
    "{'protocol':1," more "'kinds':[{'name':'till','handles':['reminder','timer','sent'],"         \
    "'methods':[{'name':'pay','timeout_ms':60000},{'name':'get','keep':'read'}]}]}"
#define DETAILS     "{'application':{'code':'closed','data':{'until':9}}}"
#define REFUSES     "['refused','FAILED_PRECONDITION','we are closed'," DETAILS "]"
#define THROWS      "['failed','TypeError: x is undefined (app.ts:12)']"
#define ALSO(id)    "['durable',1,{},[['also','till','" id "','pay',null]]]"
#define CLOSED      "'application':{'message':'we are closed','code':'closed','data':{'until':9}}"
#define APPLICATION "'reason':'APPLICATION','execution':'MAY_HAVE_RUN',"

static uint32_t home, away; /* the node of till/a, and the other one */
static uint64_t sequence;
static char remote[2]; /* a till on the other node */
static struct {
    char id[16], error[TEXT_BYTES];
    unsigned n;
} logged;

__attribute__((format(printf, 1, 2))) static char *text(const char *format, ...)
{
    char room[TEXT_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(room, sizeof room, format, args);
    va_end(args);
    return (char *)(uintptr_t)arena_copy(&manual.arena, troupe_bytes_of(room)).data;
}

static void assert_has(const char *json, const char *part)
{
    if (strstr(json, (const char *)requote(text("%s", part)).data) == NULL)
        fail_msg("%s lacks %s", json, part);
}

/* Waits for the error, and returns it as "STATUS text FIELDS". */
static const char *error_of(struct testcluster_peer *p)
{
    struct json_text json = {.arena = &manual.arena};
    t.data = p;
    assert_true(testcluster_until(&t, is_answered, 0, 2 * LONG_MS));
    struct rpc_error error = rpc_reply_error(testcluster_answered(p));
    const struct troupe_cause cause = cause_of(error);
    assert_true(error.cause.len > 0);
    cause_put_members(&json, &cause);
    const char *all = text("%s %.*s %.*s", troupe_status_name(error.status), (int)error.text.len,
                           (const char *)error.text.data, (int)json.len, json.data);
    testcluster_end(p);
    return all;
}

static struct testcluster_peer *pay(uint32_t n)
{
    return begin(n, "pay", ++sequence, LONG_MS);
}

static void read_log(struct testcluster *tc, uint32_t n)
{
    (void)n;
    for (size_t i = 0; i < tc->fx.logs_n; i++) {
        const struct runtime_log *line = &tc->fx.logs[i];
        if (strcmp(line->message, "an end user's call failed") != 0)
            continue;
        logged.n++;
        snprintf(logged.id, sizeof logged.id, "%s", line->fields[0].value);
        snprintf(logged.error, sizeof logged.error, "%s", line->fields[5].value);
    }
}

static int set_up(void **state)
{
    open_cluster(NULL);
    start_node(1);
    for (uint32_t n = 0; n < 2; n++)
        start_worker(n, HELLO("'causes':true,"));
    testcluster_run(&t, 15000);
    home = owner_of("a");
    away = 1 - home;
    remote[0] = till_on(away)[0];
    sequence = t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS;
    logged.n = 0;
    t.collected = read_log;
    return 0;
}

/* ---- code and data ---- */

static void a_retry_gets_the_same_fields_through_any_node(void **state)
{
    struct testcluster_peer *p = pay(away);
    finish(next_invocation(), REFUSES);
    const char *first = error_of(p);
    assert_has(first, "FAILED_PRECONDITION we are closed " APPLICATION CLOSED);
    assert_string_equal(error_of(begin(home, "pay", sequence, LONG_MS)), first);
    cause("['forget','x']"); /* saves the refusal */
    testcluster_stop(&t, home);
    testcluster_run(&t, 20000);
    assert_string_equal(error_of(begin(away, "pay", sequence, LONG_MS)), first);
}

static void a_participant_refuses_with_its_own_sentence(void **state)
{
    const char *ids[] = {text("%s", till_on(home)), remote};
    for (size_t i = 0; i < 2; i++) {
        struct testcluster_peer *p = pay(away);
        finish(next_invocation(), text(ALSO("%s"), ids[i]));
        finish(next_invocation(), REFUSES);
        assert_has(error_of(p), text("till/%s refused the transaction: we are closed " APPLICATION
                                     "'refused_by':'till/%s'," CLOSED,
                                     ids[i], ids[i]));
    }
}

static void an_ask_gets_the_cause_if_its_worker_wants_it(void **state)
{
    struct testcluster_peer *p = pay(home);
    struct seen_invocation outer = next_invocation();
    ask(outer, "till", remote, "pay");
    finish(next_invocation(), REFUSES);
    assert_has(manual.answer, "'we are closed',{" APPLICATION CLOSED "}]");
    finish(outer, "['refused','FAILED_PRECONDITION','we are closed',{" APPLICATION CLOSED
                  ",'passed_on':true}]");
    assert_has(error_of(p), APPLICATION CLOSED);

    start_worker(home, TILL_HELLO(""));
    testcluster_run(&t, 5000);
    p = pay(home);
    outer = next_invocation();
    ask(outer, "till", remote, "pay");
    finish(next_invocation(), REFUSES);
    assert_has(manual.answer, "'we are closed']]");
    finish(outer, PAID);
    expect(p, TROUPE_OK, "7");
}

static void a_deferred_refusal_has_the_fields(void **state)
{
    struct testcluster_peer *p = pay(away);
    uint64_t first = sequence;
    struct seen_invocation deferred = next_invocation();
    finish(deferred, "['durable',0,{},[['later']]]");
    cause("['refuse',%lld,'FAILED_PRECONDITION','we are closed'," DETAILS "]", deferred.random);
    assert_has(error_of(p), APPLICATION CLOSED);
    assert_has(error_of(begin(home, "pay", first, LONG_MS)), APPLICATION CLOSED);
}

static void a_sender_gets_the_fields_even_if_the_first_reply_is_lost(void **state)
{
    cause("['send','till','%s','pay',{'seat':4},0]", remote);
    struct seen_invocation receiver = next_invocation();
    testcluster_crash(&t, home);
    finish(receiver, REFUSES);
    testcluster_run(&t, 500);
    testcluster_crash(&t, away); /* the receipt has to come from the store */
    t.nodes[away].believes = STORE_FATE_BURIED;
    testcluster_start(&t, away);
    start_worker(away, HELLO("'causes':true,"));
    struct seen_invocation hook = next_invocation();
    assert_has(manual.call, "{'request':{'seat':4},'cause':{" APPLICATION CLOSED "}}");
    finish(hook, "['read',null,null,[]]");
}

static void a_failed_task_has_the_fields(void **state)
{
    start_worker(home, "{'protocol':1,'causes':true,'tasks':[{'name':'job'}]}");
    testcluster_run(&t, 5000);
    cause("['task','job','',null,'done']");
    testcluster_run(&t, 100);
    say(home, manual.workers_n, "{'finish':[[%lld,'FAILED_PRECONDITION','we are closed',%s]]}",
        manual.attempt, DETAILS);
    next_invocation();
    assert_has(manual.call, "'cause':{" APPLICATION CLOSED "}");
    testcluster_crash(&t, home); /* the outcome has to come from the store */
    struct seen_invocation done = next_invocation();
    assert_has(manual.call, "'cause':{" APPLICATION CLOSED "}");
    finish(done, PAID);
}

static void a_field_past_its_limit_is_dropped_with_a_note(void **state)
{
    for (int extra = 0; extra < 2; extra++) {
        struct testcluster_peer *p = pay(away);
        finish(next_invocation(),
               text("['refused','NOT_FOUND','no',{'application':{'code':'c','data':'%0*d'}}]",
                    TROUPE_DATA_BYTES_MAX - 2 + extra, 0));
        assert_has(error_of(p), extra == 0
                                    ? "NOT_FOUND no " APPLICATION
                                      "'application':{'message':'no','code':'c','data':'00"
                                    : "NOT_FOUND no (its data was dropped: the limit is 2,048 "
                                      "bytes of JSON) " APPLICATION
                                      "'application':{'message':'no','code':'c'}");
        p = pay(away);
        finish(next_invocation(),
               text("['refused','NOT_FOUND','no',{'application':{'code':'%0*d','data':1}}]",
                    TROUPE_CODE_BYTES_MAX + extra, 0));
        assert_has(error_of(p), extra == 0 ? "00','data':1}" : "{'message':'no','data':1}");
    }
}

/* ---- texts ---- */

static const char *const phrases[] = {
    "all is well",
    "order 7: not executed, limit not reached",
    "this attempt was not executed",
    "not executed",
    "not executed: the node is cut off from the other nodes",
    "not executed: the entity\\u0027s node does not run the code that this call needs",
    "this request id is older than the window",
    "Retry with the same request id",
    "till/x refused the transaction: no",
    "no kind \\u0027till\\u0027 here; sorry",
    "till has no method \\u0027pay\\u0027; it has none",
};

static void every_text_reaches_a_caller_as_the_applications(void **state)
{
    for (int status = 1; status < TROUPE_STATUS_COUNT; status++) {
        for (size_t i = 0; i < sizeof phrases / sizeof phrases[0]; i++) {
            struct testcluster_peer *p = pay(away);
            json_t *phrase = json_loads(text("\"%s\"", phrases[i]), JSON_DECODE_ANY, NULL);
            const char *said = json_string_value(phrase), *name = troupe_status_name(status);
            finish(next_invocation(), text("['refused','%s','%s',{}]", name, phrases[i]));
            const char *error = error_of(p);
            const char *start = text("%s %s", name, said);
            assert_memory_equal(error, start, strlen(start));
            assert_has(error, APPLICATION "'application'");
            assert_non_null(strstr(error, text("{\"message\":\"%s\"}", said)));
            json_decref(phrase);
        }
    }
}

/* Returns whether the sender's hook has run, and otherwise lets the retry succeed. */
static bool is_send_rejected(const char *result)
{
    cause("['send','till','%s','pay',null,0]", remote);
    finish(next_invocation(), result);
    struct seen_invocation next = next_invocation();
    finish(next, PAID);
    testcluster_run(&t, 100);
    return next.node == home;
}

static void no_text_changes_what_becomes_of_a_send(void **state)
{
    for (int status = 1; status < TROUPE_STATUS_COUNT; status++) {
        bool neutral = false;
        for (size_t i = 0; i < sizeof phrases / sizeof phrases[0]; i++) {
            bool rejected = is_send_rejected(
                text("['refused','%s','%s',{}]", troupe_status_name(status), phrases[i]));
            neutral = i == 0 ? rejected : neutral;
            assert_int_equal(rejected, neutral);
        }
    }
}

/* ---- end users ---- */

static const char *as_end_user(const char *result)
{
    struct testcluster_peer *p = pay(away);
    p->request.from_end_user = true;
    finish(next_invocation(), result);
    return error_of(p);
}

static void an_end_user_gets_an_id_in_place_of_a_fault(void **state)
{
    static const char *const faults[] = {
        THROWS,
        "['refused','INTERNAL','boom (app.ts:12)']", /* a worker without `causes` */
        "['refused','DEADLINE_EXCEEDED','too slow (app.ts:12)',{'reason':'FAULT'}]",
        "['refused','INTERNAL','bang (app.ts:12)',{'reason':'FAULT','passed_on':true}]",
        "['refused','UNAVAILABLE','no store (app.ts:12)',{'reason':'NODE','passed_on':true}]",
    };
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
        const char *error = as_end_user(faults[i]);
        assert_null(strstr(error, "app.ts"));
        assert_int_equal(logged.n, i + 1);
        assert_has(logged.error, "app.ts:12");
        assert_has(error, text("(error id %s) 'reason':'FAULT','execution':'MAY_HAVE_RUN',"
                               "'error_id':'%s'",
                               logged.id, logged.id));
    }
    assert_has(as_end_user(REFUSES), CLOSED);
    assert_has(as_end_user("['refused','INTERNAL','the bank is down',{}]"), "the bank is down");
    assert_has(as_end_user("['durable',1,{},[['publish','',1]]]"), "invalid event topic");
    struct testcluster_peer *p = pay(away);
    finish(next_invocation(), THROWS);
    assert_has(error_of(p), "app.ts:12");
}

static void a_participants_fault_is_hidden(void **state)
{
    struct testcluster_peer *p = pay(home);
    p->request.from_end_user = true;
    finish(next_invocation(), text(ALSO("%s"), remote));
    finish(next_invocation(), THROWS);
    const char *error = error_of(p);
    assert_null(strstr(error, "app.ts"));
    assert_has(error, text("'refused_by':'till/%s'", remote));
    assert_has(logged.error, "app.ts:12");
}

static void the_databases_messages_are_hidden(void **state)
{
    assert_has(as_end_user("['refused','ALREADY_EXISTS','UNIQUE "
                           "person.email',{'reason':'CONSTRAINT','passed_on':true}]"),
               "ALREADY_EXISTS the database has refused the change (error id ");
    struct rpc_result result = {
        .message = troupe_bytes_of("rows refused: the tables are behind: UNIQUE: email")};
    struct runtime_request r = {.reply = {.results = &result, .results_n = 1}};
    request_hide_warnings(&r);
    assert_true(
        troupe_bytes_equal(result.message, troupe_bytes_of("rows refused: the tables are behind")));
}

static void an_id_is_logged_although_the_log_is_full(void **state)
{
    struct testcluster_peer *p = pay(home);
    p->request.from_end_user = true;
    struct seen_invocation i = next_invocation();
    const char *lines = text("[%lld,'info','x']", i.number);
    for (int k = 0; k < LOGS_MAX; k++)
        lines = text("%s,[%lld,'info','x']", lines, i.number);
    struct worker_frame *frames[] = {
        worker_frame_new(i.worker, WORKER_FRAME, requote(text("{'log':[%s]}", lines))),
        worker_frame_new(i.worker, WORKER_FRAME,
                         requote(text("{'done':[[%lld,[" THROWS "]]]}", i.number)))};
    for (size_t k = 0; k < 2; k++) {
        runtime_step(t.nodes[home].rt, t.now,
                     &(struct runtime_event){.type = RUNTIME_WORKER, .u.worker = frames[k]});
        free(frames[k]);
    }
    testcluster_collect(&t, home);
    const char *error = error_of(p);
    assert_int_equal(logged.n, 1);
    assert_has(error, logged.id);
}

static void a_flood_of_faults_shares_ids(void **state)
{
    for (int i = 0; i < 100; i++)
        assert_has(as_end_user(THROWS), logged.id);
    assert_int_equal(logged.n, 1);
    for (int i = 0; i < 100; i++) {
        const char *error = as_end_user(text("['failed','KeyError: %d']", i));
        assert_has(error, logged.id);
    }
    assert_int_equal(logged.n, 33);
    assert_has(as_end_user("['refused','DATA_LOSS','lost']"), logged.id);
    assert_int_equal(logged.n, 34);
    testcluster_run(&t, 10000);
    for (int i = 0; i < 40; i++)
        as_end_user(text("['refused','UNAVAILABLE','for %d ms',{'reason':'FAULT'}]", 25 * i));
    assert_int_equal(logged.n, 35);
}

/* ---- a caller's mistakes ---- */

static void a_wrong_value_in_an_effect_is_not_internal(void **state)
{
    static const struct {
        const char *effect;
        enum troupe_status status;
    } cases[] = {
        {"['schedule','r','0 7 * * *','PST','once',null]", TROUPE_INVALID_ARGUMENT},
        {"['schedule','r','0 7 31 2 *',null,'once',null]", TROUPE_INVALID_ARGUMENT},
        {"['remind','r',1e17,0,'once',null]", TROUPE_INVALID_ARGUMENT},
        {"['remind','a\\u0000',1,0,'once',null]", TROUPE_INVALID_ARGUMENT},
        {"['send','till','','pay',null,0]", TROUPE_INVALID_ARGUMENT},
        {"['cast','till','','pay',null]", TROUPE_INVALID_ARGUMENT},
        {"['also','till','','pay',null]", TROUPE_INVALID_ARGUMENT},
        {"['publish','',1]", TROUPE_INVALID_ARGUMENT},
        {"['send','till','b','missing',null,0]", TROUPE_INTERNAL},
        {"['send','till','b']", TROUPE_INTERNAL},
        {"['dance']", TROUPE_INTERNAL},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct testcluster_peer *p = pay(home);
        finish(next_invocation(), text("['durable',1,{},[%s]]", cases[i].effect));
        expect(p, cases[i].status, "");
    }
}

/* ---- the time limit of a transaction ---- */

static void slow_methods_make_the_time_limit_final(void **state)
{
    const char *ids[] = {text("%s", till_on(home)), remote};
    for (size_t i = 0; i < 2; i++) {
        struct testcluster_peer *p = pay(home);
        finish(next_invocation(), text(ALSO("%s"), ids[i]));
        struct seen_invocation slow = next_invocation();
        const char *error = error_of(p);
        assert_has(error, "ABORTED");
        assert_has(error, "'reason':'TIME_LIMIT'");
        finish(slow, PAID);
    }
}

static void a_time_limit_stays_final_when_a_handler_passes_it_on(void **state)
{
    struct testcluster_peer *p = pay(away);
    finish(next_invocation(),
           "['refused','ABORTED','too slow',{'reason':'TIME_LIMIT','passed_on':true}]");
    assert_has(error_of(p), "'reason':'TIME_LIMIT','execution':'MAY_HAVE_RUN'");
}

static void a_wait_for_other_calls_is_worth_a_retry(void **state)
{
    const char *ids[] = {text("%s", till_on(home)), remote};
    for (size_t i = 0; i < 4; i++) {
        struct rpc_call call = till_call(ids[i % 2], "pay", 0);
        struct testcluster_peer *other = testcluster_begin(&t, home, &call, 1, LONG_MS);
        struct seen_invocation last = next_invocation();
        struct testcluster_peer *p = pay(home);
        finish(next_invocation(), text(ALSO("%s"), ids[i % 2]));
        if (i >= 2) { /* the participant starts, but late */
            testcluster_run(&t, 600);
            finish(last, PAID);
            last = next_invocation();
        }
        const char *error = error_of(p);
        assert_has(error, "ABORTED");
        assert_has(error, "'reason':'NODE'");
        finish(last, PAID);
        expect(other, TROUPE_OK, "7");
    }
}

static void a_lost_worker_is_worth_a_retry(void **state)
{
    struct testcluster_peer *p = pay(home);
    finish(next_invocation(), text(ALSO("%s"), remote));
    testcluster_hear_worker(
        &t, away, worker_frame_new(next_invocation().worker, WORKER_GONE, troupe_bytes("", 0)),
        t.now.mono_ns + 1000);
    assert_has(error_of(p), "'reason':'NODE'");
}

static void a_worker_that_another_entity_blocks_is_worth_a_retry(void **state)
{
    char id[] = {(char)(remote[0] + 1), '\0'};
    while (owner_of(id) != away)
        id[0]++;
    struct testcluster_peer *p = pay(home);
    finish(next_invocation(), text(ALSO("%s"), remote));
    next_invocation();
    struct rpc_call call = till_call(id, "pay", 0);
    struct testcluster_peer *other = testcluster_begin(&t, away, &call, 1, LONG_MS);
    struct seen_invocation blocker = next_invocation();
    testcluster_run(&t, 700);
    say(away, blocker.worker, "{'busy':[%lld]}", blocker.number);
    assert_has(error_of(p), "'reason':'NODE'");
    finish(blocker, PAID);
    expect(other, TROUPE_OK, "7");
}

/* ---- `again` ---- */

static void a_new_key_is_no_repetition(void **state)
{
    for (int first = 0; first < 2; first++) {
        struct rpc_call call = till_call("a", "pay", rpc_key_sequence(t.now.wall_ms));
        call.first = first == 1;
        t.client = rpc_key_client((uint64_t)first + 1);
        struct testcluster_peer *p = testcluster_begin(&t, away, &call, 1, LONG_MS);
        struct seen_invocation outer = next_invocation();
        ask(outer, "till", remote, "pay");
        struct seen_invocation inner = next_invocation();
        assert_int_equal(outer.again, first == 0);
        assert_int_equal(inner.again, first == 0);
        finish(inner, PAID);
        finish(outer, PAID);
        expect(p, TROUPE_OK, "7");
    }
}

static void the_ask_of_a_repeated_reminder_or_task_is_a_repetition(void **state)
{
    start_worker(home, "{'protocol':1,'tasks':[{'name':'job'}]}");
    testcluster_run(&t, 5000);
    cause("['remind','r',%llu,0,'once',null]", (unsigned long long)t.now.wall_ms + 1000);
    for (int run = 0; run < 2; run++) {
        struct seen_invocation reminder = next_invocation();
        ask(reminder, "till", remote, "pay");
        struct seen_invocation inner = next_invocation();
        assert_int_equal(inner.again, run == 1);
        finish(inner, "['refused','UNAVAILABLE','later',{}]");
        finish(reminder, run == 0 ? THROWS : PAID);
    }
    cause("['task','job','',null,null]");
    for (int run = 0; run < 2; run++) {
        testcluster_run(&t, 3000);
        say(home, manual.workers_n, "{'call':[[1,%lld,'1','till','%s','pay',null,9000]]}",
            manual.attempt, remote);
        struct seen_invocation inner = next_invocation();
        assert_int_equal(inner.again, run == 1);
        finish(inner, PAID);
        say(home, manual.workers_n, "{'finish':[[%lld,'INTERNAL','boom']]}", manual.attempt);
    }
}

static void the_ask_of_a_reminder_whose_worker_died_is_a_repetition(void **state)
{
    cause("['remind','r',%llu,0,'once',null]", (unsigned long long)t.now.wall_ms + 1000);
    struct seen_invocation lost = next_invocation();
    testcluster_hear_worker(
        &t, home, worker_frame_new(lost.worker, WORKER_GONE, troupe_bytes(NULL, 0)), t.now.mono_ns);
    start_worker(home, HELLO(""));
    struct seen_invocation reminder = next_invocation();
    ask(reminder, "till", remote, "pay");
    struct seen_invocation inner = next_invocation();
    assert_true(inner.again);
    finish(inner, PAID);
    finish(reminder, PAID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_retry_gets_the_same_fields_through_any_node),
        TEST(a_participant_refuses_with_its_own_sentence),
        TEST(an_ask_gets_the_cause_if_its_worker_wants_it),
        TEST(a_deferred_refusal_has_the_fields),
        TEST(a_sender_gets_the_fields_even_if_the_first_reply_is_lost),
        TEST(a_failed_task_has_the_fields),
        TEST(a_field_past_its_limit_is_dropped_with_a_note),
        TEST(every_text_reaches_a_caller_as_the_applications),
        TEST(no_text_changes_what_becomes_of_a_send),
        TEST(an_end_user_gets_an_id_in_place_of_a_fault),
        TEST(a_participants_fault_is_hidden),
        TEST(an_id_is_logged_although_the_log_is_full),
        TEST(the_databases_messages_are_hidden),
        TEST(a_flood_of_faults_shares_ids),
        TEST(a_wrong_value_in_an_effect_is_not_internal),
        TEST(slow_methods_make_the_time_limit_final),
        TEST(a_time_limit_stays_final_when_a_handler_passes_it_on),
        TEST(a_wait_for_other_calls_is_worth_a_retry),
        TEST(a_lost_worker_is_worth_a_retry),
        TEST(a_worker_that_another_entity_blocks_is_worth_a_retry),
        TEST(a_new_key_is_no_repetition),
        TEST(the_ask_of_a_repeated_reminder_or_task_is_a_repetition),
        TEST(the_ask_of_a_reminder_whose_worker_died_is_a_repetition),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
