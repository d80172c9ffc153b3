/* Texts with places that dice fill in: the ids and payloads in a file of calls (call_file.h).
 *
 *     {1..50}       a number; both ends are in it
 *     {red|green}   one of these words
 *     {new}         a number that no other call has
 *     {now+10000}   the time in so many ms, in ms since 1970; {now} and {now-500} likewise
 *
 * A brace that begins a JSON object is followed by a quote, a space or its end, and stays. */
#ifndef TROUPE_TOOLS_CHAOS_CLIENTS_CALL_TEXT_H
#define TROUPE_TOOLS_CHAOS_CLIENTS_CALL_TEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/arena.h"

enum { CALL_WHY_BYTES = 400 };

/* The next of the random numbers that follow from *dice (SplitMix64). */
static inline uint64_t call_text_roll(uint64_t *dice)
{
    uint64_t z = (*dice += UINT64_C(0x9E3779B97F4A7C15));
    z = (z ^ (z >> 30)) * UINT64_C(0xBF58476D1CE4E5B9);
    z = (z ^ (z >> 27)) * UINT64_C(0x94D049BB133111EB);
    return z ^ (z >> 31);
}

/* Values for places that no dice give. */
struct call_state {
    uint64_t fresh;  /* the last number that {new} gave */
    uint64_t now_ms; /* the time */
};

/* False: some brace begins neither a place nor a JSON object; why says which, and what to do. */
bool call_text_check(const char *text, char why[CALL_WHY_BYTES]);
/* The text with its places filled in, in the arena, with a NUL behind it. The text must have passed
 * the check. */
struct troupe_bytes call_text_draw(const char *text, uint64_t *dice, struct call_state *state,
                                   struct arena *arena);

#endif
