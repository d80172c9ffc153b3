/* See deferred.h. An entity that owes answers moves to another node, and the calls that wait for
 * them follow: each is forwarded as a call of $later, with the number of the answer. A call may
 * come after its answer has been given; so that is kept until as many calls have come as have
 * waited. */
#include <stdlib.h>

#include "node/entities/deferred/deferred.h"

/* ---- the image ---- */

static uint32_t count_callers(const struct deferred *l)
{
    uint32_t n = l->coming_n;
    for (struct list *at = l->waiting.next; at != &l->waiting; at = at->next)
        n++;
    return n;
}

/* Answers that are given already, and kept for calls that are on their way, do not move again: such
 * a call finds what is remembered under its request id, or learns that the answer is lost. */
bool deferred__capture(struct arena *a, const struct entity *e, Troupe__Peer__Entity *out)
{
    if (!e->owes)
        return true;
    const struct entity_extra *x = e->extra;
    Troupe__Peer__Owed *all = arena_alloc(a, x->deferred_n * sizeof *all);
    out->owed = arena_alloc(a, x->deferred_n * sizeof(Troupe__Peer__Owed *));
    if (out->owed == NULL || all == NULL)
        return false;
    for (struct list *at = x->deferred_replies.next; at != &x->deferred_replies; at = at->next) {
        const struct deferred *l = LIST_ENTRY(at, struct deferred, link);
        if (l->phase != DEFERRED_OWED)
            continue;
        Troupe__Peer__Owed *owed = &all[out->n_owed];
        troupe__peer__owed__init(owed);
        owed->number = l->number;
        owed->client = l->client;
        owed->sequence = l->sequence;
        owed->durable = l->durable;
        owed->forgets = !l->remembers;
        owed->callers = count_callers(l);
        out->owed[out->n_owed++] = owed;
    }
    return true;
}

bool deferred__build(struct entities *es, struct entity *e, const Troupe__Peer__Entity *from)
{
    if (from->n_owed > DEFERRED_MAX)
        return false;
    for (size_t i = 0; i < from->n_owed; i++) {
        const Troupe__Peer__Owed *owed = from->owed[i];
        struct deferred *l = deferred__new(es, e, owed->number, owed->client, owed->sequence);
        if (l == NULL)
            return false;
        l->phase = DEFERRED_OWED;
        l->durable = owed->durable;
        l->remembers = !owed->forgets;
        l->coming_n = owed->callers;
        l->coming_until_ns = es->fx->now.mono_ns + DEFERRED_COMING_MS * NS_PER_MS;
    }
    return true;
}

/* ---- the calls ---- */

void deferred__send_on(struct entities *es, struct entity *e)
{
    const struct entity_extra *x = e->extra;
    if (!e->owes)
        return;
    for (struct list *at = x->deferred_replies.next; at != &x->deferred_replies; at = at->next) {
        struct deferred *l = LIST_ENTRY(at, struct deferred, link);
        struct message *m;
        while ((m = deferred__next(es, l)) != NULL) {
            m->method = METHOD_LATER;
            m->later = l->number;
            m->unsure = true; /* whoever refuses it from now on says that it was executed */
            calls_post(es->calls, m);
        }
    }
}
