/* What becomes of the calls of a batch: results by a node's reply, or by the client itself. */
#include <stdio.h>
#include <string.h>

#include "common/base/invariant.h"
#include "sdk/c/batch.h"

static void set_own(struct troupe_call_result *result, enum troupe_status status,
                    struct troupe_bytes message)
{
    *result = (struct troupe_call_result){.status = status, .message = message};
}

/* In the arena, or, when there is no memory left, a literal. */
static struct troupe_bytes keep_text(struct subbatch *subbatch, const char *text)
{
    struct troupe_bytes kept = arena_copy(&subbatch->arena, troupe_bytes_of(text));
    return kept.data != NULL ? kept : troupe_bytes_of("out of memory");
}

void subbatch_fail_todo(struct subbatch *subbatch, enum troupe_status status, const char *message)
{
    struct troupe_bytes kept = keep_text(subbatch, message);
    for (size_t i = 0; i < subbatch->todo_n; i++)
        set_own(&subbatch->batch->results[subbatch->todo[i]], status, kept);
    subbatch->todo_n = 0;
}

/* After todo has shrunk. The copy lives in scratch, behind the reply, and as long: until the next
 * reply comes. */
static void remake_wire(struct subbatch *subbatch)
{
    if (subbatch->todo_n == 0 || subbatch->todo_n == subbatch->all_n)
        return;
    struct rpc_call *wire = arena_alloc(&subbatch->scratch, subbatch->todo_n * sizeof *wire);
    if (wire == NULL) {
        subbatch_fail_todo(subbatch, TROUPE_RESOURCE_EXHAUSTED,
                           "the client has no memory left to retry; send smaller batches");
        return;
    }
    for (size_t i = 0; i < subbatch->todo_n; i++)
        wire[i] = subbatch->batch->calls[subbatch->todo[i]];
    subbatch->wire = wire;
}

void subbatch_fail_todo_without_id(struct subbatch *subbatch, enum troupe_status status,
                                   const char *message)
{
    struct troupe_bytes kept = {0};
    size_t left = 0;
    for (size_t i = 0; i < subbatch->todo_n; i++) {
        uint16_t call = subbatch->todo[i];
        if (subbatch->batch->calls[call].sequence != 0) {
            subbatch->todo[left++] = call;
            continue;
        }
        if (kept.data == NULL)
            kept = keep_text(subbatch, message);
        set_own(&subbatch->batch->results[call], status, kept);
    }
    if (left != subbatch->todo_n) {
        subbatch->todo_n = left;
        remake_wire(subbatch);
    }
}

void subbatch_note_lost(struct subbatch *subbatch)
{
    subbatch->maybe_executed = subbatch->reached = true;
    for (size_t i = 0; i < subbatch->todo_n; i++)
        subbatch->batch->results[subbatch->todo[i]].status = TROUPE_UNKNOWN;
}

/* The node takes no id of such a time, and this was the only attempt that ever left, or those
 * before came to the same: nobody has executed the call, and nobody will. */
static bool is_id_refused(const struct subbatch *subbatch, uint16_t call,
                          const struct rpc_result *result)
{
    enum troupe_status before = subbatch->batch->results[call].status;
    return result->status == TROUPE_OUT_OF_RANGE && result->sequence_from != 0 &&
           subbatch->batch->key.len == 0 &&
           (before == TROUPE_OK || before == TROUPE_OUT_OF_RANGE ||
            before == TROUPE_UNAUTHENTICATED ||
            (before == TROUPE_RESOURCE_EXHAUSTED && !subbatch->reached));
}

static bool is_busy(const struct rpc_result *result)
{
    return result->status == TROUPE_RESOURCE_EXHAUSTED &&
           cause_of(rpc_result_error(result)).reason == TROUPE_REASON_BUSY;
}

/* Returns whether the node, and no handler, has refused the caller: this attempt came to nothing.
 */
static bool is_token_refused(const struct rpc_result *result)
{
    return result->status == TROUPE_UNAUTHENTICATED && result->version == 0 &&
           result->ack != TROUPE_ACK_DURABLE;
}

/* UNKNOWN, too: with its id the call is executed once at most, and the answer to the next attempt
 * is the first one's if that one was. To be asked before the result is taken. */
static bool wants_retry(const struct subbatch *subbatch, uint16_t call,
                        const struct rpc_result *result)
{
    const struct troupe_batch *b = subbatch->batch;
    if (is_token_refused(result))
        return subbatch->has_new_token;
    if (result->status == TROUPE_ABORTED &&
        cause_of(rpc_result_error(result)).reason == TROUPE_REASON_TIME_LIMIT)
        return false;
    bool waits_for_room = b->patient && b->results[call].status == TROUPE_UNKNOWN &&
                          result->status == TROUPE_RESOURCE_EXHAUSTED &&
                          rpc_result_is_refusal(result);
    return b->calls[call].sequence != 0 &&
           (waits_for_room || (is_busy(result) && !b->patient) ||
            result->status == TROUPE_UNAVAILABLE || result->status == TROUPE_ABORTED ||
            result->status == TROUPE_UNKNOWN || is_id_refused(subbatch, call, result));
}

/* The call's outcome was unknown before, and this answer leaves it so. */
static void stay_unknown(struct subbatch *subbatch, struct troupe_call_result *result)
{
    const char *text = arena_printf(
        &subbatch->arena,
        "an earlier attempt may have been executed; the last attempt failed with: %s: %.*s",
        troupe_status_name((int)result->status), (int)result->message.len,
        (const char *)result->message.data);
    result->message = troupe_bytes_of(text != NULL ? text : "it may have been executed");
    result->status = TROUPE_UNKNOWN;
    result->cause.execution = TROUPE_MAY_HAVE_RUN;
}

static void take_result(struct subbatch *subbatch, struct troupe_call_result *out,
                        const struct rpc_result *in)
{
    bool unknown = out->status == TROUPE_UNKNOWN;
    *out = (struct troupe_call_result){
        .status = (enum troupe_status)in->status,
        .ack = (enum troupe_ack)in->ack,
        .version = in->version,
        .payload = in->payload,
        .message = in->message,
        .answered = true,
    };
    if (in->status != TROUPE_OK)
        out->cause = cause_of(rpc_result_error(in));
    if (in->owner != NULL) {
        out->owner_node = in->owner->node;
        out->owner_address = in->owner->address;
    }
    if (unknown && (rpc_result_is_refusal(in) || is_token_refused(in)))
        stay_unknown(subbatch, out);
}

/* Moves what a final result points to out of scratch, which the next reply overwrites. */
static void keep_result(struct subbatch *subbatch, struct troupe_call_result *result)
{
    struct troupe_bytes *parts[] = {
        &result->payload,       &result->message,          &result->owner_node,
        &result->owner_address, &result->cause.refused_by, &result->cause.error_id,
        &result->cause.code,    &result->cause.data,       &result->cause.message};
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        if (parts[i]->len == 0)
            continue;
        *parts[i] = arena_copy(&subbatch->arena, *parts[i]);
        if (parts[i]->data == NULL) {
            set_own(result, TROUPE_RESOURCE_EXHAUSTED,
                    troupe_bytes_of("the call was executed, but the client is out of memory for "
                                    "the reply; send smaller batches"));
            return;
        }
    }
}

/* A request that was refused as a whole: that is the answer to each of its calls. */
static int spread_refusal(struct subbatch *subbatch, struct rpc_reply *reply)
{
    reply->results = arena_calloc(&subbatch->scratch, subbatch->todo_n, sizeof *reply->results);
    if (reply->results == NULL)
        return TROUPE_ENOMEM;
    reply->results_n = subbatch->todo_n;
    for (size_t i = 0; i < subbatch->todo_n; i++) {
        reply->results[i].status = reply->status;
        reply->results[i].message = reply->message;
        reply->results[i].cause = NOT_STARTED(NODE);
    }
    return 0;
}

static void take_results(struct subbatch *subbatch, const struct rpc_reply *reply, bool may_retry)
{
    size_t retries = 0, refused = 0, busy = 0;
    bool reached = subbatch->reached || subbatch->maybe_executed || subbatch->taken_away;
    uint64_t from = 0;
    for (size_t i = 0; i < subbatch->todo_n && may_retry; i++)
        retries += wants_retry(subbatch, subbatch->todo[i], &reply->results[i]);
    bool tells =
        subbatch->batch->on_result != NULL && (retries != 0 || subbatch->batch->subbatches_n > 1);
    size_t left = 0;
    for (size_t i = 0; i < subbatch->todo_n; i++) {
        const struct rpc_result *in = &reply->results[i];
        uint16_t call = subbatch->todo[i];
        struct troupe_call_result *result = &subbatch->batch->results[call];
        bool again = retries != 0 && wants_retry(subbatch, call, in);
        take_result(subbatch, result, in);
        subbatch->maybe_executed |= result->status == TROUPE_UNKNOWN;
        if (again)
            subbatch->todo[left++] = call;
        else if (retries != 0)
            keep_result(subbatch, result);
        if (!again && tells)
            subbatch->batch->on_result(subbatch->batch, call, subbatch->batch->data);
        if (again && in->status == TROUPE_OUT_OF_RANGE) {
            refused++;
            from = in->sequence_from > from ? in->sequence_from : from;
        } else if (again && is_busy(in)) {
            busy++;
        } else if (again && !is_token_refused(in)) {
            reached = true;
        }
    }
    INVARIANT(left == retries);
    if (tells)
        subbatch->batch->on_result(subbatch->batch, BATCH_NO_CALL, subbatch->batch->data);
    if (busy > 0 && busy == retries && retries < subbatch->todo_n)
        subbatch->attempts = 1; /* the node has taken some calls, so the pause does not grow */
    /* The id of a call that waits for a busy node would age. If other calls are left as well, they
     * go first, with the ids they have. */
    if (reached || subbatch->batch->key.len > 0)
        busy = 0;
    subbatch->reached = reached;
    subbatch->renews_ids = retries > 0 && refused + busy == retries;
    subbatch->ids_from = from;
    subbatch->todo_n = left;
    remake_wire(subbatch);
}

static bool has_lesson(const struct rpc_reply *reply)
{
    for (size_t i = 0; i < reply->results_n; i++)
        if (reply->results[i].owner != NULL || reply->results[i].status == TROUPE_UNAVAILABLE ||
            is_token_refused(&reply->results[i]))
            return true;
    return false;
}

void subbatch_take_reply(struct subbatch *subbatch, struct troupe_bytes body, bool may_retry,
                         const char *node, subbatch_learn learn)
{
    arena_reset(&subbatch->scratch);
    struct rpc_reply reply;
    const char *why = "out of memory";
    int rc = rpc_reply_decode(&subbatch->scratch, body, &reply, &why);
    if (rc == 0 && reply.status != TROUPE_OK)
        rc = spread_refusal(subbatch, &reply);
    if (rc == 0 && reply.results_n == subbatch->todo_n) {
        if (has_lesson(&reply))
            learn(subbatch, &reply);
        take_results(subbatch, &reply, may_retry);
        return;
    }
    if (rc == 0)
        why = "the number of results does not match the number of calls";
    char text[BATCH_TEXT_BYTES];
    snprintf(text, sizeof text,
             "the reply of %s cannot be read (%s), so the call may have been executed; check that "
             "the client and node versions are compatible",
             node, why);
    subbatch_fail_todo(subbatch, TROUPE_UNKNOWN, text);
}
