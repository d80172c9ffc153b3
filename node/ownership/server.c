/* The store is one server at a time (docs/internals/ownership.md). When its database fails over to
 * another copy of the data, the server before may live on, and connections may lead to it for long:
 * what it commits is on a branch of history that is lost, what it tells of owners and rows is not
 * true any more. So every answer is held against the latest server that is known, here, where
 * answers come in:
 *
 * - That of an earlier one is worth nothing: a write has an unknown outcome, a read has failed.
 * Both are tried again, and nothing is acknowledged, dropped or confirmed by it.
 * - That of a later one tells of the failover, whatever was asked: the node stops answering, renews
 *   its lease there, looks at the map again, and checks for lost commits.
 *
 * Numbers are those of this node's store (storage/store.h), in the order in which it has met the
 * servers. The timeline goes between nodes, and into epochs. */
#include <stdio.h>

#include "node/ownership/ownership_impl.h"

/* The answer is what a server has said, not a failure on the way to it (no connection, no answer).
 */
static bool is_its_word(const struct store_request *request)
{
    switch ((enum troupe_error)request->error) {
    case TROUPE_EUNAVAILABLE:
    case TROUPE_EOUTCOME:
    case TROUPE_EIO:
    case TROUPE_ETIMEOUT:
        return false;
    default:
        return true;
    }
}

static void disbelieve(struct ownership_part *st, struct store_request *request)
{
    if (request == &st->claim.request && request->error == 0)
        claims__hear(st);
    request->error = store_op_writes(request->op) ? TROUPE_EOUTCOME : TROUPE_EUNAVAILABLE;
    snprintf(request->errmsg, sizeof request->errmsg,
             "the reply came from a former primary of the database");
}

/* The new server's copy of the data may lack the last commits, and the last renewals: other nodes
 * watch the row that the new server has, not the one that this node has renewed. */
static void failed_over(struct ownership_part *st, const struct store_request *request)
{
    UPCALL(st->fx->upcalls, failed_over);
    lease_void(st->lease, st->fx->now.mono_ns, request == &st->renew.request);
    st->recheck |= st->self->phase == RUNTIME_STARTING; /* the claims so far may be lost */
    st->failed_over = st->want_map = true;
    st->self->timeline_ns = st->recheck_ns = st->fx->now.mono_ns;
    claims__doubt_given(st);
    st->rows_ns = 0; /* renewals of the others may be lost: they are watched for a TTL anew */
    entities_failed_over(st->entities);
}

void ownership_part_judge_answer(struct ownership_part *st, struct store_request *request)
{
    bool word = is_its_word(request);
    /* A refusal without a server comes from our side of the store, before any server was asked. */
    bool of_one = request->server != 0 || request->error == 0;
    if (word && of_one && request->server < st->self->server)
        disbelieve(st, request);
    /* A failed registration does not tell how many restores count towards the timeline. */
    if (request->error == 0 && request->server == st->self->server &&
        request->timeline > st->self->timeline)
        st->self->timeline = request->timeline;
    if (request->server <= st->self->server && (!word || st->self->timeline_known))
        return;
    bool other = st->self->timeline_known;
    st->self->server = request->server;
    st->self->timeline = request->timeline;
    st->self->timeline_known = true;
    st->self->restores = request->restores;
    stale_primary_settled(st->view);
    if (other)
        failed_over(st, request);
}
