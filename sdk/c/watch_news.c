/* What a poll's answer means for the watches. One News of the wire becomes a state, if what it
 * tells does not follow what they had, and then its events. */
#include <stdio.h>
#include <string.h>

#include "common/base/task_event.h"
#include "sdk/c/engine.h"

static void keep_token(struct troupe_watch *w, const char *token)
{
    size_t len = strlen(token);
    if (len > 0 && len < sizeof w->token)
        memcpy(w->token, token, len + 1);
}

static void tell_state(struct troupe_watch *w, const Troupe__Rpc__News *from, bool gap)
{
    struct troupe_news news = {
        .type = TROUPE_NEWS_STATE,
        .topic = w->topic,
        .token = from->token,
        .payload = troupe_bytes(from->view.data, from->view.len),
        .json = from->view_json,
        .has_view = from->has_view,
        .gap = gap,
        .missed = gap ? from->missed : 0,
        .message = "",
    };
    watch_tell(w, &news);
}

static void tell_events(struct troupe_watch *w, const Troupe__Rpc__News *from)
{
    w->missed = from->resync && from->n_events == 0 ? 0 : w->missed + from->missed;
    for (size_t i = 0; i < from->n_events; i++) {
        const Troupe__Rpc__Event *e = from->events[i];
        struct troupe_news news = {
            .type = TROUPE_NEWS_EVENT,
            .topic = w->topic,
            .token = e->token,
            .payload = troupe_bytes(e->payload.data, e->payload.len),
            .json = e->json,
            .missed = w->missed,
            .message = "",
        };
        if ((w->flags & TROUPE_WATCH_TASKS) == 0 && event_is_of_task(news.payload))
            continue;
        w->missed = 0;
        watch_tell(w, &news);
    }
}

/* The watch is polled, so that it lives as long as this takes, whatever its callbacks do. */
static void take(struct troupe_watch *w, const Troupe__Rpc__News *news)
{
    bool begins = w->token[0] == '\0';
    w->untried = false;
    keep_token(w, news->token);
    if (news->waiting[0] != '\0') {
        watch_tell(w, &(struct troupe_news){.type = TROUPE_NEWS_WAITING,
                                            .topic = w->topic,
                                            .token = news->token,
                                            .json = "",
                                            .status = TROUPE_UNAVAILABLE,
                                            .message = news->waiting});
        return;
    }
    if (news->has_view || news->view_token[0] != '\0')
        snprintf(w->view_token, sizeof w->view_token, "%s", news->view_token);
    if (news->resync && !begins && w->policy == TROUPE_WATCH_CLOSE) {
        struct troupe_news end = {.type = TROUPE_NEWS_END,
                                  .topic = w->topic,
                                  .token = news->token,
                                  .json = "",
                                  .gap = true,
                                  .missed = news->missed,
                                  .status = TROUPE_OUT_OF_RANGE,
                                  .message = "events are missing: watch again without the token"};
        watch_tell(w, &end);
        return;
    }
    if (news->resync && news->n_events == 0) /* else the latest event is what was wanted */
        tell_state(w, news, !begins);
    tell_events(w, news);
    if (news->view_changed)
        tell_state(w, news, false);
}

void watch_take_news(struct troupe_watch *w, const Troupe__Rpc__News *news)
{
    if (news->fault != 0) {
        watch_end(w, (enum troupe_status)news->fault, news->fault_message);
        return;
    }
    for (; w != NULL; w = w->next)
        take(w, news);
}

void watch_end(struct troupe_watch *w, enum troupe_status status, const char *message)
{
    for (; w != NULL; w = w->next) {
        struct troupe_news end = {.type = TROUPE_NEWS_END,
                                  .topic = w->topic,
                                  .token = w->token,
                                  .json = "",
                                  .status = status,
                                  .message = message};
        watch_tell(w, &end);
    }
}
