/* See call_text.h. */
#include "tools/cli/entity/call_text.h"

#include <string.h>

#include "common/base/name.h"
#include "common/base/text.h"

static size_t separator(const char *at)
{
    return *at == '\n' || *at == '\r' ? 1 : text_blank(at);
}

static char *skip(char *at)
{
    for (size_t n; (n = separator(at)) > 0;)
        at += n;
    return at;
}

/* Returns the length of the quotation mark at `at` if it closes the one at `open`, else 0. It does
 * if it ends a word, and is the same mark or both are curly. */
static size_t closing_quote(const char *open, const char *at)
{
    size_t n = text_quote(at);
    bool matches = n > 1 ? text_quote(open) > 1 : n == 1 && *at == *open;
    return matches && (at[n] == '\0' || separator(at + n) > 0) ? n : 0;
}

/* Takes a word or a quotation off *rest. Returns false if the quotation does not end. */
static bool take_word(char **rest, struct troupe_bytes *word)
{
    char *open = skip(*rest), *begin = open + text_quote(open), *end = begin;
    while (*end != '\0' && (begin == open ? separator(end) : closing_quote(open, end)) == 0)
        end++;
    *word = troupe_bytes(begin, (size_t)(end - begin));
    *rest = end + (begin == open ? 0 : text_quote(end));
    return begin == open || *end != '\0';
}

static char *take_payload(char *rest)
{
    char *begin = skip(rest), *end = begin;
    for (char *at = begin; *at != '\0'; at = skip(at))
        end = ++at;
    if (end - begin >= 2 && begin[0] == '\'' && end[-1] == '\'') {
        begin++;
        end--;
    }
    *end = '\0';
    return begin;
}

const char *call_text_split(char *text, struct call_text *call)
{
    struct troupe_bytes entity;
    const char *why = "";
    bool is_quoted = text_quote(skip(text)) > 0;
    if (!take_word(&text, &entity) || !take_word(&text, &call->method))
        return "a quotation mark is not closed";
    if (call->method.len == 0 || strchr("{[@", call->method.data[0]) != NULL)
        return "the method is missing; write each call as one argument: 'KIND/ID METHOD [PAYLOAD]'";
    if (name_parse(entity, &call->kind, &call->id, &why) != 0)
        return why;
    /* A shell would remove these quotes, so it is unclear whether they belong to the id. */
    if (!is_quoted && text_quote((const char *)call->id.data) > 0)
        return "put the quotes around all of KIND/ID, as in \"venue/main hall\"";
    call->payload = take_payload(text);
    return NULL;
}
