/* Streams of events and WebSockets: they begin, are written to, and end. */
#include <stdlib.h>
#include <string.h>

#include "node/shell/web/web_impl.h"
#include "troupe/caller.h"

enum {
    MOVED_MS = 1000, /* a client that is sent elsewhere comes there within that time */
    APART_MS = 3,    /* when all go at once, each comes so much later than the last */
    LOOK_MS = 1000,  /* between two looks at all streams */
    LOST_LOOKS = 4,
};

/* ---- the end ---- */

static void on_close(struct http_stream *http, void *data)
{
    struct web_stream *s = data;
    struct web *w = s->web;
    (void)http;
    web__unwatch(s);
    web__free_origin(s->origin);
    shares_disconnect(&s->connection_share);
    list_remove(&s->link);
    free(s);
    if (--w->streams_n == 0 && atomic_load(&w->leave_ms) == 0)
        uv_timer_stop(&w->tick);
}

static void on_message(struct http_stream *http, void *data, struct troupe_bytes text)
{
    (void)http;
    web__take_message(data, text);
}

static const struct http_stream_events events = {.on_close = on_close, .on_message = on_message};

static void write_to(struct web_stream *s, struct troupe_bytes text)
{
    s->written_ms = uv_now(&s->web->loop);
    list_remove(&s->link);
    list_push(&s->web->streams, &s->link);
    if (text.len > 0)
        http_stream_write(s->http, text);
}

static void send_away(struct web_stream *s, uint32_t spread_ms)
{
    struct web *w = s->web;
    write_to(s, s->origin != NULL ? gateway_socket_moved(&w->scratch, spread_ms, web__random(w))
                                  : gateway_watch_moved(&w->scratch, spread_ms, web__random(w)));
    arena_reset(&w->scratch);
    web__unwatch(s);
    http_stream_end(s->http);
}

void web__end_streams(struct web *w)
{
    uint32_t leave_ms = atomic_load(&w->leave_ms), wanted_ms = MOVED_MS + w->streams_n * APART_MS;
    uint32_t most_ms = leave_ms > MOVED_MS ? leave_ms : MOVED_MS;
    uint32_t spread_ms = wanted_ms < most_ms ? wanted_ms : most_ms;
    for (uint32_t n = w->streams_n; n > 0; n--)
        send_away(LIST_ENTRY(w->streams.next, struct web_stream, link), spread_ms);
}

/* ---- the beginning ---- */

static void put_off(struct web_call *c, const char *why)
{
    struct web *w = c->job.web;
    gateway_stream_later(&w->gateway, &c->arena, &c->asked, why, web__random(w),
                         &c->route.response);
    web__respond(c->http, &c->route.response);
}

static void answer(struct web_call *c, struct web_stream *s)
{
    struct http_field fields[GATEWAY_FIELDS_MAX];
    const struct gateway_response *r = &c->route.response;
    for (size_t i = 0; i < r->fields_n; i++)
        fields[i] = (struct http_field){troupe_bytes_of(r->fields[i].name), r->fields[i].value};
    const struct http_answer answer = {
        .status = r->status, .fields = fields, .fields_n = r->fields_n, .body = r->body};
    s->http = c->route.what == GATEWAY_SOCKET ? http_socket_begin(c->http, &events, s)
                                              : http_stream_begin(c->http, &answer, &events, s);
}

static void begin(struct web_call *c, struct web_stream *s)
{
    struct web *w = c->job.web;
    s->web = w;
    s->has_dev_login = c->job.has_dev_login;
    list_init(&s->group_link);
    list_push(&w->streams, &s->link);
    s->written_ms = uv_now(&w->loop);
    s->client = c->http->client;
    s->renew_ms = c->route.renews ? s->written_ms + GATEWAY_RENEW_MS : UINT64_MAX;
    answer(c, s);
    if (s->http == NULL) { /* it was no valid handshake */
        list_remove(&s->link);
        web__free_origin(s->origin);
        shares_disconnect(&s->connection_share);
        free(s);
        return;
    }
    if (w->streams_n++ == 0)
        uv_timer_start(&w->tick, web__tick, WEB_TICK_MS, WEB_TICK_MS);
    if (atomic_load(&w->leave_ms) != 0)
        send_away(s, MOVED_MS);
    else if (s->origin == NULL || web__is_watch(w, c->route.state))
        web__watch(s, c->route.state, c->caller);
    else
        web__set_idle(s, c->route.state);
    arena_reset(&w->scratch);
}

/* No limit per address applies to clients that a proxy hides. So that one of them cannot take all
 * streams, the last quarter is kept for authenticated callers, who have limits of their own. */
static bool is_kept_from(const struct web_call *c)
{
    const struct web *w = c->job.web;
    return c->http->client.hidden && c->route.rpc.proof == TROUPE_PROOF_NONE &&
           w->streams_n >= w->streams_max - w->streams_max / 4;
}

void web__begin_stream(struct web_call *c)
{
    struct web *w = c->job.web;
    struct web_stream *s = NULL;
    struct share *connection_share = NULL;
    const char *why;
    if (c->route.what == GATEWAY_SOCKET)
        web__look_at_socket(c);
    if (w->streams_n >= w->streams_max) {
        put_off(c, "too many streams on this node (http-streams-max): watch more topics per "
                   "stream, or use another node");
    } else if (c->route.what == GATEWAY_WATCH && !web__may_watch(c)) {
        web__respond(c->http, &c->route.response);
    } else if (is_kept_from(c)) {
        put_off(c, "too many anonymous streams on this node (http-streams-max): log in, or try "
                   "again later");
    } else if ((why = shares_connect(w->security->shares, &c->arena, &c->route.rpc,
                                     &connection_share)) != NULL) {
        put_off(c, why);
    } else if ((s = calloc(1, sizeof *s)) == NULL ||
               (c->route.what == GATEWAY_SOCKET && (s->origin = web__new_origin(c)) == NULL)) {
        free(s);
        shares_disconnect(&connection_share);
        put_off(c, "the node has no memory left: try again later");
    } else {
        s->connection_share = connection_share;
        begin(c, s);
    }
    atomic_fetch_sub(&w->busy, 1);
    web__free_call(c);
}

/* ---- news ---- */

/* They leave the group at once, though they close later: whoever comes for the same meanwhile would
 * join a group that does not ask any more. */
static void end_all(struct web_group *g)
{
    for (bool last = false; !last;) { /* the group goes with its last one */
        struct web_stream *s = LIST_ENTRY(g->streams.next, struct web_stream, group_link);
        last = g->streams.next == g->streams.prev;
        web__unwatch(s);
        http_stream_end(s->http);
    }
}

static void tell_events(struct web_group *g, const struct rpc_reply *reply)
{
    struct web *w = g->poll.web;
    struct gateway_news news;
    gateway_watch_news(&w->scratch, g->state, reply, web__random(w), &news);
    for (struct list *l = g->streams.next; l != &g->streams; l = l->next) {
        struct web_stream *s = LIST_ENTRY(l, struct web_stream, group_link);
        s->has_presence |= news.has_presence;
        if (news.text.len > 0)
            write_to(s, news.text);
    }
    if (news.ends)
        end_all(g);
    else
        web__move(g, news.state, news.again_ms);
}

static void tell_messages(struct web_group *g, const struct rpc_reply *reply)
{
    struct web *w = g->poll.web;
    struct gateway_messages m;
    gateway_socket_news(&w->scratch, g->state, reply, web__random(w), &m);
    for (struct list *l = g->streams.next; l != &g->streams; l = l->next) {
        struct web_stream *s = LIST_ENTRY(l, struct web_stream, group_link);
        for (size_t i = 0; i < m.texts_n; i++)
            write_to(s, m.texts[i]);
    }
    if (m.ends) {
        end_all(g);
        return;
    }
    if (web__is_watch(w, m.state)) {
        web__move(g, m.state, m.again_ms);
        return;
    }
    for (size_t last = 0; !last;) { /* the group goes with its last one */
        last = g->streams.next == g->streams.prev;
        web__set_idle(LIST_ENTRY(g->streams.next, struct web_stream, group_link), m.state);
    }
}

void web__tell(struct web_group *g, const struct rpc_reply *reply)
{
    struct web *w = g->poll.web;
    if (g->sockets)
        tell_messages(g, reply);
    else
        tell_events(g, reply);
    arena_reset(&w->scratch);
}

/* ---- time ---- */

/* So many each time that none is left at the end. */
static void send_some_away(struct web *w, uint64_t now_ms)
{
    uint64_t left_ms = now_ms < w->leave_end_ms ? w->leave_end_ms - now_ms : 1;
    uint64_t n = 1 + (uint64_t)w->streams_n * WEB_TICK_MS / left_ms;
    for (n = n < w->streams_n ? n : w->streams_n; n > 0; n--)
        send_away(LIST_ENTRY(w->streams.next, struct web_stream, link), MOVED_MS);
}

/* So that whoever is between knows that the connection is in use, and a client that has gone is
 * noticed. WebSockets have pings for that (common/http/socket.c). */
static void keep_alive(struct web *w, uint64_t now_ms)
{
    for (uint32_t n = w->streams_n; n > 0; n--) {
        struct web_stream *s = LIST_ENTRY(w->streams.next, struct web_stream, link);
        if (now_ms - s->written_ms < GATEWAY_HEARTBEAT_MS)
            return;
        write_to(s, s->origin != NULL ? troupe_bytes(NULL, 0) : gateway_heartbeat());
    }
}

/* With other rules, what is watched may be forbidden. */
static void look_at_rules(struct web *w)
{
    unsigned rules = w->security->auth == NULL ? 0 : auth_version(w->security->auth);
    if (rules != w->rules)
        web__renew(w);
    w->rules = rules;
}

/* A socket whose token is refused counts for its user no longer, or enough of them would shut him
 * out. With a signed token it is closed, after some looks in which its client can hear why. */
static void look_at_token(struct web_stream *s)
{
    struct web_origin *o = s->origin;
    if (o->lost_n == 0 && !web__has_lost_token(s->web, o))
        return;
    shares_disconnect(&s->connection_share);
    o->lost_n += o->lost_n < LOST_LOOKS;
    if (o->token_ends_ms != 0 && o->calls_n == 0 && o->lost_n == LOST_LOOKS)
        http_stream_end(s->http);
}

static void renew(struct web_stream *s)
{
    s->renew_ms = UINT64_MAX;
    http_stream_write(s->http, gateway_watch_renew());
    web__unwatch(s);
    http_stream_end(s->http);
}

/* Checks the tokens of idle sockets, and renews streams. A watch whose token has expired ends by
 * its own poll, which makes its socket idle. */
static void look_at_streams(struct web *w, uint64_t now_ms)
{
    if (now_ms < w->look_ms)
        return;
    w->look_ms = now_ms + LOOK_MS;
    for (struct list *l = w->streams.next, *next; l != &w->streams; l = next) {
        struct web_stream *s = LIST_ENTRY(l, struct web_stream, link);
        next = l->next;
        if (s->origin != NULL && s->group == NULL)
            look_at_token(s);
        else if (s->has_presence && now_ms >= s->renew_ms)
            renew(s);
        arena_reset(&w->scratch);
    }
}

void web__tick(uv_timer_t *timer)
{
    struct web *w = timer->data;
    uint64_t now_ms = uv_now(&w->loop);
    look_at_rules(w);
    look_at_streams(w, now_ms);
    web__ask_again(w, now_ms);
    if (atomic_load(&w->leave_ms) != 0)
        send_some_away(w, now_ms);
    else
        keep_alive(w, now_ms);
}
