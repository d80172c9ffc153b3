/* What stories of a few nodes say again and again. Whoever includes this tells stories of `t`, a
 * troop that is new for each of them: nodes that start, conditions to wait for (troop_until), and
 * bags, whose ids are numbers, with tokens in them. */
#ifndef TROUPE_SIM_STORIES_H
#define TROUPE_SIM_STORIES_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/name.h"
#include "kit/troop.h"
#include "tests/sim/bag.h"

enum { PARTITIONS = 256 };
#ifndef STORIES_KINDS /* for a test to set */
#define STORIES_KINDS &bag_kind, &heavy_bag_kind
#endif

static struct troop t;

static inline int open_story(void **state)
{
    static const struct troupe_kind *const kinds[] = {STORIES_KINDS};
    (void)state;
    troop_open(&t, kinds, sizeof kinds / sizeof kinds[0]);
    t.trace = getenv("TROUPE_SIM_LOG") != NULL;
    return 0;
}

static inline int close_story(void **state)
{
    (void)state;
    troop_close(&t);
    return 0;
}

static inline uint32_t entity_pid(const char *kind, const char *id)
{
    return name_partition(name_hash(troupe_bytes_of(kind), troupe_bytes_of(id)), 8);
}

/* For a story that is told several times. */
static inline void begin_anew(void)
{
    close_story(NULL);
    open_story(NULL);
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, open_story, close_story)

/* ---- nodes ---- */

static inline struct runtime_stats stats_of(uint32_t n)
{
    struct runtime_stats s;
    troop_stats(&t, n, &s);
    return s;
}

/* How many partitions. */
static inline uint32_t owned(uint32_t n)
{
    return stats_of(n).partitions_owned;
}

static inline bool has_none(struct troop *troop, uint32_t n)
{
    return owned(n) == 0;
}

static inline bool has_some(struct troop *troop, uint32_t n)
{
    return owned(n) > 0;
}

/* Of two nodes, about. */
static inline bool has_half(struct troop *troop, uint32_t n)
{
    return owned(n) >= 100;
}

static inline bool has_all(struct troop *troop, uint32_t n)
{
    return owned(n) == PARTITIONS;
}

static inline bool has_resident(struct troop *troop, uint32_t n)
{
    return stats_of(n).entities_resident > 0;
}

static inline bool is_registered(struct troop *troop, uint32_t n)
{
    return stats_of(n).generation != 0;
}

static inline bool serves(struct troop *troop, uint32_t n)
{
    return troop->nodes[n].rt != NULL && troop->nodes[n].phase == RUNTIME_SERVING;
}

/* Nodes 0 to n - 1. */
static inline bool all_serve(struct troop *troop, uint32_t n)
{
    bool all = true;
    for (uint32_t i = 0; i < n; i++)
        all &= serves(troop, i);
    return all;
}

static inline bool serves_not(struct troop *troop, uint32_t n)
{
    return !serves(troop, n);
}

static inline bool is_suspended(struct troop *troop, uint32_t n)
{
    return troop->nodes[n].phase == RUNTIME_SUSPENDED;
}

static inline bool is_down(struct troop *troop, uint32_t n)
{
    return troop->nodes[n].rt == NULL;
}

/* n nodes run, all of them serve, and each has its share, give or take what the cap allows. */
static inline bool is_balanced(struct troop *troop, uint32_t n)
{
    uint32_t up = 0, all = 0;
    for (uint32_t i = 0; i < TROOP_NODES_MAX; i++) {
        if (is_down(troop, i))
            continue;
        if (!serves(troop, i) || owned(i) * n > PARTITIONS + 13 * n)
            return false;
        up++;
        all += owned(i);
    }
    return all == PARTITIONS && up == n;
}

static inline void start_node(uint32_t n)
{
    troop_start(&t, n);
    assert_true(troop_until(&t, serves, n, 10000));
}

/* The opening of most stories: nodes 0 to n - 1 start, one after the other, and share the
 * partitions. */
static inline void start_calm(uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        start_node(i);
    assert_true(troop_until(&t, is_balanced, n, 20000));
}

/* … and run on until they have renewed often enough to know each other. */
static inline void start_known(uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        start_node(i);
    troop_run(&t, 3000);
}

/* What its kind $node answers. */
static inline struct troop_answer ask_node(uint32_t n, const char *method)
{
    struct troop_answer a =
        troop_call(&t, n, "$node", "self", method, troupe_bytes(NULL, 0), 0, 1000);
    assert_int_equal(a.status, TROUPE_OK);
    return a;
}

/* The caller frees it. */
static inline Troupe__Rpc__NodeStatus *status_of(uint32_t n)
{
    struct troop_answer a = ask_node(n, "status");
    Troupe__Rpc__NodeStatus *s =
        troupe__rpc__node_status__unpack(NULL, a.payload.len, a.payload.data);
    assert_non_null(s);
    return s;
}

/* ---- bags ---- */

/* Without a request id. */
static inline struct troop_answer call_bag(uint32_t n, uint32_t bag, const char *method,
                                           uint64_t token, uint32_t timeout_ms)
{
    char id[16];
    snprintf(id, sizeof id, "%u", bag);
    return troop_call(&t, n, "bag", id, method, troupe_bytes(&token, sizeof token), 0, timeout_ms);
}

/* Puts the bag's k-th token in, by `add` or `put` (durable); to do it again is a retry. */
static inline struct troop_answer give(uint32_t n, uint32_t bag, const char *method, uint32_t k)
{
    char id[16];
    uint64_t token = (uint64_t)bag << 32 | k;
    snprintf(id, sizeof id, "%u", bag);
    struct troop_answer a =
        troop_call(&t, n, "bag", id, method, troupe_bytes(&token, sizeof token), token + 1, 5000);
    if (a.status == TROUPE_OK && strcmp(method, "put") == 0)
        assert_int_equal(a.ack, TROUPE_ACK_DURABLE);
    return a;
}

static inline void give_all(uint32_t n, uint32_t bags, const char *method, uint32_t k)
{
    for (uint32_t bag = 0; bag < bags; bag++)
        assert_int_equal(give(n, bag, method, k).status, TROUPE_OK);
}

static inline struct troop_answer list(uint32_t n, uint32_t bag)
{
    struct troop_answer a = call_bag(n, bag, "list", 0, 5000);
    assert_int_equal(a.status, TROUPE_OK);
    return a;
}

/* Nobody waits for the answer. */
static inline void send_list(uint32_t n, uint32_t bag, uint32_t timeout_ms)
{
    char id[16];
    snprintf(id, sizeof id, "%u", bag);
    troop_send(&t, n, "bag", id, "list", 0, timeout_ms);
}

static inline size_t tokens(uint32_t n, uint32_t bag)
{
    return list(n, bag).payload.len / 8;
}

/* So many in each bag. */
static inline void assert_tokens(uint32_t n, uint32_t bags, size_t expected)
{
    for (uint32_t bag = 0; bag < bags; bag++)
        assert_int_equal(tokens(n, bag), expected);
}

/* The first bag of that owner, as node n says. */
static inline uint32_t bag_of(uint32_t n, const char *owner)
{
    uint32_t bag = 0;
    while (strcmp(list(n, bag).owner, owner) != 0)
        bag++;
    return bag;
}

#endif
