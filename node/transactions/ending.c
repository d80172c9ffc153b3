/* The ends of an attempt: an answer, a restart, or an abort. */
#include <stdarg.h>
#include <stdio.h>

#include "common/base/utf8.h"
#include "node/entities/run/provenance.h"
#include "node/kinds/failures.h"
#include "node/kinds/tally.h"
#include "node/transactions/transactions_impl.h"

void ending__note_refusal(struct transaction *t, const struct part *part, struct rpc_error error)
{
    if (part == t->parts[0] && t->origin != FROM_CLIENT && part->p.error.status == error.status) {
        t->error = error_copy(&t->arena, error);
        return;
    }
    char room[ERROR_TEXT_BYTES];
    struct troupe_cause cause = cause_of(error);
    cause.refused_by = troupe_bytes_of(part__name(part));
    snprintf(room, sizeof room, "%s refused the transaction: %.*s", part__name(part),
             (int)error.text.len, (const char *)error.text.data);
    error.text = troupe_bytes(room, utf8_cut(troupe_bytes_of(room), sizeof room - 2));
    error.cause = cause_encode(&t->arena, &cause, error.text);
    t->error = error_copy(&t->arena, error);
}

void ending__note_failure(const struct transaction *t, struct rpc_error error)
{
    struct kinds *kinds = t->ts->entities->kinds;
    const struct kind *k = t->parts_n == 0 ? NULL : kinds_named(kinds, t->parts[0]->call.kind);
    if (k == NULL || t->origin == FROM_PEER)
        return;
    const char *method = t->method != NULL ? t->method : "$transaction";
    const char *via = t->origin == FROM_REMINDER ? "reminder" : "call";
    if (t->m != NULL) {
        method = kind_method_name(k, t->m->method);
        via = provenance__via_name(message_via(t->m));
    }
    const struct failure f = {.kind = k->name,
                              .id = t->parts[0]->call.id,
                              .method = troupe_bytes_of(method),
                              .error_class = troupe_bytes_of("Failed transaction"),
                              .status = error.status,
                              .via = via,
                              .traceparent = t->trace,
                              .text = error.text};
    failures_add(kinds->failures, &f, t->ts->fx->now.wall_ms);
    if (t->origin == FROM_REMINDER || t->has_letter)
        tally_run(kinds, k, method, error.status);
}

/* In reverse, so that the first entity's next call finds the others free. */
void ending__release(struct transaction *t)
{
    for (uint32_t i = t->parts_n; i-- > 0;) {
        participant_release(t->ts->entities, &t->parts[i]->p);
        remote__finish(t->parts[i], false);
    }
}

static void retry_reminder(const struct transaction *t, enum reminder_retry how, const char *why)
{
    const struct part *first = t->parts[0];
    const struct store_key key = {.partition_id =
                                      name_partition(first->hash, t->ts->self->partition_bits),
                                  .kind = first->call.kind,
                                  .id = first->call.id};
    uint32_t restarts_n = how == RETRY_AT_ONCE ? t->restarts_n + (t->restarts_n < UINT8_MAX) : 0;
    if (t->origin == FROM_REMINDER)
        locks_retry_reminder(t->ts->entities, &key, t->plan, how, (uint8_t)restarts_n, why);
}

/* Removes what an attempt has left in the message's result. */
static void clear_result(struct message *m)
{
    if (m->type == MESSAGE_REQUEST)
        m->request->reply.results[m->index].sequence_from = 0;
}

/* Returns the message, with a clear result and out of any wait queue. */
static struct message *take_message(struct transaction *t)
{
    struct message *m = transaction__take_message(t);
    if (m != NULL) {
        message_unlink(t->ts->calls, m);
        clear_result(m);
    }
    return m;
}

/* Returns whether the refusal only says that another participant cannot run at the moment. */
static bool is_unavailable(const struct transaction *t)
{
    return t->error.status == TROUPE_UNAVAILABLE && t->refuser != t->parts[0];
}

void ending__answer(struct transaction *t)
{
    struct transactions *ts = t->ts;
    if (t->error.status == TROUPE_OK) {
        struct message *m = transaction__take_message(t);
        ts->figures.committed++;
        if (m != NULL &&
            (t->wrote || t->parts[0]->p.is_reader || locks_remember(ts->entities, m, t->reply)))
            locks_answer(ts->entities, m, t->reply, t->parts[0]->p.version,
                         t->wrote || t->is_saved || m->ack != TROUPE_ACK_MEMORY);
    } else {
        if (t->origin == FROM_REMINDER && t->refuser != NULL && t->refuser != t->parts[0])
            ending__note_failure(t, t->error);
        struct message *m = take_message(t);
        ts->figures.refused++;
        if (m != NULL && t->parts[0]->p.is_reader) /* which must not remember the refusal */
            request_fail_with(ts->calls, m, t->error);
        else if (m != NULL)
            locks_refuse(ts->entities, m, t->error);
        retry_reminder(t, is_unavailable(t) ? RETRY_LATER : RETRY_FAILED,
                       (const char *)t->error.text.data);
    }
    transaction__free(t);
}

void ending__roll_back(struct transaction *t)
{
    ending__release(t);
    t->ts->figures.conflicts++;
    if (t->m != NULL) {
        clear_result(t->m);
        t->m->restarts_n += t->m->restarts_n < UINT8_MAX;
    }
    retry_reminder(t, RETRY_AT_ONCE, NULL);
}

void ending__restart(struct transaction *t, enum restart how)
{
    ending__roll_back(t);
    struct message *m = transaction__take_message(t);
    if (m != NULL) {
        m->transaction |=
            (how != RESTART_NOW ? MESSAGE_ALONE : 0) | (how == RESTART_APART ? MESSAGE_APART : 0);
        locks_restart(t->ts->entities, m);
    }
    transaction__free(t);
}

void ending__abort(struct transaction *t, enum troupe_status status, struct troupe_bytes cause,
                   const char *format, ...)
{
    struct transactions *ts = t->ts;
    char text[ERROR_TEXT_BYTES];
    va_list args;
    va_start(args, format);
    struct rpc_error error = error_vformat(text, status, cause, format, args);
    va_end(args);
    ending__note_failure(t, error);
    ending__release(t);
    struct message *m = take_message(t);
    ts->figures.aborted++;
    if (m != NULL && m->type == MESSAGE_CAST)
        log_add(ts->fx, RUNTIME_ERROR, "the transaction of a cast failed", "entity", t->coordinator,
                "why", text, NULL);
    /* A worker may have seen the call, but it cannot have asked another entity. */
    if (m != NULL && m->type == MESSAGE_REQUEST && !m->unsure && !m->sent)
        request_fail_with(ts->calls, m, error);
    else if (m != NULL)
        message_refuse_with(ts->calls, m, error);
    retry_reminder(t, t->was_slow ? RETRY_FAILED : RETRY_LATER, text);
    transaction__free(t);
}

static bool has_time_left(const struct transaction *t)
{
    uint64_t next_ns = now_ns(t->ts) + 2 * UNAVAILABLE_MS * NS_PER_MS;
    if (t->m == NULL)
        return false;
    if (t->m->type == MESSAGE_REQUEST)
        return next_ns < t->m->request->deadline_ns;
    return !letter_has_waited(letter_of(t->m), now_ns(t->ts));
}

/* The call waits outside of the mailbox, so that its entity serves others meanwhile. */
void ending__postpone(struct transaction *t, const struct part *part)
{
    struct transactions *ts = t->ts;
    if (!has_time_left(t) && part != NULL && part->outdated_n > 0) {
        ending__abort(t, TROUPE_ABORTED, NOT_STARTED(NODE),
                      "%s kept changing while the transaction read other entities. "
                      "Retry",
                      part__name(part));
        return;
    }
    if (!has_time_left(t)) {
        ending__abort(t, TROUPE_UNAVAILABLE, NOT_STARTED(NODE),
                      "%s cannot take part in the transaction now: its node is "
                      "unreachable, or it is moving. Retry later",
                      part == NULL ? "an entity" : part__name(part));
        return;
    }
    ending__release(t);
    struct message *m = take_message(t);
    m->restarts_n += m->restarts_n == 0;
    m->waits_since_ms = wait_clock_ms(ts);
    uint64_t until_ns = now_ns(ts) + UNAVAILABLE_MS * NS_PER_MS;
    if (wait_queue_postpone(ts->entities, m, until_ns)) {
        wake_at(ts, until_ns);
    } else {
        calls_park(ts->calls, m);
        calls_retry_at(ts->calls, until_ns);
    }
    transaction__free(t);
}
