/* Rare forms of the TZif footer, and damaged files. test_calendar.c covers the real zones. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "common/os/zones.h"
#include "node/plans/entity/calendar/calendar.h"

enum { START_S = 1800000000, YEARS_S = 3 * 365 * 86400 };

/* Parses a file that has only a footer. */
static struct tzif with_footer(const char *footer)
{
    enum { BLOCK_BYTES = 50, TYPES_AT = 39, FOOTER_AT = 2 * BLOCK_BYTES };
    static char file[256] = "TZif2";
    struct tzif z;
    file[TYPES_AT] = 1;
    memcpy(file + BLOCK_BYTES, file, BLOCK_BYTES);
    int len = snprintf(file + FOOTER_AT, sizeof file - FOOTER_AT, "\n%s\n", footer);
    assert_true(tzif_parse(&z, troupe_bytes(file, FOOTER_AT + (size_t)len)));
    return z;
}

static void footers_agree_with_the_c_library(void **state)
{
    static const char *const footers[] = {"AAA3BBB,J59,J60/12", "AAA+3BBB1:30:15,59/-1,300/167",
                                          "<+01>-1<+00>0,M10.5.0,M2.5.2/1"};
    for (size_t i = 0; i < sizeof footers / sizeof footers[0]; i++) {
        struct tzif z = with_footer(footers[i]);
        setenv("TZ", footers[i], 1);
        for (time_t s = START_S; s < START_S + YEARS_S; s++) {
            struct tzif_span span = tzif_span_at(&z, s);
            assert_int_equal(span.offset_s, localtime(&s)->tm_gmtoff);
            s = span.end_s - 1;
            assert_int_equal(span.offset_s, localtime(&s)->tm_gmtoff);
        }
    }
}

static void daylight_saving_time_can_last_all_year(void **state)
{
    struct tzif z = with_footer("EST5EDT,0/0,J365/25");
    for (int64_t s = START_S; s < START_S + YEARS_S; s = tzif_span_at(&z, s).end_s)
        assert_true(tzif_span_at(&z, s).offset_s == -14400);
}

static void damaged_files_are_refused_or_harmless(void **state)
{
    struct zones zones = {0};
    struct calendar c;
    char why[CRON_WHY_BYTES];
    struct troupe_bytes file = zones_find(&zones, "Europe/Berlin");
    assert_true(tzif_parse(&c.zone, file));
    assert_true(cron_parse(&c.cron, "30 2 * * *", why));
    uint8_t *copy = malloc(file.len);
    for (size_t i = 0; i < file.len; i++) {
        memcpy(copy + file.len - i, file.data, i);
        assert_false(tzif_parse(&c.zone, troupe_bytes(copy + file.len - i, i)));
        memcpy(copy, file.data, file.len);
        copy[i] ^= (uint8_t)(1U << i % 8);
        if (!tzif_parse(&c.zone, troupe_bytes(copy, file.len)))
            continue;
        for (uint64_t ms = 0; ms < 4000000000000; ms += 900000000000)
            assert_true(calendar_next(&c, ms) > ms);
    }
    free(copy);
    zones_close(&zones);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(footers_agree_with_the_c_library),
        cmocka_unit_test(daylight_saving_time_can_last_all_year),
        cmocka_unit_test(damaged_files_are_refused_or_harmless),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
