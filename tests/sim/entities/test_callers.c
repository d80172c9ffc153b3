/* A handler sees who has called, wherever the call has been. Relays pass messages on in all the
 * ways that there are. Each message says in its payload because of whom it is, and each callback
 * holds that against what the node tells it. */
#include "proto/behalf.h"
#include "tools/sim/random.h"
#include "troupe/entity.h"

extern const struct troupe_kind relay_kind;
#define SCENARIOS_KINDS &relay_kind
#include "tests/sim/fixtures/scenarios.h"

enum { RELAYS = 24, NODES = 3, DEPTH = 4, NOBODY = 0 };

/* Two share a name, and one has all of him at its longest. */
static char long_name[RPC_CALLER_BYTES_MAX + 1], long_claims[RPC_CLAIMS_BYTES_MAX + 1];
static const struct troupe_caller users[] = {
    [NOBODY] = {"", TROUPE_PROOF_NONE, "{}", "", false},
    {"ann", TROUPE_PROOF_JWT, "{\"shop\":\"7\"}", "", false},
    {"ann", TROUPE_PROOF_IMPERSONATED, "{}", "web", false},
    {"bob", TROUPE_PROOF_TOKEN, "{}", "", false},
    {"", TROUPE_PROOF_SECRET, "{}", "", false},
    {long_name, TROUPE_PROOF_JWT, long_claims, long_name, false},
};
enum { USERS = sizeof users / sizeof users[0] };

/* How a callback came to run. */
enum way { DIRECT, CAST, CALL, SEND, REMINDER, TIMER, REFUSED, LATER, CRASH, REPLY, WAYS };

struct word {
    uint8_t user, way, depth;
};

static struct dice dice;
static uint32_t seen[WAYS];

static void look(struct troupe_ctx *ctx, uint64_t user, enum way way)
{
    const struct troupe_caller *c = troupe_caller(ctx), *right = &users[user];
    assert_string_equal(c->name, right->name);
    assert_int_equal(c->proof, right->proof);
    assert_string_equal(c->claims, right->claims);
    assert_string_equal(c->through, right->through);
    assert_int_equal(c->on_behalf, user != NOBODY && way != DIRECT);
    seen[way] += user != NOBODY || way == TIMER;
}

/* ---- relays ---- */

/* Plans may be full: that is no matter here. */
static void pass_on(struct troupe_ctx *ctx, struct word word)
{
    char to[12], name[12];
    word.way = (uint8_t)(CAST + dice_below(&dice, REPLY - CAST));
    word.depth--;
    struct troupe_bytes payload = troupe_bytes(&word, sizeof word);
    uint64_t delay_ms = dice_below(&dice, 2) * dice_below(&dice, 4000);
    snprintf(to, sizeof to, "%u", (unsigned)dice_below(&dice, RELAYS));
    snprintf(name, sizeof name, "%u", (unsigned)dice_below(&dice, 3)); /* users replace others' */
    struct troupe_bytes id = troupe_bytes_of(to);
    if (word.way == CAST)
        (void)troupe_cast(ctx, "relay", id, "pass", payload);
    else if (word.way == SEND || word.way == REFUSED)
        (void)troupe_send_tagged(ctx, "relay", id, "pass", payload, delay_ms, word.user);
    else if (word.way == REMINDER)
        (void)troupe_remind(ctx, name, troupe_now_ms(ctx) + delay_ms, dice_below(&dice, 2) * 9000,
                            TROUPE_CATCH_UP_ONCE, payload);
    else if (word.way == TIMER)
        (void)troupe_timer_set_named(ctx, name, delay_ms, payload);
    else
        (void)troupe_call(ctx, "relay", id, "pass", payload, 3000, word.user);
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    struct word word;
    uint64_t *owed = state;
    (void)method;
    memcpy(&word, payload.data, sizeof word);
    look(ctx, word.user, (enum way)word.way);
    if (word.way == REFUSED)
        return troupe_fail(ctx, TROUPE_PERMISSION_DENIED, "no");
    troupe_reply_to(ctx, *owed, payload); /* mostly to another user */
    for (int i = 0; i < 2 && word.depth > 0; i++)
        pass_on(ctx, word);
    if (word.way == CRASH && dice_below(&dice, 8) == 0)
        return TROUPE_CRASH;
    if (word.way == LATER)
        *owed = troupe_reply_later(ctx);
    return TROUPE_DIRTY;
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *i)
{
    struct word word;
    (void)state;
    if (i->type == TROUPE_INFO_REPLY || i->type == TROUPE_INFO_SENT) {
        look(ctx, i->tag, i->type == TROUPE_INFO_REPLY ? REPLY : REFUSED);
        return TROUPE_UNCHANGED;
    }
    memcpy(&word, i->payload.data, sizeof word);
    word.user = i->type == TROUPE_INFO_TIMER ? NOBODY : word.user;
    if (word.depth > 0) /* first: this may replace the reminder that runs */
        pass_on(ctx, word);
    look(ctx, word.user, (enum way)word.way);
    return TROUPE_DIRTY;
}

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)saved, (void)is_new;
    look(ctx, NOBODY, DIRECT);
    *state = calloc(1, sizeof(uint64_t));
    return 0;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)state, (void)out;
    look(ctx, NOBODY, DIRECT);
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)reason;
    look(ctx, NOBODY, DIRECT);
    free(state);
}

static const struct troupe_method methods[] = {{.name = "pass"}};
const struct troupe_kind relay_kind = {.name = "relay",
                                       .methods = methods,
                                       .methods_n = 1,
                                       .start = start,
                                       .call = call,
                                       .info = info,
                                       .save = save,
                                       .stop = stop};

/* ---- scenarios ---- */

/* Each call claims to be on behalf of ann, which a client cannot say. */
static void call_all(uint32_t n, const struct troupe_caller *as, struct word word, uint32_t relays)
{
    static const char forged[] = "\003ann\0\0";
    char ids[RELAYS][12];
    struct rpc_call calls[RELAYS];
    for (uint32_t i = 0; i < relays; i++) {
        snprintf(ids[i], sizeof ids[i], "%u",
                 relays == RELAYS ? i : (unsigned)dice_below(&dice, RELAYS));
        calls[i] = (struct rpc_call){.kind = troupe_bytes_of("relay"),
                                     .id = troupe_bytes_of(ids[i]),
                                     .method = troupe_bytes_of("pass"),
                                     .payload = troupe_bytes(&word, sizeof word),
                                     .behalf = troupe_bytes(forged, sizeof forged)};
    }
    assert_string_equal(behalf_read(calls[0].behalf).name, "ann");
    t.caller = as;
    testcluster_begin(&t, n, calls, relays, 5000);
    t.caller = NULL;
}

static void the_owner_sees_who_has_called_another_node(void **state)
{
    (void)state;
    start_calm(NODES);
    memset(seen, 0, sizeof seen);
    for (uint8_t user = 0; user < USERS; user++)
        call_all(0, &users[user], (struct word){.user = user}, RELAYS);
    testcluster_run(&t, 1000);
    assert_int_equal(seen[DIRECT], (USERS - 1) * RELAYS);
    assert_true(stats_of(0).forwarded > 0);
}

static void who_has_proved_nothing_is_nobody(void **state)
{
    (void)state;
    start_calm(NODES);
    call_all(0, &(struct troupe_caller){.name = "@anybody"}, (struct word){.depth = 2}, RELAYS);
    testcluster_run(&t, 1000);
    assert_true(stats_of(1).entities_resident > 0);
}

static void do_harm(void)
{
    uint32_t n = (uint32_t)dice_below(&dice, NODES);
    if (is_down(&t, n))
        testcluster_start(&t, n);
    else if (dice_below(&dice, 2) == 0)
        testcluster_stop(&t, n);
    else
        testcluster_crash(&t, n);
}

static void tell_scenario(void)
{
    start_calm(NODES);
    for (uint32_t n = 0; n < NODES; n++)
        t.nodes[n].believes = STORE_FATE_GONE;
    for (int round = 0; round < 80; round++) {
        uint32_t n = (uint32_t)dice_below(&dice, NODES);
        for (uint8_t user = 0; user < USERS && serves(&t, n); user++)
            call_all(n, &users[user], (struct word){.user = user, .depth = DEPTH}, 1);
        testcluster_run(&t, dice_below(&dice, 20));
        if (round % 8 == 7)
            do_harm();
        testcluster_run(&t, dice_below(&dice, 500));
    }
    for (uint32_t n = 0; n < NODES; n++) { /* later callers come from the store alone */
        if (!is_down(&t, n))
            testcluster_crash(&t, n);
    }
    uint32_t reminded = seen[REMINDER];
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, has_all, 0, 120000));
    testcluster_run(&t, 10000);
    assert_true(seen[REMINDER] > reminded);
}

static void callers_stay_right_whatever_befalls_the_nodes(void **state)
{
    (void)state;
    memset(seen, 0, sizeof seen);
    for (uint64_t seed = 1; seed <= 4; seed++) {
        dice = dice_new(seed);
        tell_scenario();
        begin_anew();
    }
    for (size_t way = 0; way < WAYS; way++)
        assert_in_range(seen[way], 100, UINT32_MAX);
}

int main(void)
{
    memset(long_name, 'n', RPC_CALLER_BYTES_MAX);
    snprintf(long_claims, sizeof long_claims, "{\"a\":\"%0*d\"}", RPC_CLAIMS_BYTES_MAX - 8, 0);
    dice = dice_new(1);
    const struct CMUnitTest tests[] = {
        SCENARIO(the_owner_sees_who_has_called_another_node),
        SCENARIO(who_has_proved_nothing_is_nobody),
        SCENARIO(callers_stay_right_whatever_befalls_the_nodes),
    };
    return cmocka_run_group_tests_name("callers", tests, NULL, NULL);
}
