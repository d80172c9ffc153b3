/* The spellings of a query's options, and the advice in its refusals. */
#include "tests/sim/indexes/query_scenarios.h"

static void start_typed(void)
{
    static const struct troupe_index indexes[] = {SHOW_INDEX("all"),
                                                  SHOW_INDEX("dates", .order_types = "date"),
                                                  SHOW_INDEX("texts", .order_types = "string")};
    static const struct troupe_kind typed = SHOW_KIND("show", .indexes = indexes, .indexes_n = 3);
    deploy(0, &typed, &sale_kind);
    put("show", "a", "x 1803859199999");
    put("show", "b", "x 1803859200000");
}

static void a_date_bound_must_be_unambiguous(void **state)
{
    start_typed();
    assert_has(shows("all", "{\"to\":\"2027-03-01\"}")->text, "ambiguous");
    assert_string_equal(shows("all", "{\"to\":\"2027-03-01 gig\"}")->text, "a b ");
    assert_string_equal(shows("texts", "{\"to\":\"2027-03-01\"}")->text, "a b ");
    assert_string_equal(shows("all", "{\"to\":{\"$date\":\"2027-03-01\"}}")->text, "a ");
    assert_string_equal(shows("dates", "{\"to\":[{\"$date\":\"2027-03-01\"}]}")->text, "a ");
    assert_has(shows("all", "{\"to\":{\"$date\":7}}")->text, "a valid date");
    assert_has(shows("dates", "{\"to\":{\"$date\":\"2027-03-01\",\"x\":1}}")->text,
               "a date, a number");
}

static void a_topic_takes_common_spellings(void **state)
{
    static const char *const cases[][3] = {
        {"all?from=2027-03-01", "b "},
        {"dates?to=2027-03-01T01:00%2B01:00", "a "},
        {"all?from=&to=&after=&reverse=True", "b a "},
        {"all?after=null&reverse=FALSE", "a b "},
        {"dates?to=2027-03-01T01:00+01:00", NULL, "%2B"},
        {"all?to=2027-02-30", NULL, "a valid date"},
        {"all?to=2027-03-01%22", NULL, "must be JSON"},
        {"texts?to=2027-03-01", NULL, "with its quotes"},
        {"all?partial=yes", NULL, "expected true or false"},
        {"byCity", NULL, "snake_case"},
    };
    static struct live all[sizeof cases / sizeof cases[0]];
    struct poller p = {.all = all, .n = sizeof all / sizeof all[0]};
    start_typed();
    for (size_t i = 0; i < p.n; i++)
        snprintf(all[i].topic, sizeof all[i].topic, "$query/show/%s", cases[i][0]);
    follow(&p, 3000);
    for (size_t i = 0; i < p.n; i++) {
        if (cases[i][1] != NULL)
            assert_string_equal(all[i].last.text, cases[i][1]);
        else
            assert_has(all[i].last.text, cases[i][2]);
    }
}

static void an_incomplete_index_says_so(void **state)
{
    start_incomplete();
    assert_has(shows("all", "")->text, "is still being built");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_date_bound_must_be_unambiguous),
        SCENARIO(a_topic_takes_common_spellings),
        SCENARIO(an_incomplete_index_says_so),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
