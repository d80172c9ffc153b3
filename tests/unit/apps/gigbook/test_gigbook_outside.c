/* Venues and users whose states come from outside. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "gigbook_calls.h"

#define HALL         "\"place\":{\"name\":\"Hall\",\"hold_s\":600}"
#define BOOKED(user) "\"booking\":{\"user\":\"" user "\",\"reference\":\"r\"}"

__attribute__((format(printf, 1, 2))) static const char *json(const char *format, ...)
{
    static char text[1024];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    return text;
}

static void nobody_hears_of_imported_bookings_and_only_coming_ones_lapse(void **state)
{
    char slot[SLOT_TEXT_LEN + 1];
    const char *venue = json("{" HALL ",\"slots\":[{\"slot\":\"2001-01-01T19:00Z\"," BOOKED(
                                 "ann") "},{\"slot\":\"%s\",\"booking\":{\"user\":\"bob\","
                                        "\"booked_at_ms\":%llu}}]}",
                             slot_in(3ULL * DAY_MS, slot), (unsigned long long)world_now_ms(w));
    assert_int_equal(world_import_json(w, "venue/1", venue), TROUPE_OK);
    world_advance(w, 590000);
    assert_null(world_sent(w, 0));
    assert_null(world_published(w, 0));
    assert_int_equal(world_import_json(w, "venue/1", venue), TROUPE_OK);
    assert_string_equal(world_reply_json(w), "{\"outcome\":\"SAME\"}");
    world_advance(w, 20000);
    assert_string_equal(world_sent(w, 0)->to, "user/bob");
    const Gigbook__VenueState *left = world_state(w, "venue/1");
    assert_int_equal(left->n_slots, 1);
    assert_string_equal(left->slots[0]->booking->user, "ann");
}

static void a_user_is_reminded_of_coming_gigs_only(void **state)
{
    char slot[SLOT_TEXT_LEN + 1];
    const char *user = json("{\"gigs\":[{\"venue\":\"1\",\"slot\":\"2001-01-01T19:00Z\"},"
                            "{\"venue\":\"1\",\"slot\":\"%s\"}],\"remind_at_ms\":5}",
                            slot_in(3ULL * DAY_MS, slot));
    assert_int_equal(world_import_json(w, "user/ann", user), TROUPE_OK);
    assert_false(world_is_running(w, "user/ann"));
    world_advance(w, 2ULL * DAY_MS + 60000);
    const Gigbook__UserState *ann = world_state(w, "user/ann");
    assert_int_equal(ann->n_notices, 1);
    assert_int_equal(ann->notices[0]->news, GIGBOOK__NEWS__SOON);
    assert_string_equal(ann->notices[0]->slot, slot);
}

static void what_is_no_venue_is_refused_by_its_field(void **state)
{
    static const char *const cases[][2] = {
        {"{}", "place"},
        {"{\"place\":{\"name\":\"\"}}", "name"},
        {"{\"place\":{\"name\":\"x\",\"country\":\"FRA\"}}", "place.country"},
        {"{\"place\":{\"name\":\"x\",\"latitude\":91}}", "latitude"},
        {"{\"place\":{\"nam\":\"x\"}}", "nam"},
        {"{" HALL ",\"slots\":[{\"slot\":7}]}", "slots[0].slot"},
        {"{" HALL ",\"slots\":[{\"slot\":\"today\"}]}", "a slot is malformed"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(world_import_json(w, "venue/1", cases[i][0]), TROUPE_INVALID_ARGUMENT);
        assert_non_null(strstr(w->text, cases[i][1]));
    }
    assert_null(world_state(w, "venue/1"));
}

static void expect_change(size_t i, Gigbook__News news, const char *user)
{
    assert_non_null(world_published(w, i));
    const Gigbook__Change *change = world_published(w, i)->message;
    assert_int_equal(change->news, news);
    assert_string_equal(change->user, user);
}

static void a_venue_publishes_and_shows_what_its_rows_bring(void **state)
{
    char slot[SLOT_TEXT_LEN + 1];
    slot_in(DAY_MS, slot);
    const char *rows = json("{" HALL ",\"slots\":[{\"slot\":\"%s\"," BOOKED("ann") "}]}", slot);
    assert_int_equal(world_reread_json(w, "venue/1", rows), TROUPE_OK);
    assert_int_equal(world_reread_json(w, "venue/1", rows), TROUPE_OK);
    rows = json("{" HALL ",\"slots\":[{\"slot\":\"%s\"," BOOKED("bob") "}]}", slot);
    assert_int_equal(world_reread_json(w, "venue/1", rows), TROUPE_OK);
    const Gigbook__Calendar *view = world_view(w, "venue/1");
    assert_string_equal(view->slots[0]->booking->user, "bob");
    assert_int_equal(world_reread_json(w, "venue/1", "{" HALL "}"), TROUPE_OK);
    view = world_view(w, "venue/1");
    assert_int_equal(view->n_slots, 0);
    world_advance(w, 1000);
    expect_change(0, GIGBOOK__NEWS__BOOKED, "ann");
    expect_change(1, GIGBOOK__NEWS__CANCELLED, "ann");
    expect_change(2, GIGBOOK__NEWS__BOOKED, "bob");
    expect_change(3, GIGBOOK__NEWS__CANCELLED, "bob");
    assert_null(world_published(w, 4));
    assert_null(world_sent(w, 0));
    assert_int_equal(world_reread_json(w, "venue/1", NULL), TROUPE_OK);
    assert_null(world_view(w, "venue/1"));
    assert_null(world_state(w, "venue/1"));
}

static void a_user_publishes_gigs_that_come_and_go(void **state)
{
    static const char format[] = "{\"gigs\":[{\"venue\":\"%s\",\"slot\":\"2099-01-01T19:00Z\"}]}";
    static const Gigbook__News news[] = {GIGBOOK__NEWS__BOOKED, GIGBOOK__NEWS__CANCELLED,
                                         GIGBOOK__NEWS__BOOKED};
    assert_int_equal(world_reread_json(w, "user/ann", json(format, "a")), TROUPE_OK);
    assert_int_equal(world_reread_json(w, "user/ann", json(format, "b")), TROUPE_OK);
    for (size_t i = 0; i < 3; i++) {
        const Gigbook__Notice *notice = world_published(w, i)->message;
        assert_int_equal(notice->news, news[i]);
        assert_string_equal(notice->venue, i < 2 ? "a" : "b");
    }
    assert_null(world_published(w, 3));
    assert_null(world_reminder(w, "user/ann", 0));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(nobody_hears_of_imported_bookings_and_only_coming_ones_lapse),
        TEST(a_user_is_reminded_of_coming_gigs_only),
        TEST(what_is_no_venue_is_refused_by_its_field),
        TEST(a_venue_publishes_and_shows_what_its_rows_bring),
        TEST(a_user_publishes_gigs_that_come_and_go),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
