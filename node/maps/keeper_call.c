/* See keeper.h. Here a call of $keeper is read, waits with its move, and is answered. */
#include <stdlib.h>

#include "node/maps/keeper.h"

struct keeper_request keeper__request(const struct message *m)
{
    struct troupe_bytes payload = message_payload(m);
    Troupe__Rpc__KeeperRequest *r =
        troupe__rpc__keeper_request__unpack(NULL, payload.len, payload.data);
    struct keeper_request request = {.side = TROUPE__RPC__KEEPER_REQUEST__SIDE__UNSPECIFIED};
    if (r == NULL)
        return request;
    if (r->keeper == TROUPE__RPC__KEEPER_REQUEST__SIDE__TROUPE ||
        r->keeper == TROUPE__RPC__KEEPER_REQUEST__SIDE__TABLES)
        request.side = r->keeper;
    request.discard = r->discard;
    request.drop_pending = r->drop_pending;
    troupe__rpc__keeper_request__free_unpacked(r, NULL);
    return request;
}

void keeper__reply(struct entities *es, struct entity *e, struct message *m,
                   const Troupe__Rpc__Keeper *reply)
{
    struct rpc_result *result = &m->request->reply.results[m->index];
    struct troupe_bytes packed = pack_message(m->request->arena, &reply->base);
    m->losses_n = es->ownership->losses_n;
    m->executed = m->request->executed = true;
    if (e == NULL || packed.data == NULL) {
        request_finish_packed(es->calls, m, packed);
        return;
    }
    result->status = TROUPE_OK;
    result->payload = packed;
    result->version = e->version;
    save__output(es, e, m);
}

void keeper__answer(struct entities *es, struct entity *e, struct message *m,
                    Troupe__Rpc__Keeper__Outcome outcome, const char *why)
{
    Troupe__Rpc__Keeper reply = TROUPE__RPC__KEEPER__INIT;
    reply.outcome = outcome;
    if (why != NULL)
        reply.why = (char *)(uintptr_t)why;
    keeper__reply(es, e, m, &reply);
}

void keeper__refuse_without_out(struct entities *es, struct message *m)
{
    message_refuse(es->calls, m, TROUPE_FAILED_PRECONDITION,
                   "not given back: the map of %s has no `out`, so the state is not in the tables. "
                   "Use a map with `out`, or --discard to drop the state",
                   es->kinds->all[m->kind].def->name);
}

/* ---- moves ---- */

static void forget(struct message *m)
{
    struct keeper_move *mv = m->kept_in;
    INVARIANT(mv->m == m);
    mv->m = NULL;
    m->waiter = NULL;
}

static const struct waiter waiter = {.let_go = forget, .what = KEPT_FOR_STORE};

static void keep(uint8_t **at, struct troupe_bytes *bytes)
{
    if (bytes->len > 0)
        memcpy(*at, bytes->data, bytes->len);
    bytes->data = *at;
    *at += bytes->len;
}

struct keeper_move *keeper__queue(struct entities *es, struct entity *e, struct message *m,
                                  const struct store_row *row, struct store_keeper_move to)
{
    INVARIANT(e->io == IO_NONE && e->saving == 0 && list_is_empty(&e->gate));
    struct keeper_move *mv = malloc(sizeof *mv + row->state.len + row->envelope.len +
                                    row->plans.len + row->json.len + to.was.len + to.state.len);
    if (mv == NULL)
        return NULL;
    *mv = (struct keeper_move){.e = e,
                               .m = m,
                               .row = *row,
                               .to = to,
                               .rows_max = UINT32_MAX,
                               .made_ns = es->fx->now.mono_ns,
                               .kind = e->kind,
                               .asked = m != NULL,
                               .visitor = e->stop_idle};
    struct troupe_bytes *parts[] = {&mv->row.state, &mv->row.envelope, &mv->row.plans,
                                    &mv->row.json,  &mv->to.was,       &mv->to.state};
    uint8_t *at = mv->data;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        keep(&at, parts[i]);
    arena_init(&mv->arena, 2048, 0);
    mv->row.data = mv;
    mv->row.wake.changed |= row->stored;
    if (m != NULL) {
        m->waiter = &waiter;
        m->kept_in = mv;
    }
    /* Somebody's ordinary call does not wait behind the thousands of an operator. */
    list_push(m == NULL ? es->maps->keepers->queue.next : &es->maps->keepers->queue, &mv->link);
    es->maps->keepers->moves_n++;
    es->maps->keepers->may_send = true;
    entity__begin_io(e, IO_KEEPER);
    return mv;
}
