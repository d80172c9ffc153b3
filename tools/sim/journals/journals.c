/* Sets the workload up, and injects its own faults. See README.md. */
#include "node/collections/entity/entries.h"
#include "tools/sim/faults/strikes.h"
#include "tools/sim/journals/journals_impl.h"
#include "tools/sim/kinds.h"
#include "tools/sim/peek.h"

enum { AGE_EVERY_MS_MIN = 100, FRAGILE_EVERY = 3 };

static struct world *the_world;

struct world *journals__world(void)
{
    return the_world;
}

struct journal *journals__find(const struct world *w, const struct store_key *key)
{
    for (size_t i = 0; w->journals != NULL && i < JOURNALS_N; i++) {
        struct journal *j = &w->journals->all[i];
        if (j->key.partition_id == key->partition_id &&
            troupe_bytes_equal(j->key.kind, key->kind) && troupe_bytes_equal(j->key.id, key->id))
            return j;
    }
    return NULL;
}

struct entity *journals__entity(const struct run *run, const struct journal *j)
{
    return run == NULL ? NULL : peek_entity(run->rt, &j->key);
}

/* Makes one node's applied changes look older, so that short runs read from the store. */
static void age(struct world *w, void *data)
{
    const struct node *n = &w->nodes[dice_below(&w->dice, w->nodes_n)];
    world_at(w, w->now_ns + 1 + dice_below(&w->dice, w->journals->age_every_ms * WORLD_MS), age,
             data);
    if (n->run == NULL || node_is_paused(n))
        return;
    uint32_t seconds = (uint32_t)dice_below(&w->dice, 2 * ENTRIES_RETAIN_S);
    peek_age_changes(n->run->rt, seconds);
}

void journals_fail_over(struct world *w)
{
    struct journals *js = w->journals;
    if (js == NULL)
        return;
    for (struct journal *j = js->all; j < js->all + JOURNALS_N; j++)
        memset(j->durable, 0, sizeof j->durable);
    for (size_t i = 0; i < JOURNAL_CLIENTS; i++)
        js->clients[i].shaken = true;
    if (w->promises != NULL && world_chance(w, 300))
        strikes_aim(w, js->all[dice_below(&w->dice, JOURNALS_N)].key.partition_id);
}

void journals_configure(struct world *w, struct runtime_config *config)
{
    if (w->journals != NULL)
        sim_kinds_add(&w->journals->scenario, config, &journal_kind);
}

void journals_open(struct world *w)
{
    if (!group_is_on(w, GROUP_COLLECTIONS))
        return;
    struct journals *js = w->journals = calloc(1, sizeof *js);
    INVARIANT(js != NULL);
    the_world = w;
    arena_init(&js->scenario, 0, 0);
    arena_init(&js->scratch, 16 << 10, 0);
    for (unsigned i = 0; i < JOURNALS_N; i++) {
        struct journal *j = &js->all[i];
        j->fragile = i % FRAGILE_EVERY == 0;
        /* promises.c expects crashes of entities whose ID begins with "s". */
        snprintf(j->id, sizeof j->id, "%sj%u", j->fragile ? "s" : "", i);
        j->key.kind = troupe_bytes_of(journal_kind.name);
        j->key.id = troupe_bytes_of(j->id);
        j->key.partition_id = name_partition(name_hash(j->key.kind, j->key.id), PARTITION_BITS);
    }
    js->age_every_ms = (uint64_t)AGE_EVERY_MS_MIN << 2 * dice_below(&w->dice, 4);
    age(w, NULL);
    journals__start_clients(w);
}

void journals_close(struct world *w)
{
    if (w->journals == NULL)
        return;
    the_world = NULL;
    arena_close(&w->journals->scenario);
    arena_close(&w->journals->scratch);
    free(w->journals);
}
