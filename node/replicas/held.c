/* When a backup acts: it watches its sources, its own node, and the age of its records. See held.h.
 *
 * The owner's word that a version is saved can get lost, and a late Copy can bring a freed record
 * back. So a record that has stayed for long is written, too: the store's answer frees it. */
#include <stdlib.h>

#include "node/replicas/held_impl.h"

enum {
    OLD_MS = 60000,
    TELL_MS = 10000,
    SWEEP_MS = 1000,
    SWEEP_SLICES = 32, /* so many sweeps get through all partitions */
};

static void free_source(struct held *h, struct backup_source *w)
{
    for (struct list *l; (l = list_pop(&w->partitions)) != NULL;)
        held__free_partition(h, LIST_ENTRY(l, struct backup_partition, link));
    INVARIANT(w->records == 0 && w->bytes == 0 && w->rounds_n == 0);
    list_remove(&w->link);
    free(w);
}

void held_close(struct held *h)
{
    struct held_state *s = h->state;
    if (s == NULL)
        return;
    held__close_rounds(h);
    for (struct list *l; (l = list_pop(&s->sources)) != NULL;)
        free_source(h, LIST_ENTRY(l, struct backup_source, link));
    arena_close(&s->map.arena);
    arena_close(&s->release.arena);
    free(s->partitions);
    free(s);
    h->state = NULL;
}

/* ---- watching ---- */

/* An owner that is suspected, but lives, has its copies written as they come: a line sums them up.
 */
static void tell_written(struct held *h, struct backup_source *w)
{
    char generation[LOG_NUMBER_BYTES], rows[LOG_NUMBER_BYTES];
    bool is_last = w->gone || h->state->stopping;
    if (w->untold_rows == 0 || w->rounds_n > 0 || (!is_last && h->fx->now.mono_ns < w->tell_ns))
        return;
    log_add(h->fx, RUNTIME_INFO, "wrote copies of another node's changes to the store", "owner",
            w->name, "generation", log_number(generation, w->generation), "rows",
            log_number(rows, w->untold_rows), "why", w->untold_why, NULL);
    w->untold_rows = 0;
    w->tell_ns = h->fx->now.mono_ns + TELL_MS * NS_PER_MS;
}

static void watch_source(struct held *h, struct backup_source *w)
{
    const struct node_info *n = members_node(h->members, w->node);
    bool gone = n == NULL || !n->row_active || n->row_generation != w->generation ||
                strcmp(n->name, w->name) != 0;
    bool doubted = gone || n->suspect || n->state == GOSSIP_DEAD || n->without_lease ||
                   n->generation > w->generation;
    if (doubted && !w->doubted)
        held__look_in(h, 0);
    h->state->want_map |= gone && !w->gone;
    w->doubted = doubted;
    w->gone = gone;
    tell_written(h, w);
    if (gone && w->records == 0 && w->rounds_n == 0)
        free_source(h, w);
}

/* Has everything written now, also what the store has refused before. */
static void make_all_due(struct held *h)
{
    for (uint32_t pid = 0; pid < h->self->config.partitions; pid++) {
        for (struct backup_partition *g = h->state->partitions[pid].epochs; g != NULL;
             g = g->next) {
            g->due = true;
            g->failed = false;
            g->retry_ns = 0;
        }
    }
    held__look_in(h, 0);
}

static void watch_node(struct held *h)
{
    struct held_state *s = h->state;
    if (!s->stopping && (h->self->draining || h->self->phase >= RUNTIME_STOPPING)) {
        s->stopping = s->want_map = true;
        s->map.retry_ns = 0;
        make_all_due(h);
    }
    /* No claim waits for a run that was evicted: it writes at once, while that may still count. */
    if (!h->lease->held && !s->leaseless) {
        held__drop_releases(h);
        make_all_due(h);
    }
    s->leaseless = !h->lease->held;
    s->want_map |= s->waits_for_us_n != h->ownership_part->waits_for_us_n ||
                   s->timeline_ns != h->self->timeline_ns;
    s->waits_for_us_n = h->ownership_part->waits_for_us_n;
    s->timeline_ns = h->self->timeline_ns;
}

static bool has_old(const struct held *h, const struct backup_partition *g)
{
    for (uint32_t i = 0; i <= g->mask; i++) {
        for (const struct held_record *r = g->buckets[i]; r != NULL; r = r->next) {
            if (h->fx->now.mono_ns - r->came_ns >= OLD_MS * NS_PER_MS)
                return true;
        }
    }
    return false;
}

static void sweep(struct held *h)
{
    struct held_state *s = h->state;
    uint32_t partitions = h->self->config.partitions;
    s->sweep_ns = h->fx->now.mono_ns + SWEEP_MS * NS_PER_MS;
    for (uint32_t i = 0; i < partitions / SWEEP_SLICES; i++) {
        s->sweep_pid = (s->sweep_pid + 1) % partitions;
        for (struct backup_partition *g = s->partitions[s->sweep_pid].epochs, *next; g != NULL;
             g = next) {
            next = g->next;
            if (g->round == NULL && g->count == 0) {
                held__free_partition(h, g);
            } else if (g->round == NULL && has_old(h, g)) {
                g->due = true;
                held__look_in(h, 0);
            }
        }
    }
}

/* ---- driving ---- */

static bool has_ended(const struct held *h)
{
    return h->self->phase == RUNTIME_STOPPED || h->self->phase == RUNTIME_FAILED;
}

void held_tick(struct held *h)
{
    if (has_ended(h) || (h->state == NULL && h->ownership_part->waits_for_us_n == 0) ||
        !held__open(h))
        return;
    struct held_state *s = h->state;
    bool was_busy = s->stopping && held_is_busy(h);
    if (s->map.done == NULL)
        held__init_slots(h);
    watch_node(h);
    for (struct list *l = s->sources.next, *next; l != &s->sources; l = next) {
        next = l->next;
        watch_source(h, LIST_ENTRY(l, struct backup_source, link));
    }
    if (s->bytes > 0 && h->fx->now.mono_ns >= s->sweep_ns)
        sweep(h);
    held__read_map(h);
    if (h->fx->now.mono_ns >= s->look_ns) {
        s->look_ns = UINT64_MAX;
        held__begin_rounds(h);
        held__release(h);
    }
    held__drive_rounds(h);
    if (was_busy && !held_is_busy(h)) /* wakes the node, whose stop can go on */
        held__look_in(h, 0);
}

uint64_t held_next_ns(const struct held *h)
{
    const struct held_state *s = h->state;
    if (s == NULL || has_ended(h))
        return UINT64_MAX;
    uint64_t times[] = {
        s->look_ns,
        s->bytes > 0 ? s->sweep_ns : UINT64_MAX,
        held__map_next_ns(h),
        held__rounds_next_ns(h),
    };
    uint64_t next = UINT64_MAX;
    for (size_t i = 0; i < sizeof times / sizeof times[0]; i++)
        next = times[i] < next ? times[i] : next;
    return next;
}

static bool has_unwritten(const struct held *h)
{
    for (uint32_t pid = 0; h->state->records > 0 && pid < h->self->config.partitions; pid++) {
        for (const struct backup_partition *g = h->state->partitions[pid].epochs; g != NULL;
             g = g->next) {
            if (g->count > 0 && !held__is_left_to_owner(g))
                return true;
        }
    }
    return false;
}

bool held_is_busy(const struct held *h)
{
    const struct held_state *s = h->state;
    return s != NULL && (!s->stopping || s->want_map || s->map.out || s->release.out ||
                         s->releases_n > 0 || s->rounds_n > 0 || has_unwritten(h));
}

bool held_has_last_copies(const struct held *h)
{
    if (h->state == NULL)
        return false;
    for (struct list *l = h->state->sources.next; l != &h->state->sources; l = l->next) {
        const struct backup_source *w = LIST_ENTRY(l, struct backup_source, link);
        const struct node_info *n = members_node(h->members, w->node);
        bool running = !w->gone && n != NULL && (n->link.reachable || n->link.cut);
        if (w->records > 0 && !running)
            return true;
    }
    return false;
}

/* ---- figures ---- */

void held_stats(const struct held *h, struct runtime_stats *stats)
{
    const struct held_state *s = h->state;
    stats->copies.held_bytes_max = h->self->config.copies_bytes_max;
    if (s == NULL)
        return;
    stats->copies.held = s->records;
    stats->copies.held_bytes = s->bytes;
    stats->copies.no_room = s->no_room;
    stats->copies.rescued = s->rescued;
    stats->entries.gaps += s->gaps;
    stats->copies.held_orphaned = 0;
    for (struct list *l = s->sources.next; l != &s->sources; l = l->next) {
        const struct backup_source *w = LIST_ENTRY(l, struct backup_source, link);
        stats->copies.held_orphaned += w->gone ? w->records : 0;
    }
}

const char *held_obstacle(const struct held *h, const char **owner)
{
    if (h->state == NULL)
        return NULL;
    for (struct list *l = h->state->sources.next; l != &h->state->sources; l = l->next) {
        const struct backup_source *w = LIST_ENTRY(l, struct backup_source, link);
        *owner = w->name;
        if (w->gone && w->records > 0 && w->obstacle[0] != '\0')
            return w->obstacle;
    }
    return NULL;
}

void held_of(const struct held *h, uint32_t node, uint64_t *records, uint64_t *bytes)
{
    const struct node_info *n = members_node(h->members, node);
    *records = *bytes = 0;
    if (h->state == NULL || n == NULL)
        return;
    for (struct list *l = h->state->sources.next; l != &h->state->sources; l = l->next) {
        const struct backup_source *w = LIST_ENTRY(l, struct backup_source, link);
        if (strcmp(w->name, n->name) == 0) {
            *records += w->records;
            *bytes += w->bytes;
        }
    }
}
