/* Polls the topic of each watching user as a client does. Keeps pages, and discards events. */
#include "node/runtime/runtime_impl.h"
#include "node/topics/topics_impl.h"
#include "proto/pack.h"
#include "sdk/testkit/cluster/impl.h"
#include "sdk/testkit/world_impl.h"
#include "topic.pb-c.h"

enum {
    POLL_MS = 30000,
    RETRY_MS = 100,
    LINGER_MS = 30000, /* for the node to forget a watcher */
};

/* Cancels the timers of a waiting poll, so that time can leap over days. */
static void hold_indefinitely(struct runtime *rt, const struct runtime_request *request)
{
    if (request->calls->waiter == NULL)
        return;
    struct poll *poll = request->calls->kept_in;
    wheel_cancel(&rt->fx.wheel, &poll->timer);
    wheel_cancel(&rt->fx.wheel, &request->deadline->timer);
}

static void begin_poll(struct world *w, struct watcher *u)
{
    struct testcluster *t = &w->p->t;
    Troupe__Rpc__Watch watch = TROUPE__RPC__WATCH__INIT, *watches = &watch;
    Troupe__Rpc__PollRequest request = TROUPE__RPC__POLL_REQUEST__INIT;
    struct arena arena;
    u->node = w->p->second == TESTCLUSTER_NODES_MAX ? w->p->node : w->p->second;
    u->run = t->nodes[u->node].run;
    if (t->nodes[u->node].rt == NULL)
        return;
    watch.topic = pack_text(u->topic);
    watch.token = u->token;
    request.watches = &watches;
    request.n_watches = 1;
    arena_init(&arena, 0, 0);
    struct rpc_call call = {.kind = troupe_bytes_of("$topic"),
                            .id = troupe_bytes_of("self"),
                            .method = troupe_bytes_of("poll"),
                            .payload = pack_message(&arena, &request.base)};
    t->caller = &u->user;
    u->poll = testcluster_begin(t, u->node, &call, 1, POLL_MS);
    u->poll->request.caller_left = &u->left;
    if (u->is_query)
        hold_indefinitely(t->nodes[u->node].rt, &u->poll->request);
    t->caller = NULL;
    arena_close(&arena);
}

static void end_watch(struct world *w, struct watcher *u, uint32_t status, struct troupe_bytes text)
{
    u->status = (enum troupe_status)status;
    u->text = world__print(&w->p->lasting, "%.*s", (int)text.len, (const char *)text.data);
    u->left = true;
}

static void take_news(struct world *w, struct watcher *u, const Troupe__Rpc__News *news)
{
    snprintf(u->token, sizeof u->token, "%s", news->token);
    if (!u->is_query || u->left)
        return;
    if (news->fault != 0) {
        end_watch(w, u, news->fault, troupe_bytes_of(news->fault_message));
    } else if (!news->has_view) {
        u->page = NULL;
        u->text = world__print(&w->p->lasting, "%s", news->waiting);
    } else {
        u->page = world__print(&w->p->lasting, "%.*s", (int)news->view.len,
                               (const char *)news->view.data);
        if (u->pages.len > 0)
            json_text_put_literal(&u->pages, ",");
        json_text_put_literal(&u->pages, u->page);
    }
}

static void end_poll(struct world *w, struct watcher *u)
{
    const struct rpc_reply *rpc = testcluster_answered(u->poll);
    Troupe__Rpc__PollReply *reply = NULL;
    if (rpc->results_n == 1 && rpc->results[0].status == TROUPE_OK)
        reply = troupe__rpc__poll_reply__unpack(NULL, rpc->results[0].payload.len,
                                                rpc->results[0].payload.data);
    if (rpc->results_n == 1 && (rpc->results[0].status == TROUPE_PERMISSION_DENIED ||
                                rpc->results[0].status == TROUPE_UNAUTHENTICATED))
        end_watch(w, u, rpc->results[0].status, rpc->results[0].message);
    if (reply == NULL)
        u->retry_ns = w->p->t.now.mono_ns + RETRY_MS * TESTCLUSTER_MS;
    else if (reply->n_news > 0)
        take_news(w, u, reply->news[0]);
    troupe__rpc__poll_reply__free_unpacked(reply, NULL);
    testcluster_end(u->poll);
    u->poll = NULL;
}

void watchers__poll(struct world *w)
{
    const struct testcluster *t = &w->p->t;
    for (struct watcher **at = &w->p->watchers, *u; (u = *at) != NULL;) {
        if (!u->is_query)
            w->p->watched_until_ns = t->now.mono_ns + LINGER_MS * TESTCLUSTER_MS;
        if (u->poll != NULL && testcluster_answered(u->poll) != NULL)
            end_poll(w, u);
        if (t->nodes[u->node].run != u->run)
            u->poll = NULL; /* the test cluster frees it */
        if (u->poll == NULL && !u->left && t->now.mono_ns >= u->retry_ns)
            begin_poll(w, u);
        if (u->poll == NULL && u->left)
            *at = u->next;
        else
            at = &u->next;
    }
}
