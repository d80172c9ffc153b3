/* Regions: memory that outlives the node's process. The guardian maps them before it starts the
 * node, and shares them with each run. With `run-folder` each is a file in that folder, and so
 * outlives the guardian, too: the kernel ends all processes of a container together when its memory
 * runs out (memory.oom.group in Linux' cgroup-v2.rst).
 *
 * Happy path: the folder is locked; each file is mapped, with a label behind its bytes that tells
 * the format, the boot, the cluster and the node. A region with the expected label is kept as it
 * is. Every other region begins with zeros, so its user takes zeros for "nothing is known". The
 * label does not vouch for the bytes: who reads a region checks what it finds.
 *
 * A folder that cannot be used (read-only, full, locked by another node) costs a warning, and the
 * regions are in memory. The lock is the kernel's, and ends with the last process of the node. */
#ifndef TROUPE_NODE_SHELL_GUARDIAN_REGIONS_H
#define TROUPE_NODE_SHELL_GUARDIAN_REGIONS_H

#include "node/shell/config/config.h"

enum region {
    REGION_BLACK_BOX, /* struct black_box */
    REGION_GUARDIAN,  /* struct guardian_notes */
    REGION_HISTORY,   /* struct history_kept */
    REGIONS_N,
};

/* Maps all regions, each at the beginning of a page, for as long as the process lives. Returns
 * false, with errno, when there is no memory for them. */
bool regions_open(const struct config *config, void *regions[REGIONS_N]);
/* Returns the descriptor of the folder that regions_open has locked, for the trail, which is a
 * region that grows (trail_file.h); -1: the regions are in memory. */
int regions_folder(void);
/* Returns how much memory they take together, as files in a tmpfs or without files. */
uint64_t regions_bytes(void);

#endif
