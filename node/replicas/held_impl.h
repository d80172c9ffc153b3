/* The state that the files held*.c share. A *source* is a run of an owner for which this node is a
 * backup. A *backup partition* is what one source has sent of one partition at one epoch. A *round*
 * is one rescue, which writes some backup partitions of one source. */
#ifndef TROUPE_NODE_HELD_IMPL_H
#define TROUPE_NODE_HELD_IMPL_H

#include "common/base/list.h"
#include "common/base/name.h"
#include "common/base/record.h"
#include "node/replicas/held.h"

struct held_record {
    struct held_record *next; /* in its bucket */
    uint64_t hash, version;
    uint64_t number;           /* of the latest Copy that has brought this entity */
    uint64_t came_ns;          /* when that was */
    struct record_chain chain; /* the layout of `bytes` */
    uint32_t room;
    uint32_t name_at; /* where in the bytes the kind is, and behind it the id */
    uint8_t kind_len, id_len;
    bool in_round; /* the backup partition's round has this version */
    uint8_t bytes[];
};

struct backup_source {
    struct list link;
    char name[STORE_NAME_BYTES_MAX + 1];
    uint64_t generation;
    uint32_t node; /* index into the table of nodes, which may be another name's by now */
    struct list partitions;
    uint64_t records, bytes;
    uint32_t rounds_n;
    uint64_t untold_rows;              /* written, and in no line of the log yet */
    const char *untold_why;            /* of the latest round */
    char obstacle[STORE_ERRMSG_BYTES]; /* why a record could not be written last, or "" */
    uint64_t tell_ns;                  /* no such line before, while the run lives */
    bool doubted; /* the run is suspected, or worse: its records are written as they come */
    bool gone;    /* the store's rows have not had the run as active, and the map was asked for */
};

struct backup_partition {
    struct backup_partition *next; /* of the same partition */
    struct list link;              /* in its source */
    struct backup_source *source;
    uint32_t pid;
    uint64_t epoch;
    struct held_record **buckets;
    uint32_t mask, count;
    struct round *round;  /* NULL: it is not being written */
    uint64_t round_bytes; /* of its records in the round */
    uint64_t retry_ns;    /* the store has refused rows: no round before */
    bool due;             /* to be written, whatever its source does */
    bool failed;          /* the store has refused rows of the last round */
};

struct held_partition {
    struct backup_partition *epochs;
    uint64_t sealed;  /* nothing of this epoch, or an earlier one, is confirmed */
    uint64_t release; /* the row names this run at this epoch, and is to be released; 0: no */
    uint32_t told;    /* scratch of held_copy */
};

struct held_state {
    struct held_partition *partitions;
    struct list sources, rounds;
    uint64_t records, bytes; /* bytes: all that is allocated for records and backup partitions */
    uint64_t no_room, rescued, gaps;
    uint64_t no_room_told_ns, failed_told_ns;

    uint64_t look_ns; /* when to look for what can be written or released; UINT64_MAX: never */
    uint32_t rounds_n;
    uint64_t rounds_bytes; /* in rounds, and without an outcome */
    uint64_t sweep_ns;
    uint32_t sweep_pid;

    struct store_slot map, release;
    bool want_map;
    uint32_t releases_n; /* partitions with `release` */

    /* The node, as the last tick has seen it. */
    uint64_t waits_for_us_n, timeline_ns;
    bool leaseless, stopping;
};

/* Returns whether a stopping node leaves these records to their owner, which still has them. */
static inline bool held__is_left_to_owner(const struct backup_partition *g)
{
    return g->failed && !g->source->doubted;
}

/* ---- held_rules.c: the decisions on which nothing may be lost ---- */

/* Returns whether a Copy is for the run that this process is now. */
bool held__is_for_this_run(const struct held *h, uint64_t to_generation);
/* Returns whether this node has ceased to confirm that epoch of the partition. */
bool held__is_sealed(const struct held *h, uint32_t pid, uint64_t epoch);
/* Returns whether the partition is known to have a later epoch. */
bool held__is_overtaken(const struct held *h, uint32_t pid, uint64_t epoch);
/* Returns whether a record of this version is not needed any more, as the store has `saved`. */
bool held__is_saved(uint64_t version, uint64_t saved);

/* ---- held_table.c: sources, backup partitions and records in memory ---- */

/* Makes h->state, if there is none. False: out of memory. */
bool held__open(struct held *h);
/* Return what there is; NULL: there is none. */
struct backup_source *held__source(const struct held *h, struct troupe_bytes name,
                                   uint64_t generation);
struct backup_partition *held__partition(const struct held *h, const struct backup_source *w,
                                         uint32_t pid, uint64_t epoch);
/* Returns a new source; NULL: out of memory. */
struct backup_source *held__add_source(struct held *h, uint32_t node, uint64_t generation);
/* Keeps the record, whose bytes these are, unless a newer one is kept. Returns 0,
 * TROUPE_ENOMEM if there is no room, or TROUPE_EINVAL if the record's earlier changes are missing.
 */
int held__keep(struct held *h, struct backup_source *w, const struct record *r,
               struct troupe_bytes bytes, uint64_t hash, uint64_t number);
/* Frees the entity's record if the store has that version. */
void held__free_saved(struct held *h, struct backup_partition *g, const struct held_saved *saved);
/* Frees the records of which `goes` says so; all of them if it is NULL. */
void held__free_if(struct held *h, struct backup_partition *g,
                   bool (*goes)(const struct held_record *r, uint64_t arg), uint64_t arg);
/* Frees a backup partition that is in no round, with its records. */
void held__free_partition(struct held *h, struct backup_partition *g);
/* Has look_ns come in so many ms at the latest. */
void held__look_in(struct held *h, uint64_t ms);

/* ---- held_write.c: rounds ---- */

/* Begins rounds for the backup partitions that are to be written. */
void held__begin_rounds(struct held *h);
/* Submits what the rounds have due; held__rounds_next_ns says when that is. */
void held__drive_rounds(struct held *h);
uint64_t held__rounds_next_ns(const struct held *h);
void held__close_rounds(struct held *h);

/* ---- held_release.c: the store's map, and releases ---- */

void held__init_slots(struct held *h);
/* Reads the map, if it is wanted; held__map_next_ns says when that can be. */
void held__read_map(struct held *h);
uint64_t held__map_next_ns(const struct held *h);
/* Releases the partitions of which everything is written. */
void held__release(struct held *h);
/* Forgets what was to be released. */
void held__drop_releases(struct held *h);

#endif
