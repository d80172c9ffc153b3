/* See overflow.h. */
#include "node/collections/entity/overflow.h"

#include "node/collections/entity/system.h"
#include "node/entities/dedup/archive_impl.h"
#include "node/maps/tables_in.h"
#include "node/workers/entity/invocation.h"

/* Each record repeats the unsaved chunks, so an entity with more of them is saved at once. */
enum { EARLY_BYTES = 2 << 10 };

bool overflow__exists(const struct entity *e)
{
    return e->dedup != NULL && e->dedup->archive != NULL;
}

static bool is_unread(const struct entity *e)
{
    return archive_is_unread(e->dedup);
}

/* Returns whether a transaction, a savepoint or a batch relies on the archive as it is. */
static bool is_frozen(const struct entities *es, const struct entity *e)
{
    const struct worker_entity *a = es->invocations->running;
    const struct archive *archive = e->dedup->archive;
    return e->undecided || (archive != NULL && (archive->is_unread || archive->windows_n > 1)) ||
           (a != NULL && a->e == e && a->in_batch);
}

static bool is_due(const struct entities *es, const struct entity *e)
{
    struct dedup_time time = dedup_time(es, e);
    return archive_is_due(e->dedup, &time, es->self->config.backlog.row_bytes) && e->version > 0 &&
           !tables_in__applies(es, e->kind);
}

static void forget(struct entities *es, struct entity *e)
{
    struct dedup_time time = dedup_time(es, e);
    size_t before = dedup_memory(e->dedup);
    if (e->absent && time.window_ms < DEDUP_TOMBSTONE_MS)
        time.window_ms = DEDUP_TOMBSTONE_MS;
    archive_forget(&e->dedup, &time);
    dedup_call__account(es, e, before);
}

/* Moves what is due to the archive, and applies the archive's limits. */
static void overflow(struct entities *es, struct entity *e)
{
    e->dedup->is_roomy = false;
    if (is_due(es, e) && entity__extra(e) != NULL) {
        struct dedup_time time = dedup_time(es, e);
        size_t before = dedup_memory(e->dedup);
        archive_take(e->dedup, &time, es->self->config.backlog.row_bytes, effects_random(es->fx));
        dedup_call__account(es, e, before);
        if (e->queue == QUEUE_DIRTY && system__unsaved_bytes(e) > EARLY_BYTES)
            save__want_soon(es, e);
    }
    if (overflow__exists(e))
        forget(es, e);
}

void overflow__postpone(const struct entities *es, struct entity *e)
{
    if (e->dedup != NULL && !e->dedup->is_roomy)
        e->dedup->is_roomy = is_due(es, e);
}

void overflow__make_room(struct entities *es, struct entity *e)
{
    if (e->dedup == NULL || e->dedup->bytes <= es->self->config.backlog.row_bytes)
        return;
    if (is_frozen(es, e))
        overflow__postpone(es, e);
    else
        overflow(es, e);
}

void overflow__expire(struct entities *es, struct entity *e)
{
    if (!overflow__exists(e) || is_frozen(es, e))
        return;
    forget(es, e);
    if (archive_changed_bytes(e->dedup) > 0)
        save__check(es, e);
}

/* ---- the system collection ---- */

static int read_chunk(struct entities *es, struct entity *e, struct troupe_bytes key,
                      struct troupe_bytes value)
{
    size_t before = dedup_memory(e->dedup);
    int rc = archive_read(e->dedup, key, value, effects_random(es->fx));
    dedup_call__account(es, e, before);
    return rc;
}

static int finish(struct entities *es, struct entity *e)
{
    int rc = archive_finish(e->dedup);
    if (rc != 0)
        return rc;
    forget(es, e);
    /* The entity is then saved when it resumes, so that no later load reads expired chunks. */
    if (archive_changed_bytes(e->dedup) > 0)
        entity__distrust_wake(e);
    return 0;
}

struct target {
    struct entities *es;
    struct entity *e;
};

static int put_chunk(void *data, struct troupe_bytes key, struct troupe_bytes value)
{
    const struct target *t = data;
    return system__put(t->es, t->e, &overflow__owner, key, value);
}

static int remove_chunk(void *data, struct troupe_bytes key)
{
    const struct target *t = data;
    return system__remove(t->es, t->e, &overflow__owner, key);
}

static int write_chunks(struct entities *es, struct entity *e)
{
    if (e->dedup == NULL)
        return 0;
    if (!overflow__exists(e) && e->dedup->bytes <= es->self->config.backlog.row_bytes)
        return 0;
    if (!is_frozen(es, e))
        overflow(es, e);
    size_t before = dedup_memory(e->dedup);
    if (!is_frozen(es, e) && archive_close_if_empty(e->dedup)) {
        system__clear(e, &overflow__owner);
        dedup_call__account(es, e, before);
    }
    struct target target = {es, e};
    return archive_write(e->dedup, &(struct archive_store){&target, put_chunk, remove_chunk});
}

static size_t changed_bytes(const struct entity *e)
{
    return archive_changed_bytes(e->dedup);
}

const struct system_owner overflow__owner = {.name = "\1keys",
                                             .is_unread = is_unread,
                                             .read = read_chunk,
                                             .finish = finish,
                                             .write = write_chunks,
                                             .changed_bytes = changed_bytes};
