/* The application's failures on this node, grouped by cause, for `$node failures`.
 *
 * A group is a kind, a method, an error class and a stack frame. A full table replaces the group
 * that has been quiet for longest. Refusals have their own table, because any caller can produce
 * them. Nothing is saved. */
#ifndef TROUPE_NODE_KINDS_FAILURES_H
#define TROUPE_NODE_KINDS_FAILURES_H

#include "common/base/arena.h"
#include "common/base/name.h"
#include "node/effects/effects.h"
#include "troupe/status.h"

enum {
    FAILURE_GROUPS_MAX = 256, /* in each table */
    FAILURE_EXAMPLES_MAX = 5,
    FAILURE_EXAMPLE_AGE_MS_MAX = 7 * 24 * 3600 * 1000,
    /* Longer texts are cut. The sizes include the NUL. */
    FAILURE_NAME_BYTES = 128,
    FAILURE_FRAME_BYTES = 256,
    FAILURE_TEXT_BYTES = 512,
    FAILURE_STACK_BYTES = 4096,
};

/* One occurrence. Any of the bytes may be empty. */
struct failure {
    bool is_refusal;
    struct troupe_bytes kind, method, frame;
    struct troupe_bytes error_class; /* empty: the name of the status */
    enum troupe_status status;
    const char *via;
    struct troupe_bytes id, sender, traceparent, text, stack;
};

struct failure_example {
    uint64_t at_ms;
    enum troupe_status status;
    uint8_t id_len, id[NAME_ID_BYTES_MAX];
    char via[16], sender[NAME_KIND_BYTES_MAX + NAME_ID_BYTES_MAX + 2];
    char trace_id[TRACE_ID_BYTES], text[FAILURE_TEXT_BYTES];
};

/* All texts are valid UTF-8. */
struct failure_group {
    uint64_t count, first_ms, last_ms;
    uint64_t serial; /* of the latest occurrence in the table */
    char kind[NAME_KIND_BYTES_MAX + 1], method[FAILURE_NAME_BYTES];
    char error_class[FAILURE_NAME_BYTES], frame[FAILURE_FRAME_BYTES];
    char stack[FAILURE_STACK_BYTES]; /* of the first example, or empty */
    uint32_t examples_n;
    struct failure_example examples[FAILURE_EXAMPLES_MAX]; /* newest first, one per entity */
};

struct failure_table {
    uint32_t n;
    uint64_t serial, replaced_n;
    uint64_t keys[FAILURE_GROUPS_MAX]; /* a group has the same key on all nodes */
    struct failure_group *groups[FAILURE_GROUPS_MAX];
};

/* Valid when zeroed, once `arena` is set. */
struct failures {
    struct arena *arena;
    struct failure_table failed, refused;
    uint64_t expired_minute; /* when failures_expire last looked */
};

/* Counts the occurrence, and copies what it keeps. Does nothing if a new group finds no memory. */
void failures_add(struct failures *all, const struct failure *f, uint64_t now_ms);

/* Erases the examples that have this entity as their subject or sender. The counts stay. */
void failures_forget(struct failures *all, struct troupe_bytes kind, struct troupe_bytes id);

/* Erases old examples, since a purge reaches only the entity's owner. Works once per minute. */
void failures_expire(struct failures *all, uint64_t now_ms);

#endif
