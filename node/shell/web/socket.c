/* Messages of WebSockets: calls, and topics that are watched from now on. */
#include <stdlib.h>
#include <string.h>

#include "node/shell/system/clock.h"
#include "node/shell/web/web_impl.h"

/* ---- what is known of a socket ---- */

struct web_origin *web__new_origin(const struct web_call *c)
{
    const struct troupe_bytes from[] = {c->asked.authorization, c->asked.cookie,
                                        c->asked.traceparent, c->asked.user, c->route.rpc.token};
    enum { TEXTS_N = sizeof from / sizeof from[0] };
    size_t n = 0;
    for (size_t i = 0; i < TEXTS_N; i++)
        n += from[i].len;
    struct web_origin *o = calloc(1, sizeof *o + n);
    if (o == NULL)
        return NULL;
    struct troupe_bytes *const to[] = {&o->asked.authorization, &o->asked.cookie,
                                       &o->asked.traceparent, &o->asked.user, &o->token};
    for (size_t i = 0, at = 0; i < TEXTS_N; i++) {
        if (from[i].len > 0)
            memcpy(o->texts + at, from[i].data, from[i].len);
        *to[i] = troupe_bytes(from[i].len > 0 ? o->texts + at : NULL, from[i].len);
        at += from[i].len;
    }
    o->asked.tls = c->asked.tls;
    o->asked.has_dev_login = c->asked.has_dev_login;
    o->token_ends_ms = c->route.token_ends_ms;
    memcpy(o->caller, c->caller, sizeof o->caller);
    o->client = c->http->client;
    list_init(&o->calls);
    return o;
}

void web__free_origin(struct web_origin *o)
{
    if (o == NULL)
        return;
    for (struct list *l; (l = list_pop(&o->calls)) != NULL;)
        LIST_ENTRY(l, struct web_call, link)->stream = NULL; /* nobody waits for the reply */
    free((void *)(uintptr_t)o->state.data);
    free(o);
}

void web__set_idle(struct web_stream *s, struct troupe_bytes state)
{
    uint8_t *copy = malloc(state.len + 1);
    if (copy == NULL)
        http_stream_end(s->http);
    else
        memcpy(copy, state.data, state.len);
    free((void *)(uintptr_t)s->origin->state.data);
    s->origin->state = troupe_bytes(copy, copy == NULL ? 0 : state.len);
    web__unwatch(s); /* the state may have been the group's */
}

/* ---- calls ---- */

/* The call's own arena may be the one that is full. */
static void refuse(struct web_stream *s, const struct web_call *c, const struct rpc_reply *reply)
{
    struct web *w = s->web;
    http_socket_reply(s->http, gateway_socket_reply(&w->gateway, &w->scratch, &c->said, reply));
    arena_reset(&w->scratch);
}

static void answer(struct web_stream *s, struct web_call *c)
{
    struct troupe_bytes text =
        gateway_socket_reply(&s->web->gateway, &c->arena, &c->said, &c->job.request.reply);
    if (text.len > 0 && web__has_room(s->web, text.len)) {
        http_socket_reply(s->http, text);
        return;
    }
    /* A reply without results would promise that the call has not started. */
    struct rpc_result result = {0};
    rpc_result_set_error(&result, node_error(TROUPE_RESOURCE_EXHAUSTED, WEB_NO_ROOM));
    refuse(s, c, &(struct rpc_reply){.results = &result, .results_n = 1});
}

static void on_called(struct web_job *e)
{
    struct web_call *c = (struct web_call *)e;
    if (c->stream != NULL) {
        list_remove(&c->link);
        c->stream->origin->calls_n--;
        if (e->wait_ms > 0)
            http_stream_hold(c->stream->http, e->wait_ms);
        answer(c->stream, c);
    }
    atomic_fetch_sub(&e->web->busy, 1);
    web__free_call(c);
}

static void call(struct web_stream *s, struct web_call *c)
{
    struct web_origin *o = s->origin;
    c->http = NULL;
    c->stream = s;
    memcpy(c->caller, o->caller, sizeof c->caller);
    c->job.rpc = &c->said.call.rpc;
    c->job.caller = c->caller;
    c->job.has_dev_login = s->has_dev_login;
    c->client = o->client;
    c->job.client = &c->client;
    c->job.on_done = on_called;
    atomic_fetch_add(&s->web->busy, 1);
    o->calls_n++;
    list_push(&o->calls, &c->link);
    web__ask(&c->job, &c->arena, NULL);
}

static void take_call(struct web_stream *s, struct web_call *c)
{
    bool is_full = s->origin->calls_n >= WEB_SOCKET_CALLS_MAX;
    if (!is_full && web__take_slot(c, &c->said.call.rpc)) {
        call(s, c);
        return;
    }
    const char *why =
        is_full ? "not executed: this WebSocket already has 64 calls in flight" : WEB_TOO_BUSY;
    refuse(s, c, WEB_BUSY_REPLY(why));
    web__free_call(c);
}

static void take_topics(struct web_stream *s, struct web_call *c)
{
    if (web__is_watch(s->web, c->said.state))
        web__watch(s, c->said.state, s->origin->caller);
    else
        web__set_idle(s, c->said.state);
    arena_reset(&s->web->scratch);
    web__free_call(c);
}

void web__take_message(struct web_stream *s, struct troupe_bytes text)
{
    struct web *w = s->web;
    struct web_call *c = web__new_call(w);
    struct troupe_bytes copy =
        c == NULL ? troupe_bytes(NULL, 0) : arena_copy(&c->arena, text); /* the call outlives it */
    if (copy.data == NULL) {
        http_stream_end(s->http);
        if (c != NULL)
            web__free_call(c);
        return;
    }
    s->origin->asked.now_ms = clock_now().wall_ms;
    gateway_socket_read(&w->gateway, &c->arena, &s->origin->asked,
                        s->group != NULL ? s->group->state : s->origin->state, copy, &c->said);
    switch (c->said.what) {
    case GATEWAY_MESSAGE_CALL:
        take_call(s, c);
        break;
    case GATEWAY_MESSAGE_TOPICS:
        take_topics(s, c);
        break;
    case GATEWAY_MESSAGE_PROBLEM:
        http_socket_reply(s->http, c->said.text);
        web__free_call(c);
        break;
    }
}
