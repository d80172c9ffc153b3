/* Which partitions this node's run is known to own, so that its saves need not lock their rows
 * (functions_saves.sql).
 *
 * A save that does lock them tells which ones have passed, and the run's `takeovers` of the same
 * moment. One number stands for one set of partitions and epochs, on whichever copy of the
 * database. So all that was told with the same number adds up, and nothing here can become wrong,
 * by a failover, a lost answer or answers out of order: at worst the number is not the store's any
 * more, which then writes nothing. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/postgres/postgres.h"

struct pg_held *pg_held_new(uint32_t partitions)
{
    return calloc(1, sizeof(struct pg_held) + partitions * sizeof(uint64_t));
}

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
        const struct store_row *row = &save->rows[i];
        if (row->key.pid >= s->partitions || row->epoch == 0 ||
            held->epochs[row->key.pid] != row->epoch)
            return false;
    }
    return true;
}

void pg_held_learn(const struct pg_store *s, const struct store_save *save, uint64_t takeovers)
{
    struct pg_held *held = s->held;
    if (!is_run(save, s->restored.name, s->restored.generation))
        return; /* rows in another run's name */
    if (takeovers != held->takeovers || !is_run(save, held->name, held->generation)) {
        memset(held->epochs, 0, s->partitions * sizeof held->epochs[0]);
        snprintf(held->name, sizeof held->name, "%s", save->name);
        held->generation = save->generation;
        held->takeovers = takeovers;
    }
    size_t fenced = 0;
    for (size_t i = 0; i < save->rows_n; i++) {
        store_pid pid = save->rows[i].key.pid;
        while (fenced < save->fenced_n && save->fenced[fenced] < pid)
            fenced++;
        if (pid < s->partitions && (fenced == save->fenced_n || save->fenced[fenced] != pid))
            held->epochs[pid] = save->rows[i].epoch;
    }
}
