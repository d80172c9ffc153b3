/* Lets an application's own tables refuse durable changes.
 *
 * A map with `in` and `out` describes such tables; one with only `out` feeds a report, which may
 * lag. A durable call of such a kind runs as a transaction with one participant, so its state and
 * its rows are committed together, or the call is rolled back. Its method notices nothing of that:
 * it keeps the right to `ask`, and gains none to be in a client's transaction.
 *
 * A transaction can neither defer a reply nor give a deferred one. A call that does is saved as
 * usual, and its rows can lag. A worker's result shows that in advance; a C handler runs again. */
#include "node/maps/tables_in.h"
#include "node/maps/tables_out.h"
#include "node/workers/entity/invocation.h"

/* Until the store has described a new map, a refusal is the safe guess. */
bool tables_out__may_refuse(const struct entities *es, uint8_t kind)
{
    if (!tables_in__applies(es, kind))
        return false;
    const struct tables_kind *k = &es->maps->in->kinds[kind];
    return k->writes || !tables_in__knows_map(k);
}

bool tables_out__may_transact(const struct entities *es, const struct message *m)
{
    return tables_out__may_refuse(es, m->kind) && !m->defers &&
           (es->kinds->all[m->kind].def->methods[m->method].flags & TROUPE_METHOD_DURABLE) != 0;
}

bool tables_out__transacts(const struct entities *es, const struct entity *e,
                           const struct message *m)
{
    const struct worker_entity *a = invocations__worker_entity(es, e);
    if (e->table_backed)
        return false;
    if (a == NULL)
        return tables_out__may_transact(es, m);
    return tables_out__may_refuse(es, e->kind) && invocations__result_can_transact(a);
}

bool tables_out__reminder_transacts(const struct entities *es, const struct entity *e)
{
    const struct worker_entity *a = invocations__worker_entity(es, e);
    if (e->table_backed || !tables_out__may_refuse(es, e->kind))
        return false;
    return a == NULL ? !e->owes : invocations__result_can_transact(a);
}
