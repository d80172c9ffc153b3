/* What a kind's callbacks can do: include/troupe/entity.h, the node's side of it. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/query_name.h"
#include "node/entities/entities_impl.h"
#include "node/entities/run/provenance.h"
#include "proto/unpack.h"

/* ---- replies ---- */

static void fail_for_memory(struct troupe_ctx *ctx)
{
    ctx->status = TROUPE_RESOURCE_EXHAUSTED;
    ctx->payload = troupe_bytes(NULL, 0);
    ctx->cause = MAY_HAVE_RUN(NODE);
    ctx->text = "executed, but there is no memory for the reply: it is too large, or "
                "rpc-memory-max is reached. Request less data, or retry later";
}

void troupe_reply(struct troupe_ctx *ctx, struct troupe_bytes payload)
{
    ctx->status = TROUPE_OK;
    ctx->payload = arena_copy(ctx->replies, payload);
    if (ctx->payload.data == NULL)
        fail_for_memory(ctx);
}

void troupe_reply_message(struct troupe_ctx *ctx, const ProtobufCMessage *message)
{
    size_t len = protobuf_c_message_get_packed_size(message);
    uint8_t *packed = arena_alloc(ctx->replies, len);
    if (packed == NULL) {
        fail_for_memory(ctx);
        return;
    }
    ctx->status = TROUPE_OK;
    ctx->payload = troupe_bytes(packed, protobuf_c_message_pack(message, packed));
}

void *troupe_parse(struct troupe_ctx *ctx, const ProtobufCMessageDescriptor *descriptor,
                   struct troupe_bytes payload)
{
    ProtobufCMessage *message;
    int rc = unpack_message(&ctx->es->scratch, descriptor, payload, &message);
    if (rc == 0)
        return message;
    context__fail(ctx, TROUPE_INVALID_ARGUMENT,
                  rc == TROUPE_ELIMIT ? "the payload is too large or nested too deep for a %s"
                                      : "the payload is not a valid %s",
                  descriptor->name);
    return NULL;
}

void *troupe_scratch(struct troupe_ctx *ctx, size_t size)
{
    return troupe_scratch_array(ctx, 1, size);
}

enum troupe_outcome troupe_crash(struct troupe_ctx *ctx, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(ctx->crash, sizeof ctx->crash, format, args);
    va_end(args);
    return TROUPE_CRASH;
}

/* ---- the world ---- */

uint64_t troupe_now_ms(const struct troupe_ctx *ctx)
{
    return ctx->es->fx->now.wall_ms;
}

uint64_t troupe_random(struct troupe_ctx *ctx)
{
    return effects_random(ctx->es->fx);
}

struct troupe_bytes troupe_self_id(const struct troupe_ctx *ctx)
{
    return troupe_bytes(ctx->e->id, ctx->e->id_len);
}

uint32_t troupe_state_version(const struct troupe_ctx *ctx)
{
    return ctx->kind->write_version;
}

void troupe_log(struct troupe_ctx *ctx, enum troupe_log_level level, const char *format, ...)
{
    char start[512];
    va_list args;
    va_start(args, format);
    int len = vsnprintf(start, sizeof start, format, args);
    va_end(args);
    char *whole = len >= (int)sizeof start ? malloc((size_t)len + 1) : NULL;
    if (whole != NULL) {
        va_start(args, format);
        vsnprintf(whole, (size_t)len + 1, format, args);
        va_end(args);
    }
    const struct provenance cause = provenance__of(ctx);
    struct application_line line = {
        .level = level > TROUPE_LOG_ERROR ? RUNTIME_ERROR : (enum runtime_log_level)level,
        .entity = troupe_bytes_of(entity__name(ctx->es, ctx->e)),
        .method = troupe_bytes_of(cause.method),
        .text = troupe_bytes_of(len < 0         ? format
                                : whole != NULL ? whole
                                                : start)};
    log_set_trace(&line, cause.trace);
    log_application(ctx->es->fx, &line);
    free(whole);
}

/* ---- letters ---- */

static int send(struct troupe_ctx *ctx, enum message_type type, const char *kind_name,
                struct troupe_bytes id, const char *method_name, struct troupe_bytes payload,
                struct letter **letter)
{
    const char *why, *function = type == MESSAGE_CALL ? "troupe_call" : "troupe_cast";
    const struct kind *k = kinds_named(ctx->es->kinds, troupe_bytes_of(kind_name));
    int method = k == NULL ? -1 : kind_method(k, troupe_bytes_of(method_name));
    const struct entities_watch *watch = ctx->es->watch;
    int rc = watch == NULL ? 0
                           : watch->sends(watch->data, troupe_bytes_of(kind_name), id,
                                          troupe_bytes_of(method_name), method >= 0);
    if (rc != 0)
        return rc;
    if (!ctx->callable || (ctx->barred & BAR_CAST) != 0)
        return api__refuse_here(ctx, function);
    if (method < 0)
        return api__refuse(ctx, TROUPE_EINVAL, function, API_NO_METHOD);
    if (method == METHOD_QUERY)
        return api__refuse(ctx, TROUPE_EINVAL, function, QUERY_FROM_ENTITY);
    if (name_check_id(id, &why) != 0)
        return api__refuse(ctx, TROUPE_EINVAL, function, why);
    if (ctx->letters_n == SENDS_MAX)
        return api__refuse(ctx, TROUPE_ELIMIT, function, API_TOO_MANY_LETTERS);
    uint8_t to = (uint8_t)(k - ctx->es->kinds->all);
    if (!limit__has_room(ctx, to))
        return TROUPE_ELIMIT;
    uint8_t sender[SENDER_BYTES_MAX];
    bool call = type == MESSAGE_CALL;
    struct troupe_bytes from = call ? troupe_self_id(ctx) : troupe_bytes(NULL, 0);
    struct letter *l =
        letter_new_for(ctx->es->calls, type, to, (uint16_t)method, name_hash(k->name, id), id,
                       payload, from, call ? context__behalf_with_roles(ctx) : context__behalf(ctx),
                       provenance__sender(ctx->es, ctx->e, k, sender));
    if (l == NULL)
        return TROUPE_ENOMEM;
    letter_count(ctx->es->calls, l);
    l->caller_kind = ctx->e->kind;
    l->caller_hash = ctx->e->hash;
    list_push(&ctx->letters, &l->m.link);
    ctx->letters_n++;
    *letter = l;
    return 0;
}

int troupe_cast(struct troupe_ctx *ctx, const char *kind, struct troupe_bytes id,
                const char *method, struct troupe_bytes payload)
{
    struct letter *l;
    return send(ctx, MESSAGE_CAST, kind, id, method, payload, &l);
}

int troupe_call(struct troupe_ctx *ctx, const char *kind, struct troupe_bytes id,
                const char *method, struct troupe_bytes payload, uint32_t timeout_ms, uint64_t tag)
{
    struct entities *es = ctx->es;
    struct letter *l = NULL;
    if (timeout_ms == 0 || timeout_ms > RPC_TIMEOUT_MS_MAX)
        return api__refuse(ctx, TROUPE_EINVAL, "troupe_call",
                           "the timeout must be 1 to 3,600,000 ms");
    struct outcall *call = timers__new_outcall(ctx, id, tag);
    if (call == NULL)
        return TROUPE_ENOMEM;
    int rc = send(ctx, MESSAGE_CALL, kind, id, method, payload, &l);
    if (l == NULL) {
        free(call);
        return rc;
    }
    call->kind = l->m.kind;
    call->method = l->m.method;
    l->call_id = call->call_id;
    l->until_ns = es->fx->now.mono_ns + timeout_ms * NS_PER_MS;
    timers__await_outcall(es, call, l->until_ns);
    return 0;
}
