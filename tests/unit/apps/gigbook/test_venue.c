/* The venue kind, in a world with users. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "bounds.h"
#include "gigbook_calls.h"
#include "slot.h"
#include "troupe/error.h"
#include "user.h"
#include "venue.h"

static const char GIG[] = "2026-12-31T20:00Z";
static const char LATER[] = "2027-01-01T20:00Z";

static int new_venue(void **state)
{
    static char name[] = "venue/42";
    *state = name;
    return open_world(NULL);
}

static int created_venue(void **state)
{
    return new_venue(state) != 0 || create_venue(*state, "Sant Julià de Lòria") != TROUPE_OK;
}

#define assert_status(call, expected)                                                              \
    assert_string_equal(status_name(call), status_name(TROUPE_##expected))

static const char *status_name(enum troupe_status status)
{
    static const char *const names[] = {
#define X(name, number, text) #name,
        TROUPE_STATUS_MAP(X)
#undef X
    };
    return names[status];
}

/* How many messages to users have left since world_forget. */
static size_t told(void)
{
    size_t n = 0;
    for (size_t i = 0; world_sent(w, i) != NULL; i++)
        n += world_sent(w, i)->is_durable && !world_sent(w, i)->is_reply;
    return n;
}

static const Gigbook__GetVenueResponse *get(const char *venue)
{
    assert_status(world_call(w, venue, "get", NULL), OK);
    return world_reply(w);
}

/* ---- create ---- */

static void what_is_not_created_says_what_to_do(void **state)
{
    const char *venue = *state;
    assert_status(world_call(w, venue, "get", NULL), NOT_FOUND);
    assert_non_null(strstr(w->text, "venue/42 does not exist"));
    assert_non_null(strstr(w->text, "create"));
    assert_status(book(venue, GIG, "7", ""), NOT_FOUND);
    assert_status(cancel(venue, GIG, "7", "", false), NOT_FOUND);
    assert_status(pay(venue, GIG, "7", 1, "EUR", ""), NOT_FOUND);
    assert_status(world_call(w, venue, "bookings", NULL), NOT_FOUND);
    assert_status(world_call(w, venue, "slots", NULL), NOT_FOUND);
    assert_status(close_slot(venue, GIG), NOT_FOUND);
    assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    assert_int_equal(told(), 0);
}

static void create_is_idempotent(void **state)
{
    const char *venue = *state;
    assert_status(create_venue(venue, "Ordino"), OK);
    assert_int_equal(w->outcome, TROUPE_DIRTY);
    assert_true(((const Gigbook__CreateVenueResponse *)world_reply(w))->created);
    assert_status(create_venue(venue, "Ordino"), OK);
    assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    assert_false(((const Gigbook__CreateVenueResponse *)world_reply(w))->created);
    assert_status(create_venue(venue, "Encamp"), ALREADY_EXISTS);
    assert_non_null(strstr(w->text, "Ordino"));
    assert_string_equal(get(venue)->place->name, "Ordino");
}

static void a_place_is_looked_at(void **state)
{
    const char *venue = *state;
    char long_name[NAME_BYTES_MAX + 2];
    memset(long_name, 'x', sizeof long_name - 1);
    long_name[sizeof long_name - 1] = '\0';
    static const char *const bad_names[] = {
        "", "\xff", "a\xc3", "\xed\xa0\x80", "\xc0\xaf", "\xf4\x90\x80\x80", "a\nb", "a\x7f"};
    for (size_t i = 0; i < sizeof bad_names / sizeof *bad_names; i++) {
        assert_status(create_venue(venue, bad_names[i]), INVALID_ARGUMENT);
        assert_int_equal(strncmp(w->text, "name: ", 6), 0);
    }
    assert_status(create_venue(venue, long_name), INVALID_ARGUMENT);

#define BAD(field, ...)                                                                            \
    do {                                                                                           \
        Gigbook__CreateVenueRequest r = GIGBOOK__CREATE_VENUE_REQUEST__INIT;                       \
        r.name = TEXT("x");                                                                        \
        r.country = TEXT("AD");                                                                    \
        __VA_ARGS__;                                                                               \
        assert_status(world_call(w, venue, "create", &r), INVALID_ARGUMENT);                       \
        assert_int_equal(strncmp(w->text, field ": ", sizeof field + 1), 0);                       \
    } while (0)
    BAD("country", r.country = TEXT("and"));
    BAD("country", r.country = TEXT("ad"));
    BAD("latitude", r.latitude = 90.001);
    BAD("latitude", r.latitude = __builtin_nan(""));
    BAD("longitude", r.longitude = -180.5);
    BAD("currency", r.price_minor = 5);
    BAD("currency", r.price_minor = 5; r.currency = TEXT("EURO"));
    BAD("currency", r.currency = TEXT("EUR"));
    BAD("price_minor", r.price_minor = AMOUNT_MINOR_MAX + 1; r.currency = TEXT("EUR"));
#undef BAD
    assert_status(world_call(w, venue, "get", NULL), NOT_FOUND);
    long_name[NAME_BYTES_MAX] = '\0';
    assert_status(create_venue(venue, long_name), OK);
}

static void payloads_that_are_none_are_refused(void **state)
{
    const char *venue = *state;
    for (size_t i = 0; i < venue_kind.methods_n; i++) {
        const char *method = venue_kind.methods[i].name;
        if (strcmp(method, "get") == 0)
            continue;
        assert_status(world_call_bytes(w, venue, method, troupe_bytes("\x0a\xff", 2)),
                      INVALID_ARGUMENT);
        assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    }
}

/* ---- slots ---- */

static void slots_open_and_close(void **state)
{
    const char *venue = *state;
    const char *const three[] = {LATER, GIG, "2027-02-01T20:00Z"};
    assert_status(open_slots(venue, three, 3), OK);
    assert_int_equal(w->outcome, TROUPE_DIRTY);
    assert_int_equal(((const Gigbook__OpenSlotsResponse *)world_reply(w))->opened, 3);
    assert_status(open_slots(venue, three, 2), OK);
    assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    assert_int_equal(((const Gigbook__OpenSlotsResponse *)world_reply(w))->already_open, 2);
    assert_status(close_slot(venue, LATER), OK);
    assert_status(close_slot(venue, LATER), OK);
    assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    assert_status(book(venue, LATER, "7", ""), FAILED_PRECONDITION);
    assert_int_equal(get(venue)->open_slots, 2);
    assert_int_equal(get(venue)->closed_slots, 1);

    assert_status(book(venue, GIG, "7", ""), OK);
    assert_status(close_slot(venue, GIG), FAILED_PRECONDITION);
    assert_non_null(strstr(w->text, "user/7"));
    assert_int_equal(get(venue)->open_slots, 1);
    assert_status(cancel(venue, GIG, "7", "", false), OK);
    assert_int_equal(get(venue)->open_slots, 2);
    assert_status(open_slots(venue, three + 1, 1), OK);
    assert_status(open_slots(venue, three, 1), OK);
    assert_status(book(venue, LATER, "7", ""), OK);
}

static void times_are_taken_as_they_are_written(void **state)
{
    static const char *const refused[][2] = {
        {"2027-01-01T21:00:30+01:00", "whole minute: write \"2027-01-01T20:00Z\""},
        {"2027-01-01 20:00:00", "no time zone: write \"2027-01-01T20:00Z\" for UTC"},
        {"2027-01-01", "is a day, and a time is expected: write \"2027-01-01T00:00Z\""},
        {"01/02/2027 20:00", "such as \"2026-12-31T20:00Z\""},
    };
    const char *venue = *state;
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        assert_status(book(venue, refused[i][0], "7", ""), INVALID_ARGUMENT);
        assert_non_null(strstr(w->text, refused[i][1]));
    }
    assert_status(book(venue, "2026-12-31 21:00:00.000+01:00", "7", ""), OK);
    assert_string_equal(((const Gigbook__BookResponse *)world_reply(w))->slot, GIG);
    assert_status(book(venue, GIG, "8", ""), ALREADY_EXISTS);
    assert_status(world_call_json(w, venue, "bookings", "{\"after\":\"2026-12-31T19:59:59.5Z\"}"),
                  OK);
    assert_non_null(strstr(world_reply_json(w), GIG));
    assert_status(world_call_json(w, venue, "prune", "{\"before\":\"2026-12-31T20:00:00.001Z\"}"),
                  OK);
    assert_int_equal(((const Gigbook__PruneResponse *)world_reply(w))->removed, 1);
}

static void a_name_is_no_id_unless_it_is_stored_as_one(void **state)
{
    const char *venue = *state;
    assert_status(book(venue, GIG, "user/7", ""), INVALID_ARGUMENT);
    assert_non_null(strstr(w->text, "write \"7\", not \"user/7\""));
    assert_status(book(venue, GIG, "7", ""), OK);
    assert_status(cancel(venue, GIG, "user/7", "", false), INVALID_ARGUMENT);

    uint8_t packed[256];
    Gigbook__Place place = GIGBOOK__PLACE__INIT;
    Gigbook__Booking booking = GIGBOOK__BOOKING__INIT;
    Gigbook__Slot slot = GIGBOOK__SLOT__INIT, *slots = &slot;
    Gigbook__VenueState s = GIGBOOK__VENUE_STATE__INIT;
    place.name = TEXT("x");
    booking.user = TEXT("user/7");
    booking.reference = TEXT("r");
    slot.slot = TEXT(GIG);
    slot.booking = &booking;
    s.place = &place;
    s.slots = &slots;
    s.n_slots = s.changes = 1;
    world_put_state(w, "venue/old", 0,
                    troupe_bytes(packed, protobuf_c_message_pack(&s.base, packed)));
    assert_status(book("venue/old", GIG, "user/7", "r"), OK);
    assert_status(cancel("venue/old", GIG, "user/7", "", false), OK);
}

static void opening_is_all_or_nothing(void **state)
{
    const char *venue = *state;
    const char *const bad[] = {GIG, "2027-02-29T20:00Z"};
    assert_status(open_slots(venue, bad, 2), INVALID_ARGUMENT);
    assert_non_null(strstr(w->text, "2027-02-29T20:00Z"));
    assert_status(open_slots(venue, bad, 0), INVALID_ARGUMENT);
    assert_int_equal(get(venue)->open_slots, 0);
}

static void a_venue_can_take_bookings_for_opened_slots_only(void **state)
{
    const char *venue = *state;
    const char *const one[] = {GIG};
    assert_status(CALL(venue, "create", CreateVenueRequest, create_venue_request, .name = TEXT("x"),
                       .country = TEXT("AD"), .currency = TEXT(""), .opened_slots_only = true),
                  OK);
    assert_status(book(venue, GIG, "7", ""), FAILED_PRECONDITION);
    assert_status(open_slots(venue, one, 1), OK);
    assert_status(book(venue, GIG, "7", ""), OK);
    world_reload(w, venue);
    assert_status(book(venue, LATER, "7", ""), FAILED_PRECONDITION);
}

static void lists_have_pages(void **state)
{
    const char *venue = *state;
    char slot[SLOT_TEXT_LEN + 1], after[SLOT_TEXT_LEN + 1] = "";
    const char *const opened[] = {"2020-01-01T00:00Z", "2090-01-01T00:00Z"};
    assert_status(open_slots(venue, opened, 2), OK);
    for (uint32_t i = 0; i < 25; i++) {
        slot_format(40000000 + i, slot);
        assert_status(book(venue, slot, "7", ""), OK);
    }
    size_t seen = 0, pages = 0;
    do {
        assert_status(CALL(venue, "bookings", VenueBookingsRequest, venue_bookings_request,
                           .after = after, .limit = 10),
                      OK);
        const Gigbook__VenueBookingsResponse *page = world_reply(w);
        for (size_t i = 0; i < page->n_bookings; i++, seen++) {
            slot_format((uint32_t)(40000000 + seen), slot);
            assert_string_equal(page->bookings[i]->slot, slot);
            assert_string_equal(page->bookings[i]->user, "7");
        }
        snprintf(after, sizeof after, "%s", page->next);
        pages++;
    } while (after[0] != '\0');
    assert_int_equal(seen, 25);
    assert_int_equal(pages, 3);

    assert_status(world_call(w, venue, "slots", NULL), OK);
    assert_int_equal(((const Gigbook__SlotsResponse *)world_reply(w))->n_slots, 27);
    assert_status(CALL(venue, "slots", SlotsRequest, slots_request, .after = TEXT(""), .limit = 26),
                  OK);
    slot_format(40000024, slot);
    assert_string_equal(((const Gigbook__SlotsResponse *)world_reply(w))->next, slot);
    assert_status(
        CALL(venue, "slots", SlotsRequest, slots_request, .after = TEXT(""), .limit = PAGE_MAX + 1),
        INVALID_ARGUMENT);
    assert_status(CALL(venue, "slots", SlotsRequest, slots_request, .after = TEXT("x")),
                  INVALID_ARGUMENT);
}

/* ---- book, cancel, pay ---- */

static void a_slot_is_booked_once(void **state)
{
    const char *venue = *state;
    assert_status(book(venue, GIG, "7", "ref-1"), OK);
    assert_int_equal(w->outcome, TROUPE_DURABLE);
    const Gigbook__BookResponse *reply = world_reply(w);
    assert_string_equal(reply->slot, GIG);
    assert_string_equal(reply->reference, "ref-1");
    uint64_t booked_at = reply->booked_at_ms;
    assert_in_range(world_now_ms(w) - booked_at, 0, 10);
    assert_int_equal(told(), 1);

    world_advance(w, 5000);
    assert_status(book(venue, GIG, "7", "ref-1"), OK);
    assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    assert_int_equal(((const Gigbook__BookResponse *)world_reply(w))->booked_at_ms, booked_at);
    assert_status(book(venue, GIG, "8", "ref-1"), ALREADY_EXISTS);
    assert_non_null(strstr(w->text, "user/7"));
    assert_non_null(strstr(w->text, "ref-1"));
    assert_status(book(venue, GIG, "7", "ref-2"), ALREADY_EXISTS);
    assert_status(book(venue, GIG, "7", ""), ALREADY_EXISTS);
    assert_int_equal(told(), 1);
    assert_int_equal(get(venue)->bookings, 1);
}

static void a_booking_is_looked_at(void **state)
{
    const char *venue = *state;
    char text[ID_BYTES_MAX + 2];
    memset(text, '7', sizeof text - 1);
    text[sizeof text - 1] = '\0';
    assert_status(book(venue, "2026-12-31", "7", ""), INVALID_ARGUMENT);
    assert_status(book(venue, "", "7", ""), INVALID_ARGUMENT);
    assert_non_null(strstr(w->text, "slot: is missing"));
    assert_status(book(venue, "\xff", "7", ""), INVALID_ARGUMENT);
    assert_status(book(venue, GIG, "", ""), INVALID_ARGUMENT);
    assert_status(book(venue, GIG, "\xff", ""), INVALID_ARGUMENT);
    assert_status(book(venue, GIG, text, ""), INVALID_ARGUMENT);
    text[REFERENCE_BYTES_MAX + 1] = '\0';
    assert_status(book(venue, GIG, "7", text), INVALID_ARGUMENT);
    assert_int_equal(get(venue)->bookings, 0);
    /* A past slot, and an id with quotes, a line end and other scripts. */
    assert_status(book(venue, "1970-01-01T00:00Z", "o'\"\\\n\xe4\xb8\xad", ""), OK);
}

static void only_who_booked_can_cancel(void **state)
{
    const char *venue = *state;
    assert_status(cancel(venue, GIG, "7", "", false), NOT_FOUND);
    assert_status(book(venue, GIG, "7", "a"), OK);
    assert_status(cancel(venue, GIG, "8", "", false), FAILED_PRECONDITION);
    assert_status(cancel(venue, GIG, "7", "b", false), FAILED_PRECONDITION);
    assert_status(cancel(venue, GIG, "7", "a", false), OK);
    assert_int_equal(w->outcome, TROUPE_DURABLE);
    assert_status(cancel(venue, GIG, "7", "a", false), NOT_FOUND);
    assert_status(book(venue, GIG, "8", ""), OK);
    assert_int_equal(told(), 3);
}

static void a_booking_is_paid_once(void **state)
{
    const char *venue = *state;
    assert_status(pay(venue, GIG, "7", 2500, "EUR", "p1"), NOT_FOUND);
    assert_status(book(venue, GIG, "7", ""), OK);
    assert_status(pay(venue, GIG, "7", 0, "EUR", "p1"), INVALID_ARGUMENT);
    assert_status(pay(venue, GIG, "7", AMOUNT_MINOR_MAX + 1, "EUR", "p1"), INVALID_ARGUMENT);
    assert_status(pay(venue, GIG, "7", 2500, "euro", "p1"), INVALID_ARGUMENT);
    assert_status(pay(venue, GIG, "8", 2500, "EUR", "p1"), FAILED_PRECONDITION);
    assert_status(pay(venue, GIG, "7", 2500, "EUR", "p1"), OK);
    assert_int_equal(w->outcome, TROUPE_DURABLE);
    assert_status(pay(venue, GIG, "7", 2500, "EUR", "p1"), OK);
    assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    assert_status(pay(venue, GIG, "7", 2500, "EUR", "p2"), ALREADY_EXISTS);
    assert_status(pay(venue, GIG, "7", 2501, "EUR", "p1"), ALREADY_EXISTS);
    assert_int_equal(get(venue)->paid_bookings, 1);

    assert_status(cancel(venue, GIG, "7", "", false), FAILED_PRECONDITION);
    assert_non_null(strstr(w->text, "refund"));
    assert_status(cancel(venue, GIG, "7", "", true), OK);
    const Gigbook__CancelResponse *reply = world_reply(w);
    assert_int_equal(reply->refund_minor, 2500);
    assert_string_equal(reply->currency, "EUR");
}

static void a_price_is_paid_exactly(void **state)
{
    const char *venue = *state;
    assert_status(CALL(venue, "create", CreateVenueRequest, create_venue_request, .name = TEXT("x"),
                       .country = TEXT("AD"), .price_minor = 5000, .currency = TEXT("EUR")),
                  OK);
    assert_status(book(venue, GIG, "7", ""), OK);
    assert_status(pay(venue, GIG, "7", 5000, "USD", ""), FAILED_PRECONDITION);
    assert_status(pay(venue, GIG, "7", 5001, "EUR", ""), FAILED_PRECONDITION);
    assert_non_null(strstr(w->text, "more than"));
    assert_status(pay(venue, GIG, "7", 4999, "EUR", ""), FAILED_PRECONDITION);
    assert_status(pay(venue, GIG, "7", 5000, "EUR", ""), OK);
    assert_status(pay(venue, GIG, "7", 5000, "EUR", ""), ALREADY_EXISTS);
}

/* ---- telling the user ---- */

static size_t gigs_of(const char *user)
{
    assert_status(world_call(w, user, "bookings", NULL), OK);
    return ((const Gigbook__UserBookingsResponse *)world_reply(w))->n_bookings;
}

static void the_user_hears_of_a_booking(void **state)
{
    const char *venue = *state, *user = "user/7";
    assert_status(book(venue, GIG, "7", "r"), OK);
    uint64_t booked_at = ((const Gigbook__BookResponse *)world_reply(w))->booked_at_ms;
    world_advance(w, 20);
    assert_int_equal(gigs_of(user), 1);
    const Gigbook__UserBookingsResponse *list = world_reply(w);
    assert_string_equal(list->bookings[0]->venue, "42");
    assert_string_equal(list->bookings[0]->slot, GIG);
    assert_string_equal(list->bookings[0]->reference, "r");
    assert_int_equal(list->bookings[0]->booked_at_ms, booked_at);

    assert_status(cancel(venue, GIG, "7", "", false), OK);
    world_advance(w, 20);
    assert_int_equal(gigs_of(user), 0);
}

/* The node dies with the news under way, and the user cannot be reached for a while. */
static void the_user_hears_of_it_whatever_happens(void **state)
{
    const char *venue = *state;
    world_lose(w, "user/7", 3);
    assert_status(book(venue, GIG, "7", "x"), OK);
    assert_status(cancel(venue, GIG, "7", "", false), OK);
    assert_status(book(venue, GIG, "7", "y"), OK);
    world_crash(w, NULL);
    assert_int_equal(gigs_of("user/7"), 0);
    world_advance(w, 10 * 60 * 1000);
    assert_int_equal(gigs_of("user/7"), 1);
    const Gigbook__UserBookingsResponse *list = world_reply(w);
    assert_string_equal(list->bookings[0]->reference, "y");
    assert_null(world_unsent(w, venue, 0));
}

/* The venue is started again at once, for the message that is under way. */
static void a_venue_can_be_reloaded_before_the_user_has_heard(void **state)
{
    assert_status(book(*state, GIG, "7", ""), OK);
    world_reload(w, *state);
    world_advance(w, 100);
    assert_status(cancel(*state, GIG, "7", "", false), OK);
    world_reload(w, *state);
    world_advance(w, 100);
    assert_int_equal(gigs_of("user/7"), 0);
}

static void what_cannot_be_sent_is_not_done(void **state)
{
    const char *venue = *state;
    world_fail_sends(w, "user", 1, TROUPE_ELIMIT);
    assert_status(book(venue, GIG, "7", ""), RESOURCE_EXHAUSTED);
    assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    assert_int_equal(get(venue)->bookings, 0);
    assert_status(book(venue, GIG, "7", ""), OK);
    world_fail_sends(w, "user", 1, TROUPE_ELIMIT);
    assert_status(cancel(venue, GIG, "7", "", false), RESOURCE_EXHAUSTED);
    assert_int_equal(get(venue)->bookings, 1);
}

static void a_user_that_refuses_is_logged(void **state)
{
    world_refuse(w, "user", 1, TROUPE_FAILED_PRECONDITION, "no");
    assert_status(book(*state, GIG, "7", ""), OK);
    world_advance(w, 100);
    assert_true(world_logged(w, "user/7 will not hear of a change"));
}

/* ---- what is published and shown ---- */

/* Change i since world_forget, as "BOOKED 7 r". */
static void assert_published(size_t i, const char *expected)
{
    char text[64];
    const struct world_event *event = world_published(w, i);
    assert_non_null(event);
    assert_string_equal(event->topic, "venue:42");
    const Gigbook__Change *change = event->message;
    const ProtobufCEnumValue *news =
        protobuf_c_enum_descriptor_get_value(&gigbook__news__descriptor, (int)change->news);
    snprintf(text, sizeof text, "%s %s %s", news->name, change->user, change->reference);
    assert_string_equal(text, expected);
    assert_true(change->at_ms > 0);
    assert_int_equal(change->payment != NULL, change->news == GIGBOOK__NEWS__PAID);
}

static void a_venue_publishes_changes_and_shows_its_calendar(void **state)
{
    const char *venue = *state;
    char soon[SLOT_TEXT_LEN + 1], far[SLOT_TEXT_LEN + 1];
    assert_null(world_view_bytes(w, venue).data);
    assert_status(book(venue, slot_in(89 * (uint64_t)DAY_MS, soon), "7", "a"), OK);
    assert_status(book(venue, slot_in(91 * (uint64_t)DAY_MS, far), "8", "b"), OK);
    assert_status(book(venue, "2001-01-01T20:00Z", "8", "c"), OK);
    assert_status(pay(venue, soon, "7", 1, "EUR", ""), OK);
    assert_status(pay(venue, soon, "8", 1, "EUR", ""), FAILED_PRECONDITION);
    assert_status(cancel(venue, far, "8", "b", false), OK);
    const char *const opened = far;
    assert_status(open_slots(venue, &opened, 1), OK);
    assert_status(open_slots(venue, &opened, 1), OK);
    assert_status(close_slot(venue, far), OK);
    assert_status(close_slot(venue, far), OK);
    const char *const expected[] = {"BOOKED 7 a",    "BOOKED 8 b",    "BOOKED 8 c",   "PAID 7 a",
                                    "CANCELLED 8 b", "SLOT_OPENED  ", "SLOT_CLOSED  "};
    for (size_t i = 0, changes = 0; world_published(w, i) != NULL; i++)
        if (strcmp(world_published(w, i)->topic, "venue:42") == 0)
            assert_published(i, expected[changes++]);
    for (int start = 0; start < 2; start++) {
        const Gigbook__Calendar *view = world_view(w, venue);
        assert_int_equal(view->n_slots, 1);
        assert_string_equal(view->slots[0]->slot, soon);
        assert_string_equal(view->slots[0]->booking->user, "7");
        assert_non_null(view->slots[0]->booking->payment);
        world_reload(w, venue);
    }
}

static void a_view_has_as_many_slots_as_fit(void **state)
{
    enum { MANY = 1000 };
    char slots[3 * MANY][SLOT_TEXT_LEN + 1];
    const char *texts[3 * MANY];
    for (uint32_t i = 0; i < 3 * MANY; i++)
        texts[i] = slot_in((i + 1) * 60000, slots[i]);
    for (uint32_t i = 0; i < 3; i++)
        assert_status(open_slots(*state, texts + (size_t)i * MANY, MANY), OK);
    const Gigbook__Calendar *view = world_view(w, *state);
    assert_in_range(view->n_slots, 2 * MANY, 3 * MANY - 1);
    assert_string_equal(view->until, slots[view->n_slots]);
    assert_in_range(world_view_bytes(w, *state).len, 50 * 1024, TROUPE_VIEW_BYTES_MAX);
}

/* ---- lapsing ---- */

enum { HOLD_S = 900 };

static void a_booking_that_is_not_paid_lapses(void **state)
{
    const char *venue = *state, *const third = "2027-02-01T20:00Z";
    assert_status(CALL(venue, "create", CreateVenueRequest, create_venue_request, .name = TEXT("x"),
                       .country = TEXT("AD"), .currency = TEXT(""), .hold_s = HOLD_S),
                  OK);
    assert_status(book(venue, GIG, "7", "r"), OK);
    const Gigbook__BookResponse *reply = world_reply(w);
    assert_int_equal(reply->lapses_at_ms, reply->booked_at_ms + HOLD_S * 1000);
    assert_status(book(venue, LATER, "7", "r"), OK);
    assert_status(pay(venue, LATER, "7", 1, "EUR", "p"), OK);
    assert_status(book(venue, LATER, "7", "r"), OK);
    assert_int_equal(((const Gigbook__BookResponse *)world_reply(w))->lapses_at_ms, 0);
    world_advance(w, HOLD_S * 500);
    assert_status(book(venue, third, "8", ""), OK);
    world_reload(w, NULL);
    world_advance(w, HOLD_S * 500 - 1000);
    assert_int_equal(get(venue)->bookings, 3);
    world_advance(w, 2000);
    assert_int_equal(get(venue)->bookings, 2);
    assert_int_equal(gigs_of("user/7"), 1);
    assert_int_equal(gigs_of("user/8"), 1);
    assert_status(world_call(w, "user/7", "inbox", NULL), OK);
    const Gigbook__InboxResponse *inbox = world_reply(w);
    assert_int_equal(inbox->n_notices, 3);
    assert_int_equal(inbox->notices[2]->news, GIGBOOK__NEWS__LAPSED);
    assert_string_equal(inbox->notices[2]->slot, GIG);
    assert_status(book(venue, GIG, "9", ""), OK);
    world_advance(w, HOLD_S * 1000 + 1000);
    assert_int_equal(get(venue)->bookings, 1);
    assert_null(world_reminder(w, venue, 0));
}

static void many_bookings_lapse_at_once(void **state)
{
    enum { MANY = 150 };
    const char *venue = *state;
    char slot[SLOT_TEXT_LEN + 1];
    assert_status(CALL(venue, "create", CreateVenueRequest, create_venue_request, .name = TEXT("x"),
                       .country = TEXT("AD"), .currency = TEXT(""), .hold_s = HOLD_S),
                  OK);
    for (uint32_t i = 0; i < MANY; i++) {
        slot_format(40000000 + i, slot);
        assert_status(book(venue, slot, "7", ""), OK);
        world_advance(w, 10);
    }
    world_crash(w, NULL);
    world_advance(w, HOLD_S * 1000 + 10 * 1000);
    assert_int_equal(get(venue)->bookings, 0);
    assert_int_equal(gigs_of("user/7"), 0);
}

/* ---- state ---- */

static void everything_survives_a_restart(void **state)
{
    const char *venue = *state;
    const char *const open[] = {LATER};
    assert_status(book(venue, GIG, "7", "r"), OK);
    assert_status(pay(venue, GIG, "7", 2500, "EUR", "p"), OK);
    assert_status(open_slots(venue, open, 1), OK);
    assert_status(close_slot(venue, "2020-01-01T00:00Z"), OK);
    world_advance(w, 20);
    world_reload(w, NULL);

    const Gigbook__VenueState *saved = world_state(w, venue);
    assert_string_equal(saved->place->name, "Sant Julià de Lòria");
    assert_int_equal(saved->n_slots, 3);
    assert_string_equal(saved->slots[1]->booking->payment->reference, "p");
    assert_true(saved->slots[1]->booking->user_informed);
    assert_int_equal(saved->slots[0]->mode, GIGBOOK__SLOT_MODE__CLOSED);
    assert_int_equal(saved->slots[2]->mode, GIGBOOK__SLOT_MODE__OPEN);
    assert_status(book(venue, GIG, "8", ""), ALREADY_EXISTS);
    assert_status(pay(venue, GIG, "7", 2500, "EUR", "q"), ALREADY_EXISTS);
}

/* Each in an entity of its own: they are quarantined when they have failed to start some times. */
static void refuse_state(int id, struct troupe_bytes saved, const char *why)
{
    char name[16];
    snprintf(name, sizeof name, "venue/%d", id);
    world_put_state(w, name, 0, saved);
    assert_status(world_call(w, name, "get", NULL), DATA_LOSS);
    if (strstr(w->text, why) == NULL)
        fail_msg("\"%s\" does not say \"%s\"", w->text, why);
}

/* Version 0 of the state says who was not told yet. They are told as soon as the venue starts. */
static void users_are_told_who_were_not_in_an_old_state(void **state)
{
    enum { MANY = 100 };
    uint8_t packed[16384];
    Gigbook__Place place = GIGBOOK__PLACE__INIT;
    Gigbook__Booking bookings[MANY];
    Gigbook__Slot slots[MANY], *all[MANY];
    Gigbook__Cancellation x = GIGBOOK__CANCELLATION__INIT, *cancellations[] = {&x};
    char text[MANY][SLOT_TEXT_LEN + 1];
    Gigbook__VenueState s = GIGBOOK__VENUE_STATE__INIT;
    place.name = TEXT("x");
    for (uint32_t i = 0; i < MANY; i++) {
        gigbook__slot__init(&slots[i]);
        gigbook__booking__init(&bookings[i]);
        slot_format(40000000 + i, text[i]);
        slots[i].slot = text[i];
        slots[i].booking = &bookings[i];
        bookings[i].user = TEXT("7");
        bookings[i].user_informed = i == 3;
        all[i] = &slots[i];
    }
    x.user = TEXT("8");
    x.slot = TEXT(GIG);
    s.place = &place;
    s.slots = all;
    s.n_slots = s.changes = MANY;
    s.cancellations = cancellations;
    s.n_cancellations = 1;
    size_t len = protobuf_c_message_pack(&s.base, packed);
    assert_true(len <= sizeof packed);
    assert_status(CALL("user/8", "booked", BookedRequest, booked_request, .venue = TEXT("42"),
                       .slot = TEXT(GIG), .reference = TEXT("")),
                  OK);
    world_put_state(w, *state, 0, troupe_bytes(packed, len));
    assert_int_equal(get(*state)->bookings, MANY);
    world_advance(w, 60 * 1000);
    assert_int_equal(gigs_of("user/7"), MANY - 1);
    assert_int_equal(gigs_of("user/8"), 0);
    const Gigbook__VenueState *saved = world_state(w, *state);
    assert_int_equal(saved->n_cancellations, 0);
    assert_true(saved->slots[0]->booking->user_informed);
    assert_null(world_timer(w, *state, 0));
}

static void bad_states_do_not_start(void **state)
{
    int id = 0;
    Gigbook__Place place = GIGBOOK__PLACE__INIT;
    Gigbook__Booking booking = GIGBOOK__BOOKING__INIT;
    Gigbook__Slot a = GIGBOOK__SLOT__INIT, b = GIGBOOK__SLOT__INIT;
    Gigbook__Slot *slots[] = {&a, &b};
    Gigbook__Cancellation x = GIGBOOK__CANCELLATION__INIT, *cancellations[] = {&x};
    place.name = TEXT("x");
    place.country = TEXT("AD");

#define BAD(why, ...)                                                                              \
    do {                                                                                           \
        uint8_t packed[512];                                                                       \
        Gigbook__VenueState s = GIGBOOK__VENUE_STATE__INIT;                                        \
        s.place = &place;                                                                          \
        s.slots = slots;                                                                           \
        s.changes = 1;                                                                             \
        a.slot = TEXT(GIG);                                                                        \
        b.slot = TEXT(LATER);                                                                      \
        __VA_ARGS__;                                                                               \
        size_t len = protobuf_c_message_pack(&s.base, packed);                                     \
        refuse_state(id++, troupe_bytes(packed, len), why);                                        \
    } while (0)
    refuse_state(id++, troupe_bytes_of("\xff\xff"), "not a VenueState");
    BAD("without a place", s.place = NULL);
    BAD("malformed", s.n_slots = 1; a.slot = TEXT("soon"));
    BAD("out of order", s.n_slots = 2; a.slot = TEXT(LATER); b.slot = TEXT(GIG));
    BAD("out of order", s.n_slots = 2; a.slot = TEXT(LATER));
    BAD("malformed", s.n_slots = 1; a.mode = (Gigbook__SlotMode)7);
    BAD("closed slot", s.n_slots = 1; a.mode = GIGBOOK__SLOT_MODE__CLOSED; a.booking = &booking);
    a.mode = GIGBOOK__SLOT_MODE__UNLISTED;
    BAD("cancelled slot", s.cancellations = cancellations; s.n_cancellations = 1);
#undef BAD
}

/* Books and pays slot after slot until the calendar is full; fifty at a time share a commit, each
 * for another user. Returns the first minute that was refused. */
static uint32_t book_all(const char *venue, uint32_t minute, char *user, const char *reference)
{
    enum { TOGETHER = 50 };
    size_t refused = 0;
    for (user[0] = '0'; refused == 0; user[0]++) {
        uint64_t books[TOGETHER], pays[TOGETHER];
        for (uint32_t i = 0; i < TOGETHER; i++) {
            char slot[SLOT_TEXT_LEN + 1];
            Gigbook__BookRequest b = GIGBOOK__BOOK_REQUEST__INIT;
            Gigbook__PayRequest p = GIGBOOK__PAY_REQUEST__INIT;
            slot_format(minute + i, slot);
            b.slot = p.slot = slot;
            b.user = p.user = TEXT(user);
            b.reference = p.reference = TEXT(reference);
            p.amount_minor = AMOUNT_MINOR_MAX;
            p.currency = TEXT("EUR");
            books[i] = world_begin(w, venue, "book", &b);
            pays[i] = world_begin(w, venue, "pay", &p);
        }
        world_advance(w, 100); /* the user hears of it */
        for (size_t i = 0; i < TOGETHER; i++) {
            enum troupe_status paid = world_wait(w, pays[i]);
            refused += world_wait(w, books[i]) != TROUPE_OK;
            assert_true((w->status == TROUPE_OK) == (paid == TROUPE_OK));
        }
        minute += TOGETHER;
    }
    assert_status(w->status, RESOURCE_EXHAUSTED);
    assert_non_null(strstr(w->text, "prune"));
    return minute - (uint32_t)refused;
}

static void a_calendar_has_limits_and_fits_into_a_state(void **state)
{
    const char *venue = *state;
    char slot[SLOT_TEXT_LEN + 1], user[ID_BYTES_MAX + 1], reference[REFERENCE_BYTES_MAX + 1];
    memset(user, 'u', ID_BYTES_MAX);
    memset(reference, 'r', REFERENCE_BYTES_MAX);
    user[ID_BYTES_MAX] = reference[REFERENCE_BYTES_MAX] = '\0';
    enum troupe_status status;
    uint32_t minute = book_all(venue, UINT32_C(4000000000), user, reference);
    assert_true(minute > UINT32_C(4000001500));
    do {
        slot_format(minute++, slot);
        status = close_slot(venue, slot);
    } while (status == TROUPE_OK);
    assert_status(status, RESOURCE_EXHAUSTED);
    const char *const one[] = {slot};
    assert_status(open_slots(venue, one, 1), RESOURCE_EXHAUSTED);

    size_t saved = world_state_bytes(w, venue).len;
    assert_true(saved > 700 * 1024 && saved < STATE_BYTES_MAX);
    world_reload(w, venue);
    assert_int_equal(world_state_bytes(w, venue).len, saved);
}

static void pruning_makes_room(void **state)
{
    const char *venue = *state;
    assert_status(book(venue, GIG, "7", ""), OK);
    assert_status(book(venue, LATER, "7", ""), OK);
    assert_status(CALL(venue, "prune", PruneRequest, prune_request, .before = TEXT(LATER)), OK);
    assert_int_equal(w->outcome, TROUPE_DIRTY);
    assert_int_equal(((const Gigbook__PruneResponse *)world_reply(w))->removed, 1);
    assert_int_equal(get(venue)->bookings, 1);
}

static void a_person_acts_as_himself_only(void **state)
{
    const char *venue = *state;
    world_as(w, "ann");
    assert_status(book(venue, GIG, "ann", "r"), OK);
    const struct troupe_caller bobs[] = {{.name = "bob"}, {.name = "bob", .through = "shop"}};
    for (size_t i = 0; i < 2; i++) {
        world_as_caller(w, &bobs[i]);
        assert_status(book(venue, GIG, "ann", "r"), PERMISSION_DENIED);
        assert_status(book(venue, LATER, "ann", ""), PERMISSION_DENIED);
        assert_status(pay(venue, GIG, "ann", 1, "EUR", ""), PERMISSION_DENIED);
        assert_status(cancel(venue, GIG, "ann", "", false), PERMISSION_DENIED);
        assert_status(cancel(venue, GIG, "bob", "", false), FAILED_PRECONDITION);
        assert_status(create_user("user/eve", "Eve", ""), OK);
        assert_status(follow("user/eve", "ann"), PERMISSION_DENIED);
        assert_status(follow("user/eve", "bob"), OK);
    }
    world_as_caller(w, &(struct troupe_caller){.name = "office", .proof = TROUPE_PROOF_TOKEN});
    assert_status(cancel(venue, GIG, "ann", "", false), OK);
}

static void a_small_venue_is_small(void **state)
{
    const char *venue = *state;
    assert_true(world_memory(w, venue) <= 100);
    assert_status(book(venue, GIG, "7", ""), OK);
    assert_true(world_memory(w, venue) > 100);
}

int main(void)
{
#define NEW(test)     cmocka_unit_test_setup_teardown(test, new_venue, close_world)
#define CREATED(test) cmocka_unit_test_setup_teardown(test, created_venue, close_world)
    const struct CMUnitTest tests[] = {
        NEW(what_is_not_created_says_what_to_do),
        NEW(create_is_idempotent),
        NEW(a_place_is_looked_at),
        CREATED(payloads_that_are_none_are_refused),
        CREATED(slots_open_and_close),
        CREATED(times_are_taken_as_they_are_written),
        CREATED(a_name_is_no_id_unless_it_is_stored_as_one),
        CREATED(opening_is_all_or_nothing),
        NEW(a_venue_can_take_bookings_for_opened_slots_only),
        CREATED(lists_have_pages),
        CREATED(a_slot_is_booked_once),
        CREATED(a_booking_is_looked_at),
        CREATED(only_who_booked_can_cancel),
        CREATED(a_person_acts_as_himself_only),
        CREATED(a_booking_is_paid_once),
        NEW(a_price_is_paid_exactly),
        CREATED(the_user_hears_of_a_booking),
        CREATED(the_user_hears_of_it_whatever_happens),
        CREATED(a_venue_can_be_reloaded_before_the_user_has_heard),
        CREATED(what_cannot_be_sent_is_not_done),
        CREATED(a_user_that_refuses_is_logged),
        CREATED(a_venue_publishes_changes_and_shows_its_calendar),
        CREATED(a_view_has_as_many_slots_as_fit),
        NEW(a_booking_that_is_not_paid_lapses),
        NEW(many_bookings_lapse_at_once),
        CREATED(everything_survives_a_restart),
        NEW(users_are_told_who_were_not_in_an_old_state),
        NEW(bad_states_do_not_start),
        CREATED(a_calendar_has_limits_and_fits_into_a_state),
        CREATED(pruning_makes_room),
        CREATED(a_small_venue_is_small),
    };
    return cmocka_run_group_tests_name("venue", tests, NULL, NULL);
}
