/* Entities keep what a worker is asked for until it has answered, and tell others of it. */
#include <stdlib.h>

#include "node/workers/entity/invocation.h"

void invocations__want(struct entities *es, struct entity *e)
{
    struct worker_entity *a = invocations__worker_entity(es, e);
    if (list_is_empty(&a->wants) && !invocation_is_asked(&a->invocation))
        list_push(&es->invocations->queue, &a->wants);
}

void invocations__forget_info(struct worker_entity *a)
{
    free(a->info);
    a->info = NULL;
}

bool invocations__keep(struct entities *es, struct entity *e, struct message *m)
{
    struct worker_entity *a = invocations__worker_entity(es, e);
    m->ran_at = 0;              /* waiting for a worker is queue time */
    if (m->hold != HOLD_NONE) { /* outside of the mailbox, so that other calls go on */
        mixed_hold(es->kinds, m, (enum message_hold)m->hold);
        return false;
    }
    a->found = mailbox__put_back(es, e, m);
    if (!a->found) /* too much waits on this node, and the message was refused */
        invocations__forget_info(a);
    return a->found;
}

static bool is_same(const struct troupe_info *a, const struct troupe_info *b)
{
    return a->type == b->type && a->tag == b->tag && a->due_ms == b->due_ms &&
           strcmp(a->name, b->name) == 0 && troupe_bytes_equal(a->id, b->id) &&
           strcmp(a->kind, b->kind) == 0 && strcmp(a->method, b->method) == 0;
}

static void put(char **to, const void *from, size_t len)
{
    if (len > 0)
        memcpy(*to, from, len);
    *to += len;
}

struct kept_info {
    struct troupe_info info; /* first, because the block is freed through this member */
    struct info_origin origin;
};

/* Returns a copy in one block on the heap; NULL: out of memory. */
static struct kept_info *copy_info(const struct troupe_info *i, struct info_origin origin)
{
    struct troupe_info fields = *i;
    struct troupe_bytes *parts[] = {
        &fields.id,         &fields.payload,    &fields.request,       &fields.cause.refused_by,
        &fields.cause.code, &fields.cause.data, &fields.cause.message, &origin.behalf};
    size_t name = strlen(i->name) + 1, kind = strlen(i->kind) + 1, method = strlen(i->method) + 1;
    size_t size = sizeof(struct kept_info) + name + kind + method;
    for (size_t k = 0; k < sizeof parts / sizeof parts[0]; k++)
        size += parts[k]->len;
    struct kept_info *copy = malloc(size);
    if (copy == NULL)
        return NULL;
    char *at = (char *)(copy + 1);
    fields.name = at;
    put(&at, i->name, name);
    fields.kind = at;
    put(&at, i->kind, kind);
    fields.method = at;
    put(&at, i->method, method);
    for (size_t k = 0; k < sizeof parts / sizeof parts[0]; k++) {
        put(&at, parts[k]->data, parts[k]->len);
        parts[k]->data = (const uint8_t *)at - parts[k]->len;
    }
    fields.cause.error_id = troupe_bytes(NULL, 0); /* only end users get one */
    *copy = (struct kept_info){fields, origin};
    return copy;
}

static enum worker_type type_of(enum troupe_info_type type)
{
    switch (type) {
    case TROUPE_INFO_TIMER:
        return WORKER_TIMER;
    case TROUPE_INFO_REMINDER:
        return WORKER_REMINDER;
    case TROUPE_INFO_SENT:
        return WORKER_SENT;
    case TROUPE_INFO_EVENT:
        return WORKER_EVENT;
    case TROUPE_INFO_WATCHERS:
        return WORKER_WATCHERS;
    case TROUPE_INFO_TASK: /* a worker gets the outcome as a reminder */
    case TROUPE_INFO_REPLY:
    case TROUPE_INFO_ENTRIES:
    case TROUPE_INFO_TAKEN: /* these two come with an offer */
    case TROUPE_INFO_REREAD:
        break;
    }
    return WORKER_TYPES_N;
}

bool invocations__has_to_ask(struct entities *es, struct entity *e, const struct troupe_info *i,
                             struct info_origin origin)
{
    struct worker_entity *a = invocations__worker_entity(es, e);
    if ((a->declared->handles & (1U << type_of(i->type))) == 0)
        return false;
    if (a->result != NULL && a->info != NULL && is_same(a->info, i) &&
        troupe_bytes_equal(a->origin->behalf, origin.behalf))
        return false;
    INVARIANT(!invocation_is_asked(&a->invocation));
    a->result = NULL; /* was for something else, which is not next any more */
    invocations__forget_info(a);
    struct kept_info *kept = copy_info(i, origin);
    a->info = kept == NULL ? NULL : &kept->info;
    a->origin = kept == NULL ? NULL : &kept->origin;
    a->found_ms = es->fx->now.wall_ms;
    a->found = a->info != NULL;
    if (!a->found) /* nothing is lost: the entity looks again */
        invocations__want(es, e);
    if (info__is_timed(i)) /* until the timer or reminder is taken out */
        entity__set_due(e, true);
    return true;
}

void invocations__give_up(struct entities *es, struct entity *e)
{
    struct worker_entity *a = invocations__worker_entity(es, e);
    if (a == NULL || !invocation_is_asked(&a->invocation))
        return;
    invocation_recall(es->workers, &a->invocation);
    a->invocation.again |= a->info != NULL; /* the handoff may be aborted */
    invocations__forget_detached(a);
    mailbox__return(es, e);
}

/* ---- for others ---- */

uint64_t invocations__now_ms(const struct entities *es, const struct entity *e)
{
    const struct worker_entity *a = es->invocations->running;
    return a != NULL && a->e == e && a->result != NULL ? a->found_ms : es->fx->now.wall_ms;
}

bool invocations__is_busy(const struct entities *es, const struct entity *e)
{
    const struct worker_entity *a = invocations__worker_entity(es, e);
    return a != NULL && (invocation_is_asked(&a->invocation) || !list_is_empty(&a->wants));
}

uint64_t invocations__deferred_number(const struct troupe_ctx *ctx)
{
    const struct worker_entity *a = invocations__worker_entity(ctx->es, ctx->e);
    return a == NULL ? 0 : a->random;
}

bool invocations__is_running(const struct entities *es, const struct entity *e)
{
    return e->state != NULL && e->state == es->invocations->running;
}

bool invocations__are_pending(const struct entities *es)
{
    bool pending = !list_is_empty(&es->invocations->queue);
    for (size_t i = 0; i < es->workers->programs_n; i++) {
        const struct worker_program *p = &es->workers->programs[i];
        pending |= p->out_n + p->waiting_n > 0;
    }
    return pending;
}

const char *invocations__todo_name(const struct entities *es, const struct entity *e)
{
    const struct worker_entity *a = invocations__worker_entity(es, e);
    return a != NULL && a->todo != 0 ? worker_type_names[invocations__next_todo(a)] : NULL;
}
