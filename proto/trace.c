/* See trace.h. */
#include "proto/trace.h"

#include "proto/rpc.h"

_Static_assert(sizeof(struct trace_context) == 26, "the stored form has no padding");
_Static_assert(TRACE_BYTES == RPC_TRACE_BYTES + 1, "a traceparent and its NUL");

static unsigned digit_value(uint8_t digit)
{
    return (unsigned)(digit <= '9' ? digit - '0' : digit - 'a' + 10);
}

static void read_hex(uint8_t *to, size_t n, const uint8_t *text)
{
    for (size_t i = 0; i < n; i++)
        to[i] = (uint8_t)(digit_value(text[2 * i]) << 4 | digit_value(text[2 * i + 1]));
}

static void write_hex(char *text, const uint8_t *from, size_t n)
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < n; i++) {
        text[2 * i] = digits[from[i] >> 4];
        text[2 * i + 1] = digits[from[i] & 15];
    }
}

struct trace_context trace_parse(struct troupe_bytes traceparent)
{
    struct trace_context trace = {0};
    if (!rpc_trace_is_valid(traceparent))
        return trace;
    trace.relation = TRACE_PARENT;
    read_hex(trace.trace_id, sizeof trace.trace_id, traceparent.data + TRACE_ID_AT);
    read_hex(trace.span_id, sizeof trace.span_id, traceparent.data + SPAN_ID_AT);
    read_hex(&trace.flags, 1, traceparent.data + TRACE_FLAGS_AT);
    return trace;
}

struct troupe_bytes trace_format(const struct trace_context *trace, char text[TRACE_BYTES])
{
    text[0] = '\0';
    if (trace->relation == TRACE_NONE)
        return troupe_bytes(text, 0);
    text[0] = text[1] = '0';
    text[TRACE_ID_AT - 1] = text[SPAN_ID_AT - 1] = text[TRACE_FLAGS_AT - 1] = '-';
    write_hex(text + TRACE_ID_AT, trace->trace_id, sizeof trace->trace_id);
    write_hex(text + SPAN_ID_AT, trace->span_id, sizeof trace->span_id);
    write_hex(text + TRACE_FLAGS_AT, &trace->flags, 1);
    text[RPC_TRACE_BYTES] = '\0';
    return troupe_bytes(text, RPC_TRACE_BYTES);
}

struct trace_context trace_load(struct troupe_bytes stored)
{
    struct trace_context trace = {0};
    char text[TRACE_BYTES];
    if (stored.len != sizeof trace || stored.data[0] > TRACE_LINK)
        return trace;
    memcpy(&trace, stored.data, sizeof trace);
    return rpc_trace_is_valid(trace_format(&trace, text)) ? trace : (struct trace_context){0};
}
