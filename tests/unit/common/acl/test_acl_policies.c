/* Tests `@policy`, `$bypass` and the default rules. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "common/acl/acl.h"
#include "common/base/built_in.h"
#include "troupe/error.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

#define APP "bind r jwt:ann\nallow r * @policy\n"
#define ANN "bind r jwt:ann\n"

static const struct acl_method METHODS[] = {{"org", "set", false},
                                            {"org", "list", true},
                                            {"org", ACL_POLICY, false},
                                            {"plain", "set", false}};
enum { METHODS_N = sizeof METHODS / sizeof METHODS[0] };

static struct acl *open_acl(const char *rules)
{
    struct acl *acl = NULL;
    char errmsg[ACL_ERRMSG_BYTES] = "";
    if (acl_open(&acl, troupe_bytes_of(rules), errmsg) != 0)
        fail_msg("%s", errmsg);
    assert_int_equal(acl_compile(acl, METHODS, METHODS_N), 0);
    return acl;
}

/* Decides a call of the JWT user ann. The other ways to ask must agree. */
static enum acl_verdict decide(const char *rules, const char *kind, const char *id,
                               const char *method)
{
    struct acl *acl = open_acl(rules);
    struct acl_standing has = acl_standing(acl, "ann", ACL_SIGNED, troupe_bytes(NULL, 0));
    struct acl_call call = {troupe_bytes_of(kind), troupe_bytes_of(id), troupe_bytes_of(method)};
    struct acl_reason reason;
    enum acl_verdict verdict = acl_decide(acl, "ann", &has, &call);
    assert_int_equal(acl_explain(acl, "ann", &has, &call, &reason), verdict);
    if (strcmp(method, "poll") == 0)
        verdict = acl_decide_watch(acl, "ann", &has, call.id, &call);
    if (strcmp(method, ACL_BYPASS) == 0)
        assert_int_not_equal(acl_bypass(acl, &has),
                             verdict == ACL_ALLOWED ? ACL_BYPASS_NONE : ACL_BYPASS_ALL);
    acl_close(acl);
    return verdict;
}

static void rules_decide_calls_watches_and_bypasses(void **state)
{
    (void)state;
    static const struct {
        const char *rules, *kind, *id, *method;
        enum acl_verdict verdict;
    } cases[] = {
        {APP, "org", "1", "set", ACL_BY_POLICY},
        {APP, "unknown", "1", "set", ACL_BY_POLICY},
        {APP, "$node", "self", "drain", ACL_DENIED},
        {APP "allow r org @read", "org", "1", "list", ACL_ALLOWED},
        {APP "allow r org @read", "org", "1", "set", ACL_BY_POLICY},
        {APP "deny r org @read", "org", "1", "unknown", ACL_DEPENDS},
        {APP "deny r org 1 *", "org", "1", "set", ACL_DENIED},
        {ANN "allow r org ${sub} @policy", "org", "ann", "set", ACL_BY_POLICY},
        {ANN "allow r org ${sub} @policy", "org", "bob", "set", ACL_DENIED},

        {APP, "$topic", "org:1", "poll", ACL_BY_POLICY},
        {APP, "$topic", "news", "poll", ACL_DENIED},
        {APP, "$topic", "org:1", "publish", ACL_DENIED},
        {APP "allow r org $view", "$topic", "org:1", "poll", ACL_BY_POLICY},
        {APP "allow r $topic poll", "$topic", "org:1", "poll", ACL_BY_POLICY},
        {APP "bind view *", "$topic", "org:1", "poll", ACL_ALLOWED},
        {APP "deny r $topic poll", "$topic", "org:1", "poll", ACL_DENIED},
        {APP "deny r org $view", "$topic", "org:1", "poll", ACL_DENIED},
        {ANN "allow r org $view", "$topic", "org:1", "poll", ACL_DENIED},

        {APP "allow r * *\nallow r * $*\nallow r * $bypass*\nbind write *", "org", "1", ACL_BYPASS,
         ACL_DENIED},
        {"bind operate jwt:ann", "org", "1", ACL_BYPASS, ACL_ALLOWED},
        {"bind operate jwt:ann\ndeny * org $bypass", "org", "1", ACL_BYPASS, ACL_DENIED},
        {ANN "allow r org 1 $bypass", "org", "1", ACL_BYPASS, ACL_ALLOWED},
        {ANN "allow r org 1 $bypass", "org", "2", ACL_BYPASS, ACL_DENIED},
        {ANN "allow r org $bypass", "org", "1", "set", ACL_DENIED},
        {"bind r ann *\nallow r org $bypass", "org", "1", ACL_BYPASS, ACL_DENIED},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        if (decide(cases[i].rules, cases[i].kind, cases[i].id, cases[i].method) != cases[i].verdict)
            fail_msg("case %zu: %s", i, cases[i].rules);
}

static void policy_matches_three_built_in_methods(void **state)
{
    (void)state;
    for (int b = BUILT_IN_FIRST; b < BUILT_IN_END; b++)
        assert_int_equal(decide(APP, "org", "1", method_built_in(b)->name),
                         b == METHOD_VIEW || b == METHOD_OUTPUT || b == METHOD_QUERY ? ACL_BY_POLICY
                                                                                     : ACL_DENIED);
}

static void mistakes_are_reported(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {APP "allow r org @policy\nallow r org $bypass", ""},
        {ANN "allow r plain @policy",
         "line 2: this rule allows nothing: there is no policy in the kind 'plain'"},
        {ANN "allow * org $bypass", "line 2: every user bypasses the policy of 'org'"},
    };
    struct acl *acl;
    char text[ACL_ERRMSG_BYTES];
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        acl = open_acl(cases[i][0]);
        assert_string_equal(acl_lint(acl, METHODS, METHODS_N, &(size_t){0}, text) ? text : "",
                            cases[i][1]);
        acl_close(acl);
    }
    assert_int_equal(acl_open(&acl, troupe_bytes_of("deny r org @policy"), text), TROUPE_EINVAL);
    assert_int_equal(acl_open(&acl, troupe_bytes_of("allow r $topic @policy"), text),
                     TROUPE_EINVAL);
}

static void the_default_rules_have_two_operators_and_accept_no_claims(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"@secret", "operate, app"},
                                           {"uid:7", "operate, app"},
                                           {"uid:0", "app"},
                                           {"@anybody", "app"}};
    struct acl *acl;
    char text[ACL_ERRMSG_BYTES];
    assert_int_equal(acl_open_default(&acl, 7, text), 0);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        acl_roles_text(acl, acl_roles(acl, cases[i][0]), text, sizeof text);
        assert_string_equal(text, cases[i][1]);
    }
    assert_int_equal(acl_claimed(acl, troupe_bytes_of("write")), 0);
    assert_int_equal(acl_claimed(acl, troupe_bytes_of("operate")), 0);
    assert_false(acl_lint(acl, METHODS, METHODS_N, &(size_t){0}, text));
    acl_close(acl);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rules_decide_calls_watches_and_bypasses),
        cmocka_unit_test(policy_matches_three_built_in_methods),
        cmocka_unit_test(mistakes_are_reported),
        cmocka_unit_test(the_default_rules_have_two_operators_and_accept_no_claims),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
