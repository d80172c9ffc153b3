/* See task_event.h. The scan follows only strings and brackets, so it has no limit of depth that a
 * reader might exceed. It does not validate: refusing a text that is not JSON does no harm. */
#include "common/base/task_event.h"

#include <strings.h>

/* Returns whether the inside of a JSON string spells `word`, which has only '$' and letters. */
static bool spells(const uint8_t *at, const uint8_t *end, const char *word)
{
    static const char digits[] = "0123456789abcdef";
    for (; *word != '\0'; word++) {
        const char escape[] = {'\\', 'u', '0', '0', digits[*word >> 4], digits[*word & 15]};
        size_t len = sizeof escape;
        if (at < end && *at == (uint8_t)*word)
            at++;
        else if ((size_t)(end - at) >= len && strncasecmp((const char *)at, escape, len) == 0)
            at += len;
        else
            return false;
    }
    return at == end;
}

/* Returns the closing quote of the string that begins at `quote`, or `end`. */
static const uint8_t *string_end(const uint8_t *quote, const uint8_t *end)
{
    const uint8_t *at = quote + 1;
    while (at < end && *at != '"')
        at += *at == '\\' && at + 1 < end ? 2 : 1;
    return at;
}

static const uint8_t *skip_blanks(const uint8_t *at, const uint8_t *end)
{
    while (at < end && (*at == ' ' || *at == '\t' || *at == '\n' || *at == '\r'))
        at++;
    return at;
}

/* Returns whether an object's member `$task` is an object with the members `key` and `items`. */
static bool has_task_member(const uint8_t *at, const uint8_t *end)
{
    bool in_task = false, has_key = false, has_items = false;
    for (int depth = 0; at < end && !(has_key && has_items); at++) {
        depth += (*at == '{' || *at == '[') - (*at == '}' || *at == ']');
        if (*at != '"')
            continue;
        const uint8_t *name = at + 1;
        at = string_end(at, end);
        if (at == end)
            break;
        const uint8_t *next = skip_blanks(at + 1, end);
        if (next == end || *next != ':')
            continue;
        if (depth == 1)
            in_task = spells(name, at, "$task");
        has_key |= in_task && depth == 2 && spells(name, at, "key");
        has_items |= in_task && depth == 2 && spells(name, at, "items");
    }
    return has_key && has_items;
}

bool event_imitates_task(struct troupe_bytes event)
{
    if (event.len == 0)
        return false;
    const uint8_t *end = event.data + event.len, *first = skip_blanks(event.data, end);
    if (first == end || *first != '{' ||
        (memchr(event.data, '$', event.len) == NULL && memchr(event.data, '\\', event.len) == NULL))
        return false;
    return event_is_of_task(troupe_bytes(first, (size_t)(end - first))) ||
           has_task_member(first, end);
}
