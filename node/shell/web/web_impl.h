/* What the files of the web port share. All of it belongs to its thread, but for what is atomic. */
#ifndef TROUPE_NODE_SHELL_WEB_WEB_IMPL_H
#define TROUPE_NODE_SHELL_WEB_WEB_IMPL_H

#include <zlib.h>

#include "common/base/list.h"
#include "common/tls/networks.h"
#include "node/gateway/gateway.h"
#include "node/shell/auth/throttle.h"
#include "node/shell/system/shared_loop.h"
#include "node/shell/web/web.h"

enum {
    WEB_GROUPS = 8192, /* buckets */
    WEB_TICK_MS = 100, /* while there are streams */
    WEB_ARENA_BYTES = 8 << 10,
    WEB_ARENA_BYTES_MAX = 64 << 20,
    WEB_ARENA_SMALL_BYTES = 64 << 10, /* larger ones are counted as memory */
    WEB_POLL_ARENA_BYTES = 2 << 10,   /* of a poll, that may wait for a long time */
    WEB_POOL_WARM = 128,
    WEB_SOCKET_CALLS_MAX = 64, /* under way, of one WebSocket */
    WEB_DRY_MS = 5000,         /* so old may the beat of the node's loop be */
    WEB_STOP_WAITERS_MAX = 16,
};

#define WEB_TOO_BUSY                                                                               \
    "not executed: too many requests are in flight (rpc-inflight-max): try again later"

/* The reply to a call for which there is no slot. It lives until the end of the enclosing block. */
#define WEB_BUSY_REPLY(why)                                                                        \
    (&(struct rpc_reply){.results = &(struct rpc_result){.status = TROUPE_RESOURCE_EXHAUSTED,      \
                                                         .message = troupe_bytes_of(why),          \
                                                         .cause = NOT_STARTED(BUSY)},              \
                         .results_n = 1})

#define WEB_NO_ROOM                                                                                \
    "executed, but the node has no memory left for large or unread replies (rpc-memory-max): "     \
    "request less data, or retry later"

/* A request on its way through the core. */
struct web_job {
    struct runtime_request request; /* first, so that it can be found */
    struct web *web;
    struct rpc_request *rpc;
    const char *caller;               /* the connection's, as in common/acl/acl.h */
    bool has_dev_login;               /* see development.h */
    bool trusted;                     /* needs no authorization */
    const struct http_client *client; /* for the audit log and the throttle; NULL: neither */
    bool of_streams;                  /* a poll: the caller's share counts its streams instead */
    uint64_t arrived_ns;              /* for the next request: see runtime_request.arrived_ns */
    bool is_http_call; /* the job is a web_call, and on_done only answers its HTTP request */
    struct share_calls counted;
    void (*on_done)(struct web_job *job);
    uint32_t wait_ms; /* its client has been refused too often, see throttle.h */
};

/* A call, by a request or by a WebSocket's message. */
struct web_call {
    struct web_job job; /* first */
    struct arena arena;
    struct web_call *next;     /* in the pool */
    struct http_request *http; /* NULL: a WebSocket's */
    struct gateway_request asked;
    struct gateway_route route;
    char caller[ACL_CALLER_BYTES];
    bool waits; /* it is among web.waiting_n */
    /* Of a WebSocket. */
    struct http_client client; /* a copy, which outlives the socket */
    struct gateway_socket_message said;
    struct web_stream *stream; /* NULL: it has closed */
    struct list link;          /* its calls */
};

/* All streams of one caller at the same position of the same topics. They share one poll, and the
 * text of its news. */
struct web_group {
    struct web_job poll; /* first */
    struct arena arena;
    struct rpc_request rpc;
    struct rpc_call call;
    struct web_group *next; /* in its bucket */
    struct list streams;
    struct list again_link; /* web.again, when it waits before the next poll */
    uint64_t again_ms;
    atomic_bool left; /* nobody is interested any more */
    bool asked;       /* the poll is under way */
    bool sockets;
    uint64_t hash;
    struct troupe_bytes state;
    char caller[ACL_CALLER_BYTES];
    struct http_client client; /* of the first stream, for the audit log and the throttle */
};

struct web_stream {
    struct http_stream *http;
    struct web *web;
    struct web_group *group; /* NULL: it watches nothing */
    struct list group_link;
    struct list link; /* web.streams: who was written to least lately is first */
    uint64_t written_ms;
    uint64_t renew_ms; /* when it ends if it has presence; UINT64_MAX: never */
    bool has_presence;
    struct http_client client;
    struct web_origin *origin;      /* of a WebSocket */
    bool has_dev_login;             /* of the request that opened the stream */
    struct share *connection_share; /* for whom it is counted; NULL: nobody */
};

/* What a WebSocket's messages need: the request that it came with, and its calls. */
struct web_origin {
    struct gateway_request asked; /* who asked, that is; the texts follow this struct */
    char caller[ACL_CALLER_BYTES];
    struct http_client client;
    struct troupe_bytes token; /* in texts */
    int64_t token_ends_ms;     /* since 1970; 0: never */
    unsigned rules;            /* auth_version when the token was last checked */
    unsigned lost_n;           /* looks since it is refused */
    struct troupe_bytes state; /* while it watches nothing */
    struct list calls;
    unsigned calls_n;
    uint8_t texts[];
};

struct web {
    const struct config *config;
    const struct security *security;
    const struct worker_pool *workers;
    struct figures *figures;
    struct gateway_config gateway;
    struct gateway_config open; /* the same for probe-listen, which answers anybody */
    struct networks proxies;
    struct core *core;
    uv_loop_t loop;
    uv_thread_t thread;
    struct shared_loop shared;
    uv_check_t after; /* the loop has read what came: then the core runs */
    uv_timer_t tick;
    struct http_server *server, *probes;
    struct http_request *stop_waiters[WEB_STOP_WAITERS_MAX]; /* a ring of requests for /stoppedz */
    unsigned next_stop_waiter;
    bool stopped; /* such requests are answered at once */

    struct arena scratch; /* of what is used up at once */
    z_stream zip;
    bool zips;                  /* it has been initialised */
    struct arena_budget memory; /* of calls */
    struct web_call *pool;
    unsigned pool_n;
    unsigned waiting_n; /* calls whose replies wait for the store, or for backups */
    bool pushed;        /* something, since the core was run */
    struct auth_session *session;
    char session_name[ACL_CALLER_BYTES];
    struct throttle refused; /* calls and watches */

    struct list streams, again;
    struct web_group *groups[WEB_GROUPS];
    uint32_t streams_n, streams_max;
    unsigned rules;        /* auth_version when all polls were last checked */
    uint64_t look_ms;      /* of the next look at all streams */
    uint64_t leave_end_ms; /* by then all streams have been sent elsewhere */
    uint64_t random;

    /* Any thread. */
    _Atomic(struct runtime_request *) done; /* a stack */
    atomic_uint jobs_n, busy;               /* under way; without those of streams */
    atomic_uint repliers_n;                 /* threads within web_replies */
    atomic_uint leave_ms;                   /* + 1; 0: the node stays */
    atomic_bool closes, reauthorize, serves, started, shunned, drained;
    atomic_ullong beat_ns;
    /* See web_is_balanced. Points to own_balanced_ns, or to the value that siblings share. */
    atomic_ullong *balanced_until_ns, own_balanced_ns;
    struct sibling_link *siblings; /* NULL: no other node shares the socket */
    pthread_mutex_t lock;
    pthread_cond_t ended;
    bool has_ended; /* under lock */
};

/* Returns whether a load balancer should send requests here. A node that has no JWT keys yet would
 * refuse every user. */
static inline bool web__is_ready(const struct web *w)
{
    const struct auth *auth = w->security->auth;
    return atomic_load(&w->serves) && !atomic_load(&w->shunned) &&
           (auth == NULL || !auth_awaits_keys(auth));
}

/* ---- answer.c ---- */

uint32_t web__random(struct web *web);
struct web_call *web__new_call(struct web *web);
void web__free_call(struct web_call *call);
/* Takes a slot among the calls under way; returns false if there is none. Calls that wait for the
 * store have half of the slots: when it is out, the others go on. */
bool web__take_slot(struct web_call *call, const struct rpc_request *rpc);
void web__free_pool(struct web *web);
/* Returns whether an answer of that size can be sent. */
bool web__has_room(const struct web *web, size_t bytes);
void web__respond(struct http_request *request, const struct gateway_response *response);
/* Responds to the call, which is over then. */
void web__finish(struct web_call *call, const struct gateway_response *response);
void web__refuse(struct web_call *call, enum troupe_status status, const char *why);

/* ---- requests.c ---- */

void web__request(void *web, struct http_request *request);
void web__probe(void *web, struct http_request *request);

/* ---- probes.c ---- */

void web__answer_probe(struct web_call *call);
/* Holds a request for /stoppedz until the node has stopped. If too many wait, refuses the oldest.
 */
void web__wait_for_stop(struct web *w, struct http_request *request);
void web__answer_stop_waiters(struct web *w);
/* Notes a sign of a load balancer, which counts for so long. On the port's thread. */
void web__expect_more(struct web *w, uint64_t ms);
/* Answers with the node's figures. guarded: who asks has to prove himself, as for other calls. */
void web__send_metrics(struct web_call *call, bool guarded);

/* ---- ask.c ---- */

/* Sends the job into the core; on_done comes later. rpc and the arena live until then. */
void web__ask(struct web_job *job, struct arena *arena, const atomic_bool *left);
void web__look(struct web_call *call);
/* Returns false if the caller may not watch these topics, before a stream begins; route.response
 * says it. */
bool web__may_watch(struct web_call *call);
/* Leaves in route.rpc who opens the WebSocket. Its calls and polls are looked at one by one. */
void web__look_at_socket(struct web_call *call);
/* Returns whether a socket's token is refused by now. Leaves something in web.scratch. */
bool web__has_lost_token(struct web *web, struct web_origin *origin);
/* Takes what has come back, and runs the core, until there is nothing to do; or goes on soon. */
void web__flush(struct web *web);

/* ---- streams.c ---- */

void web__begin_stream(struct web_call *call);
/* Writes to all streams of the group. */
void web__tell(struct web_group *group, const struct rpc_reply *reply);
void web__tick(uv_timer_t *timer);
/* Tells all streams that are left to go. */
void web__end_streams(struct web *web);

/* ---- watch.c ---- */

/* Returns whether the state has any topics. Leaves something in web.scratch. */
bool web__is_watch(struct web *web, struct troupe_bytes state);
/* Has the stream watch what the state says, and nothing else. */
void web__watch(struct web_stream *stream, struct troupe_bytes state, const char *caller);
void web__unwatch(struct web_stream *stream);
/* Moves the group to that state. again_ms: it asks again after that, or when somebody has read what
 * it was told. */
void web__move(struct web_group *group, struct troupe_bytes state, uint32_t again_ms);
void web__ask_again(struct web *web, uint64_t now_ms);
/* Ends polls under way soon; they are asked again. */
void web__renew(struct web *web);

/* ---- socket.c ---- */

/* Returns NULL without memory. */
struct web_origin *web__new_origin(const struct web_call *call);
void web__free_origin(struct web_origin *origin);
void web__take_message(struct web_stream *stream, struct troupe_bytes text);
/* Has the socket watch nothing; what it would go on with is kept. */
void web__set_idle(struct web_stream *stream, struct troupe_bytes state);

/* ---- gzip.c ---- */

bool web__takes_gzip(const struct http_request *request);
/* Makes the answer smaller. Returns false if it is not worth it, or the client does not take that.
 */
bool web__compress(struct web_call *call, const struct gateway_response *response,
                   struct gateway_response *small);
void web__end_gzip(struct web *web);

/* ---- files.c ---- */

void web__send_file(struct web_call *call);

#endif
