/* An entity starts: from its row in the store, as new, or from what another node had in memory. */
#include <stdio.h>

#include "node/entities/persist/deletion.h"
#include "node/entities/run/results.h"
#include "node/entities/snapshot.h"
#include "storage/conflicts.h"

enum { NEWER_TOLD_S = 60 }; /* of each kind, that long at least between two lines in the log */

static void set_active(struct entities *es, struct entity *e, size_t row_bytes)
{
    entity__move(es, e, ENTITY_ACTIVE);
    e->used_ns = es->fx->now.mono_ns;
    entity__measure(es, e, row_bytes);
    limit__saved(es, e, row_bytes);
    timers__rearm(es, e);
}

/* Refuses to start from a row that is not this node's to read. With nothing in memory there is
 * nothing that could be written over it. The row is looked at again with the next call. */
static void refuse_newer(struct entities *es, struct entity *e, uint32_t version)
{
    struct kind *k = &es->kinds->all[e->kind];
    struct message *m;
    char theirs[24], ours[24];
    snprintf(theirs, sizeof theirs, "%u", version);
    snprintf(ours, sizeof ours, "%u", k->def->state_version);
    if (k->newer_told_ns == 0 ||
        es->fx->now.mono_ns - k->newer_told_ns >= NEWER_TOLD_S * NS_PER_S) {
        k->newer_told_ns = es->fx->now.mono_ns;
        log_add(es->fx, RUNTIME_ERROR,
                "an entity was saved by a newer version of its kind and cannot be loaded: upgrade "
                "the kind on this node",
                "entity", entity__name(es, e), "state_version", theirs, "this_node", ours, NULL);
    }
    while ((m = mailbox__pop(es, e)) != NULL)
        message_refuse(es->calls, m, TROUPE_UNAVAILABLE,
                       "%s was saved in state version %s, but node %s supports kind %s up to "
                       "version %s. The state is unchanged. Upgrade the kind on this node",
                       entity__name(es, e), theirs, es->self->config.name, k->def->name, ours);
    entity__remove(es, e);
}

static void run_mailbox(struct entities *es, struct entity *e)
{
    while (e->phase == ENTITY_ACTIVE && !list_is_empty(&e->mailbox)) {
        unsigned stops = entity__stops(es, e, INPUT_MESSAGE);
        bool now = stops == 0 && turn_has_time(&es->fx->turn, TURN_STARTS, 1);
        if (!now && runqueue__wait(es, e))
            return;
        if (!entity__admits(es, e, INPUT_MESSAGE)) /* frozen, with no memory to wait in */
            mailbox__return(es, e);
        else
            runqueue__run(es, e, mailbox__pop(es, e), INPUT_MESSAGE);
    }
}

/* Shows the view that start has set: it tells of what is saved, so it waits for nothing. */
static void show_view(struct troupe_ctx *ctx)
{
    if (ctx->view != NULL)
        view__show(ctx->es, ctx->e, ctx->view);
    ctx->view = NULL;
}

void entity__resume(struct entities *es, struct entity *e)
{
    e->partial = false;
    entity__measure(es, e, e->state_bytes);
    planning__resume(es, e);
    if (!runqueue__wait(es, e))
        mailbox__return(es, e);
}

void entity__start(struct entities *es, struct entity *e, const struct store_row *row,
                   uint64_t purged)
{
    INVARIANT(e->phase == ENTITY_LOADING && e->state == NULL);
    INVARIANT((partition__waits(es, entity__partition_id(es, e)) & WAIT_LEASE) == 0);
    struct troupe_ctx ctx;
    bool is_new = row == NULL || row->deleted, warm = e->warm;
    uint64_t used_ns = e->used_ns;
    e->warm = e->stale_wake = false;
    struct snapshot s = {.deleted = is_new};
    if (row != NULL)
        s.plans = row->plans;
    if (!is_new)
        s.state = row->state;
    e->version = e->saved = row == NULL ? 0 : row->version;
    e->may_be_swept = row != NULL && store_may_sweep(row);
    versions__start(es, e, purged);
    if (row == NULL && e->purged)
        entries__follow_purge(es, e);
    e->absent = is_new;
    context__open(&ctx, es, e, NULL);
    int rc = row == NULL || snapshot_read_envelope(&s, row->envelope) ? 0 : TROUPE_EMALFORMED;
    e->had_state = deletion__had_state(row, s.state_version);
    if (rc == 0 && !is_new && s.state_version > ctx.kind->def->state_version) {
        context__close(&ctx);
        refuse_newer(es, e, s.state_version);
        return;
    }
    struct dedup_time time = dedup_time(es, e);
    if (is_new && time.window_ms < DEDUP_TOMBSTONE_MS)
        time.window_ms = DEDUP_TOMBSTONE_MS;
    if (rc == 0)
        rc = snapshot_load(&ctx, &s, SNAPSHOT_SAVE, &time);
    else
        snprintf(ctx.crash, sizeof ctx.crash, "its stored deduplication window is malformed");
    if (rc == 0) {
        set_active(es, e, s.state.len);
        if (e->extra != NULL)
            e->extra->damaged = false;
        if (!e->partial)
            planning__resume(es, e);
        if (warm) { /* nobody has used it now */
            es->warmed_n++;
            e->used_ns = used_ns;
            timers__rearm(es, e);
        }
        show_view(&ctx);
        while (!list_is_empty(&ctx.letters))
            gate__post(es, e, LIST_ENTRY(list_pop(&ctx.letters), struct message, link));
        context__close(&ctx);
        if (es->kinds->all[e->kind].worker != NULL)
            invocations__want(es, e);
        run_mailbox(es, e);
        return;
    }
    char why[sizeof ctx.crash];
    memcpy(why, ctx.crash, sizeof why);
    context__close(&ctx);
    e->state = NULL;                    /* start frees what it made when it fails */
    if (warm && entity__abandon(es, e)) /* nobody has asked for it: its first call will tell */
        return;
    entity__set_damaged(e, !is_new);
    results__note_crash(es, e, "start", why);
    entity__crash(es, e, why);
}

bool entity__build(struct entities *es, uint8_t kind, uint64_t hash,
                   const Troupe__Peer__Entity *from, uint64_t used_ns, uint64_t dirty_ns)
{
    struct troupe_bytes id = troupe_bytes(from->id.data, from->id.len);
    struct entity *e = evict__is_full(es) ? NULL : entity__new(es, kind, hash, id);
    if (e == NULL)
        return false;
    INVARIANT(!ownership_is_held(es->ownership, entity__partition_id(es, e)));
    entity__dequeue(e); /* not to be loaded */
    struct troupe_ctx ctx;
    struct snapshot s = {.state = {from->state.data, from->state.len},
                         .plans = {from->plans.data, from->plans.len}};
    e->version = from->version;
    e->absent = from->absent || e->version == 0;
    e->had_state = !from->never_existed && (e->version > 0 || from->table_backed);
    e->transient = from->transient;
    e->purged = from->purged;
    e->saved = e->durable = from->saved;
    e->may_be_swept = from->may_be_swept;
    e->used_ns = used_ns;
    e->dirty_ns = dirty_ns;
    es->dirty_n += !entity__is_clean(e);
    context__open(&ctx, es, e, NULL);
    ctx.callable = false;
    ctx.starts = true;
    struct dedup_time time = dedup_time(es, e);
    if (from->wall_ms != 0) {
        time.behind_ms = (int64_t)(time.now_ms - from->wall_ms);
        time.behind_until_ms = UINT64_MAX;
    }
    bool good = snapshot_read_envelope(&s, troupe_bytes(from->envelope.data, from->envelope.len)) &&
                snapshot_load(&ctx, &s, SNAPSHOT_HANDOFF, &time) == 0;
    if (good)
        show_view(&ctx);
    context__close(&ctx);
    if (!good) {
        e->state = NULL;
        entity__remove(es, e);
        return false;
    }
    set_active(es, e, s.state.len);
    e->used_ns = used_ns;
    backlog__review(es, e);
    return true;
}
