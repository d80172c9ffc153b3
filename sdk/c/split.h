/* Which calls of a batch travel together. */
#ifndef TROUPE_SDK_C_SPLIT_H
#define TROUPE_SDK_C_SPLIT_H

#include "sdk/c/batch.h"

enum { SPLIT_WAYS = 257 }; /* a route's number, or the last one: any */

/* Finds where the calls of the batch are on the hash circle. Without the lock, as it is most of the
 * work. */
void split_prepare(struct troupe_batch *batch);
/* Makes the batch's subbatches: one for each node that owns some of its calls and can be asked, one
 * for what is to go by any node, one for what the seed alone is to be asked; at most
 * subbatches_max, and one when there is no memory for more. prepared: split_prepare has been
 * called. Under the lock. */
void split_batch(struct troupe_batch *batch, bool prepared, size_t subbatches_max);
/* Chooses the way of what is left of a subbatch for its next attempt. Under the lock. */
void split_again(struct subbatch *subbatch);

/* Returns the way of what is at that spot, as a number below SPLIT_WAYS. Under the lock. */
unsigned split_way_of(struct troupe_client *client, ring_spot spot);

#endif
