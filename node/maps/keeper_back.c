/* See keeper.h. Here an entity that has stopped becomes the tombstone with which it is given back.
 */
#include "node/collections/entity/overflow.h"
#include "node/entities/persist/deletion.h"
#include "node/maps/keeper.h"
#include "node/maps/tables_in.h"
#include "node/maps/tables_out.h"
#include "node/plans/entity/planning.h"
#include "node/tasks/record.h"

const char *keeper__under_way(const struct entity *e)
{
    const struct plans *p = entity__plans(e);
    if (e->extra != NULL && !list_is_empty(&e->extra->outcalls))
        return "it is waiting for a reply from another entity";
    if (e->owes)
        return "it has pending deferred replies";
    if (overflow__exists(e))
        return "it has more idempotency keys than a tombstone can hold, until they expire";
    if (p != NULL && p->counts[PLANS_DELIVERABLE] > 0)
        return "it has pending messages: see `troupe outbox`";
    return NULL;
}

static const char *plural(uint32_t n)
{
    return n == 1 ? "" : "s";
}

bool keeper__refuses_pending(struct entities *es, const struct entity *e, struct message *m)
{
    const struct plans *p = entity__plans(e);
    if (p == NULL || p->reminders_n + p->sends_n == 0 || keeper__is_provisional(es, e) ||
        keeper__request(m).drop_pending)
        return false;
    uint32_t tasks_n = p->counts[PLANS_TASKS], reminders_n = p->reminders_n - tasks_n;
    message_refuse(es->calls, m, TROUPE_FAILED_PRECONDITION,
                   "not given back: it would lose %u reminder%s, %u task%s and %u delayed or "
                   "parked message%s. See `troupe reminders`, `troupe tasks` and `troupe outbox`, "
                   "then let them finish or use --drop-pending",
                   reminders_n, plural(reminders_n), tasks_n, plural(tasks_n), p->sends_n,
                   plural(p->sends_n));
    return true;
}

void keeper__resume(struct entities *es, struct entity *e)
{
    entity__set_moving(e, false);
    if (e->tombstone) { /* a deleted entity starts anew for whoever waits */
        entity__forget_state(es, e, TROUPE_STOP_REQUEST);
        entity__load(es, e);
        return;
    }
    entity__move(es, e, ENTITY_ACTIVE);
    for (struct subscription *s = e->extra == NULL ? NULL : e->extra->subscriptions; s != NULL;
         s = s->next)
        s->missed = TROUPE_MISSED_SOME;
    timers__rearm(es, e);
    if (es->kinds->all[e->kind].worker != NULL)
        invocations__want(es, e);
    mailbox__return(es, e);
}

/* ---- the tombstone ---- */

/* Writes the entity's receipts, without anything that is planned. False: out of memory. */
static bool write_receipts(const struct entity *e, struct arena *arena, struct troupe_bytes *bytes)
{
    struct plans *p = NULL;
    if (entity__plans(e) == NULL)
        return true;
    *bytes = plans_write_receipts(entity__plans(e), arena);
    if (bytes->len == 0)
        return true;
    if (bytes->data == NULL || plans_parse(&p, *bytes) != 0 || p == NULL)
        return false;
    keeper__unmark(p);
    p->taken = false;
    *bytes = plans_write(p, arena);
    plans_free(p);
    return bytes->len == 0 || bytes->data != NULL;
}

/* Returns the JSON that the rows must yield. A state without JSON matches no rows. */
static struct troupe_bytes expected_json(struct troupe_ctx *ctx)
{
    struct troupe_bytes saved, json;
    char why[sizeof ctx->crash];
    if (ctx->e->absent || ctx->e->tombstone)
        return troupe_bytes(NULL, 0);
    bool ok = context__capture(ctx->es, ctx->e, &ctx->es->scratch, &saved, why, sizeof why) == 0 &&
              tables_out__to_json(ctx->es, ctx->e, saved, &json) == 0;
    return ok ? json : troupe_bytes_of("?");
}

/* False: out of memory. */
static bool begin_move(struct entities *es, struct entity *e, struct message *m, bool discard)
{
    const struct tables_kind *k = &es->maps->in->kinds[e->kind];
    uint32_t partition_id = entity__partition_id(es, e);
    struct keeper_move *mv = NULL;
    struct troupe_ctx ctx;
    context__open(&ctx, es, e, NULL); /* for its scratch memory */
    struct store_row row = {
        .key = {.partition_id = partition_id, .kind = ctx.kind->name, .id = {e->id, e->id_len}},
        .epoch = es->ownership->entries[partition_id].epoch,
        .version = versions__last(es, e) + 1,
        .deleted = true,
        .stored = e->saved > 0,
        .envelope = state_version__seal(&es->scratch, deletion__mark(e),
                                        dedup_write(e->dedup, &es->scratch)),
    };
    struct store_keeper_move to = {.verify = m != NULL && !keeper__is_provisional(es, e) &&
                                             (k->writes || !tables_in__knows_map(k))};
    if (to.verify)
        to.was = expected_json(&ctx);
    if ((row.envelope.len == 0 || row.envelope.data != NULL) &&
        write_receipts(e, &es->scratch, &row.plans))
        mv = keeper__queue(es, e, m, &row, to);
    context__close(&ctx);
    if (mv == NULL)
        return false;
    mv->revision = tables_in__knows_map(k) ? k->revision : es->kinds->all[e->kind].map;
    mv->to.saved_version = e->saved;
    mv->to.discard =
        discard || (keeper__is_provisional(es, e) && tables_in__knows_map(k) && !k->writes);
    mv->visitor |= m == NULL;
    return true;
}

/* Takes the call out of the mailbox for which the entity has stopped; NULL: it has been given up.
 */
static struct message *take_call(struct entities *es, struct entity *e)
{
    if (list_is_empty(&e->mailbox))
        return NULL;
    const struct message *m = LIST_ENTRY(e->mailbox.next, struct message, link);
    bool is_it = method_has(m->method, BUILT_IN_MOVES) && m->type == MESSAGE_REQUEST &&
                 keeper__request(m).side == TROUPE__RPC__KEEPER_REQUEST__SIDE__TABLES;
    return is_it ? mailbox__pop(es, e) : NULL;
}

void keeper__give_back(struct entities *es, struct entity *e)
{
    INVARIANT(e->phase == ENTITY_STOPPING && e->moving && entity__is_clean(e));
    struct message *m = keeper__under_way(e) == NULL ? take_call(es, e) : NULL;
    /* Only this check is final: a callback may have planned something while the entity stopped. */
    if (m != NULL && keeper__refuses_pending(es, e, m))
        m = NULL;
    if (m != NULL || keeper__is_provisional(es, e)) {
        if (entity__plans(e) != NULL)
            sending__settle(es, e);
        if (begin_move(es, e, m, m != NULL && keeper__request(m).discard))
            return;
    }
    if (m != NULL)
        message_refuse(es->calls, m, TROUPE_RESOURCE_EXHAUSTED, "out of memory: retry later");
    keeper__resume(es, e);
}

/* ---- what is dropped ---- */

static const char *say_reminder(struct arena *arena, const struct plan_reminder *r, uint64_t now_ms)
{
    static const struct {
        uint64_t s;
        const char *name;
    } units[] = {{1, "s"}, {60, "min"}, {3600, "h"}, {86400, "days"}};
    if (r->task != NULL)
        return arena_printf(arena, "task %s", r->task->name);
    uint64_t in_s = r->due_ms > now_ms ? (r->due_ms - now_ms + 500) / 1000 : 0;
    size_t u = sizeof units / sizeof units[0] - 1;
    while (u > 0 && in_s < 2 * units[u].s)
        u--;
    char name[4 * PLAN_NAME_BYTES_MAX + 1];
    name_escape(troupe_bytes_of(r->name), name, sizeof name);
    return arena_printf(arena, "%sreminder %s, due in %llu %s",
                        r->period_ms == 0 && r->schedule == NULL ? "" : "periodic ", name,
                        (unsigned long long)((in_s + units[u].s / 2) / units[u].s), units[u].name);
}

static const char *say_send(struct arena *arena, const struct plan_send *s)
{
    char id[4 * NAME_ID_BYTES_MAX + 1];
    name_escape(s->id, id, sizeof id);
    return arena_printf(arena, "%s message %.*s to %.*s/%s", s->parked ? "parked" : "delayed",
                        (int)s->method.len, (const char *)s->method.data, (int)s->kind.len,
                        (const char *)s->kind.data, id);
}

static bool add(Troupe__Rpc__Keeper *reply, const char *line)
{
    if (line != NULL)
        reply->dropped[reply->n_dropped++] = (char *)(uintptr_t)line;
    return line != NULL;
}

bool keeper__list_plans(const struct entities *es, const struct entity *e, struct arena *arena,
                        Troupe__Rpc__Keeper *reply)
{
    const struct plans *p = entity__plans(e);
    if (p == NULL || p->reminders_n + p->sends_n == 0)
        return true;
    reply->dropped = arena_calloc(arena, p->reminders_n + p->sends_n, sizeof *reply->dropped);
    bool good = reply->dropped != NULL;
    for (const struct plan_reminder *r = plans_reminder_after(p, 0); good && r != NULL;
         r = plans_reminder_after(p, r->plan.serial))
        good = add(reply, say_reminder(arena, r, es->fx->now.wall_ms));
    for (const struct plan_send *s = NULL; good && (s = plans_send_after(p, s)) != NULL;)
        good = add(reply, say_send(arena, s));
    return good;
}

bool keeper__takes_stop(struct entities *es, struct entity *e)
{
    if (!e->moving && !(list_is_empty(&e->mailbox) && es->self->phase == RUNTIME_SERVING &&
                        keeper__is_provisional(es, e)))
        return false;
    INVARIANT(e->io == IO_NONE);
    if (e->phase == ENTITY_ACTIVE)
        entity__move(es, e, ENTITY_STOPPING);
    entity__set_moving(e, true);
    entity__enqueue(e, QUEUE_GIVE_BACK, &es->maps->keepers->stopped, false);
    return true;
}
