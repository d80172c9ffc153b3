/* Presence: which users watch an entity. It exists only for kinds that set `wants_watchers`.
 *
 * A user is present on a node while a poll of theirs is held, and for PRESENCE_GRACE_MS afterwards.
 * Each node reports its users to the topic's owner when they change, and every PRESENCE_REPORT_MS.
 * Reports are not acknowledged, and expire after PRESENCE_EXPIRY_MS. So a lost report, a dead node
 * and a new owner need no handling of their own. The owner sends the union to the entity
 * (node/calls/watchers.h). The union is *partial* until all nodes have had time to report. */
#ifndef TROUPE_NODE_TOPICS_PRESENCE_H
#define TROUPE_NODE_TOPICS_PRESENCE_H

#include "node/calls/watchers.h"
#include "node/topics/topics_impl.h"

enum {
    PRESENCE_GRACE_MS =
        4500, /* with the client's and the nodes' delays, a user leaves within 5 s */
    PRESENCE_HOLD_MS = 30000, /* the longest wait of a present caller, who may be gone */
    PRESENCE_REPORT_MS = 10000,
    PRESENCE_EXPIRY_MS = 25000,
    PRESENCE_USERS_MAX = 1000,      /* of one entity */
    PRESENCE_ENTRIES_MAX = 1000000, /* of all entities, on one node */
    REPORTER_SELF = 0,
};

/* A presence entry records that a user watches a topic through one node. */
struct presence_entry {
    uint64_t reporter; /* identifies a run of that node, or REPORTER_SELF */
    uint64_t until_ns; /* when the presence entry expires, unless it has polls */
    uint32_t polls_n;
    uint8_t len;
    char name[]; /* with NUL */
};

/* The presence of one topic. It exists while it has presence entries, or something is left to send.
 */
struct presence {
    struct topic *topic;
    struct presence_entry **entries; /* sorted by name, then by reporter */
    uint32_t entries_n, entries_cap;
    uint32_t users_n, local_n; /* distinct names; presence entries of this node */
    struct list due;           /* in presences.due */
    struct timer timer;        /* in presences.wheel */
    uint64_t timer_ns;

    /* On other nodes than the owner. */
    struct list unreported; /* in presences.unreported */
    uint64_t report_ns;     /* when the next report is due; UINT64_MAX: none is */

    /* On the owner. */
    uint64_t epoch;    /* of the topic, when this node last owned it */
    uint64_t serial;   /* of the list that the entity still needs; 0: none */
    uint64_t retry_ns; /* when that list is sent next */
    uint32_t tries;
    uint8_t flags; /* of enum watchers_flag */
    bool shrunk;   /* a user has left since the last complete list */
};

/* The state that all topics share, allocated on first use. */
struct presences {
    struct wheel wheel;
    struct list due;        /* to be updated by the next flush */
    struct list unreported; /* to be reported by the next tick */
    uint64_t serial;
    uint64_t quiet_ns; /* no exceeded limit is logged before this time */
    uint32_t entries_n;
    struct tenure {
        uint64_t epoch, complete_ns; /* lists are partial before complete_ns */
    } tenures[];                     /* by partition */
};

/* Has the next flush update the presence. */
static inline void presence__wake(struct topics *ts, struct presence *p)
{
    if (list_is_empty(&p->due))
        list_push(&ts->presences->due, &p->due);
}

/* Notes that the entity needs a new list. */
static inline void presence__outdate(struct topics *ts, struct presence *p, unsigned flags)
{
    p->serial = ++ts->presences->serial;
    p->flags |= (uint8_t)flags;
    p->tries = 0;
    presence__wake(ts, p);
}

/* Notes that the topic has a new owner. */
static inline void presence__move(struct topics *ts, const struct topic *t)
{
    if (t->presence == NULL)
        return;
    if (t->presence->local_n > 0)
        t->presence->report_ns = 0;
    t->presence->retry_ns = 0;
    presence__wake(ts, t->presence);
}

/* ---- presence.c ---- */

/* Returns the topic's presence, which is created if necessary. NULL: out of memory. */
struct presence *presence__take(struct topics *ts, struct topic *t);
/* Returns whether the topic's entity wants to know its watchers. */
bool presence__is_wanted(const struct topics *ts, struct troupe_bytes topic);
/* Adds an entry for the caller of an admitted watch. */
void presence__enter(struct topics *ts, struct watch *w);
/* Releases w->presence_entry, which must be set. */
void presence__leave(struct topics *ts, const struct watch *w);
/* Handles an entity's notice. */
void presence__notice(struct topics *ts, const struct letter *notice);
/* Records since when this node owns each partition. Call it when the ownership has changed. */
void presence__follow_ownership(struct topics *ts);
/* Expires presence entries, sends lists to entities, and queues reports. */
void presence__flush(struct topics *ts);

/* ---- presence_entries.c ---- */

/* Returns the presence entry, which is added if necessary. NULL: over a limit, or out of memory. */
struct presence_entry *presence_entries__take(struct topics *ts, struct presence *p,
                                              struct troupe_bytes name, uint64_t reporter);
/* Lets the user's presence entry on this node expire now, unless it has a poll. */
void presence_entries__end_grace(struct topics *ts, struct presence *p, struct troupe_bytes name);
/* Removes expired presence entries. Returns when the next one expires, or UINT64_MAX. */
uint64_t presence_entries__expire(struct topics *ts, struct presence *p);
/* Writes the distinct names, each with its NUL, unless `to` is NULL. Returns their length. */
size_t presence_entries__write(const struct presence *p, bool local_only, uint8_t *to);
/* Frees the topic's presence and its presence entries, if it has any. */
void presence__free(struct topics *ts, struct topic *t);

/* ---- presence_report.c ---- */

/* Sends the queued reports. */
void report__send_all(struct topics *ts);
/* Answers a peer's call of the method `watchers` of $topic. */
void report__receive(struct topics *ts, struct message *m);

#endif
