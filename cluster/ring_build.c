/* Members take turns and ask for partitions, see ring.h and ring_turn.h. In a turn each member asks
 * for one partition, one of weight w for w of them: a turn has sub-turns, and in the k-th those of
 * weight > k ask. As a member asks once in a sub-turn, the order in which members ask within one
 * makes no difference, and a build may stop and go on anywhere.
 *
 * A free partition goes to the member that asks for it. If several ask in the same sub-turn, the
 * greatest tie hash wins. A member at its cap drops out, so most partitions cost only a few claims,
 * however many members there are. */
#include "cluster/ring.h"
#include "cluster/ring_turn.h"
#include "common/base/invariant.h"

/* Everybody asks from the first turn on, the heaviest first. */
static void first_turn(struct ring *ring, const struct ring_table *t)
{
    struct ring_build *b = &ring->build;
    uint32_t starts[RING_WEIGHT_MAX + 1] = {0};
    for (uint32_t i = 0; i < t->members_n; i++)
        starts[t->nodes[i].weight - 1]++; /* [w]: how many are of weight w + 1 … */
    for (uint32_t w = RING_WEIGHT_MAX; w-- > 0;)
        starts[w] += starts[w + 1]; /* … then: how many of more than w */
    for (uint32_t i = 0; i < t->members_n; i++)
        b->askers[starts[t->nodes[i].weight]++] = (uint16_t)i;
    b->askers_n = b->prefix_n = t->members_n;
    b->turn = b->sub = b->at = 0;
    b->askers_stale = false;
    b->left = ring->partitions;
    b->sub_turn = 1;
}

static void clear(struct ring *ring, struct ring_table *t)
{
    for (uint32_t partition_id = 0; partition_id < ring->partitions; partition_id++)
        t->owners[partition_id] = RING_NONE;
    for (uint32_t i = 0; i < t->members_n; i++)
        t->shares[i] = 0;
    first_turn(ring, t);
}

/* ---- claims ---- */

static uint32_t asked_for(const struct ring *ring, const struct ring_node *node)
{
    return ring_turn_partition_id(ring_turn_key(node->hash, ring->build.sub), ring->build.turn,
                                  ring->bits);
}

/* Whether m, which asks for the partition in this sub-turn, goes before the one that has it. */
static bool goes_before(const struct ring *ring, const struct ring_table *t, uint32_t m,
                        uint32_t has, uint32_t partition_id)
{
    return ring->build.taken[partition_id] == ring->build.sub_turn &&
           ring_turn_tie(t->nodes[m].hash, partition_id) >
               ring_turn_tie(t->nodes[has].hash, partition_id);
}

/* False: it is at its cap. */
static bool may_own(const struct ring *ring, const struct ring_table *t, uint32_t m)
{
    return t->shares[m] < ring->build.caps[m];
}

static void claim_owner(struct ring *ring, struct ring_table *t, uint32_t m)
{
    struct ring_build *b = &ring->build;
    uint32_t partition_id = asked_for(ring, &t->nodes[m]);
    uint32_t has = t->owners[partition_id];
    if (has == RING_NONE)
        b->left--;
    else if (goes_before(ring, t, m, has, partition_id))
        t->shares[has]--;
    else
        return;
    t->owners[partition_id] = (uint16_t)m;
    t->shares[m]++;
    b->taken[partition_id] = b->sub_turn;
}

/* ---- turns ---- */

/* Asks for one member. One that can get nothing any more drops out at the end of the sub-turn;
 * until then it may still go before others in it. */
static void ask(struct ring *ring, struct ring_table *t, uint32_t m)
{
    struct ring_build *b = &ring->build;
    if (may_own(ring, t, m))
        claim_owner(ring, t, m);
    else
        b->askers_stale = true;
}

static void drop_out(struct ring *ring, const struct ring_table *t)
{
    struct ring_build *b = &ring->build;
    uint32_t n = 0;
    for (uint32_t i = 0; i < b->askers_n; i++) {
        uint16_t m = b->askers[i];
        if (may_own(ring, t, m))
            b->askers[n++] = m;
    }
    b->askers_n = b->prefix_n = n;
    b->askers_stale = false;
}

/* There is always somebody to ask as long as something is left, and one that goes on asking until
 * the last turn has asked for everything. */
static void next_sub_turn(struct ring *ring, const struct ring_table *t)
{
    struct ring_build *b = &ring->build;
    if (b->askers_stale)
        drop_out(ring, t);
    INVARIANT(b->askers_n > 0);
    b->at = 0;
    b->sub++;
    b->sub_turn++;
    while (b->prefix_n > 0 && t->nodes[b->askers[b->prefix_n - 1]].weight <= b->sub)
        b->prefix_n--;
    if (b->prefix_n > 0)
        return;
    b->sub = 0;
    b->prefix_n = b->askers_n;
    b->turn++;
    INVARIANT(b->turn < ring->partitions);
}

static void next_phase(struct ring *ring, struct ring_table *t)
{
    struct ring_build *b = &ring->build;
    if (b->phase == RING_CLEAR) {
        clear(ring, t);
        b->phase = t->members_n > 0 ? RING_OWNERS : RING_IDLE;
    } else {
        b->phase = RING_IDLE;
    }
    if (b->phase == RING_IDLE)
        ring->now = (uint8_t)(1 - ring->now);
}

/* A phase ends with a sub-turn, not within: others may go before those that asked already. */
bool ring_build_step(struct ring *ring, uint32_t budget)
{
    struct ring_build *b = &ring->build;
    struct ring_table *t = &ring->tables[1 - ring->now];
    if (b->phase == RING_CLEAR)
        next_phase(ring, t);
    while (b->phase != RING_IDLE && budget > 0) {
        for (; b->at < b->prefix_n && budget > 0; budget--)
            ask(ring, t, b->askers[b->at++]);
        if (b->at < b->prefix_n)
            break;
        if (b->left == 0)
            next_phase(ring, t);
        else
            next_sub_turn(ring, t);
    }
    return b->phase == RING_IDLE;
}
