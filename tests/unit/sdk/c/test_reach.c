/* Urls for nng on machines that have only some kinds of addresses; which these are is said here. */
#include <netdb.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>

#include "common/net/reach.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

static bool has_v4, has_v6;

int __wrap_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                       struct addrinfo **found);
void __wrap_freeaddrinfo(struct addrinfo *found);

int __wrap_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                       struct addrinfo **found)
{
    assert_int_equal(hints->ai_flags, AI_NUMERICHOST | AI_ADDRCONFIG); /* no name server is asked */
    *found = NULL;
    return (hints->ai_family == AF_INET ? has_v4 : has_v6) ? 0 : EAI_NONAME;
}

void __wrap_freeaddrinfo(struct addrinfo *found)
{
    assert_null(found);
}

static void expect(const char *url, const char *wanted)
{
    char reachable[REACH_URL_BYTES];
    reach_url(url, reachable);
    assert_string_equal(reachable, wanted);
}

static void urls_fit_the_machine(void **state)
{
    (void)state;
    static const struct {
        const char *url, *loopback, *v6; /* NULL: as it is */
    } cases[] = {
        {"tcp4://127.0.0.1:7700", "tcp://127.0.0.1:7700", "tcp6://[::ffff:127.0.0.1]:7700"},
        {"tcp://127.0.0.1:0", "tcp://127.0.0.1:0", "tcp6://[::ffff:127.0.0.1]:0"},
        {"tcp6://[::1]:7700", "tcp://[::1]:7700", NULL},
        {"tcp6://[fe80::1%7]:7700", "tcp://[fe80::1%7]:7700", NULL},
        {"tcp4://localhost:7700", "tcp://127.0.0.1:7700", "tcp6://[::ffff:127.0.0.1]:7700"},
        {"tcp6://localhost:7700", "tcp://[::1]:7700", "tcp6://[::1]:7700"},
        {"tcp4://db-1:7700", "tcp://db-1:7700", NULL},
        {"tcp6://db-1:7700", "tcp://db-1:7700", NULL},
        {"tcp://:7700", NULL, NULL},
        {"tcp://nonsense", NULL, NULL},
        {"ipc:///run/troupe:1", NULL, NULL},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *url = cases[i].url;
        has_v4 = has_v6 = false;
        expect(url, cases[i].loopback != NULL ? cases[i].loopback : url);
        has_v6 = true;
        expect(url, cases[i].v6 != NULL ? cases[i].v6 : url);
        has_v4 = true;
        expect(url, url);
        has_v6 = false;
        expect(url, url);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(urls_fit_the_machine)};
    return cmocka_run_group_tests_name("reach", tests, NULL, NULL);
}
