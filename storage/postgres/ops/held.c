/* Which partitions this node's run is known to own, so that its saves need not lock their rows
 * (functions_saves.sql).
 *
 * A save that does lock them tells which ones have passed, and the run's `takeovers` of the same
 * moment. One number stands for one set of partitions and epochs, on whichever copy of the
 * database. So all that was told with the same number adds up, and nothing here can become wrong,
 * by a failover, a lost answer or answers out of order: at worst the number is not the store's any
 * more, which then writes nothing.
 *
 * Commits of transactions learn the same about the runs of other nodes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/postgres/postgres.h"

enum { OTHER_RUNS_MAX = 32 };

struct pg_held *pg_held_new(uint32_t partitions)
{
    return calloc(1, sizeof(struct pg_held) + partitions * sizeof(uint64_t));
}

void pg_held_free(struct pg_held *held)
{
    for (struct pg_held *next; held != NULL; held = next) {
        next = held->next;
        free(held);
    }
}

static bool has_row(const struct pg_store *s, const struct pg_held *held,
                    const struct store_row *row)
{
    return row->key.partition_id < s->partitions && row->epoch != 0 &&
           held->epochs[row->key.partition_id] == row->epoch;
}

/* Forgets the partitions unless they are of this run and number. */
static void set_run(const struct pg_store *s, struct pg_held *held, const char *name,
                    uint64_t generation, uint64_t takeovers)
{
    if (takeovers == held->takeovers && generation == held->generation &&
        strcmp(name, held->name) == 0)
        return;
    memset(held->epochs, 0, s->partitions * sizeof held->epochs[0]);
    snprintf(held->name, sizeof held->name, "%s", name);
    held->generation = generation;
    held->takeovers = takeovers;
}

/* ---- this node's run ---- */

static bool is_run(const struct store_save *save, const char *name, uint64_t generation)
{
    return save->generation == generation && strcmp(save->name, name) == 0;
}

bool pg_held_covers(const struct pg_store *s, const struct store_save *save)
{
    const struct pg_held *held = s->held;
    if (held->takeovers == 0 || !is_run(save, held->name, held->generation))
        return false;
    for (size_t i = 0; i < save->rows_n; i++) {
        if (!has_row(s, held, &save->rows[i]))
            return false;
    }
    return true;
}

void pg_held_learn(const struct pg_store *s, const struct store_save *save, uint64_t takeovers)
{
    struct pg_held *held = s->held;
    if (!is_run(save, s->restored.name, s->restored.generation))
        return; /* rows in another run's name */
    set_run(s, held, save->name, save->generation, takeovers);
    size_t fenced = 0;
    for (size_t i = 0; i < save->rows_n; i++) {
        store_partition_id partition_id = save->rows[i].key.partition_id;
        while (fenced < save->fenced_n && save->fenced[fenced] < partition_id)
            fenced++;
        if (partition_id < s->partitions &&
            (fenced == save->fenced_n || save->fenced[fenced] != partition_id))
            held->epochs[partition_id] = save->rows[i].epoch;
    }
}

/* ---- any run ---- */

uint64_t pg_held_takeovers(const struct pg_store *s, const struct store_run *run,
                           const struct store_row *row)
{
    for (const struct pg_held *held = s->held; held != NULL; held = held->next) {
        if (held->generation == run->generation && strcmp(held->name, run->name) == 0)
            return has_row(s, held, row) ? held->takeovers : 0;
    }
    return 0;
}

/* Moves the run's entry to the front, so that a full list reuses the entry learned longest ago. */
void pg_held_learn_other(const struct pg_store *s, const struct store_run *run,
                         const struct store_row *row, uint64_t takeovers)
{
    struct pg_held **at = &s->held->next;
    for (int n = 1; *at != NULL && n < OTHER_RUNS_MAX && strcmp((*at)->name, run->name) != 0; n++)
        at = &(*at)->next;
    struct pg_held *held = *at != NULL ? *at : pg_held_new(s->partitions);
    if (held == NULL)
        return;
    *at = held->next;
    held->next = s->held->next;
    s->held->next = held;
    set_run(s, held, run->name, run->generation, takeovers);
    if (row->key.partition_id < s->partitions)
        held->epochs[row->key.partition_id] = row->epoch;
}
