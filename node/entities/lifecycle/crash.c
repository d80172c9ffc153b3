/* Supervision: an entity that crashes starts again from its last persisted state; one that does so
 * too often is left alone for a while, longer each time. */
#include <stdio.h>

#include "node/entities/run/results.h"

/* How many of the remembered crashes lie within the window. */
static uint32_t recent_crashes(const struct entity_extra *x, uint64_t now_ns, uint64_t window_ns)
{
    uint32_t n = 0, kept = x->crashes < RESTARTS_REMEMBERED ? x->crashes : RESTARTS_REMEMBERED;
    for (uint32_t i = 0; i < kept; i++)
        n += now_ns - x->crash_ns[i] <= window_ns;
    return n;
}

static void note_crash(struct entity_extra *x, uint64_t now_ns, const char *why)
{
    uint32_t last = (x->crashes + RESTARTS_REMEMBERED - 1) % RESTARTS_REMEMBERED;
    if (x->crashes > 0 && now_ns - x->crash_ns[last] > QUARANTINE_MS_MAX * NS_PER_MS * 2)
        x->quarantines = 0;
    x->crash_ns[x->crashes++ % RESTARTS_REMEMBERED] = now_ns;
    snprintf(x->crash_text, sizeof x->crash_text, "%s", why);
    x->unread = false;
}

/* Says until when the entity is left alone. */
static void set_quarantine(struct entity_extra *x, uint64_t now_ns)
{
    uint64_t ms = QUARANTINE_MS_MAX;
    if (x->quarantines < 20 && ((uint64_t)QUARANTINE_MS_MIN << x->quarantines) < ms)
        ms = (uint64_t)QUARANTINE_MS_MIN << x->quarantines;
    x->quarantines++;
    x->quarantined_until_ns = now_ns + ms * NS_PER_MS;
}

/* Notes the crash; whether the entity may start again at once. deadly: it may not. */
static bool may_restart(struct entities *es, struct entity *e, const char *why, bool deadly)
{
    const struct troupe_kind_options *o = &es->kinds->all[e->kind].options;
    struct entity_extra *x = entity__extra(e);
    if (x == NULL)
        return true;
    uint64_t now = es->fx->now.mono_ns, window = o->restart_window_ms * NS_PER_MS;
    note_crash(x, now, why);
    if (!deadly && recent_crashes(x, now, window) <= o->max_restarts)
        return true;
    x->quarantine = true;
    set_quarantine(x, now);
    return false;
}

/* Returns whether the entity may start again at once. */
static bool note(struct entities *es, struct entity *e, const char *why, bool deadly)
{
    es->crashes_n++;
    es->kinds->all[e->kind].crashes_n++;
    bool restart = may_restart(es, e, why, deadly);
    log_add(es->fx, RUNTIME_WARN,
            restart ? "entity crashed; it starts again on its next call"
                    : "entity crashed too often; quarantined",
            "entity", entity__name(es, e), "why", why, NULL);
    if (!visit__is_next(e)) /* a backfill finds all damaged entities at once */
        breaker__crashed(es, e, why);
    return restart;
}

void entity__crash(struct entities *es, struct entity *e, const char *why)
{
    if (e->table_backed && tables_in__takes_crash(es, e, why))
        return;
    note(es, e, why, false);
    save__abort_crashed(es, e);
    entity__begin_anew(es, e);
}

void entity__quarantine(struct entities *es, struct entity *e, const char *why)
{
    if (!note(es, e, why, true))
        entity__stop_soon(es, e);
}

void entity__damaged(struct entities *es, struct entity *e, const char *why)
{
    results__note_crash(es, e, "load", why);
    if (!note(es, e, why, true))
        e->extra->damaged = true;
    save__abort_gate(es, e, 0, TROUPE_DATA_LOSS, MAY_HAVE_RUN(NODE),
                     "the entity's stored data is damaged; see the log. Nothing is overwritten");
    entity__begin_anew(es, e);
}

void entity__outgrown(struct entities *es, struct entity *e)
{
    INVARIANT(e->saving == 0);
    log_add(es->fx, RUNTIME_ERROR,
            "an entity's state is too large to be saved: reverting to the last saved state",
            "entity", entity__name(es, e), NULL);
    save__abort_gate(es, e, 0, TROUPE_RESOURCE_EXHAUSTED, NOT_STARTED(NODE),
                     "the state of the entity would be too large to be saved");
    entity__begin_anew(es, e);
}

void entity__unread(struct entities *es, struct entity *e, const char *why)
{
    results__note_crash(es, e, "load", why);
    struct entity_extra *x = entity__extra(e);
    log_add(es->fx, RUNTIME_ERROR, "an entity cannot be loaded: the database cannot read its row",
            "entity", entity__name(es, e), "why", why, NULL);
    if (x == NULL) { /* calls wait for it until there is memory */
        entity__load(es, e);
        return;
    }
    note_crash(x, es->fx->now.mono_ns, why);
    set_quarantine(x, es->fx->now.mono_ns);
    x->unread = true;
    breaker__not_tried(es, e);
    entity__leave_alone(es, e);
}
