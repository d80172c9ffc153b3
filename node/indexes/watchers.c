/* Decides what a watcher of a live query is sent. See watchers.h.
 *
 * A shared page can be slightly behind the store. A newcomer gets it only once a later read or poll
 * of the change log has confirmed it. So a first page includes the client's own writes, and a
 * client that comes from another node does not go back in time. */
#include "node/indexes/indexes_impl.h"

enum { SILENCE_MS = 2000 }; /* without an answer from the store, before watchers are told */

void watcher_detach(struct indexes *ix, struct live_watcher *w)
{
    if (w->use == NULL)
        return;
    list_remove(&w->link);
    list_remove(&w->joining);
    shares__give(ix, w->use);
    w->use = NULL;
}

/* Attaches the watcher to the live query that the current code gives. */
static bool attach(struct indexes *ix, struct live_watcher *w, struct query_problem *problem)
{
    const struct query_target t = target_find(ix, &w->query, w->request);
    const struct query_range *range = w->use == NULL ? NULL : w->use->query->range;
    if (range != NULL && range->number == t.number && range->stale == target__is_stale(ix, &t) &&
        range->has_new_rule == target__has_new_rule(ix, &t))
        return target__is_ready(ix, &t, !w->is_waiting, problem);
    watcher_detach(ix, w);
    arena_rewind(&ix->scratch);
    if (!target__exists(ix, &t, problem) ||
        (range = range__make(ix, &t, &ix->scratch, problem)) == NULL ||
        !target__is_ready(ix, &t, !w->is_waiting, problem) ||
        (w->use = shares__take(ix, w->request, range, problem)) == NULL)
        return false;
    list_push(&w->use->query->watchers, &w->link);
    list_init(&w->joining);
    const struct live_query *q = w->use->query;
    bool follows = w->digest != 0 && (w->digest == q->digest || w->digest == q->previous_digest);
    w->since = follows ? w->use->since : ++ix->sequence;
    return true;
}

static bool is_answering(const struct indexes *ix, const struct store_slot *slot,
                         uint64_t unanswered_ns, struct query_problem *problem)
{
    if (unanswered_ns == 0 || ix->fx->now.mono_ns - unanswered_ns < SILENCE_MS * NS_PER_MS)
        return true;
    return problem__store(problem, ix,
                          slot->out || slot->request.error == 0 ? "" : slot->request.errmsg);
}

static void await_poll(struct indexes *ix, struct live_watcher *w)
{
    list_remove(&w->joining);
    list_push(&ix->live->joining, &w->joining);
}

bool watcher_is_joining(struct indexes *ix, struct live_watcher *w)
{
    struct query_problem problem;
    if (w->use == NULL && !attach(ix, w, &problem))
        return false;
    const struct live_query *q = w->use->query;
    bool has_update = q->is_incomplete ? !w->is_waiting : q->digest != 0 && q->digest != w->digest;
    if (!has_update || live__current(ix, q) >= w->since ||
        !is_answering(ix, &ix->feed->slot, ix->feed->unanswered_ns, &problem) ||
        !is_answering(ix, &ix->live->batch.slot, ix->live->unanswered_ns, &problem))
        return false;
    await_poll(ix, w);
    return true;
}

enum live_news watcher_check(struct indexes *ix, struct live_watcher *w, struct live_page *page,
                             struct query_problem *problem)
{
    if (!attach(ix, w, problem))
        return LIVE_PROBLEM;
    struct live_query *q = w->use->query;
    /* A slow batch affects only the queries that need a read. */
    uint64_t unread_ns = q->is_outdated || q->reading != NULL ? ix->live->unanswered_ns : 0;
    if (!is_answering(ix, &ix->feed->slot, ix->feed->unanswered_ns, problem) ||
        !is_answering(ix, &ix->live->batch.slot, unread_ns, problem)) {
        await_poll(ix, w);
        return LIVE_PROBLEM;
    }
    if (q->digest == w->digest && !q->is_incomplete)
        return LIVE_NOTHING;
    if (live__current(ix, q) < latest(w->since, ix->doubted)) {
        await_poll(ix, w);
        return LIVE_NOTHING;
    }
    if (q->is_incomplete) {
        problem__incomplete(problem, &w->query, q->range);
        return LIVE_PROBLEM;
    }
    if (q->json == NULL) {
        if (q->reading == NULL)
            live__outdate(ix, q);
        return LIVE_NOTHING;
    }
    *page = (struct live_page){troupe_bytes(q->json, q->json_len), q->digest};
    return LIVE_PAGE;
}
