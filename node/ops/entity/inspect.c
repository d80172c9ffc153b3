#include "node/ops/entity/inspect.h"

#include "node/collections/entity/entries.h"
#include "node/entities/deferred/deferred.h"
#include "node/entities/entities_impl.h"
#include "node/entities/format/format.h"
#include "node/entities/persist/deletion.h"
#include "node/ops/entity/entry_form.h"
#include "node/plans/entity/planning.h"
#include "node/transactions/entity/locks.h"

static struct entity *find(const struct entities *es, struct troupe_bytes kind,
                           struct troupe_bytes id)
{
    const struct kind *k = kinds_named(es->kinds, kind);
    uint64_t hash = name_hash(kind, id);
    if (k == NULL)
        return NULL;
    return table_find(&es->partitions[name_partition(hash, es->self->partition_bits)], hash,
                      (uint8_t)(k - es->kinds->all), id);
}

static uint32_t count(const struct list *l)
{
    uint32_t n = 0;
    for (const struct list *node = l->next; node != l; node = node->next)
        n++;
    return n;
}

static bool look_at_timers(const struct entity_extra *x, struct arena *arena,
                           struct entity_look *out)
{
    struct entity_look_timer *all = arena_calloc(arena, x->timers_n + 1, sizeof *all);
    for (uint32_t i = 0; all != NULL && i < x->timers_n; i++) {
        const struct entity_timer *t = &x->timers[i];
        all[i].due_ns = t->due_ns;
        all[i].name = t->label != NULL ? t->label->name
                                       : arena_printf(arena, "%llu", (unsigned long long)t->tag);
        if (all[i].name == NULL)
            return false;
    }
    out->timers = all;
    out->timers_n = x->timers_n;
    return all != NULL;
}

static void look_at_quarantine(const struct entity *e, struct entity_look *out)
{
    const struct entity_extra *x = e->extra;
    if (e->phase != ENTITY_QUARANTINED)
        return;
    out->held = x->crash_text;
    out->held_until_ns = x->quarantined_until_ns;
    if (x->blame != NULL)
        out->held = blame__why(x->blame, &out->held_until_ns);
}

static bool look_at_lock(const struct entity *e, struct arena *arena, struct entity_look *out)
{
    char coordinator[4 * NAME_ID_BYTES_MAX + 1];
    struct lock_description lock;
    if (!locks_describe(e, &lock))
        return true;
    name_escape(troupe_bytes_of(lock.coordinator), coordinator, sizeof coordinator);
    out->lock_phase = lock.phase;
    out->locked_ns = lock.since_ns;
    out->lock_coordinator = arena_printf(arena, "%s", coordinator);
    return out->lock_coordinator != NULL;
}

static bool look_at_extra(const struct entity *e, struct arena *arena, struct entity_look *out)
{
    const struct entity_extra *x = e->extra;
    const struct plans *plans = entity__plans(e);
    if (x == NULL)
        return true;
    out->calls_out = count(&x->outcalls);
    out->owed = x->deferred_n;
    out->subscriptions = x->subscriptions_n;
    out->crashes = x->crashes;
    out->reminders = plans == NULL ? 0 : plans_summarize(plans).reminders_n;
    out->sends = plans == NULL ? 0 : plans_summarize(plans).sends_n;
    look_at_quarantine(e, out);
    return look_at_timers(x, arena, out);
}

bool entities_look(const struct entities *es, struct troupe_bytes kind, struct troupe_bytes id,
                   struct arena *arena, struct entity_look *out)
{
    const struct entity *e = find(es, kind, id);
    *out = (struct entity_look){.phase = "absent"};
    if (e == NULL)
        return true;
    *out = (struct entity_look){
        .phase = entity__phase_name(e),
        .version = e->version,
        .saved = e->saved,
        .dirty_ns = entity__is_clean(e) ? 0 : e->dirty_ns,
        .used_ns = e->used_ns,
        .mailbox = e->mailbox_n,
        .gated = count(&e->gate),
        .bytes = (uint32_t)entity__memory(e),
        .state_bytes = es->kinds->all[e->kind].format->saved_bytes(e),
    };
    return look_at_lock(e, arena, out) && look_at_extra(e, arena, out);
}

const char *entities_longest_locked(const struct entities *es, struct arena *arena)
{
    char id[4 * NAME_ID_BYTES_MAX + 1];
    for (struct list *l = es->locks->all.next; l != &es->locks->all; l = l->next) {
        const struct entity_lock *lock = LIST_ENTRY(l, struct entity_lock, link);
        if (lock->e == NULL || !ownership_is_held(es->ownership, lock->partition_id))
            continue;
        name_escape(troupe_bytes(lock->e->id, lock->e->id_len), id, sizeof id);
        return arena_printf(arena, "%s/%s", es->kinds->all[lock->e->kind].def->name, id);
    }
    return "";
}

bool entities_save_one(struct entities *es, struct troupe_bytes kind, struct troupe_bytes id)
{
    struct entity *e = find(es, kind, id);
    if (e == NULL || e->phase != ENTITY_ACTIVE || entity__is_clean(e))
        return false;
    save__want_soon(es, e);
    return true;
}

bool entities_stop_one(struct entities *es, struct troupe_bytes kind, struct troupe_bytes id)
{
    struct entity *e = find(es, kind, id);
    if (e == NULL || entity__stops(es, e, INPUT_STOP) != 0)
        return false;
    entity__stop_soon(es, e);
    return true;
}

/* ---- saved states ---- */

static bool has_only_hidden(const struct section *section)
{
    for (size_t i = 0; i < section->n; i++) {
        if (!section->all[i].hidden)
            return false;
    }
    return true;
}

/* Returns NULL if out of memory. k may be NULL. System collections leave no trace in the result. */
static const char *list_collections(const struct kind *k, const struct store_row *row,
                                    struct arena *arena)
{
    struct section section;
    struct json_text t = {.arena = arena};
    if (!section_of_row(row->envelope, &section))
        return k != NULL && kind_declared(k)->collections_n > 0 ? "[]" : "";
    if (k != NULL && kind_declared(k)->collections_n == 0 && has_only_hidden(&section))
        return "";
    json_text_put_literal(&t, "[");
    for (size_t i = 0; i < section.n; i++) {
        if (!section.all[i].hidden)
            entry_form_put_collection(&t, &section.all[i]);
    }
    json_text_put(&t, "]", sizeof "]");
    return t.is_full ? NULL : t.data;
}

bool entities_read_saved(const struct entities *es, struct troupe_bytes kind,
                         const struct store_row *row, struct arena *arena, struct entity_saved *out)
{
    const struct kind *k = kinds_named(es->kinds, kind);
    struct troupe_bytes window;
    char why[JSON_WHY_BYTES];
    *out = (struct entity_saved){.collections = list_collections(k, row, arena)};
    int rc = state_version__unseal(row->envelope, &out->version, &window);
    out->has_existed = deletion__had_state(row, out->version);
    if (row->deleted)
        out->version = 0;
    if (rc != 0) {
        out->why = "cannot determine the state version: the row is damaged";
    } else if (k == NULL) {
        out->why = "the queried node does not have the kind";
    } else {
        out->kind_version = k->def->state_version;
        if (format_to_json(k, out->version, row->state, arena, &out->json, why) != 0)
            out->why = arena_printf(arena, "%s", why);
    }
    return out->collections != NULL && (out->json.data != NULL || out->why != NULL);
}
