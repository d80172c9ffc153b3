/* How operators see and change large backlogs: metrics, status, $plans and exports. */
#include "tests/sim/entities/mill.h"

static struct troupe_kind
    own_mill; /* a copy, whose `info` a test can remove to get parked messages */
#define SCENARIOS_KINDS &own_mill

#include "inventory.pb-c.h"
#include "node/ops/saved_plans.h"
#include "node/runtime/runtime_impl.h"
#include "tests/sim/fixtures/scenarios.h"

enum { HOUR_MS = 3600000 };

static struct backlog_config limits;
static uint64_t memory_max;

static void tune(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->backlog = limits;
    config->memory_bytes_max = memory_max;
}

static int open_mills(void **state)
{
    mill_script = (struct mill_script){0};
    limits = (struct backlog_config){0};
    memory_max = 0;
    own_mill = mill_kind;
    open_scenario(state);
    t.tune = tune;
    return 0;
}

static enum troupe_status order(const char *id, const char *method, struct mill_order o)
{
    return testcluster_call(&t, 0, "mill", id, method, troupe_bytes(&o, sizeof o), 0, 20000).status;
}

static struct testcluster_answer try_ask(const char *kind, const char *id, const char *method,
                                         const ProtobufCMessage *request)
{
    static uint8_t packed[512];
    size_t len = request == NULL ? 0 : protobuf_c_message_pack(request, packed);
    return testcluster_call(&t, 0, kind, id, method, troupe_bytes(packed, len), 0, 20000);
}

static bool reports(const char *method, const char *text)
{
    struct testcluster_answer a = try_ask("$node", "self", method, NULL);
    return memmem(a.payload.data, a.payload.len, text, strlen(text)) != NULL;
}

/* ---- metrics and status ---- */

static void status_names_a_slowed_entity_and_its_recipient(void **state)
{
    limits.slowed_above = 100;
    start_calm(1);
    mill_script.all = TROUPE_UNAVAILABLE;
    assert_int_equal(order("a", "send", (struct mill_order){.to = "c", .count = 10}), 0);
    assert_int_equal(order("a", "send", (struct mill_order){.to = "b", .count = 200}), 0);
    testcluster_run(&t, 2000);
    assert_true(reports("metrics", "\ntroupe_entities_slowed 1\n"));
    assert_false(reports("metrics", "\ntroupe_backlog_bytes 0\n"));
    assert_true(reports("status", "mill/a is slowed by its backlog"));
    assert_true(
        reports("status", "210 pending messages; its slowest recipient is mill/b, with 200"));
    mill_script.all = TROUPE_OK;
    testcluster_run(&t, 20000);
    assert_true(reports("metrics", "\ntroupe_entities_slowed 0\n"));
    assert_true(reports("metrics", "\ntroupe_backlog_bytes 0\n"));
    assert_false(reports("status", "slowed"));
}

static void expect_refusal(const char *advice)
{
    start_calm(1);
    assert_int_equal(order("a", "send", (struct mill_order){.to = "b", .count = 10000}),
                     TROUPE_RESOURCE_EXHAUSTED);
    testcluster_run(&t, 2000);
    assert_true(reports("metrics", "\ntroupe_backlog_refusals_total 1\n"));
    assert_true(reports("status", "mill/a could not add") && reports("status", advice));
    testcluster_run(&t, 60000);
    assert_false(reports("status", "backlog_full"));
}

static void status_names_backlog_max(void **state)
{
    limits.bytes_max = 100 << 10;
    expect_refusal("raise backlog-max");
}

static void status_names_memory_max(void **state)
{
    memory_max = 4 << 20;
    expect_refusal("raise memory-max");
}

/* ---- $plans ---- */

struct seen {
    size_t reminders_n, messages_n, parked_n, changed_n, calls_n;
};

/* Follows `next` to the end, as a client does. */
static struct seen walk(const Troupe__Rpc__PlansRequest *first)
{
    struct seen seen = {0};
    Troupe__Rpc__Plans *page = NULL;
    do {
        struct testcluster_answer a =
            try_ask("mill", "a", "$plans", page == NULL ? &first->base : &page->next->base);
        assert_string_equal(a.message, "");
        troupe__rpc__plans__free_unpacked(page, NULL);
        page = troupe__rpc__plans__unpack(NULL, a.payload.len, a.payload.data);
        seen.reminders_n += page->n_reminders;
        seen.messages_n += page->n_messages;
        seen.changed_n += page->changed;
        for (size_t i = 0; i < page->n_messages; i++)
            seen.parked_n += page->messages[i]->parked;
        assert_true(++seen.calls_n < 100);
        testcluster_run(&t, 3000);
    } while (page->next != NULL);
    troupe__rpc__plans__free_unpacked(page, NULL);
    return seen;
}

static void plan_many(void)
{
    start_calm(1);
    assert_int_equal(order("a", "remind", (struct mill_order){.count = 4500, .delay_ms = HOUR_MS}),
                     0);
    assert_int_equal(
        order("a", "send", (struct mill_order){.to = "b", .count = 2500, .delay_ms = HOUR_MS}), 0);
}

static void plans_are_listed_in_pages(void **state)
{
    Troupe__Rpc__PlansRequest request = TROUPE__RPC__PLANS_REQUEST__INIT;
    plan_many();
    struct seen seen = walk(&request);
    assert_true(seen.reminders_n == 4500 && seen.messages_n == 2500 && seen.calls_n == 3);
    request.messages = true;
    seen = walk(&request);
    assert_true(seen.reminders_n == 0 && seen.messages_n == 2500 && seen.calls_n == 2);
}

/* Each retried message is parked again before the next call, at the end of the outbox. */
static void a_change_reaches_each_parked_message_once(void **state)
{
    enum { MANY = 10500 };
    Troupe__Rpc__PlansRequest list = TROUPE__RPC__PLANS_REQUEST__INIT, change = list;
    own_mill.info = NULL;
    start_calm(1);
    mill_script.all = TROUPE_NOT_FOUND;
    assert_int_equal(order("a", "send", (struct mill_order){.count = MANY}), 0);
    testcluster_run(&t, 10000);
    assert_int_equal(walk(&list).parked_n, MANY);
    change.retry = change.quiet = true;
    struct seen seen = walk(&change);
    assert_true(seen.changed_n == MANY && seen.calls_n == 2 && seen.messages_n == 0);
    assert_int_equal(mill_script.runs_n, 2 * MANY);

    change.retry = false;
    change.drop = true;
    assert_int_equal(walk(&change).changed_n, MANY);
    assert_int_equal(walk(&list).messages_n, 0);
}

/* ---- exports ---- */

static void an_export_lists_calls_that_are_in_entries(void **state)
{
    static char kind[] = "mill";
    size_t reminders_n = 0, messages_n = 0;
    plan_many();
    assert_int_equal(order("z", "remind", (struct mill_order){.count = 1, .delay_ms = HOUR_MS}), 0);
    Troupe__Rpc__Export *page = NULL;
    Troupe__Rpc__ExportRequest request = TROUPE__RPC__EXPORT_REQUEST__INIT;
    request.kind = kind;
    request.ids = (ProtobufCBinaryData[]){{1, (uint8_t[]){'a'}}, {1, (uint8_t[]){'z'}}};
    request.n_ids = 2;
    request.pending = true;
    do {
        struct testcluster_answer a = try_ask("$node", "self", "export", &request.base);
        assert_string_equal(a.message, "");
        troupe__rpc__export__free_unpacked(page, NULL);
        page = troupe__rpc__export__unpack(NULL, a.payload.len, a.payload.data);
        assert_int_equal(page->answered, 1);
        for (size_t i = 0; i < page->entities[0]->n_pending; i++) {
            const Troupe__Rpc__PendingCall *call = page->entities[0]->pending[i];
            assert_int_equal(call->payload.len, sizeof(struct mill_order));
            *(call->to.len == 0 ? &reminders_n : &messages_n) += 1;
        }
        request.n_ids = 1;
        request.pending_from = page->entities[0]->more_pending;
    } while (request.pending_from.len > 0);
    troupe__rpc__export__free_unpacked(page, NULL);
    assert_true(reminders_n == 4500 && messages_n == 2500);
}

static struct arena kept;
static struct store_row first_row;

static void keep_first_row(struct testcluster *tc, uint32_t n, const struct store_request *r,
                           struct testcluster_fate *fate)
{
    if (r->op != STORE_SAVE || r->u.save.rows_n == 0 || first_row.plans.len > 0)
        return;
    first_row.plans = arena_copy(&kept, r->u.save.rows[0].plans);
    first_row.envelope = arena_copy(&kept, r->u.save.rows[0].envelope);
}

/* The row is read as it was sent, and the store's answers are left empty. */
static void entries_are_read_from_a_row_that_is_not_applied(void **state)
{
    struct saved_entries page = {0};
    size_t reminders_n = 0;
    arena_init(&kept, 0, 0);
    t.on_store = keep_first_row;
    plan_many();
    do {
        struct store_request request;
        struct plans *p;
        saved_plans_ask(&page, 0, &first_row, page.next, &request);
        assert_true(saved_plans_read(&first_row, &page, &kept, &p));
        reminders_n += p->reminders_n;
        plans_free(p);
    } while (page.next.len > 0);
    assert_int_equal(reminders_n, 4500);
    arena_close(&kept);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_mills, close_scenario)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(status_names_a_slowed_entity_and_its_recipient),
        TEST(status_names_backlog_max),
        TEST(status_names_memory_max),
        TEST(plans_are_listed_in_pages),
        TEST(a_change_reaches_each_parked_message_once),
        TEST(an_export_lists_calls_that_are_in_entries),
        TEST(entries_are_read_from_a_row_that_is_not_applied),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
