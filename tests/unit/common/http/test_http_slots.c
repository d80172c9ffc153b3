/* How many connections an address may have. This machine has no limit of its own, so that a real
 * client of a test cannot meet it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/http/http_impl.h"
#include "common/http/proxies.h"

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
        memcpy(conns[i].address, cases[i].address, HTTP_HOST_BYTES);
        assert_int_equal(take(s, &conns[i]), cases[i].good);
    }
    slots_leave(&s->slots, &conns[0].slot);
    assert_true(take(s, &conns[2]));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        slots_leave(&s->slots, &conns[i].slot);
    assert_int_equal(s->slots.n, 0);
    for (size_t i = 0; i < CONNECTIONS_MAX; i++) { /* this machine */
        memcpy(conns[i].address, (uint8_t[HTTP_HOST_BYTES]){[15] = 1}, HTTP_HOST_BYTES);
        assert_true(take(s, &conns[i]));
    }
    free(s);
}

/* Returns whether a request that the proxy forwards for this client is served. */
static bool forward(struct http_conn *c, const char *client)
{
    struct http_client found;
    const struct http_head head = {
        .fields = {{troupe_bytes_of("x-forwarded-for"), troupe_bytes_of(client)}}, .fields_n = 1};
    http__slot_rest(c);
    bool served = http__slot_assign(c, &head, &found);
    if (served)
        slots_spoke(&c->server->slots, &c->slot);
    return served;
}

static void a_proxy_has_no_limit_but_its_clients_do(void **state)
{
    static const uint8_t proxy[HTTP_HOST_BYTES] = {[10] = 0xff, 0xff, 192, 0, 2, 1};
    static struct http_conn conns[CONNECTIONS_MAX];
    struct networks proxies;
    char errmsg[HTTP_ERRMSG_BYTES];
    struct http_server *s = calloc(1, sizeof *s);
    (void)state;
    assert_int_equal(networks_parse(&proxies, "192.0.2.1", errmsg), 0);
    s->options = (struct http_options){
        .host_max = HOST_MAX, .connections_max = CONNECTIONS_MAX, .proxies = &proxies};
    s->listener.loop = uv_default_loop();
    http__slots_init(s);
    for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
        conns[i].server = s;
        memcpy(conns[i].address, proxy, sizeof proxy);
        assert_true(take(s, &conns[i]));
    }
    assert_true(forward(&conns[0], "127.0.0.1"));
    assert_true(forward(&conns[1], "127.0.0.1"));
    assert_false(forward(&conns[2], "127.0.0.1")); /* a forwarded address is never exempt */
    assert_true(forward(&conns[2], "198.51.100.7"));
    assert_true(forward(&conns[0], "198.51.100.7"));
    assert_true(forward(&conns[3], "127.0.0.1"));
    free(s);
}

static void without_a_list_only_private_addresses_are_proxies(void **state)
{
    static const uint8_t addresses[2][HTTP_HOST_BYTES] = {{[10] = 0xff, 0xff, 192, 0, 2, 1},
                                                          {[10] = 0xff, 0xff, 10, 0, 0, 1}};
    static struct http_conn conns[2][HOST_MAX + 1];
    struct http_server *s = calloc(1, sizeof *s);
    (void)state;
    s->options = (struct http_options){
        .host_max = HOST_MAX, .connections_max = CONNECTIONS_MAX, .behind_proxy = true};
    s->listener.loop = uv_default_loop();
    http__slots_init(s);
    for (size_t k = 0; k < 2; k++) {
        for (size_t i = 0; i <= HOST_MAX; i++) {
            memcpy(conns[k][i].address, addresses[k], HTTP_HOST_BYTES);
            assert_int_equal(take(s, &conns[k][i]), k == 1 || i < HOST_MAX);
        }
    }
    free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_address_has_so_many_slots),
        cmocka_unit_test(a_proxy_has_no_limit_but_its_clients_do),
        cmocka_unit_test(without_a_list_only_private_addresses_are_proxies),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
