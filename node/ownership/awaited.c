/* Partitions whose owner has ended, and which its crash recovery holds until it has written the
 * trail (docs/internals/ownership.md). The claimant keeps asking the store.
 *
 * The wait has no time limit while the recovery is alive; an operator can end it. A recovery counts
 * as dead when its hold stays unchanged although the store keeps answering. A partition that is
 * taken without its records may lack acknowledged changes, which is reported. */
#include <stdio.h>
#include <stdlib.h>

#include "node/ownership/ownership_impl.h"

enum {
    HOLD_TTL_MS = 20000,
    GAP_MS_MAX = 1000, /* of the time between two answers, so much counts */
    AGAIN_MS_MIN = 20,
    AGAIN_MS_MAX = 400,
    LOSS_SAME_MS = 60000,  /* claims that follow each other so closely count as one loss */
    LOST_RANGES_MAX = 128, /* in a line of the log */
};

struct awaited {
    uint64_t epoch; /* of the owner that has ended; 0: the partition is not waited for */
    uint64_t seen_ns, waited_ns;
    uint64_t hold, hold_ns; /* see store_awaited; waited_ns when it last changed */
    bool abandoned;         /* by an operator */
    uint32_t owner;         /* index into the table of nodes, or NODE_NONE */
};

static const struct awaited *find(const struct ownership_part *st, uint32_t partition_id)
{
    return st->awaited != NULL && st->awaited[partition_id].epoch != 0 ? &st->awaited[partition_id]
                                                                       : NULL;
}

static const char *name_of(const struct ownership_part *st, uint32_t node)
{
    const struct node_info *n = members_node(st->members, node);
    return n == NULL ? "" : n->name;
}

/* ---- waiting ---- */

bool awaited__note(struct ownership_part *st, const struct store_awaited *row)
{
    uint64_t now = st->fx->now.mono_ns;
    if (st->awaited == NULL)
        st->awaited = calloc(st->self->config.partitions, sizeof *st->awaited);
    if (st->awaited == NULL)
        return false;
    struct awaited *a = &st->awaited[row->partition_id];
    st->awaited_n += a->epoch == 0;
    if (a->epoch != row->epoch)
        *a = (struct awaited){.epoch = row->epoch, .seen_ns = now};
    uint64_t gap_ns = now - a->seen_ns;
    a->waited_ns += gap_ns < GAP_MS_MAX * NS_PER_MS ? gap_ns : GAP_MS_MAX * NS_PER_MS;
    a->seen_ns = now;
    a->owner = nodes_take(st->members, troupe_bytes_of(row->owner));
    if (row->hold != a->hold)
        a->hold_ns = a->waited_ns;
    a->hold = row->hold;

    uint64_t again_ms = a->waited_ns / NS_PER_MS / 8;
    again_ms = again_ms < AGAIN_MS_MIN ? AGAIN_MS_MIN : again_ms;
    uint64_t again_ns = now + (again_ms < AGAIN_MS_MAX ? again_ms : AGAIN_MS_MAX) * NS_PER_MS;
    st->awaited_again_ns = again_ns < st->awaited_again_ns ? again_ns : st->awaited_again_ns;
    return true;
}

void awaited__end(struct ownership_part *st, uint32_t partition_id)
{
    if (find(st, partition_id) == NULL)
        return;
    st->awaited[partition_id].epoch = 0;
    if (--st->awaited_n == 0)
        st->awaited_told = false;
}

void awaited__begin_anew(struct ownership_part *st)
{
    for (uint32_t partition_id = 0; st->awaited_n > 0 && partition_id < st->self->config.partitions;
         partition_id++)
        st->awaited[partition_id].waited_ns = st->awaited[partition_id].hold_ns = 0;
}

static bool is_overdue(const struct ownership_part *st, uint32_t partition_id)
{
    const struct awaited *a = find(st, partition_id);
    return a != NULL && (a->abandoned || a->waited_ns - a->hold_ns >= HOLD_TTL_MS * NS_PER_MS);
}

bool awaited__pick_overdue(struct ownership_part *st, store_partition_id *partition_ids, size_t *n)
{
    size_t overdue = 0;
    for (size_t i = 0; i < *n; i++)
        overdue += is_overdue(st, partition_ids[i]);
    if (overdue == 0)
        return false;
    overdue = 0;
    for (size_t i = 0; i < *n; i++) {
        if (is_overdue(st, partition_ids[i]))
            partition_ids[overdue++] = partition_ids[i];
        else
            ownership_retry(st->ownership, partition_ids[i]);
    }
    *n = overdue;
    return true;
}

static void log_waiting(struct ownership_part *st, uint32_t partition_id)
{
    char partitions[LOG_NUMBER_BYTES];
    st->awaited_told = true;
    log_add(st->fx, RUNTIME_WARN,
            "partitions are waiting for a crash recovery to write unsaved changes", "owner",
            awaited__owner(st, partition_id), "partitions", log_number(partitions, st->awaited_n),
            NULL);
}

void awaited__tick(struct ownership_part *st)
{
    if (st->fx->now.mono_ns < st->awaited_again_ns)
        return;
    st->awaited_again_ns = UINT64_MAX;
    for (uint32_t partition_id = 0; st->awaited_n > 0 && partition_id < st->self->config.partitions;
         partition_id++) {
        if (find(st, partition_id) == NULL)
            continue;
        review__one(st, partition_id, true);
        enum ownership_state state = st->ownership->entries[partition_id].state;
        if (state != OWNERSHIP_WANTED && state != OWNERSHIP_CLAIMING)
            awaited__end(st, partition_id);
        else if (!st->awaited_told)
            log_waiting(st, partition_id);
    }
    /* A new ring may take the partitions off the next claim, whose answer then sets no time. */
    if (st->awaited_n > 0)
        st->awaited_again_ns = st->fx->now.mono_ns + AGAIN_MS_MAX * NS_PER_MS;
}

const char *awaited__owner(const struct ownership_part *st, uint32_t partition_id)
{
    const struct awaited *a = find(st, partition_id);
    if (a == NULL)
        return NULL;
    return name_of(st, a->owner);
}

uint32_t claims_awaiting(const struct ownership_part *st, uint32_t node,
                         uint32_t *first_partition_id)
{
    uint32_t n = 0;
    for (uint32_t partition_id = 0; st->awaited_n > 0 && partition_id < st->self->config.partitions;
         partition_id++) {
        if (find(st, partition_id) != NULL && st->awaited[partition_id].owner == node && n++ == 0)
            *first_partition_id = partition_id;
    }
    return n;
}

uint32_t claims_abandon(struct ownership_part *st, const char *name)
{
    uint32_t n = 0;
    for (uint32_t partition_id = 0; st->awaited_n > 0 && partition_id < st->self->config.partitions;
         partition_id++) {
        if (find(st, partition_id) == NULL ||
            strcmp(name_of(st, st->awaited[partition_id].owner), name) != 0)
            continue;
        st->awaited[partition_id].abandoned = true;
        n++;
    }
    return n;
}

/* ---- losses ---- */

/* Partitions that one line of the log tells of. */
struct loss_line {
    const char *owner;
    bool abandoned;
    struct {
        uint32_t first, last;
    } ranges[LOST_RANGES_MAX];
    size_t ranges_n, n;
};

enum { WHICH_BYTES = LOST_RANGES_MAX * sizeof "4294967295-4294967295," + 2 * LOG_NUMBER_BYTES };

static void add_to_ranges(struct loss_line *line, uint32_t partition_id)
{
    line->n++;
    if (line->ranges_n > 0 && line->ranges[line->ranges_n - 1].last + 1 == partition_id) {
        line->ranges[line->ranges_n - 1].last = partition_id;
    } else if (line->ranges_n < LOST_RANGES_MAX) {
        line->ranges[line->ranges_n].first = partition_id;
        line->ranges[line->ranges_n++].last = partition_id;
    }
}

/* Writes "3,7-9,12 and 40 more". Returns text. */
static const char *which(char text[WHICH_BYTES], const struct loss_line *line)
{
    size_t len = 0, left = line->n;
    for (size_t i = 0; i < line->ranges_n; i++) {
        uint32_t first = line->ranges[i].first, last = line->ranges[i].last;
        len += (size_t)snprintf(text + len, WHICH_BYTES - len, "%s%u", i == 0 ? "" : ",", first);
        if (last > first)
            len += (size_t)snprintf(text + len, WHICH_BYTES - len, "-%u", last);
        left -= last - first + 1;
    }
    if (left > 0)
        snprintf(text + len, WHICH_BYTES - len, " and %zu more", left);
    return text;
}

static void log_loss(struct ownership_part *st, struct loss_line *line)
{
    char n[LOG_NUMBER_BYTES], partition_ids[WHICH_BYTES];
    if (line->n == 0)
        return;
    log_add(st->fx, RUNTIME_ERROR,
            "partitions were taken over before their crash recovery finished: unsaved changes may "
            "be lost",
            "why", line->abandoned ? "an operator abandoned them" : "the recovery has died",
            "owner", line->owner, "partitions", log_number(n, line->n), "which",
            which(partition_ids, line), NULL);
    line->ranges_n = line->n = 0;
}

static bool is_lost(const struct ownership_part *st, const struct store_claimed *c)
{
    /* An evicted owner that gets its partition back has everything in memory. */
    return is_overdue(st, c->partition_id) && claims__had_other_owner(st, c);
}

static void count_loss(struct hold_losses *all, uint32_t partition_id, const struct loss_line *line,
                       uint64_t wall_ms)
{
    struct hold_loss *l = all->latest, *end = l + all->n;
    while (l < end && (strcmp(l->owner, line->owner) != 0 || l->abandoned != line->abandoned ||
                       wall_ms > l->wall_ms + LOSS_SAME_MS))
        l++;
    if (l == end) {
        if (all->n == HOLD_LOSSES_MAX)
            memmove(all->latest, all->latest + 1, --all->n * sizeof *l);
        l = &all->latest[all->n++];
        *l = (struct hold_loss){.first_partition_id = partition_id, .abandoned = line->abandoned};
        snprintf(l->owner, sizeof l->owner, "%s", line->owner);
    }
    l->partitions++;
    l->wall_ms = wall_ms;
    all->partitions++;
}

/* Adds the partition to the line. False: it is of another owner than those before. */
static bool add_loss(struct ownership_part *st, struct loss_line *line, uint32_t partition_id)
{
    const char *owner = awaited__owner(st, partition_id);
    if (line->n > 0 && strcmp(line->owner, owner) != 0)
        return false;
    line->owner = owner;
    line->abandoned = st->awaited[partition_id].abandoned;
    add_to_ranges(line, partition_id);
    count_loss(&st->losses, partition_id, line, st->fx->now.wall_ms);
    return true;
}

void awaited__tell_losses(struct ownership_part *st, const struct store_claim *claim)
{
    bool told[CLAIM_PARTITION_IDS_MAX] = {0};
    struct loss_line line = {.owner = ""};
    INVARIANT(claim->claimed_n <= CLAIM_PARTITION_IDS_MAX);
    for (bool more = true; more;) {
        more = false;
        for (size_t i = 0; i < claim->claimed_n; i++) {
            if (told[i] || !is_lost(st, &claim->claimed[i]))
                continue;
            told[i] = add_loss(st, &line, claim->claimed[i].partition_id);
            more |= !told[i];
        }
        log_loss(st, &line);
    }
}

void claims_stats(const struct ownership_part *st, struct runtime_stats *stats)
{
    stats->holds.partitions_awaited = st->awaited_n;
    stats->holds.losses = &st->losses;
}
