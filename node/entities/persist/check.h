/* Checks what the store has kept after a failover or restore. Nothing that it has lost is written
 * again: other entities of the same moment may be gone from memory, so only the store's own data is
 * consistent. The check only reads. The node saves nothing and does not serve until it has ended.
 *
 * 1. It looks for the commits that were confirmed last (confirmed.h). A store that has a commit has
 *    all earlier ones too. So if none is missing, the check ends here.
 * 2. Otherwise it also compares every entity in memory with its stored row.
 *
 * An entity whose commit is missing is reported, and dropped from memory. Without a check, as when
 * a failover goes unnoticed, the entity's next save has the same result (struct store_base). */
#ifndef TROUPE_NODE_ENTITIES_PERSIST_CHECK_H
#define TROUPE_NODE_ENTITIES_PERSIST_CHECK_H

#include "node/entities/entity.h"
#include "node/entities/persist/confirmed.h"

enum check_phase { CHECK_IDLE, CHECK_COMMITS, CHECK_ENTITIES };

struct check {
    struct confirmed confirmed;
    /* An entity can build on the commits of an earlier owner. Only a later commit of this node
     * shows that the store has those. */
    uint64_t gained_ns;  /* when entities last came from elsewhere */
    uint64_t changed_ns; /* a row of `confirmed` was committed after this time; 0: none is known */

    enum check_phase phase;
    bool is_wanted; /* a failover was noticed after the check began */
    bool is_unsure; /* the commits do not show that nothing is lost */
    uint64_t begun_ns, lost_n;
    struct store_slot slot;

    /* CHECK_COMMITS: the list as of the failover, and its newest rows, in `arena`. */
    struct confirmed taken;
    struct arena arena;
    const struct confirmed_row **rows;
    size_t rows_n, rows_done_n;

    /* CHECK_ENTITIES */
    uint32_t partition_id;    /* no earlier partition has an unchecked entity */
    uint32_t next_slot;       /* where the search of a partition's table begins; it wraps around */
    struct store_base *bases; /* of the request's keys, when it was made */
};

/* Allocates es->check. Returns 0 or TROUPE_ENOMEM; call check__close in either case. */
int check__init(struct entities *es);
void check__close(struct entities *es);
/* Sends the next request of a check, if one is due. */
void check__tick(struct entities *es);
uint64_t check__next_ns(const struct entities *es);

/* Notes that the store has committed this row of the kind, or with is_purge its removal. */
void check__confirmed(struct entities *es, uint8_t kind, const struct store_row *row,
                      bool is_purge);
/* Notes that a row which was just confirmed was committed after this time. */
static inline void check__committed_after(struct entities *es, uint64_t at_ns)
{
    if (at_ns > es->check->changed_ns)
        es->check->changed_ns = at_ns;
}
/* Notes that the node has got a partition or an entity that another run may have written. */
static inline void check__gained(struct entities *es)
{
    es->check->gained_ns = es->fx->now.mono_ns;
}

/* Does the part of entities_failed_over that is for one entity. Waits for the end of a lock. */
void entity__failed_over(struct entities *es, struct entity *e);
/* Reports that the store lacks what an active or stopping entity builds on, and drops the entity.
 * The next call loads the stored version. */
void check__revert(struct entities *es, struct entity *e);

#endif
