/* See planners.h. What comes twice, or too early, a planner sees by itself (planner.h). At the end
 * the states must fit together: what one has sent the other has taken, and no reminder is overdue.
 *
 * A lossy failover may roll back one entity and not the other. For its era (eras.h), only the
 * final states are checked: all reminders, and the pairs that sent a message after the faults. */
#include "tools/sim/workloads/planners.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "tools/sim/workloads/planner.h"
#include "tools/sim/world.h"

enum {
    CHIEFS_N = 2,
    CHIEF_CLIENT = 4000, /* their client ids, from here on */
    THINK_MS_MAX = 800,
    TIMEOUT_MS_MAX = 3000,
    DUE_MS_MAX = 20000,
    SETTLE_S = 180, /* a pause after failures may be as long as these took */
    LOOK_MS = 400,
    SLACK_MS = 500,
};

struct chief {
    struct world *w;
    uint32_t number;
    bool busy;
    uint64_t ticket, sequence, waits_until_ns, planner, era;
    struct planner_order order;
};

struct planners {
    struct chief chiefs[CHIEFS_N];
    uint64_t orders, seen_era;
    bool rest;
    bool resumed[PLANNERS_N][PLANNERS_N]; /* pairs with a message since the last lossy failover */
    struct planner_state seen[PLANNERS_N];
    bool has_seen[PLANNERS_N];
};

static struct world *the_world; /* whose entities run; a kind knows no other way */

static void next_order(struct world *w, void *data);

void planner_complains(struct troupe_bytes id, const char *format, ...)
{
    char text[160];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (!era_excuses(the_world, era_of(id)) && !the_world->failed)
        world_fail(the_world, "planner/%.*s: %s", (int)id.len, (const char *)id.data, text);
}

/* ---- orders ---- */

/* Not the twin, which is down most of the time. At the end, one that lives. */
static uint32_t some_node(struct world *w)
{
    uint32_t n = (uint32_t)dice_below(&w->dice, w->nodes_n - 1);
    for (uint32_t i = 0; w->planners->rest && w->nodes[n].run == NULL && i < w->nodes_n; i++)
        n = (n + 1) % w->nodes_n;
    return n;
}

static void ask(struct world *w, struct era_id id, struct rpc_request *rpc, ports_answered_cb done,
                void *data, uint64_t ticket)
{
    rpc->calls[0].kind = troupe_bytes_of("planner");
    rpc->calls[0].id = troupe_bytes_of(id.text);
    ports_ask(w, some_node(w), rpc, done, data, ticket);
}

/* Acts as `troupe outbox KIND/ID --retry`. */
static void retry_parked(struct world *w, struct era_id id)
{
    struct rpc_call call = {.method = troupe_bytes_of("$plans"),
                            .payload = troupe_bytes_of("\x10\x01\x18\x01")}; /* messages, retry */
    struct rpc_request rpc = {.calls = &call, .calls_n = 1, .timeout_ms = LOOK_MS};
    ask(w, id, &rpc, ports_ignore, NULL, 0);
}

static void attempt(struct chief *c);

static void go_on(struct world *w, void *data)
{
    struct chief *c = data;
    if (c->busy && c->waits_until_ns == w->now_ns)
        attempt(c);
}

static void wait_until(struct chief *c, uint64_t ns)
{
    c->waits_until_ns = ns;
    world_at(c->w, ns, go_on, c);
}

static void answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                     uint64_t let_out_ns)
{
    struct chief *c = data;
    struct world *w = c->w;
    const struct rpc_result *result = &reply->results[0];
    (void)let_out_ns;
    if (!c->busy || c->ticket != ticket)
        return;
    c->ticket++;
    switch ((enum troupe_status)result->status) {
    case TROUPE_OK:
    case TROUPE_ALREADY_EXISTS: /* its reply is not kept */
        w->stats.planned++;
        c->busy = false;
        world_at(w, w->now_ns + 1 + world_while(w, THINK_MS_MAX * WORLD_MS), next_order, c);
        break;
    case TROUPE_UNAVAILABLE:
    case TROUPE_ABORTED:
    case TROUPE_UNKNOWN:
    case TROUPE_DEADLINE_EXCEEDED:
    case TROUPE_RESOURCE_EXHAUSTED:
    case TROUPE_OUT_OF_RANGE: /* the node's clock is behind */
        wait_until(c, w->now_ns + 50 * WORLD_MS);
        break;
    default:
        world_fail(w, "planner/%" PRIu64 ": %s: %.*s", c->planner,
                   troupe_status_name(result->status), (int)result->message.len,
                   (const char *)result->message.data);
    }
}

static void attempt(struct chief *c)
{
    struct world *w = c->w;
    struct rpc_call call = {.method = troupe_bytes_of("plan"),
                            .payload = troupe_bytes(&c->order, sizeof c->order),
                            .sequence = c->sequence,
                            .ack = TROUPE_ACK_DURABLE};
    struct rpc_request rpc = {.client = CHIEF_CLIENT + c->number, .calls = &call, .calls_n = 1};
    rpc.timeout_ms = 200 + (uint32_t)dice_below(&w->dice, TIMEOUT_MS_MAX);
    wait_until(c, w->now_ns + (rpc.timeout_ms + SLACK_MS) * WORLD_MS);
    ask(w, era_id("", c->planner, c->era), &rpc, answered, c, ++c->ticket);
}

static void next_order(struct world *w, void *data)
{
    struct chief *c = data;
    struct planners *p = w->planners;
    if (p->rest || c->busy)
        return;
    uint64_t due_ms_max = w->seconds * UINT64_C(1000) / 3; /* the scenario waits for it */
    c->busy = true;
    c->era = era_draw(w);
    c->planner = dice_below(&w->dice, PLANNERS_N);
    c->sequence = ((UINT64_C(1800000000000) + w->now_ns / WORLD_MS) << RPC_SEQUENCE_COUNTER_BITS) |
                  (++p->orders & 0xFFFFF);
    c->order = (struct planner_order){
        .to = dice_below(&w->dice, PLANNERS_N),
        .count = dice_below(&w->dice, 4),
        .bell = dice_below(&w->dice, PLANNER_BELLS),
        .due_in_ms = dice_below(&w->dice, due_ms_max < DUE_MS_MAX ? due_ms_max : DUE_MS_MAX),
    };
    p->resumed[c->planner][c->order.to] |=
        c->era == 0 && c->order.count > 0 && w->quiet && !failover_is_shaking(w);
    if (c->order.count == 0 && !w->quiet)
        retry_parked(w, era_id("", c->planner, c->era));
    attempt(c);
}

/* ---- the end ---- */

static void looked(void *data, uint64_t ticket, const struct rpc_reply *reply, uint64_t let_out_ns)
{
    struct world *w = data;
    const struct rpc_result *result = &reply->results[0];
    struct planners *p = w->planners;
    (void)let_out_ns;
    if (ticket / PLANNERS_N != p->seen_era)
        return;
    ticket %= PLANNERS_N;
    if (result->status != TROUPE_OK || result->payload.len != sizeof p->seen[0])
        return;
    p->has_seen[ticket] = true;
    memcpy(&p->seen[ticket], result->payload.data, sizeof p->seen[0]);
}

/* Everything has come; what is due later is a matter of time. */
static bool is_settled(struct world *w, char why[96])
{
    const struct planners *p = w->planners;
    for (uint32_t i = 0; i < PLANNERS_N; i++) {
        snprintf(why, 96, "planner/%u does not answer", i);
        if (!p->has_seen[i])
            return false;
    }
    for (uint32_t i = 0; i < PLANNERS_N; i++) {
        const struct planner_state *s = &p->seen[i];
        for (uint32_t k = 0; k < PLANNERS_N; k++) {
            snprintf(why, 96,
                     "planner/%u has taken %" PRIu64 " of %" PRIu64 " messages of planner/%u", k,
                     p->seen[k].taken[i], s->sent[k], i);
            if (p->seen[k].taken[i] != s->sent[k] &&
                (p->resumed[i][k] || !era_excuses(w, p->seen_era)))
                return false;
        }
        snprintf(why, 96, "planner/%u was reminded %" PRIu64 " times, and not %" PRIu64, i,
                 s->rung_n, s->set_n);
        if (s->rung_n != s->set_n)
            return false;
    }
    return true;
}

/* Returns whether each offer has taken effect once, and retries the parked ones. Called after
 * is_settled, because a retry would also free other messages that are stuck. */
static bool settle_offers(struct world *w, char why[96])
{
    const struct planners *p = w->planners;
    bool settled = true;
    for (uint32_t i = 0; i < PLANNERS_N; i++) {
        for (uint32_t k = 0; k < PLANNERS_N; k++) {
            if (p->seen[k].accepted[i] == p->seen[i].offered[k] || era_excuses(w, p->seen_era))
                continue;
            snprintf(why, 96, "an offer of planner/%u to planner/%u is lost or doubled", i, k);
            retry_parked(w, era_id("", i, p->seen_era));
            settled = false;
            break;
        }
    }
    return settled;
}

static bool all_rest(const struct world *w)
{
    bool busy = false;
    for (uint32_t i = 0; i < CHIEFS_N; i++)
        busy |= w->planners->chiefs[i].busy;
    return !busy;
}

static void settle(struct world *w, uint64_t era)
{
    struct planners *p = w->planners;
    char why[96] = "";
    if (!group_is_on(w, GROUP_PLANS) || w->failed)
        return;
    p->rest = true;
    p->seen_era = era;
    memset(p->has_seen, 0, sizeof p->has_seen);
    uint64_t end_ns = w->now_ns + SETTLE_S * WORLD_S;
    while (!w->failed && !(all_rest(w) && is_settled(w, why) && settle_offers(w, why))) {
        if (w->now_ns >= end_ns)
            world_fail(w, "%d s after all was calm: %s", SETTLE_S, why);
        for (uint32_t i = 0; i < PLANNERS_N && !w->failed; i++) {
            struct rpc_call call = {.method = troupe_bytes_of("look")};
            struct rpc_request rpc = {.calls = &call, .calls_n = 1, .timeout_ms = LOOK_MS};
            p->has_seen[i] = false;
            ask(w, era_id("", i, era), &rpc, looked, w, era * PLANNERS_N + i);
        }
        world_run(w, w->now_ns + (LOOK_MS + SLACK_MS) * WORLD_MS);
    }
}

void planners_settle(struct world *w)
{
    settle(w, 0);
    if (w->era != 0 && !era_excuses(w, w->era))
        settle(w, w->era);
}

void planners_open(struct world *w)
{
    the_world = w;
    w->planners = calloc(1, sizeof *w->planners);
    INVARIANT(w->planners != NULL);
    for (uint32_t i = 0; i < CHIEFS_N && group_is_on(w, GROUP_PLANS); i++) {
        struct chief *c = &w->planners->chiefs[i];
        *c = (struct chief){.w = w, .number = i};
        world_at(w, w->now_ns + dice_below(&w->dice, WORLD_S), next_order, c);
    }
}

void planners_close(struct world *w)
{
    free(w->planners);
}
