/* Hides the messages of faults and outages from end users, because they name files, exceptions and
 * machines. The user gets an error id, and the log has that id with the message.
 *
 * The log drops repeated lines, but every id that a user sees must be in it. So equal errors share
 * an id, which is logged once per HIDDEN_WINDOW_MS. When a window has many different errors, the
 * further ones share an id per method, and at last one id for all. */
#include <inttypes.h>
#include <stdio.h>

#include "node/calls/calls.h"

enum { HIDDEN_WINDOW_MS = 10000, EXACT_IDS_MAX = 32, ID_BYTES = 13 };

static bool is_logged(const struct hidden_errors *h, uint64_t id)
{
    for (uint32_t i = 0; i < h->ids_n; i++) {
        if (h->ids[i] == id)
            return true;
    }
    return false;
}

/* The salt keeps a user from testing guesses of the message against the id. */
static uint64_t make_id(const struct hidden_errors *h, uint64_t call, uint64_t error)
{
    const uint64_t parts[] = {h->salt, call, error};
    return name_text_hash(troupe_bytes(parts, sizeof parts)) >> 16;
}

/* The messages of outages count down to the next attempt, so their digits are left out. */
static uint64_t hash_error(struct rpc_error error)
{
    bool is_outage = error.status == TROUPE_UNAVAILABLE || error.status == TROUPE_UNKNOWN;
    uint8_t text[ERROR_TEXT_BYTES];
    size_t len = 0;
    for (size_t i = 0; i < error.text.len && len < sizeof text; i++) {
        if (!is_outage || error.text.data[i] < '0' || error.text.data[i] > '9')
            text[len++] = error.text.data[i];
    }
    return name_text_hash(troupe_bytes(text, len)) + error.status;
}

struct choice {
    uint64_t id;
    const char *shared_by;
};

static struct choice choose_id(struct calls *calls, const struct rpc_call *call,
                               struct rpc_error error)
{
    struct hidden_errors *h = &calls->hidden;
    if (calls->fx->now.mono_ns >= h->until_ns) {
        h->until_ns = calls->fx->now.mono_ns + HIDDEN_WINDOW_MS * NS_PER_MS;
        h->salt = effects_random(calls->fx);
        h->ids_n = 0;
    }
    uint64_t method = name_text_hash(call->kind) + 31 * name_text_hash(call->method);
    uint64_t id = make_id(h, method + 961 * name_text_hash(call->id), hash_error(error));
    if (is_logged(h, id) || h->ids_n < EXACT_IDS_MAX)
        return (struct choice){id, "equal errors"};
    id = make_id(h, method, error.status);
    if (is_logged(h, id) || h->ids_n < HIDDEN_IDS_MAX - 1)
        return (struct choice){id, "errors of this method with this status"};
    return (struct choice){make_id(h, 0, 0), "errors of any method"};
}

static void copy_text(char *to, size_t size, struct troupe_bytes text)
{
    snprintf(to, size, "%.*s", (int)text.len, text.len == 0 ? "" : (const char *)text.data);
}

static void log_error(struct calls *calls, const struct message *m, const char *id,
                      const char *shared_by, struct rpc_error error)
{
    const struct rpc_request *rpc = m->request->rpc;
    const struct rpc_call *call = &rpc->calls[m->index];
    char kind[NAME_KIND_BYTES_MAX + 1], method[NAME_KIND_BYTES_MAX + 2], own[NAME_ID_BYTES_MAX + 1];
    char entity[sizeof kind + sizeof own], user[RPC_CALLER_BYTES_MAX + 1], text[ERROR_TEXT_BYTES];
    copy_text(kind, sizeof kind, call->kind);
    copy_text(own, sizeof own, call->id);
    copy_text(method, sizeof method, call->method);
    copy_text(user, sizeof user, rpc->caller);
    copy_text(text, sizeof text, error.text);
    snprintf(entity, sizeof entity, "%s/%s", kind, own);
    log_add_reserved(calls->fx, RUNTIME_ERROR, "an end user's call failed", "error_id", id,
                     "entity", entity, "method", method, "user", user, "status",
                     troupe_status_name((int)error.status), "error", text, "shared_by", shared_by,
                     NULL);
}

static const char *summary(enum troupe_status status, const struct troupe_cause *cause)
{
    if (cause->reason == TROUPE_REASON_RETRY_SAME_ID)
        return "the call may have been executed. Retry with the same request id";
    if (cause->reason == TROUPE_REASON_CONSTRAINT)
        return "the database has refused the change";
    if (status == TROUPE_UNKNOWN)
        return "the call may have been executed. Read the state before trying again";
    if (status == TROUPE_UNAVAILABLE)
        return "the service is temporarily unavailable. Retry later";
    return status == TROUPE_DEADLINE_EXCEEDED ? "the call took too long"
                                              : "the call failed because of an internal error";
}

struct rpc_error request_hide_error(struct calls *calls, const struct message *m,
                                    struct rpc_error error, struct error_room *room)
{
    struct troupe_cause cause = cause_of(error);
    char id[ID_BYTES];
    if (!cause_is_private(error.status, &cause))
        return error;
    struct choice choice = choose_id(calls, &m->request->rpc->calls[m->index], error);
    snprintf(id, sizeof id, "%012" PRIx64, choice.id);
    if (!is_logged(&calls->hidden, choice.id)) {
        INVARIANT(calls->hidden.ids_n < HIDDEN_IDS_MAX);
        calls->hidden.ids[calls->hidden.ids_n++] = choice.id;
        log_error(calls, m, id, choice.shared_by, error);
    }
    const struct troupe_cause shown = {.reason = cause.reason,
                                       .execution = cause.execution,
                                       .refused_by = cause.refused_by,
                                       .error_id = troupe_bytes_of(id)};
    return error_format(room->text, error.status,
                        cause_encode_into(room->cause, &shown, troupe_bytes(NULL, 0)),
                        "%s (error id %s)", summary(error.status, &cause), id);
}

void request_hide_warnings(struct runtime_request *r)
{
    for (size_t i = 0; i < r->reply.results_n; i++) {
        struct rpc_result *result = &r->reply.results[i];
        struct troupe_bytes *warning = &result->message;
        /* A warning has the form "TYPE: MEANING", and may go on with ": DETAILS". */
        for (size_t at = 0, colons = 0; result->status == TROUPE_OK && at < warning->len; at++) {
            if (warning->data[at] == ':' && ++colons == 2)
                warning->len = at;
        }
    }
}
