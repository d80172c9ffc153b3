/* See cause.h. */
#include "proto/cause.h"

#include <string.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "common/base/utf8.h"
#include "proto/wire.h"

enum { CAUSE_FIELDS = 7, ERROR_ID_BYTES_MAX = 32 };

_Static_assert(NAME_KIND_BYTES_MAX + 1 + NAME_ID_BYTES_MAX + ERROR_ID_BYTES_MAX +
                       TROUPE_CODE_BYTES_MAX + TROUPE_DATA_BYTES_MAX + ERROR_TEXT_BYTES +
                       4 * CAUSE_FIELDS <=
                   CAUSE_BYTES_MAX,
               "a cause with all fields at their limits fits");

struct troupe_bytes cause_plain(enum troupe_reason reason, enum troupe_execution execution)
{
    static const uint8_t all[TROUPE_REASON_COUNT][2][4] = {
#define X(name, number)                                                                            \
    [number] = {{8, number, 16, TROUPE_NOT_STARTED}, {8, number, 16, TROUPE_MAY_HAVE_RUN}},
        TROUPE_REASON_MAP(X)
#undef X
    };
    INVARIANT(reason != TROUPE_REASON_NONE && (int)reason < TROUPE_REASON_COUNT);
    return troupe_bytes(all[reason][execution != TROUPE_NOT_STARTED], sizeof all[0][0]);
}

bool cause_code_is_valid(struct troupe_bytes code)
{
    return code.len <= TROUPE_CODE_BYTES_MAX && utf8_is_valid(code);
}

bool cause_data_is_valid(struct troupe_bytes data)
{
    struct json_scan s = json_scan(data);
    struct troupe_bytes value;
    s.depth = JSON_SCAN_DEPTH_MAX - JSON_CALLER_DEPTH_MAX;
    return data.len == 0 || (data.len <= TROUPE_DATA_BYTES_MAX && utf8_is_valid(data) &&
                             json_scan_value(&s, &value) && json_scan_is_done(&s));
}

bool cause_is_private(enum troupe_status status, const struct troupe_cause *cause)
{
    if (cause->reason == TROUPE_REASON_FAULT || cause->reason == TROUPE_REASON_CONSTRAINT)
        return true;
    return (cause->reason == TROUPE_REASON_NODE || cause->reason == TROUPE_REASON_RETRY_SAME_ID) &&
           (status == TROUPE_INTERNAL || status == TROUPE_DATA_LOSS ||
            status == TROUPE_UNAVAILABLE || status == TROUPE_UNKNOWN);
}

/* ---- the encoded form ---- */

static bool is_valid(const struct troupe_cause *c)
{
    return c->reason != TROUPE_REASON_NONE && cause_code_is_valid(c->code) &&
           cause_data_is_valid(c->data) && c->message.len < ERROR_TEXT_BYTES &&
           c->refused_by.len <= NAME_KIND_BYTES_MAX + 1 + NAME_ID_BYTES_MAX &&
           c->error_id.len <= ERROR_ID_BYTES_MAX;
}

static bool decode(struct troupe_bytes bytes, struct troupe_cause *c)
{
    struct wire_field field;
    for (struct wire_reader r = wire_reader(bytes); !wire_at_end(&r);) {
        if (!wire_read_field(&r, &field))
            return false;
        switch (field.tag) {
        case WIRE_TAG(1, WIRE_VARINT): /* a newer node may have more reasons */
            c->reason = field.value < TROUPE_REASON_COUNT ? (enum troupe_reason)field.value
                                                          : TROUPE_REASON_NODE;
            break;
        case WIRE_TAG(2, WIRE_VARINT):
            c->execution =
                field.value == TROUPE_NOT_STARTED ? TROUPE_NOT_STARTED : TROUPE_MAY_HAVE_RUN;
            break;
        case WIRE_TAG(3, WIRE_BYTES):
            c->refused_by = field.bytes;
            break;
        case WIRE_TAG(4, WIRE_BYTES):
            c->error_id = field.bytes;
            break;
        case WIRE_TAG(5, WIRE_BYTES):
            c->code = field.bytes;
            break;
        case WIRE_TAG(6, WIRE_BYTES):
            c->data = field.bytes;
            break;
        case WIRE_TAG(7, WIRE_BYTES):
            c->message = field.bytes;
            break;
        default:
            if (wire_is_known(field.tag, CAUSE_FIELDS))
                return false;
        }
    }
    return is_valid(c);
}

struct troupe_cause cause_of(struct rpc_error error)
{
    struct troupe_cause cause = {.execution = TROUPE_MAY_HAVE_RUN};
    if (error.status == TROUPE_OK)
        return (struct troupe_cause){0};
    if (error.cause.len == 0 || !decode(error.cause, &cause))
        return (struct troupe_cause){.reason = TROUPE_REASON_NODE,
                                     .execution = TROUPE_MAY_HAVE_RUN};
    if (cause.reason == TROUPE_REASON_APPLICATION && cause.message.len == 0)
        cause.message = error.text;
    return cause;
}

struct troupe_bytes cause_encode_into(uint8_t room[CAUSE_BYTES_MAX], const struct troupe_cause *c,
                                      struct troupe_bytes text)
{
    struct troupe_bytes plain = cause_plain(c->reason, c->execution), message = c->message;
    if (troupe_bytes_equal(message, text))
        message.len = 0;
    message.len = utf8_cut(message, ERROR_TEXT_BYTES - 1);
    const struct troupe_bytes fields[] = {c->refused_by, c->error_id, c->code, c->data, message};
    uint8_t *at = mempcpy(room, plain.data, plain.len);
    for (unsigned i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        INVARIANT(wire_bytes_size(fields[i]) <= CAUSE_BYTES_MAX - (size_t)(at - room));
        at = wire_put_bytes(at, 3 + i, fields[i]);
    }
    return troupe_bytes(room, (size_t)(at - room));
}

struct troupe_bytes cause_encode(struct arena *arena, const struct troupe_cause *c,
                                 struct troupe_bytes text)
{
    uint8_t room[CAUSE_BYTES_MAX];
    struct troupe_bytes copy = arena_copy(arena, cause_encode_into(room, c, text));
    return copy.data != NULL ? copy : cause_plain(c->reason, c->execution);
}

struct rpc_error error_copy(struct arena *arena, struct rpc_error error)
{
    struct rpc_error copy = {error.status, arena_copy(arena, error.text),
                             arena_copy(arena, error.cause)};
    if (copy.text.data != NULL && copy.cause.data != NULL)
        return copy;
    struct troupe_cause cause = cause_of(error);
    copy.text = troupe_bytes_of("out of memory for the error message (rpc-memory-max)");
    copy.cause = error.status == TROUPE_OK ? troupe_bytes(NULL, 0)
                                           : cause_plain(cause.reason, cause.execution);
    return copy;
}

/* ---- the stored form ---- */

size_t error_stored_size(struct rpc_error error)
{
    return error.text.len + 1 + error.cause.len;
}

void error_store(struct rpc_error error, uint8_t *out)
{
    for (size_t i = 0; i < error.text.len; i++) /* the first NUL must be the separator */
        out[i] = error.text.data[i] == '\0' ? ' ' : error.text.data[i];
    out[error.text.len] = '\0';
    if (error.cause.len > 0)
        memcpy(out + error.text.len + 1, error.cause.data, error.cause.len);
}

struct rpc_error error_from_stored(enum troupe_status status, struct troupe_bytes stored)
{
    const uint8_t *end = stored.len == 0 ? NULL : memchr(stored.data, '\0', stored.len);
    if (end == NULL)
        return (struct rpc_error){.status = status, .text = stored};
    size_t len = (size_t)(end - stored.data);
    return (struct rpc_error){status, troupe_bytes(stored.data, len),
                              troupe_bytes(end + 1, stored.len - len - 1)};
}
