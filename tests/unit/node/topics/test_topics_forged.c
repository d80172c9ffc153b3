/* What another node says of topics when it hands partitions over, if it is not true. */
#include "node/topics/topics.h"
#include "proto/pack.h"
#include "tests/unit/node/node_all.h"

static struct node_all node_all;
static struct topics *const topics = &node_all.topics;

/* The topic's partition is handed over with that word of where it stands. */
static void hand_over(const char *topic, uint32_t partition_id, uint64_t epoch, uint64_t seq)
{
    Troupe__Peer__Take take = TROUPE__PEER__TAKE__INIT;
    Troupe__Peer__Position at = TROUPE__PEER__POSITION__INIT, *all[] = {&at};
    at.topic = pack_binary(troupe_bytes_of(topic));
    at.epoch = epoch;
    at.seq = seq;
    take.topics = all;
    take.n_topics = 1;
    topics_expect(topics, &take);
    node_all_own(&node_all, partition_id);
    topics_arrive(topics, partition_id);
}

/* An event follows those that the topic is said to have had; none can follow these. */
static void a_topic_never_stands_behind_its_partition(void **state)
{
    (void)state;
    static const uint64_t epochs[] = {1, 2, UINT64_MAX};
    struct troupe_bytes name = troupe_bytes_of("x"), none = {NULL, 0};
    for (size_t i = 0; i < sizeof epochs / sizeof epochs[0]; i++) {
        struct topics_stats stats;
        node_all_open_serving(&node_all, true);
        hand_over("x", name_partition(name_topic_hash(name), node_all.parts.self.partition_bits),
                  epochs[i], UINT64_MAX);
        struct letter *l =
            letter_new(&node_all.parts.calls, MESSAGE_CAST, KIND_TOPIC, TOPIC_PUBLISH,
                       name_topic_hash(name), name, troupe_bytes_of("a"), none);
        assert_non_null(l);
        topics_take(topics, &l->m);
        topics_stats(topics, &stats);
        assert_int_equal(stats.published, 1);
        node_all_close(&node_all);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_topic_never_stands_behind_its_partition),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
