/* Receipts of durable sends: of each sender the last one that this entity has executed or refused.
 * Since a sender has one send under way to a receiver, and in order, that is all there is to know.
 *
 * A receipt goes when its sender says that it will not ask again. One that was sent twice is kept a
 * little longer, for the other message may be on its way still. A sender may also go without a word
 * (its node dies), so receipts end with time; then a question that comes later still has no answer,
 * and `receipts_from` knows that. For joint sends, see plans_settle_joint. */
#include <stdlib.h>

#include "common/base/invariant.h"
#include "node/entities/plans/plans.h"
#include "troupe/error.h"

static struct plan_receipt *find(const struct plans *p, uint64_t sender)
{
    for (uint32_t i = 0; i < p->receipts_n; i++) {
        if (p->receipts[i].sender == sender)
            return &p->receipts[i];
    }
    return NULL;
}

static void drop(struct plans *p, struct plan_receipt *r)
{
    INVARIANT(p->receipts_n > 0);
    if (r->status != TROUPE_OK)
        plans__forget_rejection(p, r->sender);
    *r = p->receipts[--p->receipts_n];
}

/* Drops what is older than that. */
static void expire(struct plans *p, uint32_t now_s, uint32_t keep_s)
{
    for (uint32_t i = p->receipts_n; i-- > 0;) {
        struct plan_receipt *r = &p->receipts[i];
        if (r->at_s > now_s && p->receipts_n >= RECEIPTS_MANY)
            r->at_s = now_s; /* a clock that was ahead must not keep the list full */
        uint32_t age_s = now_s > r->at_s ? now_s - r->at_s : 0;
        if (age_s <= (r->settled && r->until_version == 0 ? RECEIPT_SETTLED_S : keep_s))
            continue;
        if (!r->settled && r->sequence > p->receipts_from)
            p->receipts_from = r->sequence;
        drop(p, r);
    }
}

static bool has_room(struct plans *p, uint64_t now_ms)
{
    uint32_t now_s = (uint32_t)(now_ms / 1000);
    expire(p, now_s, RECEIPT_S);
    if (p->receipts_n == RECEIPTS_MAX)
        expire(p, now_s, RECEIPT_CROWDED_S);
    return p->receipts_n < RECEIPTS_MAX;
}

enum plans_verdict plans_look(struct plans *p, uint64_t sender, uint64_t sequence, bool again,
                              uint64_t now_ms, uint8_t *status, uint64_t *above)
{
    *above = sequence;
    const struct plan_receipt *r = find(p, sender);
    if (r == NULL && !has_room(p, now_ms))
        return PLANS_FULL;
    if (r == NULL)
        return again && sequence <= p->receipts_from ? PLANS_FORGOTTEN : PLANS_NEW;
    /* A higher receipt may be from a purged sender of the same name, whose clock was ahead. */
    bool ahead = r->sequence >> PLAN_SEQUENCE_SHIFT > now_ms + PLAN_CLOCK_STEP_MS;
    if (sequence < r->sequence && (!again || ahead)) {
        *above = r->sequence;
        return PLANS_FORGOTTEN;
    }
    *status = sequence == r->sequence ? r->status : 0; /* nobody waits for an older one */
    return sequence <= r->sequence ? PLANS_KNOWN : PLANS_NEW;
}

int plans__reserve_receipts(struct plans *p)
{
    if (p->receipts_n < p->receipts_cap)
        return 0;
    uint32_t cap = p->receipts_cap == 0 ? 2 : p->receipts_cap * 2;
    struct plan_receipt *grown = realloc(p->receipts, cap * sizeof *grown);
    if (grown == NULL)
        return TROUPE_ENOMEM;
    p->receipts = grown;
    p->receipts_cap = cap;
    return 0;
}

int plans_note(struct plans *p, uint64_t sender, uint64_t sequence, uint8_t status, uint64_t now_ms)
{
    struct plan_receipt *r = find(p, sender);
    if (r == NULL) {
        int rc = plans__reserve_receipts(p);
        if (rc != 0)
            return rc;
        r = &p->receipts[p->receipts_n++];
    } else if (r->status != TROUPE_OK) {
        plans__forget_rejection(p, sender);
    }
    *r = (struct plan_receipt){.sender = sender,
                               .sequence = sequence,
                               .at_s = (uint32_t)(now_ms / 1000),
                               .status = status};
    return 0;
}

void plans_settle(struct plans *p, uint64_t sender, uint64_t sequence, bool again, uint64_t now_ms)
{
    struct plan_receipt *r = find(p, sender);
    if (r == NULL || r->sequence != sequence)
        return;
    if (!again) {
        drop(p, r);
        return;
    }
    r->settled = true;
    r->at_s = (uint32_t)(now_ms / 1000);
}

void plans_settle_joint(struct plans *p, uint64_t sender, uint64_t sequence, uint64_t version,
                        uint64_t now_ms)
{
    struct plan_receipt *r = find(p, sender);
    if (r == NULL || r->sequence != sequence)
        return;
    plans_settle(p, sender, sequence, true, now_ms);
    r->until_version = r->predates_failover ? 0 : version;
}

void plans_release_receipts(struct plans *p, uint64_t joint_version)
{
    for (uint32_t i = p->receipts_n; i-- > 0;) {
        struct plan_receipt *r = &p->receipts[i];
        if (r->until_version != 0 && r->until_version <= joint_version)
            drop(p, r);
    }
}

void plans_prolong_receipts(struct plans *p, uint64_t now_ms)
{
    for (uint32_t i = 0; i < p->receipts_n; i++) {
        struct plan_receipt *r = &p->receipts[i];
        if (r->settled)
            r->at_s = (uint32_t)(now_ms / 1000);
        r->until_version = 0;
        r->predates_failover = true;
    }
}

void plans__restore_receipts(struct plans *p, struct plans *before)
{
    for (uint32_t i = 0; i < p->receipts_n; i++) {
        const struct plan_receipt *r = &p->receipts[i];
        bool has_unsaved_part = r->until_version != 0 || r->predates_failover;
        struct plan_receipt *copy = has_unsaved_part ? find(before, r->sender) : NULL;
        if (copy != NULL)
            *copy = *r;
    }
    free(p->receipts);
    p->receipts = before->receipts;
    p->receipts_n = before->receipts_n;
    p->receipts_cap = before->receipts_cap;
    p->receipts_from = before->receipts_from;
    before->receipts = NULL;
}
