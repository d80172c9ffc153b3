/* Reminders and durable sends, as include/troupe/entity.h offers them: both are plans of the entity
 * (planning.h). */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/query_name.h"
#include "node/access/entity/guard.h"
#include "node/entities/run/provenance.h"
#include "node/maps/tables_in.h"
#include "node/plans/entity/backlog.h"
#include "node/plans/entity/planning.h"
#include "node/plans/entity/schedule.h"

/* start, save and stop may not. */
static bool may_plan(const struct troupe_ctx *ctx, enum context_bar what)
{
    return ctx->callable && ctx->e->phase == ENTITY_ACTIVE && (ctx->barred & what) == 0;
}

/* Returns what is wrong with a reminder; NULL: nothing. */
static const char *check_reminder(const struct troupe_ctx *ctx, size_t name_len, uint64_t due_ms,
                                  uint64_t period_ms, enum troupe_catch_up catch_up)
{
    if (ctx->kind->def->info == NULL)
        return "the kind has no `info` callback to receive the reminder";
    if (name_len == 0 || name_len > PLAN_NAME_BYTES_MAX)
        return "a reminder's name must be 1 to 320 bytes";
    if (due_ms > PLAN_TIME_MS_MAX || period_ms > PLAN_TIME_MS_MAX)
        return "times must be at most 2^53 ms";
    if (period_ms != 0 && period_ms < PLAN_PERIOD_MS_MIN)
        return "the period must be 0 or at least 1,000 ms";
    return (unsigned)catch_up > TROUPE_CATCH_UP_SKIP ? "catch_up must be a TROUPE_CATCH_UP_… value"
                                                     : tables_in__why_not_plan(ctx);
}

/* Returns whether the reminder's pending turn stays when it is set again, and adjusts *due_ms.
 * `start` runs at each load, also at the load for this turn, and so must not move it. Elsewhere an
 * interval restarts, and a cron schedule keeps only a turn that is waiting to run. */
static bool keeps_turn(const struct troupe_ctx *ctx, const struct plan_reminder *old,
                       const struct reminder_spec *spec, uint64_t *due_ms)
{
    uint64_t now_ms = ctx->es->fx->now.wall_ms;
    if (spec->schedule == NULL)
        return ctx->resumes &&
               schedule_continues(old, spec->period_ms, spec->is_fixed, now_ms, due_ms);
    if (!schedule_is_same(old, 0, spec->schedule) || (!ctx->resumes && old->due_ms > now_ms))
        return false;
    *due_ms = old->due_ms;
    return true;
}

/* Sets or replaces a reminder. The same schedule keeps its count of failed and missed turns, and
 * the same turn keeps its attempts. Sets *set to the new reminder, or to NULL if there is none. */
static int remind(struct troupe_ctx *ctx, const char *function, const struct reminder_spec *spec,
                  struct plan_reminder **set)
{
    struct troupe_bytes name = troupe_bytes_of(spec->name), behalf = context__behalf(ctx);
    uint64_t due_ms = spec->due_ms;
    const char *why = check_reminder(ctx, name.len, due_ms, spec->period_ms, spec->catch_up);
    *set = NULL;
    if (!may_plan(ctx, BAR_REMIND))
        return api__refuse_here(ctx, function);
    if (why != NULL)
        return api__refuse(ctx, TROUPE_EINVAL, function, why);
    struct plans *p = planning__plans(ctx->e);
    if (p == NULL)
        return TROUPE_ENOMEM;
    const struct plan_reminder *old = plans_find_reminder(p, name);
    bool repeats_alike = old != NULL && schedule_is_same(old, spec->period_ms, spec->schedule);
    bool continues = old != NULL && keeps_turn(ctx, old, spec, &due_ms);
    if (continues && ctx->resumes && old->catch_up == spec->catch_up &&
        troupe_bytes_equal(old->payload, spec->payload) && troupe_bytes_equal(old->behalf, behalf))
        return 0; /* nothing to save */
    const struct backlog_addition added = {spec->payload.len, name.len, old};
    why = spec->payload.len > PLAN_PAYLOAD_BYTES_MAX ? "a reminder's payload is limited to 4 KiB"
                                                     : backlog__admit(ctx, &added);
    if (why != NULL)
        return api__refuse(ctx, TROUPE_ELIMIT, function, why);
    const struct plan_reminder before = old == NULL ? (struct plan_reminder){0} : *old;
    struct plan_reminder *r = *set = plans_remind(p, name, due_ms, spec->payload, behalf);
    if (r == NULL)
        return TROUPE_ENOMEM;
    r->period_ms = spec->period_ms;
    r->catch_up = (uint8_t)spec->catch_up;
    r->schedule = spec->schedule;
    uint64_t now_ms = ctx->es->fx->now.wall_ms;
    r->trace =
        provenance__trace_after(ctx, due_ms > now_ms ? due_ms - now_ms : 0, plans_repeats(r));
    r->tag = continues && before.tag != 0 ? before.tag : spec->tag;
    if (repeats_alike) {
        r->failed_turns_n = before.failed_turns_n;
        r->missed = before.missed;
    }
    if (continues) {
        r->attempts = before.attempts;
        r->not_before_ms = before.not_before_ms;
        r->restarts_n = before.restarts_n;
        r->parked = before.parked;
    }
    plans_reminder_changed(p, r);
    ctx->planned = true;
    return 0;
}

int api__remind(struct troupe_ctx *ctx, const struct reminder_spec *spec)
{
    struct plan_reminder *set;
    INVARIANT(spec->schedule == NULL);
    return remind(ctx, "troupe_remind", spec, &set);
}

int troupe_remind(struct troupe_ctx *ctx, const char *name, uint64_t due_ms, uint64_t period_ms,
                  enum troupe_catch_up catch_up, struct troupe_bytes payload)
{
    return api__remind(ctx, &(struct reminder_spec){.name = name,
                                                    .due_ms = due_ms,
                                                    .period_ms = period_ms,
                                                    .is_fixed = true,
                                                    .catch_up = catch_up,
                                                    .payload = payload});
}

int api__remind_cron(struct troupe_ctx *ctx, struct reminder_spec spec, const char *cron,
                     const char *zone, char why[CRON_WHY_BYTES])
{
    struct entities *es = ctx->es;
    struct plan_reminder *set = NULL;
    why[0] = '\0';
    int rc = schedule_new(&spec.schedule, &es->self->config, cron, zone, es->fx->now.wall_ms,
                          &spec.due_ms, why);
    if (rc != 0)
        return rc;
    rc = remind(ctx, "troupe_remind_cron", &spec, &set);
    if (set == NULL)
        free(spec.schedule);
    return rc;
}

int troupe_remind_cron(struct troupe_ctx *ctx, const char *name, const char *cron, const char *zone,
                       enum troupe_catch_up catch_up, struct troupe_bytes payload)
{
    char why[CRON_WHY_BYTES];
    const struct reminder_spec spec = {.name = name, .catch_up = catch_up, .payload = payload};
    int rc = api__remind_cron(ctx, spec, cron, zone, why);
    if (why[0] == '\0')
        return rc;
    troupe_log(ctx, TROUPE_LOG_WARN, "%s", why); /* api__refuse needs a static text */
    return api__refuse(ctx, rc == TROUPE_EMALFORMED ? TROUPE_EINVAL : rc, __func__,
                       "the schedule was refused: the entity's log has the reason");
}

void troupe_remind_cancel(struct troupe_ctx *ctx, const char *name)
{
    struct plans *p = may_plan(ctx, BAR_REMIND) ? entity__plans(ctx->e) : NULL;
    if (p != NULL && plans_cancel(p, troupe_bytes_of(name)))
        ctx->planned = true;
}

/* Returns what is wrong with a send; NULL: nothing. method: its index, or -1. */
static const char *check_send(int method, struct troupe_bytes id, uint64_t delay_ms)
{
    const char *why;
    if (method == METHOD_QUERY)
        return QUERY_FROM_ENTITY;
    if (method < 0 || method_is_built_in(method))
        return API_NO_METHOD;
    if (name_check_id(id, &why) != 0)
        return why;
    return delay_ms > PLAN_TIME_MS_MAX ? "the delay must be at most 2^53 ms" : NULL;
}

int troupe_send_tagged(struct troupe_ctx *ctx, const char *kind, struct troupe_bytes id,
                       const char *method, struct troupe_bytes payload, uint64_t delay_ms,
                       uint64_t tag)
{
    static const char function[] = "troupe_send";
    struct entities *es = ctx->es;
    const struct plan_message message = {.kind = troupe_bytes_of(kind),
                                         .id = id,
                                         .method = troupe_bytes_of(method),
                                         .payload = payload,
                                         .tag = tag,
                                         .behalf = context__behalf(ctx),
                                         .trace = provenance__trace(ctx)};
    const struct kind *k = kinds_named(es->kinds, message.kind);
    int at = k == NULL ? -1 : kind_method(k, message.method), rc;
    if (es->watch != NULL) {
        rc = es->watch->sends(es->watch->data, message.kind, id, message.method, at >= 0);
        if (rc != 0)
            return rc;
    }
    const char *why = check_send(at, id, delay_ms);
    if (!may_plan(ctx, BAR_SEND))
        return api__refuse_here(ctx, function);
    if (why != NULL || (why = tables_in__why_not_plan(ctx)) != NULL)
        return api__refuse(ctx, TROUPE_EINVAL, function, why);
    struct plans *p = planning__plans(ctx->e);
    if (p == NULL)
        return TROUPE_ENOMEM;
    const struct backlog_addition added = {.bytes = plans_message_bytes(&message)};
    why = added.bytes > SEND_BYTES_MAX ? "a message is limited to 256 KiB"
                                       : backlog__admit(ctx, &added);
    if (why != NULL)
        return api__refuse(ctx, TROUPE_ELIMIT, function, why);
    rc = plans_send(p, &message, delay_ms, es->fx->now.wall_ms);
    ctx->planned |= rc == 0;
    guard__note_send(ctx, k, at, id);
    return rc;
}

int troupe_send(struct troupe_ctx *ctx, const char *kind, struct troupe_bytes id,
                const char *method, struct troupe_bytes payload, uint64_t delay_ms)
{
    return troupe_send_tagged(ctx, kind, id, method, payload, delay_ms, 0);
}
