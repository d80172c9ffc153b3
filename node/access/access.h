/* Decides a policy's rules from a cache of callers' roles. Entries expire, and no revocation
 * message exists. See README.md. */
#ifndef TROUPE_NODE_ACCESS_H
#define TROUPE_NODE_ACCESS_H

#include "node/kinds/kinds.h"
#include "node/kinds/policy.h"

enum {
    /* Leaves half a second of the promised five for the delivery and for small clock steps. */
    ACCESS_LIFETIME_MS = 4500,
    ACCESS_RENEW_MS = 2000,  /* a check renews the entries of this age */
    ACCESS_RECHECK_MS = 500, /* an open watch repeats its check at this interval */
    ACCESS_ENTRIES_MAX = 100000,
    ACCESS_PARENTS_MAX = 3,
    ACCESS_CALLERS_MAX = 256, /* in one call of $roles */
    ACCESS_GROUPS = 64,
};

#define ACCESS_UNKNOWN_ROLES                                                                       \
    "the caller's roles cannot be determined, because the entity or its parent does not answer. "  \
    "Retry later"

/* Limits the fetches for one kind on one node, so that a stuck one does not delay the others. */
struct fetch_group {
    struct list waiting; /* subjects whose fetch has not been sent */
    uint32_t flights_n;
};

struct access {
    /* Set by node/runtime/wire.c. */
    struct effects *fx;
    struct calls *calls;
    const struct self *self;
    const struct ownership *ownership;

    /* Private. */
    struct cache_item **buckets; /* NULL: the cache was never used */
    struct list items;           /* the least recently used first */
    struct list probes, fetches; /* subjects for which such a request is to be sent */
    struct list flights, woken;
    struct fetch_group groups[ACCESS_GROUPS]; /* by hash */
    uint64_t seed, clock_ns;
    uint64_t jumped_ns; /* answers to earlier requests are void */
    int64_t clock_offset_ms;
    uint32_t subjects_n, entries_n, fetches_n;
    bool may_fetch; /* a group may have room for a waiting subject */
};

void access_init(struct access *a);
/* Frees the cache without touching its waiters. Call it before entities_close. */
void access_close(struct access *a);

/* ---- checks ---- */

enum access_verdict {
    ACCESS_DENIED,
    ACCESS_ALLOWED,
    ACCESS_PENDING, /* roles are being fetched; check again when the waiter wakes */
    ACCESS_FAILED,  /* the roles cannot be determined now; the waiter will not wake */
};

/* Initialize `link` with list_init. list_remove ends the wait. */
struct access_waiter {
    struct list link;
    void (*wake)(struct access_waiter *waiter);
};

struct access_query {
    struct troupe_bytes kind, id; /* the entity */
    struct troupe_bytes caller;   /* see proto/behalf.h; its passed roles replace the cached ones */
    /* A time of access_now. Only answers that were requested later can deny. */
    uint64_t since_ns;
    uint64_t child;               /* the name hash of the entity whose parent this is, or 0 */
    struct access_waiter *waiter; /* may be NULL */
    bool only_cached;             /* renews entries, but fetches no missing ones */
    /* If set, gets the roles of each entity in the chain. */
    void (*visit)(void *data, struct troupe_bytes kind, struct troupe_bytes id, const char *roles);
    void *data;
};

/* Returns the monotonic time, made unique: each result is higher than the last. */
uint64_t access_now(struct access *a);
/* Returns the since_ns that all calls of a request share. */
uint64_t access_time_of(struct access *a, struct runtime_request *r);
/* The same for a request's call or a letter. */
uint64_t access_time_of_message(struct access *a, struct message *m);

/* Checks whether the caller has one of the rule's roles, in the entity or its parents. The caller
 * must have a name. Built-in roles do not count: see rule_decide. */
enum access_verdict access_check_roles(struct access *a, const struct access_query *q,
                                       const char *rule);

enum access_right { ACCESS_VIEW, ACCESS_OUTPUT };

/* Checks a right by the policy of the entity's owner, whatever code this node has. `marks` has bits
 * of enum access_mark. */
enum access_verdict access_check_right(struct access *a, const struct access_query *q,
                                       enum access_right right, unsigned marks);

/* Wakes the waiter in the next access_flush. */
void access_wake_soon(struct access *a, struct access_waiter *waiter);

/* Returns the error for a denied caller. `action` precedes the entity's name, as in "watch". */
struct rpc_error access_denial(char room[ERROR_TEXT_BYTES], const struct access_query *q,
                               const char *action);
/* The same if no rule lists the method, or it does not exist: no login could help. */
struct rpc_error access_unlisted_denial(char room[ERROR_TEXT_BYTES], const struct access_query *q,
                                        const char *action);
/* The same for a call that an entity or a task has made for the caller. */
struct rpc_error access_relayed_denial(char room[ERROR_TEXT_BYTES], const struct access_query *q,
                                       const char *action);

/* ---- the node's turn ---- */

static inline bool access_is_used(const struct access *a)
{
    return a->buckets != NULL || !list_is_empty(&a->woken);
}

/* Wakes waiters, sends the requests that checks have asked for, and drops old entries. */
void access_flush(struct access *a);
/* Takes the replies to those requests from the list, and returns the others. */
struct runtime_request *access_take_replies(struct access *a, struct runtime_request *replies);
bool access_has_work(const struct access *a);

#endif
