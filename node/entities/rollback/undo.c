/* Takes back the effects of a running callback. Its letters and its view wait in the context, and
 * are dropped. Plans, entries, timers and subscriptions have changed at once, and are put back. */
#include "node/entities/rollback/undo.h"

#include <stdlib.h>

#include "node/entities/deferred/deferred.h"

struct undo__timer {
    struct entity_timer timer;
    struct troupe_bytes name, payload; /* of its label; name.data NULL: it has none */
};

struct undo__topic {
    const char *name;
    uint64_t missed; /* see struct subscription */
    bool renewed;
};

static bool keep_timers(struct undo *u, const struct entity_extra *x, struct arena *arena)
{
    u->timers_n = x->timers_n;
    u->timers = arena_calloc(arena, x->timers_n, sizeof *u->timers);
    for (uint32_t i = 0; u->timers != NULL && i < x->timers_n; i++) {
        struct undo__timer *t = &u->timers[i];
        t->timer = x->timers[i];
        if (t->timer.label == NULL)
            continue;
        t->name = arena_copy(arena, troupe_bytes_of(t->timer.label->name));
        t->payload = arena_copy(arena, t->timer.label->payload);
        if (t->name.data == NULL || (t->payload.data == NULL && t->payload.len > 0))
            return false;
    }
    return u->timers != NULL;
}

static bool keep_topics(struct undo *u, const struct entity_extra *x, struct arena *arena)
{
    u->topics = arena_calloc(arena, x->subscriptions_n, sizeof *u->topics);
    for (const struct subscription *s = x->subscriptions; u->topics != NULL && s != NULL;
         s = s->next) {
        const char *topic = arena_printf(arena, "%s", s->topic);
        if (topic == NULL)
            return false;
        u->topics[u->topics_n++] = (struct undo__topic){topic, s->missed, s->renewed};
    }
    return u->topics != NULL;
}

int undo__begin(struct undo *u, struct troupe_ctx *ctx, struct arena *arena, bool spans_steps)
{
    const struct entity_extra *x = ctx->e->extra;
    *u = (struct undo){.call_id = ctx->es->next_call_id,
                       .last_sequence = planning__last_sequence(ctx->e),
                       .planned = ctx->planned,
                       .spans_steps = spans_steps};
    bool kept = x == NULL || ((x->timers_n == 0 || keep_timers(u, x, arena)) &&
                              (x->subscriptions_n == 0 || keep_topics(u, x, arena)));
    return kept ? 0 : TROUPE_ENOMEM;
}

/* Returns the entity's last call or read, if that began after the snapshot. */
static struct outcall *newer_outcall(const struct undo *u, const struct entity *e)
{
    if (e->extra == NULL || list_is_empty(&e->extra->outcalls))
        return NULL;
    struct outcall *last = LIST_ENTRY(e->extra->outcalls.prev, struct outcall, link);
    return last->call_id > u->call_id ? last : NULL;
}

/* Takes back what the callback has sent, and the calls and reads that it waits for. */
static void drop_letters(const struct undo *u, struct troupe_ctx *ctx)
{
    struct list *node;
    for (struct outcall *call; (call = newer_outcall(u, ctx->e)) != NULL;)
        free(timers__take_outcall(ctx->es, ctx->e, call->call_id));
    while ((node = list_pop(&ctx->letters)) != NULL)
        letter_free(letter_of(LIST_ENTRY(node, struct message, link)));
    ctx->letters_n = 0;
    letter_free(ctx->view);
    ctx->view = NULL;
}

static int put_timers_back(const struct undo *u, struct troupe_ctx *ctx)
{
    struct entity_extra *x = ctx->e->extra;
    while (x != NULL && x->timers_n > 0)
        free(timers__take(x, x->timers_n - 1).label);
    for (uint32_t i = 0; x != NULL && i < u->timers_n; i++) { /* there was room for so many */
        const struct undo__timer *t = &u->timers[i];
        x->timers[i] = t->timer;
        if (t->name.data != NULL &&
            (x->timers[i].label = timers__new_label(t->name, t->payload)) == NULL)
            return TROUPE_ENOMEM;
        x->timers_n++;
    }
    timers__rearm(ctx->es, ctx->e);
    return 0;
}

static bool had(const struct undo *u, const char *topic)
{
    for (uint32_t i = 0; i < u->topics_n; i++) {
        if (strcmp(u->topics[i].name, topic) == 0)
            return true;
    }
    return false;
}

/* A topic that the callback has left may have had events since. */
static int subscribe_again(const struct undo *u, const struct undo__topic *topic,
                           struct troupe_ctx *ctx)
{
    struct subscription **at = publish__subscription(ctx->e, troupe_bytes_of(topic->name));
    if (*at != NULL)
        return 0;
    int rc = troupe_subscribe(ctx, topic->name);
    if (rc != 0)
        return rc;
    INVARIANT(*at != NULL);
    (*at)->missed = u->spans_steps ? TROUPE_MISSED_SOME : topic->missed;
    (*at)->renewed = u->spans_steps || topic->renewed;
    return 0;
}

static int put_topics_back(const struct undo *u, struct troupe_ctx *ctx)
{
    struct entity_extra *x = ctx->e->extra;
    int rc = 0;
    for (struct subscription **at = x == NULL ? NULL : &x->subscriptions;
         at != NULL && *at != NULL;) {
        if (had(u, (*at)->topic))
            at = &(*at)->next;
        else
            publish__unsubscribe(ctx->es, ctx->e, at);
    }
    for (uint32_t i = 0; i < u->topics_n && rc == 0; i++)
        rc = subscribe_again(u, &u->topics[i], ctx);
    return rc;
}

int undo__effects(const struct undo *u, struct troupe_ctx *ctx)
{
    drop_letters(u, ctx);
    entries__undo(ctx);
    deferred__undo(ctx);
    ctx->index_update = NULL;
    if (ctx->planned)
        planning__undo(ctx->e, u->last_sequence);
    ctx->planned = u->planned;
    int rc = put_timers_back(u, ctx);
    return rc == 0 ? put_topics_back(u, ctx) : rc;
}

void undo__announcements(struct troupe_ctx *ctx)
{
    for (struct list *l = ctx->letters.next, *next; l != &ctx->letters; l = next) {
        struct message *m = LIST_ENTRY(l, struct message, link);
        next = l->next;
        if (m->type == MESSAGE_CALL)
            continue;
        list_remove(l);
        ctx->letters_n--;
        letter_free(letter_of(m));
    }
}

static bool is_same_timer(const struct undo__timer *before, const struct entity_timer *now)
{
    if (before->timer.due_ns != now->due_ns || before->timer.tag != now->tag)
        return false;
    if (now->label == NULL)
        return before->name.data == NULL;
    return troupe_bytes_equal(before->name, troupe_bytes_of(now->label->name)) &&
           troupe_bytes_equal(before->payload, now->label->payload);
}

bool undo__has_effects(const struct undo *u, const struct entity *e)
{
    const struct entity_extra *x = e->extra;
    if (x == NULL)
        return false;
    bool differs = x->timers_n != u->timers_n || x->subscriptions_n != u->topics_n ||
                   newer_outcall(u, e) != NULL;
    for (uint32_t i = 0; !differs && i < x->timers_n; i++)
        differs = !is_same_timer(&u->timers[i], &x->timers[i]);
    for (const struct subscription *s = x->subscriptions; !differs && s != NULL; s = s->next)
        differs = !had(u, s->topic);
    return differs;
}
