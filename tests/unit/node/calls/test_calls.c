/* Messages on their way, and what comes of requests. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/calls/calls.h"
#include "tests/unit/node/node_parts.h"
#include "tests/unit/node/win_partition.h"

enum { CALLS = 3 };

struct alone {
    struct node_parts p;
    struct rpc_call rpc_calls[CALLS];
    struct rpc_request rpc;
};

static void open_alone(struct alone *a)
{
    *a = (struct alone){0};
    node_parts_open_lower(&a->p);
    for (size_t i = 0; i < CALLS; i++)
        a->rpc_calls[i] = (struct rpc_call){.id = troupe_bytes_of("42"),
                                            .payload = troupe_bytes_of("payload"),
                                            .ack = TROUPE_ACK_DURABLE};
    a->rpc = (struct rpc_request){.timeout_ms = 1000, .calls = a->rpc_calls, .calls_n = CALLS};
}

static void open_request(struct alone *a, struct runtime_request *r)
{
    assert_int_equal(runtime_request_init(r, &a->p.arena, &a->rpc), 0);
    r->deadline_ns = a->p.fx.now.mono_ns + 1000 * NS_PER_MS;
}

/* A handler has run for the call, and has answered. */
static void execute(struct alone *a, struct runtime_request *r, size_t i, uint32_t partition_id)
{
    struct message *m = &r->calls[i];
    m->partition_id = partition_id;
    m->losses_n = a->p.ownership.losses_n;
    m->executed = r->executed = true;
    request_finish(&a->p.calls, m, TROUPE_OK, troupe_bytes_of("done"), troupe_bytes(NULL, 0));
}

static struct letter *letter(struct alone *a, enum message_type type, const char *id)
{
    struct letter *l = letter_new(&a->p.calls, type, 1, 2, UINT64_C(7) << 56, troupe_bytes_of(id),
                                  troupe_bytes_of("payload"), troupe_bytes_of("caller"));
    assert_non_null(l);
    return l;
}

static bool is(struct troupe_bytes bytes, const char *text)
{
    return troupe_bytes_equal(bytes, troupe_bytes_of(text));
}

static uint64_t waiting(const struct alone *a)
{
    struct runtime_stats stats = {0};
    calls_stats(&a->p.calls, &stats);
    return stats.calls_waiting;
}

/* ---- messages ---- */

static void a_message_knows_its_call_or_letter(void **state)
{
    (void)state;
    struct alone a;
    struct runtime_request r = {0};
    open_alone(&a);
    open_request(&a, &r);
    assert_true(is(message_id(&r.calls[1]), "42") && is(message_payload(&r.calls[1]), "payload"));
    assert_int_equal(r.calls[1].ack, TROUPE_ACK_DURABLE);
    struct letter *l = letter(&a, MESSAGE_CAST, "43");
    assert_true(is(message_id(&l->m), "43") && is(message_payload(&l->m), "payload"));
    assert_int_equal(l->m.partition_id, 7); /* the top bits of the hash */
    free(l);
    node_parts_close(&a.p);
}

static void what_is_posted_comes_in_order(void **state)
{
    (void)state;
    struct alone a;
    open_alone(&a);
    struct letter *one = letter(&a, MESSAGE_CAST, "1"), *two = letter(&a, MESSAGE_CAST, "2");
    assert_true(calls_are_delivered(&a.p.calls));
    calls_post(&a.p.calls, &one->m);
    calls_post(&a.p.calls, &two->m);
    assert_false(calls_are_delivered(&a.p.calls));
    assert_ptr_equal(calls_take_posted(&a.p.calls), &one->m);
    free(one);
    node_parts_close(&a.p); /* frees the other one */
}

/* A letter's call that is refused is answered; its reply is a letter to whoever called. */
static void a_refused_letter_answers_its_caller(void **state)
{
    (void)state;
    struct alone a;
    open_alone(&a);
    struct letter *call = letter(&a, MESSAGE_CALL, "42");
    call->call_id = 99;
    call->caller_kind = 5;
    call->caller_hash = UINT64_C(9) << 56;
    message_refuse(&a.p.calls, &call->m, TROUPE_UNAVAILABLE, "not %s", "now");
    struct message *m = calls_take_posted(&a.p.calls);
    assert_non_null(m);
    struct letter *reply = letter_of(m);
    assert_int_equal(m->type, MESSAGE_REPLY);
    assert_int_equal(m->partition_id, 9);
    assert_int_equal(m->kind, 5);
    assert_int_equal(reply->call_id, 99);
    assert_int_equal(reply->status, TROUPE_UNAVAILABLE);
    assert_true(is(reply->id, "caller") && is(reply->payload, "not now"));
    free(reply);
    message_refuse(&a.p.calls, &letter(&a, MESSAGE_CAST, "42")->m, TROUPE_UNAVAILABLE, "no");
    assert_null(calls_take_posted(&a.p.calls)); /* nobody waits for an answer to a cast */
    node_parts_close(&a.p);
}

static struct message *let_go;

static void note_let_go(struct message *m)
{
    let_go = m;
    m->waiter = NULL;
}

static void a_message_is_taken_out_of_whatever_it_waits_in(void **state)
{
    (void)state;
    struct alone a;
    struct runtime_request r = {0};
    struct list mailbox, gate;
    static const struct waiter waiter = {.let_go = note_let_go, .what = KEPT_FOR_PEER};
    uint16_t mailbox_n = 1;
    open_alone(&a);
    open_request(&a, &r);
    list_init(&mailbox);
    list_init(&gate);
    assert_true(message_wait(&a.p.calls, &r.calls[0], &mailbox));
    r.calls[0].mailbox_n = &mailbox_n;
    message_gate(&a.p.calls, &r.calls[1], &gate, 8);
    r.calls[2].waiter = &waiter;
    assert_int_equal(waiting(&a), 1);
    assert_int_equal(calls_gated(&a.p.calls), 1);
    for (size_t i = 0; i < CALLS; i++)
        message_unlink(&a.p.calls, &r.calls[i]);
    assert_true(list_is_empty(&mailbox) && list_is_empty(&gate));
    assert_int_equal(mailbox_n, 0);
    assert_int_equal(waiting(&a), 0);
    assert_int_equal(calls_gated(&a.p.calls), 0);
    assert_ptr_equal(let_go, &r.calls[2]);
    node_parts_close(&a.p);
}

static void too_many_that_wait_are_refused(void **state)
{
    (void)state;
    struct alone a;
    struct runtime_request r = {0};
    open_alone(&a);
    a.p.self.config.calls_waiting_max = 2;
    open_request(&a, &r);
    for (size_t i = 0; i < CALLS; i++)
        calls_park(&a.p.calls, &r.calls[i]);
    assert_int_equal(waiting(&a), 2);
    assert_int_equal(r.reply.results[2].status, TROUPE_RESOURCE_EXHAUSTED);
    assert_int_equal(r.pending, 2);
    node_parts_close(&a.p);
}

/* ---- parking ---- */

static void what_is_parked_is_tried_in_rounds(void **state)
{
    (void)state;
    struct alone a;
    struct runtime_request r = {0};
    open_alone(&a);
    open_request(&a, &r);
    for (size_t i = 0; i < CALLS; i++)
        calls_park(&a.p.calls, &r.calls[i]);
    assert_int_equal(calls_next_ns(&a.p.calls), UINT64_MAX);
    uint64_t at = a.p.fx.now.mono_ns + 5 * NS_PER_MS;
    calls_retry_at(&a.p.calls, at);
    calls_retry_at(&a.p.calls, at + 1); /* the earlier time stands */
    assert_int_equal(calls_next_ns(&a.p.calls), at);
    assert_false(calls_retry_is_due(&a.p.calls));
    node_parts_pass(&a.p, 5);
    assert_true(calls_retry_is_due(&a.p.calls));
    calls_begin_retry(&a.p.calls);
    assert_false(calls_retry_is_due(&a.p.calls));
    struct message *first = calls_take_retried(&a.p.calls);
    assert_ptr_equal(first, &r.calls[0]);
    calls_park(&a.p.calls, first); /* it still cannot go: not in this round again */
    assert_ptr_equal(calls_take_retried(&a.p.calls), &r.calls[1]);
    assert_true(calls_have_retried(&a.p.calls));

    /* Another round begins before this one is over: nobody overtakes. */
    calls_begin_retry(&a.p.calls);
    assert_ptr_equal(calls_take_retried(&a.p.calls), &r.calls[0]);
    assert_ptr_equal(calls_take_retried(&a.p.calls), &r.calls[2]);
    assert_null(calls_take_retried(&a.p.calls));
    assert_true(calls_are_delivered(&a.p.calls));
    assert_int_equal(waiting(&a), 0);
    node_parts_close(&a.p);
}

/* ---- requests ---- */

static void a_request_leaves_with_its_last_result(void **state)
{
    (void)state;
    struct alone a;
    struct runtime_request r = {0};
    open_alone(&a);
    open_request(&a, &r);
    runtime_request_refuse(&r, 0, TROUPE_INVALID_ARGUMENT, "no JSON");
    runtime_request_refuse(&r, 0, TROUPE_INTERNAL, "the first answer counts");
    request_fail(&a.p.calls, &r.calls[1], TROUPE_NOT_FOUND, "no %s", "entity");
    assert_false(request_has_replies(&a.p.calls));
    request_finish_packed(&a.p.calls, &r.calls[2], troupe_bytes_of("packed"));
    assert_true(request_has_replies(&a.p.calls));
    assert_ptr_equal(request_take_replies(&a.p.calls, false), &r);
    assert_null(r.next);
    assert_false(request_has_replies(&a.p.calls));
    const struct rpc_result *results = r.reply.results;
    assert_int_equal(results[0].status, TROUPE_INVALID_ARGUMENT);
    assert_true(is(results[0].message, "no JSON"));
    assert_int_equal(results[1].status, TROUPE_NOT_FOUND);
    assert_true(is(results[1].message, "no entity"));
    assert_int_equal(results[2].status, TROUPE_OK);
    assert_true(is(results[2].payload, "packed"));
    node_parts_close(&a.p);
}

static void an_unsure_call_is_never_plainly_refused(void **state)
{
    (void)state;
    struct alone a;
    struct runtime_request r = {0};
    open_alone(&a);
    open_request(&a, &r);
    r.calls[0].unsure = true; /* another node may have executed it */
    message_refuse(&a.p.calls, &r.calls[0], TROUPE_RESOURCE_EXHAUSTED, "too many");
    message_refuse(&a.p.calls, &r.calls[1], TROUPE_RESOURCE_EXHAUSTED, "too many");
    assert_int_equal(r.reply.results[0].status, TROUPE_UNKNOWN); /* it cannot be retried */
    assert_int_equal(r.reply.results[1].status, TROUPE_RESOURCE_EXHAUSTED);

    a.rpc.client = a.rpc.calls[0].sequence = 1;
    open_request(&a, &r);
    r.calls[0].unsure = true;
    message_refuse(&a.p.calls, &r.calls[0], TROUPE_RESOURCE_EXHAUSTED, "too many");
    assert_int_equal(r.reply.results[0].status, TROUPE_UNKNOWN); /* … and here it can */
    assert_non_null(memmem(r.reply.results[0].message.data, r.reply.results[0].message.len,
                           "with the same request id", 24));
    assert_int_equal(cause_of(rpc_result_error(&r.reply.results[0])).reason,
                     TROUPE_REASON_RETRY_SAME_ID);
    node_parts_close(&a.p);
}

static void faults_of_many_methods_get_a_bounded_number_of_ids(void **state)
{
    (void)state;
    struct alone a;
    struct runtime_request r = {0};
    const struct rpc_error fault = {TROUPE_INTERNAL, troupe_bytes_of("boom"), MAY_HAVE_RUN(FAULT)};
    struct error_room room;
    struct troupe_bytes previous = {0};
    open_alone(&a);
    open_request(&a, &r);
    for (int i = 0; i < 2 * HIDDEN_IDS_MAX; i++) {
        a.rpc_calls[0].method = troupe_bytes_of(arena_printf(&a.p.arena, "method_%d", i));
        struct rpc_error shown = request_hide_error(&a.p.calls, &r.calls[0], fault, &room);
        struct troupe_bytes id = cause_of(shown).error_id;
        assert_int_equal(troupe_bytes_equal(id, previous), i >= HIDDEN_IDS_MAX);
        previous = arena_copy(&a.p.arena, id);
    }
    node_parts_close(&a.p);
}

/* ---- replies and the lease ---- */

static void what_a_handler_did_is_held_while_the_lease_is_in_doubt(void **state)
{
    (void)state;
    struct alone a;
    struct runtime_request ran = {0}, refused = {0};
    open_alone(&a);
    win_partition(&a.p.ownership, 7, 1);
    open_request(&a, &ran);
    open_request(&a, &refused);
    for (size_t i = 0; i < CALLS; i++) {
        execute(&a, &ran, i, 7);
        request_fail(&a.p.calls, &refused.calls[i], TROUPE_NOT_FOUND, "none");
    }
    assert_ptr_equal(request_take_replies(&a.p.calls, true), &refused);
    assert_null(refused.next);
    request_expire_held(&a.p.calls);
    assert_null(request_take_replies(&a.p.calls, true)); /* its deadline has not come */
    node_parts_pass(&a.p, 1000);
    request_expire_held(&a.p.calls);
    assert_ptr_equal(request_take_replies(&a.p.calls, true), &ran);
    assert_int_equal(ran.reply.results[0].status, TROUPE_UNKNOWN);
    assert_int_equal(ran.reply.results[0].payload.len, 0);
    node_parts_close(&a.p);
}

static void a_node_that_stops_revokes_what_it_holds(void **state)
{
    (void)state;
    struct alone a;
    struct runtime_request r = {0};
    open_alone(&a);
    win_partition(&a.p.ownership, 7, 1);
    open_request(&a, &r);
    for (size_t i = 0; i < CALLS; i++)
        execute(&a, &r, i, 7);
    r.reply.results[2].sequence_from = 3; /* with UNKNOWN a durable send would take that amiss */
    request_revoke_all(&a.p.calls);
    assert_ptr_equal(request_take_replies(&a.p.calls, true), &r);
    assert_int_equal(r.reply.results[2].status, TROUPE_UNKNOWN);
    assert_int_equal(r.reply.results[2].sequence_from, 0);
    node_parts_close(&a.p);
}

/* Partition 7 is lost before the reply leaves, 8 is not. */
static void a_reply_does_not_tell_of_what_is_lost(void **state)
{
    (void)state;
    struct alone a;
    struct runtime_request r = {0};
    open_alone(&a);
    win_partition(&a.p.ownership, 7, 1);
    win_partition(&a.p.ownership, 8, 1);
    open_request(&a, &r);
    execute(&a, &r, 0, 7);
    execute(&a, &r, 1, 8);
    ownership_note_loss(&a.p.ownership, 7);
    execute(&a, &r, 2, 7); /* it was won again, and this handler ran since */
    assert_ptr_equal(request_take_replies(&a.p.calls, false), &r);
    assert_int_equal(r.reply.results[0].status, TROUPE_UNKNOWN);
    assert_int_equal(r.reply.results[1].status, TROUPE_OK);
    assert_int_equal(r.reply.results[2].status, TROUPE_OK);
    node_parts_close(&a.p);
}

/* The store may have given the partition to another node. While that is unknown the reply can wait;
 * if it is to leave, it cannot promise anything. */
static void a_reply_waits_until_its_partition_is_not_in_doubt(void **state)
{
    (void)state;
    for (int confirmed = 0; confirmed < 2; confirmed++) {
        struct alone a;
        struct runtime_request r = {0};
        open_alone(&a);
        win_partition(&a.p.ownership, 7, 1);
        open_request(&a, &r);
        for (size_t i = 0; i < CALLS; i++)
            execute(&a, &r, i, 7);
        ownership_lose(&a.p.ownership, 7);
        a.p.ownership.losses_n++;
        assert_null(request_take_replies(&a.p.calls, true));
        if (confirmed)
            ownership_take(&a.p.ownership, 7, 1);
        assert_ptr_equal(request_take_replies(&a.p.calls, false), &r);
        assert_int_equal(r.reply.results[0].status, confirmed ? TROUPE_OK : TROUPE_UNKNOWN);
        node_parts_close(&a.p);
    }
}

static void calls_per_second_are_those_of_the_second_before(void **state)
{
    (void)state;
    struct alone a;
    struct runtime_stats stats = {0};
    open_alone(&a);
    calls_count_rate(&a.p.calls);
    calls_count(&a.p.calls, 10, 3);
    node_parts_pass(&a.p, 1000);
    calls_count_rate(&a.p.calls);
    calls_count(&a.p.calls, 5, 0);
    calls_stats(&a.p.calls, &stats);
    assert_int_equal(stats.calls, 15);
    assert_int_equal(stats.calls_failed, 3);
    assert_int_equal(stats.calls_per_s, 10);
    node_parts_pass(&a.p, 3000);
    calls_count_rate(&a.p.calls);
    calls_stats(&a.p.calls, &stats);
    assert_int_equal(stats.calls_per_s, 0);
    node_parts_close(&a.p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_message_knows_its_call_or_letter),
        cmocka_unit_test(what_is_posted_comes_in_order),
        cmocka_unit_test(a_refused_letter_answers_its_caller),
        cmocka_unit_test(a_message_is_taken_out_of_whatever_it_waits_in),
        cmocka_unit_test(too_many_that_wait_are_refused),
        cmocka_unit_test(what_is_parked_is_tried_in_rounds),
        cmocka_unit_test(a_request_leaves_with_its_last_result),
        cmocka_unit_test(an_unsure_call_is_never_plainly_refused),
        cmocka_unit_test(faults_of_many_methods_get_a_bounded_number_of_ids),
        cmocka_unit_test(what_a_handler_did_is_held_while_the_lease_is_in_doubt),
        cmocka_unit_test(a_node_that_stops_revokes_what_it_holds),
        cmocka_unit_test(a_reply_does_not_tell_of_what_is_lost),
        cmocka_unit_test(a_reply_waits_until_its_partition_is_not_in_doubt),
        cmocka_unit_test(calls_per_second_are_those_of_the_second_before),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
