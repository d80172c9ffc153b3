/* $output returns the output of ended tasks to watchers that name them. */
#include "node/tasks/ended.h"
#include "node/tasks/tasks_impl.h"
#include "tests/sim/tasks/jobs.h"

#define NONE "{\"tasks\":[]}"

/* Names the task twice, among keys that match nothing. */
static const char *output_of(const char *id, uint32_t run)
{
    char request[256];
    snprintf(request, sizeof request, "{\"keys\": [\"\", \"%s\", \"%032d\", \"%s\"]}",
             runs[run].key, 0, runs[run].key);
    return call(id, "$output", request);
}

static void assert_output(uint32_t run, const char *rest)
{
    char expected[256];
    snprintf(expected, sizeof expected,
             "{\"tasks\":[{\"name\":\"work\",\"label\":\"\",\"key\":\"%s\",%s}]}", runs[run].key,
             rest);
    assert_string_equal(output_of("a", run), expected);
}

static void run_task(const char *id, const char *item)
{
    call(id, "start", "work");
    say_now(runs_n - 1, "emit", item);
    say(runs_n - 1, "finish", "\"OK\",0");
}

static void an_ended_task_is_listed_on_request_until_it_expires(void **state)
{
    run_task("a", "1");
    assert_string_equal(call("a", "$output", ""), NONE);
    assert_string_equal(call("a", "$output", "{\"keys\":7}"), NONE);
    for (uint32_t ms = 0; ms < ENDED_OUTPUT_MS - 5000; ms += 2010) { /* keeps the entity loaded */
        assert_output(0, "\"attempt\":1,\"from\":0,\"items\":[1],\"ended\":\"ok\"");
        testcluster_run(&t, 2000);
    }
    for (int i = 0; i < 3; i++) {
        call("a", "outcomes", "");
        testcluster_run(&t, 2000);
    }
    assert_int_not_equal(t.nodes[0].rt->entities.tasks->ended_outputs_bytes, 0);
    assert_string_equal(output_of("a", 0), NONE);
}

static void a_retried_parked_task_replaces_its_ended_output(void **state)
{
    kind = "deaf";
    call("a", "start", "work");
    say(0, "emit", "1");
    say(0, "finish", "\"NOT_FOUND\",\"no card\"");
    assert_output(0, "\"attempt\":1,\"from\":0,\"items\":[1],\"ended\":\"failed\"");
    operate(true, false);
    await_run(1, 5000);
    say(1, "emit", "2");
    assert_output(1, "\"attempt\":2,\"from\":0,\"items\":[2]");
    say(1, "finish", "\"OK\",0");
    assert_output(1, "\"attempt\":2,\"from\":0,\"items\":[2],\"ended\":\"ok\"");
}

static void deleting_or_unloading_drops_the_output(void **state)
{
    run_task("a", "1");
    call("a", "start", "work");
    say(1, "emit", "2");
    call("a", "delete", "");
    testcluster_run(&t, 200);
    assert_int_equal(t.nodes[0].rt->entities.tasks->ended_outputs_bytes, 0);
    run_task("a", "3");
    assert_string_equal(output_of("a", 0), NONE);
    testcluster_run(&t, 5000);
    assert_int_equal(t.nodes[0].rt->entities.tasks->ended_outputs_bytes, 0);
}

static void the_oldest_outputs_make_room(void **state)
{
    for (int i = 0; i <= ENDED_OUTPUTS_MAX; i++)
        run_task("a", "1");
    assert_string_equal(output_of("a", 0), NONE);
    assert_string_not_equal(output_of("a", 1), NONE);
}

static void a_node_keeps_a_limited_number_of_bytes(void **state)
{
    enum { ITEM_BYTES = 60000, ITEMS_N = 15, ENTITIES_N = 20 };
    static char item[ITEM_BYTES];
    char id[16];
    snprintf(item, sizeof item, "\"%0*d\"", ITEM_BYTES - 3, 0);
    for (uint32_t i = 0; i < ENTITIES_N; i++) {
        snprintf(id, sizeof id, "%u", i);
        call(id, "start", "work");
        for (int k = 0; k < ITEMS_N; k++)
            say_now(i, "emit", item);
        testcluster_run(&t, 1000);
    }
    for (uint32_t i = 0; i < ENTITIES_N; i++)
        say_now(i, "finish", "\"OK\",0");
    testcluster_run(&t, 1000);
    assert_in_range(t.nodes[0].rt->entities.tasks->ended_outputs_bytes,
                    ENDED_OUTPUTS_NODE_BYTES - (1 << 20), ENDED_OUTPUTS_NODE_BYTES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        JOB_TEST(an_ended_task_is_listed_on_request_until_it_expires),
        JOB_TEST(a_retried_parked_task_replaces_its_ended_output),
        JOB_TEST(deleting_or_unloading_drops_the_output),
        JOB_TEST(the_oldest_outputs_make_room),
        JOB_TEST(a_node_keeps_a_limited_number_of_bytes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
