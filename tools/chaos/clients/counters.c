/* Counters. Each thread has a ledger of its own and adds to it, one call after the other. So it
 * knows what the count must be: one more with each answer, and perhaps more by those calls that
 * were never answered, each of which counts once at most. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "tools/chaos/clients/clients.h"
#include "tools/chaos/clients/ledger.h"

enum { COUNTERS_N = 24, CALLS_MAX = 200 };

static atomic_ullong checked_n, counters_n;

struct counter {
    char id[64];
    uint64_t count;   /* as last answered */
    uint64_t unknown; /* calls without an answer that may still count */
    uint32_t calls;
};

static void check(struct clients *c, struct counter *k, const struct ledger_reply *r,
                  uint64_t token)
{
    uint64_t least = k->count + (token != 0);
    atomic_fetch_add(&checked_n, 1);
    if (r->count < least || r->count > least + k->unknown)
        say_wrong(c, "counters",
                  "ledger/%s counts %" PRIu64 ", and must count from %" PRIu64 " to %" PRIu64,
                  k->id, r->count, least, least + k->unknown);
    else if (token != 0 && r->value != token)
        say_wrong(c, "counters",
                  "ledger/%s has answered the call %" PRIu64 " with that of %" PRIu64, k->id, token,
                  r->value);
    else
        k->unknown -= r->count - least;
    k->count = r->count;
}

static void add_one(struct clients *c, struct counter *k, struct reply *reply)
{
    struct ledger_reply r;
    const struct ledger_request request = {.token = ++k->calls};
    const struct call call = {.load = "counters",
                              .kind = "ledger",
                              .id = k->id,
                              .method = k->calls % 2 == 0 ? "bump" : "put",
                              .payload = troupe_bytes(&request, sizeof request)};
    if (!clients_call(c, &call, reply) || reply->len != sizeof r) {
        k->unknown++;
        return;
    }
    memcpy(&r, reply->data, sizeof r);
    check(c, k, &r, request.token);
}

/* What was acknowledged is still there, a while later. */
static void look_again(struct clients *c, struct counter *k, struct reply *reply)
{
    struct ledger_reply r;
    const struct ledger_request request = {0};
    const struct call call = {.load = "counters",
                              .kind = "ledger",
                              .id = k->id,
                              .method = "read",
                              .payload = troupe_bytes(&request, sizeof request)};
    if (k->calls == 0)
        return;
    if (!clients_insist(c, &call, reply) || reply->len != sizeof r) {
        say_wrong(c, "counters", "ledger/%s cannot be read: %s", k->id, reply->data);
        return;
    }
    memcpy(&r, reply->data, sizeof r);
    check(c, k, &r, 0);
}

static void work(struct clients *c, uint32_t thread)
{
    struct reply reply;
    struct counter now = {0}, before = {0};
    uint64_t dice = c->seed * 1000 + thread;
    for (uint32_t n = 0; !atomic_load(&c->over); n++) {
        look_again(c, &before, &reply);
        before = now;
        now = (struct counter){0};
        snprintf(now.id, sizeof now.id, "c-%s-%u-%u", c->run, thread, n);
        atomic_fetch_add(&counters_n, 1);
        while (now.calls < CALLS_MAX && !atomic_load(&c->over)) {
            add_one(c, &now, &reply);
            clients_think(c, &dice);
        }
    }
    look_again(c, &before, &reply);
    look_again(c, &now, &reply);
}

static void end(struct clients *c)
{
    (void)c;
    say_verdict("counters", checked_n, "%llu answers of %llu counters: each call has counted once",
                checked_n, counters_n);
}

const struct load counters_load = {"counters", COUNTERS_N, work, end};
