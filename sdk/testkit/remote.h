/* A world whose kinds run in a worker (docs/reference/worker-protocol.md): in the process of the
 * test, at the other end of a line. Each node of the world takes it for a worker of its own.
 *
 * The world's time stands still while the worker works. It goes on when all errands are answered,
 * or the worker has said that those which are left wait for something. */
#ifndef TROUPE_SDK_TESTKIT_REMOTE_H
#define TROUPE_SDK_TESTKIT_REMOTE_H

#include "sdk/testkit/frames.h"
#include "sdk/testkit/world_impl.h"

/* An errand that the worker has. */
struct remote_errand {
    uint64_t number;
    char *repeat; /* asks it once more; NULL: the next answer counts */
    bool dropped; /* the first answer has come */
};

struct remote {
    struct frames *frames;
    struct arena arena;                  /* of the kinds */
    struct worker_hello hello;           /* the worker's */
    struct troupe_bytes spoken;          /* the frame of the hello */
    uint64_t ids[TESTCLUSTER_NODES_MAX]; /* the worker's number at each node; 0: that is down */
    bool welcomed;

    struct remote_errand *out;
    size_t out_n, out_cap;
    size_t dropped_n; /* of them */
    uint64_t repeats; /* so many of the next errands are asked twice */
    bool waits;       /* the worker's errands do, for a time to come */
    uint64_t due_ms;  /* the end of that, at the latest */
    uint64_t told_ms; /* the time that it was told last, if it waits */
};

/* Opens a world with the kinds of a frame `hello`. Errors: why says what is wrong with them. The
 * remote lives until the world is closed. */
int remote_open(struct remote *r, struct frames *frames, struct troupe_bytes hello,
                const struct world_start *start, struct world **w, char why[WORKER_WHY_BYTES]);
void remote_close(struct remote *r);

#endif
