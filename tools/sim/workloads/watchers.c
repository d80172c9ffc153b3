/* See watchers.h. Somebody puts numbers on a post (post.h), one after the other. Watchers poll its
 * topic, each with the token of its last news, at any node each time:
 *   - the events that follow a token are the next numbers, without a gap and without a repetition;
 *   - what comes with `resync` is a view that is not older than what the watcher has seen.
 * Readers read its view at any node:
 *   - it has all numbers that were acknowledged max_age before the call began;
 *   - it is not older than what that node has told before.
 *
 * With the commits that a failover loses numbers may come back: then the post is given up, and
 * there is a new one. */
#include "tools/sim/workloads/watchers.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "tools/sim/workers/processes.h"
#include "tools/sim/world.h"
#include "topic.pb-c.h"

enum {
    POSTS_N = 2,
    WATCHERS_N = 3, /* of each post */
    READERS_N = 2,
    PUTTER_CLIENT = 4000,
    NUMBERS_MAX = 4096,
    THINK_MS_MAX = 200,
    TIMEOUT_MS_MAX = 3000,
    SLACK_MS = 500,
    CALM_S = 5,
    SETTLE_S = 30,
    PACKED_BYTES = 256,
};

struct post;

/* One call after the other, whoever makes it. */
struct caller_of_post {
    struct post *post;
    void (*next)(struct caller_of_post *c);
    uint32_t life; /* of the post, when the call was made */
    uint64_t ticket, waits_until_ns, begun_ns;
    uint32_t node, home, max_age_ms;
    /* A watcher: what it has seen; a putter: the call's sequence; a reader: what its node had told
     * when the call began. */
    uint64_t last;
    char token[48];
};

struct post {
    struct world *w;
    uint32_t number, life;
    char id[16];
    uint64_t timeline;
    struct {
        uint64_t at_ns, number;
    } acked[NUMBERS_MAX];
    uint32_t acked_n;
    uint64_t told[NODES_MAX]; /* by each node, at most */
    struct caller_of_post putter, watchers[WATCHERS_N], readers[READERS_N];
};

struct watchers {
    struct post posts[POSTS_N];
    uint64_t sequences;
    bool is_calm; /* each watcher stays at one node, which has to tell it everything */
    bool rests;   /* nobody puts or reads any more */
};

/* ---- posts ---- */

static void begin_anew(struct post *p)
{
    p->life++;
    p->timeline = p->w->timeline;
    snprintf(p->id, sizeof p->id, "p%u-%u", p->number, p->life);
    p->acked_n = 0;
    memset(p->told, 0, sizeof p->told);
}

/* While some may not have heard of a failover, what they acknowledge may be lost. */
static bool is_safe(const struct world *w)
{
    return w->deposed == NULL && w->now_ns > w->strays_until_ns && w->now_ns > w->outage_until_ns;
}

/* Whether what is seen of it counts. */
static bool counts(const struct caller_of_post *c, uint64_t ticket)
{
    return c->ticket == ticket && c->life == c->post->life &&
           !excuse_if(c->post->w, EXCUSE_COMMITS, c->post->timeline != c->post->w->timeline);
}

/* ---- calls ---- */

static void go_on(struct world *w, void *data)
{
    struct caller_of_post *c = data;
    if (c->waits_until_ns != w->now_ns)
        return;
    c->ticket++; /* an answer that comes now is too late */
    c->next(c);
}

static void wait_ms(struct caller_of_post *c, uint64_t ms)
{
    struct world *w = c->post->w;
    c->waits_until_ns = w->now_ns + 1 + ms * WORLD_MS;
    world_at(w, c->waits_until_ns, go_on, c);
}

static void think(struct caller_of_post *c)
{
    wait_ms(c, dice_below(&c->post->w->dice, THINK_MS_MAX));
}

/* Any; or, if all is calm, the caller's own. */
static uint32_t pick_node(const struct caller_of_post *c)
{
    struct world *w = c->post->w;
    uint32_t n = (uint32_t)dice_below(&w->dice, w->nodes_n);
    if (w->watchers->is_calm)
        n = c->home % w->nodes_n;
    while (w->watchers->is_calm && w->nodes[n].is_twin)
        n = (n + 1) % w->nodes_n;
    return n;
}

static void ask(struct caller_of_post *c, struct rpc_call *call, ports_answered_cb answered)
{
    struct world *w = c->post->w;
    struct rpc_request rpc = {.client = call->sequence == 0 ? 0 : PUTTER_CLIENT + c->post->number,
                              .calls = call,
                              .calls_n = 1,
                              .timeout_ms = 300 + (uint32_t)dice_below(&w->dice, TIMEOUT_MS_MAX)};
    c->node = pick_node(c);
    c->life = c->post->life;
    c->begun_ns = w->now_ns;
    wait_ms(c, rpc.timeout_ms + SLACK_MS);
    ports_ask(w, c->node, &rpc, answered, c, ++c->ticket);
}

static uint64_t number_in(const void *data, size_t len)
{
    uint64_t n = 0;
    if (len == sizeof n)
        memcpy(&n, data, len);
    return n;
}

/* ---- putting ---- */

static void put_answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                         uint64_t let_out_ns)
{
    struct caller_of_post *c = data;
    struct post *p = c->post;
    const struct rpc_result *r = &reply->results[0];
    (void)let_out_ns;
    if (!counts(c, ticket))
        return;
    if (r->status == TROUPE_OK && p->acked_n < NUMBERS_MAX) {
        p->acked[p->acked_n].at_ns = p->w->now_ns;
        p->acked[p->acked_n++].number = number_in(r->payload.data, r->payload.len);
    }
    if (r->status == TROUPE_OK)
        c->last = 0;
    think(c);
}

static void put(struct caller_of_post *c)
{
    struct post *p = c->post;
    struct world *w = p->w;
    if (w->watchers->rests)
        return;
    if (p->timeline != w->timeline || p->acked_n == NUMBERS_MAX || p->life == 0) {
        if (!is_safe(w)) {
            wait_ms(c, 100);
            return;
        }
        begin_anew(p);
        c->last = 0;
    }
    if (c->last == 0) /* else it tries again */
        c->last = ((UINT64_C(1800000000000) + w->now_ns / WORLD_MS) << RPC_SEQUENCE_COUNTER_BITS) |
                  (++w->watchers->sequences & 0xFFFFF);
    struct rpc_call call = {.kind = troupe_bytes_of("post"),
                            .id = troupe_bytes_of(p->id),
                            .method = troupe_bytes_of("put"),
                            .sequence = c->last,
                            .ack = TROUPE_ACK_DURABLE};
    ask(c, &call, put_answered);
}

/* ---- watching ---- */

/* Returns the number in an event or a view that a poll has brought. */
static uint64_t number_shown(const struct world *w, ProtobufCBinaryData shown)
{
    struct troupe_bytes n =
        processes_decode(w, troupe_bytes_of("post"), troupe_bytes(shown.data, shown.len));
    return number_in(n.data, n.len);
}

static void see(struct caller_of_post *c, const Troupe__Rpc__News *news)
{
    struct world *w = c->post->w;
    const char *id = c->post->id;
    uint64_t shown = number_shown(w, news->view);
    if (news->resync && !news->has_view)
        world_fail(w, "post/%s: a watcher received nothing to replace the missed events", id);
    else if (news->resync && shown < c->last)
        world_fail(w, "post/%s: a watcher has seen %" PRIu64 ", and is shown %" PRIu64 " then", id,
                   c->last, shown);
    if (news->resync)
        c->last = shown;
    for (size_t i = 0; i < news->n_events; i++) {
        uint64_t n = number_shown(w, news->events[i]->payload);
        if (n != c->last + 1)
            world_fail(w, "post/%s: a watcher has seen %" PRIu64 ", and hears %" PRIu64 " then", id,
                       c->last, n);
        c->last = n;
    }
    snprintf(c->token, sizeof c->token, "%s", news->token);
    w->stats.watched += news->n_events;
    w->stats.resyncs += news->resync;
}

static void poll_answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                          uint64_t let_out_ns)
{
    struct caller_of_post *c = data;
    const struct rpc_result *r = &reply->results[0];
    (void)let_out_ns;
    if (!counts(c, ticket))
        return;
    Troupe__Rpc__PollReply *news =
        r->status == TROUPE_OK
            ? troupe__rpc__poll_reply__unpack(NULL, r->payload.len, r->payload.data)
            : NULL;
    if (news != NULL && news->n_news > 0)
        see(c, news->news[0]);
    if (news != NULL)
        troupe__rpc__poll_reply__free_unpacked(news, NULL);
    think(c);
}

static void watch(struct caller_of_post *c)
{
    struct post *p = c->post;
    char topic[32];
    uint8_t packed[PACKED_BYTES];
    if (c->life != p->life) {
        c->token[0] = '\0';
        c->last = 0;
    }
    if (p->life == 0 || p->timeline != p->w->timeline) {
        think(c);
        return;
    }
    snprintf(topic, sizeof topic, "post:%s", p->id);
    Troupe__Rpc__Watch one = TROUPE__RPC__WATCH__INIT, *all[] = {&one};
    Troupe__Rpc__PollRequest request = TROUPE__RPC__POLL_REQUEST__INIT;
    one.topic = topic;
    one.token = c->token;
    request.watches = all;
    request.n_watches = 1;
    struct rpc_call call = {
        .kind = troupe_bytes_of("$topic"),
        .id = troupe_bytes_of("self"),
        .method = troupe_bytes_of("poll"),
        .payload = troupe_bytes(packed, troupe__rpc__poll_request__pack(&request, packed))};
    ask(c, &call, poll_answered);
}

/* ---- reading ---- */

/* The highest number that was acknowledged by then. */
static uint64_t acked_by(const struct post *p, uint64_t ns)
{
    uint64_t n = 0;
    for (uint32_t i = 0; i < p->acked_n && p->acked[i].at_ns < ns; i++)
        n = p->acked[i].number > n ? p->acked[i].number : n;
    return n;
}

/* Returns whether a node is still running after a cloned machine took its lease. */
static bool has_stale_owner(const struct world *w)
{
    for (const struct run *run = w->runs; run != NULL; run = run->next) {
        if (run->robbed && !run->dead)
            return true;
    }
    return false;
}

static void read_answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                          uint64_t let_out_ns)
{
    struct caller_of_post *c = data;
    struct post *p = c->post;
    struct world *w = p->w;
    const struct rpc_result *r = &reply->results[0];
    (void)let_out_ns;
    if (!counts(c, ticket))
        return;
    uint64_t n = number_in(r->payload.data, r->payload.len), age_ns = c->max_age_ms * WORLD_MS;
    uint64_t due = acked_by(p, c->begun_ns > age_ns ? c->begun_ns - age_ns : 0);
    if (r->status == TROUPE_OK) {
        if (n < due && !excuse_if(w, EXCUSE_CLONE, has_stale_owner(w)))
            world_fail(w, "post/%s: %s shows %" PRIu64 ", and %" PRIu64 " is older than %u ms",
                       p->id, w->nodes[c->node].client, n, due, c->max_age_ms);
        if (n < c->last)
            world_fail(w, "post/%s: %s shows %" PRIu64 ", and has shown %" PRIu64 " before", p->id,
                       w->nodes[c->node].client, n, c->last);
        p->told[c->node] = n > p->told[c->node] ? n : p->told[c->node];
        w->stats.views++;
    }
    think(c);
}

static void read_view(struct caller_of_post *c)
{
    static const uint32_t ages[] = {0, 300, 700, 1000, 1000, 2000};
    struct post *p = c->post;
    uint8_t packed[PACKED_BYTES];
    if (p->w->watchers->rests)
        return;
    if (p->life == 0 || p->timeline != p->w->timeline) {
        think(c);
        return;
    }
    Troupe__Rpc__ViewRequest request = TROUPE__RPC__VIEW_REQUEST__INIT;
    request.max_age_ms = c->max_age_ms =
        ages[dice_below(&p->w->dice, sizeof ages / sizeof ages[0])];
    struct rpc_call call = {
        .kind = troupe_bytes_of("post"),
        .id = troupe_bytes_of(p->id),
        .method = troupe_bytes_of("$view"),
        .payload = troupe_bytes(packed, troupe__rpc__view_request__pack(&request, packed))};
    ask(c, &call, read_answered);
    c->last = p->told[c->node];
}

/* ---- the scenario ---- */

static void begin(struct post *p, struct caller_of_post *c, uint32_t home,
                  void (*next)(struct caller_of_post *))
{
    *c = (struct caller_of_post){.post = p, .next = next, .home = home};
    think(c);
}

void watchers_open(struct world *w)
{
    w->watchers = calloc(1, sizeof *w->watchers);
    INVARIANT(w->watchers != NULL);
    for (uint32_t i = 0; i < POSTS_N && group_is_on(w, GROUP_TOPICS); i++) {
        struct post *p = &w->watchers->posts[i];
        p->w = w;
        p->number = i;
        begin(p, &p->putter, 0, put);
        for (uint32_t k = 0; k < WATCHERS_N; k++)
            begin(p, &p->watchers[k], i + k, watch);
        for (uint32_t k = 0; k < READERS_N; k++)
            begin(p, &p->readers[k], k, read_view);
    }
}

void watchers_close(struct world *w)
{
    free(w->watchers);
}

static const struct caller_of_post *behind(struct world *w)
{
    for (uint32_t i = 0; i < POSTS_N; i++) {
        const struct post *p = &w->watchers->posts[i];
        if (p->life == 0 || excuse_if(w, EXCUSE_COMMITS, p->timeline != w->timeline))
            continue;
        for (uint32_t k = 0; k < WATCHERS_N; k++) {
            if (p->watchers[k].life != p->life || p->watchers[k].last < acked_by(p, UINT64_MAX))
                return &p->watchers[k];
        }
    }
    return NULL;
}

void watchers_settle(struct world *w)
{
    if (w->failed || !group_is_on(w, GROUP_TOPICS))
        return;
    w->watchers->is_calm = true;
    world_run(w, w->now_ns + CALM_S * WORLD_S);
    w->watchers->rests = true;
    uint64_t end_ns = w->now_ns + SETTLE_S * WORLD_S;
    const struct caller_of_post *c;
    while (!w->failed && (c = behind(w)) != NULL) {
        if (w->now_ns >= end_ns)
            world_fail(w,
                       "post/%s: %d s after all was calm, who watches it at %s has seen %" PRIu64
                       " of %" PRIu64,
                       c->post->id, SETTLE_S, w->nodes[c->node].client, c->last,
                       acked_by(c->post, UINT64_MAX));
        world_run(w, w->now_ns + WORLD_S);
        faults_restart(w); /* one that was told to stop, and served until now */
    }
}
