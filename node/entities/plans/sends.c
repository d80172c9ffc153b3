/* The durable sends of one entity that are not executed yet. See plans.h. */
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "common/base/utf8.h"
#include "node/entities/plans/plans.h"
#include "troupe/error.h"
#include "troupe/status.h"

static void give_number(struct plans *p, struct plan_send *s, uint64_t now_ms)
{
    uint64_t by_time = now_ms << PLAN_SEQUENCE_SHIFT;
    p->last_sequence = by_time > p->last_sequence ? by_time : p->last_sequence + 1;
    s->sequence = p->last_sequence;
    s->numbered_ms = now_ms;
}

/* Behind those that have a number, before those that are delayed. */
static void put_in_order(struct plans *p, struct plan_send *s)
{
    struct list *before = &p->sends;
    while (before->prev != &p->sends &&
           LIST_ENTRY(before->prev, struct plan_send, link)->sequence == 0)
        before = before->prev;
    list_push(before, &s->link);
}

static struct troupe_bytes append(struct plan_send *s, size_t *at, struct troupe_bytes bytes)
{
    uint8_t *to = s->data + *at;
    if (bytes.len > 0)
        memcpy(to, bytes.data, bytes.len);
    *at += bytes.len;
    return troupe_bytes(to, bytes.len);
}

static size_t size_of(const struct plan_send *s)
{
    return s->kind.len + s->id.len + s->method.len + s->payload.len;
}

struct plans_usage plans_usage(const struct plans *p)
{
    struct plans_usage used = {0};
    size_t spare_n = PARKED_SENDS_MAX, spare_bytes = PARKED_SENDS_BYTES_MAX;
    for (struct list *l = p->sends.next; l != &p->sends; l = l->next) {
        const struct plan_send *s = LIST_ENTRY(l, struct plan_send, link);
        size_t bytes = size_of(s) + s->behalf.len;
        if ((s->parked || s->retried) && spare_n > 0 && bytes <= spare_bytes) {
            spare_n--;
            spare_bytes -= bytes;
            continue;
        }
        used.sends_n += used.sends_n < PLANNED_SENDS_MAX;
        used.bytes += size_of(s);
        used.overflows |= s->parked;
    }
    if (used.bytes > PLANNED_SENDS_BYTES_MAX)
        used.bytes = PLANNED_SENDS_BYTES_MAX;
    return used;
}

struct plan_send *plans__append_send(struct plans *p, const struct plan_message *m)
{
    size_t bytes = m->kind.len + m->id.len + m->method.len + m->payload.len, at = 0;
    struct plan_send *s = calloc(1, sizeof *s + bytes + m->behalf.len);
    if (s == NULL)
        return NULL;
    s->kind = append(s, &at, m->kind);
    s->id = append(s, &at, m->id);
    s->method = append(s, &at, m->method);
    s->payload = append(s, &at, m->payload);
    s->behalf = append(s, &at, m->behalf);
    s->pair = name_hash(m->kind, m->id);
    s->tag = m->tag;
    list_push(&p->sends, &s->link);
    p->sends_n++;
    p->sends_bytes += bytes;
    return s;
}

int plans_send(struct plans *p, const struct plan_message *m, uint64_t delay_ms, uint64_t now_ms)
{
    size_t bytes = m->kind.len + m->id.len + m->method.len + m->payload.len;
    struct plans_usage used = plans_usage(p);
    if (used.sends_n == PLANNED_SENDS_MAX || bytes > PLANNED_SENDS_BYTES_MAX - used.bytes)
        return TROUPE_ELIMIT;
    struct plan_send *s = plans__append_send(p, m);
    if (s == NULL)
        return TROUPE_ENOMEM;
    s->fresh = true;
    s->added = ++p->sends_added_n;
    if (delay_ms > 0) {
        s->not_before_ms = now_ms + delay_ms;
        return 0;
    }
    list_remove(&s->link);
    give_number(p, s, now_ms);
    put_in_order(p, s);
    return 0;
}

/* Among several that are due the one whose delay has ended first. */
static struct plan_send *due_without_number(const struct plans *p, uint64_t now_ms)
{
    struct plan_send *first = NULL;
    for (struct list *l = p->sends.prev; l != &p->sends; l = l->prev) {
        struct plan_send *s = LIST_ENTRY(l, struct plan_send, link);
        if (s->sequence != 0)
            break;
        if (s->not_before_ms <= now_ms &&
            (first == NULL || s->not_before_ms <= first->not_before_ms))
            first = s;
    }
    return first;
}

bool plans_number_due(struct plans *p, uint64_t now_ms, uint64_t version)
{
    struct plan_send *s;
    bool any = false;
    while ((s = due_without_number(p, now_ms)) != NULL) {
        list_remove(&s->link);
        s->again = false; /* nothing has left under the new number */
        s->not_before_ms = 0;
        give_number(p, s, now_ms);
        s->version = version;
        put_in_order(p, s);
        any = true;
    }
    return any;
}

bool plans__has_to_wait(const struct plans *p, const struct plan_send *s)
{
    for (struct list *l = s->link.prev; l != &p->sends; l = l->prev) {
        const struct plan_send *earlier = LIST_ENTRY(l, struct plan_send, link);
        if (earlier->pair == s->pair && !earlier->parked)
            return true;
    }
    return false;
}

struct plan_send *plans_next_send(const struct plans *p, uint64_t now_ms, uint64_t saved)
{
    for (struct list *l = p->sends.next; l != &p->sends; l = l->next) {
        struct plan_send *s = LIST_ENTRY(l, struct plan_send, link);
        if (s->sequence == 0)
            break;
        if (s->out_until_ms == 0 && !s->parked && !s->fresh && s->version <= saved &&
            s->not_before_ms <= now_ms && !plans__has_to_wait(p, s))
            return s;
    }
    return NULL;
}

struct plan_send *plans_find_send(const struct plans *p, uint64_t sequence)
{
    for (struct list *l = p->sends.next; l != &p->sends && sequence != 0; l = l->next) {
        struct plan_send *s = LIST_ENTRY(l, struct plan_send, link);
        if (s->sequence == sequence)
            return s;
    }
    return NULL;
}

void plans_take_send(struct plans *p, struct plan_send *s)
{
    size_t bytes = size_of(s);
    INVARIANT(p->sends_n > 0 && p->sends_bytes >= bytes);
    list_remove(&s->link);
    p->sends_n--;
    p->sends_bytes -= bytes;
}

void plans_drop_send(struct plans *p, struct plan_send *s)
{
    plans_take_send(p, s);
    free(s);
}

void plans_note_again(struct plans *p, uint64_t now_ms)
{
    p->again = true;
    p->again_ms = now_ms;
}

bool plans_sent_again(struct plans *p, uint64_t now_ms)
{
    if (p->again && p->again_ms == 0)
        p->again_ms = now_ms;
    if (p->again && now_ms > p->again_ms + RECEIPT_SETTLED_S * UINT64_C(1000))
        p->again = false;
    return p->again;
}

void plans_settle_send(struct plans *p, struct plan_send *s, uint64_t version)
{
    plans_take_send(p, s);
    s->version = version;
    list_push(&p->settled, &s->link);
}

void plans_settle_parked(struct plans *p, const struct plan_send *s, uint64_t version)
{
    const struct plan_message address = {.kind = s->kind, .id = s->id, .method = s->method};
    struct plan_send *copy = plans__append_send(p, &address);
    if (copy == NULL)
        return;
    copy->sequence = s->sequence;
    plans_settle_send(p, copy, version);
}

/* Plans with more sends could not be loaded again. */
static bool can_be_parsed_with(const struct plans *p, const struct plan_send *s)
{
    return p->sends_n < PLANNED_SENDS_MAX + PARKED_SENDS_MAX &&
           p->sends_bytes + size_of(s) <= PLANNED_SENDS_BYTES_MAX + PARKED_SENDS_BYTES_MAX;
}

static void put_back(struct plans *p, struct plan_send *s)
{
    struct list *before = p->sends.next;
    for (; before != &p->sends; before = before->next) {
        uint64_t sequence = LIST_ENTRY(before, struct plan_send, link)->sequence;
        if (sequence == 0 || sequence > s->sequence)
            break;
    }
    list_remove(&s->link);
    list_push(before, &s->link);
    p->sends_n++;
    p->sends_bytes += size_of(s);
    s->executed = false;
    s->again = true;
}

/* A later send to the same receiver has replaced the receipt of `s`. */
static bool precedes_settled(const struct plans *p, const struct plan_send *s)
{
    for (struct list *l = s->link.next; l != &p->settled; l = l->next) {
        if (LIST_ENTRY(l, struct plan_send, link)->pair == s->pair)
            return true;
    }
    return false;
}

bool plans_reopen_sends(struct plans *p)
{
    uint32_t before_n = p->sends_n;
    for (struct list *l = p->sends.next; l != &p->sends; l = l->next) {
        struct plan_send *s = LIST_ENTRY(l, struct plan_send, link);
        s->doubted = s->out_until_ms != 0;
    }
    for (struct list *l = p->settled.prev, *prev; l != &p->settled; l = prev) {
        struct plan_send *s = LIST_ENTRY(l, struct plan_send, link);
        prev = l->prev;
        if (s->executed && !precedes_settled(p, s) && can_be_parsed_with(p, s))
            put_back(p, s);
    }
    return p->sends_n > before_n;
}

uint32_t plans_out(const struct plans *p)
{
    uint32_t n = 0;
    for (struct list *l = p->sends.next; l != &p->sends; l = l->next)
        n += LIST_ENTRY(l, struct plan_send, link)->out_until_ms != 0;
    return n;
}

uint32_t plans_find_lost(struct plans *p, uint64_t now_ms)
{
    uint32_t n = 0;
    for (struct list *l = p->sends.next; l != &p->sends; l = l->next) {
        struct plan_send *s = LIST_ENTRY(l, struct plan_send, link);
        if (s->out_until_ms == 0 || s->out_until_ms > now_ms)
            continue;
        s->out_until_ms = 0;
        s->again = true;
        n++;
    }
    return n;
}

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
    name_escape(text, s->error, sizeof s->error);
    if (!utf8_is_valid(troupe_bytes_of(s->error)))
        s->error[0] = '\0';
}

bool plans_overtake(struct plans *p, const struct plan_send *s)
{
    bool any = false;
    for (struct list *l = p->sends.next; l != &s->link; l = l->next) {
        struct plan_send *earlier = LIST_ENTRY(l, struct plan_send, link);
        if (earlier->pair != s->pair || !earlier->unverified)
            continue;
        earlier->unverified = false;
        earlier->status = TROUPE_UNKNOWN;
        any = true;
    }
    return any;
}

void plans_retry_send(struct plans *p, struct plan_send *s, uint64_t now_ms, uint64_t version)
{
    s->attempts = s->faults = 0;
    s->misses = 0;
    if (s->sequence != 0) /* else it is delayed, and was never tried */
        s->not_before_ms = 0;
    if (!s->parked)
        return;
    s->again = s->unverified;
    s->parked = s->unverified = false;
    s->retried = true;
    s->status = 0;
    s->error[0] = '\0';
    s->version = version;
    if (s->again)
        return;
    list_remove(&s->link);
    give_number(p, s, now_ms);
    put_in_order(p, s);
}

void plans_number_above(struct plans *p, const struct plan_send *s, uint64_t above, uint64_t now_ms,
                        uint64_t version)
{
    uint64_t pair = s->pair, old = p->last_sequence;
    p->last_sequence = above > old ? above : old;
    for (struct list *l = p->sends.next, *next; l != &p->sends; l = next) {
        struct plan_send *other = LIST_ENTRY(l, struct plan_send, link);
        next = l->next;
        if (other->sequence == 0 || other->sequence > old)
            break; /* delayed, or done already */
        if (other->pair != pair || other->parked)
            continue;
        list_remove(&other->link);
        give_number(p, other, now_ms);
        put_in_order(p, other);
        other->version = version;
    }
}

void plans_hold_sends(struct plans *p, const struct plan_send *s, uint64_t version)
{
    for (struct list *l = p->sends.next; l != &p->sends; l = l->next) {
        struct plan_send *other = LIST_ENTRY(l, struct plan_send, link);
        if (other->pair == s->pair)
            other->version = version;
    }
}
