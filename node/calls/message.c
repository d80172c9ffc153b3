/* A message on its way to an entity: a call of a request, which lives in the request's memory, or a
 * letter between entities, on the heap. It is in one place at a time, and says in which. */
#include <stdio.h>
#include <stdlib.h>

#include "node/calls/origin.h"

struct troupe_bytes message_id(const struct message *m)
{
    if (m->type == MESSAGE_REQUEST)
        return m->request->rpc->calls[m->index].id;
    return ((const struct letter *)(const void *)m)->id;
}

struct troupe_bytes message_payload(const struct message *m)
{
    struct troupe_bytes payload = m->type == MESSAGE_REQUEST
                                      ? m->request->rpc->calls[m->index].payload
                                      : ((const struct letter *)(const void *)m)->payload;
    return payload.data == NULL ? troupe_bytes("", 0) : payload;
}

struct troupe_bytes message_relayed_behalf(const struct message *m)
{
    if (m->type != MESSAGE_REQUEST)
        return ((const struct letter *)(const void *)m)->behalf;
    const struct runtime_request *r = m->request;
    if (!r->from_peer && !r->from_entity) /* a client could name anybody */
        return troupe_bytes(NULL, 0);
    return behalf_checked(r->rpc->calls[m->index].behalf);
}

bool message_is_on_behalf(const struct message *m)
{
    return (m->transaction & MESSAGE_DIRECT) == 0 &&
           behalf_is_identified(message_relayed_behalf(m));
}

enum rpc_via message_via(const struct message *m)
{
    if (m->sent)
        return RPC_VIA_SEND;
    if (m->type == MESSAGE_REQUEST) {
        if (!m->request->from_entity)
            return RPC_VIA_CALL;
        return m->request->rpc->calls[m->index].via == RPC_VIA_TASK ? RPC_VIA_TASK : RPC_VIA_ASK;
    }
    if ((m->transaction & MESSAGE_PARTICIPATES) != 0)
        return (m->transaction & MESSAGE_DIRECT) != 0 ? RPC_VIA_CALL : RPC_VIA_ALSO;
    return m->type == MESSAGE_CAST ? RPC_VIA_CAST : RPC_VIA_ASK;
}

struct troupe_bytes message_sender(const struct message *m)
{
    struct troupe_bytes name = {0};
    if (m->type != MESSAGE_REQUEST)
        name = ((const struct letter *)(const void *)m)->sender;
    else if (m->request->from_entity)
        name = m->request->rpc->calls[m->index].sender_name;
    return name.len <= NAME_KIND_BYTES_MAX + 1 + NAME_ID_BYTES_MAX ? name : troupe_bytes(NULL, 0);
}

uint64_t message_random(const struct message *m)
{
    if (m->drawn)
        return m->random;
    bool is_forwarded = m->type == MESSAGE_REQUEST && m->request->from_peer;
    return is_forwarded ? m->request->rpc->calls[m->index].random : 0;
}

bool message_has_caller(const struct message *m)
{
    return (m->type == MESSAGE_REQUEST && behalf_has_caller(m->request->rpc)) ||
           behalf_is_identified(message_relayed_behalf(m));
}

struct troupe_bytes message_behalf(const struct message *m, uint8_t room[BEHALF_BYTES_MAX])
{
    return message_behalf_as(m, m->access, room);
}

struct troupe_bytes message_behalf_as(const struct message *m, unsigned marks,
                                      uint8_t room[BEHALF_BYTES_MAX])
{
    struct troupe_bytes relayed = message_relayed_behalf(m);
    if (relayed.len > 0 || m->type != MESSAGE_REQUEST)
        return relayed;
    const char *bypassed = m->request->bypassed_kinds;
    struct troupe_bytes identity = behalf_write(m->request->rpc, room);
    if (!message_is_from_client(m) || (bypassed == NULL && (marks & ACCESS_BYPASS) != 0))
        return identity;
    return behalf_bind(room, identity.len, troupe_bytes_of(bypassed));
}

static struct troupe_bytes append(struct letter *l, size_t *at, struct troupe_bytes bytes)
{
    uint8_t *to = l->data + *at;
    if (bytes.len != 0)
        memcpy(to, bytes.data, bytes.len);
    *at += bytes.len;
    return troupe_bytes(to, bytes.len);
}

struct letter *letter_new_for(struct calls *calls, enum message_type type, uint8_t kind,
                              uint16_t method, uint64_t hash, struct troupe_bytes id,
                              struct troupe_bytes payload, struct troupe_bytes caller_id,
                              struct troupe_bytes behalf, struct troupe_bytes sender)
{
    struct letter *l =
        malloc(sizeof *l + id.len + payload.len + caller_id.len + behalf.len + sender.len);
    if (l == NULL)
        return NULL;
    memset(l, 0, sizeof *l);
    size_t at = 0;
    list_init(&l->m.link);
    if (calls->fx->trace[0] != '\0')
        memcpy(l->trace, calls->fx->trace, sizeof l->trace);
    l->m.type = (uint8_t)type;
    l->m.kind = kind;
    l->m.method = method;
    l->m.hash = hash;
    l->m.partition_id = name_partition(hash, calls->self->partition_bits);
    l->id = append(l, &at, id);
    l->payload = append(l, &at, payload);
    l->caller_id = append(l, &at, caller_id);
    if (behalf.len > 0)
        l->behalf = append(l, &at, behalf);
    if (sender.len > 0)
        l->sender = append(l, &at, sender);
    return l;
}

void letter_set_trace(struct letter *l, struct troupe_bytes traceparent)
{
    l->trace[0] = '\0';
    if (rpc_trace_is_valid(traceparent))
        memcpy(l->trace, traceparent.data, RPC_TRACE_BYTES);
}

struct letter *letter_new(struct calls *calls, enum message_type type, uint8_t kind,
                          uint16_t method, uint64_t hash, struct troupe_bytes id,
                          struct troupe_bytes payload, struct troupe_bytes caller_id)
{
    return letter_new_for(calls, type, kind, method, hash, id, payload, caller_id,
                          troupe_bytes(NULL, 0), troupe_bytes(NULL, 0));
}

struct letter *letter_new_error(struct calls *calls, uint8_t kind, uint64_t hash,
                                struct troupe_bytes id, struct rpc_error error)
{
    /* A reply has no sender, so the cause takes the sender's place in `data`. */
    struct letter *l = letter_new(calls, MESSAGE_REPLY, kind, 0, hash, id, error.text, error.cause);
    if (l == NULL)
        return NULL;
    l->status = (uint8_t)error.status;
    l->cause = l->caller_id;
    l->caller_id.len = 0;
    return l;
}

static struct letter *address_reply(struct letter *l, const struct letter *call)
{
    if (l == NULL)
        return NULL;
    memcpy(l->trace, call->trace, sizeof l->trace);
    l->call_id = call->call_id;
    l->m.sent = call->m.sent;
    l->forgotten = call->forgotten;
    l->crowded = call->crowded;
    return l;
}

struct letter *letter_reply(struct calls *calls, struct letter *call, struct troupe_bytes payload)
{
    INVARIANT(call->m.type == MESSAGE_CALL);
    if (call->owner != NULL) {
        call->owner->ended(call, (struct rpc_error){.text = payload});
        return NULL;
    }
    return address_reply(letter_new(calls, MESSAGE_REPLY, call->caller_kind, 0, call->caller_hash,
                                    call->caller_id, payload, troupe_bytes(NULL, 0)),
                         call);
}

struct letter *letter_fail(struct calls *calls, struct letter *call, struct rpc_error error)
{
    struct error_room room;
    INVARIANT(call->m.type == MESSAGE_CALL && error.status != TROUPE_OK);
    if (call->owner != NULL) {
        call->owner->ended(call, error);
        return NULL;
    }
    if (call->m.starts_n > 0)
        error = error_admit_start(error, &room);
    return address_reply(
        letter_new_error(calls, call->caller_kind, call->caller_hash, call->caller_id, error),
        call);
}

void message_unlink(struct calls *calls, struct message *m)
{
    list_remove(&m->link);
    if (m->waiting) {
        INVARIANT(calls->waiting_n > 0);
        calls->waiting_n--;
        m->waiting = false;
    }
    if (m->mailbox_n != NULL) {
        INVARIANT(*m->mailbox_n > 0);
        (*m->mailbox_n)--;
        m->mailbox_n = NULL;
    }
    if (m->gated) {
        INVARIANT(calls->gated_n > 0);
        calls->gated_n--;
        m->gated = false;
    }
    if (m->waiter != NULL)
        m->waiter->let_go(m);
}

bool calls_may_wait(const struct calls *calls)
{
    return calls->waiting_n < calls->self->config.calls_waiting_max;
}

bool message_wait(struct calls *calls, struct message *m, struct list *in)
{
    if (!calls_may_wait(calls)) {
        char why[64];
        snprintf(why, sizeof why, "%llu calls are already waiting: retry later",
                 (unsigned long long)calls->waiting_n);
        message_shed(calls, m, why);
        return false;
    }
    list_push(in, &m->link);
    m->waiting = true;
    calls->waiting_n++;
    return true;
}

void message_gate(struct calls *calls, struct message *m, struct list *gate, uint64_t version)
{
    m->gate_version = version;
    m->gated = true;
    m->committing_at = MESSAGE_IN_GATE;
    calls->gated_n++;
    list_push(gate, &m->link);
}

static uint64_t size_of(const struct letter *l)
{
    return sizeof *l + l->id.len + l->payload.len + l->caller_id.len + l->behalf.len +
           l->sender.len;
}

void letter_free(struct letter *l)
{
    if (l == NULL)
        return;
    if (l->owner != NULL)
        l->owner->ended(l, (struct rpc_error){0});
    if (l->room != NULL)
        *l->room -= size_of(l);
    free(l);
}

bool letters_have_room(const struct calls *calls, uint8_t kind)
{
    return calls->letters_bytes[kind] < LETTERS_BYTES_MAX;
}

void letter_count(struct calls *calls, struct letter *l)
{
    l->room = &calls->letters_bytes[l->m.kind];
    *l->room += size_of(l);
}

void letters_free(struct list *l)
{
    struct list *node;
    while ((node = list_pop(l)) != NULL) {
        struct message *m = LIST_ENTRY(node, struct message, link);
        if (m->type != MESSAGE_REQUEST)
            letter_free(letter_of(m));
    }
}
