/* Copies of views: their memory, which is bounded for all of them together. */
#include <stdlib.h>

#include "node/topics/topics_impl.h"

static void clear(struct topics *ts, struct topic_view *v)
{
    ts->view_bytes -= v->len;
    free(v->data);
    v->data = NULL;
    v->len = 0;
    v->digest = 0;
    v->fault = 0;
    list_remove(&v->fault_link);
}

void view__free(struct topics *ts, struct topic *t)
{
    if (t->view == NULL)
        return;
    clear(ts, t->view);
    list_remove(&t->view->link);
    free(t->view);
    t->view = NULL;
}

void view__forget(struct topics *ts, struct topic *t)
{
    if (t->view == NULL)
        return;
    clear(ts, t->view);
    t->view->state = VIEW_UNKNOWN;
}

void view__set(struct topics *ts, struct topic *t, struct troupe_bytes bytes)
{
    struct topic_view *v = t->view;
    if (v == NULL)
        return;
    clear(ts, v);
    v->late = false;
    v->failing_ns = 0;
    v->data = bytes.data == NULL ? NULL : malloc(bytes.len + 1);
    v->state = bytes.data != NULL && v->data == NULL ? VIEW_UNKNOWN : VIEW_KNOWN;
    if (v->data == NULL)
        return;
    memcpy(v->data, bytes.data, bytes.len);
    v->len = (uint32_t)bytes.len;
    ts->view_bytes += v->len;
    while (ts->view_bytes > TOPICS_VIEW_BYTES_MAX && ts->views.next != &v->link) {
        struct topic *coldest = LIST_ENTRY(ts->views.next, struct topic_view, link)->of;
        view__free(ts, coldest);
        if (coldest->source != NULL)
            source__tell(coldest);
    }
}

struct troupe_bytes view__bytes(const struct topic *t)
{
    if (t->view == NULL || t->view->state != VIEW_KNOWN)
        return troupe_bytes(NULL, 0);
    return troupe_bytes(t->view->data, t->view->len);
}

uint64_t view__digest(const struct topic *t)
{
    struct troupe_bytes view = view__bytes(t);
    if (view.data == NULL)
        return DIGEST_OF_NO_VIEW;
    if (t->view->digest == 0)
        t->view->digest = name_text_hash(view) | 1;
    return t->view->digest;
}

struct topic_view *view__use(struct topics *ts, struct topic *t)
{
    struct topic_view *v = t->view;
    if (v == NULL) {
        v = t->view = calloc(1, sizeof *v);
        if (v == NULL)
            return NULL;
        v->of = t;
        list_init(&v->link);
        list_init(&v->fault_link);
    }
    v->used_ns = ts->fx->now.mono_ns;
    list_remove(&v->link); /* to the end: it was read last */
    list_push(&ts->views, &v->link);
    return v;
}
