/* See watch.h: opening and closing watches, and calling back. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sdk/c/engine.h"
#include "sdk/c/split.h"

void watching_init(struct troupe_client *c)
{
    list_init(&c->watching.all);
    c->watching.retry_ms = UINT64_MAX;
    pthread_cond_init(&c->watching.callback_over, NULL);
}

static void free_watch(struct troupe_watch *w)
{
    list_remove(&w->link);
    list_remove(&w->all);
    free(w);
}

void watching_close(struct troupe_client *c)
{
    struct list *l;
    while ((l = list_pop(&c->watching.all)) != NULL)
        free(LIST_ENTRY(l, struct troupe_watch, all));
    free(c->watching.lanes);
    pthread_cond_destroy(&c->watching.callback_over);
}

static bool make_lanes(struct troupe_client *c)
{
    if (c->watching.lanes != NULL)
        return true;
    c->watching.lanes = calloc(SPLIT_WAYS, sizeof *c->watching.lanes);
    for (unsigned i = 0; c->watching.lanes != NULL && i < SPLIT_WAYS; i++)
        list_init(&c->watching.lanes[i].idle);
    return c->watching.lanes != NULL;
}

void watch_rest(struct troupe_watch *w)
{
    w->polled = false;
    if (w->closed)
        free_watch(w);
    else if (!w->over)
        list_push(&w->client->watching.lanes[split_way_of(w->client, w->spot)].idle, &w->link);
}

static struct troupe_watch *new_watch(struct troupe_client *c, const char *topic, const char *token)
{
    size_t len = strlen(topic);
    struct troupe_watch *w = calloc(1, sizeof *w + len + 1);
    if (w == NULL)
        return NULL;
    w->client = c;
    list_init(&w->link);
    list_init(&w->all);
    memcpy(w->topic, topic, len + 1);
    snprintf(w->token, sizeof w->token, "%s", token);
    w->untried = token[0] != '\0';
    w->spot = ring_spot_of_topic(troupe_bytes_of(topic));
    return w;
}

int troupe_watch_open(struct troupe_watch **watch, struct troupe_client *c, const char *topic,
                      const char *token, enum troupe_watch_policy policy, unsigned flags,
                      troupe_watch_cb callback, void *data)
{
    const char *since = token == NULL ? "" : token;
    const char *why;
    if (name_check_watch(troupe_bytes_of(topic), &why) != 0 || strlen(since) >= WATCH_TOKEN_BYTES ||
        callback == NULL || policy > TROUPE_WATCH_CLOSE)
        return TROUPE_EINVAL;
    struct troupe_watch *w = new_watch(c, topic, since);
    if (w == NULL)
        return TROUPE_ENOMEM;
    w->callback = callback;
    w->data = data;
    w->policy = (uint8_t)policy;
    w->flags = (uint8_t)flags;
    pthread_mutex_lock(&c->mu);
    int rc = c->closing ? TROUPE_ECLOSED : make_lanes(c) ? 0 : TROUPE_ENOMEM;
    if (rc == 0) {
        list_push(&c->watching.all, &w->all);
        watch_rest(w);
        *watch = w; /* its callback may come before this returns */
    }
    pthread_mutex_unlock(&c->mu);
    if (rc == 0)
        watching_pump(c);
    else
        free(w);
    return rc;
}

void troupe_watch_close(struct troupe_watch *w)
{
    if (w == NULL)
        return;
    struct troupe_client *c = w->client;
    char topic[QUERY_TOPIC_BYTES_MAX + 1], token[WATCH_TOKEN_BYTES];
    pthread_mutex_lock(&c->mu);
    w->over = true; /* no other callback comes; and nobody else frees the watch while this waits */
    while (w->runs && !pthread_equal(w->runner, pthread_self()))
        pthread_cond_wait(&c->watching.callback_over, &c->mu);
    w->closed = true;
    /* After a callback, the next poll is sent without the watch anyway. */
    bool leaves = w->polled && !w->runs && !c->closing &&
                  (strchr(w->topic, ':') != NULL || name_is_query_topic(troupe_bytes_of(w->topic)));
    if (leaves) {
        snprintf(topic, sizeof topic, "%s", w->topic);
        memcpy(token, w->token, sizeof token);
    }
    if (!w->polled) /* else its poll frees it, when it comes back */
        free_watch(w);
    pthread_mutex_unlock(&c->mu);
    if (leaves)
        watching_leave(c, topic, token);
}

void watch_tell(struct troupe_watch *w, const struct troupe_news *news)
{
    struct troupe_client *c = w->client;
    pthread_mutex_lock(&c->mu);
    bool wanted = !w->closed && !w->over;
    w->over |= news->type == TROUPE_NEWS_END;
    w->runs = wanted;
    w->runner = pthread_self();
    pthread_mutex_unlock(&c->mu);
    if (!wanted)
        return;
    w->callback(w, news, w->data);
    pthread_mutex_lock(&c->mu);
    w->runs = false;
    pthread_cond_broadcast(&c->watching.callback_over);
    pthread_mutex_unlock(&c->mu);
}
