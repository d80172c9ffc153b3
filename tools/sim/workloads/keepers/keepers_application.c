/* See keepers.h: the old application, and what else happens in its database. A transaction's
 * trigger looks at the keeper and locks it; the rows are there with the commit, some time later. */
#include <string.h>

#include "tools/sim/faults/disk.h"
#include "tools/sim/wallets/wallets.h"
#include "tools/sim/workloads/keepers/keepers_impl.h"

enum {
    THINK_MS_MIN = 800, /* between two transactions at most, in the busiest of scenarios */
    OPEN_MS_MAX = 600,
    ROLLBACK_PER_MILLE = 100,
    UPKEEP_MS_MAX = 30000,
    REFUSAL_MS_MAX = 3000,
};

static bool is_up(const struct world *w)
{
    return w->now_ns >= w->outage_until_ns;
}

/* ---- transactions ---- */

static void commit(struct world *w, struct record *r, uint64_t note)
{
    struct shelf rows;
    char json[32 + 12 * SHELF_TOKENS_MAX] = "{\"tokens\":[";
    size_t used = strlen(json);
    uint32_t token = keepers__token(w, TOKEN_SQL);
    if (r->troupe)
        world_fail(w, "shelf/%s: the application commits rows, and Troupe keeps it", r->id);
    keepers__rows(w, r, &rows);
    for (uint32_t i = 0; i < rows.n; i++)
        used += (size_t)snprintf(json + used, sizeof json - used, "%u,", rows.tokens[i]);
    snprintf(json + used, sizeof json - used, "%u]}", token);
    store_memory_force_rows(w->store, "shelf", r->id, json, note);
    w->stats.written++;
    world_note(w, 0x501 + token);
    keepers__look(w, r, "the application", false);
    keepers__owe(w, r, (struct debt){.token = token});
}

bool keepers__write(struct world *w, struct record *r)
{
    bool may = store_memory_tables_keep(w->store, "shelf", r->id);
    if (may)
        commit(w, r, 0);
    return may;
}

static void hold(struct world *w, const struct record *r, bool holds)
{
    if (w->mutant != MUTANT_TRIGGER_UNLOCKED)
        store_memory_hold_keeper(w->store, "shelf", r->id, holds);
}

static void begin_transaction(struct world *w, struct writer *writer)
{
    struct record *r = keepers__draw(w);
    if (!store_memory_tables_keep(w->store, "shelf", r->id))
        return;
    hold(w, r, true);
    *writer = (struct writer){
        .record = r, .note = store_memory_draw_note(w->store), .timeline = w->timeline};
}

static void end_transaction(struct world *w, struct writer *writer)
{
    if (writer->timeline == w->timeline) { /* a failover has ended it otherwise */
        if (is_up(w) && !world_chance(w, ROLLBACK_PER_MILLE))
            commit(w, writer->record, writer->note);
        hold(w, writer->record, false);
    }
    writer->record = NULL;
}

static void go_on(struct world *w, void *data)
{
    struct writer *writer = data;
    if (writer->record != NULL)
        end_transaction(w, writer);
    else if (w->keepers->rest)
        return;
    else if (is_up(w))
        begin_transaction(w, writer);
    uint64_t max_ms = writer->record != NULL ? OPEN_MS_MAX : w->keepers->think_ms;
    world_at(w, w->now_ns + 1 + world_while(w, max_ms * WORLD_MS), go_on, writer);
}

/* ---- the map and the tables ---- */

static void use_map(struct world *w)
{
    bool takes = dice_below(&w->dice, 2) == 0;
    world_trace(w, "the map of shelves is used, with changes: %s", takes ? "take" : "refuse");
    if (takes)
        store_memory_map_taking(w->store, "shelf", true);
    else
        store_memory_map(w->store, "shelf", true, true);
}

static void refuse_no_more(struct world *w, void *data)
{
    (void)data;
    store_memory_refuse(w->store, NULL);
}

static const char *draw_refused(struct world *w)
{
    const char *wallet = wallets_draw_refused(w);
    if (wallet != NULL)
        return wallet;
    struct record *r = keepers__draw(w);
    r->was_unreadable = true;
    return r->id;
}

static void upkeep(struct world *w, void *data)
{
    if (w->quiet)
        return;
    if (is_up(w) && dice_below(&w->dice, 3) == 0) {
        use_map(w);
    } else {
        const char *id = draw_refused(w);
        world_trace(w, "the tables refuse the rows of %s", id);
        store_memory_refuse(w->store, id);
        world_at(w, w->now_ns + world_while(w, REFUSAL_MS_MAX * WORLD_MS), refuse_no_more, NULL);
    }
    world_at(w, w->now_ns + 1 + world_while(w, UPKEEP_MS_MAX * WORLD_MS), upkeep, data);
}

void keepers__start_application(struct world *w)
{
    /* Rows that change all the time would hide a late take, which then fails for them alone. */
    w->keepers->think_ms = (uint32_t)THINK_MS_MIN << 2 * dice_below(&w->dice, 3);
    use_map(w);
    for (uint32_t i = 0; i < KEEPERS_WRITERS; i++)
        world_at(w, w->now_ns + dice_below(&w->dice, WORLD_S), go_on, &w->keepers->writers[i]);
    world_at(w, w->now_ns + world_while(w, UPKEEP_MS_MAX * WORLD_MS), upkeep, NULL);
}
