/* The caller, as include/troupe/entity.h offers it. Nothing is worked out before a callback
 * asks, or sends something. */
#include "node/entities/entities_impl.h"
#include "proto/json/scan.h"

const struct troupe_caller *troupe_caller(struct troupe_ctx *ctx)
{
    ctx->caller = behalf_read(context__behalf(ctx));
    if (ctx->roles != NULL || (ctx->m != NULL && !message_is_on_behalf(ctx->m)))
        ctx->caller.on_behalf = false;
    return &ctx->caller;
}

const char *troupe_claim(struct troupe_ctx *ctx, const char *name)
{
    struct arena *scratch = &ctx->es->scratch;
    struct json_scan s = json_scan(troupe_bytes_of(troupe_caller(ctx)->claims));
    struct troupe_bytes member, value;
    json_scan_enter(&s, '{');
    while (json_scan_next(&s, '}') && json_scan_name(&s, &member)) {
        if (!troupe_bytes_equal(member, troupe_bytes_of(name))) {
            json_scan_value(&s, &value);
            continue;
        }
        ctx->scratched = true;
        return json_scan_string(&s, scratch, &value) ? (const char *)arena_copy(scratch, value).data
                                                     : NULL;
    }
    return NULL;
}
