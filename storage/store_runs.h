/* Runs of nodes and their leases. Part of the specification in store.h, which includes this
 * file. */
#ifndef TROUPE_STORAGE_STORE_RUNS_H
#define TROUPE_STORAGE_STORE_RUNS_H

enum store_node_state {
    STORE_NODE_ACTIVE = 0,
    STORE_NODE_LEFT = 1, /* left, or given up by an operator; its partitions are free */
    STORE_NODE_DEAD = 2, /* evicted, but may come back; its partitions are free */
};

/* Evidence, beyond the lease row, that a run has ended. Set in the rows that RENEW returns and in
 * store_register.holder, by a store that can tell and by the driver, which evaluates proofs. */
enum store_fate {
    STORE_FATE_UNKNOWN,
    /* The run's proof indicates that its process has ended. The proof can be wrong if this machine
     * is a clone of the machine on which the run lives. A run that renews is alive, whatever its
     * proof says. */
    STORE_FATE_GONE,
    STORE_FATE_BURIED, /* certainly ended: its exit was seen, or the kernel released its lock */
};

/* A lease row (table node_lease) as the statement saw it. Strings live in the request's arena. */
struct store_node {
    const char *name;
    uint64_t generation;  /* identifies the run; assigned by REGISTER, only grows */
    uint64_t incarnation; /* as given to REGISTER */
    const char *addr, *proof;
    const char *gossip; /* gossip address, "host:port"; "": the node does not gossip */
    uint64_t renew_seq; /* grows with each renewal */
    uint32_t ttl_ms;
    enum store_node_state state;
    /* How long after its last renewal the run may serve without the store, relying on other nodes'
     * promises not to evict it. 0: no longer than its TTL. */
    uint32_t outage_ms;
    bool draining; /* the run has given its partitions away or is about to; see DRAIN */
    /* The lease has expired by the store's clock: renewed_at + ttl < now. A renewed_at in the
     * future was written before the clock was set back, or by a database copy whose clock is ahead.
     * A future time counts as now if it is at most one TTL ahead; a row that is further ahead has
     * expired. An evicting node must also have watched the row for a TTL by its own clock. */
    bool expired;
    /* The kinds that the run reported in a renewal; "": none. Set only by RENEW, otherwise NULL. */
    const char *kinds;
    uint64_t age_ms; /* since renewed_at, by the store's clock; 0 if renewed_at is in the future */
    enum store_fate fate;
    uint64_t joined, seen; /* see REGISTER and RENEW */
    uint64_t stamp;        /* the roster number of the row's last change; set only by RENEW */
    /* Set only by the node: the last renewal left the row out. The row was then not overdue, and
     * its renew_seq and seen are older values. */
    bool omitted;
    /* The last reported death of a run of this name (store_death.why); "": none is known. Set only
     * by OWNERS, otherwise NULL. */
    const char *death;
    uint64_t death_age_ms; /* since the death was reported */
};

/* A migration that changes the protocol adds this to the generation of each run that has not left,
 * in its lease and in its partitions. That fences a run that was only paused. The lease keeps its
 * state and the partitions their epochs, so a takeover follows the usual rules, and crash recovery
 * can write the run's trail under the new generation. No name has this many runs, so a renumbered
 * run cannot be mistaken for a later one. The number must stay below 2^32, the step by which
 * `recover` raises generations, or it could carry into a generation's timeline. The SQL of the
 * migrations repeats the number. */
#define STORE_RENUMBERED (UINT64_C(1) << 31)

/* The report of a run's death, from the run's guardian or from the next run on the guardian's
 * behalf. If the run died in an entity's callback, that entity is blamed: LOAD returns the blame
 * and its strike count (docs/operations/troubleshooting.md). The report is written in the
 * transaction that frees the dead run's partitions, so every later owner sees it. Repeating a
 * report changes nothing. */
struct store_death {
    uint64_t generation;     /* of the dead run */
    const char *why;         /* readable cause, at most STORE_WHY_BYTES_MAX */
    struct store_key blamed; /* kind.len 0: no entity is blamed */
    /* Program version of the blamed kind, or ""; at most STORE_WHY_BYTES_MAX. */
    const char *version;
};

/* REGISTER: starts a new run of a name, in one transaction. The result depends on the name's row:
 *
 * - Missing, left or dead: the caller gets an active row with generation = max(old generation or 0,
 *   (timeline - 1) << 40) + 1, so that no generation is issued twice after a failover.
 * - Active with the caller's incarnation: the request is a retry whose first answer was lost. The
 *   caller gets the same generation again. The retry counts as a renewal: renew_seq grows.
 * - Active, with generation and renew_seq equal to supersede_*: the caller takes the name over, as
 *   in the first case. (The caller has seen the row unchanged for a full TTL, or has proof that
 *   the old run has ended.)
 * - Active otherwise: TROUPE_EBUSY, and `holder` is that row.
 *
 * A name that becomes active gets the cluster's next join number: joined = max(last join number,
 * timeline << 40) + 1. A run that supersedes a run that has certainly ended (former_gone) keeps
 * that run's number: the name has been active throughout, and only its latest run can still act.
 * RENEW explains the number's purpose.
 *
 * REGISTER also returns the cluster's constants. The first node creates the cluster, if permitted,
 * with a random uid and a row for every partition (epoch 0, no owner). A node that has been in the
 * cluster (`rejoins`) gets TROUPE_EUNAVAILABLE instead, because a restore of the database may be in
 * progress. If the cluster exists with another partition count, or the schema belongs to another
 * protocol than CLUSTER_PROTOCOL (migration.h): TROUPE_EVERSION. */
struct store_register {
    /* in */
    const char *name;
    uint64_t incarnation; /* must differ from that of every other run of this name */
    const char *addr;     /* address for clients, "host:port" */
    const char *gossip;   /* address for other nodes; NULL = "" */
    /* Opaque to the store. Other nodes use this text to prove that the run has ended, and to see
     * how the run takes part in the cluster. */
    const char *proof;
    uint32_t ttl_ms;
    uint32_t outage_ms; /* see store_node.outage_ms */
    bool draining;      /* see store_node.draining */
    bool supersede;
    bool former_gone; /* with supersede: the superseded run has certainly ended */
    uint64_t supersede_generation, supersede_renew_seq;
    /* The death of an earlier run of this name, or NULL. Not written if the registration is
     * refused. */
    const struct store_death *former;
    bool rejoins; /* the caller has been in this cluster; do not recreate a missing cluster */
    /* out */
    uint64_t generation, joined;
    /* made: this request created the cluster. `others` then lists the database's other clusters for
     * display, in the arena; "" = none. The memory store, where every cluster is new, reports
     * neither. */
    bool made;
    const char *others;
    char cluster_uid[STORE_UID_BYTES + 1];
    struct store_node holder; /* with TROUPE_EBUSY: the row that holds the name */
};

/* RENEW: sets renewed_at to the store's time, increments renew_seq and sets ttl_ms, if (name,
 * generation) is active; otherwise TROUPE_EFENCED. Returns `joins`, the highest `joined` at that
 * moment. The next renewal writes that number into the caller's row as `seen`. So if a row's `seen`
 * is at least a node's `joined`, the row's run has learned of that node's name.
 *
 * Also returns the roster: the other active rows. Any change to a row, except to renewed_at,
 * renew_seq and seen, stamps it with a number above all stamps of the cluster. If the caller sends
 * the highest stamp that it knows, the store may give a `partial` answer, with only:
 *
 * - the rows with a higher stamp, in any state;
 * - the active rows that have expired, or whose renewed_at is more than overdue_ms from now;
 * - the active rows named in `watched`.
 *
 * A failover or a restore can undo changes without a stamp. The caller detects that by `digest`.
 * SQLite serves one machine, and always returns all rows. */
struct store_renew {
    /* in */
    const char *name;
    uint64_t generation;
    uint32_t ttl_ms;   /* the row's new TTL; a node that is alone asks for a longer one */
    const char *kinds; /* the kinds to advertise to other nodes; NULL or "": unchanged */
    uint64_t seen;     /* `joins` from the last renewal whose answer this run has read, or 0 */
    bool
        ends_outage; /* sets the row's outage_ms to 0: the run no longer serves without the store */
    /* The caller is not the run itself, but is saving the changes that the dead run left behind.
     * Until the caller's store is closed, the store does not report the run as
     * STORE_FATE_BURIED. */
    bool adopts;
    uint64_t known; /* `roster` of an earlier answer; 0: return all active rows */
    uint32_t overdue_ms;
    const char *const *watched; /* must stay valid until done */
    size_t watched_n;
    /* out */
    /* With TROUPE_EVERSION: the database was replaced by another while the store was open, and the
     * store is now unusable. errmsg says what to do. */
    bool replaced;
    uint64_t renew_seq, joins;
    const char *kinds_open;    /* the text last written by KINDS, in the arena; initially "" */
    struct store_node *others; /* in the arena */
    size_t others_n;
    bool partial;
    uint64_t roster; /* the cluster's highest stamp; 0: the store gives no partial answers */
    uint64_t digest; /* the sum of store_stamp_digest over all other active rows */
};

/* Stamps grow by random steps, so different rosters have different sums. */
static inline uint64_t store_stamp_digest(uint64_t stamp)
{
    return (stamp & UINT32_MAX) + 1;
}

/* LEAVE: sets the state to left, or to dead, if (name, generation) is active. The run's partitions
 * can then be claimed. Leaving twice, or after an eviction, is not an error. */
struct store_leave {
    const char *name;
    uint64_t generation;
    bool dead; /* set the state to dead: the caller is not the run, but saw the run end */
    /* A death report for the same generation, or NULL. Written even if the run was not active. */
    const struct store_death *death;
};

/* The reason for an eviction. The store cannot verify the reason and trusts the caller. */
enum store_evict_why {
    STORE_EVICT_SILENT,  /* the row did not change for a whole TTL by the caller's clock */
    STORE_EVICT_GONE,    /* the run's process has ended; see enum store_fate */
    STORE_EVICT_ORDERED, /* an operator has given the run up */
    STORE_EVICT_FORGET,  /* an operator wants the name forgotten */
};

/* EVICT: sets another run's state to dead, in one conditional UPDATE. (target, target_generation)
 * must be active, and its renew_seq must still be target_renew_seq. For STORE_EVICT_SILENT the
 * lease must also have expired by the store's clock. The caller's row must be active and is locked
 * in the same transaction; otherwise TROUPE_EFENCED. Of two runs that evict each other, one wins.
 *
 * STORE_EVICT_ORDERED also applies to a run that is already dead, and sets the state to left: the
 * run is not expected back. target_generation 0 then means the name's last run, if that run is not
 * active.
 *
 * STORE_EVICT_FORGET requires target_generation 0, and applies only if the name's last run is not
 * active and owns no partition. The run's details are erased, including its death report. The row
 * stays, as left and without an address, so that a later run of the name continues from its
 * generation. */
struct store_evict {
    /* in */
    const char *name;
    uint64_t generation;
    const char *target;
    uint64_t target_generation, target_renew_seq;
    enum store_evict_why why;
    /* out */
    /* The row is now dead (ORDERED: left; FORGET: erased), through this or an earlier request. */
    bool evicted;
};

/* DRAIN: sets or clears `draining` in the caller's row. A draining run gives its partitions away
 * and takes none. TROUPE_EFENCED if the row is not active. A request to drain is `refused` if no
 * other row is active, unexpired and not draining. All rows are locked in the same transaction, so
 * one node remains even if all nodes ask to drain at once. */
struct store_drain {
    /* in */
    const char *name;
    uint64_t generation;
    bool drain;
    /* out */
    bool refused;
};

#endif
