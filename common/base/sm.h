/* State machines with few states: a table says which moves are allowed, and one function makes them
 * (the idea is that of dqlite's src/lib/sm.h). No framework: the state stays a byte of its owner's,
 * and what a move entails is the caller's.
 *
 *     static const struct sm_state states[] = {
 *         [OPEN] = {"open", SM_TO(CLOSED)},
 *         [CLOSED] = {"closed", 0},
 *     };
 *     door->state = sm_move(states, door->state, CLOSED);
 *
 * A move that is not in the table is a broken invariant: it names both states and ends the process.
 */
#ifndef TROUPE_COMMON_BASE_SM_H
#define TROUPE_COMMON_BASE_SM_H

#include <stdint.h>

#define SM_TO(state) (UINT32_C(1) << (state))

struct sm_state {
    const char *name;
    uint32_t next; /* the states that may follow: SM_TO(A) | SM_TO(B) */
};

__attribute__((noreturn, cold)) void sm_refuse(const struct sm_state *from,
                                               const struct sm_state *to);

/* Returns `to`, which must be allowed after `from`; both below 32. */
static inline uint8_t sm_move(const struct sm_state *states, unsigned from, unsigned to)
{
    if (__builtin_expect((states[from].next & SM_TO(to)) == 0, 0))
        sm_refuse(&states[from], &states[to]);
    return (uint8_t)to;
}

#endif
