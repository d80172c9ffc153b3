/* See strikes.h. */
#include "tools/sim/faults/strikes.h"

#include "storage/memory/memory.h"
#include "tools/sim/promises.h"
#include "tools/sim/wallets/wallets.h"

enum {
    FIRST_MS_MIN = 2000,
    FIRST_MS_MAX = 5000,
    EVERY_PER_MILLE = 400, /* of its length between two strikes, in the worst scenario */
    LOCKED_MS_MAX = 2000,  /* from a lock to the owner's death */
    BACK_MS_MAX = 300,
    WRITE_MS_MAX = 3000,
    STUCK_MS = 20000, /* far beyond the owner's lease */
};

static void dies(struct world *w, void *data)
{
    struct node *n = data;
    if (!w->quiet)
        node_lose(n);
}

static void is_killed(struct world *w, void *data)
{
    struct node *n = data;
    if (!w->quiet && n->run != NULL)
        node_kill(n);
}

static void within(struct world *w, uint64_t ms, agenda_cb happen, struct node *n)
{
    world_at(w, w->now_ns + world_while(w, ms * WORLD_MS), happen, n);
}

void strikes_aim(struct world *w, uint32_t partition_id)
{
    struct node *owner = &w->nodes[w->owners[partition_id].node];
    if (w->quiet || owner->run == NULL)
        return;
    world_trace(w, "a strike at partition %u of %s", partition_id, owner->client);
    uint64_t how = dice_below(&w->dice, 7);
    if (how < 2 && owner->run->trail != NULL) {
        owner->run->dies_writing = true;
        within(w, WRITE_MS_MAX, is_killed, owner); /* if it writes nothing */
        return;
    }
    if (how == 6)
        dies(w, owner);
    else
        is_killed(w, owner);
    if (how == 2)
        within(w, BACK_MS_MAX, dies, owner); /* perhaps during the crash recovery */
    else if (how == 3)
        within(w, BACK_MS_MAX, node_start_again, owner);
}

static void unlock_rows(struct world *w, void *data)
{
    (void)data;
    store_memory_lock(w->store, NULL);
    w->promises->rows_locked = false;
}

/* Locks one entity's row, or all rows, and then kills the entity's owner. */
static void lock_rows(struct world *w, uint32_t partition_id, const char *id)
{
    struct node *owner = &w->nodes[w->owners[partition_id].node];
    const char *prefix = dice_below(&w->dice, 4) == 0 ? "" : id;
    uint64_t ns = dice_below(&w->dice, STUCK_MS * WORLD_MS);
    world_trace(w, "rows '%s*' are locked for %.3f s", prefix, (double)ns / 1e9);
    store_memory_lock(w->store, prefix);
    w->promises->rows_locked = true;
    world_at(w, w->now_ns + ns, unlock_rows, NULL);
    within(w, LOCKED_MS_MAX, is_killed, owner);
}

static void strike(struct world *w, void *data)
{
    if (w->quiet)
        return;
    const struct key *key = w->keys[dice_below(&w->dice, KEYS_N)];
    uint32_t partition_id = key->partition_id;
    const char *id = key->id;
    if (w->wallets != NULL && world_chance(w, 500))
        id = wallets_draw_target(w, &partition_id);
    if (!w->promises->rows_locked && dice_below(&w->dice, 6) == 0)
        lock_rows(w, partition_id, id);
    else
        strikes_aim(w, partition_id);
    uint64_t most_ms = w->stats.crashes == 0 ? FIRST_MS_MIN / 4 : w->strike_every_ms;
    world_at(w, w->now_ns + 1 + dice_below(&w->dice, most_ms * WORLD_MS), strike, data);
}

void strikes_open(struct world *w)
{
    if (w->promises == NULL)
        return;
    w->strike_every_ms = (uint64_t)w->seconds * EVERY_PER_MILLE << dice_below(&w->dice, 4);
    uint64_t first_ms = FIRST_MS_MIN + dice_below(&w->dice, FIRST_MS_MAX - FIRST_MS_MIN);
    world_at(w, w->now_ns + first_ms * WORLD_MS, strike, NULL);
}
