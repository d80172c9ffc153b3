/* Server-sent events (https://html.spec.whatwg.org/multipage/server-sent-events.html). The `id:` of
 * each event says where the whole stream stands; a browser that connects again sends the last one,
 * and so gets what it has missed of all its topics. In a sparse stream most events have no id. */
#include <stdio.h>

#include "node/gateway/stream.h"
#include "proto/pack.h"

enum { RETRY_MS = 500, LATER_MS = 1000, LATER_SPREAD_MS = 4000 };

/* ---- the beginning ---- */

static bool take_topics(struct work *w, struct stream *s)
{
    const struct param *p;
    while ((p = gateway__param(w, "topic")) != NULL) {
        const char *why = stream__add(s, p->value);
        if (why != NULL)
            return gateway__refuse(w, TROUPE_INVALID_ARGUMENT, "topic=%s: %s",
                                   gateway__show(w->arena, p->value), why);
    }
    return s->topics_n > 0 ||
           gateway__refuse(w, TROUPE_INVALID_ARGUMENT,
                           "a topic is required, as in /v1/watch?topic=venue:42&topic=user:ann");
}

static bool take_lag(struct work *w, struct stream *s)
{
    const struct param *p = gateway__param(w, "lag");
    return p == NULL || stream__set_lag(s, p->value) ||
           gateway__refuse(w, TROUPE_INVALID_ARGUMENT, "lag=%s: expected resync, latest or close",
                           gateway__show(w->arena, p->value));
}

/* Returns whether Accept has the parameter. */
static bool accepts(const struct work *w, const char *parameter)
{
    struct troupe_bytes accept = w->request->accept;
    return accept.len > 0 && memmem(accept.data, accept.len, parameter, strlen(parameter)) != NULL;
}

static bool take_renew(struct work *w)
{
    const struct param *p = gateway__param(w, "renew");
    w->route->renews = p != NULL || accepts(w, "renew=true");
    return p == NULL || troupe_bytes_equal(p->value, troupe_bytes_of("true")) ||
           gateway__refuse(w, TROUPE_INVALID_ARGUMENT, "renew=%s: expected true",
                           gateway__show(w->arena, p->value));
}

static bool take_ids(struct work *w, struct stream *s)
{
    const struct param *p = gateway__param(w, "ids");
    s->is_sparse = accepts(w, "ids=sparse");
    return p == NULL || stream__set_ids(s, p->value) ||
           gateway__refuse(w, TROUPE_INVALID_ARGUMENT, "ids=%s: expected each or sparse",
                           gateway__show(w->arena, p->value));
}

/* Returns N of "views=N" in Accept, or 0. */
static size_t accepted_views(const struct work *w)
{
    static const char name[] = "views=";
    struct troupe_bytes accept = w->request->accept;
    const uint8_t *at =
        accept.len == 0 ? NULL : memmem(accept.data, accept.len, name, strlen(name));
    size_t n = 0;
    if (at == NULL)
        return 0;
    for (at += strlen(name);
         at < accept.data + accept.len && *at >= '0' && *at <= '9' && n < GATEWAY_TOPICS_MAX; at++)
        n = n * 10 + (size_t)(*at - '0');
    return n;
}

/* The query asks for the views of all topics, and Accept for those of the first N. */
static bool take_views(struct work *w, struct stream *s)
{
    const struct param *p = gateway__param(w, "views");
    size_t n = p != NULL ? s->topics_n : accepted_views(w);
    for (size_t i = 0; i < s->topics_n; i++)
        s->topics[i].wants_views = i < n;
    return p == NULL || troupe_bytes_equal(p->value, troupe_bytes_of("1")) ||
           gateway__refuse(w, TROUPE_INVALID_ARGUMENT, "views=%s: expected 1",
                           gateway__show(w->arena, p->value));
}

/* Browsers send Last-Event-ID only by themselves; a page that opens a stream anew says it in the
 * query. What the browser knows is later. */
static void take_id(struct work *w, struct stream *s)
{
    const struct param *p = gateway__param(w, "last_event_id");
    if (w->request->last_event_id.len > 0)
        stream__resume(w->arena, s, w->request->last_event_id);
    else if (p != NULL)
        stream__resume(w->arena, s, p->value);
}

static void add_stream_fields(struct gateway_response *r)
{
    gateway__add_field(r, "Content-Type", troupe_bytes_of("text/event-stream"));
    gateway__add_field(r, "Cache-Control", troupe_bytes_of("no-store"));
    gateway__add_field(r, "X-Accel-Buffering",
                       troupe_bytes_of("no")); /* nginx would hold it back */
}

void gateway__route_watch(struct work *w)
{
    struct gateway_response *r = &w->route->response;
    struct stream s = {.topics = arena_calloc(w->arena, GATEWAY_TOPICS_MAX, sizeof *s.topics)};
    if (!gateway__take_token(w) || (s.topics != NULL && !take_topics(w, &s)) || !take_lag(w, &s) ||
        !take_ids(w, &s) || !take_renew(w) || !take_views(w, &s))
        return;
    take_id(w, &s);
    if (!gateway__end_params(w, "topic, lag, ids, renew, views and last_event_id"))
        return;
    s.caller = w->route->rpc.token;
    s.user = w->route->rpc.user;
    w->route->state = s.topics == NULL ? troupe_bytes(NULL, 0) : stream__write(w->arena, &s);
    /* Clients that lose their node at the same time do not come back at the same time. */
    const char *first = arena_printf(w->arena, "retry: %llu\n\n",
                                     RETRY_MS + (unsigned long long)w->request->now_ms % 2000);
    if (w->route->state.len == 0 || first == NULL) {
        gateway__refuse(w, TROUPE_UNAVAILABLE, "there is no memory left: try again later");
        return;
    }
    w->route->what = GATEWAY_WATCH;
    r->body = troupe_bytes_of(first);
    add_stream_fields(r);
}

/* ---- polls ---- */

static bool pack_poll(struct arena *arena, const struct stream *s, struct rpc_call *call)
{
    Troupe__Rpc__PollRequest poll = TROUPE__RPC__POLL_REQUEST__INIT;
    Troupe__Rpc__Watch *watches = arena_calloc(arena, s->topics_n, sizeof *watches);
    poll.watches = arena_calloc(arena, s->topics_n, sizeof(Troupe__Rpc__Watch *));
    if (watches == NULL || poll.watches == NULL)
        return false;
    for (size_t i = 0; i < s->topics_n; i++) {
        troupe__rpc__watch__init(&watches[i]);
        watches[i].topic = pack_text((const char *)s->topics[i].name.data);
        watches[i].token = pack_text(stream__poll_token(&s->topics[i]));
        watches[i].lag = s->lag;
        watches[i].faults = !s->topics[i].is_faulty;
        watches[i].views = s->topics[i].wants_views;
        if (s->topics[i].view_token != NULL)
            watches[i].view_token = pack_text(s->topics[i].view_token);
        poll.watches[i] = &watches[i];
    }
    poll.n_watches = s->topics_n;
    poll.json = true;
    call->payload = pack_message(arena, &poll.base);
    return call->payload.data != NULL;
}

bool gateway_watch_has_new_query(struct troupe_bytes state)
{
    static const char line[] = "\n %24query%2F"; /* an empty token and the topic: see stream.c */
    return memmem(state.data, state.len, line, sizeof line - 1) != NULL;
}

bool gateway_watch_poll(struct arena *arena, struct troupe_bytes state, struct rpc_request *rpc)
{
    struct stream s;
    struct rpc_call *call = arena_calloc(arena, 1, sizeof *call);
    if (call == NULL || !stream__read(arena, state, &s) || s.topics_n == 0)
        return false;
    *call = (struct rpc_call){.kind = troupe_bytes_of("$topic"),
                              .id = troupe_bytes_of("self"),
                              .method = troupe_bytes_of("poll")};
    *rpc = (struct rpc_request){.timeout_ms = GATEWAY_POLL_MS,
                                .token = s.caller,
                                .user = s.user,
                                .calls = call,
                                .calls_n = 1};
    return pack_poll(arena, &s, call);
}

/* ---- news ---- */

struct sse {
    struct json_text text;
    struct troupe_bytes id; /* as it was last told */
};

/* A stream that is nowhere yet has none: an empty one would make the client forget where it was. */
static void put_id(struct sse *sse, const struct stream *s)
{
    struct json_text id = {.arena = sse->text.arena};
    stream__put_id(&id, s);
    if (id.len == 0)
        return;
    json_text_put_literal(&sse->text, "id: ");
    size_t from = sse->text.len;
    json_text_put(&sse->text, id.data, id.len);
    sse->id = troupe_bytes(sse->text.data + from, sse->text.len - from);
    json_text_put_literal(&sse->text, "\n");
}

static void tell_sse(void *data, const struct stream *s, const struct told *told)
{
    struct sse *sse = data;
    json_text_put_literal(&sse->text, "event: ");
    json_text_put_literal(&sse->text, told->type);
    json_text_put_literal(&sse->text, "\n");
    if (!s->is_sparse)
        put_id(sse, s);
    json_text_put_literal(&sse->text, "data: {");
    json_text_put(&sse->text, (const char *)told->data.data, told->data.len);
    json_text_put_literal(&sse->text, "}\n\n");
}

/* An event without data is none, but its id counts. */
static void tell_position(struct sse *sse, const struct stream *s)
{
    struct json_text id = {.arena = sse->text.arena};
    stream__put_id(&id, s);
    if (id.len == 0 || troupe_bytes_equal(sse->id, troupe_bytes(id.data, id.len)))
        return;
    put_id(sse, s);
    json_text_put_literal(&sse->text, "\n");
}

void gateway_watch_news(struct arena *arena, struct troupe_bytes state,
                        const struct rpc_reply *reply, uint32_t random, struct gateway_news *news)
{
    struct stream s;
    struct sse sse = {.text = {.arena = arena}};
    *news = (struct gateway_news){.state = state, .ends = true};
    if (!stream__read(arena, state, &s))
        return; /* the client comes back, and goes on where it is */
    struct json_text before = {.arena = arena};
    if (!s.is_sparse)
        stream__put_id(&before, &s);
    sse.id = troupe_bytes(before.data, before.len);
    struct news told = news__tell(arena, &s, reply, random, tell_sse, &sse);
    if (!s.is_sparse || told.is_id_due)
        tell_position(&sse, &s);
    if (told.is_refused)
        json_text_put_literal(&sse.text, "retry: 600000\n\n");
    struct troupe_bytes next = stream__write(arena, &s);
    if (sse.text.is_full || next.len == 0)
        return;
    *news = (struct gateway_news){.text = troupe_bytes(sse.text.data, sse.text.len),
                                  .state = next,
                                  .again_ms = told.again_ms,
                                  .ends = told.ends,
                                  .has_presence = told.has_presence};
}

/* ---- what the node says by itself ---- */

struct troupe_bytes gateway_watch_moved(struct arena *arena, uint32_t spread_ms, uint32_t random)
{
    unsigned retry_ms = (uint32_t)(random % ((uint64_t)spread_ms + 1));
    return troupe_bytes_of(arena_printf(
        arena, "retry: %u\nevent: moved\ndata: {\"retry_ms\":%u}\n\n", retry_ms, retry_ms));
}

/* An EventSource gives up for ever at any status but 200, and comes back after a stream that ends.
 * An EventSource is known by its Accept, which pages cannot change. */
void gateway_stream_later(const struct gateway_config *config, struct arena *arena,
                          const struct gateway_request *request, const char *why, uint32_t random,
                          struct gateway_response *response)
{
    unsigned retry_ms = LATER_MS + random % LATER_SPREAD_MS;
    gateway_problem(config, arena, request, TROUPE_RESOURCE_EXHAUSTED, why, response);
    if (!troupe_bytes_equal(request->accept, troupe_bytes_of("text/event-stream")))
        return;
    const char *text = arena_printf(
        arena, "retry: %u\nevent: moved\ndata: {\"retry_ms\":%u,\"problem\":%.*s}\n\n", retry_ms,
        retry_ms, (int)response->body.len, (const char *)response->body.data);
    *response = (struct gateway_response){.status = 200, .body = troupe_bytes_of(text)};
    add_stream_fields(response);
    /* On a new connection, a balancer may choose another node. */
    gateway__add_field(response, "Connection", troupe_bytes_of("close"));
    gateway__add_cors(config, request, response);
}

struct troupe_bytes gateway_watch_renew(void)
{
    return troupe_bytes_of("retry: 0\nevent: renew\ndata: {}\n\n");
}

struct troupe_bytes gateway_heartbeat(void)
{
    return troupe_bytes_of(":\n\n");
}
