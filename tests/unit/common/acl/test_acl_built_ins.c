/* Tests access to each built-in method, by role and by wildcard, and the version line. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "common/acl/acl.h"
#include "common/acl/queries.h"
#include "common/base/built_in.h"
#include "troupe/error.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

/* ---- the table ---- */

/* A way in which the caller ann can have access to venue/ann. */
struct column {
    const char *rules;
    enum acl_way way;
    const char *claimed;
    const char *caller; /* NULL: ann */
    bool has_logins;
};

#define STAR "allow r venue *\n"

/* clang-format off */
static const struct column COLUMNS[] = {
    /* a-f: built-in roles */
    {.rules = "bind view ann"},
    {.rules = "bind read ann"},
    {.rules = "bind write ann"},
    {.rules = "bind observe ann"},
    {.rules = "bind operate ann"},
    {.rules = "bind impersonate ann"},
    /* g-n: `*` for backends, and for custom roles that are bound by name or claim */
    {.rules = STAR "bind r ann"},
    {.rules = STAR "bind r *"},
    {.rules = STAR "bind r @anybody", .caller = ACL_ANYBODY},
    {.rules = "bind write @anybody", .caller = ACL_ANYBODY},
    {.rules = STAR "bind r * jwt:ann", .way = ACL_SIGNED},
    {.rules = STAR "bind r *", .way = ACL_SIGNED, .claimed = "r"},
    {.rules = STAR "bind r ann", .way = ACL_IMPERSONATED},
    {.rules = "bind write role:sales", .way = ACL_SIGNED, .claimed = "sales"},
    /* o-y: `*` for end users */
    {.rules = "allow r venue ${sub} *\nbind r ann"},
    {.rules = "allow r venue ${sub} *\nbind r jwt:ann", .way = ACL_SIGNED},
    {.rules = STAR "bind r *", .way = ACL_SIGNED},
    {.rules = STAR "bind r jwt:*", .way = ACL_SIGNED},
    {.rules = STAR "bind r @anybody", .way = ACL_SIGNED},
    {.rules = STAR "bind r *", .way = ACL_IMPERSONATED},
    {.rules = STAR "bind r jwt:**", .way = ACL_IMPERSONATED},
    {.rules = "bind write *", .way = ACL_SIGNED},
    {.rules = STAR "bind r *\nbind view jwt:ann", .way = ACL_SIGNED},
    {.rules = STAR "bind r @anybody", .caller = ACL_ANYBODY, .has_logins = true},
    {.rules = "bind write @anybody", .caller = ACL_ANYBODY, .has_logins = true},
    /* z, A-C: other patterns */
    {.rules = "allow r venue @read\nbind r ann"},
    {.rules = "allow r venue ${sub} *s\nbind r ann"},
    {.rules = "allow r venue ${sub} $*\nbind r ann"},
    {.rules = "bind operate ann\ndeny * venue ${sub} *"},
    /* D: a privileged role has no end users */
    {.rules = "bind operate @anybody", .caller = ACL_ANYBODY, .has_logins = true},
};

/* Per column, Y: the ACL allows the method, with or without the line `version 2`.
 * The node refuses $later, $task, $roles and $index from all clients, whatever the ACL says. */
static const char *const ROWS[][2] = {
    /*                abcdef ghijklmn opqrstuvwxy zABC D */
    {"$import",      "....Y. ........ ........... ..Y. Y"},
    {"$purge",       "....Y. ........ ........... ..Y. Y"},
    {"$keeper",      "....Y. ........ ........... ..Y. Y"},
    {"$entries",     "....Y. ........ ........... ..Y. Y"},
    {"$history",     "....Y. ........ ........... ..Y. Y"},
    {"$clear_history", "....Y. ........ ........... ..Y. Y"},
    {"$view",        "YYY.Y. YYYYYYYY YYYYYYYYYYY Y.Y. Y"},
    {"$output",      "YYY.Y. YYYYYYYY YYYYYYYYYYY Y.Y. Y"},
    {"$get",         ".YY.Y. ...Y...Y .......Y..Y ..Y. Y"},
    {"$plans",       "..Y.Y. ...Y...Y ........... ..Y. Y"},
    {"$later",       "..Y.Y. ...Y...Y .......Y..Y ..Y. Y"},
    {"$task",        "..Y.Y. ...Y...Y .......Y..Y ..Y. Y"},
    {"$roles",       "..Y.Y. ...Y...Y .......Y..Y ..Y. Y"},
    {"$index",       "..Y.Y. ...Y...Y .......Y..Y ..Y. Y"},
    {"$query",       ".YY.Y. ...Y...Y .......Y..Y .... Y"},
    /* The row says who may put the writing method `book` into a transaction. */
    {"$transaction", "..Y.Y. YY.Y...Y ........... ..Y. Y"},
};
/* clang-format on */

static struct acl *open_acl(const char *version, const char *rules)
{
    struct acl *acl = NULL;
    char text[256], errmsg[ACL_ERRMSG_BYTES] = "";
    snprintf(text, sizeof text, "%s%s", version, rules);
    if (acl_open(&acl, troupe_bytes_of(text), errmsg) != 0)
        fail_msg("%s", errmsg);
    return acl;
}

/* Asks the rules, the compiled table and the explanation, which must agree. */
static bool allows(const char *version, const struct column *column, int built_in)
{
    const char *caller = column->caller != NULL ? column->caller : "ann";
    const char *name = built_in == METHOD_TRANSACTION ? "book" : method_built_in(built_in)->name;
    const struct acl_method method = {"venue", name, method_has(built_in, BUILT_IN_READS)};
    const struct acl_call call = {troupe_bytes_of("venue"), troupe_bytes_of("ann"),
                                  troupe_bytes_of(name)};
    struct acl *acl = open_acl(version, column->rules);
    struct acl_reason reason;
    if (column->has_logins)
        acl_expect_logins(acl);
    struct acl_standing has =
        acl_standing(acl, caller, column->way, troupe_bytes_of(column->claimed));
    enum acl_verdict verdict = acl_decide(acl, caller, &has, &call);
    assert_int_equal(acl_compile(acl, &method, 1), 0);
    if (built_in == METHOD_TRANSACTION) {
        verdict = acl_decide_transaction(acl, caller, &has, &call);
    } else {
        assert_int_equal(acl_decide(acl, caller, &has, &call), verdict);
        assert_int_equal(acl_explain(acl, caller, &has, &call, &reason), verdict);
    }
    acl_close(acl);
    return verdict == ACL_ALLOWED;
}

static const char *row_of(const char *method)
{
    for (size_t i = 0; i < sizeof ROWS / sizeof ROWS[0]; i++)
        if (strcmp(ROWS[i][0], method) == 0)
            return ROWS[i][1];
    fail_msg("the table has no row for %s: decide who may call it", method);
    return "";
}

static void each_built_in_method_has_its_callers(void **state)
{
    (void)state;
    for (int built_in = BUILT_IN_FIRST; built_in < BUILT_IN_END; built_in++) {
        const char *name = method_built_in(built_in)->name, *cell = row_of(name);
        for (size_t c = 0; c < sizeof COLUMNS / sizeof COLUMNS[0]; c++, cell++) {
            cell += *cell == ' ';
            bool is_allowed = allows("", &COLUMNS[c], built_in);
            assert_int_equal(allows("version 2\n", &COLUMNS[c], built_in), is_allowed);
            char found = is_allowed ? 'Y' : '.';
            if (found != *cell)
                fail_msg("%s, column %zu: %c instead of %c, with\n%s", name, c, found, *cell,
                         COLUMNS[c].rules);
        }
        assert_string_equal(cell, "");
    }
}

/* ---- naming a method ---- */

static void a_rule_that_names_the_method_grants_it(void **state)
{
    (void)state;
    static const int named[] = {METHOD_GET, METHOD_PLANS, METHOD_TRANSACTION};
    for (size_t i = 0; i < sizeof named / sizeof named[0]; i++) {
        char rules[128];
        snprintf(rules, sizeof rules, "bind r *\nallow r venue ${sub} %s",
                 method_built_in(named[i])->name);
        const struct column column = {.rules = rules, .way = ACL_SIGNED};
        assert_true(allows("", &column, named[i]));
    }
}

static void a_pattern_denies_private_node_methods_but_does_not_grant_them(void **state)
{
    (void)state;
    static const char *const methods[] = {"failures", "saved_entities"};
    static const struct {
        const char *rules;
        enum acl_verdict verdict;
    } cases[] = {
        {"bind operate ann", ACL_ALLOWED},
        {"bind operate ann\ndeny * $node *", ACL_DENIED},
        {"bind r ann\nallow r $node *", ACL_DENIED},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct acl *acl = open_acl("", cases[i].rules);
        const struct acl_standing has = {.roles = acl_roles(acl, "ann")};
        for (size_t k = 0; k < sizeof methods / sizeof methods[0]; k++) {
            const struct acl_call call = {troupe_bytes_of("$node"), troupe_bytes_of("self"),
                                          troupe_bytes_of(methods[k])};
            assert_int_equal(acl_decide(acl, "ann", &has, &call), cases[i].verdict);
        }
        acl_close(acl);
    }
}

static void a_query_rule_matches_only_its_groups(void **state)
{
    (void)state;
    char longest[300];
    snprintf(longest, sizeof longest, "mine/%0255d", 1);
    const struct {
        const char *rules, *id;
        enum acl_verdict verdict;
    } cases[] = {
        {"allow r sale mine/${sub} $query", "mine/ann", ACL_ALLOWED},
        {"allow r sale mine/${sub} $query", "mine/ann/x", ACL_DENIED},
        {"allow r sale mine/${sub} $query", "mine/x/ann", ACL_DENIED},
        {"allow r sale mine/* $query", longest, ACL_ALLOWED},
        {"allow r sale $query\ndeny r sale mine/0* $query", longest, ACL_DENIED},
        {"allow r sale $query\ndeny r sale *", "all", ACL_DENIED},
        {"allow r sale @policy", "all", ACL_BY_POLICY},
        {"allow r sale ${sub} @policy", "ann", ACL_DENIED},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct acl *acl = open_acl("bind r ann\n", cases[i].rules);
        const struct acl_standing has = {.roles = acl_roles(acl, "ann")};
        const struct acl_call call = {troupe_bytes_of("sale"), troupe_bytes_of(cases[i].id),
                                      troupe_bytes_of("$query")};
        assert_int_equal(acl_decide(acl, "ann", &has, &call), cases[i].verdict);
        assert_int_equal(acl_compile(acl, &(struct acl_method){"sale", "pay", false}, 1), 0);
        assert_int_equal(acl_decide(acl, "ann", &has, &call), cases[i].verdict);
        acl_close(acl);
    }
}

static void a_built_in_role_cannot_list_hidden_entities(void **state)
{
    (void)state;
    static const struct {
        const char *rules;
        enum acl_verdict verdict;
        uint32_t line;
    } cases[] = {
        {"deny write sale x *\ndeny read sale vip-* *", ACL_DENIED, 3},
        {"deny * sale 7 $view", ACL_DENIED, 2},
        {"deny * * $get", ACL_DENIED, 2},
        {"deny read sale 7 @read", ACL_DENIED, 2},
        {"deny read sale 7 pay\ndeny read gig 7 *\ndeny write sale 7 *", ACL_ALLOWED, 0},
        {"deny read sale 7 *\nallow read * $query", ACL_ALLOWED, 3},
        {"deny read sale 7 *\nallow read sale all $query", ACL_ALLOWED, 3},
        {"deny read sale 7 *\nallow read sale other $query", ACL_DENIED, 2},
        {"deny read sale 7 $get\ndeny read sale $query", ACL_DENIED, 3},
        {"deny read sale 7 *\nallow read sale @policy", ACL_BY_POLICY, 3},
    };
    const struct acl_call call = {troupe_bytes_of("sale"), troupe_bytes_of("all"),
                                  troupe_bytes_of("$query")};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct acl *acl = open_acl("bind read ann\n", cases[i].rules);
        const struct acl_standing has = {.roles = acl_roles(acl, "ann")};
        struct acl_reason reason;
        assert_int_equal(acl_compile(acl, &(struct acl_method){"sale", "pay", false}, 1), 0);
        assert_int_equal(acl_decide(acl, "ann", &has, &call), cases[i].verdict);
        assert_int_equal(acl_explain(acl, "ann", &has, &call, &reason), cases[i].verdict);
        assert_int_equal(reason.line, cases[i].line);
        acl_close(acl);
    }
}

static void the_denial_of_a_withheld_role_prevents_listing(void **state)
{
    (void)state;
    struct acl *acl = open_acl("bind read ann\nbind write bob\n", "deny write sale 7 *");
    const struct acl_standing has = {.roles = acl_roles(acl, "ann"),
                                     .withheld = acl_roles(acl, "bob")};
    const struct acl_call call = {troupe_bytes_of("sale"), troupe_bytes_of("all"),
                                  troupe_bytes_of("$query")};
    struct acl_reason reason;
    assert_int_equal(acl_decide(acl, "ann", &has, &call), ACL_DENIED);
    assert_int_equal(acl_explain(acl, "ann", &has, &call, &reason), ACL_DENIED);
    assert_int_equal(reason.line, 3);
    acl_close(acl);
}

static void a_query_rule_must_name_its_index(void **state)
{
    (void)state;
    static const char *const rules[] = {"allow r sale */${sub} $query",
                                        "allow r sale ${sub} $query",
                                        "allow r sale byCity/* $query"};
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        struct acl *acl;
        char errmsg[ACL_ERRMSG_BYTES];
        assert_int_equal(acl_open(&acl, troupe_bytes_of(rules[i]), errmsg), TROUPE_EINVAL);
        assert_non_null(strstr(errmsg, "full name of an index"));
    }
}

static void a_wildcard_allows_the_methods_of_kinds_and_of_the_node(void **state)
{
    (void)state;
    static const char *const calls[][2] = {
        {"venue", "book"}, {"$node", "drain"}, {"$topic", "poll"}};
    struct acl *acl =
        open_acl("# rules\n\n\tversion\t2 # strict\n", "bind r ann\nallow r * *\nallow r $* *");
    const struct acl_standing has = {.roles = acl_roles(acl, "ann")};
    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
        struct acl_call call = {troupe_bytes_of(calls[i][0]), troupe_bytes_of("1"),
                                troupe_bytes_of(calls[i][1])};
        assert_int_equal(acl_decide(acl, "ann", &has, &call), ACL_ALLOWED);
    }
    acl_close(acl);
}

static void a_wrong_version_line_is_an_error(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"version", "line 1, column 8: expected: version 2"},
        {"version 2 x", "column 11: expected: version 2"},
        {"version 3", "unknown version '3': expected 2"},
        {"version 1", "column 9: version 1 is not supported: remove this line, and allow $get"},
        {"Version 2", "'Version' is not one of allow, deny, bind, token, version"},
        {"bind read ann\nversion 2", "line 2, column 1: the version must come before"},
        {"version 2\nversion 2", "line 2, column 1: the version must come before"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct acl *acl;
        char errmsg[ACL_ERRMSG_BYTES] = "";
        assert_int_equal(acl_open(&acl, troupe_bytes_of(cases[i][0]), errmsg), TROUPE_EINVAL);
        if (strstr(errmsg, cases[i][1]) == NULL)
            fail_msg("%s", errmsg);
    }
}

static void only_a_full_bypass_covers_queries(void **state)
{
    (void)state;
    static const char *const rules[] = {"allow r sale $bypass\ndeny r org $bypass",
                                        "allow r sale mine* $bypass", "allow r sale $*",
                                        "allow r sale $bypass\ndeny r sale vip-* $bypass"};
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        struct acl *acl = open_acl("bind r ann\n", rules[i]);
        const struct acl_standing has = {.roles = acl_roles(acl, "ann")};
        assert_int_equal(acl_bypasses_kind(acl, &has, troupe_bytes_of("sale")), i == 0);
        acl_close(acl);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_built_in_method_has_its_callers),
        cmocka_unit_test(a_rule_that_names_the_method_grants_it),
        cmocka_unit_test(a_pattern_denies_private_node_methods_but_does_not_grant_them),
        cmocka_unit_test(a_query_rule_matches_only_its_groups),
        cmocka_unit_test(a_built_in_role_cannot_list_hidden_entities),
        cmocka_unit_test(the_denial_of_a_withheld_role_prevents_listing),
        cmocka_unit_test(a_query_rule_must_name_its_index),
        cmocka_unit_test(a_wildcard_allows_the_methods_of_kinds_and_of_the_node),
        cmocka_unit_test(a_wrong_version_line_is_an_error),
        cmocka_unit_test(only_a_full_bypass_covers_queries),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
