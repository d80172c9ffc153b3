/* Which run is the backup of which partition.
 *
 *   NONE ── the store says that the row names it ──▶ COUNTS ──▶ ENDING ── all is saved ──▶ NONE
 *
 * A pair ends when its backup has ended or sealed, when the ring names another one, when the store
 * has failed over, and when the node stops. The row is changed only in phase NONE, in which the
 * store has all that any backup has confirmed; so it does not matter what becomes of a request
 * whose outcome is unknown, and the next one has a higher number. */
#include <stdlib.h>

#include "node/replicas/replicas_impl.h"

enum {
    REVIEW_MS = 1000,
    ENDING_MS = 20, /* between two looks whether pairs have ended */
    STOP_FAILURES_MAX = 3,
};

/* ---- phases ---- */

static void set_named(struct pairs *ps, struct pair *p, bool named)
{
    ps->named_n += (uint32_t)named - p->named;
    p->named = named;
}

static void begin(struct replicas *r, uint32_t pid, struct line *line)
{
    struct pair *p = &r->pairs->all[pid];
    INVARIANT(p->phase == PAIR_NONE && p->line == NULL);
    set_named(r->pairs, p, true);
    p->phase = PAIR_COUNTS;
    p->line = line;
    line->pairs_n++;
    r->pairs->counting_n++;
    copies_pair(r->entities, pid, &line->queue);
}

static void end(struct replicas *r, uint32_t pid)
{
    struct pair *p = &r->pairs->all[pid];
    if (p->phase != PAIR_COUNTS)
        return;
    p->phase = PAIR_ENDING;
    r->pairs->counting_n--;
    r->pairs->ending_n++;
    copies_unpair(r->entities, pid, FALLBACK_UNPAIRED);
}

static void let_go(struct pairs *ps, struct pair *p)
{
    if (p->phase != PAIR_ENDING)
        return;
    p->phase = PAIR_NONE;
    p->line->pairs_n--;
    p->line = NULL;
    ps->ending_n--;
}

/* As end, for a reason that people want to know of. */
static void end_early(struct replicas *r, uint32_t pid)
{
    struct pair *p = &r->pairs->all[pid];
    if (p->phase == PAIR_COUNTS)
        p->line->ended_n++;
    end(r, pid);
}

void pairs__sealed(struct replicas *r, const struct line *line, uint32_t pid, uint64_t epoch)
{
    if (pid >= r->self->config.partitions)
        return;
    struct pair *p = &r->pairs->all[pid];
    if (p->line != line || epoch < p->epoch)
        return;
    p->sealed = line->serial;
    end_early(r, pid);
    r->pairs->review_ns = r->fx->now.mono_ns;
}

/* ---- pairs that must not count any more ---- */

/* Returns whether the node is about to end its lease. A row that still named a backup then would
 * make the next owner wait for that backup, or report a loss. */
static bool is_leaving(const struct replicas *r)
{
    return r->self->phase == RUNTIME_STOPPING ||
           (r->self->phase == RUNTIME_SERVING && r->members->isolated);
}

static struct seen look(const struct replicas *r)
{
    return (struct seen){.changes_n = r->ownership->changes_n,
                         .rings = r->members->rings,
                         .timeline_ns = r->self->timeline_ns,
                         .generation = r->self->generation,
                         .phase = r->self->phase,
                         .leaving = is_leaving(r)};
}

static uint64_t own_epoch(const struct replicas *r, uint32_t pid)
{
    return ownership_is_held(r->ownership, pid) ? r->ownership->entries[pid].epoch : 0;
}

static void check_one(struct replicas *r, uint32_t pid, bool failed_over)
{
    struct pairs *ps = r->pairs;
    struct pair *p = &ps->all[pid];
    if (p->epoch != own_epoch(r, pid)) { /* the row names no backup under a new epoch */
        end(r, pid);
        let_go(ps, p);
        set_named(ps, p, false);
        *p = (struct pair){.epoch = own_epoch(r, pid)};
    }
    if (failed_over && p->epoch != 0) /* the row may be as it was at any time before */
        set_named(ps, p, true);
    if (is_leaving(r))
        end(r, pid);
    else if (failed_over || (p->line != NULL && p->line->gone))
        end_early(r, pid);
}

void pairs__check(struct replicas *r)
{
    struct pairs *ps = r->pairs;
    struct seen now = look(r);
    if (!lines__mark_gone(r) && memcmp(&now, &ps->seen, sizeof now) == 0)
        return;
    for (uint32_t pid = 0; pid < r->self->config.partitions; pid++)
        check_one(r, pid, now.timeline_ns != ps->seen.timeline_ns);
    if (now.phase != ps->seen.phase)
        ps->slot.retry_ns = 0;
    ps->seen = now;
    ps->review_ns = r->fx->now.mono_ns;
}

/* ---- the store's word ---- */

/* An answer of a server that has been succeeded is an error by now: node/ownership/server.c. */
static void answered(void *owner, struct store_slot *slot)
{
    struct replicas *r = owner;
    struct pairs *ps = r->pairs;
    const struct store_backup *b = &slot->request.u.backup;
    uint32_t paired_n = 0;
    pairs__check(r);
    ps->review_ns = r->fx->now.mono_ns;
    if (slot->request.error != 0) {
        ps->stop_failures += r->self->phase == RUNTIME_STOPPING;
        slot_failed(r->fx, slot);
        return;
    }
    slot_worked(slot);
    struct line *line = lines__find(r, ps->asked_serial);
    for (size_t i = 0; i < b->partitions_n; i++) {
        struct pair *p = &ps->all[b->partitions[i].pid];
        if (p->epoch != b->partitions[i].epoch)
            continue;
        if (b->what == STORE_BACKUP_CLEAR) {
            set_named(ps, p, false);
        } else if (!b->done[i]) {
            p->retry_ns = r->fx->now.mono_ns + REVIEW_MS * NS_PER_MS;
        } else if (line != NULL && !is_leaving(r)) {
            begin(r, b->partitions[i].pid, line);
            paired_n++;
        }
    }
    char number[LOG_NUMBER_BYTES];
    if (paired_n > 0)
        log_add(r->fx, RUNTIME_INFO, "partitions have a backup", "backup", ps->asked_name,
                "partitions", log_number(number, paired_n), NULL);
}

/* Pairs the first n of `asked` with the line's run; with NULL, clears them. */
static void ask(struct replicas *r, const struct line *line, size_t n)
{
    struct pairs *ps = r->pairs;
    for (size_t i = 0; i < n; i++)
        set_named(ps, &ps->all[ps->asked[i].pid], true);
    arena_reset(&ps->slot.arena);
    struct store_backup *b = &ps->slot.request.u.backup;
    *b = (struct store_backup){.name = r->self->config.name,
                               .generation = r->self->generation,
                               .what = line == NULL ? STORE_BACKUP_CLEAR : STORE_BACKUP_PAIR,
                               .number = ++ps->number,
                               .partitions = ps->asked,
                               .partitions_n = n};
    ps->asked_serial = 0;
    if (line != NULL) {
        memcpy(ps->asked_name, line->name, sizeof ps->asked_name);
        ps->asked_serial = line->serial;
        b->backup = ps->asked_name;
        b->backup_generation = line->generation;
    }
    slot_submit(r->fx, &ps->slot, STORE_BACKUP);
}

/* ---- the pairs that there should be ---- */

/* Returns the line to the backup that the partition should have; NULL: none. One that is about to
 * move keeps what it has. */
static struct line *proposed(struct replicas *r, uint32_t pid)
{
    const struct pair *p = &r->pairs->all[pid];
    uint32_t me = r->members->me, owner = members_owner(r->members, pid);
    uint32_t node = members_backup(r->members, pid);
    if (owner != me && p->phase == PAIR_COUNTS &&
        node_is_in_ring(members_node(r->members, p->line->node)))
        return p->line;
    if (node == me || node == NODE_NONE)
        node = owner;
    const struct node_info *n = node == me ? NULL : members_node(r->members, node);
    return n != NULL && node_is_in_ring(n) && n->peer[0] != '\0' ? lines__to(r, node) : NULL;
}

static bool can_pair(const struct replicas *r, const struct pair *p, const struct line *line)
{
    return line != NULL && line->greeted && p->sealed != line->serial &&
           r->fx->now.mono_ns >= p->retry_ns;
}

/* Returns whether a pair that counts is to make way. Not while no other one could be made, unless
 * its backup is about to leave. */
static bool is_outdated(const struct replicas *r, const struct pair *p, const struct line *line)
{
    return line != p->line && health_takes_writes(r->view) &&
           (can_pair(r, p, line) || !node_is_in_ring(members_node(r->members, p->line->node)));
}

/* Brings the pair on. Returns whether its row is to be changed now: to name the run of *with, or
 * nobody. */
static bool review_one(struct replicas *r, uint32_t pid, bool pairs, struct line **with)
{
    struct pair *p = &r->pairs->all[pid];
    struct line *line = pairs ? proposed(r, pid) : NULL;
    if (line != NULL)
        line->wanted_n++;
    if (p->phase == PAIR_COUNTS && pairs && is_outdated(r, p, line))
        end_early(r, pid);
    if (p->phase == PAIR_COUNTS || !copies_are_saved(r->entities, pid))
        return false;
    if (p->phase == PAIR_ENDING)
        lines__forget(p->line, pid, p->epoch);
    let_go(r->pairs, p);
    if (pairs)
        copies_unpair(r->entities, pid, line == NULL ? FALLBACK_ALONE : FALLBACK_UNPAIRED);
    *with = can_pair(r, p, line) ? line : NULL;
    if (is_leaving(r))
        return p->named;
    return pairs && ownership_is_owned(r->ownership, pid) && (*with != NULL || p->named);
}

/* Tells of the pairs that have ended, and frees the lines that are of no use any more. */
static void tidy_lines(struct replicas *r, bool pairs)
{
    struct list *all = &r->pairs->lines;
    for (struct list *l = all->next, *next; l != all; l = next) {
        struct line *line = LIST_ENTRY(l, struct line, link);
        char number[LOG_NUMBER_BYTES];
        next = l->next;
        if (line->ended_n > 0)
            log_add(r->fx, RUNTIME_INFO, "partitions are changing their backup: saving its records",
                    "backup", line->name, "why",
                    line->gone
                        ? "its run has ended"
                        : "it is stopping, the ring chose another node, or the store failed over",
                    "partitions", log_number(number, line->ended_n), NULL);
        bool tells = line->tell_ns != UINT64_MAX && line->queue.closed == FALLBACKS;
        bool idle = line->gone || (pairs && line->wanted_n == 0 && !tells);
        line->ended_n = line->wanted_n = 0;
        if (idle && line->pairs_n == 0)
            lines__free(line);
    }
}

static bool may_ask(const struct replicas *r)
{
    return slot_is_free(r->fx, &r->pairs->slot) && r->lease->held &&
           r->pairs->stop_failures < STOP_FAILURES_MAX;
}

static void review(struct replicas *r)
{
    struct pairs *ps = r->pairs;
    bool pairs = r->self->phase == RUNTIME_SERVING && members_ring_is_settled(r->members) &&
                 r->members->rings > 0 && !is_leaving(r);
    bool asks = may_ask(r);
    struct line *first = NULL, *with = NULL;
    size_t n = 0;
    for (uint32_t pid = 0; pid < r->self->config.partitions; pid++) {
        if (ps->all[pid].epoch == 0 || !review_one(r, pid, pairs, &with) || !asks)
            continue;
        first = n == 0 ? with : first;
        if (with == first)
            ps->asked[n++] = (struct store_backed){.pid = pid, .epoch = ps->all[pid].epoch};
    }
    if (n > 0)
        ask(r, first, n);
    tidy_lines(r, pairs);
    uint64_t now = r->fx->now.mono_ns;
    bool soon = ps->ending_n > 0 || is_leaving(r);
    ps->review_ns = now + (soon ? ENDING_MS : REVIEW_MS) * NS_PER_MS;
    if (ps->slot.retry_ns > now && ps->slot.retry_ns < ps->review_ns)
        ps->review_ns = ps->slot.retry_ns;
}

/* ---- driving ---- */

struct pairs *pairs__new(struct replicas *r)
{
    uint32_t n = r->self->config.partitions;
    struct pairs *ps = calloc(1, sizeof *ps + n * sizeof ps->all[0]);
    struct store_backed *asked = calloc(n, sizeof *asked);
    if (ps == NULL || asked == NULL) {
        free(ps);
        free(asked);
        return NULL;
    }
    ps->asked = asked;
    ps->seen.timeline_ns = r->self->timeline_ns;
    list_init(&ps->lines);
    list_init(&ps->spare);
    slot_init(&ps->slot, answered, r);
    return ps;
}

void pairs__tick(struct replicas *r)
{
    pairs__check(r);
    if (r->fx->now.mono_ns >= r->pairs->review_ns)
        review(r);
}

uint64_t pairs__next_ns(const struct replicas *r)
{
    return r->pairs->review_ns;
}

bool pairs__are_to_clear(const struct replicas *r)
{
    return r->pairs->named_n > 0 && r->lease->held && r->pairs->stop_failures < STOP_FAILURES_MAX;
}
