/* Other nodes whose topics we follow. Each is a *source*: it is told what we are interested in, and
 * where we stand, and answers with news (listen.c). One listen is with it nearly always. A second
 * one goes when there is something new to say, upon which the first comes back.
 *
 * When a listen is not answered as it should be, what we know of the source's topics is not taken
 * for complete any more, and a new session begins: we say anew where we stand, and are told what
 * has followed. */
#include <stdlib.h>

#include "node/membership/links.h"
#include "node/topics/topics_impl.h"
#include "proto/pack.h"
#include "proto/unpack.h"

enum {
    LISTEN_MS = 3000, /* without an answer for so long, it is lost */
    LISTEN_TOPICS = 2000,
    HELD_MAX = 2, /* listens of a session that are with the source */
    OUT_MAX = 8,  /* … and those of earlier ones that have no answer yet */
};

struct source_ask {
    struct runtime_peer_request peer;
    struct arena arena;
    struct rpc_call call;
    uint32_t node, number;
    uint32_t jumps_n; /* of the clocks, when it was sent */
    uint64_t session, sent_ns;
};

/* Hears everything anew from the source: what has been heard may lack something from now on. */
static void reset(struct topics *ts, struct source *s)
{
    s->session = 0;
    s->fresh_ns = 0;
    s->retry_ns = ts->fx->now.mono_ns + effects_backoff(ts->fx, s->failures);
    s->failures++;
    list_splice(&s->changed, &s->topics);
    for (struct list *l = s->changed.next; l != &s->changed; l = l->next) {
        struct topic *t = LIST_ENTRY(l, struct topic, at_source);
        t->told = false;
        view__forget(ts, t);
    }
}

void source__check_clocks(struct topics *ts)
{
    int64_t clocks_ms = (int64_t)ts->fx->now.wall_ms - (int64_t)(ts->fx->now.mono_ns / NS_PER_MS);
    if (clocks_ms > ts->clocks_ms - JUMP_MS && clocks_ms < ts->clocks_ms + JUMP_MS)
        return;
    ts->clocks_ms = clocks_ms;
    ts->jumps_n++;
    for (struct list *l = ts->sources.next; l != &ts->sources; l = l->next)
        LIST_ENTRY(l, struct source, link)->fresh_ns = 0;
}

bool source__any_fails(const struct topics *ts)
{
    for (struct list *l = ts->sources.next; l != &ts->sources; l = l->next) {
        const struct source *s = LIST_ENTRY(l, struct source, link);
        if (s->topics_n > 0 && s->failures > 0)
            return true;
    }
    return false;
}

/* ---- answers ---- */

static void ask_free(struct source_ask *ask)
{
    arena_close(&ask->arena);
    free(ask);
}

static void ask_drop(struct runtime_peer_request *peer)
{
    ask_free(LIST_ENTRY(peer, struct source_ask, peer));
}

/* False: it is not the next answer, or does not follow what we have. */
static bool read_answer(struct topics *ts, struct source *s, struct source_ask *ask)
{
    ProtobufCMessage *message;
    if (!peer_is_ok(&ask->peer) || ask->number != s->done + 1 ||
        unpack_message(&ask->arena, &troupe__peer__news__descriptor,
                       ask->peer.reply.results[0].payload, &message) != 0)
        return false;
    const Troupe__Peer__News *news = (const Troupe__Peer__News *)(const void *)message;
    s->done = ask->number;
    if (!hear__news(ts, s, news))
        return false;
    s->failures = 0;
    /* They are of the end of held_ms, which the other clock has measured in whole ms. */
    uint64_t fresh_ns = ask->sent_ns + (news->held_ms > 0 ? news->held_ms - 1 : 0) * NS_PER_MS;
    source__check_clocks(ts);
    if (news->more || ask->jumps_n != ts->jumps_n || fresh_ns > ts->fx->now.mono_ns)
        return true;
    s->fresh_ns = s->heard_ns = fresh_ns;
    watch__confirm(ts);
    return true;
}

static void ask_done(void *owner, struct runtime_peer_request *peer)
{
    struct topics *ts = owner;
    struct source_ask *ask = LIST_ENTRY(peer, struct source_ask, peer);
    struct source *s = source__find(ts, ask->node);
    INVARIANT(s != NULL && s->out_n > 0);
    s->out_n--;
    if (ask->session == s->session) {
        INVARIANT(s->held_n > 0);
        s->held_n--;
        if (!read_answer(ts, s, ask))
            reset(ts, s);
    }
    ask_free(ask);
}

/* ---- asking ---- */

static Troupe__Peer__Interest *interest_in(struct arena *a, const struct topic *t)
{
    Troupe__Peer__Interest *i = arena_alloc(a, sizeof *i);
    Troupe__Peer__Position *at = arena_alloc(a, sizeof *at);
    if (i == NULL || at == NULL)
        return NULL;
    troupe__peer__interest__init(i);
    troupe__peer__position__init(at);
    at->topic = pack_binary(topic_name(t));
    at->epoch = t->heard ? t->last.epoch : 0;
    at->seq = t->heard ? t->last.seq : 0;
    i->at = at;
    i->view = t->view != NULL;
    i->over = t->over;
    return i;
}

/* All that has changed, as far as it fits. False: out of memory. */
static bool add_interests(struct source *s, struct arena *a, Troupe__Peer__Listen *listen)
{
    listen->interests = arena_alloc(a, LISTEN_TOPICS * sizeof(Troupe__Peer__Interest *));
    if (listen->interests == NULL)
        return false;
    for (struct list *l = s->changed.next; l != &s->changed && listen->n_interests < LISTEN_TOPICS;
         l = l->next) {
        Troupe__Peer__Interest *i = interest_in(a, LIST_ENTRY(l, struct topic, at_source));
        if (i == NULL)
            return false;
        listen->interests[listen->n_interests++] = i;
    }
    return true;
}

/* The first n that have changed are known to the source now. Those that nobody wants go. */
static void note_told(struct topics *ts, struct source *s, size_t n)
{
    while (n-- > 0) {
        struct topic *t = LIST_ENTRY(list_pop(&s->changed), struct topic, at_source);
        t->told = true;
        if (t->view != NULL && t->view->state == VIEW_UNKNOWN)
            t->view->state = VIEW_ASKED;
        if (t->over)
            topic__free(ts, t);
        else
            list_push(&s->topics, &t->at_source);
    }
}

static bool fill(struct topics *ts, struct source *s, struct source_ask *ask, uint32_t hold_ms)
{
    const struct node_info *n = members_node(ts->members, s->node);
    Troupe__Peer__Listen listen = TROUPE__PEER__LISTEN__INIT;
    listen.from = pack_binary(troupe_bytes_of(ts->self->config.name));
    listen.from_generation = ts->self->generation;
    listen.to_generation = n->generation;
    listen.session = s->session;
    listen.number = s->number + 1;
    listen.hold_ms = hold_ms;
    if (!add_interests(s, &ask->arena, &listen))
        return false;
    ask->call = peer_method_call(PEER_METHOD_LISTEN, pack_message(&ask->arena, &listen.base));
    if (ask->call.payload.data == NULL)
        return false;
    node_is_asked(n, &ask->peer);
    note_told(ts, s, listen.n_interests);
    return true;
}

static void listen_to(struct topics *ts, struct source *s, uint32_t hold_ms)
{
    struct source_ask *ask = calloc(1, sizeof *ask);
    if (ask == NULL)
        return;
    arena_init(&ask->arena, 0, 0);
    if (s->session == 0) {
        s->session = ++ts->session;
        s->number = s->done = s->held_n = 0;
    }
    if (!fill(ts, s, ask, hold_ms)) {
        ask_free(ask);
        return;
    }
    ask->node = s->node;
    ask->number = ++s->number;
    ask->session = s->session;
    ask->sent_ns = ts->fx->now.mono_ns;
    ask->jumps_n = ts->jumps_n;
    ask->peer.rpc =
        (struct rpc_request){.timeout_ms = LISTEN_MS, .calls = &ask->call, .calls_n = 1};
    ask->peer.deadline_ns = ts->fx->now.mono_ns + LISTEN_MS * NS_PER_MS;
    ask->peer.arena = &ask->arena;
    ask->peer.done = ask_done;
    ask->peer.drop = ask_drop;
    ask->peer.owner = ts;
    s->out_n++;
    s->held_n++;
    relay_ask(ts->members, members_node(ts->members, s->node)->link.via, &ask->peer);
}

static bool is_wanted(const struct source *s)
{
    bool says = !list_is_empty(&s->changed);
    uint32_t held = s->session == 0 ? 0 : s->held_n;
    return s->out_n < OUT_MAX && ((held == 0 && s->topics_n > 0) || (says && held < HELD_MAX));
}

void source__flush(struct topics *ts)
{
    for (struct list *l = ts->sources.next, *next; l != &ts->sources; l = next) {
        struct source *s = LIST_ENTRY(l, struct source, link);
        next = l->next;
        if (s->topics_n == 0 && s->out_n == 0) {
            list_remove(&s->link);
            free(s);
        } else if (ts->fx->now.mono_ns >= s->retry_ns && is_wanted(s)) {
            listen_to(ts, s, HOLD_MS);
        }
    }
}

uint64_t source__next_ns(const struct topics *ts)
{
    uint64_t next = UINT64_MAX;
    for (struct list *l = ts->sources.next; l != &ts->sources; l = l->next) {
        const struct source *s = LIST_ENTRY(l, struct source, link);
        if (is_wanted(s) && s->retry_ns < next)
            next = s->retry_ns;
    }
    return next;
}

void source__stop(struct topics *ts)
{
    for (struct list *l = ts->sources.next; l != &ts->sources; l = l->next) {
        struct source *s = LIST_ENTRY(l, struct source, link);
        if (s->session != 0 && s->held_n > 0)
            listen_to(ts, s, 0);
    }
}

void source__close(struct topics *ts)
{
    while (!list_is_empty(&ts->sources)) {
        struct source *s = LIST_ENTRY(list_pop(&ts->sources), struct source, link);
        free(s);
    }
}
