/* What the files of this folder share. */
#ifndef TROUPE_NODE_OPS_IMPL_H
#define TROUPE_NODE_OPS_IMPL_H

#include "node/ops/ops.h"

#include "node/entities/entities_state.h"
#include "proto/pack.h"
#include "status.pb-c.h"
#include "telemetry.pb-c.h"

/* A method of $node for which the store is asked. */
struct node_answer {
    enum store_op op;
    /* Fills in the request. False: the call has been answered, and nothing is asked. */
    bool (*begin)(struct ops *ops, struct message *m, struct store_request *request);
    /* The answer to the call, in the arena; NULL data: out of memory. */
    struct troupe_bytes (*pack)(struct ops *ops, const struct store_request *request,
                                struct arena *arena);
    /* In place of pack, for a method that changes something: notes what the store has done, and
     * answers the call. m NULL: nobody waits for the answer any more. */
    void (*done)(struct ops *ops, struct message *m, const struct store_request *request);
    /* In place of pack: a second query, whose `begin` finds the first one's result in the request.
     */
    const struct node_answer *next;
};

extern const struct node_answer ops__history, ops__owners, ops__drain, ops__undrain,
    ops__forget_kind, ops__evict, ops__quarantine, ops__release, ops__planned, ops__forget,
    ops__list, ops__saved_entities, ops__export, ops__maps, ops__sweep;

/* ---- ops.c ---- */

/* Returns whether people need not hear of the node: an operator has said so, or its name was
 * generated and its lease is over. */
bool ops__is_forgotten(const struct node_info *n);

/* Forgets kept answers: an operator has changed something, which is to show at once. */
static inline void ops__changed(struct ops *ops)
{
    for (size_t i = 0; i < NODE_METHODS_MAX; i++)
        ops->cached[i].packed = troupe_bytes(NULL, 0);
}

/* ---- access.c ---- */

/* Answers the call, once the roles have arrived. */
void ops__access(struct ops *ops, struct message *m);

/* ---- busy.c ---- */

/* Adds what keeps the node busy, if something does. */
void ops__tell_busy(const struct ops *ops, struct health_conditions *list);

/* ---- holds.c ---- */

/* Answers `abandon`. */
void ops__abandon(struct ops *ops, struct message *m);
/* Returns the node's trail and the holds that it has met, in the arena; NULL: out of memory. */
Troupe__Rpc__NodeCopies *ops__copies(const struct ops *ops, const struct runtime_stats *stats,
                                     struct arena *arena);

/* ---- diagnose.c ---- */

/* Adds all that is wrong, by the figures of the status. */
void ops__diagnose(const struct ops *ops, const Troupe__Rpc__NodeStatus *status,
                   struct health_conditions *list);

/* ---- failures.c: each answers the call ---- */

void ops__failures(struct ops *ops, struct message *m);
void ops__failure_counts(struct ops *ops, struct message *m);

/* ---- kinds.c ---- */

struct troupe_bytes ops__kinds(struct ops *ops, struct arena *arena);

/* ---- methods.c ---- */

/* Answers the call. */
void ops__methods(struct ops *ops, struct message *m);

/* ---- quarantine.c, settings.c: each answers the call ---- */

void ops__release_kind(struct ops *ops, struct message *m);
void ops__settings(struct ops *ops, struct message *m);
void ops__log_level(struct ops *ops, struct message *m);

/* ---- drain.c ---- */

struct troupe_bytes ops__transfers(struct ops *ops, struct arena *arena);

/* ---- reap.c ---- */

void ops__init_reap(struct ops *ops);
/* Asks the store to delete garbage, if ops__reap_next_ns has passed. */
void ops__reap(struct ops *ops);
uint64_t ops__reap_next_ns(const struct ops *ops);

/* ---- reload.c ---- */

void ops__reload(struct ops *ops, struct message *m);
void ops__last_reload(struct ops *ops, struct message *m);

/* ---- remote.c ---- */

/* Returns whether the id of a call to $node means this node. */
bool ops__is_for_us(const struct ops *ops, struct troupe_bytes id);
/* Passes on a call that names another node. acts: it would change something, so it is refused with
 * that node's address. */
void ops__pass_on(struct ops *ops, struct message *m, bool acts);

/* ---- ask.c ---- */

void ops__init_asks(struct ops *ops);
void ops__close_asks(struct ops *ops);
/* Asks the store, or refuses the call. The call waits for the answer, or for its deadline. */
void ops__ask(struct ops *ops, struct message *m, const struct node_answer *answer);
/* Asks the store what commits wait for, if it is time: see health_why_due_ns. */
void ops__ask_why(struct ops *ops);
uint64_t ops__why_next_ns(const struct ops *ops);

/* ---- status.c ---- */

/* Pack their answers in the arena; NULL data: out of memory. */
struct troupe_bytes ops__status(struct ops *ops, struct arena *arena);
/* Returns the part of the status that clients need to recognize the node. */
struct troupe_bytes ops__identity(const struct ops *ops, struct arena *arena);
struct troupe_bytes ops__members(struct ops *ops, struct arena *arena);
struct troupe_bytes ops__ring(struct ops *ops, struct arena *arena);
/* Adds all that is wrong now. */
void ops__health_conditions(struct ops *ops, const struct runtime_stats *stats,
                            struct health_conditions *list);
/* Returns who has a partition, as far as we know; NODE_NONE: nobody. */
uint32_t ops__owner_of(const struct ops *ops, uint32_t partition_id);
/* Partitions without an owner, as far as we know. */
uint32_t ops__count_unowned(const struct ops *ops);

/* ---- those who look at the node; each answers the call, or packs its answer ---- */

/* Returns the request of the call; NULL: it was none, and the call has been refused. example: how
 * one looks. */
const void *ops__read(struct ops *ops, struct message *m,
                      const ProtobufCMessageDescriptor *descriptor, const char *example);

void ops__metrics(struct ops *ops, struct message *m);
void ops__series(struct ops *ops, struct message *m);
void ops__heat(struct ops *ops, struct message *m);
void ops__log(struct ops *ops, struct message *m);
void ops__top(struct ops *ops, struct message *m);
void ops__inspect(struct ops *ops, struct message *m);
void ops__persist(struct ops *ops, struct message *m);
void ops__persist_all(struct ops *ops, struct message *m);
void ops__stop(struct ops *ops, struct message *m);
struct troupe_bytes ops__rates(struct ops *ops, struct arena *arena);

/* ---- heat.c ---- */

/* False: out of memory. */
bool ops__heat_init(struct ops *ops);
/* Begins the minute with that number, if it is another than before. */
void ops__heat_tick(struct ops *ops, uint64_t minute);

/* ---- tasks.c, task_stats.c, saved_tasks.c ---- */

void ops__tasks(struct ops *ops, struct message *m);
void ops__saved_tasks(struct ops *ops, struct message *m);
/* Returns the statistics of all *n task names in the arena, or NULL if out of memory. */
struct metrics_task *ops__task_stats(const struct ops *ops, struct arena *arena, size_t *n);
void ops__diagnose_tasks(const struct ops *ops, struct health_conditions *list);

/* ---- code.c ---- */

/* Fills in `code` and `programs`. Returns false if out of memory. */
bool ops__list_code(const struct ops *ops, struct arena *arena, Troupe__Rpc__NodeStatus *status);
void ops__diagnose_code(const struct ops *ops, const Troupe__Rpc__NodeStatus *status,
                        struct health_conditions *list);

#endif
