/* Topics: who wants to hear what, and how they hear it (docs/reference/wire-protocol.md, "Topics").
 *
 * A topic lives on the node that owns its partition. That node counts the events, keeps the latest
 * ones in a ring, and knows which other nodes are interested. Those nodes follow it: they have the
 * same ring, and serve all of their own watchers from it. So an event crosses to each node once,
 * and nothing is known of a topic where nobody wants it.
 *
 * Only presence.h knows watchers. A poll says where its caller stands, by a token, and is answered
 * from the ring, or held until there is news. Whoever does not poll costs nothing, and holds up
 * nobody. If the ring does not reach back to the token, the caller is told so, and gets the
 * entity's view in place of the missing events.
 *
 * A position (epoch of the partition, number) is given to one event only. What follows a position
 * is told in order and without a gap, or as not following it.
 *
 * This part decides nothing about partitions: it reads the ownership of partitions, and follows it.
 * To entities it speaks by letters. */
#ifndef TROUPE_NODE_TOPICS_H
#define TROUPE_NODE_TOPICS_H

#include "cluster/ownership.h"
#include "node/calls/calls.h"
#include "node/kinds/kinds.h"
#include "node/membership/membership.h"
#include "node/peers/peers.h"
#include "peer.pb-c.h"
#include "troupe/entity.h"

enum {
    TOPICS_MAX = 1000000, /* known to a node at once, its own and those that it follows */
    TOPIC_EVENTS_MAX = 64,
    TOPIC_RING_BYTES = 64 << 10,
    TOPICS_RING_BYTES_MAX = 64 << 20, /* of all rings; the ring that grew longest ago goes first */
    /* For a short time a ring also keeps older events, up to these totals: see events.c. */
    TOPIC_BURST_EVENTS_MAX = 1000,
    TOPIC_BURST_BYTES = 1 << 20,
    TOPICS_BURST_BYTES_MAX = 64 << 20, /* of those older events, in all rings */
    TOPICS_VIEW_BYTES_MAX =
        64 << 20, /* of copies of views; the one unread for longest goes first */
    POLL_TOPICS_MAX = 1000,
    POLLS_MAX = 2048, /* held at once, if the configuration does not say less */
};

struct topic;
struct source;
struct topic_home;

struct topics_stats {
    uint64_t topics, owned; /* known here, and how many of them are this node's */
    uint64_t published;     /* events that somebody watched, so far … */
    uint64_t per_s;         /* … and in the last full second */
    uint64_t polls;         /* held */
    uint64_t watched;       /* topics in them, each as often as it is in one */
    uint64_t lag_ms;        /* how old the news of the slowest source are; 0: it follows none */
    uint64_t listeners;     /* other nodes that follow topics of this one */
    uint64_t ring_bytes, view_bytes;
};

struct topics {
    /* Set by node/runtime/wire.c. */
    const struct self *self;
    struct effects *fx;
    struct calls *calls;
    struct kinds *kinds;
    struct access *access;
    struct indexes *indexes;
    struct peer_requests *peers;
    struct members *members;
    const struct ownership *ownership;

    /* Set by node/runtime/life.c: other nodes serve and this one cannot, so it refuses polls. */
    bool left_behind;

    /* Of this part. */
    struct topic **buckets; /* by hash; a power of two; NULL: no topic was ever known */
    uint32_t buckets_n, topics_n, owned_n;
    struct topic_home *homes; /* by partition; made with buckets */
    uint64_t changes_n;       /* the ownership's, when it was last compared with the homes */
    uint64_t tick_ns;
    uint64_t unheard_since_ns, unheard_ns; /* the first and the last tick with an unheard topic */
    uint32_t sweep_partition_id;
    bool doubts_owners; /* see topics_take_doubt */
    bool homeless;      /* some topic has nobody whom it could be heard from */
    uint64_t stamp;     /* not below the number of any event that this node has counted */

    struct list polls, ready; /* all that are held; those that may have an answer */
    uint32_t polls_n, watched_n;
    uint32_t web_polls_n; /* not in polls_n: they are counted by themselves */
    uint32_t doubts_n;    /* polls that know more than this node does */
    struct list news;     /* topics with something for the polls that watch them */
    struct poll_origin {
        uint64_t origin;
        uint32_t n;
    } origins[POLLS_MAX]; /* connections that have polls here */
    uint32_t origins_n;

    struct list deferred; /* polls whose next view has to wait: see notify.c */
    uint64_t deferred_ns; /* when the first of them is due */

    /* The state at the last policy__review. */
    bool was_protected[KINDS_MAX];
    uint64_t kind_list_hash;

    struct list listeners; /* other nodes that follow topics of ours */
    struct list sources;   /* other nodes whose topics we follow */
    uint64_t session;      /* the latest one of ours with a source */
    int64_t clocks_ms;     /* the wall clock less the monotonic one, at their last jump */
    uint32_t jumps_n;      /* of that difference */

    struct list rings, bursts, views; /* see the limits above */
    struct list faults;               /* views of broken entities, in the order of their retries */
    size_t ring_bytes, burst_bytes, view_bytes;
    size_t burst_share; /* bytes of a burst that one poll may get in this flush */
    size_t page_bytes;  /* of the live queries' pages that were packed in this flush */
    uint64_t flushes_n;
    uint64_t burst_quiet_ns; /* no oversized burst is logged before this time */
    uint64_t published_n, rate_s, rate_n, rate_last;

    struct presences *presences; /* NULL: presence was never used */
    uint64_t presence_changes_n; /* the ownership's, when presence last looked at it */
};

void topics_init(struct topics *ts);
void topics_close(struct topics *ts);

/* ---- calls and letters ---- */

/* Takes a call to $topic. It is answered now or later; or, if it is for the topic's owner, it is
 * made a message with the kind KIND_TOPIC, which is still to find its way. */
void topics_call(struct topics *ts, struct message *m);
/* Finds the messages of $topic's methods, for JSON. */
bool topics_method(struct troupe_bytes method, const ProtobufCMessageDescriptor **request,
                   const ProtobufCMessageDescriptor **response);
/* Returns whether the message has to be where its topic lives; else it is for the node that it is
 * on. */
bool topics_is_for_owner(const struct message *m);
/* Returns whether this node may give the partition's topics new events just now. */
bool topics_may_publish(const struct topics *ts, uint32_t partition_id);
/* Drops an event for the topic of the entity that has published it, which may not be published now.
 * It is not to come later, behind newer ones, so whoever watches gets the view. False: the message
 * is another one. */
bool topics_lose(struct topics *ts, struct message *m);
/* Takes a message with the kind KIND_TOPIC that is right here. */
void topics_take(struct topics *ts, struct message *m);
/* Answers another node that asks for news: method listen of $peer. */
void topics_listen(struct topics *ts, struct message *m);

/* ---- views ---- */

/* Answers a call of $view for an entity of another node by what this node has heard, if it may.
 * Returns whether it has. */
bool topics_read_view(struct topics *ts, struct message *m);
/* Notes that the owner has answered such a call: from now on nothing older is told here. */
void topics_view_was_read(struct topics *ts, const struct message *m);

/* ---- time ---- */

/* Tells whoever waits. To be called at each collect, when it is known whether the lease stands. */
void topics_flush(struct topics *ts);
/* Returns whether topics have gone unheard for so long that the map of owners may be wrong, once
 * each time. Calls mend a wrong entry on their way, and watchers make no calls. */
bool topics_take_doubt(struct topics *ts);
/* Returns when topics_flush has something to do; UINT64_MAX: not before something else happens. */
uint64_t topics_next_ns(const struct topics *ts);
/* Does what a timer of type TIMER_POLL or TIMER_LISTEN, which has fired, is for. */
void topics_fire(struct topics *ts, struct timer *timer);
/* Sends whoever waits to another node: this one stops. */
void topics_stop(struct topics *ts);
/* Tells waiting watchers to use another node, because this one is cut off. */
void topics_isolate(struct topics *ts);

/* ---- partitions that move ---- */

/* Ends publishing in a partition that is about to go to another node. Adds where its topics stand
 * to the list, which has room for max, if somebody is interested in them. */
void topics_leave(struct topics *ts, uint32_t partition_id, struct arena *arena,
                  Troupe__Peer__Position **list, size_t *n, size_t max);
/* Takes the giver's positions of topics (see topics_leave), for partitions that this node may get.
 */
void topics_expect(struct topics *ts, const Troupe__Peer__Take *take);
/* Begins publishing in a partition that is ours by that handover, and by nothing else. */
void topics_arrive(struct topics *ts, uint32_t partition_id);

void topics_stats(const struct topics *ts, struct topics_stats *stats);

#endif
