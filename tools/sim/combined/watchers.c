/* Guests who watch members and read their views. A watcher stays at one node for some time, so that
 * the node renews its cached roles. roles.c checks each answer. */
#include "common/base/built_in.h"
#include "proto/pack.h"
#include "proto/unpack.h"
#include "tools/sim/combined/model.h"
#include "topic.pb-c.h"

enum {
    STAY_MS_MAX = 40000,
    PAUSE_MS_MAX = 400,
    TIMEOUT_MS = 4000,
    VIEW_AGE_MS = 2000,
    SLOW_ROLES_MS = 3800, /* just within the time limit of a fetch */
};

static void ask(struct world *w, void *data);

static void ask_in(struct guest_watcher *g, uint64_t ms)
{
    g->ticket++;
    g->next_ns = g->w->now_ns + 1 + ms * WORLD_MS;
    world_at(g->w, g->next_ns, ask, g);
}

/* Returns whether the reply has news. */
static bool read_news(struct guest_watcher *g, struct troupe_bytes payload)
{
    struct arena *arena = &g->w->combined->scratch;
    ProtobufCMessage *message;
    arena_rewind(arena);
    int rc = unpack_message(arena, &troupe__rpc__poll_reply__descriptor, payload, &message);
    INVARIANT(rc == 0);
    const Troupe__Rpc__PollReply *reply = (const void *)message;
    if (reply->n_news > 0)
        snprintf(g->token, sizeof g->token, "%s", reply->news[0]->token);
    return reply->n_news > 0;
}

/* A node can be paused between reading a view and sending it, so the request's time counts. */
static void answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                     uint64_t let_out_ns)
{
    struct guest_watcher *g = data;
    const struct rpc_result *r = &reply->results[0];
    if (ticket != g->ticket)
        return;
    if (r->status == TROUPE_PERMISSION_DENIED) {
        g->denied_ns = g->w->now_ns;
        combined__check_denied_watch(g);
    } else if (r->status == TROUPE_OK && (!g->polls || read_news(g, r->payload))) {
        g->served_ns = g->w->now_ns;
        combined__check_delivery(g, g->polls ? let_out_ns : g->asked_ns);
    }
    ask_in(g, dice_below(&g->w->dice, PAUSE_MS_MAX));
}

/* A poll without a token has news at once. */
static struct rpc_call make_poll(const struct guest_watcher *g, struct arena *arena)
{
    Troupe__Rpc__PollRequest poll = TROUPE__RPC__POLL_REQUEST__INIT;
    Troupe__Rpc__Watch watch = TROUPE__RPC__WATCH__INIT, *watches = &watch;
    watch.topic = arena_printf(arena, "member:%s", g->member->id);
    watch.token = pack_text(world_chance(g->w, 500) ? g->token : "");
    poll.watches = &watches;
    poll.n_watches = 1;
    return (struct rpc_call){.kind = troupe_bytes_of("$topic"),
                             .id = troupe_bytes_of("self"),
                             .method = troupe_bytes_of("poll"),
                             .payload = pack_message(arena, &poll.base)};
}

static struct rpc_call make_view(const struct guest_watcher *g, struct arena *arena)
{
    Troupe__Rpc__ViewRequest view = TROUPE__RPC__VIEW_REQUEST__INIT;
    view.max_age_ms = VIEW_AGE_MS;
    return (struct rpc_call){.kind = g->member->key.kind,
                             .id = g->member->key.id,
                             .method = troupe_bytes_of("$view"),
                             .payload = pack_message(arena, &view.base)};
}

static void choose_again(struct guest_watcher *g)
{
    struct world *w = g->w;
    struct member *m = w->combined->active[dice_below(&w->dice, MEMBERS_ACTIVE)];
    uint32_t user = MEMBER_USERS + (uint32_t)dice_below(&w->dice, MEMBER_GUESTS);
    combined__watch(g, m, user, dice_below(&w->dice, STAY_MS_MAX));
}

static void ask(struct world *w, void *data)
{
    struct guest_watcher *g = data;
    struct arena *arena = &w->combined->scratch;
    if (g->next_ns != w->now_ns)
        return;
    if (w->now_ns >= g->leaves_ns) {
        if (!w->combined->rest)
            choose_again(g);
        return;
    }
    arena_rewind(arena);
    g->polls = world_chance(w, 600);
    g->asked_ns = w->now_ns;
    struct rpc_call call = g->polls ? make_poll(g, arena) : make_view(g, arena);
    struct rpc_request rpc = {.calls = &call, .calls_n = 1, .timeout_ms = TIMEOUT_MS};
    combined__sign(&rpc, g->user);
    ask_in(g, TIMEOUT_MS + PAUSE_MS_MAX);
    ports_ask(w, g->node, &rpc, answered, g, g->ticket);
}

void combined__watch(struct guest_watcher *g, struct member *m, uint32_t user, uint64_t ms)
{
    struct world *w = g->w;
    *g = (struct guest_watcher){.w = w,
                                .member = m,
                                .user = user,
                                .node = (uint32_t)dice_below(&w->dice, w->nodes_n - 1),
                                .ticket = g->ticket,
                                .leaves_ns = w->now_ns + ms * WORLD_MS};
    ask_in(g, 0);
}

void combined__start_watchers(struct world *w)
{
    for (uint32_t i = 0; i < GUEST_WATCHERS; i++) {
        w->combined->watchers[i].w = w;
        ask_in(&w->combined->watchers[i], 1000);
    }
}

uint64_t combined_answer_delay_ns(struct world *w, const struct rpc_request *rpc)
{
    if (w->combined == NULL || !w->combined->has_slow_roles || rpc->calls_n == 0 ||
        built_in_named(rpc->calls[0].method) != METHOD_ROLES)
        return 0;
    if (w->combined->delays_fetches && rpc->calls[0].payload.len > 0)
        return SLOW_ROLES_MS * WORLD_MS;
    return !w->quiet && world_chance(w, 500) ? dice_below(&w->dice, SLOW_ROLES_MS * WORLD_MS) : 0;
}
