/* Transactions. The user's batch only collects the calls and receives their results. A second
 * batch, the carrier, travels with the one call of `$transaction`, so routing and retries are those
 * of any call. */
#include "proto/transaction.h"

#include <string.h>

#include "common/base/name.h"
#include "sdk/c/engine.h"

struct troupe_batch *troupe_transaction_new(struct troupe_client *client)
{
    struct troupe_batch *b = troupe_batch_new(client);
    if (b == NULL || (b->carrier = troupe_batch_new(client)) != NULL)
        return b;
    troupe_batch_free(b);
    return NULL;
}

struct troupe_bytes troupe_transaction_refused_by(struct troupe_bytes message)
{
    static const char phrase[] = " refused the transaction: ";
    const uint8_t *end =
        message.len == 0 ? NULL : memmem(message.data, message.len, phrase, sizeof phrase - 1);
    if (end == NULL)
        return troupe_bytes(NULL, 0);
    struct troupe_bytes name = troupe_bytes(message.data, (size_t)(end - message.data)), kind, id;
    const char *why;
    return name_parse(name, &kind, &id, &why) == 0 ? name : troupe_bytes(NULL, 0);
}

/* Gives each call the transaction's outcome and its own reply. */
static void on_reply(struct troupe_batch *carrier, void *data)
{
    struct troupe_batch *b = data;
    struct troupe_call_result whole = *troupe_batch_result(carrier, 0);
    struct rpc_reply reply = {0};
    const char *why;
    bool has_replies = whole.status == TROUPE_OK &&
                       rpc_reply_decode(&b->arena, whole.payload, &reply, &why) == 0 &&
                       reply.results_n == b->calls_n;
    if (whole.status == TROUPE_OK && !has_replies)
        whole = (struct troupe_call_result){
            .status = TROUPE_INTERNAL,
            .answered = true,
            .message = troupe_bytes_of("executed, but the transaction's reply cannot be read")};
    for (size_t i = 0; i < b->calls_n; i++) {
        b->results[i] = whole;
        b->results[i].version = i == 0 ? whole.version : 0;
        b->results[i].payload = has_replies ? reply.results[i].payload : troupe_bytes(NULL, 0);
    }
    b->state = BATCH_DONE;
    b->callback(b, b->data);
}

static int fill_carrier(struct troupe_batch *b)
{
    struct troupe_batch *carrier = b->carrier;
    struct rpc_call call = {0};
    unsigned flags = TROUPE_CALL_NO_ID;
    for (size_t i = 0; i < b->calls_n; i++) {
        flags = b->calls[i].sequence != 0 ? 0 : flags;
        call.ack = b->calls[i].ack > call.ack ? b->calls[i].ack : call.ack;
    }
    troupe_batch_reset(carrier);
    carrier->user = b->user;
    carrier->key = b->key;
    /* The scratch arena is free until the reply comes, and by then the call has been copied. */
    int rc = rpc_transaction_pack(&carrier->subbatch.scratch, b->calls, b->calls_n, &call);
    return rc != 0 ? rc
                   : troupe_batch_add(carrier, call.kind, call.id, call.method, call.payload,
                                      (enum troupe_ack)call.ack, flags);
}

int batch_send_transaction(struct troupe_batch *b, uint32_t timeout_ms, troupe_batch_cb callback,
                           void *data)
{
    int rc = b->lacks_call ? TROUPE_EINVAL : fill_carrier(b);
    if (rc != 0)
        return rc;
    b->callback = callback;
    b->data = data;
    b->state = BATCH_SENT; /* first, because the reply may come at once */
    rc = engine_send(b->carrier, timeout_ms, on_reply, b);
    if (rc != 0)
        b->state = BATCH_FILLING;
    return rc;
}
