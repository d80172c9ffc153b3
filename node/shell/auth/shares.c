/* See shares.h. Whoever holds calls or a connection has a reference to the entry. The lock is
 * needed only to find an entry and to drop its last reference, so requests on a connection that
 * stays take none. */
#include "node/shell/auth/shares.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "common/acl/acl.h"
#include "common/base/name.h"
#include "proto/transaction.h"
#include "troupe/caller.h"

enum { BUCKETS = 4096 };

struct share {
    struct shares *shares;
    struct share *next; /* in its bucket, or among the spare ones */
    struct share **bucket;
    atomic_uint refs, calls_n, connections_n;
    bool vouched, unlimited;
    /* Under the lock: of calls_n, those that were given up in this period and in the one before. */
    uint32_t late_n[2];
    struct share *next_late;
    uint8_t name_len, name[RPC_CALLER_BYTES_MAX];
};

_Static_assert(RPC_CALLER_BYTES_MAX <= UINT8_MAX, "the length of a name fits");

struct shares {
    struct shares_options options;
    pthread_mutex_t lock;
    struct share *spare, *buckets[BUCKETS];
    struct share *late;                  /* entries with late calls, each with a reference */
    atomic_uint_least64_t period_end_ms; /* written under the lock; 0: there are none */
};

/* ---- the table ---- */

struct shares *shares_open(const struct shares_options *options)
{
    struct shares *all = calloc(1, sizeof *all);
    if (all == NULL)
        return NULL;
    all->options = *options;
    pthread_mutex_init(&all->lock, NULL);
    return all;
}

/* People may choose the names in signed tokens and those that a server speaks for. Such a user
 * neither takes from the share of a namesake with a certificate, nor has his exemption. */
static bool is_vouched_for(const struct rpc_request *rpc)
{
    return rpc->proof == TROUPE_PROOF_JWT || rpc->proof == TROUPE_PROOF_IMPERSONATED;
}

static bool is_listed(const char *list, const struct rpc_request *rpc)
{
    size_t prefix = is_vouched_for(rpc) ? strlen(ACL_JWT) : 0;
    while (*(list += strspn(list, ", \t")) != '\0') {
        size_t len = strcspn(list, ", \t");
        if (strncmp(list, ACL_JWT, prefix) == 0 &&
            troupe_bytes_equal(troupe_bytes(list + prefix, len - prefix), rpc->caller))
            return true;
        list += len;
    }
    return false;
}

static bool is_of(const struct share *s, const struct rpc_request *rpc)
{
    return s != NULL && s->vouched == is_vouched_for(rpc) &&
           troupe_bytes_equal(troupe_bytes(s->name, s->name_len), rpc->caller);
}

/* Under the lock. */
static struct share *add(struct shares *all, struct share **bucket, const struct rpc_request *rpc)
{
    struct troupe_bytes name = rpc->caller;
    struct share *s = all->spare;
    if (s != NULL)
        all->spare = s->next;
    else if ((s = calloc(1, sizeof *s)) == NULL)
        return NULL;
    INVARIANT(name.len <= sizeof s->name);
    s->shares = all;
    s->name_len = (uint8_t)name.len;
    memcpy(s->name, name.data, name.len);
    s->vouched = is_vouched_for(rpc);
    s->unlimited = is_listed(all->options.unlimited, rpc);
    s->bucket = bucket;
    s->next = *bucket;
    return *bucket = s;
}

/* Returns the entry of who calls, with a reference; NULL: no memory. held: one to which the caller
 * has a reference, or NULL. */
static struct share *ref(struct shares *all, struct share *held, const struct rpc_request *rpc)
{
    if (is_of(held, rpc)) {
        atomic_fetch_add(&held->refs, 1);
        return held;
    }
    struct share **bucket = &all->buckets[name_text_hash(rpc->caller) % BUCKETS];
    pthread_mutex_lock(&all->lock);
    struct share *s = *bucket;
    while (s != NULL && !is_of(s, rpc))
        s = s->next;
    if (s == NULL)
        s = add(all, bucket, rpc);
    if (s != NULL)
        atomic_fetch_add(&s->refs, 1);
    pthread_mutex_unlock(&all->lock);
    return s;
}

/* Under the lock. */
static void drop(struct share *s)
{
    if (atomic_fetch_sub(&s->refs, 1) > 1)
        return;
    INVARIANT(atomic_load(&s->calls_n) == 0 && atomic_load(&s->connections_n) == 0);
    struct share **at = s->bucket;
    while (*at != s)
        at = &(*at)->next;
    *at = s->next;
    s->next = s->shares->spare;
    s->shares->spare = s;
}

static void unref(struct share *s)
{
    struct shares *all = s->shares;
    for (unsigned refs = atomic_load(&s->refs); refs > 1;)
        if (atomic_compare_exchange_weak(&s->refs, &refs, refs - 1))
            return;
    pthread_mutex_lock(&all->lock);
    drop(s);
    pthread_mutex_unlock(&all->lock);
}

/* Returns how much of a share the call takes. A transaction counts as the calls inside it, but at
 * most as a whole share, so that it can run under any limit. */
static uint32_t weight_of(const struct rpc_call *call, uint32_t max)
{
    struct rpc_transaction transaction;
    if (!rpc_call_is_transaction(call) || rpc_transaction_open(call, &transaction) != NULL)
        return 1;
    return transaction.calls_n < max ? (uint32_t)transaction.calls_n : max;
}

/* ---- calls that were given up ---- */

/* Lets the late calls of the period before go. Under the lock. */
static void end_period(struct shares *all)
{
    for (struct share **at = &all->late, *s; (s = *at) != NULL;) {
        atomic_fetch_sub(&s->calls_n, s->late_n[1]);
        s->late_n[1] = s->late_n[0];
        s->late_n[0] = 0;
        if (s->late_n[1] > 0) {
            at = &s->next_late;
            continue;
        }
        *at = s->next_late;
        drop(s);
    }
}

/* Under the lock. */
static void end_periods(struct shares *all, uint64_t now_ms)
{
    uint64_t end_ms = atomic_load(&all->period_end_ms);
    for (; all->late != NULL && end_ms <= now_ms; end_ms += SHARES_LATE_MS)
        end_period(all);
    atomic_store(&all->period_end_ms, all->late == NULL ? 0 : end_ms);
}

static void forget_late(struct shares *all)
{
    uint64_t end_ms = atomic_load(&all->period_end_ms);
    if (end_ms == 0 || all->options.now_ms() < end_ms)
        return;
    pthread_mutex_lock(&all->lock);
    end_periods(all, all->options.now_ms());
    pthread_mutex_unlock(&all->lock);
}

static void keep_late(struct share *s, uint32_t n)
{
    struct shares *all = s->shares;
    uint64_t now_ms = all->options.now_ms();
    pthread_mutex_lock(&all->lock);
    end_periods(all, now_ms);
    if (all->late == NULL)
        atomic_store(&all->period_end_ms, now_ms + SHARES_LATE_MS);
    if (s->late_n[0] + s->late_n[1] == 0) {
        atomic_fetch_add(&s->refs, 1);
        s->next_late = all->late;
        all->late = s;
    }
    s->late_n[0] += n;
    pthread_mutex_unlock(&all->lock);
}

static uint32_t count_late(const struct runtime_request *r, uint32_t max)
{
    uint32_t n = 0;
    for (size_t i = 0; i < r->reply.results_n; i++) {
        uint8_t status = r->reply.results[i].status;
        struct troupe_bytes kind = r->rpc->calls[i].kind;
        if ((status == TROUPE_DEADLINE_EXCEEDED || status == TROUPE_UNKNOWN) &&
            (kind.len == 0 || kind.data[0] != '$'))
            n += weight_of(&r->rpc->calls[i], max);
    }
    return n;
}

void shares_close(struct shares *all)
{
    if (all == NULL)
        return;
    while (all->late != NULL)
        end_period(all);
    for (struct share *s; (s = all->spare) != NULL; free(s))
        all->spare = s->next;
    pthread_mutex_destroy(&all->lock);
    free(all);
}

/* ---- limits ---- */

/* Returns the limit for the caller of the request; 0: there is none. */
static uint32_t limit_for(const struct rpc_request *rpc, uint32_t set, uint32_t fallback)
{
    if (is_vouched_for(rpc))
        return set != 0 ? set : fallback;
    return rpc->proof == TROUPE_PROOF_TOKEN || rpc->proof == TROUPE_PROOF_CERTIFICATE ? set : 0;
}

/* Adds as much of `wanted` to the count as fits, and returns how much that was. */
static uint32_t take(const struct share *s, atomic_uint *count, uint32_t wanted, uint32_t max)
{
    unsigned n = atomic_load(count), taken;
    do {
        uint32_t room = s->unlimited ? wanted : n < max ? max - n : 0;
        taken = wanted < room ? wanted : room;
    } while (!atomic_compare_exchange_weak(count, &n, n + taken));
    return taken;
}

static const char NO_MEMORY[] = "not executed: the node has no memory left for the request";

/* ---- calls ---- */

static uint32_t count_pending(const struct runtime_request *r, uint32_t max)
{
    uint32_t n = 0;
    for (size_t i = 0; i < r->reply.results_n; i++)
        n += r->calls[i].finished ? 0 : weight_of(&r->rpc->calls[i], max);
    return n;
}

/* Refuses the last calls until the others fit into calls->n, and gives back what they leave. */
static void refuse_last(struct shares *all, struct runtime_request *r, struct share_calls *calls,
                        uint32_t wanted, const char *why)
{
    for (size_t i = r->reply.results_n; wanted > calls->n; i--) {
        if (!r->calls[i - 1].finished) {
            runtime_request_refuse(r, i - 1, TROUPE_RESOURCE_EXHAUSTED, why);
            r->reply.results[i - 1].cause = NOT_STARTED(BUSY);
            atomic_fetch_add(all->options.refused, 1);
            wanted -= weight_of(&r->rpc->calls[i - 1], calls->max);
        }
    }
    if (calls->share != NULL)
        atomic_fetch_sub(&calls->share->calls_n, calls->n - wanted);
    calls->n = wanted;
}

void shares_take_calls(struct shares *all, struct share *connection_share,
                       struct runtime_request *r, struct share_calls *calls)
{
    const struct rpc_request *rpc = r->rpc;
    uint32_t max = limit_for(rpc, all->options.calls_max, SHARES_CALLS_DEFAULT);
    INVARIANT(calls->share == NULL);
    if (max == 0 || r->pending == 0)
        return;
    uint32_t wanted = count_pending(r, max);
    calls->max = max;
    forget_late(all);
    struct share *s = calls->share = ref(all, connection_share, rpc);
    calls->n = s == NULL ? 0 : take(s, &s->calls_n, wanted, max);
    if (calls->n == wanted)
        return;
    const char *why = s == NULL
                          ? NULL
                          : arena_printf(r->arena,
                                         "not executed: %.*s has %u calls in flight or recently "
                                         "timed out on this node (user-calls-max): try again later",
                                         (int)s->name_len, (const char *)s->name, max);
    refuse_last(all, r, calls, wanted, why != NULL ? why : NO_MEMORY);
}

void shares_give_calls(struct share_calls *calls, const struct runtime_request *r)
{
    if (calls->share == NULL)
        return;
    uint32_t late_n = count_late(r, calls->max);
    INVARIANT(late_n <= calls->n);
    if (late_n > 0)
        keep_late(calls->share, late_n);
    atomic_fetch_sub(&calls->share->calls_n, calls->n - late_n);
    unref(calls->share);
    *calls = (struct share_calls){0};
}

/* ---- connections ---- */

const char *shares_connect(struct shares *all, struct arena *arena, const struct rpc_request *rpc,
                           struct share **connection_share)
{
    uint32_t max = limit_for(rpc, all->options.connections_max, SHARES_CONNECTIONS_DEFAULT);
    if (max == 0 || *connection_share != NULL)
        return NULL;
    struct share *s = ref(all, NULL, rpc);
    if (s == NULL)
        return NO_MEMORY;
    if (take(s, &s->connections_n, 1, max) == 1) {
        *connection_share = s;
        return NULL;
    }
    unref(s);
    atomic_fetch_add(all->options.refused, 1);
    const char *why = arena_printf(arena,
                                   "not executed: %.*s has %u connections to this node "
                                   "(user-connections-max): close one, and try again",
                                   (int)rpc->caller.len, (const char *)rpc->caller.data, max);
    return why != NULL ? why : NO_MEMORY;
}

void shares_disconnect(struct share **connection_share)
{
    if (*connection_share == NULL)
        return;
    atomic_fetch_sub(&(*connection_share)->connections_n, 1);
    unref(*connection_share);
    *connection_share = NULL;
}
