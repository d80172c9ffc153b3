/* Escalation (docs/operations/troubleshooting.md): when many entities of a kind crash at once, it
 * is not they who are at fault but their code, or what they all need. Then this node leaves the
 * whole kind alone: its entities are persisted and stopped, and its calls refused. After a while
 * one call is let through; if it works, all are. (Nygard, Release It!, "Circuit Breaker".)
 *
 * No such call may come: callers have given up, or the kind lives on reminders, for which a kind
 * that is held back does not wake. So a kind also opens when none of its entities has crashed for
 * QUIET_MS. If the fault is still there, it is held back anew as it was the first time.
 *
 * Partitions are not moved for that: the fault would follow them. */
#include <stdio.h>

#include "node/entities/entities_impl.h"

enum {
    CRASHED_MIN = 16, /* different entities, by default, and … */
    CRASHED_SHARE = 100,
    WINDOW_MS = 10000, /* likewise */
    HOLD_MS_MIN = 1000,
    HOLD_MS_MAX = 8000,
    QUIET_MS = 20000,
};

_Static_assert(2 * HOLD_MS_MAX < QUIET_MS, "the breaker must stay open while calls keep crashing");

static void hold(struct entities *es, struct breaker *b, uint32_t ms)
{
    b->hold_ms = ms < HOLD_MS_MAX ? ms : HOLD_MS_MAX;
    b->until_ns = es->fx->now.mono_ns + b->hold_ms * NS_PER_MS;
    b->probe = 0;
}

static void trip(struct entities *es, struct kind *k, const char *why)
{
    struct breaker *b = &k->breaker;
    b->tripped = b->stops = es->breaker_stops = true;
    b->opens_ns = es->fx->now.mono_ns + QUIET_MS * NS_PER_MS;
    es->kinds_held_n++;
    hold(es, b, HOLD_MS_MIN);
    snprintf(b->why, sizeof b->why,
             "%u of its entities have crashed within %llu ms, the last one: %s", b->crashed_n,
             (unsigned long long)((es->fx->now.mono_ns - b->since_ns) / NS_PER_MS), why);
    log_add(es->fx, RUNTIME_ERROR,
            "circuit breaker opened: too many entities of a kind crashed; its calls are rejected "
            "until one succeeds",
            "kind", k->def->name, "why", b->why, NULL);
}

static void reset(struct entities *es, struct kind *k, const char *message)
{
    INVARIANT(k->breaker.tripped && es->kinds_held_n > 0);
    k->breaker = (struct breaker){0};
    es->kinds_held_n--;
    log_add(es->fx, RUNTIME_INFO, message, "kind", k->def->name, NULL);
}

void breaker__crashed(struct entities *es, struct entity *e, const char *why)
{
    struct kind *k = &es->kinds->all[e->kind];
    struct breaker *b = &k->breaker;
    uint64_t now = es->fx->now.mono_ns;
    uint32_t window_ms = or_default(k->def->breaker_window_ms, WINDOW_MS);
    if (b->tripped) {
        b->opens_ns = now + QUIET_MS * NS_PER_MS;
        if (b->probe == e->hash)
            hold(es, b, b->hold_ms * 2);
        return;
    }
    if (b->since_ns == 0 || now - b->since_ns > window_ms * NS_PER_MS) {
        b->since_ns = now;
        b->crashed_n = 0;
    }
    if (e->extra == NULL || e->extra->counted_ns == b->since_ns)
        return;
    e->extra->counted_ns = b->since_ns;
    b->crashed_n++;
    if (b->crashed_n >= or_default(k->def->breaker_entities, CRASHED_MIN) &&
        (uint64_t)b->crashed_n * CRASHED_SHARE >= k->entities_n)
        trip(es, k, why);
}

void breaker__worked(struct entities *es, const struct entity *e)
{
    struct kind *k = &es->kinds->all[e->kind];
    if (k->breaker.tripped && k->breaker.probe == e->hash)
        reset(es, k, "circuit breaker closed: a call to the kind succeeded");
}

uint64_t breaker__next_ns(const struct entities *es)
{
    uint64_t next = UINT64_MAX;
    for (size_t i = 0; es->kinds_held_n > 0 && i < es->kinds->n; i++) {
        const struct breaker *b = &es->kinds->all[i].breaker;
        if (b->tripped && b->opens_ns < next)
            next = b->opens_ns;
    }
    return next;
}

void breaker__tick(struct entities *es)
{
    for (size_t i = 0; es->kinds_held_n > 0 && i < es->kinds->n; i++) {
        struct kind *k = &es->kinds->all[i];
        if (k->breaker.tripped && es->fx->now.mono_ns >= k->breaker.opens_ns)
            reset(es, k, "circuit breaker closed: no recent crashes of the kind");
    }
}

bool breaker_release(struct entities *es, struct troupe_bytes kind)
{
    const struct kind *k = kinds_named(es->kinds, kind);
    if (k == NULL || !k->breaker.tripped)
        return false;
    reset(es, &es->kinds->all[k - es->kinds->all],
          "circuit breaker closed: an operator released the kind");
    return true;
}

void breaker__not_tried(struct entities *es, const struct entity *e)
{
    struct breaker *b = &es->kinds->all[e->kind].breaker;
    if (!b->tripped || b->probe != e->hash)
        return;
    b->probe = 0;
    b->until_ns = es->fx->now.mono_ns;
}

bool breaker__refuses(struct entities *es, struct message *m)
{
    struct kind *k = &es->kinds->all[m->kind];
    struct breaker *b = &k->breaker;
    uint64_t now = es->fx->now.mono_ns;
    if (now >= b->until_ns && m->method == METHOD_ROLES) /* the trial call may need them */
        return false;
    if (now >= b->until_ns && m->type != MESSAGE_REPLY && !method_is_built_in(m->method)) {
        /* The last one has not come back yet: what it waits for takes longer than that. */
        hold(es, b, b->probe != 0 ? b->hold_ms * 2 : b->hold_ms);
        b->probe = m->hash;
        return false;
    }
    uint64_t left_ms = now < b->until_ns ? (b->until_ns - now) / NS_PER_MS + 1 : 0;
    message_refuse(es->calls, m, TROUPE_UNAVAILABLE,
                   "the circuit breaker of kind %s is open on node %s: %s. Next attempt in %llu ms",
                   k->def->name, es->self->config.name, b->why, (unsigned long long)left_ms);
    return true;
}

void breaker__stop(struct entities *es)
{
    es->breaker_stops = false;
    for (uint32_t partition_id = 0; partition_id < es->self->config.partitions; partition_id++) {
        const struct table *t = &es->partitions[partition_id];
        for (uint32_t i = 0; i < table_slots(t); i++) {
            struct entity *e = t->slots[i];
            if (e != NULL && es->kinds->all[e->kind].breaker.stops)
                entity__stop_soon(es, e);
        }
    }
    for (size_t i = 0; i < es->kinds->n; i++) {
        struct kind *k = &es->kinds->all[i];
        if (k->breaker.stops && k->def->escalate == TROUPE_ESCALATE_NODE)
            UPCALL(es->fx->upcalls, escalated, k->breaker.why);
        k->breaker.stops = false;
    }
}

const char *breaker_why(const struct kind *k)
{
    return k->breaker.tripped ? k->breaker.why : "";
}
