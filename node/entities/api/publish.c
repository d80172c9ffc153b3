/* What a kind can tell to whoever listens: events and its view. And what it can listen to itself.
 *
 * Events and views are outputs, and go through the entity's gate as letters to node/topics. A view
 * stays with the entity: the letter that let it out is its memory. It goes first of what a callback
 * has sent, so that it is never older than an event that others have seen. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/task_event.h"
#include "node/entities/entities_impl.h"

/* ---- events ---- */

int troupe_publish(struct troupe_ctx *ctx, const char *topic, struct troupe_bytes payload)
{
    char own[NAME_ID_BYTES_MAX];
    const char *why;
    struct troupe_bytes name =
        topic == NULL ? publish__own_topic(ctx->es, ctx->e, own) : troupe_bytes_of(topic);
    if (!ctx->callable || (ctx->barred & BAR_PUBLISH) != 0)
        return api__refuse_here(ctx, __func__);
    if (topic != NULL && name_check_topic(name, &why) != 0)
        return api__refuse(ctx, TROUPE_EINVAL, __func__, why);
    if (name.len == 0) /* the entity has no topic, so nobody can miss the event */
        return TROUPE_ELIMIT;
    if (payload.len > TROUPE_EVENT_BYTES_MAX)
        return api__refuse(ctx, TROUPE_ELIMIT, __func__, "an event is limited to 64 KiB");
    if (event_imitates_task(payload))
        return api__refuse(ctx, TROUPE_EINVAL, __func__, TASK_EVENT_REFUSAL);
    if (ctx->letters_n == SENDS_MAX)
        return api__refuse(ctx, TROUPE_ELIMIT, __func__, API_TOO_MANY_LETTERS);
    if (!limit__has_room(ctx, KIND_TOPIC))
        return TROUPE_ELIMIT;
    struct letter *l = publish__letter(ctx->es, ctx->e, TOPIC_PUBLISH, name, payload);
    if (l == NULL)
        return TROUPE_ENOMEM;
    letter_count(ctx->es->calls, l);
    list_push(&ctx->letters, &l->m.link);
    ctx->letters_n++;
    return 0;
}

int troupe_publish_message(struct troupe_ctx *ctx, const char *topic,
                           const ProtobufCMessage *message)
{
    struct troupe_bytes packed = pack_message(&ctx->es->scratch, message);
    return packed.data == NULL ? TROUPE_ENOMEM : troupe_publish(ctx, topic, packed);
}

/* ---- the view ---- */

static int replace_view(struct troupe_ctx *ctx, struct letter *view)
{
    if (view == NULL)
        return TROUPE_ENOMEM;
    letter_free(ctx->view);
    ctx->view = view;
    return 0;
}

int api__fail_view(struct troupe_ctx *ctx, struct troupe_bytes why)
{
    return replace_view(ctx, view__failure(ctx->es, ctx->e, why));
}

int troupe_view_set(struct troupe_ctx *ctx, struct troupe_bytes view)
{
    if (!ctx->callable && !ctx->starts)
        return api__refuse_here(ctx, __func__);
    if (view.len <= TROUPE_VIEW_BYTES_MAX)
        return replace_view(ctx, view__new(ctx->es, ctx->e, view));
    char why[160];
    snprintf(why, sizeof why,
             "the view has %zu bytes; the limit is %d. Show a summary, and publish the changes as "
             "events",
             view.len, TROUPE_VIEW_BYTES_MAX);
    return api__fail_view(ctx, troupe_bytes_of(why));
}

int troupe_view_set_message(struct troupe_ctx *ctx, const ProtobufCMessage *message)
{
    struct troupe_bytes packed = pack_message(&ctx->es->scratch, message);
    return packed.data == NULL ? TROUPE_ENOMEM : troupe_view_set(ctx, packed);
}

/* ---- subscriptions ---- */

int troupe_subscribe(struct troupe_ctx *ctx, const char *topic)
{
    struct troupe_bytes name = troupe_bytes_of(topic);
    const char *why;
    if (!ctx->callable && !ctx->starts)
        return api__refuse_here(ctx, __func__);
    if (name_check_topic(name, &why) != 0)
        return api__refuse(ctx, TROUPE_EINVAL, __func__, why);
    struct entity_extra *x = entity__extra(ctx->e);
    if (x == NULL)
        return TROUPE_ENOMEM;
    struct subscription **at = publish__subscription(ctx->e, name);
    if (*at != NULL)
        return 0;
    if (x->subscriptions_n == TROUPE_SUBSCRIPTIONS_MAX)
        return api__refuse(ctx, TROUPE_ELIMIT, __func__,
                           "an entity is limited to 100 subscriptions");
    struct subscription *s = calloc(1, sizeof *s + name.len + 1);
    struct letter *l =
        publish__letter(ctx->es, ctx->e, TOPIC_SUBSCRIBE, name, (struct troupe_bytes){NULL, 0});
    if (s == NULL || l == NULL) {
        free(s);
        letter_free(l);
        return TROUPE_ENOMEM;
    }
    memcpy(s->topic, topic, name.len);
    s->missed = ctx->resumes ? TROUPE_MISSED_SOME : 0; /* since it was there last */
    s->renewed = ctx->resumes;
    *at = s;
    x->subscriptions_n++;
    calls_post(ctx->es->calls, &l->m); /* it reveals nothing: no gate */
    return 0;
}

void troupe_unsubscribe(struct troupe_ctx *ctx, const char *topic)
{
    if (ctx->e->extra == NULL)
        return;
    struct subscription **at = publish__subscription(ctx->e, troupe_bytes_of(topic));
    if (*at != NULL)
        publish__unsubscribe(ctx->es, ctx->e, at);
}
