/* Which hosts libpq would try, by the url, the environment and service files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "storage/postgres/postgres.h"

static const struct {
    const char *url;
    const char *variable, *value; /* NULL: none is set */
    const char *hosts;            /* name/address/port */
    uint32_t timeout_ms;
} CASES[] = {
    {"postgres://a/d", NULL, NULL, "a//5432", PG_CONNECT_MS},
    {"postgres://a:1,b,c:3/d", NULL, NULL, "a//1 b//5432 c//3", PG_CONNECT_MS},
    {"postgres:///d?host=a,b&port=7", NULL, NULL, "a//7 b//7", PG_CONNECT_MS},
    {"postgres:///d?host=/run,b&port=7,8", NULL, NULL, "/run//7 b//8", PG_CONNECT_MS},
    {"postgres://a,b/d?hostaddr=10.0.0.1,::1", NULL, NULL, "a/10.0.0.1/5432 b/::1/5432",
     PG_CONNECT_MS},
    {"postgres:///d?hostaddr=10.0.0.1&connect_timeout=9", NULL, NULL, "/10.0.0.1/5432", 9000},
    {"postgres:///d", "PGHOST", "e1,e2", "e1//5432 e2//5432", PG_CONNECT_MS},
    {"postgres://a/d", "PGHOST", "e1", "a//5432", PG_CONNECT_MS},
    {"postgres://a/d", "PGPORT", "77", "a//77", PG_CONNECT_MS},
    {"postgres://a/d", "PGHOSTADDR", "10.0.0.2", "a/10.0.0.2/5432", PG_CONNECT_MS},
    {"postgres://a/d", "PGCONNECT_TIMEOUT", "2", "a//5432", 2000},
    {"postgres:///d?service=s", NULL, NULL, "s1//6 s2//7", 4000},
    {"postgres://a/d?service=s&port=1", NULL, NULL, "a//1", 4000},
    {"postgres:///d", "PGSERVICE", "s", "s1//6 s2//7", 4000},
    /* for libpq to decide, or to say what is wrong */
    {"postgres:///d", NULL, NULL, "//", PG_CONNECT_MS},
    {"postgres:///d?service=none", NULL, NULL, "//", PG_CONNECT_MS},
    {"postgres://a,b/d?hostaddr=10.0.0.1", NULL, NULL, "//", PG_CONNECT_MS},
    {"postgres:///d?host=a,b,c&port=1,2", NULL, NULL, "//", PG_CONNECT_MS},
    {"postgres:///d?host=a,,b", NULL, NULL, "//", PG_CONNECT_MS},
    {"postgres://1,2,3,4,5,6,7,8,9,0,1,2,3,4,5,6,7/d", NULL, NULL, "//", PG_CONNECT_MS},
};

static char services[] = "/tmp/troupe-test-services-XXXXXX";

static int set_up(void **state)
{
    static const char TEXT[] = "[s]\nhost=s1,s2\nport=6,7\nconnect_timeout=4\n";
    (void)state;
    int fd = mkstemp(services);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, TEXT, strlen(TEXT)), strlen(TEXT));
    close(fd);
    setenv("PGSERVICEFILE", services, 1);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    return unlink(services);
}

static void write_hosts(const struct pg_hosts *hosts, char *text, size_t bytes)
{
    size_t len = 0;
    for (unsigned i = 0; i < hosts->n; i++)
        len += (size_t)snprintf(text + len, bytes - len, "%s%s/%s/%s", i == 0 ? "" : " ",
                                hosts->all[i].name, hosts->all[i].address, hosts->all[i].port);
}

static void read_hosts(struct pg_hosts *hosts, const char *given)
{
    struct pg_url url;
    assert_true(pg_url_adapt(&url, given));
    pg_hosts_read(hosts, &url);
    free(url.text);
}

static void hosts_are_shuffled_on_request(void **state)
{
    static struct pg_hosts hosts;
    bool swapped = false;
    (void)state;
    for (int i = 0; i < 1000 && !swapped; i++) {
        read_hosts(&hosts, "postgres://a,b/d?load_balance_hosts=random");
        assert_int_equal(hosts.n, 2);
        swapped = strcmp(hosts.all[0].name, "b") == 0;
    }
    assert_true(swapped);
    read_hosts(&hosts, "postgres://a,b/d?load_balance_hosts=disable");
    assert_false(hosts.random);
}

static void hosts_are_those_of_libpq(void **state)
{
    static struct pg_hosts hosts;
    char text[512];
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        if (CASES[i].variable != NULL)
            setenv(CASES[i].variable, CASES[i].value, 1);
        read_hosts(&hosts, CASES[i].url);
        if (CASES[i].variable != NULL)
            unsetenv(CASES[i].variable);
        write_hosts(&hosts, text, sizeof text);
        if (strcmp(text, CASES[i].hosts) != 0 || hosts.timeout_ms != CASES[i].timeout_ms)
            fail_msg("%s: %s, %u ms", CASES[i].url, text, hosts.timeout_ms);
    }
}

static void silent_hosts_are_tried_last(void **state)
{
    static struct pg_hosts hosts;
    static struct pg_store s;
    char text[512];
    (void)state;
    pg_silent_note(&s, "a");
    pg_silent_note(&s, "c");
    read_hosts(&hosts, "postgres://a,b,c,d/e");
    pg_hosts_put_silent_last(&s, &hosts);
    write_hosts(&hosts, text, sizeof text);
    assert_string_equal(text, "b//5432 d//5432 a//5432 c//5432");
    for (int i = 0; i < 2 * PG_SILENT_MAX; i++) { /* the latest are remembered */
        snprintf(text, sizeof text, "host%d", i);
        pg_silent_note(&s, text);
        assert_true(pg_silent_since(&s, text, 0));
    }
    assert_false(pg_silent_since(&s, "a", 0));
    assert_false(pg_silent_since(&s, "", 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hosts_are_those_of_libpq),
        cmocka_unit_test(hosts_are_shuffled_on_request),
        cmocka_unit_test(silent_hosts_are_tried_last),
    };
    return cmocka_run_group_tests_name("hosts", tests, set_up, tear_down);
}
