/* Tells in a sentence what keeps the node busy, for whoever asks why others wait. Kinds whose
 * callbacks take long are known by node/entities/run/runqueue.c; the entity that they are mostly
 * about by hot.h, which counts since the first of them. */
#include <inttypes.h>
#include <stdio.h>

#include "node/ops/entity/hot.h"
#include "node/ops/ops_impl.h"

enum { BUSY_MS = 250 }; /* per second, as in node/entities/run/runqueue.c */

/* Returns the kind whose slow callbacks have taken most of the last second; NULL: none took much.
 */
static const struct kind *busiest_kind(const struct ops *ops)
{
    const struct kind *most = NULL;
    for (size_t i = 0; i < ops->kinds->n; i++) {
        const struct kind *k = &ops->kinds->all[i];
        if (k->slow.last_ns >= BUSY_MS * NS_PER_MS &&
            (most == NULL || k->slow.last_ns > most->slow.last_ns))
            most = k;
    }
    return most;
}

/* Returns the entity of that kind that took most time; NULL: no call of one was counted. */
static const struct hot_entity *busiest_entity(const struct ops *ops, const struct kind *k)
{
    const struct hot *hot = ops->entities->admin->hot;
    const struct hot_entity *most = NULL;
    for (uint32_t i = 0; hot != NULL && i < hot->top.n; i++) {
        const struct hot_entity *e = &hot->entities[i];
        if (&ops->kinds->all[e->kind] == k && (most == NULL || e->cost.ns > most->cost.ns))
            most = e;
    }
    return most;
}

void ops__tell_busy(const struct ops *ops, struct health_conditions *list)
{
    const struct kind *k = busiest_kind(ops);
    if (k == NULL)
        return;
    char id[4 * NAME_ID_BYTES_MAX + 1], most[sizeof id + 160] = "";
    const struct hot_entity *e = busiest_entity(ops, k);
    if (e != NULL) {
        name_escape(troupe_bytes(e->id, e->id_len), id, sizeof id);
        snprintf(most, sizeof most, ", mostly %s/%s with %.1f ms a call", k->def->name, id,
                 e->cost.ns / 1e6 / e->cost.calls);
    }
    health_conditions_add(list, CAUSE_KIND_BUSY, k->def->name,
                          "kind %s keeps it busy: its slow callbacks take %" PRIu64
                          " %% of the time%s. They block other entities: a handler should take "
                          "microseconds; see `troupe top`",
                          k->def->name, k->slow.last_ns / (NS_PER_S / 100), most);
}
