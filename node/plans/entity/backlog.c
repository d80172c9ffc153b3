/* Refuses plans for which an entity's backlog has no room: see backlog.h. */
#include "node/plans/entity/backlog.h"

#include <stdio.h>

#include "node/tasks/tasks_impl.h"
#include "node/workers/entity/invocation.h"
#include "proto/behalf.h"

enum { ROOM_BYTES_MAX = 1 << 20 }; /* of one invocation */

static const char FULL[] =
    "the entity's backlog of messages, reminders and tasks has reached `backlog-max`: retry later, "
    "or see `troupe status`";
static const char PARKED[] = "the entity's backlog has reached `backlog-max`, and most of it is "
                             "parked: see `troupe outbox` and `troupe tasks`";
static const char TOO_MUCH[] =
    "this call alone would exceed `backlog-max`, or a quarter of `memory-max`: split the work into "
    "several calls, or raise the setting";
static const char NO_MEMORY[] =
    "the entity's backlog of messages, reminders and tasks has used up its share of `memory-max`: "
    "retry later, or raise `memory-max`";

static size_t size_of(const struct entity *e)
{
    return entity__plans(e) == NULL ? 0 : plans_backlog_bytes(entity__plans(e));
}

/* Returns the part of the backlog that the running callback has added. */
static size_t fresh_size(const struct plans *p)
{
    return p == NULL
               ? 0
               : p->fresh_bytes + p->fresh_n * (size_t)(PLAN_BACKLOG_BYTES - PLAN_STORED_BYTES);
}

static size_t behalf_bytes(const struct troupe_ctx *ctx)
{
    uint8_t room[BEHALF_BYTES_MAX];
    return ctx->m == NULL ? ctx->behalf.len
                          : behalf_without_roles(message_behalf(ctx->m, room)).len;
}

/* ---- the limits ---- */

static uint64_t usual_limit(const struct entities *es)
{
    const struct runtime_config *c = &es->self->config;
    uint64_t share = c->memory_bytes_max / BACKLOG_MEMORY_SHARE;
    return share != 0 && share < c->backlog.bytes_max ? share : c->backlog.bytes_max;
}

/* Entities that work on their backlogs cannot be unloaded. They have to stop growing before the
 * node refuses all new entities, which it does at an eighth above `memory-max`. */
static uint64_t current_limit(const struct entities *es)
{
    uint64_t max = es->self->config.memory_bytes_max, limit = usual_limit(es);
    bool fill_node =
        max != 0 && es->entity_bytes > max + max / 32 && es->planner->backlog.bytes > max / 8;
    return fill_node && limit > BACKLOG_SMALL_BYTES ? BACKLOG_SMALL_BYTES : limit;
}

static uint64_t sender_backlog(const struct message *m)
{
    return m->type == MESSAGE_REQUEST ? m->request->rpc->calls[m->index].backlog
                                      : ((const struct letter *)(const void *)m)->backlog;
}

/* Returns whether the callback consumes a plan: one of this entity, or of an equally full one. */
static bool makes_progress(const struct troupe_ctx *ctx)
{
    const struct plans *p = entity__plans(ctx->e);
    if (p == NULL)
        return ctx->m != NULL && ctx->m->sent;
    if (ctx->m == NULL) {
        const struct planning *g = ctx->e->extra->planning;
        return g->trying != 0 && g->tried_version == 0;
    }
    return ctx->m->sent && sender_backlog(ctx->m) >= plans_backlog_bytes(p) - fresh_size(p);
}

/* The recipient of a message may call its sender, or add it to a transaction. If that call were
 * always refused, the message would never complete. */
static bool may_serve_own_message(const struct troupe_ctx *ctx)
{
    const struct plans *p = entity__plans(ctx->e);
    return p != NULL && ctx->m != NULL && !ctx->m->sent && message_is_of_entity(ctx->m) &&
           plans_is_retrying(p);
}

static uint64_t limit_of(const struct troupe_ctx *ctx)
{
    const struct worker_entity *a = invocations__worker_entity(ctx->es, ctx->e);
    uint64_t limit = current_limit(ctx->es);
    if (makes_progress(ctx) || may_serve_own_message(ctx))
        return 2 * usual_limit(ctx->es);
    return a != NULL && a->backlog_limit > limit ? a->backlog_limit : limit;
}

static bool is_limited_by_memory(const struct entities *es)
{
    return current_limit(es) < es->self->config.backlog.bytes_max;
}

static const char *why_full(const struct entities *es, const struct plans *p)
{
    if (is_limited_by_memory(es))
        return NO_MEMORY;
    return p != NULL && plans_wake(p).parked_n > (p->reminders_n + p->sends_n) / 2 ? PARKED : FULL;
}

const char *backlog__why_not(const struct troupe_ctx *ctx, const struct backlog_addition *added)
{
    const struct plans *p = entity__plans(ctx->e);
    size_t bytes = added->bytes + added->name_len + behalf_bytes(ctx);
    size_t freed = added->replaced == NULL ? 0 : added->replaced->plan.bytes + PLAN_BACKLOG_BYTES;
    if (p != NULL && p->fresh_bytes + bytes + PLAN_STORED_BYTES > BACKLOG_CALL_BYTES_MAX)
        return "a call can add 8 MiB of messages, reminders and tasks, counting 32 more bytes for "
               "each: split the work into several calls";
    bytes += PLAN_BACKLOG_BYTES;
    if (bytes <= freed || size_of(ctx->e) + bytes - freed <= limit_of(ctx))
        return NULL;
    return fresh_size(p) + bytes > usual_limit(ctx->es) ? TOO_MUCH : why_full(ctx->es, p);
}

const char *backlog__admit(struct troupe_ctx *ctx, const struct backlog_addition *added)
{
    struct entities *es = ctx->es;
    const char *why = backlog__why_not(ctx, added);
    if (why != FULL && why != PARKED && why != NO_MEMORY && why != TOO_MUCH)
        return why;
    es->planner->backlog.refused_n++;
    es->planner->backlog.refused_ns = es->fx->now.mono_ns;
    es->planner->backlog.refused_for_memory = is_limited_by_memory(es);
    snprintf(es->planner->backlog.refused_name, sizeof es->planner->backlog.refused_name, "%s",
             entity__name(es, ctx->e));
    return why;
}

/* ---- running tasks ---- */

const char *backlog__why_no_data(const struct plan_task *t, size_t more)
{
    const struct entities *es = t->queue->es;
    if (task_data_bytes(t) + more > TASK_DATA_BYTES_MAX)
        return TASK_DATA_LIMIT;
    return size_of(t->e) + more <= 2 * usual_limit(es) + TASK_DATA_BYTES_MAX
               ? NULL
               : why_full(es, entity__plans(t->e));
}

/* A result has to wait only while the delivery of others can make room. */
bool backlog__takes_result(const struct plan_task *t, size_t bytes)
{
    return size_of(t->e) + bytes <= 2 * usual_limit(t->queue->es) + 2 * (size_t)TASK_DATA_BYTES_MAX;
}

/* ---- what is left ---- */

static uint64_t at_most(uint64_t value, uint64_t max)
{
    return value < max ? value : max;
}

static uint64_t free_bytes(const struct plans *p, uint64_t limit)
{
    return limit - at_most(p == NULL ? 0 : plans_summarize(p).backlog_bytes, limit);
}

/* Sends, reminders and bytes get a quarter each. Tasks may use the rest meanwhile. */
struct plans_room backlog__room(const struct entities *es, const struct entity *e)
{
    uint64_t limit = current_limit(es), part = free_bytes(entity__plans(e), limit) / 4;
    uint64_t n =
        at_most(part, BACKLOG_CALL_BYTES_MAX / 3) / (PLAN_BACKLOG_BYTES + BEHALF_BYTES_MAX);
    return (struct plans_room){.sends_n = (uint32_t)n,
                               .reminders_n = (uint32_t)n,
                               .bytes = at_most(part, ROOM_BYTES_MAX),
                               .limit = limit};
}

struct troupe_room troupe_room_left(const struct troupe_ctx *ctx)
{
    const struct plans *p = entity__plans(ctx->e);
    uint64_t in_call = BACKLOG_CALL_BYTES_MAX - (p == NULL ? 0 : p->fresh_bytes);
    uint64_t part = at_most(free_bytes(p, limit_of(ctx)), in_call) / 3;
    uint64_t each = PLAN_BACKLOG_BYTES + behalf_bytes(ctx);
    return (struct troupe_room){part / each, at_most(part, SEND_BYTES_MAX),
                                part / (each + PLAN_NAME_BYTES_MAX + PLAN_PAYLOAD_BYTES_MAX)};
}
