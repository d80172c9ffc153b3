/* The rounds of the backfill: see backfill_impl.h. A round begins when the registry, the code or
 * the node's partitions have changed, so an idle node hardly reads anything. */
#include "node/indexes/entity/backfill_impl.h"

enum {
    ROUND_REST_MS = 20,
    ROUND_IDLE_MS = 60000, /* also the longest pause before failed visits are repeated */
    SCANS_N = 4,
    JOBS_PER_INDEX = 1 + SCANS_N, /* a job for a barrier, and one for each kind of scan */
};

/* ---- when to work ---- */

static struct backfill_basis basis_of(const struct entities *es)
{
    return (struct backfill_basis){es->kinds->registry->revision, es->self->generation,
                                   es->self->server, es->self->timeline_ns};
}

static bool has_same_basis(const struct entities *es)
{
    struct backfill_basis now = basis_of(es);
    return memcmp(&now, &es->backfill->basis, sizeof now) == 0;
}

static bool needs_round(const struct entities *es)
{
    return es->backfill->is_wanted || !has_same_basis(es) ||
           es->backfill->ownership_changes_n != es->ownership->changes_n;
}

/* A node that has not confirmed the registry could get a finished partition, and omit rows. */
static bool may_work(const struct entities *es)
{
    const struct index_registry *r = es->kinds->registry;
    return r->n > 0 && r->unconfirmed == NULL && es->self->phase == RUNTIME_SERVING;
}

bool backfill_is_busy(const struct entities *es)
{
    return may_work(es) && (es->backfill->is_in_round || needs_round(es));
}

uint64_t backfill__next_ns(const struct entities *es)
{
    const struct backfill *b = es->backfill;
    if (!may_work(es) || b->visits.are_out)
        return UINT64_MAX;
    uint64_t free_ns = slot_next_ns(es->fx, &b->slot, true);
    uint64_t due_ns = backfill_is_busy(es) ? b->rests_until_ns : b->due_ns;
    return free_ns > due_ns ? free_ns : due_ns;
}

void backfill__saved(struct entities *es, const struct entity *e)
{
    bool has_failed = false;
    if ((e->phase == ENTITY_ACTIVE || e->phase == ENTITY_STOPPING) &&
        visit__can_repair(&es->kinds->all[e->kind], e, &has_failed))
        es->backfill->is_wanted = true;
    else if (!has_failed)
        visits__forget_failure(es, e);
}

/* ---- choosing jobs ---- */

static const struct store_index_state *find_state(const struct backfill *b, uint64_t number)
{
    for (size_t i = 0; i < b->states.n; i++) {
        if (b->states.all[i].number == number)
            return &b->states.all[i];
    }
    return NULL;
}

static const struct store_index_state *state_of(const struct backfill *b,
                                                const struct registered_index *index)
{
    const struct store_index_state *state = find_state(b, index->number);
    return state != NULL && state->build == index->build ? state : NULL;
}

/* Returns the state of the barrier that this node's entry began, or NULL. */
static const struct store_index_state *barrier_of(const struct backfill *b,
                                                  const struct registered_index *index)
{
    return index->rule == REGISTRY_RULE_CHANGING && state_of(b, index) != NULL
               ? find_state(b, registry_barrier(index))
               : NULL;
}

static bool awaits_barrier(const struct backfill *b, const struct registered_index *index)
{
    const struct store_index_state *barrier = barrier_of(b, index);
    return index->rule == REGISTRY_RULE_CHANGING && (barrier == NULL || barrier->pending_n > 0);
}

/* Returns the index's state if this node's code can work on it, or else NULL. */
static const struct store_index_state *target_of(const struct entities *es,
                                                 const struct registered_index *index)
{
    const struct kind *k = kinds_named(es->kinds, troupe_bytes_of(index->kind));
    return registry_is_dropping(index) || visit__can_compute(k, index)
               ? state_of(es->backfill, index)
               : NULL;
}

/* Begins the build of a kind, when its first index has its turn. */
static void begin_build(struct entities *es, const struct registered_index *first)
{
    const struct index_registry *r = es->kinds->registry;
    const struct store_index_state *targets[INDEX_PARTS_MAX];
    size_t n = 0;
    if (first > r->all && strcmp(first[-1].kind, first->kind) == 0)
        return;
    for (const struct registered_index *index = first;
         index < r->all + r->n && n < INDEX_PARTS_MAX && strcmp(index->kind, first->kind) == 0;
         index++) {
        const struct store_index_state *state = target_of(es, index);
        if (state != NULL && state->pending_n > 0)
            targets[n++] = state;
    }
    if (n > 0)
        job__begin(es, first->kind, STORE_SCAN_KIND, targets, n);
}

static uint32_t placeholders_n(const struct store_index_state *state, unsigned what)
{
    if (what == STORE_SCAN_FAILED)
        return state->failed_n;
    return what == STORE_SCAN_STALE ? state->stale_n : state->missing_n;
}

/* Missing rows are scanned first, because they stop the queries of an index that is in use. */
static void begin_job(struct entities *es, size_t number)
{
    static const unsigned order[SCANS_N] = {STORE_SCAN_MISSING, STORE_SCAN_KIND, STORE_SCAN_STALE,
                                            STORE_SCAN_FAILED};
    const struct index_registry *r = es->kinds->registry;
    const struct registered_index *index = &r->all[number % r->n];
    if (number < r->n) {
        const struct store_index_state *barrier = barrier_of(es->backfill, index);
        if (barrier != NULL)
            job__begin_barrier(es, index->kind, barrier);
        return;
    }
    const struct store_index_state *state = target_of(es, index);
    unsigned what = order[number / r->n - 1];
    if (what == STORE_SCAN_KIND)
        begin_build(es, index);
    else if (state != NULL && placeholders_n(state, what) > 0)
        job__begin(es, index->kind, what, &state, 1);
}

/* ---- a round ---- */

static void begin_round(struct entities *es)
{
    struct backfill *b = es->backfill;
    if (needs_round(es))
        b->repeats_n = 0;
    b->round++;
    b->is_in_round = true;
    b->is_wanted = b->has_found_work = false;
    b->basis = basis_of(es);
    b->ownership_changes_n = es->ownership->changes_n;
    b->next_job = b->job.keys_n = b->job.targets_n = b->job.reports_left = 0;
    b->job.phase = JOB_DONE;
    arena_reset(&b->slot.arena);
    b->slot.request.u.index_states = (struct store_index_states){0};
    slot_submit(es->fx, &b->slot, STORE_INDEX_STATES);
}

/* If an index has lost its state, its rows may be lost too, and only a drop makes a build write all
 * of them. A request has no effect if the store's list is newer than the registry. */
static void take_states(struct entities *es)
{
    struct backfill *b = es->backfill;
    const struct index_registry *r = es->kinds->registry;
    arena_close(&b->states_arena);
    b->states_arena = b->slot.arena;
    arena_init(&b->slot.arena, 0, 0);
    b->states = b->slot.request.u.index_states;
    for (const struct registered_index *index = r->all; index < r->all + r->n; index++) {
        const struct store_index_state *state = state_of(b, index);
        if (state == NULL)
            registry_request(es->kinds, index, INDEX_DROP);
        else if (registry_is_dropping(index) && state->pending_n == 0)
            registry_request(es->kinds, index, INDEX_REMOVE);
        else if (index->has_skipped && state->pending_n == 0)
            registry_request(es->kinds, index, INDEX_REFRESH);
        else if (index->has_skipped)
            b->has_found_work = true;
        else if (state->pending_n == 0 && state->stale_n == 0 && !awaits_barrier(b, index))
            registry_note_fresh(es->kinds, index);
    }
}

static void end_round(struct entities *es)
{
    struct backfill *b = es->backfill;
    uint64_t pause_ms = (uint64_t)ROUND_REST_MS << b->repeats_n;
    if (b->has_found_work && pause_ms < ROUND_IDLE_MS)
        b->repeats_n++;
    else
        pause_ms = ROUND_IDLE_MS;
    b->is_in_round = false;
    b->rests_until_ns = es->fx->now.mono_ns + ROUND_REST_MS * NS_PER_MS;
    b->due_ns = es->fx->now.mono_ns + pause_ms * NS_PER_MS;
    visits__end_round(b);
}

void backfill__tick(struct entities *es)
{
    struct backfill *b = es->backfill;
    if (backfill__next_ns(es) > es->fx->now.mono_ns)
        return;
    if (!b->is_in_round || !has_same_basis(es)) {
        begin_round(es);
        return;
    }
    while (!job__step(es)) {
        if (b->next_job == es->kinds->registry->n * JOBS_PER_INDEX) {
            end_round(es);
            return;
        }
        begin_job(es, b->next_job++);
    }
}

/* After a failure, a job repeats its request. */
static void answered(void *owner, struct store_slot *slot)
{
    struct entities *es = owner;
    struct backfill *b = es->backfill;
    enum store_op op = slot->request.op;
    if (slot->request.error != 0) {
        slot_failed(es->fx, slot);
        b->is_in_round = op != STORE_INDEX_STATES;
        b->is_wanted |= !b->is_in_round;
        return;
    }
    slot_worked(slot);
    if (!has_same_basis(es))
        return;
    if (op == STORE_INDEX_STATES)
        take_states(es);
    else if (op == STORE_INDEX_SCAN)
        job__scanned(&b->job, &slot->request.u.index_scan);
    else if (--b->job.reports_left == 0)
        b->job.reported_n = b->job.listed_n;
}

/* ---- the part ---- */

bool backfill_is_out(const struct entities *es)
{
    return es->backfill->slot.out;
}

int backfill__init(struct entities *es)
{
    struct backfill *b = es->backfill = arena_calloc(es->self->arena, 1, sizeof *b);
    if (b == NULL)
        return TROUPE_ENOMEM;
    slot_init(&b->slot, answered, es);
    arena_init(&b->states_arena, 0, 0);
    arena_init(&b->visits.arena, 0, 0);
    b->job.partition_ids =
        arena_alloc(es->self->arena, es->self->config.partitions * sizeof *b->job.partition_ids);
    b->job.epochs =
        arena_alloc(es->self->arena, es->self->config.partitions * sizeof *b->job.epochs);
    return b->job.partition_ids == NULL || b->job.epochs == NULL ? TROUPE_ENOMEM : 0;
}

void backfill__close(struct entities *es)
{
    if (es->backfill == NULL)
        return;
    visits__close(es);
    arena_close(&es->backfill->slot.arena);
    arena_close(&es->backfill->states_arena);
}
