/* See tables_in.h. Here an entity whose rows make no state keeps the reason, for its callers. */
#include <stdio.h>
#include <stdlib.h>

#include "node/entities/errands/errand.h"
#include "node/entities/tables/tables_in.h"

enum {
    FAILED_MS = 1000,       /* calls get the same error for so long, unless the rows change */
    FAILED_KEPT_MS = 10000, /* without a call for so long, the error is forgotten */
};

/* No crash is counted: the rows are to blame, and other entities have other ones. */
void tables_in__fail(struct entities *es, struct entity *e, bool unread, const char *why)
{
    struct entity_extra *x = entity__extra(e);
    uint64_t now = es->fx->now.mono_ns;
    if (tables_in__may_tell(es, &es->tables_in->kinds[e->kind].failed_told_ns))
        log_add(es->fx, RUNTIME_ERROR,
                "an entity cannot be made from its rows: mend them, the map or the node's rights",
                "entity", entity__name(es, e), "why", why, NULL);
    breaker__not_tried(es, e);
    list_remove(&e->ready);
    if (x != NULL) {
        free(x->rows_error);
        x->rows_error = strdup(why);
        snprintf(x->crash_text, sizeof x->crash_text, "its rows: %.140s", why);
        x->crash_ns[(x->crashes + RESTARTS_REMEMBERED - 1) % RESTARTS_REMEMBERED] = now;
        x->quarantined_until_ns = now + FAILED_MS * NS_PER_MS;
        x->unread = unread;
        x->damaged = true;
        x->quarantine = e->phase != ENTITY_QUARANTINED;
    }
    e->tabled = true;
    if (e->phase != ENTITY_QUARANTINED)
        entity__begin_anew(es, e);
    if (e->phase == ENTITY_QUARANTINED)
        wheel_set(&es->fx->wheel, &e->wake, now + FAILED_KEPT_MS * NS_PER_MS);
}

bool tables_in__takes_crash(struct entities *es, struct entity *e, const char *why)
{
    const struct away *a = errands__away(es, e);
    if (e->phase != ENTITY_LOADING && (a == NULL || a->todo == 0))
        return false;
    tables_in__fail(es, e, false, why);
    if (e->extra != NULL)
        e->extra->damaged = !e->absent; /* else it cannot even start as a new one */
    return true;
}
