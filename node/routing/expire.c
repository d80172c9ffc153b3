/* A request's deadline has come: each call that has no result yet gets one that says why, and
 * whether it was executed. */
#include <stdio.h>

#include "node/access/access.h"
#include "node/ops/entity/purge.h"
#include "node/routing/routing_impl.h"
#include "node/transactions/entity/locks.h"
#include "node/workers/entity/state.h"

/* The partition has no owner, and this node does not take it. */
static void fail_homeless(struct router *router, struct message *m)
{
    if (kinds_lacks(router->kinds))
        message_decline(router->calls, m, TROUPE_UNAVAILABLE,
                        "the entity's partition has no reachable owner, and node %s "
                        "takes no partitions: %s. Add the kind (--kinds), or start another node",
                        router->self->config.name, kinds_why(router->kinds));
    else if (router->self->draining || router->self->drain_asked)
        message_decline(router->calls, m, TROUPE_UNAVAILABLE,
                        "the entity's partition has no reachable owner, and node %s is "
                        "draining. Start another node",
                        router->self->config.name);
    else
        message_decline(router->calls, m, TROUPE_UNAVAILABLE,
                        "the entity's partition has no reachable owner. Retry later");
}

static void fail_late(struct router *router, struct message *m)
{
    char text[ERROR_TEXT_BYTES];
    snprintf(text, sizeof text, "not executed within %u ms: raise the timeout or send fewer calls",
             m->request->rpc->timeout_ms);
    message_refuse_with(
        router->calls, m,
        (struct rpc_error){TROUPE_DEADLINE_EXCEEDED, troupe_bytes_of(text), NOT_STARTED(NODE)});
}

/* Returns the kind of a message that waits for its entity, if no worker is there to run it. */
static const struct kind *unserved(const struct router *router, const struct message *m)
{
    const struct kind *k = m->mailbox_n == NULL ? NULL : &router->kinds->all[m->kind];
    bool helpless = k != NULL && k->worker != NULL && !workers_has_any(router->workers, k->program);
    return helpless ? k : NULL;
}

/* Returns whether the store is well, and most of the call's time had passed when it had run. */
static bool ran_late(const struct router *router, const struct message *m)
{
    uint64_t now_ns = router->fx->now.mono_ns;
    if (m->ran_at == 0 || !health_is_well(router->view))
        return false;
    uint64_t committing_ms = (now_ns - message_time_ns(m->ran_at, now_ns)) / NS_PER_MS;
    return 2 * committing_ms < request_age_ms(m->request, router->fx);
}

/* Fails a call that has run, and whose reply waits for a commit. `store` describes the store. */
static void fail_uncommitted(struct router *router, struct message *m, const char *store)
{
    const char *locked_by = entities_why_locked(router->entities, m);
    if (locked_by != NULL)
        request_fail_as(
            router->calls, m, TROUPE_UNAVAILABLE, MAY_HAVE_RUN(RETRY_SAME_ID),
            "executed, but not committed in time: another database session has locked the "
            "entity's row (%s); it may still commit. Retry with the same request id",
            locked_by);
    else if (ran_late(router, m))
        request_fail_as(router->calls, m, TROUPE_UNAVAILABLE, MAY_HAVE_RUN(RETRY_SAME_ID),
                        "executed, but not committed in time (the call spent most of its timeout "
                        "in the entity's queue or method); it may still commit. Retry with the "
                        "same request id");
    else
        request_fail_as(router->calls, m, TROUPE_UNAVAILABLE, MAY_HAVE_RUN(RETRY_SAME_ID),
                        "executed, but not committed in time (the store: %s); it may still commit. "
                        "Retry with the same request id",
                        store);
}

/* Why a call that has waited until its deadline was not done. */
static void expire_call(struct router *router, struct message *m)
{
    bool in_transaction = m->waiter != NULL && m->waiter->what == KEPT_FOR_COMMIT;
    const char *late = in_transaction ? m->waiter->late_entity(m) : NULL;
    bool gated = m->gated || in_transaction;
    bool parked = m->waiting;
    bool away = m->waiter != NULL && m->waiter->what == KEPT_FOR_PEER;
    bool asking = m->waiter != NULL && m->waiter->what == KEPT_FOR_STORE;
    bool owed = m->waiter != NULL && m->waiter->what == KEPT_FOR_ENTITY;
    bool lacks_roles = m->waiter != NULL && m->waiter->what == KEPT_FOR_ROLES;
    bool reloading = m->waiter != NULL && m->waiter->what == KEPT_FOR_RELOAD;
    bool homeless =
        parked && m->mailbox_n == NULL && !ownership_is_held(router->ownership, m->partition_id);
    const struct kind *helpless = unserved(router, m);
    const char *coordinator = locks_holder(m);
    char waits[512];
    message_unlink(router->calls, m);
    const char *store = health_is_ok(router->view) ? "it is slow" : health_error(router->view);
    uint32_t purge_ms = parked ? purge_left_ms(router->entities, m) : 0;
    if (late != NULL) {
        request_fail_as(router->calls, m, TROUPE_UNAVAILABLE, MAY_HAVE_RUN(RETRY_SAME_ID),
                        "%s did not agree to the transaction in time; it is busy, or its method is "
                        "slow. The transaction may still commit. Retry with the same request id",
                        late);
    } else if (gated) {
        fail_uncommitted(router, m, store);
    } else if (owed) {
        request_fail_as(
            router->calls, m, TROUPE_DEADLINE_EXCEEDED, MAY_HAVE_RUN(RETRY_SAME_ID),
            "executed, but not answered within %u ms: the entity deferred its reply. To "
            "keep waiting, retry with the same request id",
            m->request->rpc->timeout_ms);
    } else if (reloading) {
        request_fail(router->calls, m, TROUPE_DEADLINE_EXCEEDED,
                     "the node did not read its files in time; its log has the outcome");
    } else if (asking) {
        request_fail(router->calls, m, TROUPE_UNAVAILABLE, "the store timed out: %s", store);
    } else if (away || m->unsure) {
        request_fail_as(router->calls, m, m->starts_n > 0 ? TROUPE_UNKNOWN : TROUPE_UNAVAILABLE,
                        MAY_HAVE_RUN(RETRY_SAME_ID),
                        "the node that owns the entity did not reply in time; it may have executed "
                        "the call. Retry with the same request id");
    } else if (lacks_roles) {
        message_decline(router->calls, m, TROUPE_UNAVAILABLE, ACCESS_UNKNOWN_ROLES);
    } else if (m->hold == HOLD_FOR_CODE) {
        mixed_refuse(router->kinds, m);
    } else if (purge_ms > 0) {
        message_decline(router->calls, m, TROUPE_UNAVAILABLE,
                        "a purge of the entity has an unknown outcome and may still be "
                        "applied. Retry in %u s",
                        purge_ms / 1000 + 1);
    } else if (coordinator != NULL) {
        message_decline(router->calls, m, TROUPE_UNAVAILABLE,
                        "a transaction of %s has locked the entity%s%s. Retry later", coordinator,
                        health_is_ok(router->view) ? "" : ", and the store fails: ",
                        health_error(router->view));
    } else if (helpless != NULL) {
        message_decline(router->calls, m, TROUPE_UNAVAILABLE,
                        "kind %s has no worker on node %s; see the node's log for the "
                        "cause. Retry later",
                        helpless->def->name, router->self->config.name);
    } else if (parked && waits_text(router->ownership_part, m->partition_id, waits, sizeof waits)) {
        message_decline(router->calls, m, TROUPE_UNAVAILABLE, "%s", waits);
    } else if (homeless && router->self->phase == RUNTIME_SERVING) {
        fail_homeless(router, m);
    } else if (parked && router->self->phase != RUNTIME_SERVING) {
        message_decline(router->calls, m, TROUPE_UNAVAILABLE,
                        "the node is waiting for the store (%s). Retry later", store);
    } else if (parked && !health_is_ok(router->view)) {
        message_decline(router->calls, m, TROUPE_UNAVAILABLE,
                        "the entity could not be loaded (the store: %s). Retry later", store);
    } else {
        fail_late(router, m);
    }
}

void request_expire(struct router *router, struct runtime_request *r)
{
    INVARIANT(r->pending > 0);
    if (intake__has(r))
        intake__forget(r); /* the rest of the calls counts as one that is pending */
    else
        r->pending++;
    for (size_t i = 0; i < r->reply.results_n; i++) {
        struct message *m = &r->calls[i];
        if (m->waiter != NULL && m->waiter->what == KEPT_FOR_INDEX)
            indexes_expire(router->indexes, m);
        else if (!m->finished && !invocations_expire_started(router->entities, m))
            expire_call(router, m);
    }
    INVARIANT(r->pending == 1);
    r->pending = 0;
    request_send_off(router->calls, r);
}
