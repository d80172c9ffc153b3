/* Kinds with which the test kit is tested: they do what they are asked to, mistakes included. */
#ifndef TROUPE_TESTS_UNIT_SDK_TESTKIT_PROBE_H
#define TROUPE_TESTS_UNIT_SDK_TESTKIT_PROBE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "counter.pb-c.h"
#include "troupe/test.h"

/* Its state is a Counter__State, and so is every request: methods take what they need of it.
 * - set, set_durable, set_transient, set_silently (says that nothing has changed), read_and_set;
 * - tell, ask: send `value` to the probe `note`, as a cast or a call to set; the answer's value is
 *   added to the own one;
 * - tell_nobody, tell_nonsense: to a kind, and to a method, that is not there;
 * - wake: sets its value after `value` ms, by the timer 5;
 * - crash, fault, quit, hang, keep: fails in all the ways of C; keep reads the request of the call
 *   before. */
extern const struct troupe_kind probe_kind;
/* Its value grows each time that it is saved with a note. `set` and `read` take and give a
 * Counter__State. */
extern const struct troupe_kind restless_kind;
/* Does not start from values above 99. `wake` sets a timer, and the kind has no `info`. */
extern const struct troupe_kind strict_kind;

struct seen {
    struct world *w;
    char mistake[1024]; /* the last one, or "" */
};

/* A world of all of them; mistakes are kept in `seen`. */
struct seen *open_seen(void);
void close_seen(struct seen *seen);

/* Calls a method with this value and note. */
enum troupe_status tell(struct world *w, const char *entity, const char *method, uint64_t value,
                        const char *note);
/* What is in the state; 0: it does not exist. */
uint64_t value_of(struct world *w, const char *entity);

/* What f does ends the program with abort(), and these words on stderr. */
void assert_aborts(void (*f)(void), const char *words);

#define assert_says(text, part)                                                                    \
    do {                                                                                           \
        if (strstr(text, part) == NULL)                                                            \
            fail_msg("\"%s\" does not say \"%s\"", text, part);                                    \
    } while (0)

#endif
