/* The model of the combined workload, and the functions that the files of this folder share.
 * README.md explains members, orders and steps. */
#ifndef TROUPE_TOOLS_SIM_COMBINED_MODEL_H
#define TROUPE_TOOLS_SIM_COMBINED_MODEL_H

#include <inttypes.h>

#include "common/base/invariant.h"
#include "tools/sim/combined/combined.h"

enum {
    MEMBERS_PERMANENT = 4, /* the others can be deleted, and are then replaced */
    MEMBERS_ACTIVE = 6,
    MEMBER_KEYS = 3,    /* in the table */
    MEMBER_CLIENTS = 6, /* one more makes the calls that must succeed */
    MEMBER_USERS = 4,   /* user 0 is anonymous */
    MEMBER_GUESTS = 3,  /* further users, to whom the policy applies */
    GUEST_WATCHERS = 3,
    REVOCATION_MS = 5000,
    KEY_BUCKETS = 1024,
    SMALL_BACKLOG_BYTES = 64 << 10, /* `backlog-max` in runs with relays */
};

#define MEMBER_TABLE   "table"
#define MEMBER_TOPIC   "members"
#define MEMBER_TASK    "job"
#define MEMBER_ROLE    "friend"
#define MEMBER_REFUSAL "refused by step "
#define MEMBER_CODE    "by_step" /* a refusal's data is the number of its step */

#define EFFECT_BIT(effect) (1U << (effect))

struct member_roles {
    uint32_t guests; /* a bit for each guest that has MEMBER_ROLE */
    uint32_t parent; /* 1 + the slot of a permanent member; 0: none */
};

struct member_state {
    uint32_t head;                 /* the last step; 0: none */
    uint32_t entries[MEMBER_KEYS]; /* the step that the table has under each key; 0: none */
    uint32_t subscriptions;        /* events that came with an unknown gap before them */
    struct member_roles roles;
};

/* The payload of every call, message, reminder and event. */
struct member_request {
    uint32_t order;
    uint32_t cause; /* the step that has made the request; 0: a client has */
};

struct member {
    struct member *next;
    char id[16];
    struct store_key key;
    uint32_t slot; /* the index in combined.active, also after it was replaced */
    struct order *orders;
    struct order *deletion;  /* the only order that deletes the member; or NULL */
    struct step *stored;     /* the head of the stored state; NULL: the state is empty */
    uint64_t version;        /* of the last row that a request has written */
    uint64_t empty_until_ns; /* as step.replaced_ns, for the state before the first step */
    /* The head of the last row that the store has committed, until its owner knows that. */
    struct step *heard;
    const struct run *heard_by;
    struct member_parts *parts; /* see indexes/model.h; NULL until its row is checked */
    /* The stored history: see history.c. */
    uint64_t history_number, oldest_change, records_n, first_unexpired;
    bool has_failed_visit; /* a faulty worker has spoiled the result of an `$index` */
    bool has_parked_relay; /* in the stored outbox */
    bool is_deleted;       /* the store has the deletion */
    bool is_opaque;        /* a failover left no state, which looks the same as the deletion */
};

/* A logical call. Its effects and the orders that they cause are drawn in advance. */
struct order {
    uint32_t number;
    struct member *member;
    struct order *next_of_member;
    struct order *parent; /* the order that causes this one; NULL: a client does */
    enum effect_id via;   /* the parent's effect; only valid with a parent */
    unsigned effects;     /* bits of enum effect_id */
    struct order *children[EFFECTS];
    struct order *transaction, *next_part; /* the first part, or NULL; the following part */
    enum member_method method;
    uint32_t user, depth;
    struct member_roles roles; /* with EFFECT_ROLES */
    uint64_t drawn_ns;
    uint32_t refusals; /* how many runs refuse; UINT32_MAX: all */
    bool is_invalid;   /* the node refuses, not the handler: an effect is invalid */
    uint32_t delay_ms; /* of the reminder, or of the task's first attempt, that causes the order */
    uint64_t timeline; /* when it was drawn; UINT64_MAX: a failover was in progress */
    uint64_t claims_n; /* of the member's partition then */

    /* The course of the run so far. */
    struct step *steps; /* the latest first */
    uint32_t steps_n;
    struct member_attempt *attempts; /* of the task that causes the order; the latest first */
    bool acknowledged;
    bool was_denied;
    bool ran_ahead;    /* a reminder's previous owner ran it by a clock that was too far ahead */
    bool is_listed;    /* the first call of a client's transaction */
    bool not_executed; /* the only attempt was answered so */
    bool is_stored, was_stored;
    bool is_hidden; /* a deletion hides whether the order has taken effect */
    bool is_changed;
    bool is_reported;           /* the sender has heard of the refusal */
    struct order *next_changed; /* see struct combined */
};

/* A run of a handler. The steps of a member form a tree, and its state names one of them. */
struct step {
    uint32_t number;
    struct order *order;
    struct step *earlier; /* of the same order */
    struct step *parent;  /* the head of the state that the handler got */
    struct step *cause;   /* the step that has made the request; NULL: a client has */
    /* The steps of an order with the same delivery are repetitions of one call. An order has
     * several deliveries only if its parent has run again after a loss. */
    uint64_t delivery;
    struct step *first;       /* of the same delivery */
    uint32_t root;            /* the number of the ancestor that ran on an empty state */
    uint64_t key;             /* in a worker */
    uint64_t invocation;      /* in a worker: identifies the invocation in the whole cluster */
    uint64_t ran_ns, wall_ms; /* in a worker; the latter by the node's clock */
    bool again;               /* in a worker */
    bool is_final; /* in a worker: only a fault can make the call run in another invocation */
    struct step *next_in_bucket;
    uint64_t replaced_ns;  /* when the store got a later step; 0: the state may still be current */
    uint64_t confirmed_ns; /* when its owner knew the commit of a row with this step; or 0 */
    bool is_lost;          /* the step is confirmed, and a failover has lost it */
    struct member_state state; /* after the step */
    unsigned sends_in_outbox;  /* bits of enum effect_id; in the stored row, and not parked */
    bool refuses;
    bool is_abandoned;  /* only the end of its transaction explains the denial of its ask */
    bool is_stored;     /* the stored state descends from the step */
    bool may_be_stored; /* is_stored, or a deletion hides the answer */
    bool was_committed; /* may_be_stored has been true */
};

struct member_attempt {
    struct member_attempt *earlier, *next_of_process;
    struct member_tasks *tasks;
    struct run *run;
    const struct step *cause;
    uint64_t id, number, key;
    bool finished, aborted;
};

struct member_client {
    struct world *w;
    uint32_t number;
    struct order *order; /* in progress, or NULL */
    bool lists;          /* the order and its parts are sent as $transaction */
    uint8_t ack;
    uint32_t attempts_n;
    uint32_t node;         /* for the next attempt; NODES_MAX: any */
    uint64_t id, sequence; /* 0: the call has no request ID, and is sent once */
    uint64_t ticket, give_up_ns, waits_until_ns;
    char error[200]; /* of the last attempt */
};

/* A guest who polls one member at one node, and reads its view there. */
struct guest_watcher {
    struct world *w;
    struct member *member;
    uint32_t user, node;
    char token[48];
    uint64_t ticket, asked_ns, next_ns;
    uint64_t leaves_ns; /* the watcher then chooses again */
    uint64_t served_ns, denied_ns;
    bool polls; /* the current request is a poll */
};

/* An array of pointers whose index is the element's number. Number 0 is NULL. */
struct registry {
    void **all;
    uint32_t n, room;
};

struct combined {
    struct member *members, *active[MEMBERS_ACTIVE];
    uint32_t next_id;
    struct registry orders, steps;
    struct step *by_key[KEY_BUCKETS];
    struct order *changed; /* orders that have just entered or left the store */
    struct member_client clients[MEMBER_CLIENTS + 1];
    struct guest_watcher watchers[GUEST_WATCHERS];
    struct member_indexes *indexes;
    /* When a release that gives no roles was first deployed, and first seen to apply; or 0. */
    uint64_t ban_begun_ns, banned_ns;
    bool has_slow_roles; /* answers of $roles are late during the faults */
    bool delays_fetches; /* all answers with roles are as late as they can be */
    uint32_t history_changes, member_version; /* see struct release */
    uint32_t think_ms;
    bool has_relays;                /* the run has relays, and a small `backlog-max` */
    uint64_t served_ns;             /* when a client last got OK */
    bool rest;                      /* the clients begin no more orders */
    struct arena scenario, scratch; /* freed at the end of the run, and of each check */
};

/* ---- effects.c ---- */

enum effect_flag {
    EFFECT_WRITES = 1, /* the state changes, so that the store shows the effect */
    EFFECT_CAUSES = 2, /* the effect causes a child order, to which the following flags apply */
    CHILD_ARRIVES = 4, /* the child must take effect if its parent has */
    CHILD_IN_ROW = 8,  /* the child is saved in the parent's row, and deleted with it */
    CHILD_AFTER_COMMIT = 16, /* the child runs after the parent's commit, whatever the ack level */
    CHILD_INLINE = 32,       /* the child runs before the parent's commit */
    CHILD_ANONYMOUS = 64,    /* the child has neither a caller nor a stable key */
    CHILD_SENT = 128,        /* the child is a durable message, and keeps its order */
    CHILD_IDLE = 256,        /* the child changes nothing, so the store never shows it */
};

struct effect {
    const char *name;
    uint32_t per_mille;     /* the chance that an order has the effect */
    unsigned flags;         /* bits of enum effect_flag */
    unsigned child_effects; /* the effects that the caused order may have */
    /* Returns the member that the effect acts on, or NULL if the order cannot have the effect. */
    struct member *(*choose)(struct world *w, struct order *o);
    /* Changes the state. May be NULL. */
    void (*change)(struct step *step);
    /* Apply the effect. `child` is the caused order, or NULL. Both may be NULL. */
    void (*in_worker)(struct script_call *c, const struct step *step, const struct order *child);
    int (*in_c)(struct troupe_ctx *ctx, const struct step *step, const struct order *child);
};

extern const struct effect member_effects[EFFECTS];
extern const char *const member_keys[MEMBER_KEYS];

static inline bool order_has(const struct order *o, enum effect_id effect)
{
    return (o->effects & EFFECT_BIT(effect)) != 0;
}

static inline bool user_is_guest(uint32_t user)
{
    return user >= MEMBER_USERS;
}

static inline bool roles_include(struct member_roles roles, uint32_t user)
{
    return user_is_guest(user) && (roles.guests >> (user - MEMBER_USERS) & 1) != 0;
}

/* Returns whether the effect that causes the order has the flag. */
static inline bool order_is(const struct order *o, enum effect_flag flag)
{
    return o->parent != NULL && (member_effects[o->via].flags & flag) != 0;
}

static inline bool order_is_via(const struct order *o, enum effect_id effect)
{
    return o->parent != NULL && o->via == effect;
}

/* Returns whether the policy applies: to a guest's order, unless the member itself causes it. */
static inline bool order_is_checked(const struct order *o)
{
    return user_is_guest(o->user) && (o->parent == NULL || o->parent->member != o->member);
}

/* Returns whether the order's reply and messages wait for its commit. */
static inline bool order_is_durable(const struct order *o)
{
    return o->transaction != NULL || o->method >= MEMBER_DURABLE;
}

/* ---- combined.c ---- */

/* Returns the world, for callbacks. */
struct world *combined__world(void);
/* Returns zeroed memory that lasts until the end of the run. */
void *combined__alloc(struct world *w, size_t bytes);
/* Adds an element, and returns its number. */
uint32_t combined__register(struct registry *r, void *element);
struct order *combined__order(const struct world *w, uint32_t number);
struct step *combined__step(const struct world *w, uint32_t number);
/* Puts a new member into a slot of combined.active. */
void combined__add_member(struct world *w, uint32_t slot);
/* Returns NULL for other entities. */
struct member *combined__find(const struct world *w, const struct store_key *key);
/* Fails the run with a message about the order. */
void combined__fail(struct world *w, const struct order *o, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Returns whether a failover may have lost commits of the order, and counts the excuse if so. */
bool combined__excuses(struct world *w, const struct order *o, enum excuse excuse);

/* ---- orders.c: each function returns an order that a client sends ---- */

/* Draws a single call. */
struct order *combined__draw_call(struct world *w, struct member *m, uint32_t user);
/* Draws a client's transaction, in which `m` takes part. */
struct order *combined__draw_list(struct world *w, struct member *m, uint32_t user);
/* Returns a client's transaction that begins with the slot's member, and changes all members. */
struct order *combined__make_probe(struct world *w, uint32_t slot);
/* Returns a call that starts a task, whose first attempt takes so long. */
struct order *combined__make_task(struct world *w, struct member *m, uint32_t ms);
/* Returns a call that replaces the member's roles. */
struct order *combined__make_roles(struct world *w, struct member *m, struct member_roles roles);
/* Returns a user's transaction that changes `m` and `other`; a plain read if `other` is NULL. */
struct order *combined__make_visit(struct world *w, struct member *m, struct member *other,
                                   uint32_t user);

/* ---- roles.c ---- */

/* Notes that the store has a new state of the member. */
void combined__note_head(struct world *w, struct member *m, bool failed_over);
/* Checks that the policy allows the order in this state. */
void combined__check_admitted(struct world *w, const struct order *o, struct member_roles roles);
/* Checks that the policy may have denied the order. */
void combined__check_denied(struct world *w, struct order *o);
/* Check an answer that the watcher's node has given at at_ns or later. */
void combined__check_delivery(const struct guest_watcher *g, uint64_t at_ns);
void combined__check_denied_watch(const struct guest_watcher *g);

/* ---- watchers.c ---- */

void combined__start_watchers(struct world *w);
/* Makes the watcher stay with that member and user, at a random node. */
void combined__watch(struct guest_watcher *g, struct member *m, uint32_t user, uint64_t ms);

/* ---- callers.c ---- */

/* Returns the user with that name and those claims, or 0. */
uint32_t combined__find_user(struct troupe_bytes name, struct troupe_bytes claims);
/* Makes the request one of that user. */
void combined__sign(struct rpc_request *rpc, uint32_t user);
/* Check the caller that `who` sees for an order. */
void combined__check_caller(struct world *w, const struct order *o,
                            const struct troupe_caller *seen, const char *who);
void combined__check_json_caller(struct world *w, const struct order *o, struct troupe_bytes json,
                                 const char *who);

/* ---- steps.c ---- */

/* An empty state is all zeros. */
struct member_state member_unpack(struct troupe_bytes saved);
struct member_request member_request_of(struct troupe_bytes payload);
/* Reads the label of a task, which is "ORDER.CAUSE". */
struct member_request member_request_of_label(struct troupe_bytes label);
/* Returns whether the member subscribes to MEMBER_TOPIC. */
bool member_listens(const struct world *w, const char *id);
/* Runs an order on the member `id` in the model, and checks that it may run. */
struct step *combined__run(struct world *w, const char *id, struct member_state state,
                           struct member_request request);
/* Checks the key that a worker got for the step. */
void combined__check_key(struct world *w, struct step *step, uint64_t key);
/* Checks that the effect of `cause` may be seen by now. */
void combined__check_cause(struct world *w, const struct order *o, const struct step *cause);
/* Checks a successful reply to the order, and notes it. */
void combined__check_reply(struct world *w, struct order *o, struct troupe_bytes reply);
/* Checks a value that was read from the table; empty if the key is missing. */
void combined__check_entry(struct world *w, const char *id, uint32_t expected,
                           struct troupe_bytes value);
/* Returns the step whose refusal the message reports, or NULL. Checks that the cause has the same
 * step's code, data and sentence. */
const struct step *combined__find_refusal(struct world *w, struct troupe_bytes message,
                                          const struct troupe_cause *cause);
/* Checks that at most one invocation runs an `ask` as its first attempt. That invocation need not
 * be the earliest, because a retry can overtake the first attempt. */
void combined__check_again(struct world *w, struct step *step, const struct script_call *c);
/* Checks that a client's call has no earlier result that a neighbour's refusal has voided. */
void combined__check_once(struct world *w, struct step *step, const struct script_call *c);

/* ---- tasks.c ---- */

/* Checks the outcome of the task that has made this request. */
void combined__check_outcome(struct world *w, struct member_request request, bool ok);

/* ---- entries.c ---- */

/* Checks that the stored entries of a row are those that its state lists. */
void combined__check_stored_entries(struct world *w, const struct member *m,
                                    const struct store_row *row, const struct member_state *state);

/* ---- plans.c ---- */

/* Checks that the stored reminders and sends of a row are those that its steps have left. */
void combined__check_stored_plans(struct world *w, struct member *m, const struct store_row *row);
/* Checks that the earlier sends of the same sender ended before this stored step of a send. */
void combined__check_send_order(struct world *w, const struct step *step);
/* Checks and notes the report of a refused send. */
void combined__check_report(struct world *w, struct troupe_bytes request, bool is_from_handler,
                            bool is_denied);

/* ---- clients.c ---- */

void combined__start_clients(struct world *w);
/* Lets idle clients send orders of different users to one member at the same moment. */
void combined__burst(struct world *w);
/* Sends the order with a request ID, first to `node`, and runs the world until it has an answer.
 * Returns NULL if it has succeeded in time, and otherwise the last error. */
const char *combined__complete(struct world *w, struct order *o, uint32_t node, uint32_t limit_ms);

/* ---- failovers.c ---- */

/* Marks the member's confirmed steps that the store lacks. */
void combined__mark_lost(struct world *w, struct member *m);
/* Fails if a lost step is stored again by a row that was sent at sent_ns. */
void combined__check_stays_lost(struct world *w, struct member *m, uint64_t sent_ns);

/* ---- progress.c ---- */

/* Returns whether every run of the order, or of its transaction, refuses. */
bool combined__is_always_refused(const struct order *o);
/* Returns whether a send may end without an effect: it refuses, or the policy has denied it. */
bool combined__may_be_rejected(const struct order *o);
/* Returns whether the order still has to take effect because its parent has. */
bool combined__is_due(const struct order *o);

#endif
