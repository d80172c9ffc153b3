/* See keeper.h. The store is asked with a copy in which the check passes. */
#include "tools/sim/mutants/keeper.h"

#include "common/base/invariant.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/workloads/keepers/keepers_impl.h"

/* Returns the JSON that the shelf's rows make now, in the arena. */
static struct troupe_bytes rows_now(struct world *w, const struct store_key *key, struct arena *a)
{
    char json[32 + 12 * SHELF_TOKENS_MAX] = "";
    const struct record *r = keepers__find(w, key);
    INVARIANT(r != NULL);
    store_memory_get_rows(w->store, "shelf", r->id, json, sizeof json);
    return arena_copy(a, troupe_bytes_of(json));
}

static uint64_t version_now(struct world *w, const struct store_key *key, struct arena *a)
{
    struct store_row row;
    return disk_load(w, key, a, &row) ? row.version : 0;
}

/* Moves one entity, and returns how that has ended. */
static uint8_t move_one(struct world *w, struct store_request *r, size_t i, struct arena *a)
{
    struct store_request one = {.op = STORE_KEEPER, .arena = a, .u.keeper = r->u.keeper};
    struct store_row row = r->u.keeper.rows[i];
    struct store_keeper_move move = r->u.keeper.moves[i];
    const struct owner *owner = &w->owners[row.key.partition_id];
    bool takes = r->u.keeper.to_troupe;
    if (takes && w->mutant == MUTANT_TAKE_UNCHECKED)
        move.was = rows_now(w, &row.key, a);
    if (takes && w->mutant == MUTANT_TAKE_UNFENCED && owner->run_number != 0) {
        one.u.keeper.name = w->nodes[owner->node].name;
        one.u.keeper.generation = owner->generation;
        row.epoch = owner->epoch;
    }
    if (!takes && w->mutant == MUTANT_BACK_UNSAVED)
        move.saved_version = version_now(w, &row.key, a);
    move.discard |= !takes && w->mutant == MUTANT_BACK_BEHIND;
    move.verify = false; /* the check would catch what these mutants lose */
    one.u.keeper.rows = &row;
    one.u.keeper.moves = &move;
    one.u.keeper.rows_n = 1;
    disk_run(w, &one);
    r->server = one.server;
    r->timeline = one.timeline;
    return one.error == 0 ? move.end : STORE_KEEPER_BUSY;
}

static void move_all(struct world *w, struct store_request *r)
{
    struct arena a;
    arena_init(&a, 0, 0);
    for (size_t i = 0; i < r->u.keeper.rows_n; i++)
        r->u.keeper.moves[i].end = move_one(w, r, i, &a);
    r->error = 0;
    arena_close(&a);
}

/* Returns whether only a give-back waits for this row: it adds nothing but what was acknowledged
 * from memory. */
static bool is_for_give_back(const struct world *w, const struct store_row *row)
{
    const struct record *r = keepers__find(w, &row->key);
    struct shelf s;
    if (r == NULL || r->leaving == 0 || !shelf_unpack(&s, row->state) || s.n <= r->truth.n)
        return false;
    for (uint32_t i = r->truth.n; i < s.n; i++) {
        if (s.tokens[i] % TOKEN_SORTS != TOKEN_JOT)
            return false;
    }
    return true;
}

/* Reports the save as done, and does nothing. False: it is a save that others need, too. */
static bool skip_save(struct world *w, struct store_request *r)
{
    struct store_save *save = &r->u.save;
    if (save->rows_n != 1 || !is_for_give_back(w, &save->rows[0]))
        return false;
    save->rows_n = 0; /* the answer still has to name its server */
    disk_run(w, r);
    save->applied = save->rows_n = 1;
    return true;
}

bool mutant_keeper_executes(struct world *w, struct store_request *r)
{
    if (r->op == STORE_KEEPER)
        move_all(w, r);
    return r->op == STORE_KEEPER ||
           (r->op == STORE_SAVE && w->mutant == MUTANT_BACK_UNSAVED && skip_save(w, r));
}
