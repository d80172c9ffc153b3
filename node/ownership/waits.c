/* Waiting for somebody: partitions whose owner has fallen silent, which nobody may take over yet
 * (failover.c), and a name that another run holds (register.c). Both may take as long as that run
 * may serve without the store. So people are told at once, then each minute, in the log, in the
 * status and in the answers to calls: for whom the node waits, until when, and what can be done. */
#include <inttypes.h>
#include <stdio.h>

#include "node/ownership/ownership_impl.h"

enum { TELL_AGAIN_MS = 60000, NUMBER_BYTES = 32 };

/* ---- for whom ---- */

/* Calls for the node can go nowhere: it does not answer other nodes. Without gossip its lease
 * tells. */
static bool is_away(const struct ownership_part *st, uint32_t node)
{
    const struct node_info *n = members_node(st->members, node);
    if (n == NULL || node == st->members->me || !n->row_active)
        return false;
    if (!members_is_on(st->members))
        return n->row_expired;
    return !node_is_live(n) || n->generation < n->row_generation;
}

bool waits_is_silent(const struct ownership_part *st, uint32_t node)
{
    uint64_t quiet_ns = failover_quiet_ms(st) * NS_PER_MS;
    return is_away(st, node) &&
           failover_seen_for_ns(st, members_node(st->members, node)->row_since_ns) >= quiet_ns;
}

uint32_t waits_partitions(const struct ownership_part *st, uint32_t node)
{
    uint32_t n = 0;
    for (uint32_t partition_id = 0; partition_id < st->self->config.partitions; partition_id++) {
        const struct ownership_entry *e = &st->ownership->entries[partition_id];
        n += e->node == node && !ownership_is_held(st->ownership, partition_id);
    }
    return n;
}

uint32_t waits_unreachable(const struct ownership_part *st)
{
    uint32_t n = 0;
    for (uint32_t partition_id = 0; partition_id < st->self->config.partitions; partition_id++)
        n += !ownership_is_held(st->ownership, partition_id) &&
             is_away(st, st->ownership->entries[partition_id].node);
    return n;
}

bool waits_has_holder(const struct ownership_part *st)
{
    return st->self->phase == RUNTIME_STARTING && !st->lease->held && st->holder.until_ns != 0;
}

/* ---- until when ---- */

static uint64_t left_ms(const struct ownership_part *st, uint64_t until_ns)
{
    return until_ns > st->fx->now.mono_ns ? (until_ns - st->fx->now.mono_ns) / NS_PER_MS : 0;
}

uint64_t waits_left_ms(const struct ownership_part *st, uint32_t node)
{
    return left_ms(st, failover__until_ns(st, members_node(st->members, node)));
}

uint64_t waits_holder_left_ms(const struct ownership_part *st)
{
    return left_ms(st, st->holder.until_ns);
}

static const char *duration(char text[NUMBER_BYTES], uint64_t ms)
{
    uint64_t s = (ms + 999) / 1000;
    if (s < 60)
        snprintf(text, NUMBER_BYTES, "%" PRIu64 " s", s);
    else
        snprintf(text, NUMBER_BYTES, "%" PRIu64 " min %" PRIu64 " s", s / 60, s % 60);
    return text;
}

/* ---- telling ---- */

bool waits_text(const struct ownership_part *st, uint32_t partition_id, char *text, size_t size)
{
    char time[NUMBER_BYTES];
    uint32_t node = st->ownership->entries[partition_id].node;
    if (waits_has_holder(st)) {
        snprintf(text, size,
                 "node %s waits for an earlier run of its name, which may be alive "
                 "at %.80s, for at most %s. Stop that run or, if it is gone permanently, run "
                 "`troupe evict %s`",
                 st->self->config.name, st->holder.address,
                 duration(time, waits_holder_left_ms(st)), st->self->config.name);
        return true;
    }
    const char *owner = awaited__owner(st, partition_id);
    if (owner != NULL) {
        snprintf(text, size,
                 "node %s has exited, and its crash recovery has yet to write the unsaved changes "
                 "of the entity's partition. Retry later; `troupe status` shows the cause",
                 owner);
        return true;
    }
    if (ownership_is_held(st->ownership, partition_id) || !waits_is_silent(st, node))
        return false;
    const struct node_info *n = members_node(st->members, node);
    snprintf(text, size,
             "the entity is owned by node %s, at %.80s, which is unresponsive but "
             "may serve it without the store for at most %s more. Restart that node or, if it is "
             "gone permanently, run `troupe evict %s`",
             n->name, n->address, duration(time, waits_left_ms(st, node)), n->name);
    return true;
}

static void tell(struct ownership_part *st, uint32_t node)
{
    struct node_info *n = members_node(st->members, node);
    char partitions[NUMBER_BYTES], left[NUMBER_BYTES], what[STORE_NAME_BYTES_MAX + 200];
    uint32_t waiting = waits_partitions(st, node);
    if (waiting == 0)
        return;
    n->wait_told_ns = st->fx->now.mono_ns;
    snprintf(what, sizeof what,
             "restart it; if it is gone permanently: troupe evict %s; after a restore: stop all "
             "nodes, run troupe-node recover",
             n->name);
    log_add(st->fx, RUNTIME_WARN, "partitions are waiting for an unresponsive node", "node",
            n->name, "address", n->address, "partitions", log_number(partitions, waiting),
            "for_at_most_ms", log_number(left, waits_left_ms(st, node)), "do", what, NULL);
}

static bool is_due(const struct ownership_part *st, uint64_t told_ns)
{
    return told_ns == 0 || st->fx->now.mono_ns - told_ns >= TELL_AGAIN_MS * NS_PER_MS;
}

void waits__rows_seen(struct ownership_part *st)
{
    const struct members *m = st->members;
    for (uint32_t i = 0; st->members->map_known && i < m->nodes.n; i++) {
        if (!waits_is_silent(st, i))
            m->nodes.all[i]->wait_told_ns = 0;
        else if (is_due(st, m->nodes.all[i]->wait_told_ns))
            tell(st, i);
    }
}

void waits__holder_seen(struct ownership_part *st, const struct store_node *holder,
                        uint64_t until_ns)
{
    char left[NUMBER_BYTES], what[STORE_NAME_BYTES_MAX + 200];
    bool first = st->holder.until_ns == 0;
    st->holder.until_ns = until_ns;
    snprintf(st->holder.address, sizeof st->holder.address, "%s", holder->addr);
    if (!first && !is_due(st, st->holder.told_ns))
        return;
    st->holder.told_ns = st->fx->now.mono_ns;
    snprintf(what, sizeof what,
             "stop it; if it is gone permanently: troupe evict %s; after a restore: stop all "
             "nodes, run troupe-node recover",
             st->self->config.name);
    log_add(st->fx, RUNTIME_WARN,
            "the name is held by another run; checking whether it is still alive", "name",
            st->self->config.name, "address", holder->addr, "for_at_most_ms",
            log_number(left, left_ms(st, until_ns)), "do", what, NULL);
}
