/* Enforces the policies of kinds on their entities' topics. See node/access/README.md.
 *
 * The node that holds a poll checks the caller before each delivery, and every ACCESS_RECHECK_MS.
 * A watch pauses while the roles are unknown. A denial refuses the whole poll, as the ACL does.
 * The owner marks protected topics in its news, because a follower's code may have no policy. */
#ifndef TROUPE_NODE_TOPICS_POLICY_H
#define TROUPE_NODE_TOPICS_POLICY_H

#include "node/access/access.h"
#include "node/topics/topics_impl.h"

/* Only an answer that was requested during a poll can deny it. So if the cached roles do not
 * suffice, the poll waits this long for that answer. Otherwise a busy topic would end each poll
 * first, and a revoked watch beside it would never end. */
enum { POLICY_CONFIRM_MS = 1000 };

static inline bool policy__protects(const struct topic *t)
{
    return t->has_policy || (t->is_marked && t->epoch == 0);
}

static inline bool policy__applies(const struct watch *w)
{
    return policy__protects(w->topic) || (w->marks & ACCESS_NEEDS_POLICY) != 0;
}

/* ---- policy.c ---- */

/* Returns whether this node's code or the cluster's list protects the topic's kind. */
bool policy__is_declared(const struct topics *ts, struct troupe_bytes topic);
/* Updates and wakes the topics whose kinds have gained or lost their protection. */
void policy__review(struct topics *ts, bool ticks);
/* Returns whether a copy may answer the call of $view. `t` is NULL if the topic is unknown. */
bool policy__may_read_copy(struct topics *ts, const struct message *m, const struct topic *t);
/* Refuses a call of `publish` unless its caller may publish. Returns whether it has refused. */
bool policy__refuses_publish(struct topics *ts, struct message *m);

/* ---- policy_watch.c ---- */

/* Checks a right of the watcher. After ACCESS_PENDING, the answer wakes the poll. */
enum access_verdict policy__check(struct topics *ts, struct watch *w, enum access_right right);
/* Returns whether the roles of a watcher that is not allowed yet are overdue. */
bool policy__is_stalled(const struct topics *ts, const struct watch *w);
/* Ends the wait of w->pause, which must be set. */
void policy__stop_waiting(const struct watch *w);
/* Refuses a poll that has a denied watch. */
void policy__refuse_poll(struct topics *ts, struct poll *p);

#endif
