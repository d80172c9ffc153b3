/* See output.h. */
#include "node/shell/workers/output.h"

#include <string.h>

#include "node/shell/log/log.h"

void worker_output_init(struct worker_output *o, const char *command)
{
    *o = (struct worker_output){.command = command};
}

/* Returns where a text can be cut that is longer than len: not within a character. */
static size_t end_at(const char *text, size_t len)
{
    while (len > 0 && ((unsigned char)text[len] & 0xC0) == 0x80)
        len--;
    return len;
}

/* Adds as much of the text as there is room for. */
static void add(char to[OUTPUT_LAST_BYTES], const char *text)
{
    size_t used = strlen(to), room = OUTPUT_LAST_BYTES - 1 - used, len = strlen(text);
    if (len > room)
        len = end_at(text, room);
    memcpy(to + used, text, len);
    to[used + len] = '\0';
}

/* Indented lines belong to the one before them: stacks of Node.js follow what they are about. */
static void note_last(struct worker_output *o, uint64_t now_ms)
{
    const char *text = o->line + strspn(o->line, " \t");
    if (now_ms - o->last_ms >= OUTPUT_PAUSE_MS)
        o->block_n = 0;
    o->last_ms = now_ms;
    if (++o->block_n == 2)
        memcpy(o->stack, o->last, sizeof o->stack);
    if (o->block_n >= 2 && o->block_n <= OUTPUT_STACK_LINES) {
        add(o->stack, " | ");
        add(o->stack, text);
    }
    if (text > o->line && o->block_n >= 2)
        return;
    o->last[0] = '\0';
    add(o->last, text);
}

static void end_line(struct worker_output *o, uint64_t now_ms)
{
    if (o->len > OUTPUT_LINE_BYTES)
        memcpy(o->line + end_at(o->line, OUTPUT_LINE_BYTES), "…", sizeof "…");
    else
        o->line[o->len] = '\0';
    size_t len = strlen(o->line);
    if (len > 0 && o->line[len - 1] == '\r')
        o->line[len - 1] = '\0';
    o->len = 0;
    if (o->line[strspn(o->line, " \t")] == '\0') {
        o->block_n = 0;
        return;
    }
    note_last(o, now_ms);
    const struct log_field fields[] = {{"text", o->line}, {"pid", o->pid}, {"command", o->command}};
    log_foreign(LOG_LEVEL_INFO, "worker", fields, sizeof fields / sizeof fields[0]);
}

void worker_output_take(struct worker_output *o, const char *bytes, size_t len, uint64_t now_ms)
{
    const char *end = bytes + len;
    while (bytes < end) {
        const char *newline = memchr(bytes, '\n', (size_t)(end - bytes));
        size_t n = (size_t)((newline == NULL ? end : newline) - bytes);
        /* One byte more than a line may have: by that it is seen to be too long. */
        size_t room = OUTPUT_LINE_BYTES + 1 - o->len;
        for (size_t i = 0; i < n && i < room; i++)
            o->line[o->len++] = bytes[i] == '\0' ? '?' : bytes[i];
        if (newline == NULL)
            return;
        end_line(o, now_ms);
        bytes = newline + 1;
    }
}

void worker_output_end(struct worker_output *o, uint64_t now_ms)
{
    if (o->len > 0)
        end_line(o, now_ms);
}
