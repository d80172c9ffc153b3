/* A client's transaction: the built-in method $transaction of its first entity. The payload is an
 * encoded request with the calls, and the reply an encoded reply with their results. */
#include <string.h>

#include "node/transactions/transactions_impl.h"
#include "proto/transaction.h"

#define NOT_EXECUTED "not executed: "

_Static_assert(RPC_TRANSACTION_CALLS_MAX <= 16, "message.must_read has a bit for each call");

static bool is_read(const struct kinds *kinds, const struct rpc_call *call)
{
    const struct kind *k = kinds_named(kinds, call->kind);
    int method = k == NULL || call->method.len == 0 ? -1 : kind_method(k, call->method);
    if (method < 0 || method_is_built_in(method))
        return method == METHOD_GET;
    return (k->def->methods[method].flags & TROUPE_METHOD_READ) != 0;
}

/* Adds the parts. Returns false with the refusal in t->status and t->text. */
static bool add_calls(struct transaction *t)
{
    const struct message *m = t->m;
    struct rpc_transaction inner;
    uint8_t room[BEHALF_BYTES_MAX];
    struct rpc_call outer = m->request->rpc->calls[m->index];
    outer.behalf = message_behalf(m, room);
    bool copied = rpc_call_copy(&t->arena, &outer); /* the request may expire first */
    const char *why = copied ? rpc_transaction_open(&outer, &inner) : NULL;
    if (why != NULL || !copied) {
        t->status = why != NULL ? TROUPE_INVALID_ARGUMENT : TROUPE_RESOURCE_EXHAUSTED;
        t->text = why != NULL ? why + strlen(NOT_EXECUTED) : TRANSACTION_NO_MEMORY;
        return false;
    }
    t->calls_read = true;
    for (size_t i = 0; i < inner.calls_n; i++) {
        const struct rpc_call *from = &inner.calls[i];
        const struct rpc_call call = {.kind = from->kind,
                                      .id = from->id,
                                      .method = from->method,
                                      .payload = from->payload,
                                      .format = from->format,
                                      .behalf = outer.behalf};
        struct part *part = transaction__add(t, &call, !m->request->from_entity);
        if (part == NULL)
            return false;
        part->is_named = true;
        part->p.must_read = (m->must_read >> i & 1) != 0;
        t->calls_read &= is_read(t->ts->kinds, &call);
    }
    t->reads_only = t->calls_read && m->ack == TROUPE_ACK_MEMORY; /* or else they wait for saves */
    return true;
}

struct participant *request__begin(void *data, struct message *m, const char *entity,
                                   struct rpc_call *first)
{
    struct transactions *ts = data;
    if (!kinds_allow_feature(ts->kinds, FEATURE_TRANSACTIONS)) {
        message_refuse(ts->calls, m, TROUPE_FAILED_PRECONDITION, TRANSACTION_OLD_NODES);
        return NULL;
    }
    struct transaction *t = coordinator__begin(ts, FROM_CLIENT, m, entity);
    if (t == NULL) {
        message_shed(ts->calls, m, TRANSACTION_NO_MEMORY ": retry later");
        return NULL;
    }
    if (!add_calls(t)) {
        message_refuse(ts->calls, transaction__take_message(t), t->status, NOT_EXECUTED "%s",
                       t->text);
        transaction__free(t);
        return NULL;
    }
    part__resolve(t->parts[0], first);
    return &t->parts[0]->p;
}

bool request__make_reply(struct transaction *t)
{
    struct rpc_result results[RPC_TRANSACTION_CALLS_MAX] = {0};
    struct rpc_reply reply = {.results = results};
    for (uint32_t i = 0; i < t->parts_n && t->parts[i]->is_named; i++)
        results[reply.results_n++].payload = t->parts[i]->p.reply;
    uint8_t *out = arena_alloc(&t->arena, rpc_reply_size(&reply));
    if (out != NULL)
        t->reply = troupe_bytes(out, rpc_reply_encode(&reply, out));
    return out != NULL;
}
