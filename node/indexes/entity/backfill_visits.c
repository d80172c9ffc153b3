/* Calls $index on a page of entities, and keeps the failures: see backfill_impl.h. After a page,
 * the node rests for as long as the page took, so that its callers keep half of the time. */
#include <stdio.h>

#include "node/indexes/entity/backfill_impl.h"

enum {
    VISIT_TIMEOUT_MS = 15000, /* above a worker's default time limit */
    REST_MS_MAX = 1000,
    LOG_MS = 60000, /* between two lines about failures */
};

/* ---- failures ---- */

static struct backfill_failure *find_failure(struct backfill *b, const char *kind,
                                             struct troupe_bytes id)
{
    for (struct backfill_failure *f = b->failures; f < b->failures + b->failures_n; f++) {
        if (strcmp(f->kind, kind) == 0 && troupe_bytes_equal(id, troupe_bytes(f->id, f->id_len)))
            return f;
    }
    return NULL;
}

void visits__forget_failure(struct entities *es, const struct entity *e)
{
    struct backfill *b = es->backfill;
    struct backfill_failure *f =
        find_failure(b, es->kinds->all[e->kind].def->name, troupe_bytes(e->id, e->id_len));
    if (f != NULL)
        *f = b->failures[--b->failures_n];
}

static void note_failure(struct entities *es, const char *kind, struct troupe_bytes id,
                         struct troupe_bytes why, bool is_lasting)
{
    struct backfill *b = es->backfill;
    struct backfill_failure *f = find_failure(b, kind, id);
    uint64_t now_ns = es->fx->now.mono_ns;
    char shown[NAME_ID_BYTES_MAX + 1];
    if (f == NULL && b->failures_n == BACKFILL_FAILURES_MAX)
        return;
    if (f == NULL)
        f = &b->failures[b->failures_n++];
    f->round = b->round;
    f->id_len = (uint8_t)id.len;
    memcpy(f->id, id.data, id.len);
    snprintf(f->kind, sizeof f->kind, "%s", kind);
    name_escape(why, f->why, sizeof f->why);
    f->is_lasting = is_lasting;
    if (!f->is_lasting ||
        (b->failure_logged_ns != 0 && now_ns - b->failure_logged_ns < LOG_MS * NS_PER_MS))
        return;
    b->failure_logged_ns = now_ns;
    name_escape(id, shown, sizeof shown);
    log_add(es->fx, RUNTIME_ERROR,
            "cannot index an entity, so a list lacks it. See: troupe indexes", "kind", f->kind,
            "id", shown, "why", f->why, NULL);
}

void backfill__note_failure(struct entities *es, const struct entity *e, const char *why)
{
    note_failure(es, es->kinds->all[e->kind].def->name, troupe_bytes(e->id, e->id_len),
                 troupe_bytes_of(why), true);
}

void visits__end_round(struct backfill *b)
{
    for (size_t i = b->failures_n; i-- > 0;) {
        if (b->failures[i].round != b->round)
            b->failures[i] = b->failures[--b->failures_n];
    }
}

const struct backfill_failure *backfill_failures(const struct entities *es, size_t *n)
{
    *n = es->kinds->registry->n == 0 ? 0 : es->backfill->failures_n;
    return es->backfill->failures;
}

/* ---- replies ---- */

/* Keeps the entity's partition pending. */
static void leave_pending(struct entities *es, struct troupe_bytes id)
{
    struct backfill_job *job = &es->backfill->job;
    job->epochs[name_partition(name_hash(job->scan.kind, id), es->self->partition_bits)] = 0;
}

/* Returns whether a build can end without an entity that cannot start, so that the others are
 * listed. A refresh follows, which keeps the entity's partition pending. */
static bool skip_in_build(struct entities *es)
{
    const struct backfill_job *job = &es->backfill->job;
    bool skips = false;
    for (size_t i = 0; i < job->targets_n; i++) {
        const struct registered_index *index = registry_find(es->kinds, job->targets[i]->number);
        skips |= index != NULL && !registry_is_dropping(index) && !job->targets[i]->complete;
    }
    for (size_t i = 0; skips && i < job->targets_n; i++)
        registry_note_skipped(es->kinds, job->targets[i]->number);
    return skips;
}

static void take_results(struct entities *es)
{
    struct backfill *b = es->backfill;
    uint64_t now_ns = es->fx->now.mono_ns, rest_ns = now_ns - b->began_ns;
    size_t refused_n = 0;
    for (size_t i = 0; i < b->visits.rpc.calls_n; i++) {
        const struct rpc_result *result = &b->visits.request.reply.results[i];
        struct troupe_bytes id = b->visits.rpc.calls[i].id;
        if (result->status == TROUPE_OK) {
            if (result->payload.len > 0)
                note_failure(es, b->job.kind, id, result->payload, true);
            continue;
        }
        bool is_lasting = result->status == TROUPE_DATA_LOSS || result->status == TROUPE_INTERNAL;
        refused_n++;
        if (!is_lasting || !skip_in_build(es))
            leave_pending(es, id);
        note_failure(es, b->job.kind, id, result->message, is_lasting);
    }
    if (refused_n > BACKFILL_PAGE / 2 || rest_ns > REST_MS_MAX * NS_PER_MS)
        rest_ns = REST_MS_MAX * NS_PER_MS;
    b->rests_until_ns = now_ns + rest_ns;
    b->visits.are_out = false;
    arena_reset(&b->visits.arena);
}

struct runtime_request *backfill_take_replies(struct entities *es, struct runtime_request *replies)
{
    struct backfill_visits *v = &es->backfill->visits;
    for (struct runtime_request **at = &replies; v->are_out && *at != NULL; at = &(*at)->next) {
        if (*at == &v->request) {
            *at = v->request.next;
            take_results(es);
            break;
        }
    }
    return replies;
}

/* ---- requests ---- */

bool visits__can_skip(const struct entities *es, const struct entity *e)
{
    bool is_stored =
        entity__index(e) == NULL || e->absent ? entity__is_clean(e) : !indexing__is_unsaved(e);
    return e->phase == ENTITY_ACTIVE && is_stored && visit__is_current(&es->kinds->all[e->kind], e);
}

/* A row whose name is invalid, or in another partition, is no entity: no call can load it. */
static bool needs_visit(struct entities *es, const struct store_key *key)
{
    const struct kind *k = kinds_named(es->kinds, key->kind);
    const char *why;
    if (name_check_id(key->id, &why) != 0)
        return false;
    uint64_t hash = name_hash(key->kind, key->id);
    if (name_partition(hash, es->self->partition_bits) != key->partition_id)
        return false;
    if (!ownership_is_owned(es->ownership, key->partition_id)) {
        leave_pending(es, key->id);
        return false;
    }
    const struct entity *e = k == NULL ? NULL
                                       : table_find(&es->partitions[key->partition_id], hash,
                                                    (uint8_t)(k - es->kinds->all), key->id);
    return e == NULL || !visits__can_skip(es, e);
}

void visits__send(struct entities *es)
{
    struct backfill *b = es->backfill;
    struct backfill_visits *v = &b->visits;
    size_t taken_n = 0;
    arena_reset(&v->arena);
    v->rpc =
        (struct rpc_request){.timeout_ms = VISIT_TIMEOUT_MS,
                             .calls = arena_alloc(&v->arena, BACKFILL_PAGE * sizeof *v->rpc.calls)};
    while (v->rpc.calls != NULL && taken_n < b->job.keys_n && v->rpc.calls_n < BACKFILL_PAGE) {
        const struct store_key *key = &b->job.keys[taken_n++];
        if (needs_visit(es, key))
            v->rpc.calls[v->rpc.calls_n++] =
                (struct rpc_call){.kind = key->kind,
                                  .id = key->id,
                                  .method = troupe_bytes_of(method_built_in(METHOD_INDEX)->name)};
    }
    if (v->rpc.calls == NULL ||
        (v->rpc.calls_n > 0 && runtime_request_init(&v->request, &v->arena, &v->rpc) != 0)) {
        b->rests_until_ns = es->fx->now.mono_ns + REST_MS_MAX * NS_PER_MS;
        return;
    }
    b->job.keys += taken_n;
    b->job.keys_n -= taken_n;
    if (v->rpc.calls_n == 0)
        return;
    b->has_found_work = v->are_out = v->request.from_entity = true;
    b->began_ns = es->fx->now.mono_ns;
    UPCALL(es->fx->upcalls, asks, &v->request);
}

void visits__close(struct entities *es)
{
    struct backfill_visits *v = &es->backfill->visits;
    for (size_t i = 0; v->are_out && i < v->rpc.calls_n; i++)
        message_unlink(es->calls, &v->request.calls[i]);
    arena_close(&v->arena);
}
