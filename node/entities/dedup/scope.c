/* See scope.h. */
#include "node/entities/dedup/scope.h"

#include "common/base/checksums/sha256.h"
#include "node/calls/origin.h"
#include "node/entities/dedup/dedup_impl.h"
#include "proto/transaction.h"

enum { WORD_BYTES = sizeof(uint64_t) };

/* Claims do not count, because a retry may have a renewed token. */
static const char *caller_of(const struct message *m, uint8_t room[BEHALF_BYTES_MAX])
{
    struct troupe_caller caller = behalf_read(message_behalf(m, room));
    return caller.proof == TROUPE_PROOF_SECRET ? "@secret" : caller.name;
}

/* Rows contain the result, so it must never change. */
uint64_t scope__hash(const struct message *m, uint64_t number)
{
    uint8_t room[BEHALF_BYTES_MAX], digest[SHA256_BYTES];
    uint8_t text[2 * WORD_BYTES + RPC_CALLER_BYTES_MAX];
    size_t len = 0;
    for (size_t i = 0; i < WORD_BYTES; i++) {
        text[len++] = (uint8_t)(number >> (8 * i));
        text[len++] = (uint8_t)(m->hash >> (8 * i));
    }
    for (const char *name = caller_of(m, room); *name != '\0' && len < sizeof text; name++)
        text[len++] = (uint8_t)*name;
    sha256_digest(troupe_bytes(text, len), digest);
    uint64_t hash = 0;
    for (size_t i = 0; i < WORD_BYTES; i++)
        hash = hash << 8 | digest[i];
    return hash;
}

static bool is_ask(const struct message *m)
{
    return m->type == MESSAGE_REQUEST && !m->sent && m->request->from_entity;
}

/* The complement of a key's client is no key's client. So a user cannot send the id of an ask that
 * was made on their behalf. */
static uint64_t scoped_client(const struct message *m, uint64_t client)
{
    return rpc_key_client(scope__hash(m, is_ask(m) ? ~client : client));
}

static bool has_recorded_policy(const struct kind *k)
{
    return k->is_policy_recorded;
}

static bool binds_call_keys(const struct kind *k)
{
    return k->binds_call_keys;
}

/* Tests the kinds in a client's transaction, whose coordinator stores the replies of all. */
static bool any_participant(const struct entities *es, const struct message *m,
                            bool (*test)(const struct kind *))
{
    struct rpc_transaction inner;
    if (m->type != MESSAGE_REQUEST ||
        rpc_transaction_open(&m->request->rpc->calls[m->index], &inner) != NULL)
        return false;
    for (size_t i = 0; i < inner.calls_n; i++) {
        const struct kind *k = kinds_named(es->kinds, inner.calls[i].kind);
        if (k != NULL && test(k))
            return true;
    }
    return false;
}

/* Returns whether a client has sent the message, and a kind that it calls passes the test. */
static bool client_calls(const struct entities *es, const struct message *m,
                         bool (*test)(const struct kind *))
{
    return message_is_from_client(m) &&
           (test(&es->kinds->all[m->kind]) ||
            (m->method == METHOD_TRANSACTION && any_participant(es, m, test)));
}

bool scope__binds_call_key(const struct entities *es, const struct message *m)
{
    return client_calls(es, m, binds_call_keys);
}

static bool writes_scoped(const struct entities *es, const struct message *m)
{
    return is_ask(m) ? es->kinds->has_late_policy : client_calls(es, m, has_recorded_policy);
}

uint64_t scope__client_of_key(const struct entities *es, const struct message *m, uint64_t client)
{
    return writes_scoped(es, m) ? scoped_client(m, client) : client;
}

int scope__add_plain_id(const struct message *m, struct dedup **window,
                        const struct dedup_time *time, bool is_durable)
{
    const struct dedup_id id = message_request_id(m);
    if (!is_ask(m) || !rpc_client_is_key(id.client))
        return 0;
    return dedup_add(window, &id, time,
                     &(struct dedup_reply){.durable = is_durable, .is_withheld = true});
}

/* Saves the hash for most new UUIDv7 keys. */
static bool may_contain(const struct dedup *window, const struct dedup_id *id)
{
    return window != NULL &&
           (id->sequence <= window->newest || rpc_id_is_key(id->client, id->sequence));
}

enum dedup_verdict scope__look_for_key(const struct entities *es, const struct message *m,
                                       const struct dedup *window, const struct dedup_id *id,
                                       const struct dedup_time *time, struct dedup_found *found)
{
    if (!may_contain(window, id) || !(message_is_from_client(m) || is_ask(m)))
        return dedup_look(window, id, time, found);
    const struct dedup_id scoped = {scoped_client(m, id->client), id->sequence, id->acked};
    bool is_scoped = is_ask(m) || writes_scoped(es, m);
    enum dedup_verdict verdict = dedup_look(window, is_scoped ? &scoped : id, time, found);
    if (verdict != DEDUP_NEW)
        return verdict;
    verdict = dedup_look(window, is_scoped ? id : &scoped, time, found);
    if (verdict == DEDUP_DONE && is_scoped && !is_ask(m)) {
        found->reply.kept = false;
        found->reply.payload = troupe_bytes("", 0);
    }
    return verdict;
}

static bool is_private(const struct entities *es, const struct message *m)
{
    return is_ask(m) ? es->kinds->has_late_policy
                     : message_is_from_client(m) && es->kinds->all[m->kind].is_protected;
}

bool scope__is_shared(const struct entities *es, const struct message *a, const struct message *b)
{
    uint8_t room_a[BEHALF_BYTES_MAX], room_b[BEHALF_BYTES_MAX];
    if (!is_private(es, a) && !is_private(es, b))
        return true;
    return message_is_from_client(a) == message_is_from_client(b) &&
           strcmp(caller_of(a, room_a), caller_of(b, room_b)) == 0;
}
