/* Compares the calendar with Python's zoneinfo, for every installed zone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/os/zones.h"
#include "node/plans/entity/calendar/calendar.h"

static struct calendar open_calendar(struct zones *zones, const char *zone, const char *cron)
{
    struct calendar c;
    char why[CRON_WHY_BYTES];
    if (!tzif_parse(&c.zone, zones_find(zones, zone)))
        fail_msg("cannot read %s", zone);
    assert_true(cron_parse(&c.cron, cron, why));
    return c;
}

static void check_line(struct zones *zones, char *at)
{
    const char *zone = strsep(&at, "|"), *cron = strsep(&at, "|");
    struct calendar c = open_calendar(zones, zone, cron);
    uint64_t first_ms = strtoull(at, &at, 10) * 1000, last_ms = first_ms, n = 0;
    for (uint64_t ms; (ms = strtoull(at, &at, 10) * 1000) != 0; last_ms = ms) {
        uint64_t by_time_ms = first_ms, by_count_ms = first_ms;
        if (calendar_next(&c, last_ms) != ms || calendar_next(&c, ms - 1) != ms ||
            calendar_next(&c, (last_ms + ms) / 2) != ms)
            fail_msg("%s in %s: expected %llu", cron, zone, (unsigned long long)ms);
        assert_int_equal(calendar_advance(&c, &by_time_ms, ms - 1, UINT64_MAX), n);
        assert_int_equal(by_time_ms, last_ms);
        calendar_advance(&c, &by_count_ms, UINT64_MAX, ++n);
        assert_int_equal(by_count_ms, ms);
    }
}

static void all_zones_agree_with_python(void **state)
{
    struct zones zones = {0};
    char *line = NULL;
    size_t size = 0, lines_n = 0;
    unsetenv("TZDIR");
    FILE *oracle = popen("'" TEST_PYTHON "' -S '" TEST_ORACLE "'", "r");
    assert_non_null(oracle);
    for (; getline(&line, &size, oracle) > 0; lines_n++)
        check_line(&zones, line);
    assert_int_equal(pclose(oracle), 0);
    assert_true(lines_n > 3000);
    free(line);
    zones_close(&zones);
}

static void distant_times_are_handled(void **state)
{
    struct zones zones = {0};
    struct calendar c = open_calendar(&zones, "America/New_York", "* * * * *");
    uint64_t ms = 0;
    assert_int_equal(calendar_advance(&c, &ms, 6000000000000, UINT64_MAX), 100000000);
    assert_int_equal(calendar_next(&c, UINT64_MAX), CALENDAR_NEVER);
    zones_close(&zones);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_zones_agree_with_python),
        cmocka_unit_test(distant_times_are_handled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
