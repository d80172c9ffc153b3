/* See log.h. A line that is too long is cut within a value, and stays well-formed. */
#include "node/shell/log/log.h"

#include <errno.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/base/utf8.h"
#include "node/shell/log/file.h"
#include "node/shell/log/sink.h"
#include "node/shell/log/tail.h"

enum {
    SLOTS = 64,
    TAIL_BYTES = 8,
    ESCAPE_BYTES = 8,
    TEXT_ROOM_MIN = 256,
    TEXT_MARGIN_BYTES = 48, /* the key and quotes of `text`, and the reserve of put_field */
    FLUSH_MS = 200,         /* at the end, for a reader to make room */
    FLUSH_MS_MAX = 2000,    /* for a reader that keeps making room */
};

static const char *const NAMES[] = {"debug", "info", "warn", "error"};

/* A message that has been logged lately. */
struct slot {
    const char *message; /* NULL: none */
    enum log_level level;
    time_t since; /* of its window, on the monotonic clock */
    unsigned seen;
};

/* The only mutable globals: where the process's lines go. */
static struct {
    pthread_mutex_t lock;
    enum log_format format;
    enum log_level least, configured;
    uint64_t until_ms;    /* when the configured level counts again; 0: no time is set */
    struct log_file file; /* path NULL: none */
    bool file_fails;      /* stderr has been told */
    bool is_foreign;      /* the current line is the application's */
    const char *instance; /* NULL: lines have no such field */
    struct slot slots[SLOTS];
} logger = {.lock = PTHREAD_MUTEX_INITIALIZER,
            .format = LOG_FORMAT_LOGFMT,
            .least = LOG_LEVEL_INFO,
            .configured = LOG_LEVEL_INFO};

int log_to_file(const char *path)
{
    struct log_file file = {.path = path};
    int error = path == NULL ? 0 : log_file_open(&file);
    log_file_close(&file);
    if (error == EROFS || error == EIO || error == ENOSPC || error == EDQUOT)
        error = 0; /* the disk's fault, not the setting's: each line tries again */
    pthread_mutex_lock(&logger.lock);
    log_file_close(&logger.file);
    logger.file.path = error == 0 ? path : NULL;
    logger.file_fails = false;
    pthread_mutex_unlock(&logger.lock);
    return error;
}

void log_name_instance(const char *name)
{
    logger.instance = name;
}

void log_setup(enum log_format format, enum log_level least)
{
    pthread_mutex_lock(&logger.lock);
    bool to_terminal = logger.file.path == NULL && isatty(STDERR_FILENO);
    if (format == LOG_FORMAT_AUTO)
        format = to_terminal ? LOG_FORMAT_LOGFMT : LOG_FORMAT_JSON;
    log_sink_open();
    logger.format = format;
    logger.least = logger.configured = least;
    logger.until_ms = 0;
    pthread_mutex_unlock(&logger.lock);
}

/* ---- formatting ---- */

struct line {
    char *out;
    size_t len;
};

static bool has_room(const struct line *l, size_t len)
{
    return l->len + len + TAIL_BYTES <= LOG_LINE_BYTES_MAX;
}

static void put(struct line *l, const char *text)
{
    size_t len = strlen(text);
    if (!has_room(l, len))
        return;
    memcpy(l->out + l->len, text, len);
    l->len += len;
}

/* Returns whether a reader could take the character for a line break or a terminal's command. */
static bool is_control(unsigned c)
{
    return c < 0x20 || (c >= 0x7F && c <= 0x9F) || (c >= 0x2028 && c <= 0x202E) ||
           (c >= 0x2066 && c <= 0x2069);
}

/* Writes the first character as a JSON string has it, and returns its length in `text`. Unless the
 * text is valid UTF-8, a byte above 0x7F is shown as \xNN, escaped. */
static size_t escape(const char *text, bool is_valid, char out[ESCAPE_BYTES])
{
    const unsigned char *p = (const unsigned char *)text;
    size_t len = !is_valid || *p < 0x80 ? 1 : *p < 0xE0 ? 2 : *p < 0xF0 ? 3 : 4;
    unsigned c = len == 1 ? *p : *p & (0x7FU >> len);
    for (size_t i = 1; i < len; i++)
        c = c << 6 | (p[i] & 0x3FU);
    memcpy(out, text, len);
    out[len] = '\0';
    if (c == '"' || c == '\\' || c == '\n')
        snprintf(out, ESCAPE_BYTES, "\\%c", c == '\n' ? 'n' : *p);
    else if (c >= 0x80 && !is_valid)
        snprintf(out, ESCAPE_BYTES, "\\\\x%02x", *p);
    else if (is_control(c))
        snprintf(out, ESCAPE_BYTES, "\\u%04x", c & 0xFFFF);
    return len;
}

/* Returns how many bytes at the start are ASCII that needs no escape. */
static size_t count_literal(const char *text)
{
    const unsigned char *p = (const unsigned char *)text;
    while (*p >= 0x20 && *p < 0x7F && *p != '"' && *p != '\\')
        p++;
    return (size_t)(p - (const unsigned char *)text);
}

/* Writes a quoted string, which is the same in JSON and logfmt. */
static void put_quoted(struct line *l, const char *text)
{
    size_t literal_len = count_literal(text);
    bool is_valid = utf8_is_valid(troupe_bytes_of(text + literal_len));
    put(l, "\"");
    if (has_room(l, literal_len + 4)) { /* most values are all literal */
        memcpy(l->out + l->len, text, literal_len);
        l->len += literal_len;
        text += literal_len;
    }
    while (*text != '\0') {
        char escaped[ESCAPE_BYTES];
        text += escape(text, is_valid, escaped);
        if (!has_room(l, strlen(escaped) + 4))
            break;
        put(l, escaped);
    }
    put(l, "\"");
}

/* Returns how much of the text fits into `room` when it is escaped. Prefers to end at a newline. */
static size_t fitting_len(const char *text, bool is_valid, size_t room)
{
    size_t len = 0, line_end = 0;
    for (size_t used = 0; text[len] != '\0';) {
        char escaped[ESCAPE_BYTES];
        size_t n = escape(text + len, is_valid, escaped);
        used += strlen(escaped);
        if (used > room)
            return line_end > len / 2 ? line_end : len;
        len += n;
        line_end = text[len - 1] == '\n' ? len : line_end;
    }
    return len;
}

static bool is_plain(const char *text)
{
    if (text[0] == '\0')
        return false;
    for (const char *p = text; *p != '\0'; p++) {
        if (*p <= ' ' || *p == '"' || *p == '=' || *p == '\\' || *p == 0x7F ||
            (unsigned char)*p >= 0x80)
            return false;
    }
    return true;
}

static void put_value(struct line *l, enum log_format format, const char *text)
{
    if (format == LOG_FORMAT_LOGFMT && is_plain(text) && has_room(l, strlen(text)))
        put(l, text);
    else
        put_quoted(l, text);
}

static void put_field(struct line *l, enum log_format format, const char *key, const char *value)
{
    if (!has_room(l, strlen(key) + 16))
        return;
    if (format == LOG_FORMAT_JSON) {
        put(l, l->len == 1 ? "\"" : ",\"");
        put(l, key);
        put(l, "\":");
    } else {
        put(l, l->len == 0 ? "" : " ");
        put(l, key);
        put(l, "=");
    }
    put_value(l, format, value);
}

size_t log_format_line(char *out, enum log_format format, const char *time, enum log_level level,
                       const char *message, const struct log_field *fields, size_t n)
{
    struct line l = {.out = out};
    if (format == LOG_FORMAT_JSON)
        put(&l, "{");
    put_field(&l, format, "ts", time);
    put_field(&l, format, "level", NAMES[level]);
    put_field(&l, format, "msg", message);
    if (logger.instance != NULL)
        put_field(&l, format, "instance", logger.instance);
    for (size_t i = 0; i < n && fields[i].key != NULL; i++) {
        if (fields[i].value != NULL && fields[i].value[0] != '\0')
            put_field(&l, format, fields[i].key, fields[i].value);
    }
    const char *end = format == LOG_FORMAT_JSON ? "}\n" : "\n";
    memcpy(out + l.len, end, strlen(end) + 1);
    return l.len + strlen(end);
}

/* ---- writing ---- */

void log_time(char text[LOG_TIME_BYTES])
{
    struct timespec ts;
    struct tm tm;
    char stamp[24];
    clock_gettime(CLOCK_REALTIME, &ts);
    gmtime_r(&ts.tv_sec, &tm);
    strftime(stamp, sizeof stamp, "%Y-%m-%dT%H:%M:%S", &tm);
    snprintf(text, LOG_TIME_BYTES, "%s.%03ldZ", stamp, ts.tv_nsec / 1000000);
}

/* Writes a line, under the lock. Returns the errno by which it has missed the file, or 0. */
static int put_line(enum log_level level, const char *message, const struct log_field *fields,
                    size_t n)
{
    char time_text[LOG_TIME_BYTES], out[LOG_LINE_BYTES_MAX];
    log_time(time_text);
    size_t len = log_format_line(out, logger.format, time_text, level, message, fields, n);
    int error = logger.file.path == NULL ? 0 : log_file_write(&logger.file, out, len);
    if (logger.file.path == NULL || error != 0)
        log_sink_write(out, len, level == LOG_LEVEL_ERROR || !logger.is_foreign);
    log_tail_add(level, message, fields, n, logger.is_foreign);
    return error;
}

/* Writes a line, under the lock, and tells if the file begins to fail. */
static void write_line(enum log_level level, const char *message, const struct log_field *fields,
                       size_t n)
{
    int error = put_line(level, message, fields, n);
    if (error != 0 && !logger.file_fails) {
        const struct log_field why[] = {{"file", logger.file.path}, {"why", strerror(error)}};
        put_line(LOG_LEVEL_ERROR, "cannot write the log file; logging to standard error", why, 2);
    }
    logger.file_fails = error != 0;
}

/* When somebody reads again. */
static void tell_lost(void)
{
    char count[24];
    unsigned long lost = log_sink_take_lost();
    if (lost == 0)
        return;
    snprintf(count, sizeof count, "%lu", lost);
    const struct log_field fields[] = {{"lines", count}};
    write_line(LOG_LEVEL_WARN, "log lines were lost: the log reader is too slow", fields, 1);
}

static uint64_t monotonic_ms(void)
{
    struct timespec ts;
    clock_gettime(CLOCK_MONOTONIC, &ts);
    return (uint64_t)ts.tv_sec * 1000 + (uint64_t)ts.tv_nsec / 1000000;
}

static time_t monotonic_s(void)
{
    return (time_t)(monotonic_ms() / 1000);
}

/* ---- the level ---- */

/* Sets the level, under the lock. Its line is written at any level: it explains what is missing. */
static void set_level(enum log_level least, uint32_t for_ms)
{
    char ms[16] = "";
    logger.least = least;
    logger.until_ms = for_ms == 0 || least == logger.configured ? 0 : monotonic_ms() + for_ms;
    if (logger.until_ms != 0)
        snprintf(ms, sizeof ms, "%u", for_ms);
    const struct log_field fields[] = {{"to", NAMES[least]}, {"for_ms", ms}};
    write_line(LOG_LEVEL_INFO, "changed the log level", fields, 2);
}

bool log_level_change(const char *name, uint32_t for_ms)
{
    size_t level = 0;
    while (level <= LOG_LEVEL_ERROR && strcmp(NAMES[level], name) != 0)
        level++;
    if (level > LOG_LEVEL_ERROR && name[0] != '\0')
        return false;
    pthread_mutex_lock(&logger.lock);
    set_level(name[0] == '\0' ? logger.configured : (enum log_level)level, for_ms);
    pthread_mutex_unlock(&logger.lock);
    return true;
}

struct outside_log_level log_level_now(void)
{
    pthread_mutex_lock(&logger.lock);
    uint64_t now_ms = monotonic_ms();
    struct outside_log_level is = {NAMES[logger.least], NAMES[logger.configured], 0};
    if (logger.until_ms != 0)
        is.left_ms = logger.until_ms > now_ms ? (uint32_t)(logger.until_ms - now_ms) : 1;
    pthread_mutex_unlock(&logger.lock);
    return is;
}

/* ---- lines that repeat ---- */

/* The slot's window is over. */
static void end_window(struct slot *slot)
{
    char count[16];
    if (slot->message != NULL && slot->seen > LOG_BURST) {
        snprintf(count, sizeof count, "%u", slot->seen - LOG_BURST);
        const struct log_field fields[] = {{"lines", count}, {"like", slot->message}};
        write_line(slot->level, "repeated log lines were suppressed", fields, 2);
    }
    slot->message = NULL;
}

/* Whether the line may go out. Each level has its own count. */
static bool admit(enum log_level level, const char *message)
{
    struct slot *slot = &logger.slots[(((uintptr_t)message >> 3) + level) % SLOTS];
    time_t now = monotonic_s();
    if (slot->message != message || slot->level != level || now - slot->since >= LOG_WINDOW_S) {
        end_window(slot);
        *slot = (struct slot){.message = message, .level = level, .since = now};
    }
    return ++slot->seen <= LOG_BURST;
}

void log_flush(bool all)
{
    pthread_mutex_lock(&logger.lock);
    time_t now = monotonic_s();
    for (size_t i = 0; i < SLOTS; i++) {
        if (all || now - logger.slots[i].since >= LOG_WINDOW_S)
            end_window(&logger.slots[i]);
    }
    if (logger.until_ms != 0 && monotonic_ms() >= logger.until_ms)
        set_level(logger.configured, 0);
    uint64_t until_ms = all ? monotonic_ms() + FLUSH_MS_MAX : 0;
    while (!log_sink_flush() && monotonic_ms() < until_ms && log_sink_await(FLUSH_MS))
        continue;
    tell_lost();
    if (all)
        log_file_close(&logger.file);
    else
        log_file_close_moved(&logger.file);
    pthread_mutex_unlock(&logger.lock);
}

bool log_drain(void)
{
    pthread_mutex_lock(&logger.lock);
    bool is_empty = log_sink_flush();
    tell_lost();
    pthread_mutex_unlock(&logger.lock);
    return is_empty;
}

uint64_t log_count_lost(void)
{
    pthread_mutex_lock(&logger.lock);
    uint64_t lost = log_sink_count_lost();
    pthread_mutex_unlock(&logger.lock);
    return lost;
}

void log_fields(enum log_level level, const char *message, const struct log_field *fields, size_t n)
{
    pthread_mutex_lock(&logger.lock);
    if (level >= logger.least && admit(level, message)) {
        tell_lost();
        write_line(level, message, fields, n);
    }
    pthread_mutex_unlock(&logger.lock);
}

/* Writes as many lines as the field `text` needs. `fields` has room for one more than n. */
static void write_long_line(enum log_level level, const char *message, struct log_field *fields,
                            size_t n, struct log_field *text)
{
    char part[LOG_LINE_BYTES_MAX], time_text[LOG_TIME_BYTES], number[16] = "99999";
    const char *rest = text->value;
    bool is_valid = utf8_is_valid(troupe_bytes_of(rest));
    fields[n] = (struct log_field){"part", number};
    text->value = "";
    log_time(time_text);
    size_t used = TEXT_MARGIN_BYTES +
                  log_format_line(part, logger.format, time_text, level, message, fields, n + 1);
    size_t room =
        used + TEXT_ROOM_MIN < LOG_LINE_BYTES_MAX ? LOG_LINE_BYTES_MAX - used : TEXT_ROOM_MIN;
    text->value = part;
    for (unsigned i = 1; i == 1 || *rest != '\0'; i++) {
        size_t len = fitting_len(rest, is_valid, room);
        memcpy(part, rest, len);
        part[len] = '\0';
        rest += len;
        snprintf(number, sizeof number, "%u", i);
        write_line(level, message, fields, i == 1 && *rest == '\0' ? n : n + 1);
    }
    fields[n].value = text->value = NULL;
}

void log_foreign(enum log_level level, const char *message, const struct log_field *fields,
                 size_t n)
{
    struct log_field own[LOG_FIELDS_MAX], *text = NULL;
    size_t own_n = 0, bytes = 0;
    for (; own_n < n && own_n < LOG_FIELDS_MAX - 1 && fields[own_n].key != NULL; own_n++) {
        own[own_n] = fields[own_n];
        bytes += troupe_bytes_of(own[own_n].value).len;
        if (strcmp(own[own_n].key, "text") == 0 && own[own_n].value != NULL)
            text = &own[own_n];
    }
    pthread_mutex_lock(&logger.lock);
    if (level >= logger.least) {
        tell_lost();
        logger.is_foreign = true;
        if (text != NULL && bytes > LOG_LINE_BYTES_MAX / ESCAPE_BYTES)
            write_long_line(level, message, own, own_n, text);
        else
            write_line(level, message, fields, n);
        logger.is_foreign = false;
    }
    pthread_mutex_unlock(&logger.lock);
}

void log_always(const char *message, const struct log_field *fields, size_t n)
{
    pthread_mutex_lock(&logger.lock);
    write_line(LOG_LEVEL_INFO, message, fields, n);
    pthread_mutex_unlock(&logger.lock);
}

void log_line(enum log_level level, const char *message, ...)
{
    struct log_field fields[LOG_FIELDS_MAX];
    size_t n = 0;
    va_list args;
    va_start(args, message);
    while (n < LOG_FIELDS_MAX) {
        const char *key = va_arg(args, const char *);
        if (key == NULL)
            break;
        fields[n++] = (struct log_field){key, va_arg(args, const char *)};
    }
    va_end(args);
    log_fields(level, message, fields, n);
}
