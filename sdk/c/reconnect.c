/* The clock's care for the routes: dialled when they are wanted, reaped when they are broken, and
 * what was on its way there lost or sent again. */
#include <stdio.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/net/monotonic.h"
#include "sdk/c/engine.h"

/* A connection that has been of use is dialled again at once. Others wait, so that a port that
 * accepts and hangs up does not keep us busy; and a node's, until a call would go there. */
static void plan_redial(struct route *r, uint64_t now_ms)
{
    bool seed = r == r->client->routes;
    r->redial_ms = now_ms;
    if (r->useful) {
        r->useful = false;
        r->redial_failures = 0;
        r->wanted = true;
        return;
    }
    r->redial_failures++;
    if (r->redial_failures % r->addresses.count != 0)
        return; /* the next address has not had its turn */
    r->wanted = seed;
    uint64_t rounds = r->redial_failures / r->addresses.count;
    uint64_t delay = CLIENT_REDIAL_MIN_MS;
    uint64_t most = seed ? CLIENT_REDIAL_MAX_MS : CLIENT_NODE_REDIAL_MAX_MS;
    while (--rounds > 0 && delay < most)
        delay *= 2;
    r->redial_ms += delay < most ? delay : most;
}

/* Keeps the reason for messages. A name without an IPv6 address says so at every second dial; what
 * its IPv4 address said is of more interest. */
static void note_why(struct route *r)
{
    char why[LINK_WHY_BYTES];
    link_why(r->link, why);
    const struct address *now = &r->addresses.items[r->address_now];
    bool second = r->address_now > 0 && strcmp(now[-1].text, now->text) == 0;
    if (!second || r->why[0] == '\0')
        memcpy(r->why, why, sizeof why);
}

/* ---- what was on its way ---- */

void reconnect_fail_lost(struct subbatch *subbatch)
{
    char text[BATCH_TEXT_BYTES];
    if (subbatch->taken_away)
        snprintf(text, sizeof text,
                 "the first node is waiting for its store, and no other node replied within %u ms; "
                 "the call may have been executed",
                 subbatch->batch->timeout_ms);
    else
        snprintf(text, sizeof text,
                 "the connection to %s was lost (%s), and no time is left for another attempt; the "
                 "call may have been executed",
                 route_text(subbatch->on), subbatch->on->why);
    subbatch_fail_todo(subbatch, TROUPE_UNAVAILABLE, text);
}

/* A subbatch that was in flight on a connection that is gone; its place is `done`, or BACKOFF. */
static void lose(struct subbatch *subbatch, bool had_left, uint64_t now_ms, struct list *done)
{
    struct troupe_client *c = subbatch->batch->client;
    char text[BATCH_TEXT_BYTES];
    engine_detach(c, subbatch);
    if (had_left) {
        subbatch_note_lost(subbatch);
        snprintf(text, sizeof text,
                 "the connection to %s was lost (%s); the call may have been executed, and without "
                 "a request id it is not sent again",
                 route_text(subbatch->on), subbatch->on->why);
        subbatch_fail_todo_without_id(subbatch, TROUPE_UNAVAILABLE, text);
    }
    if (subbatch->todo_n > 0 && engine_back_off(c, subbatch, now_ms))
        return;
    if (subbatch->todo_n > 0)
        reconnect_fail_lost(subbatch);
    list_push(done, &subbatch->node);
}

static void after_loss(struct route *r, uint64_t now_ms, struct list *done)
{
    uint64_t sent_bytes = link_sent_bytes(r->link);
    struct list lost;
    list_init(&lost);
    list_splice(&lost, &r->flight);
    while (!list_is_empty(&lost)) {
        struct subbatch *subbatch = LIST_ENTRY(lost.next, struct subbatch, node);
        lose(subbatch, subbatch->frame_position < sent_bytes, now_ms, done);
    }
    INVARIANT(list_is_empty(&r->flight));
}

/* ---- the connection ---- */

static void give_up(struct route *r, const char *why)
{
    pthread_mutex_unlock(&r->client->mu);
    link_break(r->link, why);
    pthread_mutex_lock(&r->client->mu);
}

static void reap(struct route *r, struct list *done)
{
    pthread_mutex_unlock(&r->client->mu);
    link_reap(r->link);
    pthread_mutex_lock(&r->client->mu);
    note_why(r);
    route_lower(r);
    after_loss(r, monotonic_ms(), done);
    plan_redial(r, monotonic_ms());
}

/* Certificates and the token may have been replaced. If new ones are bad, the old ones stay. */
static void read_files(struct troupe_client *c)
{
    bool changed;
    char errmsg[TLS_ERRMSG_BYTES];
    uint64_t now_ms = monotonic_ms();
    engine_look_at_token(c, now_ms);
    if (now_ms - c->files_read_ms < CLIENT_FILES_LOOK_MS)
        return;
    c->files_read_ms = now_ms;
    if (c->tls != NULL)
        tls_context_reload(c->tls, false, &changed, errmsg);
}

static void dial(struct route *r)
{
    r->address_now = r->address_next;
    r->address_next = (r->address_next + 1) % r->addresses.count;
    pthread_mutex_unlock(&r->client->mu);
    read_files(r->client);
    link_set_tls(r->link, r->client->tls, TLS_PORT_CLIENTS);
    int rc = link_dial(r->link, &r->addresses.items[r->address_now]);
    pthread_mutex_lock(&r->client->mu);
    if (rc != 0) {
        note_why(r);
        plan_redial(r, monotonic_ms());
    }
}

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Since when it has owed answers and said nothing, or owed one of them and was not asked how it
 * does: a node that waits for its store may answer some calls, by way of others. UINT64_MAX =
 * neither. */
static uint64_t quiet_since(const struct route *r)
{
    if (r->waits)
        return r->asked_ms;
    if (r->owes_ms == 0 || !r->ready || !route_has_others(r->client))
        return UINT64_MAX;
    uint64_t since_ms = later(link_heard_ms(r->link), r->owes_ms);
    if (list_is_empty(&r->flight))
        return since_ms;
    const struct subbatch *oldest = LIST_ENTRY(r->flight.next, struct subbatch, node);
    uint64_t waits_ms = later(oldest->sent_ms, r->asked_ms);
    return waits_ms < since_ms ? waits_ms : since_ms;
}

/* The question's time is over. One that has said anything meanwhile is there. */
static void end_check(struct route *r)
{
    uint64_t asked_ms = r->check_until_ms - LINK_CONNECT_MS;
    if (!r->ready)
        give_up(r, "the node did not identify itself");
    else if (link_heard_ms(r->link) <= asked_ms)
        give_up(r, "the node has pending calls and did not respond to a health check");
    else
        r->check_until_ms = 0;
}

/* Asks the one that owes answers and is quiet whether it is there; gives up who does not tell. */
static void look_after(struct route *r, uint64_t now_ms)
{
    uint64_t since_ms = quiet_since(r);
    if (r->check_until_ms != 0 && now_ms >= r->check_until_ms)
        end_check(r);
    else if (r->check_until_ms == 0 && since_ms != UINT64_MAX &&
             now_ms >= since_ms + CLIENT_QUIET_MS && !route_check_begin(r, now_ms))
        r->check_until_ms =
            now_ms + LINK_CONNECT_MS; /* no room: its end is waited for all the same */
}

static void reconnect_route(struct route *r, struct list *done)
{
    if (r->silent)
        give_up(r, "nothing received for 10 s");
    r->silent = false;
    look_after(r, monotonic_ms());
    if (link_state(r->link) == LINK_BROKEN)
        reap(r, done);
    bool due = r->wanted && monotonic_ms() >= r->redial_ms;
    if (due && link_state(r->link) == LINK_DOWN && !r->client->closing)
        dial(r);
}

void reconnect_routes(struct troupe_client *c, struct list *done)
{
    for (size_t i = 0; i < c->routes_n; i++) {
        struct route *r = &c->routes[i];
        r->tended = true;
        reconnect_route(r, done);
        r->tended = false;
    }
}

uint64_t reconnect_next_ms(struct troupe_client *c)
{
    uint64_t next = UINT64_MAX;
    for (size_t i = 0; i < c->routes_n; i++) {
        const struct route *r = &c->routes[i];
        bool down = r->wanted && link_state(r->link) == LINK_DOWN;
        if (down && r->redial_ms < next)
            next = r->redial_ms;
        uint64_t since_ms = quiet_since(r);
        if (r->check_until_ms == 0 && since_ms != UINT64_MAX && since_ms + CLIENT_QUIET_MS < next)
            next = since_ms + CLIENT_QUIET_MS;
        if (r->check_until_ms != 0 && r->check_until_ms < next)
            next = r->check_until_ms;
    }
    return next;
}

void reconnect_end(struct troupe_client *c)
{
    pthread_mutex_lock(&c->mu);
    for (size_t i = 0; i < c->routes_n; i++) {
        struct link *link = c->routes[i].link;
        pthread_mutex_unlock(&c->mu);
        link_break(link, "closed");
        if (link_state(link) == LINK_BROKEN)
            link_reap(link);
        pthread_mutex_lock(&c->mu);
    }
    pthread_mutex_unlock(&c->mu);
}
