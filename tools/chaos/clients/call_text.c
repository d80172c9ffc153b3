/* See call_text.h. */
#include "tools/chaos/clients/call_text.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"

enum place_type { PLACE_NONE, PLACE_RANGE, PLACE_WORDS, PLACE_NEW, PLACE_NOW };

enum { NUMBER_BYTES = 24 };

struct place {
    enum place_type type;
    size_t len;          /* with its braces */
    int64_t first, last; /* of a range; first: what is added to the time */
    const char *words;   /* behind the brace */
    uint64_t words_n;
};

/* A number that ends where `end` begins; NULL: there is none. */
static const char *read_number(const char *at, const char *end, int64_t *number)
{
    char *rest;
    if (*at != '-' && (*at < '0' || *at > '9'))
        return NULL;
    errno = 0;
    *number = strtoll(at, &rest, 10);
    return errno == 0 && strncmp(rest, end, strlen(end)) == 0 ? rest + strlen(end) : NULL;
}

static bool read_range(const char *at, struct place *p)
{
    const char *second = read_number(at + 1, "..", &p->first);
    const char *end = second == NULL ? NULL : read_number(second, "}", &p->last);
    if (end == NULL || p->first > p->last)
        return false;
    p->type = PLACE_RANGE;
    p->len = (size_t)(end - at);
    return true;
}

/* Reads {now}, {now+10000} and {now-500}. */
static bool read_now(const char *at, struct place *p)
{
    static const char now[] = "{now";
    const char *end = at + sizeof now - 1;
    if (strncmp(at, now, sizeof now - 1) != 0)
        return false;
    if (*end == '+' && end[1] != '-')
        end = read_number(end + 1, "}", &p->first);
    else
        end = *end == '-' ? read_number(end, "}", &p->first) : *end == '}' ? end + 1 : NULL;
    if (end == NULL)
        return false;
    p->type = PLACE_NOW;
    p->len = (size_t)(end - at);
    return true;
}

static bool read_words(const char *at, struct place *p)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                  "_-.|";
    size_t len = strspn(at + 1, letters);
    if (len == 0 || at[1 + len] != '}')
        return false;
    p->words = at + 1;
    p->words_n = 1;
    p->len = len + 2;
    for (size_t i = 0; i < len; i++)
        p->words_n += p->words[i] == '|';
    p->type = p->words_n > 1 ? PLACE_WORDS : PLACE_NONE;
    if (len == 3 && memcmp(p->words, "new", 3) == 0)
        p->type = PLACE_NEW;
    return p->type != PLACE_NONE;
}

/* What begins at a brace. */
static struct place read_place(const char *at)
{
    struct place p = {.type = PLACE_NONE};
    if (!read_range(at, &p) && !read_now(at, &p) && !read_words(at, &p))
        p.type = PLACE_NONE;
    return p;
}

static bool is_object(const char *at)
{
    return strchr("\"} \t", at[1]) != NULL;
}

bool call_text_check(const char *text, char why[CALL_WHY_BYTES])
{
    for (const char *at = strchr(text, '{'); at != NULL; at = strchr(at + 1, '{')) {
        if (read_place(at).type != PLACE_NONE || is_object(at))
            continue;
        int len = (int)strcspn(at, "}") + 1;
        snprintf(why, CALL_WHY_BYTES,
                 "'%.*s' is not a range: use {1..50}, {one|or|another}, {new} for a unique number, "
                 "or {now+10000} for a time",
                 len > 60 ? 60 : len, at);
        return false;
    }
    return true;
}

static const char *draw_word(const struct place *p, uint64_t *dice, size_t *len)
{
    const char *word = p->words;
    for (uint64_t skip = call_text_roll(dice) % p->words_n; skip > 0; skip--)
        word += strcspn(word, "|") + 1;
    *len = strcspn(word, "|}");
    return word;
}

static size_t draw_place(const struct place *p, uint64_t *dice, struct call_state *state, char *out)
{
    if (p->type == PLACE_WORDS) {
        size_t len;
        const char *word = draw_word(p, dice, &len);
        memcpy(out, word, len);
        return len;
    }
    if (p->type == PLACE_NEW)
        return (size_t)snprintf(out, NUMBER_BYTES, "%" PRIu64, ++state->fresh);
    if (p->type == PLACE_NOW)
        return (size_t)snprintf(out, NUMBER_BYTES, "%" PRIu64, state->now_ms + (uint64_t)p->first);
    uint64_t range = (uint64_t)p->last - (uint64_t)p->first + 1;
    uint64_t above = range == 0 ? call_text_roll(dice) : call_text_roll(dice) % range;
    return (size_t)snprintf(out, NUMBER_BYTES, "%" PRId64, (int64_t)((uint64_t)p->first + above));
}

struct troupe_bytes call_text_draw(const char *text, uint64_t *dice, struct call_state *state,
                                   struct arena *arena)
{
    size_t room = strlen(text) + 1;
    for (const char *at = text; *at != '\0'; at++)
        room += *at == '{' ? NUMBER_BYTES : 0;
    char *out = arena_alloc(arena, room), *to = out;
    INVARIANT(out != NULL);
    while (*text != '\0') {
        struct place p = {.type = PLACE_NONE};
        if (*text == '{')
            p = read_place(text);
        if (p.type == PLACE_NONE) {
            *to++ = *text++;
            continue;
        }
        to += draw_place(&p, dice, state, to);
        text += p.len;
    }
    *to = '\0';
    return troupe_bytes(out, (size_t)(to - out));
}
