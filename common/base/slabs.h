/* Places in a region of memory: an allocator that never touches the region, so that nothing in it
 * can mislead it. The region is cut into slabs. A slab holds places of one size, of which there are
 * four for each doubling, and is free for any other size once it is empty; what is larger than half
 * a slab takes a run of whole ones (Bonwick, "The Slab Allocator"). The lowest free slab is taken
 * only when those of that size are full, so few pages of the region are ever written. */
#ifndef TROUPE_COMMON_BASE_SLABS_H
#define TROUPE_COMMON_BASE_SLABS_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/list.h"

enum { PLACE_ALIGN = 64, PLACE_BYTES_MIN = 128, PLACE_SIZES = 32 };
#define PLACE_NONE SIZE_MAX

struct slabs {
    struct slab *all;
    uint8_t *taken; /* by slab */
    uint32_t slabs_n, free_n, excluded_n;
    uint32_t lowest;               /* no slab below is free */
    uint32_t stale_end;            /* no slab from here on is free and stale */
    uint8_t slab_bits;             /* a slab has 2 ^ slab_bits bytes */
    struct list open[PLACE_SIZES]; /* slabs with a free place, by size */
    uint64_t used_bytes;
};

/* TROUPE_ENOMEM; slabs_close is due all the same. */
int slabs_init(struct slabs *p, size_t region_bytes);
void slabs_close(struct slabs *p);
/* Keeps the slabs that these bytes lie in from ever being taken. Only before slabs_take. */
void slabs_exclude(struct slabs *p, size_t offset, size_t bytes);
/* Returns the offset of a place for so many bytes, a multiple of PLACE_ALIGN; PLACE_NONE: there is
 * no room. */
size_t slabs_take(struct slabs *p, size_t bytes);
/* Frees a place. An offset that is not that of a taken place is ignored. */
void slabs_give(struct slabs *p, size_t offset);
/* Finds the highest free slabs in a row, at most `most` and none below the `first`, that have held
 * places since they were last found. Returns their bytes, from *offset on; 0: there are none. */
size_t slabs_find_stale(struct slabs *p, uint32_t first, uint32_t most, size_t *offset);

/* Returns the bytes of the slabs that hold places. */
static inline uint64_t slabs_taken_bytes(const struct slabs *p)
{
    return (uint64_t)(p->slabs_n - p->excluded_n - p->free_n) << p->slab_bits;
}

/* Returns the bytes of the slabs that are free for any size. */
static inline uint64_t slabs_free_bytes(const struct slabs *p)
{
    return (uint64_t)p->free_n << p->slab_bits;
}

#endif
