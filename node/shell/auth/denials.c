/* See denials.h. */
#include "node/shell/auth/denials.h"

#include <pthread.h>
#include <stdlib.h>

#include "common/base/checksums/sha256.h"
#include "node/shell/auth/throttle.h"

struct denials {
    uint64_t (*now_ms)(void);
    pthread_mutex_t lock;
    struct throttle users;
    atomic_uint_least64_t until_ms; /* written under the lock; 0: no user is throttled */
};

struct denials *denials_open(uint64_t (*now_ms)(void))
{
    struct denials *d = calloc(1, sizeof *d);
    if (d == NULL)
        return NULL;
    d->now_ms = now_ms;
    pthread_mutex_init(&d->lock, NULL);
    return d;
}

void denials_close(struct denials *d)
{
    if (d != NULL)
        pthread_mutex_destroy(&d->lock);
    free(d);
}

static bool has_user(const struct rpc_request *rpc)
{
    return behalf_has_caller(rpc) && rpc->proof != TROUPE_PROOF_SECRET;
}

/* Users may choose their names, so no name may share the key of another, or of a backend. */
static void key_of(const struct rpc_request *rpc, uint8_t key[SHA256_BYTES])
{
    _Static_assert((int)SLOTS_HOST_BYTES <= (int)SHA256_BYTES, "a digest replaces the address");
    sha256_digest(rpc->caller, key);
    key[0] = rpc->proof;
}

void denials_throttle(struct denials *d, struct runtime_request *r)
{
    uint8_t key[SHA256_BYTES];
    if (atomic_load_explicit(&d->until_ms, memory_order_relaxed) == 0 || !has_user(r->rpc))
        return;
    key_of(r->rpc, key);
    pthread_mutex_lock(&d->lock);
    uint64_t now_ms = d->now_ms();
    uint32_t wait_ms = throttle_wait(&d->users, key, now_ms);
    if (now_ms >= atomic_load(&d->until_ms))
        atomic_store(&d->until_ms, 0);
    pthread_mutex_unlock(&d->lock);
    for (size_t i = 0; wait_ms > 0 && i < r->reply.results_n; i++)
        runtime_request_refuse(
            r, i, TROUPE_RESOURCE_EXHAUSTED,
            "not executed: policies have denied this user too often: retry later");
}

/* The denials of this node's ACL have already counted against the address. */
bool denials_has(const struct runtime_request *r, size_t i)
{
    const struct rpc_result *result = &r->reply.results[i];
    if (result->status != TROUPE_PERMISSION_DENIED && result->status != TROUPE_UNAUTHENTICATED)
        return false;
    const struct rpc_error error = {(enum troupe_status)result->status, result->message,
                                    result->cause};
    return !(r->calls[i].denied_if_read && r->calls[i].denied_if_write) &&
           cause_of(error).reason == TROUPE_REASON_NODE;
}

uint32_t denials_count(struct denials *d, const struct runtime_request *r)
{
    uint8_t key[SHA256_BYTES];
    uint32_t n = 0;
    for (size_t i = 0; i < r->reply.results_n; i++)
        n += denials_has(r, i);
    if (n == 0 || !has_user(r->rpc))
        return n;
    key_of(r->rpc, key);
    pthread_mutex_lock(&d->lock);
    uint64_t now_ms = d->now_ms();
    if (throttle_spend(&d->users, key, n, now_ms) > 0)
        atomic_store(&d->until_ms, now_ms + THROTTLE_WAIT_MS_MAX);
    pthread_mutex_unlock(&d->lock);
    return 0;
}
