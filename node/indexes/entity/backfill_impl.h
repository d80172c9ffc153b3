/* The backfill's internal interface. A *round* (backfill.c) reads the states of all indexes, and
 * runs one *job* (backfill_job.c) after another. A job lists entities, and visits them in pages
 * (backfill_visits.c). Only one request is in flight at a time. */
#ifndef TROUPE_NODE_INDEXES_ENTITY_BACKFILL_IMPL_H
#define TROUPE_NODE_INDEXES_ENTITY_BACKFILL_IMPL_H

#include "node/indexes/entity/backfill.h"
#include "node/indexes/entity/indexing.h"

enum { BACKFILL_PAGE = 256 };

enum job_phase {
    JOB_DONE,
    JOB_LOADED,       /* lists the entities whose rows the store may not have yet */
    JOB_STORED,       /* lists the stored entities of the pending partitions */
    JOB_PLACEHOLDERS, /* lists the entities that have a placeholder */
};

struct backfill_job {
    enum job_phase phase;
    char kind[NAME_KIND_BYTES_MAX + 1];
    struct store_index_scan scan; /* the next one */
    uint8_t after_id[NAME_ID_BYTES_MAX];

    /* A build serves all indexes of its kind at once. */
    const struct store_index_state *targets[INDEX_PARTS_MAX];
    size_t targets_n;
    store_partition_id *partition_ids;            /* ascending */
    size_t partition_ids_n, listed_n, reported_n; /* counts of `partition_ids` */
    size_t reports_left;                          /* targets that have yet to be told of listed_n */
    uint64_t reported_ns;
    uint64_t *epochs; /* by partition, as the job began; 0: not in the job, or a visit has failed */

    const struct store_key *keys; /* listed and not visited yet; in the slot's arena */
    size_t keys_n;
};

struct backfill_visits {
    struct runtime_request request;
    struct rpc_request rpc;
    struct arena arena;
    bool are_out;
};

/* The assumptions of a round. Any change ends the round. */
struct backfill_basis {
    uint64_t revision, generation, server, timeline_ns;
};

struct backfill {
    struct store_slot slot;
    struct backfill_job job;
    struct backfill_visits visits;
    uint64_t began_ns, rests_until_ns; /* of the last page */

    uint64_t round;
    bool is_in_round;
    bool has_found_work; /* so another round must follow */
    struct backfill_basis basis;
    struct arena states_arena;
    struct store_index_states states;
    size_t next_job;

    bool is_wanted;
    uint64_t ownership_changes_n; /* when the last round began */
    uint32_t repeats_n;           /* consecutive rounds that have found work */
    uint64_t due_ns;              /* of the next round, if nothing changes */

    struct backfill_failure failures[BACKFILL_FAILURES_MAX];
    size_t failures_n;
    uint64_t failure_logged_ns;
};

/* Begins a job for a kind, with STORE_SCAN_KIND or the placeholders of one index. */
void job__begin(struct entities *es, const char *kind, unsigned what,
                const struct store_index_state *const *targets, size_t targets_n);
/* Begins a job that reports this node's partitions to a barrier, if their stale rows are saved. */
void job__begin_barrier(struct entities *es, const char *kind,
                        const struct store_index_state *barrier);
/* Takes the job's next step. Returns false if the job has ended. */
bool job__step(struct entities *es);
/* Takes the answer to a scan. */
void job__scanned(struct backfill_job *job, const struct store_index_scan *scan);

/* Returns whether the store is known to have the best set for a loaded entity. */
bool visits__can_skip(const struct entities *es, const struct entity *e);
/* Visits the next page of the job's keys. */
void visits__send(struct entities *es);
/* Forgets the failure of an entity that a call has repaired. */
void visits__forget_failure(struct entities *es, const struct entity *e);
/* Forgets the failures that the round has not repeated. */
void visits__end_round(struct backfill *b);
void visits__close(struct entities *es);

#endif
