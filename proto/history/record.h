/* Reads history records, which are JSON objects (docs/guides/history.md). The node writes them in
 * node/history/. Results point into the text or into the arena. */
#ifndef TROUPE_PROTO_HISTORY_RECORD_H
#define TROUPE_PROTO_HISTORY_RECORD_H

#include "proto/json/scan.h"
#include "proto/json/text.h"

#define HISTORY_COLLECTION "\1history" /* the system collection of the records */

enum {
    HISTORY_REQUEST_BYTES_MAX = 16 << 10,
    HISTORY_CHANGES_BYTES_MAX = 64 << 10,
    HISTORY_ITEMS_MAX = 100, /* of `entries`, and of `effects` */
    HISTORY_HASH_BYTES = 17, /* with the NUL */
};

/* A missing member is empty. */
struct history_record {
    uint64_t change;
    struct troupe_bytes at, method, via, user, sender, trace_id, hash, error; /* plain text */
    struct troupe_bytes changes, entries, effects;                            /* JSON arrays */
    uint64_t entries_omitted, effects_omitted;
    bool is_gap, is_deleted;
};

struct history_change {
    struct troupe_bytes path;          /* a JSON Pointer */
    struct troupe_bytes before, after; /* JSON; empty if the member did not exist */
    bool is_splice;                    /* both are lists of the elements from the path's index on */
};

/* An empty member matches all records. */
struct history_filter {
    struct troupe_bytes field; /* a JSON Pointer; its first step can name a collection */
    struct troupe_bytes method;
    struct troupe_bytes trace; /* the start of a trace id */
};

/* Returns false if the record is malformed. */
bool history_read_record(struct troupe_bytes json, struct arena *arena, struct history_record *r);
/* Returns a scanner inside a record's array, which may be missing. */
struct json_scan history_enter_list(struct troupe_bytes json);
/* Reads the next change. Returns false at the end, or with s->failed if it is malformed. */
bool history_next_change(struct json_scan *s, struct arena *arena, struct history_change *c);
/* Returns a member of an object: the text of a string, any other value as JSON, or nothing. */
struct troupe_bytes history_member(struct troupe_bytes object, const char *name,
                                   struct arena *arena);
bool history_matches(const struct history_record *r, const struct history_filter *f,
                     struct arena *arena);

/* Writes the `hash` of a redacted state, which must be valid JSON. */
const char *history_hash(struct troupe_bytes state, char text[HISTORY_HASH_BYTES]);
/* Returns whether the text is JSON that is shallow enough for a record inside a reply. */
bool history_may_nest(struct troupe_bytes json);

/* Appends a step to a JSON Pointer. */
void history_put_step(struct json_text *path, struct troupe_bytes name);
/* Removes and returns the first step of a pointer that is not empty. */
struct troupe_bytes history_take_step(struct troupe_bytes *path, struct arena *arena);

#endif
