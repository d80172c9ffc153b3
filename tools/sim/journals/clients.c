/* The clients of journals. They share a window of journals that moves on, so some journals are busy
 * and others are left as a fault has found them. */
#include "tools/sim/journals/journals_impl.h"

enum {
    FIRST_CLIENT_ID = 12000,
    WINDOW = 8,
    WINDOW_STEP_MS = 2000,
    BEAT_MS = 60, /* calls begin on a beat, so that invocations have several */
    TIMEOUT_MS_MAX = 600,
    SLACK_MS = 200,
    GIVE_UP_MS_MAX = 3000,
};

static void go_on(struct world *w, void *data);

static void wait_ms(struct journal_client *c, uint64_t ms)
{
    c->attempt++;
    c->waits_until_ns = ((c->w->now_ns / WORLD_MS + ms) / BEAT_MS + 1) * BEAT_MS * WORLD_MS;
    world_at(c->w, c->waits_until_ns, go_on, c);
}

static void acknowledged(struct journal_client *c, const struct rpc_result *r)
{
    struct world *w = c->w;
    struct journal *j = c->journal;
    c->is_served = true;
    w->stats.journal_imports += c->operates == OPERATE_IMPORT;
    if (c->operates != OPERATE_NOT || c->method == JOURNAL_LOOK)
        return;
    w->stats.journal_writes++;
    if (r->ack != TROUPE_ACK_DURABLE || j->fragile || excuse_if(w, EXCUSE_COMMITS, c->shaken))
        return;
    j->durable[c->request.client] = c->request.token;
    journals__check_row(w, j);
}

static void answered(void *data, uint64_t attempt, const struct rpc_reply *reply,
                     uint64_t let_out_ns)
{
    struct journal_client *c = data;
    const struct rpc_result *r = &reply->results[0];
    (void)let_out_ns;
    if (attempt != c->attempt)
        return;
    bool crashes = c->request.end == END_CRASH;
    if (r->status == TROUPE_DATA_LOSS || r->status == TROUPE_INVALID_ARGUMENT ||
        (r->status == TROUPE_INTERNAL && !crashes))
        world_fail(c->w, "journal/%s: %s: %.*s", c->journal->id, troupe_status_name(r->status),
                   (int)r->message.len, (const char *)r->message.data);
    if (r->status == TROUPE_OK)
        acknowledged(c, r);
    if (r->status == TROUPE_OK || r->status == TROUPE_ALREADY_EXISTS || crashes ||
        c->operates != OPERATE_NOT)
        c->journal = NULL;
    wait_ms(c, dice_below(&c->w->dice, 2 * BEAT_MS));
}

static enum journal_end draw_end(struct world *w, const struct journal *j)
{
    if (j->fragile && world_chance(w, 100))
        return world_chance(w, 500) ? END_DELETE : END_CRASH;
    return world_chance(w, 80) ? END_REFUSE : world_chance(w, 30) ? END_STOP : END_REPLY;
}

static void begin_call(struct journal_client *c)
{
    static const enum journal_method methods[] = {JOURNAL_LOOK, JOURNAL_JOT, JOURNAL_JOT,
                                                  JOURNAL_WRITE};
    struct world *w = c->w;
    uint64_t now_ms = w->now_ns / WORLD_MS;
    uint64_t behind = dice_below(&w->dice, 1 + dice_below(&w->dice, WINDOW));
    c->journal = &w->journals->all[(now_ms / WINDOW_STEP_MS - behind) % JOURNALS_N];
    c->method = methods[dice_below(&w->dice, sizeof methods / sizeof methods[0])];
    c->operates = OPERATE_NOT;
    if (c->journal->fragile && world_chance(w, 50))
        c->operates = world_chance(w, 500) ? OPERATE_PURGE : OPERATE_IMPORT;
    c->ack = clients_draw_ack(w);
    c->request.seed = (uint32_t)dice_throw(&w->dice);
    c->request.token++;
    c->request.end = draw_end(w, c->journal);
    c->sequence = (UINT64_C(1800000000000) + now_ms) << RPC_SEQUENCE_COUNTER_BITS;
    c->shaken = failover_is_shaking(w);
    c->give_up_ns = w->now_ns + world_while(w, GIVE_UP_MS_MAX * WORLD_MS);
}

static void go_on(struct world *w, void *data)
{
    struct journal_client *c = data;
    if (c->waits_until_ns != w->now_ns || (w->ledgers_rest && c->is_served))
        return;
    if (c->journal == NULL || w->now_ns >= c->give_up_ns)
        begin_call(c);
    const struct store_key *key = &c->journal->key;
    struct rpc_call call = {.kind = key->kind, .id = key->id, .method = troupe_bytes_of("$purge")};
    if (c->operates == OPERATE_IMPORT) {
        call.method = troupe_bytes_of("$import");
        call.payload = journals__import_request(w, c->request.seed);
    } else if (c->operates == OPERATE_NOT) {
        call.method = troupe_bytes_of(journal_kind.methods[c->method].name);
        call.payload = troupe_bytes(&c->request, sizeof c->request);
        call.ack = c->ack;
        call.sequence = c->sequence;
    }
    struct rpc_request rpc = {.client = FIRST_CLIENT_ID + c->request.client,
                              .calls = &call,
                              .calls_n = 1,
                              .timeout_ms = 200 + (uint32_t)dice_below(&w->dice, TIMEOUT_MS_MAX)};
    uint32_t node = world_chance(w, 800) ? w->owners[key->partition_id].node
                                         : (uint32_t)dice_below(&w->dice, w->nodes_n - 1);
    c->is_served = false;
    wait_ms(c, rpc.timeout_ms + SLACK_MS);
    ports_ask(w, node, &rpc, answered, c, c->attempt);
}

bool journals_are_busy(const struct world *w)
{
    size_t served_n = 0;
    for (size_t i = 0; i < JOURNAL_CLIENTS; i++)
        served_n += w->journals->clients[i].is_served;
    return served_n >= JOURNAL_CLIENTS / 2;
}

void journals__start_clients(struct world *w)
{
    for (uint32_t i = 0; i < JOURNAL_CLIENTS; i++) {
        w->journals->clients[i] = (struct journal_client){.w = w, .request.client = i};
        wait_ms(&w->journals->clients[i], 0);
    }
}
