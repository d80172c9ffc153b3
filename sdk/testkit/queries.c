/* Queries and live queries of a test. watcher_polls.c polls the live ones. */
#include "proto/query.h"
#include "proto/uri.h"
#include "sdk/testkit/world_impl.h"

enum { STEP_MS = 10, FIRST_PAGE_MS = 5000 };

const char *world_query(struct world *w, const char *name, const char *options)
{
    if (world_call_bytes(w, name, QUERY_METHOD, troupe_bytes_of(options)) != TROUPE_OK)
        return NULL;
    return world__print(&w->p->shown, "%.*s", (int)w->payload.len, (const char *)w->payload.data);
}

uint64_t queries__watch(struct world *w, const char *topic)
{
    struct watcher *u = watchers__add(w, world__print(&w->p->lasting, "%s", topic), NULL);
    u->is_query = true;
    u->user.on_behalf = w->p->on_behalf || w->p->is_trusted; /* no policy applies to either */
    u->text = "the live query has no page yet";
    u->pages.arena = &w->p->lasting;
    for (unsigned ms = 0; u->page == NULL && !u->left && ms < FIRST_PAGE_MS; ms += STEP_MS)
        world_advance(w, STEP_MS);
    return u->number;
}

uint64_t world_watch_query(struct world *w, const char *name, const char *options)
{
    struct rpc_call call = {.id = troupe_bytes_of(name), .payload = troupe_bytes_of(options)};
    struct query q;
    call.kind = uri_take(&call.id, '/');
    const char *why = query_from_call(&w->p->shown, &call, &q);
    const uint8_t *topic = why == NULL ? query_topic(&w->p->shown, &q).data : NULL;
    if (topic == NULL)
        world__misuse("world_watch_query: %s: %s", name, why == NULL ? "out of memory" : why);
    return queries__watch(w, (const char *)topic);
}

static struct watcher *find(const struct world *w, uint64_t number)
{
    struct watcher *u = watchers__find(w, number);
    if (u == NULL || !u->is_query)
        world__misuse("no such live query: pass the result of world_watch_query");
    return u;
}

const char *world_live_page(struct world *w, uint64_t number)
{
    const struct watcher *u = find(w, number);
    w->status = u->status == TROUPE_OK && u->page == NULL ? TROUPE_UNAVAILABLE : u->status;
    w->text = w->status == TROUPE_OK ? "" : u->text;
    return w->status == TROUPE_OK ? u->page : NULL;
}

void world_unwatch_query(struct world *w, uint64_t number)
{
    watchers__close(w, find(w, number));
}
