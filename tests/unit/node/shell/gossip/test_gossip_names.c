/* Gossip links with certificates: who is heard, and who is spoken to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "gossip_link_fixture.h"
#include "tls_fixture.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

static struct node a, b;
static struct tls_context *n1, *n2;

static struct tls_context *context_of(const char *name, const char *uri)
{
    tls_make("ca", name, uri, -60, 3600);
    struct tls_options options = tls_options_of("ca", name);
    return tls_context_of(&options);
}

static int open_all(void **state)
{
    (void)state;
    tls_fixture_open();
    n1 = context_of("n1", "troupe://one/node/n1");
    n2 = context_of("n2", "troupe://one/node/n2");
    return 0;
}

static int close_all(void **state)
{
    (void)state;
    tls_context_close(n1);
    tls_context_close(n2);
    tls_fixture_close();
    return 0;
}

static void send_to(const char *node, uint32_t number)
{
    gossip_send(a.g, b.address, node, troupe_bytes(&number, sizeof number), 0);
}

static void a_frame_bears_the_name_of_the_certificate(void **state)
{
    (void)state;
    link_open(&a, (struct gossip_options){.tls = n1});
    link_open(&b, (struct gossip_options){.tls = n2});
    send_to("n2", 1);
    LINK_WAIT(b.frames == 1);
    assert_string_equal(b.speaker, "n1");
    link_close(&a);
    link_close(&b);
}

/* Its address may have passed to another one, or somebody answers there who should not. */
static void what_is_for_a_node_is_for_no_other(void **state)
{
    (void)state;
    link_open(&a, (struct gossip_options){.tls = n1});
    link_open(&b, (struct gossip_options){.tls = n2});
    send_to("n3", 1);
    LINK_WAIT(link_stats(&a).dial_failures > 0);
    assert_int_equal(b.frames, 0);
    gossip_forget(a.g, b.address);
    send_to("", 2); /* whoever is there */
    LINK_WAIT(b.frames == 1);
    uint64_t failures = link_stats(&a).dial_failures;
    send_to("n3", 3); /* the connection is there already */
    LINK_WAIT(link_stats(&a).dial_failures > failures);
    assert_int_equal(b.frames, 1);
    link_close(&a);
    link_close(&b);
}

/* Who is connected already is cut off, whoever of the two has dialled. */
static void a_revoked_node_is_neither_heard_nor_told(void **state)
{
    (void)state;
    bool changed;
    char errmsg[TLS_ERRMSG_BYTES], list[TLS_FIXTURE_PATH_BYTES];
    struct tls_options options = tls_options_of("ca", "n1");
    tls_make("ca", "gone", "troupe://one/node/gone", -60, 3600);
    tls_take_back("ca", "gone", "crl");
    snprintf(list, sizeof list, "%s", tls_file("crl"));
    options.crl = list;
    struct tls_context *strict = tls_context_of(&options);
    link_open(&a, (struct gossip_options){.tls = strict});
    link_open(&b, (struct gossip_options){.tls = n2});
    send_to("n2", 1);
    gossip_send(b.g, a.address, "n1", troupe_bytes("back", 4), 0);
    LINK_WAIT(b.frames == 1 && a.frames == 1);
    gossip_look_again(a.g);
    assert_int_equal(link_stats(&a).connections_in + link_stats(&a).connections_out, 2);
    tls_take_back("ca", "n2", "crl");
    assert_int_equal(tls_context_reload(strict, true, &changed, errmsg), 0);
    gossip_look_again(a.g);
    assert_int_equal(link_stats(&a).connections_in + link_stats(&a).connections_out, 0);
    link_close(&a);
    link_close(&b);
    tls_context_close(strict);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, link_setup, link_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_frame_bears_the_name_of_the_certificate),
        TEST(what_is_for_a_node_is_for_no_other),
        TEST(a_revoked_node_is_neither_heard_nor_told),
    };
    return cmocka_run_group_tests(tests, open_all, close_all);
}
