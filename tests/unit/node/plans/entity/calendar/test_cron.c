/* The syntax of cron expressions, and the dates that they match. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "node/plans/entity/calendar/cron.h"

static struct cron parse(const char *text)
{
    struct cron c;
    char why[CRON_WHY_BYTES];
    if (!cron_parse(&c, text, why))
        fail_msg("%s: %s", text, why);
    return c;
}

static void spellings_are_equivalent(void **state)
{
    static const char *const cases[][2] = {
        {"\xef\xbb\xbf 00\t07  1 , 15\xc2\xa0* *\r\n", "0 7 1,15 * *"},
        {" @Daily\n", "0 0 * * *"},
        {"@weekly", "0 0 ? * 7"},
        {"0 0 ? * sat#1, Sunday#l,mon", "0 0 * * 1,7#L,6#1"},
        {"*/20 8-13/2 */15 */6 *", "0,20,40 8,10,12 1,16,31 1,7 *"},
        {"5/25 22-1 * Nov-FEB fri-Mon", "5,30,55 22,23,0,1 * 11,12,1,2 5,6,0,1"},
        {"*/60 0 * sept,March Thurs-sunday", "0 0 * 3,9 4-7"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct cron a = parse(cases[i][0]), b = parse(cases[i][1]);
        assert_memory_equal(&a, &b, offsetof(struct cron, text));
    }
    struct cron c = parse(cases[0][0]);
    assert_string_equal(c.text, "00 07 1,15 * *");
}

static void refusals_name_the_mistake(void **state)
{
    char why[CRON_WHY_BYTES], too_long[CRON_BYTES_MAX + 2] = "";
    const char *const cases[][2] = {
        {"", "five fields"},
        {"* * * *", "five fields"},
        {"0 0 7 * * 1", "five fields"},
        {"@reboot", "@hourly"},
        {"60 * * * *", "minute \"60\""},
        {"*/0 * * * *", "minute"},
        {"*/90 * * * *", "at most 60"},
        {"1,,2 * * * *", "minute"},
        {"-1 * * * *", "minute"},
        {"99999999999999999999 * * * *", "minute"},
        {"0 24 * * *", "0 to 23"},
        {"0 7am * * *", "hour"},
        {"0 1- * * *", "hour"},
        {"0 0 0 * *", "day of the month"},
        {"0 0 * ju *", "JAN"},
        {"0 0 * * 1#6", "SAT#1"},
        {"0 0 * * MON#0", "day of the week"},
        {"0 0 * * MON#", "day of the week"},
        {"0 0 * * MON-FRI#1", "day of the week"},
        {"0 0 1#1 * *", "day of the month"},
        {"0 0 */20 * MON#2", "never fires"},
        {"0 0 * * 1,", "day of the week"},
        {"0 0 * * 1–5", "ASCII"},
        {"0 0 30 2 *", "never fires"},
        {"0 0 31 4,6 */2", "never fires"},
        {too_long, "255 bytes"},
    };
    memset(too_long, '0', sizeof too_long - 1);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct cron c;
        assert_false(cron_parse(&c, cases[i][0], why));
        if (strstr(why, cases[i][1]) == NULL)
            fail_msg("%s: %s", cases[i][0], why);
    }
}

static void the_next_date_is_found(void **state)
{
    enum { FRIDAY_2027_01_15_0800 = 1800000000 };
    static const char *const cases[][2] = {
        {"* * * * *", "2027-01-15 08:00"},     {"59 7 * * *", "2027-01-16 07:59"},
        {"0 7 * * 1", "2027-01-18 07:00"},     {"0 0 17 * 1", "2027-01-17 00:00"},
        {"0 0 */2 * 1", "2027-01-25 00:00"},   {"0 0 30 2 2", "2027-02-02 00:00"},
        {"0 0 L 2 *", "2027-02-28 00:00"},     {"0 0 29 2 *", "2028-02-29 00:00"},
        {"0 0 29 2 */7", "2032-02-29 00:00"},  {"@yearly", "2028-01-01 00:00"},
        {"0 0 * * SAT#1", "2027-02-06 00:00"}, {"0 0 * * THU#3,SUN#4", "2027-01-21 00:00"},
        {"0 0 * * SUN#L", "2027-01-31 00:00"}, {"0 0 * 2 MON#L", "2027-02-22 00:00"},
        {"0 0 * 2 TUE#5", "2028-02-29 00:00"}, {"0 0 20 * SAT#1", "2027-01-20 00:00"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[32];
        struct cron c = parse(cases[i][0]);
        time_t s = cron_next(&c, FRIDAY_2027_01_15_0800);
        strftime(text, sizeof text, "%F %R", gmtime(&s));
        assert_string_equal(text, cases[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(spellings_are_equivalent),
        cmocka_unit_test(refusals_name_the_mistake),
        cmocka_unit_test(the_next_date_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
