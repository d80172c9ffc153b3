/* The clock of the store, and its lines in the log. Some of those would come several times a
 * second, from each connection, for as long as something is wrong: they are counted then. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "storage/postgres/postgres.h"

uint64_t pg_now_ms(const struct pg_store *s)
{
    (void)s;
    return uv_hrtime() / 1000000;
}

void pg_log(struct pg_store *s, enum store_log_level level, const char *format, ...)
{
    char text[PG_TEXT_BYTES * 2];
    if (s->log == NULL)
        return;
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    s->log(s->log_data, level, text);
}

static void tell_more(struct pg_store *s, struct pg_said *said)
{
    char line[PG_TEXT_BYTES * 2 + 64];
    if (said->more > 0 && s->log != NULL) {
        snprintf(line, sizeof line, "%s (%u more times within %d s)", said->text, said->more,
                 PG_SAID_MS / 1000);
        s->log(s->log_data, STORE_LOG_WARN, line);
    }
    said->more = 0;
}

/* Where that line is counted, or the place of the one that began first. */
static struct pg_said *place_of(struct pg_store *s, const char *text)
{
    struct pg_said *oldest = &s->said[0];
    for (size_t i = 0; i < PG_SAID_MAX; i++) {
        if (strcmp(s->said[i].text, text) == 0)
            return &s->said[i];
        if (s->said[i].since_ms < oldest->since_ms)
            oldest = &s->said[i];
    }
    return oldest;
}

void pg_log_rarely(struct pg_store *s, const char *format, ...)
{
    char text[PG_TEXT_BYTES * 2];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    struct pg_said *said = place_of(s, text);
    if (strcmp(said->text, text) == 0) {
        said->more++;
        return;
    }
    tell_more(s, said);
    said->since_ms = pg_now_ms(s);
    memcpy(said->text, text, sizeof said->text);
    if (s->log != NULL)
        s->log(s->log_data, STORE_LOG_WARN, text);
}

void pg_log_tick(struct pg_store *s, uint64_t now_ms)
{
    for (size_t i = 0; i < PG_SAID_MAX; i++) {
        struct pg_said *said = &s->said[i];
        if (said->text[0] == '\0' || now_ms < said->since_ms + PG_SAID_MS)
            continue;
        if (said->more == 0) {
            *said = (struct pg_said){0};
            continue;
        }
        tell_more(s, said);
        said->since_ms = now_ms;
    }
}
