/* Entities that have crashed start anew, or are left alone for a while. */
#include <stdio.h>

#include "node/entities/entities_impl.h"

enum {
    BRIEF_MS = 1000,       /* see entity__refuse_briefly */
    BRIEF_KEPT_MS = 10000, /* without a call for so long, its error is forgotten */
};

void entity__leave_alone(struct entities *es, struct entity *e)
{
    entity__move(es, e, ENTITY_QUARANTINED);
    uint64_t idle_ns = es->kinds->all[e->kind].options.idle_timeout_ms * NS_PER_MS;
    wheel_set(&es->fx->wheel, &e->wake, e->extra->quarantined_until_ns + idle_ns);
    mailbox__return(es, e);
}

void entity__crash_settle(struct entities *es, struct entity *e)
{
    INVARIANT(e->phase == ENTITY_CRASHED && e->saving == 0);
    struct entity_extra *x = e->extra;
    if (x == NULL || !x->quarantine) {
        entity__load(es, e);
        return;
    }
    x->quarantine = false;
    entity__leave_alone(es, e);
}

void entity__begin_anew(struct entities *es, struct entity *e)
{
    if (!entity__is_clean(e) || e->transient) /* watchers may have heard of what is lost now */
        view__reset(es, e);
    entity__forget_state(es, e, TROUPE_STOP_CRASH);
    entity__move(es, e, ENTITY_CRASHED);
    if (e->saving == 0)
        entity__crash_settle(es, e);
}

bool entity__quarantine_stopped(struct entities *es, struct entity *e)
{
    if (e->extra == NULL || !e->extra->quarantine || e->phase != ENTITY_STOPPING)
        return false;
    entity__begin_anew(es, e);
    return true;
}

size_t entities_list_quarantined(const struct entities *es, struct quarantined *all, size_t max)
{
    size_t n = 0, seen = 0;
    uint64_t now = es->fx->now.mono_ns;
    for (uint32_t partition_id = 0;
         partition_id < es->self->config.partitions && seen < es->quarantined_n; partition_id++) {
        const struct table *t = &es->partitions[partition_id];
        for (uint32_t i = 0; i < table_slots(t) && n < max; i++) {
            const struct entity *e = t->slots[i];
            if (e == NULL || e->phase != ENTITY_QUARANTINED)
                continue;
            const struct entity_extra *x = e->extra;
            seen++;
            if (x->blame != NULL) /* the store knows better */
                continue;
            uint32_t last = (x->crashes + RESTARTS_REMEMBERED - 1) % RESTARTS_REMEMBERED;
            uint64_t until = x->quarantined_until_ns;
            all[n++] = (struct quarantined){
                .kind = es->kinds->all[e->kind].name,
                .id = troupe_bytes(e->id, e->id_len),
                .why = troupe_bytes_of(x->crash_text),
                .crashes = x->crashes,
                .age_ms = (now - x->crash_ns[last]) / NS_PER_MS,
                .left_ms = until > now ? (until - now) / NS_PER_MS + 1 : 0,
            };
        }
    }
    return n;
}

bool entities_release(struct entities *es, struct troupe_bytes kind, struct troupe_bytes id)
{
    const struct kind *k = kinds_named(es->kinds, kind);
    if (k == NULL)
        return false;
    uint64_t hash = name_hash(kind, id);
    const struct table *t = &es->partitions[name_partition(hash, es->self->partition_bits)];
    struct entity *e = table_find(t, hash, (uint8_t)(k - es->kinds->all), id);
    if (e == NULL || e->phase != ENTITY_QUARANTINED)
        return false;
    struct entity_extra *x = e->extra;
    bool crashed = x->blame == NULL;
    x->quarantined_until_ns = es->fx->now.mono_ns;
    x->crashes = x->quarantines = 0;
    return crashed;
}

void entity__refuse_briefly(struct entities *es, struct entity *e, const char *why, bool unread)
{
    struct entity_extra *x = e->extra;
    uint64_t now = es->fx->now.mono_ns;
    breaker__not_tried(es, e);
    entity__dequeue(e);
    if (x != NULL) {
        snprintf(x->crash_text, sizeof x->crash_text, "%s", why);
        x->crash_ns[(x->crashes + RESTARTS_REMEMBERED - 1) % RESTARTS_REMEMBERED] = now;
        x->quarantined_until_ns = now + BRIEF_MS * NS_PER_MS;
        x->unread = unread;
        x->damaged = true;
        x->quarantine = e->phase != ENTITY_QUARANTINED;
    }
    if (e->phase != ENTITY_QUARANTINED)
        entity__begin_anew(es, e);
    if (e->phase == ENTITY_QUARANTINED)
        entity__wake_at(es, e, now + BRIEF_KEPT_MS * NS_PER_MS);
}
