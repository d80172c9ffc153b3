/* Watchers: each thread lays tokens on a desk of its own, and somebody watches its topic. Each
 * event must be the next one; where some are missing, the watcher is told what the desk shows
 * instead, and that never goes back. In the end the watcher has seen everything. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "tools/chaos/clients/clients.h"
#include "tools/chaos/clients/desk.h"
#include "tools/chaos/clients/json_form.h"

enum { WATCHES_N = 6, CALLS_MAX = 300 };

struct watcher {
    struct clients *c;
    char topic[80];
    _Atomic(uint64_t) seen;
};

static atomic_ullong events_n, states_n;

static void on_news(struct troupe_watch *watch, const struct troupe_news *news, void *data)
{
    struct watcher *w = data;
    struct desk_news what = {0};
    uint64_t seen = atomic_load(&w->seen);
    (void)watch;
    if (w->c->json_kinds)
        json_form_read_news(news->payload, &what);
    else if (news->payload.len == sizeof what)
        memcpy(&what, news->payload.data, sizeof what);
    if (news->type == TROUPE_NEWS_EVENT && what.n != seen + 1)
        say_wrong(w->c, "watches", "%s: the event %" PRIu64 " comes after %" PRIu64, w->topic,
                  what.n, seen);
    if (news->type == TROUPE_NEWS_STATE && what.n < seen)
        say_wrong(w->c, "watches", "%s: the view goes back from %" PRIu64 " to %" PRIu64, w->topic,
                  seen, what.n);
    if (news->type == TROUPE_NEWS_END)
        say_wrong(w->c, "watches", "%s: the watch has ended: %s", w->topic, news->message);
    atomic_fetch_add(news->type == TROUPE_NEWS_EVENT ? &events_n : &states_n, 1);
    atomic_store(&w->seen, what.n);
}

/* How many tokens are on the desk at least. */
static uint64_t take_until_full(struct clients *c, const char *id, uint64_t *dice,
                                struct reply *reply)
{
    uint64_t taken = 0;
    for (uint64_t token = 1; token <= CALLS_MAX && !atomic_load(&c->over); token++) {
        const struct call call = {.load = "watches",
                                  .kind = "desk",
                                  .id = id,
                                  .method = "take",
                                  .payload = troupe_bytes(&token, sizeof token)};
        taken += clients_call(c, &call, reply);
        clients_think(c, dice);
    }
    return taken;
}

static void watch_one(struct clients *c, const char *id, uint64_t *dice, struct reply *reply)
{
    struct troupe_watch *watch;
    struct watcher w = {.c = c};
    snprintf(w.topic, sizeof w.topic, "desk:%s", id);
    if (troupe_watch_open(&watch, c->client, w.topic, NULL, TROUPE_WATCH_RESYNC, 0, on_news, &w) !=
        0) {
        say_wrong(c, "watches", "%s cannot be watched", w.topic);
        return;
    }
    uint64_t taken = take_until_full(c, id, dice, reply);
    uint64_t since_ns = clients_now_ns();
    while (atomic_load(&w.seen) < taken && clients_are_patient(c, since_ns))
        clients_pause(20);
    troupe_watch_close(watch);
    if (atomic_load(&w.seen) < taken)
        say_wrong(c, "watches", "%s: only %" PRIu64 " of %" PRIu64 " events have come", w.topic,
                  atomic_load(&w.seen), taken);
}

static void work(struct clients *c, uint32_t thread)
{
    char id[64];
    struct reply reply;
    uint64_t dice = c->seed * 1000 + 200 + thread;
    for (uint32_t n = 0; !atomic_load(&c->over); n++) {
        snprintf(id, sizeof id, "w-%s-%u-%u", c->run, thread, n);
        watch_one(c, id, &dice, &reply);
    }
}

static void end(struct clients *c)
{
    (void)c;
    say_verdict("watches", events_n + states_n,
                "%llu events and %llu views: in order, and no gap that was not told", events_n,
                states_n);
}

const struct load watches_load = {"watches", WATCHES_N, work, end};
