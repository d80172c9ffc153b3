/* A callback's call fails: by the application's refusal, or by an error of the node. */
#include <stdarg.h>
#include <stdio.h>

#include "common/base/utf8.h"
#include "node/entities/entities_impl.h"

enum { REFUSAL_TEXT_BYTES_MAX = 500 };

/* ---- errors of the node ---- */

enum troupe_outcome context__fail_with(struct troupe_ctx *ctx, struct rpc_error error)
{
    error = error_copy(ctx->replies, error);
    ctx->status = error.status;
    ctx->payload = troupe_bytes(NULL, 0);
    ctx->text = (const char *)error.text.data;
    ctx->cause = error.cause;
    return TROUPE_UNCHANGED;
}

enum troupe_outcome context__fail_as(struct troupe_ctx *ctx, enum troupe_status status,
                                     struct troupe_bytes cause, const char *format, ...)
{
    char room[ERROR_TEXT_BYTES];
    va_list args;
    va_start(args, format);
    struct rpc_error error = error_vformat(room, status, cause, format, args);
    va_end(args);
    return context__fail_with(ctx, error);
}

/* ---- refusals of the application ---- */

/* A handler can pass on the error of another call. Most of its reasons are not true of the
 * handler's own call. But a hidden message must stay hidden, and a time limit must stay final. */
static enum troupe_reason reason_for(enum troupe_status status, const struct troupe_cause *given)
{
    if (given->reason == TROUPE_REASON_TIME_LIMIT || given->reason == TROUPE_REASON_CONSTRAINT)
        return given->reason;
    return cause_is_private(status, given) ? TROUPE_REASON_FAULT : TROUPE_REASON_APPLICATION;
}

/* Returns a note for the message if a field had to be dropped, or else "". */
static const char *take_fields(struct troupe_cause *cause, const struct troupe_cause *given)
{
    _Static_assert(TROUPE_CODE_BYTES_MAX == 64 && TROUPE_DATA_BYTES_MAX == 2048, "named below");
    bool has_code = cause_code_is_valid(given->code), has_data = cause_data_is_valid(given->data);
    if (has_code)
        cause->code = given->code;
    if (has_data)
        cause->data = given->data;
    if (!has_data)
        return has_code ? " (its data was dropped: the limit is 2,048 bytes of JSON)"
                        : " (its code and data were dropped: the limits are 64 bytes of UTF-8 and "
                          "2,048 bytes of JSON)";
    return has_code ? "" : " (its code was dropped: the limit is 64 bytes of UTF-8)";
}

struct rpc_error api__refusal(const struct refusal *r, struct error_room *room)
{
    const struct troupe_cause *given = &r->cause;
    bool is_passed_on = given->execution != TROUPE_EXECUTION_NONE;
    enum troupe_status status = r->status == TROUPE_OK ? TROUPE_UNKNOWN : r->status;
    struct troupe_cause cause = {.reason = reason_for(status, given),
                                 .execution = TROUPE_MAY_HAVE_RUN};
    struct troupe_bytes kind, id;
    const char *dropped = "", *why;
    if (is_passed_on && name_parse(given->refused_by, &kind, &id, &why) == 0)
        cause.refused_by = given->refused_by;
    if (cause.reason == TROUPE_REASON_APPLICATION)
        dropped = take_fields(&cause, given);
    size_t len = utf8_cut(r->text, REFUSAL_TEXT_BYTES_MAX);
    snprintf(room->text, sizeof room->text, "%.*s", (int)len, (const char *)r->text.data);
    len = strlen(room->text);
    if (cause.reason == TROUPE_REASON_APPLICATION)
        cause.message = given->message.len > 0 ? given->message : troupe_bytes(r->text.data, len);
    /* The node's "not executed" was about the other call. This handler has run. */
    bool reworded = is_passed_on && error_reword(room->text, len);
    const char *note = r->note != NULL && (reworded || r->needs_note) ? r->note : "";
    len = utf8_cut(troupe_bytes(room->text, len),
                   REFUSAL_TEXT_BYTES_MAX - strlen(dropped) - strlen(note));
    snprintf(room->text + len, sizeof room->text - len, "%s%s", dropped, note);
    struct troupe_bytes text = troupe_bytes_of(room->text);
    return (struct rpc_error){status, text, cause_encode_into(room->cause, &cause, text)};
}

struct rpc_error api__vrefusal(struct error_room *room, enum troupe_status status,
                               const struct troupe_cause *cause, const char *format, va_list args)
{
    char text[ERROR_TEXT_BYTES];
    vsnprintf(text, sizeof text, format, args);
    struct refusal r = {.status = status, .text = troupe_bytes_of(text)};
    if (cause != NULL)
        r.cause = *cause;
    return api__refusal(&r, room);
}

enum troupe_outcome troupe_fail(struct troupe_ctx *ctx, enum troupe_status status,
                                const char *format, ...)
{
    struct error_room room;
    va_list args;
    va_start(args, format);
    struct rpc_error error = api__vrefusal(&room, status, NULL, format, args);
    va_end(args);
    return context__fail_with(ctx, error);
}

enum troupe_outcome troupe_fail_with(struct troupe_ctx *ctx, enum troupe_status status,
                                     const struct troupe_cause *cause, const char *format, ...)
{
    struct error_room room;
    va_list args;
    va_start(args, format);
    struct rpc_error error = api__vrefusal(&room, status, cause, format, args);
    va_end(args);
    return context__fail_with(ctx, error);
}
