/* Authentication with signed tokens, calls in a user's name, and callers that other nodes claim. */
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

static const struct troupe_method methods[] = {{.name = "book"}};
static const struct troupe_kind venue = {.name = "venue", .methods = methods, .methods_n = 1};
static const struct troupe_kind *const defs[] = {&venue};
static struct catalog_slot kinds = {&(const struct catalog){defs, 1}};

static char rules_path[32], keys_path[32];
static struct jwt_pair pairs[2];
static struct auth *auth;
static struct auth_session *session;
static struct arena arena;
static struct rpc_request rpc; /* as the last look has left it */
static const char *message;

static void write_file(const char *path, const char *text)
{
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static void write_keys(const char *first, const char *second)
{
    write_file(keys_path, arena_printf(&arena, "{\"keys\":[%s%s%s]}", first,
                                       second[0] == '\0' ? "" : ",", second));
}

static struct auth_keys_news reload_keys(void)
{
    struct auth_keys_news news;
    auth_reload_keys(auth, &news);
    return news;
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
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(jwt_pair_make(&pairs[i], "ES256", errmsg), 0);
    write_keys(pairs[0].public_key, "");
    write_file(rules_path, "allow user venue ${sub} *\nallow seller venue *\nbind user *\n"
                           "bind impersonate shop\nbind operate olga\nbind seller role:team-*\n"
                           "allow held $node log\ndeny held venue *\nbind held hal\n");
    if (auth_open(&auth, rules_path, false, &tokens, &kinds, errmsg) != 0)
        fail_msg("%s", errmsg);
    session = NULL;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    auth_session_close(auth, session);
    auth_close(auth);
    arena_close(&arena);
    return unlink(rules_path) | unlink(keys_path);
}

/* more: further claims, each with a comma before it. */
static struct troupe_bytes sign(size_t pair, const char *name, int valid_s, const char *more)
{
    static char token[JWT_TOKEN_BYTES_MAX + 1];
    char errmsg[JWT_ERRMSG_BYTES];
    const char *claims =
        arena_printf(&arena, "{\"iss\":\"i\",\"aud\":\"a\",\"sub\":\"%s\",\"exp\":%lld%s}", name,
                     (long long)time(NULL) + valid_s, more);
    assert_int_equal(jwt_sign(troupe_bytes_of(pairs[pair].private_key), claims, token, errmsg), 0);
    return arena_copy(&arena, troupe_bytes_of(token));
}

/* Looks at a request on the connection of that name, which is another node's if it is "node:n2". */
static enum troupe_status look(const char *name, struct rpc_request sent, const char *kind,
                               const char *id, const char *method)
{
    struct rpc_call call = {.kind = troupe_bytes_of(kind),
                            .id = troupe_bytes_of(id),
                            .method = troupe_bytes_of(method)};
    struct runtime_request r;
    rpc = sent;
    rpc.calls = &call;
    rpc.calls_n = 1;
    rpc.timeout_ms = RPC_TIMEOUT_MS_MAX;
    assert_int_equal(runtime_request_init(&r, &arena, &rpc), 0);
    r.from_peer = strcmp(name, "node:n2") == 0;
    if (auth_take_claimed_caller(&rpc, r.from_peer) != NULL)
        return TROUPE_INVALID_ARGUMENT;
    auth_check(auth, &session, name, false, &r, &rpc);
    rpc.calls = NULL;
    message = (const char *)arena_copy(&arena, r.reply.results[0].message).data;
    return r.reply.results[0].status;
}

static enum troupe_status book(struct troupe_bytes token, const char *id)
{
    return look(ACL_ANYBODY, (struct rpc_request){.token = token}, "venue", id, "book");
}

static enum troupe_status poll_with(struct troupe_bytes token)
{
    return look(ACL_ANYBODY, (struct rpc_request){.token = token}, "$topic", "self", "poll");
}

static void expect_text(struct troupe_bytes is, const char *wanted)
{
    assert_string_equal(arena_copy(&arena, is).data, wanted);
}

static uint64_t checks(void)
{
    uint64_t refused, checked;
    auth_count(auth, &refused, &checked);
    return checked;
}

/* ---- tests ---- */

static void a_token_says_who_calls(void **state)
{
    (void)state;
    struct troupe_bytes ann = sign(0, "auth0|1", 600, ",\"plan\":2,\"roles\":[\"x\",\"seller\"]");
    struct troupe_bytes bob = sign(0, "bob", 600, "");
    for (int i = 0; i < 3; i++) {
        assert_int_equal(book(bob, "bob"), TROUPE_OK);
        assert_int_equal(book(bob, "1"), TROUPE_PERMISSION_DENIED);
        assert_int_equal(rpc.claims.len + rpc.roles.len, 0);
        assert_int_equal(book(ann, "1"), TROUPE_OK);
    }
    assert_int_equal(checks(), 2);
    assert_int_equal(rpc.proof, TROUPE_PROOF_JWT);
    expect_text(rpc.caller, "auth0|1");
    expect_text(rpc.claims, "{\"plan\":2}");
    expect_text(rpc.roles, "seller");
    for (size_t at = 0; at < ann.len - 1; at += 7) { /* a remembered token covers no other */
        struct troupe_bytes other = arena_copy(&arena, ann);
        ((uint8_t *)(uintptr_t)other.data)[at] ^= 1;
        assert_int_equal(book(other, "1"), TROUPE_UNAUTHENTICATED);
    }
}

static void refusals_say_why(void **state)
{
    (void)state;
    static uint8_t large[32 << 10];
    char roles[1024] = ",\"roles\":[\"a\"";
    for (int i = 0; i < 70; i++)
        snprintf(roles + strlen(roles), sizeof roles - strlen(roles), ",\"team-%03d\"%s", i,
                 i == 69 ? "]" : "");
    const struct {
        struct troupe_bytes token;
        const char *words;
    } cases[] = {{sign(0, "node:n1", 600, ""), "user name is invalid"},
                 {sign(0, "*", 600, ""), "user name is invalid"},
                 {sign(0, "ann", -1, ""), "expired"},
                 {sign(0, "ann", 600, roles), "more than 512 bytes"},
                 {troupe_bytes(large, sizeof large), "32768 bytes, but the limit is 16384"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(book(cases[i].token, "ann"), TROUPE_UNAUTHENTICATED);
        if (strstr(message, cases[i].words) == NULL)
            fail_msg("%s", message);
        assert_int_equal(rpc.caller.len + rpc.proof, 0);
    }
}

static void keys_come_and_go(void **state)
{
    (void)state;
    struct troupe_bytes old = sign(0, "ann", 600, ""), fresh = sign(1, "ann", 600, "");
    assert_int_equal(poll_with(old), TROUPE_OK);
    assert_in_range(rpc.timeout_ms, 1, 601000);
    write_keys(pairs[0].public_key, pairs[1].public_key);
    assert_int_equal(book(fresh, "ann"), TROUPE_OK); /* the token has the file read */
    assert_true(reload_keys().changed);
    assert_true(auth_knows(auth, session));
    write_file(keys_path, "{\"keys\":[{\"kty");
    assert_string_not_equal(reload_keys().bad, "");
    assert_int_equal(book(fresh, "ann"), TROUPE_OK);
    write_keys(pairs[1].public_key, "");
    assert_string_equal(reload_keys().bad, "");
    assert_false(auth_knows(auth, session)); /* the poll with the old token still waits */
    assert_int_equal(book(old, "ann"), TROUPE_UNAUTHENTICATED);
    assert_int_equal(book(fresh, "ann"), TROUPE_OK);
    write_keys("", "");
    assert_int_equal(reload_keys().keys_n, 0);
    assert_int_equal(book(fresh, "ann"), TROUPE_UNAUTHENTICATED);
}

static void many_users_take_bounded_memory(void **state)
{
    (void)state;
    const char *padding = arena_printf(&arena, ",\"pad\":\"%05800d\"", 0);
    for (int i = 0; i < 1100; i++) {
        const char *name = arena_printf(&arena, "user%d", i);
        assert_int_equal(book(sign(0, name, 600, padding), name), TROUPE_OK);
    }
    assert_in_range(auth->token_cache.bytes, TOKEN_CACHE_BYTES_MAX / 2, TOKEN_CACHE_BYTES_MAX);
}

static enum troupe_status as_user(const char *user, const char *kind, const char *method)
{
    return look("shop", (struct rpc_request){.user = troupe_bytes_of(user)}, kind, user, method);
}

static void a_server_calls_for_users_only(void **state)
{
    (void)state;
    assert_int_equal(as_user("ann", "venue", "book"), TROUPE_OK);
    assert_int_equal(rpc.proof, TROUPE_PROOF_IMPERSONATED);
    expect_text(rpc.caller, "ann");
    expect_text(rpc.through, "shop");
    assert_int_equal(as_user("olga", "venue", "book"), TROUPE_OK);
    assert_int_equal(as_user("olga", "venue", "$purge"), TROUPE_PERMISSION_DENIED);
    assert_int_equal(as_user("olga", "$node", "drain"), TROUPE_PERMISSION_DENIED);
    assert_int_equal(as_user("hal", "venue", "book"), TROUPE_PERMISSION_DENIED);
    assert_int_equal(as_user("uid:0", "$node", "status"), TROUPE_PERMISSION_DENIED);
    struct rpc_request sent = {.user = troupe_bytes_of("ann"), .token = sign(0, "shop", 600, "")};
    assert_int_equal(look("shop", sent, "venue", "ann", "book"), TROUPE_PERMISSION_DENIED);
    assert_non_null(strstr(message, "role impersonate"));
}

static void only_nodes_are_believed(void **state)
{
    (void)state;
    struct rpc_request sent = {.caller = troupe_bytes_of("otto"),
                               .proof = TROUPE_PROOF_JWT,
                               .claims = troupe_bytes_of("{}"),
                               .through = troupe_bytes_of("shop"),
                               .roles = troupe_bytes_of("seller")};
    assert_int_equal(look("ann", sent, "venue", "1", "book"), TROUPE_PERMISSION_DENIED);
    assert_int_equal(rpc.proof, TROUPE_PROOF_CERTIFICATE);
    assert_int_equal(rpc.claims.len + rpc.through.len + rpc.roles.len, 0);
    assert_int_equal(look("node:n2", sent, "venue", "1", "book"), TROUPE_OK);
    sent.roles.len = 0;
    assert_int_equal(look("node:n2", sent, "venue", "1", "book"), TROUPE_PERMISSION_DENIED);
    sent.proof = TROUPE_PROOF_NONE;
    assert_int_equal(look("node:n2", sent, "venue", "1", "book"), TROUPE_INVALID_ARGUMENT);
    sent.proof = TROUPE_PROOF_TOKEN;
    sent.caller = troupe_bytes_of("olga");
    assert_int_equal(look("node:n2", sent, "venue", "1", "book"), TROUPE_OK);
    sent.claims = troupe_bytes_of("[");
    assert_int_equal(look("node:n2", sent, "venue", "1", "book"), TROUPE_INVALID_ARGUMENT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_token_says_who_calls),
        TEST(refusals_say_why),
        TEST(keys_come_and_go),
        TEST(many_users_take_bounded_memory),
        TEST(a_server_calls_for_users_only),
        TEST(only_nodes_are_believed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
