/* See receipts.h. */
#include <stdlib.h>

#include "common/base/invariant.h"
#include "node/plans/entity/plans.h"
#include "troupe/error.h"

/* ---- indexes ---- */

/* Keeps the link's place if it is in the list already. */
static void set_listed(struct list *list, struct list *link, bool listed)
{
    if (!listed)
        list_remove(link);
    else if (list_is_empty(link))
        list_push(list, link);
}

void plans__receipt_changed(struct plans *p, struct plan_receipt *r)
{
    struct treap *ages =
        r->settled && r->until_version == 0 ? &p->settled_receipts : &p->open_receipts;
    p->receipts_n += !r->plan.linked;
    treap_set(&p->receipts, &r->by_sender, r->sender, r->plan.serial);
    if (r->ages != NULL && r->ages != ages)
        treap_remove(r->ages, &r->by_age);
    r->ages = ages;
    treap_set(ages, &r->by_age, r->at_s, r->plan.serial);
    set_listed(&p->lingering_receipts, &r->lingering, r->until_version != 0);
    set_listed(&p->rejected_receipts, &r->rejected, r->rejection != NULL);
    plans__count(p, &r->plan, r->rejection_len, 0);
}

void plans__unlink_receipt(struct plans *p, struct plan_receipt *r)
{
    INVARIANT(p->receipts_n > 0);
    p->receipts_n--;
    treap_remove(&p->receipts, &r->by_sender);
    treap_remove(r->ages, &r->by_age);
    list_remove(&r->lingering);
    list_remove(&r->rejected);
    plans__uncount(p, &r->plan);
}

struct plan_receipt *plans__new_receipt(struct plans *p, uint64_t sender)
{
    struct plan_receipt *r = calloc(1, sizeof *r);
    if (r == NULL)
        return NULL;
    r->sender = sender;
    list_init(&r->lingering);
    list_init(&r->rejected);
    plans__add(p, &r->plan, PLAN_RECEIPT, false);
    return r;
}

void plans__free_receipt(struct plan_receipt *r)
{
    INVARIANT(!r->plan.linked);
    list_remove(&r->plan.added);
    list_remove(&r->plan.change);
    free(r->rejection);
    free(r);
}

struct plan_receipt *plans_find_receipt(const struct plans *p, uint64_t sender)
{
    return p == NULL ? NULL : plans__receipt_of(treap_find(&p->receipts, sender, 0));
}

static struct plan_receipt *find(const struct plans *p, uint64_t sender, uint64_t sequence)
{
    struct plan_receipt *r = plans_find_receipt(p, sender);
    return r != NULL && r->sequence == sequence ? r : NULL;
}

/* ---- looking ---- */

static struct plan_receipt *by_age(const struct treap_node *node)
{
    return TREAP_ENTRY(node, struct plan_receipt, by_age);
}

/* Drops the receipts of one tree that are older than keep_s. */
static void expire(struct plans *p, struct treap *ages, uint32_t now_s, uint32_t keep_s)
{
    struct plan_receipt *r;
    while ((r = by_age(treap_first(ages))) != NULL && (uint64_t)r->at_s + keep_s < now_s) {
        if (!r->settled && r->sequence > p->receipts_from)
            p->receipts_from = r->sequence;
        plans__discard(p, &r->plan);
    }
}

/* A clock that was ahead must not keep the receipts for long. */
static void cap_times(struct plans *p, const struct treap *ages, uint32_t now_s)
{
    for (struct plan_receipt *r; (r = by_age(treap_last(ages))) != NULL && r->at_s > now_s;) {
        r->at_s = now_s;
        plans__receipt_changed(p, r);
    }
}

static bool has_room(struct plans *p, uint32_t limit, uint64_t now_ms)
{
    uint32_t now_s = (uint32_t)(now_ms / 1000);
    if (p->receipts_n >= limit / RECEIPTS_CROWDED_PART) {
        cap_times(p, &p->settled_receipts, now_s);
        cap_times(p, &p->open_receipts, now_s);
    }
    expire(p, &p->settled_receipts, now_s, RECEIPT_SETTLED_S);
    expire(p, &p->open_receipts, now_s, RECEIPT_S);
    if (p->receipts_n >= limit)
        expire(p, &p->open_receipts, now_s, RECEIPT_CROWDED_S);
    return p->receipts_n < limit;
}

enum plans_verdict plans_look(struct plans *p, const struct send_origin *from, uint32_t limit,
                              uint64_t now_ms, uint8_t *status, uint64_t *above)
{
    const struct plan_receipt *r = plans_find_receipt(p, from->sender);
    *above = from->sequence;
    if (from->after != 0 && (r == NULL || r->sequence < from->sequence))
        return r != NULL && r->sequence == from->after && r->status == TROUPE_OK ? PLANS_NEW
                                                                                 : PLANS_EARLY;
    if (p == NULL)
        return PLANS_NEW;
    if (r == NULL && !has_room(p, limit, now_ms))
        return PLANS_FULL;
    if (r == NULL)
        return from->again && from->sequence <= p->receipts_from ? PLANS_FORGOTTEN : PLANS_NEW;
    /* A higher receipt may be from a purged sender of the same name, whose clock was ahead. */
    bool ahead = r->sequence >> PLAN_SEQUENCE_SHIFT > now_ms + PLAN_CLOCK_STEP_MS;
    if (from->sequence < r->sequence && (!from->again || ahead)) {
        *above = r->sequence;
        return PLANS_FORGOTTEN;
    }
    *status = from->sequence == r->sequence ? r->status : TROUPE_OK;
    return from->sequence <= r->sequence ? PLANS_KNOWN : PLANS_NEW;
}

/* ---- noting ---- */

static void forget_rejection(struct plan_receipt *r)
{
    free(r->rejection);
    r->rejection = NULL;
    r->rejection_len = 0;
}

int plans_note(struct plans *p, uint64_t sender, uint64_t sequence, uint8_t status, uint64_t now_ms)
{
    struct plan_receipt *old = plans_find_receipt(p, sender), *r = old;
    if (old == NULL || p->marks_n > 0) { /* a rollback brings the old one back */
        if ((r = plans__new_receipt(p, sender)) == NULL)
            return TROUPE_ENOMEM;
        if (old != NULL)
            plans__discard(p, &old->plan);
    }
    forget_rejection(r);
    r->sequence = sequence;
    r->at_s = (uint32_t)(now_ms / 1000);
    r->status = status;
    r->until_version = 0;
    r->settled = r->predates_failover = false;
    plans__receipt_changed(p, r);
    return 0;
}

void plans_note_rejection(struct plans *p, uint64_t sender, uint64_t sequence,
                          struct rpc_error error)
{
    struct plan_receipt *r = find(p, sender, sequence);
    size_t len = error_stored_size(error);
    size_t limit = p->in_entries ? REJECTIONS_BYTES_MAX : ROW_REJECTIONS_BYTES_MAX;
    if (r == NULL || r->rejection != NULL || len > limit || (r->rejection = malloc(len)) == NULL)
        return;
    while (p->bytes[PLAN_RECEIPT] + len > limit) {
        struct plan_receipt *oldest =
            LIST_ENTRY(p->rejected_receipts.next, struct plan_receipt, rejected);
        forget_rejection(oldest);
        plans__receipt_changed(p, oldest);
    }
    error_store(error, r->rejection);
    r->rejection_len = (uint32_t)len;
    plans__receipt_changed(p, r);
}

struct rpc_error plans_rejection(struct plans *p, uint64_t sender, uint64_t sequence,
                                 enum troupe_status status)
{
    const struct plan_receipt *r = find(p, sender, sequence);
    if (r == NULL || r->rejection == NULL)
        return node_error(status, "already rejected");
    return error_from_stored(status, troupe_bytes(r->rejection, r->rejection_len));
}

/* ---- settling ---- */

static void settle(struct plans *p, struct plan_receipt *r, uint64_t until_version, uint64_t now_ms)
{
    r->settled = true;
    r->at_s = (uint32_t)(now_ms / 1000);
    r->until_version = until_version;
    list_remove(&r->lingering); /* the list stays in order of until_version */
    plans__receipt_changed(p, r);
}

void plans_settle(struct plans *p, const struct send_origin *from, uint64_t version,
                  uint64_t now_ms)
{
    struct plan_receipt *r = find(p, from->sender, from->sequence);
    if (r != NULL)
        settle(p, r, from->again || r->predates_failover ? 0 : version, now_ms);
}

void plans_drop_receipt(struct plans *p, uint64_t sender)
{
    struct plan_receipt *r = plans_find_receipt(p, sender);
    if (r != NULL)
        plans__discard(p, &r->plan);
}

void plans_release_receipts(struct plans *p, uint64_t saved)
{
    while (!list_is_empty(&p->lingering_receipts)) {
        struct plan_receipt *r =
            LIST_ENTRY(p->lingering_receipts.next, struct plan_receipt, lingering);
        if (r->until_version > saved)
            return;
        plans__discard(p, &r->plan);
    }
}

void plans_prolong_receipts(struct plans *p, uint64_t now_ms)
{
    for (struct plan_receipt *r = plans__receipt_of(treap_first(&p->receipts)); r != NULL;
         r = plans__receipt_of(treap_next(&p->receipts, &r->by_sender))) {
        r->predates_failover = true;
        if (r->settled)
            settle(p, r, 0, now_ms);
    }
}
