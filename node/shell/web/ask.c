/* Calls into the core, and back: what rpc/exchange.c does for the RPC port. */
#include <string.h>

#include "node/shell/auth/audit.h"
#include "node/shell/auth/dev_login.h"
#include "node/shell/core/json_calls.h"
#include "node/shell/system/clock.h"
#include "node/shell/web/web_impl.h"

/* Where events come without a pause, each poll is answered at once and followed by the next. */
enum { ROUNDS_MAX = 16 };

enum { BRIEF_BYTES_MAX = 1024 }; /* of a reply that another thread may convert and send */

/* ---- in ---- */

/* One session serves all, for one thread looks at one request at a time. */
static struct auth_session **session_for(struct web *w, const char *caller)
{
    if (strcmp(w->session_name, caller) != 0) {
        auth_session_close(w->security->auth, w->session);
        w->session = NULL;
        memcpy(w->session_name, caller, sizeof w->session_name);
    }
    return &w->session;
}

/* For auditors. caller: the connection's. */
static void record(const struct web *w, const struct runtime_request *r, const char *caller,
                   const struct http_client *client)
{
    struct audit *audit = w->security->audit;
    if (audit == NULL || client == NULL || !audit_wants(audit, r))
        return;
    const struct audit_who who = {
        .caller = r->rpc->caller.len > 0 ? (const char *)r->rpc->caller.data : caller,
        .host = client->host,
    };
    audit_request(audit, &who, r);
}

/* Throttles a client that authorization refuses repeatedly, as on the RPC port (rpc/throttle.c),
 * and says so in the reply. Returns how long the client has to wait. A proxy's own address is never
 * throttled, or one of its clients could slow down all others. */
static uint32_t wait_for(struct web *w, struct runtime_request *r, const struct http_client *client)
{
    struct rpc_result *result = &r->reply.results[0];
    if (client == NULL || client->hidden ||
        (result->status != TROUPE_UNAUTHENTICATED && result->status != TROUPE_PERMISSION_DENIED))
        return 0;
    uint32_t wait_ms = throttle_spend(&w->refused, client->host, 1, uv_now(&w->loop));
    const char *text =
        wait_ms == 0
            ? NULL
            : arena_printf(
                  r->arena,
                  "%.*s (this address was rejected too often: the connection is paused for %u ms)",
                  (int)result->message.len, (const char *)result->message.data, wait_ms);
    if (text != NULL)
        result->message = troupe_bytes_of(text);
    return wait_ms;
}

/* Counts a policy's denial. Returns whether it also counts against the address. That holds for a
 * stream's poll, because denials_throttle would end the user's other watches. */
static bool count_denial(struct web *w, const struct web_job *e)
{
    const struct runtime_request *r = &e->request;
    if (r->reply.results_n == 0)
        return false;
    return denials_count(w->security->denials, r) > 0 ||
           (e->of_streams && r->rpc->through.len == 0 && denials_has(r, 0));
}

static void finish(struct web *w, struct web_job *e)
{
    atomic_fetch_sub(&w->jobs_n, 1);
    shares_give_calls(&e->counted, &e->request);
    if (w->security->denials != NULL && count_denial(w, e))
        e->wait_ms = wait_for(w, &e->request, e->client);
    json_calls_out(w->core->rt, &e->request);
    record(w, &e->request, e->caller, e->client);
    e->on_done(e);
}

/* name: the connection's. */
static void look(struct web *w, const char *name, bool has_dev_login, struct runtime_request *r,
                 struct rpc_request *rpc)
{
    if (w->security->auth != NULL)
        auth_check(w->security->auth, session_for(w, name), name, has_dev_login, r, rpc);
    else
        auth_check_without_rules(name, has_dev_login, r, rpc);
}

/* Returns whether the dashboard has made the call. Any local program can claim that, so it only
 * keeps an application's pages from relying on what production denies. */
static bool is_from_dashboard(const struct web_job *e)
{
    const struct http_request *http = e->is_http_call ? ((const struct web_call *)e)->http : NULL;
    return http != NULL && http_find(http, "troupe-dashboard").len > 0;
}

void web__ask(struct web_job *e, struct arena *arena, const atomic_bool *left)
{
    struct web *w = e->web;
    struct auth *auth = e->trusted ? NULL : w->security->auth;
    atomic_fetch_add(&w->jobs_n, 1);
    if (runtime_request_init(&e->request, arena, e->rpc) != 0) {
        e->request.rpc = e->rpc;
        e->request.reply =
            (struct rpc_reply){.status = TROUPE_RESOURCE_EXHAUSTED,
                               .message = troupe_bytes_of(
                                   "not executed: the node has no memory left for the request")};
        finish(w, e);
        return;
    }
    e->request.data = e;
    e->request.from_web = true;
    e->request.caller_left = left;
    if (e->client != NULL && !e->client->hidden)
        e->request.address = name_text_hash(troupe_bytes(e->client->host, HTTP_HOST_BYTES));
    e->request.arrived_ns = e->arrived_ns;
    if (e->has_dev_login && is_from_dashboard(e))
        dev_login_exempt_tools(&e->request);
    if (!e->trusted)
        look(w, e->caller, e->has_dev_login, &e->request, e->rpc);
    if (w->security->denials != NULL && !e->of_streams)
        denials_throttle(w->security->denials, &e->request);
    if (!e->trusted && !e->of_streams)
        shares_take_calls(w->security->shares, NULL, &e->request, &e->counted);
    json_calls_in(w->core->rt, &e->request, e->rpc);
    if (auth != NULL)
        auth_check_topics(w->session, &e->request, e->rpc);
    e->wait_ms = auth == NULL ? 0 : wait_for(w, &e->request, e->client);
    if (auth != NULL || e->has_dev_login)
        gateway_bind(e->rpc);
    core_push_request(w->core, &e->request);
    w->pushed = true;
}

/* Authorizes a call without making it. */
void web__look(struct web_call *c)
{
    struct web *w = c->job.web;
    struct runtime_request *r = &c->job.request;
    struct gateway_response response;
    if (runtime_request_init(r, &c->arena, &c->route.rpc) != 0) {
        web__refuse(c, TROUPE_UNAVAILABLE, "there is no memory left: try again later");
        return;
    }
    r->from_web = true;
    look(w, c->caller, c->job.has_dev_login, r, &c->route.rpc);
    if (c->route.rpc.token.len > 0)
        c->route.token_ends_ms = auth_token_ends_ms(w->session);
    if (c->route.rpc.user.len > 0) /* he may not call in that name */
        record(w, r, c->caller, &c->http->client);
    if (r->reply.results[0].status == TROUPE_UNAUTHENTICATED) /* others may ask what they may do */
        c->job.wait_ms = wait_for(w, r, &c->http->client);
    gateway_answer_look(&w->gateway, &c->arena, &c->route, &r->reply, &response);
    web__finish(c, &response);
}

bool web__may_watch(struct web_call *c)
{
    struct web *w = c->job.web;
    struct runtime_request *r = &c->job.request;
    struct rpc_request *rpc = &c->route.rpc;
    if (!gateway_watch_poll(&c->arena, c->route.state, rpc) ||
        runtime_request_init(r, &c->arena, rpc) != 0)
        return true; /* its polls are looked at, too */
    r->from_web = true;
    look(w, c->caller, c->job.has_dev_login, r, rpc);
    auth_check_topics(w->session, r, rpc);
    if (w->security->denials != NULL)
        denials_throttle(w->security->denials, r);
    record(w, r, c->caller, &c->http->client);
    if (r->reply.results[0].status == TROUPE_OK)
        return true;
    http_hold(c->http, wait_for(w, r, &c->http->client));
    gateway_answer(&w->gateway, &c->arena, &c->route, &r->reply, &c->route.response);
    return false;
}

/* A socket opens for anybody, as a page cannot read why a handshake was refused. */
void web__look_at_socket(struct web_call *c)
{
    struct web *w = c->job.web;
    struct runtime_request *r = &c->job.request;
    struct rpc_request *rpc = &c->route.rpc;
    rpc->calls = arena_calloc(&c->arena, 1, sizeof *rpc->calls);
    rpc->calls_n = 1;
    if (rpc->calls == NULL || runtime_request_init(r, &c->arena, rpc) != 0)
        return;
    rpc->calls[0].kind = troupe_bytes_of("$topic");
    rpc->calls[0].method = troupe_bytes_of("poll"); /* of no topic, which everybody may */
    r->from_web = true;
    look(w, c->caller, c->job.has_dev_login, r, rpc);
    c->route.token_ends_ms = auth_token_ends_ms(w->session);
    http_hold(c->http, wait_for(w, r, &c->http->client));
}

bool web__has_lost_token(struct web *w, struct web_origin *o)
{
    if (w->security->auth == NULL || o->token.len == 0)
        return false;
    bool has_ended = o->token_ends_ms != 0 && (int64_t)clock_now().wall_ms >= o->token_ends_ms;
    unsigned rules = auth_version(w->security->auth);
    if (has_ended || o->rules == rules)
        return has_ended;
    struct runtime_request r;
    struct rpc_call call = {.kind = troupe_bytes_of("$topic"), .method = troupe_bytes_of("poll")};
    struct rpc_request rpc = {.token = o->token, .calls = &call, .calls_n = 1};
    if (runtime_request_init(&r, &w->scratch, &rpc) != 0)
        return false;
    look(w, o->caller, o->asked.has_dev_login, &r, &rpc);
    if (r.reply.results[0].status != TROUPE_UNAVAILABLE) /* else a download of keys decides */
        o->rules = rules;
    return r.reply.results[0].status == TROUPE_UNAUTHENTICATED;
}

/* ---- back ---- */

static bool is_brief(const struct runtime_request *finished)
{
    const struct web_job *job = finished->data;
    return finished->next == NULL && job->is_http_call && finished->reply.results_n == 1 &&
           finished->reply.results[0].status != TROUPE_UNAUTHENTICATED && /* may start a timer */
           finished->reply.results[0].payload.len <= BRIEF_BYTES_MAX;
}

/* Answers on the calling thread, unless that would start a pipelined request. Returns whether it
 * has answered. */
static bool answer_as_borrower(struct web *w, struct web_call *c)
{
    if (!shared_loop_borrow(&w->shared))
        return false;
    bool answers = !http_has_next(c->http);
    if (answers)
        finish(w, &c->job);
    shared_loop_return(&w->shared);
    return answers;
}

static void queue_replies(struct web *w, struct runtime_request *finished)
{
    while (finished != NULL) {
        struct runtime_request *r = finished, *head = atomic_load(&w->done);
        finished = r->next;
        do {
            r->next = head;
        } while (!atomic_compare_exchange_weak(&w->done, &head, r));
    }
    uv_thread_t self = uv_thread_self();
    if (!uv_thread_equal(&self, &w->thread)) /* else it looks by itself */
        shared_loop_wake(&w->shared);
}

void web_replies(struct web *w, struct runtime_request *finished)
{
    if (w == NULL)
        return;                          /* see web_close */
    atomic_fetch_add(&w->repliers_n, 1); /* else w could end with the last reply */
    if (!is_brief(finished) || !answer_as_borrower(w, finished->data))
        queue_replies(w, finished);
    atomic_fetch_sub(&w->repliers_n, 1);
}

static bool take_done(struct web *w)
{
    struct runtime_request *r = atomic_exchange(&w->done, NULL), *oldest = NULL;
    while (r != NULL) {
        struct runtime_request *next = r->next;
        r->next = oldest;
        oldest = r;
        r = next;
    }
    bool any = oldest != NULL;
    while (oldest != NULL) {
        r = oldest;
        oldest = r->next;
        finish(w, r->data);
    }
    return any;
}

void web__flush(struct web *w)
{
    for (int i = 0; i < ROUNDS_MAX; i++) {
        if (w->pushed) {
            w->pushed = false;
            core_run(w->core);
        }
        if (!take_done(w) && !w->pushed)
            return;
    }
    shared_loop_wake(&w->shared); /* continues after the loop has polled its sockets */
}
