/* What a venue tells, and bookings that lapse. The message to the user is sent in the same commit
 * as the change that it tells of, and arrives exactly once (troupe_send). So a user's list says the
 * same as the venues, at most a little later. Who else wants to know watches the venue's topic. */
#include "bounds.h"
#include "message.h"
#include "slot.h"
#include "troupe/error.h"
#include "venue.h"

/* ---- telling ---- */

static bool tell(struct troupe_ctx *ctx, const char *user, const char *method,
                 const ProtobufCMessage *news)
{
    if (troupe_send_message(ctx, "user", user, method, news, 0) == 0)
        return true;
    troupe_fail(ctx, TROUPE_RESOURCE_EXHAUSTED,
                "too many users have yet to hear of earlier changes: try again later");
    return false;
}

bool venue_tell_booked(struct troupe_ctx *ctx, uint32_t minute, const char *user,
                       const char *reference, uint64_t booked_at_ms)
{
    char slot[SLOT_TEXT_LEN + 1];
    Gigbook__BookedRequest news = GIGBOOK__BOOKED_REQUEST__INIT;
    slot_format(minute, slot);
    news.venue = message_text(troupe_self_id_text(ctx));
    news.slot = slot;
    news.reference = message_text(reference);
    news.booked_at_ms = booked_at_ms;
    return tell(ctx, user, "booked", &news.base);
}

static bool tell_cancelled(struct troupe_ctx *ctx, uint32_t minute, const char *user, bool lapsed)
{
    char slot[SLOT_TEXT_LEN + 1];
    Gigbook__CancelledRequest news = GIGBOOK__CANCELLED_REQUEST__INIT;
    slot_format(minute, slot);
    news.venue = message_text(troupe_self_id_text(ctx));
    news.slot = slot;
    news.lapsed = lapsed;
    return tell(ctx, user, "cancelled", &news.base);
}

bool venue_tell_cancelled(struct troupe_ctx *ctx, uint32_t minute, const char *user)
{
    return tell_cancelled(ctx, minute, user, false);
}

static enum troupe_outcome publish(struct troupe_ctx *ctx, uint32_t minute, Gigbook__Change change)
{
    char slot[SLOT_TEXT_LEN + 1];
    slot_format(minute, slot);
    change.slot = slot;
    change.at_ms = troupe_now_ms(ctx);
    /* An id that is too long, or no text, has no topic. */
    if (troupe_publish_message(ctx, NULL, &change.base) != TROUPE_ENOMEM)
        return TROUPE_DURABLE;
    return troupe_crash(ctx, "no memory to publish a change");
}

enum troupe_outcome venue_publish_cancelled(struct troupe_ctx *ctx, uint32_t minute,
                                            const Gigbook__Booking *b)
{
    Gigbook__Change change = GIGBOOK__CHANGE__INIT;
    change.news = GIGBOOK__NEWS__CANCELLED;
    change.user = b->user;
    change.reference = b->reference;
    change.payment = b->payment;
    return publish(ctx, minute, change);
}

enum troupe_outcome venue_publish(struct troupe_ctx *ctx, Gigbook__News news, uint32_t minute,
                                  const struct booking *b)
{
    Gigbook__Payment payment;
    Gigbook__Change change = GIGBOOK__CHANGE__INIT;
    change.news = news;
    if (b != NULL) {
        change.user = message_text(b->user);
        change.reference = message_text(b->reference);
    }
    if (b != NULL && b->payment != NULL) {
        payment_to_message(b->payment, &payment);
        change.payment = &payment;
    }
    return publish(ctx, minute, change);
}

/* What an older program had not told when it saved the venue. The rest, if there is no room for so
 * many messages, a moment later. */
static enum troupe_outcome tell_untold(struct troupe_ctx *ctx, struct calendar *c)
{
    bool told = true;
    while (c->cancellations != NULL && told) {
        told = tell_cancelled(ctx, c->cancellations->minute, c->cancellations->user, false);
        if (told)
            calendar_forget_cancellation(c);
    }
    for (size_t i = 0; i < c->slots_n && told; i++) {
        struct booking *b = c->slots[i].booking;
        if (b == NULL || !b->untold)
            continue;
        told = venue_tell_booked(ctx, c->slots[i].minute, b->user, b->reference, b->booked_at_ms);
        b->untold = !told;
    }
    c->untold = !told;
    if (!told && troupe_timer_set(ctx, 0, NOTICE_RETRY_MS) != 0)
        return troupe_crash(ctx, "no memory");
    return TROUPE_DURABLE;
}

/* ---- lapsing ---- */

uint64_t venue_lapses_ms(const struct venue *v, const struct booking *b)
{
    if (v->place->hold_s == 0 || b->payment != NULL)
        return UINT64_MAX;
    return b->booked_at_ms + v->place->hold_s * UINT64_C(1000);
}

/* As venue_lapses_ms, of a slot. An imported booking may have been unpaid for years: if its gig is
 * over, and it should have lapsed more than a day ago, it is history. */
static uint64_t slot_lapses_ms(const struct venue *v, const struct slot *slot, uint64_t now_ms)
{
    enum { MINUTE_MS = 60 * 1000, DAY_MS = 24 * 60 * MINUTE_MS };
    uint64_t lapses_ms = slot->booking == NULL ? UINT64_MAX : venue_lapses_ms(v, slot->booking);
    bool is_over = slot->minute * (uint64_t)MINUTE_MS < now_ms;
    return is_over && lapses_ms < now_ms && now_ms - lapses_ms > DAY_MS ? UINT64_MAX : lapses_ms;
}

static uint64_t first_lapse_ms(const struct venue *v, uint64_t now_ms)
{
    uint64_t first_ms = UINT64_MAX;
    for (size_t i = 0; i < v->calendar->slots_n; i++) {
        uint64_t lapses_ms = slot_lapses_ms(v, &v->calendar->slots[i], now_ms);
        first_ms = lapses_ms < first_ms ? lapses_ms : first_ms;
    }
    return first_ms;
}

/* There is one reminder, for the booking that lapses first.
 * If that is paid or cancelled, the reminder comes in vain. */
static int remind(struct troupe_ctx *ctx, uint64_t due_ms)
{
    return troupe_remind(ctx, "lapse", due_ms, 0, TROUPE_CATCH_UP_ONCE, troupe_bytes(NULL, 0));
}

bool venue_remind_lapse(struct troupe_ctx *ctx, const struct venue *v)
{
    if (v->place->hold_s == 0)
        return true;
    uint64_t first_ms = first_lapse_ms(v, troupe_now_ms(ctx));
    uint64_t new_ms = troupe_now_ms(ctx) + v->place->hold_s * UINT64_C(1000);
    if (remind(ctx, first_ms < new_ms ? first_ms : new_ms) == 0)
        return true;
    venue_no_memory(ctx);
    return false;
}

int venue_plan_lapse(struct troupe_ctx *ctx, const struct venue *v)
{
    uint64_t first_ms = first_lapse_ms(v, troupe_now_ms(ctx));
    return first_ms == UINT64_MAX ? 0 : remind(ctx, first_ms);
}

static enum troupe_outcome lapse(struct troupe_ctx *ctx, struct venue *v)
{
    uint64_t now_ms = troupe_now_ms(ctx);
    bool told = true;
    for (size_t i = v->calendar->slots_n; i-- > 0;) { /* cancelling may remove the slot */
        struct slot *slot = &v->calendar->slots[i];
        if (slot_lapses_ms(v, slot, now_ms) > now_ms)
            continue;
        told = tell_cancelled(ctx, slot->minute, slot->booking->user, true);
        if (!told)
            break;
        if (venue_publish(ctx, GIGBOOK__NEWS__LAPSED, slot->minute, slot->booking) < 0)
            return TROUPE_CRASH;
        calendar_cancel(v->calendar, slot);
    }
    uint64_t next_ms = told ? first_lapse_ms(v, now_ms) : now_ms + NOTICE_RETRY_MS;
    if ((next_ms != UINT64_MAX && remind(ctx, next_ms) != 0) || venue_show(ctx, v) != 0)
        return troupe_crash(ctx, "out of memory"); /* the reminder comes again */
    return TROUPE_DURABLE;
}

enum troupe_outcome venue_info(struct troupe_ctx *ctx, void *state, const struct troupe_info *info)
{
    struct venue *v = state;
    if (info->type == TROUPE_INFO_TAKEN)
        return venue_taken(ctx, v);
    if (info->type == TROUPE_INFO_REREAD)
        return venue_reread(ctx, v, info->payload);
    if (info->type == TROUPE_INFO_SENT) {
        troupe_log(ctx, TROUPE_LOG_ERROR, "user/%.*s will not hear of a change (status %d: %.*s)",
                   (int)info->id.len, (const char *)info->id.data, (int)info->status,
                   (int)info->payload.len, (const char *)info->payload.data);
        return TROUPE_UNCHANGED;
    }
    TROUPE_ENSURE(ctx, v->calendar != NULL);
    return info->type == TROUPE_INFO_REMINDER ? lapse(ctx, v) : tell_untold(ctx, v->calendar);
}
