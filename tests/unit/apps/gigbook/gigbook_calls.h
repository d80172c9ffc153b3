/* Requests to gigbook's kinds, as the tests make them. Whoever includes this tells of `w`, a world
 * with users and venues that is new for each test; entities go by their names. */
#ifndef TROUPE_TESTS_UNIT_APPS_GIGBOOK_GIGBOOK_CALLS_H
#define TROUPE_TESTS_UNIT_APPS_GIGBOOK_GIGBOOK_CALLS_H

#include "gigbook.pb-c.h"
#include "slot.h"
#include "troupe/test.h"

static struct world *w;

static inline int open_world(void **state)
{
    w = world_open(troupe_plugin());
    return 0;
}

static inline int close_world(void **state)
{
    world_close(w);
    return 0;
}

enum { DAY_MS = 24 * 3600 * 1000 };

/* The slot that is so far from now. */
static inline const char *slot_in(uint64_t ms, char slot[SLOT_TEXT_LEN + 1])
{
    slot_format((uint32_t)((world_now_ms(w) + ms) / 60000), slot);
    return slot;
}

/* CALL(venue, "book", BookRequest, BOOK_REQUEST, .slot = "…") */
#define CALL(entity, method, type, init, ...)                                                      \
    world_call(w, entity, method,                                                                  \
               &(Gigbook__##type){.base = PROTOBUF_C_MESSAGE_INIT(&gigbook__##init##__descriptor), \
                                  __VA_ARGS__}                                                     \
                    .base)

static const char empty[] = "";
#define TEXT(text) ((text) == NULL ? (char *)(uintptr_t)empty : (char *)(uintptr_t)(text))

static inline enum troupe_status create_venue(const char *venue, const char *name)
{
    return CALL(venue, "create", CreateVenueRequest, create_venue_request, .name = TEXT(name),
                .country = TEXT("AD"), .latitude = 42.5, .longitude = 1.5, .population = 8022,
                .currency = TEXT(""));
}

static inline enum troupe_status book(const char *venue, const char *slot, const char *user,
                                      const char *reference)
{
    return CALL(venue, "book", BookRequest, book_request, .slot = TEXT(slot), .user = TEXT(user),
                .reference = TEXT(reference));
}

static inline enum troupe_status cancel(const char *venue, const char *slot, const char *user,
                                        const char *reference, bool refund)
{
    return CALL(venue, "cancel", CancelRequest, cancel_request, .slot = TEXT(slot),
                .user = TEXT(user), .reference = TEXT(reference), .refund = refund);
}

static inline enum troupe_status pay(const char *venue, const char *slot, const char *user,
                                     uint64_t amount_minor, const char *currency,
                                     const char *reference)
{
    return CALL(venue, "pay", PayRequest, pay_request, .slot = TEXT(slot), .user = TEXT(user),
                .amount_minor = amount_minor, .currency = TEXT(currency),
                .reference = TEXT(reference));
}

static inline enum troupe_status open_slots(const char *venue, const char *const *slots, size_t n)
{
    return CALL(venue, "open_slots", OpenSlotsRequest, open_slots_request, .n_slots = n,
                .slots = (char **)(uintptr_t)slots);
}

static inline enum troupe_status close_slot(const char *venue, const char *slot)
{
    return CALL(venue, "close_slot", CloseSlotRequest, close_slot_request, .slot = TEXT(slot));
}

static inline enum troupe_status create_user(const char *user, const char *name, const char *bio)
{
    return CALL(user, "create", CreateUserRequest, create_user_request, .name = TEXT(name),
                .bio = TEXT(bio));
}

static inline enum troupe_status follow(const char *user, const char *follower)
{
    return CALL(user, "follow", FollowRequest, follow_request, .follower = TEXT(follower));
}

static inline enum troupe_status booked(const char *user, const char *venue, const char *slot)
{
    return CALL(user, "booked", BookedRequest, booked_request, .venue = TEXT(venue),
                .slot = TEXT(slot), .reference = TEXT("r"), .booked_at_ms = 1);
}

static inline enum troupe_status cancelled(const char *user, const char *venue, const char *slot)
{
    return CALL(user, "cancelled", CancelledRequest, cancelled_request, .venue = TEXT(venue),
                .slot = TEXT(slot));
}

#endif
