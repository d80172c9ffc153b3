/* The kind `unique`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "spelling.h"
#include "troupe/test.h"
#include "unique.h"
#include "unique.pb-c.h"

enum { MINUTE_MS = 60 * 1000 };

static const char ANN[] = "unique/ann@example.org";
static const char BY_7[] = "{\"owner\": \"user/7\"}", BY_8[] = "{\"owner\": \"user/8\"}";

#define EXPECT(status, method, json) assert_int_equal(world_call_json(w, ANN, method, json), status)

static const char *owner(struct world *w)
{
    EXPECT(TROUPE_OK, "owner", "{}");
    return ((const Unique__Claim *)world_reply(w))->owner;
}

static int open_world(void **state)
{
    *state = world_open(WORLD_KINDS(&unique_kind));
    return 0;
}

static int close_world(void **state)
{
    world_close(*state);
    return 0;
}

static void a_claim_lapses_after_ten_minutes(void **state)
{
    struct world *w = *state;
    assert_string_equal(owner(w), "");
    EXPECT(TROUPE_OK, "claim", BY_7);
    assert_int_equal(w->outcome, TROUPE_DURABLE);
    world_crash(w, NULL);
    world_advance(w, 9 * MINUTE_MS);
    EXPECT(TROUPE_ALREADY_EXISTS, "claim", BY_8);
    assert_null(strstr(w->text, "user/7"));
    assert_string_equal(owner(w), "user/7");
    world_reload(w, ANN);
    world_advance(w, 2 * MINUTE_MS);
    assert_null(world_state(w, ANN));
    EXPECT(TROUPE_OK, "claim", BY_8);
}

static void a_repeated_claim_has_the_whole_time_again(void **state)
{
    struct world *w = *state;
    EXPECT(TROUPE_OK, "claim", BY_7);
    world_advance(w, 9 * MINUTE_MS);
    EXPECT(TROUPE_OK, "claim", BY_7);
    EXPECT(TROUPE_OK, "claim", "{\"owner\": \"user/7\", \"lapse_ms\": 1}");
    world_advance(w, 9 * MINUTE_MS);
    assert_string_equal(owner(w), "user/7");
    world_advance(w, 2 * MINUTE_MS);
    assert_null(world_state(w, ANN));
}

static void a_confirmed_value_stays_until_it_is_released(void **state)
{
    struct world *w = *state;
    EXPECT(TROUPE_OK, "claim", BY_7);
    EXPECT(TROUPE_ALREADY_EXISTS, "confirm", BY_8);
    for (int i = 0; i < 2; i++) {
        EXPECT(TROUPE_OK, "confirm", BY_7);
        EXPECT(TROUPE_OK, "claim", BY_7);
        assert_string_equal(world_reply_json(w), "{\"owner\":\"user/7\"}");
    }
    assert_null(world_reminder(w, ANN, 0));
    world_advance(w, 11 * MINUTE_MS);
    EXPECT(TROUPE_OK, "release", BY_8);
    assert_string_equal(owner(w), "user/7");
    EXPECT(TROUPE_OK, "release", BY_7);
    EXPECT(TROUPE_OK, "release", BY_7);
    assert_null(world_state(w, ANN));
}

static void a_late_confirmation_gets_the_value_if_it_is_free(void **state)
{
    struct world *w = *state;
    EXPECT(TROUPE_OK, "claim", "{\"owner\": \"user/7\", \"lapse_ms\": 1000}");
    world_advance(w, 5000);
    EXPECT(TROUPE_OK, "claim", "{\"owner\": \"user/8\", \"lapse_ms\": 1000}");
    EXPECT(TROUPE_ALREADY_EXISTS, "confirm", BY_7);
    world_advance(w, 5000);
    EXPECT(TROUPE_OK, "confirm", BY_7);
    assert_string_equal(owner(w), "user/7");
}

static void an_imported_claim_lapses_too(void **state)
{
    struct world *w = *state;
    char json[100];
    snprintf(json, sizeof json, "{\"owner\": \"user/7\", \"lapses_at_ms\": %llu}",
             (unsigned long long)world_now_ms(w) + MINUTE_MS);
    assert_int_equal(world_import_json(w, ANN, json), TROUPE_OK);
    assert_string_equal(owner(w), "user/7");
    world_advance(w, 2 * MINUTE_MS);
    assert_null(world_state(w, ANN));
}

static void a_claim_lapses_before_its_reminder_comes(void **state)
{
    static const char lapsed[] = "\n\6user/7\20\1"; /* packed: lapses_at_ms is 1 */
    struct world *w = *state;
    world_put_state(w, ANN, 0, troupe_bytes_of(lapsed));
    assert_string_equal(owner(w), "");
    EXPECT(TROUPE_OK, "confirm", BY_8);
    world_advance(w, MINUTE_MS);
    assert_string_equal(owner(w), "user/8");
}

/* States of the kind `nickname` have only an owner, and ids in any spelling. */
static void a_stored_nickname_is_a_confirmed_claim(void **state)
{
    static const char by_8[] = "{\"owner\": \"user/8\"}";
    struct world *w = *state;
    world_put_state(w, "unique/Ann", 0, troupe_bytes_of("\n\6user/7"));
    world_advance(w, 11 * 60 * 1000);
    assert_int_equal(world_call_json(w, "unique/Ann", "claim", by_8), TROUPE_ALREADY_EXISTS);
    assert_int_equal(world_call_json(w, "unique/Ann", "release", "{\"owner\": \"user/7\"}"),
                     TROUPE_OK);
    assert_null(world_state(w, "unique/Ann"));
}

static void only_the_purged_owner_is_forgotten(void **state)
{
    struct world *w = *state;
    EXPECT(TROUPE_OK, "confirm", BY_7);
    EXPECT(TROUPE_OK, "forget", "{\"kind\": \"user\", \"id\": \"77\"}");
    EXPECT(TROUPE_OK, "forget", "{\"kind\": \"user/7 and more\", \"id\": \"7\"}");
    EXPECT(TROUPE_OK, "forget", "{\"kind\": \"use\", \"id\": \"/7\"}");
    assert_string_equal(owner(w), "user/7");
    EXPECT(TROUPE_OK, "forget", "{\"kind\": \"user\", \"id\": \"7\"}");
    assert_null(world_state(w, ANN));
}

static void mistakes_are_refused(void **state)
{
    static const char *const methods[] = {"claim", "confirm", "release"};
    struct world *w = *state;
    for (size_t i = 0; i < 3; i++) {
        EXPECT(TROUPE_INVALID_ARGUMENT, methods[i], "{}");
        assert_int_equal(world_call_json(w, "unique/Ann@example.org ", methods[i], BY_7),
                         TROUPE_INVALID_ARGUMENT);
        assert_non_null(strstr(w->text, "call \"ann@example.org\""));
    }
    assert_int_equal(world_call_json(w, "unique/aB", "owner", "{}"), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(
        world_call_json(w, "unique/aB", "claim", "{\"owner\": \"user/7\", \"exact\": true}"),
        TROUPE_OK);
    assert_int_equal(world_call_json(w, "unique/aB", "confirm", BY_7), TROUPE_OK);
}

static void spellings_become_one(void **state)
{
    static const char *const pairs[][2] = {
        {"", ""},
        {"\xEF\xBB\xBF Ann \t\xC2\xA0LEE\r\n", "ann lee"},
        {"ÉLİSE×ŸŁŽȘỆ", "élİse×ÿłžșệ"},
        {"ΆΣΩ ЁЖҐ", "άσω ёжґ"},
        {"a\xE2\x80\x8B"
         "b 東京 🎸 straße",
         "ab 東京 🎸 straße"},
        {"\xFF\xC3Z\xE0\x81\x81\xE2\x80", "\xFF\xC3z\xE0\x81\x81\xE2\x80"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        char plain[100], again[100];
        spelling_plain(pairs[i][0], plain);
        spelling_plain(plain, again);
        assert_string_equal(plain, pairs[i][1]);
        assert_string_equal(again, plain);
    }
}

#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, open_world, close_world)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_WORLD(a_claim_lapses_after_ten_minutes),
        IN_WORLD(a_repeated_claim_has_the_whole_time_again),
        IN_WORLD(a_confirmed_value_stays_until_it_is_released),
        IN_WORLD(a_late_confirmation_gets_the_value_if_it_is_free),
        IN_WORLD(an_imported_claim_lapses_too),
        IN_WORLD(a_claim_lapses_before_its_reminder_comes),
        IN_WORLD(a_stored_nickname_is_a_confirmed_claim),
        IN_WORLD(only_the_purged_owner_is_forgotten),
        IN_WORLD(mistakes_are_refused),
        cmocka_unit_test(spellings_become_one),
    };
    return cmocka_run_group_tests_name("unique", tests, NULL, NULL);
}
