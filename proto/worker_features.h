/* The node features that a worker's code can require (docs/reference/worker-protocol.md), as the
 * elements of a JSON array. A worker exits if its `welcome` lacks one that it needs, so nodes and
 * `troupe reload --check` both announce all of these. */
#ifndef TROUPE_PROTO_WORKER_FEATURES_H
#define TROUPE_PROTO_WORKER_FEATURES_H

#define WORKER_CODE_FEATURES                                                                       \
    "\"redeclare\",\"unfit\",\"view\",\"tasks\",\"internal\",\"schedules\",\"watchers\","          \
    "\"entries\",\"transactions\",\"access\",\"indexes\",\"history\""

#endif
