#include "common/base/topk.h"

#include <stdlib.h>

#include "common/base/invariant.h"

bool topk_init(struct topk *t, uint32_t max)
{
    uint32_t size = 4;
    INVARIANT(max > 0 && max <= 65536);
    while (size < 2 * max)
        size *= 2;
    *t = (struct topk){.max = max, .mask = size - 1};
    t->slots = calloc(max, sizeof *t->slots);
    t->heap = calloc(max, sizeof *t->heap);
    t->table = calloc(size, sizeof *t->table);
    return t->slots != NULL && t->heap != NULL && t->table != NULL;
}

void topk_close(struct topk *t)
{
    free(t->slots);
    free(t->heap);
    free(t->table);
    *t = (struct topk){.n = 0};
}

/* ---- the table ---- */

/* Where the key is, or would be. */
static uint32_t find(const struct topk *t, uint64_t key)
{
    uint32_t at = (uint32_t)key & t->mask;
    while (t->table[at] != 0 && t->slots[t->table[at] - 1].key != key)
        at = (at + 1) & t->mask;
    return at;
}

/* Removes an entry. Those behind it move up, so that no gap ends a search too early (Knuth 6.4 R).
 */
static void forget(struct topk *t, uint64_t key)
{
    uint32_t gap = find(t, key);
    INVARIANT(t->table[gap] != 0);
    for (uint32_t at = (gap + 1) & t->mask; t->table[at] != 0; at = (at + 1) & t->mask) {
        uint32_t home = (uint32_t)t->slots[t->table[at] - 1].key & t->mask;
        if (((at - home) & t->mask) < ((at - gap) & t->mask))
            continue;
        t->table[gap] = t->table[at];
        gap = at;
    }
    t->table[gap] = 0;
}

/* ---- the heap ---- */

static void put(struct topk *t, uint32_t at, uint32_t slot)
{
    t->heap[at] = slot;
    t->slots[slot].heap_at = at;
}

static bool is_lighter(const struct topk *t, uint32_t a, uint32_t b)
{
    return t->slots[t->heap[a]].weight < t->slots[t->heap[b]].weight;
}

static void swap(struct topk *t, uint32_t a, uint32_t b)
{
    uint32_t slot = t->heap[a];
    put(t, a, t->heap[b]);
    put(t, b, slot);
}

static void rise(struct topk *t, uint32_t at)
{
    for (; at > 0 && is_lighter(t, at, (at - 1) / 2); at = (at - 1) / 2)
        swap(t, at, (at - 1) / 2);
}

static void sink(struct topk *t, uint32_t at)
{
    for (;;) {
        uint32_t child = 2 * at + 1;
        if (child + 1 < t->n && is_lighter(t, child + 1, child))
            child++;
        if (child >= t->n || !is_lighter(t, child, at))
            return;
        swap(t, at, child);
        at = child;
    }
}

uint32_t topk_add(struct topk *t, uint64_t key, double weight, bool *fresh)
{
    uint32_t at = find(t, key), slot;
    *fresh = t->table[at] == 0;
    if (!*fresh) {
        slot = t->table[at] - 1;
        t->slots[slot].weight += weight;
        sink(t, t->slots[slot].heap_at);
        return slot;
    }
    if (t->n < t->max) {
        slot = t->n++;
        t->slots[slot] = (struct topk_slot){.key = key, .weight = weight};
        t->table[at] = slot + 1;
        put(t, slot, slot);
        rise(t, slot);
        return slot;
    }
    slot = t->heap[0];
    forget(t, t->slots[slot].key);
    t->slots[slot].error = t->slots[slot].weight;
    t->slots[slot].weight += weight;
    t->slots[slot].key = key;
    t->table[find(t, key)] = slot + 1;
    sink(t, 0);
    return slot;
}

void topk_fade(struct topk *t, double part)
{
    for (uint32_t i = 0; i < t->n; i++) {
        t->slots[i].weight *= part;
        t->slots[i].error *= part;
    }
}
