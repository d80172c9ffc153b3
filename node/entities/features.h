/* All that the core knows of its features. The core includes no other header of theirs.
 *
 * Each feature fills in a struct feature, in its file feature.c, and node/runtime/wire.c lists
 * them. The core calls these operations for all features alike. Where it needs one particular
 * feature at one particular place, as on the path of a call, it calls a function directly. The
 * second part of this header declares those. changes.h has the other direction. */
#ifndef TROUPE_NODE_ENTITIES_FEATURES_H
#define TROUPE_NODE_ENTITIES_FEATURES_H

#include "node/entities/changes.h"

enum entity_input : uint8_t; /* see run/admit.h */
enum snapshot_use : uint8_t; /* see snapshot.h */
struct invocation_result;
struct failure;
struct json_text;
struct save_batch;
struct snapshot;

/* Runs the built-in method of ctx->m, and closes the context, usually by handler__conclude. */
typedef void (*built_in_cb)(struct troupe_ctx *ctx);
/* Runs a call's handler, or what takes its place. Returns the outcome. */
typedef int (*limit_run_cb)(struct troupe_ctx *ctx, struct message *m, struct troupe_bytes payload);

struct feature_method {
    uint16_t method; /* enum built_in_method */
    built_in_cb run;
};

#define FEATURE_METHODS(...) ((const struct feature_method[]){__VA_ARGS__, {0}})

/* Any operation may be NULL. Those that return an int return 0 or an error. */
struct feature {
    /* ---- the node ---- */

    /* Allocates the feature's state. Memory from es->self->arena need not be freed. */
    int (*init)(struct entities *es);
    /* The node is closing. `detach` runs before the entities are freed, and lets go of them.
     * `close` runs afterwards. Both also run if `init` has failed or has not run. */
    void (*detach)(struct entities *es);
    void (*close)(struct entities *es);
    /* Continues work that had to wait, at the end of each turn. It may run callbacks. */
    void (*resume_work)(struct entities *es);
    /* Both run at each collect. Changes made in the first share the collect's saves. */
    void (*before_saves)(struct entities *es);
    void (*after_saves)(struct entities *es);
    /* Returns when the feature needs the next collect, by the monotonic clock, or UINT64_MAX. */
    uint64_t (*next_ns)(const struct entities *es);
    /* Returns whether it needs another turn immediately. */
    bool (*has_work)(const struct entities *es);
    /* Returns whether a node that stops has to wait, for example for a store request. */
    bool (*is_busy)(const struct entities *es);
    /* Fills in the feature's figures, from which the metrics are made. */
    void (*stats)(const struct entities *es, struct runtime_stats *stats);
    /* Notes that the node has begun to serve a partition, or serves it again. */
    void (*gained)(struct entities *es, uint32_t partition_id);

    /* ---- an entity's snapshot: see snapshot.h ---- */

    /* `prepare` may still change what other features store. Then `take` fills in the feature's own
     * part. Neither runs for an entity without `extra`, unless its kind has a map. */
    int (*prepare)(struct entities *es, struct entity *e, enum snapshot_use use);
    int (*take)(struct entities *es, struct entity *e, enum snapshot_use use, struct arena *arena,
                struct snapshot *s);
    /* Reads the part, which may be empty. Runs at each start of an entity, before the kind's. */
    int (*load)(struct entities *es, struct entity *e, const struct snapshot *s,
                enum snapshot_use use);
    const char *part; /* with `load`: the plural noun for the part in an error */

    /* ---- a transaction's savepoint: see rollback/savepoint.h ---- */

    /* Keeps what a rollback needs besides the snapshot. *mark is NULL at first. */
    int (*mark)(struct entity *e, struct arena *arena, void **mark);
    /* Returns to the snapshot and the mark, which may be NULL, and removes the mark. */
    int (*roll_back)(struct entities *es, struct entity *e, const struct snapshot *s, void *mark);
    /* Removes a mark that is not NULL, and keeps the changes since. */
    void (*unmark)(void *mark);

    /* ---- an entity's saves ---- */

    /* Returns whether the changes of an entity with `extra` should be saved at once. */
    bool (*is_urgent)(const struct entity *e);
    /* The store has committed the row. `written` runs first, even for a crashed or dropped entity.
     * `saved` runs only for one that had its state then, after its gate has opened. */
    void (*written)(struct entities *es, struct entity *e, const struct store_row *row);
    void (*saved)(struct entities *es, struct entity *e, const struct store_row *row);

    /* ---- an entity's end; both run only for an entity with `extra` ---- */

    /* The entity loses its state: it stops, crashes, moves or is purged. It may be loaded again. */
    void (*forget)(struct entities *es, struct entity *e);
    /* The entity is freed, after `forget`. */
    void (*free)(struct entity *e);

    /* The feature's built-in methods (common/base/built_in.h), made by FEATURE_METHODS. */
    const struct feature_method *methods;
};

enum { FEATURES_MAX = 16 };

/* Runs the next statement with `f` set to each feature that has the operation, in the list's order.
 */
#define EACH_FEATURE(es, f, operation)                                                             \
    for (const struct feature *const *f##_at = (es)->features, *f; (f = *f##_at) != NULL;          \
         f##_at++)                                                                                 \
        if (f->operation != NULL)
/* The position of that feature in the list. */
#define FEATURE_INDEX(es, f) (f##_at - (es)->features)

static inline uint64_t earlier_ns(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* ---- node/workers: kinds whose callbacks run in another process ---- */

extern const struct feature workers_feature;

extern const struct state_format format_worker; /* see format/format.h */

/* Returns whether this `info` callback needs a worker's result that has not arrived. If so, makes
 * the callback the entity's next invocation. */
bool invocations__has_to_ask(struct entities *es, struct entity *e, const struct troupe_info *info,
                             struct info_origin origin);
/* Returns whether the `info` callback can run now. Call this before dequeuing a timer, reminder or
 * event: on false, the input must stay queued until the worker has answered. */
static inline bool invocations__may_tell(struct entities *es, struct entity *e,
                                         const struct troupe_info *info, struct info_origin origin)
{
    return es->kinds->all[e->kind].worker == NULL || !invocations__has_to_ask(es, e, info, origin);
}
/* Schedules a worker's entity to process its next input at the end of the node's turn. */
void invocations__want(struct entities *es, struct entity *e);
/* Puts a message back at the front of the mailbox until the worker has answered. Returns
 * false if too many messages wait; the message is then refused. */
bool invocations__keep(struct entities *es, struct entity *e, struct message *m);
/* Returns whether the entity has an invocation outstanding, or is scheduled by invocations__want.
 */
bool invocations__is_busy(const struct entities *es, const struct entity *e);
/* Returns the number that the worker uses for the current call's deferred reply. Returns 0 for a
 * kind in C, where the node chooses the number. */
uint64_t invocations__deferred_number(const struct troupe_ctx *ctx);
/* Returns whether the feature is running this entity's input now: see WAIT_WORKER. */
bool invocations__is_running(const struct entities *es, const struct entity *e);
/* Returns whether any entity waits for a worker. */
bool invocations__are_pending(const struct entities *es);
/* Recalls the entity's invocation, and returns its messages to routing, because a handoff cannot
 * wait. The next owner repeats the invocation. */
void invocations__give_up(struct entities *es, struct entity *e);
/* Returns whether the message would deadlock: the entity awaits an answer in the same call
 * chain. */
bool invocations__is_circle(const struct entities *es, const struct entity *e,
                            const struct message *m);
/* Returns the name of the worker's callback that is due before any call, such as "start", or NULL.
 */
const char *invocations__todo_name(const struct entities *es, const struct entity *e);
/* Returns whether the worker's handler has succeeded. r may be NULL. */
bool invocations__has_worked(const struct invocation_result *r);
/* Sets the failure's class, frame and stack from the worker's result. */
void invocations__describe_exception(const struct invocation_result *r, struct failure *f);
/* Returns whether a list of watchers can go to the entity's worker now. If not, the table is being
 * read, and the list will be requested again; or the worker does not declare `watchers_table`. */
bool announced__are_known(struct entities *es, struct entity *e);
/* Writes the member "table" of a worker's request, for a list of so many bytes. Requires that
 * announced__are_known has just returned true. */
void announced__put(struct entities *es, const struct entity *e, size_t list_bytes,
                    struct json_text *t);
/* Frees the watchers that were read, and abandons a read. */
void announced__forget(struct entity *e);

/* ---- node/transactions: changes of several entities in one commit ---- */

extern const struct feature transactions_feature;

/* Runs the context's message as a participant, or begins the transaction of $transaction if `run`
 * is NULL. Closes the context. */
void locks__run(struct troupe_ctx *ctx, limit_run_cb run, enum entity_input input);
/* Takes a message that must not run: one behind a wait queue, or a call that only loads its entity.
 * Returns whether it has. */
bool locks__intercept(struct entities *es, struct entity *e, struct message *m,
                      enum entity_input input);
/* Returns whether the first message of a locked entity may run on top of its batch now. */
bool locks__admits_next(const struct entities *es, const struct entity *e);
/* Counts a message that has entered the mailbox of a locked entity, and moves a participant's call
 * forward. */
void locks__queued(struct entities *es, struct entity *e, struct message *m);
/* Notes that the message has become the first of the mailbox. */
void locks__note_first(struct entity *e, const struct message *m);
/* Moves waiting messages to the front of the mailbox, behind the calls of participants. */
void locks__put_first(struct entities *es, struct entity *e, struct list *messages);
/* Returns whether the entity's lock waits, through a participant's `ask`, for this message. */
bool locks__is_circle(const struct entity *e, const struct message *m);
/* Returns whether only its kind's tables can have made the call a transaction: maps/out_refuse.c.
 */
bool locks__is_for_tables(const struct entities *es, const struct message *m);
/* Makes the running participant refuse, whatever its callback returns. `why` is copied. */
void locks__spoil_with(struct troupe_ctx *ctx, struct rpc_error error);
/* Detaches the lock of an entity that loses its state. */
void lock__lose(struct entities *es, struct entity *e);
/* Moves the messages of the mailbox that must not overtake a wait queue into it. */
void wait_queues__take_later_calls(struct entities *es, struct entity *e);
/* Ends the waits of a frozen partition's messages, which later ones would otherwise overtake at the
 * next owner. Returns false while a worker has a later call of one of them. */
bool wait_queues__return_partition(struct entities *es, uint32_t partition_id);
/* Returns the error with which the running participant has to refuse, or NULL. */
const struct rpc_error *locks__why_spoiled(const struct troupe_ctx *ctx);
/* Returns whether a lock keeps a change made at or before since_ns out of the save queues. */
bool locks__hide_change(const struct entities *es, uint64_t since_ns);

/* ---- node/access: the policies of kinds ---- */

extern const struct feature access_feature;

/* Returns whether a policy may have a say about the message. */
static inline bool guard__applies(const struct kind *k, const struct message *m)
{
    return __builtin_expect(k->is_protected || (m->access & ACCESS_NEEDS_POLICY) != 0, 0);
}
/* Refuses a message that no role could allow, before its entity is loaded. Returns whether it has.
 */
bool guard__refuses(struct entities *es, struct message *m);
enum guard_step {
    GUARD_RUN,
    GUARD_DENY,
    GUARD_TAKEN, /* the message waits or has its answer, and the context is closed */
};

/* Decides the context's message, in the entity's turn. */
enum guard_step guard__check(struct troupe_ctx *ctx);
/* Closes the context, and answers a denied message. Returns whether the message may run. */
bool guard__settle(struct troupe_ctx *ctx, enum guard_step step);
/* Fails the call with its denial, in place of the handler. */
int guard__deny(struct troupe_ctx *ctx, struct message *m, struct troupe_bytes payload);
/* Returns whether the entity was deleted, and strangers must not create it again. */
bool guard__is_reserved(const struct entities *es, const struct entity *e);
/* Answers the call if it needs no turn of the entity. Returns whether it has. */
bool roles__answer_early(struct entities *es, struct message *m);

/* ---- node/plans: reminders and durable sends ---- */

extern const struct feature plans_feature;

/* Resumes the plans of an entity that has become active. Counts a failure for the plan whose
 * callback crashed the entity. Saves a row that a rescue has left with pending changes or with a
 * wake time. */
void planning__resume(struct entities *es, struct entity *e);
/* Consumes a message with `sent`, unless it is a new durable send. Returns whether it has. */
bool planning__intercept(struct entities *es, struct entity *e, struct message *m,
                         enum entity_input input);
/* Takes the reply to a durable send, or the notice that a receipt can go, ahead of the messages in
 * the mailbox. Returns false if it has to wait behind them, or is another message. */
bool planning__take_notice(struct entities *es, struct entity *e, struct message *m);
/* Returns whether the running callback has set a reminder or started a task. */
bool planning__adds_reminder(const struct entity *e);
/* Finishes a callback that changed the plans, received a durable send or deleted the entity: keeps
 * the changes, or undoes them if the handler refused the call. Returns the outcome to use (enum
 * troupe_outcome without TROUPE_STOP). */
int planning__conclude(struct troupe_ctx *ctx, int outcome);
/* Stores the receipt of a durable send that changed the entity, if its status is final. */
void receiving__note(struct troupe_ctx *ctx);
/* Returns the number of the entity's latest durable send. */
uint64_t planning__last_sequence(const struct entity *e);
/* Takes back the running callback's plans, and returns to that number. */
void planning__undo(struct entity *e, uint64_t last_sequence);
/* Returns when to call planning__wake next, by the monotonic clock; UINT64_MAX: never. */
uint64_t planning__next_ns(const struct entities *es, const struct entity *e);
/* Sends due messages and runs one due reminder. Returns true if a reminder was due; the entity may
 * then have been freed. */
bool planning__wake(struct entities *es, struct entity *e);
/* Returns whether an idle entity should stay in memory: sends are in flight or a plan is due soon.
 */
bool planning__is_busy(const struct entities *es, const struct entity *e);
/* Returns whether the entity must stay even if memory is short, because it does not just wait. */
bool planning__is_working(const struct entities *es, const struct entity *e);
/* Makes a save due now if it would record the end of a send. Until then, a failover that the sender
 * does not notice could undo the send for its receiver alone (node/plans/README.md). */
void planning__hurry_sends(struct entities *es, struct entity *e);
/* Makes all sends wait until the current version is saved, as earlier commits may be lost. */
void planning__unsave(struct entity *e);
/* Prepares for a store that may have lost commits of other entities. Repeats the sends whose end is
 * not saved, and keeps the receipts of recent sends. The next save writes the wake row. */
void planning__failed_over(struct entities *es, struct entity *e);
/* Returns whether a reply with this status ends the send, so that the send is not retried. */
bool sending__is_final(enum troupe_status status);
/* Updates the node's totals and e->slowed after a change of the entity's plans or entries. Gives
 * the entity a turn if a waiting message may run now. */
void backlog__review(struct entities *es, struct entity *e);
/* Counts a writing call of a slowed entity. */
void backlog__spend(struct entities *es, struct entity *e);
/* Returns when a slowed entity has to look at its mailbox again; UINT64_MAX: not before a commit.
 */
uint64_t backlog__next_ns(const struct entities *es, const struct entity *e);
/* Returns whether the first message of the mailbox has to wait. */
bool backlog__holds_mailbox(const struct entities *es, const struct entity *e);

/* ---- node/tasks: long work that does not block its entity ---- */

extern const struct feature tasks_feature;

/* Renews the lease for a $task call to a locked entity, and answers without taking the report.
 * Returns false if the call has to wait for the lock instead. */
bool tasks__renew_locked(struct entities *es, struct entity *e, struct message *m);
/* Makes a $task call wait for the end of the entity's lock, outside of the mailbox. Returns false
 * if the entity is not just locked. */
bool tasks__hold_report(struct entities *es, struct entity *e, struct message *m);
/* Leaves *tickets*, which keep their places in the queue, for the tasks of a saved entity that is
 * about to be unloaded. */
void tasks__leave_tickets(struct entities *es, struct entity *e);
/* Drops the tickets of a partition's entities. */
void tasks__drop_partition(struct entities *es, uint32_t partition_id);

/* ---- node/collections: tables and logs that belong to an entity ---- */

extern const struct feature collections_feature;

/* Keeps the callback's writes, or undoes them if the callback has refused. A deletion drops all
 * collections. Returns the outcome to use (enum troupe_outcome without TROUPE_STOP). */
int entries__conclude(struct troupe_ctx *ctx, int outcome);
/* Takes back the running callback's writes. */
void entries__undo(struct troupe_ctx *ctx);
enum gap_remedy {
    GAP_RESEND,  /* lost history records were given up: save again */
    GAP_RELOAD,  /* the store has lost a commit */
    GAP_DAMAGED, /* the stored row does not match its own entries */
};
/* Decides what to do about a row whose collections the store cannot continue. */
enum gap_remedy entries__gap(struct entities *es, struct entity *e, const struct store_row *row);
/* Prepares the first entity of a name after a purge. */
void entries__follow_purge(struct entities *es, struct entity *e);
/* Returns the entity's estimated memory, including its recent changes and cached entries. */
size_t entity__memory(const struct entity *e);
/* Makes room in the window of request ids, by moving some to a collection. Call it before a change
 * is recorded there, or a batch is tried. */
void overflow__make_room(struct entities *es, struct entity *e);
/* Like overflow__make_room during a batch: only lets the window grow. */
void overflow__postpone(const struct entities *es, struct entity *e);

/* ---- node/indexes: rows that queries find ---- */

extern const struct feature indexes_feature;

/* Updates the index rows after `start`, which may change the state. The next save stores both. */
void indexing__started(struct troupe_ctx *ctx);
/* Prepares the index rows if the callback needs new ones and has none. Returns the outcome to use.
 */
int indexing__complete(struct troupe_ctx *ctx, int outcome);
/* Installs the prepared rows. Returns the outcome to record, since new rows need a new version. */
int indexing__record(struct troupe_ctx *ctx, int what);
/* Computes the rows of an offered state of a kind in C. Returns false if the offer is refused. */
bool indexing__compute_offer(struct troupe_ctx *ctx);
/* Returns store_row.index_changed, for an entity of an indexed kind. */
bool indexing__must_write(const struct entity *e);
/* Returns whether the entity has unsaved rows of another revision than the registered one. */
bool unsaved__has_stale_rows(const struct kind *k, const struct entity *e);
/* Returns whether a backfill's $index is the first message that waits. */
bool visit__is_next(const struct entity *e);

/* ---- node/history: records of changes ---- */

extern const struct feature history_feature;

/* Records the noted change, or removes the history of a deleted entity. `what` is the final
 * outcome. No entry may be staged, and e->absent must be as it was before the callback. */
void history__record(struct troupe_ctx *ctx, int what);

/* ---- node/trail: unsaved changes in memory that outlives the process ---- */

extern const struct feature trail_feature;

/* Books the record for a change whose reply waits for no commit. Requires a trail. Returns false if
 * booking fails; the reply must then wait for the commit. */
bool trail__changed(struct entities *es, struct entity *e);
/* Books a rewrite of the record of an entity whose unsaved changes may have been acknowledged.
 * Marks the entity as missing if booking fails. */
void trail__renew(struct entities *es, struct entity *e);
/* Writes the booked records. Requires a trail. Runs the kinds' callbacks, but frees no entity. */
void trail__flush(struct entities *es);
/* Writes the entity's booked record ahead of the others. */
void trail__write_now(struct entities *es, struct entity *e);
/* Frees the entity's record if the store has its version, or else renews its base. Call after
 * e->saved has grown. */
void trail__saved(struct entities *es, struct entity *e);
/* Cancels the booking of an entity whose state is dropped, and frees its record. */
void trail__forget(struct entities *es, struct entity *e);
/* Erases and closes the trail of a stopping node, unless a record or a missing entity remains. */
void trail__end(struct entities *es);

/* ---- node/maps: the application's own tables ---- */

extern const struct feature maps_feature;

/* Intercepts a finished load (row NULL: the store has no row) if the entity must be read from its
 * tables or purged. Returns false if the caller should start the entity normally. */
bool tables_in__takes(struct entities *es, struct entity *e, const struct store_row *row,
                      const struct store_blame *blame, const struct store_mark *mark);
/* Handles the crash of a table-backed entity, if the entity crashed while
 * starting from its rows. Returns whether the crash was handled. */
bool tables_in__takes_crash(struct entities *es, struct entity *e, const char *why);
/* Starts an entity whose rows gave no valid state as a new entity, to run a judge_only $import.
 * `troupe map check` tests a corrected map this way. Other calls are still refused. Returns false
 * if this case does not apply and the caller still owns `m`. */
bool tables_in__start_judge(struct entities *es, struct entity *e, struct message *m);
/* Refuses a message that a table-backed entity cannot run. Returns whether it was refused. */
bool tables_in__refuses(struct entities *es, struct entity *e, struct message *m);
/* Returns whether a $purge must queue at the entity, because its keeper is or may be the tables. */
bool tables_in__guards(const struct entities *es, const struct message *m);
/* Undoes the plans made by a table-backed entity's hook. Returns an outcome that saves nothing:
 * TROUPE_TRANSIENT if that was the outcome, else TROUPE_UNCHANGED. */
int tables_in__conclude(struct troupe_ctx *ctx, int outcome);
/* Returns whether a requested read of a table-backed entity has not been applied yet. */
bool tables_in__is_behind(const struct entities *es, const struct entity *e);
/* Takes over an entity and its warning from a handoff. Queues a read if the entity is or may be
 * table-backed. */
void tables_in__arrived(struct entities *es, struct entity *e, struct troupe_bytes warning);
/* Sends the queued reads of the tables. */
void tables_in__flush(struct entities *es);
/* Forgets why the entity's rows yield no state. */
void tables_in__forget_error(struct entity *e);
/* Returns whether the call runs as a transaction, so that a table can refuse its change. A worker's
 * result must be there.
 */
bool tables_out__transacts(const struct entities *es, const struct entity *e,
                           const struct message *m);
/* Fills in `tables` and `json` of the batch's rows that are about to be sent. `again`: this is a
 * retry, so e->given is not trusted. */
void tables_out__fill(struct entities *es, struct save_batch *b, bool again);
/* Returns whether the maps have changed since the batch was sent, and a row of a kind with a map
 * was sent without JSON. The rows must then be sent again. */
bool tables_out__was_early(const struct entities *es, const struct save_batch *b);
/* Asks the store for the maps' files if they have changed. */
void map_fit__tick(struct entities *es);
/* Returns whether the node is about to receive changed maps. New saves should wait for that. The
 * wait is short: it ends at the first failure or after MAP_FIT_WAIT_MS. */
bool map_fit__is_awaited(const struct entities *es);
/* Returns the entity's warning that its table rows are behind, or NULL. */
const char *rows_warning__of(const struct entity *e);
/* Replaces or removes the warning according to store_row.behind. */
void rows_warning__update(struct entity *e, const char *behind);
/* Adds the entity's warning, if it has one, to the result of a successful durable call. A read
 * gets the warning only if it has asked for that ack level. */
void rows_warning__attach(const struct entities *es, const struct entity *e, struct message *m);
/* Intercepts a call of $keeper, or a message for a table-backed entity (maps/keeper.h). Returns
 * false if the caller must pass the message to handler__run. */
bool keeper__meets(struct entities *es, struct entity *e, struct message *m,
                   enum entity_input input);
/* Stops an entity that is to be given back to its tables, but keeps its memory until the store has
 * answered. Returns false for any other entity. */
bool keeper__takes_stop(struct entities *es, struct entity *e);
/* Returns whether Troupe keeps the entity without need, so that it is soon given back to its
 * tables. It must have no unfinished call, reply or send, and no task that outlives its deletion.
 */
bool keeper__is_provisional(const struct entities *es, const struct entity *e);
/* Marks the entity's current version as provisional. Does nothing if the mark cannot be stored. */
void keeper__loosen(struct entities *es, struct entity *e);
/* Returns when a provisional entity is given back. */
uint64_t keeper__idle_ns(const struct entity *e);

/* ---- node/ops: purge, import and profile ---- */

extern const struct feature ops_feature;

/* Runs a $purge call. This node must own the partition. */
void purge__run(struct entities *es, struct message *m);
/* Returns whether a purge of the entity is in flight or in doubt; the entity must not be loaded
 * then. When the doubt ends, the feature loads the entity if calls wait. */
bool purge__holds(const struct entities *es, const struct entity *e);
/* Sets e->purged for an entity that is about to start from `row` (NULL: no row). If set, refuses
 * the other entities' messages in the mailbox. Returns true if no reason to start remained and the
 * entity was freed. */
bool purge__keeps_away(struct entities *es, struct entity *e, const struct store_row *row,
                       bool marked);
/* Refuses another entity's message that would recreate the active entity `e`, or take it from its
 * tables. Call only if e->purged is set. Returns whether the message was refused. */
bool purge__refuses(struct entities *es, const struct entity *e, struct message *m);
/* Adds the cost of a finished handler. begun_ns is its start by turn_clock_ns. */
void hot__note(struct entities *es, const struct entity *e, uint8_t method, size_t bytes,
               uint64_t begun_ns);
/* Starts the profile of costs, or extends it. Returns NULL if out of memory or if the driver has no
 * clock_ns. */
struct hot *entities_watch_costs(struct entities *es);

#endif
