/* Policies of queries. */
#include "node/kinds/policy.h"
#include "node/kinds/policy_record.h"
#include "node/runtime/runtime_impl.h"
#include "tests/sim/indexes/query_scenarios.h"

#define DENIED TROUPE_PERMISSION_DENIED

/* Checks the query, and the same live query. */
static void expect(struct client c, const char *kind, const char *index, const char *eq,
                   enum troupe_status status)
{
    char id[64];
    struct live l = {0};
    struct poller p = {.client = c, .all = &l, .n = 1};
    snprintf(id, sizeof id, "%s%s%s", index, eq[0] == '\0' ? "" : "/", eq);
    snprintf(l.topic, sizeof l.topic, "$query/%s/%s%s%s", kind, index,
             eq[0] == '\0' ? "" : "?eq=", eq);
    const struct result *r = end_query(begin_query(c, kind, id, ""));
    follow(&p, 200);
    if (r->status != status || (l.news_n > 0 ? l.last.status : p.refusal.status) != status ||
        (status == TROUPE_OK && l.news_n != 1))
        fail_msg("%s: '%s', live '%s%s'", l.topic, r->text, l.last.text, p.refusal.text);
}

static void rules_apply_to_each_caller_of_a_shared_query(void **state)
{
    const struct client ann = {.user = "ann", .marks = ACCESS_NEEDS_POLICY}, eve = {.user = "eve"};
    start_known(2);
    put("team", "x", "ann");
    expect(ann, "sale", "mine", "ann", TROUPE_OK);
    expect(eve, "sale", "mine", "ann", DENIED);
    expect(ann, "sale", "mine", "ann/x", DENIED);
    expect(BACKEND, "sale", "mine", "ann", TROUPE_UNAUTHENTICATED);
    expect(ann, "sale", "mine", "", TROUPE_INVALID_ARGUMENT);
    expect(ann, "sale", "by_team", "x", TROUPE_OK);
    expect(eve, "sale", "by_team", "x", DENIED);
    expect(ann, "sale", "by_team", "y", DENIED);
    expect(BACKEND, "sale", "public", "", TROUPE_OK);
    expect((struct client){.marks = ACCESS_BYPASS}, "sale", "hidden", "", TROUPE_OK);
    expect(ann, "sale", "hidden", "", DENIED);
    expect(ann, "sale", "hidden", "x", DENIED);
    expect(ann, "sale", "unknown", "", DENIED);
    expect(ann, "unknown", "all", "", DENIED);
    expect(eve, "show", "all", "", TROUPE_OK);
    expect(ann, "show", "all", "", DENIED);
    put("team", "x", "eve");
    expect(eve, "sale", "by_team", "x", TROUPE_OK);
}

static void a_revocation_ends_a_live_query(void **state)
{
    struct live l = {.topic = "$query/sale/by_team?eq=x"};
    struct poller p = {.client = {.node = 1, .user = "ann"}, .all = &l, .n = 1};
    start_known(2);
    put("team", "x", "ann");
    put("sale", "a", "x 1");
    follow(&p, 20000);
    assert_string_equal(l.last.text, "a ");
    assert_int_equal(l.news_n, 1);
    put("team", "x", "bob");
    follow(&p, 5000);
    assert_has(p.refusal.text, "no policy lets ann query index by_team of sale for x");
}

static void a_lost_policy_refuses(void **state)
{
    static const struct troupe_index index = SHOW_INDEX("public");
    static const struct troupe_kind unprotected =
        SHOW_KIND("sale", .indexes = &index, .indexes_n = 1);
    start_known(1);
    deploy(0, &show_kind, &unprotected);
    expect(BACKEND, "sale", "public", "", DENIED);
}

static void the_kind_that_gives_roles_is_a_parent(void **state)
{
    const struct kind sale = {.def = &sale_kind};
    assert_true(policy_may_inherit(&sale, &(struct kind){.name = troupe_bytes_of("team")}));
    assert_false(policy_may_inherit(&sale, &(struct kind){.name = troupe_bytes_of("show")}));
}

static void invalid_rules_are_refused(void **state)
{
    static const struct {
        struct troupe_index index;
        const char *why;
    } cases[] = {
        {SHOW_INDEX("i", .roles = "@self"), "without `by`"},
        {SHOW_INDEX("i", .roles = "member", .roles_of = "team"), "without `by`"},
        {SHOW_INDEX("i", .by = "g", .roles = "member"), "the kind that gives these roles"},
        {SHOW_INDEX("i", .by = "g", .roles = "member", .roles_of = "Team"), "the name of a kind"},
        {SHOW_INDEX("i", .roles = "@all"), "built-in roles"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct troupe_kind kind =
            SHOW_KIND("k", .indexes = &cases[i].index, .indexes_n = 1, .policy = &sale_policy);
        char why[256];
        assert_false(policy_is_valid(&kind, why, sizeof why));
        assert_has(why, cases[i].why);
    }
}

static void a_slow_read_does_not_outlast_a_revocation(void **state)
{
    start_known(1);
    put("team", "x", "ann");
    hold_next(STORE_QUERY);
    struct testcluster_peer *p =
        begin_query((struct client){.user = "ann"}, "sale", "by_team/x", "");
    testcluster_run(&t, 100);
    put("team", "x", "bob");
    testcluster_run(&t, 5000);
    testcluster_release(&t);
    assert_int_equal(end_query(p)->status, DENIED);
}

static void an_old_rule_never_shows_the_rows_of_a_stricter_release(void **state)
{
    static const struct troupe_index index = SHOW_INDEX("public", .version = 1, .roles = "@user");
    static const struct troupe_kind stricter =
        SHOW_KIND("sale", .indexes = &index, .indexes_n = 1, .policy = &sale_policy);
    size_t old_n = 0;
    start_known(1);
    deploy(1, &show_kind, &stricter);
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
    for (char id[] = "a"; id[0] <= 'z'; id[0]++) {
        put("sale", id, "x 1");
        old_n += ownership_is_owned(&t.nodes[0].rt->ownership, entity_partition_id("sale", id));
    }
    assert_in_range(old_n, 1, 25);
    const struct result *r =
        end_query(begin_query(BACKEND, "sale", "public", "{\"partial\":true}"));
    assert_int_equal(r->rows_n, old_n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(rules_apply_to_each_caller_of_a_shared_query),
        SCENARIO(a_revocation_ends_a_live_query),
        SCENARIO(a_lost_policy_refuses),
        SCENARIO(the_kind_that_gives_roles_is_a_parent),
        SCENARIO(invalid_rules_are_refused),
        SCENARIO(a_slow_read_does_not_outlast_a_revocation),
        SCENARIO(an_old_rule_never_shows_the_rows_of_a_stricter_release),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
