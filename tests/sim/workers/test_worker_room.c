/* The room of invocations, their size after a refusal, and the turns of reminders and calls. */
#include "tests/sim/workers/manual_worker.h"

#include "node/entities/entity.h"
#include "node/runtime/runtime_impl.h"

#define KINDS                                                                                      \
    "'kinds':[{'name':'till','handles':['reminder','timer'],'collections':[{'name':'items',"       \
    "'type':'table'},{'name':'lines','type':'log'}],'methods':[{'name':'pay','timeout_ms':60000,"  \
    "'batch_bytes':1},{'name':'get','keep':'read'}]}]}"
#define SEND    "['send','till','b','pay',null,3600000]"
#define INVALID "['durable',7,{},[['subscribe','']]]"

static json_t *invocation; /* the last one */

static enum troupe_outcome ignore(struct troupe_ctx *ctx, void *state, size_t method,
                                  struct troupe_bytes payload)
{
    (void)ctx, (void)state, (void)method, (void)payload;
    return TROUPE_UNCHANGED;
}

static int start_nothing(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new,
                         void **state)
{
    (void)ctx, (void)saved, (void)is_new;
    *state = &invocation;
    return 0;
}

static int save_nothing(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx, (void)state, (void)out;
    return 0;
}

static void stop_nothing(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx, (void)state, (void)reason;
}

static const struct troupe_kind in_c = {
    .name = "in_c",
    .methods = (const struct troupe_method[]){{.name = "note"}},
    .methods_n = 1,
    .start = start_nothing,
    .call = ignore,
    .save = save_nothing,
    .stop = stop_nothing,
};

/* Keeps the invocations of till/a, and answers those of other tills. */
static void keep_invocation(struct testcluster *tc, uint32_t n, struct worker_frame *f)
{
    json_t *frame = json_loadb((char *)f->bytes, f->len, 0, NULL);
    json_t *one = json_array_get(json_object_get(frame, "do"), 0);
    if (one != NULL && strcmp(json_string_value(json_array_get(one, 2)), "a") != 0) {
        say(n, f->worker, "{'done':[[%lld,[" PAID "]]]}",
            json_integer_value(json_array_get(one, 0)));
        free(f);
    } else {
        if (one != NULL) {
            json_decref(invocation);
            invocation = json_incref(one);
        }
        on_worker(tc, n, f);
    }
    json_decref(frame);
}

static int set_up(void **state)
{
    (void)state;
    open_cluster(&in_c);
    t.on_worker = keep_invocation;
    start_worker(0, "{'protocol':1,'room':true," KINDS);
    return 0;
}

static struct testcluster_peer *begin_many(size_t n)
{
    struct rpc_call calls[200];
    for (size_t i = 0; i < n; i++)
        calls[i] = till_call("a", "pay", 0);
    return testcluster_begin(&t, 0, calls, n, LONG_MS);
}

/* Answers with `n` copies of a result. */
static void finish_with(struct seen_invocation i, const char *result, size_t n)
{
    char *text;
    size_t len;
    FILE *out = open_memstream(&text, &len);
    fprintf(out, "{'done':[[%lld,[", i.number);
    for (size_t k = 0; k < n; k++)
        fprintf(out, "%s%s", k == 0 ? "" : ",", result);
    fprintf(out, "]]]}");
    fclose(out);
    testcluster_hear_worker(&t, 0, worker_frame_new(i.worker, WORKER_FRAME, requote(text)),
                            t.now.mono_ns + 1000);
    free(text);
}

/* Returns the room of an invocation of two calls. It lives until the next invocation. */
static const json_t *current_room(void)
{
    struct testcluster_peer *p = begin_many(2);
    finish(next_invocation(), PAID "," PAID);
    expect(p, TROUPE_OK, "7");
    return json_array_get(invocation, 8);
}

static void check_room(const char *line)
{
    json_t *least = json_loads(line, 0, NULL), *value;
    const json_t *room = current_room();
    const char *name;
    assert_int_equal(json_object_size(room), json_object_size(least));
    json_object_foreach(least, name, value)
    {
        const json_t *given = json_object_get(room, name);
        if (json_is_array(value) ? !json_equal(given, value)
                                 : json_integer_value(given) < json_integer_value(value))
            fail_msg("the room has too little of %s", name);
    }
    json_decref(least);
}

static void check_effect(const char *effect, bool is_refused)
{
    char *result, *end;
    size_t len;
    FILE *out = open_memstream(&result, &len);
    fprintf(out, "['durable',7,{},[");
    for (const char *at = effect; *at != '\0'; at++) {
        if (*at != '<') {
            fputc(*at, out);
            continue;
        }
        for (long n = strtol(at + 1, &end, 10); n > 0; n--)
            fputc('x', out);
        at = end;
    }
    fprintf(out, "]]");
    fclose(out);
    t.data = begin(0, "pay", 0, 1000);
    finish_with(next_invocation(), result, 1);
    free(result);
    assert_true(testcluster_until(&t, is_answered, 0, LONG_MS));
    int status = testcluster_answered(t.data)->results[0].status;
    bool is_deferred = status == TROUPE_DEADLINE_EXCEEDED;
    if ((status != TROUPE_OK && !is_deferred) != is_refused)
        fail_msg("%s gets %s", effect, troupe_status_name(status));
    testcluster_end(t.data);
}

static void the_node_agrees_with_the_table_of_effects(void **state)
{
    (void)state;
    char line[TEXT_BYTES];
    int rows_n = 0;
    FILE *table = fopen(TEST_EFFECTS, "r");
    assert_non_null(table);
    cause(SEND);
    while (fgets(line, sizeof line, table) != NULL) {
        if (strncmp(line, "room ", 5) == 0)
            check_room(line + 5);
        else if (line[0] != '#' && ++rows_n > 0)
            check_effect(strchr(line, ' ') + 1, strncmp(line, "refused", 7) == 0);
    }
    fclose(table);
    assert_true(rows_n > 50);
}

static long long amount(const char *name)
{
    return json_integer_value(json_object_get(current_room(), name));
}

static void the_room_shrinks_with_use(void **state)
{
    (void)state;
    long long timers = amount("timers"), sends = amount("sends"), reminders = amount("reminders");
    cause(SEND ",['timer','t',3600000,null],['remind','r',9e12,0,'once',null]");
    assert_int_equal(amount("timers"), timers - 1);
    assert_true(amount("sends") <= sends && amount("reminders") <= reminders);
}

static void the_room_holds_when_the_limit_falls_during_an_invocation(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin_many(2);
    struct seen_invocation i = next_invocation();
    t.nodes[0].rt->self.config.backlog.bytes_max = 1;
    finish_with(i, "['durable',7,{},[" SEND "]]", 2);
    expect(p, TROUPE_OK, "7");
}

static void a_slowed_entity_gets_small_invocations(void **state)
{
    (void)state;
    t.nodes[0].rt->self.config.backlog.slowed_above = 1;
    t.save_ns = 500 * NS_PER_MS; /* so that the messages stay in the backlog */
    struct testcluster_peer *first = begin_many(1);
    finish(next_invocation(),
           "['durable',7,{},[['send','till','b','pay',null,0],['send','till','b','pay',null,0]]]");
    uint64_t began_ns = t.now.mono_ns;
    struct testcluster_peer *p = begin_many(10);
    for (size_t done = 0; done < 10;) {
        struct seen_invocation i = next_invocation();
        assert_in_range(i.calls_n, 1, 3);
        finish_with(i, PAID, i.calls_n);
        done += i.calls_n;
    }
    assert_in_range((t.now.mono_ns - began_ns) / NS_PER_MS, 70, 150);
    expect(first, TROUPE_OK, "7");
    expect(p, TROUPE_OK, "7");
}

static void a_kind_in_c_is_no_certain_recipient(void **state)
{
    (void)state;
    cause("['cast','in_c','b','note',null]");
    assert_int_equal(json_array_size(json_object_get(current_room(), "to")), 0);
}

static void invocations_shrink_after_a_refusal_and_then_double(void **state)
{
    (void)state;
    start_worker(0, "{'protocol':1,'code':'older'," KINDS);
    say(0, manual.workers_n - 1, "{'leave':[]}");
    testcluster_run(&t, 10);
    struct testcluster_peer *p = begin_many(1 + 127);
    struct seen_invocation i = next_invocation();
    assert_true(i.calls_n == 64 && json_array_size(invocation) == 8);
    finish_with(i, INVALID, 64);
    for (size_t n = 1; n <= 64; n *= 2) {
        i = next_invocation();
        assert_int_equal(i.calls_n, n);
        assert_int_equal(i.joins, 0); /* `batch_bytes` alone is not enough */
        assert_true(i.again || n == 64);
        finish_with(i, PAID, n);
    }
    expect(p, TROUPE_OK, "7");
}

static void a_skipped_call_is_not_a_repetition(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin_many(4);
    finish(next_invocation(), INVALID);
    struct seen_invocation i = next_invocation();
    assert_false(i.again);
    finish(i, PAID);
    finish(next_invocation(), PAID ",['omitted']");
    i = next_invocation();
    assert_true(i.again);
    finish(i, PAID);
    expect(p, TROUPE_OK, "7");
}

static void a_durable_message_is_marked(void **state)
{
    (void)state;
    cause("['send','till','a','pay',null,0]");
    struct seen_invocation i = next_invocation();
    assert_non_null(strstr(manual.call, "\"message\":true"));
    finish(i, PAID);
}

static void timers_and_calls_take_turns(void **state)
{
    (void)state;
    for (int n = 0; n < 200; n++)
        cause("['timer','%d',20000,null]", n);
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    struct seen_invocation i = next_invocation();
    testcluster_run(&t, 21000);
    struct testcluster_peer *many = begin_many(200);
    testcluster_run(&t, 10);
    finish(i, PAID);
    expect(p, TROUPE_OK, "7");
    size_t run = 0, turns_n = 0;
    bool was_timer = true;
    for (size_t done = 0; done < 400; done += i.calls_n) {
        i = next_invocation();
        bool is_timer = strncmp(manual.call, "[\"timer\"", 8) == 0;
        if (is_timer != was_timer && ++turns_n <= 3)
            assert_in_range(run, 64, 127);
        run = (is_timer == was_timer ? run : 0) + i.calls_n;
        was_timer = is_timer;
        finish_with(i, PAID, i.calls_n);
    }
    assert_in_range(turns_n, 3, 8);
    expect(many, TROUPE_OK, "7");
}

static void a_long_timer_name_survives_a_handoff(void **state)
{
    (void)state;
    char name[TIMER_NAME_BYTES_MAX + 1] = "", result[TEXT_BYTES / 2];
    memset(name, 'x', TIMER_NAME_BYTES_MAX);
    snprintf(result, sizeof result, "['durable',7,{},[['timer','%s',40000,'late']]]", name);
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    finish(next_invocation(), result);
    expect(p, TROUPE_OK, "7");
    start_node(1);
    testcluster_stop(&t, 0);
    assert_int_equal(next_invocation().node, 1);
    snprintf(result, sizeof result, "[\"timer\",\"%s\",\"late\",", name);
    assert_non_null(strstr(manual.call, result));
}

/* The worker ends the invocation at the call that does use `also`, so the next one has not run. */
static void calls_that_may_use_also_share_an_invocation(void **state)
{
    (void)state;
    const char *adds = "['durable',7,{'paid':7},[['also','till','b','pay',null]]]";
    struct testcluster_peer *p = begin_many(1);
    finish_with(next_invocation(), adds, 1);
    expect(p, TROUPE_OK, "7");

    char results[128];
    snprintf(results, sizeof results, "['refused','ALREADY_EXISTS','taken'],%s", adds);
    p = begin_many(3);
    struct seen_invocation all = next_invocation();
    assert_int_equal(all.calls_n, 3);
    finish_with(all, results, 1);
    struct seen_invocation rest = next_invocation();
    assert_int_equal(rest.calls_n, 1);
    assert_false(rest.again);
    finish_with(rest, adds, 1);
    expect(p, TROUPE_OK, "7");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_node_agrees_with_the_table_of_effects),
        TEST(the_room_shrinks_with_use),
        TEST(calls_that_may_use_also_share_an_invocation),
        TEST(the_room_holds_when_the_limit_falls_during_an_invocation),
        TEST(a_slowed_entity_gets_small_invocations),
        TEST(a_kind_in_c_is_no_certain_recipient),
        TEST(invocations_shrink_after_a_refusal_and_then_double),
        TEST(a_skipped_call_is_not_a_repetition),
        TEST(a_durable_message_is_marked),
        TEST(timers_and_calls_take_turns),
        TEST(a_long_timer_name_survives_a_handoff),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    json_decref(invocation);
    return failed;
}
