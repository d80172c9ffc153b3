/* WebSockets: the same news as SSE, and calls. Messages are JSON, one object each:
 *
 *     in   {"watch":["venue:42"],"lag":"latest","id":"…"}   {"unwatch":["venue:42"]}
 *          {"call":{"kind":"venue","id":"42","method":"book","request":{…},"key":"…"},"n":1}
 *          {"call":{"transaction":[{"kind":"venue","id":"42","method":"book"},…],"key":"…"},"n":2}
 *     out  {"type":"event","id":"…","topic":"venue:42","event":{…}}
 *          {"n":1,"reply":{…},"version":7}   {"n":1,"problem":{…}} */
#include "node/gateway/stream.h"

/* ---- the beginning ---- */

void gateway__route_socket(struct work *w)
{
    struct stream s = {0};
    if (!gateway__is_welcome(w->config, w->request)) {
        gateway__refuse(
            w, TROUPE_PERMISSION_DENIED,
            "origin %s may not open a WebSocket. To allow it, add it to the setting http-origins",
            gateway__show(w->arena, w->request->origin));
        return;
    }
    if (!gateway__take_token(w) || !gateway__end_params(w, "none"))
        return;
    s.caller = w->route->rpc.token;
    s.user = w->route->rpc.user;
    w->route->state = stream__write(w->arena, &s);
    w->route->what = GATEWAY_SOCKET;
    if (w->route->state.len == 0)
        gateway__refuse(w, TROUPE_UNAVAILABLE, "there is no memory left: try again later");
}

/* ---- news ---- */

struct messages {
    struct arena *arena;
    struct troupe_bytes *texts;
    size_t n, room;
    bool is_full;
};

static void add_message(struct messages *m, const struct json_text *t)
{
    if (m->n == m->room) {
        size_t room = m->room == 0 ? 8 : 2 * m->room;
        struct troupe_bytes *grown = arena_calloc(m->arena, room, sizeof *grown);
        if (grown != NULL && m->n > 0)
            memcpy(grown, m->texts, m->n * sizeof *grown);
        m->is_full = m->is_full || grown == NULL;
        if (grown == NULL)
            return;
        m->texts = grown;
        m->room = room;
    }
    m->is_full = m->is_full || t->is_full;
    m->texts[m->n++] = troupe_bytes(t->data, t->len);
}

static void add_told(struct messages *m, const struct stream *s, const struct told *told,
                     bool with_id)
{
    struct json_text t = {.arena = m->arena};
    json_text_put_literal(&t, "{\"type\":\"");
    json_text_put_literal(&t, told->type);
    if (with_id) {
        json_text_put_literal(&t, "\",\"id\":\"");
        stream__put_id(&t, s);
    }
    json_text_put_literal(&t, told->data.len > 0 ? "\"," : "\"");
    json_text_put(&t, (const char *)told->data.data, told->data.len);
    json_text_put_literal(&t, "}");
    add_message(m, &t);
}

static void tell_message(void *data, const struct stream *s, const struct told *told)
{
    add_told(data, s, told, !s->is_sparse);
}

void gateway_socket_news(struct arena *arena, struct troupe_bytes state,
                         const struct rpc_reply *reply, uint32_t random,
                         struct gateway_messages *messages)
{
    struct stream s;
    struct messages m = {.arena = arena};
    *messages = (struct gateway_messages){.state = state, .ends = true};
    if (!stream__read(arena, state, &s))
        return;
    struct news told = news__tell(arena, &s, reply, random, tell_message, &m);
    if (told.is_id_due)
        add_told(&m, &s, &(struct told){.type = "id", .data = troupe_bytes_of("")}, true);
    if (told.is_refused)
        s.topics_n = 0; /* the calls go on */
    struct troupe_bytes next = stream__write(arena, &s);
    if (m.is_full || next.len == 0)
        return;
    *messages = (struct gateway_messages){
        .texts = m.texts, .texts_n = m.n, .state = next, .again_ms = told.again_ms};
}

struct troupe_bytes gateway_socket_moved(struct arena *arena, uint32_t spread_ms, uint32_t random)
{
    return troupe_bytes_of(arena_printf(arena, "{\"type\":\"moved\",\"retry_ms\":%u}",
                                        (uint32_t)(random % ((uint64_t)spread_ms + 1))));
}
