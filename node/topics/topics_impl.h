/* What the files of this folder share. A topic, and who wants it: polls, entities and other nodes.
 * On its owner a topic counts; on other nodes it follows a *source*, the node that owns it. */
#ifndef TROUPE_NODE_TOPICS_IMPL_H
#define TROUPE_NODE_TOPICS_IMPL_H

#include "node/topics/topics.h"
#include "topic.pb-c.h"

enum {
    TICK_MS = 100,          /* between two looks at what is not used any more */
    UNUSED_MS = 15000,      /* a topic that nobody wants is kept so long, for who comes back */
    VIEW_UNREAD_MS = 30000, /* copies of a view are not kept up after that */
    HOLD_MS = 500,          /* another node is answered after that, news or not */
    JUMP_MS = 10,           /* the wall clock and the monotonic one part by less, or have jumped */
};

/* Behind an event. epoch 0: nowhere. */
struct position {
    uint64_t epoch, seq;
};

static inline bool position_equal(struct position a, struct position b)
{
    return a.epoch == b.epoch && a.seq == b.seq;
}

static inline bool position_is_above(struct position a, struct position b)
{
    return a.epoch != b.epoch ? a.epoch > b.epoch : a.seq > b.seq;
}

struct topic_event {
    struct topic_event *next;
    struct position at;
    uint64_t added_ns;
    uint32_t len;
    struct trace_context trace; /* for subscribed entities; clients do not get it */
    uint8_t data[];
};

/* The latest events of a topic, without a gap. */
struct topic_ring {
    struct list link; /* in topics.rings */
    struct topic *of;
    struct position base; /* the first event follows it */
    struct topic_event *first, **end;
    struct topic_event *window;      /* the window's first event; those before it are the burst */
    const struct topic_event *found; /* the last one that events__after looked up, or NULL */
    struct list burst_link;          /* in topics.bursts, if the ring has a burst */
    uint32_t n, bytes;
    uint32_t window_n, window_bytes;
    uint64_t flush;       /* topics.flushes_n when the last event was added */
    uint32_t unflushed_n; /* events added since that flush */
};

enum view_state {
    VIEW_UNKNOWN,
    VIEW_ASKED, /* the entity, or the source, has been asked */
    VIEW_LATER, /* the entity cannot answer now, and is asked again with some tick */
    VIEW_KNOWN, /* data is what the entity shows; NULL: it shows none */
};

/* Made when somebody wants to see the view. */
struct topic_view {
    struct list link; /* in topics.views */
    struct topic *of;
    uint8_t *data;
    uint64_t digest; /* of data; 0: not computed yet */
    uint32_t len;
    uint8_t state;
    bool late; /* the entity could not answer when it was asked last */
    /* A status, or 0. With VIEW_KNOWN, the view has failed; otherwise the entity keeps failing to
     * start. */
    uint8_t fault;
    struct list fault_link; /* in topics.faults, until the entity is asked again at retry_ns */
    uint64_t failing_ns, retry_ns; /* failing_ns: when its first start failed, or 0 */
    uint64_t used_ns;
    uint64_t floor_ns; /* what is older than that is not told any more */
};

struct topic {
    struct topic *chain; /* in its bucket */
    struct list place;   /* in the home of its partition */
    struct list at_source, news;
    struct list watches, subscribers, interests;
    struct position last;    /* of the topic's latest event that is known here */
    struct position hint;    /* … and was known to the node that hands it over */
    struct topic_ring *ring; /* NULL: no events, or they are not kept any more */
    struct topic_view *view;
    struct presence *presence; /* see presence.h; usually NULL */
    struct source *source;     /* NULL: the topic is ours, or homeless */
    uint64_t hash, used_ns;
    uint64_t epoch;   /* ours since this one; 0: it is not ours */
    uint64_t counted; /* events of last.epoch above this number have numbers without a gap */
    uint32_t partition_id;
    uint32_t view_watches_n; /* admitted watches that want changed views */
    bool has_policy;         /* see policy__is_declared */
    bool is_marked;          /* the source has said that the topic is protected */
    bool silent;             /* the entity has set a view, and no event has followed */
    bool heard;              /* `last` says something */
    bool told;               /* the source knows that we are interested */
    bool over;               /* the node is to be told that we are not */
    uint8_t len;
    char name[]; /* with NUL */
};

struct topic_home {
    struct list topics;
    uint64_t epoch;
    uint32_t node;
    bool held;
};

static inline struct troupe_bytes topic_name(const struct topic *t)
{
    return troupe_bytes(t->name, t->len);
}

/* ---- table.c: which topics there are, and where each is heard ---- */

struct topic *topic__find(const struct topics *ts, struct troupe_bytes name, uint64_t hash);
/* Returns the topic, which is made if it is new. NULL: out of memory, or TOPICS_MAX. */
struct topic *topic__take(struct topics *ts, struct troupe_bytes name);
/* Compares all homes with the ownership of partitions, if that has changed. */
void topic__follow_ownership(struct topics *ts);
/* Forgets the topic's owner and the copied view. The next tick finds the owner again. */
void topic__lose_source(struct topics *ts, struct topic *t);
/* Frees topics that nobody uses, and does what else is due with time. */
void topic__tick(struct topics *ts);
void topic__free(struct topics *ts, struct topic *t);

/* ---- events.c ---- */

/* Adds the topic's next event. Whoever wants it is still to be told. False: out of memory; the
 * topic has moved on all the same, without the event. */
bool events__add(struct topics *ts, struct topic *t, struct position at,
                 struct troupe_bytes payload, struct trace_context trace);
/* Drops the bursts of topics that have become quiet. */
void events__tick(struct topics *ts);
/* Drops the events that are kept. */
void events__drop(struct topics *ts, struct topic *t);
/* Goes on from `at`, without events: what was before is lost or unknown. */
void events__restart(struct topics *ts, struct topic *t, struct position at);
/* Finds the first event behind that position; *first NULL: there is none yet. False: the ring
 * cannot tell. */
bool events__after(const struct topic *t, struct position since, const struct topic_event **first);
/* Returns the position that the ring's first event follows. */
struct position events__base(const struct topic *t);

/* ---- watch.c: polls of callers ---- */

/* One topic of a poll, in the request's arena. */
struct watch {
    struct list link;          /* in topic.watches */
    struct topic *topic;       /* NULL for a live query */
    struct query_watch *query; /* see queries.h; NULL for any other topic */
    struct poll *poll;
    struct presence_entry *presence_entry; /* the caller's presence, or NULL */
    struct position since;
    uint8_t lag; /* Troupe__Rpc__Lag */
    bool wants_fault, wants_views;
    bool is_admitted;          /* the watch was allowed at some time during this poll */
    uint8_t marks;             /* bits of enum access_mark */
    uint8_t verdict;           /* enum access_verdict, of the latest check */
    bool hides_tasks;          /* ACCESS_OUTPUT is denied */
    uint32_t view_ms;          /* from the view token, or 0 */
    uint64_t view_digest;      /* from the view token, or 0 */
    struct watch_pause *pause; /* see policy_watch.c; usually NULL */
};

struct poll {
    struct topics *topics;
    struct timer timer; /* of type TIMER_POLL */
    struct list link, ready, deferred;
    struct message *m;
    struct watch *watches; /* n topics, followed by queries_n live queries */
    size_t n, queries_n;
    uint64_t begun_ns, origin;
    uint64_t end_ns;    /* when the timer fires */
    uint64_t looked_ns; /* when the poll was last checked for news */
    bool is_periodic;   /* the poll is checked every ACCESS_RECHECK_MS */
    bool confirms;      /* see POLICY_CONFIRM_MS */
    bool json;
    bool has_presence; /* some watch has a presence entry */
    bool doubts;       /* waits until a source has told more than the caller knows */
};

/* Has the next flush check the poll for news. */
static inline void poll__wake(struct topics *ts, struct poll *p)
{
    if (list_is_empty(&p->ready))
        list_push(&ts->ready, &p->ready);
}

void watch__poll(struct topics *ts, struct message *m);
void watch__fire(struct topics *ts, struct timer *timer);
/* Answers polls that have news. */
void watch__flush(struct topics *ts);
/* Tells the watchers of live queries that a node without a lease has no pages. */
void watch__flush_suspended(struct topics *ts);
/* Looks again at who knew more than this node did: a source has told all that it knew then. */
void watch__confirm(struct topics *ts);
/* Answers those whose callers send no more, and wakes periodic polls. */
void watch__tick(struct topics *ts);
/* Answers all of them: this node stops. */
void watch__stop(struct topics *ts, struct rpc_error error);

/* ---- news.c: the answer to a poll; token.c ---- */

/* Returns whether the watch's next news may include a task event. */
bool news__may_have_task(const struct watch *w);
/* Packs what there is to tell; no topics: there is nothing yet. False: out of memory. */
bool news__pack(struct topics *ts, struct poll *p, struct arena *arena, size_t *topics_n,
                struct troupe_bytes *packed);
/* Returns "EPOCH.NUMBER" in the arena; NULL: out of memory. */
char *token__text(struct arena *arena, struct position at);
/* Reads a token. False: it is none. Empty text is nowhere. */
bool token__parse(const char *text, struct position *at);

/* ---- notify.c: changed views for watchers ---- */

enum view_update {
    UPDATE_NONE,
    UPDATE_DUE,
    UPDATE_AWAITED, /* the view is being read, and the events wait for it */
};

/* Makes the watch receive changed views, if its topic belongs to an entity. */
void notify__begin(struct watch *w, const char *token);
/* Returns whether the watch gets the view now. Asks for the view if necessary. */
enum view_update notify__decide(struct topics *ts, const struct watch *w);
/* Returns a view token, or NULL if out of memory. A watcher's first view is no change: its token
 * has no time, so that new streams can share a poll. */
char *notify__token(const struct topics *ts, struct arena *arena, uint64_t digest, bool is_change);
/* Has the poll checked again within that time. */
void notify__defer(struct topics *ts, struct poll *p, uint32_t ms);
void notify__wake_deferred(struct topics *ts);

/* ---- copy.c: what is known of views ---- */

enum { DIGEST_OF_NO_VIEW = 2 };

/* Returns the digest of view__bytes, which is never 0. */
uint64_t view__digest(const struct topic *t);
/* Makes place for the topic's view, which somebody wants to see. NULL: out of memory. */
struct topic_view *view__use(struct topics *ts, struct topic *t);
/* Returns the topic's view; data NULL: it has none, or it is not known. */
struct troupe_bytes view__bytes(const struct topic *t);
/* Forgets what is known of the view: it is not true any more, or may not be. */
void view__forget(struct topics *ts, struct topic *t);
/* Sets the topic's view; data NULL: there is none. */
void view__set(struct topics *ts, struct topic *t, struct troupe_bytes bytes);
void view__free(struct topics *ts, struct topic *t);

/* ---- view.c: seeing to it that they are known ---- */

/* Notes that the entity has answered with an error instead of its view. */
void view__refused(struct topics *ts, struct topic *t, struct rpc_error error);
/* Asks broken entities again, when that is due. */
void view__retry_faults(struct topics *ts);
/* Returns whether the entity runs, but could not compute its view. */
bool view__has_failed(const struct topic *t);
/* Returns whether the entity could not say what its view is: nobody is to wait for that. */
bool view__is_late(const struct topic *t);
/* Returns whether the topic's view is known; if not, it is asked for, and topic__wake comes later.
 * A topic that is no entity's has none, and that is known. */
bool view__is_ready(struct topics *ts, struct topic *t);
/* Takes another view that the entity has set. */
void view__changed(struct topics *ts, struct topic *t);
/* Asks again for what could not be told. Stops to keep up copies that nobody has read for long. */
void view__tick(struct topics *ts, struct topic *t);

/* ---- subscribe.c: entities that want events ---- */

/* Adds the entity in the letter's caller_* as a subscriber. False: out of memory. */
bool subscribe__add(struct topic *t, const struct letter *l);
void subscribe__remove(struct topic *t, const struct letter *l);
/* Sends them the event. */
void subscribe__tell(struct topics *ts, struct topic *t, const struct topic_event *event);
/* Notes that the subscribers have missed events, and nobody knows how many. */
void subscribe__note_gap(struct topic *t);
void subscribe__free(struct topic *t);

/* ---- interest.c ---- */

/* The listen that is held, and the one before it, which is answered because another one has come.
 * Answers wait for the collect: only then it is known whether the lease stood until now. */
enum { HELD, EARLIER, PLACES };

/* Another node that follows topics of ours. */
struct listener {
    struct topics *topics;
    struct timer timer; /* of type TIMER_LISTEN */
    struct list link;
    struct list interests, due; /* due: some have something to be told */
    uint32_t node, number;
    uint32_t speaker; /* the node in the connection's certificate: `node` or its relay */
    uint64_t generation, session;
    struct message *asks[PLACES]; /* NULL: none */
    uint64_t asked_ns[PLACES];
    bool over; /* the one that is held has waited for long enough */
};

/* Another node's interest in a topic of ours. */
struct interest {
    struct list of_topic, of_listener, due;
    struct topic *topic;
    struct listener *listener;
    struct position sent; /* what that node has */
    bool view, view_due;  /* it keeps a copy of the view, and that is not the latest one */
    bool is_marked;       /* the last news said that the topic is protected */
};

/* Tells the topic's news to whoever waits for them, here or on other nodes, with the next flush. */
void topic__wake(struct topics *ts, struct topic *t);
/* Tells the topic's news to other nodes only. view: the view is news, too. */
void interest__wake(struct topic *t, bool view);
void interest__forget(struct interest *i);
void interest__forget_all(struct topic *t);

/* ---- listen.c: other nodes that follow topics of ours ---- */

void listen__flush(struct topics *ts);
void listen__fire(struct timer *timer);
/* Forgets nodes that do not ask any more. */
void listen__tick(struct topics *ts);
void listen__stop(struct topics *ts);
void listen__close(struct topics *ts);

/* ---- follow.c, source.c: other nodes whose topics we follow ---- */

struct source {
    struct list link;
    uint32_t node;
    struct list topics, changed; /* what it knows of, and what it is to be told */
    uint32_t topics_n;           /* in both */
    uint64_t session;            /* 0: none */
    uint32_t number, done;       /* the last listen that was sent, and answered */
    uint32_t out_n;              /* without an answer, those of older sessions included */
    uint32_t held_n;             /* … of this session */
    uint32_t failures;
    uint64_t retry_ns; /* no listen before */
    uint64_t heard_ns; /* since then it owes news; for people */
    uint64_t fresh_ns; /* all that its node had to tell by then has come; 0: unknown */

    struct report_batch *reports; /* set only during report__send_all */
};

/* Returns what is heard from that node; NULL: nothing. */
struct source *source__find(const struct topics *ts, uint32_t node);
/* Hears the topic from that node from now on. False: out of memory. */
bool source__attach(struct topics *ts, struct topic *t, uint32_t node);
void source__detach(struct topic *t);
/* Has the source told something about the topic. */
void source__tell(struct topic *t);

/* Forgets how fresh the sources' news are, if the clocks have jumped: the machine may have stood
 * still together with the monotonic one. */
void source__check_clocks(struct topics *ts);
/* Returns whether some source of topics has not answered its last listen as it should. */
bool source__any_fails(const struct topics *ts);
/* Sends what is due to the sources. */
void source__flush(struct topics *ts);
uint64_t source__next_ns(const struct topics *ts);
/* Listens that are held elsewhere are asked back, so that this node can stop. */
void source__stop(struct topics *ts);
void source__close(struct topics *ts);

/* ---- hear.c: what a source tells ---- */

/* Takes a source's news of a topic. False: they do not follow what is known here. */
bool hear__news(struct topics *ts, struct source *s, const Troupe__Peer__News *news);

#endif
