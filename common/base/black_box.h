/* The black box: what a node is doing, where it survives the node. A kind is C in the node's
 * process; when that dies in a callback, somebody has to know in which entity's
 * (docs/operations/troubleshooting.md). So the node writes it down before each callback, in memory
 * that it shares with its guardian, and says afterwards that it is over. It costs a few nanoseconds
 * and no system call.
 *
 * One thread at a time steps a node, so there is one writer. Whoever reads while it lives reads as
 * with a sequence lock (Linux, seqlock.h): `turn` is odd while a callback runs, and grows with each
 * begin and end. It is also the watchdog's measure: the box has no clock that runs on during a
 * callback, but who sees the same odd turn again after some time by a clock of his own knows that
 * it took at least that long.
 *
 * What is read may be damaged: a wild pointer can hit the box, too. So a reader takes a copy by
 * black_box_read, which makes no more of it than can be. */
#ifndef TROUPE_COMMON_BASE_BLACK_BOX_H
#define TROUPE_COMMON_BASE_BLACK_BOX_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "common/base/name.h"
#include "troupe/bytes.h"

enum {
    BLACK_BOX_KINDS_MAX = 250,
    BLACK_BOX_METHODS_MAX = 4096, /* of all kinds together; later ones are told by their number */
    BLACK_BOX_NAME_BYTES = 64,    /* with the NUL; longer names and versions are cut */
    BLACK_BOX_DOING_BYTES = 256,
    BLACK_BOX_TEXT_BYTES = 512, /* of what black_box_describe writes */
};

/* A kind's callbacks, see troupe/entity.h. */
enum black_box_callback {
    BLACK_BOX_CALL, /* and cast: `method` tells which */
    BLACK_BOX_INFO,
    BLACK_BOX_START,
    BLACK_BOX_UPGRADE,
    BLACK_BOX_SAVE,
    BLACK_BOX_STOP,
    BLACK_BOX_MEMORY,
    BLACK_BOX_ROLES,
    BLACK_BOX_INDEX,
    BLACK_BOX_CALLBACKS_N,
};

/* One callback, but for its entity's id. */
struct black_box_task {
    uint64_t step_ns;          /* the time of the step it belongs to: it began then or later */
    uint64_t client, sequence; /* the call's request id, or 0 */
    uint32_t method;           /* its index in the kind's methods */
    uint8_t callback, kind;
};

struct black_box_note {
    struct black_box_task task;
    uint8_t id_len;
    uint8_t id[NAME_ID_BYTES_MAX];
};

struct black_box_kind {
    char name[BLACK_BOX_NAME_BYTES], version[BLACK_BOX_NAME_BYTES];
    uint32_t methods_at, methods_n; /* in black_box.methods */
};

/* An instruction of a plug-in. */
struct black_box_place {
    char file[BLACK_BOX_TEXT_BYTES]; /* "": none is known */
    uint64_t offset;                 /* from where the file was loaded to */
    uint64_t inode;                  /* of the file when it was loaded */
    int64_t modified_s;
};

/* What the process itself could tell of its end. */
struct black_box_end {
    _Atomic int32_t left;    /* by its own will: the exit code + 1; 0: it said nothing */
    _Atomic int32_t signal;  /* that ends it; 0: none … */
    int32_t code;            /* … its si_code … */
    int64_t sender;          /* … and which other process has sent it; 0: none */
    uint64_t address, stack; /* what could not be reached, and where the stack ended; or 0 */

    /* The instruction that has faulted, or has called the function that did. */
    struct black_box_place place;
};

/* The last callback that took long, as its driver has found; of the thread that steps. */
struct black_box_slow {
    uint64_t n; /* so far; 0: there was none */
    uint64_t ms, at_ns;
    char what[BLACK_BOX_TEXT_BYTES];
};

struct black_box {
    _Atomic uint64_t turn;
    struct black_box_note note; /* the callback under way, or the last one */
    struct black_box_slow slow;
    struct black_box_end end;
    uint64_t generation, generation_inverted; /* of the run: black_box_set_generation */
    char doing[BLACK_BOX_DOING_BYTES]; /* outside of callbacks, at the start; "": what nodes do */
    uint32_t kinds_n, methods_n;
    struct black_box_kind kinds[BLACK_BOX_KINDS_MAX];
    char methods[BLACK_BOX_METHODS_MAX][BLACK_BOX_NAME_BYTES];
};

/* ---- the node ---- */

/* Notes that a callback begins. id has at most NAME_ID_BYTES_MAX bytes, and is copied. Callbacks do
 * not nest. Written member by member: a copy of a whole struct that was written just now makes the
 * processor wait until it has left its store buffer, which takes ten times as long as all the rest.
 */
static inline void black_box_begin(struct black_box *box, struct black_box_task task,
                                   struct troupe_bytes id)
{
    uint64_t turn = atomic_load_explicit(&box->turn, memory_order_relaxed);
    struct black_box_task *to = &box->note.task;
    atomic_thread_fence(memory_order_release); /* who sees any of this sees that the last is over */
    to->step_ns = task.step_ns;
    to->client = task.client;
    to->sequence = task.sequence;
    to->method = task.method;
    to->callback = task.callback;
    to->kind = task.kind;
    box->note.id_len = (uint8_t)id.len;
    memcpy(box->note.id, id.data, id.len);
    atomic_store_explicit(&box->turn, turn + 1, memory_order_release);
}

/* Notes that the callback has ended. */
static inline void black_box_end(struct black_box *box)
{
    uint64_t turn = atomic_load_explicit(&box->turn, memory_order_relaxed);
    atomic_store_explicit(&box->turn, turn + 1, memory_order_release);
}

/* Names the kinds that the numbers of notes mean, in the order of these calls. The first method
 * that is named after a kind is its method 0. What does not fit is told by its number. */
void black_box_add_kind(struct black_box *box, const char *name, const char *version);
void black_box_add_method(struct black_box *box, const char *name);
/* Sets what the node does outside of callbacks, as in "the node died while it was …"; "": nothing
 * worth telling. */
void black_box_set_doing(struct black_box *box, const char *doing);
/* Notes as which generation of its name the run has registered. */
void black_box_set_generation(struct black_box *box, uint64_t generation);

/* ---- who reads it ---- */

/* Returns the run's generation; 0: it has not registered, or the number is damaged. */
uint64_t black_box_generation(const struct black_box *box);

/* A callback as a reader has it: what the names are in their kind is looked up. */
struct black_box_report {
    uint64_t turn;
    bool running; /* else it is the last one that ran, if kind is not "" */
    enum black_box_callback callback;
    char kind[BLACK_BOX_NAME_BYTES], version[BLACK_BOX_NAME_BYTES], method[BLACK_BOX_NAME_BYTES];
    uint64_t step_ns, client, sequence;
    uint8_t id_len;
    uint8_t id[NAME_ID_BYTES_MAX];
};

/* Reads what the node was doing. False: the node has gone on meanwhile, or what is there makes no
 * sense; then the report is empty. Of a node that has ended or stands still it is true for whatever
 * makes sense. */
bool black_box_read(const struct black_box *box, struct black_box_report *report);

/* Writes "the method book of venue/42", or "start of venue/42". What is not printable in an id is
 * escaped. */
void black_box_describe(const struct black_box_report *report, char text[BLACK_BOX_TEXT_BYTES]);

#endif
