/* A client of queries and live queries. The including file defines the test cluster `t`. */
#ifndef TROUPE_TESTS_SIM_INDEXES_QUERY_CLIENT_H
#define TROUPE_TESTS_SIM_INDEXES_QUERY_CLIENT_H

#include "proto/pack.h"
#include "sdk/testkit/cluster/impl.h"
#include "topic.pb-c.h"

#define assert_has(text, part)                                                                     \
    assert_string_equal(strstr(text, part) == NULL ? (text) : (part), part)

/* A caller and its node. All zero: an anonymous backend at node 0. */
struct client {
    uint32_t node;
    const char *user;
    uint64_t address; /* nonzero: the client is an end user */
    uint8_t marks;
};

struct result {
    enum troupe_status status;
    size_t rows_n;
    char text[600]; /* an error, or the first ids and the page's flags, each followed by a space */
    char next[1100];
};

static inline void read_page(struct result *r, const void *data, size_t len)
{
    char *json = strndup(data, len);
    int at = 0;
    *r = (struct result){0};
    for (const char *id = json; (id = strstr(id, "\"id\":\"")) != NULL; r->rows_n++) {
        id += 6;
        if (at < 200)
            at += sprintf(r->text + at, "%.*s ", (int)strcspn(id, "\""), id);
    }
    const char *end = strrchr(json, ']');
    sscanf(end, "],\"next\":\"%1099[^\"]", r->next);
    sprintf(r->text + at, "%s",
            strstr(end, "\"partial\"") ? "partial "
            : strstr(end, "\"stale\"") ? "stale "
                                       : "");
    free(json);
}

static inline void read_error(struct result *r, uint32_t status, struct troupe_bytes text)
{
    *r = (struct result){.status = (enum troupe_status)status};
    snprintf(r->text, sizeof r->text, "%.*s", (int)text.len, (const char *)text.data);
}

static inline struct testcluster_peer *send_as(struct client c, const char *kind, const char *id,
                                               const char *method, struct troupe_bytes payload)
{
    struct rpc_call call = {.kind = troupe_bytes_of(kind),
                            .id = troupe_bytes_of(id),
                            .method = troupe_bytes_of(method),
                            .payload = payload};
    struct rpc_request rpc = {.timeout_ms = 9000, .calls = &call, .calls_n = 1};
    if (c.user != NULL)
        testcluster_put_caller(&rpc,
                               &(struct troupe_caller){.name = c.user, .proof = TROUPE_PROOF_JWT});
    struct testcluster_peer *p = testcluster__peer_new(&t, &rpc);
    p->is_client = true;
    p->in = c.node;
    p->request.address = c.address;
    p->request.from_end_user = c.address != 0;
    p->request.calls->access = c.marks & (ACCESS_BYPASS | ACCESS_NEEDS_POLICY);
    if (kind[0] == '$')
        p->request.calls->inner_access = memset(arena_alloc(&p->arena, 1000), c.marks, 1000);
    testcluster__step(&t, c.node,
                      &(struct runtime_event){.type = RUNTIME_REQUEST, .u.request = &p->request});
    return p;
}

static inline struct testcluster_peer *begin_query(struct client c, const char *kind,
                                                   const char *id, const char *options)
{
    return send_as(c, kind, id, "$query", troupe_bytes_of(options));
}

/* The result is valid until the next call. */
static inline const struct result *end_query(struct testcluster_peer *p)
{
    static struct result r;
    while (testcluster_answered(p) == NULL)
        testcluster_run(&t, 1);
    const struct rpc_result *answer = testcluster_answered(p)->results;
    if (answer->status == TROUPE_OK)
        read_page(&r, answer->payload.data, answer->payload.len);
    else
        read_error(&r, answer->status, answer->message);
    testcluster_end(p);
    return &r;
}

/* ---- live queries ---- */

struct live {
    char topic[400], token[48];
    struct result last; /* TROUPE_UNAVAILABLE: waiting */
    unsigned news_n;
};

/* The live queries that share one poll. */
struct poller {
    struct client client;
    struct live *all;
    size_t n;
    struct testcluster_peer *poll;
    struct result refusal;
};

static inline void send_poll(struct poller *p)
{
    static Troupe__Rpc__Watch watches[1000], *listed[1000];
    Troupe__Rpc__PollRequest request = TROUPE__RPC__POLL_REQUEST__INIT;
    struct arena arena;
    request.watches = listed;
    for (size_t i = 0; i < p->n; i++) {
        troupe__rpc__watch__init(&watches[i]);
        watches[i].topic = p->all[i].topic;
        watches[i].token = p->all[i].token;
        if (p->all[i].last.status == TROUPE_OK || p->all[i].last.status == TROUPE_UNAVAILABLE)
            listed[request.n_watches++] = &watches[i];
    }
    arena_init(&arena, 0, 0);
    if (request.n_watches > 0)
        p->poll = send_as(p->client, "$topic", "self", "poll", pack_message(&arena, &request.base));
    arena_close(&arena);
}

static inline void take_news(struct poller *p, const Troupe__Rpc__News *news)
{
    struct live *l = p->all;
    while (strcmp(l->topic, news->topic) != 0)
        l++;
    l->news_n++;
    snprintf(l->token, sizeof l->token, "%s", news->token);
    if (news->has_view)
        read_page(&l->last, news->view.data, news->view.len);
    else if (news->fault != 0)
        read_error(&l->last, news->fault, troupe_bytes_of(news->fault_message));
    else if (news->waiting[0] != '\0')
        read_error(&l->last, TROUPE_UNAVAILABLE, troupe_bytes_of(news->waiting));
}

static inline void take_poll(struct poller *p)
{
    const struct rpc_result *answer = testcluster_answered(p->poll)->results;
    Troupe__Rpc__PollReply *reply =
        troupe__rpc__poll_reply__unpack(NULL, answer->payload.len, answer->payload.data);
    if (answer->status != TROUPE_OK)
        read_error(&p->refusal, answer->status, answer->message);
    for (size_t i = 0; i < reply->n_news; i++)
        take_news(p, reply->news[i]);
    troupe__rpc__poll_reply__free_unpacked(reply, NULL);
    testcluster_end(p->poll);
    p->poll = NULL;
}

/* Lets time pass while the client polls. */
static inline void follow(struct poller *p, uint64_t ms)
{
    uint64_t until_ns = t.now.mono_ns + ms * TESTCLUSTER_MS;
    for (;;) {
        if (p->poll == NULL && p->refusal.status == TROUPE_OK)
            send_poll(p);
        if (p->poll != NULL && testcluster_answered(p->poll) != NULL)
            take_poll(p);
        else if (!testcluster_once(&t, until_ns))
            return;
    }
}

#endif
