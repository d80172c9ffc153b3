/* The compact form of a W3C trace context, for work that waits: sends, reminders, tasks and timers.
 * Its fixed size is part of such work's overhead, so a trace counts toward no limit. */
#ifndef TROUPE_PROTO_TRACE_H
#define TROUPE_PROTO_TRACE_H

#include "troupe/bytes.h"

enum { TRACE_BYTES = 56, TRACE_ID_BYTES = 33, SPAN_ID_BYTES = 17 }; /* as text, each with a NUL */
enum { TRACE_ID_AT = 3, SPAN_ID_AT = 36, TRACE_FLAGS_AT = 53 };     /* in a traceparent */

enum trace_relation {
    TRACE_NONE,
    TRACE_PARENT, /* the work continues the trace */
    TRACE_LINK,   /* the work starts a new trace, which links to this one */
};

/* These bytes are also the stored form. */
struct trace_context {
    uint8_t relation; /* enum trace_relation */
    uint8_t trace_id[16], span_id[8], flags;
};

/* Returns a TRACE_PARENT context, or none if the traceparent is invalid. */
struct trace_context trace_parse(struct troupe_bytes traceparent);
/* Writes the traceparent with a NUL, and returns it. It is empty for TRACE_NONE. */
struct troupe_bytes trace_format(const struct trace_context *trace, char text[TRACE_BYTES]);

/* Returns the stored form, which points into the context. It is empty for TRACE_NONE. */
static inline struct troupe_bytes trace_stored(const struct trace_context *trace)
{
    return troupe_bytes(trace, trace->relation == TRACE_NONE ? 0 : sizeof *trace);
}
/* Reads the stored form. Anything else gives TRACE_NONE. */
struct trace_context trace_load(struct troupe_bytes stored);

#endif
