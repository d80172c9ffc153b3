/* How the node does: probes for who starts and stops it, and figures for Prometheus. */
#include "node/shell/system/clock.h"
#include "node/shell/web/web_impl.h"
#include "node/shell/workers/pool.h"
#include "proto/pack.h"
#include "proto/unpack.h"
#include "telemetry.pb-c.h"

enum { PROBES_COME_MS = 60000 }; /* a balancer asks /readyz at least this often */

/* Returns why the probe fails, or NULL if it succeeds. */
static const char *probe_failure(const struct web *w, enum gateway_probe probe)
{
    if (probe == GATEWAY_WORKERS_LIVEZ)
        return worker_pool_has_hung(w->workers)
                   ? "a worker stopped responding and none has connected since: restart it\n"
                   : NULL;
    uint64_t age_ns = clock_now().mono_ns - atomic_load(&w->beat_ns);
    bool alive = age_ns / 1000000 < WEB_DRY_MS;
    bool serves = web__is_ready(w);
    bool good = probe == GATEWAY_LIVEZ      ? alive
                : probe == GATEWAY_STARTUPZ ? atomic_load(&w->started)
                                            : alive && serves;
    return good     ? NULL
           : !alive ? "the node's event loop is stalled\n"
                    : "the node is not serving: it is starting, stopping, cut off, or missing "
                      "workers, JWT keys or a certificate; see its log\n";
}

void web__answer_probe(struct web_call *c)
{
    struct web *w = c->job.web;
    struct gateway_response *r = &c->route.response;
    const char *failure = probe_failure(w, c->route.probe);
    if (c->route.probe == GATEWAY_READYZ)
        web__expect_more(w, PROBES_COME_MS);
    if (r->fields_n < GATEWAY_FIELDS_MAX)
        r->fields[r->fields_n++] =
            (struct gateway_field){"Content-Type", troupe_bytes_of("text/plain; charset=utf-8")};
    r->status = failure == NULL ? 200 : 503;
    r->body = troupe_bytes_of(failure == NULL ? "ok\n" : failure);
    web__finish(c, r);
}

void web__wait_for_stop(struct web *w, struct http_request *request)
{
    if (w->stopped) {
        http_answer(request, &(struct http_answer){.status = 200});
        return;
    }
    struct http_request **slot = &w->stop_waiters[w->next_stop_waiter++ % WEB_STOP_WAITERS_MAX];
    struct http_request *oldest = *slot;
    *slot = request;
    if (oldest != NULL)
        http_answer(oldest, &(struct http_answer){.status = 503});
}

void web__answer_stop_waiters(struct web *w)
{
    w->stopped = true;
    for (size_t i = 0; i < WEB_STOP_WAITERS_MAX; i++) {
        if (w->stop_waiters[i] != NULL)
            http_answer(w->stop_waiters[i], &(struct http_answer){.status = 200});
        w->stop_waiters[i] = NULL;
    }
}

static void on_metrics(struct web_job *e)
{
    struct web_call *c = (struct web_call *)e;
    struct gateway_response r = c->route.response;
    const struct rpc_reply *reply = &e->request.reply;
    ProtobufCMessage *message;
    if (reply->results_n != 1 || reply->results[0].status != TROUPE_OK ||
        unpack_message(&c->arena, &troupe__rpc__metrics__descriptor, reply->results[0].payload,
                       &message) != 0) {
        gateway_answer(&e->web->gateway, &c->arena, &c->route, reply, &r);
        web__finish(c, &r);
        return;
    }
    const Troupe__Rpc__Metrics *metrics = (const void *)message;
    r.status = 200;
    r.body = troupe_bytes_of(metrics->text);
    if (r.fields_n < GATEWAY_FIELDS_MAX)
        r.fields[r.fields_n++] =
            (struct gateway_field){"Content-Type", troupe_bytes_of(metrics->content_type)};
    web__finish(c, &r);
}

/* The node tells them like anything else that operators ask. */
void web__send_metrics(struct web_call *c, bool guarded)
{
    Troupe__Rpc__MetricsRequest request = TROUPE__RPC__METRICS_REQUEST__INIT;
    struct rpc_request *rpc = &c->route.rpc;
    struct rpc_call *call = arena_calloc(&c->arena, 1, sizeof *call);
    request.openmetrics = c->route.openmetrics;
    struct troupe_bytes payload = pack_message(&c->arena, &request.base);
    if (call == NULL || payload.data == NULL) {
        web__refuse(c, TROUPE_RESOURCE_EXHAUSTED, "the node has no memory left: try again later");
        return;
    }
    *call = (struct rpc_call){.kind = troupe_bytes_of("$node"),
                              .id = troupe_bytes_of("self"),
                              .method = troupe_bytes_of("metrics"),
                              .payload = payload};
    rpc->calls = call;
    rpc->calls_n = 1;
    rpc->timeout_ms = RPC_TIMEOUT_MS_DEFAULT;
    c->job.rpc = rpc;
    c->job.trusted = !guarded;
    c->job.on_done = on_metrics;
    web__ask(&c->job, &c->arena, c->http->left);
}
