/* The rules for a callback's writes to collections, shared by kinds in C and in workers. */
#ifndef TROUPE_NODE_COLLECTIONS_ENTITY_API_H
#define TROUPE_NODE_COLLECTIONS_ENTITY_API_H

#include "node/collections/entity/entries_read.h"
#include "node/entities/format/format.h"

enum entry_op {
    ENTRY_PUT,
    ENTRY_REMOVE,
    ENTRY_TRIM,  /* removes a log's entries before the key */
    ENTRY_CLEAR, /* has no key */
};

struct entry_write {
    enum entry_op op;
    struct troupe_bytes name, key, value;
    bool is_log;
    uint32_t version;
};

/* Stages a write. Returns an error of troupe_entry_put, with a static text in *why. */
int api__write_entry(struct troupe_ctx *ctx, const struct entry_write *w, const char **why);
/* After TROUPE_EINVAL from api__write_entry: returns whether the key is to blame, not the code. */
bool api__is_bad_key(const struct troupe_ctx *ctx, const struct entry_write *w);

#endif
