/* A message on its way to an entity: a call of a request, which lives in the request's memory, or a
 * letter between entities, on the heap. It is in one place at a time, and says in which. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/calls/calls.h"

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
    return (m->transaction & MESSAGE_DIRECT) == 0 && message_relayed_behalf(m).len > 0;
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
           message_relayed_behalf(m).len > 0;
}

struct troupe_bytes message_behalf(const struct message *m, uint8_t room[BEHALF_BYTES_MAX])
{
    struct troupe_bytes relayed = message_relayed_behalf(m);
    if (relayed.len > 0 || m->type != MESSAGE_REQUEST)
        return relayed;
    return behalf_write(m->request->rpc, room);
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
                              struct troupe_bytes behalf)
{
    struct letter *l = malloc(sizeof *l + id.len + payload.len + caller_id.len + behalf.len);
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
    l->m.pid = name_partition(hash, calls->self->partition_bits);
    l->id = append(l, &at, id);
    l->payload = append(l, &at, payload);
    l->caller_id = append(l, &at, caller_id);
    if (behalf.len > 0)
        l->behalf = append(l, &at, behalf);
    return l;
}

struct letter *letter_new(struct calls *calls, enum message_type type, uint8_t kind,
                          uint16_t method, uint64_t hash, struct troupe_bytes id,
                          struct troupe_bytes payload, struct troupe_bytes caller_id)
{
    return letter_new_for(calls, type, kind, method, hash, id, payload, caller_id,
                          troupe_bytes(NULL, 0));
}

static const char DENIAL[] = "not executed", ADMISSION[] = "not finished";
_Static_assert(sizeof DENIAL == sizeof ADMISSION, "one replaces the other in place");

static bool follows(struct troupe_bytes text, size_t at, const char *words)
{
    size_t len = strlen(words);
    return at >= len && memcmp(text.data + at - len, words, len) == 0;
}

/* Returns the offset of DENIAL in one of the node's own phrases, or text.len. An application's
 * sentence, such as "the order was not executed", does not count. */
static size_t find_denial(struct troupe_bytes text)
{
    for (size_t at = 0; at + sizeof DENIAL - 1 <= text.len; at++) {
        if (memcmp(text.data + at, DENIAL, sizeof DENIAL - 1) == 0 &&
            (at == 0 || follows(text, at, ": ") || follows(text, at, "this attempt was ")))
            return at;
    }
    return text.len;
}

bool message_denies_execution(struct troupe_bytes text)
{
    return find_denial(text) < text.len;
}

struct troupe_bytes message_admit_start(struct troupe_bytes text, char room[MESSAGE_TEXT_BYTES])
{
    if (!message_denies_execution(text))
        return text;
    struct troupe_bytes copy =
        troupe_bytes(room, text.len < MESSAGE_TEXT_BYTES ? text.len : MESSAGE_TEXT_BYTES);
    memcpy(room, text.data, copy.len);
    for (size_t at = find_denial(copy); at < copy.len; at = find_denial(copy))
        memcpy(room + at, ADMISSION, sizeof ADMISSION - 1);
    return copy;
}

struct letter *letter_reply(struct calls *calls, struct letter *call, enum troupe_status status,
                            struct troupe_bytes payload)
{
    INVARIANT(call->m.type == MESSAGE_CALL);
    char room[MESSAGE_TEXT_BYTES];
    if (call->owner != NULL) {
        call->owner->ended(call, status, payload);
        return NULL;
    }
    if (status != TROUPE_OK && call->m.starts_n > 0)
        payload = message_admit_start(payload, room);
    struct letter *l = letter_new(calls, MESSAGE_REPLY, call->caller_kind, 0, call->caller_hash,
                                  call->caller_id, payload, troupe_bytes(NULL, 0));
    if (l != NULL) {
        memcpy(l->trace, call->trace, sizeof l->trace);
        l->status = (uint8_t)status;
        l->call_id = call->call_id;
        l->m.sent = call->m.sent;
        l->forgotten = call->forgotten;
        l->crowded = call->crowded;
    }
    return l;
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

static bool has_request_id(const struct message *m)
{
    return m->type == MESSAGE_REQUEST && m->request->rpc->client != 0 &&
           m->request->rpc->calls[m->index].sequence != 0;
}

/* Returns whether the refusal would hide that a worker has seen the call. Clients retry a temporary
 * error and report only the last one, unless an earlier one was UNKNOWN. The sender of a durable
 * send recognizes a refusal without a receipt by its text, so it has to ask again. */
static bool hides_start(const struct message *m, enum troupe_status status, const char *text)
{
    if (m->starts_n == 0 || status == TROUPE_UNKNOWN)
        return false;
    return status == TROUPE_UNAVAILABLE || status == TROUPE_DEADLINE_EXCEEDED ||
           status == TROUPE_RESOURCE_EXHAUSTED ||
           (m->sent && message_denies_execution(troupe_bytes_of(text)));
}

void message_refuse(struct calls *calls, struct message *m, enum troupe_status status,
                    const char *format, ...)
{
    char text[MESSAGE_TEXT_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    INVARIANT(status != TROUPE_OK);
    if (m->unsure && status != TROUPE_UNKNOWN && !has_request_id(m)) {
        message_refuse(calls, m, TROUPE_UNKNOWN,
                       "the entity's previous owner executed the call, but the reply was lost. "
                       "Read the state before trying again (now: %.300s)",
                       text);
        return;
    }
    if (m->unsure && status != TROUPE_UNKNOWN) {
        request_fail(calls, m, TROUPE_UNKNOWN,
                     "an earlier try may have been executed by the node that owned the entity. "
                     "Retry with the same request id (now: %s)",
                     text);
        return;
    }
    if (hides_start(m, status, text)) {
        message_refuse(calls, m, TROUPE_UNKNOWN,
                       "the call was interrupted after a worker received it; any calls to other "
                       "entities and external effects remain%s (now: %.350s)",
                       has_request_id(m) ? ". Retry with the same request id" : "", text);
        return;
    }
    if (m->type == MESSAGE_REQUEST) {
        request_fail(calls, m, status, "%s", text);
        return;
    }
    struct letter *l = letter_of(m);
    if (m->type == MESSAGE_CALL) {
        struct letter *reply = letter_reply(calls, l, status, troupe_bytes_of(text));
        if (reply != NULL) /* else the caller's timeout tells it */
            calls_post(calls, &reply->m);
    }
    letter_free(l);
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
    m->gate_slack = 0;
    m->gated = true;
    m->committing_at = MESSAGE_IN_GATE;
    calls->gated_n++;
    list_push(gate, &m->link);
}

static uint64_t size_of(const struct letter *l)
{
    return sizeof *l + l->id.len + l->payload.len + l->caller_id.len + l->behalf.len;
}

void letter_free(struct letter *l)
{
    if (l == NULL)
        return;
    if (l->owner != NULL)
        l->owner->ended(l, TROUPE_OK, troupe_bytes(NULL, 0));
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
