/* Who must wake when, and who has something to send. The wake is a part of the entity's row here,
 * and a hash table has no order: as recent.c. */
#include <stdlib.h>

#include "storage/memory/database.h"
#include "storage/request.h"

/* All rows that have a wake, by any question: those that `wants` says. */
struct choice {
    const struct stored_row **rows;
    size_t n;
};

static int choose(const struct cluster *c, const struct store_request *r,
                  bool (*wants)(const struct store_request *r, const struct stored_row *row),
                  struct choice *choice)
{
    *choice = (struct choice){.rows = malloc((c->rows.used_n + 1) * sizeof *choice->rows)};
    if (choice->rows == NULL)
        return TROUPE_ENOMEM;
    for (size_t i = 0; i < c->rows.slots_n; i++) {
        const struct stored_row *row = c->rows.slots[i].row;
        if (row != NULL && row->wake.due_ms != 0 && wants(r, row))
            choice->rows[choice->n++] = row;
    }
    return 0;
}

/* The first ones, copied. NULL: out of memory. */
static struct store_wake_row *tell(struct arena *a, const struct choice *choice, size_t n)
{
    struct store_wake_row *out = arena_calloc(a, n, sizeof *out);
    for (size_t i = 0; out != NULL && i < n; i++) {
        out[i].wake = choice->rows[i]->wake;
        if (!stored_row_copy_key(a, choice->rows[i], &out[i].key))
            return NULL;
    }
    return out;
}

/* ---- WAKES ---- */

static int compare_dues(const struct store_key *a, uint64_t a_due_ms, const struct store_key *b,
                        uint64_t b_due_ms)
{
    if (a->partition_id == b->partition_id && a_due_ms != b_due_ms)
        return a_due_ms < b_due_ms ? -1 : 1;
    return rows_compare_keys(a, b);
}

static int by_due(const void *a, const void *b)
{
    const struct stored_row *x = *(const struct stored_row *const *)a;
    const struct stored_row *y = *(const struct stored_row *const *)b;
    struct store_key x_key = stored_row_key(x), y_key = stored_row_key(y);
    return compare_dues(&x_key, x->wake.due_ms, &y_key, y->wake.due_ms);
}

static bool must_wake(const struct store_request *r, const struct stored_row *row)
{
    const struct store_wakes *wakes = &r->u.wakes;
    const struct store_wake_row *after = &wakes->after;
    if (row->wake.due_ms > wakes->until_ms ||
        !rows_has_partition_id(wakes->partition_ids, wakes->partition_ids_n, row->partition_id))
        return false;
    struct store_key key = stored_row_key(row);
    return after->key.kind.len == 0 ||
           compare_dues(&key, row->wake.due_ms, &after->key, after->wake.due_ms) > 0;
}

int wakes_find(const struct cluster *c, struct store_request *r)
{
    struct store_wakes *wakes = &r->u.wakes;
    struct choice choice;
    if (choose(c, r, must_wake, &choice) != 0)
        return store__fail_memory(r);
    qsort(choice.rows, choice.n, sizeof *choice.rows, by_due);
    wakes->more = choice.n > wakes->rows_max;
    wakes->rows_n = wakes->more ? wakes->rows_max : choice.n;
    wakes->rows = tell(r->arena, &choice, wakes->rows_n);
    free(choice.rows);
    return wakes->rows == NULL ? store__fail_memory(r) : 0;
}

/* ---- PLANNED ---- */

static int by_name(const void *a, const void *b)
{
    struct store_key x = stored_row_key(*(const struct stored_row *const *)a);
    struct store_key y = stored_row_key(*(const struct stored_row *const *)b);
    x.partition_id = y.partition_id = 0;
    return rows_compare_keys(&x, &y);
}

static bool is_planned(const struct store_request *r, const struct stored_row *row)
{
    const struct store_planned *planned = &r->u.planned;
    struct store_key key = stored_row_key(row);
    if (row->wake.parked_n == 0 && (planned->parked || row->wake.sends_n == 0))
        return false;
    key.partition_id = planned->after.partition_id;
    if (planned->after.kind.len > 0 && rows_compare_keys(&key, &planned->after) <= 0)
        return false;
    return (planned->kind.len == 0 || troupe_bytes_equal(planned->kind, key.kind)) &&
           (planned->id.len == 0 || troupe_bytes_equal(planned->id, key.id));
}

int wakes_list(const struct cluster *c, struct store_request *r)
{
    struct store_planned *planned = &r->u.planned;
    struct choice choice;
    if (choose(c, r, is_planned, &choice) != 0)
        return store__fail_memory(r);
    qsort(choice.rows, choice.n, sizeof *choice.rows, by_name);
    planned->more = choice.n > planned->rows_max;
    planned->rows_n = planned->more ? planned->rows_max : choice.n;
    planned->rows = tell(r->arena, &choice, planned->rows_n);
    free(choice.rows);
    return planned->rows == NULL ? store__fail_memory(r) : 0;
}
