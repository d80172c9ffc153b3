/* INVARIANT(cond): an assertion that stays on in release builds (TigerStyle: "assertions detect
 * programmer errors"). It states what Troupe's own code guarantees to itself. Input from a client,
 * a peer, a file or the database must never decide an invariant; bad input is an error value. */
#ifndef TROUPE_COMMON_BASE_INVARIANT_H
#define TROUPE_COMMON_BASE_INVARIANT_H

#define INVARIANT(cond)                                                                            \
    do {                                                                                           \
        if (__builtin_expect(!(cond), 0))                                                          \
            invariant_failed(__FILE__, __LINE__, __func__, #cond);                                 \
    } while (0)

/* Writes one line to stderr and aborts. */
__attribute__((noreturn, cold)) void invariant_failed(const char *file, int line, const char *func,
                                                      const char *cond);

#endif
