/* Whether a cluster is well, by what its nodes say: healthy, or degraded and why. Pure. */
#ifndef TROUPE_TOOLS_CLI_CLUSTER_JUDGE_H
#define TROUPE_TOOLS_CLI_CLUSTER_JUDGE_H

#include <stdbool.h>

#include "common/base/arena.h"
#include "status.pb-c.h"
#include "tools/cli/cluster/digest.h"
#include "tools/cli/cluster/ring_layout.h"
#include "tools/cli/common/cli.h"

/* A live member, and what it says of itself. */
struct cluster_node {
    const char *name, *address;
    const char *state; /* as a member: joining, active, draining */
    bool suspect, self;
    const Troupe__Rpc__NodeStatus *status; /* NULL: it did not answer, and why */
    const char *why;
};

struct cluster_view {
    const Troupe__Rpc__NodeStatus *asked; /* the node that was asked first */
    const Troupe__Rpc__Members *members;  /* the members that it knows; NULL: not requested */
    const Troupe__Rpc__Ring *ring;        /* likewise */
    const Troupe__Rpc__Owners *store;     /* what the store says; NULL: it could not be asked */
    const struct cluster_node *nodes;
    size_t nodes_n;
    uint32_t expected; /* so many nodes at least should live; 0: nobody says */
};

enum { VERDICT_LINES_MAX = 64 };

struct verdict {
    enum exit_code code; /* EXIT_OK, EXIT_ANSWERED (degraded) or EXIT_DISAGREED */
    bool members_agree, ring_agrees;
    const char *reasons[VERDICT_LINES_MAX]; /* why it is not healthy, the worst first */
    const char *notes[VERDICT_LINES_MAX];   /* worth knowing, and no reason */
    size_t reasons_n, notes_n;
    size_t reasons_left_out;
    /* For large clusters: all reasons and notes, including those beyond VERDICT_LINES_MAX. */
    struct digest reasons_digest, notes_digest;
    size_t missing_n; /* nodes that are not live and are expected back */
    /* Some calls are not answered, or not saved; and the first reason for that. */
    bool is_critical;
    const char *critical;
};

/* Counts by the ring, or without one by the status of the node that was asked. */
struct ring_counts judge_partitions(const struct cluster_view *view);
/* The texts are in the arena. */
void judge(const struct cluster_view *view, struct arena *arena, struct verdict *verdict);
/* The nodes that answered have the same members and the same ring. When they do not, that may just
 * be news on its way: look again after a moment. */
bool judge_agreement(const struct cluster_view *view);

#endif
