/* Rows that somebody else has locked: a session that was forgotten after SELECT … FOR UPDATE, say.
 * The store saves the rest and tells which ones they are (store_save).
 *
 * Such an entity goes on working. Its changes wait here, apart from all others, and are tried again
 * by themselves, without waiting for locks: so they cost nobody else any time. What waits for the
 * commit is answered when the lock goes, or at its deadline.
 *
 * A row of which nobody knows whether an earlier attempt was applied may not leave its batch: that
 * one repeats it, the very same version, until it is applied or fenced (commit.c). */
#include <stdio.h>

#include "node/entities/entities_impl.h"

enum {
    TOLD_MAX = 5, /* lines about locked rows, in TOLD_MS */
    TOLD_MS = 60000,
};

void locked__init(struct entities *es)
{
    list_init(&es->locked.queue);
}

/* Returns whether the log may name the row. Of many rows a few are named, and the others later if
 * they are still locked then. */
static bool may_tell(struct entities *es)
{
    uint64_t now = es->fx->now.mono_ns;
    if (es->locked.told_ns == 0 || now - es->locked.told_ns > TOLD_MS * NS_PER_MS) {
        es->locked.told_ns = now;
        es->locked.told_n = 0;
    }
    return es->locked.told_n++ < TOLD_MAX;
}

/* The first time it may be over in a moment, as between nodes: the log waits for the second one. */
void locked__found(struct entities *es, struct entity *e, const char *by)
{
    snprintf(es->locked.by, sizeof es->locked.by, "%s", by[0] == '\0' ? "unknown" : by);
    if (e->locked && !e->told && may_tell(es)) {
        e->told = true;
        log_add(es->fx, RUNTIME_WARN,
                "an entity cannot be saved: another database session has locked its row", "entity",
                entity__name(es, e), "locked_by", es->locked.by, NULL);
    }
    if (es->locked.n == 0) { /* the second look is not at once */
        es->locked.retry_ns = es->fx->now.mono_ns + LOCKED_RETRY_MS * NS_PER_MS;
        es->locked.since_ns = es->fx->now.mono_ns;
    }
    es->locked.n += !e->locked;
    e->locked = true;
}

void locked__saved(struct entities *es, struct entity *e)
{
    if (e->told)
        log_add(es->fx, RUNTIME_INFO, "an entity was saved: its row is no longer locked", "entity",
                entity__name(es, e), NULL);
    locked__over(es, e);
}

bool locked__is_due(const struct entities *es)
{
    return !list_is_empty(&es->locked.queue) && es->fx->now.mono_ns >= es->locked.retry_ns;
}

const char *entities_locked_by(const struct entities *es)
{
    return es->locked.n == 0 ? "" : es->locked.by;
}

uint64_t entities_locked_ms(const struct entities *es)
{
    return es->locked.n == 0 ? 0 : (es->fx->now.mono_ns - es->locked.since_ns) / NS_PER_MS;
}

const char *entities_why_locked(const struct entities *es, const struct message *m)
{
    const struct entity *e = es->locked.n == 0 ? NULL
                                               : table_find(&es->partitions[m->partition_id],
                                                            m->hash, m->kind, message_id(m));
    return e != NULL && e->locked ? es->locked.by : NULL;
}
