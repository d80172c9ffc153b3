/* Decides which callbacks get a record, and puts the records together: see history.h. */
#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/entities/run/provenance.h"
#include "node/history/history_impl.h"
#include "node/maps/keeper.h"
#include "proto/history/diff.h"

enum { ERROR_BYTES_MAX = 2048 };

/* The change of the running callback, in the scratch arena. */
struct noted_change {
    struct troupe_bytes before, effects;
    uint32_t version; /* of `before` */
};

/* The state from before the volatile changes that have no record yet. */
struct recorded_state {
    size_t len;
    uint8_t text[];
};

/* An exception that has no record yet. */
struct noted_error {
    struct noted_error *next;
    uint32_t method; /* a hash */
    size_t len;
    char members[]; /* of the record */
};

static struct troupe_bytes or_empty(struct troupe_bytes state)
{
    return state.len == 0 ? troupe_bytes_of("{}") : state;
}

static bool is_recording(const struct worker_entity *a)
{
    return a->declared->history != NULL && !a->e->table_backed;
}

struct troupe_bytes history__recorded_state(const struct worker_entity *a)
{
    if (a->e->absent)
        return troupe_bytes_of("{}");
    return a->recorded == NULL ? or_empty(a->state)
                               : troupe_bytes(a->recorded->text, a->recorded->len);
}

size_t history__memory(const struct worker_entity *a)
{
    return a->recorded == NULL ? 0 : a->recorded->len;
}

void history__forget(struct worker_entity *a)
{
    free(a->recorded);
    a->recorded = NULL;
    for (struct noted_error *error; (error = a->errors) != NULL; free(error))
        a->errors = error->next;
}

/* ---- one record ---- */

static struct json_text begin_record(const struct worker_entity *a, struct arena *arena)
{
    struct json_text t = {.arena = arena};
    json_text_put_literal(&t, "{\"change\":");
    json_text_put_uint(&t, history__next_change(a->e));
    return t;
}

static void put_changes(struct json_text *t, const struct worker_entity *a,
                        struct troupe_bytes before, struct troupe_bytes after)
{
    struct history_diff diff = history_diff(before, after, &a->declared->history->redact, t->arena);
    if (diff.changes.len == 0)
        return;
    json_text_put_literal(t, diff.is_gap ? ",\"gap\":true,\"changes\":" : ",\"changes\":");
    json_text_put(t, (const char *)diff.changes.data, diff.changes.len);
}

/* Appends the record. `failed` is the hash of the method for an error, and NULL for a change. */
static void end_record(struct json_text *t, struct worker_entity *a, struct troupe_bytes state,
                       uint32_t version, const uint32_t *failed)
{
    const struct worker_history *options = a->declared->history;
    struct json_text redacted = {.arena = t->arena};
    char hash[HISTORY_HASH_BYTES];
    redact_put(&redacted, &options->redact, REDACT_PLAIN, state);
    state = troupe_bytes(redacted.data, redacted.len);
    json_text_put_literal(t, ",\"version\":");
    json_text_put_uint(t, version);
    json_text_put_literal(t, ",\"hash\":\"");
    json_text_put_literal(t, redacted.is_full ? "" : history_hash(state, hash));
    json_text_put_literal(t, "\"}");
    struct history_summary *summary =
        history__append(a->es, a->e, options, troupe_bytes(t->data, t->is_full ? 0 : t->len));
    if (summary != NULL && failed == NULL)
        summary->failed_n = 0;
    else if (summary != NULL && summary_wants_error(summary, *failed))
        summary->failed[summary->failed_n++] = *failed;
}

/* ---- volatile changes ---- */

static void hold_state(struct worker_entity *a, struct troupe_bytes before)
{
    if (a->recorded != NULL || troupe_bytes_equal(before, or_empty(a->state)) ||
        entity__extra(a->e) == NULL)
        return;
    a->recorded = malloc(sizeof *a->recorded + before.len);
    if (a->recorded == NULL)
        return;
    a->recorded->len = before.len;
    memcpy(a->recorded->text, before.data, before.len);
}

static void record_volatile(struct worker_entity *a, struct troupe_bytes state, uint32_t version)
{
    struct arena arena;
    if (a->recorded == NULL)
        return;
    arena_init(&arena, 0, 0);
    struct json_text t = begin_record(a, &arena);
    history__put_time(&t, a->es->fx->now.wall_ms);
    json_text_put_literal(&t, ",\"via\":\"volatile\"");
    size_t head_len = t.len;
    if (is_recording(a))
        put_changes(&t, a, history__recorded_state(a), state);
    if (t.len > head_len)
        end_record(&t, a, state, version, NULL);
    arena_close(&arena);
    free(a->recorded);
    a->recorded = NULL;
}

void history__record_volatile(struct entities *es, struct entity *e)
{
    struct worker_entity *a = invocations__worker_entity(es, e);
    if (a != NULL && a->recorded != NULL)
        record_volatile(a, or_empty(a->state), a->version);
}

/* ---- errors ---- */

/* A record would take a provisional entity from its tables for good. */
static bool may_record_error(const struct troupe_ctx *ctx, const struct worker_entity *a)
{
    const struct message *m = ctx->m;
    if (!is_recording(a) || a->e->absent || a->todo != 0 || keeper__is_provisional(a->es, a->e))
        return false;
    return m == NULL || (!method_is_built_in(m->method) &&
                         (ctx->kind->def->methods[m->method].flags & TROUPE_METHOD_READ) == 0);
}

void history__note_error(struct troupe_ctx *ctx, struct troupe_bytes text)
{
    struct worker_entity *a = ctx->e->state;
    if (!may_record_error(ctx, a))
        return;
    uint32_t method = (uint32_t)name_text_hash(troupe_bytes_of(provenance__of(ctx).method));
    struct noted_error **end = &a->errors;
    size_t n = 0;
    for (; *end != NULL && (*end)->method != method; end = &(*end)->next)
        n++;
    if (*end != NULL || n == HISTORY_FAILED_MAX ||
        !summary_wants_error(history__summary(a->e), method))
        return;
    struct json_text t = {.arena = &a->es->scratch};
    history__put_cause(&t, ctx, &a->declared->history->redact);
    json_text_put_key(&t, "error");
    json_text_put_mended(&t, troupe_bytes(text.data, utf8_cut(text, ERROR_BYTES_MAX)));
    if (t.is_full || (*end = malloc(sizeof **end + t.len)) == NULL)
        return;
    **end = (struct noted_error){.method = method, .len = t.len};
    memcpy((*end)->members, t.data, t.len);
}

static void record_errors(struct worker_entity *a, struct troupe_bytes state, uint32_t version)
{
    for (struct noted_error *error; (error = a->errors) != NULL; free(error)) {
        struct arena arena;
        arena_init(&arena, 0, 0);
        struct json_text t = begin_record(a, &arena);
        json_text_put(&t, error->members, error->len);
        end_record(&t, a, state, version, &error->method);
        arena_close(&arena);
        a->errors = error->next;
    }
}

void history__save_errors(struct entities *es, struct worker_entity *a)
{
    INVARIANT(a->errors != NULL && !a->e->in_transaction);
    if (!is_recording(a) || a->e->absent) {
        history__forget(a);
        return;
    }
    history__record_volatile(es, a->e);
    record_errors(a, or_empty(a->state), a->version);
    history__save(es, a->e, false);
}

/* ---- changes ---- */

/* The record that creates an entity lists all of its fields, whichever callback has set them. */
void history__note_change(struct troupe_ctx *ctx, struct troupe_bytes effects)
{
    const struct worker_entity *a = ctx->e->state;
    struct arena *scratch = &ctx->es->scratch;
    struct noted_change *change = is_recording(a) ? arena_alloc(scratch, sizeof *change) : NULL;
    if (change == NULL)
        return;
    *change = (struct noted_change){
        .before = a->e->absent ? troupe_bytes_of("{}") : arena_copy(scratch, or_empty(a->state)),
        .effects = effects,
        .version = a->version};
    ctx->change = change->before.data == NULL ? NULL : change;
}

static void record_change(struct troupe_ctx *ctx, struct worker_entity *a, bool deletes)
{
    const struct noted_change *change = ctx->change;
    const struct redaction *redaction = &a->declared->history->redact;
    struct troupe_bytes after = deletes ? troupe_bytes_of("{}") : or_empty(a->state);
    record_volatile(a, change->before, change->version);
    if (!a->e->in_transaction)
        record_errors(a, change->before, change->version);
    struct json_text t = begin_record(a, &a->es->scratch);
    history__put_cause(&t, ctx, redaction);
    size_t head_len = t.len;
    put_changes(&t, a, change->before, after);
    history__put_effects(&t, change->effects, redaction);
    json_text_put_literal(&t, deletes ? ",\"deleted\":true" : "");
    if (t.len > head_len || a->e->absent || ctx->wrote)
        end_record(&t, a, after, a->version, NULL);
}

void history__record(struct troupe_ctx *ctx, int what)
{
    struct worker_entity *a = invocations__worker_entity(ctx->es, ctx->e);
    if (what == TROUPE_DELETE &&
        (a == NULL || a->declared->history == NULL || !a->declared->history->after_delete)) {
        history__clear(ctx->es, ctx->e);
        return;
    }
    bool is_saved = what != TROUPE_UNCHANGED && what != TROUPE_TRANSIENT;
    if (a == NULL || ctx->change == NULL ||
        (ctx->e->absent && (!is_saved || what == TROUPE_DELETE)))
        return;
    if (is_saved || (a->todo & 1U << WORKER_UPGRADE) != 0)
        record_change(ctx, a, what == TROUPE_DELETE);
    else
        hold_state(a, ctx->change->before);
}
