/* Entities, the OTP part: started on first use, run one message at a time, persisted in batches,
 * stopped when idle, started again when they crash, lost or moved together with their partition.
 *
 * This part runs what it is given. Which partitions are this node's is in the ownership, which
 * others write; whether the node serves at all is its phase. An entity runs only while both allow
 * it: else it stands still, with its messages, until its partition is resumed or dropped. What
 * happens to a partition is decided above (node/ownership, node/handoff) and told here by
 * partition_*. If the store says that a partition belongs to another node, that is told to them by
 * an upcall (fenced).
 *
 * Kinds' callbacks are called from here, and only from here. They may end any entity, so nobody
 * above keeps a pointer to one. */
#ifndef TROUPE_NODE_ENTITIES_H
#define TROUPE_NODE_ENTITIES_H

#include "cluster/ownership.h"
#include "common/base/black_box.h"
#include "node/calls/calls.h"
#include "node/entities/table.h"
#include "node/kinds/kinds.h"
#include "peer.pb-c.h"

struct entities;
struct entity;

/* Zeroed before; self, fx, calls, kinds and ownership are set by node/runtime/wire.c, with the
 * configuration read. TROUPE_ENOMEM; entities_close is due all the same. */
int entities_init(struct entities *es);
/* Frees all of them, without persisting anything. No request may be at the store that will still be
 * answered. */
void entities_close(struct entities *es);

/* ---- messages and timers ---- */

/* Gives a message to its entity, whose partition is ours: it runs the message, now or when it can,
 * or refuses it. */
void entities_deliver(struct entities *es, struct message *m);
/* Gives a message to its entity, whose partition is frozen: only one that is in memory and may
 * still run takes it. Returns whether it has. */
bool entities_deliver_frozen(struct entities *es, struct message *m);
/* Gives an event of a topic to an entity that has subscribed. One that cannot run now misses it. */
void entities_hear(struct entities *es, struct message *m);
/* Returns whether the addressee is in memory, and runs what comes. */
bool entities_have_active(const struct entities *es, const struct message *m);
/* Does what a timer of type TIMER_ENTITY or TIMER_OUTCALL, which has fired, is for. */
void entities_fire(struct entities *es, struct timer *timer);
/* Once in a turn, last: goes on with entities that were loaded, and with those that take turns. */
void entities_go_on(struct entities *es);
/* There is something left for that: another turn is due at once. */
bool entities_have_work(const struct entities *es);
/* Frees entities that have been asked to stop and have nothing to persist. To be called at the end
 * of a step. */
void entities_reap(struct entities *es);

/* ---- plans ---- */

enum entity_woken {
    ENTITY_AWAKE,     /* it is in memory, or will be soon, and sees to its plans */
    ENTITY_NOT_WOKEN, /* it cannot run at present: later */
};
/* Wakes an entity that has plans that are due. Its partition is ours. */
enum entity_woken entities_wake(struct entities *es, const struct store_key *key);
/* Returns how much is under way because entities were woken. At ENTITIES_WAKING_MAX no more of them
 * should be. */
uint32_t entities_waking(const struct entities *es);
enum { ENTITIES_WAKING_MAX = 256 };

/* ---- at each collect ---- */

/* Asks the store to save what is due and to load what is wanted; stops the coldest entities when
 * there are too many. */
void entities_collect(struct entities *es);
/* Writes the records of what has changed since entities_collect. Behind the last callback of a
 * collect, and before its replies are taken. */
void entities_before_replies(struct entities *es);
/* Returns when the next collect has something to do; UINT64_MAX: not before something else happens.
 */
uint64_t entities_next_ns(const struct entities *es);

/* ---- partitions ---- */

/* Warms a partition that is ours, and of which nothing is in memory: those of its entities that
 * were in use lately are loaded before they are called. */
void entities_warm(struct entities *es, uint32_t pid);
/* Lets entities go on that stood still: the partition is ours again, or still. */
void partition_resume(struct entities *es, uint32_t pid);
/* Returns whether a frozen partition can move: none of its entities has a load, a save or a message
 * under way. Entities that have waited for an answer since waited_ns, or longer, get none any more;
 * 0: all go on waiting. */
bool partition_rest(struct entities *es, uint32_t pid, uint64_t waited_ns);
/* Saves those changes of a frozen partition that must not move unsaved: a record counts only under
 * the epoch that it was made in, which a move ends. Returns whether none is left; to be repeated
 * until then. */
bool partition_save(struct entities *es, uint32_t pid);
/* Returns whether the partition cannot move now because one of its rows is locked in the database,
 * or cannot be written, and somebody waits for that commit, or partition_save does. */
bool partition_is_held(const struct entities *es, uint32_t pid);
/* Makes the records of a partition that is no longer held tell the versions in memory. If it is
 * claimed again, they may be written under the new epoch, and so over any row that there is. */
void partition_set_aside(struct entities *es, uint32_t pid);
/* Drops the entities of a partition that is lost. What was not persisted is refused, and replies
 * that tell of them and have not left yet become UNKNOWN. uncertain: a change may be persisted all
 * the same. */
void partition_drop(struct entities *es, uint32_t pid, bool uncertain);
/* Drops the entities of a partition that another node has now, with all that was in memory. Replies
 * that tell of them stay true. */
void partition_drop_moved(struct entities *es, uint32_t pid);
/* Drops only entities that have no state yet. Their messages look for their way again. */
void partition_drop_stateless(struct entities *es, uint32_t pid);
/* Return how many entities are in memory, and how much memory their states take, by estimate. */
uint32_t partition_entities(const struct entities *es, uint32_t pid);
uint64_t partition_bytes(const struct entities *es, uint32_t pid);

/* ---- images: entities on their way between nodes ---- */

/* Returns all of an entity that is in memory, as a message in the arena. The partition is at rest.
 * NULL: out of memory, or the state cannot be taken. */
Troupe__Peer__Entity *image_capture(struct entities *es, struct arena *a, struct entity *e);
/* Returns whether nothing of the entity is lost if the other node reads it from the store instead.
 */
bool image_may_be_left(const struct entity *e);
/* Finds the partition in which an image belongs. False: this node cannot run it. */
bool image_find_partition(const struct entities *es, const Troupe__Peer__Entity *from,
                          uint32_t *pid);
/* Makes the entity as the other node had it, in a partition that is not ours yet: nothing runs
 * before partition_resume. failed_over: the store has failed over since the other node took the
 * image. False: it could not be made, and nothing has changed. */
bool image_build(struct entities *es, const Troupe__Peer__Entity *from, bool failed_over);

/* ---- after a failover of the store ---- */

/* Writes again what was committed lately, and is in memory; all of it if a backup was restored: the
 * copy of the data that took over may lack the last commits. Replies that tell of it wait until
 * then. */
void entities_resave(struct entities *es);
/* Returns whether something that entities_resave has asked for is still to be written. */
bool entities_are_resaving(const struct entities *es);
/* Ends writing again in a partition that is not ours any more: nobody waits for that. Returns
 * whether there was anything to write. */
bool partition_stop_resaving(struct entities *es, uint32_t pid);

/* ---- the node stops ---- */

/* Makes all changes due now. */
void entities_persist_all(struct entities *es);
/* Makes all changes due, and returns whether some change from since_ns or before is not saved. To
 * be repeated until none is: an entity that is being saved queues its next change afterwards. */
bool entities_hurry(struct entities *es, uint64_t since_ns);
/* Refuses calls that wait for an entity, and letters to those that have to start: they have not
 * been executed. all: letters that wait for the turn of an active entity, too. */
void entities_refuse_waiting(struct entities *es, bool all);
/* Returns whether no change waits, and nothing is asked of the store, warming aside: see
 * warm_is_out. */
bool entities_are_persisted(const struct entities *es);
/* Changes wait, and nothing is on its way: their partitions are not ours at present. */
bool save_waits_for_partitions(const struct entities *es);
/* Returns whether callbacks are still to run for what has come: those of slow kinds, or of kinds
 * whose workers are asked. */
bool entities_are_behind(const struct entities *es);
/* Ends the entities, of which all are persisted. What they are behind with is refused. */
void entities_end(struct entities *es);

/* ---- entities that are held back ---- */

/* Returns why calls of a kind are refused on this node at present; "": they are not. */
const char *breaker_why(const struct kind *k);
/* Lets all calls of a kind through again. False: this node did not hold it back. */
bool breaker_release(struct entities *es, struct troupe_bytes kind);

/* An entity that is quarantined here because it has crashed too often. */
struct quarantined {
    struct troupe_bytes kind, id, why; /* in the entity: valid until the next step */
    uint32_t crashes;
    uint64_t age_ms, left_ms;
};

/* Lists up to `max` quarantined entities. Returns how many. */
size_t entities_list_quarantined(const struct entities *es, struct quarantined *all, size_t max);
/* Releases an entity: its next call is executed, whatever it is quarantined for, unless the store
 * says otherwise. False: it was not quarantined for its crashes. */
bool entities_release(struct entities *es, struct troupe_bytes kind, struct troupe_bytes id);

/* How long the calls of an entity are still refused that has ended a node, as the store tells. 0:
 * not any more. BLAME_FOR_EVER: until it is released, or its kind has another version. */
#define BLAME_FOR_EVER UINT64_MAX
uint64_t blame_left_ms(const struct entities *es, struct troupe_bytes kind,
                       const struct store_blame *blame);

/* Takes the answers to what entities have asked others, and returns the other replies. */
struct runtime_request *entities_take_answers(struct entities *es, struct runtime_request *replies);
/* The callbacks of kinds whose handlers run in a worker: for worker_hello_read. */
extern const struct troupe_kind errand_callbacks;

/* ---- what others may ask ---- */

uint64_t entities_resident(const struct entities *es);
uint64_t entities_dirty(const struct entities *es);
/* Returns how much memory an entity takes, on average and by estimate. */
uint64_t entities_bytes_each(const struct entities *es);
/* Fills in all figures of entities, rows and memory. */
void entities_stats(const struct entities *es, struct runtime_stats *stats);

/* So many messages that wait for one entity are a crowd, and it is named; "": there was none in the
 * last minute or two. */
enum { ENTITIES_CROWD = 500 };
const char *entities_crowded(const struct entities *es);

/* Returns who had the last locked row that was found, as long as there are any; else "". */
const char *entities_locked_by(const struct entities *es);
/* Returns for how long there have been locked rows; 0: there are none. */
uint64_t entities_locked_ms(const struct entities *es);
/* Returns who has locked the row for which the message's entity waits, or NULL. Valid until the
 * next step. */
const char *entities_why_locked(const struct entities *es, const struct message *m);
/* Returns for how long the store may still remove the message's entity, as nobody knows what has
 * become of a purge; else 0. */
uint32_t entities_purge_left_ms(const struct entities *es, const struct message *m);

/* Returns whether a load is wanted of the store: see store_wants. */
bool load_is_wanted(const struct entities *es);
/* Returns when the oldest load under way was sent; 0: there is none. */
uint64_t load_sent_ns(const struct entities *es);
bool save_is_out(const struct entities *es);
/* Returns when the oldest save under way was sent; 0: there is none. */
uint64_t save_sent_ns(const struct entities *es);
/* Returns whether another commit than this one is tried again and again. */
bool save_fails_besides(const struct entities *es, const struct store_request *request);
/* Returns when something should have been saved that is not: a change within its kind's interval, a
 * commit that is waited for at once. 0: nothing waits. */
uint64_t save_due_ns(const struct entities *es);
/* Returns whether the store is being asked which entities were in use. */
bool warm_is_out(const struct entities *es);
/* Returns whether the store is being asked about rows of tables that are behind. */
bool behind_is_out(const struct entities *es);
/* Returns entity, table and reason, if rows of kinds->all[kind] have been refused for a minute;
 * else "". Valid until the next step. */
const char *behind_refusal(const struct entities *es, size_t kind);

/* ---- who watches the messages between entities: a test of kinds ---- */

struct entities_watch {
    void *data;
    /* An entity wants to send; known: the node has that kind with that method. What it returns, if
     * not 0, is what the entity is told, and nothing is sent. */
    int (*sends)(void *data, struct troupe_bytes kind, struct troupe_bytes id,
                 struct troupe_bytes method, bool known);
    /* A letter leaves its entity. True: the watch has taken it, to post or to free it. */
    bool (*takes)(void *data, const struct entity *from, struct letter *letter);
    /* A function of troupe/entity.h refuses a callback with rc. Returns what the callback is told.
     * Both texts are static. */
    int (*refuses)(void *data, int rc, const char *function, const char *why);
    /* Something has happened to an entity whose kind has no `info`. */
    void (*unheard)(void *data, const char *entity, enum troupe_info_type type);
};

/* ---- the part: all of it is its own ---- */

struct entities {
    const struct self *self;
    struct effects *fx;
    struct calls *calls;
    struct kinds *kinds;
    struct ownership *ownership;
    struct table *partitions;           /* the entities, by partition */
    struct stray *strays;               /* likewise: see planning.h */
    struct lost_versions *lost;         /* by partition: see persist/versions.c */
    struct black_box *box;              /* where callbacks are written down … */
    void *own_box;                      /* … made here if the driver has given none */
    const struct entities_watch *watch; /* NULL in a node */
    struct hot *hot;                    /* what calls cost; NULL: nobody asks. See hot.h */

    /* Entities, by `ready`: to be loaded; to be persisted, with or without somebody who waits for
     * it; to be stopped. */
    struct list load_queue, durable_queue, due_queue, stop_queue;
    uint64_t full_told_ns; /* the log has told of messages without room; 0: never */
    /* Entities whose rows somebody has locked: see locked.c. */
    struct {
        struct list queue; /* by `ready`: those with changes */
        uint32_t n;        /* all of them */
        uint64_t retry_ns; /* no save of them before */
        uint64_t told_ns;  /* since then, this many lines about them are in the log */
        uint32_t told_n;
        uint64_t since_ns; /* there have been any; valid while n > 0 */
        char by[128];      /* the holder of the last lock that was found */
    } locked;

    /* See run/runqueue.c: a ring of active entities that have something to do. */
    struct {
        struct entity **ring;
        uint32_t mask, first, end;    /* counted on; a place is that number and the mask */
        const struct entity *timed;   /* the entity whose callback is being timed, or NULL */
        uint64_t began_ns, second_ns; /* the callback; the second in which slow ones are counted */
    } runqueue;

    /* See errand.h. */
    struct workers *workers;
    struct list worker_queue; /* entities that look for what is next */
    struct worker_entity
        *worker_entity;       /* of the entity that runs; NULL: none does, or it has ended */
    struct list questions;    /* see errands/ask.c */
    uint64_t errands_written; /* errands that were written, so far */
    uint32_t saved_version;   /* of the state that is being started from */

    struct load_batch *loads; /* loads_in_flight_max of them */
    uint32_t loads_came_n;    /* of these: the store has answered, not all is started */
    uint64_t load_retry_ns;   /* no load before */
    uint32_t load_failures;   /* in a row */
    uint32_t load_batch_size; /* keys of one request at most: see persist/batch_size.c */
    struct save_batch *saves; /* saves_in_flight_max of them */
    uint32_t saves_used;
    bool hurried;             /* saves have become due behind entities_collect */
    uint8_t kinds_held_n;     /* kinds with a tripped breaker */
    bool breaker_stops;       /* entities of some kind are to be stopped */
    uint32_t save_batch_size; /* rows of one request at most: see persist/batch_size.c */
    struct warm *warm;
    struct tables_in *tables_in; /* see tables_in.h */
    struct behind *behind;       /* see tables_out.h */
    struct keepers *keepers;     /* see keeper.h */
    struct purge *purges;        /* see purge.h */
    struct trailing *trailing;   /* see trail.h; NULL: the node has no trail */
    struct copies *copies;       /* see copies.h */
    struct arena record_arena;   /* of the last record that was made */
    uint64_t doubt_ns; /* when the store last did not say what became of a change; 0: never */
    uint64_t
        doubted_ns; /* when replies from before a failover were given up: see persist/resave.c */

    uint32_t callbacks;   /* under way, one inside the other: save within $get */
    struct arena scratch; /* of one callback */
    uint64_t next_call_id;
    char name[NAME_KIND_BYTES_MAX + 2 + NAME_ID_BYTES_MAX]; /* see entity__name */

    /* Figures. */
    uint64_t resave_n;           /* entities that are being written again */
    uint32_t woken_n;            /* entities with the mark `woken` */
    uint32_t sends_out_n;        /* durable sends under way */
    uint64_t reminded_n, sent_n; /* reminders that were done, durable sends that were executed */
    uint64_t warmed_n;           /* entities that were started before anybody asked for them */
    uint64_t tables_given_n;     /* states that were saved with their JSON */
    uint64_t entities_n, dirty_n, loading_n, quarantined_n, entity_bytes;
    uint64_t crashes_n, rows_saved_n, rows_loaded_n;
    uint64_t evicted_n, quarantines_n, blamed_n, commit_failures_n;
    uint64_t refused_entities_n, refused_memory_n; /* see evict__refuse */
    struct histogram commits;                      /* how long they took, in µs */
    struct {
        uint64_t minute; /* that `highest` is of; `before` is of the one before it */
        uint32_t highest, before;
        char name[NAME_KIND_BYTES_MAX + 2 + 256]; /* for whom ENTITIES_CROWD have waited last */
    } crowd;                                      /* the longest mailbox */
    uint64_t commit_us;
    uint64_t committed_ns; /* when the commit was sent that the store has answered last */
    uint64_t rows_per_s;   /* persisted, smoothed: how long a backlog will take */
    uint32_t unwritten_n;  /* entities with the mark `unwritten` */
};

/* ---- inline, for speed ---- */

/* Returns the partition's table, for a walk over its entities: see table_slots. */
static inline struct table *entities_table(const struct entities *es, uint32_t pid)
{
    return &es->partitions[pid];
}

/* Have the processor fetch the entities of messages that will be delivered soon: see table.h. First
 * each message's slot, then up to PREFETCH_GROUP messages together. */
static inline void entities_prefetch_slot(const struct entities *es, const struct message *m)
{
    table_prefetch_slot(&es->partitions[m->pid], m->hash);
}
enum { PREFETCH_GROUP = TURN_GROUP };
void entities_prefetch(const struct entities *es, struct message *const *group, size_t n);

#endif
