/* The pure part of catalog.h: names and texts. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/utf8.h"
#include "tools/map/common/catalog.h"

/* Words that one of the two databases does not take as the name of a column everywhere. */
static const char RESERVED[] =
    " add all alter analyse analyze and any array as asc asymmetric authorization autoincrement"
    " between bigint binary bit boolean both case cast char character check coalesce collate"
    " collation column commit concurrently constraint create cross current_catalog current_date"
    " current_role current_schema current_time current_timestamp current_user dec decimal default"
    " deferrable delete desc distinct do drop else end escape except exists extract false fetch"
    " float for foreign freeze from full grant greatest group grouping having if ilike in index"
    " indexed initially inner inout insert int integer intersect interval into is isnull join"
    " lateral leading least left like limit localtime localtimestamp national natural nchar none"
    " not nothing notnull null nullif numeric offset on only or order out outer overlaps overlay"
    " placing precision primary raise real references returning right row select session_user set"
    " setof similar smallint some symmetric system_user table tablesample then time timestamp to"
    " trailing transaction treat trim true union unique update user using values varchar variadic"
    " verbose when where window with ";

void *catalog_alloc(struct arena *arena, size_t count, size_t size)
{
    void *memory = arena_calloc(arena, count, size);
    if (memory == NULL) {
        fputs("troupe map: out of memory\n", stderr);
        exit(1);
    }
    return memory;
}

const char *catalog_printf(struct arena *arena, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    size_t room = (size_t)vsnprintf(NULL, 0, format, arguments) + 1;
    va_end(arguments);
    char *text = catalog_alloc(arena, room, 1);
    va_start(arguments, format);
    vsnprintf(text, room, format, arguments);
    va_end(arguments);
    return text;
}

const char *catalog_join(struct arena *arena, const char *list, const char *between,
                         const char *item)
{
    return list[0] == '\0' ? item : catalog_printf(arena, "%s%s%s", list, between, item);
}

const struct column *catalog_column(const struct table *table, const char *name)
{
    for (size_t i = 0; i < table->columns_n; i++)
        if (strcmp(table->columns[i].name, name) == 0)
            return &table->columns[i];
    return NULL;
}

bool catalog_key_has(const struct key *key, const struct column *column)
{
    for (size_t i = 0; i < key->n; i++)
        if (key->columns[i] == column)
            return true;
    return false;
}

static const char *quoted(struct arena *arena, const char *text, char quote)
{
    char *out = catalog_alloc(arena, 2 * strlen(text) + 3, 1), *to = out;
    *to++ = quote;
    for (; *text != '\0'; text++) {
        if (*text == quote)
            *to++ = quote;
        *to++ = *text;
    }
    *to = quote;
    return out;
}

const char *catalog_name(struct arena *arena, const char *name)
{
    bool plain = name[0] != '\0' && (name[0] < '0' || name[0] > '9') &&
                 name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")] == '\0' &&
                 strstr(RESERVED, catalog_printf(arena, " %s ", name)) == NULL;
    return plain ? name : quoted(arena, name, '"');
}

const char *catalog_literal(struct arena *arena, const char *text)
{
    return quoted(arena, text, '\'');
}

/* Returns whether a character moves the cursor, or turns the direction of writing. */
static bool is_control(const unsigned char *at, size_t len)
{
    if (len == 1)
        return at[0] < ' ' || at[0] == 0x7F;
    if (len == 2)
        return at[0] == 0xC2 && at[1] < 0xA0;
    return at[0] == 0xE2 && ((at[1] == 0x80 && at[2] >= 0xA8 && at[2] <= 0xAE) ||
                             (at[1] == 0x81 && at[2] >= 0xA6 && at[2] <= 0xA9));
}

const char *catalog_harmless(struct arena *arena, const char *text, size_t bytes_max)
{
    const unsigned char *at = (const unsigned char *)text;
    size_t left = strlen(text), shown = left < bytes_max ? left : bytes_max;
    char *out = catalog_alloc(arena, 4 * (shown + 4) + sizeof "…", 1), *to = out;
    while (left > 0 && (size_t)(at - (const unsigned char *)text) < shown) {
        size_t len = *at < 0xC0 ? 1 : *at < 0xE0 ? 2 : *at < 0xF0 ? 3 : 4;
        bool valid = len <= left && utf8_is_valid(troupe_bytes(at, len));
        len = valid ? len : 1;
        bool plain = valid && !is_control(at, len);
        for (size_t i = 0; i < len; i++)
            to += snprintf(to, 5, plain ? "%c" : "\\x%02x", at[i]);
        at += len;
        left -= len;
    }
    if (left > 0)
        memcpy(to, "…", sizeof "…");
    return out;
}
