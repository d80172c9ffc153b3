/* How many connections an address may have. This machine has no limit of its own, so that a real
 * client of a test cannot meet it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/http/http_impl.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { HOST_MAX = 2, CONNECTIONS_MAX = 6 };

/* None of these is idle, and gives way. */
static bool take(struct http_server *s, struct http_conn *c)
{
    list_init(&c->slot.by_host);
    c->phase = HTTP_STREAMS;
    bool taken = http__slot_take(s, c);
    slots_spoke(&s->slots, &c->slot);
    return taken;
}

static void an_address_has_so_many_slots(void **state)
{
    static const struct {
        uint8_t address[HTTP_HOST_BYTES];
        bool good;
    } cases[] = {
        {{[10] = 0xff, 0xff, 10, 0, 0, 1}, true},
        {{[10] = 0xff, 0xff, 10, 0, 0, 1}, true},
        {{[10] = 0xff, 0xff, 10, 0, 0, 1}, false},
        {{[10] = 0xff, 0xff, 10, 0, 0, 2}, true},
        {{0x20, 1, [7] = 1, [15] = 1}, true},
        {{0x20, 1, [7] = 1, [15] = 2}, true}, /* of the same network */
        {{0x20, 1, [7] = 1, [15] = 3}, false},
        {{0x20, 1, [7] = 2, [15] = 1}, true},
        {{[10] = 0xff, 0xff, 10, 0, 0, 3}, false}, /* all slots are taken */
    };
    static struct http_conn conns[sizeof cases / sizeof cases[0]];
    struct http_server *s = calloc(1, sizeof *s);
    (void)state;
    s->options.host_max = HOST_MAX;
    s->options.connections_max = CONNECTIONS_MAX;
    s->listener.loop = uv_default_loop();
    http__slots_init(s);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        slots_host(conns[i].slot.host, true, cases[i].address);
        assert_int_equal(take(s, &conns[i]), cases[i].good);
    }
    slots_leave(&s->slots, &conns[0].slot);
    assert_true(take(s, &conns[2]));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        slots_leave(&s->slots, &conns[i].slot);
    assert_int_equal(s->slots.n, 0);
    for (size_t i = 0; i < CONNECTIONS_MAX; i++) { /* this machine */
        slots_host(conns[i].slot.host, true, (uint8_t[HTTP_HOST_BYTES]){[15] = 1});
        assert_true(take(s, &conns[i]));
    }
    free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_address_has_so_many_slots)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
