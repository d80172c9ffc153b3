/* See confirmed.h. */
#include "node/entities/persist/confirmed.h"

enum { CHUNK_BYTES = 32 << 10 };

void confirmed_init(struct confirmed *list)
{
    *list = (struct confirmed){0};
    for (size_t i = 0; i < 2; i++)
        arena_init(&list->arenas[i], CHUNK_BYTES, 0);
}

void confirmed_close(struct confirmed *list)
{
    for (size_t i = 0; i < 2; i++)
        arena_close(&list->arenas[i]);
}

bool confirmed_add(struct confirmed *list, const struct confirmed_row *row, struct troupe_bytes id)
{
    size_t generation = list->added_n / CONFIRMED_ROWS % 2;
    if (list->added_n % CONFIRMED_ROWS == 0) {
        arena_reset(&list->arenas[generation]);
        list->newest[generation] = NULL;
    }
    struct confirmed_row *copy = arena_alloc(&list->arenas[generation], sizeof *copy + id.len);
    if (copy == NULL)
        return false;
    *copy = *row;
    copy->earlier = list->newest[generation];
    copy->number = list->added_n++;
    copy->id_len = (uint8_t)id.len;
    memcpy(copy->id, id.data, id.len);
    list->newest[generation] = copy;
    return true;
}

static int compare_names(const struct confirmed_row *a, const struct confirmed_row *b)
{
    if (a->kind != b->kind)
        return a->kind - b->kind;
    return a->id_len != b->id_len ? a->id_len - b->id_len : memcmp(a->id, b->id, a->id_len);
}

/* Orders by name, and the newest first. */
static int compare_rows(const void *left, const void *right)
{
    const struct confirmed_row *a = *(const struct confirmed_row *const *)left;
    const struct confirmed_row *b = *(const struct confirmed_row *const *)right;
    int order = compare_names(a, b);
    if (order == 0)
        order = (a->at_ns < b->at_ns) - (a->at_ns > b->at_ns);
    return order != 0 ? order : (a->number < b->number) - (a->number > b->number);
}

const struct confirmed_row **confirmed_newest(const struct confirmed *list, struct arena *arena,
                                              size_t *n)
{
    size_t all_n = 0,
           room = list->added_n < 2 * CONFIRMED_ROWS ? list->added_n : 2 * CONFIRMED_ROWS;
    const struct confirmed_row **rows = arena_alloc(arena, room * sizeof(struct confirmed_row *));
    *n = 0;
    if (rows == NULL)
        return NULL;
    for (size_t i = 0; i < 2; i++) {
        for (const struct confirmed_row *row = list->newest[i]; row != NULL; row = row->earlier)
            rows[all_n++] = row;
    }
    qsort((void *)rows, all_n, sizeof(struct confirmed_row *), compare_rows);
    for (size_t i = 0; i < all_n; i++) {
        if (*n == 0 || compare_names(rows[*n - 1], rows[i]) != 0)
            rows[(*n)++] = rows[i];
    }
    return rows;
}
