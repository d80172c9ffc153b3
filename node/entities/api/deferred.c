/* What a kind's callbacks say of answers that come later: include/troupe/entity.h, the node's side
 * of it. Nothing leaves before the callback has ended: see deferred/deferred.h. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/entities/dedup/scope.h"
#include "node/entities/deferred/deferred.h"

/* ---- owing ---- */

/* Returns whether all callers of the answer are gone, and none will come. */
static bool is_forsaken(const struct entities *es, const struct deferred *l)
{
    bool coming = l->coming_n > 0 && l->coming_until_ns > es->fx->now.mono_ns;
    bool settled = l->phase == DEFERRED_OWED || l->phase == DEFERRED_KEPT;
    return settled && list_is_empty(&l->waiting) && !coming;
}

/* The oldest answer that nobody waits for goes. Not if the callback under way has to do with it. */
static bool make_room(struct entities *es, struct entity *e)
{
    struct list *deferred_replies = &e->extra->deferred_replies;
    deferred__tidy(es, e);
    for (struct list *at = deferred_replies->next; at != deferred_replies; at = at->next) {
        struct deferred *l = LIST_ENTRY(at, struct deferred, link);
        if (is_forsaken(es, l)) {
            deferred__free(e, l);
            return true;
        }
    }
    return false;
}

static struct deferred *own(const struct troupe_ctx *ctx)
{
    struct deferred *l = ctx->deferred_replies;
    while (l != NULL && l->phase != DEFERRED_NEW)
        l = l->next;
    return l;
}

/* Never drawn again: one that was kept for too long is known as such. */
static uint64_t draw_number(const struct troupe_ctx *ctx)
{
    uint64_t number = invocations__deferred_number(ctx);
    if (number == 0)
        number = effects_random(ctx->es->fx);
    return number == 0 ? 1 : number;
}

static struct deferred *make_own(struct troupe_ctx *ctx)
{
    const struct message *m = ctx->m;
    struct entity *e = ctx->e;
    uint64_t client = 0, sequence = 0;
    if (e->owes && e->extra->deferred_n >= DEFERRED_MAX && !make_room(ctx->es, e)) {
        context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED,
                      "%s already has %d deferred replies with waiting callers: retry later. For "
                      "more waiters, publish an event that they watch",
                      entity__name(ctx->es, e), DEFERRED_MAX);
        return NULL;
    }
    if (m->type == MESSAGE_REQUEST) {
        client = scope__id(ctx->es, m).client;
        sequence = m->request->rpc->calls[m->index].sequence;
    }
    struct deferred *l = deferred__new(ctx->es, e, draw_number(ctx), client, sequence);
    if (l == NULL) {
        context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "the node is out of memory: retry later");
        return NULL;
    }
    unsigned flags = ctx->kind->def->methods[m->method].flags;
    l->remembers = (flags & (TROUPE_METHOD_READ | TROUPE_METHOD_NO_IDS)) == 0;
    l->next = ctx->deferred_replies;
    ctx->deferred_replies = l;
    return l;
}

/* Has a call that is a transaction only because of its tables run again without one. */
static void note_use_in_transaction(struct troupe_ctx *ctx)
{
    if (ctx->m != NULL && locks__is_for_tables(ctx->es, ctx->m))
        ctx->m->defers = true;
}

uint64_t troupe_reply_later(struct troupe_ctx *ctx)
{
    if (ctx->m == NULL || !ctx->callable)
        return 0;
    if (ctx->participant != NULL) {
        note_use_in_transaction(ctx);
        context__fail(ctx, TROUPE_FAILED_PRECONDITION, "a transaction cannot defer its reply");
        locks__spoil_with(ctx, context__error(ctx));
        return 0;
    }
    if (ctx->m->type != MESSAGE_CAST && !calls_may_wait(ctx->es->calls)) {
        context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED,
                      "too many calls are already waiting (calls-waiting-max): retry later");
        return 0;
    }
    struct deferred *l = own(ctx);
    if (l == NULL)
        l = make_own(ctx);
    if (l == NULL)
        return 0;
    ctx->status = (enum troupe_status)DEDUP_OWED;
    ctx->payload = troupe_bytes(NULL, 0);
    ctx->text = NULL;
    return l->number;
}

/* ---- answering ---- */

/* The answer by that number, if it is still owed. *now: it is that to the call under way. */
static struct deferred *owed(struct troupe_ctx *ctx, uint64_t number, bool *now)
{
    struct deferred *l = ctx->callable ? deferred__find(ctx->e, number) : NULL;
    if (l != NULL && ctx->participant != NULL) {
        note_use_in_transaction(ctx);
        locks__spoil_with(ctx, node_error(TROUPE_FAILED_PRECONDITION,
                                          "a transaction cannot give a deferred reply"));
        l = NULL;
    }
    *now = l != NULL && l->phase == DEFERRED_NEW && ctx->status == (enum troupe_status)DEDUP_OWED;
    return l != NULL && (l->phase == DEFERRED_OWED || *now) ? l : NULL;
}

/* Room for so many bytes of the answer; NULL: the answer says that there is none. */
static uint8_t *give(struct troupe_ctx *ctx, struct deferred *l, enum troupe_status status,
                     size_t len)
{
    static const char none[] = "executed, but there is no memory for the reply: request less data";
    l->answer = malloc(len == 0 ? 1 : len);
    l->answer_len = len;
    l->status = (uint8_t)status;
    l->phase = DEFERRED_GIVEN;
    l->next = ctx->deferred_replies;
    ctx->deferred_replies = l;
    if (l->answer != NULL)
        return l->answer;
    l->status = TROUPE_RESOURCE_EXHAUSTED;
    l->answer = malloc(sizeof none - 1);
    l->answer_len = l->answer == NULL ? 0 : sizeof none - 1;
    if (l->answer != NULL)
        memcpy(l->answer, none, l->answer_len);
    return NULL;
}

static void give_bytes(struct troupe_ctx *ctx, struct deferred *l, enum troupe_status status,
                       struct troupe_bytes bytes)
{
    uint8_t *room = give(ctx, l, status, bytes.len);
    if (room != NULL && bytes.len > 0)
        memcpy(room, bytes.data, bytes.len);
}

int troupe_reply_to(struct troupe_ctx *ctx, uint64_t deferred, struct troupe_bytes payload)
{
    bool now;
    struct deferred *l = owed(ctx, deferred, &now);
    if (l == NULL)
        return TROUPE_ENOTFOUND;
    if (now)
        troupe_reply(ctx, payload);
    else
        give_bytes(ctx, l, TROUPE_OK, payload);
    return 0;
}

int troupe_reply_message_to(struct troupe_ctx *ctx, uint64_t deferred,
                            const ProtobufCMessage *message)
{
    bool now;
    struct deferred *l = owed(ctx, deferred, &now);
    if (l == NULL)
        return TROUPE_ENOTFOUND;
    if (now) {
        troupe_reply_message(ctx, message);
        return 0;
    }
    uint8_t *room = give(ctx, l, TROUPE_OK, protobuf_c_message_get_packed_size(message));
    if (room != NULL)
        protobuf_c_message_pack(message, room);
    return 0;
}

int api__fail_deferred(struct troupe_ctx *ctx, uint64_t number, struct rpc_error error)
{
    bool now;
    struct deferred *l = owed(ctx, number, &now);
    if (l == NULL)
        return TROUPE_ENOTFOUND;
    if (now) {
        context__fail_with(ctx, error);
        return 0;
    }
    uint8_t *room = give(ctx, l, error.status, error_stored_size(error));
    if (room != NULL)
        error_store(error, room);
    return 0;
}

int troupe_fail_to(struct troupe_ctx *ctx, uint64_t deferred, enum troupe_status status,
                   const char *format, ...)
{
    struct error_room room;
    va_list args;
    va_start(args, format);
    struct rpc_error error = api__vrefusal(&room, status, NULL, format, args);
    va_end(args);
    return api__fail_deferred(ctx, deferred, error);
}

int troupe_fail_to_with(struct troupe_ctx *ctx, uint64_t deferred, enum troupe_status status,
                        const struct troupe_cause *cause, const char *format, ...)
{
    struct error_room room;
    va_list args;
    va_start(args, format);
    struct rpc_error error = api__vrefusal(&room, status, cause, format, args);
    va_end(args);
    return api__fail_deferred(ctx, deferred, error);
}
