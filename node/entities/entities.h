/* Runs entities, much as OTP runs processes. An entity starts on first use, handles one message at
 * a time, is saved in batches, stops when idle and restarts after a crash. An entity moves to
 * another node, or is lost, together with its partition.
 *
 * An entity runs only while this node owns its partition (es->ownership) and the node's phase
 * allows serving. Otherwise the entity and its messages wait until the partition is resumed or
 * dropped. node/ownership and node/handoff decide that, and call the partition_* functions. When
 * the store rejects a save because another node owns the partition, this module makes the upcall
 * `fenced`.
 *
 * Only this module calls the callbacks of kinds. A callback may free any entity, so higher layers
 * must not keep pointers to entities.
 *
 * "Step" and "collect" are the calls of the node's event loop (node/runtime/runtime.h). A "turn" of
 * the node is all steps up to the next collect. */
#ifndef TROUPE_NODE_ENTITIES_H
#define TROUPE_NODE_ENTITIES_H

#include "cluster/ownership.h"
#include "common/base/black_box.h"
#include "node/calls/calls.h"
#include "node/effects/overlap.h"
#include "node/entities/table.h"
#include "node/kinds/kinds.h"
#include "peer.pb-c.h"

struct entities;
struct entity;

/* Initializes a zeroed struct in which node/runtime/wire.c has set the parts below and the
 * features. The configuration must have been read. Returns 0 or an error such as
 * TROUPE_ENOMEM; call entities_close in either case. */
int entities_init(struct entities *es);
/* Frees all entities without saving them. No store request may complete after this call. */
void entities_close(struct entities *es);

/* ---- messages and timers ---- */

/* Delivers a message in a partition that this node owns. The message is run, queued or refused. */
void entities_deliver(struct entities *es, struct message *m);
/* Delivers a message in a frozen partition, if the entity is active and may still run. Returns
 * false if the message was not consumed. */
bool entities_deliver_frozen(struct entities *es, struct message *m);
/* Delivers a topic's event to a subscribed entity. If the entity can neither run nor queue the
 * event, the event is counted as missed. */
void entities_hear(struct entities *es, struct message *m);
/* Returns whether the message's entity is in memory and active. */
bool entities_have_active(const struct entities *es, const struct message *m);
/* Handles an expired timer of type TIMER_ENTITY or TIMER_OUTCALL. */
void entities_fire(struct entities *es, struct timer *timer);
/* Starts loaded entities, sends workers' calls and serves the run queue. Call last in each turn. */
void entities_go_on(struct entities *es);
/* Returns whether work is left that needs another turn immediately. */
bool entities_have_work(const struct entities *es);
/* Stops the entities that were asked to stop and have nothing to save. Call after each step. */
void entities_reap(struct entities *es);

/* ---- at each collect ---- */

/* Sends due saves, queued loads and invocations. Evicts entities if the node is over its limits. */
void entities_collect(struct entities *es);
/* Writes trail records for changes since entities_collect, and sends saves that became urgent. Call
 * after the last callback of a collect and before its replies are taken. */
void entities_before_replies(struct entities *es);
/* Returns when the next collect has work to do, or UINT64_MAX if nothing is scheduled. */
uint64_t entities_next_ns(const struct entities *es);

/* ---- partitions ---- */

/* Schedules warming: loads the partition's recently saved entities before they are called. For an
 * owned partition that has no entities in memory. */
void entities_warm(struct entities *es, uint32_t partition_id);
/* Resumes the loads, saves and invocations of a partition that this node may serve again. */
void partition_resume(struct entities *es, uint32_t partition_id);
/* Quiesces a frozen partition for a handoff. Returns true once no entity has a load, save, message
 * or call in progress. Times out the entities' calls made at or before waited_ns, and recalls their
 * invocations. With waited_ns 0, calls and invocations keep running. */
bool partition_rest(struct entities *es, uint32_t partition_id, uint64_t waited_ns);
/* Saves the changes of a frozen partition that must not move unsaved: a trail record is
 * valid only in its own epoch, which the move ends. Call repeatedly until the result is true. */
bool partition_save(struct entities *es, uint32_t partition_id);
/* Returns whether a locked or unwritable row blocks the partition's handoff, because an output or
 * partition_save waits for the row's commit. */
bool partition_is_held(const struct entities *es, uint32_t partition_id);
/* Drops the entities of a lost partition. Outputs that wait for a commit fail, and unsent replies
 * from these entities become UNKNOWN. uncertain: an unconfirmed change may have been saved, so the
 * waiting outputs fail with UNKNOWN instead of ABORTED. */
void partition_drop(struct entities *es, uint32_t partition_id, bool uncertain);
/* Drops the entities of a partition after a handoff, which has transferred their memory. Unsent
 * replies from these entities stay valid. */
void partition_drop_moved(struct entities *es, uint32_t partition_id);
/* Drops the partition's loading and quarantined entities, except those that are changing their
 * keeper. Their messages return to routing. */
void partition_drop_stateless(struct entities *es, uint32_t partition_id);
/* Return the number of the partition's entities in memory, and their estimated memory use. */
uint32_t partition_entities(const struct entities *es, uint32_t partition_id);
uint64_t partition_bytes(const struct entities *es, uint32_t partition_id);
/* Returns the partition's table, for iterating over its entities: see table_slots. */
struct table *entities_table(const struct entities *es, uint32_t partition_id);

/* ---- images: snapshots of entities for a handoff ---- */

/* Returns an image of an active entity, allocated in the arena. The partition must be at rest.
 * Returns NULL if out of memory or if the state cannot be captured. */
Troupe__Peer__Entity *image_capture(struct entities *es, struct arena *a, struct entity *e);
/* Returns whether the next owner can load the entity from the store without losing anything. */
bool image_may_be_left(const struct entity *e);
/* Sets *partition_id to the image's partition. Returns false for an unknown kind or an invalid id.
 */
bool image_find_partition(const struct entities *es, const Troupe__Peer__Entity *from,
                          uint32_t *partition_id);
/* Creates an entity from an image, in a partition that this node does not own yet. No handler runs
 * before partition_resume. Returns false on failure; the entity remains in the table if only its
 * timers or deferred replies could not be restored. */
bool image_build(struct entities *es, const Troupe__Peer__Entity *from);

/* ---- after a failover of the store ---- */

/* Begins to check whether the store has lost commits: see persist/check.h. */
void entities_failed_over(struct entities *es);
/* Returns whether that check is running. The node must not serve meanwhile. */
bool entities_are_checking(const struct entities *es);

/* ---- shutdown ---- */

/* Makes all unsaved changes due now. */
void entities_persist_all(struct entities *es);
/* Makes all changes due, and returns whether a change made at or before since_ns is unsaved. Call
 * repeatedly until the result is false: an entity with a save in flight queues its next change only
 * afterwards. */
bool entities_hurry(struct entities *es, uint64_t since_ns);
/* Refuses messages in mailboxes with TROUPE_UNAVAILABLE; they have not been executed. Unless `all`
 * is set, an active entity keeps its letters, and all messages if its kind runs in a worker. */
void entities_refuse_waiting(struct entities *es, bool all);
/* Returns whether all changes are saved and no load, check, purge or change of keeper is in flight.
 * Ignores the warming query: see warm_is_out. */
bool entities_are_persisted(const struct entities *es);
/* Returns whether changes are unsaved while no save is in progress. During shutdown this means that
 * the node does not own their partitions at present. */
bool save_waits_for_partitions(const struct entities *es);
/* Returns whether callbacks are still pending in the run queue or for workers. */
bool entities_are_behind(const struct entities *es);
/* Stops and frees all entities, which must be saved. Refuses the messages in their mailboxes. */
void entities_end(struct entities *es);

/* ---- circuit breakers and quarantine ---- */

/* Returns why the kind's circuit breaker on this node has tripped, or "" if it has not. */
const char *breaker_why(const struct kind *k);
/* Resets the kind's circuit breaker. Returns false if the breaker had not tripped. */
bool breaker_release(struct entities *es, struct troupe_bytes kind);

/* An entity that this node has quarantined, as listed for operators. */
struct quarantined {
    struct troupe_bytes kind, id, why; /* borrowed from the entity until the next step */
    uint32_t crashes;
    uint64_t age_ms, left_ms;
};

/* Lists up to `max` quarantined entities, except blamed ones. Returns the number listed. */
size_t entities_list_quarantined(const struct entities *es, struct quarantined *all, size_t max);
/* Ends an entity's quarantine, so that the next call loads it. A blame record in the store still
 * applies. Returns false if the entity was not quarantined, or was quarantined by blame. */
bool entities_release(struct entities *es, struct troupe_bytes kind, struct troupe_bytes id);

/* blame_left_ms returns how much longer calls are refused for an entity that has killed a node's
 * process, according to the store's blame record. 0: calls are allowed. BLAME_FOR_EVER: until an
 * operator releases the entity or the kind's version changes. */
#define BLAME_FOR_EVER UINT64_MAX
uint64_t blame_left_ms(const struct entities *es, struct troupe_bytes kind,
                       const struct store_blame *blame);

/* ---- statistics and health ---- */

enum { LOSS_NAMES_BYTES = 1536 }; /* of entity names in one log line */

/* Entities that have lost acknowledged changes: see persist/losses.c. */
struct change_losses {
    uint64_t total_n;
    uint64_t reverted_n; /* of total_n: the store has lost their commits */
    /* The latest loss. The name is "" if it is unknown. */
    uint64_t last_ns;
    const char *last_why;
    char last_name[NAME_KIND_BYTES_MAX + 2 + NAME_ID_BYTES_MAX];
    /* The next log line. */
    uint64_t next_log_ns, unlogged_n, named_n;
    const char *unlogged_why;
    char names[LOSS_NAMES_BYTES];
};

const struct change_losses *entities_losses(const struct entities *es);

uint64_t entities_resident(const struct entities *es);
uint64_t entities_dirty(const struct entities *es);
/* Returns the estimated average memory per entity. */
uint64_t entities_bytes_each(const struct entities *es);
/* Fills in the statistics on entities, rows and memory. */
void entities_stats(const struct entities *es, struct runtime_stats *stats);
/* Counts the end of a commit that was sent at sent_ns. */
void entities_count_commit(struct entities *es, uint64_t sent_ns, bool worked);

/* entities_crowded returns the name of the last entity whose mailbox grew to ENTITIES_CROWD
 * messages, or "" if no mailbox was that long in the current or the previous minute. */
enum { ENTITIES_CROWD = 500 };
const char *entities_crowded(const struct entities *es);
/* Returns the last entity that evicted an idempotency key early. Returns NULL if there is none, or
 * if the entity's request window has passed since. */
const char *entities_evicting_keys(const struct entities *es);

/* Returns the holder of the last row lock found, or "" if no row is locked. */
const char *entities_locked_by(const struct entities *es);
/* Returns for how long at least one row has been locked, or 0 if no row is locked. */
uint64_t entities_locked_ms(const struct entities *es);
/* Returns the holder of the last row lock found if the row of the message's entity is locked;
 * otherwise NULL. The text is valid until the next step. */
const char *entities_why_locked(const struct entities *es, const struct message *m);

/* Returns whether a load is queued or in progress: see struct store_wants. */
bool load_is_wanted(const struct entities *es);
/* Returns when the oldest load in flight was sent, or 0 if there is none. */
uint64_t load_sent_ns(const struct entities *es);
bool save_is_out(const struct entities *es);
/* Returns when the oldest save in flight was sent, or 0 if there is none. */
uint64_t save_sent_ns(const struct entities *es);
/* Returns whether a save other than `request` has failed and is being retried. */
bool save_fails_besides(const struct entities *es, const struct store_request *request);
/* Returns the earliest deadline of an unsaved change, or 0 if there is none. A durable change is
 * due immediately; any other change is due within its kind's persist interval. */
uint64_t save_due_ns(const struct entities *es);
/* Returns whether a warming query is in flight. */
bool warm_is_out(const struct entities *es);

/* ---- hooks through which the test kit observes entities ---- */

struct entities_watch {
    void *data;
    /* Called before an entity sends a message. known: this node has the kind and the method. A
     * non-zero result cancels the send and is returned to the entity. */
    int (*sends)(void *data, struct troupe_bytes kind, struct troupe_bytes id,
                 struct troupe_bytes method, bool known);
    /* Called when a letter leaves its entity. True: the hook now owns the letter, and must post or
     * free it. */
    bool (*takes)(void *data, const struct entity *from, struct letter *letter);
    /* Called when a function of troupe/entity.h fails with rc. Returns the code that the entity's
     * callback gets. Both strings are static. */
    int (*refuses)(void *data, int rc, const char *function, const char *why);
    /* Called when an `info` callback is due but the entity's kind has none. */
    void (*unheard)(void *data, const char *entity, enum troupe_info_type type);
    /* Called when a callback in a transaction has succeeded. `method` is "" for a reminder. Another
     * result than TROUPE_OK makes the participant refuse after all; TROUPE_INTERNAL crashes it. May
     * be NULL. */
    enum troupe_status (*participates)(void *data, const char *entity, const char *method);
};

/* ---- run/prefetch.c ---- */

enum { PREFETCH_GROUP = TURN_GROUP };
/* Prefetches up to PREFETCH_GROUP entities that will be called soon. Changes nothing. */
void entities_prefetch(const struct entities *es, const uint64_t *hashes, size_t n);

#endif
