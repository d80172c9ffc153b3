/* The parts of the method $plans: see call.c. */
#ifndef TROUPE_NODE_PLANS_ENTITY_CALL_H
#define TROUPE_NODE_PLANS_ENTITY_CALL_H

#include "node/plans/entity/planning.h"
#include "status.pb-c.h"

enum { PLANS_CALL_VISITS_MAX = 50000 }; /* plans of one list that a call looks at */

/* The rest of a request. A listing clears the flag of each list that it has finished. */
struct plans_walk {
    Troupe__Rpc__PlansRequest request;
    Troupe__Rpc__PlansPosition at;
};

static inline bool plans_walk_is_over(const struct plans_walk *w)
{
    return !w->request.reminders && !w->request.messages && !w->request.tasks;
}

/* Returns the send that follows the walk's position, or NULL. */
static inline struct plan_send *plans_walk_next_send(const struct plans *p,
                                                     const struct plans_walk *w)
{
    return TREAP_ENTRY(treap_after(&p->sends, w->at.message_sequence, w->at.message),
                       struct plan_send, by_sequence);
}

static inline void plans_walk_pass_send(struct plans_walk *w, const struct plan_send *s)
{
    w->at.message_sequence = s->by_sequence.key;
    w->at.message = s->by_sequence.tie;
}

/* Lists the next page in `out`, which points into the plans and the arena. Returns false if out of
 * memory. */
bool plans_call__list(const struct plans *p, struct plans_walk *w, struct arena *arena,
                      Troupe__Rpc__Plans *out);

#endif
