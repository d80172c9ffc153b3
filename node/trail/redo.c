/* See redo.h. */
#include "node/trail/redo.h"

#include <stdio.h>
#include <stdlib.h>

#include "cluster/ownership.h"
#include "common/base/invariant.h"
#include "common/base/name.h"
#include "common/base/trail.h"

#define MS       UINT64_C(1000000)
#define TO_TRACE UINT64_MAX

enum {
    /* Others read a run's proof when it is 1.2 s old, and on SQLite evict it after 0.5 s. */
    RENEW_MS = 250,
    RETRY_MS = 100,
    STALL_MS = 250, /* after saves have met obstacles for so long, their partitions are held */
    HOLD_RENEW_MS = 1000,
    REJECTED_MS = 1000, /* before rows that the store has rejected are written again */
};

enum step { STEP_LOOK, STEP_TRACE, STEP_FIND_HOLDS, STEP_WRITE, STEP_HOLD, STEP_DONE };

/* A request of which one is out at a time. */
struct single {
    struct store_request request;
    struct arena arena;
    bool out;
    uint64_t due_ns;
};

struct redo {
    struct redo_options options;
    struct trail_reader reader; /* at its end */
    uint64_t records_n;
    bool left_out;
    store_partition_id blamed_partition_id;

    /* There is one rescue for each generation in whose name records are written, the last first. */
    struct rescue *rescue;
    uint64_t generation;       /* of this rescue */
    uint64_t next_generation;  /* 0: this rescue is the last */
    struct store_owner *owned; /* by partition; generation 0: of another name */
    size_t owned_n;
    /* By partition: the epoch from which the last generation has claimed the partition, as far as
     * records may bear it; 0: none. Those from `traced` on may be TO_TRACE. */
    uint64_t *epochs_before;
    store_partition_id traced;
    struct rescue_partition *partitions; /* of the rescues that are over, ascending */
    size_t partitions_n;
    char why[STORE_ERRMSG_BYTES];

    enum redo_outcome outcome;
    enum step step;
    struct single ask; /* OWNERS, HISTORY, then HOLD */
    struct single renew;
    bool renews;              /* the run's lease is active, as far as is known */
    uint64_t server;          /* the latest that has answered */
    bool outdated;            /* the answer to OWNERS may not hold any more */
    struct store_held *asked; /* the partitions of a request for holds */
    size_t asked_n;
    char problem[STORE_ERRMSG_BYTES];

    bool *held;        /* by partition: the partition has a hold for this trail, or is about to */
    bool has_held;     /* a request for holds was sent */
    uint64_t stall_ns; /* when to stop writing and hold; 0: the last save met no obstacle */
    uint64_t holds_due_ns; /* of their next renewal */
    uint32_t *unwritten;   /* with `resumed`, by partition: records not written yet */
};

static bool is_blamed(const struct redo *e, const struct record *record)
{
    return troupe_bytes_equal(record->kind, e->options.blamed.kind) &&
           troupe_bytes_equal(record->id, e->options.blamed.id);
}

static void close_rescue(struct redo *e)
{
    size_t n = 0;
    const struct rescue_partition *p = e->rescue == NULL ? NULL : rescue_partitions(e->rescue, &n);
    for (size_t i = 0; e->unwritten != NULL && i < n; i++)
        e->unwritten[p[i].partition_id] = p[i].rows_n - p[i].written_n;
    rescue_close(e->rescue);
    e->rescue = NULL;
}

/* Begins from the first step. */
static enum redo_outcome begin(struct redo *e)
{
    struct record record;
    trail_read(&e->reader, e->options.trail, e->options.trail_bytes);
    if (e->reader.state != TRAIL_KNOWN)
        return e->reader.state == TRAIL_EMPTY ? REDO_EMPTY : REDO_UNREADABLE;
    close_rescue(e);
    e->step = STEP_LOOK;
    e->outdated = false;
    /* At once: every moment lets others come closer to an eviction. */
    e->renews = !e->options.torn && !e->options.resumed;
    e->records_n = e->partitions_n = 0;
    while (trail_next(&e->reader, &record, NULL)) {
        if (is_blamed(e, &record)) {
            e->left_out = true;
            e->blamed_partition_id = record.partition_id;
        }
        e->records_n += record.partition_id < STORE_PARTITION_IDS_MAX;
        e->reader.damaged_n += record.partition_id >= STORE_PARTITION_IDS_MAX;
    }
    return REDO_PENDING;
}

struct redo *redo_open(const struct redo_options *options)
{
    struct redo *e = calloc(1, sizeof *e);
    if (e == NULL)
        return NULL;
    e->options = *options;
    if (options->lease_ttl_ms == 0)
        e->options.lease_ttl_ms = 5000;
    arena_init(&e->ask.arena, 0, 0);
    arena_init(&e->renew.arena, 0, 0);
    if (options->resumed)
        e->unwritten = calloc(STORE_PARTITION_IDS_MAX, sizeof *e->unwritten);
    e->outcome = options->resumed && e->unwritten == NULL ? REDO_NO_MEMORY : begin(e);
    return e;
}

void redo_close(struct redo *e)
{
    if (e == NULL)
        return;
    rescue_close(e->rescue);
    arena_close(&e->ask.arena);
    arena_close(&e->renew.arena);
    free(e->owned);
    free(e->epochs_before);
    free(e->partitions);
    free(e->unwritten);
    free(e->held);
    free(e->asked);
    free(e);
}

/* ---- in whose name ---- */

/* Notes which of the name's generations have which partitions. Returns false without memory. */
static bool note_owned(struct redo *e, const struct store_owners *map)
{
    free(e->owned);
    free(e->held);
    free(e->asked);
    e->held = calloc(map->owners_n + 1, sizeof *e->held);
    e->asked = calloc(map->owners_n + 1, sizeof *e->asked);
    e->owned = calloc(map->owners_n + 1, sizeof *e->owned);
    e->owned_n = e->owned == NULL ? 0 : map->owners_n;
    for (size_t partition_id = 0; partition_id < e->owned_n; partition_id++) {
        const struct store_owner *o = &map->owners[partition_id];
        if (o->node < map->nodes_n && strcmp(map->nodes[o->node].name, e->options.name) == 0)
            e->owned[partition_id] = *o;
    }
    return e->owned != NULL && e->held != NULL && e->asked != NULL;
}

/* Continues under the generation that a migration has given the trail's run, if there is one. */
static void follow_renumbering(struct redo *e, const struct store_owners *map)
{
    uint64_t renumbered = e->reader.generation + STORE_RENUMBERED;
    bool found = false;
    for (size_t i = 0; i < map->nodes_n; i++)
        found |= map->nodes[i].generation == renumbered &&
                 strcmp(map->nodes[i].name, e->options.name) == 0;
    for (size_t partition_id = 0; partition_id < e->owned_n; partition_id++)
        found |= e->owned[partition_id].generation == renumbered;
    if (!found)
        return;
    e->reader.generation = renumbered;
    e->renews = !e->options.torn && !e->options.resumed;
    e->renew.due_ns = 0;
}

/* A run that was evicted has registered anew, and its trail says so. A partition that nobody has
 * claimed since is still the earlier generation's, at the epoch of its records. */
static uint64_t generation_of(const struct redo *e, const struct record *record)
{
    const struct store_owner *o =
        record->partition_id < e->owned_n ? &e->owned[record->partition_id] : NULL;
    bool earlier = o != NULL && o->generation != 0 && o->generation < e->reader.generation &&
                   o->epoch == record->epoch;
    return earlier ? o->generation : e->reader.generation;
}

/* Notes the epochs before those that the last generation has, where records are of earlier ones.
 * Epochs count up by 1, but jump after a failover: then the history has to tell. Returns false
 * without memory. */
static bool note_epochs_before(struct redo *e)
{
    struct trail_reader reader;
    struct record record;
    free(e->epochs_before);
    e->epochs_before = calloc(e->owned_n + 1, sizeof *e->epochs_before);
    e->traced = 0;
    trail_read(&reader, e->options.trail, e->options.trail_bytes);
    while (e->epochs_before != NULL && !e->options.torn && trail_next(&reader, &record, NULL)) {
        const struct store_owner *o =
            record.partition_id < e->owned_n ? &e->owned[record.partition_id] : NULL;
        if (o == NULL || o->generation != e->reader.generation || o->epoch <= record.epoch)
            continue;
        bool jumped = (o->epoch - 1) % (UINT64_C(1) << OWNERSHIP_EPOCH_BITS) == 0;
        e->epochs_before[record.partition_id] = jumped ? TO_TRACE : o->epoch - 1;
    }
    return e->epochs_before != NULL;
}

/* Returns the epoch under which the record is written. If the run has the one that follows the
 * record's, it has claimed the partition again, and nobody has had it in between. The record is no
 * older than its row then (trail_renew_partition), unless the trail is torn. */
static uint64_t epoch_of(const struct redo *e, const struct record *record)
{
    uint64_t before =
        record->partition_id < e->owned_n ? e->epochs_before[record->partition_id] : 0;
    return before != 0 && before == record->epoch ? e->owned[record->partition_id].epoch
                                                  : record->epoch;
}

static bool is_owned(const struct redo *e, store_partition_id partition_id, uint64_t epoch)
{
    return partition_id < e->owned_n && e->owned[partition_id].generation != 0 &&
           e->owned[partition_id].generation <= e->reader.generation &&
           e->owned[partition_id].epoch == epoch;
}

/* Lists the partitions that may have a hold for this trail; the store tells which do. */
static enum redo_outcome begin_finding_holds(struct redo *e)
{
    struct trail_reader reader;
    struct record record;
    trail_read(&reader, e->options.trail, e->options.trail_bytes);
    while (trail_next(&reader, &record, NULL)) {
        if (!is_blamed(e, &record) && is_owned(e, record.partition_id, epoch_of(e, &record)))
            e->held[record.partition_id] = true;
    }
    e->step = STEP_FIND_HOLDS;
    return REDO_PENDING;
}

/* Opens the rescue of one generation's records, and finds the generation before. */
static enum redo_outcome begin_rescue(struct redo *e, uint64_t generation)
{
    struct trail_reader reader;
    struct record record;
    struct troupe_bytes bytes;
    e->generation = generation;
    e->next_generation = e->stall_ns = 0;
    e->rescue = rescue_open(
        &(struct rescue_options){.name = e->options.name,
                                 .generation = generation,
                                 .mark_secret = name_text_hash(troupe_bytes_of(e->reader.uid)),
                                 .rows_max = e->options.rows_max});
    if (e->rescue == NULL)
        return REDO_NO_MEMORY;
    trail_read(&reader, e->options.trail, e->options.trail_bytes);
    while (trail_next(&reader, &record, &bytes)) {
        if (e->options.resumed && !(is_owned(e, record.partition_id, epoch_of(e, &record)) &&
                                    e->held[record.partition_id]))
            continue;
        uint64_t its = generation_of(e, &record);
        e->records_n += e->options.resumed && its == generation;
        if (its < generation && its > e->next_generation)
            e->next_generation = its;
        if (its == generation && !is_blamed(e, &record) &&
            rescue_add(e->rescue, &record, bytes, epoch_of(e, &record)) == TROUPE_ENOMEM)
            return REDO_NO_MEMORY;
    }
    e->step = STEP_WRITE;
    return REDO_PENDING;
}

/* Goes on to the next partition whose history is needed, or else to the writing. */
static enum redo_outcome trace_on(struct redo *e)
{
    while (e->traced < e->owned_n && e->epochs_before[e->traced] != TO_TRACE)
        e->traced++;
    e->step = STEP_TRACE;
    if (e->traced < e->owned_n)
        return REDO_PENDING;
    return e->options.resumed ? begin_finding_holds(e) : begin_rescue(e, e->reader.generation);
}

static int compare_partition_ids(const void *left, const void *right)
{
    const struct rescue_partition *a = left, *b = right;
    return (a->partition_id > b->partition_id) - (a->partition_id < b->partition_id);
}

/* Keeps what the rescue has come to, and closes it. Returns false without memory. */
static bool end_rescue(struct redo *e)
{
    size_t n;
    const struct rescue_partition *p = rescue_partitions(e->rescue, &n);
    struct rescue_partition *all = realloc(e->partitions, (e->partitions_n + n + 1) * sizeof *all);
    if (all == NULL)
        return false;
    e->partitions = all;
    for (size_t i = 0; i < n; i++) {
        all[e->partitions_n++] = p[i];
        if (p[i].written_n + p[i].fenced_n < p[i].rows_n)
            snprintf(e->why, sizeof e->why, "%s", rescue_obstacle(e->rescue));
    }
    qsort(all, e->partitions_n, sizeof *all, compare_partition_ids);
    close_rescue(e);
    return true;
}

/* ---- after the writing ---- */

/* Returns whether an earlier generation has lost a partition since OWNERS has answered: a claim of
 * the dead run may have been on its way. */
static bool is_overtaken(const struct redo *e)
{
    size_t n;
    const struct rescue_partition *p = rescue_partitions(e->rescue, &n);
    for (size_t i = 0; i < n && e->generation != e->reader.generation; i++) {
        if (p[i].fenced_n > 0)
            return true;
    }
    return false;
}

static bool may_hold(const struct redo *e)
{
    return !e->options.resumed && !e->options.never_holds;
}

/* Next, holds the partitions that have unwritten records, or retries writing those records. */
static enum redo_outcome after_writing(struct redo *e, uint64_t now_ns)
{
    bool unwritten = false;
    for (size_t i = 0; i < e->partitions_n; i++) {
        struct rescue_partition *p = &e->partitions[i];
        if (p->fenced_n > 0 || !is_owned(e, p->partition_id, p->epoch))
            p->fenced_n = p->rows_n - p->written_n;
        else if (p->written_n < p->rows_n)
            unwritten = e->held[p->partition_id] = true;
    }
    e->step = unwritten ? STEP_HOLD : STEP_DONE;
    if (unwritten && !may_hold(e)) {
        e->outdated = true;
        e->ask.due_ns = now_ns + REJECTED_MS * MS;
    }
    return REDO_PENDING;
}

/* Goes on from a rescue that is done or stalled. */
static enum redo_outcome after_rescue(struct redo *e, uint64_t now_ns)
{
    e->outdated = is_overtaken(e);
    if (e->outdated)
        return REDO_PENDING;
    if (!end_rescue(e))
        return REDO_NO_MEMORY;
    return e->next_generation != 0 ? begin_rescue(e, e->next_generation) : after_writing(e, now_ns);
}

/* ---- requests ---- */

static bool is_due(const struct single *s, uint64_t now_ns)
{
    return !s->out && now_ns >= s->due_ns;
}

static struct store_request *prepare(struct single *s, enum store_op op)
{
    INVARIANT(!s->out);
    arena_reset(&s->arena);
    s->request = (struct store_request){.op = op, .arena = &s->arena};
    s->out = true;
    return &s->request;
}

static struct store_request *ask_renewal(struct redo *e, uint64_t now_ns)
{
    struct store_request *request = prepare(&e->renew, STORE_RENEW);
    request->u.renew = (struct store_renew){.name = e->options.name,
                                            .generation = e->reader.generation,
                                            .ttl_ms = e->options.lease_ttl_ms,
                                            .seen = INT64_MAX, /* marks a crash recovery */
                                            .adopts = true};
    e->renew.due_ns = now_ns + RENEW_MS * MS;
    return request;
}

static struct store_request *ask_history(struct redo *e)
{
    struct store_request *request = prepare(&e->ask, STORE_HISTORY);
    request->u.history.partition_id = e->traced;
    return request;
}

static struct store_request *ask_hold(struct redo *e, enum store_hold_what what)
{
    struct store_request *request = prepare(&e->ask, STORE_HOLD);
    request->u.hold = (struct store_hold){
        .name = e->options.name, .what = what, .partitions = e->asked, .partitions_n = e->asked_n};
    return request;
}

static struct store_request *ask_holds(struct redo *e, enum store_hold_what what)
{
    e->asked_n = 0;
    for (store_partition_id partition_id = 0; partition_id < e->owned_n; partition_id++) {
        if (e->held[partition_id])
            e->asked[e->asked_n++] =
                (struct store_held){partition_id, e->owned[partition_id].epoch};
    }
    e->has_held |= what == STORE_HOLD_BEGIN;
    return ask_hold(e, what);
}

/* Returns how many held partitions are written. Lists them, unless `list` is NULL. */
static size_t holds_to_end(const struct redo *e, struct store_held *list)
{
    size_t n, found = 0;
    const struct rescue_partition *p = rescue_partitions(e->rescue, &n);
    for (size_t i = 0; e->options.resumed && i < n; i++) {
        if (p[i].outcome != RESCUE_WRITTEN || !e->held[p[i].partition_id])
            continue;
        if (list != NULL)
            list[found] = (struct store_held){p[i].partition_id, p[i].epoch};
        found++;
    }
    return found;
}

/* Returns when to stop sending saves, so that holds can be changed. Saves lock the same rows. */
static uint64_t pause_ns(const struct redo *e)
{
    if (e->options.resumed)
        return holds_to_end(e, NULL) > 0 ? 0 : e->holds_due_ns;
    return may_hold(e) && e->stall_ns != 0 ? e->stall_ns : UINT64_MAX;
}

static bool is_rescue_over(const struct redo *e, uint64_t now_ns)
{
    if (e->ask.out || rescue_flights(e->rescue) > 0)
        return false;
    if (rescue_is_done(e->rescue))
        return holds_to_end(e, NULL) == 0;
    return may_hold(e) && now_ns >= pause_ns(e);
}

static struct store_request *next_write(struct redo *e, uint64_t now_ns)
{
    if (e->ask.out)
        return NULL;
    if (now_ns < pause_ns(e))
        return rescue_next(e->rescue, now_ns);
    if (rescue_flights(e->rescue) > 0 || !is_due(&e->ask, now_ns))
        return NULL;
    if (now_ns >= e->holds_due_ns)
        return ask_holds(e, STORE_HOLD_RENEW);
    e->asked_n = holds_to_end(e, e->asked);
    return ask_hold(e, STORE_HOLD_END);
}

static uint64_t write_deadline(const struct redo *e)
{
    if (rescue_flights(e->rescue) > 0)
        return UINT64_MAX;
    uint64_t save_ns = rescue_deadline(e->rescue), holds_ns = pause_ns(e);
    uint64_t at_ns = save_ns < holds_ns ? save_ns : holds_ns;
    return at_ns > e->ask.due_ns ? at_ns : e->ask.due_ns;
}

static bool is_quiet(const struct redo *e)
{
    return !e->ask.out && !e->renew.out && (e->rescue == NULL || rescue_flights(e->rescue) == 0);
}

struct store_request *redo_next(struct redo *e, uint64_t now_ns)
{
    while (!e->outdated && e->outcome == REDO_PENDING && e->step == STEP_WRITE &&
           is_rescue_over(e, now_ns))
        e->outcome = after_rescue(e, now_ns);
    if (e->outdated && e->outcome == REDO_PENDING && is_quiet(e))
        e->outcome = begin(e);
    if (e->outdated || e->outcome != REDO_PENDING)
        return NULL;
    if (e->step == STEP_DONE) {
        if (is_quiet(e)) /* a renewal may yet tell of a failover */
            e->outcome = e->has_held ? REDO_HELD : REDO_SETTLED;
        return NULL;
    }
    if (e->renews && is_due(&e->renew, now_ns))
        return ask_renewal(e, now_ns);
    if (e->step == STEP_WRITE)
        return next_write(e, now_ns);
    if (!is_due(&e->ask, now_ns))
        return NULL;
    if (e->step == STEP_TRACE)
        return ask_history(e);
    if (e->step == STEP_HOLD || e->step == STEP_FIND_HOLDS)
        return ask_holds(e, e->step == STEP_HOLD ? STORE_HOLD_BEGIN : STORE_HOLD_RENEW);
    return prepare(&e->ask, STORE_OWNERS);
}

uint64_t redo_deadline(const struct redo *e)
{
    if (e->outdated || e->outcome != REDO_PENDING || e->step == STEP_DONE)
        return UINT64_MAX;
    uint64_t renew_ns = e->renews && !e->renew.out ? e->renew.due_ns : UINT64_MAX;
    uint64_t step_ns = e->ask.out              ? UINT64_MAX
                       : e->step == STEP_WRITE ? write_deadline(e)
                                               : e->ask.due_ns;
    return renew_ns < step_ns ? renew_ns : step_ns;
}

/* ---- answers ---- */

static void looked(struct redo *e, const struct store_request *request, uint64_t now_ns)
{
    const struct store_owners *map = &request->u.owners;
    if (request->error == TROUPE_EVERSION || request->error == TROUPE_EINVAL) {
        e->outcome = REDO_REFUSED;
    } else if (request->error != 0) {
        e->ask.due_ns = now_ns + RETRY_MS * MS;
    } else if (map->cluster_uid[0] == '\0') {
        snprintf(e->problem, sizeof e->problem, "it has no cluster of this name");
        e->outcome = REDO_REFUSED;
    } else if (strcmp(map->cluster_uid, e->reader.uid) != 0) {
        e->outcome = REDO_OTHER_CLUSTER;
    } else if (!note_owned(e, map)) {
        e->outcome = REDO_NO_MEMORY;
    } else {
        follow_renumbering(e, map);
        e->outcome = note_epochs_before(e) ? trace_on(e) : REDO_NO_MEMORY;
    }
}

static void traced(struct redo *e, const struct store_request *request, uint64_t now_ns)
{
    const struct store_history *h = &request->u.history;
    bool away = request->error == TROUPE_EUNAVAILABLE || request->error == TROUPE_EOUTCOME;
    if (away && !request->refused) {
        e->ask.due_ns = now_ns + RETRY_MS * MS;
        return;
    }
    bool tells = request->error == 0 && h->changes_n >= 2 &&
                 h->changes[0].epoch == e->owned[e->traced].epoch &&
                 strcmp(h->changes[0].previous, e->options.name) == 0;
    e->epochs_before[e->traced] = tells ? h->changes[1].epoch : 0;
    e->outcome = trace_on(e);
}

static void holds_changed(struct redo *e, const struct store_request *request, uint64_t now_ns)
{
    const struct store_hold *b = &request->u.hold;
    if (request->error != 0) {
        e->ask.due_ns = now_ns + RETRY_MS * MS;
        return;
    }
    for (size_t i = 0; i < b->partitions_n; i++) {
        e->held[b->partitions[i].partition_id] = b->done[i] && b->what != STORE_HOLD_END;
        /* A claim has taken the partition. */
        e->outdated |= !b->done[i] && b->what != STORE_HOLD_END && e->step != STEP_FIND_HOLDS;
    }
    if (b->what == STORE_HOLD_RENEW)
        e->holds_due_ns = now_ns + HOLD_RENEW_MS * MS;
    if (e->step == STEP_FIND_HOLDS) {
        e->records_n = 0;
        e->outcome = begin_rescue(e, e->reader.generation);
    } else if (e->step == STEP_HOLD) {
        e->step = STEP_DONE;
    }
}

/* A run that is evicted still owns what nobody has claimed, so the writing goes on. */
static void renewed(struct redo *e, const struct store_request *request)
{
    if (request->error == TROUPE_EFENCED && request->u.renew.generation == e->reader.generation)
        e->renews = false;
}

void redo_answer(struct redo *e, struct store_request *request, uint64_t now_ns)
{
    bool failed = request->error != 0 && request->error != TROUPE_EFENCED;
    if (e->outcome == REDO_PENDING)
        snprintf(e->problem, sizeof e->problem, "%s", failed ? request->errmsg : "");
    if (request->server != 0 && request->server != e->server) {
        e->outdated |= e->step != STEP_LOOK || request->server < e->server;
        e->server = request->server > e->server ? request->server : e->server;
    }
    if (request->op == STORE_SAVE) {
        rescue_answer(e->rescue, request, now_ns);
        if (request->error == 0 && request->u.save.locked_n < request->u.save.rows_n)
            e->stall_ns = 0;
        else if (e->stall_ns == 0)
            e->stall_ns = now_ns + STALL_MS * MS;
        if (request->error == TROUPE_EVERSION)
            e->outcome = REDO_REFUSED;
        return;
    }
    struct single *s = request == &e->ask.request ? &e->ask : &e->renew;
    INVARIANT(s->out && request == &s->request);
    s->out = false;
    if (e->outdated)
        return;
    if (request->op == STORE_OWNERS)
        looked(e, request, now_ns);
    else if (request->op == STORE_HISTORY)
        traced(e, request, now_ns);
    else if (request->op == STORE_HOLD)
        holds_changed(e, request, now_ns);
    else
        renewed(e, request);
}

bool redo_is_done(const struct redo *e)
{
    return e->outcome != REDO_PENDING && is_quiet(e);
}

static uint64_t count_written(const struct rescue_partition *p, size_t n)
{
    uint64_t written_n = 0;
    for (size_t i = 0; i < n; i++)
        written_n += p[i].written_n;
    return written_n;
}

void redo_report(const struct redo *e, struct redo_report *report)
{
    *report = (struct redo_report){.outcome = e->outcome,
                                   .generation = e->reader.generation,
                                   .uid = e->reader.uid,
                                   .records_n = e->records_n,
                                   .damaged_n = e->reader.damaged_n,
                                   .missing = e->reader.missing,
                                   .left_out = e->left_out,
                                   .blamed_partition_id = e->blamed_partition_id,
                                   .problem = e->problem,
                                   .partitions = e->partitions,
                                   .partitions_n = e->partitions_n};
    if (e->problem[0] == '\0' && e->rescue != NULL)
        report->problem = rescue_obstacle(e->rescue);
    if (report->problem[0] == '\0')
        report->problem = e->why;
    size_t n = 0;
    const struct rescue_partition *p = e->rescue == NULL ? NULL : rescue_partitions(e->rescue, &n);
    report->written_n = count_written(e->partitions, e->partitions_n) + count_written(p, n);
}

uint64_t redo_abandoned(const struct redo *e, char *names, size_t size)
{
    struct trail_reader reader;
    struct record record;
    uint64_t n = 0;
    size_t len = 0;
    names[0] = '\0';
    for (size_t partition_id = 0; e->unwritten != NULL && partition_id < STORE_PARTITION_IDS_MAX;
         partition_id++)
        n += e->unwritten[partition_id];
    trail_read(&reader, e->options.trail, e->options.trail_bytes);
    while (n > 0 && trail_next(&reader, &record, NULL)) {
        if (record.partition_id >= STORE_PARTITION_IDS_MAX ||
            e->unwritten[record.partition_id] == 0 ||
            len + record.kind.len + record.id.len + 2 >= size)
            continue;
        len += (size_t)snprintf(names + len, size - len, "%s%.*s/%.*s", len > 0 ? " " : "",
                                (int)record.kind.len, (const char *)record.kind.data,
                                (int)record.id.len, (const char *)record.id.data);
    }
    return n;
}
