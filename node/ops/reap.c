/* Deletes the entries of dropped collections and trimmed logs from the store, in the background.
 *
 * Garbage belongs to no node, and its source may have died, so every serving node looks for it. A
 * cluster that has never used collections sends no such request. */
#include "node/ops/ops_impl.h"

enum {
    IDLE_MS = 5000,
    CONTENDED_MS = 100, /* garbage is left, but another node is deleting it */
    FAILURES_LOGGED = 5,
};

static bool is_wanted(const struct ops *ops)
{
    return kinds_has_mark(ops->kinds, MARK_ENTRIES) && ops->self->phase == RUNTIME_SERVING;
}

/* Returns the pause after a request. Pausing for its duration leaves half the time to saves. */
static uint64_t pause_ns(const struct store_request *request, uint64_t took_ns)
{
    if (request->error != 0 || !request->u.reap.more)
        return IDLE_MS * NS_PER_MS;
    if (request->u.reap.removed_n == 0)
        return CONTENDED_MS * NS_PER_MS;
    return took_ns < IDLE_MS * NS_PER_MS ? took_ns : IDLE_MS * NS_PER_MS;
}

static void done(void *owner, struct store_slot *slot)
{
    struct ops *ops = owner;
    uint64_t now_ns = ops->fx->now.mono_ns;
    if (slot->request.error == 0) {
        slot_worked(slot);
        ops->reaped_n += slot->request.u.reap.removed_n;
    } else if (++slot->failures == FAILURES_LOGGED) {
        log_add(ops->fx, RUNTIME_WARN, "cannot delete dropped entries from the store; trying again",
                "error", slot->request.errmsg, NULL);
    }
    slot->retry_ns = now_ns + pause_ns(&slot->request, now_ns - slot->sent_ns);
    arena_reset(&slot->arena);
}

void ops__init_reap(struct ops *ops)
{
    slot_init(&ops->reap, done, ops);
}

void ops__reap(struct ops *ops)
{
    if (!is_wanted(ops) || !slot_is_free(ops->fx, &ops->reap))
        return;
    ops->reap.request.u.reap = (struct store_reap){.limit = STORE_REAP_MAX};
    slot_submit(ops->fx, &ops->reap, STORE_REAP);
}

uint64_t ops__reap_next_ns(const struct ops *ops)
{
    return is_wanted(ops) ? slot_next_ns(ops->fx, &ops->reap, true) : UINT64_MAX;
}
