/* A batch, from the inside: calls, their results, and the subbatches in which they travel.
 *
 * A *subbatch* is what goes to one node in one message. Nearly always a batch is one subbatch. If
 * the client knows the ring and the calls belong to several nodes, split.c makes a subbatch for
 * each node, and the batch is answered when its last subbatch is. A subbatch has its own calls,
 * deadline, retries and memory, so subbatches never touch each other. The results of a batch are
 * one array, and each subbatch writes its own places in it.
 *
 * Memory: the batch's arena holds the calls. A subbatch's arena holds every result that must
 * outlive its reply, and its scratch arena holds the latest reply. All of them keep their memory,
 * so a batch that is reset and filled again allocates nothing. */
#ifndef TROUPE_SDK_C_BATCH_H
#define TROUPE_SDK_C_BATCH_H

#include <stdatomic.h>

#include "common/base/arena.h"
#include "common/base/list.h"
#include "proto/key.h"
#include "sdk/c/due.h"
#include "sdk/c/ring_table.h"
#include "troupe/client.h"

enum {
    BATCH_CHUNK_BYTES_MIN = 1024, /* of an arena of a new batch; a later use may make it larger */
    BATCH_CHUNK_BYTES_MAX = 1 << 20,
    BATCH_REPLY_BYTES_MAX = 4 * RPC_FRAME_BYTES_MAX, /* of a decoded reply */
    BATCH_TEXT_BYTES = 1024,                         /* of a message the client makes itself */
};

struct route;

/* In whose name calls are made. */
struct batch_user {
    char name[RPC_CALLER_BYTES_MAX];
    uint8_t len; /* 0: in the client's own */
    bool is_bad; /* a name was refused: calls must not go out with the client's own rights */
};

/* Returns 0 or TROUPE_EINVAL, as troupe_batch_set_user. */
int batch_user_set(struct batch_user *user, const char *name);

enum subbatch_state {
    SUBBATCH_IDLE,
    SUBBATCH_QUEUED,  /* waits for a connection or for room */
    SUBBATCH_FLIGHT,  /* sent, no answer yet */
    SUBBATCH_READING, /* its answer is being decoded, on the receiving thread */
    SUBBATCH_BACKOFF, /* some calls will be sent again, later */
    SUBBATCH_DONE,    /* every call has its result */
};

struct subbatch {
    struct troupe_batch *batch;
    struct arena arena, scratch;
    uint16_t *todo;        /* indexes of the calls without a final result, in order */
    struct rpc_call *wire; /* the calls of todo, as they are sent: the batch's, or a copy */
    size_t todo_n, all_n;  /* how many there are still, and were at first */

    /* From here on under the client's lock while it is sent. */
    enum subbatch_state state;
    struct route *way; /* whose connection it goes by if it can; NULL: by any */
    struct route *on;  /* by which the attempt in flight went */
    struct list node;  /* in a queue or among those in flight */
    struct due due;    /* the deadline, or the next attempt */
    uint64_t sent_ms;
    uint64_t client; /* of its request ids */
    uint32_t attempts;
    uint32_t token_version;  /* of the attempt in flight */
    bool has_new_token;      /* the token was refused, and there is another one by now */
    uint32_t request_id;     /* of the attempt in flight */
    uint64_t frame_position; /* of the attempt in flight, see link_frame_begin */
    bool answered;           /* the results of todo are a node's, to the last attempt */
    bool maybe_executed;     /* an attempt was lost after it had left, or its outcome is unknown */
    bool taken_away; /* an attempt is at a node that waits for its store, and may yet execute it */
    bool reached;    /* an attempt of a call of todo may have reached its entity */
    bool renews_ids; /* nobody has executed a call of todo, and they all get new ids */
    uint64_t ids_from; /* with renews_ids: the sequence above which the node takes ids, or 0 */
};

enum batch_state { BATCH_FILLING, BATCH_SENT, BATCH_DONE };

#define BATCH_NO_CALL SIZE_MAX

struct troupe_batch {
    struct troupe_client *client;
    struct batch_user user;
    struct troupe_bytes key; /* in the arena; NULL data: none. Empty: a key was refused */
    struct key_id key_id;    /* set when a batch with a key is sent */
    struct arena arena;
    struct rpc_call *calls;
    struct troupe_call_result *results;
    uint16_t *todo;   /* of all subbatches, one after the other */
    ring_spot *spots; /* of the calls; split.c's */
    size_t calls_n, calls_capacity;
    size_t pinned_n; /* calls to the node itself ($node): they go to the addresses given at open */
    size_t bytes;    /* of what was added, as a first check against the frame limit */

    struct subbatch subbatch; /* the first; nearly always the only one */
    struct subbatch **more;   /* the others that there have ever been */
    size_t more_n;
    struct rpc_call *sorted; /* copies of the calls in the order of todo, when there are several */
    size_t sorted_capacity;
    unsigned subbatches_n;
    atomic_uint subbatches_open; /* not DONE; unused when there is one only */

    enum batch_state state;
    unsigned span; /* of its request ids */
    uint64_t deadline_ms;
    uint32_t timeout_ms;
    troupe_batch_cb callback;
    void *data;
    /* Gets each call that has its result while others of the batch still wait, then BATCH_NO_CALL:
     * no more for now. Runs on any of the client's threads. NULL: nobody wants to know. Those that
     * are left come with the callback. */
    void (*on_result)(struct troupe_batch *batch, size_t call, void *data);
    /* A call whose earlier attempt may have been executed is repeated after RESOURCE_EXHAUSTED,
     * too: only its request id can tell what has become of it. Other BUSY calls are not repeated,
     * because the batch's owner does that, in order with the calls that were refused otherwise. */
    bool patient;

    /* For a transaction: the batch that travels in this one's place. Otherwise NULL. */
    struct troupe_batch *carrier;
    bool lacks_call; /* adding a call has failed, so a transaction must not be sent */
};

/* Sends a batch that has a carrier, as troupe_batch_send does. */
int batch_send_transaction(struct troupe_batch *batch, uint32_t timeout_ms,
                           troupe_batch_cb callback, void *data);

/* A sequence other than 0 means that the call shall have a request id. The client draws the id when
 * it sends the call. */
enum { BATCH_SEQUENCE_WANTED = 1 };

/* Returns subbatch i, made if it has never been needed before, or NULL: out of memory. */
struct subbatch *batch_subbatch(struct troupe_batch *batch, unsigned i);

/* Gives every call of todo this result, from the client itself. */
void subbatch_fail_todo(struct subbatch *subbatch, enum troupe_status status, const char *message);
/* Like subbatch_fail_todo, but only for calls without a request id. They then leave todo, because
 * they must not be sent again. */
void subbatch_fail_todo_without_id(struct subbatch *subbatch, enum troupe_status status,
                                   const char *message);
/* Notes that an attempt was lost after it had left: its outcome is unknown until a later one tells.
 */
void subbatch_note_lost(struct subbatch *subbatch);

/* Gets a reply that names owners, refuses the token or says UNAVAILABLE, before it is used. */
typedef void (*subbatch_learn)(struct subbatch *subbatch, const struct rpc_reply *reply);

/* Reads a reply. Final results are kept. With may_retry, todo holds what shall be sent again: calls
 * with an id that came back UNAVAILABLE, ABORTED, UNKNOWN or BUSY, those whose id was refused at
 * the only attempt, and those whose token has been replaced. node: the name for the message if the
 * reply makes no sense. */
void subbatch_take_reply(struct subbatch *subbatch, struct troupe_bytes body, bool may_retry,
                         const char *node, subbatch_learn learn);

#endif
