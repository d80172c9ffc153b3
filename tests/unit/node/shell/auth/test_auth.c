/* Authentication: which caller each of a connection's successive requests has. */
#include "node/shell/auth/auth.h"

#include <openssl/sha.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/gateway/gateway_impl.h"
#include "node/ops/names.h"
#include "proto/transaction.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

#define TOKEN "troupe_0123456789abcdef0123456789abcde"

enum { LONG = RPC_TOKEN_BYTES_MAX + 1, TEXT_BYTES = 1024 };

static const struct troupe_method methods[] = {
    {.name = "book"},
    {.name = "seats", .flags = TROUPE_METHOD_READ},
    {.name = "swap", .flags = TROUPE_METHOD_TRANSACTION}};
static const struct troupe_kind venue = {.name = "venue", .methods = methods, .methods_n = 3};
static const struct troupe_kind *const defs[] = {&venue};
static struct catalog_slot kinds = {&(const struct catalog){defs, 1}};

static char path[32];
static char long_token[LONG + 1];
static struct auth *auth;
static struct auth_session *session;

/* A line for the token. */
static size_t put_token(char *text, const char *token, const char *owner)
{
    uint8_t hash[ACL_TOKEN_HASH_BYTES];
    size_t len = (size_t)sprintf(text, "token ");
    SHA256((const uint8_t *)token, strlen(token), hash);
    for (size_t i = 0; i < sizeof hash; i++)
        len += (size_t)sprintf(text + len, "%02x", hash[i]);
    return len + (size_t)sprintf(text + len, " %s\n", owner);
}

static void write_text(const char *text)
{
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static void write_rules(const char *rules)
{
    char text[TEXT_BYTES];
    size_t len = put_token(text, TOKEN "1", "alice");
    len += put_token(text + len, TOKEN "2", "bob");
    len += put_token(text + len, long_token, "alice");
    assert_true(strlen(rules) < sizeof text - len);
    strcpy(text + len, rules);
    write_text(text);
}

static int set_up(void **state)
{
    (void)state;
    char errmsg[AUTH_ERRMSG_BYTES] = "";
    strcpy(path, "/tmp/troupe-guard-XXXXXX");
    close(mkstemp(path));
    memset(long_token, 'x', LONG);
    write_rules("bind write alice\nbind read bob\nbind view @anybody\n");
    if (auth_open(&auth, path, false, NULL, &kinds, errmsg) != 0)
        fail_msg("%s", errmsg);
    session = NULL;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    auth_session_close(auth, session);
    auth_close(auth);
    return unlink(path);
}

/* ---- requests on that connection ---- */

struct ask {
    const char *name; /* the connection's */
    const char *token, *caller, *user;
    bool from_peer;
    enum troupe_proof proof; /* of a forwarded request */
    struct rpc_call call;
};

static struct message checked; /* the call of the last request */
static char refusal[TEXT_BYTES];

static enum troupe_status look(const struct ask *ask)
{
    struct arena arena;
    struct rpc_call call = ask->call;
    struct rpc_request rpc = {.calls = &call,
                              .calls_n = 1,
                              .token = troupe_bytes_of(ask->token),
                              .caller = troupe_bytes_of(ask->caller),
                              .proof = (uint8_t)ask->proof,
                              .user = troupe_bytes_of(ask->user)};
    struct runtime_request request;
    arena_init(&arena, 0, 0);
    assert_int_equal(runtime_request_init(&request, &arena, &rpc), 0);
    request.from_peer = ask->from_peer;
    auth_check(auth, &session, ask->name, false, &request, &rpc);
    auth_check_topics(session, &request, &rpc);
    enum troupe_status status = request.reply.results[0].status;
    checked = request.calls[0];
    struct troupe_bytes message = request.reply.results[0].message;
    snprintf(refusal, sizeof refusal, "%.*s", (int)message.len,
             message.len > 0 ? (const char *)message.data : "");
    arena_close(&arena);
    return status;
}

static struct rpc_call call_of(const char *kind, const char *method)
{
    return (struct rpc_call){.kind = troupe_bytes_of(kind),
                             .id = troupe_bytes_of("1"),
                             .method = troupe_bytes_of(method)};
}

static enum troupe_status with_token(const char *token, const char *method)
{
    return look(
        &(struct ask){.name = ACL_ANYBODY, .token = token, .call = call_of("venue", method)});
}

static enum troupe_status forwarded(const char *caller, const char *method)
{
    return look(&(struct ask){
        .name = "node:n2", .caller = caller, .from_peer = true, .call = call_of("venue", method)});
}

/* ---- tests ---- */

static void each_request_has_its_token(void **state)
{
    (void)state;
    assert_int_equal(with_token(TOKEN "1", "book"), TROUPE_OK);
    assert_int_equal(with_token(TOKEN "2", "book"), TROUPE_PERMISSION_DENIED);
    assert_int_equal(with_token(TOKEN "2", "seats"), TROUPE_OK);
    assert_int_equal(with_token(TOKEN "1", "book"), TROUPE_OK);
    assert_int_equal(with_token(TOKEN "3", "book"), TROUPE_UNAUTHENTICATED);
    assert_int_equal(with_token(TOKEN, "book"), TROUPE_UNAUTHENTICATED);
    assert_int_equal(with_token(TOKEN "11", "book"), TROUPE_UNAUTHENTICATED);
    assert_int_equal(with_token(long_token, "book"), TROUPE_UNAUTHENTICATED);
}

/* A token could help. */
static void who_has_not_said_who_he_is(void **state)
{
    (void)state;
    assert_int_equal(with_token(NULL, "$view"), TROUPE_OK);
    assert_int_equal(with_token(NULL, "book"), TROUPE_UNAUTHENTICATED);
    static const char *const names[] = {"eve", ACL_SECRET}; /* who have */
    for (int i = 0; i < 2; i++) {
        auth_session_close(auth, session); /* another connection */
        session = NULL;
        const struct ask ask = {.name = names[i], .call = call_of("venue", "book")};
        assert_int_equal(look(&ask), TROUPE_PERMISSION_DENIED);
    }
}

static void each_forwarded_request_has_its_caller(void **state)
{
    (void)state;
    assert_int_equal(forwarded("alice", "book"), TROUPE_OK);
    assert_int_equal(forwarded("bob", "book"), TROUPE_PERMISSION_DENIED);
    assert_int_equal(forwarded("alice", "book"), TROUPE_OK);
    assert_int_equal(forwarded(NULL, "book"), TROUPE_OK); /* an entity */
    assert_int_equal(forwarded("bob", "$later"), TROUPE_OK);
    assert_int_equal(with_token(TOKEN "2", "$later"), TROUPE_PERMISSION_DENIED);
}

static void new_rules_are_for_open_connections(void **state)
{
    (void)state;
    bool changed;
    char errmsg[AUTH_ERRMSG_BYTES];
    assert_int_equal(with_token(TOKEN "1", "book"), TROUPE_OK);
    write_rules("bind read alice\n");
    assert_int_equal(auth_reload(auth, &changed, errmsg), 0);
    assert_true(changed);
    assert_int_equal(with_token(TOKEN "1", "book"), TROUPE_PERMISSION_DENIED);
    assert_int_equal(auth_reload(auth, &changed, errmsg), 0);
    assert_false(changed);
    write_rules("bynd write alice\n");
    for (int i = 0; i < 2; i++) { /* it is told of as long as it is so */
        assert_true(auth_reload(auth, &changed, errmsg) != 0);
        assert_non_null(strstr(errmsg, "'bynd' is not one of"));
        assert_int_equal(with_token(TOKEN "1", "seats"), TROUPE_OK);
    }
}

/* Some programs empty a file before they write it, and a full disk leaves it so. */
static void an_empty_file_locks_nobody_out(void **state)
{
    (void)state;
    bool changed;
    char errmsg[AUTH_ERRMSG_BYTES];
    static const char *const texts[] = {"", "\xEF\xBB\xBF# later\r\n"};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        write_text(texts[i]);
        assert_int_equal(auth_reload(auth, &changed, errmsg), TROUPE_EINVAL);
        assert_non_null(strstr(errmsg, "the file has no rules; to deny all access"));
        assert_int_equal(with_token(TOKEN "1", "book"), TROUPE_OK);
    }
    write_text("deny * * *\n"); /* as the message says */
    assert_int_equal(auth_reload(auth, &changed, errmsg), 0);
    assert_true(with_token(TOKEN "1", "book") != TROUPE_OK);
}

static void warnings_are_told(void **state)
{
    (void)state;
    bool changed;
    char errmsg[AUTH_ERRMSG_BYTES];
    assert_string_equal(auth_lint(auth), "");
    write_rules("bind write alice bob\rdeny * venus *\rdeny * venue vip\r");
    assert_int_equal(auth_reload(auth, &changed, errmsg), 0);
    assert_non_null(strstr(auth_lint(auth), "no kind 'venus'; did you mean 'venue'?; line "));
    assert_non_null(strstr(auth_lint(auth), "deny * venue vip *"));
    write_rules("bind operate alice bob\ndeny * $node evict\ndeny * $node drian\n");
    assert_int_equal(auth_reload(auth, &changed, errmsg), 0);
    assert_string_equal(auth_lint(auth),
                        "line 6: there is no method 'drian'; did you mean 'drain'?");
}

/* Also if the connection has brought requests since. */
static void a_token_that_has_gone_is_remembered(void **state)
{
    (void)state;
    bool changed;
    char errmsg[AUTH_ERRMSG_BYTES];
    assert_true(auth_knows(auth, session)); /* nobody yet */
    assert_int_equal(with_token(TOKEN "1", "book"), TROUPE_OK);
    assert_true(auth_knows(auth, session));
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_true(fputs("bind view @anybody\n", f) >= 0);
    assert_int_equal(fclose(f), 0);
    assert_int_equal(auth_reload(auth, &changed, errmsg), 0);
    assert_false(auth_knows(auth, session));
    assert_int_equal(with_token(TOKEN "1", "book"), TROUPE_UNAUTHENTICATED);
    assert_int_equal(with_token(NULL, "$view"), TROUPE_OK);
    assert_false(auth_knows(auth, session));
}

static void the_rules_follow_new_code(void **state)
{
    (void)state;
    static const struct troupe_method later_methods[] = {
        {.name = "seats"}, {.name = "cancel"}, {.name = "book", .flags = TROUPE_METHOD_READ}};
    static const struct troupe_kind later = {
        .name = "venue", .methods = later_methods, .methods_n = 3};
    static const struct troupe_kind *const later_defs[] = {&later};
    static const struct catalog catalog = {later_defs, 1};
    char errmsg[AUTH_ERRMSG_BYTES];
    bool changed;
    assert_int_equal(with_token(TOKEN "2", "cancel"), TROUPE_OK); /* may wait for the method */
    assert_true(checked.denied_if_write && !checked.denied_if_read);
    const struct catalog *before = atomic_exchange(&kinds.current, &catalog);
    assert_int_equal(with_token(TOKEN "2", "seats"), TROUPE_OK);
    assert_true(checked.denied_if_write);
    assert_int_equal(with_token(TOKEN "1", "seats"), TROUPE_OK);
    assert_false(checked.denied_if_write || checked.denied_if_read);
    write_text("not a rule\n");
    assert_int_not_equal(auth_reload(auth, &changed, errmsg), 0);
    assert_int_equal(with_token(TOKEN "2", "cancel"), TROUPE_PERMISSION_DENIED);
    assert_int_equal(with_token(TOKEN "2", "seats"), TROUPE_PERMISSION_DENIED);
    assert_int_equal(with_token(TOKEN "2", "book"), TROUPE_OK);
    atomic_store(&kinds.current, before);
}

/* ---- transactions ---- */

/* Checks a transaction of calls such as "venue/1/book wallet/bob/take". */
static enum troupe_status transact(struct ask ask, const char *text)
{
    struct rpc_call calls[RPC_TRANSACTION_CALLS_MAX] = {0};
    struct arena arena;
    size_t n = 0;
    arena_init(&arena, 0, 0);
    for (char *rest = arena_printf(&arena, "%s", text); rest != NULL; n++) {
        calls[n].kind = troupe_bytes_of(strsep(&rest, "/"));
        calls[n].id = troupe_bytes_of(strsep(&rest, "/"));
        calls[n].method = troupe_bytes_of(strsep(&rest, " "));
    }
    assert_int_equal(rpc_transaction_pack(&arena, calls, n, &ask.call), 0);
    enum troupe_status status = look(&ask);
    arena_close(&arena);
    return status;
}

static const struct ask as_alice = {.name = ACL_ANYBODY, .token = TOKEN "1"};
static const struct ask as_bob = {.name = ACL_ANYBODY, .token = TOKEN "2"};

static void use_rules(const char *rules)
{
    bool changed;
    char errmsg[AUTH_ERRMSG_BYTES];
    write_rules(rules);
    assert_int_equal(auth_reload(auth, &changed, errmsg), 0);
}

static void a_transaction_needs_the_right_to_each_call(void **state)
{
    (void)state;
    static const struct {
        const char *calls, *denied;
    } cases[] = {
        {"venue/bob/book", NULL},
        {"venue/1/seats venue/bob/book venue/2/$get", NULL},
        {"venue/1/book venue/bob/book", "bob may not call book of venue/1 "},
        {"venue/bob/book venue/1/seats venue/2/book", "bob may not call book of venue/2 "},
        {"venue/bob/book venue/vip/seats", "bob may not call seats of venue/vip "},
        {"venue/1/seats venue/bob/$purge", "bob may not call $purge of venue/bob "},
        {"venue/1/seats venue/2/$later", "bob may not call $later of venue/2 "},
        {"venue/1/seats wallet/bob/take", NULL},
        {"venue/1/seats wallet/1/$get", NULL},
        /* The node does not have this kind, so it cannot tell whether the method reads. */
        {"venue/1/seats wallet/1/balance", "bob may not call balance of wallet/1 "},
    };
    const struct ask ways[] = {
        as_bob,
        {.name = ACL_ANYBODY, .token = TOKEN "1", .user = "bob"},
        {.name = ACL_ANYBODY, .caller = "bob", .from_peer = true},
    };
    use_rules(
        "allow user * ${sub} *\nallow user * @read\nallow user * $get\ndeny user venue vip *\n"
        "allow user * $transaction\nbind user bob\nbind write alice\nbind impersonate alice\n");
    for (size_t w = 0; w < sizeof ways / sizeof ways[0]; w++) {
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
            const char *denied = cases[i].denied;
            assert_int_equal(transact(ways[w], cases[i].calls),
                             denied == NULL ? TROUPE_OK : TROUPE_PERMISSION_DENIED);
            assert_true(denied == NULL || strstr(refusal, denied) != NULL);
        }
    }
    assert_int_equal(transact((struct ask){.name = ACL_ANYBODY}, "venue/1/seats"),
                     TROUPE_UNAUTHENTICATED);
}

static void calls_that_may_only_read_are_marked(void **state)
{
    (void)state;
    use_rules("allow user * ${sub} *\nallow user * @read\nallow user * $transaction\n"
              "bind user bob\nbind write alice\n");
    assert_int_equal(transact(as_bob, "venue/1/seats venue/bob/seats venue/2/seats"), TROUPE_OK);
    assert_int_equal(checked.must_read, 1 | 4);
    assert_int_equal(transact(as_alice, "venue/1/seats venue/2/book"), TROUPE_OK);
    assert_int_equal(checked.must_read, 0);
}

/* The end user ann: impersonated, and forwarded with either proof. */
static const struct ask as_ann[] = {
    {.name = ACL_ANYBODY, .token = TOKEN "1", .user = "ann"},
    {.name = "node:n2", .caller = "ann", .from_peer = true, .proof = TROUPE_PROOF_JWT},
    {.name = "node:n2", .caller = "ann", .from_peer = true, .proof = TROUPE_PROOF_IMPERSONATED},
};

static void an_end_user_needs_consent_for_each_writing_call(void **state)
{
    (void)state;
    static const struct {
        const char *calls, *denied;
        uint16_t must_read;
    } cases[] = {
        {"venue/1/book",
         "ann may not call book of venue/1 (roles: user) in a transaction, which could undo the "
         "call. If that is harmless, declare "
         "the method as \"transaction\", or add the ACL rule: allow user venue $transaction",
         0},
        {"venue/open/book venue/2/swap venue/3/book", "book of venue/3 ", 0},
        {"venue/1/seats venue/2/book", "book of venue/2 ", 0},
        {"venue/open/book venue/2/swap", NULL, 0},
        {"venue/1/$get venue/2/seats venue/3/swap", NULL, 2},
        {"venue/1/swap wallet/1/unknown", NULL, 2},
        {"venue/1/swap venue/closed/swap", "ann may not call $transaction of venue/closed ", 0},
        {"venue/1/seats venue/closed/$get", "ann may not call $transaction of venue/closed ", 0},
    };
    use_rules("bind user *\nbind impersonate alice\nallow user * *\nallow user * $get\n"
              "allow user venue open $transaction\ndeny user venue closed $transaction\n");
    assert_string_equal(auth_lint(auth), "");
    for (size_t w = 0; w < sizeof as_ann / sizeof as_ann[0]; w++) {
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
            enum troupe_status status = transact(as_ann[w], cases[i].calls);
            if (cases[i].denied != NULL) {
                assert_int_equal(status, TROUPE_PERMISSION_DENIED);
                assert_non_null(strstr(refusal, cases[i].denied));
                continue;
            }
            assert_int_equal(status, TROUPE_OK);
            assert_int_equal(checked.must_read, cases[i].must_read);
        }
    }
}

static void backends_need_no_rule_for_transactions_but_can_be_denied(void **state)
{
    (void)state;
    use_rules("allow shop venue book\nbind shop bob\nbind write alice\n");
    assert_int_equal(transact(as_bob, "venue/1/book venue/2/book"), TROUPE_OK);
    assert_int_equal(transact(as_alice, "venue/1/book wallet/1/take"), TROUPE_OK);
    assert_int_equal(checked.must_read, 0);
    use_rules("allow user venue $transaction\ndeny write wallet $transaction\nbind user bob\nbind "
              "write alice\n");
    assert_int_equal(transact(as_bob, "venue/1/book"), TROUPE_PERMISSION_DENIED);
    assert_int_equal(transact(as_alice, "venue/1/book"), TROUPE_OK);
    assert_int_equal(transact(as_alice, "venue/1/book wallet/1/take"), TROUPE_PERMISSION_DENIED);
}

static void a_refusal_names_the_missing_rule(void **state)
{
    (void)state;
    struct ask ask = as_ann[0];
    ask.call = call_of("venue", "$plans");
    ask.call.id = troupe_bytes_of("ann");
    use_rules(
        "bind user *\nbind impersonate alice\nallow user venue 7 *\nallow user venue ${sub} *\n");
    assert_int_equal(look(&ask), TROUPE_PERMISSION_DENIED);
    assert_non_null(strstr(refusal, "the ACL needs the rule: allow user venue ${sub} $plans"));
    use_rules("bind user *\nbind impersonate alice\nallow user venue *\ndeny * * $plans\n");
    assert_int_equal(look(&ask), TROUPE_PERMISSION_DENIED);
    assert_null(strstr(refusal, "allow"));
}

/* Three lists name the methods of $node: the node's, the gateway's and the role `observe`. */
static void observe_has_exactly_the_node_methods_that_read(void **state)
{
    (void)state;
    use_rules("bind observe bob\nbind operate alice\n");
    for (size_t i = 0; ops_method_name(i) != NULL; i++) {
        const struct node_method *row;
        size_t k = 0;
        while ((row = gateway__node_method(k)) != NULL &&
               strcmp(row->name, ops_method_name(i)) != 0)
            k++;
        if (row == NULL)
            fail_msg("node/gateway/cluster.c has no row for %s", ops_method_name(i));
        struct ask observer = as_bob, operator_ask = as_alice;
        observer.call = operator_ask.call = call_of("$node", row->name);
        bool is_private =
            strcmp(row->name, "failures") == 0 || strcmp(row->name, "saved_entities") == 0;
        assert_int_equal(look(&observer),
                         row->reads && !is_private ? TROUPE_OK : TROUPE_PERMISSION_DENIED);
        assert_int_equal(look(&operator_ask), TROUPE_OK);
    }
}

static void a_malformed_transaction_is_refused(void **state)
{
    (void)state;
    struct ask ask = as_alice;
    ask.call = call_of("venue", "$transaction");
    assert_int_equal(look(&ask), TROUPE_INVALID_ARGUMENT);
    ask.call.payload = troupe_bytes_of("\xff");
    assert_int_equal(look(&ask), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(transact(as_alice, "venue/1/book $topic/news/poll"), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(transact(as_alice, "venue/1/$transaction"), TROUPE_INVALID_ARGUMENT);
}

static void a_transaction_follows_new_code_before_the_rules_do(void **state)
{
    (void)state;
    static const struct troupe_method later_methods[] = {
        {.name = "seats"}, {.name = "price", .flags = TROUPE_METHOD_READ}};
    static const struct troupe_kind later = {
        .name = "venue", .methods = later_methods, .methods_n = 2};
    static const struct troupe_kind *const later_defs[] = {&later};
    static const struct catalog catalog = {later_defs, 1};
    assert_int_equal(transact(as_bob, "venue/1/seats"), TROUPE_OK);
    assert_int_equal(transact(as_bob, "venue/1/price"), TROUPE_PERMISSION_DENIED);
    const struct catalog *before = atomic_exchange(&kinds.current, &catalog);
    assert_int_equal(transact(as_bob, "venue/1/seats"), TROUPE_PERMISSION_DENIED);
    assert_int_equal(transact(as_bob, "venue/1/price venue/2/$get"), TROUPE_OK);
    assert_int_equal(transact(as_alice, "venue/1/seats venue/2/other"), TROUPE_OK);
    atomic_store(&kinds.current, before);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_request_has_its_token, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_rules_follow_new_code, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_has_not_said_who_he_is, set_up, tear_down),
        cmocka_unit_test_setup_teardown(each_forwarded_request_has_its_caller, set_up, tear_down),
        cmocka_unit_test_setup_teardown(new_rules_are_for_open_connections, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_empty_file_locks_nobody_out, set_up, tear_down),
        cmocka_unit_test_setup_teardown(warnings_are_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_token_that_has_gone_is_remembered, set_up, tear_down),
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
        TEST(a_transaction_needs_the_right_to_each_call),
        TEST(calls_that_may_only_read_are_marked),
        TEST(an_end_user_needs_consent_for_each_writing_call),
        TEST(backends_need_no_rule_for_transactions_but_can_be_denied),
        TEST(a_refusal_names_the_missing_rule),
        TEST(observe_has_exactly_the_node_methods_that_read),
        TEST(a_malformed_transaction_is_refused),
        TEST(a_transaction_follows_new_code_before_the_rules_do),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
