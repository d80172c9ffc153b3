/* Runs of nodes and their leases: part of the specification in store.h, which includes this file.
 */
#ifndef TROUPE_STORAGE_STORE_RUNS_H
#define TROUPE_STORAGE_STORE_RUNS_H

enum store_node_state {
    STORE_NODE_ACTIVE = 0,
    STORE_NODE_LEFT = 1, /* it has left, or an operator gave it up; its partitions are free */
    STORE_NODE_DEAD = 2, /* evicted, and may come back; its partitions are free */
};

/* A run's fate tells of its end, besides what its row says. Set in the rows that RENEW returns
 * and in `holder`: by a store that can tell, and by the driver, which reads proofs. */
enum store_fate {
    STORE_FATE_UNKNOWN,
    /* Its proof says that it has ended. The proof can be wrong if the machine is a copy of another
     * one on which the run lives: a run that renews is alive, whatever its proof says. */
    STORE_FATE_GONE,
    STORE_FATE_BURIED, /* certainly ended: somebody saw it, or the kernel released its lock */
};

/* A row of node_lease, as seen at the moment of the statement. Strings live in the request's arena.
 */
struct store_node {
    const char *name;
    uint64_t generation;  /* which run of this name; handed out by register, only grows */
    uint64_t incarnation; /* as given to register */
    const char *addr, *proof;
    const char *gossip; /* its gossip address, "host:port"; "" = it takes no gossip */
    uint64_t renew_seq; /* grows with each renewal */
    uint32_t ttl_ms;
    enum store_node_state state;
    /* How long after its last renewal the run may serve without the store, on promises of other
     * nodes. 0: not longer than its ttl; or STORE_OUTAGE_UNKNOWN. */
    uint32_t outage_ms;
    bool draining; /* it has given its partitions away, or is about to; see DRAIN */
    /* The lease is over by the store's clock: renewed_at + ttl < now. A renewed_at in the future
     * was written before the clock was set back, or by a copy of the store whose clock is ahead. It
     * counts as now, for one ttl at most: a row that is more than its ttl ahead has expired as
     * well. A node that evicts has also watched the row for a ttl by its own clock. */
    bool expired;
    /* The kinds that the run reported with a renewal; "": none. Only RENEW sets it, else NULL. */
    const char *kinds;
    uint64_t age_ms; /* since renewed_at, by the store's clock; 0 when that is in its future */
    enum store_fate fate;
    uint64_t joined, seen; /* see REGISTER and RENEW */
    /* How a run of this name has died last, as somebody has told who saw it; "": none has, as far
     * as is known. Only OWNERS tells it, else NULL. */
    const char *death;
    uint64_t death_age_ms; /* since that was told */
};

/* How a run has died, told by who saw it: its guardian, or the next run by its guardian's word. If
 * that was in a callback of an entity, this one is blamed: whoever loads it is told, and how often
 * that was (docs/operations.md). It is written in the transaction that frees the dead run's
 * partitions, so nobody can own them who does not see it. To tell the same death again changes
 * nothing. */
struct store_death {
    uint64_t generation;     /* of that run */
    const char *why;         /* for people, at most STORE_WHY_BYTES_MAX */
    struct store_key blamed; /* kind.len 0: nobody */
    const char *version;     /* of the program that the entity's kind had, or ""; likewise */
};

/* REGISTER: become a run of a name, in one transaction. It depends on the name's row:
 *
 * - There is none, or it is left or dead: the caller gets an active row with the generation max(old
 *   or 0, (timeline - 1) << 40) + 1, so that a failover never hands one out twice.
 * - It is active with the caller's incarnation: this is a retry whose first answer was lost. The
 *   caller gets that generation again. The retry counts as a renewal: renew_seq grows.
 * - It is active, and generation and renew_seq are both those in supersede_*: the caller takes the
 *   name over, as in the first case. (It has seen the row unchanged for a full TTL, or has proof
 *   that the old run is gone.)
 * - It is active otherwise: TROUPE_EBUSY, and `holder` is that row.
 *
 * A name that becomes active, and was not before, gets the cluster's next number: joined = max(…,
 * timeline << 40) + 1. A run that takes over from a run that has certainly ended keeps that run's
 * number: the name has been active since then, and only its last run can still act. RENEW says what
 * the number is for.
 *
 * REGISTER also returns the constants of the cluster. The first node ever creates them, with a
 * random uid and a row for every partition (epoch 0, no owner), if it may: a node that has been in
 * the cluster never does (TROUPE_EUNAVAILABLE), for its database may be being restored. A cluster
 * that exists with another number of partitions: TROUPE_EVERSION. */
struct store_register {
    /* in */
    const char *name;
    uint64_t incarnation; /* unlike that of any other run of this name */
    const char *addr;     /* where clients reach it, "host:port" */
    const char *gossip;   /* where other nodes reach it; NULL = "" */
    const char *proof;    /* opaque text by which others may prove that this run is gone, and see
                             how it takes part: only nodes read it */
    uint32_t ttl_ms;
    uint32_t outage_ms; /* the row's, see store_node … */
    bool draining;      /* … likewise */
    bool supersede;
    bool former_gone; /* with supersede: that run does not live any more */
    uint64_t supersede_generation, supersede_renew_seq;
    const struct store_death *former; /* of an earlier run of this name, or NULL. Not written when
                                         the registration is refused */
    bool rejoins; /* the caller has been in this cluster: it is not made anew if it is missing */
    /* out */
    uint64_t generation, joined;
    /* There was no such cluster in the database, and now there is, beside these: their names, for
     * people, in the arena; "" = none. In memory each cluster is new, and that is not told. */
    bool made;
    const char *others;
    char cluster_uid[STORE_UID_BYTES + 1];
    struct store_node holder; /* with TROUPE_EBUSY */
};

/* RENEW: renewed_at = the store's now, renew_seq + 1, ttl_ms as given, where (name, generation) is
 * active; else TROUPE_EFENCED. It returns every other active row, so that the caller observes the
 * other nodes before it has to judge them, and the highest `joined` at that moment. The next
 * renewal writes that number into the caller's row, as `seen`. So if the `seen` of a row is not
 * below a node's own `joined`, that run has been told of the node's name. */
struct store_renew {
    /* in */
    const char *name;
    uint64_t generation;
    uint32_t ttl_ms; /* of the row from now on; a node that is alone asks for a longer one */
    const char
        *kinds;    /* what other nodes are told of its kinds from now on; NULL or "": as before */
    uint64_t seen; /* `joins` of the last renewal whose answer this run has read; or 0 */
    /* The caller is not the run, but writes what that has left. Until the caller's store is closed,
     * the store tells nobody that the run is STORE_FATE_BURIED. */
    bool adopts;
    /* out */
    /* With TROUPE_EVERSION: another database has been put in the place of this one under the store,
     * which is of no use any more. errmsg says what to do. */
    bool replaced;
    uint64_t renew_seq, joins;
    const char *kinds_open;    /* as the last KINDS left it, in the arena; "" at first */
    struct store_node *others; /* in the arena */
    size_t others_n;
};

/* LEAVE: state = left, or dead, where (name, generation) is active. Its partitions can then be
 * claimed. Leaving twice, or after an eviction, is no error. */
struct store_leave {
    const char *name;
    uint64_t generation;
    bool dead; /* the caller is not the run itself, but saw it end … */
    /* … and tells how, of the same generation, or NULL. Written whether or not it was active. */
    const struct store_death *death;
};

/* Why a run may be evicted: the caller vouches for something that the store cannot see. */
enum store_evict_why {
    STORE_EVICT_SILENT,  /* its row did not change for a whole TTL by the caller's own clock */
    STORE_EVICT_GONE,    /* its process has ended: see enum store_fate */
    STORE_EVICT_ORDERED, /* an operator has given it up */
    STORE_EVICT_FORGET,  /* … and wants to hear no more of the name */
};

/* EVICT: state = dead for another run. In one conditional UPDATE: where (target, target_generation)
 * is active, its renew_seq is still target_renew_seq, and, of one that is merely silent, it is
 * expired by the store's clock; and only while our own row is active, locked in the same
 * transaction: else TROUPE_EFENCED. Two that would evict each other: one wins.
 *
 * By an operator's order a run that is dead already can be given up, too, and the state is left,
 * not dead: nobody expects it back. target_generation 0 means then: the last run of that name, if
 * that is not active.
 *
 * FORGET, with target_generation 0: only if the last run of that name is not active, and owns no
 * partition. What is known of it goes, its death included. The row stays, as one that has left and
 * has no address: from its generation a later run of that name goes on. */
struct store_evict {
    /* in */
    const char *name;
    uint64_t generation;
    const char *target;
    uint64_t target_generation, target_renew_seq;
    enum store_evict_why why;
    /* out */
    /* The row is dead now (ordered: left; forgotten), by this request or an earlier one. */
    bool evicted;
};

/* DRAIN: writes into the caller's own row that it gives its partitions away and takes none, or the
 * opposite. TROUPE_EFENCED if that row is not active. Refused if the caller would be the last one,
 * that is, if no other row is active, not draining and not expired. All rows are locked in the same
 * transaction, so of any number of nodes that drain at once one stays. */
struct store_drain {
    /* in */
    const char *name;
    uint64_t generation;
    bool drain;
    /* out */
    bool refused;
};

/* KINDS: replaces what the cluster remembers about its kinds, if that is still `was` (compare and
 * set). TROUPE_EFENCED if the caller's own row is not active. Only nodes interpret the text. */
struct store_kinds {
    /* in */
    const char *name;
    uint64_t generation;
    const char *was, *is;
    /* out */
    bool done; /* false: the text has changed in the meantime; the next renewal returns it */
};

#endif
