/* Requests: see rpc.h, and rpc.proto for the numbers. */
#include "common/base/invariant.h"
#include "proto/rpc_frame.h"
#include "troupe/error.h"

enum { CALL_FIELDS = 20, CALL_RESERVED_FIELD = 16, REQUEST_FIELDS = 22 };

/* ---- decode ---- */

/* Into a zeroed call. */
static bool read_call(struct troupe_bytes part, struct rpc_call *call)
{
    struct wire_field field;
    for (struct wire_reader r = wire_reader(part); !wire_at_end(&r);) {
        if (!wire_read_field(&r, &field))
            return false;
        switch (field.tag) {
        case WIRE_TAG(1, WIRE_BYTES):
            call->kind = field.bytes;
            break;
        case WIRE_TAG(2, WIRE_BYTES):
            call->id = field.bytes;
            break;
        case WIRE_TAG(3, WIRE_BYTES):
            call->method = field.bytes;
            break;
        case WIRE_TAG(4, WIRE_BYTES):
            call->payload = field.bytes;
            break;
        case WIRE_TAG(5, WIRE_FIXED64):
            call->sequence = field.value;
            break;
        case WIRE_TAG(6, WIRE_VARINT):
            call->ack = rpc__to_byte(field.value);
            break;
        case WIRE_TAG(7, WIRE_VARINT):
            call->format = rpc__to_byte(field.value);
            break;
        case WIRE_TAG(8, WIRE_FIXED64):
            call->sender = field.value;
            break;
        case WIRE_TAG(9, WIRE_VARINT):
            call->again = (uint32_t)field.value != 0;
            break;
        case WIRE_TAG(10, WIRE_BYTES):
            call->behalf = field.bytes;
            break;
        case WIRE_TAG(11, WIRE_VARINT):
            call->retried = (uint32_t)field.value != 0;
            break;
        case WIRE_TAG(12, WIRE_FIXED64):
            call->random = field.value;
            break;
        case WIRE_TAG(13, WIRE_VARINT):
            call->timeline = field.value;
            break;
        case WIRE_TAG(14, WIRE_VARINT):
            call->first = (uint32_t)field.value != 0;
            break;
        case WIRE_TAG(15, WIRE_FIXED64):
            call->after = field.value;
            break;
        case WIRE_TAG(17, WIRE_VARINT):
            call->backlog = (uint32_t)field.value;
            break;
        case WIRE_TAG(18, WIRE_BYTES):
            call->trace = field.bytes;
            break;
        case WIRE_TAG(19, WIRE_VARINT):
            call->via = rpc__to_byte((uint32_t)field.value);
            break;
        case WIRE_TAG(20, WIRE_BYTES):
            call->sender_name = field.bytes;
            break;
        default:
            if (wire_is_known(field.tag, CALL_FIELDS) && field.tag >> 3 != CALL_RESERVED_FIELD)
                return false;
        }
    }
    return true;
}

bool rpc__request_read(struct troupe_bytes frame, struct rpc_request *request)
{
    struct wire_field field;
    for (struct wire_reader r = wire_reader(frame); !wire_at_end(&r);) {
        if (!wire_read_field(&r, &field))
            return false;
        switch (field.tag) {
        case WIRE_TAG(1, WIRE_VARINT):
            request->timeout_ms = (uint32_t)field.value;
            break;
        case WIRE_TAG(2, WIRE_FIXED64):
            request->client = field.value;
            break;
        case WIRE_TAG(3, WIRE_BYTES):
        case RPC_USER_CALLS_TAG:
            if (!read_call(field.bytes, &request->calls[request->calls_n++]))
                return false;
            break;
        case WIRE_TAG(4, WIRE_VARINT):
            request->hops = rpc__to_byte((uint32_t)field.value);
            break;
        case WIRE_TAG(5, WIRE_BYTES):
            request->cluster_uid = field.bytes;
            break;
        case WIRE_TAG(6, WIRE_FIXED64):
            request->acked = field.value;
            break;
        case WIRE_TAG(7, WIRE_VARINT):
            request->letters = (uint32_t)field.value != 0;
            break;
        case WIRE_TAG(8, WIRE_BYTES):
            request->caller = field.bytes;
            break;
        case WIRE_TAG(9, WIRE_BYTES):
            request->token = field.bytes;
            break;
        case WIRE_TAG(10, WIRE_BYTES):
            request->traceparent = field.bytes;
            break;
        case WIRE_TAG(11, WIRE_FIXED64):
            request->chain = field.value;
            break;
        case WIRE_TAG(18, WIRE_VARINT):
            request->age_ms = (uint32_t)field.value;
            break;
        case WIRE_TAG(20, WIRE_VARINT):
            request->sent_ms = field.value;
            break;
        case WIRE_TAG(21, WIRE_VARINT):
            request->batch = field.value;
            break;
        case WIRE_TAG(22, WIRE_VARINT):
            request->protocol = (uint32_t)field.value;
            break;
        case WIRE_TAG(19, WIRE_VARINT):
            request->from_entity = (uint32_t)field.value != 0;
            break;
        case WIRE_TAG(12, WIRE_BYTES):
            request->user = field.bytes;
            break;
        case WIRE_TAG(13, WIRE_VARINT):
            request->proof = rpc__to_byte((uint32_t)field.value);
            break;
        case WIRE_TAG(14, WIRE_BYTES):
            request->claims = field.bytes;
            break;
        case WIRE_TAG(15, WIRE_BYTES):
            request->through = field.bytes;
            break;
        case WIRE_TAG(16, WIRE_BYTES):
            request->roles = field.bytes;
            break;
        default:
            if (wire_is_known(field.tag, REQUEST_FIELDS))
                return false;
        }
    }
    return true;
}

static uint32_t clamp_timeout(uint32_t ms)
{
    if (ms == 0)
        return RPC_TIMEOUT_MS_DEFAULT;
    return ms < RPC_TIMEOUT_MS_MAX ? ms : RPC_TIMEOUT_MS_MAX;
}

int rpc_request_decode(struct arena *arena, struct troupe_bytes frame, struct rpc_request *request,
                       const char **why)
{
    void *calls;
    struct troupe_bytes copy;
    int rc = rpc__frame_open(arena, frame, WIRE_TAG(3, WIRE_BYTES), sizeof *request->calls, &calls,
                             &copy, why);
    if (rc != 0)
        return rc;
    *request = (struct rpc_request){.calls = calls};
    if (!rpc__request_read(copy, request)) {
        *why = "the message is not a troupe.rpc.Request";
        return TROUPE_EMALFORMED;
    }
    request->timeout_ms = clamp_timeout(request->timeout_ms);
    INVARIANT(request->calls_n <= RPC_CALLS_MAX);
    return 0;
}

/* ---- encode ---- */

/* The tags from field 16 on have two bytes, and those that wire.h writes have one. */
static size_t high_field_size(struct troupe_bytes bytes)
{
    return bytes.len == 0 ? 0 : 1 + wire_bytes_size(bytes);
}

static uint8_t *put_high_field(uint8_t *out, uint32_t number, struct troupe_bytes bytes)
{
    if (bytes.len == 0)
        return out;
    out = wire_put_varint(wire_put_varint(out, WIRE_TAG(number, WIRE_BYTES)), bytes.len);
    memcpy(out, bytes.data, bytes.len);
    return out + bytes.len;
}

static inline bool has_provenance(const struct rpc_call *call)
{
    return (call->trace.len | call->via | call->sender_name.len) != 0;
}

static size_t provenance_size(const struct rpc_call *call)
{
    return high_field_size(call->trace) + (call->via == 0 ? 0 : 1 + wire_uint_size(call->via)) +
           high_field_size(call->sender_name);
}

static uint8_t *put_provenance(uint8_t *out, const struct rpc_call *call)
{
    out = put_high_field(out, 18, call->trace);
    if (call->via != 0)
        out = wire_put_varint(wire_put_varint(out, WIRE_TAG(19, WIRE_VARINT)), call->via);
    return put_high_field(out, 20, call->sender_name);
}

static size_t call_size(const struct rpc_call *call)
{
    size_t backlog = call->backlog == 0 ? 0 : 1 + wire_uint_size(call->backlog);
    return wire_bytes_size(call->kind) + wire_bytes_size(call->id) + wire_bytes_size(call->method) +
           wire_bytes_size(call->payload) + wire_fixed64_size(call->sequence) +
           wire_uint_size(call->ack) + wire_uint_size(call->format) +
           wire_fixed64_size(call->sender) + wire_uint_size(call->again) +
           wire_bytes_size(call->behalf) + wire_uint_size(call->retried) +
           wire_fixed64_size(call->random) + wire_uint_size(call->timeline) +
           wire_uint_size(call->first) + wire_fixed64_size(call->after) + backlog +
           (has_provenance(call) ? provenance_size(call) : 0);
}

static uint8_t *put_call(uint8_t *out, uint64_t tag, const struct rpc_call *call)
{
    out = wire_put_varint(wire_put_varint(out, tag), call_size(call));
    out = wire_put_bytes(out, 1, call->kind);
    out = wire_put_bytes(out, 2, call->id);
    out = wire_put_bytes(out, 3, call->method);
    out = wire_put_bytes(out, 4, call->payload);
    out = wire_put_fixed64(out, 5, call->sequence);
    out = wire_put_uint(out, 6, call->ack);
    out = wire_put_uint(out, 7, call->format);
    out = wire_put_fixed64(out, 8, call->sender);
    out = wire_put_uint(out, 9, call->again);
    out = wire_put_bytes(out, 10, call->behalf);
    out = wire_put_uint(out, 11, call->retried);
    out = wire_put_fixed64(out, 12, call->random);
    out = wire_put_uint(out, 13, call->timeline);
    out = wire_put_uint(out, 14, call->first);
    out = wire_put_fixed64(out, 15, call->after);
    if (call->backlog != 0)
        out = wire_put_varint(wire_put_varint(out, WIRE_TAG(17, WIRE_VARINT)), call->backlog);
    return has_provenance(call) ? put_provenance(out, call) : out;
}

size_t rpc_call_size(const struct rpc_call *call)
{
    return wire_part_size(call_size(call));
}

size_t rpc_request_size(const struct rpc_request *request)
{
    size_t size = wire_uint_size(request->timeout_ms) + wire_fixed64_size(request->client) +
                  wire_uint_size(request->hops) + wire_bytes_size(request->cluster_uid) +
                  wire_fixed64_size(request->acked) + wire_uint_size(request->letters) +
                  wire_bytes_size(request->caller) + wire_bytes_size(request->token) +
                  wire_bytes_size(request->traceparent) + wire_fixed64_size(request->chain) +
                  wire_bytes_size(request->user) + wire_uint_size(request->proof) +
                  wire_bytes_size(request->claims) + wire_bytes_size(request->through) +
                  high_field_size(request->roles);
    if (request->age_ms != 0) /* a tag of two bytes */
        size += 1 + wire_uint_size(request->age_ms);
    if (request->from_entity)
        size += 1 + wire_uint_size(1);
    if (request->sent_ms != 0)
        size += 1 + wire_uint_size(request->sent_ms);
    if (request->batch != 0)
        size += 1 + wire_uint_size(request->batch);
    if (request->protocol != 0)
        size += 1 + wire_uint_size(request->protocol);
    for (size_t i = 0; i < request->calls_n; i++)
        size += rpc_call_size(&request->calls[i]);
    return size + (request->user.len == 0 ? 0 : request->calls_n); /* tags of two bytes */
}

size_t rpc_request_encode(const struct rpc_request *request, uint8_t *out)
{
    uint8_t *at = wire_put_uint(out, 1, request->timeout_ms);
    at = wire_put_fixed64(at, 2, request->client);
    for (size_t i = 0; i < request->calls_n && request->user.len == 0; i++)
        at = put_call(at, WIRE_TAG(3, WIRE_BYTES), &request->calls[i]);
    at = wire_put_uint(at, 4, request->hops);
    at = wire_put_bytes(at, 5, request->cluster_uid);
    at = wire_put_fixed64(at, 6, request->acked);
    at = wire_put_uint(at, 7, request->letters);
    at = wire_put_bytes(at, 8, request->caller);
    at = wire_put_bytes(at, 9, request->token);
    at = wire_put_bytes(at, 10, request->traceparent);
    at = wire_put_fixed64(at, 11, request->chain);
    at = wire_put_bytes(at, 12, request->user);
    at = wire_put_uint(at, 13, request->proof);
    at = wire_put_bytes(at, 14, request->claims);
    at = wire_put_bytes(at, 15, request->through);
    at = put_high_field(at, 16, request->roles);
    for (size_t i = 0; i < request->calls_n && request->user.len != 0; i++)
        at = put_call(at, RPC_USER_CALLS_TAG, &request->calls[i]);
    if (request->age_ms != 0)
        at = wire_put_varint(wire_put_varint(at, WIRE_TAG(18, WIRE_VARINT)), request->age_ms);
    if (request->from_entity)
        at = wire_put_varint(wire_put_varint(at, WIRE_TAG(19, WIRE_VARINT)), 1);
    if (request->sent_ms != 0)
        at = wire_put_varint(wire_put_varint(at, WIRE_TAG(20, WIRE_VARINT)), request->sent_ms);
    if (request->batch != 0)
        at = wire_put_varint(wire_put_varint(at, WIRE_TAG(21, WIRE_VARINT)), request->batch);
    if (request->protocol != 0)
        at = wire_put_varint(wire_put_varint(at, WIRE_TAG(22, WIRE_VARINT)), request->protocol);
    return (size_t)(at - out);
}

/* ---- traceparent ---- */

/* "00-" trace "-" parent "-" flags, in hexadecimal digits of lower case; neither of the two is 0.
 */
bool rpc_trace_is_valid(struct troupe_bytes t)
{
    enum { TRACE_AT = 3, PARENT_AT = 36, FLAGS_AT = 53 };
    bool trace = false, parent = false;
    if (t.len != RPC_TRACE_BYTES || memcmp(t.data, "00-", TRACE_AT) != 0)
        return false;
    for (size_t i = TRACE_AT; i < RPC_TRACE_BYTES; i++) {
        uint8_t c = t.data[i];
        bool digit = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
        if (i == PARENT_AT - 1 || i == FLAGS_AT - 1 ? c != '-' : !digit)
            return false;
        trace |= i < PARENT_AT - 1 && c != '0';
        parent |= i >= PARENT_AT && i < FLAGS_AT - 1 && c != '0';
    }
    return trace && parent;
}

static bool copy_optional(struct arena *arena, struct troupe_bytes *bytes)
{
    return bytes->len == 0 || (*bytes = arena_copy(arena, *bytes)).data != NULL;
}

bool rpc_call_copy(struct arena *arena, struct rpc_call *call)
{
    struct troupe_bytes *parts[] = {&call->kind, &call->id, &call->method, &call->payload};
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        *parts[i] = arena_copy(arena, *parts[i]);
        if (parts[i]->data == NULL)
            return false;
    }
    return copy_optional(arena, &call->behalf) && copy_optional(arena, &call->trace) &&
           copy_optional(arena, &call->sender_name);
}
