/* See queries.h. */
#include "node/topics/queries.h"

#include "node/topics/policy.h"
#include "proto/pack.h"

static const struct position WAITING = {1, 1};

static void wake(struct live_watcher *live)
{
    struct poll *p = ((struct query_watch *)live)->poll;
    poll__wake(p->topics, p);
}

bool queries__begin(struct watch *w, const Troupe__Rpc__Watch *request)
{
    const struct runtime_request *r = w->poll->m->request;
    struct query_watch *q = w->query = arena_alloc(r->arena, sizeof *q);
    if (q == NULL)
        return false;
    *q = (struct query_watch){
        .live = {.request = r, .wake = wake}, .poll = w->poll, .topic = request->topic};
    q->invalid = query_from_topic(r->arena, troupe_bytes_of(request->topic), &q->live.query);
    if (!token__parse(request->token, &w->since))
        q->invalid = "invalid token. Send the token from the topic's last update, or omit it";
    q->live.digest = w->since.seq == 0 ? w->since.epoch : 0;
    q->live.is_waiting = position_equal(w->since, WAITING);
    w->poll->is_periodic = true;
    return true;
}

static char *checked(const void *text, bool *failed)
{
    *failed |= text == NULL;
    return pack_text(text == NULL ? "" : text);
}

static void tell_page(struct topics *ts, const struct watch *w, const struct live_page *page,
                      Troupe__Rpc__News *news, bool *failed)
{
    const struct runtime_request *r = w->poll->m->request;
    news->token = checked(token__text(r->arena, (struct position){page->digest, 0}), failed);
    news->view_token = checked(notify__token(ts, r->arena, page->digest, false), failed);
    news->resync = w->since.epoch == 0;
    news->view_changed = !news->resync;
    news->has_view = true;
    ts->page_bytes += page->json.len;
    if (!r->from_web) /* the gateway reads only the JSON */
        news->view = pack_binary(page->json);
    if (w->poll->json)
        news->view_json = pack_text((const char *)page->json.data);
}

static bool tell_problem(const struct watch *w, enum troupe_status status, const char *text,
                         Troupe__Rpc__News *news, bool *failed)
{
    const struct runtime_request *r = w->poll->m->request;
    if (status != TROUPE_UNAVAILABLE) {
        news->fault = status;
        news->fault_message = checked(arena_copy(r->arena, troupe_bytes_of(text)).data, failed);
        return true;
    }
    if (w->query->live.use == NULL) /* nothing else wakes the poll, so the next tick does */
        w->poll->looked_ns = 0;
    if (w->query->live.is_waiting)
        return false;
    if (r->from_end_user) /* the reason can name machines */
        text = "the query is temporarily unavailable";
    news->token = checked(token__text(r->arena, WAITING), failed);
    news->waiting = checked(arena_copy(r->arena, troupe_bytes_of(text)).data, failed);
    return true;
}

bool queries__tell(struct topics *ts, const struct watch *w, Troupe__Rpc__News *news, bool *failed)
{
    struct query_problem problem;
    struct live_page page;
    if (w->query->invalid != NULL)
        return tell_problem(w, TROUPE_INVALID_ARGUMENT, w->query->invalid, news, failed);
    if (ts->self->phase != RUNTIME_SERVING)
        return tell_problem(w, TROUPE_UNAVAILABLE,
                            "the node is waiting for the store: see `troupe status`", news, failed);
    if (w->verdict == ACCESS_PENDING) /* no waiter announces the other nodes' indexes */
        w->poll->looked_ns = 0;
    if (w->verdict != ACCESS_ALLOWED)
        return policy__is_stalled(ts, w) &&
               tell_problem(w, TROUPE_UNAVAILABLE, ACCESS_UNKNOWN_ROLES, news, failed);
    enum live_news what = watcher_check(ts->indexes, &w->query->live, &page, &problem);
    if (what == LIVE_PROBLEM)
        return tell_problem(w, problem.status, problem.text, news, failed);
    if (what == LIVE_PAGE)
        tell_page(ts, w, &page, news, failed);
    return what == LIVE_PAGE;
}
