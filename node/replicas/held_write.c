/* A backup writes what it holds, in the name of the owner's run (node/rescue). A record is freed
 * when the store has it, or says that the partition has another epoch.
 *
 * Several rounds are under way side by side, and each partition is concluded by itself: a row that
 * somebody has locked holds up only its own partition. */
#include <stdlib.h>

#include "node/replicas/held_impl.h"
#include "node/rescue/rescue.h"

enum {
    ROUNDS_MAX = 64,
    ROUND_BYTES_MAX = 8 << 20, /* reached by the backup partition that exceeds it */
    ROUNDS_BYTES_MAX = 2 * ROUND_BYTES_MAX,
    REFUSED_MS = 1000, /* before rows that the store has refused are written again */
    NO_MEMORY_MS = 100,
    TOLD_MS = 60000,
};

struct round {
    struct list link;
    struct held *h;
    struct backup_source *source;
    struct rescue *rescue;
    struct store_callback callback;
    uint64_t bytes;
};

static void leave_round(struct held *h, struct backup_partition *g)
{
    h->state->rounds_bytes -= g->round_bytes;
    g->round_bytes = 0;
    g->round = NULL;
}

static void close_round(struct held *h, struct round *round)
{
    struct list *partitions = &round->source->partitions;
    for (struct list *l = partitions->next; l != partitions; l = l->next) {
        struct backup_partition *g = LIST_ENTRY(l, struct backup_partition, link);
        if (g->round == round) {
            leave_round(h, g);
            g->due = true;
        }
    }
    round->source->rounds_n--;
    h->state->rounds_n--;
    list_remove(&round->link);
    rescue_close(round->rescue);
    free(round);
}

void held__close_rounds(struct held *h)
{
    for (struct list *l; (l = list_pop(&h->state->rounds)) != NULL;)
        close_round(h, LIST_ENTRY(l, struct round, link));
}

/* ---- outcomes ---- */

static bool is_in_round(const struct held_record *r, uint64_t unused)
{
    return r->in_round;
}

static void note_failure(struct held *h, const struct round *round, struct backup_partition *g)
{
    char pid[LOG_NUMBER_BYTES];
    uint64_t now = h->fx->now.mono_ns, *told_ns = &h->state->failed_told_ns;
    g->retry_ns = now + REFUSED_MS * NS_PER_MS;
    if (*told_ns != 0 && now - *told_ns < TOLD_MS * NS_PER_MS)
        return;
    *told_ns = now;
    log_add(h->fx, RUNTIME_WARN, "cannot write some copies of another node's changes to the store",
            "owner", round->source->name, "partition", log_number(pid, g->pid), "error",
            rescue_errmsg(round->rescue), NULL);
}

static void note_gaps(struct held *h, const struct round *round, uint64_t gaps_n)
{
    char entities[LOG_NUMBER_BYTES];
    h->state->gaps += gaps_n;
    log_add(
        h->fx, RUNTIME_ERROR,
        "discarded copies of another node's changes: the store has lost commits that they build on",
        "owner", round->source->name, "entities", log_number(entities, gaps_n), NULL);
}

static void conclude(struct held *h, struct round *round)
{
    size_t n = 0;
    uint64_t gaps_n = 0;
    const struct rescue_partition *all = rescue_partitions(round->rescue, &n);
    for (const struct rescue_partition *p = all; p < all + n; p++) {
        struct backup_partition *g = held__partition(h, round->source, p->pid, p->epoch);
        if (p->outcome == RESCUE_PENDING || g == NULL || g->round != round)
            continue;
        leave_round(h, g);
        uint32_t written_n = p->outcome == RESCUE_FENCED ? 0 : p->written_n - p->gaps_n;
        gaps_n += p->gaps_n;
        h->state->rescued += written_n;
        round->source->untold_rows += written_n;
        g->failed = p->outcome == RESCUE_FAILED;
        if (g->failed)
            note_failure(h, round, g);
        else
            held__free_if(h, g, p->outcome == RESCUE_FENCED ? NULL : is_in_round, 0);
        held__look_in(h, 0);
    }
    if (gaps_n > 0)
        note_gaps(h, round, gaps_n);
    if (rescue_is_done(round->rescue)) {
        close_round(h, round);
        held__look_in(h, 0);
    }
}

static void answered(void *owner, struct store_request *request)
{
    struct round *round = owner;
    rescue_answer(round->rescue, request, round->h->fx->now.mono_ns);
    snprintf(round->source->obstacle, sizeof round->source->obstacle, "%s",
             rescue_obstacle(round->rescue));
    conclude(round->h, round);
}

void held__drive_rounds(struct held *h)
{
    struct list *rounds = &h->state->rounds;
    for (struct list *l = rounds->next, *next; l != rounds; l = next) {
        struct round *round = LIST_ENTRY(l, struct round, link);
        next = l->next;
        for (struct store_request *r; (r = rescue_next(round->rescue, h->fx->now.mono_ns)) != NULL;)
            effects_submit(h->fx, r, &round->callback);
        if (rescue_is_done(round->rescue))
            conclude(h, round);
    }
}

uint64_t held__rounds_next_ns(const struct held *h)
{
    const struct list *rounds = &h->state->rounds;
    uint64_t next = UINT64_MAX;
    for (struct list *l = rounds->next; l != rounds; l = l->next) {
        uint64_t at_ns = rescue_deadline(LIST_ENTRY(l, struct round, link)->rescue);
        next = at_ns < next ? at_ns : next;
    }
    return next;
}

/* ---- beginning ---- */

static const char *why_written(const struct held *h, const struct backup_source *w)
{
    return h->state->leaseless  ? "this node has lost its lease"
           : w->gone            ? "the owner has exited"
           : w->doubted         ? "the owner may have exited"
           : h->state->stopping ? "this node is stopping or draining"
                                : "the store may be missing them";
}

static struct round *open_round(struct held *h, struct backup_source *w)
{
    struct round *round = malloc(sizeof *round);
    struct rescue *rescue = rescue_open(&(struct rescue_options){
        .name = w->name,
        .generation = w->generation,
        .mark_secret = name_text_hash(troupe_bytes_of(h->self->cluster_uid)),
        .rows_max = h->self->config.save_rows_max,
        .bytes_max = h->self->config.save_bytes_max,
    });
    if (round == NULL || rescue == NULL) {
        free(round);
        rescue_close(rescue);
        return NULL;
    }
    *round = (struct round){.h = h, .source = w, .rescue = rescue, .callback = {answered, round}};
    list_push(&h->state->rounds, &round->link);
    w->rounds_n++;
    w->untold_why = why_written(h, w);
    h->state->rounds_n++;
    return round;
}

/* Returns false without memory. */
static bool add(struct held *h, struct round *round, struct backup_partition *g)
{
    g->round = round;
    g->due = false;
    for (uint32_t i = 0; i <= g->mask; i++) {
        for (struct held_record *r = g->buckets[i]; r != NULL; r = r->next) {
            struct record record;
            struct troupe_bytes bytes = record_chain_read(&r->chain, r->bytes, &record);
            if (rescue_add_under(round->rescue, &record, bytes, record.epoch) != 0)
                return false;
            r->in_round = true;
            g->round_bytes += r->chain.len;
            round->bytes += r->chain.len;
            h->state->rounds_bytes += r->chain.len;
        }
    }
    return true;
}

static bool is_to_write(const struct held *h, const struct backup_partition *g)
{
    const struct held_state *s = h->state;
    if (g->count == 0 || g->round != NULL)
        return false;
    if (s->stopping)
        return !held__is_left_to_owner(g);
    return g->due || g->source->doubted || g->epoch <= s->partitions[g->pid].sealed;
}

/* A rescue takes one epoch of a partition. */
static bool has_partition(const struct held *h, const struct round *round, uint32_t pid)
{
    const struct backup_partition *g = h->state->partitions[pid].epochs;
    while (g != NULL && g->round != round)
        g = g->next;
    return g != NULL;
}

/* A backup partition that finds no round now is looked at again when one has an outcome. */
static void begin_rounds_of(struct held *h, struct backup_source *w)
{
    struct held_state *s = h->state;
    struct round *round = NULL;
    for (struct list *l = w->partitions.next; l != &w->partitions; l = l->next) {
        struct backup_partition *g = LIST_ENTRY(l, struct backup_partition, link);
        if (!is_to_write(h, g) || (round != NULL && has_partition(h, round, g->pid)))
            continue;
        if (h->fx->now.mono_ns < g->retry_ns) {
            held__look_in(h, REFUSED_MS);
            continue;
        }
        if (round == NULL || round->bytes >= ROUND_BYTES_MAX) {
            if (s->rounds_n >= ROUNDS_MAX || s->rounds_bytes >= ROUNDS_BYTES_MAX)
                return;
            round = open_round(h, w);
        }
        if (round == NULL || !add(h, round, g)) {
            if (round != NULL)
                close_round(h, round);
            held__look_in(h, NO_MEMORY_MS);
            return;
        }
    }
}

void held__begin_rounds(struct held *h)
{
    struct list *sources = &h->state->sources;
    for (struct list *l = sources->next; l != sources; l = l->next)
        begin_rounds_of(h, LIST_ENTRY(l, struct backup_source, link));
}
