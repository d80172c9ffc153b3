/* Requests to other nodes leave in order, and each is done or dropped, once. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cluster/protocol.h"
#include "node/peers/peers.h"

struct sender {
    struct runtime_peer_request request;
    int done, dropped;
};

static void on_done(void *owner, struct runtime_peer_request *peer)
{
    struct sender *a = owner;
    assert_ptr_equal(peer, &a->request);
    a->done++;
}

static void on_drop(struct runtime_peer_request *peer)
{
    ((struct sender *)peer->owner)->dropped++;
}

static struct peer_requests open_peers(const struct self *self)
{
    return (struct peer_requests){.self = self};
}

static void ask(struct peer_requests *peers, struct sender *a)
{
    *a = (struct sender){
        .request = {.done = on_done, .drop = on_drop, .owner = a, .error = TROUPE_EOUTCOME}};
    peers_ask(peers, &a->request);
}

static void requests_leave_in_order(void **state)
{
    (void)state;
    static const struct self self = {.cluster_uid = "a-cluster"};
    struct peer_requests peers = open_peers(&self);
    struct sender a, b, c;
    peers_init(&peers);
    assert_null(peers_take(&peers));
    ask(&peers, &a);
    ask(&peers, &b);
    struct runtime_peer_request *first = peers_take(&peers);
    assert_ptr_equal(first, &a.request);
    assert_ptr_equal(first->next, &b.request);
    assert_null(first->next->next);
    assert_true(troupe_bytes_equal(first->rpc.cluster_uid, troupe_bytes_of("a-cluster")));
    assert_int_equal(first->rpc.protocol, CLUSTER_PROTOCOL);
    assert_int_equal(first->error, 0);
    ask(&peers, &c);
    assert_ptr_equal(peers_take(&peers), &c.request);
    assert_null(peers_take(&peers));
}

static void answers_find_who_asked(void **state)
{
    (void)state;
    static const struct self self;
    struct peer_requests peers = open_peers(&self);
    struct sender a, b;
    peers_init(&peers);
    ask(&peers, &a);
    ask(&peers, &b);
    peers_take(&peers);
    assert_true(peers_are_out(&peers));
    peers_answered(&peers, &b.request);
    assert_int_equal(b.done, 1);
    assert_int_equal(a.done, 0);
    assert_true(peers_are_out(&peers));
    peers_answered(&peers, &a.request);
    assert_int_equal(a.done, 1);
    assert_false(peers_are_out(&peers));
}

static void closing_drops_what_was_not_taken(void **state)
{
    (void)state;
    static const struct self self;
    struct peer_requests peers = open_peers(&self);
    struct sender taken, waiting;
    peers_init(&peers);
    ask(&peers, &taken);
    peers_take(&peers);
    ask(&peers, &waiting);
    peers_drop_all(&peers);
    assert_int_equal(taken.dropped, 0); /* the driver has it, and its answer comes */
    assert_int_equal(waiting.dropped, 1);
    assert_int_equal(waiting.done, 0);
}

static void only_an_ok_to_one_call_is_ok(void **state)
{
    (void)state;
    static const struct {
        int error;
        uint8_t status, result;
        size_t results_n;
        bool ok;
    } cases[] = {
        {0, TROUPE_OK, TROUPE_OK, 1, true},
        {TROUPE_EOUTCOME, TROUPE_OK, TROUPE_OK, 1, false},
        {0, TROUPE_UNAVAILABLE, TROUPE_OK, 1, false},
        {0, TROUPE_OK, TROUPE_UNAVAILABLE, 1, false},
        {0, TROUPE_OK, TROUPE_OK, 0, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct rpc_result result = {.status = cases[i].result};
        struct runtime_peer_request peer = {.error = cases[i].error,
                                            .reply = {.results = &result,
                                                      .results_n = cases[i].results_n,
                                                      .status = cases[i].status}};
        assert_int_equal(peer_is_ok(&peer), cases[i].ok);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_leave_in_order),
        cmocka_unit_test(answers_find_who_asked),
        cmocka_unit_test(closing_drops_what_was_not_taken),
        cmocka_unit_test(only_an_ok_to_one_call_is_ok),
    };
    return cmocka_run_group_tests_name("peers", tests, NULL, NULL);
}
