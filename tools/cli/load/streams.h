/* How a load sends: on several streams at once. A stream has one batch under way and one that is
 * being filled, and all calls of one entity take the same stream: so an entity gets its calls in
 * the order of the file, while different entities do not wait for each other. Memory is bounded by
 * streams × three batches, whatever the size of the file.
 *
 * A transaction takes the stream of its first entity. If it shares an entity with another call that
 * may be unfinished, all streams are drained between the two.
 *
 * Calls that a node refuses for want of room were not executed. Their stream holds them, and sends
 * them again after a pause, before anything else. If for timeout_ms no call of any stream gets
 * another answer, the streams stop.
 *
 * One thread fills and waits; answers come on the client's threads; a thread of the streams repeats
 * what is held, also while the first one waits for input. */
#ifndef TROUPE_TOOLS_CLI_LOAD_STREAMS_H
#define TROUPE_TOOLS_CLI_LOAD_STREAMS_H

#include <pthread.h>

#include "tools/cli/load/line.h"
#include "tools/cli/load/report.h"

enum {
    STREAMS_MAX = 1024,
    STREAM_BATCH_BYTES = 1 << 20, /* a batch leaves when its payloads come to that */
    /* The memory that nodes may need for all that is under way: half of the least rpc-memory-max. A
     * node that runs out of it cannot answer calls that it has executed. */
    STREAMS_FLYING_BYTES = 32 << 20,
    STREAM_WAIT_MS = 100,    /* between two calls of `waiting` */
    STREAM_PAUSE_MS_MIN = 4, /* before calls are repeated; doubles while all are refused again */
    STREAM_PAUSE_MS_MAX = 256,
    STREAM_WHY_BYTES = 512,
    STREAMS_FILTER_BYTES = 8192,
};

struct stream;

struct streams {
    /* Set by the caller. */
    struct troupe_client *client;
    uint32_t n, batch_calls, timeout_ms;
    unsigned flags; /* of the calls: enum troupe_call_flags */
    struct load_report *report;
    void (*waiting)(void *data); /* called now and then while an answer is awaited */
    void *waiting_data;

    /* To be read after streams_finish: the node's last refusal, if the streams have stopped because
     * nothing moved; else "". */
    char stuck[STREAM_WHY_BYTES];

    /* Bloom filters of the entities that were called since the streams were last drained: by any
     * call, and by transactions. Only for the filling thread. */
    uint8_t called[STREAMS_FILTER_BYTES], in_transactions[STREAMS_FILTER_BYTES];

    struct stream *items;
    pthread_t repeater;
    bool repeater_runs;
    pthread_mutex_t mu;          /* of what follows, and of each stream's phase */
    pthread_cond_t landed, held; /* the filling thread waits for one, the repeater for the other */
    size_t flying_bytes;
    uint64_t moved_ms; /* when a call last got an answer that is not to be repeated */
    bool stopped, closing;
};

/* 0 or TROUPE_ENOMEM; streams_close after either. */
int streams_open(struct streams *streams);
/* Call it after the client has been closed, so that no answer is under way. */
void streams_close(struct streams *streams);

/* Adds the call of a line to its stream, and sends the batch when it is full: waits then, if the
 * one before has no answer yet. Errors as of troupe_batch_add and troupe_batch_send. */
int streams_add(struct streams *streams, const struct load_line *line, uint64_t number);
/* Sends what has been filled so far. */
int streams_flush(struct streams *streams);
/* Sends nothing from now on: calls that are held fail with their refusal. */
void streams_stop(struct streams *streams);
bool streams_have_stopped(struct streams *streams);
/* Waits until everything sent has its last answer, and reports what was never sent as CANCELLED. */
void streams_finish(struct streams *streams);

#endif
