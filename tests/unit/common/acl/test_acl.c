/* The ACL file, and what follows from it. */
#include "common/acl/acl.h"
#include "common/base/query_name.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/sim/random.h"
#include "troupe/error.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

#define HASH "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"

static const struct acl_method methods[] = {
    {"venue", "book", false},  {"venue", "seats", true},    {"user", "rename", false},
    {"user", "show", true},    {"$node", "status", false},  {"$node", "drain", false},
    {"$topic", "poll", false}, {"$topic", "publish", false}};

static struct acl *open_acl(const char *text)
{
    struct acl *acl = NULL;
    char errmsg[ACL_ERRMSG_BYTES] = "";
    if (acl_open(&acl, troupe_bytes_of(text), errmsg) != 0)
        fail_msg("%s", errmsg);
    return acl;
}

static enum acl_verdict decide(const struct acl *acl, const char *caller, const char *kind,
                               const char *id, const char *method)
{
    struct acl_call call = {troupe_bytes_of(kind), troupe_bytes_of(id), troupe_bytes_of(method)};
    return acl_decide(acl, caller, &(struct acl_standing){.roles = acl_roles(acl, caller)}, &call);
}

static void the_rules_for_view_decide_about_output(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        enum acl_verdict verdict;
    } cases[] = {{"bind view u", ACL_ALLOWED},
                 {"bind r u\nallow r venue 1 $view", ACL_ALLOWED},
                 {"bind r u\nallow r venue $v*", ACL_ALLOWED},
                 {"bind r u\nallow r venue 2 $view", ACL_DENIED},
                 {"bind r u\nallow r venue $output", ACL_DENIED},
                 {"bind r u\nallow r venue *\ndeny r venue $view", ACL_DENIED},
                 {"bind r u\nallow r venue @read\ndeny r venue 1 $view", ACL_DENIED}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct acl *acl = open_acl(cases[i].text);
        assert_int_equal(decide(acl, "u", "venue", "1", "$output"), cases[i].verdict);
        assert_int_equal(acl_compile(acl, methods, sizeof methods / sizeof methods[0]), 0);
        assert_int_equal(decide(acl, "u", "venue", "1", "$output"), cases[i].verdict);
        acl_close(acl);
    }
}

static void ready_made_roles(void **state)
{
    (void)state;
    static const struct {
        const char *caller, *kind, *method;
        enum acl_verdict verdict;
    } cases[] = {
        {"v", "venue", "$view", ACL_ALLOWED},    {"v", "venue", "$get", ACL_DENIED},
        {"v", "venue", "seats", ACL_DENIED},     {"v", "$topic", "poll", ACL_ALLOWED},
        {"v", "$topic", "publish", ACL_DENIED},  {"v", "$node", "status", ACL_ALLOWED},
        {"v", "$node", "drain", ACL_DENIED},     {"r", "venue", "$get", ACL_ALLOWED},
        {"r", "venue", "seats", ACL_ALLOWED},    {"r", "venue", "book", ACL_DENIED},
        {"r", "venue", "$plans", ACL_DENIED},    {"r", "elsewhere", "book", ACL_DEPENDS},
        {"r", "elsewhere", "$get", ACL_ALLOWED}, {"w", "venue", "book", ACL_ALLOWED},
        {"w", "elsewhere", "book", ACL_ALLOWED}, {"w", "venue", "$plans", ACL_ALLOWED},
        {"w", "$topic", "publish", ACL_ALLOWED}, {"w", "$node", "drain", ACL_DENIED},
        {"o", "$node", "drain", ACL_ALLOWED},    {"o", "venue", "book", ACL_ALLOWED},
        {"x", "venue", "$view", ACL_DENIED},     {"x", "$node", "status", ACL_DENIED},
        {"r", "$topic", "poll", ACL_ALLOWED},    {"r", "$node", "methods", ACL_ALLOWED},
        {"v", "$node", "methods", ACL_DENIED},   {"@anybody", "venue", "$get", ACL_DENIED},
        {"b", "$node", "series", ACL_ALLOWED},   {"b", "$node", "inspect", ACL_ALLOWED},
        {"b", "$node", "drain", ACL_DENIED},     {"b", "$node", "stop", ACL_DENIED},
        {"b", "venue", "$get", ACL_DENIED},      {"r", "$node", "series", ACL_DENIED},
        {"w", "venue", "$purge", ACL_DENIED},    {"w", "elsewhere", "$purge", ACL_DENIED},
        {"o", "venue", "$purge", ACL_ALLOWED},   {"o", "elsewhere", "$purge", ACL_ALLOWED},
        {"w", "venue", "$import", ACL_DENIED},   {"w", "elsewhere", "$import", ACL_DENIED},
        {"w", "venue", "$keeper", ACL_DENIED},   {"o", "venue", "$keeper", ACL_ALLOWED},
        {"o", "venue", "$import", ACL_ALLOWED},  {"o", "elsewhere", "$import", ACL_ALLOWED},
        {"b", "$node", "list", ACL_ALLOWED},     {"b", "$node", "export", ACL_DENIED},
        {"o", "$node", "export", ACL_ALLOWED},   {"r", "venue", "$purge", ACL_DENIED}};
    struct acl *acl =
        open_acl("bind view v\nbind read r\nbind write w\nbind operate o\nbind observe b\n");
    for (int compiled = 0; compiled < 2; compiled++) {
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
            enum acl_verdict is = decide(acl, cases[i].caller, cases[i].kind, "1", cases[i].method);
            /* Without the table nobody knows which methods read. */
            if (is != cases[i].verdict && (compiled == 1 || is != ACL_DEPENDS))
                fail_msg("%s %s %s: %d", cases[i].caller, cases[i].kind, cases[i].method, is);
        }
        assert_int_equal(acl_compile(acl, methods, sizeof methods / sizeof methods[0]), 0);
    }
    acl_close(acl);
}

static void rules_name_ids(void **state)
{
    (void)state;
    struct acl *acl = open_acl("# who may what\n"
                               "allow user user ${sub} *\n"
                               "allow user venue @read\n"
                               "allow user $topic user:${sub} poll\n"
                               "deny * venue vip-* *\n"
                               "allow user venue vip-lounge book\n"
                               "\tbind user *   # all of them\r\n"
                               "bind write bob");
    for (int compiled = 0; compiled < 2; compiled++) {
        assert_int_equal(decide(acl, "alice", "user", "alice", "rename"), ACL_ALLOWED);
        assert_int_equal(decide(acl, "alice", "user", "alic", "rename"), ACL_DENIED);
        assert_int_equal(decide(acl, "alice", "user", "bob", "rename"), ACL_DENIED);
        assert_int_equal(decide(acl, "alice", "$topic", "user:alice", "poll"), ACL_ALLOWED);
        assert_int_equal(decide(acl, "alice", "$topic", "user:bob", "poll"), ACL_DENIED);
        assert_int_equal(decide(acl, "alice", "venue", "vip-lounge", "book"), ACL_DENIED);
        assert_int_equal(decide(acl, "bob", "venue", "vip-1", "book"), ACL_DENIED);
        assert_int_equal(decide(acl, "bob", "venue", "1", "book"), ACL_ALLOWED);
        assert_int_equal(decide(acl, "uid:1000", "user", "uid:1000", "show"), ACL_DENIED);
        assert_int_equal(acl_compile(acl, methods, sizeof methods / sizeof methods[0]), 0);
    }
    assert_int_equal(decide(acl, "alice", "venue", "1", "seats"), ACL_ALLOWED);
    assert_int_equal(decide(acl, "alice", "venue", "1", "book"), ACL_DENIED);
    acl_close(acl);
}

/* Ids can have a '#' in them. If the rest of the line were a comment, another rule would be left.
 */
static void comments_begin_words(void **state)
{
    (void)state;
    struct acl *acl = open_acl("#bind write eve\n"
                               "deny * venue vip#1 book # not that one\n"
                               "bind write bob #alice\n");
    assert_int_equal(decide(acl, "bob", "venue", "vip#1", "book"), ACL_DENIED);
    assert_int_equal(decide(acl, "bob", "venue", "vip#2", "book"), ACL_ALLOWED);
    assert_int_equal(decide(acl, "alice", "venue", "vip#2", "book"), ACL_DENIED);
    assert_int_equal(decide(acl, "eve", "venue", "vip#2", "book"), ACL_DENIED);
    acl_close(acl);
}

/* A rule for methods that only read, and a method of which that is not known. */
static void what_depends_on_the_kind(void **state)
{
    (void)state;
    struct acl *acl = open_acl("bind write w\ndeny write * @read\n"
                               "bind look l\nallow look $node @read\nallow look venue @read\n");
    assert_int_equal(acl_compile(acl, methods, sizeof methods / sizeof methods[0]), 0);
    assert_int_equal(decide(acl, "w", "venue", "1", "seats"), ACL_DENIED);
    assert_int_equal(decide(acl, "w", "venue", "1", "book"), ACL_ALLOWED);
    assert_int_equal(decide(acl, "w", "elsewhere", "1", "book"), ACL_DEPENDS);
    assert_int_equal(decide(acl, "l", "venue", "1", "book"), ACL_DENIED);
    /* The node's own kinds are no other node's to decide about. */
    assert_int_equal(decide(acl, "l", "$node", "self", "drain"), ACL_DENIED);
    assert_int_equal(decide(acl, "l", "$node", "self", "evict"), ACL_DENIED);
    acl_close(acl);
}

static void patterns(void **state)
{
    (void)state;
    static const struct {
        const char *pattern, *id;
        bool fits;
    } cases[] = {
        {"a*", "a", true},           {"a**", "a", true},          {"*a", "ba", true},
        {"*-1", "a-2-1", true},      {"a*b*c", "a-b-b-c", true},  {"a*b*c", "a-c-b", false},
        {"a*", "ba", false},         {"a", "ab", false},          {"${sub}", "eve", true},
        {"${sub}/*", "eve/1", true}, {"${sub}/*", "eve2", false}, {"$x", "$x", true},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[128];
        snprintf(text, sizeof text, "bind user eve\nallow user note %s show\n", cases[i].pattern);
        struct acl *acl = open_acl(text);
        if ((decide(acl, "eve", "note", cases[i].id, "show") == ACL_ALLOWED) != cases[i].fits)
            fail_msg("%s for %s", cases[i].pattern, cases[i].id);
        acl_close(acl);
    }
    /* Nothing has a name so long, which could take long to look through. */
    char id[QUERY_ID_BYTES_MAX + 2];
    memset(id, 'a', sizeof id);
    id[sizeof id - 1] = '\0';
    struct acl *long_id = open_acl("bind user eve\nallow user note a* show\n");
    assert_int_equal(decide(long_id, "eve", "note", id, "show"), ACL_DENIED);
    assert_int_equal(decide(long_id, "eve", "note", id + 1, "show"), ACL_ALLOWED);
    acl_close(long_id);
    /* Who has no name of his own has no entity of that name either. */
    struct acl *acl = open_acl("bind user @secret\nallow user note ${sub} show\n");
    assert_int_equal(decide(acl, "@secret", "note", "@secret", "show"), ACL_DENIED);
    acl_close(acl);
}

static void expect_error(struct troupe_bytes file, const char *says)
{
    struct acl *acl;
    char errmsg[ACL_ERRMSG_BYTES] = "";
    assert_int_equal(acl_open(&acl, file, errmsg), TROUPE_EINVAL);
    if (strstr(errmsg, says) == NULL)
        fail_msg("%s", errmsg);
}

static void limits(void **state)
{
    (void)state;
    char text[ACL_ROLES_MAX * 16];
    size_t len = 0;
    for (int i = 0; i < ACL_ROLES_MAX - 5; i++)
        len += (size_t)snprintf(text + len, sizeof text - len, "bind r%d eve\n", i);
    acl_close(open_acl(text));
    snprintf(text + len, sizeof text - len, "bind more eve\n");
    expect_error(troupe_bytes_of(text), "line 60, column 6: too many roles: the limit is 64");
    expect_error(troupe_bytes("bind read a\0\n", 13), "a zero byte");
}

static void callers_have_classes(void **state)
{
    (void)state;
    struct acl *acl = open_acl("bind read *\nbind write uid:10* node:n1\nbind view @anybody\n"
                               "bind operate @secret\n");
    char text[64];
    static const char *const cases[][2] = {{"alice", "view, read"},     {"uid:1000", "view, write"},
                                           {"uid:0", "view"},           {"node:n1", "view, write"},
                                           {"node:n2", "view"},         {"@anybody", "view"},
                                           {"@secret", "view, operate"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        acl_roles_text(acl, acl_roles(acl, cases[i][0]), text, sizeof text);
        assert_string_equal(text, cases[i][1]);
    }
    acl_close(acl);
    assert_true(acl_caller_is_valid(troupe_bytes_of("uid:0")));
    assert_false(acl_caller_is_valid(troupe_bytes_of("")));
    assert_false(acl_caller_is_valid(troupe_bytes_of("a*")));
    assert_false(acl_caller_is_valid(troupe_bytes_of("@root")));
    assert_false(acl_caller_is_valid(troupe_bytes_of("uid:")));
    assert_false(acl_caller_is_valid(troupe_bytes_of("-a")));
    assert_false(acl_caller_is_valid(troupe_bytes_of("node:uid:0")));
    char name[64];
    memset(name, 'a', sizeof name);
    assert_true(acl_caller_is_valid(troupe_bytes(name, 63)));
    assert_false(acl_caller_is_valid(troupe_bytes(name, 64)));
}

static void tokens_have_owners(void **state)
{
    (void)state;
    struct acl *acl = open_acl("token " HASH " alice\n");
    uint8_t hash[ACL_TOKEN_HASH_BYTES];
    for (size_t i = 0; i < sizeof hash; i++) {
        char digits[3] = {HASH[2 * i], HASH[2 * i + 1]};
        hash[i] = (uint8_t)strtoul(digits, NULL, 16);
    }
    assert_string_equal(acl_token_owner(acl, hash), "alice");
    hash[31] ^= 1;
    assert_null(acl_token_owner(acl, hash));
    acl_close(acl);
}

static void the_line_that_decides(void **state)
{
    (void)state;
    struct acl *acl = open_acl("bind write alice\n\ndeny write venue 42 book\n");
    struct acl_reason why;
    struct acl_call call = {troupe_bytes_of("venue"), troupe_bytes_of("42"),
                            troupe_bytes_of("book")};
    assert_int_equal(acl_explain(acl, "alice",
                                 &(struct acl_standing){.roles = acl_roles(acl, "alice")}, &call,
                                 &why),
                     ACL_DENIED);
    assert_int_equal(why.line, 3);
    assert_string_equal(why.rule, "deny write venue 42 book");
    call.id = troupe_bytes_of("43");
    assert_int_equal(acl_explain(acl, "alice",
                                 &(struct acl_standing){.roles = acl_roles(acl, "alice")}, &call,
                                 &why),
                     ACL_ALLOWED);
    assert_int_equal(why.line, 0);
    assert_string_equal(why.rule, "allow write * *");
    assert_int_equal(acl_explain(acl, "bob", &(struct acl_standing){.roles = acl_roles(acl, "bob")},
                                 &call, &why),
                     ACL_DENIED);
    assert_string_equal(why.rule, "");
    acl_close(acl);
}

static void mistakes_have_a_place(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"bind read alice\nalow read * *\n", "line 2, column 1: 'alow' is not one of"},
        {"allow read venue", "line 1, column 17: a word is missing: allow ROLE KIND [ID] METHOD"},
        {"allow read venue 1 book now", "line 1, column 25: too many words"},
        {"allow read venue/1 book", "line 1, column 12: separate the kind and the id"},
        {"allow read Venue book", "line 1, column 12: 'Venue' is not a valid kind"},
        {"allow read venue ${name} book", "line 1, column 18: an id may contain ${sub}"},
        {"allow read venue b-k", "line 1, column 18: 'b-k' is not a valid method"},
        {"bind write bob\ndeny * venue 42\n",
         "line 2, column 14: '42' is not a valid method. If it is an id, the method is missing: "
         "deny * venue 42 *"},
        {"allow read venue 1 b-k",
         "line 1, column 20: 'b-k' is not a valid method; use @read for all"},
        {"deny * 2venue *", "line 1, column 8: '2venue' is not a valid kind"},
        {"deny * 2* *", "line 1, column 8: '2*' is not a valid kind"},
        {"deny * venue Caf\xE9 *",
         "line 1, column 14: this word is not UTF-8, but perhaps Windows"},
        {"deny * venue \"vip-*\" *", "line 1, column 14: an id must not be in quotation marks"},
        {"deny * venue “42” *", "line 1, column 14: an id must not be in quotation marks"},
        {"deny uid:1000 venue *", "line 1, column 6: 'uid:1000' is a caller, but a role is"},
        {"bind write bob carol\ndeny carol venue *\n",
         "line 2: 'carol' is a caller, not a role, so this would deny nothing. Add the line: bind "
         "carol carol"},
        {"bind write *\ntoken " HASH " carol\ndeny carol * *\n",
         "line 3: 'carol' is a caller, not"},
        {"bind read", "line 1, column 10: a word is missing: bind ROLE CALLER..."},
        {"bind * alice", "line 1, column 6: bind each role"},
        {"bind read a/b", "line 1, column 11: 'a/b' is not a valid caller"},
        {"allow read venue ${sub}${sub} book", "line 1, column 18: an id may contain ${sub}"},
        {"token " HASH " @anybody", "line 1, column 72: a token belongs to one user"},
        {"token 12 alice", "line 1, column 7: invalid SHA-256"},
        {"token " HASH " al*", "line 1, column 72: a token belongs to one user"},
        {"token " HASH, "line 1, column 71: expected: token SHA256 USER"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct acl *acl = NULL;
        char errmsg[ACL_ERRMSG_BYTES] = "";
        assert_int_equal(acl_open(&acl, troupe_bytes_of(cases[i][0]), errmsg), TROUPE_EINVAL);
        if (strncmp(errmsg, cases[i][1], strlen(cases[i][1])) != 0)
            fail_msg("%s", errmsg);
    }
}

/* Each line of a file that is probably not what was meant, and the others of the file, which are.
 */
static void warnings_have_a_line(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"bind write bob\ndeny * venus *\n", "line 2: this rule denies nothing here: the node has "
                                             "no kind 'venus'; did you mean 'venue'?"},
        {"bind write bob\ndeny * concert *\n", "line 2: this rule denies nothing here"},
        {"bind write bob\ndeny * venue vip\n", "line 2: there is no method 'vip'. If it is an id, "
                                               "the method is missing: deny * venue vip "
                                               "*"},
        {"bind write bob\ndeny * venue 1 bock\n",
         "line 2: there is no method 'bock'; did you mean 'book'?"},
        {"bind write bob\ndeny guest venue *\n",
         "line 2: this rule denies nothing: no caller has the role 'guest'"},
        {"bind user *\nallow usr venue book\nallow user user *\n",
         "line 2: no caller has the role 'usr'; did you mean 'user'?"},
        {"bind write bob carol\nallow carol venue $purge\n",
         "line 2: no caller has the role 'carol'"},
        {"bind write bob\ndeny * venue venue/42 *\n",
         "line 2: an id must not include its kind: 'venue/42'; did you mean '42'?"},
        {"bind wriet bob carol\n",
         "line 1: no rule applies to the role 'wriet'; did you mean 'write'?"},
        {"bind write uid:root\n", "line 1: expected a numeric user id"},
        {"bind write bob\ntoken " HASH " alice\n",
         "line 2: the user of this token has no role: 'alice'"},
        {"bind write *\ntoken " HASH " alice\ntoken " HASH " bob\n",
         "line 2: a later line assigns the same token to 'bob'"},
        {"bind write bob\ndeny read venue *\n",
         "line 2: this rule denies nothing: no caller has the role 'read'"},
        {"bind write bob\ndeny * venue vip*\n",
         "line 2: there is no method 'vip*'. If it is an id"},
        {"bind operate bob\ndeny * $node drian\n",
         "line 2: there is no method 'drian'; did you mean 'drain'?"},
        {"bind write bob\ndeny * venue venue:42 *\n", "line 2: an id must not include its kind"},
        {"bind write bob\ndeny * venue vip-? *\n", "line 2: only * and ${sub} are patterns"},
        {"bind write bob\ndeny * venue 1,2,3 *\n", "line 2: only * and"},
        {"bind write bob\ndeny * venue vip-.* *\n", "line 2: only * and"},
        {"bind write bob\ndeny * venue vip-% *\n", "line 2: only * and"},
        {"bind write bob\ndeny * user {sub} *\n", "line 2: only * and"},
        {"bind write bob\ndeny * venue vip–* *\n", "line 2: only * and"},
        {"bind write bob\ndeny * venus 1 *\ndeny * venus 2 *\n",
         "line 2: this rule denies nothing here"},
        {"# nobody yet\n", "no caller has a role, so all access is denied"},
        /* As they should be, or for what may come later. */
        {"bind write bob\nbind user *\nallow user venue @read\ndeny * venue vip-* *\n", NULL},
        {"bind user *\nallow * venue book\nallow guest concert book\ndeny user * $plans\n", NULL},
        {"bind write *\nallow * user a|1 *\ndeny * $topic news.* p*\ndeny * user ${sub} $*\n",
         NULL},
        {"bind operate uid:10*\ndeny operate $node drain\nallow operate $topic news poll\n", NULL},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct acl *acl = open_acl(cases[i][0]);
        char text[ACL_ERRMSG_BYTES] = "";
        size_t next = 0, n = sizeof methods / sizeof methods[0];
        bool doubtful = acl_lint(acl, methods, n, &next, text);
        if (doubtful != (cases[i][1] != NULL) ||
            (doubtful && strncmp(text, cases[i][1], strlen(cases[i][1])) != 0))
            fail_msg("%s: '%s'", cases[i][0], text);
        if (doubtful && acl_lint(acl, methods, n, &next, text))
            fail_msg("%s: also '%s'", cases[i][0], text);
        acl_close(acl);
    }
    /* Without a node nothing is known of kinds. */
    struct acl *acl = open_acl("bind write bob\ndeny * venus *\ndeny * venue vip\n");
    char text[ACL_ERRMSG_BYTES];
    size_t next = 0;
    assert_false(acl_lint(acl, NULL, 0, &next, text));
    acl_close(acl);
}

static void blanks_of_all_kinds_part_words(void **state)
{
    (void)state;
    struct acl *acl = open_acl("bind\xC2\xA0write\t bob\xE2\x80\xAF\n"
                               "deny * venue\xC2\xA0vip-* * # gr\xFC\xDF"
                               "e\n");
    assert_int_equal(decide(acl, "bob", "venue", "1", "book"), ACL_ALLOWED);
    assert_int_equal(decide(acl, "bob", "venue", "vip-1", "book"), ACL_DENIED);
    acl_close(acl);
}

static void ids_have_signs_that_look_like_blanks(void **state)
{
    (void)state;
    static const char *const ids[] = {"東京\u3000駅", "a\u00A0b\u00A0\u00A0c", "می\u200Cخواهم"};
    for (size_t i = 0; i < sizeof ids / sizeof ids[0]; i++) {
        char text[128];
        snprintf(text, sizeof text, "bind write bob\ndeny * venue %s book\n", ids[i]);
        struct acl *acl = open_acl(text);
        assert_int_equal(decide(acl, "bob", "venue", ids[i], "book"), ACL_DENIED);
        assert_int_equal(decide(acl, "bob", "venue", "a", "book"), ACL_ALLOWED);
        acl_close(acl);
    }
    expect_error(troupe_bytes_of("deny * venue a\u00A0 b *"), "too many words");
    expect_error(troupe_bytes_of("deny * venue\u00A0a\u00A0b\u00A0*"), "too many words");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ready_made_roles),
        cmocka_unit_test(the_rules_for_view_decide_about_output),
        cmocka_unit_test(rules_name_ids),
        cmocka_unit_test(warnings_have_a_line),
        cmocka_unit_test(blanks_of_all_kinds_part_words),
        cmocka_unit_test(ids_have_signs_that_look_like_blanks),
        cmocka_unit_test(comments_begin_words),
        cmocka_unit_test(what_depends_on_the_kind),
        cmocka_unit_test(patterns),
        cmocka_unit_test(limits),
        cmocka_unit_test(callers_have_classes),
        cmocka_unit_test(tokens_have_owners),
        cmocka_unit_test(the_line_that_decides),
        cmocka_unit_test(mistakes_have_a_place),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
