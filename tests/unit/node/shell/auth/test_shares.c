/* Fair shares: the limits by proof, and the counts against an oracle and from several threads. */
#include "node/shell/auth/shares.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "proto/transaction.h"
#include "tools/sim/random.h"
#include "troupe/caller.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { CALLS_MAX = 300 };

static atomic_ullong refused;
static struct rpc_call no_calls[CALLS_MAX];

struct asking {
    struct arena arena;
    struct rpc_request rpc;
    struct runtime_request request;
    struct share_calls calls;
};

static uint64_t now_ms = 1;

static uint64_t read_clock(void)
{
    return now_ms;
}

static struct shares *open_with(uint32_t calls_max, uint32_t connections_max, const char *unlimited)
{
    atomic_store(&refused, 0);
    return shares_open(
        &(struct shares_options){calls_max, connections_max, unlimited, &refused, read_clock});
}

static void begin(struct asking *a, const char *name, enum troupe_proof proof, size_t n)
{
    *a = (struct asking){
        .rpc = {.caller = troupe_bytes_of(name), .proof = proof, .calls = no_calls, .calls_n = n}};
    arena_init(&a->arena, 1024, 1 << 20);
    assert_int_equal(runtime_request_init(&a->request, &a->arena, &a->rpc), 0);
}

static void end(struct asking *a)
{
    shares_give_calls(&a->calls, &a->request);
    arena_close(&a->arena);
}

static size_t let_through(struct shares *all, const char *name, enum troupe_proof proof)
{
    struct asking a;
    begin(&a, name, proof, CALLS_MAX);
    shares_take_calls(all, NULL, &a.request, &a.calls);
    end(&a);
    return a.request.pending;
}

static void who_is_limited(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        enum troupe_proof proof;
        size_t by_default, if_set;
    } cases[] = {
        {"ann", TROUPE_PROOF_JWT, SHARES_CALLS_DEFAULT, 7},
        {"ann", TROUPE_PROOF_IMPERSONATED, SHARES_CALLS_DEFAULT, 7},
        {"ann", TROUPE_PROOF_TOKEN, CALLS_MAX, 7},
        {"ann", TROUPE_PROOF_CERTIFICATE, CALLS_MAX, 7},
        {"shop", TROUPE_PROOF_JWT, CALLS_MAX, CALLS_MAX},
        {"shop", TROUPE_PROOF_TOKEN, CALLS_MAX, 7},
        {"importer", TROUPE_PROOF_JWT, SHARES_CALLS_DEFAULT, 7},
        {"importer", TROUPE_PROOF_IMPERSONATED, SHARES_CALLS_DEFAULT, 7},
        {"importer", TROUPE_PROOF_TOKEN, CALLS_MAX, CALLS_MAX},
        {"sho", TROUPE_PROOF_JWT, SHARES_CALLS_DEFAULT, 7},
        {"uid:0", TROUPE_PROOF_UID, CALLS_MAX, CALLS_MAX},
        {"@secret", TROUPE_PROOF_SECRET, CALLS_MAX, CALLS_MAX},
        {"@anybody", TROUPE_PROOF_NONE, CALLS_MAX, CALLS_MAX},
    };
    struct shares *unset = open_with(0, 0, "jwt:shop, importer"),
                  *set = open_with(7, 0, "importer,jwt:shop");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(let_through(unset, cases[i].name, cases[i].proof), cases[i].by_default);
        assert_int_equal(let_through(set, cases[i].name, cases[i].proof), cases[i].if_set);
    }
    shares_close(unset);
    shares_close(set);
}

static void a_namesake_takes_nothing_from_a_server(void **state)
{
    (void)state;
    struct asking a;
    struct shares *all = open_with(7, 0, "");
    begin(&a, "shop", TROUPE_PROOF_JWT, 7);
    shares_take_calls(all, NULL, &a.request, &a.calls);
    assert_int_equal(let_through(all, "shop", TROUPE_PROOF_CERTIFICATE), 7);
    assert_int_equal(let_through(all, "shop", TROUPE_PROOF_IMPERSONATED), 0);
    end(&a);
    shares_close(all);
}

/* Sends one transaction for each of the sizes, which end with 0. Returns how many are accepted. */
static size_t transact(struct shares *all, struct asking *a, const size_t *sizes)
{
    size_t n = 0;
    while (sizes[n] != 0)
        n++;
    begin(a, "ann", TROUPE_PROOF_JWT, n);
    a->rpc.calls = arena_calloc(&a->arena, n, sizeof *a->rpc.calls);
    for (size_t i = 0; i < n; i++)
        assert_int_equal(rpc_transaction_pack(&a->arena, no_calls, sizes[i], &a->rpc.calls[i]), 0);
    shares_take_calls(all, NULL, &a->request, &a->calls);
    return a->request.pending;
}

static void a_transaction_counts_as_its_calls(void **state)
{
    (void)state;
    struct asking a;
    struct shares *all = open_with(7, 0, "");
    assert_int_equal(transact(all, &a, (const size_t[]){3, 2, 4, 0}), 2);
    assert_int_equal(a.request.reply.results[2].status, TROUPE_RESOURCE_EXHAUSTED);
    assert_int_equal(atomic_load(&refused), 1);
    assert_int_equal(let_through(all, "ann", TROUPE_PROOF_JWT), 2);
    a.request.reply.results[0].status = TROUPE_DEADLINE_EXCEEDED;
    end(&a);
    assert_int_equal(let_through(all, "ann", TROUPE_PROOF_JWT), 4);
    now_ms += 2 * (uint64_t)SHARES_LATE_MS;
    assert_int_equal(transact(all, &a, (const size_t[]){16, 0}), 1); /* larger than the share */
    assert_int_equal(let_through(all, "ann", TROUPE_PROOF_JWT), 0);
    end(&a);
    assert_int_equal(let_through(all, "ann", TROUPE_PROOF_JWT), 7);
    shares_close(all);
}

static void the_last_calls_are_refused_and_forbidden_ones_do_not_count(void **state)
{
    (void)state;
    struct asking a;
    struct shares *all = open_with(2, 0, "");
    begin(&a, "ann", TROUPE_PROOF_JWT, 6);
    runtime_request_refuse(&a.request, 0, TROUPE_PERMISSION_DENIED, "no");
    runtime_request_refuse(&a.request, 4, TROUPE_PERMISSION_DENIED, "no");
    shares_take_calls(all, NULL, &a.request, &a.calls);
    const uint8_t wanted[] = {TROUPE_PERMISSION_DENIED,
                              TROUPE_OK,
                              TROUPE_OK,
                              TROUPE_RESOURCE_EXHAUSTED,
                              TROUPE_PERMISSION_DENIED,
                              TROUPE_RESOURCE_EXHAUSTED};
    for (size_t i = 0; i < sizeof wanted; i++)
        assert_int_equal(a.request.reply.results[i].status, wanted[i]);
    assert_non_null(
        strstr((const char *)a.request.reply.results[5].message.data,
               "ann has 2 calls in flight or recently timed out on this node (user-calls-max)"));
    assert_int_equal(atomic_load(&refused), 2);
    end(&a);
    shares_close(all);
}

static void time_out(struct shares *all, const char *name, enum troupe_status status)
{
    struct asking a;
    begin(&a, name, TROUPE_PROOF_JWT, 2);
    shares_take_calls(all, NULL, &a.request, &a.calls);
    a.request.reply.results[0].status = (uint8_t)status;
    end(&a);
}

static void calls_that_time_out_count_for_a_while(void **state)
{
    (void)state;
    struct shares *all = open_with(5, 0, "");
    time_out(all, "ann", TROUPE_DEADLINE_EXCEEDED);
    time_out(all, "bob", TROUPE_NOT_FOUND);
    assert_int_equal(let_through(all, "bob", TROUPE_PROOF_JWT), 5);
    now_ms += SHARES_LATE_MS;
    time_out(all, "ann", TROUPE_UNKNOWN);
    now_ms += SHARES_LATE_MS - 1;
    assert_int_equal(let_through(all, "ann", TROUPE_PROOF_JWT), 3);
    now_ms++;
    assert_int_equal(let_through(all, "ann", TROUPE_PROOF_JWT), 4);
    now_ms += 100 * SHARES_LATE_MS;
    assert_int_equal(let_through(all, "ann", TROUPE_PROOF_JWT), 5);
    time_out(all, "ann", TROUPE_UNKNOWN);
    shares_close(all); /* with a late call */
}

enum { USERS = 5, SLOTS = 12, CALLS_LIMIT = 9, CONNECTIONS_LIMIT = 2, STEPS = 20000 };

static const char *const NAMES[USERS] = {"ann", "anna", "bob", "auth0|1", "c"};

struct slot {
    struct asking asking;
    bool asks;
    uint64_t asker, sitter;
    struct share *seat;
};

struct oracle {
    size_t calls[USERS], connections[USERS];
};

static void ask_or_finish(struct shares *all, struct oracle *o, struct slot *s, struct dice *dice)
{
    if (s->asks) {
        o->calls[s->asker] -= s->asking.request.pending;
        end(&s->asking);
    } else {
        s->asker = dice_below(dice, USERS);
        size_t n = dice_below(dice, 8), room = CALLS_LIMIT - o->calls[s->asker];
        begin(&s->asking, NAMES[s->asker], TROUPE_PROOF_JWT, n);
        shares_take_calls(all, s->seat, &s->asking.request, &s->asking.calls);
        assert_int_equal(s->asking.request.pending, n < room ? n : room);
        o->calls[s->asker] += s->asking.request.pending;
    }
    s->asks = !s->asks;
}

static void sit_down(struct shares *all, struct oracle *o, struct slot *s, uint64_t user)
{
    struct asking a;
    bool sat = s->seat != NULL;
    bool fits = sat || o->connections[user] < CONNECTIONS_LIMIT;
    begin(&a, NAMES[user], TROUPE_PROOF_JWT, 1);
    assert_int_equal(shares_connect(all, &a.arena, &a.rpc, &s->seat) == NULL, fits);
    end(&a);
    if (fits && !sat)
        o->connections[s->sitter = user]++;
}

static void counts_are_those_of_an_oracle(void **state)
{
    (void)state;
    struct slot slots[SLOTS] = {0};
    struct oracle o = {0};
    struct dice dice = {1};
    struct shares *all = open_with(CALLS_LIMIT, CONNECTIONS_LIMIT, "");
    for (int i = 0; i < STEPS; i++) {
        struct slot *s = &slots[dice_below(&dice, SLOTS)];
        uint64_t what = dice_below(&dice, 4);
        if (what < 2) {
            ask_or_finish(all, &o, s, &dice);
        } else if (what == 2) {
            sit_down(all, &o, s, dice_below(&dice, USERS));
        } else {
            o.connections[s->sitter] -= s->seat != NULL;
            shares_disconnect(&s->seat);
        }
    }
    for (size_t i = 0; i < SLOTS; i++) {
        if (slots[i].asks)
            end(&slots[i].asking);
        shares_disconnect(&slots[i].seat);
    }
    shares_close(all); /* an entry that was left over leaks */
}

static atomic_uint inside, too_many;

static void *call_again_and_again(void *all)
{
    for (int i = 0; i < STEPS; i++) {
        struct asking a;
        begin(&a, "ann", TROUPE_PROOF_JWT, 2);
        shares_take_calls(all, NULL, &a.request, &a.calls);
        unsigned n = (unsigned)a.request.pending;
        if (atomic_fetch_add(&inside, n) + n > 3)
            atomic_fetch_add(&too_many, 1);
        atomic_fetch_sub(&inside, n);
        end(&a);
    }
    return NULL;
}

static void threads_share_one_count(void **state)
{
    (void)state;
    pthread_t threads[4];
    struct shares *all = open_with(3, 0, "");
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, call_again_and_again, all), 0);
    for (size_t i = 0; i < 4; i++)
        pthread_join(threads[i], NULL);
    assert_int_equal(atomic_load(&too_many), 0);
    assert_int_equal(let_through(all, "ann", TROUPE_PROOF_JWT), 3);
    shares_close(all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_is_limited),
        cmocka_unit_test(a_transaction_counts_as_its_calls),
        cmocka_unit_test(a_namesake_takes_nothing_from_a_server),
        cmocka_unit_test(the_last_calls_are_refused_and_forbidden_ones_do_not_count),
        cmocka_unit_test(calls_that_time_out_count_for_a_while),
        cmocka_unit_test(counts_are_those_of_an_oracle),
        cmocka_unit_test(threads_share_one_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
