/* The ring: against a dumb oracle, and what it promises as properties. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include <cmocka.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "cluster/ring.h"
#include "cluster/ring_turn.h"
#include "common/base/name.h"
#include "tools/sim/random.h"
#include "troupe/error.h"

enum { MEMBERS_MAX = 1200 };

/* A set of members with room for their names. */
struct cast {
    struct ring_member members[MEMBERS_MAX];
    char names[MEMBERS_MAX][RING_NAME_BYTES_MAX + 1];
    uint32_t n;
};

static void cast_add(struct cast *c, const char *name, uint32_t weight)
{
    snprintf(c->names[c->n], sizeof c->names[c->n], "%s", name);
    c->members[c->n] =
        (struct ring_member){.name = troupe_bytes_of(c->names[c->n]), .weight = weight};
    c->n++;
}

/* prefix0, prefix1 … */
static void cast_number(struct cast *c, const char *prefix, uint32_t n)
{
    char name[RING_NAME_BYTES_MAX + 1];
    for (c->n = 0; c->n < n;) {
        snprintf(name, sizeof name, "%s%u", prefix, c->n);
        cast_add(c, name, 1);
    }
}

static void cast_random(struct cast *c, struct dice *d, uint32_t n, uint32_t weight_max)
{
    char name[RING_NAME_BYTES_MAX + 1];
    for (c->n = 0; c->n < n;) {
        snprintf(name, sizeof name, "%llx",
                 (unsigned long long)(dice_throw(d) >> dice_below(d, 9)));
        cast_add(c, name, 1 + (uint32_t)dice_below(d, weight_max));
    }
}

static void cast_shuffle(struct cast *c, struct dice *d)
{
    for (uint32_t i = c->n; i > 1; i--) {
        uint32_t j = (uint32_t)dice_below(d, i);
        struct ring_member m = c->members[i - 1];
        c->members[i - 1] = c->members[j];
        c->members[j] = m;
    }
}

static uint32_t cast_weights(const struct cast *c)
{
    uint32_t sum = 0;
    for (uint32_t i = 0; i < c->n; i++)
        sum += c->members[i].weight;
    return sum;
}

static struct ring ring_new(uint32_t partitions)
{
    struct ring ring;
    assert_int_equal(ring_init(&ring, partitions, MEMBERS_MAX), 0);
    return ring;
}

static void build(struct ring *ring, const struct cast *c)
{
    assert_int_equal(ring_build(ring, c->members, c->n), 0);
    assert_int_equal(ring_members(ring), c->n);
}

/* ---- the oracle ---- */

/* A member asks for a partition. */
struct claim {
    uint32_t partition_id, member;
    uint64_t tie;
};

static int by_tie(const void *a, const void *b)
{
    const struct claim *x = a, *y = b;
    return x->tie > y->tie ? -1 : x->tie < y->tie;
}

/* All claims there could be, best first: by turn, then by sub-turn, then by tie. Those of a
 * sub-turn are made when the earlier ones are used up, as most of the millions never count. */
struct claims {
    const struct cast *cast;
    unsigned bits;
    uint32_t turn, sub, at, n;
    struct claim of_sub_turn[MEMBERS_MAX];
};

/* NULL: there is no more. */
static const struct claim *next_claim(struct claims *all)
{
    const struct cast *c = all->cast;
    while (all->at == all->n) {
        if (all->turn == UINT32_C(1) << all->bits)
            return NULL;
        all->at = all->n = 0;
        for (uint32_t m = 0; m < c->n; m++) {
            struct troupe_bytes name = c->members[m].name;
            uint64_t hash = XXH3_64bits_withSeed(name.data, name.len, RING_TURN_SEED);
            uint32_t partition_id =
                ring_turn_partition_id(ring_turn_key(hash, all->sub), all->turn, all->bits);
            if (all->sub < c->members[m].weight)
                all->of_sub_turn[all->n++] =
                    (struct claim){partition_id, m, ring_turn_tie(hash, partition_id)};
        }
        qsort(all->of_sub_turn, all->n, sizeof(struct claim), by_tie);
        all->turn += all->n == 0;
        all->sub = all->n == 0 ? 0 : all->sub + 1;
    }
    return &all->of_sub_turn[all->at++];
}

/* owners: indexes into the cast, or -1. */
static void oracle(const struct cast *c, unsigned bits, int *owners)
{
    const uint32_t partitions = UINT32_C(1) << bits, weights = cast_weights(c);
    const struct claim *claim;
    uint32_t shares[MEMBERS_MAX] = {0};
    for (uint32_t partition_id = 0; partition_id < partitions; partition_id++)
        owners[partition_id] = -1;
    struct claims all = {.cast = c, .bits = bits};
    for (uint32_t left = partitions; left > 0 && (claim = next_claim(&all)) != NULL;) {
        uint32_t m = claim->member;
        if (owners[claim->partition_id] < 0 &&
            shares[m] < ring_cap(partitions, c->members[m].weight, weights)) {
            owners[claim->partition_id] = (int)m;
            shares[m]++;
            left--;
        }
    }
}

static bool is_named(const struct ring *ring, uint32_t index, const struct cast *c, int member)
{
    if (index == RING_NONE || member < 0)
        return index == RING_NONE && member < 0;
    return troupe_bytes_equal(ring_name(ring, index), c->members[member].name);
}

static void assert_oracle(const struct ring *ring, const struct cast *c, unsigned bits)
{
    static int owners[4096];
    oracle(c, bits, owners);
    for (uint32_t partition_id = 0; partition_id < ring->partitions; partition_id++) {
        assert_true(is_named(ring, ring_owner(ring, partition_id), c, owners[partition_id]));
    }
}

static void agrees_with_the_oracle(void **state)
{
    (void)state;
    static struct cast c;
    struct dice d = dice_new(17);
    for (int round = 0; round < 120; round++) {
        unsigned bits = 8 + (unsigned)dice_below(&d, 3);
        struct ring ring = ring_new(UINT32_C(1) << bits);
        uint32_t n = (uint32_t)dice_below(&d, round % 10 == 0 ? 300 : 20);
        cast_random(&c, &d, n, round % 3 == 0 ? 5 : 1);
        build(&ring, &c);
        assert_oracle(&ring, &c, bits);
        ring_close(&ring);
    }
}

/* As large as clusters are; how long a build takes is printed. */
static void large_rings_agree_too(void **state)
{
    static const uint32_t sizes[] = {100, 1000};
    static struct cast c;
    enum { BUILDS = 20 };
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct ring ring = ring_new(4096);
        cast_number(&c, "troupe-", sizes[i]);
        clock_t begun = clock();
        for (int k = 0; k < BUILDS; k++)
            build(&ring, &c);
        print_message("%u members: built in %.1f ms\n", sizes[i],
                      (double)(clock() - begun) * 1e3 / CLOCKS_PER_SEC / BUILDS);
        assert_oracle(&ring, &c, 12);
        ring_close(&ring);
    }
}

/* ---- properties ---- */

static void a_member_asks_for_each_partition_once(void **state)
{
    (void)state;
    static uint8_t seen[PARTITIONS_MAX];
    struct dice d = dice_new(3);
    for (unsigned bits = 8; bits <= 16; bits++) {
        for (int round = 0; round < 20; round++) {
            uint64_t key = dice_throw(&d);
            memset(seen, 0, sizeof seen);
            for (uint32_t turn = 0; turn < UINT32_C(1) << bits; turn++) {
                uint32_t partition_id = ring_turn_partition_id(key, turn, bits);
                assert_true(partition_id < UINT32_C(1) << bits);
                assert_int_equal(seen[partition_id]++, 0);
            }
        }
    }
}

/* A hash of who owns what, by name. */
static uint64_t hash_of(const struct ring *ring)
{
    uint64_t h = 0;
    for (uint32_t partition_id = 0; partition_id < ring->partitions; partition_id++) {
        struct troupe_bytes name = ring_name(ring, ring_owner(ring, partition_id));
        h = XXH3_64bits_withSeed(name.data, name.len, h);
    }
    return h;
}

static void depends_on_the_set_alone(void **state)
{
    (void)state;
    static struct cast c;
    struct dice d = dice_new(23);
    struct ring ring = ring_new(4096), other = ring_new(4096);
    for (int round = 0; round < 30; round++) {
        cast_random(&c, &d, 2 + (uint32_t)dice_below(&d, 200), 4);
        build(&ring, &c);
        uint64_t owners = hash_of(&ring), hash = ring_hash(&ring);
        cast_shuffle(&c, &d);
        assert_int_equal(ring_build_start(&other, c.members, c.n), 0);
        while (!ring_build_step(&other, 1 + (uint32_t)dice_below(&d, 700)))
            continue;
        assert_true(hash_of(&other) == owners && ring_hash(&other) == hash);
        c.members[dice_below(&d, c.n)].weight++;
        build(&other, &c);
        assert_true(ring_hash(&other) != hash);
    }
    ring_close(&ring);
    ring_close(&other);
}

static void nobody_is_over_its_cap(void **state)
{
    (void)state;
    static struct cast c;
    struct dice d = dice_new(31);
    for (int round = 0; round < 60; round++) {
        struct ring ring = ring_new(round % 2 == 0 ? 4096 : 256);
        uint32_t shares[MEMBERS_MAX] = {0};
        cast_random(&c, &d, 1 + (uint32_t)dice_below(&d, MEMBERS_MAX), round % 3 == 0 ? 100 : 1);
        build(&ring, &c);
        for (uint32_t partition_id = 0; partition_id < ring.partitions; partition_id++)
            shares[ring_owner(&ring, partition_id)]++;
        for (uint32_t i = 0; i < c.n; i++) {
            uint32_t m = ring_find(&ring, c.members[i].name);
            assert_int_equal(ring_share(&ring, m), shares[m]);
            assert_true(shares[m] <=
                        ring_cap(ring.partitions, c.members[i].weight, cast_weights(&c)));
        }
        ring_close(&ring);
    }
}

static void caps_are_what_the_header_says(void **state)
{
    (void)state;
    assert_int_equal(ring_cap(4096, 1, 1), 4301); /* one has room for all */
    assert_int_equal(ring_cap(4096, 1, 3), 1434); /* 1.05 * 1365.33 */
    assert_int_equal(ring_cap(4096, 1, 16), 269); /* 256 + 12.8 */
    assert_int_equal(ring_cap(4096, 1, 32), 140); /* 128 + 12 */
    assert_int_equal(ring_cap(4096, 1, 128), 41); /* 32 + 8.49 */
    assert_int_equal(ring_cap(4096, 100, 300), 1434);
    assert_int_equal(ring_cap(65536, 1, 1), 68813);
    assert_int_equal(ring_cap(256, 1, 1638400), 1);
    for (uint32_t n = 1; n <= RING_MEMBERS_MAX; n++)
        assert_true((uint64_t)n * ring_cap(256, 1, n) >= 256);
}

/* Weights are kept where a hash can keep them: within the deviation that a share of that size has.
 */
static void shares_follow_weights(void **state)
{
    (void)state;
    static struct cast c;
    struct ring ring = ring_new(4096);
    c.n = 0;
    for (uint32_t i = 0; i < 10; i++)
        cast_add(&c, (char[]){'a', (char)('0' + i), 0}, i % 2 == 0 ? 30 : 10);
    build(&ring, &c);
    for (uint32_t i = 0; i < c.n; i++) {
        uint32_t wanted = 4096 * c.members[i].weight / 200;
        uint32_t share = ring_share(&ring, ring_find(&ring, c.members[i].name));
        assert_true(share > wanted * 4 / 5 && share < wanted * 6 / 5);
    }
    ring_close(&ring);
}

/* ---- how much moves ---- */

/* The owner's place in the cast: indexes of the ring shift when somebody joins. */
static void owners_in_cast(const struct ring *ring, const struct cast *c, uint16_t *owners)
{
    uint16_t places[MEMBERS_MAX];
    for (uint32_t i = 0; i < c->n; i++)
        places[ring_find(ring, c->members[i].name)] = (uint16_t)i;
    for (uint32_t partition_id = 0; partition_id < ring->partitions; partition_id++)
        owners[partition_id] = places[ring_owner(ring, partition_id)];
}

/* Ratios of the partitions moved to the newcomer's share. */
struct growth {
    double worst_to_45, worst, mean;
};

/* The cast joins one by one, up to its n (leaving in the opposite order moves the same). */
static struct growth grow(struct cast *c, uint32_t partitions)
{
    static uint16_t before[PARTITIONS_MAX], after[PARTITIONS_MAX];
    struct ring ring = ring_new(partitions);
    uint32_t all = c->n;
    struct growth g = {0};
    for (c->n = 1; c->n <= all; c->n++) {
        uint32_t moved = 0;
        build(&ring, c);
        owners_in_cast(&ring, c, after);
        for (uint32_t partition_id = 0; partition_id < partitions; partition_id++)
            moved += before[partition_id] != after[partition_id];
        memcpy(before, after, sizeof after);
        double ratio = (double)moved * cast_weights(c) / partitions / c->members[c->n - 1].weight;
        if (c->n == 1)
            continue;
        g.mean += ratio / (all - 1);
        if (ratio > g.worst)
            g.worst = ratio;
        if (c->n <= 45)
            g.worst_to_45 = g.worst;
    }
    ring_close(&ring);
    c->n = all;
    return g;
}

/* Names that clusters have, up to 100 members: the seed in cluster/ring.c sees to that. */
static void numbered_members_move_little(void **state)
{
    (void)state;
    static const char *const prefixes[] = {"node-", "troupe-"};
    static struct cast c;
    for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++) {
        cast_number(&c, prefixes[i], 100);
        struct growth g = grow(&c, 4096);
        print_message("%s0 to 99: %.3f at worst, %.3f on average\n", prefixes[i], g.worst, g.mean);
        assert_true(g.worst <= 1.2 && g.mean <= 1.05);
    }
}

/* Names of any kind: as long as shares are 90 partitions or more; beyond, nearly. */
static void any_members_move_little(void **state)
{
    (void)state;
    static struct cast c;
    struct dice d = dice_new(59);
    for (int round = 0; round < 8; round++) {
        cast_random(&c, &d, 100, 1);
        struct growth g = grow(&c, 4096);
        print_message("random names: %.3f at worst up to 45, %.3f on average\n", g.worst_to_45,
                      g.mean);
        assert_true(g.worst_to_45 <= 1.2 && g.worst <= 1.4 && g.mean <= 1.05);
        if (round < 2)
            assert_true(grow(&c, 16384).worst <= 1.2);
    }
}

/* One in the middle leaves, whatever its weight. */
static void a_leave_moves_little(void **state)
{
    (void)state;
    static struct cast c;
    static uint16_t before[4096], after[4096];
    struct dice d = dice_new(67);
    struct ring ring = ring_new(4096);
    for (int round = 0; round < 300; round++) {
        uint32_t moved = 0;
        cast_random(&c, &d, 2 + (uint32_t)dice_below(&d, 19), 3);
        build(&ring, &c);
        owners_in_cast(&ring, &c, before);
        uint32_t weights = cast_weights(&c), weight = c.members[c.n - 1].weight;
        c.n--;
        build(&ring, &c);
        owners_in_cast(&ring, &c, after);
        for (uint32_t partition_id = 0; partition_id < 4096; partition_id++)
            moved += before[partition_id] != after[partition_id];
        assert_true((uint64_t)moved * weights * 10 <= UINT64_C(4096) * weight * 12);
    }
    ring_close(&ring);
}

/* ---- the function never changes ---- */

/* Nodes of two versions must agree in a rolling upgrade: if this fails, the change moves everything
 * in every cluster. */
static void is_the_same_for_ever(void **state)
{
    (void)state;
    static struct cast c;
    struct ring ring = ring_new(4096);
    cast_number(&c, "troupe-", 3);
    build(&ring, &c);
    assert_int_equal(hash_of(&ring), UINT64_C(0x7a43b17d8a108e68));
    assert_int_equal(ring_hash(&ring), UINT64_C(0xc2b46b5601b3fa9));
    cast_number(&c, "node-", 120);
    for (uint32_t i = 0; i < c.n; i++)
        c.members[i].weight = 1 + i % 7;
    build(&ring, &c);
    assert_int_equal(hash_of(&ring), UINT64_C(0xbb878a7384e2fbc2));
    ring_close(&ring);
}

/* ---- building ---- */

static void the_old_ring_stays_until_the_new_one_is_done(void **state)
{
    (void)state;
    static struct cast c;
    struct ring ring = ring_new(4096);
    cast_number(&c, "a", 5);
    build(&ring, &c);
    uint64_t owners = hash_of(&ring), hash = ring_hash(&ring);
    cast_number(&c, "b", 7);
    assert_int_equal(ring_build_start(&ring, c.members, c.n), 0);
    uint32_t steps = 0;
    while (!ring_build_step(&ring, 1000)) {
        assert_true(hash_of(&ring) == owners && ring_hash(&ring) == hash);
        if (++steps == 10) { /* another member has joined meanwhile: start again */
            cast_number(&c, "b", 8);
            assert_int_equal(ring_build_start(&ring, c.members, c.n), 0);
        }
    }
    assert_true(steps > 20);
    assert_int_equal(ring_members(&ring), 8);
    owners = hash_of(&ring);
    assert_true(ring_build_step(&ring, 1)); /* nothing to do */
    build(&ring, &c);
    assert_true(hash_of(&ring) == owners);
    ring_close(&ring);
}

static void few_members(void **state)
{
    (void)state;
    static struct cast c;
    struct ring ring = ring_new(256);
    assert_int_equal(ring_members(&ring), 0);
    assert_int_equal(ring_owner(&ring, 255), RING_NONE);
    cast_number(&c, "a", 1);
    build(&ring, &c);
    assert_int_equal(ring_owner(&ring, 255), 0);
    assert_int_equal(ring_share(&ring, 0), 256);
    assert_int_equal(ring_find(&ring, troupe_bytes_of("a0")), 0);
    assert_int_equal(ring_find(&ring, troupe_bytes_of("a")), RING_NONE);
    assert_int_equal(ring_find(&ring, troupe_bytes_of("")), RING_NONE);
    c.n = 0;
    build(&ring, &c);
    assert_int_equal(ring_owner(&ring, 0), RING_NONE);
    assert_int_equal(ring_find(&ring, troupe_bytes_of("a0")), RING_NONE);
    ring_close(&ring);
}

static void what_cannot_be_is_refused(void **state)
{
    (void)state;
    static struct cast c;
    struct ring ring = ring_new(256);
    cast_number(&c, "a", 3);
    build(&ring, &c);
    assert_int_equal(ring_build(&ring, c.members, MEMBERS_MAX + 1), TROUPE_ELIMIT);
    c.members[1].weight = 0;
    assert_int_equal(ring_build(&ring, c.members, 3), TROUPE_EINVAL);
    c.members[1].weight = RING_WEIGHT_MAX + 1;
    assert_int_equal(ring_build(&ring, c.members, 3), TROUPE_EINVAL);
    c.members[1].weight = 1;
    c.members[1].name = troupe_bytes("x", 0);
    assert_int_equal(ring_build(&ring, c.members, 3), TROUPE_EINVAL);
    c.members[1].name = troupe_bytes(c.names, RING_NAME_BYTES_MAX + 1);
    assert_int_equal(ring_build(&ring, c.members, 3), TROUPE_EINVAL);
    c.members[1].name = c.members[2].name;
    assert_int_equal(ring_build(&ring, c.members, 3), TROUPE_EINVAL);
    assert_true(ring_build_step(&ring, 1));
    assert_int_equal(ring_members(&ring), 3); /* still the first one */
    ring_close(&ring);
    assert_int_equal(ring_init(&ring, 1000, 1), TROUPE_EINVAL);
    assert_int_equal(ring_init(&ring, 256, RING_MEMBERS_MAX + 1), TROUPE_EINVAL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(agrees_with_the_oracle),
        cmocka_unit_test(large_rings_agree_too),
        cmocka_unit_test(a_member_asks_for_each_partition_once),
        cmocka_unit_test(depends_on_the_set_alone),
        cmocka_unit_test(nobody_is_over_its_cap),
        cmocka_unit_test(caps_are_what_the_header_says),
        cmocka_unit_test(shares_follow_weights),
        cmocka_unit_test(numbered_members_move_little),
        cmocka_unit_test(any_members_move_little),
        cmocka_unit_test(a_leave_moves_little),
        cmocka_unit_test(is_the_same_for_ever),
        cmocka_unit_test(the_old_ring_stays_until_the_new_one_is_done),
        cmocka_unit_test(few_members),
        cmocka_unit_test(what_cannot_be_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
