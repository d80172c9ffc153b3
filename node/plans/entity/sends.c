/* The outbox of one entity: see sends.h. */
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "common/base/utf8.h"
#include "node/plans/entity/plans.h"
#include "troupe/error.h"
#include "troupe/status.h"

/* ---- indexes ---- */

static uint64_t method_hash(const struct plan_send *s)
{
    return name_text_hash(s->kind) * 31 + name_text_hash(s->method);
}

static void set_other(struct plan_send *s, struct treap *other, uint64_t key, uint64_t tie)
{
    if (s->other != NULL && s->other != other)
        treap_remove(s->other, &s->by_other);
    s->other = other;
    if (other != NULL)
        treap_set(other, &s->by_other, key, tie);
}

void plans_send_changed(struct plans *p, struct plan_send *s)
{
    uint64_t serial = s->plan.serial;
    if (!s->plan.linked)
        p->sends_n++;
    treap_set(&p->sends, &s->by_sequence, s->sequence == 0 ? UINT64_MAX : s->sequence, serial);
    if (s->sequence == 0)
        set_other(s, &p->delayed, s->not_before_ms, serial);
    else if (s->parked && s->status == TROUPE_UNIMPLEMENTED)
        set_other(s, &p->missing, method_hash(s), s->sequence);
    else
        set_other(s, NULL, 0, 0);
    if (p->reading == NULL) /* entries come in any order, and are queued at the end */
        recipients__enter(p, s);
    unsigned classes = s->parked          ? 1U << PLANS_PARKED_SENDS
                       : s->sequence != 0 ? 1U << PLANS_DELIVERABLE
                                          : 0;
    plans__count(p, &s->plan, plans__send_bytes(s) + s->behalf.len + strlen(plans_error(s)),
                 classes);
}

void plans__unlink_send(struct plans *p, struct plan_send *s)
{
    INVARIANT(p->sends_n > 0);
    p->sends_n--;
    treap_remove(&p->sends, &s->by_sequence);
    set_other(s, NULL, 0, 0);
    recipients__leave(p, s);
    plans__uncount(p, &s->plan);
}

struct plan_send *plans_find_send(const struct plans *p, uint64_t sequence)
{
    struct plan_send *s =
        TREAP_ENTRY(treap_find(&p->sends, sequence, 0), struct plan_send, by_sequence);
    return s != NULL && s->sequence != 0 ? s : NULL;
}

struct plan_send *plans_send_after(const struct plans *p, const struct plan_send *s)
{
    return TREAP_ENTRY(s == NULL ? treap_first(&p->sends) : treap_next(&p->sends, &s->by_sequence),
                       struct plan_send, by_sequence);
}

bool plans_is_known_missing(const struct plans *p, const struct plan_send *s)
{
    const struct plan_send *first =
        TREAP_ENTRY(treap_find(&p->missing, method_hash(s), 0), struct plan_send, by_other);
    return first != NULL && first->sequence < s->sequence;
}

/* ---- adding and removing ---- */

static struct troupe_bytes append(struct plan_send *s, size_t *at, struct troupe_bytes bytes)
{
    uint8_t *to = s->data + *at;
    if (bytes.len > 0)
        memcpy(to, bytes.data, bytes.len);
    *at += bytes.len;
    return troupe_bytes(to, bytes.len);
}

struct plan_send *plans__new_send(struct plans *p, const struct plan_message *m, bool staged)
{
    size_t at = 0;
    struct plan_send *s = calloc(1, sizeof *s + m->method.len + m->payload.len + m->behalf.len);
    if (s == NULL || !recipients__attach(p, s, m)) {
        free(s);
        return NULL;
    }
    s->method = append(s, &at, m->method);
    s->payload = append(s, &at, m->payload);
    s->behalf = append(s, &at, m->behalf);
    s->trace = m->trace;
    s->tag = m->tag;
    list_init(&s->link);
    list_init(&s->flight);
    plans__add(p, &s->plan, PLAN_SEND, staged);
    return s;
}

void plans__free_send(struct plans *p, struct plan_send *s)
{
    INVARIANT(!s->plan.linked && list_is_empty(&s->link));
    list_remove(&s->plan.added);
    list_remove(&s->plan.change);
    recipients__detach(p, s);
    free(s->error);
    free(s);
}

void plans_drop_send(struct plans *p, struct plan_send *s)
{
    plans__discard(p, &s->plan);
}

void plans__await_version(struct plans *p, struct plan_send *s, uint64_t version)
{
    s->version = version;
    if (version > p->sends_version)
        p->sends_version = version;
}

/* ---- numbers ---- */

/* Gives the send a number above all others, which puts it at the end of its recipient's queue. */
static void give_number(struct plans *p, struct plan_send *s, uint64_t now_ms)
{
    uint64_t by_time = now_ms << PLAN_SEQUENCE_SHIFT;
    recipients__leave(p, s);
    p->last_sequence = by_time > p->last_sequence ? by_time : p->last_sequence + 1;
    s->sequence = p->last_sequence;
    s->after = 0;
}

int plans_send(struct plans *p, const struct plan_message *m, uint64_t delay_ms, uint64_t now_ms)
{
    struct plan_send *s = plans__new_send(p, m, true);
    if (s == NULL)
        return TROUPE_ENOMEM;
    if (delay_ms > 0)
        s->not_before_ms = now_ms + delay_ms;
    else
        give_number(p, s, now_ms);
    plans_send_changed(p, s);
    return 0;
}

bool plans_number_due(struct plans *p, uint64_t now_ms, uint64_t version, size_t bytes_max)
{
    size_t bytes = 0;
    while (treap_min(&p->delayed) <= now_ms && bytes < bytes_max) {
        struct plan_send *s = TREAP_ENTRY(treap_first(&p->delayed), struct plan_send, by_other);
        s->again = false; /* nothing has left under the new number */
        s->not_before_ms = 0;
        give_number(p, s, now_ms);
        plans__await_version(p, s, version);
        plans_send_changed(p, s);
        bytes += s->plan.bytes + PLAN_STORED_BYTES;
    }
    return bytes > 0;
}

void plans_number_above(struct plans *p, const struct plan_send *s, uint64_t above, uint64_t now_ms,
                        uint64_t version)
{
    struct plan_recipient *r = s->recipient;
    if (above > p->last_sequence)
        p->last_sequence = above;
    for (uint32_t left = r->queue_n; left > 0; left--) {
        struct plan_send *first = plans__send_at(r->queue.next);
        give_number(p, first, now_ms);
        plans__await_version(p, first, version);
        plans_send_changed(p, first);
    }
}

/* ---- failures ---- */

static bool is_fault(uint8_t status)
{
    return status == TROUPE_INTERNAL || status == TROUPE_DATA_LOSS;
}

void plans_send_failed(struct plan_send *s, uint8_t status, uint64_t now_ms)
{
    s->status = status;
    s->attempts += s->attempts < UINT32_MAX;
    s->faults += is_fault(status);
    s->parked |= s->faults >= PLAN_ATTEMPTS_MAX;
    s->not_before_ms = now_ms + plans__pause_ms(s->attempts, SEND_PAUSE_MS_MIN);
}

void plans_set_error(struct plan_send *s, struct troupe_bytes text)
{
    char error[SEND_ERROR_BYTES];
    name_escape(text, error, sizeof error);
    size_t len = utf8_is_valid(troupe_bytes_of(error)) ? strlen(error) : 0;
    free(s->error);
    s->error = len == 0 ? NULL : malloc(len + 1);
    if (s->error != NULL)
        memcpy(s->error, error, len + 1);
}

bool plans_overtake(struct plans *p, const struct plan_send *s)
{
    struct list *unverified = &s->recipient->unverified;
    bool any = false;
    for (struct list *l = unverified->next, *next; l != unverified; l = next) {
        struct plan_send *earlier = plans__send_at(l);
        next = l->next;
        if (earlier->sequence > s->sequence)
            continue;
        earlier->unverified = false;
        earlier->status = TROUPE_UNKNOWN;
        plans_send_changed(p, earlier);
        any = true;
    }
    return any;
}

static void unpark(struct plans *p, struct plan_send *s, uint64_t now_ms, uint64_t version)
{
    s->again = s->unverified;
    s->parked = s->unverified = false;
    s->retried = true;
    s->status = 0;
    plans_set_error(s, troupe_bytes_of(""));
    plans__await_version(p, s, version);
    if (!s->again)
        give_number(p, s, now_ms);
}

void plans_retry_send(struct plans *p, struct plan_send *s, uint64_t now_ms, uint64_t version)
{
    s->attempts = s->faults = 0;
    s->misses = 0;
    if (s->sequence != 0) /* else it is delayed, and was never tried */
        s->not_before_ms = 0;
    if (s->parked)
        unpark(p, s, now_ms, version);
    plans_send_changed(p, s);
}
