/* The coordinator's side of participants on other nodes: proto/peer.proto has the messages.
 *
 * A Prepare or Validate without an answer ends the attempt. A lost Finish is not repeated: the
 * participant then asks the store. */
#include <stdlib.h>

#include "node/access/access.h"
#include "node/membership/links.h"
#include "node/transactions/transactions_impl.h"
#include "proto/unpack.h"

#define OUTCOME(name) TROUPE__PEER__PREPARED__OUTCOME__##name

/* A participant gives up this much earlier, to show that it is slow but reachable. */
enum { EARLY_MS = 20 };
enum { ANSWER_MARGIN_MS = 100, FINISH_TIMEOUT_MS = 1000, VERDICTS_MAX = 256 };

struct part_request {
    struct peer_call call; /* first: see peer_call_new */
    struct part *part;     /* NULL: the transaction has ended */
    uint32_t node;
    uint64_t number;
};

/* The outcomes for one node. */
struct verdicts {
    struct list link;
    uint32_t node;
    Troupe__Peer__Finish finish;
    uint64_t committed[VERDICTS_MAX], aborted[VERDICTS_MAX], checks[VERDICTS_MAX];
};

static void send(struct transactions *ts, struct peer_call *c, uint32_t node, uint32_t timeout_ms,
                 void (*done)(void *owner, struct runtime_peer_request *peer))
{
    const struct node_info *n = members_node(ts->members, node);
    node_is_asked(n, &c->peer);
    peer_call_prepare(c, now_ns(ts), timeout_ms, ts, done);
    if (ts->fx->trace[0] != '\0')
        c->peer.rpc.traceparent = arena_copy(&c->arena, troupe_bytes_of(ts->fx->trace));
    if (c->peer.rpc.traceparent.data == NULL)
        c->peer.rpc.traceparent.len = 0;
    relay_ask(ts->members, n->link.via, &c->peer);
}

/* ---- Finish ---- */

static struct verdicts *verdicts_for(struct transactions *ts, uint32_t node)
{
    for (struct list *l = ts->verdicts.next; l != &ts->verdicts; l = l->next) {
        struct verdicts *v = LIST_ENTRY(l, struct verdicts, link);
        if (v->node == node && v->finish.n_committed + v->finish.n_aborted < VERDICTS_MAX &&
            v->finish.timeline == ts->self->timeline)
            return v;
    }
    struct verdicts *v = malloc(sizeof *v);
    if (v == NULL)
        return NULL;
    troupe__peer__finish__init(&v->finish);
    v->node = node;
    v->finish.committed = v->committed;
    v->finish.aborted = v->aborted;
    v->finish.checks = v->checks;
    v->finish.timeline = ts->self->timeline;
    list_init(&v->link);
    list_push(&ts->verdicts, &v->link);
    return v;
}

static void tell(struct transactions *ts, uint32_t node, uint64_t number, bool committed,
                 bool check)
{
    struct verdicts *v = verdicts_for(ts, node);
    if (v == NULL)
        return;
    if (committed)
        v->committed[v->finish.n_committed++] = number;
    else
        v->aborted[v->finish.n_aborted++] = number;
    if (check)
        v->checks[v->finish.n_checks++] = number;
}

void remote__forget(struct part *part)
{
    if (part->request != NULL)
        part->request->part = NULL;
    part->request = NULL;
    if (part->place > PART_LOCAL)
        part->place = PART_RELEASED;
}

void remote__finish(struct part *part, bool committed)
{
    if (part->place > PART_LOCAL && part->place != PART_RELEASED)
        tell(part->t->ts, part->node, part->number, committed, part->wants_check);
    remote__forget(part);
}

static void finished(void *owner, struct runtime_peer_request *peer)
{
    peer_call_free(peer);
}

void remote__flush(struct transactions *ts)
{
    for (struct list *l; (l = list_pop(&ts->verdicts)) != NULL;) {
        struct verdicts *v = LIST_ENTRY(l, struct verdicts, link);
        struct peer_call *c = members_node(ts->members, v->node) == NULL
                                  ? NULL
                                  : peer_call_new(sizeof *c, PEER_METHOD_FINISH, &v->finish.base);
        if (c != NULL)
            send(ts, c, v->node, FINISH_TIMEOUT_MS, finished);
        free(v);
    }
}

void remote__close(struct transactions *ts)
{
    for (struct list *l; (l = list_pop(&ts->verdicts)) != NULL;)
        free(LIST_ENTRY(l, struct verdicts, link));
}

/* ---- requests for a part ---- */

/* Returns the part that still waits for the request, or NULL. */
static struct part *take_part(struct runtime_peer_request *peer)
{
    struct part *part = ((struct part_request *)(void *)peer)->part;
    if (part != NULL)
        part->request = NULL;
    return part;
}

static void drop(struct runtime_peer_request *peer)
{
    take_part(peer);
    peer_call_free(peer);
}

static uint32_t left_ms(const struct transaction *t)
{
    return t->until_ns > now_ns(t->ts) ? (uint32_t)((t->until_ns - now_ns(t->ts)) / NS_PER_MS) : 0;
}

static void unavailable(struct part *part)
{
    participant_fail(&part->p, PARTICIPANT_UNAVAILABLE, node_error(TROUPE_OK, ""));
}

static void ask(struct part *part, enum peer_method method, const ProtobufCMessage *message,
                void (*done)(void *owner, struct runtime_peer_request *peer))
{
    struct transactions *ts = part->t->ts;
    struct part_request *r = members_node(ts->members, part->node) == NULL
                                 ? NULL
                                 : peer_call_new(sizeof *r, method, message);
    if (r == NULL) {
        unavailable(part);
        return;
    }
    r->call.peer.drop = drop;
    r->part = part;
    r->node = part->node;
    r->number = part->number;
    part->request = r;
    send(ts, &r->call, part->node, left_ms(part->t) + ANSWER_MARGIN_MS, done);
}

/* ---- Prepare ---- */

static struct troupe_bytes bytes_of(ProtobufCBinaryData data)
{
    return troupe_bytes(data.data == NULL ? (const void *)"" : data.data, data.len);
}

static bool read_row(struct part *part, const Troupe__Peer__Row *from, const char *node)
{
    const struct transactions *ts = part->t->ts;
    if (from == NULL)
        return false;
    part->run = (struct store_run){
        .name = (const char *)arena_copy(&part->t->arena, troupe_bytes_of(node)).data,
        .generation = from->generation};
    part->keeps_state = from->keeps_state;
    part->row = (struct store_row){
        .data = part,
        .key = {.partition_id = name_partition(part->hash, ts->self->partition_bits),
                .kind = part->call.kind,
                .id = part->call.id},
        .epoch = from->epoch,
        .version = from->version,
        .deleted = from->deleted,
        .stored = from->stored,
        .index_changed = from->index_changed,
        .state = bytes_of(from->state),
        .envelope = bytes_of(from->envelope),
        .plans = bytes_of(from->plans),
        .wake = {.changed = from->wake_changed,
                 .due_ms = from->wake_due_ms,
                 .reminders_n = from->reminders,
                 .sends_n = from->sends,
                 .parked_n = from->parked},
        .base = {from->base_version & INT64_MAX, from->base_may_be_swept},
        .tables = from->mapped ? STORE_TABLES_STATE : STORE_TABLES_NOTHING,
        .json = bytes_of(from->json),
    };
    return part->run.name != NULL;
}

static bool read_added(struct part *part, struct troupe_bytes encoded)
{
    struct rpc_request added = {0};
    const char *why;
    if (encoded.len > 0 && rpc_request_decode(&part->t->arena, encoded, &added, &why) != 0)
        return false;
    for (size_t i = 0; i < added.calls_n; i++)
        added.calls[i].behalf = behalf_checked(added.calls[i].behalf);
    part->p.added = added.calls;
    part->p.added_n = (uint32_t)added.calls_n;
    return true;
}

/* After a failover, the other node may read and resolve its doubts on another server than this one
 * commits on. */
static bool has_other_history(const struct part *part, const Troupe__Peer__Prepared *answer)
{
    uint64_t own = self_history(part->t->ts->self);
    return own != 0 && answer->history != 0 && answer->history != own;
}

static void take_agreement(struct part *part, const Troupe__Peer__Prepared *answer,
                           const char *node)
{
    bool written = answer->outcome == OUTCOME(WRITTEN);
    if (has_other_history(part, answer) || !read_added(part, bytes_of(answer->added)) ||
        (written && !read_row(part, answer->row, node))) {
        unavailable(part);
        return;
    }
    part->place = written                            ? PART_WRITTEN
                  : answer->outcome == OUTCOME(READ) ? PART_READ
                                                     : PART_RELEASED;
    part->p.reply = bytes_of(answer->reply);
    part->is_awaited = answer->awaited && part->place != PART_RELEASED;
    participant_tell(&part->p, PARTICIPANT_AGREED);
}

static void take_answer(struct part *part, const Troupe__Peer__Prepared *answer, const char *node)
{
    Troupe__Peer__Prepared__Outcome outcome = part->outcome = answer->outcome;
    part->waited_ms = answer->waited_ms;
    part->was_running = answer->running;
    if (outcome == OUTCOME(READ) || outcome == OUTCOME(RELEASED) || outcome == OUTCOME(WRITTEN)) {
        take_agreement(part, answer, node);
        return;
    }
    part->place = PART_RELEASED;
    part->is_unloaded |= outcome == OUTCOME(UNLOADED);
    if (outcome == OUTCOME(UNLOADED))
        participant_tell(&part->p, PARTICIPANT_NEW);
    else if (outcome == OUTCOME(REFUSED) && answer->status > 0 &&
             answer->status < TROUPE_STATUS_COUNT)
        participant_fail(&part->p, PARTICIPANT_REFUSED,
                         (struct rpc_error){(enum troupe_status)answer->status,
                                            bytes_of(answer->reply), bytes_of(answer->cause)});
    else
        unavailable(part);
}

static void prepared(void *owner, struct runtime_peer_request *peer)
{
    const struct part_request *r = (const struct part_request *)(const void *)peer;
    struct part *part = take_part(peer);
    ProtobufCMessage *answer;
    if (part == NULL && peer_is_ok(peer)) /* the Finish may have overtaken the Prepare */
        tell(owner, r->node, r->number, false, false);
    else if (part != NULL && peer_is_ok(peer) &&
             unpack_message(&part->t->arena, &troupe__peer__prepared__descriptor,
                            peer->reply.results[0].payload, &answer) == 0)
        take_answer(part, (const Troupe__Peer__Prepared *)(const void *)answer, peer->node);
    else if (part != NULL)
        unavailable(part);
    peer_call_free(peer);
}

void remote__prepare(struct part *part, uint32_t node, bool last)
{
    struct transaction *t = part->t;
    const uint64_t unique[] = {effects_random(t->ts->fx), t->ts->self->config.incarnation,
                               part->hash};
    Troupe__Peer__Prepare prepare = TROUPE__PEER__PREPARE__INIT;
    struct troupe_bytes call = calls__encode(&t->arena, &part->call, 1);
    if (call.data == NULL || call.len > RPC_FRAME_BYTES_MAX - 2 * RPC_REQUEST_HEAD_BYTES_MAX) {
        part->place = PART_RELEASED;
        participant_fail(&part->p, PARTICIPANT_REFUSED,
                         node_error(TROUPE_RESOURCE_EXHAUSTED,
                                    "its request is too large to be sent to its node"));
        return;
    }
    part->place = PART_ASKED;
    part->node = node;
    part->outcome = 0;
    prepare.number = part->number = name_text_hash(troupe_bytes(unique, sizeof unique));
    *(part->p.only_loads ? &prepare.load : &prepare.call) = pack_binary(call);
    prepare.report_unloaded = !part->is_unloaded && loading__may_step_aside(t);
    prepare.coordinator = pack_binary(troupe_bytes_of(t->coordinator));
    prepare.first_hash = t->parts[0]->p.is_reader ? 0 : t->parts[0]->hash;
    prepare.born_ms = t->born_ms;
    prepare.rank = t->rank;
    prepare.restarts = t->restarts_n;
    prepare.identity = t->identity;
    bool ends_early = left_ms(t) > EARLY_MS;
    prepare.left_ms = left_ms(t) - (ends_early ? EARLY_MS : 0);
    prepare.last = last;
    prepare.reads_only = t->reads_only;
    prepare.direct = part->p.is_direct;
    prepare.must_read = part->p.must_read;
    prepare.access = part->p.access;
    if (part->p.is_direct || part->call.behalf.len > 0)
        prepare.access_age_ns = access_now(t->ts->entities->access) - part->p.access_ns;
    prepare.reader = part->p.is_reader;
    prepare.brief = reads__is_brief(part);
    prepare.repeats = part->p.repeats_n;
    prepare.client = part->p.client;
    prepare.sequence = part->p.sequence;
    prepare.again = t->again;
    prepare.wants_reply = part->is_named;
    ask(part, PEER_METHOD_PREPARE, &prepare.base, prepared);
}

/* ---- Validate ---- */

static void validated(void *owner, struct runtime_peer_request *peer)
{
    struct part *part = take_part(peer);
    if (part != NULL && (peer_is_ok(peer) || part->p.is_reader)) {
        part->place = PART_RELEASED;
        part->is_outdated = !peer_is_ok(peer);
        participant_tell(&part->p, PARTICIPANT_AGREED);
    } else if (part != NULL) {
        unavailable(part);
    }
    peer_call_free(peer);
}

void remote__validate(struct part *part)
{
    Troupe__Peer__Validate validate = TROUPE__PEER__VALIDATE__INIT;
    validate.number = part->number;
    part->place = PART_VALIDATING;
    ask(part, PEER_METHOD_VALIDATE, &validate.base, validated);
}
