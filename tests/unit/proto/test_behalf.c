/* A caller as bytes: what is written is read, and whatever else comes is nobody. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "proto/behalf.h"

#define BYTES(text) troupe_bytes(text, sizeof(text) - 1)

static uint8_t room[BEHALF_BYTES_MAX];

static void stored_bytes_keep_their_meaning(void **state)
{
    (void)state;
    const struct rpc_request rpc = {.caller = BYTES("ann"),
                                    .proof = TROUPE_PROOF_IMPERSONATED,
                                    .through = BYTES("web"),
                                    .claims = BYTES("{\"a\":1}")};
    assert_true(troupe_bytes_equal(behalf_write(&rpc, room), BYTES("\006ann\0web\0{\"a\":1}\0")));
    struct troupe_caller c = behalf_read(BYTES("\006ann\0web\0{\"a\":1}\0"));
    assert_string_equal(c.name, "ann");
    assert_string_equal(c.through, "web");
    assert_string_equal(c.claims, "{\"a\":1}");
    assert_string_equal(behalf_proof_word(c.proof), "impersonated");
    assert_true(c.on_behalf);
}

static void a_newer_program_is_understood(void **state)
{
    (void)state;
    struct troupe_caller c = behalf_read(BYTES("\077ann\0\0\0more"));
    assert_string_equal(c.name, "ann");
    assert_string_equal(c.claims, "{}");
    assert_int_equal(c.proof, TROUPE_PROOF_UNKNOWN);
}

static void cut_bytes_are_nobody(void **state)
{
    (void)state;
    struct troupe_bytes whole = BYTES("\003annette\0web\0{}\0");
    for (size_t len = 1; len < whole.len; len++) {
        void *cut = memcpy(malloc(len), whole.data, len); /* for the address sanitizer */
        assert_string_equal(behalf_read(troupe_bytes(cut, len)).name, "");
        assert_int_equal(behalf_checked(troupe_bytes(cut, len)).len, 0);
        free(cut);
    }
    assert_int_equal(behalf_checked(whole).len, whole.len);
    assert_int_equal(behalf_checked(BYTES("\0ann\0\0\0")).len, 0);
    assert_int_equal(behalf_checked(BYTES("\003\0\0\0")).len, 0);
    assert_int_equal(behalf_checked(BYTES("\005ann\0\0\0")).len, 0);
}

static void no_name_is_shortened_to_another(void **state)
{
    (void)state;
    static char large[RPC_CLAIMS_BYTES_MAX + 1];
    memset(large, 'a', sizeof large);
    const struct rpc_request wrong[] = {
        {.proof = 3, .caller = BYTES("ann\0ette")},
        {.proof = 3, .caller = troupe_bytes(large, RPC_CALLER_BYTES_MAX + 1)},
        {.proof = 3, .caller = BYTES("ann"), .through = BYTES("\0{}")},
        {.proof = 3, .caller = BYTES("ann"), .claims = troupe_bytes(large, sizeof large)},
        {.proof = 3},
        {.caller = BYTES("ann")},
    };
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        assert_int_equal(behalf_write(&wrong[i], room).len, 0);
}

static void a_forwarded_request_bears_the_caller_but_no_token(void **state)
{
    (void)state;
    const struct rpc_request from = {.caller = BYTES("ann"),
                                     .proof = TROUPE_PROOF_JWT,
                                     .roles = BYTES("seller"),
                                     .user = BYTES("bob"),
                                     .token = BYTES("secret")};
    struct rpc_request to = {0};
    struct arena arena;
    arena_init(&arena, 0, 0);
    assert_true(behalf_pass_on(&arena, &from, &to));
    assert_true(troupe_bytes_equal(to.caller, from.caller) && to.caller.data != from.caller.data);
    assert_true(troupe_bytes_equal(to.roles, from.roles) && to.proof == from.proof);
    assert_int_equal(to.user.len + to.token.len, 0);
    arena_close(&arena);
}

static void only_a_bound_caller_is_checked(void **state)
{
    (void)state;
    const struct troupe_bytes note = BYTES("note"), stored_by_0_5 = BYTES("\003ann\0\0\0");
    assert_false(behalf_is_bound(stored_by_0_5, note) || behalf_is_bound(BYTES(""), note));
    assert_true(behalf_is_bound(BYTES("\003ann\0\0\0p\0"), note));

    struct troupe_bytes anonymous = behalf_bind(room, 0, BYTES("notes gig"));
    assert_true(troupe_bytes_equal(behalf_checked(anonymous), BYTES("\0\0\0\0pnotes gig\0")));
    assert_false(behalf_is_identified(anonymous) || behalf_read(anonymous).on_behalf);
    assert_true(behalf_is_bound(anonymous, note));
    assert_false(behalf_is_bound(anonymous, BYTES("gig")));
}

static void passed_roles_count_for_their_entity_only(void **state)
{
    (void)state;
    const struct troupe_bytes ann = BYTES("\003ann\0\0\0p\0"), org = BYTES("org");
    struct passed_roles found;
    struct arena arena;
    arena_init(&arena, 0, 0);
    struct troupe_bytes all =
        behalf_add_roles(&arena, ann, &(struct passed_roles){.kind = org, .id = BYTES("a")});
    all = behalf_add_roles(
        &arena, all, &(struct passed_roles){org, BYTES("b"), BYTES("owner"), org, BYTES("a")});
    assert_true(troupe_bytes_equal(behalf_without_roles(all), ann));
    assert_true(behalf_find_roles(all, org, BYTES("b"), &found));
    assert_string_equal((const char *)found.roles.data, "owner");
    assert_true(troupe_bytes_equal(found.parent_id, BYTES("a")));
    assert_true(behalf_find_roles(all, org, BYTES("a"), &found) && found.roles.len == 0);
    assert_false(behalf_find_roles(all, BYTES("gig"), BYTES("b"), &found));
    assert_int_equal(
        behalf_add_roles(&arena, ann, &(struct passed_roles){.kind = org, .id = BYTES("b\0owner")})
            .len,
        ann.len);
    arena_close(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stored_bytes_keep_their_meaning),
        cmocka_unit_test(a_newer_program_is_understood),
        cmocka_unit_test(only_a_bound_caller_is_checked),
        cmocka_unit_test(passed_roles_count_for_their_entity_only),
        cmocka_unit_test(cut_bytes_are_nobody),
        cmocka_unit_test(no_name_is_shortened_to_another),
        cmocka_unit_test(a_forwarded_request_bears_the_caller_but_no_token),
    };
    return cmocka_run_group_tests_name("behalf", tests, NULL, NULL);
}
