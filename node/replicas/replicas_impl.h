/* Lines, flights and pairs, for the files of the owner's side: see replicas.h. */
#ifndef TROUPE_NODE_REPLICAS_IMPL_H
#define TROUPE_NODE_REPLICAS_IMPL_H

#include "node/entities/copies/copies.h"
#include "node/replicas/replicas.h"

/* Bytes on the heap that grow. */
struct growing {
    uint8_t *data;
    size_t len, cap;
};

/* The way to one run of another node, as a backup. */
struct line {
    struct copy_queue queue;
    struct list link;
    uint32_t node; /* index into the table of nodes */
    char name[STORE_NAME_BYTES_MAX + 1];
    uint64_t generation;
    uint64_t own_generation; /* a new run of this node greets anew */
    uint64_t serial;         /* unlike that of any other line */
    uint32_t pairs_n;        /* pairs that count, or are ending */
    uint32_t wanted_n;       /* partitions that should be paired with it, at the last review */
    uint32_t ended_n;        /* pairs, of which the log has not told yet */
    bool greeted;            /* the run has answered that it can be a backup */
    bool gone;               /* the run has ended, as far as this node knows */
    struct list flights;     /* unanswered, oldest first */
    size_t flights_bytes;
    uint64_t probe_ns; /* while the queue is closed: when it is asked next */
    uint64_t calm_ns;  /* since then the backup has answered in time; 0: it has not */

    /* Records that the backup may free; told with the next message, at tell_ns at the latest. */
    struct growing saved;  /* see held_saved.h */
    struct growing forget; /* fields Copy.forget, packed */
    uint64_t tell_ns;
    struct replicas *replicas;
};

enum pair_phase {
    PAIR_NONE,   /* calls wait for the store */
    PAIR_COUNTS, /* the store has said that the row names the line's run */
    PAIR_ENDING, /* calls wait for the store; the row stays until the backup's records are saved */
};

struct pair {
    struct line *line; /* NULL in PAIR_NONE */
    uint64_t epoch;    /* at which the partition is this node's; 0: it is not */
    uint64_t sealed;   /* serial of a line that confirms nothing of this epoch any more */
    uint64_t retry_ns; /* the store has not paired it: not again before */
    uint8_t phase;     /* enum pair_phase */
    bool named;        /* the row may name a backup */
};

struct pairs {
    /* Of lines.c. */
    struct list lines;
    struct list spare; /* flights */
    uint32_t spare_n;
    uint64_t lines_n, copies_n; /* so far */
    uint64_t sent_n, sent_bytes;

    /* Of pairs.c. What the last review has seen, and when the next one is due in any case. */
    struct seen {
        uint64_t changes_n, rings, timeline_ns, generation, phase, leaving;
    } seen;
    uint64_t review_ns;
    uint32_t counting_n, ending_n, named_n;

    /* The one request to the store, which is for one line, or clears. */
    struct store_slot slot;
    struct store_backed *asked;
    uint64_t asked_serial;
    char asked_name[STORE_NAME_BYTES_MAX + 1];
    uint64_t number;
    uint32_t stop_failures;

    struct pair all[];
};

/* ---- lines.c ---- */

/* Returns the line to the node's present run, which is made if need be. NULL: out of memory. */
struct line *lines__to(struct replicas *r, uint32_t node);
/* Returns the line with that serial; NULL: it is gone. */
struct line *lines__find(const struct replicas *r, uint64_t serial);
/* Marks the lines whose runs have ended. Returns whether it has marked any. */
bool lines__mark_gone(struct replicas *r);
/* Frees a line that no pair has. Its flights find it gone when they come back. */
void lines__free(struct line *line);
/* Takes no records until the backup has kept up for a while; what waits for it is saved. */
void lines__close(struct line *line, enum fallback why);
/* Notes that the backup has answered in time. */
void lines__kept_up(struct line *line);
/* Tells the backup soon that a pair has ended, and that the store has all its records. */
void lines__forget(struct line *line, uint32_t pid, uint64_t epoch);
/* Makes room for so many more bytes. False: out of memory. */
bool growing__reserve(struct growing *g, size_t bytes);

/* A Copy on its way to a backup. */
struct flight {
    struct peer_call request;
    struct list link;
    struct line *line; /* NULL: it is gone */
    struct list copies;
    struct growing payload;
    uint64_t sent_ns;
    bool late;
};

/* ---- flights.c ---- */

/* Sends what there is for each backup, and gives up waiting for those that are late. */
void flights__tick(struct replicas *r);
uint64_t flights__next_ns(const struct replicas *r);
void flights__close(struct replicas *r);

/* ---- pairs.c ---- */

/* Returns the pairs of a node that has none yet. NULL: out of memory. */
struct pairs *pairs__new(struct replicas *r);
/* Ends the pairs that must not count any more. Cheap if nothing has happened. */
void pairs__check(struct replicas *r);
/* Does that, and asks the store for the pairs that there should be. */
void pairs__tick(struct replicas *r);
uint64_t pairs__next_ns(const struct replicas *r);
/* Ends a pair whose backup confirms nothing more of that epoch. */
void pairs__sealed(struct replicas *r, const struct line *line, uint32_t pid, uint64_t epoch);
/* Returns whether rows may name a backup that a node which stops can still clear. */
bool pairs__are_to_clear(const struct replicas *r);

#endif
