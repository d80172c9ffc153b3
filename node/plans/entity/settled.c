/* Finished sends, until their removal is saved and their receiver has been told: see sends.h. */
#include "common/base/invariant.h"
#include "node/plans/entity/plans.h"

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

/* ---- settling ---- */

static size_t memory_of(const struct plan_send *s)
{
    return sizeof *s + s->payload.len + s->behalf.len;
}

static void enter(struct plans *p, struct plan_send *s, uint64_t version)
{
    plans__await_version(p, s, version);
    list_push(&p->settled, &s->link);
    s->recipient->settled_n++;
    p->settled_memory += memory_of(s);
}

static void leave(struct plans *p, struct plan_send *s)
{
    list_remove(&s->link);
    s->recipient->settled_n--;
    p->settled_memory -= memory_of(s);
}

void plans_settle_send(struct plans *p, struct plan_send *s, uint64_t version)
{
    INVARIANT(p->marks_n == 0); /* a rollback does not restore sends */
    plans__unlink_send(p, s);
    plans__note_removal(p, &s->plan);
    enter(p, s, version);
}

uint32_t plans_settle_executed(struct plans *p, struct plan_send *s, uint64_t version,
                               uint64_t mono_ms)
{
    struct plan_send *first = s, *earlier;
    uint32_t n = 1;
    for (; (earlier = plans_predecessor(first)) != NULL && earlier->sequence == first->after; n++)
        first = earlier;
    for (uint32_t i = 0; i < n; i++) {
        struct plan_send *done = first;
        if (done != s) {
            first = plans__send_at(done->link.next);
            if (done->again &&
                done->out_until_ms != 0) /* an earlier attempt may have been the one */
                plans_note_again(p, mono_ms);
        }
        done->executed = true;
        plans_settle_send(p, done, version);
    }
    return n;
}

void plans_settle_parked(struct plans *p, const struct plan_send *s, uint64_t version)
{
    const struct plan_message address = {.kind = s->kind, .id = s->id, .method = s->method};
    struct plan_send *copy = plans__new_send(p, &address, false);
    if (copy == NULL)
        return;
    copy->sequence = s->sequence;
    enter(p, copy, version);
}

struct plan_send *plans_next_settled(const struct plans *p, uint64_t saved, bool *is_last)
{
    struct plan_send *s = list_is_empty(&p->settled) ? NULL : plans__send_at(p->settled.next);
    if (s == NULL || s->version > saved || p->held_version > saved)
        return NULL;
    *is_last = s->recipient->settled_n == 1 && s->recipient->queue_n == 0;
    return s;
}

void plans_forget_settled(struct plans *p, struct plan_send *s)
{
    leave(p, s);
    plans__free_send(p, s);
}

/* ---- after a failover ---- */

static void doubt_all(struct list *flights)
{
    for (struct list *l = flights->next; l != flights; l = l->next) {
        struct plan_send *s = LIST_ENTRY(l, struct plan_send, flight);
        s->doubted |= !s->is_single;
    }
}

/* Reopening skips two kinds of settled sends. One that leaves no receipt would run again. So would
 * one whose receipt was replaced by that of a later send, which itself stays settled. */
bool plans_reopen_sends(struct plans *p)
{
    uint32_t before_n = p->sends_n;
    doubt_all(&p->flights);
    doubt_all(&p->silent);
    for (struct list *l = p->settled.next; l != &p->settled; l = l->next)
        plans__send_at(l)->recipient->keeps_settled = false;
    for (struct list *l = p->settled.prev, *prev; l != &p->settled; l = prev) {
        struct plan_send *s = plans__send_at(l);
        prev = l->prev;
        s->recipient->keeps_settled |= !s->executed;
        if (s->recipient->keeps_settled || s->is_single)
            continue;
        leave(p, s);
        s->executed = false;
        s->again = true;
        s->after = 0;
        plans_send_changed(p, s);
    }
    return p->sends_n > before_n;
}
