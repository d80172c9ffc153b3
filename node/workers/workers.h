/* Workers: programs beside the node that run the callbacks of kinds (docs/workers.md). This part
 * knows which there are, hands errands out to them, and reads what they answer. What an errand
 * asks, and what its results do, is up to who owns it: node/entities.
 *
 * It starts no process and touches no socket: the driver carries frames, and tells who comes and
 * goes.
 *
 * Whoever is with a worker that dies may be why. So these errands are asked again one after the
 * other, on one worker in which nothing else begins for a moment; who ends that one, too, is to
 * blame.
 *
 * An errand whose handler has asked another entity waits, and what it waits for may need the same
 * worker. So whatever is kept from a worker until others have been answered counts only those that
 * run. */
#ifndef TROUPE_NODE_WORKERS_H
#define TROUPE_NODE_WORKERS_H

#include "common/base/list.h"
#include "node/effects/effects.h"
#include "node/workers/hello.h"
#include "proto/json/scan.h"
#include "proto/json/text.h"

enum {
    WORKER_FRAME_BYTES_MAX = 16 << 20,
    ERRAND_CALLS_MAX = 64,
    WORKERS_AWAY_MS = 10000, /* a node without workers for so long does not serve their kinds */
};

/* ---- for the driver ---- */

enum worker_frame_what {
    WORKER_FRAME, /* both ways: bytes, without their length */
    WORKER_GONE,  /* in: the connection has ended. It comes once, also after WORKER_END */
    WORKER_LEAVE, /* in: other workers have come in its place. It gets no more errands */
    WORKER_END,   /* out: it hangs. Ends the process, or closes the connection; text says why */
    WORKER_CLOSE, /* out: closes the connection when everything before has been sent */
    WORKER_HELP,  /* out: one more of its program is wanted: this one is held up, as all others are
                   */
};

/* On the heap; each side frees what it has been given. */
struct worker_frame {
    struct worker_frame *next;
    uint64_t worker; /* the connection, by the driver's number: never 0, and never used again */
    enum worker_frame_what what;
    uint32_t len;
    uint8_t bytes[];
};
/* Copies the bytes, unless their data is NULL: then the caller fills them in. NULL: out of memory.
 */
struct worker_frame *worker_frame_new(uint64_t worker, enum worker_frame_what what,
                                      struct troupe_bytes bytes);
/* Returns whether the frame is that message; *text: what stands behind its name. */
bool worker_frame_is(struct troupe_bytes frame, const char *name, struct troupe_bytes *text);
/* Writes a string that anybody may have written: what is no UTF-8 would spoil the whole frame. */
void worker_put_text(struct json_text *t, struct troupe_bytes text);

/* ---- errands ---- */

struct worker;
struct workers;

/* Embedded in what owns it; zeroed before errand_init. */
struct errand {
    /* For the owner. */
    uint16_t program; /* the one whose workers can run it */
    uint8_t single_n; /* so many calls are still to be asked one at a time; 0: as many as fit */

    /* For all to read. */
    uint8_t calls_n;       /* calls in it */
    bool again;            /* a worker may have run them before */
    uint64_t number;       /* by which its worker knows it; 0: no worker has it */
    struct worker *worker; /* the one that has it; NULL: none */

    /* Of this part. */
    struct list link; /* among errands that wait, or that the worker has */
    uint32_t bytes;   /* in its frame */
    uint64_t time_ms; /* for the answer */
    uint32_t asks_n;  /* questions of its handlers that have no answer yet */
    bool suspect;     /* some worker has died that had it */
    uint8_t charges;  /* see CHARGE_ALONE */
    uint8_t moves_n;  /* to other workers, while a handler held up the one that had it */
};

enum errand_failure {
    ERRAND_DEADLY, /* workers have died of it */
    ERRAND_LATE,   /* there was no answer in time */
};

/* The owner's part; called from workers_step and workers_flush. The errand is not out any more
 * when it is answered or has failed; it is the owner's to ask again. */
struct errand_owner {
    void *owner;
    /* Writes what is asked, from the kind on: "counter","42",…,[calls]; and calls_n. *time_ms: how
     * long the answer may take. False: there is nothing to ask any more. */
    bool (*write)(void *owner, struct errand *r, struct json_text *t, uint64_t *time_ms);
    /* Takes the results, a list in JSON. False: they are none. */
    bool (*answered)(void *owner, struct errand *r, struct troupe_bytes results);
    void (*failed)(void *owner, struct errand *r, enum errand_failure why);
    /* A handler asks something, and waits; s: what, up to the end of the question. False: it is
     * none. workers_answer has the answer. */
    bool (*asks)(void *owner, struct errand *r, uint64_t number, struct json_scan *s);
    /* Takes a line for the log. */
    void (*says)(void *owner, struct errand *r, enum runtime_log_level level,
                 struct troupe_bytes line);
};

void errand_init(struct errand *r);
/* Has the errand asked of a worker, as soon as one is free. It does not wait already. */
void errand_ask(struct workers *ws, struct errand *r);
/* Takes the errand back, wherever it is: it is about to go, or to be written anew. */
void errand_recall(struct workers *ws, struct errand *r);
static inline bool errand_is_asked(const struct errand *r)
{
    return r->link.next != &r->link;
}

/* ---- the part ---- */

/* Of workers that can run each other's errands. */
struct worker_program {
    const struct worker_hello *hello;
    struct list workers;
    struct list waiting;  /* errands, first come, first served */
    struct list suspects; /* errands that were with a worker which has died */
    uint64_t empty_ns;    /* since when there is no worker; 0: there is one, or none has come yet */
    bool away;            /* there has been none for WORKERS_AWAY_MS */

    /* Figures. */
    uint32_t workers_n, out_n, waiting_n;
    uint64_t again_n, dropped_n, deaths_n;
};

struct workers {
    const struct self *self;
    struct effects *fx;
    struct errand_owner owner;

    struct worker_program *programs; /* as many as the configuration has */
    struct list strangers;           /* workers that have not said hello, or are to go */
    struct worker_frame *frames, **frames_tail;
    struct arena arena; /* of the frame that is being written */
    uint64_t last_number, looked_ns;
    bool has_news; /* some program is away, or is not any more */
};

/* TROUPE_ENOMEM. The owner is set by then. */
int workers_init(struct workers *ws);
void workers_close(struct workers *ws);
/* Takes what has come from a worker, or of it. */
void workers_step(struct workers *ws, const struct worker_frame *frame);
/* Answers a question of an errand that some worker has; bytes: JSON, or a text if the status is not
 * OK. */
void workers_answer(struct workers *ws, struct errand *r, uint64_t number,
                    enum troupe_status status, struct troupe_bytes bytes);
/* Sends errands to workers that are free; to be called at the end of each turn. */
void workers_flush(struct workers *ws);
uint64_t workers_next_ns(const struct workers *ws);
/* For the driver: takes what is to be sent, in order; NULL: nothing. */
struct worker_frame *workers_take(struct workers *ws);
/* Returns whether some worker serves the program's kinds at present. */
bool workers_has_any(const struct workers *ws, size_t program);
/* Returns whether some program is away that was not, or the other way round, since the last call.
 */
bool workers_take_news(struct workers *ws);

#endif
