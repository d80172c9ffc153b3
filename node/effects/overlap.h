/* Decides when a node starts a commit while others are in flight. Saves and transactions follow
 * the same rule, each with their own measurements.
 *
 * Near the database, commits go one at a time: each gathers what arrived during the last,
 * and few large commits cost less than many small ones. A call then takes up to two commit times.
 * At a distance most of a commit's time is spent on the network, where commits do not delay each
 * other, so a change that a caller waits for leaves at once.
 *
 * Two measurements tell these cases apart, as the base and the actual round trip do in TCP Vegas:
 *
 *   the base    is the shortest recent commit time. Only a small commit with none ahead of it can
 *               raise the base, so size and queueing do not count as distance.
 *   a trial     compares overlapping commits with the base. If most take much longer, they queue
 *               for a disk or a processor. Overlapping then pauses, for twice as long after each
 *               failed trial. Commits that write mapped tables take longer by themselves, so they
 *               are compared with a base of their own.
 *
 * A zeroed struct is ready, and assumes a near database. */
#ifndef TROUPE_NODE_EFFECTS_OVERLAP_H
#define TROUPE_NODE_EFFECTS_OVERLAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    OVERLAP_SAVES_MAX = 8, /* in flight, by default */
    OVERLAP_ROWS = 32,     /* waiting rows that justify each further commit at any distance */
    OVERLAP_AWAY_MS = 100, /* an older commit no longer counts: it may have met a lock, or hang */
    OVERLAP_SAMPLES = 16,  /* commits per measurement of the base, and per trial */
    OVERLAP_PAUSE_MAX = 2048, /* commits */
};

struct store_row;

struct overlap_base {
    uint64_t ns; /* 0: not measured yet */
    struct {
        uint64_t least_ns;
        uint32_t n;
        bool has_small;
    } alone; /* the next base */
};

struct overlap {
    bool single_writer;              /* commits always queue, so a trial would only cost time */
    struct overlap_base base;        /* of all commits */
    struct overlap_base mapped_base; /* of those that write mapped tables */
    uint64_t answered_ns;            /* of the latest commit */
    struct {
        uint32_t n, slow_n;
    } trial;
    uint32_t pause_n, pause_left_n; /* in commits */
};

/* Records a successful commit of `rows`. */
void overlap_note(struct overlap *o, uint64_t sent_ns, uint64_t now_ns,
                  const struct store_row *rows, size_t rows_n);
/* Returns whether the database is far, and overlapping commits pay. */
bool overlap_pays(const struct overlap *o);
/* Returns how many rows must wait before a commit starts beside fresh_n others, which are those
 * younger than OVERLAP_AWAY_MS. `awaited`: a caller waits for one of the rows. */
size_t overlap_rows_needed(const struct overlap *o, size_t fresh_n, bool awaited);

#endif
