/* A client's transaction: the built-in method $transaction of its first entity. The payload is an
 * encoded request with the calls, and the reply an encoded reply with their results.
 *
 * The entity of the first call that writes coordinates the transaction, and stores its request id.
 * Nothing is stored in an entity that is only read. */
#include <string.h>

#include "common/base/built_in.h"
#include "node/transactions/transactions_impl.h"
#include "proto/transaction.h"

#define NOT_EXECUTED "not executed: "

_Static_assert(RPC_TRANSACTION_CALLS_MAX <= 16, "message.must_read has a bit for each call");

/* Returns whether call i either reads or will be refused. */
static bool cannot_write(const struct transactions *ts, const struct message *m,
                         const struct rpc_transaction *inner, size_t i)
{
    const struct rpc_call *call = &inner->calls[i];
    return (m->must_read >> i & 1) != 0 || built_in_named(call->method) >= 0 ||
           kinds_is_read(ts->kinds, call->kind, call->method);
}

/* Sends the message on to its first writing call's entity, if the addressed entity is only read.
 * Returns whether it has. The caller has looked for the request id in the addressed entity already.
 */
static bool move_to_writer(struct transactions *ts, struct message *m)
{
    struct rpc_call *outer = &m->request->rpc->calls[m->index];
    struct rpc_transaction inner;
    size_t i = 0;
    if (rpc_transaction_open(outer, &inner) != NULL ||
        !cannot_write(ts, m, &inner, inner.addressed))
        return false;
    while (i < inner.calls_n && cannot_write(ts, m, &inner, i))
        i++;
    const struct rpc_call *writer = &inner.calls[i];
    /* The transaction is refused if the kind is unknown, or an entity is listed twice. */
    if (i == inner.calls_n || name_hash(writer->kind, writer->id) == m->hash ||
        (kinds_named(ts->kinds, writer->kind) == NULL &&
         !kinds_has_somebody(ts->kinds, writer->kind)))
        return false;
    outer->kind = writer->kind;
    outer->id = writer->id;
    m->kind = (uint8_t)ts->kinds->max; /* routing resolves the call again */
    m->readdressed = true;
    calls_park(ts->calls, m);
    calls_retry_now(ts->calls);
    return true;
}

/* Adds the parts, the addressed entity's first. Returns false with the refusal in t->error. */
static bool add_calls(struct transaction *t)
{
    const struct message *m = t->m;
    struct rpc_transaction inner;
    uint8_t room[BEHALF_BYTES_MAX];
    struct rpc_call outer = m->request->rpc->calls[m->index];
    outer.sender_name = message_sender(m);
    bool copied = rpc_call_copy(&t->arena, &outer); /* the request may expire first */
    const char *why = copied ? rpc_transaction_open(&outer, &inner) : NULL;
    if (why != NULL || !copied) {
        t->error = why != NULL ? node_error(TROUPE_INVALID_ARGUMENT, why + strlen(NOT_EXECUTED))
                               : node_error(TROUPE_RESOURCE_EXHAUSTED, TRANSACTION_NO_MEMORY);
        return false;
    }
    t->calls_read = true;
    for (size_t n = 0; n < inner.calls_n; n++) {
        size_t i = n == 0 ? inner.addressed : n - (n <= inner.addressed);
        const struct rpc_call *from = &inner.calls[i];
        uint8_t marks = m->inner_access == NULL ? 0 : m->inner_access[i];
        struct troupe_bytes behalf = arena_copy(&t->arena, message_behalf_as(m, marks, room));
        if (behalf.data == NULL) {
            t->error = node_error(TROUPE_RESOURCE_EXHAUSTED, TRANSACTION_NO_MEMORY);
            return false;
        }
        const struct rpc_call call = {.kind = from->kind,
                                      .id = from->id,
                                      .method = from->method,
                                      .payload = from->payload,
                                      .format = from->format,
                                      .behalf = behalf,
                                      .sender_name = outer.sender_name};
        struct part *part = transaction__add(t, &call, !m->request->from_entity);
        if (part == NULL)
            return false;
        part->is_named = true;
        part->position = (uint8_t)i;
        part->p.must_read = (m->must_read >> i & 1) != 0;
        part->p.access = marks;
        part->p.is_reader = cannot_write(t->ts, m, &inner, i);
        part->p.client = n == 0 ? 0 : m->request->rpc->client;
        part->p.sequence = outer.sequence;
        t->calls_read &= part->p.is_reader;
    }
    t->parts[0]->is_current = t->parts_n == 1;
    t->parts[0]->p.is_brief = reads__is_brief(t->parts[0]);
    t->reads_only = t->calls_read && m->ack == TROUPE_ACK_MEMORY; /* or else they wait for saves */
    return true;
}

struct participant *request__begin(void *data, struct message *m, const char *entity,
                                   struct rpc_call *first)
{
    struct transactions *ts = data;
    if (!wait_queue_is_ahead_of(ts->entities, m) && move_to_writer(ts, m))
        return NULL;
    struct transaction *t = coordinator__begin(ts, FROM_CLIENT, m, entity);
    if (t == NULL) {
        message_shed(ts->calls, m, TRANSACTION_NO_MEMORY ": retry later");
        return NULL;
    }
    if (!add_calls(t)) {
        message_decline(ts->calls, transaction__take_message(t), t->error.status, "%s",
                        (const char *)t->error.text.data);
        transaction__free(t);
        return NULL;
    }
    if (loading__goes_first(t))
        return NULL;
    part__resolve(t->parts[0], first);
    return &t->parts[0]->p;
}

bool request__make_reply(struct transaction *t)
{
    struct rpc_result results[RPC_TRANSACTION_CALLS_MAX] = {0};
    struct rpc_reply reply = {.results = results};
    for (uint32_t i = 0; i < t->parts_n && t->parts[i]->is_named; i++, reply.results_n++)
        results[t->parts[i]->position].payload = t->parts[i]->p.reply;
    uint8_t *out = arena_alloc(&t->arena, rpc_reply_size(&reply));
    if (out != NULL)
        t->reply = troupe_bytes(out, rpc_reply_encode(&reply, out));
    return out != NULL;
}
