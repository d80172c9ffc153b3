/* Tells whether a store has a cluster's data, without creating a file, a schema or a cluster. */
#ifndef TROUPE_STORAGE_CONTENTS_H
#define TROUPE_STORAGE_CONTENTS_H

#include "storage/store.h"

enum store_contents {
    STORE_HAS_NO_CLUSTER,
    STORE_HAS_NO_ENTITIES,
    STORE_HAS_ENTITIES, /* or their tombstones */
};

/* Blocks until the database answers. An in-memory store has no cluster. Fails like store_recover.
 * Defined in store.c. */
int store_read_contents(const char *url, const char *cluster, enum store_contents *contents,
                        char errmsg[STORE_ERRMSG_BYTES]);

#endif
