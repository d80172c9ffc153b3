/* The node's state of the core. Only the core writes it: see changes.h. Outside of the core and its
 * features, only node/runtime needs this header, because it holds the struct. */
#ifndef TROUPE_NODE_ENTITIES_ENTITIES_STATE_H
#define TROUPE_NODE_ENTITIES_ENTITIES_STATE_H

#include "node/entities/entities.h"

struct entities {
    /* The parts below and the features, set by node/runtime/wire.c. */
    const struct self *self;
    struct effects *fx;
    struct calls *calls;
    struct kinds *kinds;
    struct access *access;
    struct workers *workers;
    struct ownership *ownership;
    const struct feature *const *features; /* ends with NULL: see features.h */

    /* Each feature's own state, of a type that only the feature defines. */
    struct {
        struct guard *guard;             /* node/access */
        struct entries *entries;         /* node/collections; NULL until collections are used */
        struct backfill *backfill;       /* node/indexes */
        struct maps *maps;               /* node/maps */
        struct admin *admin;             /* node/ops */
        struct planner *planner;         /* node/plans */
        struct tasks *tasks;             /* node/tasks */
        struct trailing *trailing;       /* node/trail; NULL: the node has no trail */
        struct locks *locks;             /* node/transactions */
        struct invocations *invocations; /* node/workers */
    };

    /* The core. */
    struct table *partitions;           /* the entities, one table per partition */
    struct lost_versions *lost;         /* per partition: see persist/versions.c */
    struct black_box *box;              /* records the running callback for the guardian */
    void *own_box;                      /* `box`, if entities_init had to allocate it */
    const struct entities_watch *watch; /* NULL except in the test kit */

    /* Entities linked by `ready`: see enum entity_queue. */
    struct list load_queue, durable_queue, due_queue, stop_queue;
    uint64_t full_told_ns; /* time of the last warning about too many letters; 0: never */
    /* Entities whose rows another database session has locked: see persist/locked.c. */
    struct {
        struct list queue; /* entities that wait for a retry, linked by `ready` */
        uint32_t n;        /* entities with `locked` set */
        uint64_t retry_ns; /* earliest time of the next retry */
        uint64_t told_ns;  /* start of the rate-limit period that told_n counts log lines in */
        uint32_t told_n;
        uint64_t since_ns; /* when n last rose from 0; valid while n > 0 */
        char by[128];      /* the holder of the last lock found */
    } locked;

    /* The run queue: a ring buffer of active entities that wait for a turn (run/runqueue.c). */
    struct {
        struct entity **ring;
        uint32_t mask, first, end;  /* first and end run freely; index = counter & mask */
        const struct entity *timed; /* the entity whose callback is being timed, or NULL */
        /* The start of the timed callback, and of the second over which slow callbacks are
         * summed. */
        uint64_t began_ns, second_ns;
    } runqueue;

    struct load_batch *loads; /* array of loads_in_flight_max batches */
    uint32_t loads_came_n;    /* batches with `came` set */
    uint64_t load_retry_ns;   /* after a failure, no load is sent before this time */
    uint32_t load_failures;   /* consecutive failed loads */
    uint32_t load_batch_size; /* current limit of keys per request: see persist/batch_size.c */
    struct save_batch *saves; /* array of saves_in_flight_max batches */
    struct overlap save_overlap;
    uint32_t saves_used;
    uint8_t hooks;            /* bits of enum call_hook */
    bool hurried;             /* a save became urgent after entities_collect flushed */
    uint8_t kinds_held_n;     /* kinds with a tripped breaker */
    bool breaker_stops;       /* a breaker has tripped, and breaker__stop has yet to run */
    uint32_t save_batch_size; /* current limit of rows per request: see persist/batch_size.c */
    struct warm *warm;
    struct check *check; /* see persist/check.h */
    uint64_t doubt_ns;   /* time of the last write with an unknown outcome; 0: never */

    uint32_t callbacks;     /* open contexts; they nest, e.g. `save` within $get */
    uint32_t saved_version; /* state version of the saved state that `start` is given */
    struct arena scratch;   /* rewound when the outermost context closes */
    uint64_t next_call_id;
    uint64_t stamps_n;                                      /* see entity__stamp */
    char name[NAME_KIND_BYTES_MAX + 2 + NAME_ID_BYTES_MAX]; /* buffer of entity__name */

    /* Counters and statistics. */
    uint32_t woken_n;  /* entities with `woken` set */
    uint64_t warmed_n; /* entities started by warming */
    uint64_t entities_n, dirty_n, loading_n, quarantined_n, entity_bytes;
    uint64_t crashes_n, rows_saved_n, rows_loaded_n;
    uint64_t evicted_n, quarantines_n, blamed_n, commit_failures_n;
    uint64_t refused_entities_n, refused_memory_n; /* see evict__refuse */
    struct histogram commits;                      /* commit latency in µs */
    struct {
        uint64_t minute; /* the minute that `highest` covers; `before` covers the previous one */
        uint32_t highest, before;
        char name[NAME_KIND_BYTES_MAX + 2 + 256]; /* see entities_crowded */
    } crowd;                                      /* maximum mailbox length */
    struct {
        uint64_t n, until_ns; /* the name is reported until until_ns */
        char name[NAME_KIND_BYTES_MAX + 2 + NAME_ID_BYTES_MAX];
    } keys_evicted; /* see entities_evicting_keys */
    uint64_t commit_us;
    uint64_t committed_ns; /* when the last successful commit was sent */
    uint64_t rows_per_s;   /* smoothed save rate; predicts how long the backlog will take */
    uint32_t unwritten_n;  /* entities with `unwritten` set */
    struct change_losses losses;
};

#endif
