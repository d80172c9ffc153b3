/* A binary heap of the times at which something is due, smallest first. An entry knows its place in
 * the heap, so that it can be removed or moved in O(log n) without a search. Most entries are added
 * with later times than the others, which takes O(1). Not thread safe. */
#ifndef TROUPE_SDK_C_DUE_H
#define TROUPE_SDK_C_DUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct due {
    uint64_t at_ms;
    size_t place; /* index + 1; 0 = not in a heap */
};

struct due_heap {
    struct due **items;
    size_t count, capacity;
};

/* Takes room for `capacity` entries at once, so due_add cannot fail later. Returns 0 or
 * TROUPE_ENOMEM. */
int due_heap_init(struct due_heap *heap, size_t capacity);
void due_heap_close(struct due_heap *heap);

/* Adds an entry, or moves it when it is in the heap already. */
void due_set(struct due_heap *heap, struct due *entry, uint64_t at_ms);
/* Takes the entry out; nothing happens when it is in no heap. */
void due_remove(struct due_heap *heap, struct due *entry);

/* Returns the earliest entry, or NULL. */
static inline struct due *due_first(const struct due_heap *heap)
{
    return heap->count == 0 ? NULL : heap->items[0];
}

#endif
