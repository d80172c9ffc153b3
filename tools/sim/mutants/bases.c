/* See bases.h. */
#include "tools/sim/mutants/bases.h"

#include "node/entities/persist/check.h"
#include "node/runtime/runtime_impl.h"
#include "node/trail/entity/trail.h"
#include "tools/sim/wrap.h"

static enum mutant is;

void mutant_bases_open(enum mutant mutant)
{
    is = mutant;
}

/* ---- records ---- */

WRAP(void, trail__saved, (struct entities * es, struct entity *e))
{
    bool was_booked = e->trail.changed_at != 0;
    __real_trail__saved(es, e);
    if (is == MUTANT_RECORD_OLD_BASE && !was_booked && e->trail.changed_at != 0) {
        es->trailing->changed[e->trail.changed_at - 1] = NULL;
        e->trail.changed_at = 0;
    }
}

/* ---- the check ---- */

static void each_entity(struct entities *es, void (*visit)(struct entities *, struct entity *))
{
    for (uint32_t partition_id = 0; partition_id < es->self->config.partitions; partition_id++) {
        const struct table *t = &es->partitions[partition_id];
        for (uint32_t i = 0; i < table_slots(t); i++) {
            if (t->slots[i] != NULL && t->slots[i]->phase == ENTITY_ACTIVE)
                visit(es, t->slots[i]);
        }
    }
}

static void skip(struct entities *es, struct entity *e)
{
    (void)es;
    e->unchecked = false;
}

void mutant_bases_step(struct runtime *rt)
{
    if (is == MUTANT_LOADED_UNCHECKED && rt->entities.check->phase == CHECK_ENTITIES)
        each_entity(&rt->entities, skip);
}

WRAP(void, entities_failed_over, (struct entities * es))
{
    if (is == MUTANT_CHECK_SAVES)
        each_entity(es, save__check);
    if (is != MUTANT_NO_CHECK)
        __real_entities_failed_over(es);
}
