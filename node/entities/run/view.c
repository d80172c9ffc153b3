/* What entities have told, and want to be told, while they are in memory: their views and their
 * subscriptions. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/entities/entities_impl.h"

struct troupe_bytes publish__own_topic(const struct entities *es, const struct entity *e,
                                       char name[NAME_ID_BYTES_MAX])
{
    struct troupe_bytes kind = es->kinds->all[e->kind].name;
    const char *why;
    if (kind.len + 1 + e->id_len > NAME_ID_BYTES_MAX)
        return troupe_bytes(NULL, 0);
    memcpy(name, kind.data, kind.len);
    name[kind.len] = ':';
    memcpy(name + kind.len + 1, e->id, e->id_len);
    struct troupe_bytes topic = troupe_bytes(name, kind.len + 1 + e->id_len);
    return name_check_topic(topic, &why) == 0 ? topic : troupe_bytes(NULL, 0);
}

struct letter *publish__letter(struct entities *es, const struct entity *e,
                               enum topic_method method, struct troupe_bytes topic,
                               struct troupe_bytes payload)
{
    bool names_itself = method == TOPIC_SUBSCRIBE || method == TOPIC_UNSUBSCRIBE;
    struct letter *l =
        letter_new(es->calls, MESSAGE_CAST, KIND_TOPIC, (uint8_t)method, name_topic_hash(topic),
                   topic, payload, troupe_bytes(e->id, names_itself ? e->id_len : 0));
    if (l != NULL) {
        l->caller_kind = e->kind;
        l->caller_hash = e->hash;
    }
    return l;
}

/* ---- views ---- */

enum { VIEW_REASON_BYTES = 400 };

struct letter *view__new(struct entities *es, struct entity *e, struct troupe_bytes payload)
{
    return entity__extra(e) == NULL
               ? NULL
               : publish__letter(es, e, TOPIC_VIEW, troupe_bytes("-", 1), payload);
}

struct letter *view__failure(struct entities *es, struct entity *e, struct troupe_bytes why)
{
    struct letter *l = view__new(es, e, troupe_bytes(why.data, utf8_cut(why, VIEW_REASON_BYTES)));
    if (l != NULL)
        l->status = TROUPE_INTERNAL;
    return l;
}

static bool has_failed(const struct letter *view)
{
    return view != NULL && view->status != TROUPE_OK;
}

static void log_failure(struct entities *es, const struct entity *e, const struct letter *view)
{
    char why[VIEW_REASON_BYTES + 1];
    snprintf(why, sizeof why, "%.*s", (int)view->payload.len, (const char *)view->payload.data);
    log_add(es->fx, RUNTIME_ERROR, "an entity's view failed", "entity", entity__name(es, e), "why",
            why, NULL);
}

/* node/topics retries an error, unless it is NOT_FOUND. The cause says that the view has failed. */
static void answer_failure(struct entities *es, const struct entity *e, struct message *m)
{
    const struct letter *view = e->extra->view;
    bool for_topic = m->type == MESSAGE_CALL && letter_of(m)->caller_kind == KIND_TOPIC;
    message_refuse_as(es->calls, m, for_topic ? TROUPE_NOT_FOUND : TROUPE_INTERNAL,
                      NOT_STARTED(FAULT), "the view of %s failed: %.*s", entity__name(es, e),
                      (int)view->payload.len, (const char *)view->payload.data);
}

static void drop_view(struct entities *es, struct entity *e)
{
    if (e->extra == NULL || e->extra->view == NULL)
        return;
    es->entity_bytes -= e->extra->view->payload.len;
    letter_free(e->extra->view);
    e->extra->view = NULL;
}

static void post_word(struct entities *es, const struct entity *e, enum topic_method method)
{
    char own[NAME_ID_BYTES_MAX];
    struct troupe_bytes name = publish__own_topic(es, e, own), none = {NULL, 0};
    struct letter *l = name.len == 0 ? NULL : publish__letter(es, e, method, name, none);
    if (l != NULL)
        calls_post(es->calls, &l->m);
}

/* Tells whoever has a copy of the view that it is not right any more. */
static void post_changed(struct entities *es, const struct entity *e)
{
    post_word(es, e, TOPIC_VIEW);
}

void view__reset(struct entities *es, const struct entity *e)
{
    post_word(es, e, TOPIC_RESET);
}

void view__show(struct entities *es, struct entity *e, struct letter *view)
{
    INVARIANT(e->extra != NULL); /* made by view__new, and there as long as the entity */
    if (e->extra->gated_view == view)
        e->extra->gated_view = NULL;
    if (has_failed(view) && !has_failed(e->extra->view))
        log_failure(es, e, view);
    drop_view(es, e);
    e->extra->view = view;
    es->entity_bytes += view->payload.len;
    post_changed(es, e);
}

void view__withdraw(struct entities *es, struct entity *e)
{
    struct entity_extra *x = e->extra;
    if (x == NULL)
        return;
    for (struct list *l = e->gate.next, *next; l != &e->gate; l = next) {
        struct message *m = LIST_ENTRY(l, struct message, link);
        next = l->next;
        if (!message_is_view(m))
            continue;
        message_unlink(es->calls, m);
        letter_free(letter_of(m));
    }
    x->gated_view = NULL;
    if (x->view != NULL)
        post_changed(es, e);
    drop_view(es, e);
}

void view__aborted(const struct entity *e, const struct message *m)
{
    const struct letter *newest = e->extra == NULL ? NULL : e->extra->gated_view;
    if (newest != NULL && &newest->m == m)
        e->extra->gated_view = NULL;
}

void view__answer(struct entities *es, const struct entity *e, struct message *m)
{
    const struct letter *view = e->extra == NULL ? NULL : e->extra->view;
    /* A worker's first view passes the gate, and waits there if the entity arrived with a commit
     * pending. NOT_FOUND would tell watchers that there is no view. */
    if (view == NULL && e->extra != NULL && e->extra->gated_view != NULL &&
        es->kinds->all[e->kind].worker != NULL) {
        message_decline(es->calls, m, TROUPE_UNAVAILABLE,
                        "the entity's view is waiting for a commit; try again");
        return;
    }
    if (view == NULL) {
        message_refuse(
            es->calls, m, TROUPE_NOT_FOUND,
            "the entity has no view. Define a `view` method or, in C, call troupe_view_set");
        return;
    }
    if (has_failed(view)) {
        answer_failure(es, e, m);
        return;
    }
    if (m->type == MESSAGE_REQUEST) {
        m->losses_n = es->ownership->losses_n;
        m->executed = m->request->executed = true;
        request_finish_packed(es->calls, m, arena_copy(m->request->arena, view->payload));
        return;
    }
    struct letter *reply =
        m->type == MESSAGE_CALL ? letter_reply(es->calls, letter_of(m), view->payload) : NULL;
    if (reply != NULL)
        calls_post(es->calls, &reply->m);
    letter_free(letter_of(m));
}

/* ---- subscriptions ---- */

struct subscription **publish__subscription(const struct entity *e, struct troupe_bytes topic)
{
    struct subscription **at = &e->extra->subscriptions;
    while (*at != NULL && !troupe_bytes_equal(troupe_bytes_of((*at)->topic), topic))
        at = &(*at)->next;
    return at;
}

void publish__unsubscribe(struct entities *es, struct entity *e, struct subscription **at)
{
    struct subscription *s = *at;
    struct letter *l = publish__letter(es, e, TOPIC_UNSUBSCRIBE, troupe_bytes_of(s->topic),
                                       (struct troupe_bytes){NULL, 0});
    if (l != NULL) /* else the next event finds nobody who wants it */
        calls_post(es->calls, &l->m);
    *at = s->next;
    e->extra->subscriptions_n--;
    free(s);
}

void publish__forget(struct entities *es, struct entity *e, bool view_is_right)
{
    if (e->extra == NULL)
        return;
    while (e->extra->subscriptions != NULL)
        publish__unsubscribe(es, e, &e->extra->subscriptions);
    if (e->extra->view != NULL && !view_is_right)
        post_changed(es, e);
    drop_view(es, e);
}

void publish__notify(struct entities *es, uint8_t kind, struct troupe_bytes id,
                     enum topic_method method)
{
    struct troupe_bytes of = es->kinds->all[kind].name, none = {NULL, 0};
    char name[NAME_ID_BYTES_MAX];
    if (of.len + 1 + id.len > sizeof name) /* too long for a topic */
        return;
    memcpy(name, of.data, of.len);
    name[of.len] = ':';
    if (id.len > 0)
        memcpy(name + of.len + 1, id.data, id.len);
    struct troupe_bytes topic = troupe_bytes(name, of.len + 1 + id.len);
    struct letter *l = letter_new(es->calls, MESSAGE_CAST, KIND_TOPIC, (uint8_t)method,
                                  name_hash(of, id), topic, none, none);
    if (l != NULL)
        calls_post(es->calls, &l->m);
}
