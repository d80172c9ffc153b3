/* One call that waits: troupe_client_call. It is a batch of one; what this file adds is the way
 * from a message to bytes and back, and one place for all that can go wrong. The batch goes along
 * with the answer, for the reply lives in its memory. */
#include <stdarg.h>
#include <stdio.h>

#include "common/base/utf8.h"
#include "proto/unpack.h"
#include "sdk/c/batch.h"

static enum troupe_status fail(struct troupe_answer *answer, enum troupe_status status,
                               const char *format, ...) __attribute__((format(printf, 3, 4)));

static enum troupe_status fail(struct troupe_answer *answer, enum troupe_status status,
                               const char *format, ...)
{
    va_list args;
    answer->status = status;
    va_start(args, format);
    vsnprintf(answer->message, sizeof answer->message, format, args);
    va_end(args);
    return status;
}

/* ---- the way there ---- */

/* The message as bytes. The room is that of the reply, which comes when the batch has its own copy.
 */
static int pack_request(struct troupe_batch *b, const ProtobufCMessage *message,
                        struct troupe_bytes *packed)
{
    size_t len = protobuf_c_message_get_packed_size(message);
    if (len > RPC_FRAME_BYTES_MAX)
        return TROUPE_ELIMIT;
    uint8_t *room = arena_alloc(&b->subbatch.scratch, len);
    if (room == NULL)
        return TROUPE_ENOMEM;
    *packed = troupe_bytes(room, protobuf_c_message_pack(message, room));
    return 0;
}

static int add(struct troupe_batch *b, const struct troupe_request *r)
{
    struct troupe_bytes payload = r->payload;
    int rc = r->request == NULL ? 0 : pack_request(b, r->request, &payload);
    return rc != 0 ? rc
                   : troupe_batch_add(b, troupe_bytes_of(r->kind), troupe_bytes_of(r->id),
                                      troupe_bytes_of(r->method), payload, r->ack, r->flags);
}

/* Nothing has left: the status is ours, and so are the words. */
static enum troupe_status refuse_unsent(struct troupe_answer *answer, int rc, bool added)
{
    switch (rc) {
    case TROUPE_ECLOSED:
        return fail(answer, TROUPE_CANCELLED, "not sent: the client is being closed");
    case TROUPE_EINVAL:
        return fail(answer, TROUPE_INVALID_ARGUMENT,
                    "not sent: the kind, id or method is too long, or the ack level is invalid");
    case TROUPE_ELIMIT:
        return fail(
            answer, TROUPE_RESOURCE_EXHAUSTED,
            added
                ? "not sent: the client's queue is full, or the request exceeds the limit of %d MiB"
                : "not sent: the request exceeds the limit of %d MiB",
            RPC_FRAME_BYTES_MAX >> 20);
    default:
        return fail(answer, TROUPE_RESOURCE_EXHAUSTED, "not sent: %s", troupe_error_text(rc));
    }
}

/* ---- and back ---- */

/* The message of a failed call, which has no NUL; as much of it as fits, in whole characters. */
static void copy_message(struct troupe_answer *answer, struct troupe_bytes text)
{
    size_t len = text.len;
    if (len == 0) {
        snprintf(answer->message, sizeof answer->message, "%s",
                 troupe_status_name((int)answer->status));
        return;
    }
    len = utf8_cut(text, sizeof answer->message - 1);
    memcpy(answer->message, text.data, len);
    answer->message[len] = '\0';
}

static enum troupe_status take_reply(struct troupe_batch *b, struct troupe_answer *answer,
                                     const ProtobufCMessageDescriptor *type)
{
    ProtobufCMessage *message = NULL;
    int rc = unpack_message(&b->subbatch.scratch, type, answer->payload, &message);
    if (rc == 0) {
        answer->reply = message;
        return TROUPE_OK;
    }
    return fail(answer, TROUPE_INTERNAL, "executed, but the reply of %zu bytes is %s %s",
                answer->payload.len,
                rc == TROUPE_ELIMIT ? "too large or too deeply nested for a" : "not a valid",
                type->name);
}

static enum troupe_status take_result(struct troupe_batch *b, struct troupe_answer *answer,
                                      const ProtobufCMessageDescriptor *type)
{
    const struct troupe_call_result *r = troupe_batch_result(b, 0);
    answer->status = r->status;
    answer->answered = r->answered;
    answer->ack = r->ack;
    answer->version = r->version;
    if (r->status != TROUPE_OK) {
        copy_message(answer, r->message);
        return r->status;
    }
    if (r->message.len > 0)
        copy_message(answer, r->message);
    answer->payload = r->payload;
    return type == NULL ? TROUPE_OK : take_reply(b, answer, type);
}

/* ---- the call ---- */

static void keep_cause(struct troupe_failure *failure, const struct troupe_cause *cause)
{
    _Static_assert(CAUSE_BYTES_MAX <= sizeof failure->storage, "all fields fit");
    struct troupe_cause *c = &failure->cause;
    struct troupe_bytes *parts[] = {&c->refused_by, &c->error_id, &c->code, &c->data, &c->message};
    uint8_t *at = failure->storage;
    *c = *cause;
    c->message.len = utf8_cut(c->message, ERROR_TEXT_BYTES - 1);
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        if (parts[i]->len > 0)
            memcpy(at, parts[i]->data, parts[i]->len);
        parts[i]->data = at;
        at += parts[i]->len;
    }
}

enum troupe_status troupe_client_request_with(struct troupe_client *client,
                                              const struct troupe_request *request, const char *key,
                                              struct troupe_answer *answer,
                                              struct troupe_failure *failure)
{
    struct troupe_answer unread;
    if (answer == NULL)
        answer = &unread;
    *answer = (struct troupe_answer){0};
    if (failure != NULL)
        failure->cause = (struct troupe_cause){0};
    if (key != NULL && (key[0] == '\0' || strlen(key) > IDEMPOTENCY_KEY_BYTES_MAX ||
                        (request->flags & TROUPE_CALL_NO_ID) != 0))
        return fail(answer, TROUPE_INVALID_ARGUMENT,
                    "not sent: a key must have 1 to %d bytes, and needs a request id",
                    IDEMPOTENCY_KEY_BYTES_MAX);
    struct troupe_batch *b = troupe_batch_new(client);
    if (b == NULL)
        return refuse_unsent(answer, TROUPE_ENOMEM, false);
    int rc = add(b, request);
    if (rc == 0)
        rc = troupe_batch_set_key(b, key);
    bool added = rc == 0;
    if (added)
        rc = troupe_batch_send_wait(b, request->timeout_ms);
    enum troupe_status status =
        rc != 0 ? refuse_unsent(answer, rc, added) : take_result(b, answer, request->reply);
    if (status == TROUPE_OK && answer != &unread) {
        answer->batch = b;
        return TROUPE_OK;
    }
    if (rc == 0 && failure != NULL)
        keep_cause(failure, &troupe_batch_result(b, 0)->cause);
    answer->payload = troupe_bytes(NULL, 0);
    troupe_batch_free(b);
    return status;
}

enum troupe_status troupe_client_request(struct troupe_client *client,
                                         const struct troupe_request *request,
                                         struct troupe_answer *answer)
{
    return troupe_client_request_with(client, request, NULL, answer, NULL);
}

enum troupe_status troupe_client_call(struct troupe_client *client, const char *kind,
                                      const char *id, const char *method,
                                      const ProtobufCMessage *request,
                                      const ProtobufCMessageDescriptor *reply,
                                      struct troupe_answer *answer)
{
    const struct troupe_request all = {
        .kind = kind, .id = id, .method = method, .request = request, .reply = reply};
    return troupe_client_request(client, &all, answer);
}

void troupe_answer_free(struct troupe_answer *answer)
{
    troupe_batch_free(answer->batch);
    answer->batch = NULL;
    answer->reply = NULL;
    answer->payload = troupe_bytes(NULL, 0);
}
