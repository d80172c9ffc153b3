/* A simulated worker (docs/workers.md), for a troop. It serves the kind `jar`: a list of numbers,
 * each put in by a call, so that what was lost or done twice can be seen by looking. It does as a
 * real one would, or what a test wants to go wrong.
 *
 *   put {"n": 7}            durable; replies how many there are. soon, volatile: the same
 *   list                    replies all of them
 *   refuse, fail            put a wrong number in, and are not done; "text": what refuse says
 *   fill {"bytes": 9}       has a text of so many bytes in the state
 *   die, hang               ends the worker; never answers
 *   remind {"ms": 5, "n"}   puts n in by a reminder, which has a "name". "keep": not durable;
 *                           "bad": with an effect that cannot be
 *   tick {"ms": 5, "n"}     the same by a timer
 *   pass {"to": "b", "n"}   has n put into another jar, for certain, or its "method" called
 *   toss {"to": "b", "n"}   puts n in, and has n + 1 and n + 2 put into another jar, perhaps
 *   tell {"n": 7}           publishes it, on a "topic" or the jar's own, and sets the view
 *   hear {"topic": "x"}     puts in what is published there
 *   later, answer           the first is answered by the second; at_once: by itself
 *   ask {"to": "b", "n"}    has n put into another jar, waits, and puts in the answer, or its
 *                           "own" number. "then": the other jar is to ask this; "also": this
 *                           number is put into it, too, a little later
 *   two {"n": 7}            puts it in, with an effect that cannot be
 *   gone                    deletes the jar
 *
 * A send that was given up puts in -1. */
#ifndef TROUPE_SIM_HAND_H
#define TROUPE_SIM_HAND_H

#include <jansson.h>

#include "kit/troop.h"
#include "tests/unit/random.h"

enum { HAND_WRONG = 666666, HANDS_MAX = 4 };

struct hand {
    uint64_t id;         /* 0: there is none */
    uint64_t later;      /* the call that it is to answer */
    uint64_t frames_n;   /* with errands, which it was sent */
    uint64_t last_ns;    /* when what it has said last arrives */
    json_t *waits;       /* errands whose first calls wait for answers, by number */
    bool welcome, hangs; /* hangs: it says nothing any more */
    bool leaves;         /* has said so, and ends soon */
};

struct hand_pair;

/* Each is a knob of its own: 0 is a worker that is well. */
struct hands {
    struct hand all[TROOP_NODES_MAX][HANDS_MAX];
    struct dice dice;
    uint64_t last_id;
    uint64_t answer_ns;        /* how long a frame takes */
    uint32_t dies_n;           /* frames that end it, from now on */
    uint32_t dies_percent;     /* frames that end it, of all */
    uint32_t twice_percent;    /* frames that are answered twice */
    uint32_t late_percent;     /* frames that are answered a second late */
    uint32_t nonsense_percent; /* frames that are answered by no JSON */
    uint32_t empty_n;          /* errands that are answered without results, from now on */
    uint32_t odd_n;            /* errands that are answered by what is no result */
    uint32_t extra_n;          /* errands that are answered with two more results than calls */
    uint32_t fails_n;          /* callbacks that fail, from now on, and are no calls */
    uint32_t deadly_n;         /* callbacks that end the worker, and are no calls */
    uint64_t restart_ns;       /* after a death */
    bool starts, upgrades;     /* the kind handles these … */
    bool is_told_taken;        /* the kind handles `taken`, which puts in 0 */
    uint32_t state_version;
    uint64_t ran_n, deaths_n, ended_n, again_n;
    uint64_t helped_n;   /* workers that were started since others were held up */
    uint64_t strange_n;  /* calls of `put` that nobody has made */
    uint64_t unwanted_n; /* frames with errands for a worker that leaves */
    json_int_t missed;   /* as the last event had it; -1: null */
    /* For tests that give each call a number n of its own. A call has the same `random` whenever it
     * comes, and no other has that. */
    bool looks_at_random;
    struct hand_pair *randoms, *owners;
    uint64_t changed_n, shared_n; /* so often it was not so */
    char refused[512];            /* why the node did not take the last one */
    struct arena arena;
    struct worker_hello hello;
    struct troupe_kind const *kinds[1];
};

/* Reads what the workers will say of themselves; after troop_open, which is to be given hs->kinds.
 */
void hands_init(struct hands *hs, struct troop *t);
void hands_close(struct hands *hs);
/* For troop.tune, and for troop.opened. */
void hands_tune(struct hands *hs, struct runtime_config *config);
void hands_begin(struct hands *hs, struct troop *t, uint32_t n, uint32_t workers_n);
/* Says that it wants no more errands. */
void hands_leave(struct hands *hs, struct troop *t, uint32_t n, uint32_t i);
/* kill -9. */
void hands_kill(struct hands *hs, struct troop *t, uint32_t n, uint32_t i);
/* Another one comes. */
void hands_start(struct hands *hs, struct troop *t, uint32_t n, uint32_t i);

#endif
