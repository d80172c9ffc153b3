/* The clients that query the members' indexes, and the checks of their answers. */
#include "proto/pack.h"
#include "proto/unpack.h"
#include "tools/sim/combined/indexes/model.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/json.h"
#include "topic.pb-c.h"

enum { STAY_MS_MAX = 15000, PAUSE_MS_MAX = 600, POLL_PAUSE_MS_MAX = 50, TIMEOUT_MS = 2000 };

static void ask(struct world *w, void *data);

static void ask_in(struct querier *q, uint64_t ms)
{
    q->g.ticket++;
    q->g.next_ns = q->g.w->now_ns + 1 + ms * WORLD_MS;
    world_at(q->g.w, q->g.next_ns, ask, q);
}

/* ---- checks ---- */

static void fail(const struct querier *q, const char *what, const char *detail)
{
    struct world *w = q->g.w;
    world_fail(w, "%s %s of user %u at %s %s: %s", q->g.polls ? "watch" : "call",
               pages__topic(&q->query, &w->combined->scratch), q->g.user,
               w->nodes[q->g.node].client, what, detail);
}

/* A node can read from a former primary until it learns of the failover. */
static bool excuses(const struct querier *q)
{
    return excuse_if(q->g.w, EXCUSE_COMMITS, q->timeline != q->g.w->timeline);
}

void queriers__check_current(struct querier *q, uint64_t since_ns)
{
    q->g.w->stats.combined.current_pages++;
    if (pages__find(q->g.w, &q->query, q->page, since_ns, NULL) == NULL && !excuses(q))
        fail(q, "has an outdated page", q->page);
}

/* A live query must not go back in time. A call continues with the next page, if there is one. */
static void take_page(struct querier *q, struct troupe_bytes page, uint64_t at_ns)
{
    struct world *w = q->g.w;
    struct model_row last = {0};
    snprintf(q->page, sizeof q->page, "%.*s", (int)page.len, (const char *)page.data);
    q->g.served_ns = w->now_ns;
    ++*(q->g.polls ? &w->stats.combined.live_pages : &w->stats.combined.pages);
    if (user_is_guest(q->g.user) && q->query.index == RANKED)
        fail(q, "gets a page without a rule", q->page);
    else if (user_is_guest(q->g.user))
        combined__check_delivery(&q->g, at_ns);
    const struct snapshot *s = pages__find(w, &q->query, q->page, q->since_ns, &last);
    if (s == NULL && !excuses(q))
        fail(q, "gets a page that the store has not had", q->page);
    if (s != NULL && s->since_ns > q->since_ns && q->timeline == w->timeline)
        q->since_ns = s->since_ns;
    struct troupe_bytes next = sim_json_member(page, "next");
    q->query.after = !q->g.polls && next.data[0] == '"' ? last : (struct model_row){0};
    snprintf(q->query.cursor, sizeof q->query.cursor, "%.*s", (int)next.len,
             (const char *)next.data);
}

static void take_error(struct querier *q, enum troupe_status status)
{
    q->page[0] = q->g.token[0] = '\0';
    if (status == TROUPE_PERMISSION_DENIED && user_is_guest(q->g.user)) {
        q->g.denied_ns = q->g.w->now_ns;
        if (q->query.index == BY_MEMBER)
            combined__check_denied_watch(&q->g);
    } else if (status != TROUPE_UNAVAILABLE && status != TROUPE_DEADLINE_EXCEEDED &&
               (status != TROUPE_NOT_FOUND || !q->g.w->combined->indexes->has_deploys)) {
        fail(q, "fails", troupe_status_name(status));
    }
}

/* Returns whether nothing can have kept the node from delivering a page during the poll. */
static bool was_undisturbed(const struct querier *q, uint64_t let_out_ns)
{
    const struct node *n = &q->g.w->nodes[q->g.node];
    return !user_is_guest(q->g.user) && n->run != NULL && !n->run->stopping &&
           n->run->started_ns < q->g.asked_ns && n->paused_until_ns < q->g.asked_ns &&
           disk_prompt_since(n->run) < q->g.asked_ns &&
           let_out_ns >= q->g.asked_ns + LIVE_MS * WORLD_MS;
}

static void take_news(struct querier *q, struct troupe_bytes payload, uint64_t let_out_ns)
{
    ProtobufCMessage *message;
    int rc = unpack_message(&q->g.w->combined->scratch, &troupe__rpc__poll_reply__descriptor,
                            payload, &message);
    INVARIANT(rc == 0);
    const Troupe__Rpc__PollReply *reply = (const void *)message;
    if (reply->n_news == 0) {
        if (q->page[0] != '\0' && was_undisturbed(q, let_out_ns))
            queriers__check_current(q, let_out_ns - LIVE_MS * WORLD_MS);
        return;
    }
    const Troupe__Rpc__News *news = reply->news[0];
    snprintf(q->g.token, sizeof q->g.token, "%s", news->token);
    q->page[0] = '\0';
    if (news->fault != 0)
        take_error(q, (enum troupe_status)news->fault);
    else if (news->has_view)
        take_page(q, troupe_bytes(news->view.data, news->view.len), let_out_ns);
}

static void answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                     uint64_t let_out_ns)
{
    struct querier *q = data;
    struct world *w = q->g.w;
    const struct rpc_result *r = &reply->results[0];
    if (ticket != q->g.ticket)
        return;
    arena_rewind(&w->combined->scratch);
    if (r->status != TROUPE_OK)
        take_error(q, r->status);
    else if (q->g.polls)
        take_news(q, r->payload, let_out_ns);
    else
        take_page(q, r->payload, q->g.asked_ns);
    if (w->trace_all)
        world_trace(w, "%s at %s, asked %" PRIu64 " ms ago: %s %s %s",
                    pages__topic(&q->query, &w->combined->scratch), w->nodes[q->g.node].client,
                    (w->now_ns - q->g.asked_ns) / WORLD_MS, troupe_status_name(r->status),
                    q->g.token, q->page);
    ask_in(q, dice_below(&w->dice, q->g.token[0] != '\0' ? POLL_PAUSE_MS_MAX : PAUSE_MS_MAX));
}

/* ---- requests ---- */

void queriers__watch(struct querier *q, struct model_query query, uint32_t user)
{
    struct world *w = q->g.w;
    *q = (struct querier){.g = {.w = w,
                                .member = w->combined->active[query.group],
                                .user = user,
                                .node = (uint32_t)dice_below(&w->dice, w->nodes_n - 1),
                                .ticket = q->g.ticket,
                                .leaves_ns = UINT64_MAX,
                                .polls = true},
                          .query = query,
                          .since_ns = w->now_ns};
    ask_in(q, 0);
}

const struct guest_watcher *combined__watch_group(struct world *w, struct member *m, uint32_t user)
{
    struct querier *q = w->combined->indexes->queriers;
    queriers__watch(q, (struct model_query){.group = m->slot, .to = RANKS, .limit = 8}, user);
    return &q->g;
}

static void choose_again(struct querier *q)
{
    struct world *w = q->g.w;
    struct model_query query = {
        .index = world_chance(w, 600) ? BY_MEMBER : RANKED, .to = RANKS, .limit = 8};
    if (query.index == BY_MEMBER)
        query.group = (uint32_t)dice_below(&w->dice, MEMBERS_PERMANENT);
    if (world_chance(w, 600)) { /* otherwise it is likely to share its page with another client */
        query.from = (uint32_t)dice_below(&w->dice, 2);
        query.to -= (uint32_t)dice_below(&w->dice, 2);
        query.limit = 1 + (uint32_t)dice_below(&w->dice, 4);
        query.reverse = world_chance(w, 500);
        query.partial = world_chance(w, 400);
    }
    queriers__watch(q, query, 1 + (uint32_t)dice_below(&w->dice, MEMBER_USERS + MEMBER_GUESTS - 1));
    q->g.polls = world_chance(w, 600);
    q->g.leaves_ns = w->now_ns + dice_below(&w->dice, STAY_MS_MAX * WORLD_MS);
}

static struct rpc_call make_poll(const struct querier *q, struct arena *arena)
{
    Troupe__Rpc__PollRequest poll = TROUPE__RPC__POLL_REQUEST__INIT;
    Troupe__Rpc__Watch watch = TROUPE__RPC__WATCH__INIT, *watches = &watch;
    watch.topic = pages__topic(&q->query, arena);
    watch.token = pack_text(q->g.token);
    poll.watches = &watches;
    poll.n_watches = 1;
    poll.wait_ms = LIVE_MS;
    return (struct rpc_call){.kind = troupe_bytes_of("$topic"),
                             .id = troupe_bytes_of("self"),
                             .method = troupe_bytes_of("poll"),
                             .payload = pack_message(arena, &poll.base)};
}

static void ask(struct world *w, void *data)
{
    struct querier *q = data;
    struct arena *arena = &w->combined->scratch;
    if (q->g.next_ns != w->now_ns)
        return;
    if (w->now_ns >= q->g.leaves_ns) {
        if (!w->combined->rest)
            choose_again(q);
        return;
    }
    arena_rewind(arena);
    q->g.asked_ns = w->now_ns;
    q->timeline = failover_is_shaking(w) ? UINT64_MAX : w->timeline;
    if (!q->g.polls)
        q->since_ns = w->now_ns;
    struct rpc_call call = q->g.polls ? make_poll(q, arena) : pages__call(&q->query, arena);
    struct rpc_request rpc = {.calls = &call, .calls_n = 1, .timeout_ms = TIMEOUT_MS};
    combined__sign(&rpc, q->g.user);
    ask_in(q, TIMEOUT_MS + PAUSE_MS_MAX);
    ports_ask(w, q->g.node, &rpc, answered, q, q->g.ticket);
}

void queriers__start(struct world *w)
{
    for (uint32_t i = 0; i < QUERIERS; i++) {
        w->combined->indexes->queriers[i].g.w = w;
        ask_in(&w->combined->indexes->queriers[i], 1000);
    }
}
