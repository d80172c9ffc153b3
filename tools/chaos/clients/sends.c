/* Durable sends and reminders. In a round, a thread tells one desk to send tokens to another, and
 * to remind itself of some. Then it waits until all of them have arrived, and looks: each must be
 * there once, and those of the sends in their order. Of a call that was not answered, all may come
 * or none. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "tools/chaos/clients/clients.h"
#include "tools/chaos/clients/desk.h"

enum { SENDERS_N = 6, ORDERS_MAX = 24, ORDER_TOKENS_MAX = 8, LATE_MS_MAX = 3000 };

struct order {
    struct desk_order what;
    bool certain, reminds;
    uint64_t found; /* how many of its tokens are there */
};

struct round {
    char from[64], to[32];
    struct order orders[ORDERS_MAX];
    uint32_t orders_n;
    uint64_t tokens;
};

static atomic_ullong sent_n, reminded_n;

static void give_orders(struct clients *c, struct round *r, uint64_t *dice, struct reply *reply)
{
    while (r->orders_n < ORDERS_MAX && !atomic_load(&c->over)) {
        struct order *o = &r->orders[r->orders_n++];
        *o = (struct order){.reminds = clients_roll(dice, 3) == 0};
        o->what.first = r->tokens + 1;
        o->what.count = 1 + clients_roll(dice, ORDER_TOKENS_MAX) / (o->reminds ? 4 : 1);
        o->what.after_ms = o->reminds ? clients_roll(dice, LATE_MS_MAX) : 0;
        snprintf(o->what.to, sizeof o->what.to, "%s", r->to);
        r->tokens += o->what.count;
        const struct call call = {.load = "sends",
                                  .kind = "desk",
                                  .id = r->from,
                                  .method = o->reminds ? "schedule" : "mail",
                                  .payload = troupe_bytes(&o->what, sizeof o->what)};
        o->certain = clients_call(c, &call, reply);
        for (int i = 0; i < 4; i++)
            clients_think(c, dice);
    }
}

static struct order *order_of(struct round *r, uint64_t token)
{
    for (uint32_t i = 0; i < r->orders_n; i++) {
        const struct desk_order *what = &r->orders[i].what;
        if (token >= what->first && token < what->first + what->count)
            return &r->orders[i];
    }
    return NULL;
}

static void wrong(struct clients *c, const char *desk, const struct desk_entry *e, const char *what)
{
    say_wrong(c, "sends", "desk/%s: the %s %" PRIu64 " %s", desk,
              e->reminded != 0 ? "reminder" : "message", e->token, what);
}

/* Notes which tokens lie on the desk. False: some of them should not. */
static bool count(struct clients *c, struct round *r, const char *desk, bool reminders,
                  const struct reply *reply)
{
    struct desk_entry e;
    uint64_t last = 0, seen[ORDERS_MAX] = {0}; /* a bit for each token */
    uint32_t wrong_n = 0;
    for (size_t at = 0; at + sizeof e <= reply->len; at += sizeof e) {
        memcpy(&e, reply->data + at, sizeof e);
        struct order *o = order_of(r, e.token);
        if (o == NULL || (e.reminded != 0) != reminders || o->reminds != reminders) {
            wrong(c, desk, &e, "is not meant for it");
            wrong_n++;
            continue;
        }
        uint64_t bit = UINT64_C(1) << (e.token - o->what.first), *mask = &seen[o - r->orders];
        bool twice = (*mask & bit) != 0, late = !reminders && o->certain && e.token < last;
        if (twice || late)
            wrong(c, desk, &e, twice ? "has come twice" : "has come after a later one");
        wrong_n += twice || late;
        o->found += !twice;
        *mask |= bit;
        last = o->certain && e.token > last ? e.token : last;
    }
    return wrong_n == 0;
}

/* Whether all that must come has come. An order without an answer comes whole or not at all, and
 * perhaps is still on its way. */
static bool is_complete(const struct round *r, bool reminders)
{
    for (uint32_t i = 0; i < r->orders_n; i++) {
        const struct order *o = &r->orders[i];
        if (o->reminds == reminders && o->found != o->what.count && (o->certain || o->found > 0))
            return false;
    }
    return true;
}

static void await(struct clients *c, struct round *r, bool reminders, struct reply *reply)
{
    const char *desk = reminders ? r->from : r->to;
    const struct call call = {.load = "sends", .kind = "desk", .id = desk, .method = "read"};
    uint64_t since_ns = clients_now_ns();
    for (;;) {
        for (uint32_t i = 0; i < r->orders_n; i++)
            r->orders[i].found = r->orders[i].reminds == reminders ? 0 : r->orders[i].found;
        if (clients_call(c, &call, reply) && !count(c, r, desk, reminders, reply))
            return;
        if (is_complete(r, reminders))
            return;
        if (!clients_are_patient(c, since_ns))
            break;
        clients_pause(100);
    }
    for (uint32_t i = 0; i < r->orders_n; i++) {
        const struct order *o = &r->orders[i];
        if (o->reminds == reminders && o->found < o->what.count && (o->certain || o->found > 0))
            say_wrong(c, "sends",
                      "desk/%s: of the %s %" PRIu64 " to %" PRIu64 " only %" PRIu64
                      " have come in %u s",
                      desk, reminders ? "reminders" : "messages", o->what.first,
                      o->what.first + o->what.count - 1, o->found, c->patience_ms / 1000);
    }
}

static void work(struct clients *c, uint32_t thread)
{
    struct reply reply;
    uint64_t dice = c->seed * 1000 + 300 + thread;
    for (uint32_t n = 0; !atomic_load(&c->over); n++) {
        struct round r = {0};
        snprintf(r.from, sizeof r.from, "s-%s-%u-%u", c->run, thread, n);
        snprintf(r.to, sizeof r.to, "t-%s-%u-%u", c->run, thread, n);
        give_orders(c, &r, &dice, &reply);
        await(c, &r, false, &reply);
        await(c, &r, true, &reply);
        for (uint32_t i = 0; i < r.orders_n; i++)
            atomic_fetch_add(r.orders[i].reminds ? &reminded_n : &sent_n, r.orders[i].found);
    }
}

static void end(struct clients *c)
{
    (void)c;
    say_verdict("sends", sent_n + reminded_n,
                "%llu messages and %llu reminders: each has come once, the messages in order",
                sent_n, reminded_n);
}

const struct load sends_load = {"sends", SENDERS_N, work, end};
