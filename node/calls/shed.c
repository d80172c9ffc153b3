/* Calls that are refused for want of room. Their caller repeats them, so none of the calls behind
 * them in the same request may run on the same entity: it would have overtaken them.
 *
 * A request that has such calls keeps a set of their entities: open addressing, by the hash of the
 * name, in the request's arena. */
#include "common/base/name.h"
#include "node/calls/calls.h"

_Static_assert(RPC_CALLS_MAX < UINT16_MAX, "a place of the set holds the number of a call");

static size_t places_for(const struct runtime_request *r)
{
    size_t places = 2;
    while (places < 2 * r->reply.results_n)
        places *= 2;
    return places;
}

/* Returns the place of the entity, or the free one where it belongs. */
static uint16_t *place_of(const struct runtime_request *r, uint64_t hash)
{
    size_t mask = places_for(r) - 1, at = hash & mask;
    while (r->shed[at] != 0 && r->calls[r->shed[at] - 1].hash != hash)
        at = (at + 1) & mask;
    return &r->shed[at];
}

static void note(struct message *m)
{
    struct runtime_request *r = m->request;
    if (r->rpc->letters || m->index + 1 == r->reply.results_n)
        return;
    if (r->shed_first == 0)
        r->shed = arena_calloc(r->arena, places_for(r), sizeof *r->shed);
    if (r->shed_first == 0 || r->shed_first > m->index)
        r->shed_first = (uint16_t)(m->index + 1);
    uint16_t *place = r->shed == NULL ? NULL : place_of(r, m->hash);
    if (place != NULL && (*place == 0 || *place > m->index))
        *place = (uint16_t)(m->index + 1);
}

void message_shed(struct calls *calls, struct message *m, const char *why)
{
    if (m->type == MESSAGE_REQUEST)
        note(m);
    message_refuse(calls, m, TROUPE_RESOURCE_EXHAUSTED, "%s", why);
}

void request_note_shed(struct message *m)
{
    const struct rpc_call *call = &m->request->rpc->calls[m->index];
    if (m->request->reply.results[m->index].status != TROUPE_RESOURCE_EXHAUSTED ||
        call->kind.len > NAME_KIND_BYTES_MAX || call->id.len > NAME_ID_BYTES_MAX)
        return;
    m->hash = name_hash(call->kind, call->id);
    note(m);
}

/* Without memory for the set, every call behind the first one that was shed may be of its entity.
 */
bool request_shed_follower(struct calls *calls, struct message *m)
{
    const struct runtime_request *r = m->request;
    uint16_t before = r->shed == NULL ? r->shed_first : *place_of(r, m->hash);
    if (before == 0 || before > m->index)
        return false;
    struct rpc_error error = rpc_result_error(&r->reply.results[before - 1]);
    error.status = TROUPE_RESOURCE_EXHAUSTED;
    message_refuse_with(calls, m, error);
    return true;
}
