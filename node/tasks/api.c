/* Starts and cancels tasks, for kinds in C and for the effects of workers. */
#include "common/base/utf8.h"
#include "node/entities/run/provenance.h"
#include "node/maps/tables_in.h"
#include "node/plans/entity/backlog.h"
#include "node/tasks/tasks_impl.h"

bool tasks__may_start(const struct troupe_ctx *ctx)
{
    return ctx->callable && ctx->e->phase == ENTITY_ACTIVE && (ctx->barred & BAR_SEND) == 0;
}

static void cancel(struct troupe_ctx *ctx, struct plan_task *t)
{
    list_push(&entity__plans(ctx->e)->cancelling, &t->cancel);
    ctx->planned = true;
}

static const char *why_invalid(const struct troupe_ctx *ctx, const char *name, const char *label,
                               const char *done)
{
    if (!tasks__may_start(ctx))
        return "tasks cannot start while an entity is being loaded, saved, imported or reread";
    if (!worker_is_task_name(troupe_bytes_of(name)))
        return "a task's name must have 1 to 63 ASCII letters, digits, '_', '.' or '-'";
    if (strlen(label) > TASK_LABEL_BYTES_MAX || !utf8_is_valid(troupe_bytes_of(label)))
        return "a task's label is limited to 255 bytes of UTF-8";
    if (strlen(done) > NAME_KIND_BYTES_MAX)
        return "the name of the `done` method is limited to 63 bytes";
    return tables_in__why_not_plan(ctx);
}

/* Takes ownership of the task, which is NULL if out of memory. */
static int add(struct troupe_ctx *ctx, struct plan_task *t, const char *done)
{
    struct plans *p = planning__plans(ctx->e);
    struct plan_reminder *r = NULL;
    if (p != NULL && t != NULL && tasks__track(ctx->es, ctx->e, t))
        r = plans_new_reminder(p, troupe_bytes_of(done), troupe_bytes(NULL, 0),
                               context__behalf(ctx), true);
    if (r == NULL) {
        task_free(t);
        return TROUPE_ENOMEM;
    }
    while (r->tag == 0)
        r->tag = effects_random(ctx->es->fx);
    r->task = t;
    r->trace = provenance__trace(ctx);
    t->reminder = r;
    t->started_ms = ctx->es->fx->now.wall_ms;
    tasks__changed(t);
    ctx->planned = true;
    return 0;
}

/* A parked task without `done` has failed for good, and nobody waits for it. One with `done` has an
 * outcome that the entity has not seen, so a caller must not repeat its work by accident. It gives
 * up its name only to work that no caller could retry, and its outcome stays parked. */
static bool yields_name(const struct troupe_ctx *ctx, const struct plan_task *t)
{
    bool is_unattended = ctx->es->tasks->in_schedule || (ctx->m != NULL && ctx->m->sent);
    return t->reminder->parked && (t->reminder->name[0] == '\0' || is_unattended);
}

int tasks__start(struct troupe_ctx *ctx, const char *name, const char *label,
                 struct troupe_bytes input, const char *done, const char **why)
{
    const struct plans *p = entity__plans(ctx->e);
    done = done == NULL ? "" : done;
    *why = why_invalid(ctx, name, label, done);
    if (*why != NULL)
        return TROUPE_EINVAL;
    struct plan_task *other = task_with_name(p, name, troupe_bytes_of(label));
    bool replaces = other != NULL && yields_name(ctx, other);
    if (other != NULL && !replaces) {
        *why = other->reminder->parked
                   ? "a task with this name and label is parked, because its `done` method "
                     "fails: see `troupe tasks`"
                   : "a task with this name and label has not ended: wait, cancel it, or use "
                     "another label";
        return TROUPE_EBUSY;
    }
    const struct backlog_addition added = {.bytes = input.len};
    *why = input.len > TASK_VALUE_BYTES_MAX ? "a task's input is limited to 256 KiB"
                                            : backlog__admit(ctx, &added);
    if (*why != NULL)
        return TROUPE_ELIMIT;
    *why = "the node is out of memory, or has 1,024 task names in use";
    int rc = add(ctx, task_new(troupe_bytes_of(name), troupe_bytes_of(label), input), done);
    if (rc == 0 && replaces)
        cancel(ctx, other);
    return rc;
}

int troupe_task_start(struct troupe_ctx *ctx, const char *task, const char *label,
                      const ProtobufCMessage *input)
{
    struct arena *scratch = &ctx->es->scratch;
    struct troupe_bytes json = {0};
    char details[JSON_WHY_BYTES];
    const char *why;
    if (input != NULL) {
        struct troupe_bytes packed = pack_message(scratch, input);
        if (packed.data == NULL)
            return TROUPE_ENOMEM;
        if (json_from_message(scratch, input->descriptor, packed, true, &json, details) != 0 ||
            (json.len <= TASK_VALUE_BYTES_MAX && !task_is_value(json)))
            return api__refuse(ctx, TROUPE_EINVAL, __func__, "the input cannot be written as JSON");
    }
    int rc = tasks__start(ctx, task, label == NULL ? "" : label, json,
                          ctx->kind->def->info == NULL ? NULL : "info", &why);
    return rc == 0 ? 0 : api__refuse(ctx, rc, __func__, why);
}

void troupe_task_cancel(struct troupe_ctx *ctx, const char *task, const char *label)
{
    struct plan_task *t =
        task_with_name(entity__plans(ctx->e), task, troupe_bytes_of(label == NULL ? "" : label));
    if (t != NULL && tasks__may_start(ctx))
        cancel(ctx, t);
}

void *troupe_task_result(struct troupe_ctx *ctx, const struct troupe_info *info,
                         const ProtobufCMessageDescriptor *descriptor)
{
    struct troupe_info packed = *info;
    char why[JSON_WHY_BYTES];
    if (info->type != TROUPE_INFO_TASK || info->status != TROUPE_OK)
        return NULL;
    if (json_to_message(&ctx->es->scratch, descriptor, info->payload, &packed.payload, why) == 0)
        return troupe_info_message(ctx, &packed, descriptor);
    troupe_log(ctx, TROUPE_LOG_WARN, "the result of task %s is not a %s: %s", info->name,
               descriptor->name, why);
    return NULL;
}
