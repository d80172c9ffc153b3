/* A worker is asked what its kind makes of a state that the entity does not have (replace.h): an
 * invocation with that state, and the calls that prepare it. The results are kept until whoever
 * makes the offer comes again, and are forgotten as soon as the entity does something else. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/history/history.h"
#include "node/indexes/entity/indexing.h"
#include "node/ops/entity/replace.h"
#include "node/workers/entity/invocation.h"

enum { STEPS_MAX = 4, OFFERS_MAX = 2 /* an import compares two states */, CHUNK_BYTES = 2048 };

/* Bytes are in the arena of the offers. */
struct known {
    struct offer offer;
    struct troupe_bytes state, index_rows; /* after the steps that are done */
    struct {
        enum worker_type type;
        struct troupe_bytes effects;
    } steps[STEPS_MAX];
    uint32_t steps_n, done_n;
    enum troupe_status status; /* not OK: the next step has refused, and the text says why */
    struct troupe_bytes text;
};

struct offers {
    struct arena arena;
    struct known all[OFFERS_MAX];
    uint32_t n;
    struct known *asked;     /* NULL: the entity's invocation is about something else */
    uint64_t now_ms, random; /* the same for all, so that their results can be compared */
};

void invocations__forget_offers(struct worker_entity *a)
{
    if (a->offers != NULL)
        arena_close(&a->offers->arena);
    free(a->offers);
    a->offers = NULL;
}

bool invocations__is_offering(const struct worker_entity *a)
{
    return a->offers != NULL && a->offers->asked != NULL;
}

const char *invocations__offered_bounds(const struct entity *e)
{
    const struct worker_entity *a = e->state;
    return invocations__is_offering(a) ? a->offers->asked->offer.bounds : NULL;
}

void invocations__end_offering(struct worker_entity *a)
{
    if (a->offers != NULL)
        a->offers->asked = NULL;
}

static void refuse(struct known *k, enum troupe_status status, const char *text)
{
    k->status = status;
    k->text = troupe_bytes_of(text);
}

/* Returns a copy; if there is no room, the offer is refused. */
static struct troupe_bytes copy(struct offers *os, struct known *k, struct troupe_bytes bytes)
{
    struct troupe_bytes copied = arena_copy(&os->arena, bytes);
    if (copied.data != NULL)
        return copied;
    refuse(k, TROUPE_RESOURCE_EXHAUSTED, "the node has no memory for the state");
    return troupe_bytes(NULL, 0);
}

/* ---- asking ---- */

static struct known *find(struct offers *os, const struct offer *o)
{
    for (uint32_t i = 0; os != NULL && i < os->n; i++) {
        const struct offer *has = &os->all[i].offer;
        if (has->version == o->version && has->gone == o->gone && has->news == o->news &&
            has->first == o->first && has->only_judges == o->only_judges &&
            troupe_bytes_equal(has->judged, o->judged) &&
            troupe_bytes_equal(has->given, o->given) &&
            troupe_bytes_equal(troupe_bytes_of(has->bounds), troupe_bytes_of(o->bounds)))
            return &os->all[i];
    }
    return NULL;
}

static void plan_steps(struct known *k, const struct worker_kind *kind)
{
    const struct offer *o = &k->offer;
    const enum worker_type all[STEPS_MAX] = {WORKER_UPGRADE, WORKER_JUDGE, WORKER_START,
                                             o->news == TROUPE_INFO_TAKEN ? WORKER_TAKEN
                                                                          : WORKER_REREAD};
    unsigned wanted = kind->handles;
    if (o->gone || o->version == kind->kind.state_version)
        wanted &= ~(1U << WORKER_UPGRADE);
    if (o->gone)
        wanted &= ~(1U << WORKER_JUDGE);
    if (o->only_judges)
        wanted &= 1U << WORKER_UPGRADE | 1U << WORKER_JUDGE;
    if (o->first)
        wanted &= ~(1U << WORKER_REREAD);
    for (size_t i = 0; i < STEPS_MAX; i++) {
        if ((wanted & (1U << all[i])) != 0)
            k->steps[k->steps_n++].type = all[i];
    }
}

/* NULL: out of memory. */
static struct known *add(struct worker_entity *a, const struct offer *o)
{
    if (a->offers != NULL && a->offers->n == OFFERS_MAX) /* of a caller who has given up */
        invocations__forget_offers(a);
    if (a->offers == NULL) {
        if ((a->offers = calloc(1, sizeof *a->offers)) == NULL)
            return NULL;
        arena_init(&a->offers->arena, CHUNK_BYTES, 0);
        a->offers->now_ms = a->es->fx->now.wall_ms;
        a->offers->random = effects_random(a->es->fx);
    }
    struct known *k = &a->offers->all[a->offers->n++];
    k->offer = *o;
    k->state = k->offer.given = k->offer.read = copy(a->offers, k, o->given);
    k->offer.before = copy(a->offers, k, o->before);
    k->offer.judged = copy(a->offers, k, o->judged);
    k->offer.entries = NULL; /* valid only in the caller's context */
    if (o->bounds != NULL)
        k->offer.bounds = (const char *)copy(a->offers, k, troupe_bytes_of(o->bounds)).data;
    plan_steps(k, a->es->kinds->all[a->e->kind].worker);
    return k;
}

bool invocations__know_offer(struct entities *es, struct entity *e, const struct offer *o)
{
    struct worker_entity *a = invocations__worker_entity(es, e);
    struct known *k = find(a->offers, o);
    if (k == NULL)
        k = add(a, o);
    if (k == NULL || k->status != TROUPE_OK || k->done_n == k->steps_n)
        return true;
    a->offers->asked = k;
    return false;
}

static uint64_t number_of(const struct worker_entity *a, enum worker_type type)
{
    return invocations__mix(a->offers->random, type, a->e->hash);
}

void invocations__tell_offer(const struct worker_entity *a, struct invocation_offer *out)
{
    const struct known *k = a->offers->asked;
    uint32_t present = a->es->kinds->all[a->e->kind].def->state_version;
    *out = (struct invocation_offer){.state = k->state,
                                     .version = k->done_n == 0 ? k->offer.version : present,
                                     .now_ms = a->offers->now_ms};
    for (uint32_t i = k->done_n; i < k->steps_n; i++, out->calls_n++) {
        enum worker_type type = k->steps[i].type;
        out->calls[out->calls_n].type = type;
        out->calls[out->calls_n].random = number_of(a, type);
        if (type == WORKER_TAKEN || type == WORKER_REREAD)
            out->calls[out->calls_n].request = k->offer.before;
        else if (type == WORKER_JUDGE)
            out->calls[out->calls_n].request = k->offer.judged;
    }
}

/* ---- the answer ---- */

bool invocations__note_offer(struct worker_entity *a, const struct invocation_result *r)
{
    struct offers *os = a->offers;
    struct known *k = os->asked;
    enum worker_type type = k->steps[k->done_n].type;
    if (r->what != INVOCATION_WORKED) {
        k->status = r->status;
        k->text = copy(os, k, r->text);
        return false;
    }
    if (r->keep != TROUPE_UNCHANGED && r->state.len > 0) {
        k->state = copy(os, k, r->state);
        k->index_rows = copy(os, k, r->index_rows);
    }
    if (type == WORKER_UPGRADE || type == WORKER_JUDGE)
        k->offer.read = k->state;
    k->steps[k->done_n++].effects = copy(os, k, r->effects);
    return k->status == TROUPE_OK && k->done_n < k->steps_n;
}

/* ---- doing what it says ---- */

static bool run_steps(struct troupe_ctx *ctx, struct worker_entity *a, const struct known *k)
{
    char why[WORKER_WHY_BYTES];
    for (uint32_t i = 0; i < k->steps_n; i++) {
        enum worker_type type = k->steps[i].type;
        /* Plans of `start` are dropped later, if tables keep the entity. */
        ctx->barred = type == WORKER_UPGRADE ? 0 : BAR_ENTRIES;
        if (type == WORKER_TAKEN || type == WORKER_REREAD)
            ctx->barred = offer__bars(&k->offer);
        ctx->resumes = type == WORKER_START && !k->offer.gone;
        a->random = number_of(a, type);
        int rc = invocations__run_effects(ctx, a, k->steps[i].effects, why);
        ctx->resumes = false;
        if (rc != 0) {
            context__fail(ctx,
                          rc == TROUPE_EMALFORMED ? TROUPE_INTERNAL
                          : rc == TROUPE_EINVAL   ? TROUPE_INVALID_ARGUMENT
                                                  : TROUPE_RESOURCE_EXHAUSTED,
                          "the kind's `%s`: %s", worker_type_names[type], why);
            return false;
        }
    }
    return true;
}

/* Fails the call if the worker has refused the offer. */
static bool is_refused(struct troupe_ctx *ctx, const struct known *k)
{
    enum { TEXT_BYTES_MAX = 450 };
    if (k == NULL)
        context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "the node has no memory for the state");
    else if (k->status != TROUPE_OK)
        context__fail(ctx, k->status, "%.*s", (int)utf8_cut(k->text, TEXT_BYTES_MAX),
                      (const char *)k->text.data);
    return k == NULL || k->status != TROUPE_OK;
}

enum offer_end invocations__judge(struct troupe_ctx *ctx, const struct offer *o)
{
    INVARIANT(o->only_judges);
    if (!invocations__know_offer(ctx->es, ctx->e, o))
        return OFFER_ASKED;
    const struct worker_entity *a = invocations__worker_entity(ctx->es, ctx->e);
    return is_refused(ctx, find(a->offers, o)) ? OFFER_REFUSED : OFFER_TAKEN;
}

bool invocations__run_offer(struct troupe_ctx *ctx, struct offer *o)
{
    struct worker_entity *a = invocations__worker_entity(ctx->es, ctx->e);
    const struct known *k = find(a->offers, o);
    uint32_t max = ctx->es->self->config.state_bytes_max;
    if (is_refused(ctx, k))
        return false;
    if (k->state.len > max) {
        context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED,
                      "the state would have %zu bytes; %u is the limit", k->state.len, max);
        return false;
    }
    o->read = arena_copy(&ctx->es->scratch, k->offer.read);
    o->told = arena_copy(&ctx->es->scratch, k->state);
    if (o->read.data != NULL && o->told.data != NULL)
        return run_steps(ctx, a, k) &&
               (!ctx->kind->is_indexed ||
                indexing__take_offer(ctx,
                                     indexing__prepare_json(ctx, k->index_rows, OLD_ROWS_WRONG)));
    context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "the node has no memory for the state");
    return false;
}

bool invocations__keep_offer(struct troupe_ctx *ctx, const struct offer *o)
{
    struct worker_entity *a = invocations__worker_entity(ctx->es, ctx->e);
    uint8_t *state = malloc(o->told.len + 1);
    if (state == NULL)
        return false;
    history__note_change(ctx, troupe_bytes(NULL, 0));
    memcpy(state, o->told.data, o->told.len);
    free((void *)(uintptr_t)a->state.data);
    a->state = troupe_bytes(state, o->told.len);
    a->version = ctx->kind->def->state_version;
    a->todo = 0;
    invocations__forget_offers(a);
    return true;
}
