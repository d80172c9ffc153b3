/* Authentication caches callers and tokens. These tests show that no cached entry outlasts its
 * token or the rules, or carries over from one type of credential to another. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "node/shell/auth/auth_impl.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

#define RULES                                                                                      \
    "bind read *\nbind operate olga\nbind impersonate shop jwt:portal\n"                           \
    "allow held $node log\ndeny held venue *\nbind held jwt:hal\nbind write role:write\n"
#define PEER "node:n2"

static const struct troupe_method methods[] = {{.name = "book"}};
static const struct troupe_kind venue = {.name = "venue", .methods = methods, .methods_n = 1};
static const struct troupe_kind *const defs[] = {&venue};
static struct catalog_slot kinds = {&(const struct catalog){defs, 1}};

static char rules_path[32], keys_path[32];
static struct jwt_pair pair;
static struct auth *auth;
static struct auth_session *session;
static struct arena arena;
static struct rpc_request rpc; /* as the last look has left it */

static void write_file(const char *path, const char *text)
{
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static void change_rules(const char *text)
{
    bool changed;
    char errmsg[AUTH_ERRMSG_BYTES];
    write_file(rules_path, text);
    assert_int_equal(auth_reload(auth, &changed, errmsg), 0);
    assert_true(changed);
}

static void withdraw_key(void)
{
    struct auth_keys_news news;
    write_file(keys_path, "{\"keys\":[]}");
    auth_reload_keys(auth, &news);
    assert_true(news.changed);
}

static int set_up(void **state)
{
    (void)state;
    char errmsg[AUTH_ERRMSG_BYTES] = "";
    const struct auth_signed tokens = {
        .keys = keys_path,
        .policy = {.issuers = "i", .audiences = "a", .roles_claim = "roles", .claims = "plan"}};
    arena_init(&arena, 0, 0);
    strcpy(rules_path, "/tmp/troupe-guard-XXXXXX");
    strcpy(keys_path, rules_path);
    close(mkstemp(rules_path));
    close(mkstemp(keys_path));
    assert_int_equal(jwt_pair_make(&pair, "ES256", errmsg), 0);
    write_file(keys_path, pair.public_key);
    write_file(rules_path, RULES);
    session = NULL;
    return auth_open(&auth, rules_path, false, &tokens, &kinds, errmsg);
}

static int tear_down(void **state)
{
    (void)state;
    auth_session_close(auth, session);
    auth_close(auth);
    arena_close(&arena);
    return unlink(rules_path) | unlink(keys_path);
}

/* Returns a request with a token of that name, which has a claim and the role write. */
static struct rpc_request signed_as(const char *name)
{
    char token[JWT_TOKEN_BYTES_MAX + 1], errmsg[JWT_ERRMSG_BYTES];
    const char *claims = arena_printf(
        &arena,
        "{\"iss\":\"i\",\"aud\":\"a\",\"sub\":\"%s\",\"exp\":%lld,\"plan\":1,\"roles\":\"write\"}",
        name, (long long)time(NULL) + 600);
    assert_int_equal(jwt_sign(troupe_bytes_of(pair.private_key), claims, token, errmsg), 0);
    return (struct rpc_request){.token = arena_copy(&arena, troupe_bytes_of(token))};
}

static struct rpc_request forwarded(const char *name, enum troupe_proof proof)
{
    return (struct rpc_request){.caller = troupe_bytes_of(name), .proof = (uint8_t)proof};
}

static struct rpc_request for_user(const char *name)
{
    return (struct rpc_request){.user = troupe_bytes_of(name)};
}

/* Looks at a request on the connection of that name. */
static enum troupe_status look(const char *name, struct rpc_request sent, const char *kind,
                               const char *method)
{
    struct rpc_call call = {.kind = troupe_bytes_of(kind),
                            .id = troupe_bytes_of("1"),
                            .method = troupe_bytes_of(method)};
    struct runtime_request r;
    rpc = sent;
    rpc.calls = &call;
    rpc.calls_n = 1;
    rpc.timeout_ms = RPC_TIMEOUT_MS_MAX;
    assert_int_equal(runtime_request_init(&r, &arena, &rpc), 0);
    r.from_peer = strcmp(name, PEER) == 0;
    if (auth_take_claimed_caller(&rpc, r.from_peer) != NULL)
        return TROUPE_INVALID_ARGUMENT;
    auth_check(auth, &session, name, false, &r, &rpc);
    rpc.calls = NULL;
    return r.reply.results[0].status;
}

#define ALLOWED(...) assert_int_equal(look(__VA_ARGS__), TROUPE_OK)
#define DENIED(...)  assert_int_equal(look(__VA_ARGS__), TROUPE_PERMISSION_DENIED)

/* Has the connection's pass end, as if its time had come. */
static void end_pass(void)
{
    session->cached->ends_ms = 1;
}

/* ---- tests ---- */

static void a_pass_that_has_ended_admits_nobody(void **state)
{
    (void)state;
    uint64_t refused, checked;
    struct rpc_request ann = signed_as("ann");
    ALLOWED(ACL_ANYBODY, ann, "venue", "book");
    end_pass();
    ALLOWED(ACL_ANYBODY, ann, "venue", "book");
    auth_count(auth, &refused, &checked);
    assert_int_equal(checked, 2);
}

static void a_token_that_has_ended_costs_no_connection(void **state)
{
    (void)state;
    ALLOWED(ACL_ANYBODY, signed_as("ann"), "venue", "book");
    withdraw_key();
    assert_false(auth_knows(auth, session));
    end_pass();
    assert_true(auth_knows(auth, session));
}

static void a_poll_too_many_is_not_forgotten(void **state)
{
    (void)state;
    for (int i = 0; i < AUTH_POLLERS; i++)
        ALLOWED(ACL_ANYBODY, signed_as(arena_printf(&arena, "user%d", i)), "$topic", "poll");
    change_rules(RULES "bind view bob\n");
    assert_true(auth_knows(auth, session));
    ALLOWED(ACL_ANYBODY, signed_as("ann"), "$topic", "poll");
    assert_false(auth_knows(auth, session));
}

static void an_owner_tells_namesakes_apart(void **state)
{
    (void)state;
    ALLOWED(PEER, forwarded("olga", TROUPE_PROOF_CERTIFICATE), "venue", "$purge");
    DENIED(PEER, forwarded("olga", TROUPE_PROOF_IMPERSONATED), "venue", "$purge");
    ALLOWED(PEER, forwarded("olga", TROUPE_PROOF_TOKEN), "venue", "$purge");
    DENIED(PEER, forwarded("olga", TROUPE_PROOF_JWT), "venue", "$purge");
    assert_int_equal(look(PEER, forwarded("uid:0", TROUPE_PROOF_JWT), "venue", "$get"),
                     TROUPE_INVALID_ARGUMENT);
}

static void new_rules_hold_for_who_was_impersonated_last(void **state)
{
    (void)state;
    DENIED("shop", for_user("ann"), "venue", "book");
    change_rules(RULES "bind write ann\n");
    ALLOWED("shop", for_user("ann"), "venue", "book");
    change_rules(RULES);
    DENIED("shop", for_user("ann"), "venue", "book");
}

static void a_user_gets_nothing_of_his_servers_token(void **state)
{
    (void)state;
    struct rpc_request sent = signed_as("portal");
    ALLOWED(ACL_ANYBODY, sent, "venue", "book");
    sent.user = troupe_bytes_of("ann");
    DENIED(ACL_ANYBODY, sent, "venue", "book");
    ALLOWED(ACL_ANYBODY, sent, "venue", "$get");
    assert_int_equal(rpc.claims.len + rpc.roles.len, 0);
    assert_string_equal(rpc.through.data, "portal");
}

static void a_withheld_role_denies_however_it_is_bound(void **state)
{
    (void)state;
    ALLOWED("shop", for_user("ann"), "venue", "$get");
    DENIED("shop", for_user("hal"), "venue", "$get");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_pass_that_has_ended_admits_nobody),
        TEST(a_token_that_has_ended_costs_no_connection),
        TEST(a_poll_too_many_is_not_forgotten),
        TEST(an_owner_tells_namesakes_apart),
        TEST(new_rules_hold_for_who_was_impersonated_last),
        TEST(a_user_gets_nothing_of_his_servers_token),
        TEST(a_withheld_role_denies_however_it_is_bound),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
