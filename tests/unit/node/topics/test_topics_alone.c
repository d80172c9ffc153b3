/* The part for topics by itself: see neighbour.h. */
#include <malloc.h>

#include "tests/unit/node/topics/neighbour.h"

/* ---- polls ---- */

/* A connection has a quarter of the polls, so that one caller cannot take what all need. */
static void polls_are_bounded(void **state)
{
    (void)state;
    assert_refused(poll("x", 10000, 1), TROUPE_INVALID_ARGUMENT, "1 to 1000 topics");
    assert_refused(poll("x", 1001, 1), TROUPE_INVALID_ARGUMENT, "1 to 1000 topics");
    give_to_n2("x"); /* who does not answer: so nobody has news */
    struct node_all_call *held = NULL;
    for (uint64_t origin = 1; origin <= 4; origin++) {
        held = poll("x", 1, origin);
        assert_null(node_all_result(&node_all, held));
        assert_null(node_all_result(&node_all, poll("x", 1, origin)));
        if (origin < 4)
            assert_refused(poll("x", 1, origin), TROUPE_RESOURCE_EXHAUSTED, "on this connection");
    }
    assert_refused(poll("x", 1, 5), TROUPE_RESOURCE_EXHAUSTED, "waiting on this node");
    struct topics_stats stats;
    topics_stats(topics, &stats);
    assert_int_equal(stats.polls, 8);
    /* Those of the web port are counted by themselves. */
    parts->self.config.web_polls_max = 2;
    assert_null(node_all_result(&node_all, poll("x", 1, WEB)));
    assert_null(node_all_result(&node_all, poll("x", 1, WEB)));
    assert_refused(poll("x", 1, WEB), TROUPE_RESOURCE_EXHAUSTED,
                   "streams are already open on this node");
    topics_stats(topics, &stats);
    assert_int_equal(stats.polls, 10);
    /* None of them counts as a call that waits. */
    struct runtime_stats all;
    calls_stats(&parts->calls, &all);
    assert_int_equal(all.calls_waiting, 0);
    /* A node that stops sends them away, with what they have. */
    parts->self.phase = RUNTIME_STOPPING;
    topics_stop(topics);
    assert_refused(held, TROUPE_UNAVAILABLE, "use another node, with the same tokens");
    assert_refused(poll("x", 1, 5), TROUPE_UNAVAILABLE, "use another node, with the same tokens");
}

/* ---- n2 follows n1 ---- */

static void another_node_follows(void **state)
{
    (void)state;
    const struct interest_of x = {.topic = "x"};
    node_all_own(&node_all, partition_id_of("x"));
    node_all_own(&node_all, partition_id_of("y"));
    const Troupe__Peer__News *news = heard(listen(1, 1, &x, 1));
    assert_non_null(news);
    assert_int_equal(news->n_topics, 1);
    assert_true(news->topics[0]->anew);
    assert_int_equal(news->topics[0]->n_events, 0);
    uint64_t seq = news->topics[0]->after->seq;

    struct node_all_call *held = listen(1, 2, NULL, 0);
    assert_null(heard(held));
    publish("x", "a");
    publish("x", "b");
    publish("y", "c"); /* which nobody wants */
    topics_flush(topics);
    news = heard(held);
    assert_non_null(news);
    assert_int_equal(news->n_topics, 1);
    assert_false(news->topics[0]->anew);
    assert_int_equal(news->topics[0]->after->seq, seq);
    assert_int_equal(news->topics[0]->n_events, 2);
    assert_int_equal(news->topics[0]->events[1]->seq, seq + 2);

    /* It has more to say: the one that is held comes back. */
    held = listen(1, 3, NULL, 0);
    struct node_all_call *next = listen(1, 4, NULL, 0);
    assert_non_null(heard(held));
    assert_null(heard(next));
    /* One is missing: it begins anew, and says what it has. */
    assert_refused(listen(1, 6, NULL, 0), TROUPE_FAILED_PRECONDITION, "start a new session");
    const struct interest_of back = {.topic = "x", .epoch = 1, .seq = seq + 1};
    news = heard(listen(2, 1, &back, 1));
    assert_non_null(news);
    assert_false(news->topics[0]->anew);
    assert_int_equal(news->topics[0]->n_events, 1);
}

static void a_listener_hears_that_a_topic_moves(void **state)
{
    (void)state;
    const struct interest_of x = {.topic = "x"};
    node_all_own(&node_all, partition_id_of("x"));
    heard(listen(1, 1, &x, 1));
    struct node_all_call *held = listen(1, 2, NULL, 0);
    publish("x", "a");
    Troupe__Peer__Position *list[2];
    size_t n = 0;
    ownership_freeze(&parts->ownership, partition_id_of("x"));
    parts->ownership.entries[partition_id_of("x")].going = true;
    assert_false(topics_may_publish(topics, partition_id_of("x")));
    topics_leave(topics, partition_id_of("x"), &arena, list, &n, 2);
    assert_int_equal(n, 1);
    topics_flush(topics);
    const Troupe__Peer__News *news = heard(held);
    assert_non_null(news);
    assert_true(news->topics[0]->moved);
    assert_int_equal(news->topics[0]->n_events, 1); /* with what there was until then */
    assert_int_equal(news->topics[0]->events[0]->seq, list[0]->seq);
}

static void who_does_not_ask_any_more_is_forgotten(void **state)
{
    (void)state;
    const struct interest_of x = {.topic = "x"};
    struct topics_stats stats;
    node_all_own(&node_all, partition_id_of("x"));
    heard(listen(1, 1, &x, 1));
    for (int i = 0; i < 500; i++) {
        node_parts_pass(parts, 100);
        topics_flush(topics);
    }
    topics_stats(topics, &stats);
    assert_int_equal(stats.listeners, 0);
    assert_int_equal(stats.topics, 0);
    assert_int_equal(topics_next_ns(topics), UINT64_MAX);
}

/* A batch that hands a topic over has begun, with word that it stands at 3.5, and came to nothing.
 * Only if the one that is done says so, too, does 3.5 mean that nothing is missing. */
static void only_the_last_batch_says_where_a_topic_stands(void **state)
{
    (void)state;
    static const char *const names[] = {"x", "y"};
    Troupe__Peer__Position at = TROUPE__PEER__POSITION__INIT, *positions[] = {&at};
    Troupe__Peer__Partition partition = TROUPE__PEER__PARTITION__INIT, *partitions[] = {&partition};
    at.epoch = 3;
    at.seq = 5;
    for (size_t said = 0; said < 2; said++) {
        const struct interest_of interest = {.topic = names[said], .epoch = 3, .seq = 5};
        partition.pid = partition_id_of(names[said]);
        at.topic = pack_binary(troupe_bytes_of(names[said]));
        Troupe__Peer__Take take = TROUPE__PEER__TAKE__INIT;
        take.partitions = partitions;
        take.n_partitions = 1;
        take.topics = positions;
        take.n_topics = 1;
        topics_expect(topics, &take);
        take.n_topics = said;
        topics_expect(topics, &take);
        ownership_take(&parts->ownership, partition.pid, 7);
        topics_arrive(topics, partition.pid);
        const Troupe__Peer__News *news = heard(listen(1 + said, 1, &interest, 1));
        assert_int_equal(news->topics[0]->anew, said == 0);
    }
}

/* Returns the letter by which n1 has asked the entity for its view. */
static struct letter *question(void)
{
    struct message *m = calls_take_posted(&parts->calls);
    assert_non_null(m);
    return letter_of(m);
}

static void show(struct letter *asks, const char *view)
{
    topics_take(topics, &letter_reply(&parts->calls, asks, troupe_bytes_of(view))->m);
    letter_free(asks);
    topics_flush(topics);
}

static void assert_shown(struct node_all_call *c, const char *view)
{
    const Troupe__Peer__News *news = heard(c);
    assert_non_null(news);
    assert_true(news->topics[0]->view_told);
    assert_int_equal(news->topics[0]->view.len, strlen(view));
    assert_memory_equal(news->topics[0]->view.data, view, strlen(view));
}

static void leave_and_be_back(const char *topic)
{
    ownership_lose(&parts->ownership, partition_id_of(topic));
    give_to_n2(topic);
    topics_flush(topics);
    ownership_take(&parts->ownership, partition_id_of(topic), 7);
    topics_flush(topics);
}

/* The first question follows the entity to n2, where it changes behind its answer. */
static void a_view_that_was_asked_for_in_an_earlier_epoch_is_not_taken(void **state)
{
    (void)state;
    const struct interest_of note = {.topic = "note:1", .view = true};
    node_all_own(&node_all, partition_id_of("note:1"));
    listen(1, 1, &note, 1);
    struct letter *early = question();
    leave_and_be_back("note:1");
    struct node_all_call *c = listen(2, 1, &note, 1);
    show(early, "one");
    show(question(), "two");
    assert_shown(c, "two");
}

/* ---- n1 follows n2 ---- */

static void what_does_not_follow_is_not_taken(void **state)
{
    (void)state;
    struct runtime_peer_request *peer;
    give_to_n2("x");
    struct node_all_call *c = poll("x", 1, 1);
    const Troupe__Peer__Listen *first = asked(&peer);
    assert_int_equal(first->number, 1);
    assert_int_equal(first->n_interests, 1);
    tell(peer, "x", true, 7, "a", NULL, false);
    topics_flush(topics);
    const struct rpc_result *r = node_all_result(&node_all, c);
    assert_non_null(r);

    const Troupe__Peer__Listen *second = asked(&peer);
    assert_int_equal(second->session, first->session);
    assert_int_equal(second->number, 2);
    assert_int_equal(second->n_interests, 0);
    tell(peer, "x", false, 9, "c", NULL, false); /* 9 is missing */
    node_parts_pass(parts, 1000);
    const Troupe__Peer__Listen *third = asked(&peer);
    assert_true(third->session > first->session);
    assert_int_equal(third->number, 1);
    assert_int_equal(third->n_interests, 1);
    assert_int_equal(third->interests[0]->at->seq, 8);
    node_parts_peer_fail(parts, peer, TROUPE_EOUTCOME);
}

/* Else the node would give the events between 3 and 8 to its subscribers a second time. */
static void a_former_owner_that_is_behind_sets_nothing_back(void **state)
{
    (void)state;
    struct runtime_peer_request *peer;
    give_to_n2("x");
    poll("x", 1, 1);
    asked(&peer);
    tell(peer, "x", true, 7, "a", NULL, false);
    asked(&peer);
    tells_as_former_owner = true;
    tell(peer, "x", true, 2, "old", NULL, false);
    tells_as_former_owner = false;
    poll("x", 1, 1);
    node_parts_pass(parts, 1000);
    const Troupe__Peer__Listen *next = asked(&peer);
    assert_int_equal(next->n_interests, 1);
    assert_int_equal(next->interests[0]->at->seq, 8);
    node_parts_peer_fail(parts, peer, TROUPE_EOUTCOME);
}

/* The owner may have lost events, in a crash. What it says counts. */
static void an_owner_that_is_behind_is_followed(void **state)
{
    (void)state;
    struct runtime_peer_request *peer;
    give_to_n2("x");
    poll("x", 1, 1);
    asked(&peer);
    tell(peer, "x", true, 7, "a", NULL, false);
    asked(&peer);
    tell(peer, "x", true, 2, "b", NULL, false);
    asked(&peer);
    node_parts_peer_fail(parts, peer, TROUPE_EOUTCOME); /* the next request says where it is */
    poll("x", 1, 1);
    node_parts_pass(parts, 1000);
    const Troupe__Peer__Listen *next = asked(&peer);
    assert_int_equal(next->n_interests, 1);
    assert_int_equal(next->interests[0]->at->seq, 3);
    node_parts_peer_fail(parts, peer, TROUPE_EOUTCOME);
}

/* A copy is told only as long as all is known that its owner had to tell. */
static void a_copy_is_told_while_it_is_known_to_be_right(void **state)
{
    (void)state;
    struct runtime_peer_request *peer;
    give_to_n2("note:1");
    assert_null(read_view(1000));
    assert_true(asked(&peer)->interests[0]->view);
    tell(peer, "note:1", true, 1, NULL, "one", true); /* there is more */
    assert_null(read_view(1000));
    asked(&peer);
    tell(peer, "note:1", false, 1, NULL, NULL, false);
    struct node_all_call *c = read_view(1000);
    assert_non_null(c);
    assert_true(troupe_bytes_equal(node_all_result(&node_all, c)->payload, troupe_bytes_of("one")));

    /* Its owner has answered meanwhile, perhaps with something newer. */
    node_parts_pass(parts, 10);
    topics_view_was_read(topics, &c->request.calls[0]);
    assert_null(read_view(1000));
    asked(&peer);
    tell(peer, "note:1", false, 1, "e", "two", false);
    assert_non_null(read_view(1000));

    node_parts_pass(parts, 900);
    assert_null(read_view(800));
    assert_null(read_view(0));
    assert_non_null(read_view(1000));
    asked(&peer);
    node_parts_peer_fail(parts, peer, TROUPE_EOUTCOME); /* something may have been lost */
    assert_null(read_view(1000));
}

/* Another node owns the entity now, and has told all that it had to tell of other topics. */
static void a_copy_ends_when_its_owner_changes(void **state)
{
    (void)state;
    struct runtime_peer_request *peer;
    uint32_t n3 = node_parts_neighbour(parts, "n3");
    give_to_n2("note:1");
    assert_null(read_view(1000));
    asked(&peer);
    tell(peer, "note:1", true, 1, NULL, "one", false);
    assert_non_null(read_view(1000));
    asked(&peer);
    struct runtime_peer_request *held = peer;

    assert_true(ownership_learn(&parts->ownership, partition_id_of("y"), 5, n3));
    poll("y", 1, 1);
    peer = node_parts_peer(parts);
    assert_non_null(peer);
    assert_string_equal(peer->address, "n3:peer");
    tell(peer, "y", true, 7, NULL, NULL, false);
    assert_true(ownership_learn(&parts->ownership, partition_id_of("note:1"), 6, n3));
    topics_flush(topics);
    assert_null(read_view(1000));
    node_parts_peer_fail(parts, held, TROUPE_EOUTCOME);
}

/* ---- memory ---- */

/* With one listener each. */
static void a_topic_costs_little(void **state)
{
    (void)state;
    enum { N = 20000, AT_ONCE = 1000 };
    struct interest_of all[AT_ONCE];
    static char names[AT_ONCE][24];
    for (uint32_t partition_id = 0; partition_id < TEST_PARTITIONS; partition_id++)
        node_all_own(&node_all, partition_id);
    size_t before = 0;
    for (uint32_t i = 0; i < N; i += AT_ONCE) {
        for (uint32_t k = 0; k < AT_ONCE; k++) {
            snprintf(names[k], sizeof names[k], "user:%u", 1000000 + i + k);
            all[k] = (struct interest_of){.topic = names[k]};
        }
        struct node_all_call *c = listen(1, i / AT_ONCE + 1, all, AT_ONCE);
        assert_non_null(heard(c));
        arena_close(&arena);
        arena_close(&c->arena);
        before = i == 0 ? mallinfo2().uordblks : before;
    }
    size_t each = (mallinfo2().uordblks - before) / (N - AT_ONCE);
    print_message("%zu bytes for each topic\n", each);
    assert_in_range(each, 0, 400);
}

/* ---- what is lost ---- */

/* An event that cannot be published any more is not told later, behind newer ones. Who watches
 * finds that it is missing. */
static void a_lost_event_is_a_gap(void **state)
{
    (void)state;
    struct troupe_bytes name = troupe_bytes_of("x"), none = {NULL, 0};
    node_all_own(&node_all, partition_id_of("x"));
    const struct interest_of begins = {.topic = "x"};
    const Troupe__Peer__News *news = heard(listen(1, 1, &begins, 1));
    assert_int_equal(news->n_topics, 1);
    struct letter *l = letter_new(&parts->calls, MESSAGE_CAST, KIND_TOPIC, TOPIC_PUBLISH,
                                  name_topic_hash(name), name, troupe_bytes_of("a"), none);
    assert_non_null(l);
    l->caller_hash = l->m.hash;
    assert_true(topics_lose(topics, &l->m));
    struct node_all_call *next = listen(1, 2, NULL, 0);
    news = heard(next);
    assert_non_null(news);
    assert_int_equal(news->n_topics, 1);
    assert_true(news->topics[0]->anew);
    assert_int_equal(news->topics[0]->n_events, 0);
}

/* The second answer comes first: what the first one tells is missing. */
static void an_answer_that_comes_too_early_ends_the_session(void **state)
{
    (void)state;
    struct runtime_peer_request *first, *second;
    give_to_n2("x");
    poll("x", 1, 1);
    const Troupe__Peer__Listen *one = asked(&first);
    give_to_n2("y");
    poll("y", 1, 1);
    const Troupe__Peer__Listen *two = asked(&second);
    assert_int_equal(two->session, one->session);
    assert_int_equal(two->number, 2);
    tell(second, "y", true, 7, NULL, NULL, false);
    node_parts_pass(parts, 1000);
    struct runtime_peer_request *third;
    const Troupe__Peer__Listen *anew = asked(&third);
    assert_true(anew->session > one->session);
    assert_int_equal(anew->number, 1);
    node_parts_peer_fail(parts, first, TROUPE_EOUTCOME);
    node_parts_peer_fail(parts, third, TROUPE_EOUTCOME);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(polls_are_bounded),
        SCENARIO(another_node_follows),
        SCENARIO(a_listener_hears_that_a_topic_moves),
        SCENARIO(who_does_not_ask_any_more_is_forgotten),
        SCENARIO(only_the_last_batch_says_where_a_topic_stands),
        SCENARIO(a_view_that_was_asked_for_in_an_earlier_epoch_is_not_taken),
        SCENARIO(what_does_not_follow_is_not_taken),
        SCENARIO(a_former_owner_that_is_behind_sets_nothing_back),
        SCENARIO(an_owner_that_is_behind_is_followed),
        SCENARIO(a_copy_is_told_while_it_is_known_to_be_right),
        SCENARIO(a_copy_ends_when_its_owner_changes),
        SCENARIO(a_lost_event_is_a_gap),
        SCENARIO(an_answer_that_comes_too_early_ends_the_session),
        SCENARIO(a_topic_costs_little),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
