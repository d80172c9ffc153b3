/* The limits of the ports follow from the limit on open files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/shell/connection_limits.h"

static void defaults_grow_with_the_limit_on_open_files(void **state)
{
    static const struct config unset;
    static const struct {
        uint64_t files;
        struct connection_limits limits;
    } rows[] = {
        {1024, {512, 1024, 256, 192, 144, true, true}},
        {20000, {4096, 1024, 4096, 11744, 10000, false, false}},
        {65536, {8192, 2048, 4096, 24576, 16384, false, false}},
        {524288, {65536, 16384, 4096, 165536, 100000, false, false}},
        {UINT64_MAX, {65536, 16384, 4096, 165536, 100000, false, false}},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct connection_limits l = connection_limits(&unset, rows[i].files);
        assert_memory_equal(&l, &rows[i].limits, offsetof(struct connection_limits, lacks_web) + 1);
    }
}

static void settings_count(void **state)
{
    static const struct config set = {
        .rpc_connections_max = 100, .rpc_connections_per_address = 7, .http_streams_max = 400};
    const struct connection_limits l = connection_limits(&set, 524288);
    (void)state;
    assert_true(l.clients == 100 && l.peers == 100 && l.per_address == 7);
    assert_true(l.streams == 400 && l.web == 1424 && !l.lacks_clients && !l.lacks_web);
}

/* The refusal of an HTTP connection recommends this. */
static void more_streams_never_mean_fewer_connections(void **state)
{
    static const struct config set = {.http_streams_max = 20000};
    (void)state;
    assert_int_equal(connection_limits(&set, 65536).web, 20000 + 65536 / 8);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(defaults_grow_with_the_limit_on_open_files),
        cmocka_unit_test(settings_count),
        cmocka_unit_test(more_streams_never_mean_fewer_connections),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
