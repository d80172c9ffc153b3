/* The roles of users whom a login service or a server vouches for. */
#include "common/acl/acl.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

/* last: cmocka wants the ones above */
#include <cmocka.h>

#define HASH "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"

static struct acl *open_acl(const char *text)
{
    struct acl *acl = NULL;
    char errmsg[ACL_ERRMSG_BYTES] = "";
    if (acl_open(&acl, troupe_bytes_of(text), errmsg) != 0)
        fail_msg("%s", errmsg);
    return acl;
}

static void names_of_login_services_are_taken_and_no_others(void **state)
{
    (void)state;
    static const char *const good[] = {
        "auth0|5f7c8ec7", "ann@example.org", "-Xq_3=", "f:12:ann", "zoë", "${sub}"};
    static const char *const bad[] = {"",         "node:n1", "uid:0",      "@secret",
                                      "@anybody", "a*",      "a b",        "a\nb",
                                      "\xff",     "jwt:ann", "role:admin", "a\xc2\x9b"};
    char name[ACL_CALLER_BYTES];
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++)
        assert_true(acl_user_is_valid(troupe_bytes_of(good[i])));
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(acl_user_is_valid(troupe_bytes_of(bad[i])));
    memset(name, 'a', sizeof name);
    assert_true(acl_user_is_valid(troupe_bytes(name, sizeof name - 1)));
    assert_false(acl_user_is_valid(troupe_bytes(name, sizeof name)));
}

static void the_longest_name_can_be_bound(void **state)
{
    (void)state;
    char name[ACL_CALLER_BYTES], text[2 * ACL_CALLER_BYTES], errmsg[ACL_ERRMSG_BYTES];
    snprintf(name, sizeof name, "%0*d", ACL_CALLER_BYTES - 1, 0);
    snprintf(text, sizeof text, "bind write jwt:%s\n", name);
    struct acl *acl = open_acl(text);
    assert_int_not_equal(acl_standing(acl, name, ACL_SIGNED, troupe_bytes_of("")).roles, 0);
    assert_int_equal(acl_standing(acl, name + 1, ACL_SIGNED, troupe_bytes_of("")).roles, 0);
    acl_close(acl);
    snprintf(text, sizeof text, "bind write jwt:%s0\n", name);
    assert_int_not_equal(acl_open(&acl, troupe_bytes_of(text), errmsg), 0);
}

static void a_chosen_name_brings_no_power(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        enum acl_way way;
        const char *claimed, *roles;
    } cases[] = {
        {"olga", ACL_HIMSELF, "", "write, operate, user"},
        {"olga", ACL_SIGNED, "", ""},
        {"olga", ACL_IMPERSONATED, "", "user"},
        {"shop", ACL_SIGNED, "seller", ""},
        {"pat", ACL_IMPERSONATED, "", "user"},
        {"bob", ACL_IMPERSONATED, "", "write, user"},
        {"bob", ACL_SIGNED, "", ""},
        {"idle", ACL_SIGNED, "", ""},
        {"job-1", ACL_HIMSELF, "", "write, user"},
        {"job-1", ACL_SIGNED, "", ""},
        {"job-1@example.com", ACL_SIGNED, "", "user"},
        {"kim", ACL_SIGNED, "", "user, seller"},
        {"kim", ACL_IMPERSONATED, "", "write, user, seller"},
        {"auth0|1", ACL_SIGNED, "", "user, seller"},
        {"ann@example.org", ACL_IMPERSONATED, "", "user, seller"},
        {"f:1:sue", ACL_SIGNED, "", "operate, user"},
        {"f:1:sue", ACL_IMPERSONATED, "", "user"},
        {"x", ACL_SIGNED, "operate observe impersonate nothing", "user"},
        {"x", ACL_SIGNED, "view read write seller", "user, seller"},
        {"x", ACL_SIGNED, "janitor peek lead", "user"},
        {"x", ACL_SIGNED, "sales boss", "write, user, lead"},
        {"x", ACL_SIGNED, "/it/sre", "observe, user"},
        {"x", ACL_IMPERSONATED, "seller", "user"},
        {"sre", ACL_SIGNED, "", "user"},
    };
    struct acl *acl = open_acl("allow user user ${sub} *\nallow seller venue *\n"
                               "allow janitor user $purge\nallow peek $n* log\n"
                               "bind user *\nbind write olga bob\nbind operate olga jwt:f:1:sue\n"
                               "bind impersonate shop\nbind janitor jan\nbind peek pat\n"
                               "bind seller auth0|1 *@example.org\nbind observe role:/it/*\n"
                               "bind write job-* kim role:sales\nbind seller jwt:kim\n"
                               "allow lead venue $purge\nbind lead role:boss\n"
                               "token " HASH " bob\ntoken " HASH " idle\n");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[100];
        struct acl_standing has =
            acl_standing(acl, cases[i].name, cases[i].way, troupe_bytes_of(cases[i].claimed));
        acl_roles_text(acl, has.roles, text, sizeof text);
        if (strcmp(text, cases[i].roles) != 0 || has.is_reserved != (text[0] == '\0'))
            fail_msg("case %zu, %s: %s", i, cases[i].name, text);
    }
    assert_true(acl_may_impersonate(acl, acl_roles(acl, "shop")));
    assert_false(acl_may_impersonate(acl, acl_roles(acl, "olga")));
    acl_close(acl);
}

static void a_withheld_role_denies_its_ids(void **state)
{
    (void)state;
    static const char *const patterns[] = {"hal", "*", "jwt:hal", "jwt:*"};
    const struct acl_method seats = {"venue", "seats", true};
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++) {
        char text[128];
        snprintf(text, sizeof text,
                 "bind read *\nallow held $node log\ndeny held venue vip *\nbind held %s\n",
                 patterns[i]);
        struct acl *acl = open_acl(text);
        struct acl_standing has = acl_standing(acl, "hal", ACL_IMPERSONATED, troupe_bytes_of(""));
        struct acl_call call = {troupe_bytes_of("venue"), troupe_bytes_of("1"),
                                troupe_bytes_of("seats")};
        assert_int_equal(acl_compile(acl, &seats, 1), 0);
        assert_int_equal(acl_decide(acl, "hal", &has, &call), ACL_ALLOWED);
        call.id = troupe_bytes_of("vip");
        assert_int_equal(acl_decide(acl, "hal", &has, &call), ACL_DENIED);
        acl_close(acl);
    }
}

static void a_claimed_role_denies_even_if_it_is_withheld(void **state)
{
    (void)state;
    struct acl *acl = open_acl("bind write *\ndeny banned * *\nbind banned bob\n");
    struct acl_standing has = acl_standing(acl, "eve", ACL_SIGNED, troupe_bytes_of("banned"));
    const struct acl_call call = {troupe_bytes_of("venue"), troupe_bytes_of("1"),
                                  troupe_bytes_of("book")};
    assert_int_not_equal(acl_claimed(acl, troupe_bytes_of("banned")), 0);
    assert_int_equal(acl_decide(acl, "eve", &has, &call), ACL_DENIED);
    acl_close(acl);
}

static void no_id_belongs_to_two_users(void **state)
{
    (void)state;
    static const struct {
        const char *rules, *user, *id; /* no user: the file is refused */
        bool allowed;
    } cases[] = {
        {.rules = "allow r cart ${sub}-* *"},
        {.rules = "allow r cart ${sub}* *"},
        {.rules = "allow r cart *.${sub} *"},
        {.rules = "allow r cart mine/${sub}* $query"},
        {.rules = "allow r cart ${sub} *\nallow r c* ${sub}-old *"},
        {.rules = "allow r cart ${sub} add\nallow r cart old-${sub} *"},
        {"allow r cart ${sub}/* *", "ann", "ann/1", true},
        {"allow r cart ${sub}/* *", "ann", "ann-marie/1", false},
        {"allow r cart ${sub}/* *", "ann/x", "ann/x/1", false},
        {"allow r cart ${sub}:* add\nallow r cart ${sub} *", "ann:1", "ann:1", false},
        {"allow r cart ${sub} *\nallow r cart old/${sub} *", "old/ann", "old/ann", false},
        {"allow r cart ${sub}/* *\nallow r cart old-${sub} *", "ann", "old-ann", true},
        {"allow r note ${sub}/* *\nallow r cart ${sub} *", "a/b", "a/b", true},
        {"allow r cart a-${sub} *\nallow r cart b-${sub} *", "ann-marie", "a-ann-marie", true},
        {"allow r cart ${sub}/* *\nallow r cart *\ndeny r cart ${sub}-* *", "a/b", "a/b-1", false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[128], errmsg[ACL_ERRMSG_BYTES] = "";
        struct acl *acl;
        struct acl_reason why;
        snprintf(text, sizeof text, "bind r *\n%s\n", cases[i].rules);
        if (cases[i].user == NULL) {
            assert_int_not_equal(acl_open(&acl, troupe_bytes_of(text), errmsg), 0);
            assert_non_null(strstr(errmsg, "next to the name, as in ${sub}/"));
            continue;
        }
        acl = open_acl(text);
        const struct acl_call call = {troupe_bytes_of("cart"), troupe_bytes_of(cases[i].id),
                                      troupe_bytes_of("add")};
        struct acl_standing has = acl_standing(acl, cases[i].user, ACL_SIGNED, troupe_bytes_of(""));
        if ((acl_explain(acl, cases[i].user, &has, &call, &why) == ACL_ALLOWED) != cases[i].allowed)
            fail_msg("case %zu", i);
        acl_close(acl);
    }
}

static void expect_doubt(const struct acl *acl, const char *words)
{
    char text[ACL_ERRMSG_BYTES] = "";
    size_t next = 0;
    assert_int_equal(acl_lint(acl, NULL, 0, &next, text), words != NULL);
    assert_true(words == NULL || strstr(text, words) != NULL);
}

static void earlier_files_mean_what_they_meant(void **state)
{
    (void)state;
    char text[2048] = "allow impersonate venue *\nbind impersonate bob\n";
    for (int i = 1; i < ACL_ROLES_MAX - 5; i++)
        snprintf(text + strlen(text), sizeof text - strlen(text), "allow role%d venue *\n", i);
    struct acl *acl = open_acl(text);
    const struct acl_call call = {troupe_bytes_of("venue"), troupe_bytes_of("1"),
                                  troupe_bytes_of("book")};
    assert_int_equal(
        acl_decide(acl, "bob", &(struct acl_standing){.roles = acl_roles(acl, "bob")}, &call),
        ACL_ALLOWED);
    assert_false(acl_may_impersonate(acl, UINT64_MAX));
    expect_doubt(acl, "line 2: this does not grant impersonation");
    acl_close(acl);
}

static void warnings_know_of_claims_and_impersonation(void **state)
{
    (void)state;
    struct acl *acl = open_acl("bind impersonate shop\ndeny banned * *\n");
    expect_doubt(acl, "no caller has the role");
    acl_expect_claims(acl);
    expect_doubt(acl, NULL);
    acl_close(acl);
    acl = open_acl("bind impersonate @anybody\n");
    expect_doubt(acl, "impersonation of any user is granted to '@anybody'");
    acl_close(acl);
}

static void with_logins_an_anonymous_caller_is_an_end_user_on_any_port(void **state)
{
    (void)state;
    struct acl *acl = open_acl("allow fan gig *\nbind fan @anybody\n");
    struct acl_standing has = acl_standing(acl, ACL_ANYBODY, ACL_HIMSELF, troupe_bytes_of(""));
    assert_true(acl_is_anonymous_end_user(acl, &has, true));
    assert_false(acl_is_anonymous_end_user(acl, &has, false));
    acl_expect_logins(acl);
    has = acl_standing(acl, ACL_ANYBODY, ACL_HIMSELF, troupe_bytes_of(""));
    assert_true(acl_is_anonymous_end_user(acl, &has, false));
    acl_close(acl);
    acl = open_acl("bind operate @anybody\n");
    has = acl_standing(acl, ACL_ANYBODY, ACL_HIMSELF, troupe_bytes_of(""));
    assert_false(acl_is_anonymous_end_user(acl, &has, true));
    acl_close(acl);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_of_login_services_are_taken_and_no_others),
        cmocka_unit_test(the_longest_name_can_be_bound),
        cmocka_unit_test(a_chosen_name_brings_no_power),
        cmocka_unit_test(a_withheld_role_denies_its_ids),
        cmocka_unit_test(a_claimed_role_denies_even_if_it_is_withheld),
        cmocka_unit_test(no_id_belongs_to_two_users),
        cmocka_unit_test(earlier_files_mean_what_they_meant),
        cmocka_unit_test(warnings_know_of_claims_and_impersonation),
        cmocka_unit_test(with_logins_an_anonymous_caller_is_an_end_user_on_any_port),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
