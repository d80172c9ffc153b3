/* SQL as an array of tokens, for code that looks ahead and back. Pure. */
#ifndef TROUPE_PROTO_MAP_WORDS_H
#define TROUPE_PROTO_MAP_WORDS_H

#include <stdbool.h>

#include "common/base/arena.h"

enum word_sort { WORD_NAME, WORD_STRING, WORD_SIGN };

struct word {
    enum word_sort sort;
    bool quoted;
    int depth;        /* of parentheses around it */
    const char *text; /* without quotes; a name that had none is in small letters */
    const char *at, *end;
};

struct words {
    struct word *at;
    size_t n;
    bool sqlite;
};

/* Returns the tokens without comments, in the arena; .at is NULL when out of memory. "::", "->",
 * "->>", "#>" and "#>>" are one token each. */
struct words words_split(struct arena *arena, const char *sql, bool sqlite);
/* Returns whether word i is there, and is this keyword or sign. */
bool words_is(const struct words *all, size_t i, const char *text);

#endif
