#include "common/base/slabs.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "troupe/error.h"

enum {
    SLAB_BITS_MIN = 9,
    SLAB_BITS_MAX = 16,
    SLABS_WANTED = 256, /* smaller regions have smaller slabs, so that each size finds one */
    WORDS = (1 << SLAB_BITS_MAX) / PLACE_BYTES_MIN / 64,
};

struct slab {
    struct list link;     /* in `open`, while it has a free place */
    uint32_t place_bytes; /* 0: the slab is free, or part of a run */
    uint32_t run_n;       /* of the first slab of a run: how many it has */
    uint16_t places_n, used_n;
    uint8_t size;
    bool stale;           /* if the slab is free: see slabs_find_stale */
    uint64_t used[WORDS]; /* a bit for each place */
};

int slabs_init(struct slabs *p, size_t region_bytes)
{
    *p = (struct slabs){.slab_bits = SLAB_BITS_MAX};
    while (p->slab_bits > SLAB_BITS_MIN && region_bytes >> p->slab_bits < SLABS_WANTED)
        p->slab_bits--;
    p->slabs_n = p->free_n = (uint32_t)(region_bytes >> p->slab_bits);
    for (size_t i = 0; i < PLACE_SIZES; i++)
        list_init(&p->open[i]);
    p->all = calloc((size_t)p->slabs_n + 1, sizeof *p->all);
    p->taken = calloc((size_t)p->slabs_n + 1, 1);
    return p->all == NULL || p->taken == NULL ? TROUPE_ENOMEM : 0;
}

void slabs_close(struct slabs *p)
{
    free(p->all);
    free(p->taken);
    p->all = NULL;
    p->taken = NULL;
}

void slabs_exclude(struct slabs *p, size_t offset, size_t bytes)
{
    size_t last = (offset + bytes - 1) >> p->slab_bits;
    for (size_t i = offset >> p->slab_bits; i <= last && i < p->slabs_n; i++) {
        p->free_n -= !p->taken[i];
        p->excluded_n += !p->taken[i];
        p->taken[i] = 1;
    }
}

/* Takes the lowest n free slabs in a row. Returns the first; slabs_n: there are none. */
static uint32_t take_slabs(struct slabs *p, size_t n)
{
    uint32_t first = p->lowest;
    while (n <= p->free_n && first + n <= p->slabs_n) {
        const uint8_t *in_the_way = memchr(p->taken + first, 1, n);
        if (in_the_way == NULL) {
            memset(p->taken + first, 1, n);
            p->free_n -= (uint32_t)n;
            if (n == 1 || first == p->lowest)
                p->lowest = first + (uint32_t)n;
            return first;
        }
        const uint8_t *end = p->taken + p->slabs_n;
        const uint8_t *next = memchr(in_the_way, 0, (size_t)(end - in_the_way));
        first = next == NULL ? p->slabs_n : (uint32_t)(next - p->taken);
    }
    return p->slabs_n;
}

static void give_slabs(struct slabs *p, uint32_t first, uint32_t n)
{
    memset(p->taken + first, 0, n);
    p->all[first].place_bytes = p->all[first].run_n = 0;
    for (uint32_t i = first; i < first + n; i++)
        p->all[i].stale = true;
    p->stale_end = first + n > p->stale_end ? first + n : p->stale_end;
    p->free_n += n;
    p->lowest = first < p->lowest ? first : p->lowest;
}

static size_t take_run(struct slabs *p, size_t bytes)
{
    size_t n = ((bytes - 1) >> p->slab_bits) + 1;
    uint32_t first = take_slabs(p, n);
    if (first == p->slabs_n)
        return PLACE_NONE;
    p->all[first].run_n = (uint32_t)n;
    p->used_bytes += (uint64_t)n << p->slab_bits;
    return (size_t)first << p->slab_bits;
}

/* Rounds *bytes up to 128, 192 … 512, 640, 768 …, and returns the number of that size. */
static uint8_t round_up(uint32_t *bytes)
{
    uint32_t last = (*bytes < PLACE_BYTES_MIN ? PLACE_BYTES_MIN : *bytes) - 1;
    uint32_t step_bits = last < 512 ? 6 : 29 - (uint32_t)__builtin_clz(last);
    *bytes = ((last >> step_bits) + 1) << step_bits;
    return (uint8_t)((step_bits - 6) * 4 + (last >> step_bits));
}

static bool open_slab(struct slabs *p, uint8_t size, uint32_t place_bytes)
{
    INVARIANT(size < PLACE_SIZES);
    uint32_t i = take_slabs(p, 1);
    if (i == p->slabs_n)
        return false;
    struct slab *s = &p->all[i];
    s->place_bytes = place_bytes;
    s->places_n = (uint16_t)((UINT32_C(1) << p->slab_bits) / place_bytes);
    s->size = size;
    list_push(&p->open[size], &s->link);
    return true;
}

size_t slabs_take(struct slabs *p, size_t bytes)
{
    if (bytes > (size_t)1 << (p->slab_bits - 1))
        return take_run(p, bytes);
    uint32_t place_bytes = (uint32_t)bytes;
    uint8_t size = round_up(&place_bytes);
    if (list_is_empty(&p->open[size]) && !open_slab(p, size, place_bytes))
        return PLACE_NONE;
    struct slab *s = LIST_ENTRY(p->open[size].prev, struct slab, link);
    size_t word = 0;
    while (s->used[word] == UINT64_MAX)
        word++;
    size_t bit = (size_t)__builtin_ctzll(~s->used[word]);
    s->used[word] |= UINT64_C(1) << bit;
    if (++s->used_n == s->places_n)
        list_remove(&s->link);
    p->used_bytes += place_bytes;
    return ((size_t)(s - p->all) << p->slab_bits) + (word * 64 + bit) * place_bytes;
}

void slabs_give(struct slabs *p, size_t offset)
{
    if (offset >> p->slab_bits >= p->slabs_n)
        return;
    uint32_t i = (uint32_t)(offset >> p->slab_bits);
    uint32_t within = (uint32_t)(offset - ((size_t)i << p->slab_bits));
    struct slab *s = &p->all[i];
    if (s->place_bytes == 0) {
        if (s->run_n > 0 && within == 0) {
            p->used_bytes -= (uint64_t)s->run_n << p->slab_bits;
            give_slabs(p, i, s->run_n);
        }
        return;
    }
    uint32_t place = within / s->place_bytes;
    uint64_t bit = UINT64_C(1) << place % 64;
    if (place * s->place_bytes != within || (s->used[place / 64] & bit) == 0)
        return;
    s->used[place / 64] &= ~bit;
    p->used_bytes -= s->place_bytes;
    if (s->used_n-- == s->places_n)
        list_push(&p->open[s->size], &s->link);
    if (s->used_n == 0) {
        list_remove(&s->link);
        give_slabs(p, i, 1);
    }
}

static bool is_stale(const struct slabs *p, uint32_t i)
{
    return !p->taken[i] && p->all[i].stale;
}

size_t slabs_find_stale(struct slabs *p, uint32_t first, uint32_t most, size_t *offset)
{
    while (p->stale_end > first && !is_stale(p, p->stale_end - 1))
        p->stale_end--;
    uint32_t n = 0;
    for (; n < most && p->stale_end > first && is_stale(p, p->stale_end - 1); n++)
        p->all[--p->stale_end].stale = false;
    *offset = (size_t)p->stale_end << p->slab_bits;
    return (size_t)n << p->slab_bits;
}
