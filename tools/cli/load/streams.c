/* See streams.h. */
#include "tools/cli/load/streams.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/base/name.h"
#include "proto/transaction.h"
#include "sdk/c/batch.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"

enum { CALL_BYTES = 640 };

struct entry {
    uint64_t line, hash; /* hash: of the entity's name */
    bool told;           /* the call's result has been reported */
};

struct parcel {
    struct troupe_batch *batch;
    struct entry *entries; /* as many as the batch has calls */
    size_t bytes;          /* of payloads */
};

/* The phase says who may touch `sent` and `spare`: the filling thread, the client's, the repeater.
 */
enum phase { PHASE_IDLE, PHASE_FLYING, PHASE_HELD };

struct stream {
    struct streams *all;
    struct parcel filling, sent, spare;
    enum phase phase;
    size_t cost;              /* the stream's part of flying_bytes */
    uint64_t held_ms, due_ms; /* since when calls are held, and when they are repeated */
    uint32_t pause_ms;        /* 0: nothing is held */
};

static void wait_until(struct streams *all, pthread_cond_t *cond, uint64_t ms)
{
    struct timespec until = {.tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000) * 1000000};
    pthread_cond_timedwait(cond, &all->mu, &until);
}

static void swap(struct parcel *a, struct parcel *b)
{
    struct parcel kept = *a;
    *a = *b;
    *b = kept;
}

static void empty(struct parcel *p)
{
    troupe_batch_reset(p->batch);
    p->bytes = 0;
}

static int add(const struct streams *all, struct parcel *p, const struct rpc_call *call,
               struct entry entry)
{
    size_t at = troupe_batch_count(p->batch);
    unsigned flags =
        rpc_call_is_transaction(call) ? all->flags & ~(unsigned)TROUPE_CALL_JSON : all->flags;
    int rc = troupe_batch_add(p->batch, call->kind, call->id, call->method, call->payload,
                              (enum troupe_ack)call->ack, flags);
    if (rc != 0)
        return rc;
    p->entries[at] = entry;
    p->bytes += call->payload.len;
    return 0;
}

/* Estimates what a node needs for a batch: its payloads as they came, decoded and translated, and
 * what it keeps of each call. */
static size_t cost_of(const struct parcel *p)
{
    return 3 * p->bytes + CALL_BYTES * troupe_batch_count(p->batch);
}

/* ---- answers ---- */

/* A handler's answer has a version, or is durable: see rpc_result_is_refusal. */
static bool may_have_run(const struct troupe_call_result *r)
{
    return !r->answered || r->version != 0 || r->ack == TROUPE_ACK_DURABLE ||
           r->status == TROUPE_OK || r->status == TROUPE_UNKNOWN ||
           r->status == TROUPE_DEADLINE_EXCEEDED;
}

/* The node's own kinds have no versions, by which a refusal could be told from an answer. */
static bool found_no_room(const struct troupe_batch *batch, size_t call)
{
    const struct troupe_call_result *r = &batch->results[call];
    return r->status == TROUPE_RESOURCE_EXHAUSTED && !may_have_run(r) &&
           batch->calls[call].kind.data[0] != '$';
}

/* Nodes refuse the calls behind a refused one, too. But calls that are forwarded may
 * come to the owner in two requests. */
static bool is_overtaken(const struct parcel *p, size_t call)
{
    for (size_t i = call + 1; i < p->batch->calls_n; i++)
        if (p->entries[i].hash == p->entries[call].hash && may_have_run(&p->batch->results[i]))
            return true;
    return false;
}

static void tell(struct stream *stream, size_t call, const struct troupe_call_result *result)
{
    struct entry *entry = &stream->sent.entries[call];
    entry->told = true;
    if (!rpc_call_is_transaction(&stream->sent.batch->calls[call])) {
        load_report_result(stream->all->report, entry->line, result);
        return;
    }
    struct arena arena;
    arena_init(&arena, 0, 0);
    const struct troupe_call_result shown = output_transaction(&arena, result);
    load_report_result(stream->all->report, entry->line, &shown);
    arena_close(&arena);
}

/* Reports an answer before the rest of its batch, which may wait for a node that is away. */
static void answered(struct troupe_batch *batch, size_t call, void *data)
{
    struct stream *stream = data;
    if (call == BATCH_NO_CALL)
        load_report_flush(stream->all->report);
    else if (!found_no_room(batch, call))
        tell(stream, call, &batch->results[call]);
}

/* Reports all results that are final. Returns how many calls are left to be repeated. */
static size_t tell_final(struct stream *stream)
{
    const struct troupe_call_result overtaken = {
        .status = TROUPE_RESOURCE_EXHAUSTED,
        .answered = true,
        .message =
            troupe_bytes_of("not executed because the node was full, and not retried because a "
                            "later line for this entity already ran; --batch 1 prevents this"),
    };
    const struct parcel *p = &stream->sent;
    size_t left = 0;
    for (size_t i = 0; i < p->batch->calls_n; i++) {
        if (p->entries[i].told)
            continue;
        if (!found_no_room(p->batch, i))
            tell(stream, i, &p->batch->results[i]);
        else if (is_overtaken(p, i))
            tell(stream, i, &overtaken);
        else
            left++;
    }
    load_report_flush(stream->all->report);
    return left;
}

/* Under the lock, as is hold. */
static void rest(struct stream *stream)
{
    stream->phase = PHASE_IDLE;
    stream->pause_ms = 0;
    stream->all->flying_bytes -= stream->cost;
    pthread_cond_signal(&stream->all->landed);
}

static void hold(struct stream *stream, bool moved, uint64_t now)
{
    if (stream->pause_ms == 0)
        stream->held_ms = now;
    if (moved || stream->pause_ms == 0)
        stream->pause_ms = STREAM_PAUSE_MS_MIN;
    else if (stream->pause_ms < STREAM_PAUSE_MS_MAX)
        stream->pause_ms *= 2;
    stream->due_ms = now + stream->pause_ms;
    stream->phase = PHASE_HELD;
    pthread_cond_signal(&stream->all->held);
}

static void landed(struct troupe_batch *batch, void *data)
{
    struct stream *stream = data;
    struct streams *all = stream->all;
    size_t left = tell_final(stream);
    bool moved = left < troupe_batch_count(batch);
    pthread_mutex_lock(&all->mu);
    uint64_t now = now_ms();
    if (moved)
        all->moved_ms = now;
    if (left == 0)
        rest(stream);
    else
        hold(stream, moved, now);
    pthread_mutex_unlock(&all->mu);
}

/* ---- repeating ---- */

/* Sends the held calls again. They get new request ids: nobody has executed the old ones, which
 * entities refuse when they have grown old. */
static int send_again(struct stream *stream)
{
    struct streams *all = stream->all;
    const struct parcel *from = &stream->sent;
    int rc = 0;
    empty(&stream->spare);
    for (size_t i = 0; i < from->batch->calls_n && rc == 0; i++)
        if (!from->entries[i].told)
            rc = add(all, &stream->spare, &from->batch->calls[i], from->entries[i]);
    if (rc != 0)
        return rc;
    swap(&stream->sent, &stream->spare);
    rc = troupe_batch_send(stream->sent.batch, all->timeout_ms, landed, stream);
    if (rc != 0)
        swap(&stream->sent, &stream->spare);
    return rc;
}

/* Under the lock. */
static void give_up(struct stream *stream)
{
    const struct parcel *p = &stream->sent;
    for (size_t i = 0; i < p->batch->calls_n; i++)
        if (!p->entries[i].told)
            tell(stream, i, &p->batch->results[i]);
    load_report_flush(stream->all->report);
    rest(stream);
}

static void stop_as_stuck(struct stream *stream)
{
    size_t first = 0;
    while (stream->sent.entries[first].told)
        first++;
    struct troupe_bytes why = stream->sent.batch->results[first].message;
    snprintf(stream->all->stuck, STREAM_WHY_BYTES, "RESOURCE_EXHAUSTED: %.*s", (int)why.len,
             (const char *)why.data);
    stream->all->stopped = true;
}

/* Repeats a stream's held calls, or gives them up. Under the lock, which it lets go of to send. */
static void tend(struct stream *stream, uint64_t now)
{
    struct streams *all = stream->all;
    uint64_t since_ms = all->moved_ms > stream->held_ms ? all->moved_ms : stream->held_ms;
    if (!all->stopped && now >= since_ms + all->timeout_ms)
        stop_as_stuck(stream);
    if (all->stopped) {
        give_up(stream);
        return;
    }
    stream->phase = PHASE_FLYING;
    pthread_mutex_unlock(&all->mu);
    int rc = send_again(stream);
    pthread_mutex_lock(&all->mu);
    if (rc != 0)
        hold(stream, false, now);
}

static struct stream *first_due(const struct streams *all)
{
    struct stream *first = NULL;
    for (struct stream *s = all->items; s < all->items + all->n; s++)
        if (s->phase == PHASE_HELD && (first == NULL || s->due_ms < first->due_ms))
            first = s;
    return first;
}

static void *repeat(void *data)
{
    struct streams *all = data;
    pthread_mutex_lock(&all->mu);
    while (!all->closing) {
        struct stream *stream = first_due(all);
        uint64_t now = now_ms();
        if (stream == NULL)
            pthread_cond_wait(&all->held, &all->mu);
        else if (stream->due_ms > now && !all->stopped)
            wait_until(all, &all->held, stream->due_ms);
        else
            tend(stream, now);
    }
    pthread_mutex_unlock(&all->mu);
    return NULL;
}

/* ---- filling ---- */

/* Waits until the stream is idle, and there is room for so many bytes more under way. Under the
 * lock. */
static void wait_for(struct stream *stream, size_t bytes)
{
    struct streams *all = stream->all;
    while (stream->phase != PHASE_IDLE ||
           (all->flying_bytes > 0 && all->flying_bytes + bytes > STREAMS_FLYING_BYTES)) {
        wait_until(all, &all->landed, now_ms() + STREAM_WAIT_MS);
        pthread_mutex_unlock(&all->mu);
        all->waiting(all->waiting_data);
        pthread_mutex_lock(&all->mu);
    }
}

/* Reports the calls of a batch that will never leave. */
static void cancel_filled(struct stream *stream)
{
    const struct troupe_call_result cancelled = {
        .status = TROUPE_CANCELLED,
        .answered = true,
        .message = troupe_bytes_of("not sent: the load has stopped"),
    };
    size_t n = troupe_batch_count(stream->filling.batch);
    load_report_sent(stream->all->report, n);
    for (size_t i = 0; i < n; i++)
        load_report_result(stream->all->report, stream->filling.entries[i].line, &cancelled);
    empty(&stream->filling);
}

/* Sends what has been filled, once the batch before it has its last answer. */
static int send_filled(struct stream *stream)
{
    struct streams *all = stream->all;
    size_t n = troupe_batch_count(stream->filling.batch);
    if (n == 0)
        return 0;
    pthread_mutex_lock(&all->mu);
    wait_for(stream, cost_of(&stream->filling));
    bool stopped = all->stopped;
    if (!stopped) {
        stream->phase = PHASE_FLYING;
        stream->cost = cost_of(&stream->filling);
        all->flying_bytes += stream->cost;
    }
    pthread_mutex_unlock(&all->mu);
    if (stopped) {
        cancel_filled(stream);
        return 0;
    }
    swap(&stream->filling, &stream->sent);
    int rc = troupe_batch_send(stream->sent.batch, all->timeout_ms, landed, stream);
    if (rc != 0) {
        pthread_mutex_lock(&all->mu);
        rest(stream);
        pthread_mutex_unlock(&all->mu);
        swap(&stream->filling, &stream->sent);
        return rc;
    }
    load_report_sent(all->report, n);
    empty(&stream->filling);
    return 0;
}

/* Waits until everything that was sent has its last answer. */
static void wait_for_all(struct streams *all)
{
    pthread_mutex_lock(&all->mu);
    for (uint32_t i = 0; i < all->n; i++)
        wait_for(&all->items[i], 0);
    pthread_mutex_unlock(&all->mu);
}

static bool filter_has(const uint8_t *filter, uint64_t hash)
{
    return (filter[hash / 8 % STREAMS_FILTER_BYTES] & 1u << hash % 8) != 0;
}

static void filter_add(uint8_t *filter, uint64_t hash)
{
    filter[hash / 8 % STREAMS_FILTER_BYTES] |= (uint8_t)(1u << hash % 8);
}

/* Drains the streams if the call and an earlier one may share an entity, and one of them is a
 * transaction. hash: of the call's own entity. */
static int keep_order(struct streams *all, const struct rpc_call *call, uint64_t hash)
{
    struct rpc_transaction t;
    uint64_t hashes[RPC_TRANSACTION_CALLS_MAX] = {hash};
    bool is_transaction = rpc_call_is_transaction(call) && rpc_transaction_open(call, &t) == NULL;
    size_t n = is_transaction ? t.calls_n : 1;
    bool conflicts = false;
    for (size_t i = 0; i < n; i++) {
        if (i > 0)
            hashes[i] = name_hash(t.calls[i].kind, t.calls[i].id);
        conflicts |= filter_has(is_transaction ? all->called : all->in_transactions, hashes[i]);
    }
    if (conflicts) {
        int rc = streams_flush(all);
        if (rc != 0)
            return rc;
        wait_for_all(all);
        memset(all->called, 0, sizeof all->called);
        memset(all->in_transactions, 0, sizeof all->in_transactions);
    }
    for (size_t i = 0; i < n; i++) {
        filter_add(all->called, hashes[i]);
        if (is_transaction)
            filter_add(all->in_transactions, hashes[i]);
    }
    return 0;
}

int streams_add(struct streams *all, const struct load_line *line, uint64_t number)
{
    const struct entry entry = {.line = number, .hash = name_hash(line->kind, line->id)};
    const struct rpc_call call = {.kind = line->kind,
                                  .id = line->id,
                                  .method = line->method,
                                  .payload = line->payload,
                                  .ack = (uint8_t)line->ack};
    struct stream *stream = &all->items[entry.hash % all->n];
    int rc = keep_order(all, &call, entry.hash);
    if (rc == 0 && stream->filling.bytes + line->payload.len > STREAM_BATCH_BYTES)
        rc = send_filled(stream);
    if (rc == 0)
        rc = add(all, &stream->filling, &call, entry);
    if (rc != 0)
        return rc;
    return troupe_batch_count(stream->filling.batch) == all->batch_calls ? send_filled(stream) : 0;
}

int streams_flush(struct streams *all)
{
    int rc = 0;
    for (uint32_t i = 0; i < all->n && rc == 0; i++)
        rc = send_filled(&all->items[i]);
    return rc;
}

/* ---- the whole ---- */

void streams_stop(struct streams *all)
{
    pthread_mutex_lock(&all->mu);
    all->stopped = true;
    pthread_cond_signal(&all->held);
    pthread_mutex_unlock(&all->mu);
}

bool streams_have_stopped(struct streams *all)
{
    pthread_mutex_lock(&all->mu);
    bool stopped = all->stopped;
    pthread_mutex_unlock(&all->mu);
    return stopped;
}

void streams_finish(struct streams *all)
{
    wait_for_all(all);
    for (uint32_t i = 0; i < all->n; i++)
        cancel_filled(&all->items[i]);
}

static bool open_parcel(struct streams *all, struct parcel *p)
{
    p->batch = troupe_batch_new(all->client);
    p->entries = calloc(all->batch_calls, sizeof *p->entries);
    if (p->batch == NULL || p->entries == NULL)
        return false;
    p->batch->on_result = answered;
    p->batch->patient = true;
    return true;
}

static void close_parcel(struct parcel *p)
{
    troupe_batch_free(p->batch);
    free(p->entries);
}

/* Signals are for the filling thread, whose reading they interrupt. */
static bool start_repeater(struct streams *all)
{
    sigset_t every, before;
    sigfillset(&every);
    pthread_sigmask(SIG_SETMASK, &every, &before);
    all->repeater_runs = pthread_create(&all->repeater, NULL, repeat, all) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return all->repeater_runs;
}

int streams_open(struct streams *all)
{
    pthread_condattr_t attributes;
    pthread_mutex_init(&all->mu, NULL);
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&all->landed, &attributes);
    pthread_cond_init(&all->held, &attributes);
    pthread_condattr_destroy(&attributes);
    all->items = calloc(all->n, sizeof *all->items);
    for (uint32_t i = 0; all->items != NULL && i < all->n; i++) {
        struct stream *stream = &all->items[i];
        stream->all = all;
        if (!open_parcel(all, &stream->filling) || !open_parcel(all, &stream->sent) ||
            !open_parcel(all, &stream->spare))
            return TROUPE_ENOMEM;
    }
    return all->items != NULL && start_repeater(all) ? 0 : TROUPE_ENOMEM;
}

void streams_close(struct streams *all)
{
    if (all->repeater_runs) {
        pthread_mutex_lock(&all->mu);
        all->closing = true;
        pthread_cond_signal(&all->held);
        pthread_mutex_unlock(&all->mu);
        pthread_join(all->repeater, NULL);
    }
    for (uint32_t i = 0; all->items != NULL && i < all->n; i++) {
        close_parcel(&all->items[i].filling);
        close_parcel(&all->items[i].sent);
        close_parcel(&all->items[i].spare);
    }
    free(all->items);
    pthread_cond_destroy(&all->landed);
    pthread_cond_destroy(&all->held);
    pthread_mutex_destroy(&all->mu);
}
