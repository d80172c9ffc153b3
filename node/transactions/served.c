/* This node's participants in the transactions of other nodes. Each is a transaction FROM_PEER with
 * one part, whose message is the Prepare.
 *
 * Once its row has left, a participant cannot give up by itself: the row may be committed at any
 * time. If no Finish arrives, the store decides (doubt.c). */
#include "node/access/access.h"
#include "node/transactions/transactions_impl.h"
#include "proto/unpack.h"

#define OUTCOME(name) TROUPE__PEER__PREPARED__OUTCOME__##name

static bool has_given_row(const struct transaction *t)
{
    const struct entity_lock *lock = t->parts[0]->p.lock;
    return lock != NULL && lock->given_version != 0;
}

/* ---- answers ---- */

/* Returns whether the answer can leave. */
static bool answer(struct transaction *t, const Troupe__Peer__Prepared *prepared)
{
    struct message *m = transaction__take_message(t);
    if (m == NULL)
        return false;
    struct troupe_bytes packed = pack_message(m->request->arena, &prepared->base);
    request_finish_packed(t->ts->calls, m, packed);
    return packed.data != NULL;
}

static void end(struct transaction *t)
{
    participant_release(t->ts->entities, &t->parts[0]->p);
    transaction__free(t);
}

static void decline(struct transaction *t, Troupe__Peer__Prepared__Outcome outcome)
{
    Troupe__Peer__Prepared prepared = TROUPE__PEER__PREPARED__INIT;
    const struct participant *p = &t->parts[0]->p;
    prepared.outcome = outcome;
    if (outcome == OUTCOME(REFUSED)) {
        prepared.status = p->error.status;
        prepared.reply = pack_binary(p->error.text);
        prepared.cause = pack_binary(p->error.cause);
    }
    prepared.running = part__is_running(t->parts[0]);
    prepared.waited_ms = part__waited_ms(t->parts[0]);
    answer(t, &prepared);
    end(t);
}

void served__give_way(struct transaction *t)
{
    conflicts__note(t->ts, t->parts[0]);
    decline(t, OUTCOME(CONFLICT));
}

void served__loaded(struct transaction *t)
{
    decline(t, OUTCOME(UNAVAILABLE));
}

static void write_row(const struct transactions *ts, const struct store_row *from,
                      Troupe__Peer__Row *row)
{
    row->generation = ts->self->generation;
    row->epoch = from->epoch;
    row->version = from->version;
    row->deleted = from->deleted;
    row->stored = from->stored;
    row->state = pack_binary(from->state);
    row->envelope = pack_binary(from->envelope);
    row->plans = pack_binary(from->plans);
    row->wake_changed = from->wake.changed;
    row->index_changed = from->index_changed;
    row->wake_due_ms = from->wake.due_ms;
    row->reminders = from->wake.reminders_n;
    row->sends = from->wake.sends_n;
    row->parked = from->wake.parked_n;
    row->mapped = from->tables == STORE_TABLES_STATE;
    row->json = pack_binary(from->json);
    row->base_version = from->base.version;
    row->base_may_be_swept = from->base.may_be_swept;
}

/* Returns false, with the participant refused, if the row cannot be given. */
static bool take_row(struct transaction *t, Troupe__Peer__Row *row)
{
    struct part *part = t->parts[0];
    char why[ERROR_TEXT_BYTES];
    enum troupe_status status =
        lock_take_row(t->ts->entities, part->p.lock, &t->arena, &part->row, why, sizeof why);
    if (status != TROUPE_OK)
        participant_fail(&part->p, PARTICIPANT_REFUSED, row_error(status, why));
    else
        write_row(t->ts, &part->row, row);
    row->keeps_state = part->p.lock->keeps_state;
    return status == TROUPE_OK;
}

static void agree(struct transaction *t, bool written)
{
    struct participant *p = &t->parts[0]->p;
    Troupe__Peer__Prepared prepared = TROUPE__PEER__PREPARED__INIT;
    Troupe__Peer__Row row = TROUPE__PEER__ROW__INIT;
    struct troupe_bytes added = calls__encode(&t->arena, p->added, p->added_n);
    if (!part__convert_reply(t->parts[0]) || (written && !take_row(t, &row)))
        return; /* the refusal is in the news */
    /* A reader that has written keeps its lock while the other readers run again. */
    t->last &= p->added_n == 0 && !(written && p->is_reader);
    prepared.outcome = written ? OUTCOME(WRITTEN) : t->last ? OUTCOME(RELEASED) : OUTCOME(READ);
    prepared.reply = pack_binary(t->wants_reply ? p->reply : troupe_bytes(NULL, 0));
    prepared.added = pack_binary(added);
    prepared.row = written ? &row : NULL;
    prepared.history = self_history(t->ts->self);
    prepared.awaited = participant_is_awaited(t->ts->entities, p);
    prepared.waited_ms = part__waited_ms(t->parts[0]);
    if (added.data == NULL || protobuf_c_message_get_packed_size(&prepared.base) >
                                  RPC_FRAME_BYTES_MAX - RPC_REQUEST_HEAD_BYTES_MAX) {
        participant_fail(p, PARTICIPANT_REFUSED,
                         node_error(TROUPE_RESOURCE_EXHAUSTED,
                                    "its state and reply are too large for a transaction"));
        return;
    }
    if (!answer(t, &prepared) || prepared.outcome == OUTCOME(RELEASED)) {
        end(t);
        return;
    }
    t->answered = true;
    t->until_ns += VERDICT_MS * NS_PER_MS;
    wake_at(t->ts, t->until_ns);
}

/* An answer must wait for the save of what the participant has seen, and a row for earlier saves.
 */
static bool may_answer(const struct transaction *t)
{
    const struct participant *p = &t->parts[0]->p;
    bool refused = p->state == PARTICIPANT_REFUSED;
    if (participant_has_written(p))
        return refused || !lock_awaits_save(p->lock);
    return !participant_has_run_here(p) ||
           participant_has_safe_state(t->ts->entities, p, !refused && !t->reads_only);
}

/* The entity's load continues without the call. */
static void run(struct transaction *t)
{
    part__run_here(t->parts[0]);
    if (t->reports_unloaded && loading__is_needed(t->parts[0]))
        decline(t, OUTCOME(UNLOADED));
}

void served__advance(struct transaction *t)
{
    const struct participant *p = &t->parts[0]->p;
    if (t->answered) {
        if (p->lock != NULL && !lock_has_entity(p->lock))
            end(t);
        return;
    }
    bool is_broken = participant_has_run_here(p) && p->error.status != TROUPE_INTERNAL &&
                     !participant_is_intact(t->ts->entities, p);
    if (t->m == NULL || p->state == PARTICIPANT_UNAVAILABLE || is_broken)
        decline(t, OUTCOME(UNAVAILABLE));
    else if (p->state == PARTICIPANT_NEW)
        run(t);
    else if (p->state == PARTICIPANT_REFUSED && may_answer(t))
        decline(t, OUTCOME(REFUSED));
    else if (p->state == PARTICIPANT_AGREED && may_answer(t))
        agree(t, participant_has_written(p));
}

/* ---- Prepare ---- */

static void adopt(struct transaction *t, const Troupe__Peer__Prepare *prepare)
{
    conflicts__meet_clock(t->ts, prepare->born_ms);
    t->born_ms = prepare->born_ms;
    t->rank = prepare->rank;
    t->first_hash = prepare->first_hash;
    t->identity = prepare->identity;
    t->restarts_n = prepare->restarts;
    t->until_ns =
        t->began_ns + (prepare->left_ms < AGREE_MS ? prepare->left_ms : AGREE_MS) * NS_PER_MS;
    t->last = prepare->last;
    t->reads_only = prepare->reads_only;
    t->again = prepare->again;
    t->wants_reply = prepare->wants_reply;
    t->reports_unloaded = prepare->report_unloaded;
    t->is_loading = prepare->load.len > 0;
    t->alone = true; /* a batch has one coordinator */
}

/* Returns when the transaction's call began, on this node's access clock. */
static uint64_t access_time(const struct transactions *ts, const Troupe__Peer__Prepare *prepare)
{
    uint64_t time_ns = access_now(ts->entities->access), age_ns = prepare->access_age_ns;
    return age_ns > time_ns ? 0 : time_ns - age_ns;
}

void transactions_prepare(struct transactions *ts, struct message *m)
{
    ProtobufCMessage *message;
    if (unpack_message(m->request->arena, &troupe__peer__prepare__descriptor, message_payload(m),
                       &message) != 0) {
        request_fail(ts->calls, m, TROUPE_INVALID_ARGUMENT, "the payload cannot be read");
        return;
    }
    const Troupe__Peer__Prepare *prepare = (const Troupe__Peer__Prepare *)(const void *)message;
    struct transaction *t = transaction__new(
        ts, FROM_PEER, m, troupe_bytes(prepare->coordinator.data, prepare->coordinator.len));
    if (t == NULL) {
        message_shed(ts->calls, m, TRANSACTION_NO_MEMORY);
        return;
    }
    adopt(t, prepare);
    struct rpc_request inner;
    struct part *part = NULL;
    const char *why;
    ProtobufCBinaryData call = t->is_loading ? prepare->load : prepare->call;
    if (rpc_request_decode(&t->arena, troupe_bytes(call.data, call.len), &inner, &why) == 0 &&
        inner.calls_n == 1) {
        inner.calls[0].behalf = behalf_checked(inner.calls[0].behalf);
        part = transaction__add(t, inner.calls, prepare->direct);
    }
    if (part == NULL) {
        request_fail(ts->calls, transaction__take_message(t), TROUPE_INVALID_ARGUMENT,
                     "the payload has no valid call");
        transaction__free(t);
        return;
    }
    part->number = prepare->number;
    part->p.only_loads = t->is_loading;
    part->p.must_read = prepare->must_read;
    part->p.access = (uint8_t)prepare->access;
    part->p.access_ns = access_time(ts, prepare);
    part->p.client = prepare->client;
    part->p.sequence = prepare->sequence;
    part->p.is_reader = prepare->reader;
    part->p.is_brief = prepare->brief;
    part->p.repeats_n = (uint8_t)prepare->repeats;
    part->is_current = t->last;
    participant_tell(&part->p, PARTICIPANT_NEW); /* routing has a message in hand */
}

/* ---- the outcome ---- */

static struct transaction *find(const struct transactions *ts, uint64_t number)
{
    for (const struct list *l = ts->running.next; l != &ts->running; l = l->next) {
        struct transaction *t = transaction_at(l);
        if (t->origin == FROM_PEER && t->parts[0]->number == number)
            return t;
    }
    return NULL;
}

struct peer_answer transactions_validate(struct transactions *ts,
                                         const Troupe__Peer__Validate *validate)
{
    struct transaction *t = find(ts, validate->number);
    bool reads = t != NULL && t->answered && !has_given_row(t);
    bool held = reads && reader_is_current(ts->entities, &t->parts[0]->p);
    if (reads)
        end(t);
    return held ? (struct peer_answer){TROUPE_OK, ""}
                : (struct peer_answer){TROUPE_NOT_FOUND, "the lock has ended"};
}

/* Hands the lock to a batch without members. Returns false if out of memory. */
static bool begin_doubt(struct transaction *t)
{
    struct transactions *ts = t->ts;
    struct transaction_batch *b = batch__new(ts, t->until_ns);
    if (b == NULL)
        return false;
    b->rows = &t->parts[0]->row;
    b->rows_n = 1;
    b->arena = t->arena; /* the row is in it */
    batch__take_lock(ts, b, &t->parts[0]->p);
    doubt__begin(ts, b);
    arena_init(&t->arena, 0, 0);
    transaction__free(t);
    return true;
}

/* timeline: of the server that has committed. After a failover, only the store can tell whether it
 * has kept the commit. */
static void commit(struct transaction *t, uint64_t timeline)
{
    struct transactions *ts = t->ts;
    if (timeline < ts->self->timeline) {
        served__time_out(t);
        return;
    }
    lock_commit(ts->entities, participant_hand_over(ts->entities, &t->parts[0]->p),
                &t->parts[0]->row);
    transaction__free(t);
}

struct peer_answer transactions_finish(struct transactions *ts, const Troupe__Peer__Finish *finish)
{
    struct transaction *t;
    for (size_t i = 0; i < finish->n_checks; i++) {
        if ((t = find(ts, finish->checks[i])) != NULL && has_given_row(t))
            t->parts[0]->p.lock->wants_check = true;
    }
    for (size_t i = 0; i < finish->n_committed; i++) {
        if ((t = find(ts, finish->committed[i])) != NULL && t->answered && has_given_row(t))
            commit(t, finish->timeline);
    }
    for (size_t i = 0; i < finish->n_aborted; i++) {
        if ((t = find(ts, finish->aborted[i])) != NULL)
            decline(t, OUTCOME(UNAVAILABLE));
    }
    return (struct peer_answer){TROUPE_OK, ""};
}

void served__time_out(struct transaction *t)
{
    if (!t->answered || !has_given_row(t))
        decline(t, OUTCOME(TIMED_OUT));
    else if (!begin_doubt(t))
        t->until_ns += VERDICT_MS * NS_PER_MS;
}
