/* Invocations that wait for others: these may need the same worker, and must get it before the
 * first ones are answered. */
#include "tests/sim/workers/test_workers.h"

static const enum troupe_status ALL_OK[CALLS_MAX];

enum { SOON_MS = 500 /* questions time out after 2000 */ };

static void end_soon(struct testcluster_peer *p)
{
    testcluster_run(&t, SOON_MS);
    assert_non_null(testcluster_answered(p));
    end(p, ALL_OK);
}

/* ---- invocations whose worker has died are tried one at a time ---- */

/* The one that is tried first asks the entity of the next one. */
static void one_asks_the_next_one(void **state)
{
    (void)state;
    expect_in("a", "[]");
    fakes.answer_ns = 50 * TESTCLUSTER_MS;
    struct testcluster_peer *p = begin((told[]){{"a", "ask", "{\"to\":\"b\",\"own\":1,\"n\":2}"},
                                                {"b", "put", "{\"n\":3}"},
                                                {NULL}},
                                       5000);
    testcluster_run(&t, 20);
    fake_workers_kill(&fakes, &t, N1, 0);
    fake_workers_start(&fakes, &t, N1, 0);
    end_soon(p);
    expect_in("a", "[1]");
    expect_in("b", "[3,2]");
}

/* The one that is tried asks an entity that nobody suspects of anything. */
static void one_asks_somebody_new(void **state)
{
    (void)state;
    expect_in("a", "[]");
    fakes.dies_n = 1;
    end_soon(begin((told[]){{"a", "ask", "{\"to\":\"b\",\"own\":1,\"n\":2}"}, {NULL}}, 5000));
    assert_int_equal(fakes.deaths_n, 1);
    expect_in("b", "[2]");
}

/* The worker that is to try an invocation has another one, which waits for the entity of the first.
 */
static void the_only_worker_left_waits_for_one(void **state)
{
    (void)state;
    begin_anew((struct fake_workers){.answer_ns = 50 * TESTCLUSTER_MS,
                                     .restart_ns = 5000 * TESTCLUSTER_MS},
               2);
    expect_in("a", "[]");
    expect_in("b", "[]");
    uint64_t frames_n[] = {fakes.all[N1][0].frames_n, fakes.all[N1][1].frames_n};
    struct testcluster_peer *b = begin((told[]){{"b", "put", "{\"n\":3}"}, {NULL}}, 5000);
    testcluster_run(&t, 2);
    uint32_t has_b = fakes.all[N1][0].frames_n > frames_n[0] ? 0 : 1;
    struct testcluster_peer *a =
        begin((told[]){{"a", "ask", "{\"to\":\"b\",\"own\":1,\"n\":2}"}, {NULL}}, 5000);
    testcluster_run(&t, 20);
    assert_int_equal(fakes.all[N1][1 - has_b].frames_n, frames_n[1 - has_b] + 1);
    fake_workers_kill(&fakes, &t, N1, has_b);
    end_soon(b);
    end(a, ALL_OK);
    expect_in("b", "[3,2]");
}

/* Handlers that take long, as they wait for something outside, do so side by side. */
static void long_ones_do_not_wait_for_each_other(void **state)
{
    enum { N = 20 };
    struct testcluster_peer *all[N];
    char ids[N][24];
    (void)state;
    fakes.answer_ns = 1000 * TESTCLUSTER_MS;
    for (int i = 0; i < N; i++) {
        snprintf(ids[i], sizeof ids[i], "%d", i);
        all[i] = begin((told[]){{ids[i], "put", "{\"n\":1}"}, {NULL}}, 5000);
    }
    testcluster_run(&t, 100);
    fake_workers_kill(&fakes, &t, N1, 0);
    fake_workers_start(&fakes, &t, N1, 0);
    testcluster_run(&t, 2500);
    for (int i = 0; i < N; i++)
        end(all[i], ALL_OK);
    assert_int_equal(fakes.deaths_n, 1);
}

/* ---- several questions of one handler ---- */

/* The second one comes while the other entity is at the first one, or waits for a third entity. */
static void two_questions_are_no_circle(void **state)
{
    (void)state;
    fakes.answer_ns = 50 * TESTCLUSTER_MS;
    expect(call("a", "ask", "{\"to\":\"b\",\"n\":1,\"own\":9,\"also\":2}"), TROUPE_OK, NULL);
    testcluster_run(&t, SOON_MS);
    expect_in("b", "[1,2]");
    expect(call("a", "ask",
                "{\"to\":\"b\",\"then\":{\"to\":\"c\",\"n\":3,\"own\":4},\"own\":9,\"also\":5}"),
           TROUPE_OK, NULL);
    testcluster_run(&t, SOON_MS);
    expect_in("b", "[1,2,4,5]");
    expect_in("c", "[3]");
}

/* The first invocation is asked again after its worker's death, and so is its question, while what
 * the question has led to comes back. */
static void a_circle_is_found_after_a_death(void **state)
{
    (void)state;
    expect_in("a", "[]");
    fakes.answer_ns = 50 * TESTCLUSTER_MS;
    struct testcluster_peer *b = begin((told[]){{"b", "put", "{\"n\":1}"}, {NULL}}, 5000);
    testcluster_run(&t, 2);
    struct testcluster_peer *a = begin(
        (told[]){{"a", "ask", "{\"to\":\"b\",\"then\":{\"to\":\"a\",\"n\":5}}"}, {NULL}}, 5000);
    testcluster_run(&t, 18);
    fake_workers_kill(&fakes, &t, N1, 0);
    fake_workers_start(&fakes, &t, N1, 0);
    end_soon(b);
    assert_non_null(testcluster_answered(a));
    end(a, (enum troupe_status[]){TROUPE_FAILED_PRECONDITION});
}

static void delay(struct testcluster *tc, uint32_t n, const struct store_request *request,
                  struct testcluster_fate *fate)
{
    (void)tc, (void)n, (void)request;
    fate->to_ns = 200 * TESTCLUSTER_MS;
}

/* Else a crash could take back what the other entity has heard of. */
static void a_question_leaves_when_all_before_it_is_saved(void **state)
{
    (void)state;
    expect_in("a", "[]");
    expect_in("b", "[]");
    uint64_t ran_n = fakes.ran_n;
    t.on_store = delay;
    struct testcluster_peer *put = begin((told[]){{"a", "put", "{\"n\":1}"}, {NULL}}, 5000);
    testcluster_run(&t, 10);
    struct testcluster_peer *ask =
        begin((told[]){{"a", "ask", "{\"to\":\"b\",\"own\":2,\"n\":3}"}, {NULL}}, 5000);
    testcluster_run(&t, 100);
    assert_int_equal(fakes.ran_n - ran_n, 1); /* only `put` */
    end(put, ALL_OK);
    end(ask, ALL_OK);
    expect_in("b", "[3]");
}

/* ---- handlers that do not return ---- */

/* An invocation is behind the handler that hangs, and another one comes later. */
static void who_hangs_holds_up_nobody(void **state)
{
    (void)state;
    begin_anew((struct fake_workers){.answer_ns = 1000}, 1);
    expect_in("a", "[]");
    struct testcluster_peer *hangs = begin((told[]){{"bad", "hang", "{}"}, {NULL}}, 30000);
    struct testcluster_peer *behind = begin((told[]){{"a", "put", "{\"n\":1}"}, {NULL}}, 5000);
    testcluster_run(&t, 450);
    struct testcluster_peer *later = begin((told[]){{"b", "put", "{\"n\":1}"}, {NULL}}, 5000);
    end_soon(later);
    end_soon(behind);
    assert_int_equal(fakes.ended_n, 0); /* the handler may yet return */
    assert_int_equal(fakes.helped_n, 1);
    end(hangs, (enum troupe_status[]){TROUPE_INTERNAL});
    expect_in("a", "[1]");
    expect_in("b", "[1]");
}

/* The only worker wants no more invocations, and is not done with what it has. */
static void who_leaves_holds_up_nobody(void **state)
{
    (void)state;
    expect_in("a", "[]");
    fakes.answer_ns = 150 * TESTCLUSTER_MS;
    struct testcluster_peer *a = begin((told[]){{"a", "put", "{\"n\":1}"}, {NULL}}, 5000);
    testcluster_run(&t, 2);
    fake_workers_leave(&fakes, &t, N1, 0);
    testcluster_run(&t, 2);
    struct testcluster_peer *b = begin((told[]){{"b", "put", "{\"n\":2}"}, {NULL}}, 5000);
    end_soon(b);
    end(a, ALL_OK);
    assert_int_equal(fakes.helped_n, 1);
    assert_int_equal(fakes.unwanted_n, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(one_asks_the_next_one),
        TEST(one_asks_somebody_new),
        TEST(the_only_worker_left_waits_for_one),
        TEST(long_ones_do_not_wait_for_each_other),
        TEST(two_questions_are_no_circle),
        TEST(a_circle_is_found_after_a_death),
        TEST(a_question_leaves_when_all_before_it_is_saved),
        TEST(who_hangs_holds_up_nobody),
        TEST(who_leaves_holds_up_nobody),
    };
    return cmocka_run_group_tests_name("workers_waits", tests, NULL, NULL);
}
