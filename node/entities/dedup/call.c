/* Exactly once: what a call with a request id has done is remembered with the entity's state, and a
 * retry gets the same reply (dedup.h). */
#include <stdio.h>

#include "node/entities/dedup/dedup_impl.h"
#include "node/entities/dedup/scope.h"
#include "node/entities/entities_impl.h"

void dedup_call__account(struct entities *es, struct entity *e, size_t before)
{
    size_t now = dedup_memory(e->dedup);
    if (now != before)
        entity__set_bytes(es, e, e->bytes + now - before);
    uint32_t evicted_n = dedup_take_evicted(e->dedup);
    if (evicted_n == 0)
        return;
    es->keys_evicted.n += evicted_n;
    es->keys_evicted.until_ns = es->fx->now.mono_ns + dedup_time(es, e).window_ms * NS_PER_MS;
    snprintf(es->keys_evicted.name, sizeof es->keys_evicted.name, "%s", entity__name(es, e));
}

const char *entities_evicting_keys(const struct entities *es)
{
    return es->fx->now.mono_ns < es->keys_evicted.until_ns ? es->keys_evicted.name : NULL;
}

void dedup_call__remember(struct troupe_ctx *ctx, enum troupe_outcome outcome)
{
    struct entities *es = ctx->es;
    struct entity *e = ctx->e;
    struct dedup_id id = scope__id(es, ctx->m);
    struct dedup_time time = dedup_time(es, e);
    struct dedup_reply reply = {
        .status = (uint8_t)ctx->status,
        .durable = outcome == TROUPE_DURABLE,
        .payload = ctx->payload,
    };
    uint8_t stored[DEDUP_REPLY_BYTES_MAX];
    _Static_assert(ERROR_TEXT_BYTES + CAUSE_BYTES_MAX <= sizeof stored, "every error is kept");
    if (ctx->status != TROUPE_OK && ctx->status != (enum troupe_status)DEDUP_OWED) {
        struct rpc_error error = context__error(ctx);
        reply.payload = troupe_bytes(stored, error_stored_size(error));
        INVARIANT(reply.payload.len <= sizeof stored);
        error_store(error, stored);
    }
    /* Rejections alone make no chunks, because no save would follow. */
    if (e->dedup != NULL && e->dedup->bytes > es->self->config.backlog.row_bytes &&
        (outcome != TROUPE_UNCHANGED || !entity__is_clean(e) || e->dedup->is_roomy))
        overflow__make_room(es, e);
    size_t before = dedup_memory(e->dedup);
    int rc = outcome == TROUPE_UNCHANGED ? dedup_reject(&e->dedup, &id, &time, &reply)
                                         : scope__add(es, ctx->m, &e->dedup, &id, &time, &reply);
    if (rc != 0)
        log_add(es->fx, RUNTIME_WARN, "out of memory: cannot record a request id", "entity",
                entity__name(es, e), NULL);
    dedup_call__account(es, e, before);
}

static void reply_again(struct troupe_ctx *ctx, const struct dedup_reply *reply)
{
    enum troupe_status status = (enum troupe_status)reply->status;
    ctx->m->durable = reply->durable;
    if (reply->status == DEDUP_OWED) /* not UNKNOWN: clients would go on trying */
        context__fail(ctx, TROUPE_ALREADY_EXISTS,
                      "this request was executed but never answered: the entity has since stopped, "
                      "or had too many deferred replies. Read the state before trying again");
    else if (!reply->kept && status != TROUPE_OK)
        context__fail(ctx, status,
                      "an earlier attempt of this request failed; its message was not retained");
    else if (!reply->kept)
        context__fail(ctx, TROUPE_ALREADY_EXISTS,
                      "this request was executed, but its reply was not retained. Read the state");
    else if (status == TROUPE_OK)
        troupe_reply(ctx, reply->payload);
    else
        context__fail_with(ctx, error_from_stored(status, reply->payload));
}

/* Refuses the id, and tells the client with which ids it may try again, if there was no other
 * attempt. */
static void refuse_id(struct troupe_ctx *ctx, const struct dedup_found *found, bool ahead)
{
    struct message *m = ctx->m;
    m->request->reply.results[m->index].sequence_from = found->from;
    if (ahead)
        context__fail_as(ctx, TROUPE_OUT_OF_RANGE, NOT_STARTED(REQUEST_ID_RANGE),
                         "the request id shows that the client's clock is %llu.%03llu s ahead of "
                         "this node's. Correct the clock that generates the ids",
                         (unsigned long long)(found->ahead_ms / 1000),
                         (unsigned long long)(found->ahead_ms % 1000));
    else if (found->own)
        context__fail_as(ctx, TROUPE_OUT_OF_RANGE, MAY_HAVE_RUN(REQUEST_ID_RANGE),
                         "this request id is below the client's acked mark, or was displaced by "
                         "too many unacknowledged calls. If this is a retry, the call may have "
                         "been executed. Read the state before trying again with a new id");
    else
        context__fail_as(ctx, TROUPE_OUT_OF_RANGE, MAY_HAVE_RUN(REQUEST_ID_RANGE),
                         "this request id is older than the entity's deduplication window. If this "
                         "is a retry, the call may have been executed. Read the state before "
                         "trying again with a new id. If this is the first attempt, the client's "
                         "clock is behind");
}

bool dedup_call__knows(const struct entities *es, const struct entity *e,
                       const struct dedup *window, const struct message *m)
{
    struct dedup_id id = message_request_id(m);
    struct dedup_time time = dedup_time(es, e);
    struct dedup_found found;
    enum dedup_verdict verdict = scope__look(es, m, window, &id, &time, &found);
    return verdict == DEDUP_DONE || verdict == DEDUP_OLD;
}

__attribute__((always_inline)) static inline enum dedup_verdict look_up(const struct entities *es,
                                                                        const struct entity *e,
                                                                        const struct message *m,
                                                                        struct dedup_found *found)
{
    struct dedup_id id = message_request_id(m);
    struct dedup_time time = dedup_time(es, e);
    enum dedup_verdict verdict = scope__look(es, m, e->dedup, &id, &time, found);
    if (verdict != DEDUP_NEW || !rpc_client_is_key(id.client))
        return verdict;
    id = scope__id(es, m);
    if (dedup_was_rejected(e->dedup, &id, &time, request_age_ms(m->request, es->fx), &found->reply))
        return DEDUP_DONE;
    return verdict;
}

bool dedup_call__has_answer(const struct entities *es, const struct entity *e,
                            const struct message *m)
{
    unsigned flags = es->kinds->all[e->kind].def->methods[m->method].flags;
    struct dedup_found found;
    return m->type == MESSAGE_REQUEST && message_bears_id(m) &&
           (flags & (TROUPE_METHOD_READ | TROUPE_METHOD_NO_IDS)) == 0 &&
           look_up(es, e, m, &found) != DEDUP_NEW;
}

bool dedup_call__answer(struct troupe_ctx *ctx)
{
    struct dedup_found found;
    enum dedup_verdict verdict = look_up(ctx->es, ctx->e, ctx->m, &found);
    if (verdict == DEDUP_NEW)
        return false;
    if (verdict == DEDUP_DONE)
        reply_again(ctx, &found.reply);
    else
        refuse_id(ctx, &found, verdict == DEDUP_AHEAD);
    breaker__not_tried(ctx->es, ctx->e);
    return true;
}

void dedup_call__lost(struct troupe_ctx *ctx)
{
    struct dedup_time time = dedup_time(ctx->es, ctx->e);
    struct dedup_found found;
    context__fail(ctx, TROUPE_UNKNOWN,
                  "the call was executed, but the reply was lost when the entity moved between "
                  "nodes. Read the state before trying again");
    if (ctx->m->type == MESSAGE_REQUEST && message_bears_id(ctx->m)) {
        struct dedup_id id = message_request_id(ctx->m);
        if (scope__look(ctx->es, ctx->m, ctx->e->dedup, &id, &time, &found) == DEDUP_DONE)
            reply_again(ctx, &found.reply);
    }
    breaker__not_tried(ctx->es, ctx->e);
}
