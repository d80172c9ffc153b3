/* Entities of kinds whose callbacks run in a worker (docs/workers.md). Their state is JSON, which
 * the node keeps as it keeps all states; what a callback would do, the worker says.
 *
 * Such an entity runs nothing when something comes for it. At the end of the turn it looks at what
 * is there, in the order in which others run it: what the node can do alone, it does; for the first
 * thing that needs the worker it asks, and leaves everything as it is. When the answer is there,
 * the same thing is run again from its beginning, as for any kind; only that its callback now has a
 * result, and does what that says. So an errand that comes to nothing has changed nothing. */
#ifndef TROUPE_NODE_ENTITIES_ERRANDS_ERRAND_H
#define TROUPE_NODE_ENTITIES_ERRANDS_ERRAND_H

#include "node/entities/entities_impl.h"
#include "node/entities/plans/plans.h"

/* One result of an errand. Texts are in the worker's answer. */
struct errand_result {
    enum { ERRAND_WORKED, ERRAND_REFUSED, ERRAND_FAILED } what;
    enum troupe_outcome keep;
    struct troupe_bytes reply, state, effects; /* state.len 0: as before */
    enum troupe_status status;                 /* of a call that was refused, or has failed */
    struct troupe_bytes text;                  /* says why */
};

/* The state of such an entity. */
struct worker_entity {
    struct errand errand;
    struct list wants; /* among those that look, at the end of the turn, for what is next */
    struct entities *es;
    struct entity *e;
    struct troupe_bytes state; /* on the heap; len 0: it has none yet */
    uint32_t version;          /* of the state: below the kind's until `upgrade` has run */
    unsigned todo;             /* 1 << WORKER_UPGRADE and WORKER_START: they come first */
    bool resumes;              /* the entity was not new when it came into memory */
    uint64_t begun;            /* drawn then */

    /* The next thing to do. */
    bool found;               /* the worker has to be asked */
    uint64_t found_ms;        /* the time by which info was next */
    struct troupe_info *info; /* the callback to run, if not that of a message; on the heap */
    struct troupe_bytes info_behalf; /* in the block of info */
    struct reread *reread;           /* comes before all messages; NULL: none waits */
    struct offers *offers;           /* see offer.c; NULL: none is under way */

    /* Of the errand that was written last. */
    uint64_t asked;       /* counts the errands of this node */
    uint32_t taken_n;     /* results that have been taken */
    uint64_t chain;       /* of the calls that wait for the errand; 0: none was made by it */
    uint32_t questions_n; /* calls that it has made, and that are not over */

    /* Of the callback that runs. */
    const struct errand_result *result; /* NULL: nobody knows yet what the callback comes to */
    uint64_t random;                    /* the number of the call */
    int stops;                          /* TROUPE_STOP: the entity is to leave memory */
    bool undone;                        /* see errands__apply */
};

/* In place of a mark: no worker can be asked this. */
#define ERRAND_STRANGE UINT64_MAX
/* Returns what a message has in `errand` that is call i of the errand written last. */
static inline uint64_t errands__mark(const struct worker_entity *a, uint32_t i)
{
    return a->asked * ERRAND_CALLS_MAX + i;
}

/* Returns whether the callback waits in the entity itself, and not in its mailbox. */
static inline bool errands__is_timed(const struct troupe_info *i)
{
    return i->type == TROUPE_INFO_TIMER || i->type == TROUPE_INFO_REMINDER;
}

/* Returns the state of an entity whose kind runs in a worker; NULL: of any other. */
static inline struct worker_entity *errands__worker_entity(const struct entities *es,
                                                           const struct entity *e)
{
    return es->kinds->all[e->kind].worker == NULL ? NULL : e->state;
}

/* ---- errand.c ---- */

/* TROUPE_ENOMEM. */
int errands__init(struct entities *es);

/* ---- next.c ---- */

/* Looks, for each entity that wants it, for what is next. */
void errands__flush(struct entities *es);

/* ---- keep.c; entities_impl.h has the rest ---- */

void errands__forget_info(struct worker_entity *a);
/* Takes the errand back, as the entity's partition moves and cannot wait: the next owner asks. */
void errands__give_up(struct entities *es, struct entity *e);

/* ---- answer.c: see struct errand_owner ---- */

bool errands__answered(void *entities, struct errand *r, struct troupe_bytes results);
void errands__failed(void *entities, struct errand *r, enum errand_failure why);
void errands__says(void *entities, struct errand *r, enum runtime_log_level level,
                   struct troupe_bytes line);

/* ---- offer.c; replace.h has the rest ---- */

/* The errand that is about an offer. */
struct errand_offer {
    struct troupe_bytes state;
    uint32_t version, calls_n;
    uint64_t now_ms;
    struct {
        enum worker_type type;
        struct troupe_bytes request;
        uint64_t random;
    } calls[WORKER_TYPES_N];
};

/* Returns whether the entity's errand is about an offer. */
bool errands__is_offering(const struct worker_entity *a);
void errands__tell_offer(const struct worker_entity *a, struct errand_offer *out);
/* Notes the next result of that errand. Returns whether another one is wanted. */
bool errands__note_offer(struct worker_entity *a, const struct errand_result *r);
/* Notes that no offer is asked about any more; what is known of them stays. */
void errands__end_offering(struct worker_entity *a);
void errands__forget_offers(struct worker_entity *a);

/* ---- write.c ---- */

bool errands__write(void *entities, struct errand *r, struct json_text *t, uint64_t *time_ms);
/* Returns the number of the callback that is next, if that is for no message. */
uint64_t errands__number(const struct worker_entity *a);
/* Returns a number that follows from these three, and fits into a double. */
static inline uint64_t errands__mix(uint64_t a, uint64_t b, uint64_t c)
{
    const uint64_t all[] = {a, b, c};
    uint64_t hash = name_text_hash(troupe_bytes(all, sizeof all)) & ((UINT64_C(1) << 53) - 1);
    return hash == 0 ? 1 : hash;
}

/* ---- caller.c ---- */

/* Writes a comma, and the object that tells a worker who calls; behalf is not empty. */
void errands__put_caller(struct json_text *t, struct troupe_bytes behalf, bool on_behalf);
/* Returns whether a worker would be told the same of both, each of which has a caller. */
bool errands__same_caller(const struct message *a, const struct message *b);
/* Finds on whose behalf call i of the errand that is out runs; the bytes may be in `room`. False:
 * the errand has no such call, or not any more. */
bool errands__behalf_of(const struct worker_entity *a, uint64_t i, uint8_t room[BEHALF_BYTES_MAX],
                        struct troupe_bytes *behalf);

/* ---- apply.c ---- */

/* Returns how much of a text, which is UTF-8, fits into so many bytes without half a character. */
size_t errands__cut(struct troupe_bytes text, size_t max);
/* Reads the next result. False: it is none. */
bool errands__read_result(struct json_scan *s, struct arena *arena, struct errand_result *r);
/* Does what the result says, within a callback, or nothing of it: then a->undone, unless a worker
 * that was called has refused, and goes on from the state before. Returns the callback's outcome.
 */
enum troupe_outcome errands__apply(struct troupe_ctx *ctx, struct worker_entity *a,
                                   const struct errand_result *r);

/* ---- ask.c ---- */

/* A handler asks another entity; s: what it asks, from the key on. False: it is no question. */
bool errands__asks(void *entities, struct errand *r, uint64_t number, struct json_scan *s);
/* Whether questions can be sent that waited for a commit; and sends them. */
bool errands__have_questions(const struct entities *es);
void errands__send_questions(struct entities *es);
/* Nobody waits for the answers any more. */
void errands__forget_questions(struct entities *es, struct worker_entity *a);
void errands__close_questions(struct entities *es);
/* Returns whether the entity waits for an answer that the message is made for. */
bool errands__is_circle(const struct entities *es, const struct entity *e, const struct message *m);

/* ---- effects.c ---- */

/* Turns JSON into the payload that the method wants. TROUPE_EINVAL: why says what is wrong. */
int errands__convert(const struct entities *es, struct arena *arena, struct troupe_bytes kind,
                     struct troupe_bytes method, struct troupe_bytes *payload,
                     char why[WORKER_WHY_BYTES]);
/* Does the effects of a result. TROUPE_EINVAL and the like: one cannot be done, and why says which
 * one; what those before it did is still to be undone. */
int errands__run_effects(struct troupe_ctx *ctx, struct worker_entity *a,
                         struct troupe_bytes effects, char why[WORKER_WHY_BYTES]);

/* ---- limits.c: why the function has refused that does the effect ---- */

void errands__why_not_sent(const struct troupe_ctx *ctx, const struct plan_message *m,
                           uint64_t delay_ms, char why[WORKER_WHY_BYTES]);
void errands__why_not_cast(const struct troupe_ctx *ctx, const struct plan_message *m, int rc,
                           char why[WORKER_WHY_BYTES]);
void errands__why_no_reminder(const struct troupe_ctx *ctx, const char *name, uint64_t due_ms,
                              uint64_t period_ms, struct troupe_bytes payload,
                              char why[WORKER_WHY_BYTES]);
void errands__why_no_timer(const struct troupe_ctx *ctx, const char *name,
                           struct troupe_bytes payload, char why[WORKER_WHY_BYTES]);
void errands__why_not_told(const struct troupe_ctx *ctx, const char *topic,
                           struct troupe_bytes event, int rc, char why[WORKER_WHY_BYTES]);
void errands__why_no_view(struct troupe_bytes view, char why[WORKER_WHY_BYTES]);
void errands__why_not_subscribed(const char *topic, int rc, char why[WORKER_WHY_BYTES]);

#endif
