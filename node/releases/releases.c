/* Runs one review at a time: reads the record, samples the kinds that need it, and gives the
 * verdict to the waiting worker or to the starting node. See releases.h. */
#include <stdio.h>
#include <stdlib.h>

#include "node/releases/releases_impl.h"

/* ---- reviews ---- */

static void free_review(struct review *review)
{
    if (review == NULL)
        return;
    for (struct review_kind *k = review->kinds; k < review->kinds + review->kinds_n; k++) {
        json_decref(k->layout);
        json_decref(k->removed);
        json_decref(k->names.read);
        json_decref(k->names.missed);
        json_decref(k->names.hidden);
    }
    json_decref(review->present);
    free(review->kinds);
    free(review);
}

/* Returns NULL if out of memory. */
static struct review *new_review(const struct release_guard *g, size_t kinds_max)
{
    struct review *review = calloc(1, sizeof *review);
    if (review == NULL)
        return NULL;
    *review = (struct review){.is_development = g->self->config.is_development,
                              .present = json_object(),
                              .kinds = calloc(kinds_max + 1, sizeof *review->kinds),
                              .verdict = WORKER_UNDECIDED};
    if (review->present != NULL && review->kinds != NULL)
        return review;
    free_review(review);
    return NULL;
}

static void add_present(struct review *review, const char *kind)
{
    if (json_object_set_new(review->present, kind, json_true()) != 0)
        refuse__for_memory(review);
}

static void add_changed(struct review *review, const struct worker_kind *declared, const char *code)
{
    struct review_kind *k = &review->kinds[review->kinds_n++];
    *k = (struct review_kind){
        .layout = json_loads(declared->layout.text, 0, NULL),
        .removed = json_loads(declared->layout.removed, 0, NULL),
        .hash = declared->layout.hash,
        .code = record__code_hash(code),
        .version = declared->kind.state_version,
        .names = {.read = json_object(), .missed = json_object(), .hidden = json_object()},
    };
    snprintf(k->name, sizeof k->name, "%s", declared->kind.name);
    if (k->layout == NULL || k->removed == NULL)
        refuse__for_memory(review);
}

/* ---- the code of a worker that connects ---- */

static bool changes_layout(const struct kinds *kinds, const struct worker_kind *declared)
{
    const struct kind *k = kinds_named(kinds, troupe_bytes_of(declared->kind.name));
    return declared->layout.text != NULL && (k == NULL || k->removed || k->worker == NULL ||
                                             k->worker->layout.hash != declared->layout.hash);
}

static void add_hello(struct release_guard *g, struct review *review, size_t program,
                      const struct worker_hello *hello)
{
    review->digest = hello->digest;
    for (size_t i = 0; i < hello->kinds_n; i++) {
        add_present(review, hello->kinds[i].kind.name);
        if (changes_layout(g->kinds, &hello->kinds[i]))
            add_changed(review, &hello->kinds[i], hello->code);
    }
    for (size_t p = 0; p < g->workers->programs_n; p++) {
        const struct worker_hello *other = g->workers->programs[p].hello;
        for (size_t i = 0; p != program && i < other->kinds_n; i++)
            add_present(review, other->kinds[i].kind.name);
    }
    for (const struct kind *k = g->kinds->all; k < g->kinds->all + g->kinds->n; k++) {
        if (k->worker == NULL)
            add_present(review, k->def->name);
    }
}

static enum worker_verdict judge(void *guard, size_t program, const struct worker_hello *hello,
                                 char why[WORKER_WHY_BYTES])
{
    struct release_guard *g = guard;
    bool has_changes = false;
    for (size_t i = 0; i < hello->kinds_n; i++)
        has_changes |= changes_layout(g->kinds, &hello->kinds[i]);
    if (!has_changes)
        return WORKER_ACCEPTED;
    if (g->review == NULL) {
        g->review = new_review(g, hello->kinds_n);
        if (g->review == NULL)
            return WORKER_REFUSED;
        add_hello(g, g->review, program, hello);
        return WORKER_UNDECIDED;
    }
    if (g->kinds->awaits_verdict || g->review->digest != hello->digest)
        return WORKER_UNDECIDED;
    memcpy(why, g->review->why, WORKER_WHY_BYTES);
    return g->review->verdict;
}

/* ---- driving a review ---- */

static void conclude(struct release_guard *g)
{
    struct review *review = g->review;
    for (size_t i = 0; review->verdict == WORKER_ACCEPTED && i < review->kinds_n; i++) {
        if (review->kinds[i].inherits)
            record__inherit(g, review->kinds[i].hash);
    }
    if (!g->kinds->awaits_verdict)
        workers_resume_hellos(g->workers); /* the judged worker gets its verdict */
    else if (review->verdict == WORKER_REFUSED)
        UPCALL(g->fx->upcalls, failed, TROUPE_EMALFORMED, review->why);
    else
        g->kinds->awaits_verdict = false;
    free_review(review);
    g->review = NULL;
    arena_reset(&g->read.arena);
    if (!g->kinds->awaits_verdict)
        workers_resume_hellos(g->workers); /* another worker begins its review */
}

/* A starting node waits for the store. A reload fails instead, and the old code keeps serving. */
static void read_failed(struct release_guard *g, const struct store_request *request)
{
    if (g->kinds->awaits_verdict &&
        (request->error == TROUPE_EVERSION || request->error == TROUPE_EINVAL))
        UPCALL(g->fx->upcalls, failed, request->error, request->errmsg);
    else if (g->kinds->awaits_verdict)
        slot_failed(g->fx, &g->read);
    else
        refuse__for(g->review, "the code cannot be compared with the stored data: %s. Try again",
                    request->errmsg);
}

static void read_done(void *guard, struct store_slot *slot)
{
    struct release_guard *g = guard;
    struct review *review = g->review;
    if (g->self->phase >= RUNTIME_STOPPING)
        return;
    if (slot->request.error != 0) {
        read_failed(g, &slot->request);
    } else if (!review->has_record) {
        review->has_record = true;
        verdict__by_record(review, &slot->request.u.layouts);
    } else if (sample__take(review, slot)) {
        review->kinds[review->at].needs_sample = false;
        review->sample = (struct sample){0};
    }
    if (slot->request.error == 0)
        slot_worked(slot);
    while (review->has_record && review->at < review->kinds_n &&
           !review->kinds[review->at].needs_sample)
        review->at++;
    if (review->verdict == WORKER_UNDECIDED && review->has_record && review->at == review->kinds_n)
        review->verdict = WORKER_ACCEPTED;
    if (review->verdict != WORKER_UNDECIDED)
        conclude(g);
}

/* A review waits for this node's own additions to the record. */
static bool wants_to_read(const struct release_guard *g)
{
    return g->review != NULL && g->self->phase < RUNTIME_STOPPING && !g->write.out;
}

void release_guard_collect(struct release_guard *g)
{
    if (g->kinds->has_news_for_record)
        record__write(g);
    if (!wants_to_read(g) || !slot_is_free(g->fx, &g->read))
        return;
    if (!g->review->has_record)
        arena_reset(&g->read.arena);
    slot_submit(g->fx, &g->read,
                g->review->has_record ? sample__ask(g->review, &g->read) : STORE_LAYOUTS);
}

uint64_t release_guard_next_ns(const struct release_guard *g)
{
    uint64_t read_ns = slot_next_ns(g->fx, &g->read, wants_to_read(g));
    uint64_t write_ns = slot_next_ns(g->fx, &g->write, g->kinds->has_news_for_record);
    return read_ns < write_ns ? read_ns : write_ns;
}

/* ---- the part ---- */

int release_guard_init(struct release_guard *g)
{
    struct kinds *kinds = g->kinds;
    slot_init(&g->read, read_done, g);
    slot_init(&g->write, record__written, g);
    g->workers->judge = (struct worker_judge){.owner = g, .judge = judge};
    g->recorded = arena_calloc(g->self->arena, kinds->max + 1, sizeof *g->recorded);
    g->inherited = json_object();
    g->review = new_review(g, kinds->n);
    if (g->recorded == NULL || g->inherited == NULL || g->review == NULL)
        return TROUPE_ENOMEM;
    for (const struct kind *k = kinds->all; k < kinds->all + kinds->n; k++) {
        add_present(g->review, k->def->name);
        if (k->worker != NULL && k->worker->layout.text != NULL)
            add_changed(g->review, k->worker, g->self->config.programs[k->program]->code);
    }
    kinds->awaits_verdict = g->review->kinds_n > 0;
    if (!kinds->awaits_verdict) {
        free_review(g->review);
        g->review = NULL;
    }
    return 0;
}

void release_guard_close(struct release_guard *g)
{
    free_review(g->review);
    json_decref(g->inherited);
    arena_close(&g->read.arena);
    arena_close(&g->write.arena);
}
