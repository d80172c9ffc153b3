/* The errors of the durable sends that this entity has rejected. A receipt has only the status. If
 * the reply is lost, the sender asks again and must get the same message, code and data.
 *
 * A rejection is used only together with a receipt of the same number, so one that outlives its
 * receipt after a rollback is harmless. */
#include <stdlib.h>

#include "node/entities/plans/plans.h"

static struct plan_rejection **find(struct plans *p, uint64_t sender)
{
    struct plan_rejection **at = &p->rejections;
    while (*at != NULL && (*at)->sender != sender)
        at = &(*at)->next;
    return at;
}

static void drop(struct plans *p, struct plan_rejection **at)
{
    struct plan_rejection *r = *at;
    *at = r->next;
    p->rejections_bytes -= sizeof *r + r->len;
    free(r);
}

void plans__forget_rejection(struct plans *p, uint64_t sender)
{
    struct plan_rejection **at = find(p, sender);
    if (*at != NULL)
        drop(p, at);
}

void plans__forget_rejections(struct plans *p)
{
    while (p->rejections != NULL)
        drop(p, &p->rejections);
}

void plans_note_rejection(struct plans *p, uint64_t sender, uint64_t sequence,
                          struct rpc_error error)
{
    size_t len = error_stored_size(error);
    plans__forget_rejection(p, sender);
    struct plan_rejection *r =
        sizeof *r + len > REJECTIONS_BYTES_MAX ? NULL : malloc(sizeof *r + len);
    if (r == NULL)
        return;
    while (p->rejections_bytes + sizeof *r + len > REJECTIONS_BYTES_MAX)
        drop(p, &p->rejections);
    *r = (struct plan_rejection){.sender = sender, .sequence = sequence, .len = (uint32_t)len};
    error_store(error, r->stored);
    *find(p, sender) = r;
    p->rejections_bytes += sizeof *r + len;
}

struct rpc_error plans_rejection(struct plans *p, uint64_t sender, uint64_t sequence,
                                 enum troupe_status status)
{
    const struct plan_rejection *r = *find(p, sender);
    if (r == NULL || r->sequence != sequence)
        return node_error(status, "already rejected");
    return error_from_stored(status, troupe_bytes(r->stored, r->len));
}
