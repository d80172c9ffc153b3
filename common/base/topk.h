/* Which keys weigh most in a stream, with room for few: the space-saving sketch (Metwally, Agrawal,
 * El Abbadi, "Efficient Computation of Frequent and Top-k Elements in Data Streams", ICDT 2005). A
 * key that has no slot takes the lightest one, and inherits its weight as an error. So with n slots
 * every key with more than one part in n of all weight has one, and no weight is too low.
 *
 * To add costs a look in a table and a way up or down a heap. Nothing is allocated after
 * topk_init. */
#ifndef TROUPE_COMMON_BASE_TOPK_H
#define TROUPE_COMMON_BASE_TOPK_H

#include <stdbool.h>
#include <stdint.h>

struct topk_slot {
    uint64_t key;
    double weight, error; /* the key's own weight is at least weight - error */
    uint32_t heap_at;
};

struct topk {
    struct topk_slot *slots;
    uint32_t *heap;  /* slots, the lightest first */
    uint32_t *table; /* slot + 1 by key; open addressing */
    uint32_t n, max, mask;
};

/* max: at most 65,536. False: out of memory; topk_close is due all the same. */
bool topk_init(struct topk *t, uint32_t max);
void topk_close(struct topk *t);
/* Returns the key's slot. *fresh: the slot was not this key's before. Keys are hashes. */
uint32_t topk_add(struct topk *t, uint64_t key, double weight, bool *fresh);
/* Multiplies all weights by that factor. */
void topk_fade(struct topk *t, double part);

#endif
