/* Which event tells a subscriber of the events that it has lost (node/entities/run/subscriber.c).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/entities/entities_impl.h"
#include "node/workers/entity/state.h"
#include "tests/unit/node/entities/alone.h"

#define HELLO                                                                                      \
    "{\"protocol\":1,\"kinds\":[{\"name\":\"tally\",\"handles\":[\"event\"],"                      \
    "\"methods\":[{\"name\":\"add\"}]}]}"

static struct alone a;
static struct entity *e;

static void open_active(const struct worker_hello *worker)
{
    struct caller get;
    alone_open_with(&a, worker);
    alone_call(&a, &get, "a", TALLY_GET, 0);
    alone_store(&a, 0);
    e = table_find(entities_table(&a.es, alone_partition_id("a")), get.request.calls[0].hash, 0,
                   troupe_bytes_of("a"));
}

/* Subscribes anew. resumes: as a `start` from a saved state does, with unknown losses. */
static void subscribe(const char *topic, bool resumes)
{
    struct troupe_ctx ctx;
    context__open(&ctx, &a.es, e, NULL);
    ctx.resumes = resumes;
    troupe_unsubscribe(&ctx, topic);
    assert_int_equal(troupe_subscribe(&ctx, topic), 0);
    context__close(&ctx);
}

static void tell(const char *topic)
{
    struct letter *l = letter_new(&a.p.calls, MESSAGE_EVENT, 0, 0, e->hash, troupe_bytes_of("a"),
                                  troupe_bytes(NULL, 0), troupe_bytes_of(topic));
    entities_hear(&a.es, &l->m);
}

static void an_unknown_number_of_losses_stays_unknown(void **state)
{
    (void)state;
    open_active(NULL);
    subscribe("news", true);
    a.p.self.phase = RUNTIME_SUSPENDED;
    tell("news");
    a.p.self.phase = RUNTIME_SERVING;
    tell("news");
    assert_int_equal(tally_infos.n, 1);
    assert_int_equal(tally_infos.missed, TROUPE_MISSED_SOME);
    alone_close(&a);
}

static void an_event_that_waits_through_a_restart_tells_of_unknown_losses(void **state)
{
    (void)state;
    open_active(NULL);
    subscribe("news", false);
    a.p.kinds.all[0].slow.many = true;
    tell("news");
    subscribe("news", true);
    entities_go_on(&a.es);
    assert_int_equal(tally_infos.n, 1);
    assert_int_equal(tally_infos.missed, TROUPE_MISSED_SOME);
    alone_close(&a);
}

static void each_topic_counts_its_own_losses(void **state)
{
    (void)state;
    open_active(NULL);
    subscribe("news", false);
    subscribe("sport", false);
    a.p.kinds.all[0].slow.many = true;
    tell("news");
    tell("sport");
    ownership_freeze(&a.p.ownership, alone_partition_id("a"));
    entities_go_on(&a.es); /* loses both */
    ownership_thaw(&a.p.ownership, alone_partition_id("a"));
    a.p.kinds.all[0].slow.many = false;
    tell("news");
    assert_int_equal(tally_infos.missed, 1);
    tell("sport");
    assert_int_equal(tally_infos.missed, 1);
    assert_int_equal(tally_infos.n, 2);
    alone_close(&a);
}

static void from_worker(const char *text)
{
    struct worker_frame *f = worker_frame_new(1, WORKER_FRAME, troupe_bytes_of(text));
    workers_step(&a.workers, f);
    free(f);
}

static void an_event_that_fails_in_a_worker_is_told_by_the_one_that_waits(void **state)
{
    (void)state;
    struct worker_hello hello;
    struct arena arena;
    char why[WORKER_WHY_BYTES];
    arena_init(&arena, 0, 0);
    assert_int_equal(
        worker_hello_read(&arena, troupe_bytes_of(HELLO), &invocation_callbacks, &hello, why), 0);
    open_active(&hello);
    from_worker("{\"hello\":" HELLO "}");
    subscribe("news", false);
    tell("news");
    tell("news");
    entities_collect(&a.es);
    assert_int_equal(a.workers.programs[0].out_n, 1);
    from_worker("{\"done\":[[1,[\"no result\"]]]}");
    assert_int_equal(e->mailbox_n, 1);
    assert_int_equal(letter_of(LIST_ENTRY(e->mailbox.next, struct message, link))->call_id, 1);

    ownership_freeze(&a.p.ownership,
                     alone_partition_id("a")); /* a worker's mailbox holds up a handoff */
    assert_false(partition_rest(&a.es, alone_partition_id("a"), 0));
    alone_close(&a);
    arena_close(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_unknown_number_of_losses_stays_unknown),
        cmocka_unit_test(an_event_that_waits_through_a_restart_tells_of_unknown_losses),
        cmocka_unit_test(each_topic_counts_its_own_losses),
        cmocka_unit_test(an_event_that_fails_in_a_worker_is_told_by_the_one_that_waits),
    };
    return cmocka_run_group_tests_name("missed", tests, NULL, NULL);
}
