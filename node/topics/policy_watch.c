/* Checks the rights of watchers, and refuses the polls of denied ones. See policy.h. */
#include "node/topics/policy.h"
#include "node/topics/presence.h"
#include "node/topics/queries.h"
#include "proto/pack.h"

/* Created in the request's arena when a watch first lacks a right. */
struct watch_pause {
    struct access_waiter waiter;
    struct poll *poll;
    uint64_t since_ns[ACCESS_OUTPUT + 1]; /* when each right stopped being allowed, or 0 */
};

static void wake(struct access_waiter *waiter)
{
    struct poll *p = LIST_ENTRY(waiter, struct watch_pause, waiter)->poll;
    poll__wake(p->topics, p);
}

/* Returns false if out of memory. */
static bool add_pause(struct watch *w)
{
    w->pause = arena_calloc(w->poll->m->request->arena, 1, sizeof *w->pause);
    if (w->pause == NULL)
        return false;
    list_init(&w->pause->waiter.link);
    w->pause->waiter.wake = wake;
    w->pause->poll = w->poll;
    return true;
}

void policy__stop_waiting(const struct watch *w)
{
    list_remove(&w->pause->waiter.link);
}

/* Fills in the caller and the entity. Returns false if no policy can apply to the topic. */
static bool make_query(const struct watch *w, uint8_t room[BEHALF_BYTES_MAX],
                       struct access_query *q)
{
    *q = (struct access_query){.caller = message_behalf(w->poll->m, room)};
    if (w->query != NULL || name_split_topic(topic_name(w->topic), &q->kind, &q->id))
        return true;
    q->kind = troupe_bytes_of("$topic");
    q->id = topic_name(w->topic);
    return false;
}

static enum access_verdict decide(struct topics *ts, const struct watch *w,
                                  const struct access_query *q, enum access_right right)
{
    if (w->query == NULL)
        return access_check_right(ts->access, q, right, w->marks);
    const struct query_target target =
        target_find(ts->indexes, &w->query->live.query, w->poll->m->request);
    return target_authorize(ts->indexes, &target, *q, w->marks);
}

enum access_verdict policy__check(struct topics *ts, struct watch *w, enum access_right right)
{
    uint8_t room[BEHALF_BYTES_MAX];
    struct access_query q;
    if (w->poll->m->request->from_entity)
        return ACCESS_ALLOWED;
    if (!make_query(w, room, &q))
        return ACCESS_DENIED;
    w->poll->is_periodic = true;
    enum access_verdict cached = decide(ts, w, &q, right);
    if (cached == ACCESS_ALLOWED) {
        if (w->pause != NULL)
            w->pause->since_ns[right] = 0;
        return ACCESS_ALLOWED;
    }
    if (w->pause == NULL && !add_pause(w))
        return ACCESS_FAILED;
    if (w->pause->since_ns[right] == 0)
        w->pause->since_ns[right] = access_now(ts->access);
    q.since_ns = w->pause->since_ns[right];
    q.waiter = &w->pause->waiter;
    enum access_verdict verdict = decide(ts, w, &q, right);
    w->poll->confirms |= cached == ACCESS_DENIED && verdict == ACCESS_PENDING &&
                         ts->fx->now.mono_ns < q.since_ns + POLICY_CONFIRM_MS * NS_PER_MS;
    return verdict;
}

bool policy__is_stalled(const struct topics *ts, const struct watch *w)
{
    return w->verdict == ACCESS_FAILED ||
           (w->pause != NULL &&
            ts->fx->now.mono_ns > w->pause->since_ns[ACCESS_VIEW] + POLICY_CONFIRM_MS * NS_PER_MS);
}

/* ---- refusals ---- */

static struct rpc_error denial_of(const struct watch *w, char text[ERROR_TEXT_BYTES])
{
    uint8_t room[BEHALF_BYTES_MAX];
    struct access_query q;
    make_query(w, room, &q);
    if (w->query != NULL)
        return target_denial(w->poll->topics->indexes, &w->query->live.query, q.caller, text);
    return access_denial(text, &q, "watch");
}

/* Returns a PollReply with a fault for each denied watch, or no bytes if out of memory. */
static struct troupe_bytes list_denials(const struct poll *p)
{
    struct arena *arena = p->m->request->arena;
    Troupe__Rpc__PollReply reply = TROUPE__RPC__POLL_REPLY__INIT;
    char text[ERROR_TEXT_BYTES];
    reply.news = arena_alloc(arena, (p->n + p->queries_n) * sizeof(Troupe__Rpc__News *));
    for (const struct watch *w = p->watches; w < p->watches + p->n + p->queries_n; w++) {
        if (w->verdict != ACCESS_DENIED)
            continue;
        struct rpc_error error = denial_of(w, text);
        Troupe__Rpc__News *news = arena_alloc(arena, sizeof *news);
        const uint8_t *message = arena_copy(arena, error.text).data;
        if (reply.news == NULL || news == NULL || message == NULL)
            return troupe_bytes(NULL, 0);
        troupe__rpc__news__init(news);
        news->topic = w->query != NULL ? w->query->topic : w->topic->name;
        news->fault = error.status;
        news->fault_message = pack_text((const char *)message);
        reply.news[reply.n_news++] = news;
    }
    return pack_message(arena, &reply.base);
}

void policy__refuse_poll(struct topics *ts, struct poll *p)
{
    struct message *m = p->m;
    const struct watch *denied = NULL;
    char text[ERROR_TEXT_BYTES];
    message_unlink(ts->calls, m);
    for (const struct watch *w = p->watches; w < p->watches + p->n + p->queries_n; w++) {
        if (w->verdict != ACCESS_DENIED)
            continue;
        denied = w;
        if (w->query == NULL && w->topic->presence != NULL)
            presence_entries__end_grace(ts, w->topic->presence, m->request->rpc->caller);
    }
    INVARIANT(denied != NULL);
    request_fail_with(ts->calls, m, denial_of(denied, text));
    if (m->request->from_web) /* the gateway continues a stream without these topics */
        m->request->reply.results[m->index].payload = list_denials(p);
}
