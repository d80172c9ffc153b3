/* A user is being purged: `troupe purge --everywhere` calls this method, as the map says. All his
 * bookings go. Those that are still to come are published as cancelled, with what was paid, so that
 * somebody can give it back. The user is not told. */
#include <string.h>

#include "check.h"
#include "venue.h"

enum { MINUTE_MS = 60 * 1000 };

enum troupe_outcome venue_forget_user(struct troupe_ctx *ctx, struct venue *v,
                                      struct troupe_bytes payload)
{
    const Gigbook__ForgetUserRequest *r =
        troupe_parse(ctx, &gigbook__forget_user_request__descriptor, payload);
    if (r == NULL || !check_id(ctx, "id", r->id) || !check_own(ctx, "id", r->id))
        return TROUPE_UNCHANGED;
    Gigbook__ForgetUserResponse reply = GIGBOOK__FORGET_USER_RESPONSE__INIT;
    struct calendar *c = v->calendar;
    bool may_know = c != NULL && strcmp(r->kind, "user") == 0;
    for (size_t i = may_know ? c->slots_n : 0; i-- > 0;) { /* cancelling may remove the slot */
        struct slot *slot = &c->slots[i];
        if (slot->booking == NULL || strcmp(slot->booking->user, r->id) != 0)
            continue;
        if (slot->minute * (uint64_t)MINUTE_MS > troupe_now_ms(ctx) &&
            venue_publish(ctx, GIGBOOK__NEWS__CANCELLED, slot->minute, slot->booking) < 0)
            return TROUPE_CRASH;
        calendar_cancel(c, slot);
        reply.removed++;
    }
    troupe_reply_message(ctx, &reply.base);
    return reply.removed > 0 ? TROUPE_DURABLE : TROUPE_UNCHANGED;
}
