/* The polls of all watches: see watch.h. A poll has a *place* for each topic. Watches of the same
 * topic that stand at the same token share one, and are told by one answer; with another token they
 * go in another poll, until they have caught up. */
#include <stdlib.h>

#include "common/base/invariant.h"
#include "common/net/monotonic.h"
#include "proto/pack.h"
#include "proto/unpack.h"
#include "sdk/c/engine.h"
#include "sdk/c/split.h"

enum {
    PLACES_MAX = 1000, /* a node takes no more */
    POLLS_MAX = 64,    /* of one lane, at the same time */
    LONG_MS = 10000,
    ANSWER_MS = 2000, /* for an answer to arrive after the wait */
    SHORT_MS = 250,   /* of a poll beside the long one */
    RETRY_MS = 50,    /* after a failure, doubling … */
    RETRY_DOUBLINGS = 6,
};

struct poll {
    struct troupe_client *client;
    struct lane *lane;
    struct troupe_batch *batch;
    size_t n;
    struct troupe_watch *places[PLACES_MAX]; /* the first one in each */
    uint16_t by_name[4 * 512];               /* 1 + the place, by the topic's hash; 0: none */
};

enum { NAMES = sizeof((struct poll *)0)->by_name / sizeof(uint16_t) };

_Static_assert((NAMES & (NAMES - 1)) == 0 && NAMES > 2 * PLACES_MAX, "a free one is near");

/* ---- places ---- */

static uint16_t *find(struct poll *p, struct troupe_bytes topic)
{
    size_t at = name_topic_hash(topic) % NAMES;
    while (p->by_name[at] != 0 &&
           !troupe_bytes_equal(troupe_bytes_of(p->places[p->by_name[at] - 1]->topic), topic))
        at = (at + 1) % NAMES;
    return &p->by_name[at];
}

/* False: it needs another poll. */
static bool take(struct poll *p, struct troupe_watch *w)
{
    const struct troupe_watch *first = p->n == 0 ? NULL : p->places[0];
    if (first != NULL && (w->flags != first->flags || w->untried || first->untried))
        return false;
    uint16_t *at = find(p, troupe_bytes_of(w->topic));
    struct troupe_watch *same = *at == 0 ? NULL : p->places[*at - 1];
    if (same != NULL && (same->policy != w->policy || strcmp(same->token, w->token) != 0 ||
                         strcmp(same->view_token, w->view_token) != 0))
        return false;
    if (same == NULL && p->n == PLACES_MAX)
        return false;
    if (same == NULL) {
        p->places[p->n++] = w;
        *at = (uint16_t)p->n;
        w->next = NULL;
    } else {
        w->next = same->next;
        same->next = w;
    }
    list_remove(&w->link);
    w->polled = true;
    return true;
}

static void take_all(struct poll *p)
{
    struct list *idle = &p->lane->idle;
    for (struct list *l = idle->next, *next; l != idle; l = next) {
        next = l->next;
        take(p, LIST_ENTRY(l, struct troupe_watch, link));
    }
}

/* ---- the end ---- */

/* Its watches wait for another poll, and so does the lane, if there was a failure. */
static void end(struct poll *p, bool good)
{
    struct troupe_client *c = p->client;
    pthread_mutex_lock(&c->mu);
    p->lane->polls_n--;
    if (good) {
        p->lane->failures = 0;
    } else {
        unsigned doublings =
            p->lane->failures < RETRY_DOUBLINGS ? p->lane->failures++ : RETRY_DOUBLINGS;
        p->lane->retry_ms = monotonic_ms() + ((uint64_t)RETRY_MS << doublings);
    }
    for (size_t i = 0; i < p->n; i++) {
        for (struct troupe_watch *w = p->places[i], *next; w != NULL; w = next) {
            next = w->next;
            w->untried &= !good;
            watch_rest(w);
        }
    }
    pthread_mutex_unlock(&c->mu);
    troupe_batch_free(p->batch);
    free(p);
}

/* Some watch cannot be served, now or later. */
static bool is_final(enum troupe_status status)
{
    return status == TROUPE_INVALID_ARGUMENT || status == TROUPE_UNIMPLEMENTED ||
           status == TROUPE_PERMISSION_DENIED || status == TROUPE_UNAUTHENTICATED;
}

/* Returns whether watches that have begun outlast this answer: it refuses a token that ends, and
 * the program that renews the file may be a little late. */
static bool waits_for_token(struct poll *p, enum troupe_status status)
{
    enum { TOKEN_WAIT_MS = 60000 };
    struct troupe_client *c = p->client;
    uint64_t now_ms = monotonic_ms();
    bool is_refused = status == TROUPE_UNAUTHENTICATED;
    pthread_mutex_lock(&c->mu);
    if (status == TROUPE_OK)
        c->token_refused_ms = 0;
    else if (is_refused && c->token_refused_ms == 0)
        c->token_refused_ms = now_ms;
    bool waits = is_refused && token_is_signed(&c->token) && p->places[0]->token[0] != '\0' &&
                 now_ms < c->token_refused_ms + TOKEN_WAIT_MS;
    pthread_mutex_unlock(&c->mu);
    return waits;
}

/* The only topic of the poll cannot be served. */
static void end_watches(struct poll *p, const struct troupe_call_result *r)
{
    char text[512];
    size_t len = r->message.len < sizeof text ? r->message.len : sizeof text - 1;
    if (len > 0)
        memcpy(text, r->message.data, len);
    text[len] = '\0';
    watch_end(p->places[0], r->status, text);
}

/* The node refuses a poll for one of its topics, and does not tell which: from now on each is asked
 * for alone, until it has an answer. */
static void part_watches(struct poll *p)
{
    for (size_t i = 0; i < p->n; i++)
        for (struct troupe_watch *w = p->places[i]; w != NULL; w = w->next)
            w->untried = true;
}

static bool tell(struct poll *p, struct troupe_bytes payload)
{
    ProtobufCMessage *message;
    if (unpack_message(&p->batch->subbatch.scratch, &troupe__rpc__poll_reply__descriptor, payload,
                       &message) != 0)
        return false;
    const Troupe__Rpc__PollReply *reply = (const Troupe__Rpc__PollReply *)(const void *)message;
    for (size_t i = 0; i < reply->n_news; i++) {
        uint16_t place = *find(p, troupe_bytes_of(reply->news[i]->topic));
        if (place != 0)
            watch_take_news(p->places[place - 1], reply->news[i]);
    }
    return true;
}

static void on_answer(struct troupe_batch *batch, void *data)
{
    struct poll *p = data;
    struct troupe_client *c = p->client;
    const struct troupe_call_result *r = troupe_batch_result(batch, 0);
    bool good = r->status == TROUPE_OK && tell(p, r->payload);
    bool is_over = !waits_for_token(p, r->status) && is_final(r->status);
    if (is_over && p->n > 1) {
        part_watches(p);
    } else if (is_over) {
        end_watches(p, r);
        good = true;
    }
    end(p, good);
    watching_pump(c);
}

/* ---- sending ---- */

/* Adds a call of `poll`. The client routes it by its id, which the node ignores. It has no request
 * id, since one that waits for long keeps entities from forgetting others. */
static bool add_poll(struct troupe_batch *batch, const Troupe__Rpc__PollRequest *request)
{
    struct troupe_bytes packed = pack_message(&batch->subbatch.scratch, &request->base);
    return packed.data != NULL &&
           troupe_batch_add(batch, troupe_bytes_of("$topic"),
                            name_for_routing(troupe_bytes_of(request->watches[0]->topic)),
                            troupe_bytes_of("poll"), packed, TROUPE_ACK_MEMORY,
                            TROUPE_CALL_NO_ID) == 0;
}

static void on_left(struct troupe_batch *batch, void *data)
{
    (void)data;
    troupe_batch_free(batch);
}

void watching_leave(struct troupe_client *c, const char *topic, const char *token)
{
    Troupe__Rpc__Watch watch = TROUPE__RPC__WATCH__INIT, *watches = &watch;
    Troupe__Rpc__PollRequest request = TROUPE__RPC__POLL_REQUEST__INIT;
    watch.topic = pack_text(topic);
    watch.token = pack_text(token);
    request.watches = &watches;
    request.n_watches = 1;
    request.wait_ms = 1;
    request.leave = true;
    struct troupe_batch *batch = troupe_batch_new(c);
    if (batch == NULL || !add_poll(batch, &request) ||
        troupe_batch_send(batch, ANSWER_MS, on_left, NULL) != 0)
        troupe_batch_free(batch);
}

static bool fill(struct poll *p, uint32_t wait_ms)
{
    struct arena *a = &p->batch->subbatch.scratch;
    const struct troupe_watch *first = p->places[0];
    INVARIANT(first != NULL);
    Troupe__Rpc__Watch *all = arena_alloc(a, p->n * sizeof *all);
    Troupe__Rpc__PollRequest request = TROUPE__RPC__POLL_REQUEST__INIT;
    request.watches = arena_alloc(a, p->n * sizeof(Troupe__Rpc__Watch *));
    if (all == NULL || request.watches == NULL)
        return false;
    for (size_t i = 0; i < p->n; i++) {
        troupe__rpc__watch__init(&all[i]);
        all[i].topic = p->places[i]->topic;
        all[i].token = p->places[i]->token;
        all[i].faults = true;
        all[i].views = (first->flags & TROUPE_WATCH_VIEWS) != 0;
        all[i].view_token = p->places[i]->view_token;
        all[i].lag = (Troupe__Rpc__Lag)p->places[i]->policy;
        request.watches[request.n_watches++] = &all[i];
    }
    request.wait_ms = wait_ms;
    request.json = (first->flags & TROUPE_WATCH_JSON) != 0;
    return add_poll(p->batch, &request);
}

/* Of a lane that has somebody idle, and may poll; NULL: there is none, or no memory. */
static struct poll *next_poll(struct troupe_client *c, uint32_t *wait_ms)
{
    uint64_t now_ms = monotonic_ms();
    c->watching.retry_ms = UINT64_MAX;
    for (unsigned way = 0; way < SPLIT_WAYS; way++) {
        struct lane *lane = &c->watching.lanes[way];
        if (list_is_empty(&lane->idle) || lane->polls_n == POLLS_MAX)
            continue;
        if (now_ms < lane->retry_ms) {
            if (lane->retry_ms < c->watching.retry_ms)
                c->watching.retry_ms = lane->retry_ms;
            continue;
        }
        struct poll *p = calloc(1, sizeof *p);
        if (p == NULL) {
            c->watching.retry_ms = now_ms + RETRY_MS;
            return NULL;
        }
        p->client = c;
        p->lane = lane;
        take_all(p);
        const struct troupe_watch *first = p->places[0];
        INVARIANT(first != NULL);
        bool is_long = (lane->polls_n++ == 0 && !first->untried) || p->n > PLACES_MAX / 2;
        *wait_ms = is_long ? LONG_MS : SHORT_MS;
        return p;
    }
    return NULL;
}

void watching_pump(struct troupe_client *c)
{
    for (;;) {
        uint32_t wait_ms;
        pthread_mutex_lock(&c->mu);
        struct poll *p = c->closing || c->watching.lanes == NULL ? NULL : next_poll(c, &wait_ms);
        if (c->watching.retry_ms != UINT64_MAX)
            engine_wake_clock(c, c->watching.retry_ms);
        pthread_mutex_unlock(&c->mu);
        if (p == NULL)
            return;
        p->batch = troupe_batch_new(c);
        if (p->batch == NULL || !fill(p, wait_ms) ||
            troupe_batch_send(p->batch, LONG_MS + ANSWER_MS, on_answer, p) != 0)
            end(p, false);
    }
}
