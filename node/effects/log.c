/* The log: lines gather for the driver, which writes them. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/effects/effects.h"
#include "proto/rpc.h"

enum { OWN_LINES_MAX = LOGS_MAX + LOGS_RESERVED, NAME_BYTES_MAX = 320 };

const char *log_number(char text[LOG_NUMBER_BYTES], uint64_t value)
{
    snprintf(text, LOG_NUMBER_BYTES, "%" PRIu64, value);
    return text;
}

static struct runtime_log *entries_of(struct log_buffer *log)
{
    return log->grown != NULL ? log->grown : log->entries;
}

static void drop(struct log_buffer *log)
{
    log->dropped++;
    log->lost_n++;
}

/* Lines that the driver has taken are gone. */
static void forget_taken(struct effects *fx)
{
    if (!fx->log.taken)
        return;
    arena_reset(&fx->log.arena);
    uint32_t dropped = fx->log.dropped;
    if (fx->log.grown != NULL && fx->log.foreign_n == 0) {
        free(fx->log.grown);
        fx->log.grown = NULL;
        fx->log.grown_max = 0;
    }
    fx->log.n = fx->log.dropped = fx->log.foreign_n = 0;
    fx->log.foreign_bytes = 0;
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
    return entries_of(&fx->log);
}

/* ---- traces ---- */

void trace_begin(struct effects *fx, struct troupe_bytes traceparent)
{
    if (!rpc_trace_is_valid(traceparent))
        return;
    memcpy(fx->trace, traceparent.data, RPC_TRACE_BYTES);
    fx->trace[RPC_TRACE_BYTES] = '\0';
}

static const char *copy_trace_id(struct effects *fx)
{
    struct troupe_bytes id = troupe_bytes(fx->trace + TRACE_ID_AT, TRACE_ID_BYTES - 1);
    struct troupe_bytes copy = arena_copy(&fx->log.arena, id);
    return copy.data == NULL ? "" : (const char *)copy.data;
}

/* ---- lines ---- */

static void add(struct effects *fx, uint32_t lines_max, enum runtime_log_level level,
                const char *message, va_list args)
{
    forget_taken(fx);
    if (fx->log.n - fx->log.foreign_n >= lines_max) {
        drop(&fx->log);
        return;
    }
    struct runtime_log *entry = &entries_of(&fx->log)[fx->log.n++];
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
    add(fx, OWN_LINES_MAX, level, message, args);
    va_end(args);
}

/* ---- the application's lines ---- */

void log_set_trace(struct application_line *line, struct troupe_bytes traceparent)
{
    if (traceparent.len == 0)
        return;
    line->trace_id = troupe_bytes(traceparent.data + TRACE_ID_AT, TRACE_ID_BYTES - 1);
    line->span_id = troupe_bytes(traceparent.data + SPAN_ID_AT, SPAN_ID_BYTES - 1);
}

/* Makes room for one more line, beside all that the node itself may add. */
static bool grow(struct log_buffer *log)
{
    if (log->foreign_n + OWN_LINES_MAX < log->grown_max)
        return true;
    uint32_t max = 2 * (log->foreign_n + OWN_LINES_MAX);
    struct runtime_log *grown = realloc(log->grown, max * sizeof *grown);
    if (grown == NULL)
        return false;
    if (log->grown == NULL)
        memcpy(grown, log->entries, log->n * sizeof *grown);
    log->grown = grown;
    log->grown_max = max;
    return true;
}

/* Returns a string, or NULL if out of memory. A NUL would hide the rest, and becomes '?'. */
static const char *copy_value(struct log_buffer *log, struct troupe_bytes value, size_t max)
{
    size_t len = utf8_cut(value, max);
    const char *end = len < value.len ? "…" : "";
    char *copy = arena_alloc(&log->arena, len + strlen(end) + 1);
    if (copy == NULL)
        return NULL;
    for (size_t i = 0; i < len; i++)
        copy[i] = (char)(value.data[i] == 0 ? '?' : value.data[i]);
    memcpy(copy + len, end, strlen(end) + 1);
    log->foreign_bytes += len;
    return copy;
}

static bool add_foreign(enum runtime_log_level level, const char *message, struct log_buffer *log,
                        const struct application_line *line)
{
    const struct {
        const char *key;
        const struct troupe_bytes *value;
    } all[] = {{"entity", &line->entity},     {"task", &line->task},
               {"text", &line->text},         {"method", &line->method},
               {"trace_id", &line->trace_id}, {"span_id", &line->span_id}};
    struct runtime_log entry = {.level = level, .is_foreign = true, .message = message};
    for (size_t i = 0, n = 0; i < sizeof all / sizeof all[0]; i++) {
        bool is_text = all[i].value == &line->text;
        if (all[i].value->len == 0 && !is_text)
            continue;
        entry.fields[n].key = all[i].key;
        entry.fields[n].value =
            copy_value(log, *all[i].value, is_text ? LOG_TEXT_BYTES_MAX : NAME_BYTES_MAX);
        if (entry.fields[n++].value == NULL)
            return false;
    }
    log->grown[log->n++] = entry;
    log->foreign_n++;
    log->foreign_bytes += sizeof entry;
    return true;
}

void log_application(struct effects *fx, const struct application_line *line)
{
    struct log_buffer *log = &fx->log;
    size_t max = (size_t)LOG_APPLICATION_BYTES_MAX / 4 * (line->level == RUNTIME_ERROR ? 4 : 3);
    forget_taken(fx);
    if (log->foreign_bytes >= max || !grow(log) ||
        !add_foreign(line->level, "entity says", log, line))
        drop(log);
}
