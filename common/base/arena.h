/* A bump allocator for things that die together: one request, one batch of rows. Memory comes in
 * chunks that are kept over arena_reset, so that a steady load allocates nothing. A cap on the
 * total makes it safe for input from outside: past the cap arena_alloc returns NULL. A budget caps
 * what many arenas take together. An arena is not thread safe; a budget is. */
#ifndef TROUPE_COMMON_BASE_ARENA_H
#define TROUPE_COMMON_BASE_ARENA_H

#include <stdatomic.h>
#include <stdbool.h>

#include "troupe/bytes.h"

struct arena_chunk;

/* A common limit for many arenas, and for other memory that is counted in. */
struct arena_budget {
    atomic_size_t used;
    size_t max;
    atomic_ullong *refusals; /* counts how often it was used up; may be NULL */
};

struct arena {
    uint8_t *next; /* the free part of the current chunk */
    uint8_t *end;
    struct arena_chunk *head;     /* newest chunk first */
    struct arena_chunk *spare;    /* one chunk that reset keeps */
    size_t chunk_bytes;           /* size of an ordinary chunk */
    size_t used_bytes, max_bytes; /* in chunks taken from malloc / cap on it */
    struct arena_budget *budget;
    size_t free_bytes, counted_bytes; /* see arena_set_budget */
};

enum { ARENA_CHUNK_BYTES_DEFAULT = 8192 };

/* Prepares an arena, which allocates nothing yet. chunk_bytes: 0 = the default. max_bytes: the cap
 * in bytes of chunks, 0 = none. */
void arena_init(struct arena *a, size_t chunk_bytes, size_t max_bytes);
/* Counts the arena against the budget from now on, which must live as long as the arena. An arena
 * of at most free_bytes counts nothing; a larger one counts all of its chunks. Past the budget
 * arena_alloc returns NULL. Call this while the arena is empty. */
void arena_set_budget(struct arena *a, struct arena_budget *budget, size_t free_bytes);
/* Counts bytes that are in no arena. False, and nothing is counted, if that would exceed the
 * budget. */
bool arena_budget_take(struct arena_budget *b, size_t bytes);
void arena_budget_give(struct arena_budget *b, size_t bytes);
/* Returns size bytes, aligned to 16, not zeroed; NULL when out of memory or over the cap. size 0
 * gives a valid pointer. Valid until arena_reset or arena_close. */
void *arena_alloc(struct arena *a, size_t size);
void *arena_calloc(struct arena *a, size_t count, size_t size);
/* Returns a copy in the arena, followed by a NUL that len does not count; .data is NULL when out of
 * memory. */
struct troupe_bytes arena_copy(struct arena *a, struct troupe_bytes bytes);
/* Prints into the arena, as printf does; NULL when out of memory. */
char *arena_printf(struct arena *a, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Forgets everything allocated; keeps one chunk of ordinary size for the next use. */
void arena_reset(struct arena *a);
void arena_close(struct arena *a);

/* Goes on to the next of all chunks that the arena holds, used or not; *at begins as NULL. False:
 * there are no more. */
bool arena_next_chunk(const struct arena *a, const struct arena_chunk **at,
                      struct troupe_bytes *memory);
/* Returns whether an arena from which something is allocated holds one ordinary chunk only. */
static inline bool arena_is_one_chunk(const struct arena *a)
{
    return a->used_bytes == a->chunk_bytes;
}
/* Returns the memory of that chunk. */
static inline struct troupe_bytes arena_one_chunk(const struct arena *a)
{
    return troupe_bytes(a->end - a->chunk_bytes, a->chunk_bytes);
}
/* Forgets everything allocated, as arena_reset does; quicker for what is reset after each call. */
static inline void arena_rewind(struct arena *a)
{
    if (a->head == NULL)
        return;
    if (arena_is_one_chunk(a))
        a->next = a->end - a->chunk_bytes;
    else
        arena_reset(a);
}

#endif
