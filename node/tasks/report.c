/* The runner reports an attempt's progress to its entity. A report is a routed call of $task, so it
 * follows the entity. One is in flight at a time, and carries all that is not confirmed. */
#include <stdlib.h>

#include "node/tasks/attempt.h"
#include "proto/unpack.h"

struct report {
    struct runtime_request request;
    struct attempt *attempt;
    uint64_t sent_ns;
    bool commits; /* has a checkpoint or the end, so the reply waits for a commit */
    struct rpc_request rpc;
    struct rpc_call call;
    struct arena arena;
};

static bool has_checkpoint(const struct attempt *a)
{
    return a->checkpoint_number > a->acked_checkpoint;
}

uint64_t report__due_ns(const struct attempt *a)
{
    if (a->report != NULL)
        return UINT64_MAX;
    uint64_t due_ns = a->accepted_ns + REPORT_RENEW_MS * NS_PER_MS;
    if (a->phase == ATTEMPT_ENDED || has_checkpoint(a))
        due_ns = 0;
    else if (a->acked_len < a->output.len)
        due_ns = a->output_ns;
    return due_ns > a->retry_ns ? due_ns : a->retry_ns;
}

/* ---- sending ---- */

/* Later items and the end wait until a checkpoint is confirmed. */
static Troupe__Plans__TaskReport compose(const struct attempt *a)
{
    Troupe__Plans__TaskReport m = TROUPE__PLANS__TASK_REPORT__INIT;
    size_t len = has_checkpoint(a) ? a->checkpoint_len : a->output.len;
    INVARIANT(a->acked_len <= len);
    m.token = a->token;
    m.from = a->acked_items;
    m.items = pack_binary(
        troupe_bytes(task_output_items(&a->output).data + a->acked_len, len - a->acked_len));
    if (a->renew_only)
        return m;
    if (has_checkpoint(a)) {
        m.checkpoint_number = a->checkpoint_number;
        m.checkpoint = pack_binary(a->checkpoint);
    } else {
        m.end = a->end;
        m.status = a->status;
        m.result = pack_binary(a->result);
        m.cause = pack_binary(a->cause);
        m.group_max = a->end == END(RUNNING) ? 0 : a->group_max;
        if (a->end != END(RUNNING))
            m.trace = pack_binary(trace_stored(&a->trace));
    }
    return m;
}

void report__free(struct attempt *a)
{
    struct entities *es = a->queue->es;
    if (a->report->request.data != NULL) {
        message_unlink(es->calls, &a->report->request.calls[0]);
        es->tasks->reports_n--;
    }
    arena_close(&a->report->arena);
    free(a->report);
    a->report = NULL;
}

void report__send(struct attempt *a)
{
    struct entities *es = a->queue->es;
    uint64_t now_ns = es->fx->now.mono_ns;
    Troupe__Plans__TaskReport m = compose(a);
    struct report *r = a->report = calloc(1, sizeof *r);
    a->retry_ns = now_ns + REPORT_RETRY_MS * NS_PER_MS; /* unless the report is accepted */
    if (r == NULL)
        return;
    arena_init(&r->arena, 0, 0);
    r->attempt = a;
    r->sent_ns = now_ns;
    r->commits = m.checkpoint_number != 0 || m.end != END(RUNNING);
    r->call = (struct rpc_call){.kind = a->kind,
                                .id = a->id,
                                .method = troupe_bytes_of("$task"),
                                .payload = pack_message(&r->arena, &m.base)};
    r->rpc = (struct rpc_request){.timeout_ms = REPORT_TIMEOUT_MS, .calls = &r->call, .calls_n = 1};
    if (r->call.payload.data == NULL ||
        runtime_request_init(&r->request, &r->arena, &r->rpc) != 0) {
        report__free(a);
        return;
    }
    if (m.items.len > 0)
        a->output_ns = now_ns + REPORT_OUTPUT_MS * NS_PER_MS;
    r->request.data = es->tasks;
    r->request.from_entity = true;
    es->tasks->reports_n++;
    UPCALL(es->fx->upcalls, asks, &r->request);
}

/* ---- replies ---- */

/* Moves the start of the next report. Returns false if the entity cannot have that many items. */
static bool ack_items(struct attempt *a, uint32_t n)
{
    if (n < a->base_items || n - a->base_items > a->output.n)
        return false;
    if (n < a->acked_items) { /* the entity has restarted */
        a->acked_items = a->base_items;
        a->acked_len = 0;
    }
    struct troupe_bytes rest = troupe_bytes(task_output_items(&a->output).data + a->acked_len,
                                            a->output.len - a->acked_len);
    a->acked_len = a->output.len - task_skip_items(rest, n - a->acked_items).len;
    a->acked_items = n;
    return !has_checkpoint(a) || a->acked_len <= a->checkpoint_len;
}

/* Returns whether the attempt continues. */
static bool take_reply(struct attempt *a, struct report *r)
{
    const struct rpc_reply *rpc = &r->request.reply;
    ProtobufCMessage *message;
    if (rpc->results_n != 1 || rpc->results[0].status != TROUPE_OK ||
        unpack_message(&r->arena, &troupe__plans__task_reply__descriptor, rpc->results[0].payload,
                       &message) != 0) {
        a->renew_only = r->commits; /* the store may be down */
        return true;
    }
    const Troupe__Plans__TaskReply *reply = (const void *)message;
    if (reply->stop || reply->checkpoint_number > a->checkpoint_number ||
        !ack_items(a, reply->items))
        return false;
    if (!r->commits || reply->checkpoint_number > a->acked_checkpoint)
        a->retry_ns = 0;
    for (; a->acked_checkpoint < reply->checkpoint_number; a->acked_checkpoint++) {
        if (a->phase == ATTEMPT_RUNNING)
            protocol__notify(a, "saved");
    }
    a->accepted_ns = r->sent_ns;
    a->renew_only = false;
    return true;
}

struct runtime_request *tasks_take_replies(struct entities *es, struct runtime_request *replies)
{
    for (struct runtime_request **at = &replies; es->tasks->reports_n > 0 && *at != NULL;) {
        if ((*at)->data != es->tasks) {
            at = &(*at)->next;
            continue;
        }
        struct report *r = LIST_ENTRY(*at, struct report, request);
        struct attempt *a = r->attempt;
        *at = r->request.next;
        bool goes_on = a->phase != ATTEMPT_CLOSED && take_reply(a, r);
        report__free(a);
        if (goes_on)
            attempt__touch(a);
        else
            attempt__close(a);
    }
    return replies;
}
