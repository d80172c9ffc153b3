/* The log: lines gather for the driver, which writes them. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "node/effects/effects.h"
#include "proto/rpc.h"

const char *log_number(char text[LOG_NUMBER_BYTES], uint64_t value)
{
    snprintf(text, LOG_NUMBER_BYTES, "%" PRIu64, value);
    return text;
}

/* Lines that the driver has taken are gone. */
static void forget_taken(struct effects *fx)
{
    if (!fx->log.taken)
        return;
    arena_reset(&fx->log.arena);
    uint32_t dropped = fx->log.dropped;
    fx->log.n = fx->log.dropped = 0;
    fx->log.taken = false;
    if (dropped > 0) {
        char count[LOG_NUMBER_BYTES];
        log_add(fx, RUNTIME_WARN, "log buffer overflowed; lines were dropped", "lines_dropped",
                log_number(count, dropped), NULL);
    }
}

const struct runtime_log *log_take(struct effects *fx, size_t *n)
{
    forget_taken(fx);
    fx->log.taken = true;
    *n = fx->log.n;
    return fx->log.entries;
}

/* ---- traces ---- */

void trace_begin(struct effects *fx, struct troupe_bytes traceparent)
{
    if (!rpc_trace_is_valid(traceparent))
        return;
    memcpy(fx->trace, traceparent.data, RPC_TRACE_BYTES);
    fx->trace[RPC_TRACE_BYTES] = '\0';
}

/* "00-" comes before the trace's id. */
static const char *copy_trace_id(struct effects *fx)
{
    struct troupe_bytes id = troupe_bytes(fx->trace + 3, TRACE_ID_BYTES - 1);
    struct troupe_bytes copy = arena_copy(&fx->log.arena, id);
    return copy.data == NULL ? "" : (const char *)copy.data;
}

/* ---- lines ---- */

static void add(struct effects *fx, uint32_t lines_max, enum runtime_log_level level,
                const char *message, va_list args)
{
    forget_taken(fx);
    if (fx->log.n >= lines_max) {
        fx->log.dropped++;
        return;
    }
    struct runtime_log *entry = &fx->log.entries[fx->log.n++];
    *entry = (struct runtime_log){.level = level, .message = message};
    size_t i = 0;
    for (; i < RUNTIME_LOG_FIELDS_MAX; i++) {
        const char *key = va_arg(args, const char *);
        if (key == NULL)
            break;
        struct troupe_bytes copy =
            arena_copy(&fx->log.arena, troupe_bytes_of(va_arg(args, const char *)));
        entry->fields[i].key = key;
        entry->fields[i].value = copy.data == NULL ? "" : (const char *)copy.data;
    }
    if (fx->trace[0] != '\0' && i < RUNTIME_LOG_FIELDS_MAX) {
        entry->fields[i].key = "trace_id";
        entry->fields[i].value = copy_trace_id(fx);
    }
}

void log_add(struct effects *fx, enum runtime_log_level level, const char *message, ...)
{
    va_list args;
    va_start(args, message);
    add(fx, LOGS_MAX, level, message, args);
    va_end(args);
}

void log_add_reserved(struct effects *fx, enum runtime_log_level level, const char *message, ...)
{
    va_list args;
    va_start(args, message);
    add(fx, LOGS_MAX + LOGS_RESERVED, level, message, args);
    va_end(args);
}
