/* Decides which send leaves next: see sends.h.
 *
 * Each recipient has a queue, of which a prefix is in flight. Its *candidate* is the first send
 * that is not. A recipient with a candidate waits in one of three places: in `unsaved` for a
 * commit, in `paused` for the end of a retry delay, or in `ready` for its turn.
 *
 * The flights of all recipients together are limited. An attempt that has been silent for
 * SEND_SILENT_MS stops counting, so that a few dead recipients cannot hold up the others. */
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "node/plans/entity/plans.h"

enum { FIRST_WINDOW = 4, QUICK_MS = 250 };

static uint64_t min64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t max64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* ---- where a recipient waits ---- */

static struct plan_send *candidate(const struct plans *p, struct plan_recipient *r)
{
    struct list *l = r->last_sent == NULL ? r->queue.next : r->last_sent->link.next;
    for (; l != &r->queue && plans__send_at(l)->out_until_ms != 0; l = l->next)
        r->last_sent = plans__send_at(l);
    if (l == &r->queue || plans__send_at(l)->plan.fresh)
        return NULL;
    const struct plan_send *previous = r->last_sent;
    bool waits = previous != NULL && (previous->is_single || previous->doubted ||
                                      r->flights_n >= min64(r->window, p->limits.window));
    return waits ? NULL : plans__send_at(l);
}

static uint64_t version_of(const struct plans *p, const struct plan_send *s)
{
    return max64(s->version, max64(s->recipient->version, p->held_version));
}

static void unplace(struct plans *p, struct plan_recipient *r)
{
    list_remove(&r->turn);
    treap_remove(&p->paused, &r->by_pause);
    r->is_ready = false;
}

static void make_ready(struct plans *p, struct plan_recipient *r)
{
    unplace(p, r);
    list_push(&p->ready, &r->turn);
    r->is_ready = true;
}

/* A recipient that stays ready keeps its turn. */
static void place(struct plans *p, struct plan_recipient *r)
{
    const struct plan_send *s = candidate(p, r);
    uint64_t version = s == NULL ? 0 : version_of(p, s);
    if (s != NULL && version <= p->saved && s->not_before_ms == 0) {
        if (!r->is_ready)
            make_ready(p, r);
        return;
    }
    unplace(p, r);
    if (s == NULL)
        return;
    if (version <= p->saved) {
        treap_set(&p->paused, &r->by_pause, s->not_before_ms, r->by_name.tie);
        return;
    }
    p->unsaved_version = list_is_empty(&p->unsaved) ? version : min64(version, p->unsaved_version);
    list_push(&p->unsaved, &r->turn);
}

/* ---- recipients ---- */

static struct plan_recipient *recipient_of(const struct treap_node *node)
{
    return TREAP_ENTRY(node, struct plan_recipient, by_name);
}

static bool has_name(const struct plan_recipient *r, const struct plan_message *m)
{
    return r->kind_len == m->kind.len && r->id_len == m->id.len &&
           memcmp(r->names, m->kind.data, m->kind.len) == 0 &&
           memcmp(r->names + m->kind.len, m->id.data, m->id.len) == 0;
}

static struct plan_recipient *add_recipient(struct plans *p, const struct plan_message *m,
                                            uint64_t hash)
{
    INVARIANT(m->kind.len <= UINT8_MAX && m->id.len <= UINT8_MAX);
    struct plan_recipient *r = calloc(1, sizeof *r + m->kind.len + m->id.len);
    if (r == NULL)
        return NULL;
    r->kind_len = (uint8_t)m->kind.len;
    r->id_len = (uint8_t)m->id.len;
    memcpy(r->names, m->kind.data, m->kind.len);
    memcpy(r->names + m->kind.len, m->id.data, m->id.len);
    list_init(&r->turn);
    list_init(&r->queue);
    list_init(&r->unverified);
    r->window = FIRST_WINDOW;
    treap_set(&p->recipients, &r->by_name, hash, ++p->last_recipient);
    p->recipients_n++;
    return r;
}

bool recipients__attach(struct plans *p, struct plan_send *s, const struct plan_message *m)
{
    uint64_t hash = name_hash(m->kind, m->id);
    struct plan_recipient *r = recipient_of(treap_find(&p->recipients, hash, 0));
    while (r != NULL && !has_name(r, m))
        r = recipient_of(treap_find(&p->recipients, hash, r->by_name.tie));
    if (r == NULL && (r = add_recipient(p, m, hash)) == NULL)
        return false;
    r->users_n++;
    s->recipient = r;
    s->kind = troupe_bytes(r->names, r->kind_len);
    s->id = troupe_bytes(r->names + r->kind_len, r->id_len);
    return true;
}

void recipients__detach(struct plans *p, struct plan_send *s)
{
    struct plan_recipient *r = s->recipient;
    if (--r->users_n > 0)
        return;
    INVARIANT(r->queue_n == 0 && r->flights_n == 0 && list_is_empty(&r->turn));
    treap_remove(&p->recipients, &r->by_name);
    p->recipients_n--;
    free(r);
}

const struct plan_send *plans_most_delayed(const struct plans *p)
{
    const struct plan_recipient *most = NULL;
    for (const struct treap_node *n = treap_first(&p->recipients); n != NULL;
         n = treap_next(&p->recipients, n)) {
        if (recipient_of(n)->queue_n > (most == NULL ? 0 : most->queue_n))
            most = recipient_of(n);
    }
    return most == NULL ? NULL : plans__send_at(most->queue.next);
}

/* ---- flights ---- */

static struct plan_send *flight_at(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct plan_send, flight);
}

static uint64_t began_ms(const struct plan_send *s)
{
    return s->out_until_ms - SEND_LOST_MS;
}

static void uncount_flight(struct plans *p, struct plan_send *s)
{
    list_remove(&s->flight);
    p->counted_n -= !s->is_silent;
    p->counted_bytes -= s->is_silent ? 0 : plans__send_bytes(s);
}

static void land(struct plans *p, struct plan_send *s)
{
    if (s->out_until_ms == 0)
        return;
    uncount_flight(p, s);
    s->out_until_ms = 0;
    s->recipient->flights_n--;
    p->flights_n--;
}

void plans_begin_flight(struct plans *p, struct plan_send *s, uint64_t now_ms)
{
    const struct plan_send *previous = plans_predecessor(s);
    INVARIANT(s->is_queued && s->out_until_ms == 0);
    s->after = previous == NULL ? 0 : previous->sequence;
    s->out_until_ms = now_ms + SEND_LOST_MS;
    s->doubted = s->is_silent = false;
    list_push(&p->flights, &s->flight);
    s->recipient->flights_n++;
    p->flights_n++;
    p->counted_n++;
    p->counted_bytes += plans__send_bytes(s);
    unplace(p, s->recipient); /* the other recipients go first */
    place(p, s->recipient);
}

/* The receiver's callers wait behind the sends in flight, so these should take about a second. */
void plans_adapt_window(struct plans *p, const struct plan_send *s, uint64_t now_ms)
{
    struct plan_recipient *r = s->recipient;
    if (now_ms >= began_ms(s) + SEND_SILENT_MS)
        r->window = (r->window + 1) / 2;
    else if (r->window < p->limits.window)
        r->window += now_ms < began_ms(s) + QUICK_MS ? 3 : 1;
}

void plans_send_singly(struct plans *p, const struct plan_send *s)
{
    s->recipient->window = 1;
    place(p, s->recipient);
}

void plans_end_flight(struct plans *p, struct plan_send *s)
{
    land(p, s);
    s->recipient->last_sent = NULL;
    plans_send_singly(p, s);
}

uint32_t plans_find_lost(struct plans *p, uint64_t now_ms)
{
    struct list *lists[] = {&p->silent, &p->flights};
    uint32_t n = 0;
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        for (; !list_is_empty(lists[i]) && flight_at(lists[i]->next)->out_until_ms <= now_ms; n++) {
            flight_at(lists[i]->next)->again = true;
            plans_end_flight(p, flight_at(lists[i]->next));
        }
    }
    return n;
}

bool plans_is_retrying(const struct plans *p)
{
    for (const struct list *l = p->flights.next; l != &p->flights; l = l->next) {
        if (flight_at(l)->attempts > 0)
            return true;
    }
    return false;
}

uint64_t plans_last_flight_ms(const struct plans *p)
{
    const struct list *flights = list_is_empty(&p->flights) ? &p->silent : &p->flights;
    return list_is_empty(flights) ? 0 : began_ms(flight_at(flights->prev));
}

static bool is_full(const struct plans *p)
{
    return p->counted_n >= p->limits.flights_max || p->counted_bytes >= p->limits.bytes_max;
}

static void uncount_silent(struct plans *p, uint64_t now_ms)
{
    while (is_full(p) && began_ms(flight_at(p->flights.next)) + SEND_SILENT_MS <= now_ms) {
        struct plan_send *s = flight_at(p->flights.next);
        uncount_flight(p, s);
        s->is_silent = true;
        list_push(&p->silent, &s->flight);
        if (s->recipient->answered_ms + SEND_SILENT_MS <= now_ms)
            plans_send_singly(p, s);
    }
}

/* ---- queues ---- */

struct plan_send *plans_predecessor(const struct plan_send *s)
{
    return !s->is_queued || s->link.prev == &s->recipient->queue ? NULL
                                                                 : plans__send_at(s->link.prev);
}

/* Nearly every send belongs at the end. One that was settled or parked belongs near the start. */
static void enqueue(struct plan_recipient *r, struct plan_send *s)
{
    struct list *before = &r->queue;
    if (r->queue_n > 0 && plans__send_at(r->queue.prev)->sequence > s->sequence) {
        before = r->queue.next;
        while (plans__send_at(before)->sequence < s->sequence)
            before = before->next;
        r->last_sent = NULL;
    }
    list_push(before, &s->link);
    r->queue_n++;
    s->is_queued = true;
}

static void dequeue(struct plans *p, struct plan_send *s)
{
    struct plan_recipient *r = s->recipient;
    land(p, s);
    if (r->last_sent == s)
        r->last_sent = NULL;
    list_remove(&s->link);
    r->queue_n -= s->is_queued;
    s->is_queued = false;
}

void recipients__enter(struct plans *p, struct plan_send *s)
{
    bool is_deliverable = s->sequence != 0 && !s->parked;
    if (!is_deliverable || !s->is_queued)
        dequeue(p, s);
    if (is_deliverable && !s->is_queued)
        enqueue(s->recipient, s);
    else if (!is_deliverable && s->unverified)
        list_push(&s->recipient->unverified, &s->link);
    place(p, s->recipient);
}

void recipients__leave(struct plans *p, struct plan_send *s)
{
    dequeue(p, s);
    place(p, s->recipient);
}

void plans_hold_sends(struct plans *p, const struct plan_send *s, uint64_t version)
{
    s->recipient->version = version;
    p->sends_version = max64(version, p->sends_version);
    place(p, s->recipient);
}

void plans_hold_all_sends(struct plans *p, uint64_t version)
{
    p->held_version = version;
    p->sends_version = max64(version, p->sends_version);
}

/* ---- the next send ---- */

static struct plan_recipient *first_of(const struct list *turns)
{
    return LIST_ENTRY(turns->next, struct plan_recipient, turn);
}

static void end_waits(struct plans *p, uint64_t now_ms)
{
    struct list unsaved;
    list_init(&unsaved);
    if (p->unsaved_version <= p->saved)
        list_splice(&unsaved, &p->unsaved);
    while (!list_is_empty(&unsaved))
        place(p, first_of(&unsaved));
    while (treap_min(&p->paused) <= now_ms)
        make_ready(p, TREAP_ENTRY(treap_first(&p->paused), struct plan_recipient, by_pause));
}

struct plan_send *plans_next_send(struct plans *p, uint64_t now_ms, uint64_t saved)
{
    p->saved = saved;
    end_waits(p, now_ms);
    while (!list_is_empty(&p->ready)) {
        uncount_silent(p, now_ms);
        if (is_full(p) || list_is_empty(&p->ready))
            break;
        struct plan_recipient *r = first_of(&p->ready);
        struct plan_send *s = candidate(p, r);
        if (s != NULL && version_of(p, s) <= saved && s->not_before_ms <= now_ms)
            return s;
        place(p, r);
    }
    return NULL;
}

uint64_t recipients__next_ms(const struct plans *p, uint64_t saved)
{
    bool is_saved = !list_is_empty(&p->unsaved) && p->unsaved_version <= saved;
    uint64_t next = !list_is_empty(&p->ready) || is_saved ? 0 : treap_min(&p->paused);
    if (is_full(p))
        next = max64(next, began_ms(flight_at(p->flights.next)) + SEND_SILENT_MS);
    if (!list_is_empty(&p->silent))
        next = min64(next, flight_at(p->silent.next)->out_until_ms);
    if (!list_is_empty(&p->flights))
        next = min64(next, flight_at(p->flights.next)->out_until_ms);
    return next;
}
