/* Connects the cache to the node's turn. See access.h. */
#include "node/access/access_impl.h"

void access_init(struct access *a)
{
    list_init(&a->items);
    list_init(&a->probes);
    list_init(&a->fetches);
    list_init(&a->flights);
    list_init(&a->woken);
    for (size_t i = 0; i < ACCESS_GROUPS; i++)
        list_init(&a->groups[i].waiting);
}

void access_close(struct access *a)
{
    fetch__close(a);
    cache__close(a);
}

uint64_t access_now(struct access *a)
{
    uint64_t now_ns = a->fx->now.mono_ns;
    a->clock_ns = now_ns > a->clock_ns ? now_ns : a->clock_ns + 1;
    return a->clock_ns;
}

uint64_t access_time_of(struct access *a, struct runtime_request *r)
{
    if (r->access_ns == 0)
        r->access_ns = access_now(a);
    return r->access_ns;
}

uint64_t access_time_of_message(struct access *a, struct message *m)
{
    if (m->type == MESSAGE_REQUEST)
        return access_time_of(a, m->request);
    struct letter *l = letter_of(m);
    if (l->access_ns == 0)
        l->access_ns = access_now(a);
    return l->access_ns;
}

void access_wake_soon(struct access *a, struct access_waiter *waiter)
{
    list_remove(&waiter->link);
    list_push(&a->woken, &waiter->link);
}

void access_flush(struct access *a)
{
    for (struct list *l; (l = list_pop(&a->woken)) != NULL;) {
        struct access_waiter *waiter = LIST_ENTRY(l, struct access_waiter, link);
        waiter->wake(waiter);
    }
    fetch__send(a);
    cache__trim(a);
}

bool access_has_work(const struct access *a)
{
    return !list_is_empty(&a->woken) || !list_is_empty(&a->probes) || !list_is_empty(&a->fetches) ||
           a->may_fetch;
}
