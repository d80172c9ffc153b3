/* Memory runs out at every place where gigbook asks for some, one after the other: the caller is
 * told, nothing changes, and the entity goes on. The program is linked with --wrap for the
 * functions below; the node, which is in a library of its own, does not notice. */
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
#include "troupe/error.h"
#include "user.h"
#include "venue.h"

static long countdown = -1; /* allocations until one fails; < 0: none does */

static bool fails(void)
{
    return countdown >= 0 && countdown-- == 0;
}

void *__real_malloc(size_t size);
void *__real_calloc(size_t n, size_t size);
void *__real_realloc(void *memory, size_t size);
char *__real_strdup(const char *text);
void *__real_troupe_scratch(struct troupe_ctx *ctx, size_t size);
void *__real_troupe_parse(struct troupe_ctx *ctx, const ProtobufCMessageDescriptor *descriptor,
                          struct troupe_bytes payload);
int __real_troupe_buffer_add_message(struct troupe_buffer *buffer, const ProtobufCMessage *message);
#pragma GCC visibility push(                                                                       \
    default) /* a sanitizer's malloc goes by the same names in the library */
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t n, size_t size);
void *__wrap_realloc(void *memory, size_t size);
char *__wrap_strdup(const char *text);
void *__wrap_troupe_scratch(struct troupe_ctx *ctx, size_t size);
void *__wrap_troupe_parse(struct troupe_ctx *ctx, const ProtobufCMessageDescriptor *descriptor,
                          struct troupe_bytes payload);
int __wrap_troupe_buffer_add_message(struct troupe_buffer *buffer, const ProtobufCMessage *message);
enum troupe_outcome __wrap_troupe_crash(struct troupe_ctx *ctx, const char *format, ...);
#pragma GCC visibility pop

void *__wrap_malloc(size_t size)
{
    return fails() ? NULL : __real_malloc(size);
}

void *__wrap_calloc(size_t n, size_t size)
{
    return fails() ? NULL : __real_calloc(n, size);
}

void *__wrap_realloc(void *memory, size_t size)
{
    return fails() ? NULL : __real_realloc(memory, size);
}

char *__wrap_strdup(const char *text)
{
    return fails() ? NULL : __real_strdup(text);
}

void *__wrap_troupe_scratch(struct troupe_ctx *ctx, size_t size)
{
    return fails() ? NULL : __real_troupe_scratch(ctx, size);
}

void *__wrap_troupe_parse(struct troupe_ctx *ctx, const ProtobufCMessageDescriptor *descriptor,
                          struct troupe_bytes payload)
{
    if (!fails())
        return __real_troupe_parse(ctx, descriptor, payload);
    troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "the payload is too large");
    return NULL;
}

int __wrap_troupe_buffer_add_message(struct troupe_buffer *buffer, const ProtobufCMessage *message)
{
    return fails() ? TROUPE_ELIMIT : __real_troupe_buffer_add_message(buffer, message);
}

static char crash[200]; /* the last one */

enum troupe_outcome __wrap_troupe_crash(struct troupe_ctx *ctx, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(crash, sizeof crash, format, args);
    va_end(args);
    return TROUPE_CRASH;
}

/* ---- a kind whose memory runs out ---- */

static const struct troupe_kind *real;
static struct troupe_kind poor; /* the same with the callbacks below */
static long faults = -1;        /* the next call's countdown */
static bool ran_out;            /* in the last call */
static size_t starts_failed, saves_failed;

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    countdown = faults;
    enum troupe_outcome outcome = real->call(ctx, state, method, payload);
    ran_out = countdown < 0;
    countdown = -1;
    return outcome;
}

/* However many starts fail, one that succeeds has everything: the world looks whether it has. */
static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    int rc = -1;
    for (long n = 0; rc != 0; n++) {
        crash[0] = '\0';
        countdown = n;
        rc = real->start(ctx, saved, is_new, state);
        bool in_vain = countdown >= 0;
        countdown = -1;
        starts_failed += rc != 0;
        if (rc != 0 && (in_vain || crash[0] == '\0'))
            return rc; /* for another reason, or for none */
    }
    return 0;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    int rc = -1;
    for (long n = 0; rc != 0; n++) {
        countdown = n;
        rc = real->save(ctx, state, out);
        bool in_vain = countdown >= 0;
        countdown = -1;
        saves_failed += rc != 0;
        if (rc != 0 && in_vain)
            return rc;
    }
    return 0;
}

static void open_poor(const struct troupe_kind *kind, const struct troupe_kind *other)
{
    real = kind;
    poor = *kind;
    poor.call = call;
    poor.start = start;
    poor.save = save;
    starts_failed = saves_failed = 0;
    w = world_open(WORLD_KINDS(&poor, other));
}

typedef enum troupe_status (*deed)(const char *entity);

/* Does it with one failure after the other, until there are no more to be had. What has failed has
 * changed nothing; what says OK has been done. */
static void do_with_faults(const char *entity, deed what, long faults_min)
{
    enum troupe_status status = TROUPE_INTERNAL;
    for (faults = 0; status != TROUPE_OK; faults++) {
        status = what(entity);
        if (status == TROUPE_OK)
            break;
        assert_true(ran_out);
        assert_true(status == TROUPE_RESOURCE_EXHAUSTED || status == TROUPE_INVALID_ARGUMENT);
        assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    }
    assert_true(faults >= faults_min);
    faults = -1;
}

static enum troupe_status create_it(const char *venue)
{
    return create_venue(venue, "Ordino");
}

static enum troupe_status open_some(const char *venue)
{
    const char *const slots[] = {"2027-01-01T20:00Z", "2027-01-02T20:00Z", "2027-01-03T20:00Z"};
    return open_slots(venue, slots, 3);
}

static enum troupe_status book_it(const char *venue)
{
    return book(venue, "2026-12-31T20:00Z", "7", "r");
}

static enum troupe_status pay_it(const char *venue)
{
    return pay(venue, "2026-12-31T20:00Z", "7", 2500, "EUR", "p");
}

static enum troupe_status cancel_it(const char *venue)
{
    return cancel(venue, "2026-12-31T20:00Z", "7", "", true);
}

static enum troupe_status list_bookings(const char *venue)
{
    return CALL(venue, "bookings", VenueBookingsRequest, venue_bookings_request, .after = TEXT(""));
}

static enum troupe_status list_slots(const char *venue)
{
    return CALL(venue, "slots", SlotsRequest, slots_request, .after = TEXT(""));
}

static void a_venue_without_memory(void **state)
{
    const char *venue = "venue/42";
    open_poor(&venue_kind, &user_kind);
    do_with_faults(venue, create_it, 2);
    do_with_faults(venue, open_some, 3);
    do_with_faults(venue, book_it, 3);
    do_with_faults(venue, pay_it, 2);
    do_with_faults(venue, list_bookings, 3);
    do_with_faults(venue, list_slots, 3);
    world_reload(w, venue);
    do_with_faults(venue, cancel_it, 1);
    world_reload(w, venue);
    assert_int_equal(world_call(w, venue, "get", NULL), TROUPE_OK);
    assert_true(starts_failed > 3 && saves_failed > 3);
}

static enum troupe_status create_user_it(const char *user)
{
    return create_user(user, "Ana", "bio");
}

static enum troupe_status follow_it(const char *user)
{
    return follow(user, "9");
}

static enum troupe_status booked_it(const char *user)
{
    return booked(user, "42", "2026-12-31T20:00Z");
}

static enum troupe_status cancelled_it(const char *user)
{
    return cancelled(user, "42", "2026-12-31T20:00Z");
}

static enum troupe_status read_inbox(const char *user)
{
    return world_call(w, user, "inbox", NULL);
}

static enum troupe_status list_gigs(const char *user)
{
    return CALL(user, "bookings", UserBookingsRequest, user_bookings_request, .after = TEXT(""));
}

static enum troupe_status list_followers(const char *user)
{
    return CALL(user, "followers", UsersRequest, users_request, .after = TEXT(""));
}

static void a_user_without_memory(void **state)
{
    const char *user = "user/7";
    open_poor(&user_kind, &venue_kind);
    do_with_faults(user, create_user_it, 2);
    do_with_faults(user, follow_it, 3);
    do_with_faults(user, booked_it, 3);
    do_with_faults(user, list_gigs, 2);
    do_with_faults(user, read_inbox, 3);
    do_with_faults(user, cancelled_it, 1);
    do_with_faults(user, list_followers, 2);
    world_reload(w, user);
    assert_int_equal(world_call(w, user, "get", NULL), TROUPE_OK);
    assert_true(starts_failed > 3 && saves_failed > 3);
}

int main(void)
{
#define WORLD(test) cmocka_unit_test_teardown(test, close_world)
    const struct CMUnitTest tests[] = {
        WORLD(a_venue_without_memory),
        WORLD(a_user_without_memory),
    };
    return cmocka_run_group_tests_name("gigbook_faults", tests, NULL, NULL);
}
