/* Finds the word that somebody probably meant, for "did you mean …". */
#ifndef TROUPE_COMMON_BASE_NEAREST_H
#define TROUPE_COMMON_BASE_NEAREST_H

#include <stddef.h>

/* Returns the Levenshtein distance of the first 63 bytes. If a is the beginning of b and has at
 * least two bytes, somebody has not typed the word to its end: the distance is at most 1. */
size_t nearest_distance(const char *a, const char *b);

#endif
