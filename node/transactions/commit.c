/* Sends sealed batches to the store, each as one group of a TRANSACT request.
 *
 * A written group is committed. A group that was not written has changed nothing:
 *
 *   a table has refused a row       the transaction is refused, if it has changed that state
 *   a row is locked                 the batch is sent again until its time is over
 *   a row is fenced or outdated,    the transactions begin again, and the row's owner saves the
 *   or has a gap                    entity, which shows it what is wrong
 *
 * A request with an unknown outcome is never repeated: doubt.c makes the store decide. */
#include <stdio.h>

#include "node/transactions/transactions_impl.h"

enum {
    DOUBT_FLIGHT = TRANSACTION_FLIGHTS - 1,
    FLIGHT_ROWS_FULL = 1000,
    FLIGHT_BYTES_FULL = 4 << 20,
    LOCKED_RETRY_MS = 100,
    ATTEMPTS_MAX = 3, /* of a commit while the store is unavailable */
};

_Static_assert(FLIGHT_ROWS_FULL + BATCH_ROWS_MAX <= STORE_ROWS_MAX, "a request fits");

/* ---- answers ---- */

bool commit__is_in_doubt(const struct transactions *ts, const struct transaction_flight *f)
{
    bool gone = ts->self->timeline_ns != 0 && f->slot.sent_ns <= ts->self->timeline_ns;
    return f->slot.request.error == TROUPE_EOUTCOME || (f->slot.request.error == 0 && gone);
}

void commit__report_fenced(struct transactions *ts, uint32_t partition_id, uint64_t epoch,
                           bool uncertain)
{
    if (ownership_is_held(ts->ownership, partition_id) &&
        ts->ownership->entries[partition_id].epoch == epoch)
        UPCALL(ts->fx->upcalls, fenced, partition_id, uncertain);
}

void commit__want_check(const struct store_row *row)
{
    if (row->run == 0)
        ((struct entity_lock *)row->data)->wants_check = true;
    else
        ((struct part *)row->data)->wants_check = true;
}

static void retry(struct transactions *ts, struct transaction_batch *b, uint64_t pause_ns,
                  const char *why)
{
    char text[ERROR_TEXT_BYTES];
    b->retry_ns = now_ns(ts) + pause_ns;
    if (b->retry_ns < b->until_ns && b->failures < ATTEMPTS_MAX)
        return;
    snprintf(text, sizeof text, "%s. Retry later", why);
    batch__abort(ts, b, TROUPE_UNAVAILABLE, NOT_STARTED(NODE), text);
}

static void group_locked(struct transactions *ts, struct transaction_batch *b,
                         const struct store_key *key, const char *by)
{
    char why[ERROR_TEXT_BYTES - 32];
    snprintf(why, sizeof why, "another database session has locked a row of %.*s/%.*s (%s)",
             (int)key->kind.len, (const char *)key->kind.data, (int)key->id.len,
             (const char *)key->id.data, by == NULL || by[0] == '\0' ? "unknown" : by);
    b->alone = true;
    retry(ts, b, LOCKED_RETRY_MS * NS_PER_MS, why);
}

/* A table can also refuse changes from before the transaction. A save then records them as behind.
 */
static bool is_refusal(const struct store_group *g, const struct store_row *culprit)
{
    if (g->outcome != STORE_GROUP_REFUSED && g->outcome != STORE_GROUP_DUPLICATE)
        return false;
    return culprit->run == 0 ? !((const struct entity_lock *)culprit->data)->keeps_state
                             : !((const struct part *)culprit->data)->keeps_state;
}

static void group_answered(struct transactions *ts, struct transaction_batch *b,
                           const struct store_group *g, const struct store_row *rows)
{
    if (g->outcome == STORE_GROUP_WRITTEN) {
        batch__committed(ts, b);
        return;
    }
    const struct store_row culprit = rows[g->culprit];
    if (g->outcome == STORE_GROUP_LOCKED) {
        group_locked(ts, b, &culprit.key, g->why);
    } else if (is_refusal(g, &culprit)) {
        batch__refuse(ts, b, &culprit.key,
                      g->outcome == STORE_GROUP_REFUSED ? TROUPE_FAILED_PRECONDITION
                                                        : TROUPE_ALREADY_EXISTS,
                      g->why == NULL ? "a table has refused its rows" : g->why);
    } else {
        commit__want_check(&culprit);
        batch__restart(ts, b, RESTART_LATER);
        if (g->outcome == STORE_GROUP_FENCED && culprit.run == 0)
            commit__report_fenced(ts, culprit.key.partition_id, culprit.epoch, false);
    }
}

/* The request has changed nothing. If its data may be the cause, each batch is tried by itself. */
static void group_failed(struct transactions *ts, struct transaction_batch *b,
                         const struct store_request *request)
{
    char why[STORE_ERRMSG_BYTES + 48];
    bool for_data = request->refused || request->error != TROUPE_EUNAVAILABLE;
    bool for_good = request->error == TROUPE_EREJECTED || request->error == TROUPE_EINVAL;
    snprintf(why, sizeof why, "the store has not taken the commit (%s)", request->errmsg);
    if (for_data && request->u.transact.groups_n > 1)
        b->alone = true;
    else if (for_good)
        batch__refuse(ts, b, NULL, TROUPE_INTERNAL, why);
    else
        retry(ts, b, effects_backoff(ts->fx, b->failures++), why);
}

/* Hands the outputs of a written row to its owner. */
static void take_outputs(struct transaction_batch *b, const struct store_row *written)
{
    if (written->entry_keys == NULL)
        return;
    if (written->run != 0) { /* a save by the owner gets the keys again */
        commit__want_check(written);
        return;
    }
    for (uint32_t i = 0; i < b->rows_n; i++) {
        if (b->rows[i].data == written->data)
            b->rows[i].entry_keys = written->entry_keys;
    }
}

static void answered(void *owner, struct store_slot *slot)
{
    struct transactions *ts = owner;
    struct transaction_flight *f = LIST_ENTRY(slot, struct transaction_flight, slot);
    const struct store_transact *request = &slot->request.u.transact;
    bool in_doubt = commit__is_in_doubt(ts, f), worked = slot->request.error == 0 && !in_doubt;
    entities_count_commit(ts->entities, slot->sent_ns, worked);
    if (worked)
        overlap_note(&ts->overlap, slot->sent_ns, now_ns(ts), request->rows, request->rows_n);
    for (size_t i = 0; worked && i < request->rows_n; i++) {
        const struct store_row *row = &request->rows[i];
        if (request->groups[row->group].outcome == STORE_GROUP_WRITTEN)
            take_outputs(f->batches[row->group], row);
    }
    for (size_t i = 0; i < request->groups_n; i++) {
        struct transaction_batch *b = f->batches[i];
        b->out = false;
        if (in_doubt)
            doubt__begin(ts, b);
        else if (worked)
            group_answered(ts, b, &request->groups[i], request->rows);
        else
            group_failed(ts, b, &slot->request);
    }
}

void commit__init(struct transactions *ts)
{
    for (size_t i = 0; i < TRANSACTION_FLIGHTS; i++) {
        slot_init(&ts->flights[i].slot, i == DOUBT_FLIGHT ? doubt__answered : answered, ts);
        arena_init(&ts->flights[i].slot.arena, 64 << 10, 0);
    }
}

/* ---- requests ---- */

bool commit__begin_request(struct transactions *ts, struct transaction_flight *f, size_t groups_n,
                           size_t rows_n)
{
    struct arena *arena = &f->slot.arena;
    arena_reset(arena);
    struct store_run *runs = arena_alloc(arena, (rows_n + 1) * sizeof *runs);
    f->runs = runs;
    f->batches = arena_alloc(arena, groups_n * sizeof(struct transaction_batch *));
    f->slot.request.u.transact = (struct store_transact){
        .runs = runs,
        .runs_n = 1,
        .rows = arena_alloc(arena, rows_n * sizeof(struct store_row)),
        .groups = arena_calloc(arena, groups_n, sizeof(struct store_group)),
        .mark_secret = name_text_hash(troupe_bytes_of(ts->self->cluster_uid)),
    };
    const struct store_transact *request = &f->slot.request.u.transact;
    if (runs == NULL || f->batches == NULL || request->rows == NULL || request->groups == NULL)
        return false;
    runs[0] = (struct store_run){ts->self->config.name, ts->self->generation};
    return true;
}

static uint16_t run_index(struct transaction_flight *f, const struct store_run *run)
{
    size_t *n = &f->slot.request.u.transact.runs_n, i = 1;
    while (i < *n &&
           (f->runs[i].generation != run->generation || strcmp(f->runs[i].name, run->name) != 0))
        i++;
    f->runs[i] = *run;
    *n += i == *n;
    return (uint16_t)i;
}

static void add_group(struct transaction_flight *f, struct transaction_batch *b)
{
    struct store_transact *request = &f->slot.request.u.transact;
    for (uint32_t i = 0; i < b->rows_n; i++) {
        struct store_row *row = &request->rows[request->rows_n++];
        *row = b->rows[i];
        row->group = (uint16_t)request->groups_n;
        row->run = row->run == 0 ? 0 : run_index(f, &((const struct part *)row->data)->run);
    }
    f->batches[request->groups_n++] = b;
}

/* Returns the batch with the older of two rows of one entity, or NULL. The owner of that row has
 * given the transaction up. */
static struct transaction_batch *find_outdated(const struct transaction_flight *f)
{
    const struct store_transact *request = &f->slot.request.u.transact;
    for (size_t i = 1; i < request->rows_n; i++) {
        const struct store_row *a = &request->rows[i - 1], *b = &request->rows[i];
        if (store_compare_rows(a, b) != 0)
            continue;
        bool is_first = a->epoch != b->epoch ? a->epoch < b->epoch : a->version < b->version;
        return f->batches[(is_first ? a : b)->group];
    }
    return NULL;
}

static bool is_due(const struct transactions *ts, const struct transaction_batch *b)
{
    return b->phase == BATCH_SEALED && !b->out && b->retry_ns <= now_ns(ts);
}

/* Returns the last batch of the next request, or NULL, and counts what the request has. */
static struct transaction_batch *choose(struct transactions *ts, size_t *groups_n, size_t *rows_n)
{
    struct transaction_batch *last = NULL;
    size_t bytes = 0;
    *groups_n = *rows_n = 0;
    for (struct list *l = ts->sealed.next; l != &ts->sealed; l = l->next) {
        struct transaction_batch *b = batch_at(l);
        if (!is_due(ts, b))
            continue;
        if (last != NULL &&
            (b->alone || last->alone || *rows_n >= FLIGHT_ROWS_FULL || bytes >= FLIGHT_BYTES_FULL))
            break;
        last = b;
        ++*groups_n;
        *rows_n += b->rows_n;
        bytes += b->bytes;
    }
    return last;
}

/* Returns false if no batch is due. */
static bool send(struct transactions *ts, struct transaction_flight *f)
{
    struct store_transact *request = &f->slot.request.u.transact;
    size_t groups_n, rows_n;
    struct transaction_batch *last = choose(ts, &groups_n, &rows_n), *outdated;
    if (last == NULL)
        return false;
    if (!commit__begin_request(ts, f, groups_n, rows_n)) {
        batch__abort(ts, last, TROUPE_RESOURCE_EXHAUSTED, NOT_STARTED(NODE), TRANSACTION_NO_MEMORY);
        return true;
    }
    for (struct list *l = ts->sealed.next; request->groups_n < groups_n; l = l->next) {
        if (is_due(ts, batch_at(l)))
            add_group(f, batch_at(l));
    }
    store_sort_rows(request->rows, request->rows_n);
    if ((outdated = find_outdated(f)) != NULL) {
        batch__restart(ts, outdated, RESTART_ALONE);
        return true;
    }
    for (size_t i = 0; i < groups_n; i++)
        f->batches[i]->out = true;
    request->server_limit = ts->self->server + 1;
    slot_submit(ts->fx, &f->slot, STORE_TRANSACT);
    return true;
}

/* Returns a free flight, if enough waits to justify one more. */
static struct transaction_flight *free_flight(struct transactions *ts, size_t waiting_n)
{
    struct transaction_flight *unused = NULL;
    size_t fresh_n = 0;
    for (size_t i = 0; i < DOUBT_FLIGHT; i++) {
        const struct store_slot *slot = &ts->flights[i].slot;
        uint64_t away_ns = slot->sent_ns + OVERLAP_AWAY_MS * NS_PER_MS;
        if (!slot->out)
            unused = unused == NULL ? &ts->flights[i] : unused;
        bool is_fresh = slot->out && away_ns > now_ns(ts);
        fresh_n += is_fresh;
        if (is_fresh && waiting_n > 0)
            wake_at(ts, away_ns);
    }
    return waiting_n >= overlap_rows_needed(&ts->overlap, fresh_n, true) ? unused : NULL;
}

static size_t waiting_rows(const struct transactions *ts)
{
    size_t n = 0;
    for (const struct list *l = ts->open.next; l != &ts->open; l = l->next)
        n += batch_at(l)->size_n;
    for (const struct list *l = ts->sealed.next; l != &ts->sealed; l = l->next)
        n += is_due(ts, batch_at(l)) ? batch_at(l)->rows_n : 0;
    return n;
}

/* Gives up sealed batches that wait for a flight in vain. */
static void review_sealed(struct transactions *ts)
{
    for (struct list *l = ts->sealed.next, *next; l != &ts->sealed; l = next) {
        struct transaction_batch *b = batch_at(l);
        uint64_t late_ns = b->until_ns + BATCH_LATE_MS * NS_PER_MS;
        next = l->next;
        if (b->phase != BATCH_SEALED || b->out)
            continue;
        wake_at(ts, is_due(ts, b) ? late_ns : b->retry_ns);
        if (!batch__is_intact(ts, b))
            batch__restart(ts, b, RESTART_LATER);
        else if (now_ns(ts) >= late_ns)
            batch__abort(ts, b, TROUPE_UNAVAILABLE, NOT_STARTED(NODE), TRANSACTION_STORE_BUSY);
    }
}

void commit__flush(struct transactions *ts)
{
    review_sealed(ts);
    struct transaction_flight *f = free_flight(ts, waiting_rows(ts));
    for (struct list *l = ts->open.next, *next; l != &ts->open; l = next) {
        next = l->next;
        if (batch__review(ts, batch_at(l), f != NULL))
            batch__seal(ts, batch_at(l));
    }
    while (f != NULL && send(ts, f))
        f = f->slot.out ? free_flight(ts, waiting_rows(ts)) : f;
    review_sealed(ts);
    doubt__flush(ts, &ts->flights[DOUBT_FLIGHT]);
}
