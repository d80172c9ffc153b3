/* Calls that wait for their caller's roles. Such a call is in a wait queue
 * (transactions/entity/wait_queue.c), so its entity serves others meanwhile, and the later calls of
 * its request stay behind it. */
#include <stdlib.h>

#include "node/access/entity/guard.h"
#include "node/transactions/entity/locks.h"

struct role_wait {
    struct access_waiter waiter; /* first: `wake` gets it */
    struct list link;            /* in entities.role_waits */
    struct entities *es;
    struct message *m;
    struct wait_queue *wait_queue;
    const char *rule; /* a declaration lives as long as the node */
    struct access_query query;
    uint8_t data[]; /* the query's bytes */
};

static void let_go(struct message *m)
{
    struct role_wait *w = m->kept_in;
    m->waiter = NULL;
    list_remove(&w->waiter.link);
    list_remove(&w->link);
    wait_queue_release(w->es, w->wait_queue);
    free(w);
}

static const struct waiter message_waiter = {.let_go = let_go, .what = KEPT_FOR_ROLES};

/* The call's next turn decides it, because the entity may have changed meanwhile. */
static void wake(struct access_waiter *waiter)
{
    struct role_wait *w = (struct role_wait *)waiter;
    enum access_verdict verdict = access_check_roles(w->es->access, &w->query, w->rule);
    struct calls *calls = w->es->calls;
    struct message *m = w->m;
    if (verdict == ACCESS_FAILED) {
        message_unlink(calls, m);
        message_decline(calls, m, TROUPE_UNAVAILABLE, ACCESS_UNKNOWN_ROLES);
    } else if (verdict != ACCESS_PENDING) {
        let_go(m);
    }
}

static void keep(uint8_t **to, struct troupe_bytes *bytes)
{
    if (bytes->len > 0)
        bytes->data = memcpy(*to, bytes->data, bytes->len);
    *to += bytes->len;
}

void guard__wait(struct entities *es, struct message *m, const struct access_query *q,
                 const char *rule)
{
    INVARIANT(m->waiter == NULL);
    struct role_wait *w = malloc(sizeof *w + q->kind.len + q->id.len + q->caller.len);
    struct wait_queue *wait_queue =
        w != NULL && calls_may_wait(es->calls) ? wait_queue_hold_for_roles(es, m) : NULL;
    if (wait_queue == NULL) {
        free(w);
        message_shed(es->calls, m, "too many calls are already waiting: retry later");
        return;
    }
    *w = (struct role_wait){
        .waiter.wake = wake, .es = es, .m = m, .wait_queue = wait_queue, .rule = rule, .query = *q};
    uint8_t *at = w->data;
    keep(&at, &w->query.kind);
    keep(&at, &w->query.id);
    keep(&at, &w->query.caller);
    w->query.waiter = &w->waiter;
    list_init(&w->waiter.link);
    list_init(&w->link);
    list_push(&es->guard->waits, &w->link);
    wait_queue_add(es, wait_queue, m);
    m->ran_at = 0;
    m->waiter = &message_waiter;
    m->kept_in = w;
    access_wake_soon(es->access, &w->waiter);
}

/* The cache is closed already. The list is zeroed if entities_init has not run. */
void guard__close(struct entities *es)
{
    if (es->guard == NULL)
        return;
    for (struct list *l = es->guard->waits.next, *next; l != &es->guard->waits; l = next) {
        struct role_wait *w = LIST_ENTRY(l, struct role_wait, link);
        next = l->next;
        wait_queue_release(es, w->wait_queue);
        free(w);
    }
}
