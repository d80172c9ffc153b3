/* Bounds an entity's *backlog*: its messages, reminders and tasks.
 *
 * First the entity is *slowed* (slowing.c). With very many deliverable messages and queued tasks,
 * it runs one writing call for each of them that completes, and at least 100 a second. With many
 * unsaved entries, its writing calls wait for the commit. Messages from other entities wait like
 * calls, so the pressure travels upstream.
 *
 * Only at `backlog-max` is a callback refused (backlog.c). That alone would deadlock two full
 * entities that send to each other. So a full entity still accepts a message from a sender that is
 * at least as full, up to twice the limit. A refusal then always points to a larger backlog, and
 * refusals cannot form a cycle. While it retries a message, it also accepts other entities' calls.
 */
#ifndef TROUPE_NODE_PLANS_ENTITY_BACKLOG_H
#define TROUPE_NODE_PLANS_ENTITY_BACKLOG_H

#include "node/entities/entities_impl.h"
#include "node/plans/entity/planner.h"

enum {
    BACKLOG_CALL_BYTES_MAX = 8 << 20, /* stored bytes that one callback may add */
    BACKLOG_MEMORY_SHARE = 4,         /* one backlog may take this part of `memory-max` */
    BACKLOG_SMALL_BYTES = 64 << 10,   /* the limit while backlogs are filling the node's memory */
    SLOWED_CALL_MS = 10,              /* a slowed entity runs at least one call in this time */
};

struct plan_task;

/* ---- backlog.c: refusing ---- */

/* A plan that a callback wants to add. */
struct backlog_addition {
    size_t bytes;    /* of a send's address and payload, a reminder's payload, or a task's input */
    size_t name_len; /* of a reminder */
    const struct plan_reminder *replaced; /* or NULL */
};

/* Returns NULL if the callback may add the plan. Otherwise returns the reason as a static text, and
 * notes the refusal for the node's status. */
const char *backlog__admit(struct troupe_ctx *ctx, const struct backlog_addition *added);
/* Returns the same, and notes nothing. */
const char *backlog__why_not(const struct troupe_ctx *ctx, const struct backlog_addition *added);
/* Returns why a running task may not grow by `more` bytes of output or checkpoint, or NULL. */
const char *backlog__why_no_data(const struct plan_task *t, size_t more);
/* Returns whether a task's entity has room for its result now. */
bool backlog__takes_result(const struct plan_task *t, size_t bytes);

/* The plans that an entity can certainly add. A worker runs ahead of the node only within these
 * amounts (workers/entity/room.c). */
struct plans_room {
    uint32_t sends_n, reminders_n;
    /* For kind, id, method and payload of the sends, and name and payload of the reminders. */
    size_t bytes;
    uint64_t limit; /* of the backlog, on which the amounts are based */
};
struct plans_room backlog__room(const struct entities *es, const struct entity *e);

/* ---- slowing.c ---- */

/* Returns whether the message counts as a writing call. */
bool backlog__slows(const struct entities *es, const struct message *m);
/* Returns how many writing calls a slowed entity may run now. */
uint32_t backlog__allowance(const struct entities *es, const struct entity *e);

/* Returns whether the message may run now, if its turn has come. */
static inline bool backlog__admits(const struct entities *es, const struct entity *e,
                                   const struct message *m)
{
    return !e->slowed || !backlog__slows(es, m) || backlog__allowance(es, e) > 0;
}

#endif
