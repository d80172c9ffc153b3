/* The client's own thread: what happens because time passes. Deadlines, second attempts, and the
 * connections (reconnect.c). It sleeps until the earliest of these, or until it is kicked. */
#include <stdio.h>

#include "common/base/invariant.h"
#include "common/net/monotonic.h"
#include "sdk/c/engine.h"
#include "sdk/c/split.h"

/* Ten minutes; when there is nothing to wait for. */
enum { IDLE_MS = 600000 };

/* ---- deadlines ---- */

static void no_node_text(const struct subbatch *subbatch, char text[BATCH_TEXT_BYTES])
{
    const struct troupe_client *c = subbatch->batch->client;
    const char *why = c->routes[0].why;
    snprintf(
        text, BATCH_TEXT_BYTES, "no node is reachable at %.400s%s%s%s; is it running?%s",
        c->addresses_text, why[0] == '\0' ? "" : " (", why, why[0] == '\0' ? "" : ")",
        subbatch->maybe_executed
            ? " The call was in flight when the connection was lost and may have been executed."
            : "");
}

/* The deadline has passed: todo gets its last word. */
static void expire(struct troupe_client *c, struct subbatch *subbatch)
{
    char text[BATCH_TEXT_BYTES];
    struct route *any = subbatch->way == c->routes ? subbatch->way : route_any(c);
    if (subbatch->answered) {
        subbatch->todo_n = 0; /* what the node said last stands */
    } else if (subbatch->state != SUBBATCH_FLIGHT && (any == NULL || !any->ready)) {
        no_node_text(subbatch, text);
        subbatch_fail_todo(subbatch, TROUPE_UNAVAILABLE, text);
    } else if (subbatch->maybe_executed) {
        reconnect_fail_lost(
            subbatch); /* an earlier attempt says more than that this one came to nothing */
    } else if (subbatch->state == SUBBATCH_FLIGHT) {
        snprintf(text, sizeof text,
                 "no answer from %s within %u ms; the call may have been executed",
                 route_text(subbatch->on), subbatch->batch->timeout_ms);
        subbatch_fail_todo(subbatch, TROUPE_DEADLINE_EXCEEDED, text);
    } else {
        snprintf(text, sizeof text,
                 "not sent within %u ms: too many other batches were queued; send fewer at a time "
                 "or increase the timeout",
                 subbatch->batch->timeout_ms);
        subbatch_fail_todo(subbatch, TROUPE_DEADLINE_EXCEEDED, text);
    }
}

/* Nothing has been heard since this subbatch was sent, and for long: the peer may be gone without a
 * word. TCP itself would notice after a quarter of an hour. */
static bool is_silent(const struct subbatch *subbatch, uint64_t now_ms)
{
    uint64_t heard_ms = link_heard_ms(subbatch->on->link);
    uint64_t since_ms = heard_ms > subbatch->sent_ms ? heard_ms : subbatch->sent_ms;
    return now_ms >= since_ms + CLIENT_SILENCE_MS;
}

static void run_due(struct troupe_client *c, uint64_t now_ms, struct list *done)
{
    struct due *first;
    while ((first = due_first(&c->due)) != NULL && first->at_ms <= now_ms) {
        struct subbatch *subbatch = LIST_ENTRY(first, struct subbatch, due);
        bool flies = subbatch->state == SUBBATCH_FLIGHT;
        if (flies && link_state(subbatch->on->link) == LINK_BROKEN)
            return; /* lost, first; the clock has been kicked */
        if (subbatch->state == SUBBATCH_BACKOFF && now_ms < subbatch->batch->deadline_ms) {
            engine_detach(c, subbatch);
            split_again(subbatch);
            engine_enqueue(c, subbatch, true);
            continue;
        }
        if (flies && is_silent(subbatch, now_ms)) {
            subbatch->on->silent = true;
            engine_kick_clock(c);
        }
        engine_detach(c, subbatch);
        expire(c, subbatch);
        list_push(done, &subbatch->node);
    }
}

/* ---- the thread ---- */

static void deliver_all(struct list *done)
{
    struct list *node;
    while ((node = list_pop(done)) != NULL)
        engine_deliver(LIST_ENTRY(node, struct subbatch, node));
}

static void cancel_all(struct troupe_client *c, struct list *done)
{
    struct due *first;
    while ((first = due_first(&c->due)) != NULL) {
        struct subbatch *subbatch = LIST_ENTRY(first, struct subbatch, due);
        engine_detach(c, subbatch);
        subbatch_fail_todo(subbatch, TROUPE_CANCELLED,
                           "the client was closed before a reply arrived");
        list_push(done, &subbatch->node);
    }
    INVARIANT(c->waiting_n == 0 && c->in_flight_n == 0);
}

static void sleep_until_due(struct troupe_client *c)
{
    struct due *first = due_first(&c->due);
    uint64_t wake_ms = first != NULL ? first->at_ms : monotonic_ms() + IDLE_MS;
    uint64_t reconnect_ms = reconnect_next_ms(c);
    if (reconnect_ms < wake_ms)
        wake_ms = reconnect_ms;
    if (c->watching.retry_ms < wake_ms)
        wake_ms = c->watching.retry_ms;
    c->clock_wakes_ms = wake_ms;
    struct timespec until = {.tv_sec = (time_t)(wake_ms / 1000),
                             .tv_nsec = (long)(wake_ms % 1000) * 1000000};
    int rc = 0;
    while (!c->clock_kicked && rc == 0)
        rc = pthread_cond_timedwait(&c->clock_cond, &c->mu, &until);
    c->clock_kicked = false;
    c->clock_wakes_ms = 0; /* awake: nobody needs to kick */
}

/* One round of everything; callbacks run without mu. */
static void tick(struct troupe_client *c)
{
    struct list done;
    list_init(&done);
    reconnect_routes(c, &done);
    run_due(c, monotonic_ms(), &done);
    engine_pump(c);
    engine_unlock(c);
    deliver_all(&done);
    watching_pump(c);
    pthread_mutex_lock(&c->mu);
}

void *clock_main(void *data)
{
    struct troupe_client *c = data;
    struct list done;
    list_init(&done);
    pthread_mutex_lock(&c->mu);
    while (!c->closing) {
        tick(c);
        if (!c->closing)
            sleep_until_due(c);
    }
    pthread_mutex_unlock(&c->mu);
    reconnect_end(c);
    pthread_mutex_lock(&c->mu);
    cancel_all(c, &done);
    pthread_mutex_unlock(&c->mu);
    deliver_all(&done);
    return NULL;
}
