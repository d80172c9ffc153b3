/* Trims the change log: takes a cursor, waits for a minute, and deletes what that cursor had seen.
 * Every serving node does so, once the cluster has had an index. */
#include "node/indexes/indexes_impl.h"

enum { KEEP_MS = 60000, RETRY_MS = 5000, FAILURES_LOGGED = 5 };

static void answered(void *owner, struct store_slot *slot)
{
    struct indexes *ix = owner;
    struct log_trimmer *t = ix->trimmer;
    uint64_t now_ns = ix->fx->now.mono_ns;
    if (slot->request.error != 0) {
        if (++slot->failures == FAILURES_LOGGED)
            log_add(ix->fx, RUNTIME_WARN, "cannot trim the change log of the indexes; trying again",
                    "error", slot->request.errmsg, NULL);
        slot->retry_ns = now_ns + RETRY_MS * NS_PER_MS;
        return;
    }
    slot_worked(slot);
    if (slot->request.op == STORE_INDEX_CHANGES) {
        t->cursor = slot->request.u.index_changes.now;
        t->server = slot->request.server;
        slot->retry_ns = now_ns + KEEP_MS * NS_PER_MS;
    } else if (slot->request.u.index_trim.more) { /* an equal rest leaves half the time to saves */
        slot->retry_ns = now_ns + earliest(now_ns - slot->sent_ns, RETRY_MS * NS_PER_MS);
    } else {
        t->cursor.len = 0;
    }
}

void trim__flush(struct indexes *ix)
{
    struct log_trimmer *t = ix->trimmer;
    if (!ix->kinds->registry->was_used || !slot_is_free(ix->fx, &t->slot))
        return;
    if (t->cursor.len > 0 && t->server == ix->self->server) {
        t->slot.request.u.index_trim =
            (struct store_index_trim){.seen = t->cursor, .server_limit = t->server + 1};
        slot_submit(ix->fx, &t->slot, STORE_INDEX_TRIM);
        return;
    }
    t->cursor.len = 0;
    arena_reset(&t->slot.arena);
    t->slot.request.u.index_changes = (struct store_index_changes){0};
    slot_submit(ix->fx, &t->slot, STORE_INDEX_CHANGES);
}

uint64_t trim__next_ns(const struct indexes *ix)
{
    return slot_next_ns(ix->fx, &ix->trimmer->slot, ix->kinds->registry->was_used);
}

void trim__init(struct indexes *ix)
{
    slot_init(&ix->trimmer->slot, answered, ix);
}
