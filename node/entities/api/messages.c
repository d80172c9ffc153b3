/* What include/troupe/entity.h offers for messages in place of bytes. All of it stands on api.c and
 * plans.c. */
#include <stdint.h>

#include "node/entities/entities_impl.h"
#include "proto/unpack.h"

const char *troupe_self_id_text(struct troupe_ctx *ctx)
{
    const char *text = (const char *)arena_copy(&ctx->es->scratch, troupe_self_id(ctx)).data;
    ctx->scratched = true;
    return text == NULL ? "" : text;
}

void *troupe_scratch_array(struct troupe_ctx *ctx, size_t n, size_t size)
{
    ctx->scratched = true;
    return arena_calloc(&ctx->es->scratch, n, size);
}

/* Packs into memory that is freed when the callback returns. False: there is none. */
static bool pack(struct troupe_ctx *ctx, const ProtobufCMessage *message, struct troupe_bytes *to)
{
    *to = troupe_bytes(NULL, 0);
    if (message == NULL)
        return true;
    uint8_t *packed = arena_alloc(&ctx->es->scratch, protobuf_c_message_get_packed_size(message));
    if (packed != NULL)
        *to = troupe_bytes(packed, protobuf_c_message_pack(message, packed));
    return packed != NULL;
}

int troupe_cast_message(struct troupe_ctx *ctx, const char *kind, const char *id,
                        const char *method, const ProtobufCMessage *message)
{
    struct troupe_bytes payload;
    if (!pack(ctx, message, &payload))
        return TROUPE_ENOMEM;
    return troupe_cast(ctx, kind, troupe_bytes_of(id), method, payload);
}

int troupe_call_message(struct troupe_ctx *ctx, const char *kind, const char *id,
                        const char *method, const ProtobufCMessage *message, uint32_t timeout_ms,
                        uint64_t tag)
{
    struct troupe_bytes payload;
    if (!pack(ctx, message, &payload))
        return TROUPE_ENOMEM;
    return troupe_call(ctx, kind, troupe_bytes_of(id), method, payload, timeout_ms, tag);
}

int troupe_remind_message(struct troupe_ctx *ctx, const char *name, uint64_t due_ms,
                          uint64_t period_ms, enum troupe_catch_up catch_up,
                          const ProtobufCMessage *message)
{
    struct troupe_bytes payload;
    if (!pack(ctx, message, &payload))
        return TROUPE_ENOMEM;
    return troupe_remind(ctx, name, due_ms, period_ms, catch_up, payload);
}

int troupe_send_message(struct troupe_ctx *ctx, const char *kind, const char *id,
                        const char *method, const ProtobufCMessage *message, uint64_t delay_ms)
{
    return troupe_send_message_tagged(ctx, kind, id, method, message, delay_ms, 0);
}

int troupe_send_message_tagged(struct troupe_ctx *ctx, const char *kind, const char *id,
                               const char *method, const ProtobufCMessage *message,
                               uint64_t delay_ms, uint64_t tag)
{
    struct troupe_bytes payload;
    if (!pack(ctx, message, &payload))
        return TROUPE_ENOMEM;
    return troupe_send_tagged(ctx, kind, troupe_bytes_of(id), method, payload, delay_ms, tag);
}

void *troupe_info_message(struct troupe_ctx *ctx, const struct troupe_info *info,
                          const ProtobufCMessageDescriptor *descriptor)
{
    ProtobufCMessage *message;
    if (info->status != TROUPE_OK)
        return NULL;
    int rc = unpack_message(&ctx->es->scratch, descriptor, info->payload, &message);
    return rc == 0 ? message : NULL;
}
