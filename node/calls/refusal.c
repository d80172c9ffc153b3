/* Fails messages. The cause of an error says whether the call may have run, and the wording follows
 * from the cause, so that people and programs are told the same. */
#include <stdio.h>

#include "node/calls/calls.h"

/* ---- wording ---- */

static const char DENIAL[] = "not executed", ADMISSION[] = "not finished";
_Static_assert(sizeof DENIAL == sizeof ADMISSION, "one replaces the other in place");

struct rpc_error error_vformat(char room[ERROR_TEXT_BYTES], enum troupe_status status,
                               struct troupe_bytes cause, const char *format, va_list args)
{
    struct rpc_error error = {.status = status, .cause = cause};
    struct troupe_cause fields = cause_of(error);
    /* A missing kind or method says by itself that nothing has run. */
    bool denies = fields.execution == TROUPE_NOT_STARTED &&
                  fields.reason != TROUPE_REASON_NO_KIND &&
                  fields.reason != TROUPE_REASON_NO_METHOD;
    int at = denies ? snprintf(room, ERROR_TEXT_BYTES, "%s: ", DENIAL) : 0;
    vsnprintf(room + at, ERROR_TEXT_BYTES - (size_t)at, format, args);
    error.text = troupe_bytes_of(room);
    return error;
}

struct rpc_error error_format(char room[ERROR_TEXT_BYTES], enum troupe_status status,
                              struct troupe_bytes cause, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    struct rpc_error error = error_vformat(room, status, cause, format, args);
    va_end(args);
    return error;
}

static bool follows(const char *text, size_t at, const char *words)
{
    size_t len = strlen(words);
    return at >= len && memcmp(text + at - len, words, len) == 0;
}

bool error_reword(char *text, size_t len)
{
    bool reworded = false;
    for (size_t at = 0; at + sizeof DENIAL - 1 <= len; at++) {
        if (memcmp(text + at, DENIAL, sizeof DENIAL - 1) != 0 ||
            !(at == 0 || follows(text, at, ": ") || follows(text, at, "this attempt was ")))
            continue;
        memcpy(text + at, ADMISSION, sizeof ADMISSION - 1);
        reworded = true;
    }
    return reworded;
}

struct rpc_error error_admit_start(struct rpc_error error, struct error_room *room)
{
    struct troupe_cause cause = cause_of(error);
    if (cause.execution != TROUPE_NOT_STARTED)
        return error;
    size_t len = error.text.len < sizeof room->text ? error.text.len : sizeof room->text;
    if (len > 0)
        memcpy(room->text, error.text.data, len);
    error_reword(room->text, len);
    cause.execution = TROUPE_MAY_HAVE_RUN;
    error.text = troupe_bytes(room->text, len);
    error.cause = cause_encode_into(room->cause, &cause, error.text);
    return error;
}

/* ---- refusing ---- */

static bool has_request_id(const struct message *m)
{
    return m->type == MESSAGE_REQUEST && m->request->rpc->client != 0 &&
           m->request->rpc->calls[m->index].sequence != 0;
}

/* Returns whether the refusal would hide that a worker has seen the call. Clients retry a temporary
 * error and report only the last one, unless an earlier one was UNKNOWN. The sender of a durable
 * send takes NOT_STARTED for a refusal without a receipt, so it has to ask again. */
static bool hides_start(const struct message *m, struct rpc_error error)
{
    return m->starts_n > 0 &&
           (error.status == TROUPE_UNAVAILABLE || error.status == TROUPE_DEADLINE_EXCEEDED ||
            error.status == TROUPE_RESOURCE_EXHAUSTED ||
            (m->sent && cause_of(error).execution == TROUPE_NOT_STARTED));
}

/* Returns the UNKNOWN for a call whose earlier attempt may have run. Its message quotes `now`. */
static struct rpc_error doubt(const struct message *m, struct rpc_error now,
                              char room[ERROR_TEXT_BYTES])
{
    struct error_room now_room;
    bool has_id = has_request_id(m);
    struct troupe_bytes cause = has_id ? MAY_HAVE_RUN(RETRY_SAME_ID) : MAY_HAVE_RUN(NODE);
    struct troupe_bytes text = error_admit_start(now, &now_room).text;
    int len = text.len < 350 ? (int)text.len : 350;
    if (!m->unsure)
        return error_format(room, TROUPE_UNKNOWN, cause,
                            "the call was interrupted after a worker received it; any calls to "
                            "other entities and external effects remain%s (now: %.*s)",
                            has_id ? ". Retry with the same request id" : "", len,
                            (const char *)text.data);
    return error_format(room, TROUPE_UNKNOWN, cause, "%s (now: %.*s)",
                        has_id ? "an earlier try may have been executed by the node that owned the "
                                 "entity. Retry with the same request id"
                               : "the entity's previous owner executed the call, but the reply was "
                                 "lost. Read the state before trying again",
                        len, (const char *)text.data);
}

void message_refuse_with(struct calls *calls, struct message *m, struct rpc_error error)
{
    char room[ERROR_TEXT_BYTES];
    INVARIANT(error.status != TROUPE_OK);
    if (error.status != TROUPE_UNKNOWN && (m->unsure || hides_start(m, error)))
        error = doubt(m, error, room);
    if (m->type == MESSAGE_REQUEST) {
        request_fail_with(calls, m, error);
        return;
    }
    struct letter *l = letter_of(m);
    if (m->type == MESSAGE_CALL) {
        struct letter *reply = letter_fail(calls, l, error);
        if (reply != NULL) /* else the caller's timeout tells it */
            calls_post(calls, &reply->m);
    }
    letter_free(l);
}

void message_refuse_as(struct calls *calls, struct message *m, enum troupe_status status,
                       struct troupe_bytes cause, const char *format, ...)
{
    char room[ERROR_TEXT_BYTES];
    va_list args;
    va_start(args, format);
    struct rpc_error error = error_vformat(room, status, cause, format, args);
    va_end(args);
    message_refuse_with(calls, m, error);
}

void request_fail_with(struct calls *calls, struct message *m, struct rpc_error error)
{
    rpc_result_set_error(&m->request->reply.results[m->index],
                         error_copy(m->request->arena, error));
    request_complete(calls, m);
}

void request_fail_as(struct calls *calls, struct message *m, enum troupe_status status,
                     struct troupe_bytes cause, const char *format, ...)
{
    char room[ERROR_TEXT_BYTES];
    va_list args;
    va_start(args, format);
    struct rpc_error error = error_vformat(room, status, cause, format, args);
    va_end(args);
    request_fail_with(calls, m, error);
}
