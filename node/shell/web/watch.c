/* The topics that streams watch. Streams at the same position share one poll of `$topic`. So an
 * event that ten thousand browsers wait for is read and written as JSON once, and a waiting browser
 * costs no more than its connection. The position is a text, which serves as the key of the
 * group. */
#include <stdlib.h>
#include <string.h>

#include "common/base/name.h"
#include "node/shell/web/web_impl.h"

/* ---- groups ---- */

static uint64_t hash_of(struct troupe_bytes state, const char *caller, bool sockets)
{
    return name_text_hash(state) + name_text_hash(troupe_bytes_of(caller)) + sockets;
}

static struct web_group **find(struct web *w, uint64_t hash, struct troupe_bytes state,
                               const char *caller, bool sockets, bool has_dev_login)
{
    struct web_group **g = &w->groups[hash % WEB_GROUPS];
    while (*g != NULL &&
           ((*g)->hash != hash || (*g)->sockets != sockets ||
            (*g)->poll.has_dev_login != has_dev_login || !troupe_bytes_equal((*g)->state, state) ||
            strcmp((*g)->caller, caller) != 0))
        g = &(*g)->next;
    return g;
}

static void take_out(struct web *w, struct web_group *group)
{
    struct web_group **g = &w->groups[group->hash % WEB_GROUPS];
    while (*g != group)
        g = &(*g)->next;
    *g = group->next;
}

static void put_in(struct web *w, struct web_group *g, uint64_t hash)
{
    g->hash = hash;
    g->next = w->groups[hash % WEB_GROUPS];
    w->groups[hash % WEB_GROUPS] = g;
}

static bool set_state(struct web_group *g, struct troupe_bytes state)
{
    uint8_t *copy = malloc(state.len + 1);
    if (copy == NULL)
        return false;
    memcpy(copy, state.data, state.len);
    free((void *)(uintptr_t)g->state.data);
    g->state = troupe_bytes(copy, state.len);
    return true;
}

static void free_group(struct web_group *g)
{
    list_remove(&g->again_link);
    arena_close(&g->arena);
    free((void *)(uintptr_t)g->state.data);
    free(g);
}

/* ---- polls ---- */

static void on_polled(struct web_job *e)
{
    struct web_group *g = (struct web_group *)e;
    g->asked = false;
    if (list_is_empty(&g->streams)) {
        take_out(e->web, g);
        free_group(g);
        return;
    }
    for (struct list *l = g->streams.next; l != &g->streams && e->wait_ms > 0; l = l->next)
        http_stream_hold(LIST_ENTRY(l, struct web_stream, group_link)->http, e->wait_ms);
    web__tell(g, &e->request.reply);
}

/* The gateway needs more room than the poll does that it makes. */
static bool make_poll(struct web_group *g)
{
    struct web *w = g->poll.web;
    struct rpc_request made;
    bool made_it = gateway_watch_poll(&w->scratch, g->state, &made);
    if (made_it) {
        arena_reset(&g->arena);
        g->rpc = made;
        g->call = made.calls[0];
        g->rpc.calls = &g->call;
        g->rpc.token = arena_copy(&g->arena, made.token);
        g->rpc.user = arena_copy(&g->arena, made.user);
        g->call.payload = arena_copy(&g->arena, g->call.payload);
        made_it =
            g->rpc.token.data != NULL && g->rpc.user.data != NULL && g->call.payload.data != NULL;
    }
    arena_reset(&w->scratch);
    return made_it;
}

bool web__is_watch(struct web *w, struct troupe_bytes state)
{
    struct rpc_request made;
    return gateway_watch_poll(&w->scratch, state, &made);
}

static void ask(struct web_group *g)
{
    if (!make_poll(g)) { /* no memory: perhaps there is some later */
        g->again_ms = uv_now(&g->poll.web->loop) + 1000;
        list_push(&g->poll.web->again, &g->again_link);
        return;
    }
    g->asked = true;
    atomic_store(&g->left, false);
    web__ask(&g->poll, &g->arena, &g->left);
}

/* Returns whether a stream of the group has read all its output. Otherwise more news would only
 * pile up, as when a client catches up on many missed events. Such a client is usually alone in its
 * group, because hardly any other is at the same position. */
static bool is_awaited(const struct web_group *g)
{
    for (struct list *l = g->streams.next; l != &g->streams; l = l->next)
        if (http_stream_unread(LIST_ENTRY(l, struct web_stream, group_link)->http) == 0)
            return true;
    return false;
}

void web__ask_again(struct web *w, uint64_t now_ms)
{
    for (struct list *l = w->again.next, *next; l != &w->again; l = next) {
        struct web_group *g = LIST_ENTRY(l, struct web_group, again_link);
        next = l->next;
        if (g->again_ms > now_ms || !is_awaited(g))
            continue;
        list_remove(&g->again_link);
        ask(g);
    }
}

void web__renew(struct web *w)
{
    for (size_t i = 0; i < WEB_GROUPS; i++)
        for (struct web_group *g = w->groups[i]; g != NULL; g = g->next)
            atomic_store(&g->left, true);
}

/* ---- streams ---- */

static struct web_group *new_group(struct web *w, struct troupe_bytes state, const char *caller,
                                   bool sockets)
{
    struct web_group *g = calloc(1, sizeof *g);
    if (g == NULL || !set_state(g, state)) {
        free(g);
        return NULL;
    }
    memcpy(g->caller, caller, strlen(caller) + 1);
    arena_init(&g->arena, WEB_POLL_ARENA_BYTES, WEB_ARENA_BYTES_MAX);
    list_init(&g->streams);
    list_init(&g->again_link);
    g->sockets = sockets;
    g->poll.web = w;
    g->poll.of_streams = true;
    g->poll.rpc = &g->rpc;
    g->poll.caller = g->caller;
    g->poll.on_done = on_polled;
    return g;
}

static void join(struct web_group *g, struct web_stream *s)
{
    if (list_is_empty(&g->streams))
        atomic_store(&g->left, false);
    s->group = g;
    list_push(&g->streams, &s->group_link);
}

void web__watch(struct web_stream *s, struct troupe_bytes state, const char *caller)
{
    struct web *w = s->web;
    bool sockets = s->origin != NULL;
    uint64_t hash = hash_of(state, caller, sockets);
    struct web_group *g = *find(w, hash, state, caller, sockets, s->has_dev_login);
    if (g != NULL && g == s->group)
        return;
    bool is_new = g == NULL || gateway_watch_has_new_query(state);
    if (is_new)
        g = new_group(w, state, caller, sockets);
    web__unwatch(s); /* the state may be that of the group which it leaves */
    if (!is_new) {
        join(g, s);
        return;
    }
    if (g == NULL) {
        http_stream_end(s->http); /* the client comes back */
        return;
    }
    g->poll.has_dev_login = s->has_dev_login;
    g->client = s->client;
    g->poll.client = &g->client;
    put_in(w, g, hash);
    join(g, s);
    ask(g);
}

void web__unwatch(struct web_stream *s)
{
    struct web_group *g = s->group;
    if (g == NULL)
        return;
    list_remove(&s->group_link);
    s->group = NULL;
    if (!list_is_empty(&g->streams))
        return;
    atomic_store(&g->left, true); /* then the poll ends soon */
    if (!g->asked) {
        take_out(s->web, g);
        free_group(g);
    }
}

/* The streams go to another group that stands there already. */
static void merge(struct web_group *from, struct web_group *to)
{
    for (struct list *l = from->streams.next; l != &from->streams; l = l->next)
        LIST_ENTRY(l, struct web_stream, group_link)->group = to;
    if (list_is_empty(&to->streams))
        atomic_store(&to->left, false);
    list_splice(&to->streams, &from->streams);
    free_group(from);
}

void web__move(struct web_group *g, struct troupe_bytes state, uint32_t again_ms)
{
    struct web *w = g->poll.web;
    uint64_t hash = hash_of(state, g->caller, g->sockets);
    if (!troupe_bytes_equal(state, g->state)) {
        struct web_group *other =
            *find(w, hash, state, g->caller, g->sockets, g->poll.has_dev_login);
        take_out(w, g);
        if (other != NULL && !gateway_watch_has_new_query(state)) {
            merge(g, other);
            return;
        }
        if (set_state(g, state)) /* else they hear the same once more */
            g->hash = hash;
        put_in(w, g, g->hash);
    }
    if (again_ms == 0 && is_awaited(g)) {
        ask(g);
        return;
    }
    g->again_ms = uv_now(&w->loop) + again_ms;
    list_push(&w->again, &g->again_link);
}
