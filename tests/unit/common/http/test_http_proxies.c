/* The list of trusted proxies, and the client that X-Forwarded-For names. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include "common/http/proxies.h"
#include "common/tls/slots.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

static struct networks proxies;
static char errmsg[HTTP_ERRMSG_BYTES];

static void lists_contain_their_networks(void **state)
{
    static const struct {
        const char *list, *inside, *outside;
    } cases[] = {
        {"192.0.2.1", "::ffff:192.0.2.1", "192.0.2.2"},
        {"::ffff:192.0.2.0/120", "192.0.2.255", "192.0.3.0"},
        {" 10.0.0.1 ,\t192.0.2.77/25;\r\n", "192.0.2.127", "192.0.2.128"},
        {"0.0.0.0/0", "203.0.113.9", "2001:db8::1"},
        {"2001:DB8::1", "2001:db8::1", "2001:db8::2"},
        {"[2001:db8::]/33", "2001:db8:7fff::1", "2001:db8:8000::1"},
        {"Private", "172.31.255.255", "172.32.0.0"},
        {"private", "100.127.0.1", "100.128.0.1"},
        {"private", "fdaa::3", "fe00::1"},
        {"private 192.0.2.1", "::1", "::2"},
    };
    struct networks one;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(networks_parse(&proxies, cases[i].list, errmsg), 0);
        assert_int_equal(networks_parse(&one, cases[i].inside, errmsg), 0);
        assert_true(networks_contain(&proxies, one.all[0].address));
        assert_int_equal(networks_parse(&one, cases[i].outside, errmsg), 0);
        assert_false(networks_contain(&proxies, one.all[0].address));
    }
}

static void bad_entries_are_named(void **state)
{
    static const char *const entries[] = {
        "nginx",  "10.0.0.1:80", "10.0.0", "10.0.0.0/33", "10.0.0.0/",   "/8",
        "::/129", "*",           "[",      "10.0.0.0/-0", "10.0.0.0/8x", "10.0.0.0/255.0.0.0"};
    (void)state;
    for (size_t i = 0; i < sizeof entries / sizeof entries[0]; i++) {
        assert_int_not_equal(networks_parse(&proxies, entries[i], errmsg), 0);
        assert_non_null(strstr(errmsg, entries[i]));
    }
    char many[16 * sizeof "private"] = "";
    for (size_t i = 0; i < 15; i++)
        memcpy(many + i * sizeof "private", "private,", sizeof "private");
    assert_int_not_equal(networks_parse(&proxies, many, errmsg), 0);
}

static void the_client_is_the_last_untrusted_entry(void **state)
{
    static const struct {
        const char *first, *second; /* header lines */
        const char *client;         /* NULL: unknown */
    } cases[] = {
        {"192.0.2.1", "", "192.0.2.1"},
        {"198.51.100.7, 192.0.2.1", "", "192.0.2.1"},
        {"nonsense,192.0.2.1 ,, 10.0.0.2", "", "192.0.2.1"},
        {"198.51.100.7", "192.0.2.1", "192.0.2.1"},
        {"198.51.100.7, 192.0.2.1", "10.0.0.2, fd00::1", "192.0.2.1"},
        {"192.0.2.1:4711", "10.0.0.2:80", "192.0.2.1"},
        {"2001:db8::1", "", "2001:db8::1"},
        {"[2001:db8::1]", "", "2001:db8::1"},
        {"[2001:db8::1]:4711", "::ffff:10.0.0.2", "2001:db8::1"},
        {"10.0.0.9, 10.0.0.2", "", "10.0.0.9"},
        {"192.0.2.1, unknown", "", NULL},
        {"192.0.2.1, :, 10.0.0.2", "", NULL},
        {"", ",", NULL},
    };
    (void)state;
    assert_int_equal(networks_parse(&proxies, "private", errmsg), 0);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct http_field fields[] = {
            {troupe_bytes_of("x-forwarded-for"), troupe_bytes_of(cases[i].first)},
            {troupe_bytes_of("x-forwarded-for"), troupe_bytes_of(cases[i].second)},
            {troupe_bytes_of("x-real-ip"), troupe_bytes_of("203.0.113.9")},
        };
        uint8_t address[HTTP_HOST_BYTES];
        char text[SLOTS_TEXT_BYTES];
        assert_int_equal(http_proxies_find_client(&proxies, fields, 3, address),
                         cases[i].client != NULL);
        if (cases[i].client == NULL)
            continue;
        slots_host_text(address, text);
        assert_string_equal(text, cases[i].client);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lists_contain_their_networks),
        cmocka_unit_test(bad_entries_are_named),
        cmocka_unit_test(the_client_is_the_last_untrusted_entry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
