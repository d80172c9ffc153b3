/* Decides what becomes of a durable send that is no longer retried, and reports it.
 *
 * The send stays in its sender's outbox, parked, until an operator retries or drops it (call.c).
 * Only a refusal that the sender's callback handles is removed, in the version that the callback
 * produces. */
#include <stdio.h>

#include "node/entities/run/provenance.h"
#include "node/kinds/failures.h"
#include "node/plans/entity/planning.h"
#include "node/workers/entity/invocation.h"

static void give_up(struct entities *es, struct entity *e, const struct plan_send *s)
{
    char kind[NAME_KIND_BYTES_MAX + 1], method[NAME_KIND_BYTES_MAX + 1];
    snprintf(kind, sizeof kind, "%.*s", (int)s->kind.len, (const char *)s->kind.data);
    snprintf(method, sizeof method, "%.*s", (int)s->method.len, (const char *)s->method.data);
    log_add(es->fx, RUNTIME_WARN,
            s->parked ? "a durable send is parked" : "a durable send was rejected", "entity",
            entity__name(es, e), "to", kind, "method", method, "status",
            troupe_status_name(s->status), NULL);
    /* The next send replaces the receipt. After a crash, `s` would then count as executed. */
    plans_hold_sends(entity__plans(e), s, e->version + 1);
}

static void note_failure(struct entities *es, const struct entity *e, const struct plan_send *s)
{
    char trace[TRACE_BYTES];
    uint8_t sender[SENDER_BYTES_MAX];
    const struct failure f = {
        .kind = s->kind,
        .id = s->id,
        .method = s->method,
        .error_class = troupe_bytes_of("Parked message"),
        .status = (enum troupe_status)s->status,
        .via = "send",
        .sender =
            provenance__name(es->kinds->all[e->kind].name, troupe_bytes(e->id, e->id_len), sender),
        .traceparent = trace_format(&s->trace, trace),
        .text = troupe_bytes_of(plans_error(s)),
    };
    failures_add(es->kinds->failures, &f, es->fx->now.wall_ms);
}

void parking__keep(struct entities *es, struct entity *e, const struct plan_send *s)
{
    INVARIANT(s->parked);
    es->planner->sends_parked_n++;
    planning__note_parked(es);
    note_failure(es, e, s);
    give_up(es, e, s);
}

static void keep_refused(struct entities *es, struct entity *e, const struct plan_send *s)
{
    plans_settle_parked(entity__plans(e), s, e->version + 1);
    parking__keep(es, e, s);
}

void parking__refused(struct entities *es, struct entity *e, struct plan_send *s)
{
    const struct kind *k = &es->kinds->all[e->kind];
    const struct worker_entity *a = invocations__worker_entity(es, e);
    bool has_handler =
        a == NULL ? k->def->info != NULL : (a->declared->handles & (1U << WORKER_SENT)) != 0;
    if (has_handler && !e->absent)
        entity__plans(e)->refused = s;
    else
        keep_refused(es, e, s);
}

void parking__conclude(const struct troupe_ctx *ctx)
{
    struct plans *p = entity__plans(ctx->e);
    struct plan_send *s = p->refused;
    p->refused = NULL;
    if (ctx->status != TROUPE_OK) {
        keep_refused(ctx->es, ctx->e, s);
        return;
    }
    plans_settle_send(p, s, ctx->e->version + 1);
    s->parked = false;
    give_up(ctx->es, ctx->e, s);
}
