/* Ends the message or the reminder that began a transaction, once the locks are gone. */
#include "node/plans/entity/planning.h"
#include "node/transactions/entity/locks_impl.h"
#include "node/workers/entity/invocation.h"

static struct entity *entity_of(const struct entities *es, const struct message *m)
{
    return table_find(&es->partitions[m->partition_id], m->hash, m->kind, message_id(m));
}

uint64_t locks_identity(struct entities *es, struct message *m)
{
    return invocations__draw(es, m);
}

bool locks_is_repeat(const struct message *m)
{
    return m->starts_n > 1 || invocations__may_be_repeat(m);
}

/* The reply passes no gate: the transaction has waited for everything that it could reveal. */
void locks_answer(struct entities *es, struct message *m, struct troupe_bytes reply,
                  uint64_t version, bool saved)
{
    struct entity *e = entity_of(es, m);
    if (m->type != MESSAGE_REQUEST) {
        struct letter *l = letter_of(m);
        struct letter *out = m->type == MESSAGE_CALL ? letter_reply(es->calls, l, reply) : NULL;
        if (out != NULL && e != NULL)
            gate__post(es, e, &out->m);
        else if (out != NULL)
            calls_post(es->calls, &out->m);
        letter_free(l);
        return;
    }
    struct rpc_result *result = &m->request->reply.results[m->index];
    result->version = version;
    result->ack = saved ? TROUPE_ACK_DURABLE : TROUPE_ACK_MEMORY;
    m->losses_n = es->ownership->losses_n;
    m->executed = m->request->executed = true;
    reply = arena_copy(m->request->arena, reply);
    if (reply.data == NULL)
        request_fail(es->calls, m, TROUPE_RESOURCE_EXHAUSTED,
                     "executed, but there is no memory for the reply (rpc-memory-max)");
    else
        request_finish(es->calls, m, TROUPE_OK, reply, troupe_bytes(NULL, 0));
}

/* Sets the reply if another attempt of the call has been executed. */
static bool is_answered(struct troupe_ctx *ctx, bool has_id)
{
    return ctx->m->sent ? receiving__knows(ctx) : has_id && dedup_call__answer(ctx);
}

/* Returns the message's entity, if that can remember a request id now. */
static struct entity *free_entity_of(const struct entities *es, const struct message *m)
{
    struct entity *e = entity_of(es, m);
    bool is_free = e != NULL && e->phase == ENTITY_ACTIVE && !e->in_transaction && !e->partial &&
                   (partition__waits(es, m->partition_id) & WAIT_LEASE) == 0;
    return is_free ? e : NULL;
}

static bool has_request_id(const struct troupe_ctx *ctx)
{
    return method_is_built_in(ctx->m->method)
               ? message_bears_id(ctx->m)
               : dedup_call__has_id(ctx, TROUPE_METHOD_READ | TROUPE_METHOD_NO_IDS);
}

bool locks_remember(struct entities *es, struct message *m, struct troupe_bytes reply)
{
    struct entity *e = free_entity_of(es, m);
    struct troupe_ctx ctx;
    if (e == NULL || e->table_backed)
        return true;
    context__open(&ctx, es, e, m);
    bool has_id = has_request_id(&ctx);
    if (is_answered(&ctx, has_id)) {
        handler__conclude(&ctx, TROUPE_UNCHANGED);
        return false;
    }
    ctx.payload = reply;
    if (has_id)
        dedup_call__remember(&ctx, TROUPE_UNCHANGED);
    context__close(&ctx);
    return true;
}

void locks_refuse(struct entities *es, struct message *m, struct rpc_error error)
{
    struct entity *e = free_entity_of(es, m);
    if (e == NULL || m->defers) {
        m->transaction |= MESSAGE_ALONE;
        if (error.status == TROUPE_INTERNAL) /* the entity itself has crashed */
            message_refuse_with(es->calls, m, error);
        else /* only the entity can remember a refusal, or defer a reply */
            locks_restart(es, m);
        return;
    }
    struct troupe_ctx ctx;
    context__open(&ctx, es, e, m);
    bool has_id = has_request_id(&ctx);
    if (m->type == MESSAGE_CAST)
        log_add(es->fx, RUNTIME_ERROR, "the transaction of a cast failed", "entity",
                entity__name(es, e), "why", (const char *)error.text.data, NULL);
    if (!is_answered(&ctx, has_id)) {
        context__fail_with(&ctx, error);
        if (has_id && !e->table_backed)
            dedup_call__remember(&ctx, TROUPE_UNCHANGED);
    }
    handler__conclude(&ctx, TROUPE_UNCHANGED);
}

void locks_retry_reminder(struct entities *es, const struct store_key *entity, uint64_t plan,
                          enum reminder_retry how, uint8_t restarts_n, const char *why)
{
    const struct kind *k = kinds_named(es->kinds, entity->kind);
    struct entity *e =
        table_find(&es->partitions[entity->partition_id], name_hash(entity->kind, entity->id),
                   (uint8_t)(k - es->kinds->all), entity->id);
    if (e == NULL || e->phase != ENTITY_ACTIVE || e->in_transaction || entity__plans(e) == NULL)
        return;
    if (why != NULL && how == RETRY_FAILED)
        log_add(es->fx, RUNTIME_ERROR, "the transaction of a reminder failed; it will run again",
                "entity", entity__name(es, e), "why", why, NULL);
    else if (why != NULL)
        log_add(es->fx, RUNTIME_WARN, "the transaction of a reminder is postponed", "entity",
                entity__name(es, e), "why", why, NULL);
    planning__retry(es, e, plan, how, restarts_n);
}
