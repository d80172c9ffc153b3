/* The node's figures, as `troupe status`, its history and its metrics show them. Each part fills in
 * its own (PART_stats). */
#ifndef TROUPE_NODE_STATS_H
#define TROUPE_NODE_STATS_H

#include <stddef.h>
#include <string.h>

#include "common/base/histogram.h"
#include "node/effects/holds.h"
#include "node/effects/outside.h"
#include "node/effects/self.h"

struct trail_figures {
    uint64_t records, bytes;
    uint64_t bytes_max; /* 0: the node has no trail */
    uint64_t full;      /* records that found no room, so far */
    uint64_t missing;   /* entities whose acknowledged changes are in neither trail nor store */
};

/* Figures on collections. */
struct entry_figures {
    uint64_t bytes;              /* of recent changes in memory */
    uint64_t cached_bytes;       /* of entries that were read */
    uint64_t changes;            /* saved */
    uint64_t reads, store_reads; /* reads started; ranges requested from the store */
    uint64_t gaps;               /* saves that found changes missing in the store */
    uint64_t reaped;             /* dropped or trimmed entries that this node has deleted */
};

/* Figures on transactions. The counters are of those that this node has coordinated. */
struct transaction_figures {
    uint64_t committed;      /* ended with OK, including those that only read */
    uint64_t refused;        /* by a participant, or by a constraint */
    uint64_t aborted;        /* by the node: time limit, unreachable participant, failed commit */
    uint64_t conflicts;      /* restarts to let an older transaction or a waiting commit go first */
    uint64_t batches;        /* groups of transactions that were committed together */
    uint64_t waits, wait_us; /* calls on this node that waited for a lock, and their total wait */
    uint64_t resolved;       /* times this node has asked the store about a transaction in doubt */
    /* At present, on this node. */
    uint64_t locked;   /* entities that a transaction has locked */
    uint64_t lock_ms;  /* age of the oldest lock */
    uint64_t waiting;  /* calls of transactions that wait for a lock */
    uint64_t in_doubt; /* transactions whose outcome only the store can tell */
};

struct runtime_stats {
    enum runtime_phase phase;
    uint64_t generation;
    uint32_t partitions, partitions_owned;
    uint64_t entities_resident, entities_dirty, entities_loading, entities_quarantined;
    uint64_t memory_bytes; /* estimated, of entities */
    uint64_t calls, calls_failed, calls_per_s, calls_gated, calls_waiting;
    uint64_t crashes, slow_callbacks;
    uint64_t changes_lost; /* entities that have lost acknowledged changes */
    uint64_t rows_saved, rows_loaded, saves_in_flight;
    uint64_t entities_warmed;     /* started after a failover before they were called */
    uint64_t reminders, messages; /* that were done; durable sends that were executed */
    uint64_t occurrences_failed;  /* of repeating reminders on this node */
    uint64_t messages_parked;     /* times a durable send was parked on this node */
    uint64_t parked;              /* messages and reminders that are parked in the cluster */
    uint64_t wakes, wakes_due; /* entities that were woken for their plans, and that wait for it */
    uint32_t partitions_to_warm; /* still to be searched for entities that were in use */
    uint64_t durable_wait_ms;    /* since when the oldest durable change waits for its commit */
    uint64_t slow_calls;         /* that took longer than the setting slow-call, so far */
    uint64_t persist_lag_ms;     /* age of the oldest change that is not in the store */
    uint64_t commit_us;          /* how long the last commit took */
    uint64_t lease_age_ms;
    bool store_ok;
    bool waits_for_name; /* an earlier run has it, and may live */
    bool drain_asked;
    uint64_t store_redials; /* effects.redial, so far */

    struct entry_figures entries;
    struct transaction_figures transactions;

    uint64_t requests;         /* batches of calls */
    uint64_t keys_evicted;     /* idempotency keys dropped before their window had passed */
    uint64_t entities_evicted; /* stopped for want of room */
    /* Calls that were refused because of entities-max, and of memory-max. */
    uint64_t refused_entities, refused_memory;
    uint64_t quarantines; /* entities that were held back, so far */
    uint64_t blamed;      /* held back for having ended a node */
    uint64_t kinds_held;  /* kinds whose breaker is open */
    uint64_t
        mailbox_max; /* messages that waited for one entity, at worst, in the last minute or two */
    uint64_t commits, commits_us, commit_failures; /* commits_us: how long they took in all */
    const struct histogram *commit_latency;        /* in µs */
    uint64_t entities_locked;                      /* whose rows somebody has locked in the store */
    uint64_t
        loss_window_ms; /* age of the oldest change that was acknowledged, and is in memory only */
    uint64_t tables_given; /* states that were saved with their JSON, so far */
    uint64_t entities_taken, entities_given_back; /* from tables and to them, so far */
    /* Of the whole cluster: entities whose rows are not written, those of them that a table has
     * refused, and since when. */
    uint64_t tables_behind, tables_refused, tables_refused_ms;
    uint64_t sends_out;                                        /* durable sends in flight */
    uint64_t backlog_bytes, entities_slowed, backlog_refusals; /* see plans/entity/backlog.h */

    uint64_t forwarded, strangers;
    uint32_t partitions_unowned, partitions_proposed;
    uint64_t partitions_in, partitions_out, entities_in, entities_out;
    uint64_t handoffs_aborted, freeze_max_us;

    uint32_t members_live, members_suspect;
    uint32_t others_active; /* nodes that take partitions, without this one */
    uint32_t name_rank;     /* live nodes whose names sort before this one's */
    uint64_t suspicions, deaths, probes, probe_failures;

    uint64_t topics, topics_watched, polls, published, topic_lag_ms, topic_bytes;
    uint64_t queries_waiting, query_reads;
    uint64_t live_queries, live_query_polls, live_query_bytes, live_query_lag_ms;

    struct trail_figures trail;
    struct hold_figures holds;

    struct outside_figures outside;
};

/* One of these figures, whatever its type: where it stands, and what it is multiplied by. */
struct stats_figure {
    size_t at, bytes;
    double unit;
};

#define STATS_FIGURE(field, unit)                                                                  \
    {                                                                                              \
        offsetof(struct runtime_stats, field), sizeof(((struct runtime_stats *)NULL)->field), unit \
    }

/* Reads a figure out of the struct that it belongs to, mostly a struct runtime_stats. */
static inline double stats_read(const void *stats, const struct stats_figure *f)
{
    const uint8_t *at = (const uint8_t *)stats + f->at;
    uint64_t wide = 0;
    uint32_t narrow = 0;
    if (f->bytes == sizeof wide)
        memcpy(&wide, at, sizeof wide);
    else if (f->bytes == sizeof narrow)
        memcpy(&narrow, at, sizeof narrow);
    else
        narrow = *at;
    return (double)(wide + narrow) * f->unit;
}

#endif
