/* An entity in memory: its phases, its state and its versions. Part of entities_impl.h. */
#ifndef TROUPE_NODE_ENTITIES_ENTITY_H
#define TROUPE_NODE_ENTITIES_ENTITY_H

#include "node/entities/dedup/dedup.h"
#include "node/entities/entities.h"
#include "proto/pack.h"

enum {
    SENDS_MAX = 10000, /* of one callback */
    TIMERS_MAX = 1000, /* of one entity */
    TIMER_NAME_BYTES_MAX = 64,
    TIMER_PAYLOAD_BYTES_MAX = 4096,
    BLANK_IDLE_MS = 10000, /* an entity that was never changed stops after this */
    QUARANTINE_MS_MIN = 1000,
    QUARANTINE_MS_MAX = 300000,
    SAVE_ROWS_PER_FLIGHT = 32, /* rows that justify each further commit in flight … */
    SAVE_AWAY_MS = 100,        /* … but one that is away for longer holds up none */
    FULL_TOLD_MS = 60000,      /* between two lines about messages for which there is no room */
    LOCKED_RETRY_MS = 250,     /* between two looks whether locked rows are free again */
    WARM_PIDS_MAX = 64,        /* partitions of one look at what was in use */
    GIVEN_BITS = 48,           /* as many as fit beside an entity's marks */
    STATE_LARGE_BYTES = 1 << 20,
    PAYLOAD_LARGE_BYTES = 1024, /* see limit.c */
};

enum entity_phase {
    ENTITY_NEW,     /* being made */
    ENTITY_LOADING, /* its state is to be loaded; messages wait */
    ENTITY_ACTIVE,  /* has its state; runs messages as they come */
    /* Asked to stop, or deleted: persists what it has; messages wait for the next start. */
    ENTITY_STOPPING,
    ENTITY_CRASHED,     /* waits for a save under way, then loads again */
    ENTITY_QUARANTINED, /* crashed too often, or ended a node: refuses calls for a while */
    ENTITY_DROPPED,     /* out of the table; freed when the load or save under way comes back */
};

/* The request to the store, other than a save, that refers to the entity. */
enum entity_io {
    IO_NONE,
    IO_LOAD,
    IO_PURGE,
    IO_KEEPER, /* a change of keeper: see tables/keeper.h */
};

/* The queue that holds the entity by its link `ready`. */
enum entity_queue {
    QUEUE_NONE,
    QUEUE_LOAD,      /* es->load_queue */
    QUEUE_DIRTY,     /* kind->dirty: to be saved within the persist interval */
    QUEUE_DUE,       /* es->due_queue: to be saved now */
    QUEUE_DURABLE,   /* es->durable_queue: to be saved now, and a reply waits for that */
    QUEUE_LOCKED,    /* es->locked.queue: to be saved when its row is unlocked */
    QUEUE_STOP,      /* es->stop_queue */
    QUEUE_READ,      /* to be read from the application's tables: see tables/in_read.c */
    QUEUE_GIVE_BACK, /* es->keepers->stopped: to be given back to its tables */
    QUEUE_DISMISS,   /* to be dropped because its kind's map has changed */
};

struct entity_timer {
    uint64_t tag, due_ns;
    struct timer_label *label; /* instead of a tag; NULL: it has none */
};

/* Of a timer with a name; on the heap. */
struct timer_label {
    struct troupe_bytes payload;     /* in data, behind the name */
    char name[TIMER_NAME_BYTES_MAX]; /* with NUL */
    uint8_t data[];
};

/* A call that an entity has made and waits for. */
struct outcall {
    struct timer timer;
    struct list link;
    struct entity *caller;
    uint64_t call_id, tag, made_ns;
    uint16_t method;
    uint8_t kind, id_len; /* whom it has called */
    uint16_t behalf_len;  /* on whose behalf: those bytes follow the id */
    uint8_t id[];
};

static inline struct troupe_bytes outcall_behalf(const struct outcall *call)
{
    return troupe_bytes(call->id + call->id_len, call->behalf_len);
}

/* The part of an entity that few need. */
struct entity_extra {
    struct list outcalls;
    struct list deferred_replies; /* answers that it owes: deferred/deferred.h */
    uint64_t deferred_newest;     /* no request id of theirs has a higher sequence */
    uint64_t deferred_tidy_ns;    /* when deferred__tidy is due, while there are any */
    uint32_t deferred_n;
    struct entity_timer *timers;
    uint32_t timers_n, timers_cap;
    uint64_t crash_ns[RESTARTS_REMEMBERED]; /* a ring */
    uint32_t crashes;
    uint32_t quarantines;
    uint64_t counted_ns;       /* by its kind's breaker, in the window since then */
    bool quarantine;           /* the last crash was one too many */
    bool damaged;              /* … and its saved state is why: it cannot start */
    bool unread;               /* quarantined because the store cannot read its row */
    struct letter *view;       /* what others may see of it; NULL: nothing */
    struct letter *gated_view; /* … from the next commit on; NULL: that does not change */
    struct subscription *subscriptions; /* topics whose events it wants */
    uint32_t subscriptions_n;
    uint64_t quarantined_until_ns;
    uint64_t
        purged_version;  /* the highest that its name had before a purge: see persist/versions.c */
    struct blame *blame; /* quarantined for that, not for its crashes */
    struct planning *planning;   /* see planning.h */
    char *rows_error;            /* quarantined for that: see tables_in.h; on the heap */
    struct tombstone *tombstone; /* see tables_in.h; NULL: the store has nothing of it */
    struct fresh_rows *fresh;    /* see keeper.h; NULL: no message is about to take it */
    uint8_t move_attempts;       /* to change its keeper, which have failed in a row */
    char crash_text[160];
};

/* In the order in which a call touches it: a cache line for running, one for queues and persisting,
 * one for the rest. */
struct entity {
    uint64_t hash;
    void *state;      /* the kind's; NULL unless ACTIVE or STOPPING */
    uint64_t version; /* of the state in memory */
    uint64_t saved;   /* of the row in the store */
    uint64_t durable; /* the highest version somebody waits for */
    uint64_t used_ns; /* 0: by nobody since it was loaded */
    struct dedup *dedup;
    uint8_t kind, phase;
    uint8_t id_len;
    uint8_t io : 2;     /* enum entity_io */
    uint8_t queue : 6;  /* enum entity_queue */
    bool tombstone : 1; /* deleted by its handler, not yet stopped */
    bool absent : 1;    /* nothing was ever written to it, or not since it was deleted */
    bool transient : 1; /* has changed since in what may be lost: see TROUPE_TRANSIENT */
    bool large : 1;     /* its state has STATE_LARGE_BYTES at least */
    bool owes : 1;      /* answers to calls that came before: see deferred/deferred.h */
    bool locked : 1;    /* somebody has its row: see locked.c … */
    bool told : 1;      /* … and the log says so */
    bool has_copy : 1;  /* see copies.h */
    bool stop_idle;     /* stops when it is persisted, unless it is used before */
    uint16_t mailbox_n;

    struct list mailbox; /* messages that wait for it to be active */
    struct list gate;    /* replies and letters that wait for a commit, by gate_version */
    struct list ready;   /* link in the queue that `queue` names */
    uint64_t saving;     /* version of the row on its way to the store; 0 = none is */
    /* When version first went past what is saved or being saved. Of one that is clean: when it was
     * last committed, 0 = not since it was loaded. */
    uint64_t dirty_ns;

    struct timer wake; /* the earliest of: idle, its own timers */
    struct entity_extra *extra;
    uint32_t bytes;       /* estimated memory of state and dedup */
    uint32_t state_bytes; /* of its state as it is saved, and what calls have brought since */
    uint32_t waiting_ms;  /* since when in durable_queue, by the low bits of the clock */
    uint32_t turn;        /* place in the queue of run/runqueue.c */
    bool resave : 1; /* was committed before a failover of the store, and is being written again */
    bool late : 1;   /* is written last of those, as its change is old and nobody asks */
    bool unsure : 1; /* a save of it was fenced that an earlier attempt may have applied */
    bool warm : 1;   /* in a load that nobody asked for; see warm.c */
    bool woken : 1;  /* started for its plans, which are not seen to yet */
    bool queued : 1; /* waits for its turn */
    bool due : 1;    /* has a timer that has fired, and waits for its turn */
    bool unwritten : 1;          /* the store could not write its row, and has not since */
    bool purged : 1;             /* the name has a mark: see purge.h */
    uint64_t given : GIVEN_BITS; /* hash of the state that the tables have: see tables_out.h */
    bool tabled : 1;             /* kept by tables: see tables_in.h */
    bool reading : 1;            /* in a read of the tables that is under way */
    bool ours : 1;               /* not kept by tables, as the last read has said */
    bool looked : 1;             /* was loaded on this node, so `tombstone` tells the truth */
    bool moving : 1;             /* stands still to change its keeper: see keeper.h */
    bool skips : 1;              /* skips lost versions when it changes: see persist/versions.c */
    struct copy *copy;           /* see copies.h */
    uint32_t slot;               /* of its record in the trail; 0: it has none. See trail.h */
    uint32_t changed_at : 30;    /* place in the list of records to be written, from 1; 0: none */
    bool missing : 1;            /* has an acknowledged change that is in neither trail nor store */
    bool missing_late : 1;       /* the save under way lacks that change, too */
    uint8_t id[];
};

_Static_assert(offsetof(struct entity, mailbox) == 64, "the first cache line");
_Static_assert(sizeof(struct entity) == 200, "every resident entity costs this much");

/* ---- queues: only these three functions change `ready` and `queue` ---- */

/* Takes the entity out of its queue, if it is in one. */
static inline void entity__dequeue(struct entity *e)
{
    INVARIANT((e->queue == QUEUE_NONE) == list_is_empty(&e->ready));
    list_remove(&e->ready);
    e->queue = QUEUE_NONE;
}

/* Moves the entity to the end of the list, or with `first` to its front. */
static inline void entity__enqueue(struct entity *e, enum entity_queue queue, struct list *list,
                                   bool first)
{
    entity__dequeue(e);
    list_push(first ? list->next : list, &e->ready);
    e->queue = queue;
}

/* Takes the first entity out of the list. Returns NULL if the list is empty. */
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

/* Returns whether nothing was ever written to the entity, or not since it was purged. */
static inline bool entity__is_blank(const struct entity *e)
{
    return e->version == 0 && !e->transient;
}

static inline uint32_t entity__pid(const struct entities *es, const struct entity *e)
{
    return name_partition(e->hash, es->self->partition_bits);
}

/* For the entity's window of request ids. */
static inline struct dedup_time dedup_time(const struct entities *es, const struct entity *e)
{
    const struct troupe_kind_options *options = &es->kinds->all[e->kind].options;
    return (struct dedup_time){.now_ms = es->fx->now.wall_ms,
                               .window_ms = options->request_window_ms,
                               .ids_max = options->request_ids_max};
}

/* ---- entity.c: made, moved from phase to phase, freed ---- */

/* Adds an entity to its partition's table, in phase LOADING. NULL: out of memory. */
struct entity *entity__new(struct entities *es, uint8_t kind, uint64_t hash,
                           struct troupe_bytes id);
/* Changes the entity's phase; there is no other way. The state must be there already, or be gone,
 * as the phase has it. */
void entity__move(struct entities *es, struct entity *e, enum entity_phase phase);
const char *entity__phase_name(const struct entity *e);
/* Queues the entity to be loaded, for the first time or again. */
void entity__load(struct entities *es, struct entity *e);
/* Sets how much memory the entity's state and its window of request ids take, by estimate. */
void entity__set_bytes(struct entities *es, struct entity *e, size_t bytes);
/* Returns "venue/42" for logs and messages; valid until the next call. */
const char *entity__name(struct entities *es, const struct entity *e);
/* Drops everything in memory but the messages, as if the entity had never been loaded. */
void entity__forget_state(struct entities *es, struct entity *e, enum troupe_stop_reason reason);
/* Takes the entity out of its table, and frees it: neither a load nor a save refers to it. */
void entity__remove(struct entities *es, struct entity *e);
/* Frees an entity that is in no table any more, or when all of them go. */
void entity__free(struct entities *es, struct entity *e);
/* Forgets what the store blames the entity for, which the next load tells anew. */
void entity__forget_blame(struct entity *e);
/* Drops an entity whose partition is lost, without persisting it. uncertain: see partition_drop. It
 * is freed when the load or save under way has come back. */
void entity__drop(struct entities *es, struct entity *e, bool uncertain);
/* Returns the entity's `extra`, which is made on first use. NULL: out of memory. */
struct entity_extra *entity__extra(struct entity *e);

/* ---- state.c: callbacks about the state, or what the node does if it is a message ---- */

/* Makes the state. If that fails, nothing is left of it. */
int entity__run_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new);
/* Returns how much heap a state that is a message may take, in bytes. */
static inline size_t state_heap_max(const struct entities *es)
{
    enum { HEAP_PER_SAVED_BYTE = 64 };
    return (size_t)es->self->config.state_bytes_max * HEAP_PER_SAVED_BYTE;
}
/* Ends the state, if there is one. */
void entity__end_state(struct entities *es, struct entity *e, enum troupe_stop_reason reason);
/* Does entity__set_bytes by the kind's `memory`. saved_bytes: of the saved state, if the kind does
 * not say. */
void entity__measure(struct entities *es, struct entity *e, size_t saved_bytes);

/* ---- persist/versions.c ---- */

struct lost_versions {
    uint64_t epoch, version;
};

/* Notes that a state of that version may have left the memory, and that no row may have it. */
void versions__lose(struct entities *es, uint32_t pid, uint64_t epoch, uint64_t version);
/* Returns the highest such version of the partition's present epoch, or 0. */
uint64_t versions__lost(const struct entities *es, uint32_t pid);
/* Sets e->skips of an entity that starts with its row's version. purged: see entity__start. */
void versions__start(struct entities *es, struct entity *e, uint64_t purged);
/* Returns the version above which the entity's next one has to be. */
uint64_t versions__last(const struct entities *es, const struct entity *e);
/* Gives the entity that version; the caller has to count on at once. */
void versions__skip(struct entities *es, struct entity *e);

#endif
