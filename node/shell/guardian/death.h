/* How a node's process has ended, and through whose fault: out of what the kernel tells, what the
 * guardian did to it, and the black box (docs/operations/troubleshooting.md). An entity is blamed
 * for an end that its callback brought about: a fault, an abort, an exit, a callback without an
 * end, memory without a limit. It is not for what came from outside, a `kill -9`, say. */
#ifndef TROUPE_NODE_SHELL_GUARDIAN_DEATH_H
#define TROUPE_NODE_SHELL_GUARDIAN_DEATH_H

#include "common/base/black_box.h"
#include "storage/store.h"

struct death_signs {
    int status;        /* as wait tells it */
    bool ongoing;      /* wait tells nothing yet: its memory is being written to a file */
    uint64_t stuck_ms; /* it was ended because a callback had run for so long; or 0 */
    bool late;         /* it was ended because it did not stop in time */
    bool starved;      /* the kernel has ended a process for lack of memory just before */
    bool hurried;      /* the line of the source is not looked up, which may take a second */
};

struct death {
    bool own_exit; /* the node ended by its own will: code tells why, and why is empty */
    int code;
    bool blamed;                       /* at: whom, and what it was at */
    bool starved;                      /* of lack of memory, which may have hit any callback */
    struct black_box_report at;        /* or the last callback that there was; kind "": none */
    char why[STORE_WHY_BYTES_MAX + 1]; /* for people */
};

void death_read(struct death *d, const struct death_signs *signs, const struct black_box *box);
/* Returns the death as the store wants it; the texts point into d. partitions: of the cluster. */
struct store_death death_for_store(const struct death *d, uint64_t generation, uint32_t partitions);

#endif
