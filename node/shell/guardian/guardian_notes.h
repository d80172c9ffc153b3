/* A guardian's notes for the next one, in a region (regions.h), in case that it is killed
 * together with its node. From these notes and the black box the next guardian reads the death that
 * nobody has seen.
 *
 * A container's own count of processes that were ended for lack of memory goes with the container.
 * The machine's count (procfs_starved) stays, so the notes have what it was a few seconds before
 * the end. The count grows by other containers, too: old notes prove nothing, and are not used. */
#ifndef TROUPE_NODE_SHELL_GUARDIAN_GUARDIAN_NOTES_H
#define TROUPE_NODE_SHELL_GUARDIAN_GUARDIAN_NOTES_H

#include "node/shell/guardian/death.h"

/* Kubernetes waits up to 5 minutes before it starts a container again. */
enum { GUARDIAN_NOTES_AGE_S_MAX = 360 };

/* A death that the store does not know yet. */
struct untold_death {
    uint64_t generation; /* of the run; 0: there is no such death */
    struct death death;
};

struct guardian_notes {
    uint64_t sum;   /* of all that follows */
    uint64_t at_ns; /* when they were written */
    bool running;   /* the black box is that of a run whose end the guardian has not seen */
    bool late;      /* as in struct death_signs */
    uint64_t stuck_ms;
    unsigned long starved;      /* procfs_starved, a little while before */
    struct untold_death untold; /* of an earlier run */
};

/* Writes the notes with their sum. */
void guardian_notes_write(struct guardian_notes *to, const struct guardian_notes *notes);
/* Finds the death that the guardian before could not tell the store. The generation is 0 if there
 * was none, or the notes are damaged or old. starved: procfs_starved, now. */
void guardian_notes_read(const struct guardian_notes *notes, const struct black_box *box,
                         uint64_t now_ns, unsigned long starved, struct untold_death *untold);

#endif
