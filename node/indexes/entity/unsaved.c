/* Finds stale rows that are on their way to the store, which a new rule must not overtake. */
#include "node/indexes/entity/indexing.h"

bool unsaved__has_stale_rows(const struct kind *k, const struct entity *e)
{
    struct index_part part;
    if (!indexing__is_unsaved(e) || entity__is_clean(e))
        return false;
    for (size_t i = 0; i < k->registered_n; i++) {
        if (index_set_find(indexing__set(e), k->registered[i].number, &part) &&
            part.revision != 0 && part.revision != k->registered[i].revision)
            return true;
    }
    return false;
}

static bool has_changing_rule(const struct kind *k)
{
    for (size_t i = 0; i < k->registered_n; i++) {
        if (k->registered[i].rule == REGISTRY_RULE_CHANGING)
            return true;
    }
    return false;
}

/* A transaction's rollback would bring back an earlier set. */
static bool is_awaited(const struct entities *es, const struct entity *e)
{
    const struct kind *k = &es->kinds->all[e->kind];
    return has_changing_rule(k) &&
           (unsaved__has_stale_rows(k, e) ||
            (e->undecided && e->dirty_ns <= es->kinds->registry->learned_ns));
}

bool unsaved__delays_rule(const struct entities *es)
{
    /* A save in flight can have a set that its entity has since replaced. */
    for (uint32_t i = 0; i < es->self->config.saves_in_flight_max; i++) {
        if (es->saves[i].used && es->saves[i].oldest_ns <= es->kinds->registry->learned_ns)
            return true;
    }
    for (uint32_t partition_id = 0; partition_id < es->self->config.partitions; partition_id++) {
        const struct table *t = &es->partitions[partition_id];
        for (uint32_t i = 0; i < table_slots(t); i++) {
            if (t->slots[i] != NULL && is_awaited(es, t->slots[i]))
                return true;
        }
    }
    return false;
}
