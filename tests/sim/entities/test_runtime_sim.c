/* One node through everything that can happen to it: store outages, lost answers, commits of
 * unknown outcome, crashes of entities and of the node with its zombies, clean stops, clock steps.
 * Clients retry with their request ids, and then it is counted:
 *   - what was acknowledged as durable is there, once;
 *   - what a reply showed of a durable change is there, too (output gates);
 *   - what was acknowledged from memory is there, unless a crash came within the persist interval;
 *   - nothing is there twice; nothing that a crashing handler wrote is there;
 *   - the same seed gives the same scenario.
 *
 * troupe-sim tells more of all this, also of one node. It does not know of rows that are locked,
 * nor that changes from memory are saved within the persist interval. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "common/base/list.h"
#include "tests/sim/fixtures/bag.h"
#include "tests/sim/fixtures/single.h"

enum {
    BAGS = 40,
    OPS_MAX = 60000,
    OUT_MAX = 60,
    ATTEMPTS_MAX = 60,
    SEEDS = 60,
    SCENARIO_MS = 120000,
    PERSIST_S = 31,
    SCENARIO_S_MAX = 1024, /* with the quiet time at its end */
};

enum op_state { OP_OUT, OP_RETRY, OP_ACKED, OP_REFUSED };

struct op {
    uint64_t token, other;
    uint64_t sequence, acked_ms, retry_ms;
    uint32_t bag, attempts;
    uint8_t method, state;
    bool durable; /* acknowledged so */
    bool seen;    /* in a reply, while it was a durable change */
};

/* A request on its way; the runtime holds it until its reply, or for ever if the node dies. */
struct attempt {
    struct list link;
    struct runtime_request request;
    struct rpc_request rpc;
    struct rpc_call call;
    struct arena arena;
    struct op *op; /* NULL: the node died */
    char id[24];
    uint64_t payload[2];
};

struct scenario {
    struct testcluster t;
    struct single single;
    uint64_t outage_until_ns;
    struct op *ops;
    size_t ops_n, out;
    struct list attempts;
    /* Of the node or of any entity; and since when a change may not have been saved then. */
    struct {
        uint64_t ms, unsaved_ms;
    } crashes[256];
    size_t crashes_n;
    bool hindered[SCENARIO_S_MAX]; /* in this second something kept rows from being saved */
    bool quiet;
    uint64_t acks, durable_acks, retries;
    uint64_t *found[BAGS]; /* at the end */
    size_t found_n[BAGS];
};

static uint64_t now_ms(const struct scenario *s)
{
    return s->t.now.mono_ns / TESTCLUSTER_MS;
}

/* A change is saved within PERSIST_S in which the store can do it. */
static uint64_t unsaved_since_ms(const struct scenario *s)
{
    uint64_t second = now_ms(s) / 1000;
    for (int left = PERSIST_S; second > 0 && left > 0; second--)
        left -= !s->hindered[second % SCENARIO_S_MAX];
    return second * 1000;
}

static void note_crash(struct scenario *s)
{
    if (s->crashes_n == sizeof s->crashes / sizeof s->crashes[0])
        return;
    s->crashes[s->crashes_n].ms = now_ms(s);
    s->crashes[s->crashes_n++].unsaved_ms = unsaved_since_ms(s);
}

static void send_op(struct scenario *s, struct op *op)
{
    struct attempt *a = calloc(1, sizeof *a);
    assert_non_null(a);
    arena_init(&a->arena, 1024, 0);
    a->op = op;
    a->payload[0] = op->token;
    a->payload[1] = op->other;
    int len = snprintf(a->id, sizeof a->id, "%u", op->bag);
    a->call = (struct rpc_call){
        .kind = troupe_bytes_of("bag"),
        .id = {(uint8_t *)a->id, (size_t)len},
        .method = troupe_bytes_of(bag_kind.methods[op->method].name),
        .payload = troupe_bytes(a->payload, sizeof a->payload),
        .sequence = op->sequence,
    };
    a->rpc = (struct rpc_request){
        .timeout_ms = 500 + (uint32_t)dice_below(&s->single.dice, 4000),
        .client = 77,
        .calls = &a->call,
        .calls_n = 1,
    };
    list_init(&a->link);
    list_push(&s->attempts, &a->link);
    a->request.data = a;
    assert_int_equal(runtime_request_init(&a->request, &a->arena, &a->rpc), 0);
    op->state = OP_OUT;
    op->attempts++;
    s->out++;
    single_step(&s->t, &a->request);
    testcluster_collect(&s->t, NODE);
}

static struct op *op_of(struct scenario *s, uint64_t token)
{
    uint64_t n = token & ~BAG_PASSED;
    assert_true(n >= 1 && n <= s->ops_n); /* BAG_WRONG and other inventions fail here */
    return &s->ops[n - 1];
}

static void look_at_list(struct scenario *s, const struct op *list, struct troupe_bytes payload)
{
    for (size_t i = 0; i < payload.len / 8; i++) {
        uint64_t token;
        memcpy(&token, payload.data + 8 * i, 8);
        struct op *op = op_of(s, token);
        if (op->method == BAG_PUT || op->method == BAG_PASS)
            op->seen |= (token & BAG_PASSED) == 0;
    }
    if (!s->quiet)
        return;
    free(s->found[list->bag]);
    s->found[list->bag] = malloc(payload.len + 8);
    memcpy(s->found[list->bag], payload.data, payload.len);
    s->found_n[list->bag] = payload.len / 8;
}

static void answered(struct scenario *s, struct op *op, const struct rpc_result *result)
{
    switch ((enum troupe_status)result->status) {
    case TROUPE_OK:
        op->state = OP_ACKED;
        op->acked_ms = now_ms(s);
        op->durable = result->ack == TROUPE_ACK_DURABLE;
        s->acks++;
        s->durable_acks += op->durable;
        if (op->method == BAG_PUT || op->method == BAG_PASS)
            assert_true(op->durable);
        if (op->method == BAG_LIST)
            look_at_list(s, op, result->payload);
        return;
    case TROUPE_INTERNAL: /* the handler crashed, as told */
        if (op->method == BAG_CRASH)
            note_crash(s);
        op->state = OP_REFUSED;
        return;
    case TROUPE_UNAVAILABLE:
    case TROUPE_ABORTED:
    case TROUPE_UNKNOWN:
    case TROUPE_DEADLINE_EXCEEDED:
    case TROUPE_RESOURCE_EXHAUSTED:
        op->state = op->attempts < ATTEMPTS_MAX ? OP_RETRY : OP_REFUSED;
        op->retry_ms = now_ms(s) + 20 + dice_below(&s->single.dice, 500);
        s->retries++;
        return;
    case TROUPE_ALREADY_EXISTS: /* a row was locked for so long that the reply is dropped */
        op->state = op->method == BAG_LIST ? OP_REFUSED : OP_ACKED;
        op->acked_ms = now_ms(s);
        op->durable = result->ack == TROUPE_ACK_DURABLE;
        return;
    case TROUPE_OUT_OF_RANGE: /* too old to be told: it may have happened or not */
        op->state = OP_REFUSED;
        return;
    default:
        fail_msg("%s: %.*s", troupe_status_name(result->status), (int)result->message.len,
                 (const char *)result->message.data);
    }
}

static void on_reply(void *data, struct runtime_request *request)
{
    struct scenario *s = data;
    struct attempt *a = request->data;
    assert_int_equal(request->reply.results_n, 1);
    if (a->op != NULL) {
        s->out--;
        answered(s, a->op, &request->reply.results[0]);
    }
    list_remove(&a->link);
    arena_close(&a->arena);
    free(a);
}

static struct op *new_op(struct scenario *s, enum bag_method method, uint32_t bag)
{
    assert_true(s->ops_n < OPS_MAX);
    struct op *op = &s->ops[s->ops_n++];
    *op = (struct op){.token = s->ops_n, .method = (uint8_t)method, .bag = bag};
    op->other = dice_below(&s->single.dice, BAGS);
    op->sequence = s->t.now.wall_ms << 20 | s->ops_n;
    return op;
}

static enum bag_method draw_method(struct scenario *s)
{
    static const uint8_t share[] = {
        [BAG_ADD] = 30, [BAG_PUT] = 30, [BAG_LIST] = 20, [BAG_CRASH] = 1,
        [BAG_STOP] = 3, [BAG_PASS] = 6, [BAG_ASK] = 6,   [BAG_TICK] = 4};
    uint64_t at = dice_below(&s->single.dice, 100);
    for (size_t m = 0;; m++) {
        if (at < share[m])
            return (enum bag_method)m;
        at -= share[m];
    }
}

static void forget_node(struct scenario *s)
{
    for (struct list *l = s->attempts.next; l != &s->attempts; l = l->next) {
        struct attempt *a = LIST_ENTRY(l, struct attempt, link);
        if (a->op == NULL)
            continue;
        a->op->state = OP_RETRY;
        a->op->retry_ms = now_ms(s) + 100;
        a->op = NULL;
    }
    s->out = 0;
}

static void something_happens(struct scenario *s)
{
    struct testcluster *t = &s->t;
    struct dice *dice = &s->single.dice;
    static const char *const locked[] = {"1", "2", "33", ""};
    switch (dice_below(dice, 14)) {
    case 0:
    case 1:
    case 2:
        t->store_down = true;
        s->outage_until_ns = t->now.mono_ns + dice_below(dice, 9000) * TESTCLUSTER_MS;
        break;
    case 3:
        s->single.lost_percent = (unsigned)dice_below(dice, 40);
        break;
    case 4:
    case 5:
        s->single.lost_percent = 0;
        break;
    case 6:
        t->now.wall_ms += dice_below(dice, 5000); /* somebody sets the clock */
        break;
    case 7:
        if (!t->store_down && s->single.lost_percent == 0 && t->locked == NULL &&
            single_stop(t, 60000)) {
            forget_node(s);
            testcluster_start(t, NODE);
        }
        break;
    case 8:
        note_crash(s);
        testcluster_crash(t, NODE);
        forget_node(s);
        t->now.mono_ns += dice_below(dice, 3000) * TESTCLUSTER_MS;
        testcluster_start(t, NODE);
        break;
    case 9:
        testcluster_lock(t, locked[dice_below(dice, 4)]);
        break;
    case 10:
    case 11:
        testcluster_lock(t, NULL);
        break;
    default:
        break;
    }
}

static void retry_due(struct scenario *s, bool all)
{
    for (size_t i = 0; i < s->ops_n; i++) {
        struct op *op = &s->ops[i];
        if (op->state == OP_RETRY && (all || op->retry_ms <= now_ms(s)) && s->out < OUT_MAX)
            send_op(s, op);
    }
}

static void tell(struct scenario *s)
{
    struct testcluster *t = &s->t;
    struct dice *dice = &s->single.dice;
    uint64_t until = now_ms(s) + SCENARIO_MS;
    uint64_t next_event = now_ms(s) + 2000;
    while (now_ms(s) < until) {
        t->store_down &= t->now.mono_ns < s->outage_until_ns;
        testcluster_run(t, 1 + dice_below(dice, 60));
        if (t->locked != NULL || t->store_down)
            s->hindered[now_ms(s) / 1000 % SCENARIO_S_MAX] = true;
        if (now_ms(s) >= next_event) {
            something_happens(s);
            next_event = now_ms(s) + 500 + dice_below(dice, 5000);
        }
        for (uint64_t n = dice_below(dice, 4); n > 0 && s->out < OUT_MAX; n--)
            send_op(s, new_op(s, draw_method(s), (uint32_t)dice_below(dice, BAGS)));
        retry_due(s, false);
    }
}

/* The faults end; everything must come to an answer, and then the bags are opened. */
static void calm_down(struct scenario *s)
{
    struct testcluster *t = &s->t;
    s->quiet = true;
    s->single.lost_percent = 0;
    t->store_down = false;
    testcluster_lock(t, NULL);
    for (int i = 0; i < 4000; i++) {
        testcluster_run(t, 20);
        retry_due(s, false);
    }
    for (size_t i = 0; i < s->ops_n; i++)
        assert_true(s->ops[i].state == OP_ACKED || s->ops[i].state == OP_REFUSED);
    assert_true(single_serve(t, 30000));
    for (int round = 0; round < 2;
         round++) { /* from memory, and after a clean stop from the store */
        for (uint32_t bag = 0; bag < BAGS; bag++)
            send_op(s, new_op(s, BAG_LIST, bag));
        for (int i = 0; i < 600 && s->out > 0; i++) {
            testcluster_run(t, 100);
            retry_due(s, true);
        }
        assert_int_equal(s->out, 0);
        for (uint32_t bag = 0; bag < BAGS; bag++)
            assert_int_equal(s->ops[s->ops_n - 1 - bag].state, OP_ACKED);
        if (round == 0) {
            assert_true(single_stop(t, 60000));
            testcluster_start(t, NODE);
        }
    }
}

static size_t count(const struct scenario *s, uint32_t bag, uint64_t token)
{
    size_t n = 0;
    for (size_t i = 0; i < s->found_n[bag]; i++)
        n += s->found[bag][i] == token;
    return n;
}

static bool crash_after(const struct scenario *s, uint64_t ms)
{
    for (size_t i = 0; i < s->crashes_n; i++) {
        if (s->crashes[i].ms >= ms && s->crashes[i].unsaved_ms <= ms)
            return true;
    }
    return false;
}

static void judge(const struct scenario *s)
{
    for (size_t i = 0; i < s->ops_n; i++) {
        const struct op *op = &s->ops[i];
        bool changes = op->method == BAG_ADD || op->method == BAG_PUT || op->method == BAG_PASS;
        if (!changes)
            continue;
        size_t n = count(s, op->bag, op->token);
        bool wrong = n > 1 || (n == 0 && op->state == OP_ACKED &&
                               (op->durable || !crash_after(s, op->acked_ms)));
        if (wrong || (op->seen && n != 1))
            printf("bag %u token %llu: %s, state %u, acked at %llu ms%s, seen %d: %zu times\n",
                   op->bag, (unsigned long long)op->token, bag_kind.methods[op->method].name,
                   op->state, (unsigned long long)op->acked_ms, op->durable ? " durably" : "",
                   op->seen, n);
        assert_true(n <= 1);
        assert_true(count(s, (uint32_t)op->other, op->token | BAG_PASSED) <= 1);
        if (op->state == OP_ACKED && op->durable)
            assert_int_equal(n, 1);
        if (op->seen)
            assert_int_equal(n, 1);
        if (op->state == OP_ACKED && n == 0)
            assert_true(crash_after(s, op->acked_ms));
    }
}

static uint64_t run_scenario(uint64_t seed, struct scenario *s)
{
    static const struct troupe_kind *const kinds[] = {&bag_kind};
    *s = (struct scenario){.ops = calloc(OPS_MAX, sizeof *s->ops)};
    list_init(&s->attempts);
    s->single = (struct single){.reply = on_reply, .data = s};
    single_open(&s->t, &s->single, seed, kinds, 1);
    testcluster_start(&s->t, NODE);
    tell(s);
    calm_down(s);
    judge(s);
    uint64_t hash = s->single.hash;
    testcluster_close(&s->t);
    struct list *node;
    while ((node = list_pop(&s->attempts)) != NULL) {
        struct attempt *a = LIST_ENTRY(node, struct attempt, link);
        arena_close(&a->arena);
        free(a);
    }
    for (size_t i = 0; i < BAGS; i++)
        free(s->found[i]);
    free(s->ops);
    return hash;
}

static uint64_t first_seed(void)
{
    const char *text = getenv("TROUPE_TEST_SEED");
    return text == NULL ? 1 : strtoull(text, NULL, 0);
}

static void keeps_its_promises(void **state)
{
    (void)state;
    static struct scenario s;
    uint64_t acks = 0, durable = 0, retries = 0, crashes = 0;
    uint64_t from = first_seed(), to = getenv("TROUPE_TEST_SEED") == NULL ? from + SEEDS : from + 1;
    for (uint64_t seed = from; seed < to; seed++) {
        printf("seed %llu\n", (unsigned long long)seed);
        run_scenario(seed, &s);
        acks += s.acks;
        durable += s.durable_acks;
        retries += s.retries;
        crashes += s.crashes_n;
    }
    printf("%llu acks (%llu durable), %llu retries, %llu crashes\n", (unsigned long long)acks,
           (unsigned long long)durable, (unsigned long long)retries, (unsigned long long)crashes);
    assert_true(acks > 1000 && durable > 300 && retries > 10);
}

static void the_same_seed_is_the_same_scenario(void **state)
{
    (void)state;
    static struct scenario s;
    uint64_t first = run_scenario(4711, &s), again = run_scenario(4711, &s);
    assert_true(first == again);
    assert_true(first != run_scenario(4712, &s));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keeps_its_promises),
        cmocka_unit_test(the_same_seed_is_the_same_scenario),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
