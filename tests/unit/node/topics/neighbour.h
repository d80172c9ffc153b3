/* One node on fixtures of its own, n1, which serves; the other node, n2, is the test: it follows
 * topics of n1, or n1 follows its topics. */
#ifndef TROUPE_TESTS_TOPICS_NEIGHBOUR_H
#define TROUPE_TESTS_TOPICS_NEIGHBOUR_H

#include "node/topics/topics.h"
#include "proto/pack.h"
#include "proto/unpack.h"
#include "tests/unit/node/node_all.h"
#include "topic.pb-c.h"

static struct node_all node_all;
static struct node_parts *const parts = &node_all.parts;
static struct topics *const topics = &node_all.topics;
static struct arena arena;
static uint32_t n2;

static inline int open_scenario(void **state)
{
    (void)state;
    node_all_open_serving(&node_all, true);
    arena_init(&arena, 0, 0);
    n2 = node_parts_neighbour(parts, "n2");
    return 0;
}

static inline int close_scenario(void **state)
{
    (void)state;
    node_all_close(&node_all);
    arena_close(&arena);
    return 0;
}

#define SCENARIO(name) cmocka_unit_test_setup_teardown(name, open_scenario, close_scenario)

static inline uint32_t partition_id_of(const char *topic)
{
    return name_partition(name_topic_hash(troupe_bytes_of(topic)), parts->self.partition_bits);
}

/* The topic lives there, as far as n1 knows. */
static inline void give_to_n2(const char *topic)
{
    assert_true(ownership_learn(&parts->ownership, partition_id_of(topic), 5, n2));
}

static inline void publish(const char *topic, const char *text)
{
    struct troupe_bytes name = troupe_bytes_of(topic), none = {NULL, 0};
    struct letter *l = letter_new(&parts->calls, MESSAGE_CAST, KIND_TOPIC, TOPIC_PUBLISH,
                                  name_topic_hash(name), name, troupe_bytes_of(text), none);
    assert_non_null(l);
    assert_true(topics_may_publish(topics, l->m.partition_id));
    topics_take(topics, &l->m);
}

/* In place of an origin: it came in on the web port. */
#define WEB UINT64_MAX

/* Of n topics, the first of which is this one and the others any; with that token. */
static inline struct node_all_call *poll(const char *topic, size_t n, uint64_t origin)
{
    Troupe__Rpc__PollRequest request = TROUPE__RPC__POLL_REQUEST__INIT;
    Troupe__Rpc__Watch *all = arena_alloc(&arena, n * sizeof *all);
    request.watches = arena_alloc(&arena, n * sizeof(Troupe__Rpc__Watch *));
    for (size_t i = 0; i < n; i++) {
        troupe__rpc__watch__init(&all[i]);
        all[i].topic = i == 0 ? pack_text(topic) : arena_printf(&arena, "t%zu", i);
        request.watches[request.n_watches++] = &all[i];
    }
    struct node_all_call *c =
        node_all_call(&node_all, "$topic", "self", "poll", pack_message(&arena, &request.base));
    c->request.origin = origin;
    c->request.from_web = origin == WEB;
    topics_call(topics, &c->request.calls[0]);
    topics_flush(topics);
    return c;
}

static inline void assert_refused(struct node_all_call *c, enum troupe_status status,
                                  const char *why)
{
    const struct rpc_result *r = node_all_result(&node_all, c);
    assert_non_null(r);
    assert_int_equal(r->status, status);
    if (strstr((const char *)r->message.data, why) == NULL)
        fail_msg("%s", (const char *)r->message.data);
}

/* ---- n2 follows n1 ---- */

struct interest_of {
    const char *topic;
    uint64_t epoch, seq;
    bool view, over;
};

static inline struct node_all_call *listen(uint64_t session, uint32_t number,
                                           const struct interest_of *all, size_t n)
{
    Troupe__Peer__Listen request = TROUPE__PEER__LISTEN__INIT;
    request.from = pack_binary(troupe_bytes_of("n2"));
    request.from_generation = request.to_generation = 1;
    request.session = session;
    request.number = number;
    request.hold_ms = 500;
    request.interests = arena_alloc(&arena, n * sizeof(Troupe__Peer__Interest *));
    for (size_t i = 0; i < n; i++) {
        Troupe__Peer__Interest *in = arena_alloc(&arena, sizeof *in);
        troupe__peer__interest__init(in);
        in->at = arena_alloc(&arena, sizeof *in->at);
        troupe__peer__position__init(in->at);
        in->at->topic = pack_binary(troupe_bytes_of(all[i].topic));
        in->at->epoch = all[i].epoch;
        in->at->seq = all[i].seq;
        in->view = all[i].view;
        in->over = all[i].over;
        request.interests[request.n_interests++] = in;
    }
    struct node_all_call *c =
        node_all_call(&node_all, "$peer", "self", "listen", pack_message(&arena, &request.base));
    topics_listen(topics, &c->request.calls[0]);
    topics_flush(topics);
    return c;
}

/* What it was answered; NULL: it is held. In the arena of the test. */
static inline const Troupe__Peer__News *heard(struct node_all_call *c)
{
    const struct rpc_result *r = node_all_result(&node_all, c);
    if (r == NULL)
        return NULL;
    assert_int_equal(r->status, TROUPE_OK);
    ProtobufCMessage *news;
    assert_int_equal(unpack_message(&arena, &troupe__peer__news__descriptor, r->payload, &news), 0);
    return (const Troupe__Peer__News *)(const void *)news;
}

/* ---- n1 follows n2 ---- */

/* The next listen that n1 has sent. */
static inline const Troupe__Peer__Listen *asked(struct runtime_peer_request **peer)
{
    ProtobufCMessage *message;
    topics_flush(topics);
    *peer = node_parts_peer(parts);
    assert_non_null(*peer);
    assert_string_equal((*peer)->address, "n2:peer");
    assert_int_equal(unpack_message(&arena, &troupe__peer__listen__descriptor,
                                    (*peer)->rpc.calls[0].payload, &message),
                     0);
    return (const Troupe__Peer__Listen *)(const void *)message;
}

static bool tells_as_former_owner; /* for `tell` */

/* One event, behind that number of epoch 5, or none; the view, unless it is NULL. */
static inline void tell(struct runtime_peer_request *peer, const char *topic, bool anew,
                        uint64_t after, const char *event, const char *view, bool more)
{
    Troupe__Peer__News news = TROUPE__PEER__NEWS__INIT;
    Troupe__Peer__TopicNews of = TROUPE__PEER__TOPIC_NEWS__INIT, *all[] = {&of};
    Troupe__Peer__Position at = TROUPE__PEER__POSITION__INIT;
    Troupe__Peer__TopicEvent e = TROUPE__PEER__TOPIC_EVENT__INIT, *events[] = {&e};
    news.topics = all;
    news.n_topics = 1;
    news.more = more;
    of.topic = pack_binary(troupe_bytes_of(topic));
    of.anew = anew;
    of.moved = tells_as_former_owner;
    of.after = &at;
    at.epoch = e.epoch = 5;
    at.seq = after;
    e.seq = after + 1;
    e.payload = pack_binary(troupe_bytes_of(event));
    of.events = events;
    of.n_events = event != NULL;
    of.view_told = of.has_view = view != NULL;
    of.view = pack_binary(troupe_bytes_of(view));
    node_parts_peer_answer(parts, peer, TROUPE_OK, pack_message(&arena, &news.base));
}

static inline struct node_all_call *read_view(uint32_t max_age_ms)
{
    Troupe__Rpc__ViewRequest request = TROUPE__RPC__VIEW_REQUEST__INIT;
    request.max_age_ms = max_age_ms;
    struct node_all_call *c =
        node_all_call(&node_all, "note", "1", "$view", pack_message(&arena, &request.base));
    struct message *m = &c->request.calls[0];
    m->kind = 0; /* as routing finds it */
    m->method = METHOD_VIEW;
    m->hash = name_hash(c->call.kind, c->call.id);
    m->partition_id = name_partition(m->hash, parts->self.partition_bits);
    return topics_read_view(topics, m) ? c : NULL;
}

#endif
