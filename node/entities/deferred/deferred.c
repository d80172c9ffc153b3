/* See deferred.h. What an entity owes, and who waits for it. How it comes to that, and who gets
 * which answer when, is in answer.c; what a kind's callbacks say, in api/deferred.c. */
#include "node/entities/deferred/deferred.h"

#include <stdlib.h>

/* ---- the entries ---- */

void deferred__free(struct entity *e, struct deferred *l)
{
    struct entity_extra *x = e->extra;
    INVARIANT(list_is_empty(&l->waiting) && x->deferred_n > 0);
    list_remove(&l->link);
    x->deferred_n--;
    if (x->deferred_n == 0) {
        e->owes = false;
        x->deferred_newest = 0;
    }
    free(l->answer);
    free(l);
}

struct deferred *deferred__find(const struct entity *e, uint64_t number)
{
    const struct entity_extra *x = e->extra;
    if (!e->owes)
        return NULL;
    for (struct list *at = x->deferred_replies.next; at != &x->deferred_replies; at = at->next) {
        struct deferred *l = LIST_ENTRY(at, struct deferred, link);
        if (l->number == number)
            return l;
    }
    return NULL;
}

/* ---- waiting ---- */

struct message *deferred__next(struct entities *es, struct deferred *l)
{
    struct list *node = list_pop(&l->waiting);
    if (node == NULL)
        return NULL;
    struct message *m = LIST_ENTRY(node, struct message, link);
    message_unlink(es->calls, m);
    return m;
}

static bool has_given_up(const struct entities *es, struct message *m)
{
    return m->type != MESSAGE_REQUEST && letter_of(m)->until_ns <= es->fx->now.mono_ns;
}

static bool is_awaited(const struct entities *es, const struct deferred *l)
{
    for (struct list *at = l->waiting.next; at != &l->waiting; at = at->next) {
        if (!has_given_up(es, LIST_ENTRY(at, struct message, link)))
            return true;
    }
    return l->phase == DEFERRED_OWED && l->coming_n > 0 && l->coming_until_ns > es->fx->now.mono_ns;
}

bool deferred__is_awaited(const struct entities *es, const struct entity *e)
{
    const struct entity_extra *x = e->extra;
    if (!e->owes)
        return false;
    for (struct list *at = x->deferred_replies.next; at != &x->deferred_replies; at = at->next) {
        if (is_awaited(es, LIST_ENTRY(at, struct deferred, link)))
            return true;
    }
    return false;
}

/* ---- what is waited for in vain ---- */

static void drop_given_up(struct entities *es, struct deferred *l)
{
    for (struct list *at = l->waiting.next, *next; at != &l->waiting; at = next) {
        struct message *m = LIST_ENTRY(at, struct message, link);
        next = at->next;
        if (!has_given_up(es, m))
            continue;
        message_unlink(es->calls, m);
        letter_free(letter_of(m));
    }
}

void deferred__tidy(struct entities *es, struct entity *e)
{
    struct entity_extra *x = e->extra;
    uint64_t now_ns = es->fx->now.mono_ns;
    x->deferred_tidy_ns = now_ns + DEFERRED_TIDY_MS * NS_PER_MS;
    for (struct list *at = x->deferred_replies.next, *next; at != &x->deferred_replies; at = next) {
        struct deferred *l = LIST_ENTRY(at, struct deferred, link);
        next = at->next;
        drop_given_up(es, l);
        if (l->phase == DEFERRED_KEPT && l->coming_until_ns <= now_ns)
            deferred__free(e, l);
    }
}

/* ---- the end ---- */

void deferred__forget(struct entities *es, struct entity *e)
{
    struct list *node;
    while (e->owes && (node = list_pop(&e->extra->deferred_replies)) != NULL) {
        struct deferred *l = LIST_ENTRY(node, struct deferred, link);
        struct message *m;
        while ((m = deferred__next(es, l)) != NULL)
            message_refuse(es->calls, m, TROUPE_UNKNOWN,
                           "the entity accepted the call, but crashed, stopped or was lost before "
                           "it replied. Read the state before trying again");
        deferred__free(e, l);
    }
}

void deferred__close(struct entity *e)
{
    struct list *node;
    while (e->owes && (node = list_pop(&e->extra->deferred_replies)) != NULL) {
        struct deferred *l = LIST_ENTRY(node, struct deferred, link);
        letters_free(&l->waiting);
        deferred__free(e, l);
    }
}
