/* States of older and of newer programs (docs/reference/c-kinds.md). A kind says of which
 * version its saved states are; that version is kept with each of them, in the row and in what is
 * handed over. A node upgrades an older state, and leaves a newer one alone: reading it would drop
 * what it does not know, and the next save would make that good for ever.
 *
 * The version is in the envelope of the request ids (common/base/section.h). */
#include <stdio.h>

#include "common/base/section.h"
#include "node/entities/format/format.h"
#include "node/entities/run/dangling.h"
#include "proto/owned.h"
#include "proto/unpack.h"

struct troupe_bytes state_version__seal(struct arena *arena, uint32_t version,
                                        struct troupe_bytes window)
{
    return envelope_write(&(struct envelope){.version = version, .window = window}, arena);
}

int state_version__unseal(struct troupe_bytes sealed, uint32_t *version,
                          struct troupe_bytes *window)
{
    struct envelope parts;
    bool is_valid = envelope_read(sealed, &parts);
    *version = parts.version;
    *window = parts.window;
    return is_valid ? 0 : TROUPE_EMALFORMED;
}

int state_version__upgrade(struct troupe_ctx *ctx, uint32_t version, struct troupe_bytes *saved)
{
    const struct troupe_kind *def = ctx->kind->def;
    ctx->es->saved_version = version;
    if (version > def->state_version)
        return TROUPE_EVERSION;
    if (version == def->state_version || def->upgrade == NULL)
        return 0;
    struct troupe_buffer buffer = {.arena = &ctx->es->scratch,
                                   .max = ctx->es->self->config.state_bytes_max};
    callback_begin(ctx->es, ctx->e, BLACK_BOX_UPGRADE);
    ctx->barred |= BAR_ENTRIES;
    int rc = def->upgrade(ctx, *saved, version, &buffer);
    ctx->barred &= (uint8_t)~BAR_ENTRIES;
    callback_end(ctx->es);
    if (rc != 0 && ctx->crash[0] == '\0')
        snprintf(ctx->crash, sizeof ctx->crash,
                 buffer.full ? "upgrading its state from version %u makes it too large (%d)"
                             : "upgrade rejected its saved state of version %u (%d)",
                 version, rc);
    *saved = troupe_bytes(buffer.data, buffer.len);
    return rc;
}

static int save(struct troupe_ctx *ctx, struct troupe_buffer *out)
{
    const struct troupe_kind *def = ctx->kind->def;
    if (def->save == NULL) /* its state is a message */
        return troupe_buffer_add_message(out, ctx->e->state);
    return def->save(ctx, ctx->e->state, out);
}

/* Checks, of a state that is a message, whether what is saved can be unpacked again. */
static int check_readable(struct troupe_ctx *ctx, struct troupe_bytes saved)
{
    const ProtobufCMessageDescriptor *type = ctx->kind->def->state;
    int rc = unpack_check_depth(type, saved);
    if (rc == 0 && owned_memory(ctx->e->state) > state_heap_max(ctx->es))
        rc = TROUPE_ELIMIT;
    if (rc != 0)
        snprintf(ctx->crash, sizeof ctx->crash, "its state cannot be read back as a %s: %s",
                 type->name,
                 rc == TROUPE_ELIMIT ? "nested too deep, or needs too much memory"
                                     : troupe_error_text(rc));
    return rc == 0 ? 0 : TROUPE_EINVAL;
}

int state_version__save(struct troupe_ctx *ctx, struct troupe_buffer *out)
{
    const struct troupe_kind *def = ctx->kind->def;
    uint32_t version = ctx->kind->format->version_max(ctx->kind);
    INVARIANT(state_version_can_write(def, version));
    callback_begin(ctx->es, ctx->e, BLACK_BOX_SAVE);
    int rc = TROUPE_EINVAL;
    if (!dangling__is_kept(ctx, false))
        rc = version == def->state_version ? save(ctx, out)
                                           : def->save_as(ctx, ctx->e->state, version, out);
    if (rc == 0 && def->state_is_message && version == def->state_version)
        rc = check_readable(ctx, troupe_bytes(out->data, out->len));
    callback_end(ctx->es);
    return rc;
}
