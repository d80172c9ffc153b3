/* See tickets.h. */
#include "tools/sim/workloads/tickets.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/workers/processes.h"
#include "tools/sim/world.h"

enum {
    TICKET_CLIENTS_N = 3,
    FIRST_CLIENT_ID = 8000,
    TOKENS_MAX = 20, /* of one entity */
    THINK_MS_MAX = 500,
    TIMEOUT_MS_MAX = 4000,
    RETRY_MS = 100,
    SLACK_MS = 500,
    GIVE_UP_MS = 10000,
    SETTLE_S = 60,
};

struct ticket_client {
    struct world *w;
    uint32_t number, entities_n, tokens_n;
    struct era_id id;
    uint64_t era;
    uint64_t token, sequence; /* of the call under way; token 0: there is none */
    uint64_t attempt, give_up_ns, waits_until_ns, answered_ns;
};

struct tickets {
    struct ticket_client clients[TICKET_CLIENTS_N];
    uint64_t tokens;
};

static void go_on(struct world *w, void *data);

bool tickets_have(struct troupe_bytes state, uint64_t token)
{
    for (size_t at = 0; at < state.len; at += sizeof token) {
        if (memcmp(state.data + at, &token, sizeof token) == 0)
            return true;
    }
    return false;
}

static void wait_ms(struct ticket_client *c, uint64_t ms)
{
    c->attempt++;
    c->waits_until_ns = c->w->now_ns + 1 + ms * WORLD_MS;
    world_at(c->w, c->waits_until_ns, go_on, c);
}

static bool is_committed(const struct ticket_client *c)
{
    struct store_key key = {.kind = troupe_bytes_of("tally"), .id = troupe_bytes_of(c->id.text)};
    struct store_row row;
    struct arena arena;
    key.partition_id = name_partition(name_hash(key.kind, key.id), PARTITION_BITS);
    arena_init(&arena, 0, 0);
    bool found = disk_load(c->w, &key, &arena, &row) &&
                 tickets_have(processes_decode(c->w, key.kind, row.state), c->token);
    arena_close(&arena);
    return found;
}

static void answered(void *data, uint64_t attempt, const struct rpc_reply *reply,
                     uint64_t let_out_ns)
{
    struct ticket_client *c = data;
    struct world *w = c->w;
    const struct rpc_result *r = &reply->results[0];
    (void)let_out_ns;
    if (attempt != c->attempt)
        return;
    if (r->status == TROUPE_INTERNAL || r->status == TROUPE_DATA_LOSS)
        world_fail(w, "ticket/%s: %.*s", c->id.text, (int)r->message.len,
                   (const char *)r->message.data);
    if (r->status != TROUPE_OK) {
        wait_ms(c, RETRY_MS);
        return;
    }
    if (!troupe_bytes_equal(r->payload, troupe_bytes(&c->token, sizeof c->token)))
        world_fail(w, "ticket/%s: the reply to ticket %" PRIu64 " is not its own", c->id.text,
                   c->token);
    else if (!is_committed(c) && !era_excuses(w, c->era))
        world_fail(w, "ticket/%s: ticket %" PRIu64 " is answered before it is committed",
                   c->id.text, c->token);
    w->stats.tickets++;
    c->answered_ns = w->now_ns;
    c->token = 0;
    wait_ms(c, dice_below(&w->dice, THINK_MS_MAX));
}

static void begin_call(struct ticket_client *c)
{
    struct world *w = c->w;
    bool given_up = c->token != 0;
    if (given_up || c->tokens_n % TOKENS_MAX == 0 || c->era != w->era) {
        c->era = w->era;
        c->id = era_id("t", c->entities_n++ * TICKET_CLIENTS_N + c->number, c->era);
        c->tokens_n = 0;
    }
    c->tokens_n++;
    c->token = ++w->tickets->tokens;
    c->sequence = (UINT64_C(1800000000000) + w->now_ns / WORLD_MS) << RPC_SEQUENCE_COUNTER_BITS |
                  (c->token & 0xFFFFF);
    c->give_up_ns = w->now_ns + GIVE_UP_MS * WORLD_MS;
}

static void go_on(struct world *w, void *data)
{
    struct ticket_client *c = data;
    if (c->waits_until_ns != w->now_ns || (w->ledgers_rest && c->answered_ns != 0))
        return;
    if (c->token == 0 || w->now_ns >= c->give_up_ns)
        begin_call(c);
    struct rpc_call call = {.kind = troupe_bytes_of("ticket"),
                            .id = troupe_bytes_of(c->id.text),
                            .method = troupe_bytes_of("open"),
                            .payload = troupe_bytes(&c->token, sizeof c->token),
                            .sequence = c->sequence};
    struct rpc_request rpc = {.client = FIRST_CLIENT_ID + c->number,
                              .calls = &call,
                              .calls_n = 1,
                              .timeout_ms = 200 + (uint32_t)dice_below(&w->dice, TIMEOUT_MS_MAX)};
    wait_ms(c, rpc.timeout_ms + SLACK_MS);
    ports_ask(w, (uint32_t)dice_below(&w->dice, w->nodes_n), &rpc, answered, c, c->attempt);
}

void tickets_open(struct world *w)
{
    if (!group_is_on(w, GROUP_WORKERS))
        return;
    w->tickets = calloc(1, sizeof *w->tickets);
    INVARIANT(w->tickets != NULL);
    for (uint32_t i = 0; i < TICKET_CLIENTS_N; i++) {
        w->tickets->clients[i] = (struct ticket_client){.w = w, .number = i};
        wait_ms(&w->tickets->clients[i], dice_below(&w->dice, THINK_MS_MAX));
    }
}

void tickets_close(struct world *w)
{
    free(w->tickets);
}

void tickets_settle(struct world *w)
{
    uint64_t end_ns = w->now_ns + SETTLE_S * WORLD_S;
    for (uint32_t i = 0; w->tickets != NULL && i < TICKET_CLIENTS_N; i++)
        w->tickets->clients[i].answered_ns = 0;
    for (uint32_t i = 0; w->tickets != NULL && i < TICKET_CLIENTS_N; i++) {
        const struct ticket_client *c = &w->tickets->clients[i];
        while (!w->failed && c->answered_ns == 0) {
            if (w->now_ns >= end_ns)
                world_fail(w, "ticket/%s: no reply %d s after all was calm", c->id.text, SETTLE_S);
            world_run(w, w->now_ns + SLACK_MS * WORLD_MS);
            faults_restart(w);
        }
    }
}
