/* An entity on its way between nodes: all of it that is in memory, as a message. */
#include <stdlib.h>

#include "node/entities/deferred/deferred.h"
#include "node/entities/persist/check.h"
#include "node/entities/persist/deletion.h"
#include "node/entities/snapshot.h"

/* False: out of memory. */
static bool capture_timers(struct entities *es, struct arena *a, const struct entity *e,
                           Troupe__Peer__Entity *out)
{
    const struct entity_extra *x = e->extra;
    if (x == NULL || x->timers_n == 0)
        return true;
    out->timers = arena_alloc(a, x->timers_n * sizeof(Troupe__Peer__Timer *));
    Troupe__Peer__Timer *all = arena_alloc(a, x->timers_n * sizeof *all);
    if (out->timers == NULL || all == NULL)
        return false;
    for (uint32_t i = 0; i < x->timers_n; i++) {
        uint64_t due = x->timers[i].due_ns, now = es->fx->now.mono_ns;
        troupe__peer__timer__init(&all[i]);
        all[i].tag = x->timers[i].tag;
        all[i].trace = pack_binary(trace_stored(&x->timers[i].trace));
        all[i].due_in_ms = due > now ? (due - now) / NS_PER_MS : 0;
        if (x->timers[i].label != NULL) {
            all[i].name = pack_binary(troupe_bytes_of(x->timers[i].label->name));
            all[i].payload = pack_binary(x->timers[i].label->payload);
        }
        out->timers[out->n_timers++] = &all[i];
    }
    return true;
}

/* NULL: out of memory, or its state cannot be taken. */
Troupe__Peer__Entity *image_capture(struct entities *es, struct arena *a, struct entity *e)
{
    if (e->table_backed && tables_in__is_behind(es, e) && image_may_be_left(e))
        return NULL; /* a worker may not even have judged its state */
    if (entities_are_checking(es))
        return NULL;
    char why[160];
    struct snapshot s;
    struct troupe_bytes envelope;
    struct dedup_time time = dedup_time(es, e);
    Troupe__Peer__Entity *out = arena_alloc(a, sizeof *out);
    INVARIANT(e->phase == ENTITY_ACTIVE); /* the batch is quiet */
    dedup_follow_clock(e->dedup, &time);
    if (out == NULL || snapshot_take(es, e, SNAPSHOT_HANDOFF, a, &s, why, sizeof why) != 0 ||
        !snapshot_write_envelope(&s, a, &envelope) ||
        s.state.len + envelope.len > (size_t)STORE_STATE_BYTES_MAX + DEDUP_BLOCK_BYTES_MAX)
        return NULL;
    troupe__peer__entity__init(out);
    out->kind = pack_binary(es->kinds->all[e->kind].name);
    out->id = pack_binary(troupe_bytes(e->id, e->id_len));
    out->version = s.version;
    out->saved = s.base.version;
    out->may_be_swept = s.base.may_be_swept;
    out->absent = e->absent;
    out->never_existed = deletion__never_existed(e);
    out->purged = e->purged;
    out->table_backed = e->table_backed;
    if (rows_warning__of(e) != NULL)
        out->rows_warning = pack_binary(arena_copy(a, troupe_bytes_of(rows_warning__of(e))));
    out->transient = e->transient;
    out->state = pack_binary(s.state);
    out->envelope = pack_binary(envelope);
    out->plans = pack_binary(s.plans);
    out->wall_ms = e->dedup == NULL ? 0 : time.now_ms;
    out->idle_ms = (es->fx->now.mono_ns - e->used_ns) / NS_PER_MS;
    out->dirty_ms = (es->fx->now.mono_ns - e->dirty_ns) / NS_PER_MS;
    return capture_timers(es, a, e, out) && deferred__capture(a, e, out) ? out : NULL;
}

static bool set_timer(const struct entities *es, struct entity_timer *to,
                      const Troupe__Peer__Timer *from)
{
    uint64_t due_ms = from->due_in_ms % (UINT64_C(1) << 40);
    *to =
        (struct entity_timer){.tag = from->tag, .due_ns = es->fx->now.mono_ns + due_ms * NS_PER_MS};
    to->trace = trace_load(troupe_bytes(from->trace.data, from->trace.len));
    if (from->name.len == 0)
        return true;
    if (from->name.len > TIMER_NAME_BYTES_MAX)
        return false;
    to->label = timers__new_label(troupe_bytes(from->name.data, from->name.len),
                                  troupe_bytes(from->payload.data, from->payload.len));
    return to->label != NULL;
}

static bool set_timers(struct entities *es, struct entity *e, const Troupe__Peer__Entity *from)
{
    if (from->n_timers == 0)
        return true;
    struct entity_extra *x = entity__extra(e);
    if (x == NULL || from->n_timers > TIMERS_MAX)
        return false;
    while (x->timers_n > 0) /* that start has set */
        free(timers__take(x, 0).label);
    free(x->timers);
    x->timers = calloc(from->n_timers, sizeof *x->timers);
    x->timers_cap = x->timers == NULL ? 0 : (uint32_t)from->n_timers;
    bool good = x->timers != NULL;
    for (uint32_t i = 0; good && i < x->timers_cap; i++)
        good = set_timer(es, &x->timers[x->timers_n++], from->timers[i]);
    timers__rearm(es, e);
    return good;
}

static uint64_t ago(const struct entities *es, uint64_t ms)
{
    uint64_t ns = ms % (UINT64_C(1) << 40) * NS_PER_MS;
    return es->fx->now.mono_ns > ns ? es->fx->now.mono_ns - ns : 0;
}

/* No entity comes as far as the last version that the store can hold: the next one would have none.
 */
static bool has_sane_versions(const Troupe__Peer__Entity *from)
{
    return from->saved <= from->version && (!from->table_backed || from->version == 0) &&
           from->version < INT64_MAX;
}

bool image_may_be_left(const struct entity *e)
{
    return entity__pending(e, PENDING_FOR_LEAVING) == 0;
}

/* Returns the addressee's kind by number, and its hash; NULL: none that this node can run. */
static const struct kind *addressee(const struct entities *es, const Troupe__Peer__Entity *from,
                                    uint64_t *hash)
{
    const char *why = NULL;
    struct troupe_bytes id = troupe_bytes(from->id.data, from->id.len);
    const struct kind *k = kinds_named(es->kinds, troupe_bytes(from->kind.data, from->kind.len));
    if (k == NULL || name_check_id(id, &why) != 0)
        return NULL;
    *hash = name_hash(k->name, id);
    return k;
}

bool image_find_partition(const struct entities *es, const Troupe__Peer__Entity *from,
                          uint32_t *partition_id)
{
    uint64_t hash;
    if (addressee(es, from, &hash) == NULL)
        return false;
    *partition_id = name_partition(hash, es->self->partition_bits);
    return true;
}

bool image_build(struct entities *es, const Troupe__Peer__Entity *from)
{
    uint64_t hash;
    const struct kind *k = addressee(es, from, &hash);
    struct troupe_bytes id = troupe_bytes(from->id.data, from->id.len);
    if (k == NULL || !has_sane_versions(from))
        return false;
    uint8_t kind = (uint8_t)(k - es->kinds->all);
    const struct table *t = &es->partitions[name_partition(hash, es->self->partition_bits)];
    if (table_find(t, hash, kind, id) != NULL ||
        !entity__build(es, kind, hash, from, ago(es, from->idle_ms), ago(es, from->dirty_ms)))
        return false;
    check__gained(es);
    struct entity *e = table_find(t, hash, kind, id);
    if (from->table_backed) {
        e->table_backed = true;
        e->absent = from->absent;
    }
    tables_in__arrived(es, e, troupe_bytes(from->rows_warning.data, from->rows_warning.len));
    return set_timers(es, e, from) && deferred__build(es, e, from);
}
