/* Whether our connections to the store lead to the right server, when others say otherwise
 * (docs/internals/ownership.md). After a failover whose old primary lives on, a node none of whose
 * connections breaks is told nothing by the store: it renews its lease and commits in vain, while
 * the nodes that have moved on see it fall silent, and evict it. But these know of a later
 * timeline, and say so: in what each member tells of itself, and by the epochs of what they own and
 * hand over (node/ownership/ownership.h).
 *
 * A report of a later timeline can be false: a record may be forged, or an epoch wrong. So a node
 * that renews its lease continues to serve. A suspended node does not resume on the earlier
 * server's answer alone, and a node that cannot renew its lease stops after a TTL
 * (node/ownership/promise.c). Each of these rules applies for at most HOLD_MS.
 * The driver checks where a new connection to the store leads (store_redial), and the first answer
 * of a later server decides (node/ownership/server.c). The driver repeats that check at growing
 * intervals, for as long as the reports continue. A node of a store that is one server for ever
 * (server 0) has nothing to look for. */
#include <inttypes.h>
#include <stdio.h>

#include "node/store/store.h"

enum {
    /* Between two looks: doubled each time, for new connections may soon lead elsewhere. */
    REDIAL_MS_MIN = 1000,
    REDIAL_MS_MAX = 60000,
    LOOK_HELD_MS = 2000, /* between two looks while the node waits to serve */
    HOLD_MS = 60000,     /* limits the wait to begin serving, or to take partitions */
    FRESH_MS = 60000,    /* what was said longer ago is no reason to look */
    CALM_MS = 600000,    /* after so long without a word, the next one is looked into at once */
};

static bool is_in_doubt(const struct store_view *view)
{
    const struct stale_primary *d = &view->doubt;
    return d->timeline > view->self->timeline &&
           view->fx->now.mono_ns - d->heard_ns <= FRESH_MS * NS_PER_MS;
}

void stale_primary_hear(struct store_view *view, uint64_t timeline)
{
    struct stale_primary *d = &view->doubt;
    if (timeline <= view->self->timeline || !view->self->timeline_known ||
        self_history(view->self) == 0)
        return;
    if (d->heard_ns == 0 || view->fx->now.mono_ns - d->heard_ns > CALM_MS * NS_PER_MS)
        *d = (struct stale_primary){.wait_ms = REDIAL_MS_MIN, .redials_n = d->redials_n};
    if (timeline > d->timeline) { /* another failover: looked into as the first one */
        d->timeline = timeline;
        d->since_ns = view->fx->now.mono_ns;
        d->wait_ms = REDIAL_MS_MIN;
        d->next_ns = 0;
    }
    d->heard_ns = view->fx->now.mono_ns;
}

void stale_primary_hear_epoch(struct store_view *view, uint64_t epoch)
{
    stale_primary_hear(view, epoch >> OWNERSHIP_EPOCH_BITS);
}

void stale_primary_settled(struct store_view *view)
{
    view->doubt = (struct stale_primary){.redials_n = view->doubt.redials_n};
}

bool stale_primary_is_behind(const struct store_view *view, uint64_t timeline)
{
    return timeline > view->self->timeline && is_in_doubt(view) &&
           view->fx->now.mono_ns - view->doubt.since_ns <= HOLD_MS * NS_PER_MS;
}

bool stale_primary_is_suspected(const struct store_view *view)
{
    return stale_primary_is_behind(view, view->doubt.timeline);
}

bool stale_primary_is_due(const struct store_view *view)
{
    return is_in_doubt(view) && view->fx->now.mono_ns >= view->doubt.next_ns;
}

void stale_primary_look(struct store_view *view, bool said)
{
    struct stale_primary *d = &view->doubt;
    if (said)
        d->heard_ns = view->fx->now.mono_ns;
    d->redial = true;
    d->redials_n++;
    d->next_ns = view->fx->now.mono_ns + d->wait_ms * NS_PER_MS;
    d->wait_ms = 2 * d->wait_ms < REDIAL_MS_MAX ? 2 * d->wait_ms : REDIAL_MS_MAX;
    if (d->told)
        return;
    d->told = true;
    char theirs[24], ours[24];
    snprintf(theirs, sizeof theirs, "%" PRIu64, d->timeline);
    snprintf(ours, sizeof ours, "%" PRIu64, view->self->timeline);
    log_add(view->fx, RUNTIME_WARN,
            "another node reports a newer store timeline; checking with a new connection", "store",
            view->self->config.store_url, "theirs", theirs, "ours", ours, NULL);
}

bool stale_primary_allows(struct store_view *view, bool said)
{
    struct stale_primary *d = &view->doubt;
    bool doubt = is_in_doubt(view) && said;
    if (!doubt || !d->holds)
        d->held_ns = view->fx->now.mono_ns;
    d->holds = doubt && view->fx->now.mono_ns - d->held_ns <= HOLD_MS * NS_PER_MS;
    uint64_t soon_ns = view->fx->now.mono_ns + LOOK_HELD_MS * NS_PER_MS;
    if (d->holds && d->next_ns > soon_ns)
        d->next_ns = soon_ns;
    return !d->holds;
}

uint64_t stale_primary_next_ns(const struct store_view *view)
{
    return is_in_doubt(view) ? view->doubt.next_ns : UINT64_MAX;
}

bool stale_primary_take_redial(struct store_view *view)
{
    bool redial = view->doubt.redial;
    view->doubt.redial = false;
    return redial;
}

bool stale_primary_holds(const struct store_view *view)
{
    return view->doubt.holds;
}

uint64_t stale_primary_redials(const struct store_view *view)
{
    return view->doubt.redials_n;
}
