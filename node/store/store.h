/* What this node thinks of its store, from what the store answers and from what others say of it.
 *
 * Health (health.c): whether the store does what this node needs. `troupe status` and the log tell
 * it, and calls that would wait in vain are refused at once because of it.
 *
 * Stale primary (stale_primary.c): whether our connections lead to the current primary. Other nodes
 * may know of a failover that this node has missed. Then the driver checks where a new connection
 * leads.
 *
 * This part asks the store for nothing, and repeats nothing: who asked does. Which server of the
 * store has answered is judged in node/ownership/server.c. */
#ifndef TROUPE_NODE_STORE_H
#define TROUPE_NODE_STORE_H

#include "cluster/ownership.h"
#include "node/effects/effects.h"

struct store_view;

/* Zeroed before; self and fx are set by node/runtime/wire.c. */
void health_init(struct store_view *view);

/* ---- health: what comes in ---- */

/* What the node wants of its store at the moment, as its parts say. */
struct store_wants {
    /* This will be asked for until it works, however often it fails. */
    bool lease, loads, saves;
    /* Another save than the one that is answered has failed, and is tried again: that this one has
     * worked says nothing of what that one meets. Read by health_answered only. */
    bool saves_fail;
    /* When it should have been done; 0: nothing is to be done. Read by health_look only. */
    uint64_t renewed_ns, load_due_ns, save_due_ns;
};

/* Judges the store by an answer, before the one who asked gets it. */
void health_answered(struct store_view *view, const struct store_request *request,
                     const struct store_wants *wants);
/* Returns whether health_look is due, which looks for what has neither an answer nor an error. It
 * is every half second. */
bool health_is_due(const struct store_view *view);
void health_look(struct store_view *view, const struct store_wants *wants);

/* Returns when to ask the store what saves and renewals wait for; UINT64_MAX: they neither fail nor
 * are late. A database can tell that only while one waits, and a save that meets a lock is soon
 * given up and repeated after seconds. So it is asked during a save; save_sent_ns: since when the
 * oldest one is under way, 0: none is. */
uint64_t health_why_due_ns(const struct store_view *view, uint64_t save_sent_ns);
/* Returns whether nothing has failed or come late since all was well: there is nothing to ask.
 * Cheap. */
bool health_is_calm(const struct store_view *view);
/* health_asks_why notes that a WAITS request is out, health_told_why its answer; "": the store
 * knows nothing. */
void health_asks_why(struct store_view *view);
void health_told_why(struct store_view *view, const char *why);

/* ---- health: what others may ask ---- */

/* Something that fails or is late, for whoever shows it. */
struct store_condition {
    const char *doing; /* "saving entities" */
    const char *why;   /* valid until the next answer */
    uint64_t for_ms;
    enum store_obstacle obstacle;
};

/* Returns whether nothing that the node needs fails. False before the first answer. */
bool health_is_ok(const struct store_view *view);
/* Returns whether nothing fails, and nothing is late. */
bool health_is_well(const struct store_view *view);
/* Returns what failed last, and still does; "": nothing. Valid until the next answer. */
const char *health_error(const struct store_view *view);
/* Returns whether the store cannot be reached, as far as the lease tells: who asks would wait in
 * vain. */
bool health_is_away(const struct store_view *view);
/* Returns whether saves, and what the lease needs, work. */
bool health_takes_writes(const struct store_view *view);
/* Fills in all that fails or is late. Returns how many. */
size_t health_store_conditions(const struct store_view *view,
                               struct store_condition out[STORE_OPS]);

/* ---- stale primary: inputs ---- */

/* Notes another node's word that the store has come to this timeline, or has given out this epoch.
 * It counts only if it is of a later server than the one that answers this node. */
void stale_primary_hear(struct store_view *view, uint64_t timeline);
void stale_primary_hear_epoch(struct store_view *view, uint64_t epoch);
/* Ends the suspicion of a stale primary: a later server has answered this node. */
void stale_primary_settled(struct store_view *view);

/* ---- stale primary: decisions ---- */

/* Returns whether the timeline, which this node has heard of, is of a later server than its own.
 * Other nodes can be wrong, so this ends a minute after the first report. */
bool stale_primary_is_behind(const struct store_view *view, uint64_t timeline);
/* Like stale_primary_is_behind, for the latest timeline that this node has heard of. */
bool stale_primary_is_suspected(const struct store_view *view);
/* Returns whether it is time to look where new connections lead. */
bool stale_primary_is_due(const struct store_view *view);
/* Returns when to check where new connections lead; UINT64_MAX if no stale primary is suspected. */
uint64_t stale_primary_next_ns(const struct store_view *view);
/* Has the driver look, with the next effects. said, here and below: a member that lives still says
 * that there is a later server. */
void stale_primary_look(struct store_view *view, bool said);
/* For the driver: returns whether it is to look; see runtime_effects.redial. Once true, then false.
 */
bool stale_primary_take_redial(struct store_view *view);
/* Returns whether a node that does not serve may begin to, when a server has confirmed its lease.
 * Not while a living member says that there is a later server, for a minute at most. */
bool stale_primary_allows(struct store_view *view, bool said);
/* Returns whether stale_primary_allows has said no the last time. */
bool stale_primary_holds(const struct store_view *view);
/* Returns how often the driver was told to look. */
uint64_t stale_primary_redials(const struct store_view *view);

/* ---- the part: all of it is its own ---- */

/* One kind of request. */
struct store_op_health {
    uint64_t since_ns;  /* it fails since then; 0: it worked when it was last tried, or never was */
    uint64_t failed_ns; /* the last time */
    uint64_t late_ns;   /* since then it should have been answered; 0: it is not late */
    bool refused;       /* the store answers, but not what was asked */
    bool told;          /* by the log */
    char why[STORE_ERRMSG_BYTES];
    enum store_obstacle obstacle;
    bool row; /* a single row cannot be written, which says nothing of others */
};

struct store_health {
    struct store_op_health ops[STORE_OPS];
    bool answered; /* something has worked since the node started */
    bool well;     /* as the log has told it */
    uint64_t looked_ns;
    uint64_t why_asked_ns;
    char why[STORE_ERRMSG_BYTES]; /* what commits wait for, as it told last; "": never */
    uint64_t why_ns;              /* when that was; it may be over since */
    bool why_told;                /* by the log */
    struct {
        char why[STORE_ERRMSG_BYTES]; /* names the holder: see store_save.lock_holder */
        uint64_t since_ns, seen_ns;   /* by the first save and the last one; since_ns 0: by none */
        bool told;                    /* by the log */
    } lock;
};

struct stale_primary {
    uint64_t timeline, heard_ns; /* the latest one that others told of; 0: none */
    uint64_t since_ns;           /* when that timeline was first heard of */
    uint64_t next_ns;            /* no look before that time */
    uint32_t wait_ms;            /* between the next look and the one after it */
    bool redial;                 /* the driver is to look, with the next effects */
    bool told;                   /* by the log */
    bool holds;                  /* the node does not begin to serve, since held_ns */
    uint64_t held_ns;
    uint64_t redials_n;
};

struct store_view {
    const struct self *self;
    struct effects *fx;
    struct store_health health;
    struct stale_primary doubt;
    bool ok;                        /* nothing that the node needs fails */
    char error[STORE_ERRMSG_BYTES]; /* if not: what failed last */
};

#endif
