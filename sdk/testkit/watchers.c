/* Adds and removes users who watch entities. watcher_polls.c does their polling. */
#include <string.h>

#include "sdk/testkit/world_impl.h"

enum {
    STEP_MS = 100,
    ARRIVE_MS = 300, /* for the entity to hear of a new watcher */
};

static const char *topic_of(struct world *w, const char *entity)
{
    struct place at = look__find(w, entity);
    return world__print(&w->p->lasting, "%.*s:%.*s", (int)at.kind.len, (const char *)at.kind.data,
                        (int)at.id.len, (const char *)at.id.data);
}

const char *watchers__check(const char *entity, const char *user)
{
    if (strlen(entity) > NAME_ID_BYTES_MAX)
        return "the entity has no topic: KIND:ID would be longer than 255 bytes";
    if (user == NULL || user[0] == '\0' || strlen(user) > RPC_CALLER_BYTES_MAX)
        return "a user's name must have 1 to 255 bytes";
    return NULL;
}

/* Returns the test's caller if that has the user's name, so that its claims count. */
static struct troupe_caller identity_of(struct world *w, const char *user)
{
    struct troupe_bytes behalf =
        arena_copy(&w->p->lasting, troupe_bytes(w->p->caller, w->p->caller_len));
    if (behalf.data == NULL)
        world__misuse("out of memory");
    struct troupe_caller caller = behalf_read(behalf);
    caller.on_behalf = false;
    if (user == NULL || strcmp(caller.name, user) == 0)
        return caller;
    return (struct troupe_caller){.name = world__print(&w->p->lasting, "%s", user),
                                  .proof = TROUPE_PROOF_JWT};
}

static bool is_watch_of(const struct watcher *u, const char *topic, const char *user)
{
    return strcmp(u->topic, topic) == 0 && strcmp(u->user.name, user) == 0;
}

struct watcher *watchers__add(struct world *w, const char *topic, const char *user)
{
    struct watcher *u = arena_calloc(&w->p->lasting, 1, sizeof *u);
    if (u == NULL)
        world__misuse("out of memory");
    u->topic = topic;
    u->user = identity_of(w, user);
    u->earlier = w->p->latest_watcher;
    u->number = u->earlier == NULL ? 1 : u->earlier->number + 1;
    u->next = w->p->watchers;
    w->p->watchers = w->p->latest_watcher = u;
    return u;
}

struct watcher *watchers__find(const struct world *w, uint64_t number)
{
    struct watcher *u = w->p->latest_watcher;
    while (u != NULL && u->number != number)
        u = u->earlier;
    return u;
}

void world_watch(struct world *w, const char *entity, const char *user)
{
    const char *why = watchers__check(entity, user);
    if (why != NULL)
        world__misuse("world_watch: %s", why);
    watchers__add(w, topic_of(w, entity), user);
    world_advance(w, ARRIVE_MS);
}

void watchers__close(struct world *w, struct watcher *u)
{
    u->left = true;
    while (u->poll != NULL)
        world_advance(w, STEP_MS);
}

bool world_unwatch(struct world *w, const char *entity, const char *user)
{
    const char *topic = topic_of(w, entity);
    struct watcher *u = w->p->watchers;
    while (u != NULL && (u->left || !is_watch_of(u, topic, user)))
        u = u->next;
    if (u == NULL)
        return false;
    watchers__close(w, u);
    return true;
}

enum troupe_status world_watch_status(struct world *w, const char *entity, const char *user)
{
    const char *topic = topic_of(w, entity);
    for (const struct watcher *u = w->p->latest_watcher; u != NULL; u = u->earlier) {
        if (is_watch_of(u, topic, user))
            return u->status;
    }
    world__misuse("world_watch_status: %s has never watched %s", user, entity);
}
