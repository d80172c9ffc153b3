/* The user kind. */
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
#include "user.h"

static const char GIG[] = "2026-12-31T20:00Z";
static const char LATER[] = "2027-01-01T20:00Z";

static int new_user(void **state)
{
    static char name[] = "user/7";
    *state = name;
    return open_world(NULL);
}

static int created_user(void **state)
{
    return new_user(state) != 0 || create_user(*state, "Ana", "") != TROUPE_OK;
}

static enum troupe_status unfollow(const char *user, const char *follower)
{
    return CALL(user, "unfollow", FollowRequest, follow_request, .follower = TEXT(follower));
}

static enum troupe_status note_following(const char *user, const char *other, bool following)
{
    return CALL(user, "note_following", NoteFollowingRequest, note_following_request,
                .user = TEXT(other), .following = following);
}

static const Gigbook__GetUserResponse *get(const char *user)
{
    assert_int_equal(world_call(w, user, "get", NULL), TROUPE_OK);
    return world_reply(w);
}

/* ---- the profile ---- */

static void a_profile_is_created_and_changed(void **state)
{
    const char *user = *state;
    assert_int_equal(world_call(w, user, "get", NULL), TROUPE_NOT_FOUND);
    assert_non_null(strstr(w->text, "create"));
    assert_int_equal(create_user(user, "Ana", "two\nlines"), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_DIRTY);
    assert_int_equal(create_user(user, "Ana", "two\nlines"), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    assert_int_equal(create_user(user, "Bea", ""), TROUPE_ALREADY_EXISTS);
    assert_string_equal(get(user)->profile->bio, "two\nlines");

    Gigbook__SetProfileRequest r = GIGBOOK__SET_PROFILE_REQUEST__INIT;
    r.name = TEXT("Bea");
    assert_int_equal(world_call(w, user, "set_profile", &r), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_DIRTY);
    assert_int_equal(world_call(w, user, "set_profile", &r), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    assert_string_equal(get(user)->profile->name, "Bea");
    r.name = TEXT("");
    assert_int_equal(world_call(w, user, "set_profile", &r), TROUPE_INVALID_ARGUMENT);
    r.name = TEXT("a\tb");
    assert_int_equal(world_call(w, user, "set_profile", &r), TROUPE_INVALID_ARGUMENT);
    r.name = TEXT("ok");
    r.bio = TEXT("a\x01");
    assert_int_equal(world_call(w, user, "set_profile", &r), TROUPE_INVALID_ARGUMENT);
    assert_string_equal(get(user)->profile->name, "Bea");
}

static void payloads_that_are_none_are_refused(void **state)
{
    const char *user = *state;
    for (size_t i = 0; i < user_kind.methods_n; i++) {
        if (strcmp(user_kind.methods[i].name, "get") == 0)
            continue;
        assert_int_equal(
            world_call_bytes(w, user, user_kind.methods[i].name, troupe_bytes("\x0a\xff", 2)),
            TROUPE_INVALID_ARGUMENT);
        assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    }
}

/* Names of entities are text in a test, but not between entities. */
static enum troupe_outcome create_nameless(struct troupe_ctx *ctx, void *state, size_t method,
                                           struct troupe_bytes payload)
{
    return troupe_call(ctx, "user", troupe_bytes("a\0b", 3), "create", payload, 1000, 0) == 0
               ? TROUPE_UNCHANGED
               : TROUPE_CRASH;
}

/* What it is told is looked at below. */
static enum troupe_outcome hear(struct troupe_ctx *ctx, void *state, const struct troupe_info *info)
{
    return TROUPE_UNCHANGED;
}

static void an_id_that_no_message_can_name_is_refused(void **state)
{
    static const struct troupe_method methods[] = {
        {.name = "create", .request = &gigbook__create_user_request__descriptor}};
    static const struct troupe_kind clerk = {.name = "clerk",
                                             .methods = methods,
                                             .methods_n = 1,
                                             .state = &gigbook__user_state__descriptor,
                                             .state_is_message = true,
                                             .call = create_nameless,
                                             .info = hear};
    w = world_open(WORLD_KINDS(&user_kind, &clerk));
    assert_int_equal(create_user("clerk/1", "Ana", ""), TROUPE_OK);
    world_advance(w, 10);
    assert_int_equal(world_sent(w, 1)->status, TROUPE_INVALID_ARGUMENT);
}

/* ---- following ---- */

/* Messages have arrived; what the last one did to the user. */
static int outcome_at(const char *user)
{
    world_advance(w, 10);
    return world_last(w, user)->outcome;
}

static void followers_are_kept_and_the_follower_is_told(void **state)
{
    const char *ana = *state, *bea = "user/8";
    assert_int_equal(follow(ana, "8"), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_DIRTY);
    assert_int_equal(((const Gigbook__FollowResponse *)world_reply(w))->followers, 1);
    assert_false(world_sent(w, 0)->is_call);
    assert_int_equal(outcome_at(bea), TROUPE_DIRTY);
    assert_int_equal(world_call(w, bea, "following", NULL), TROUPE_OK);
    assert_string_equal(((const Gigbook__UsersResponse *)world_reply(w))->users[0], "7");

    /* Again: nothing changes, but the follower is told again, in case it was lost. */
    assert_int_equal(follow(ana, "8"), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    assert_non_null(world_sent(w, 1));
    assert_int_equal(outcome_at(bea), TROUPE_UNCHANGED);

    assert_int_equal(unfollow(ana, "8"), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_DIRTY);
    assert_int_equal(outcome_at(bea), TROUPE_DIRTY);
    assert_int_equal(unfollow(ana, "8"), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    assert_int_equal(get(ana)->followers, 0);
    assert_int_equal(follow(ana, "7"), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(follow(ana, ""), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(follow(bea, "7"), TROUPE_NOT_FOUND);
}

static void followers_have_pages_and_a_limit(void **state)
{
    const char *user = *state;
    char id[ID_BYTES_MAX + 1], after[ID_BYTES_MAX + 1] = "";
    size_t n = 0, seen = 0;
    enum troupe_status status;
    memset(id, 'f', sizeof id);
    do {
        snprintf(id + 240, sizeof id - 240, "%06zu", n);
        status = follow(user, id);
        n += status == TROUPE_OK;
    } while (status == TROUPE_OK);
    assert_int_equal(status, TROUPE_RESOURCE_EXHAUSTED);
    assert_true(n > 1500);
    assert_int_equal(get(user)->followers, n);
    snprintf(id + 240, sizeof id - 240, "%06d", 5);
    assert_int_equal(follow(user, id), TROUPE_OK);
    do {
        assert_int_equal(
            CALL(user, "followers", UsersRequest, users_request, .after = after, .limit = PAGE_MAX),
            TROUPE_OK);
        const Gigbook__UsersResponse *page = world_reply(w);
        for (size_t i = 0; i < page->n_users; i++, seen++) {
            snprintf(id + 240, sizeof id - 240, "%06zu", seen);
            assert_string_equal(page->users[i], id);
        }
        snprintf(after, sizeof after, "%s", page->next);
    } while (after[0] != '\0');
    assert_int_equal(seen, n);
}

/* ---- gigs ---- */

static const Gigbook__UserBookingsResponse *bookings(const char *user)
{
    assert_int_equal(world_call(w, user, "bookings", NULL), TROUPE_OK);
    return world_reply(w);
}

static void bookings_come_and_go(void **state)
{
    const char *user = *state; /* without a profile */
    assert_int_equal(booked(user, "42", LATER), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_DURABLE);
    assert_int_equal(booked(user, "43", GIG), TROUPE_OK);
    assert_int_equal(bookings(user)->n_bookings, 2);
    assert_string_equal(bookings(user)->bookings[0]->venue, "43");
    assert_int_equal(cancelled(user, "43", GIG), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_DURABLE);
    assert_int_equal(bookings(user)->n_bookings, 1);
    assert_int_equal(cancelled(user, "43", GIG), TROUPE_OK);
    assert_int_equal(bookings(user)->n_bookings, 1);
    assert_int_equal(booked(user, "", GIG), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(booked(user, "42", "now"), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(cancelled(user, "42", ""), TROUPE_INVALID_ARGUMENT);
}

/* ---- notices ---- */

static void assert_notices(const char *user, const char *const *expected, size_t n)
{
    assert_int_equal(world_call(w, user, "inbox", NULL), TROUPE_OK);
    const Gigbook__InboxResponse *inbox = world_reply(w);
    assert_int_equal(inbox->n_notices, n);
    for (size_t i = 0; i < n; i++) {
        char text[64];
        const Gigbook__Notice *notice = inbox->notices[i];
        const ProtobufCEnumValue *news =
            protobuf_c_enum_descriptor_get_value(&gigbook__news__descriptor, (int)notice->news);
        snprintf(text, sizeof text, "%s %s", news->name, notice->venue);
        assert_string_equal(text, expected[i]);
    }
}
#define ASSERT_NOTICES(user, ...)                                                                  \
    assert_notices(user, (const char *const[]){__VA_ARGS__},                                       \
                   sizeof((const char *const[]){__VA_ARGS__}) / sizeof(char *))

static void a_user_is_reminded_a_day_before_each_gig(void **state)
{
    const char *user = *state;
    char slot[SLOT_TEXT_LEN + 1];
    assert_int_equal(booked(user, "far", slot_in(5 * (uint64_t)DAY_MS, slot)), TROUPE_OK);
    assert_int_equal(booked(user, "near", slot_in(2 * DAY_MS, slot)), TROUPE_OK);
    assert_int_equal(booked(user, "now", slot_in(DAY_MS / 2, slot)), TROUPE_OK);
    assert_int_equal(booked(user, "past", "2020-01-01T20:00Z"), TROUPE_OK);
    assert_int_equal(booked(user, "off", slot_in(3 * DAY_MS, slot)), TROUPE_OK);
    assert_int_equal(cancelled(user, "off", slot), TROUPE_OK);
    world_reload(w, NULL);
    world_advance(w, DAY_MS - 61 * 1000);
    assert_false(world_is_running(w, user));
    world_advance(w, 62 * 1000);
    ASSERT_NOTICES(user, "BOOKED far", "BOOKED near", "BOOKED now", "BOOKED past", "BOOKED off",
                   "CANCELLED off", "SOON near");
    world_forget(w);
    world_advance(w, 3 * (uint64_t)DAY_MS);
    ASSERT_NOTICES(user, "BOOKED far", "BOOKED near", "BOOKED now", "BOOKED past", "BOOKED off",
                   "CANCELLED off", "SOON near", "SOON far");
    assert_null(world_reminder(w, user, 0));
    const struct world_event *event = world_published(w, 0);
    assert_string_equal(event->topic, "user:7");
    assert_int_equal(((const Gigbook__Notice *)event->message)->news, GIGBOOK__NEWS__SOON);
    assert_string_equal(((const Gigbook__Notice *)event->message)->venue, "far");
    assert_null(world_published(w, 1));
}

/* At each venue in turn, until the list is full; a hundred at a time share a commit. Returns how
 * many there were. */
static size_t book_all(const char *user, uint32_t minute, const char *const *venues,
                       size_t venues_n)
{
    enum { TOGETHER = 100 };
    size_t n = 0, refused = 0;
    while (refused == 0) {
        uint64_t calls[TOGETHER];
        for (size_t i = 0; i < TOGETHER; i++) {
            char slot[SLOT_TEXT_LEN + 1];
            Gigbook__BookedRequest r = GIGBOOK__BOOKED_REQUEST__INIT;
            slot_format((uint32_t)(minute + (n + i) / venues_n), slot);
            r.venue = TEXT(venues[(n + i) % venues_n]);
            r.slot = slot;
            r.reference = TEXT("r");
            r.booked_at_ms = 1;
            calls[i] = world_begin(w, user, "booked", &r);
        }
        for (size_t i = 0; i < TOGETHER; i++)
            refused += world_wait(w, calls[i]) != TROUPE_OK;
        n += TOGETHER;
    }
    assert_int_equal(w->status, TROUPE_RESOURCE_EXHAUSTED);
    assert_non_null(strstr(w->text, "prune"));
    return n - refused;
}

static void gigs_have_pages_and_a_limit(void **state)
{
    static const char *const venues[] = {"42", "43"};
    const char *user = *state;
    char slot[SLOT_TEXT_LEN + 1], after[64] = "";
    size_t n = book_all(user, 40000000, venues, 2), seen = 0;
    do {
        assert_int_equal(CALL(user, "bookings", UserBookingsRequest, user_bookings_request,
                              .after = after, .limit = 999),
                         TROUPE_OK);
        const Gigbook__UserBookingsResponse *page = world_reply(w);
        for (size_t i = 0; i < page->n_bookings; i++, seen++)
            assert_string_equal(page->bookings[i]->venue, seen % 2 == 0 ? "42" : "43");
        snprintf(after, sizeof after, "%s", page->next);
    } while (after[0] != '\0');
    assert_int_equal(seen, n);
    assert_int_equal(CALL(user, "bookings", UserBookingsRequest, user_bookings_request,
                          .after = TEXT("2026-12-31T20:00Z")),
                     TROUPE_INVALID_ARGUMENT);

    slot_format(40000000 + 100, slot);
    assert_int_equal(CALL(user, "prune", PruneRequest, prune_request, .before = slot), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_DIRTY);
    assert_int_equal(((const Gigbook__PruneResponse *)world_reply(w))->removed, 200);
    assert_int_equal(booked(user, "44", slot), TROUPE_OK);
}

/* ---- state ---- */

static void everything_survives_a_restart(void **state)
{
    const char *user = *state;
    assert_int_equal(follow(user, "9"), TROUPE_OK);
    assert_int_equal(follow(user, "10"), TROUPE_OK);
    assert_int_equal(note_following(user, "11", true), TROUPE_OK);
    assert_int_equal(booked(user, "42", GIG), TROUPE_OK);
    assert_int_equal(cancelled(user, "42", LATER), TROUPE_OK);
    world_reload(w, user);
    const Gigbook__UserState *saved = world_state(w, user);
    assert_string_equal(saved->profile->name, "Ana");
    assert_int_equal(saved->n_followers, 2);
    assert_string_equal(saved->followers[0], "10");
    assert_string_equal(saved->following[0], "11");
    assert_int_equal(saved->n_gigs, 1);
    assert_int_equal(saved->n_notices, 2);
    assert_int_equal(get(user)->bookings, 1);
    assert_int_equal(get(user)->following, 1);
}

/* Each in an entity of its own: they are quarantined when they have failed to start some times. */
static void refuse_state(int id, struct troupe_bytes saved, const char *why)
{
    char name[16];
    snprintf(name, sizeof name, "user/%d", id);
    world_put_state(w, name, 0, saved);
    assert_int_equal(world_call(w, name, "get", NULL), TROUPE_DATA_LOSS);
    if (strstr(w->text, why) == NULL)
        fail_msg("\"%s\" does not say \"%s\"", w->text, why);
}

static void bad_states_do_not_start(void **state)
{
    int id = 0;
    Gigbook__Gig gig = GIGBOOK__GIG__INIT, *gigs[] = {&gig, &gig};
    char *unsorted[] = {TEXT("b"), TEXT("a")};
#define BAD(why, ...)                                                                              \
    do {                                                                                           \
        uint8_t packed[512];                                                                       \
        Gigbook__UserState s = GIGBOOK__USER_STATE__INIT;                                          \
        s.gigs = gigs;                                                                             \
        s.followers = s.following = unsorted;                                                      \
        __VA_ARGS__;                                                                               \
        size_t len = protobuf_c_message_pack(&s.base, packed);                                     \
        refuse_state(id++, troupe_bytes(packed, len), why);                                        \
    } while (0)
    refuse_state(id++, troupe_bytes_of("\xff\xff"), "not a UserState");
    BAD("out of order", s.n_followers = 2);
    BAD("out of order", s.n_following = 2);
    BAD("malformed", s.n_gigs = 1);
    gig.slot = TEXT(GIG);
    BAD("twice", s.n_gigs = 2);
#undef BAD
}

/* Version 0 had no notices, and remembered gigs that were cancelled. */
static void an_old_state_is_read(void **state)
{
    uint8_t packed[256];
    Gigbook__Gig gig = GIGBOOK__GIG__INIT, gone = GIGBOOK__GIG__INIT, *gigs[] = {&gig, &gone};
    Gigbook__UserState s = GIGBOOK__USER_STATE__INIT;
    gig.venue = gone.venue = TEXT("42");
    gig.slot = TEXT(GIG);
    gone.slot = TEXT(LATER);
    gone.cancelled_at_ms = 1;
    s.gigs = gigs;
    s.n_gigs = 2;
    world_put_state(w, "user/8", 0, troupe_bytes(packed, protobuf_c_message_pack(&s.base, packed)));
    assert_int_equal(bookings("user/8")->n_bookings, 1);
    assert_string_equal(bookings("user/8")->bookings[0]->slot, GIG);
}

static void a_name_is_no_follower_unless_it_is_stored_as_one(void **state)
{
    uint8_t packed[64];
    char *followers[] = {TEXT("user/9")};
    Gigbook__UserState s = GIGBOOK__USER_STATE__INIT;
    Gigbook__Profile profile = GIGBOOK__PROFILE__INIT;
    assert_int_equal(follow(*state, "user/9"), TROUPE_INVALID_ARGUMENT);
    assert_non_null(strstr(w->text, "write \"9\""));
    profile.name = TEXT("x");
    s.profile = &profile;
    s.followers = followers;
    s.n_followers = 1;
    world_put_state(w, "user/old", 0,
                    troupe_bytes(packed, protobuf_c_message_pack(&s.base, packed)));
    assert_int_equal(world_call_json(w, "user/old", "unfollow", "{\"follower\":\"user/9\"}"),
                     TROUPE_OK);
    assert_int_equal(((const Gigbook__FollowResponse *)world_reply(w))->followers, 0);
}

static void the_largest_user_fits_into_a_state(void **state)
{
    const char *user = *state;
    char id[ID_BYTES_MAX + 1];
    const char *const venues[] = {id};
    size_t n = 0;
    memset(id, 'f', sizeof id);
    do {
        snprintf(id + 240, sizeof id - 240, "%06zu", n++);
    } while (follow(user, id) == TROUPE_OK);
    n = 0;
    do
        snprintf(id + 240, sizeof id - 240, "%06zu", n++);
    while (note_following(user, id, true) == TROUPE_OK);
    book_all(user, UINT32_C(4000000000), venues, 1);
    size_t saved = world_state_bytes(w, user).len;
    assert_true(saved > 700 * 1024 && saved < STATE_BYTES_MAX);
    world_reload(w, user);
    assert_int_equal(world_state_bytes(w, user).len, saved);
    assert_true(world_memory(w, user) > saved / 2);
}

static void a_small_user_is_small(void **state)
{
    const char *user = *state;
    assert_true(world_memory(w, user) <= 64);
}

int main(void)
{
#define NEW(test)     cmocka_unit_test_setup_teardown(test, new_user, close_world)
#define CREATED(test) cmocka_unit_test_setup_teardown(test, created_user, close_world)
    const struct CMUnitTest tests[] = {
        NEW(a_profile_is_created_and_changed),
        CREATED(payloads_that_are_none_are_refused),
        cmocka_unit_test_teardown(an_id_that_no_message_can_name_is_refused, close_world),
        CREATED(followers_are_kept_and_the_follower_is_told),
        CREATED(a_name_is_no_follower_unless_it_is_stored_as_one),
        CREATED(followers_have_pages_and_a_limit),
        NEW(bookings_come_and_go),
        NEW(a_user_is_reminded_a_day_before_each_gig),
        CREATED(gigs_have_pages_and_a_limit),
        CREATED(everything_survives_a_restart),
        NEW(bad_states_do_not_start),
        NEW(an_old_state_is_read),
        CREATED(the_largest_user_fits_into_a_state),
        CREATED(a_small_user_is_small),
    };
    return cmocka_run_group_tests_name("user", tests, NULL, NULL);
}
