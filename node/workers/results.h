/* Parses a worker's `done` message in one pass (docs/reference/worker-protocol.md). */
#ifndef TROUPE_NODE_WORKERS_RESULTS_H
#define TROUPE_NODE_WORKERS_RESULTS_H

#include "node/workers/workers.h"

/* The result of one call of an invocation. Strings point into the frame or the arena. */
struct invocation_result {
    enum {
        INVOCATION_WORKED,
        INVOCATION_BATCHED, /* worked; a later result has `keep` and the state */
        INVOCATION_REFUSED,
        INVOCATION_FAILED,
        INVOCATION_OMITTED, /* the handler has run, but its result did not fit; always the last */
    } what;
    enum troupe_outcome keep;
    struct troupe_bytes reply, state, effects; /* state.len 0: the result has no new state */
    struct troupe_bytes index_rows;            /* len 0: the result has none */
    enum troupe_status status;                 /* set for a refused or failed call */
    bool unfit; /* the request does not fit the parameters, so no handler ran */
    /* The caller's roles do not suffice, so no handler ran. `text` is the id of a parent whose
     * roles the node has yet to check, or empty. */
    bool denied;
    struct troupe_bytes text;  /* the error message for `status` */
    struct troupe_bytes cause; /* as JSON; empty if the worker has given none */

    /* From the result's note. Each can be empty. */
    struct troupe_bytes span; /* a valid traceparent */
    struct troupe_bytes error_class, error_frame, error_stack, error_message;
};

/* The results of one invocation. */
struct invocation_answer {
    struct invocation_answer *next;
    uint64_t number;
    struct troupe_bytes text; /* the whole answer, for invocation_answer_read */
    /* The last result was invalid, and stands as a failure: the worker would only repeat it. */
    bool malformed;
    uint32_t n; /* at most INVOCATION_CALLS_MAX */
    struct invocation_result results[];
};

/* Reads one element of `done`. Returns NULL if it is not a numbered answer, or memory is short. */
struct invocation_answer *invocation_answer_read(struct json_scan *s, struct arena *arena);
/* Reads the value of `done` into a list. Returns false if it is not a list of numbered answers. */
bool invocation_answers_read(struct json_scan *s, struct arena *arena,
                             struct invocation_answer **list);
/* Reads a note, or null, into the last members of the result. Returns false if it is malformed. */
bool worker_note_read(struct json_scan *s, struct arena *arena, struct invocation_result *r);
/* Reads the rest of an item of `log`, after its number. Leaves the closing bracket. */
bool worker_line_read(struct json_scan *s, struct arena *arena, struct application_line *line);
/* Returns the error status with this name, or else TROUPE_UNKNOWN. */
enum troupe_status worker_error_named(struct troupe_bytes name);

#endif
