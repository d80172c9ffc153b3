/* Takes a transaction from its first participant to its batch. The calls that participants add are
 * sent at once, all in parallel, except for readers (reads.c). The transaction is complete when all
 * have agreed or one has refused, and what the participants without a change have read is safe. */
#include "node/transactions/transactions_impl.h"

enum { PAUSED_MS = 100 }; /* a timer that is later than this shows that the node was paused */

/* ---- beginning ---- */

struct transaction *coordinator__begin(struct transactions *ts, enum transaction_origin origin,
                                       struct message *m, const char *entity)
{
    struct transaction *t = transaction__new(ts, origin, m, troupe_bytes_of(entity));
    if (t == NULL)
        return NULL;
    t->identity = t->rank = locks_identity(ts->entities, m);
    t->again = m->restarts_n > 0 || locks_is_repeat(m);
    return t;
}

static struct participant *add_first(struct transaction *t, struct troupe_bytes kind,
                                     struct troupe_bytes id)
{
    const struct rpc_call call = {.kind = kind, .id = arena_copy(&t->arena, id)};
    struct part *part = call.id.data == NULL ? NULL : transaction__add(t, &call, false);
    if (part == NULL) {
        transaction__take_message(t);
        transaction__free(t);
        return NULL;
    }
    part->place = PART_LOCAL;
    return &part->p;
}

struct participant *coordinator__begin_call(void *data, struct message *m, const char *entity)
{
    struct transactions *ts = data;
    struct transaction *t = coordinator__begin(ts, FROM_CALL, m, entity);
    return t == NULL ? NULL : add_first(t, ts->kinds->all[m->kind].name, message_id(m));
}

struct participant *coordinator__begin_reminder(void *data, const struct due_reminder *reminder)
{
    const struct store_key *entity = &reminder->entity;
    uint64_t due_ms = reminder->due_ms;
    struct transaction *t =
        transaction__new(data, FROM_REMINDER, NULL, troupe_bytes_of(reminder->entity_name));
    if (t == NULL)
        return NULL;
    const uint64_t key[] = {name_hash(entity->kind, entity->id), reminder->plan,
                            reminder->is_outcome ? 0 : due_ms};
    t->plan = reminder->plan;
    t->method = (const char *)arena_copy(&t->arena, reminder->method).data;
    t->restarts_n = reminder->restarts_n;
    t->identity = t->rank = name_text_hash(troupe_bytes(key, sizeof key));
    t->again = true; /* an earlier attempt leaves no trace */
    if (t->ts->fx->now.wall_ms - due_ms < INT32_MAX / 2)
        t->born_ms = (uint32_t)due_ms + t->ts->clock_lead_ms;
    return add_first(t, entity->kind, entity->id);
}

/* ---- the participants ---- */

static const struct transaction_batch *batch_under(const struct part *part)
{
    return part->p.lock == NULL ? NULL : part->p.lock->batch;
}

static bool is_on_batch(const struct transaction *t)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        if (batch_under(t->parts[i]) != NULL || t->parts[i]->p.in_batch)
            return true;
    }
    return false;
}

/* Makes parts of the calls that participants have added. Returns false after a refusal. */
static bool expand(struct transaction *t)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        struct part *part = t->parts[i];
        if (part->expanded || !part_has_agreed(part))
            continue;
        part->expanded = true;
        if (!part__convert_reply(part))
            return true;
        for (uint32_t k = 0; k < part->p.added_n; k++) {
            if (transaction__add(t, &part->p.added[k], false) == NULL)
                return false;
        }
    }
    return true;
}

/* The other node holds that entity until the batch is committed, and the batch would wait for us.
 */
static bool awaits_own_batch(const struct transaction *t, const struct part *part)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        const struct transaction_batch *b = batch_under(t->parts[i]);
        if (b != NULL && batch__has_remote(b, part))
            return true;
    }
    return false;
}

static bool is_last(const struct transaction *t, const struct part *part)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        const struct part *other = t->parts[i];
        if (other != part &&
            (!part_has_agreed(other) || (!other->expanded && other->p.added_n > 0)))
            return false;
    }
    return true;
}

static uint32_t partition_id_of(const struct part *part)
{
    return name_partition(part->hash, part->t->ts->self->partition_bits);
}

static void send_local(struct transaction *t)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        struct part *part = t->parts[i];
        part->p.in_batch = is_on_batch(t);
        if (part->place != PART_UNSENT ||
            !ownership_is_held(t->ts->ownership, partition_id_of(part)) || !reads__is_turn_of(part))
            continue;
        part->is_current = is_last(t, part);
        part->p.is_brief = reads__is_brief(part);
        part__run_here(part);
    }
}

/* Returns false if the transaction has ended. */
static bool send_remote(struct transaction *t)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        struct part *part = t->parts[i];
        if (part->outcome == TROUPE__PEER__PREPARED__OUTCOME__UNLOADED) /* now the call waits */
            remote__prepare(part, part->node, is_last(t, part));
        if (part->place != PART_UNSENT ||
            ownership_is_held(t->ts->ownership, partition_id_of(part)) || !reads__is_turn_of(part))
            continue;
        uint32_t node = route_owner(t->ts->router, partition_id_of(part));
        if (node == NODE_NONE || t->ts->self->phase != RUNTIME_SERVING) {
            ending__postpone(t, part);
            return false;
        }
        if (awaits_own_batch(t, part)) {
            ending__restart(t, RESTART_ALONE);
            return false;
        }
        remote__prepare(part, node, is_last(t, part));
    }
    return true;
}

static struct part *find_state(const struct transaction *t, enum participant_state state)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        if (t->parts[i]->p.state == state)
            return t->parts[i];
    }
    return NULL;
}

/* ---- refusals ---- */

/* Returns the part that has refused, or NULL. Adds the new parts if there is none. */
static struct part *find_refuser(struct transaction *t)
{
    struct part *part = find_state(t, PARTICIPANT_REFUSED);
    if (part != NULL || expand(t))
        return part;
    INVARIANT(t->parts[0] != NULL);
    return t->parts[0];
}

/* A refusal tells of the states that it has seen, so the locks on batches stay until it is given.
 */
static void begin_refusal(struct transaction *t, struct part *refuser)
{
    if (t->error.status == TROUPE_OK)
        ending__note_refusal(t, refuser, refuser->p.error);
    t->refuser = refuser;
    for (uint32_t i = 0; i < t->parts_n; i++) {
        struct part *part = t->parts[i];
        bool stays = part == refuser || i == 0 || batch_under(part) != NULL;
        if (stays && participant_has_run_here(&part->p))
            participant_undo(t->ts->entities, &part->p);
        else
            participant_release(t->ts->entities, &part->p);
        remote__finish(part, false);
    }
}

static void conclude_refusal(struct transaction *t)
{
    const struct participant *p = &t->refuser->p;
    bool on_batch = false;
    if (participant_has_run_here(p) && !participant_has_safe_state(t->ts->entities, p, false))
        return;
    for (uint32_t i = 0; i < t->parts_n; i++)
        on_batch |= batch_under(t->parts[i]) != NULL;
    /* A crash breaks the entity's batch, whose members all run again. */
    bool crashed =
        p->lock != NULL && p->error.status == TROUPE_INTERNAL && !lock_has_entity(p->lock);
    if (on_batch && !crashed) {
        batch__join(t);
        return;
    }
    if (participant_has_run_here(p) && p->error.status != TROUPE_INTERNAL &&
        !participant_is_intact(t->ts->entities, p)) {
        ending__postpone(t, t->refuser);
        return;
    }
    ending__release(t);
    ending__answer(t);
}

/* ---- completion ---- */

static bool has_written(const struct transaction *t)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        if (t->parts[i]->place == PART_WRITTEN || participant_has_written(&t->parts[i]->p))
            return true;
    }
    return false;
}

/* A participant without a change has no row in the commit, and so no fence. Its read counts if it
 * still has its lock now that all others have theirs. Returns whether that is confirmed, and what
 * these participants and the readers have read is safe. */
static bool confirm_unchanged(struct transaction *t, bool writes)
{
    bool confirmed = true;
    bool durable = writes || (t->m != NULL && t->m->ack != TROUPE_ACK_MEMORY);
    for (uint32_t i = 0; i < t->parts_n; i++) {
        struct part *part = t->parts[i];
        if (part->place == PART_READ)
            remote__validate(part);
        if (part->place == PART_VALIDATING)
            confirmed = false;
        if (part->place == PART_LOCAL && !participant_has_written(&part->p) &&
            !(i == 0 && writes && !part->p.is_reader))
            confirmed &= participant_has_safe_state(t->ts->entities, &part->p, durable);
    }
    return confirmed;
}

static const struct part *find_broken(const struct transaction *t)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        const struct entity_lock *lock = t->parts[i]->p.lock;
        if (lock != NULL && !lock_is_intact(t->ts->entities, lock))
            return t->parts[i];
    }
    return NULL;
}

/* Sets the reply of a client's transaction, and stores it with the request id. Returns false if the
 * transaction has ended or was refused. */
static bool finish_request(struct transaction *t, bool writes)
{
    int rc = request__make_reply(t) ? 0 : TROUPE_ENOMEM;
    struct participant *first = &t->parts[0]->p;
    /* A reader is first only if the writer's kind was unknown. The restart goes to the writer. */
    if (rc == 0 && writes && !t->calls_read)
        rc = first->is_reader ? TROUPE_EBUSY
                              : participant_remember(t->ts->entities, first, t->m, t->reply);
    if (rc == TROUPE_EBUSY)
        ending__restart(t, RESTART_ALONE);
    else if (rc == TROUPE_EINVAL)
        ending__abort(t, TROUPE_FAILED_PRECONDITION, NOT_STARTED(NODE),
                      "%s is kept by its tables, so it cannot remember the "
                      "transaction. Begin with a call that writes",
                      t->coordinator);
    else if (rc != 0)
        ending__abort(t, TROUPE_RESOURCE_EXHAUSTED, NOT_STARTED(NODE), TRANSACTION_NO_MEMORY);
    return rc == 0;
}

static void complete(struct transaction *t)
{
    INVARIANT(t->parts_n > 0);
    bool writes = has_written(t), on_batch = false;
    const struct part *broken = find_broken(t);
    if (broken != NULL) {
        ending__postpone(t, broken);
        return;
    }
    if (reads__confirm(t) != READS_CONFIRMED || !confirm_unchanged(t, writes))
        return;
    t->wrote = writes;
    t->is_saved = t->parts_n == 1 && participant_is_saved(t->ts->entities, &t->parts[0]->p);
    t->reply = t->parts[0]->p.reply;
    if (t->origin == FROM_CLIENT && !finish_request(t, writes))
        return;
    for (uint32_t i = 0; i < t->parts_n; i++)
        on_batch |= batch_under(t->parts[i]) != NULL;
    if (writes || on_batch) {
        batch__join(t);
        return;
    }
    ending__release(t);
    ending__answer(t);
}

/* Ends an attempt in which the part has neither agreed nor refused. */
static void end_attempt(struct transaction *t, const struct part *part)
{
    if (part->outcome == TROUPE__PEER__PREPARED__OUTCOME__CONFLICT)
        conflicts__give_way(t, part);
    else if (part->outcome == TROUPE__PEER__PREPARED__OUTCOME__TIMED_OUT)
        coordinator__time_out(t);
    else
        ending__postpone(t, part);
}

void coordinator__advance(struct transaction *t)
{
    struct part *part;
    if (t->origin == FROM_CLIENT && t->m == NULL) { /* the request id is gone */
        ending__abort(t, TROUPE_ABORTED, NOT_STARTED(NODE), "its caller has gone");
        return;
    }
    admission__note_answers(t);
    if (t->refuser == NULL && (part = find_refuser(t)) != NULL)
        begin_refusal(t, part);
    if (t->refuser != NULL) {
        conclude_refusal(t);
        return;
    }
    if ((part = find_state(t, PARTICIPANT_UNAVAILABLE)) != NULL) {
        end_attempt(t, part);
        return;
    }
    if (loading__steps_aside(t) || admission__hold(t))
        return;
    send_local(t);
    if (find_state(t, PARTICIPANT_REFUSED) != NULL || !send_remote(t))
        return; /* a refusal is in the news */
    for (uint32_t i = 0; i < t->parts_n; i++) {
        if (!part_has_agreed(t->parts[i]) || !t->parts[i]->expanded)
            return;
    }
    complete(t);
}

/* Returns whether the attempt has spent its time in methods, so that a retry would fail as well. An
 * attempt that has waited for other calls, or whose node was paused, may succeed the next time. */
static bool has_slow_methods(const struct transaction *t, const struct part *late)
{
    uint32_t waited_ms = 0;
    if (!part__is_running(late) || now_ns(t->ts) > t->until_ns + PAUSED_MS * NS_PER_MS)
        return false;
    for (uint32_t i = 0; i < t->parts_n; i++) {
        uint32_t ms = part__waited_ms(t->parts[i]);
        waited_ms = ms > waited_ms ? ms : waited_ms;
    }
    return waited_ms < AGREE_MS / 4;
}

void coordinator__time_out(struct transaction *t)
{
    const struct part *late = NULL;
    for (uint32_t i = t->parts_n; t->refuser == NULL && i-- > 0;) {
        const struct part *part = t->parts[i];
        if ((!part_has_agreed(part) && reads__is_turn_of(part)) || part->place == PART_VALIDATING)
            late = part;
    }
    if (late == NULL) {
        ending__abort(t, TROUPE_UNAVAILABLE, NOT_STARTED(NODE),
                      "the transaction has read changes that the store has not saved "
                      "within 1 s. Retry later");
        return;
    }
    conflicts__note(t->ts, late);
    t->was_slow =
        late->place == PART_LOCAL || late->outcome == TROUPE__PEER__PREPARED__OUTCOME__TIMED_OUT;
    if (has_slow_methods(t, late)) {
        ending__abort(t, TROUPE_ABORTED, NOT_STARTED(TIME_LIMIT),
                      "%s did not agree to the transaction within 1 s, because the methods take "
                      "longer than that limit. Move the slow work to a task",
                      part__name(late));
        return;
    }
    ending__abort(t, TROUPE_ABORTED, NOT_STARTED(NODE),
                  "%s did not agree to the transaction within 1 s; it is busy, or its "
                  "method is slow. Retry",
                  part__name(late));
}
