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
static uint64_t make_id(const struct hidden_errors *h, uint64_t subject, struct troupe_bytes text)
{
    const uint64_t parts[] = {h->salt, subject, name_text_hash(text)};
    return name_text_hash(troupe_bytes(parts, sizeof parts)) >> 16;
}

/* Sets *is_new if the id has yet to be logged. */
static uint64_t choose_id(struct calls *calls, const struct rpc_call *call,
                          struct troupe_bytes text, bool *is_new)
{
    struct hidden_errors *h = &calls->hidden;
    if (calls->fx->now.mono_ns >= h->until_ns) {
        h->until_ns = calls->fx->now.mono_ns + HIDDEN_WINDOW_MS * NS_PER_MS;
        h->salt = effects_random(calls->fx);
        h->ids_n = 0;
    }
    uint64_t method = name_text_hash(call->kind) + 31 * name_text_hash(call->method);
    uint64_t id = make_id(h, method + 961 * name_text_hash(call->id), text);
    if (!is_logged(h, id) && h->ids_n >= EXACT_IDS_MAX)
        id = make_id(h, method, troupe_bytes("", 0));
    if (!is_logged(h, id) && h->ids_n == HIDDEN_IDS_MAX)
        id = h->ids[HIDDEN_IDS_MAX - 1];
    *is_new = !is_logged(h, id);
    if (*is_new)
        h->ids[h->ids_n++] = id;
    return id;
}

static void copy_text(char *to, size_t size, struct troupe_bytes text)
{
    snprintf(to, size, "%.*s", (int)text.len, text.len == 0 ? "" : (const char *)text.data);
}

static void log_error(struct calls *calls, const struct message *m, const char *id,
                      struct rpc_error error)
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
    log_add(calls->fx, RUNTIME_WARN, "an end user's call failed", "error_id", id, "entity", entity,
            "method", method, "user", user, "status", troupe_status_name((int)error.status),
            "error", text, NULL);
}

static const char *summary(enum troupe_status status, const struct troupe_cause *cause)
{
    if (cause->reason == TROUPE_REASON_RETRY_SAME_ID)
        return "the call may have been executed. Retry with the same request id";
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
    bool is_new;
    if (!cause_is_private(error.status, &cause))
        return error;
    snprintf(id, sizeof id, "%012" PRIx64,
             choose_id(calls, &m->request->rpc->calls[m->index], error.text, &is_new));
    if (is_new)
        log_error(calls, m, id, error);
    const struct troupe_cause shown = {.reason = cause.reason,
                                       .execution = cause.execution,
                                       .refused_by = cause.refused_by,
                                       .error_id = troupe_bytes_of(id)};
    return error_format(room->text, error.status,
                        cause_encode_into(room->cause, &shown, troupe_bytes(NULL, 0)),
                        "%s (error id %s)", summary(error.status, &cause), id);
}
