/* The receipts of the durable sends that an entity has received. Part of plans.h.
 *
 * A receipt names the last send of one sender that this entity has executed or refused. Sends run
 * in order, and none runs after a refusal until the sender has saved that. So all earlier sends
 * that the sender may still ask about have succeeded.
 *
 * A receipt goes with the next commit after its sender says that it will not ask again. One that
 * was sent twice is kept a little longer, for the other message may be on its way still. A sender
 * may also go without a word (its node dies), so receipts end with time; then a question that comes
 * later still has no answer, and `receipts_from` knows that. */
#ifndef TROUPE_NODE_PLANS_ENTITY_RECEIPTS_H
#define TROUPE_NODE_PLANS_ENTITY_RECEIPTS_H

#include "node/plans/entity/plan.h"
#include "proto/cause.h"

enum {
    RECEIPTS_MAX = 131072, /* 16 MiB, at 128 bytes each */
    /* From this part of the limit on, senders are asked to settle at once. */
    RECEIPTS_CROWDED_PART = 16,
    RECEIPT_S = 86400,        /* lifetime of a receipt */
    RECEIPT_CROWDED_S = 3600, /* lifetime of a receipt when the limit is reached */
    RECEIPT_SETTLED_S = 120,  /* lifetime of a settled receipt, kept for a late duplicate */
    /* The errors of rejected sends, in a row and in entries. The oldest are dropped first. */
    ROW_REJECTIONS_BYTES_MAX = 32 << 10,
    REJECTIONS_BYTES_MAX = 4 << 20,
};

struct plan_receipt {
    struct plan plan;
    struct treap_node by_sender, by_age; /* by_age is in `ages` */
    struct treap *ages;
    struct list lingering, rejected; /* in plans.lingering_receipts and plans.rejected_receipts */
    uint64_t sender, sequence;
    uint64_t until_version; /* see plans_settle; or 0. Not saved */
    /* The error of a rejected send, as error_store writes it; heap-allocated. If the reply is lost,
     * the sender asks again and must get the same message, code and data. */
    uint8_t *rejection;
    uint32_t rejection_len;
    uint32_t at_s;
    uint8_t status;
    bool settled;           /* the sender will not retry, but a duplicate may still arrive */
    bool predates_failover; /* not saved */
};

/* Identifies an incoming send. */
struct send_origin {
    uint64_t sender, sequence;
    uint64_t after; /* the send that must have succeeded first; 0: none */
    bool again;     /* the sender may have sent it before */
};

enum plans_verdict {
    PLANS_NEW,       /* not executed yet: execute the send */
    PLANS_KNOWN,     /* already executed; *status is the result */
    PLANS_FORGOTTEN, /* may have been executed; the receipts cannot tell */
    PLANS_FULL,      /* no room for a receipt: the sender must retry later */
    PLANS_EARLY,     /* the predecessor has not succeeded, or has left no receipt */
};
/* Checks an incoming send against the receipts, of which there may be up to `limit`. `p` may be
 * NULL. With PLANS_FORGOTTEN, *above is the number of a higher receipt from this sender, or else
 * the send's own. */
enum plans_verdict plans_look(struct plans *p, const struct send_origin *from, uint32_t limit,
                              uint64_t now_ms, uint8_t *status, uint64_t *above);
/* Returns the sender's receipt, or NULL. `p` may be NULL. */
struct plan_receipt *plans_find_receipt(const struct plans *p, uint64_t sender);
/* Stores the receipt of an executed send. Returns 0 or TROUPE_ENOMEM. */
int plans_note(struct plans *p, uint64_t sender, uint64_t sequence, uint8_t status,
               uint64_t now_ms);
/* Keeps the error of a rejected send with its receipt, if there is memory. */
void plans_note_rejection(struct plans *p, uint64_t sender, uint64_t sequence,
                          struct rpc_error error);
/* Returns the error for a receipt with that status. It is valid until the receipts change. */
struct rpc_error plans_rejection(struct plans *p, uint64_t sender, uint64_t sequence,
                                 enum troupe_status status);
/* Settles the receipt of a send whose sender has saved its end. The sender repeats the send only if
 * the store loses that commit. So the receipt stays until this entity has saved `version`, a later
 * commit, which would be lost too. With from->again (this or an earlier send was sent more than
 * once), it stays for another RECEIPT_SETTLED_S instead. */
void plans_settle(struct plans *p, const struct send_origin *from, uint64_t version,
                  uint64_t now_ms);
/* Drops the settled receipts that have waited for the commit of this version. */
void plans_release_receipts(struct plans *p, uint64_t saved);
/* Drops the sender's receipt, if there is one. */
void plans_drop_receipt(struct plans *p, uint64_t sender);
/* After a failover, makes all receipts last for RECEIPT_SETTLED_S from now or from their settling.
 */
void plans_prolong_receipts(struct plans *p, uint64_t now_ms);

/* ---- internal to this folder ---- */

static inline struct plan_receipt *plans__receipt_of(const struct treap_node *by_sender)
{
    return TREAP_ENTRY(by_sender, struct plan_receipt, by_sender);
}

/* Allocates a receipt that is not linked. Returns NULL if out of memory. */
struct plan_receipt *plans__new_receipt(struct plans *p, uint64_t sender);
/* Updates the indexes after a change of the receipt. */
void plans__receipt_changed(struct plans *p, struct plan_receipt *r);
void plans__unlink_receipt(struct plans *p, struct plan_receipt *r);
/* Frees a receipt that is not linked. */
void plans__free_receipt(struct plan_receipt *r);

#endif
