/* Resolves transactions that are in doubt: their rows have left, and nobody has told the outcome.
 *
 * Looking at the store would not do, since the commit may still arrive. So one entity of the batch,
 * the witness, is written as it was before, under a higher version, unless the store has exactly
 * the row of the transaction. Either the commit is found, or it can never happen: its group would
 * meet a newer row. All rows of a batch are in one group, so the witness decides for all of them.
 */
#include "node/transactions/transactions_impl.h"

enum { RETRY_MS = 100, DOUBTS_MAX = 256 };

void doubt__begin(struct transactions *ts, struct transaction_batch *b)
{
    batch__set_phase(b, BATCH_IN_DOUBT);
    list_remove(&b->link);
    list_push(&ts->sealed, &b->link);
    b->retry_ns = 0;
    b->alone = false;
    ts->figures.resolved++;
    wake_at(ts, now_ns(ts));
}

static void give_up(struct transactions *ts, struct transaction_batch *b)
{
    batch__abort(ts, b, TROUPE_UNKNOWN, MAY_HAVE_RUN(RETRY_SAME_ID),
                 "this node lost the entity while the commit's outcome was unknown: retry with the "
                 "same request id");
}

/* ---- answers ---- */

/* The keys that tables have assigned went with the lost answer; another save gets them again. */
static void found(struct transactions *ts, struct transaction_batch *b)
{
    for (uint32_t i = 0; i < b->rows_n; i++) {
        if (b->rows[i].tables != STORE_TABLES_NOTHING)
            commit__want_check(&b->rows[i]);
    }
    batch__committed(ts, b);
}

static void decided(struct transactions *ts, struct transaction_batch *b,
                    enum store_group_outcome outcome, const struct store_row *row)
{
    uint32_t partition_id = row->key.partition_id;
    uint64_t epoch = row->epoch;
    switch (outcome) {
    case STORE_GROUP_FOUND:
        found(ts, b);
        return;
    case STORE_GROUP_WRITTEN:
    case STORE_GROUP_GAP: /* the transaction's row has the same gap, until a newer row closes it */
        batch__restart(ts, b, RESTART_NOW);
        return;
    case STORE_GROUP_OUTDATED: /* the entity's next save finds that out too, and reloads it */
        give_up(ts, b);
        return;
    case STORE_GROUP_FENCED:
    case STORE_GROUP_LOCKED:
    case STORE_GROUP_REFUSED:
    case STORE_GROUP_DUPLICATE:
        break;
    }
    b->witness_n++; /* another entity may do */
    b->retry_ns = now_ns(ts) + RETRY_MS * NS_PER_MS;
    if (outcome == STORE_GROUP_FENCED)
        commit__report_fenced(ts, partition_id, epoch, true);
}

void doubt__answered(void *owner, struct store_slot *slot)
{
    struct transactions *ts = owner;
    struct transaction_flight *f = LIST_ENTRY(slot, struct transaction_flight, slot);
    const struct store_transact *request = &slot->request.u.transact;
    bool worked = slot->request.error == 0 && !commit__is_in_doubt(ts, f);
    for (size_t i = 0; i < request->rows_n; i++) {
        const struct store_row *row = &request->rows[i];
        struct transaction_batch *b = f->batches[row->group];
        b->out = false;
        b->alone = !worked && (slot->request.refused || slot->request.error == TROUPE_EREJECTED);
        b->witness_n += b->alone;
        if (worked)
            decided(ts, b, (enum store_group_outcome)request->groups[row->group].outcome, row);
        else /* no long backoff: entities stay locked meanwhile */
            b->retry_ns = now_ns(ts) + RETRY_MS * NS_PER_MS;
    }
}

/* ---- requests ---- */

/* Returns a lock whose row can decide now, or NULL. Sets *hopeless if none ever will. */
static struct entity_lock *choose_witness(const struct transactions *ts,
                                          const struct transaction_batch *b, bool *hopeless)
{
    *hopeless = true;
    for (uint32_t i = 0; i < b->rows_n; i++) {
        const struct store_row *row = &b->rows[(b->witness_n + i) % b->rows_n];
        if (row->run != 0 || !lock_has_entity(row->data))
            continue;
        *hopeless = false;
        if (ownership_is_held(ts->ownership, row->key.partition_id))
            return row->data;
    }
    return NULL;
}

static void add_group(struct transactions *ts, struct transaction_flight *f,
                      struct transaction_batch *b)
{
    struct store_transact *request = &f->slot.request.u.transact;
    struct store_row *row = &request->rows[request->rows_n];
    bool hopeless;
    struct entity_lock *witness = choose_witness(ts, b, &hopeless);
    if (hopeless) {
        give_up(ts, b);
        return;
    }
    if (witness == NULL || !lock_take_old_row(ts->entities, witness, &f->slot.arena, row)) {
        b->retry_ns = now_ns(ts) + RETRY_MS * NS_PER_MS;
        wake_at(ts, b->retry_ns);
        return;
    }
    b->out = true;
    row->group = (uint16_t)request->groups_n;
    request->rows_n++;
    request->groups[request->groups_n] = (struct store_group){
        .unless_epoch = witness->given_epoch, .unless_version = witness->given_version};
    f->batches[request->groups_n++] = b;
}

void doubt__flush(struct transactions *ts, struct transaction_flight *f)
{
    struct store_transact *request = &f->slot.request.u.transact;
    bool begun = false;
    size_t bytes = 0;
    for (struct list *l = ts->sealed.next, *next; l != &ts->sealed && !f->slot.out; l = next) {
        struct transaction_batch *b = batch_at(l);
        bool alone = b->alone;
        next = l->next;
        if (b->phase != BATCH_IN_DOUBT || (alone && begun && request->rows_n > 0))
            continue;
        if (b->retry_ns > now_ns(ts)) {
            wake_at(ts, b->retry_ns);
            continue;
        }
        if (!begun && !commit__begin_request(ts, f, DOUBTS_MAX, DOUBTS_MAX)) {
            wake_at(ts, now_ns(ts) + RETRY_MS * NS_PER_MS);
            return;
        }
        begun = true;
        bytes += b->bytes;
        add_group(ts, f, b);
        if (request->rows_n > 0 &&
            (alone || request->rows_n == DOUBTS_MAX || bytes > BATCH_BYTES_FULL))
            break;
    }
    if (!begun || request->rows_n == 0)
        return;
    request->resolves = true;
    store_sort_rows(request->rows, request->rows_n);
    slot_submit(ts->fx, &f->slot, STORE_TRANSACT);
}
