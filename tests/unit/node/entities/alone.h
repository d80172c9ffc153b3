/* Entities alone: an ownership table in which all partitions are ours, a store of a few rows, and
 * nobody else. A test delivers calls as node/routing would, and says when the store answers, and
 * what. */
#ifndef TROUPE_TESTS_ENTITIES_ALONE_H
#define TROUPE_TESTS_ENTITIES_ALONE_H

#include "node/entities/entities.h"
#include "node/entities/entities_state.h"
#include "tests/unit/node/node_parts.h"

/* Of the kind `tally`, whose entities count. All but CRASH answer with the count. */
enum tally_method {
    TALLY_ADD,    /* 1 more: dirty */
    TALLY_KEEP,   /* 1 more: durable */
    TALLY_READ,   /* unchanged */
    TALLY_CRASH,  /* 1 more, and a crash */
    TALLY_DELETE, /* the entity ceases to exist */
    TALLY_LEAVE,  /* 1 more, and the entity stops */
    TALLY_TELL,   /* 1 more: durable; and a cast of ADD to the entity "heir" */
    TALLY_HEAR,   /* unchanged: it hears of the topic "news" from now on */
    TALLY_GET = METHOD_GET,
};

/* Callbacks for events, timers and replies since alone_open, and `missed` of the last one. */
extern struct tally_infos {
    uint32_t n;
    uint64_t missed;
} tally_infos;

enum { ALONE_ROWS = 8 };

struct alone_row {
    char id[16];
    uint64_t version, count;
    bool deleted;
    uint8_t window[256]; /* of request ids */
    size_t window_len;
};

struct alone {
    struct node_parts p;
    struct workers workers;
    struct entities es;

    struct alone_row rows[ALONE_ROWS]; /* the store */
    size_t rows_n;
    uint32_t loads_n, saves_n; /* requests that it has answered */
};

struct caller {
    struct runtime_request request;
    struct rpc_call call;
    struct rpc_request rpc;
};

void alone_open(struct alone *a);
/* Opens with the first kind of a worker as `tally`; NULL: with the kind in C. */
void alone_open_with(struct alone *a, const struct worker_hello *worker);
void alone_close(struct alone *a);
/* A call for tally/id. request_id 0: it has none. */
void alone_call(struct alone *a, struct caller *c, const char *id, enum tally_method method,
                uint64_t request_id);
/* What is to be asked of the store is asked, and answered: 0, or this error for each request. Then
 * once more, until nothing is asked, unless there is an error. Returns how many requests. */
size_t alone_store(struct alone *a, int error);
/* Time passes; due timers fire. */
void alone_wait(struct alone *a, uint64_t ms);

/* Tells tally/id, which hears of it, of an event of "news". */
void alone_tell(struct alone *a, const char *id);

/* The caller has its answer. */
bool is_answered(const struct caller *c);
/* The answer has this status. */
void expect_status(const struct caller *c, enum troupe_status status);
/* The answer is OK, and that count. */
void expect_count(const struct caller *c, uint64_t count);
/* The row of tally/id in the store; NULL: there is none. */
const struct alone_row *alone_row(const struct alone *a, const char *id);
uint32_t alone_partition_id(const char *id);
/* How often a tally was stopped for that reason since alone_open. */
uint32_t tally_stops(enum troupe_stop_reason reason);

#endif
