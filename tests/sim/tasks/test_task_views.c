/* Lists, metrics and health conditions of tasks. */
#include "inventory.pb-c.h"
#include "tests/sim/tasks/jobs.h"

static struct testcluster_answer query(const char *method, const ProtobufCMessage *request)
{
    static uint8_t packed[512];
    size_t len = request == NULL ? 0 : protobuf_c_message_pack(request, packed);
    return testcluster_call(&t, 0, "$node", "self", method, troupe_bytes(packed, len), 0, 20000);
}

static bool reports(const char *method, const char *text)
{
    struct testcluster_answer a = query(method, NULL);
    assert_int_equal(a.status, TROUPE_OK);
    return memmem(a.payload.data, a.payload.len, text, strlen(text)) != NULL;
}

#define assert_metric(line) assert_true(reports("metrics", "\n" line "\n"))

/* Returns how many different tasks in this phase the pages list; only `key`, unless it is NULL. */
static size_t count_saved(const char *phase, const char *key)
{
    json_t *keys = json_object();
    Troupe__Rpc__SavedTasks *page = NULL;
    Troupe__Rpc__SavedTasksRequest first = TROUPE__RPC__SAVED_TASKS_REQUEST__INIT;
    do {
        struct testcluster_answer a =
            query("saved_tasks", page == NULL ? &first.base : &page->next->base);
        assert_string_equal(a.message, "");
        troupe__rpc__saved_tasks__free_unpacked(page, NULL);
        page = troupe__rpc__saved_tasks__unpack(NULL, a.payload.len, a.payload.data);
        for (size_t i = 0; i < page->n_tasks; i++) {
            const Troupe__Rpc__PlannedTask *task = page->tasks[i];
            if (strcmp(task->phase, phase) == 0 && (key == NULL || strcmp(task->key, key) == 0))
                json_object_set_new(keys, task->key, json_true());
        }
    } while (page->next != NULL);
    troupe__rpc__saved_tasks__free_unpacked(page, NULL);
    size_t n = json_object_size(keys);
    json_decref(keys);
    return n;
}

static void call_many(int n, const char *method, const char *text)
{
    for (int i = 0; i < n; i++) {
        char id[16];
        snprintf(id, sizeof id, "e%d", i);
        call(id, method, text);
    }
}

static void metrics_count_by_name(void **state)
{
    call_many(4, "start", "single");
    testcluster_run(&t, 90000);
    assert_metric("troupe_tasks_running{task=\"single\"} 1");
    assert_metric("troupe_tasks_queued{task=\"single\"} 3");
    assert_metric("troupe_entities_overdue 0");
    assert_true(reports("metrics", "troupe_task_oldest_wait_seconds{task=\"single\"} 90"));
    say(0, "finish", "\"OK\",1");
    say(1, "finish", "\"NOT_FOUND\",\"no card\"");
    call("e3", "cancel", "single");
    assert_metric("troupe_tasks_total{task=\"single\",outcome=\"ok\"} 1");
    assert_metric("troupe_tasks_total{task=\"single\",outcome=\"failed\"} 1");
    assert_metric("troupe_tasks_total{task=\"single\",outcome=\"cancelled\"} 1");
    assert_metric("troupe_task_attempt_duration_seconds_bucket{task=\"single\",le=\"50.0\"} 1");
    assert_metric("troupe_task_attempt_duration_seconds_bucket{task=\"single\",le=\"100.0\"} 2");
    assert_metric("troupe_reminders_total 0");
}

static void a_task_without_a_worker_degrades_the_node(void **state)
{
    testcluster_run(&t, 60000);
    call("a", "start", "unknown");
    testcluster_run(&t, 29000);
    assert_false(reports("status", "task_unserved"));
    testcluster_run(&t, 2000);
    assert_true(reports("status", "no worker runs task unknown (1 queued)"));
    assert_metric("troupe_trouble{cause=\"task_unserved\",task=\"unknown\"} 1");
    call("a", "cancel", "unknown");
    testcluster_run(&t, 200);
    assert_false(reports("status", "task_unserved"));
}

static void a_restart_under_a_backlog_is_no_trouble(void **state)
{
    call_many(3, "start", "single");
    testcluster_run(&t, 60000);
    worker_event(0, 1, WORKER_FRAME, "{\"leave\":[]}");
    testcluster_run(&t, 25000);
    assert_metric("troupe_task_workers{task=\"single\"} 0");
    assert_false(reports("status", "task_unserved"));
    testcluster_run(&t, 6000);
    assert_true(reports("status", "task_unserved"));
    connect_worker(0, 1);
    testcluster_run(&t, 200);
    assert_false(reports("status", "task_unserved"));
}

static void parked_tasks_are_listed_without_loading_their_entities(void **state)
{
    kind = "deaf";
    call_many(70, "start", "once");
    assert_int_equal(count_saved("running", NULL), 70);
    for (uint32_t i = 0; i < 70; i++)
        say_now(i, "finish", "\"INTERNAL\",\"bad\"");
    testcluster_run(&t, 20000);
    assert_int_equal(count_saved("parked", NULL), 70);
    assert_int_equal(count_saved("parked", runs[5].key), 1);
    assert_int_equal(stats_of(0).entities_resident, 0);
    assert_true(reports("status", "70 messages, reminders or tasks are parked"));
}

static void a_long_backoff_is_listed_after_its_entity_has_stopped(void **state)
{
    worker_event(0, ++last_worker, WORKER_FRAME,
                 "{\"hello\":{\"protocol\":1,\"tasks\":[{\"name\":\"long\",\"attempts\":20}]}}");
    call("a", "start", "long");
    for (uint32_t i = 0; i < 9; i++) {
        await_run(i, 300000);
        say(i, "finish", "\"INTERNAL\",\"bad\"");
    }
    for (int i = 0; i < 100 && stats_of(0).entities_resident > 0; i++)
        testcluster_run(&t, 1000);
    assert_int_equal(stats_of(0).entities_resident, 0);
    assert_int_equal(count_saved("backoff", runs[0].key), 1);
    assert_metric("troupe_entities_overdue 0");
}

static void all_queued_tasks_are_listed(void **state)
{
    call_many(160, "fill", "unknown");
    assert_int_equal(count_saved("queued", NULL), 160 * 64);
}

enum { MANY = 2500 };

static void start_many(const char *id)
{
    for (int i = 0; i < MANY; i++) {
        char text[32];
        snprintf(text, sizeof text, "unknown %d", i);
        call(id, "start", text);
    }
    testcluster_run(&t, 1000);
}

static void tasks_in_entries_are_listed_from_the_store(void **state)
{
    start_many("a");
    call_many(70, "start", "unknown");
    start_many("z");
    assert_int_equal(count_saved("queued", NULL), 2 * MANY + 70);
}

static Troupe__Rpc__Plans *ask_plans(const Troupe__Rpc__PlansRequest *request)
{
    uint8_t packed[512];
    size_t len = protobuf_c_message_pack(&request->base, packed);
    struct testcluster_answer a =
        testcluster_call(&t, 0, "job", "a", "$plans", troupe_bytes(packed, len), 0, 20000);
    assert_string_equal(a.message, "");
    return troupe__rpc__plans__unpack(NULL, a.payload.len, a.payload.data);
}

static void an_entity_lists_pages_of_tasks_and_cancels_them_by_key(void **state)
{
    static char gone[] = "gone";
    Troupe__Rpc__PlansRequest request = TROUPE__RPC__PLANS_REQUEST__INIT;
    start_many("a");
    request.tasks = request.task_data = true;
    Troupe__Rpc__Plans *first = ask_plans(&request), *last = ask_plans(first->next);
    assert_int_equal(first->tasks_total, MANY);
    assert_int_equal(first->n_task_data + last->n_task_data, MANY);
    assert_string_equal(last->tasks[0]->label, "2000");
    assert_null(last->next);

    request.drop = request.quiet = true;
    request.keys = (char *[]){first->tasks[7]->key, gone, last->tasks[7]->key};
    request.n_keys = 3;
    Troupe__Rpc__Plans *some = ask_plans(&request);
    assert_true(some->changed == 2 && some->keys_done == 3 && some->n_tasks == 0);
    request.n_keys = 0;
    Troupe__Rpc__Plans *rest = ask_plans(&request);
    assert_int_equal(rest->changed, MANY - 2);
    Troupe__Rpc__Plans *all[] = {first, last, some, rest};
    for (size_t i = 0; i < 4; i++)
        troupe__rpc__plans__free_unpacked(all[i], NULL);
}

static void an_export_lists_only_tasks_that_will_call_a_method(void **state)
{
    static char kinds[][8] = {"deaf", "job"};
    Troupe__Rpc__ExportRequest request = TROUPE__RPC__EXPORT_REQUEST__INIT;
    request.ids = &(ProtobufCBinaryData){1, (uint8_t[]){'a'}};
    request.n_ids = 1;
    request.pending = true;
    for (size_t has_done = 0; has_done < 2; has_done++) {
        kind = request.kind = kinds[has_done];
        call("a", "start", "work");
        struct testcluster_answer a = query("export", &request.base);
        Troupe__Rpc__Export *reply =
            troupe__rpc__export__unpack(NULL, a.payload.len, a.payload.data);
        assert_int_equal(reply->entities[0]->n_pending, has_done);
        assert_true(!has_done || reply->entities[0]->pending[0]->task);
        troupe__rpc__export__free_unpacked(reply, NULL);
    }
}

static void invalid_requests_are_refused(void **state)
{
    Troupe__Rpc__TasksRequest list = TROUPE__RPC__TASKS_REQUEST__INIT;
    Troupe__Rpc__SavedTasksRequest saved = TROUPE__RPC__SAVED_TASKS_REQUEST__INIT;
    list.limit = 1001;
    saved.partition = 1 << 20;
    assert_int_equal(query("tasks", &list.base).status, TROUPE_INVALID_ARGUMENT);
    assert_int_equal(query("saved_tasks", &saved.base).status, TROUPE_INVALID_ARGUMENT);
    saved.partition = 0;
    saved.from_entry = (ProtobufCBinaryData){1, (uint8_t[]){'0'}}; /* of no entity */
    assert_int_equal(query("saved_tasks", &saved.base).status, TROUPE_INVALID_ARGUMENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        JOB_TEST(metrics_count_by_name),
        JOB_TEST(a_task_without_a_worker_degrades_the_node),
        JOB_TEST(a_restart_under_a_backlog_is_no_trouble),
        JOB_TEST(parked_tasks_are_listed_without_loading_their_entities),
        JOB_TEST(a_long_backoff_is_listed_after_its_entity_has_stopped),
        JOB_TEST(all_queued_tasks_are_listed),
        JOB_TEST(tasks_in_entries_are_listed_from_the_store),
        JOB_TEST(an_entity_lists_pages_of_tasks_and_cancels_them_by_key),
        JOB_TEST(an_export_lists_only_tasks_that_will_call_a_method),
        JOB_TEST(invalid_requests_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
