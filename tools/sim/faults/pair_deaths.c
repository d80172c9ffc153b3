/* See pair_deaths.h. */
#include "tools/sim/faults/pair_deaths.h"

#include "storage/memory/memory.h"
#include "tools/sim/copies.h"
#include "tools/sim/wallets/wallets.h"

enum {
    FIRST_MS_MIN = 2000,
    FIRST_MS_MAX = 5000,
    EVERY_PER_MILLE = 400, /* of its length between two strikes at most, in the worst of stories */
    TOGETHER_MS_MAX = 2000,
    BACK_MS_MAX = 300,
    CUT_MS_MAX = 3000,
    STUCK_MS = 20000, /* far beyond the owner's lease */
    LATE_MS_MAX = 12000,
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

/* Holds back the copies that the node sends from now on, until after a takeover. */
static void delay_copies(struct world *w, struct node *owner)
{
    owner->copies_late_ns = dice_below(&w->dice, LATE_MS_MAX * WORLD_MS);
    owner->copies_late_until_ns = w->now_ns + TOGETHER_MS_MAX * WORLD_MS;
}

/* Has the backup's rescues fail: every second time for the longest time. */
static void hinder_writes(struct world *w, struct node *backup)
{
    uint64_t ns = STUCK_MS * WORLD_MS;
    if (dice_below(&w->dice, 2) == 0)
        ns = dice_below(&w->dice, ns);
    world_trace(w, "%s cannot write what it holds, for %.3f s", backup->client, (double)ns / 1e9);
    backup->rescues_fail_until_ns = w->now_ns + ns;
}

static void strike_pair(struct world *w, struct node *owner, struct node *backup)
{
    switch (dice_below(&w->dice, 6)) {
    case 0: /* in either order */
        within(w, TOGETHER_MS_MAX, dies, owner);
        within(w, TOGETHER_MS_MAX, dice_below(&w->dice, 2) == 0 ? dies : is_killed, backup);
        break;
    case 1: /* the owner may take the next run for the last one */
        is_killed(w, backup);
        within(w, BACK_MS_MAX, node_start_again, backup);
        break;
    case 2:
        faults_cut(w, owner, backup, world_while(w, CUT_MS_MAX * WORLD_MS));
        within(w, CUT_MS_MAX, dies, owner);
        break;
    case 3:
        hinder_writes(w, backup);
        dies(w, owner);
        break;
    case 4:
        delay_copies(w, owner);
        within(w, TOGETHER_MS_MAX, dice_below(&w->dice, 2) == 0 ? dies : is_killed, owner);
        break;
    default:
        dies(w, owner);
    }
}

/* Returns whether a backup cannot write. Strikes rest then, or it would seldom live to be late. */
static bool is_hindered(const struct world *w)
{
    for (uint32_t i = 0; i < w->nodes_n; i++) {
        if (w->now_ns < w->nodes[i].rescues_fail_until_ns)
            return true;
    }
    return false;
}

void strikes_aim(struct world *w, uint32_t pid)
{
    struct node *owner = &w->nodes[w->owners[pid].node];
    struct run_name named = w->copies->backups[pid];
    if (w->quiet || owner->run == NULL || is_hindered(w))
        return;
    world_trace(w, "a strike at partition %u of %s", pid, owner->client);
    if (named.generation != 0 && dice_below(&w->dice, 3) != 0) {
        strike_pair(w, owner, &w->nodes[named.name]);
        return;
    }
    uint64_t how = dice_below(&w->dice, 6);
    if (how < 2 && owner->run->trail != NULL) {
        owner->run->dies_writing = true;
        within(w, CUT_MS_MAX, is_killed, owner); /* if it writes nothing */
        return;
    }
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
    w->copies->rows_locked = false;
    w->copies->unlocked_ns = w->now_ns;
}

/* Locks one entity's row, or all rows, and then kills the entity's owner. */
static void lock_rows(struct world *w, uint32_t pid, const char *id)
{
    struct node *owner = &w->nodes[w->owners[pid].node];
    const char *prefix = dice_below(&w->dice, 4) == 0 ? "" : id;
    uint64_t ns = dice_below(&w->dice, STUCK_MS * WORLD_MS);
    world_trace(w, "rows '%s*' are locked for %.3f s", prefix, (double)ns / 1e9);
    store_memory_lock(w->store, prefix);
    w->copies->rows_locked = true;
    world_at(w, w->now_ns + ns, unlock_rows, NULL);
    within(w, TOGETHER_MS_MAX, is_killed, owner);
}

static void strike(struct world *w, void *data)
{
    if (w->quiet)
        return;
    const struct key *key = w->keys[dice_below(&w->dice, KEYS_N)];
    uint32_t pid = key->pid;
    const char *id = key->id;
    if (w->wallets != NULL && world_chance(w, 500))
        id = wallets_draw_target(w, &pid);
    if (!w->copies->rows_locked && dice_below(&w->dice, 6) == 0)
        lock_rows(w, pid, id);
    else
        strikes_aim(w, pid);
    uint64_t most_ms = w->stats.crashes == 0 ? FIRST_MS_MIN / 4 : w->strike_every_ms;
    world_at(w, w->now_ns + 1 + dice_below(&w->dice, most_ms * WORLD_MS), strike, data);
}

void strikes_open(struct world *w)
{
    if (w->copies == NULL)
        return;
    w->strike_every_ms = (uint64_t)w->seconds * EVERY_PER_MILLE << dice_below(&w->dice, 4);
    uint64_t first_ms = FIRST_MS_MIN + dice_below(&w->dice, FIRST_MS_MAX - FIRST_MS_MIN);
    world_at(w, w->now_ns + first_ms * WORLD_MS, strike, NULL);
}
