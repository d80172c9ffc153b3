/* See commits.h. */
#include "tools/sim/commits.h"

#include <inttypes.h>
#include <stdlib.h>

#include "common/base/invariant.h"
#include "node/entities/entity.h"
#include "tools/sim/combined/combined.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/peek.h"

enum { VERDICT_S = 10 }; /* a participant that has not learned of its commit by then never does */

/* The last commit of one entity that the store has confirmed to one run. */
struct commit {
    struct commit *next, *next_heard; /* of its partition; of `heard` */
    const struct run *run;
    struct store_key key;
    uint64_t epoch, version, at_ns; /* version 0: none is confirmed yet */
    bool is_purge;                  /* the commit removed the row of that version */
    bool is_in_memory;              /* the run has not loaded the entity since */
    bool was_clean;                 /* when the run noticed the last failover */
    bool is_inherited;              /* another run has committed that version first */
    bool is_reported;
    uint64_t lost_timeline; /* of the failover that has lost the commit; or 0 */
    struct heard {
        uint64_t epoch, version, timeline, at_ns; /* at_ns 0: nothing waits to be confirmed */
        bool is_purge;
        bool is_repeat; /* the row has the version of its base: see save__check */
        bool is_remote; /* only the coordinator of its transaction has heard of it */
    } heard;
};

struct commits {
    struct commit *partitions[PARTITIONS], *heard;
    bool awaits_report;
    struct arena arena, scratch;
};

void commits_open(struct world *w)
{
    w->commits = calloc(1, sizeof *w->commits);
    INVARIANT(w->commits != NULL);
    arena_init(&w->commits->arena, 16 << 10, 0);
    arena_init(&w->commits->scratch, 4 << 10, 0);
}

void commits_close(struct world *w)
{
    arena_close(&w->commits->arena);
    arena_close(&w->commits->scratch);
    free(w->commits);
}

static struct commit *find(const struct world *w, uint64_t run_number, const struct store_key *key)
{
    struct commit *c = w->commits->partitions[key->partition_id];
    while (c != NULL && !(c->run->number == run_number && troupe_bytes_equal(c->key.id, key->id) &&
                          troupe_bytes_equal(c->key.kind, key->kind)))
        c = c->next;
    return c;
}

static bool load(struct world *w, const struct store_key *key, struct store_row *row)
{
    arena_rewind(&w->commits->scratch);
    return disk_load(w, key, &w->commits->scratch, row);
}

static void fail(const struct run *run, const struct store_key *key, const char *what,
                 uint64_t version)
{
    world_fail(run->node->w, "%.*s/%.*s: %s (run %" PRIu64 ") %s (version %" PRIu64 ")",
               (int)key->kind.len, (const char *)key->kind.data, (int)key->id.len,
               (const char *)key->id.data, run->node->client, run->number, what, version);
}

/* ---- confirmations ---- */

static void hear(const struct run *run, const struct store_key *key, struct heard heard)
{
    struct world *w = run->node->w;
    struct commits *cs = w->commits;
    struct commit *c = find(w, run->number, key);
    if (c == NULL) {
        c = arena_alloc(&cs->arena, sizeof *c);
        INVARIANT(c != NULL);
        *c = (struct commit){.next = cs->partitions[key->partition_id],
                             .run = run,
                             .key = {key->partition_id, arena_copy(&cs->arena, key->kind),
                                     arena_copy(&cs->arena, key->id)}};
        cs->partitions[key->partition_id] = c;
    }
    if (c->heard.at_ns == 0) {
        c->next_heard = cs->heard;
        cs->heard = c;
    }
    c->heard = heard;
    c->heard.at_ns = w->now_ns;
}

static void hear_row(const struct run *run, const struct store_request *r,
                     const struct store_row *row)
{
    const struct run *owner = run;
    if (r->op == STORE_TRANSACT && row->run != 0) {
        const struct store_run *named = &r->u.transact.runs[row->run];
        owner = judge_find_run(run->node->w, named->name, named->generation);
    }
    if (owner == NULL)
        return;
    hear(owner, &row->key,
         (struct heard){.epoch = row->epoch,
                        .version = row->version,
                        .timeline = r->timeline,
                        .is_repeat = row->version == row->base.version,
                        .is_remote = r->op == STORE_TRANSACT});
    combined_heard(owner, row);
}

void commits_heard(struct run *run, const struct store_request *r)
{
    size_t rows_n;
    const struct store_row *rows = disk_rows(r, &rows_n);
    for (size_t i = 0; i < rows_n; i++) {
        if (disk_is_written(r, &rows[i]))
            hear_row(run, r, &rows[i]);
    }
    if (r->op == STORE_PURGE && !r->u.purge.fenced && r->u.purge.found)
        hear(run, &r->u.purge.key,
             (struct heard){.epoch = r->u.purge.epoch,
                            .version = r->u.purge.was.version,
                            .timeline = r->timeline,
                            .is_purge = true});
    for (size_t i = 0; r->op == STORE_LOAD && !r->u.load.bare && i < r->u.load.keys_n; i++) {
        struct commit *c = find(run->node->w, run->number, &r->u.load.keys[i]);
        if (c != NULL)
            c->is_in_memory = c->was_clean = false;
    }
}

static bool is_missing(struct world *w, const struct commit *c)
{
    struct store_row row;
    if (!load(w, &c->key, &row))
        return !c->is_purge;
    return row.epoch <= c->epoch && row.version < c->version + c->is_purge;
}

static void check_lost(struct world *w, struct commit *c)
{
    if (c->version == 0 || c->lost_timeline != 0 || !is_missing(w, c))
        return;
    c->lost_timeline = w->timeline;
    w->commits->awaits_report = true;
}

static void confirm(struct world *w, struct commit *c)
{
    c->is_inherited = c->heard.is_repeat && (c->is_inherited || c->version != c->heard.version);
    c->epoch = c->heard.epoch;
    c->version = c->heard.version;
    c->is_purge = c->heard.is_purge;
    c->at_ns = w->now_ns;
    c->is_in_memory = !c->is_purge;
    c->was_clean = false;
    if (c->is_reported || c->heard.timeline >= w->timeline)
        c->lost_timeline = 0;
    c->is_reported = false;
    if (c->heard.timeline < w->timeline)
        check_lost(w, c);
    combined_confirmed(c->run, &c->key);
}

static void confirm_all(const struct run *run)
{
    struct world *w = run->node->w;
    for (struct commit **at = &w->commits->heard, *c; (c = *at) != NULL;) {
        const struct entity *e = c->run == run ? peek_entity(run->rt, &c->key) : NULL;
        bool knows =
            c->run == run && (!c->heard.is_remote ||
                              (e != NULL && e->saved == c->heard.version &&
                               peek_own_epoch(run->rt, c->key.partition_id) == c->heard.epoch));
        if (knows)
            confirm(w, c);
        if (knows || c->run->dead ||
            (c->heard.is_remote && w->now_ns > c->heard.at_ns + VERDICT_S * WORLD_S)) {
            c->heard.at_ns = 0;
            *at = c->next_heard;
        } else {
            at = &c->next_heard;
        }
    }
}

/* An older commit is on the standby, so its row can be missing only for another reason. */
void commits_fail_over(struct world *w)
{
    for (uint32_t partition_id = 0; partition_id < PARTITIONS; partition_id++) {
        for (struct commit *c = w->commits->partitions[partition_id]; c != NULL; c = c->next) {
            if (c->at_ns >= failover_kept_ns(w))
                check_lost(w, c);
        }
    }
}

/* ---- 1: lost commits stay lost ---- */

void commits_executed(const struct run *run, const struct store_request *r)
{
    size_t rows_n;
    const struct store_row *rows = disk_rows(r, &rows_n);
    if (run->node->w->timeline == 0 || r->op != STORE_SAVE)
        return;
    for (const struct store_row *row = rows; row < rows + rows_n; row++) {
        struct commit *c = find(run->node->w, run->number, &row->key);
        if (c == NULL || c->lost_timeline == 0 || !c->is_in_memory || row->version < c->version ||
            !disk_is_written(r, row))
            continue;
        if (run->asked_ns < c->at_ns) /* an earlier attempt of the same save */
            c->lost_timeline = 0;
        else if (row->epoch == c->epoch || !c->is_reported) /* else it may be from a handoff */
            fail(run, &c->key, "writes a lost commit again", c->version);
    }
}

/* ---- 2: reports ---- */

void commits_reported(struct world *w, uint64_t run_number, const struct store_key *key)
{
    struct commit *c = find(w, run_number, key);
    if (c == NULL || c->is_reported)
        return;
    w->stats.reported_losses += c->lost_timeline != 0;
    c->is_reported = true;
}

/* A row that a later owner has written does not show what it builds on. */
static void check_report(struct world *w, struct commit *c)
{
    struct store_row row;
    bool is_replaced = load(w, &c->key, &row) && row.epoch > c->epoch && row.version >= c->version;
    c->is_reported = true;
    if (!excuse_if(w, EXCUSE_OLD_OWNER, is_replaced))
        fail(c->run, &c->key, "serves again, and has not reported a lost commit", c->version);
}

static void check_reports(const struct run *run)
{
    struct world *w = run->node->w;
    w->commits->awaits_report = false;
    for (uint32_t partition_id = 0; partition_id < PARTITIONS; partition_id++) {
        for (struct commit *c = w->commits->partitions[partition_id]; c != NULL; c = c->next) {
            if (c->lost_timeline == 0 || c->is_reported || c->is_inherited || c->run->dead)
                continue;
            if (c->run == run && run->timeline >= c->lost_timeline)
                check_report(w, c);
            else
                w->commits->awaits_report = true;
        }
    }
}

/* ---- 3: answers ---- */

/* During a purge or a change of keeper, the stored row may change before the entity does. */
void commits_answered(const struct run *run, const struct store_key *key)
{
    struct world *w = run->node->w;
    if (w->timeline == 0 || run->timeline < w->timeline)
        return;
    const struct entity *e = peek_entity(run->rt, key);
    struct store_row row;
    if (e == NULL || e->table_backed || e->io != IO_NONE)
        return;
    bool found = load(w, key, &row);
    if (store_lacks_base(entity__base(e), found, found ? row.version : 0))
        fail(run, key, "knows of the failover, and answers on top of a lost commit", e->saved);
}

/* ---- 4: synchronous failovers ---- */

void commits_noticed(const struct run *run)
{
    const struct world *w = run->node->w;
    for (uint32_t partition_id = 0; partition_id < PARTITIONS && w->timeline == 0; partition_id++) {
        for (struct commit *c = w->commits->partitions[partition_id]; c != NULL; c = c->next) {
            if (c->run != run || !c->is_in_memory)
                continue;
            const struct entity *e = peek_entity(run->rt, &c->key);
            c->was_clean = e != NULL && entity__is_clean(e) && e->version == c->version;
        }
    }
}

static void check_saves(const struct run *run)
{
    for (const struct store_request *r = run->fx.store; r != NULL; r = r->next) {
        for (size_t i = 0; r->op == STORE_SAVE && i < r->u.save.rows_n; i++) {
            const struct store_row *row = &r->u.save.rows[i];
            const struct commit *c = find(run->node->w, run->number, &row->key);
            if (c != NULL && c->was_clean && row->epoch == c->epoch && row->version == c->version)
                fail(run, &c->key, "saves a clean entity after a synchronous failover", c->version);
        }
    }
}

void commits_collected(struct run *run)
{
    struct world *w = run->node->w;
    if (run->doomed)
        return;
    confirm_all(run);
    if (w->commits->awaits_report && run->timeline > 1 && run->fx.phase == RUNTIME_SERVING)
        check_reports(run);
    if (w->timeline == 0 && w->stats.synchronous_failovers > 0)
        check_saves(run);
}
