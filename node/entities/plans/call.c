/* The method $plans, which every kind has: operators see what an entity has planned, and have what
 * is parked tried again, or dropped. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/entities/plans/backlog.h"
#include "node/entities/plans/planning.h"
#include "node/entities/plans/schedule.h"
#include "node/entities/tasks/tasks_impl.h"
#include "proto/unpack.h"
#include "status.pb-c.h"

enum { NAME_TEXT_BYTES = NAME_KIND_BYTES_MAX + 4 * NAME_ID_BYTES_MAX }; /* with escapes */

/* ---- showing ---- */

static char *text_of(struct arena *a, struct troupe_bytes bytes)
{
    return arena_printf(a, "%.*s", (int)bytes.len, (const char *)bytes.data);
}

static char *name_of(struct arena *a, const struct plan_send *s)
{
    char id[4 * NAME_ID_BYTES_MAX + 1];
    name_escape(s->id, id, sizeof id);
    return arena_printf(a, "%.*s/%s", (int)s->kind.len, (const char *)s->kind.data, id);
}

struct send_id {
    char text[17];
};

static struct send_id id_of(const struct plan_send *s)
{
    struct send_id id = {""};
    if (s->sequence != 0)
        snprintf(id.text, sizeof id.text, "%" PRIx64, s->sequence);
    return id;
}

static bool show_reminders(const struct plans *p, struct arena *a, Troupe__Rpc__Plans *out)
{
    static const char *const policies[] = {"once", "each", "skip"};
    Troupe__Rpc__PlannedReminder *all = arena_calloc(a, p->reminders_n + 1, sizeof *all);
    out->reminders = arena_calloc(a, p->reminders_n + 1, sizeof *out->reminders);
    if (all == NULL || out->reminders == NULL)
        return false;
    for (const struct plan_reminder *r = plans_reminder_after(p, 0); r != NULL;
         r = plans_reminder_after(p, r->plan.serial)) {
        if (r->task != NULL)
            continue;
        Troupe__Rpc__PlannedReminder *to = &all[out->n_reminders];
        troupe__rpc__planned_reminder__init(to);
        to->name = pack_text(r->name);
        to->due_ms = r->due_ms;
        to->period_ms = r->period_ms;
        if (r->schedule != NULL) {
            to->cron = r->schedule->cron;
            to->zone = r->schedule->zone;
        }
        to->catch_up = pack_text(policies[r->catch_up]);
        to->payload_bytes = (uint32_t)r->payload.len;
        to->attempts = r->attempts;
        to->not_before_ms = r->not_before_ms;
        to->parked = r->parked;
        to->failed_occurrences = r->failed_turns_n;
        out->reminders[out->n_reminders++] = to;
    }
    return true;
}

static bool show_sends(const struct plans *p, struct arena *a, Troupe__Rpc__Plans *out)
{
    Troupe__Rpc__PlannedMessage *all = arena_calloc(a, p->sends_n + 1, sizeof *all);
    out->messages = arena_calloc(a, p->sends_n + 1, sizeof *out->messages);
    if (all == NULL || out->messages == NULL)
        return false;
    for (const struct plan_send *s = NULL; (s = plans_send_after(p, s)) != NULL;) {
        Troupe__Rpc__PlannedMessage *to = &all[out->n_messages];
        troupe__rpc__planned_message__init(to);
        to->to = name_of(a, s);
        to->method = text_of(a, s->method);
        to->id = arena_printf(a, "%s", id_of(s).text);
        to->error = pack_text(plans_error(s));
        if (to->to == NULL || to->id == NULL || to->method == NULL)
            return false;
        to->payload_bytes = (uint32_t)s->payload.len;
        to->attempts = s->attempts;
        to->status = pack_text(s->status == 0 ? "" : troupe_status_name(s->status));
        to->not_before_ms = s->not_before_ms;
        to->parked = s->parked;
        to->sent = s->out_until_ms != 0;
        out->messages[out->n_messages++] = to;
    }
    return true;
}

/* ---- changing ---- */

static uint32_t change_reminders(struct plans *p, bool retry)
{
    uint32_t n = 0;
    for (struct plan_reminder *r = plans_reminder_after(p, 0), *next; r != NULL; r = next) {
        next = plans_reminder_after(p, r->plan.serial);
        if (r->task != NULL)
            continue;
        if (retry && r->attempts > 0) {
            plans_retry_reminder(r);
            plans_reminder_changed(p, r);
            n++;
        } else if (!retry && r->parked) {
            plans_drop_reminder(p, r);
            n++;
        }
    }
    return n;
}

/* A parked send that is tried again goes to the end of those that have a number. One whose method
 * is gone can be dropped before it is parked. */
static uint32_t change_sends(struct entities *es, struct plans *p, bool retry, const char *only,
                             uint64_t version)
{
    uint64_t now_ms = es->fx->now.wall_ms;
    uint32_t n = 0, left = p->sends_n;
    for (struct plan_send *s = plans_send_after(p, NULL), *next; left > 0; s = next, left--) {
        next = plans_send_after(p, s);
        if (only[0] != '\0' && strcmp(only, id_of(s).text) != 0)
            continue;
        if (retry && (s->parked || s->attempts > 0) && s->out_until_ms == 0) {
            plans_retry_send(p, s, now_ms, version);
            n++;
        } else if (!retry && (s->parked || !sending__has_method(es, s)) && s->out_until_ms == 0) {
            plans_drop_send(p, s);
            n++;
        }
    }
    return n;
}

/* ---- the call ---- */

static uint32_t change(struct entities *es, struct entity *e, const Troupe__Rpc__PlansRequest *r,
                       bool all)
{
    struct plans *p = entity__plans(e);
    uint32_t n = 0;
    if (p == NULL || (!r->retry && !r->drop))
        return 0;
    if ((all || r->reminders) && r->message[0] == '\0')
        n += change_reminders(p, r->retry);
    if (all || r->messages)
        n += change_sends(es, p, r->retry, r->message, e->version + 1);
    if (r->tasks)
        n += tasks__change(e, r->retry, r->task);
    if (n > 0) {
        es->parked_changes_n++;
        save__changed(es, e, true);
        timers__rearm(es, e);
        backlog__review(es, e);
    }
    return n;
}

static int run_plans(struct troupe_ctx *ctx)
{
    ProtobufCMessage *message;
    struct arena *a = &ctx->es->scratch;
    if (unpack_message(a, &troupe__rpc__plans_request__descriptor, message_payload(ctx->m),
                       &message) != 0) {
        return context__fail(ctx, TROUPE_INVALID_ARGUMENT,
                             "the payload is not a valid PlansRequest");
    }
    const Troupe__Rpc__PlansRequest *r = (const Troupe__Rpc__PlansRequest *)(const void *)message;
    if (r->retry && r->drop) {
        return context__fail(ctx, TROUPE_INVALID_ARGUMENT, "set either retry or drop, not both");
    }
    bool all = !r->reminders && !r->messages && !r->tasks;
    Troupe__Rpc__Plans out = TROUPE__RPC__PLANS__INIT;
    out.changed = change(ctx->es, ctx->e, r, all);
    const struct plans *p = entity__plans(ctx->e);
    if (p != NULL && (((all || r->reminders) && !show_reminders(p, a, &out)) ||
                      ((all || r->messages) && !show_sends(p, a, &out)) ||
                      ((all || r->tasks) && !tasks__show(p, a, &out)) ||
                      (r->task_data && !tasks__show_data(p, a, &out))))
        return context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "no memory for the reply: retry");
    troupe_reply_message(ctx, &out.base);
    return TROUPE_UNCHANGED; /* what has changed is noted already */
}

void plans_call__run(struct troupe_ctx *ctx)
{
    handler__conclude(ctx, run_plans(ctx));
}
