#include "node/shell/log/tail.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/utf8.h"
#include "node/shell/system/clock.h"

enum share { SHARE_NODE, SHARE_ERRORS, SHARE_OTHER, SHARES_N };
_Static_assert(LOG_TAIL_SHARE_LINES < LOG_TAIL_LINES / SHARES_N,
               "a full tail must have a line to drop");

struct tail_line {
    enum share share;
    struct outside_line line;
    struct outside_field fields[LOG_FIELDS_MAX];
    char text[]; /* the values */
};

/* The kept lines, oldest first. Their numbers can have gaps. */
static struct {
    pthread_mutex_t lock;
    struct tail_line *lines[LOG_TAIL_LINES];
    size_t n, shares[SHARES_N];
    uint64_t last;
    uint64_t counts[4];
} tail = {.lock = PTHREAD_MUTEX_INITIALIZER};

static size_t value_bytes(const struct log_field *f)
{
    return f->value == NULL ? 1 : strlen(f->value) + 1;
}

/* Readers want UTF-8. */
static void copy_value(char *to, const char *value)
{
    bool valid = utf8_is_valid(troupe_bytes_of(value));
    for (; *value != '\0'; value++)
        *to++ = valid || (unsigned char)*value < 0x80 ? *value : '?';
    *to = '\0';
}

static struct tail_line *copy_line(enum log_level level, const char *message,
                                   const struct log_field *fields, size_t n)
{
    size_t bytes = 0, at = 0;
    for (size_t i = 0; i < n && fields[i].key != NULL; i++)
        bytes += value_bytes(&fields[i]);
    bytes = bytes < LOG_TAIL_LINE_BYTES_MAX ? bytes : LOG_TAIL_LINE_BYTES_MAX;
    struct tail_line *l = malloc(sizeof *l + bytes);
    if (l == NULL)
        return NULL;
    l->line = (struct outside_line){
        .at_ms = clock_now().wall_ms, .level = (uint8_t)level, .message = message};
    for (size_t i = 0; i < n && i < LOG_FIELDS_MAX && fields[i].key != NULL; i++) {
        const char *value = fields[i].value;
        size_t len = value_bytes(&fields[i]);
        if (value == NULL || value[0] == '\0' || at + len > bytes)
            continue;
        copy_value(l->text + at, value);
        l->fields[l->line.fields_n++] = (struct outside_field){fields[i].key, l->text + at};
        at += len;
    }
    return l;
}

/* Removes and returns the oldest line that exceeds its share. Under the lock. */
static struct tail_line *make_room(void)
{
    size_t at = 0;
    while (tail.shares[tail.lines[at]->share] <= LOG_TAIL_SHARE_LINES)
        at++;
    struct tail_line *old = tail.lines[at];
    tail.shares[old->share]--;
    tail.n--;
    memmove(tail.lines + at, tail.lines + at + 1, (tail.n - at) * sizeof(struct tail_line *));
    return old;
}

void log_tail_add(enum log_level level, const char *message, const struct log_field *fields,
                  size_t n, bool is_foreign)
{
    struct tail_line *l = copy_line(level, message, fields, n), *old = NULL;
    pthread_mutex_lock(&tail.lock);
    tail.counts[level]++;
    if (l != NULL) {
        l->line.number = ++tail.last;
        l->share = !is_foreign ? SHARE_NODE : level == LOG_LEVEL_ERROR ? SHARE_ERRORS : SHARE_OTHER;
        tail.shares[l->share]++;
        if (tail.n == LOG_TAIL_LINES)
            old = make_room();
        tail.lines[tail.n++] = l;
    }
    pthread_mutex_unlock(&tail.lock);
    free(old);
}

/* False: no memory. */
static bool take(const struct tail_line *from, struct arena *arena, struct outside_line *to)
{
    struct outside_field *fields = arena_calloc(arena, from->line.fields_n + 1, sizeof *fields);
    *to = from->line;
    to->fields = fields;
    for (size_t i = 0; fields != NULL && i < from->line.fields_n; i++) {
        fields[i].key = from->fields[i].key; /* keys and messages live as long as the process */
        fields[i].value =
            (const char *)arena_copy(arena, troupe_bytes_of(from->fields[i].value)).data;
        if (fields[i].value == NULL)
            return false;
    }
    return fields != NULL;
}

/* The first line to give: the one behind `after`, or that from which on there are `max`. Under the
 * lock. */
static size_t find_first(uint64_t after, uint8_t level, size_t max)
{
    size_t first = tail.n;
    if (after != 0 && after <= tail.last) {
        while (first > 0 && tail.lines[first - 1]->line.number > after)
            first--;
        return first;
    }
    for (size_t n = 0; first > 0 && n < max; first--)
        n += tail.lines[first - 1]->line.level >= level;
    return first;
}

size_t log_tail_read(uint64_t after, uint8_t level, size_t max, struct arena *arena,
                     const struct outside_line **lines, uint64_t *next)
{
    struct outside_line *all = arena_calloc(arena, max + 1, sizeof *all);
    size_t n = 0;
    pthread_mutex_lock(&tail.lock);
    size_t at = find_first(after, level, max);
    for (; all != NULL && at < tail.n && n < max; at++) {
        const struct tail_line *l = tail.lines[at];
        if (l->line.level < level)
            continue;
        if (!take(l, arena, &all[n]))
            break;
        n++;
    }
    *next = at < tail.n ? tail.lines[at]->line.number - 1 : tail.last;
    pthread_mutex_unlock(&tail.lock);
    *lines = all;
    return n;
}

void log_tail_count(uint64_t counts[4])
{
    pthread_mutex_lock(&tail.lock);
    memcpy(counts, tail.counts, sizeof tail.counts);
    pthread_mutex_unlock(&tail.lock);
}
