/* The kinds of unique.so and nickname.so. */
#ifndef TROUPE_UNIQUE_UNIQUE_H
#define TROUPE_UNIQUE_UNIQUE_H

#include "troupe/entity.h"

extern const struct troupe_kind unique_kind;

/* The kind of the plug-in nickname.so, which applications of Troupe 0.2 load: its `claim` is for
 * good, and it takes any spelling. Its states are those of `unique`. */
extern const struct troupe_kind nickname_kind;

#endif
