/* Requests of the web port: a route for each, which is carried out here. */
#include <string.h>

#include "node/shell/system/clock.h"
#include "node/shell/web/development.h"
#include "node/shell/web/web_impl.h"

static void on_called(struct web_job *e)
{
    struct web_call *c = (struct web_call *)e;
    struct gateway_response r;
    gateway_answer(&e->web->gateway, &c->arena, &c->route, &e->request.reply, &r);
    if (web__has_room(e->web, r.body.len))
        web__finish(c, &r);
    else
        web__refuse(c, TROUPE_RESOURCE_EXHAUSTED, WEB_NO_ROOM);
}

#define WANTED(name, field)                                                                        \
    {                                                                                              \
        name, sizeof name - 1, offsetof(struct gateway_request, field)                             \
    }

static const struct {
    const char *name;
    size_t len, offset;
} wanted[] = {
    WANTED("host", host),
    WANTED("origin", origin),
    WANTED("accept", accept),
    WANTED("cookie", cookie),
    WANTED("content-type", content_type),
    WANTED("content-encoding", content_encoding),
    WANTED("authorization", authorization),
    WANTED("troupe-user", user),
    WANTED("traceparent", traceparent),
    WANTED("idempotency-key", idempotency_key),
    WANTED("last-event-id", last_event_id),
    WANTED("access-control-request-method", access_control_request_method),
};

/* The first one of each name counts. */
static void read_fields(const struct http_request *http, struct gateway_request *r)
{
    for (size_t i = 0; i < http->fields_n; i++) {
        const struct http_field *f = &http->fields[i];
        for (size_t k = 0; k < sizeof wanted / sizeof wanted[0]; k++) {
            struct troupe_bytes *to = (void *)((char *)r + wanted[k].offset);
            if (f->name.len == wanted[k].len && to->data == NULL &&
                memcmp(f->name.data, wanted[k].name, f->name.len) == 0)
                *to = f->value;
        }
    }
}

static struct web_call *begin(struct web *w, struct http_request *http,
                              const struct gateway_config *config, bool has_dev_login)
{
    struct web_call *c = web__new_call(w);
    if (c == NULL) {
        const struct http_answer none = {.status = 503};
        http_answer(http, &none);
        return NULL;
    }
    atomic_fetch_add(&w->busy, 1);
    c->http = http;
    c->stream = NULL;
    c->job.client = &http->client;
    c->job.caller = c->caller;
    c->job.has_dev_login = has_dev_login;
    c->job.on_done = on_called;
    security_name_caller(http->peer, c->caller);
    c->asked = (struct gateway_request){
        .method = http->method,
        .path = http->path,
        .query = http->query,
        .body = http->body,
        .now_ms = clock_now().wall_ms,
        .tls = http->tls,
        .has_dev_login = has_dev_login,
    };
    read_fields(http, &c->asked);
    gateway_route(config, &c->arena, &c->asked, &c->route);
    return c;
}

static uint64_t arrival_ns(uint32_t age_ms)
{
    uint64_t age_ns = age_ms * NS_PER_MS, now_ns = clock_now().mono_ns;
    return now_ns > age_ns ? now_ns - age_ns : 1;
}

static void call(struct web_call *c)
{
    bool has_key = rpc_client_is_key(c->route.rpc.client);
    struct http_arrival arrival = has_key ? http_arrival(c->http) : (struct http_arrival){0};
    /* A retry may have been rejected meanwhile, and the entity may have forgotten that. */
    if (arrival.abandoned) {
        web__refuse(
            c, TROUPE_UNAVAILABLE,
            "not executed: the client closed the connection before the node read the request");
        return;
    }
    if (!web__take_slot(c, &c->route.rpc)) {
        struct gateway_response r;
        gateway_answer(&c->job.web->gateway, &c->arena, &c->route, WEB_BUSY_REPLY(WEB_TOO_BUSY),
                       &r);
        web__finish(c, &r);
        return;
    }
    c->job.rpc = &c->route.rpc;
    c->job.is_http_call = true;
    if (has_key)
        c->job.arrived_ns = arrival_ns(arrival.age_ms);
    web__ask(&c->job, &c->arena, c->http->left);
}

void web__request(void *web, struct http_request *http)
{
    struct web *w = web;
    struct web_call *c = begin(w, http, &w->gateway, web__has_dev_login(http));
    if (c == NULL || (c->job.has_dev_login && web__explain_bundler(c)))
        return;
    switch (c->route.what) {
    case GATEWAY_ANSWER:
        web__finish(c, &c->route.response);
        break;
    case GATEWAY_CALL:
        call(c);
        break;
    case GATEWAY_WATCH:
    case GATEWAY_SOCKET:
        web__begin_stream(c);
        break;
    case GATEWAY_FILE:
        web__send_file(c);
        break;
    case GATEWAY_METRICS:
        web__send_metrics(c, true);
        break;
    case GATEWAY_PROBE:
        web__answer_probe(c);
        break;
    case GATEWAY_LOOK:
        web__look(c);
        break;
    }
}

/* The port for probes has nothing else. */
void web__probe(void *web, struct http_request *http)
{
    struct web *w = web;
    if (troupe_bytes_equal(http->path, troupe_bytes_of("/stoppedz"))) {
        web__wait_for_stop(w, http);
        return;
    }
    struct web_call *c = begin(w, http, &w->open, false);
    if (c == NULL)
        return;
    if (c->route.what == GATEWAY_PROBE)
        web__answer_probe(c);
    else if (c->route.what == GATEWAY_METRICS)
        web__send_metrics(c, false);
    else
        web__refuse(c, TROUPE_NOT_FOUND,
                    "this port serves only /livez, /readyz, /startupz, /stoppedz and /metrics");
}
