/* Nested savepoints: see collections.h and README.md. */
#include <stdlib.h>

#include "common/base/invariant.h"
#include "node/collections/collections.h"

void collections_mark(struct collections *cs)
{
    INVARIANT(cs->marks_n < COLLECTIONS_MARKS_MAX && list_is_empty(&cs->dropped));
    for (struct list *l = cs->all.next; l != &cs->all; l = l->next) {
        struct collection *c = collection_at(l);
        INVARIANT(c->head == c->kept.head && c->marks[cs->marks_n].displaced == NULL);
        c->marks[cs->marks_n].point = c->kept;
    }
    cs->marks_n++;
}

/* Removes the collection's part of the mark that was just popped, and returns it. */
static struct collection_mark take_mark(const struct collections *cs, struct collection *c)
{
    struct collection_mark mark = c->marks[cs->marks_n];
    INVARIANT(c->head == c->kept.head);
    c->marks[cs->marks_n] = (struct collection_mark){0};
    return mark;
}

/* Turns everything since the popped mark into staged writes. */
static void stage_again(const struct collections *cs, struct collection *c)
{
    struct collection_mark mark = take_mark(cs, c);
    c->kept = mark.point;
    for (struct entry_change *change; (change = collections__pop(&mark.displaced)) != NULL;) {
        change->displaced = false;
        if (list_is_empty(&change->link))
            free(change);
        else
            collections__push(&c->replaced, change);
    }
}

void collections_roll_back(struct collections *cs)
{
    INVARIANT(cs->marks_n > 0 && list_is_empty(&cs->dropped));
    list_splice(&cs->all, &cs->retired[--cs->marks_n]);
    for (struct list *l = cs->all.next; l != &cs->all; l = l->next)
        stage_again(cs, collection_at(l));
    collections_undo(cs);
}

/* Passes the popped mark's displaced changes to the older mark, or frees them. */
static void release(const struct collections *cs, struct collection *c)
{
    struct collection_mark mark = take_mark(cs, c);
    while (mark.displaced != NULL)
        collections__displace(cs, c, collections__pop(&mark.displaced));
}

void collections_unmark(struct collections *cs)
{
    INVARIANT(cs->marks_n > 0 && list_is_empty(&cs->dropped));
    struct list *retired = &cs->retired[--cs->marks_n];
    for (struct list *l = cs->all.next; l != &cs->all; l = l->next)
        release(cs, collection_at(l));
    for (struct list *l; (l = list_pop(retired)) != NULL;) {
        release(cs, collection_at(l));
        collections__retire(cs, collection_at(l));
    }
}
