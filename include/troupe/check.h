/* Check what a cluster has made of your kinds. `troupe-sim --kinds my.so --calls FILE` runs the
 * kinds of a plug-in on a simulated cluster whose nodes, network and store fail, and calls
 * `troupe_check` of that plug-in at the end, if the plug-in has one. docs/testing-kinds.md tells
 * how, with an example.
 *
 * At that time the faults are over, no call is under way, and all nodes have been stopped in order
 * and started again: what the check sees is what the cluster has kept. */
#ifndef TROUPE_CHECK_H
#define TROUPE_CHECK_H

#include <stdarg.h>
#include <stdio.h>

#include "troupe/entity.h"

#ifdef __cplusplus
extern "C" {
#endif

enum { TROUPE_CHECK_WHY_BYTES = 512 };

/* An entity as it was kept. */
struct troupe_check_entity {
    const char *kind;
    struct troupe_bytes id;    /* with a NUL behind it, which len does not count */
    struct troupe_bytes saved; /* as `save` writes it */
    const void *state;         /* the same as a message of the kind's type `state`, or NULL if the
                                  kind names none */
    bool deleted;              /* it does not exist (any more); there is no state */
    uint64_t version;          /* grows with each change, by more than 1 after a crash */
};

/* A call of a simulated client, with all its retries. */
struct troupe_check_call {
    const struct troupe_check_entity *entity;
    const char *method;
    const void
        *request;      /* a message of the method's type `request`; NULL if the method names none */
    const void *reply; /* the same of `response`; NULL, too, if the call has no OK */
    struct troupe_bytes request_bytes, reply_bytes;
    bool answered; /* false: the client has given up, and does not know whether it was executed */
    enum troupe_status status;
    bool durable; /* the answer said so */
    /* Several copies of it were on their way. An answer by which nothing has changed (a refusal, or
     * an OK from a handler that returned TROUPE_UNCHANGED) is not remembered: another copy may have
     * been executed afterwards, and changed something. Of a method with TROUPE_METHOD_NO_IDS, each
     * copy may have been executed. */
    bool repeated;
    uint64_t begin_ms, end_ms; /* since the story began; end_ms is 0 if it was not answered */
};

struct troupe_check {
    const struct troupe_check_entity *entities; /* by kind, then by id */
    size_t entities_n;
    const struct troupe_check_call *calls; /* by begin_ms */
    size_t calls_n;

    /* What troupe_check_fail writes. */
    const struct troupe_check_entity *about;
    char why[TROUPE_CHECK_WHY_BYTES];
};

/* The symbol that a plug-in may export. 0: all is as it should be. Otherwise the story has failed
 * for the reason that troupe_check_fail was given. Everything belongs to the simulator, and is
 * valid until the function returns. */
TROUPE_API int troupe_check(struct troupe_check *check);

/* Notes what is wrong, and with which entity: the story shows that one's calls (NULL: those of
 * all). Returns 1, so that a check can write `return troupe_check_fail(…)`. */
__attribute__((format(printf, 3, 4))) static inline int
troupe_check_fail(struct troupe_check *check, const struct troupe_check_entity *about,
                  const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(check->why, sizeof check->why, format, args);
    va_end(args);
    check->about = about;
    return 1;
}

/* The entity of that name; NULL: nobody has ever changed it. */
static inline const struct troupe_check_entity *troupe_check_find(const struct troupe_check *check,
                                                                  const char *kind, const char *id)
{
    for (size_t i = 0; i < check->entities_n; i++) {
        const struct troupe_check_entity *e = &check->entities[i];
        if (strcmp(e->kind, kind) == 0 && troupe_bytes_equal(e->id, troupe_bytes_of(id)))
            return e;
    }
    return NULL;
}

/* Its change must be there: the client was told that it is durable. (If its handler changes
 * something: that it has run is all that the simulator knows.) */
static inline bool troupe_check_must_be_kept(const struct troupe_check_call *call)
{
    return call->answered && call->status == TROUPE_OK && call->durable;
}

/* Its change may be there. False: it was refused, and no other copy of it was on its way. */
static inline bool troupe_check_may_have_run(const struct troupe_check_call *call)
{
    return !call->answered || call->status == TROUPE_OK || call->repeated;
}

#ifdef __cplusplus
}
#endif

#endif
