/* Takes back all that a callback has done to its entity. What it wanted of others has not left yet:
 * letters and the view wait for its end, and so do request ids, which are noted behind it. State,
 * plans, entries, timers and subscriptions have changed at once, and are put back. */
#include <stdlib.h>

#include "node/entities/collections/entries.h"
#include "node/entities/deferred/deferred.h"
#include "node/entities/plans/planning.h"

struct undo__timer {
    struct entity_timer timer;
    struct troupe_bytes name, payload; /* of its label; name.data NULL: it has none */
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
        u->topics[u->topics_n++] = topic;
    }
    return u->topics != NULL;
}

int undo__begin_effects(struct undo *u, struct troupe_ctx *ctx, struct arena *arena)
{
    const struct entity_extra *x = ctx->e->extra;
    *u = (struct undo){.is_new = entity__is_blank(ctx->e), .call_id = ctx->es->next_call_id};
    bool kept = x == NULL || ((x->timers_n == 0 || keep_timers(u, x, arena)) &&
                              (x->subscriptions_n == 0 || keep_topics(u, x, arena)));
    return kept ? 0 : TROUPE_ENOMEM;
}

int undo__begin(struct undo *u, struct troupe_ctx *ctx, struct arena *arena)
{
    int rc = undo__begin_effects(u, ctx, arena);
    if (rc != 0)
        return rc;
    u->state_version = ctx->kind->write_version;
    return context__capture(ctx->es, ctx->e, arena, &u->state, ctx->crash, sizeof ctx->crash);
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
        if (strcmp(u->topics[i], topic) == 0)
            return true;
    }
    return false;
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
        rc = troupe_subscribe(ctx, u->topics[i]);
    return rc;
}

int undo__effects(const struct undo *u, struct troupe_ctx *ctx)
{
    drop_letters(u, ctx);
    entries__undo(ctx);
    deferred__undo(ctx);
    if (ctx->planned && entity__plans(ctx->e) != NULL)
        plans_undo(entity__plans(ctx->e));
    int rc = put_timers_back(u, ctx);
    return rc == 0 ? put_topics_back(u, ctx) : rc;
}

int undo__state(const struct undo *u, struct troupe_ctx *ctx)
{
    struct entity *e = ctx->e;
    struct troupe_bytes before = u->state;
    struct message *m = ctx->m;
    ctx->m = NULL; /* `start` is nobody's call */
    entity__end_state(ctx->es, e, TROUPE_STOP_CRASH);
    int rc = u->is_new ? 0 : state_version__upgrade(ctx, u->state_version, &before);
    if (rc == 0)
        rc = entity__run_start(ctx, u->is_new ? troupe_bytes(NULL, 0) : before, u->is_new);
    if (rc != 0)
        e->state = NULL;
    ctx->m = m;
    return rc;
}

int undo__all(const struct undo *u, struct troupe_ctx *ctx)
{
    int rc = undo__effects(u, ctx);
    if (rc == 0)
        rc = undo__state(u, ctx);
    ctx->payload = troupe_bytes(NULL, 0);
    return rc;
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
