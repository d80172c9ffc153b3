/* See keeper.h. Here the rows of an entity become the row with which Troupe takes it. */
#include <stdio.h>

#include "node/entities/format/format.h"
#include "node/maps/keeper.h"
#include "node/maps/tables_in.h"
#include "node/maps/tables_out.h"
#include "node/ops/entity/replace.h"
#include "node/plans/entity/planning.h"
#include "storage/conflicts.h"

/* Has the entity start anew for the message: only a load tells of its tombstone. */
static void read_anew(struct entities *es, struct entity *e, struct message *m)
{
    bool visitor = e->stop_idle;
    if (!mailbox__put_back(es, e, m))
        return;
    entity__forget_state(es, e, TROUPE_STOP_REQUEST);
    entity__load(es, e);
    entity__set_visit(e, visitor);
}

static void refuse(struct troupe_ctx *ctx, struct message *m)
{
    struct entities *es = ctx->es;
    enum troupe_status status = TROUPE_FAILED_PRECONDITION;
    if (ctx->status == TROUPE_RESOURCE_EXHAUSTED || m->sent) /* a durable send is retried */
        status = m->sent ? TROUPE_UNAVAILABLE : ctx->status;
    message_refuse_as(
        es->calls, m, status,
        method_has(m->method, BUILT_IN_MOVES) ? MAY_HAVE_RUN(FAULT) : NOT_STARTED(FAULT),
        "%.100s stays with its tables because its kind rejected the state: %s. Fix the rows or "
        "the map of %s (`troupe map check`)",
        entity__name(es, ctx->e), ctx->text == NULL ? "no reason given" : ctx->text,
        ctx->kind->def->name);
}

/* Makes the row of the entity, which has the offered state now. False: ctx->crash says why not. */
static bool make_row(struct troupe_ctx *ctx, const struct offer *o, bool asked,
                     struct store_row *row)
{
    struct entities *es = ctx->es;
    struct entity *e = ctx->e;
    const struct tombstone *tombstone = maps__peek(e)->tombstone;
    bool writes = es->maps->in->kinds[e->kind].writes;
    entity__number_take(es, e, tombstone == NULL ? 0 : tombstone->version, o->gone);
    struct plans *plans = planning__plans(e);
    if (plans == NULL)
        return false;
    plans_keep(plans, e->version);
    plans->taken = true;
    store_fingerprint_of(maps__peek(e)->fresh->json, plans->fingerprint);
    if (!asked && (o->gone || !writes))
        keeper__loosen(es, e);
    if (save__capture(es, e, &es->scratch, row, ctx->crash, sizeof ctx->crash) != 0)
        return false;
    row->base = (struct store_base){0};
    row->stored = tombstone != NULL && tombstone->stored;
    if (writes && !o->gone && !ctx->kind->format->is_same(row->state, o->given))
        tables_out__say(es, ctx->kind, e, &es->scratch, row);
    return true;
}

/* Returns what the store is to check. The state from before the kind's hooks must reproduce the
 * rows; what a hook changes is deliberate. */
static struct store_keeper_move make_checks(struct troupe_ctx *ctx, const struct offer *o,
                                            const struct message *m, const struct store_row *row)
{
    struct entities *es = ctx->es;
    struct store_keeper_move to = {.was = maps__peek(ctx->e)->fresh->json};
    bool discard = method_has(m->method, BUILT_IN_MOVES) && keeper__request(m).discard;
    to.verify = es->maps->in->kinds[ctx->e->kind].writes && !o->gone && !discard;
    if (!to.verify)
        return to;
    struct store_row read = *row;
    read.state = o->read;
    if (row->tables != STORE_TABLES_STATE || !troupe_bytes_equal(o->read, row->state))
        tables_out__convert(es, ctx->kind, ctx->e, &es->scratch, &read);
    /* Without JSON, `out` fails and the take is refused. */
    to.state = read.tables == STORE_TABLES_STATE ? read.json : troupe_bytes_of("");
    return to;
}

/* Queues the move, and leaves the entity without a state. False: out of memory. */
static bool begin_move(struct entities *es, struct entity *e, struct message *m,
                       const struct store_row *row, struct store_keeper_move to)
{
    const struct fresh_rows *rows = maps__peek(e)->fresh;
    bool asked = method_has(m->method, BUILT_IN_MOVES);
    struct keeper_move *mv = keeper__queue(es, e, asked ? m : NULL, row, to);
    if (mv == NULL)
        return false;
    mv->to_troupe = true;
    mv->revision = rows->revision;
    if (!asked)
        mailbox__put_back(es, e, m);
    entity__await_take(es, e);
    return true;
}

static void crash(struct troupe_ctx *ctx, struct message *m)
{
    char why[sizeof ctx->crash];
    snprintf(why, sizeof why, "%s", ctx->crash[0] == '\0' ? "out of memory" : ctx->crash);
    message_decline(ctx->es->calls, m, TROUPE_INTERNAL,
                    "%s crashed while being taken, and stays with its tables: %s",
                    entity__name(ctx->es, ctx->e), why);
    context__close(ctx);
    entity__crash(ctx->es, ctx->e, why);
}

static void offer(struct entities *es, struct entity *e, struct message *m)
{
    const struct fresh_rows *rows = maps__peek(e)->fresh;
    struct troupe_ctx ctx;
    struct store_row row;
    context__open(&ctx, es, e, NULL);
    struct offer o = {.given = rows->saved,
                      .version = ctx.kind->def->state_version,
                      .gone = rows->json.len == 0,
                      .news = TROUPE_INFO_TAKEN,
                      .keeps = true,
                      .wants_read = true};
    enum offer_end end = o.gone ? OFFER_TAKEN : replace__offer(&ctx, &o);
    if (end == OFFER_CRASHED ||
        (end == OFFER_TAKEN && !(make_row(&ctx, &o, method_has(m->method, BUILT_IN_MOVES), &row) &&
                                 begin_move(es, e, m, &row, make_checks(&ctx, &o, m, &row))))) {
        crash(&ctx, m);
        return;
    }
    if (end == OFFER_REFUSED) {
        refuse(&ctx, m);
        tables_in__forget_fresh(e);
    }
    context__close(&ctx); /* with the view and the letters of the offered state */
    if (end == OFFER_ASKED)
        invocations__keep(es, e, m);
    else
        entity__end_visit(es, e);
}

void keeper__take(struct entities *es, struct entity *e, struct message *m)
{
    INVARIANT(e->table_backed && entity__is_clean(e));
    const struct fresh_rows *rows = maps__peek(e)->fresh;
    if (rows == NULL) {
        read_anew(es, e, m);
    } else if (rows->json.len == 0 && method_has(m->method, BUILT_IN_MOVES)) {
        tables_in__forget_fresh(e);
        keeper__answer(es, e, m, TROUPE__RPC__KEEPER__OUTCOME__NO_ROWS, NULL);
        entity__end_visit(es, e);
    } else {
        offer(es, e, m);
    }
}
