/* Who gives? Anybody who reaches the peer port can send Take, Given and Keep in another node's
 * name. So the receiver of a batch asks the node that is said to give it whether that is so, at the
 * address that the store has for that node. The question brings a random number, the token, which
 * only that node learns, and what it says of the batch later must bear it.
 *
 * That takes no time: the question travels while the batch does, and is answered long before the
 * store has moved the partitions. If Given or Keep come first all the same, the giver says them
 * again.
 *
 * Failure modes. There is no answer: what the giver says is not believed until it has got the
 * question, and if it stays silent, the store's map tells whose the partitions are (incoming.c). */
#include "node/handoff/handoff_impl.h"

enum { ANSWER_MS = 2000 };

/* ---- being asked ---- */

struct peer_answer handoff_vouch(struct handoffs *hs, const Troupe__Peer__Vouch *vouch)
{
    const Troupe__Peer__Transfer *t = vouch->transfer;
    for (uint32_t i = 0; i < HANDOFFS_MAX && t != NULL; i++) {
        struct handoff *h = &hs->out[i];
        const struct node_info *to = members_node(hs->members, h->node);
        if (h->phase < HANDOFF_STREAMING || h->number != t->number ||
            h->generation != t->from_generation || h->to_generation != t->to_generation ||
            to == NULL || !troupe_bytes_equal(troupe_bytes_of(to->name), transfer_bytes(vouch->to)))
            continue;
        h->token = vouch->token;
        return (struct peer_answer){TROUPE_OK, ""};
    }
    return (struct peer_answer){TROUPE_NOT_FOUND, "this node is not sending that batch"};
}

/* ---- the answer ---- */

struct question {
    struct peer_call call;
    uint32_t node;
    uint64_t from_generation, number; /* of the batch */
};

static void vouched(struct handoffs *hs, struct incoming *in)
{
    struct node_info *giver = members_node(hs->members, in->node);
    in->vouched = true;
    in->in_the_way = false;
    if (in->from_generation == giver->taken_generation && in->number <= giver->taken_number)
        return;
    giver->taken_generation = in->from_generation;
    giver->taken_number = in->number;
    giver->taken_ns = hs->fx->now.mono_ns;
}

/* The node does not give this batch, or not any more. If it did once, it may have moved it to us,
 * and the store is asked. */
static void disowned(struct handoffs *hs, struct incoming *in)
{
    if (in->vouched) {
        incoming__orphan(hs, in);
        return;
    }
    members_refuse(hs->members, REFUSED_TAKE,
                   troupe_bytes_of(members_node(hs->members, in->node)->name), 1);
    incoming__forget(hs, in);
    claims_want_map(hs->ownership_part); /* the epochs that it told are as wrong */
}

static void unanswered(struct handoffs *hs, struct incoming *in)
{
    if (in->in_the_way)
        disowned(hs, in);
}

static void question_done(void *owner, struct runtime_peer_request *peer)
{
    struct handoffs *hs = owner;
    struct question *q = LIST_ENTRY(peer, struct question, call.peer);
    struct incoming *in = incoming__of(hs, q->node, q->from_generation, q->number);
    const struct rpc_reply *reply = &peer->reply;
    bool answered = peer->error == 0 && reply->status == TROUPE_OK && reply->results_n == 1;
    enum troupe_status status =
        answered ? (enum troupe_status)reply->results[0].status : TROUPE_UNAVAILABLE;
    peer_call_free(peer);
    if (in == NULL || in->phase == INCOMING_ORPHAN)
        return;
    in->asking = false;
    if (status == TROUPE_OK)
        vouched(hs, in);
    else if (status == TROUPE_NOT_FOUND)
        disowned(hs, in);
    else
        unanswered(hs, in);
}

/* ---- asking ---- */

/* NULL: out of memory. */
static struct question *question_new(struct handoffs *hs, const struct incoming *in)
{
    const struct node_info *giver = members_node(hs->members, in->node);
    Troupe__Peer__Transfer transfer = TROUPE__PEER__TRANSFER__INIT;
    Troupe__Peer__Vouch vouch = TROUPE__PEER__VOUCH__INIT;
    INVARIANT(giver != NULL);
    transfer.from = pack_binary(troupe_bytes_of(giver->name));
    transfer.from_generation = in->from_generation;
    transfer.number = in->number;
    transfer.to_generation = hs->self->generation;
    vouch.transfer = &transfer;
    vouch.to = pack_binary(troupe_bytes_of(hs->self->config.name));
    vouch.token = in->token;
    struct question *q = peer_call_new(sizeof *q, PEER_METHOD_VOUCH, &vouch.base);
    if (q != NULL)
        node_is_asked(giver, &q->call.peer);
    return q;
}

void vouch__ask(struct handoffs *hs, struct incoming *in)
{
    if (in->asking)
        return;
    if (in->token == 0)
        in->token = effects_random(hs->fx) | 1;
    struct question *q = question_new(hs, in);
    if (q == NULL)
        return;
    in->asking = true;
    q->node = in->node;
    q->from_generation = in->from_generation;
    q->number = in->number;
    peers_call(hs->peers, &q->call, hs->fx->now.mono_ns, ANSWER_MS, hs, question_done);
}

bool vouch__is_true(struct handoffs *hs, struct incoming *in, uint64_t token)
{
    if (token == in->token) {
        vouched(hs, in);
        return true;
    }
    if (token != 0)
        members_refuse(hs->members, REFUSED_GIVEN,
                       troupe_bytes_of(members_node(hs->members, in->node)->name), 1);
    vouch__ask(hs, in);
    return false;
}
