/* The method $plans, which every kind has: lists an entity's plans, and retries or drops them.
 *
 * A call does a bounded amount of work, and returns the request that continues it. A change walks
 * once over the plans that existed when it began. call_list.c makes the lists. */
#include "node/plans/entity/call.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/plans/entity/backlog.h"
#include "node/tasks/tasks_impl.h"
#include "proto/unpack.h"

enum { CHANGES_MAX = 10000 }; /* of one call */

/* The part of a change that one call makes. */
struct change {
    struct entities *es;
    struct entity *e;
    struct plans *p;
    struct plans_walk walk;
    size_t bytes; /* of the entity's unsaved entries, including this change */
    uint32_t changed_n, visited_n;
};

static bool has_room(const struct change *c)
{
    return c->bytes < BACKLOG_CALL_BYTES_MAX && c->changed_n < CHANGES_MAX &&
           c->visited_n < PLANS_CALL_VISITS_MAX;
}

static void count(struct change *c, bool is_changed, size_t bytes)
{
    c->visited_n++;
    c->changed_n += is_changed;
    c->bytes += is_changed ? bytes + PLAN_BACKLOG_BYTES : 0;
}

/* ---- one plan ---- */

static void change_reminder(struct change *c, struct plan_reminder *r)
{
    bool retry = c->walk.request.retry;
    bool applies = r->task == NULL && (retry ? r->attempts > 0 : r->parked);
    count(c, applies, r->plan.bytes);
    if (applies && retry) {
        plans_retry_reminder(r);
        plans_reminder_changed(c->p, r);
    } else if (applies) {
        plans_drop_reminder(c->p, r);
    }
}

/* A send whose method is gone can be dropped before it is parked. */
static void change_send(struct change *c, struct plan_send *s)
{
    bool retry = c->walk.request.retry;
    bool applies = s->out_until_ms == 0 &&
                   (s->parked || (retry ? s->attempts > 0 : !sending__has_method(c->es, s)));
    count(c, applies, s->plan.bytes);
    if (applies && retry)
        plans_retry_send(c->p, s, c->es->fx->now.wall_ms, c->e->version + 1);
    else if (applies)
        plans_drop_send(c->p, s);
}

static void change_task(struct change *c, struct plan_task *t)
{
    size_t bytes = t == NULL ? 0 : t->reminder->plan.bytes;
    count(c, t != NULL && tasks__change(t, c->walk.request.retry), bytes);
}

/* ---- the lists; each function returns whether plans are left ---- */

static struct plan_reminder *next_reminder(const struct change *c, uint64_t serial)
{
    struct plan_reminder *r = plans_reminder_after(c->p, serial);
    return r != NULL && r->plan.serial <= c->walk.at.last_plan ? r : NULL;
}

static bool change_reminders(struct change *c)
{
    struct plan_reminder *r;
    while ((r = next_reminder(c, c->walk.at.reminder)) != NULL && has_room(c)) {
        c->walk.at.reminder = r->plan.serial;
        change_reminder(c, r);
    }
    return r != NULL;
}

/* A retried send moves to the end of the numbered ones, where the walk must not meet it again. */
static struct plan_send *next_send(struct change *c)
{
    struct plan_send *s = plans_walk_next_send(c->p, &c->walk);
    if (s != NULL && s->sequence > c->walk.at.last_sequence) {
        c->walk.at.message_sequence = UINT64_MAX;
        c->walk.at.message = 0;
        s = plans_walk_next_send(c->p, &c->walk);
    }
    return s != NULL && (s->sequence != 0 || s->plan.serial <= c->walk.at.last_plan) ? s : NULL;
}

static bool change_sends(struct change *c)
{
    const char *only = c->walk.request.message;
    struct plan_send *s;
    if (only[0] != '\0') {
        char id[17];
        s = plans_find_send(c->p, strtoull(only, NULL, 16));
        snprintf(id, sizeof id, "%" PRIx64, s == NULL ? 0 : s->sequence);
        if (s != NULL && strcmp(id, only) == 0)
            change_send(c, s);
        return false;
    }
    while ((s = next_send(c)) != NULL && has_room(c)) {
        plans_walk_pass_send(&c->walk, s);
        change_send(c, s);
    }
    return s != NULL;
}

static bool change_tasks(struct change *c, uint32_t *keys_done)
{
    const Troupe__Rpc__PlansRequest *in = &c->walk.request;
    while (*keys_done < in->n_keys && has_room(c))
        change_task(c, tasks__with_key(c->p, in->keys[(*keys_done)++]));
    if (in->n_keys > 0)
        return false;
    struct plan_task *t = tasks__with_key(c->p, in->task);
    if (t != NULL) {
        change_task(c, t);
        return false;
    }
    struct plan_reminder *r;
    while ((r = next_reminder(c, c->walk.at.task)) != NULL && has_room(c)) {
        c->walk.at.task = r->plan.serial;
        bool matches =
            r->task != NULL && (in->task[0] == '\0' || strcmp(in->task, r->task->name) == 0);
        change_task(c, matches ? r->task : NULL);
    }
    return r != NULL;
}

/* Returns whether the change is unfinished. The flags of the walk stay as they are, since they also
 * select the lists that follow the change. */
static bool change(struct change *c, bool selects_all, Troupe__Rpc__Plans *out)
{
    const Troupe__Rpc__PlansRequest *in = &c->walk.request;
    if (in->after == NULL) {
        c->walk.at.last_plan = c->p->last_serial;
        c->walk.at.last_sequence = c->p->last_sequence;
    }
    bool more = in->tasks && change_tasks(c, &out->keys_done);
    more |= (selects_all || in->messages) && change_sends(c);
    more |= (selects_all || in->reminders) && in->message[0] == '\0' && change_reminders(c);
    out->changed = c->changed_n;
    if (c->changed_n > 0) {
        planning__note_parked(c->es);
        save__changed(c->es, c->e, true);
        timers__rearm(c->es, c->e);
        backlog__review(c->es, c->e);
    }
    return more;
}

/* ---- the call ---- */

static struct plans_walk walk_of(const Troupe__Rpc__PlansRequest *in)
{
    struct plans_walk w = {*in, TROUPE__RPC__PLANS_POSITION__INIT};
    if (in->after != NULL)
        w.at = *in->after;
    return w;
}

/* After a change, the lists begin at their start. */
static struct plans_walk listing_of(const Troupe__Rpc__PlansRequest *in, bool selects_all)
{
    struct plans_walk w = {TROUPE__RPC__PLANS_REQUEST__INIT, TROUPE__RPC__PLANS_POSITION__INIT};
    if (in->after != NULL && !in->retry && !in->drop)
        w.at = *in->after;
    w.request.reminders = !in->quiet && (selects_all || in->reminders);
    w.request.messages = !in->quiet && (selects_all || in->messages);
    w.request.tasks = !in->quiet && (selects_all || in->tasks || in->task_data);
    w.request.task_data = in->task_data;
    return w;
}

static int answer(struct troupe_ctx *ctx, const Troupe__Rpc__PlansRequest *in)
{
    Troupe__Rpc__Plans out = TROUPE__RPC__PLANS__INIT;
    bool selects_all = !in->reminders && !in->messages && !in->tasks;
    struct plans_walk listing = listing_of(in, selects_all), *next = NULL;
    struct change c = {ctx->es, ctx->e, entity__plans(ctx->e), walk_of(in), 0, 0, 0};
    if (c.p != NULL && (in->retry || in->drop)) {
        c.bytes = entity__is_clean(c.e) ? 0 : system__unsaved_bytes(c.e);
        if (!has_room(&c))
            return context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED,
                                 "the entity has too many unsaved changes: retry later");
        next = change(&c, selects_all, &out) ? &c.walk : NULL;
    }
    if (c.p != NULL && !plans_call__list(c.p, &listing, &ctx->es->scratch, &out))
        return context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "no memory for the reply: retry");
    if (c.p == NULL)
        out.keys_done = (uint32_t)in->n_keys;
    else if (next == NULL && !plans_walk_is_over(&listing))
        next = &listing;
    if (next != NULL) {
        next->request.after = &next->at;
        out.next = &next->request;
    }
    troupe_reply_message(ctx, &out.base);
    return TROUPE_UNCHANGED; /* what has changed is noted already */
}

static int run_plans(struct troupe_ctx *ctx)
{
    ProtobufCMessage *message;
    if (unpack_message(&ctx->es->scratch, &troupe__rpc__plans_request__descriptor,
                       message_payload(ctx->m), &message) != 0) {
        return context__fail(ctx, TROUPE_INVALID_ARGUMENT,
                             "the payload is not a valid PlansRequest");
    }
    const Troupe__Rpc__PlansRequest *in = (const Troupe__Rpc__PlansRequest *)(const void *)message;
    if (in->retry && in->drop)
        return context__fail(ctx, TROUPE_INVALID_ARGUMENT, "set either retry or drop, not both");
    if (in->n_keys > 0 && (!in->tasks || in->reminders || in->messages))
        return context__fail(ctx, TROUPE_INVALID_ARGUMENT, "with keys, select only tasks");
    return answer(ctx, in);
}

void plans_call__run(struct troupe_ctx *ctx)
{
    handler__conclude(ctx, run_plans(ctx));
}
