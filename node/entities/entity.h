/* An entity in memory: its phases, its state and its versions. Part of entities_impl.h.
 *
 * The "store" is Troupe's database. A "table-backed" entity gets its state from the application's
 * own tables instead (maps/tables_in.h). */
#ifndef TROUPE_NODE_ENTITIES_ENTITY_H
#define TROUPE_NODE_ENTITIES_ENTITY_H

#include "node/entities/dedup/dedup.h"
#include "node/entities/entities_state.h"
#include "proto/pack.h"

enum {
    SENDS_MAX = 10000, /* letters per callback */
    TIMERS_MAX = 1000, /* timers per entity */
    TIMER_NAME_BYTES_MAX = 320,
    TIMER_PAYLOAD_BYTES_MAX = 4096,
    BLANK_IDLE_MS = 10000, /* upper limit on the idle timeout of a blank entity */
    QUARANTINE_MS_MIN = 1000,
    QUARANTINE_MS_MAX = 300000,
    FULL_TOLD_MS = 60000,        /* minimum interval between warnings about too many letters */
    LOCKED_RETRY_MS = 250,       /* interval between attempts to save locked rows */
    WARM_PARTITION_IDS_MAX = 64, /* partitions per warming query */
    GIVEN_BITS = 48,             /* width of entity.given: fits in one word with the flags */
    STATE_LARGE_BYTES = 1 << 20,
    PAYLOAD_LARGE_BYTES = 1024, /* run/limit.c counts payloads from this size on */
};

enum entity_phase {
    ENTITY_NEW,     /* only inside entity__new */
    ENTITY_LOADING, /* the state is not loaded yet; messages wait */
    ENTITY_ACTIVE,  /* the state is in memory; messages run */
    /* Asked to stop, or deleted. Changes are saved first; messages wait for the next start. */
    ENTITY_STOPPING,
    ENTITY_CRASHED,     /* waits for its last save, then is reloaded or quarantined */
    ENTITY_QUARANTINED, /* refuses calls for a while, e.g. after repeated crashes */
    ENTITY_DROPPED,     /* out of the table; freed when its store request completes */
};

/* The store request in flight, other than a save, that refers to the entity. */
enum entity_io {
    IO_NONE,
    IO_LOAD,
    IO_PURGE,
    IO_KEEPER, /* a change of keeper: see maps/keeper.h */
};

/* The queue that the entity's `ready` link is in. */
enum entity_queue {
    QUEUE_NONE,
    QUEUE_LOAD,      /* es->load_queue */
    QUEUE_DIRTY,     /* kind->dirty: to be saved within the persist interval */
    QUEUE_DUE,       /* es->due_queue: to be saved now */
    QUEUE_DURABLE,   /* es->durable_queue: to be saved now, because an output waits */
    QUEUE_LOCKED,    /* es->locked.queue: to be saved when its row is unlocked */
    QUEUE_STOP,      /* es->stop_queue */
    QUEUE_READ,      /* to be read from the application's tables: see maps/in_read.c */
    QUEUE_GIVE_BACK, /* to be given back to its tables: see maps/keeper.h */
    QUEUE_DISMISS,   /* to be dropped because its kind's map has changed */
};

struct entity_timer {
    uint64_t tag, due_ns;
    struct timer_label *label; /* replaces the tag of a named timer; otherwise NULL */
    struct trace_context trace;
};

/* The name and payload of a named timer. Heap-allocated. */
struct timer_label {
    struct troupe_bytes payload; /* follows the name */
    char name[];                 /* NUL-terminated */
};

/* An unanswered call from one entity to another. Heap-allocated. */
struct outcall {
    struct timer timer;
    struct list link;
    struct entity *caller;
    uint64_t call_id, tag, made_ns;
    uint16_t method;
    uint8_t kind, id_len; /* the callee */
    bool reads;           /* a read of entries; `id` is the collection's name, with its NUL */
    bool timed_out;       /* the timeout waits in the mailbox of a locked entity */
    struct trace_context trace;
    uint16_t behalf_len; /* length of the on-behalf-of identity, which follows the id */
    uint8_t id[];
};

/* The caller and trace that an `info` callback inherits from its cause. */
struct info_origin {
    struct troupe_bytes behalf; /* see proto/behalf.h */
    struct trace_context trace;
};

static inline struct info_origin outcall_origin(const struct outcall *call)
{
    return (struct info_origin){troupe_bytes(call->id + call->id_len, call->behalf_len),
                                call->trace};
}

/* Work that waits for the end of an entity's lock. */
enum after_lock {
    AFTER_LOCK_STOP = 1,
    AFTER_LOCK_RECORD = 2,   /* trail__renew */
    AFTER_LOCK_FAILOVER = 4, /* entity__failed_over */
    AFTER_LOCK_CHECK = 8,    /* save__check */
};

/* Fields that few entities need. entity__extra allocates them on first use. */
struct entity_extra {
    struct list outcalls;
    struct list deferred_replies; /* replies still owed: see deferred/deferred.h */
    uint64_t deferred_newest;     /* no deferred reply's request id has a higher sequence */
    uint64_t deferred_tidy_ns;    /* when deferred__tidy is due; valid while entity.owes */
    uint32_t deferred_n;
    struct entity_timer *timers;
    uint32_t timers_n, timers_cap;
    uint64_t crash_ns[RESTARTS_REMEMBERED]; /* ring buffer of the latest crash times */
    uint32_t crashes;
    uint32_t quarantines;
    uint64_t counted_ns;       /* start of the breaker window that last counted this entity */
    bool quarantine;           /* quarantine the entity instead of restarting it */
    bool damaged;              /* the entity cannot start from its saved state */
    bool unread;               /* quarantined because the store cannot read its row */
    struct letter *view;       /* the published view; NULL: none */
    struct letter *gated_view; /* the newest view that waits in the gate; NULL: none */
    struct subscription *subscriptions; /* linked list of subscribed topics */
    uint32_t subscriptions_n;
    uint64_t quarantined_until_ns;
    /* The entity's highest version before a purge: see persist/versions.c. */
    uint64_t purged_version;
    uint64_t purged_ms;  /* the time of that purge, from the last load: see ops/entity/purge.h */
    struct blame *blame; /* set if quarantined for killing a node's process */
    uint64_t stamp;      /* see entity__stamp; 0: not drawn yet */
    uint32_t volatile_n; /* counts TROUPE_TRANSIENT changes, which have no version */
    uint8_t after_lock;  /* bits of enum after_lock */
    bool woke_last;      /* a timer had the last turn: see run/runqueue.c */
    char crash_text[160];

    /* Each feature's own state, of a type that only the feature defines. NULL: it has none. */
    struct {
        struct entity_entries *entries; /* node/collections */
        struct entity_index *index;     /* node/indexes */
        struct entity_maps *maps;       /* node/maps */
        struct planning *planning;      /* node/plans */
        struct ended_outputs *ended;    /* node/tasks */
        struct entity_locks *locks;     /* node/transactions */
        struct announced *announced;    /* node/workers */
    };
};

/* The entity's state of node/trail, which alone writes it. Every change of an entity uses it, so it
 * is part of the entity, and not behind a pointer. */
struct trail_place {
    uint32_t slot;            /* slot of the entity's record; 0: none */
    uint32_t changed_at : 29; /* 1-based index in es->trailing->changed; 0: not listed */
    bool missing : 1;         /* an acknowledged change is in neither trail nor store */
    bool missing_late : 1;    /* the save in flight does not include the missing change */
};

/* Fields are in the order in which a call touches them: one cache line for running, one for queues
 * and saving, and then the rest. */
struct entity {
    uint64_t hash;
    void *state;      /* made by the kind; NULL unless ACTIVE or STOPPING */
    uint64_t version; /* version of the state in memory */
    uint64_t saved;   /* version of the row in the store */
    uint64_t durable; /* outputs wait in the gate until this version is saved */
    uint64_t used_ns; /* time of the last use; 0: unused since the load */
    struct dedup *dedup;
    uint8_t kind, phase;
    uint8_t id_len;
    uint8_t io : 2;        /* enum entity_io */
    uint8_t queue : 5;     /* enum entity_queue */
    bool stale_wake : 1;   /* the next save writes the wake row, and a resume starts one */
    bool tombstone : 1;    /* deleted by a handler, and not stopped yet */
    bool absent : 1;       /* never written, or not written since its deletion */
    bool transient : 1;    /* has an unsaved TROUPE_TRANSIENT change */
    bool large : 1;        /* the saved state has at least STATE_LARGE_BYTES */
    bool owes : 1;         /* has deferred replies: see deferred/deferred.h */
    bool locked : 1;       /* another database session has locked this entity's row */
    bool told : 1;         /* the row lock has been logged */
    bool may_be_swept : 1; /* the saved row is a tombstone that a sweep may remove */
    bool stop_idle : 1;    /* stop once saved, unless the entity is used first */
    /* acked: a reply has reported a change that the store lacks. acked_late: the
     * save in flight does not include that change. */
    bool acked : 1, acked_late : 1;
    /* For node/transactions. */
    bool in_transaction : 1; /* a transaction has locked the entity */
    bool undecided : 1;      /* memory has a change that the transaction may roll back */
    bool was_asked : 1;      /* the mailbox may hold another entity's `ask` */
    /* For node/collections. */
    bool partial : 1; /* system collections are being read */
    /* For node/plans. */
    bool slowed : 1; /* calls wait for a backlog or a commit */
    uint16_t mailbox_n;

    struct list mailbox; /* messages that wait for the entity to start or to get a turn */
    struct list gate;    /* replies and letters that wait for a commit, by gate_version */
    struct list ready;   /* link in the queue that `queue` names */
    uint64_t saving;     /* version of the save in flight; 0: none */
    /* Dirty entity: the time of the oldest change that no save has captured. Clean entity: the time
     * of the last commit, or 0 if there was none since the load. */
    uint64_t dirty_ns;

    struct timer wake; /* fires for the earliest deadline: see timers__rearm */
    struct entity_extra *extra;
    uint32_t bytes;       /* estimated memory of state and request ids */
    uint32_t state_bytes; /* last saved size of the state, plus payloads counted since */
    uint32_t waiting_ms;  /* dirty__low_ms when the entity was last queued for a save */
    uint32_t turn;        /* position in the run queue; valid while `queued` */
    bool unchecked : 1;   /* has yet to be compared with its row: see persist/check.h */
    bool rechecks : 1;    /* save__check has lowered `saved` by 1, to write that version again */
    /* A save was fenced or superseded, but an attempt may have been applied. */
    bool unsure : 1;
    bool warm : 1;      /* being loaded ahead of any call: see persist/warm.c */
    bool queued : 1;    /* in the run queue */
    bool due : 1;       /* a timer has fired and waits for the entity's turn */
    bool unwritten : 1; /* the store keeps failing to write this entity's row */
    bool skips : 1;     /* the next change skips lost versions: see versions__skip */
    bool had_state : 1; /* existed at or before its start: see persist/deletion.h */
    /* For node/plans. */
    bool woken : 1; /* started for due plans that have not all run yet */
    /* For node/ops. */
    bool purged : 1; /* the name has a purge mark */
    /* For node/maps. */
    bool table_backed : 1; /* the application's tables are the keeper, and provide the state */
    bool reading : 1;      /* a read of the tables is in flight */
    bool ours : 1;         /* the last read found that Troupe is the keeper */
    bool looked : 1;       /* loaded on this node, so its tombstone is known */
    bool moving : 1;       /* paused for a change of keeper */
    uint64_t given : GIVEN_BITS; /* hash of the state last written to the tables; 0: unknown */
    struct trail_place trail;
    uint8_t id[];
};

_Static_assert(offsetof(struct entity, mailbox) == 64, "the first cache line");
_Static_assert(sizeof(struct entity) == 192, "every resident entity costs this much");

/* ---- queues: only these three functions change `ready` and `queue` ---- */

/* Removes the entity from its queue, if any. */
static inline void entity__dequeue(struct entity *e)
{
    INVARIANT((e->queue == QUEUE_NONE) == list_is_empty(&e->ready));
    list_remove(&e->ready);
    e->queue = QUEUE_NONE;
}

/* Moves the entity to the end of the list, or to the front if `first` is set. */
static inline void entity__enqueue(struct entity *e, enum entity_queue queue, struct list *list,
                                   bool first)
{
    entity__dequeue(e);
    list_push(first ? list->next : list, &e->ready);
    e->queue = queue;
}

/* Removes and returns the first entity of the list. Returns NULL if the list is empty. */
static inline struct entity *entity__pop(struct list *list)
{
    struct list *node = list_pop(list);
    if (node == NULL)
        return NULL;
    struct entity *e = LIST_ENTRY(node, struct entity, ready);
    INVARIANT(e->queue != QUEUE_NONE);
    e->queue = QUEUE_NONE;
    return e;
}

/* Returns whether nothing has changed since the entity's last save. */
static inline bool entity__is_clean(const struct entity *e)
{
    return e->version == e->saved;
}

/* Returns the stored row that the entity's next row builds on. */
static inline struct store_base entity__base(const struct entity *e)
{
    return (struct store_base){e->saved + e->rechecks, e->may_be_swept};
}

/* Returns whether the work has to wait for a transaction's outcome, and notes it if so. */
static inline bool entity__postpones(struct entity *e, enum after_lock work)
{
    if (e->undecided)
        e->extra->after_lock |= (uint8_t)work;
    return e->undecided;
}

/* Returns whether nothing was ever written to the entity, or not since it was purged. */
static inline bool entity__is_blank(const struct entity *e)
{
    return e->version == 0 && !e->transient;
}

static inline uint32_t entity__partition_id(const struct entities *es, const struct entity *e)
{
    return name_partition(e->hash, es->self->partition_bits);
}

/* Returns the wall clock and the kind's limits for the entity's dedup window. */
static inline struct dedup_time dedup_time(const struct entities *es, const struct entity *e)
{
    const struct troupe_kind_options *options = &es->kinds->all[e->kind].options;
    return (struct dedup_time){.now_ms = es->fx->now.wall_ms,
                               .window_ms = options->request_window_ms,
                               .ids_max = options->request_ids_max,
                               .steps_ms = es->fx->clock_steps.sum_ms,
                               .behind_ms = es->fx->clock_steps.forward_ms,
                               .behind_until_ms = es->fx->clock_steps.last_ms};
}

/* ---- entity.c: creation, phase changes, destruction ---- */

/* Creates an entity in its partition's table and queues its load. Returns NULL if out of memory. */
struct entity *entity__new(struct entities *es, uint8_t kind, uint64_t hash,
                           struct troupe_bytes id);
/* Changes the phase; no other code may. For a phase other than ACTIVE or STOPPING, e->state must
 * already be NULL. */
void entity__move(struct entities *es, struct entity *e, enum entity_phase phase);
const char *entity__phase_name(const struct entity *e);
/* Moves the entity to LOADING and queues its load. No store request may refer to the entity. */
void entity__load(struct entities *es, struct entity *e);
/* Sets e->bytes, the entity's memory estimate, and updates the node's total. */
void entity__set_bytes(struct entities *es, struct entity *e, size_t bytes);
/* Returns the name ("venue/42") for logs and errors. The text is valid until the next call. */
const char *entity__name(struct entities *es, const struct entity *e);
/* Discards the state, versions, timers and plans, as if the entity had never been loaded. Keeps the
 * mailbox and the gate. */
void entity__forget_state(struct entities *es, struct entity *e, enum troupe_stop_reason reason);
/* Removes the entity from its table and frees it. No store request may refer to the entity. */
void entity__remove(struct entities *es, struct entity *e);
/* Frees an entity that is in no table, or whose table is being closed. */
void entity__free(struct entities *es, struct entity *e);
/* Frees the cached blame record. The next load reads the record again. */
void entity__forget_blame(struct entity *e);
/* Drops an entity without saving it: fails the outputs in its gate and returns its mailbox to
 * routing. uncertain: see partition_drop. A store request in flight delays the freeing. */
void entity__drop(struct entities *es, struct entity *e, bool uncertain);
/* Returns e->extra, allocating it on first use. Returns NULL if out of memory. */
struct entity_extra *entity__extra(struct entity *e);

/* ---- run/state.c: creating, measuring and freeing the state ---- */

/* Creates e->state from the saved bytes: unpacks a protobuf state and calls the kind's `start`. On
 * an error the state has been freed, and the caller must clear e->state. */
int entity__run_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new);
/* Returns the heap limit for a protobuf state, in bytes. */
static inline size_t state_heap_max(const struct entities *es)
{
    enum { HEAP_PER_SAVED_BYTE = 64 };
    return (size_t)es->self->config.state_bytes_max * HEAP_PER_SAVED_BYTE;
}
/* Calls the kind's `stop` and frees the state. Does nothing if there is no state. */
void entity__end_state(struct entities *es, struct entity *e, enum troupe_stop_reason reason);
/* Updates e->bytes from the state and the request ids. saved_bytes is the estimate for a state
 * that is not protobuf and whose kind has no `memory` callback. */
void entity__measure(struct entities *es, struct entity *e, size_t saved_bytes);

/* ---- persist/versions.c: version numbers that must not be reused ---- */

struct lost_versions {
    uint64_t epoch, version;
};

/* Records a lost version: one that was never saved, but may have appeared in a reply or record. */
void versions__lose(struct entities *es, uint32_t partition_id, uint64_t epoch, uint64_t version);
/* Returns the highest lost version of the partition's current epoch, or 0. */
uint64_t versions__lost(const struct entities *es, uint32_t partition_id);
/* Sets e->skips for an entity that starts at its row's version. purged: see entity__start. */
void versions__start(struct entities *es, struct entity *e, uint64_t purged);
/* Makes the next version of a running entity exceed the lost ones. */
void versions__skip_lost(struct entities *es, struct entity *e);
/* Returns the version that the entity's next version must exceed. */
uint64_t versions__last(const struct entities *es, const struct entity *e);
/* Advances e->version to versions__last. The caller must increment the version immediately. */
void versions__skip(struct entities *es, struct entity *e);

/* ---- persist/losses.c ---- */

/* Notes that an unsaved version has been acknowledged, so that discarding it is a loss. */
static inline void losses__acked(struct entity *e, uint64_t version)
{
    e->acked = true;
    if (e->saving != 0 && version > e->saving)
        e->acked_late = true;
}
/* Counts an entity whose acknowledged changes are being discarded. */
void losses__add(struct entities *es, const struct entity *e, enum troupe_stop_reason reason);
/* Counts an entity whose commits the store has lost. It need not be in memory. */
void losses__reverted(struct entities *es, const struct store_key *key);
/* Logs the losses since the last log line. Call once per collect. */
void losses__report(struct entities *es);

#endif
