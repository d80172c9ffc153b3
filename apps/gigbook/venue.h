/* The venue: what its files share. Each handler is called with the request's bytes and says what it
 * did, as include/troupe/entity.h has it. */
#ifndef GIGBOOK_VENUE_H
#define GIGBOOK_VENUE_H

#include "calendar.h"
#include "gigbook.pb-c.h"
#include "troupe/entity.h"

/* Name and place: one block, as most venues have nothing else. */
struct place {
    double latitude, longitude;
    uint64_t price_minor;
    uint32_t population, hold_s;
    bool opened_slots_only;
    char country[3], currency[4];
    char name[];
};

struct venue {
    struct place *place;       /* NULL: not created yet */
    struct calendar *calendar; /* NULL: empty */
};

extern const struct troupe_kind venue_kind;

/* ---- venue_state.c ---- */

int venue_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state);
int venue_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out);
void venue_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason);
size_t venue_memory(const void *state);
/* NULL: no memory. */
struct place *place_new(const Gigbook__Place *from);
/* Fills a message whose strings belong to p. */
void place_to_message(const struct place *p, Gigbook__Place *to);
void payment_to_message(const struct payment *p, Gigbook__Payment *to);
/* A slot with its booking as a message in scratch memory, or NULL. `booked` is the booking alone,
 * telling its slot. */
Gigbook__Slot *slot_to_message(struct troupe_ctx *ctx, const struct slot *slot);
Gigbook__Booking *booked_to_message(struct troupe_ctx *ctx, const struct slot *slot);

/* ---- venue.c ---- */

/* Whether the venue has been created; if not, the call is answered. */
bool venue_check_created(struct troupe_ctx *ctx, const struct venue *v);
/* Whether the place can be a venue's; if not, the call is answered. */
bool venue_check_place(struct troupe_ctx *ctx, const Gigbook__Place *p);
/* The calendar, made if need be; NULL, and the call is answered, when there is no memory. */
struct calendar *venue_calendar(struct troupe_ctx *ctx, struct venue *v);
/* Answers that there is no memory. */
enum troupe_outcome venue_no_memory(struct troupe_ctx *ctx);

/* ---- venue_slots.c ---- */

enum troupe_outcome venue_open_slots(struct troupe_ctx *ctx, struct venue *v,
                                     struct troupe_bytes payload);
enum troupe_outcome venue_close_slot(struct troupe_ctx *ctx, struct venue *v,
                                     struct troupe_bytes payload);
enum troupe_outcome venue_slots(struct troupe_ctx *ctx, struct venue *v,
                                struct troupe_bytes payload);
enum troupe_outcome venue_bookings(struct troupe_ctx *ctx, struct venue *v,
                                   struct troupe_bytes payload);
enum troupe_outcome venue_prune(struct troupe_ctx *ctx, struct venue *v,
                                struct troupe_bytes payload);

/* ---- venue_book.c ---- */

enum troupe_outcome venue_book(struct troupe_ctx *ctx, struct venue *v,
                               struct troupe_bytes payload);
enum troupe_outcome venue_cancel(struct troupe_ctx *ctx, struct venue *v,
                                 struct troupe_bytes payload);
enum troupe_outcome venue_pay(struct troupe_ctx *ctx, struct venue *v, struct troupe_bytes payload);

/* ---- venue_forget.c ---- */

enum troupe_outcome venue_forget_user(struct troupe_ctx *ctx, struct venue *v,
                                      struct troupe_bytes payload);

/* ---- venue_show.c ---- */

/* Sets the view: the calendar of the next days. Non-zero: no memory. */
int venue_show(struct troupe_ctx *ctx, const struct venue *v);

/* ---- venue_notice.c ---- */

/* Sends the user word of a change, in the same commit as the change. False: the call is answered,
 * and has to end TROUPE_UNCHANGED. */
bool venue_tell_booked(struct troupe_ctx *ctx, uint32_t minute, const char *user,
                       const char *reference, uint64_t booked_at_ms);
bool venue_tell_cancelled(struct troupe_ctx *ctx, uint32_t minute, const char *user);
/* Publishes a change on the venue's topic; without a booking, it is the slot's. Returns
 * TROUPE_DURABLE, or a crash if there is no memory. */
enum troupe_outcome venue_publish(struct troupe_ctx *ctx, Gigbook__News news, uint32_t minute,
                                  const struct booking *b);
/* The same for a booking that is no longer in the state. */
enum troupe_outcome venue_publish_cancelled(struct troupe_ctx *ctx, uint32_t minute,
                                            const Gigbook__Booking *b);
/* When a booking lapses, in ms since 1970; UINT64_MAX: never. */
uint64_t venue_lapses_ms(const struct venue *v, const struct booking *b);
/* Has the venue reminded when the first booking lapses, one made now included. False: as above. */
bool venue_remind_lapse(struct troupe_ctx *ctx, const struct venue *v);
/* The same without a new one. Non-zero: no memory. */
int venue_plan_lapse(struct troupe_ctx *ctx, const struct venue *v);
enum troupe_outcome venue_info(struct troupe_ctx *ctx, void *state, const struct troupe_info *info);

/* ---- venue_taken.c ---- */

enum troupe_outcome venue_taken(struct troupe_ctx *ctx, struct venue *v);
enum troupe_outcome venue_reread(struct troupe_ctx *ctx, struct venue *v,
                                 struct troupe_bytes before);

#endif
