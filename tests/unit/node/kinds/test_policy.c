/* The rules of a policy. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "node/kinds/policy.h"

static void built_in_roles_depend_on_the_name(void **state)
{
    static const struct {
        const char *rule, *caller;
        enum rule_verdict verdict;
    } all[] = {
        {NULL, "ann", RULE_DENIES},
        {" ", "ann", RULE_DENIES},
        {"@anybody", "", RULE_ALLOWS},
        {"@user", "", RULE_DENIES},
        {"@user", "bob", RULE_ALLOWS},
        {"@self", "Ann", RULE_DENIES},
        {"@self", "an", RULE_DENIES},
        {" owner  @self", "ann", RULE_ALLOWS},
        {"owner @self", "bob", RULE_NEEDS_ROLES},
        {"owner", "", RULE_DENIES},
    };
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        assert_int_equal(
            rule_decide(all[i].rule, troupe_bytes_of(all[i].caller), troupe_bytes_of("ann")),
            all[i].verdict);
}

static void roles_match_as_a_whole(void **state)
{
    assert_true(rule_lists_any("owner staff", "guest staff"));
    assert_false(rule_lists_any("owner staff", "own owners Staff"));
    assert_false(rule_lists_any("", ""));
}

static void a_list_takes_32_roles_of_63_bytes(void **state)
{
    char list[ROLE_LIST_BYTES] = "", role[ROLE_BYTES_MAX + 2];
    snprintf(role, sizeof role, "%064d", 0);
    assert_true(role_list_add(list, troupe_bytes_of(role)));
    assert_true(role_list_add(list, troupe_bytes("owner\0x", 7)));
    assert_string_equal(list, "");
    for (int i = 0; i <= POLICY_ROLES_MAX; i++) {
        snprintf(role, sizeof role, "%063d", i);
        assert_int_equal(role_list_add(list, troupe_bytes_of(role)), i < POLICY_ROLES_MAX);
    }
    assert_int_equal(strlen(list), sizeof list - 1);
}

static void a_mistake_in_a_policy_is_named(void **state)
{
    static const struct troupe_method methods[] = {
        {.name = "pay"}, {.name = "tip"}, {.name = "settle", .flags = TROUPE_METHOD_INTERNAL}};
    static const struct {
        struct troupe_rule rule;
        const char *view, *output, *why;
    } all[] = {
        {{"tip", "@user owner"}, "@self", "owner", NULL},
        {{"tap", "owner"}, NULL, NULL, "'tap': the kind has no such method"},
        {{"$get", "owner"}, NULL, NULL, "'$get': the kind has no such method"},
        {{"pay", "owner"}, NULL, NULL, "two rules"},
        {{"settle", "owner"}, NULL, NULL, "internal"},
        {{NULL, "owner"}, NULL, NULL, "calls_n"},
        {{"tip", "owner, staff"}, NULL, NULL, "commas"},
        {{"tip", "owner"}, "@users", NULL, "'view': the built-in roles are"},
        {{"tip", "owner"}, NULL, "*", "'output': a role must"},
        {{"tip", "a b c d e f g h i j k l m n o p q r s t u v w x y z"},
         "1 2 3 4 5 6",
         NULL,
         "32 roles"},
    };
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        const struct troupe_rule calls[] = {{"pay", "owner"}, all[i].rule};
        const struct troupe_policy policy = {
            .calls = calls, .calls_n = 2, .view = all[i].view, .output = all[i].output};
        const struct troupe_kind kind = {
            .name = "till", .methods = methods, .methods_n = 3, .policy = &policy};
        char why[256] = "";
        assert_int_equal(policy_is_valid(&kind, why, sizeof why), all[i].why == NULL);
        assert_true(all[i].why == NULL || strstr(why, all[i].why) != NULL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(built_in_roles_depend_on_the_name),
        cmocka_unit_test(roles_match_as_a_whole),
        cmocka_unit_test(a_list_takes_32_roles_of_63_bytes),
        cmocka_unit_test(a_mistake_in_a_policy_is_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
