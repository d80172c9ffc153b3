/* See deferred.h. Calls begin to wait for an answer, and get it: when a callback has ended, and
 * when they come later than that. */
#include <stdlib.h>

#include "node/entities/dedup/scope.h"
#include "node/entities/deferred/deferred.h"

/* ---- waiting ---- */

struct deferred *deferred__new(struct entities *es, struct entity *e, uint64_t number,
                               uint64_t client, uint64_t sequence)
{
    struct entity_extra *x = entity__extra(e);
    struct deferred *l = x == NULL ? NULL : calloc(1, sizeof *l);
    if (l == NULL)
        return NULL;
    l->number = number;
    l->client = client;
    l->sequence = client == 0 ? 0 : sequence;
    if (l->sequence > x->deferred_newest)
        x->deferred_newest = l->sequence;
    list_init(&l->link);
    list_init(&l->waiting);
    list_push(&x->deferred_replies, &l->link);
    x->deferred_n++;
    if (!e->owes) {
        e->owes = true;
        x->deferred_tidy_ns = es->fx->now.mono_ns + DEFERRED_TIDY_MS * NS_PER_MS;
        timers__rearm(es, e);
    }
    return l;
}

/* Nearly every call is newer than all that are waited for. */
static struct deferred *find_retried(const struct entities *es, const struct entity *e,
                                     const struct message *m)
{
    const struct entity_extra *x = e->extra;
    if (m->type != MESSAGE_REQUEST || m->request->rpc->client == 0)
        return NULL;
    uint64_t client = scope__id(es, m).client;
    uint64_t sequence = m->request->rpc->calls[m->index].sequence;
    if (sequence == 0 || (sequence > x->deferred_newest && !rpc_id_is_key(client, sequence)))
        return NULL;
    for (struct list *at = x->deferred_replies.next; at != &x->deferred_replies; at = at->next) {
        struct deferred *l = LIST_ENTRY(at, struct deferred, link);
        if (l->sequence != 0 && rpc_id_is_same(l->client, l->sequence, client, sequence))
            return l;
    }
    return NULL;
}

static void let_go(struct message *m)
{
    m->waiter = NULL;
}

static const struct waiter waiter = {.let_go = let_go, .what = KEPT_FOR_ENTITY};

/* May refuse the call, if too many wait already. */
static void wait(struct entities *es, struct deferred *l, struct message *m)
{
    if (message_wait(es->calls, m, &l->waiting))
        m->waiter = &waiter;
}

/* ---- answering ---- */

/* version: which the answer tells of. */
static void answer_request(struct entities *es, struct entity *e, const struct deferred *l,
                           struct message *m, uint64_t version)
{
    struct rpc_result *result = &m->request->reply.results[m->index];
    struct troupe_bytes copy =
        arena_copy(m->request->arena, troupe_bytes(l->answer, l->answer_len));
    if (copy.data == NULL) {
        rpc_result_set_error(
            result, node_error(TROUPE_RESOURCE_EXHAUSTED,
                               "executed, but no memory is left for the reply (rpc-memory-max)"));
    } else if (l->status != TROUPE_OK) {
        rpc_result_set_error(result, error_from_stored((enum troupe_status)l->status, copy));
    } else {
        result->status = TROUPE_OK;
        result->payload = copy;
        result->message = troupe_bytes(NULL, 0);
    }
    result->version = version;
    m->durable = l->durable;
    m->unsure =
        true; /* an earlier version than that of the answer may have what the call changed */
    m->losses_n = es->ownership->losses_n;
    m->executed = m->request->executed = true;
    save__output(es, e, m);
}

static void answer(struct entities *es, struct entity *e, const struct deferred *l,
                   struct message *m, uint64_t version)
{
    if (m->type == MESSAGE_REQUEST) {
        answer_request(es, e, l, m, version);
        return;
    }
    struct troupe_bytes given = troupe_bytes(l->answer, l->answer_len);
    struct letter *reply =
        l->status == TROUPE_OK
            ? letter_reply(es->calls, letter_of(m), given)
            : letter_fail(es->calls, letter_of(m),
                          error_from_stored((enum troupe_status)l->status, given));
    if (reply != NULL) { /* else the caller's timeout tells it */
        reply->m.unsure = true;
        save__output(es, e, &reply->m);
    }
    letter_free(letter_of(m));
}

bool deferred__joins(struct entities *es, struct entity *e, struct message *m)
{
    bool comes = method_has(m->method, BUILT_IN_CONTINUES);
    struct deferred *l = comes ? deferred__find(e, m->later) : find_retried(es, e, m);
    if (l == NULL)
        return false;
    breaker__not_tried(es, e);
    if (comes && l->coming_n > 0)
        l->coming_n--;
    if (l->phase == DEFERRED_OWED) {
        wait(es, l, m);
        return true;
    }
    save__meet(es, e, m->ack); /* the answer was given when nobody had asked for that */
    answer(es, e, l, m, e->version);
    if (l->coming_n == 0)
        deferred__free(e, l);
    return true;
}

/* ---- when a callback has ended ---- */

/* Returns the highest level that anybody waits for, of this answer or `ack`. */
static enum troupe_ack highest_ack(const struct deferred *l, enum troupe_ack ack)
{
    for (struct list *at = l->waiting.next; at != &l->waiting; at = at->next) {
        const struct message *m = LIST_ENTRY(at, struct message, link);
        ack = m->ack > ack ? (enum troupe_ack)m->ack : ack;
    }
    return ack;
}

/* The answer becomes part of the state, under the id of its call. Whether it has. */
static bool remember(struct entities *es, struct entity *e, const struct deferred *l, bool changed)
{
    struct dedup_id id = {.client = l->client, .sequence = l->sequence};
    struct dedup_time time = dedup_time(es, e);
    struct dedup_found found;
    if (l->sequence == 0 || !l->remembers)
        return false;
    if (changed || !entity__is_clean(e))
        overflow__make_room(es, e);
    enum dedup_verdict verdict = dedup_look(e->dedup, &id, &time, &found);
    bool owed = verdict == DEDUP_DONE && found.reply.status == DEDUP_OWED;
    if (!owed &&
        (verdict != DEDUP_NEW || (!changed && (e->table_backed || l->status == TROUPE_OK))))
        return false;
    struct dedup_reply reply = {.status = l->status,
                                .durable = l->durable,
                                .payload = troupe_bytes(l->answer, l->answer_len)};
    size_t before = dedup_memory(e->dedup);
    int rc = owed      ? dedup_answer(&e->dedup, &id, &time, &reply)
             : changed ? dedup_add(&e->dedup, &id, &time, &reply)
                       : dedup_reject(&e->dedup, &id, &time, &reply);
    if (rc != 0)
        log_add(es->fx, RUNTIME_WARN, "out of memory: cannot record the reply for a request id",
                "entity", entity__name(es, e), NULL);
    dedup_call__account(es, e, before);
    return rc == 0 && (owed || changed);
}

/* Answers that were given: notes what they change and how safe that has to be. Returns the version
 * that they tell of. */
static uint64_t settle(struct troupe_ctx *ctx, bool changed)
{
    struct entities *es = ctx->es;
    struct entity *e = ctx->e;
    enum troupe_ack ack = TROUPE_ACK_MEMORY;
    uint64_t version = e->version;
    for (struct deferred *l = ctx->deferred_replies; l != NULL; l = l->next)
        ack = l->phase == DEFERRED_GIVEN ? highest_ack(l, ack) : ack;
    bool wanted = ack == TROUPE_ACK_DURABLE, remembered = false;
    for (struct deferred *l = ctx->deferred_replies; l != NULL; l = l->next) {
        if (l->phase != DEFERRED_GIVEN)
            continue;
        l->durable = wanted || (changed ? e->durable == e->version : l->durable);
        remembered |= remember(es, e, l, changed);
    }
    if (!changed && remembered && !e->table_backed)
        save__changed(es, e, wanted);
    save__meet(es, e, ack);
    return version;
}

/* A call of an entity on another node: the others of its batch are not to wait for the answer. That
 * node comes again for this one. False: out of memory. */
static bool tell_number(struct entities *es, struct deferred *l, struct message *m)
{
    struct rpc_owner *owner = arena_calloc(m->request->arena, 1, sizeof *owner);
    if (owner == NULL)
        return false;
    owner->later = l->number;
    m->request->reply.results[m->index].owner = owner;
    l->coming_n = 1;
    l->coming_until_ns = es->fx->now.mono_ns + DEFERRED_COMING_MS * NS_PER_MS;
    request_finish(es->calls, m, TROUPE_OK, troupe_bytes(NULL, 0), troupe_bytes(NULL, 0));
    return true;
}

/* The call under way: it waits, unless it has got another answer meanwhile. */
static void settle_own(struct troupe_ctx *ctx, struct deferred *l, bool changed)
{
    struct message *m = ctx->m;
    INVARIANT(m != NULL && l->phase == DEFERRED_NEW);
    if (ctx->status != (enum troupe_status)DEDUP_OWED) {
        deferred__free(ctx->e, l);
        return;
    }
    l->phase = DEFERRED_OWED;
    l->durable = changed && ctx->e->durable == ctx->e->version;
    if (m->type == MESSAGE_CAST)
        return;
    if (m->sent) { /* its sender does not wait for what it has caused */
        ctx->status = TROUPE_OK;
        return;
    }
    ctx->m = NULL;
    if (m->type != MESSAGE_REQUEST || !m->request->from_peer || !m->request->rpc->letters ||
        !tell_number(ctx->es, l, m))
        wait(ctx->es, l, m);
}

void deferred__conclude(struct troupe_ctx *ctx, int what)
{
    bool changed = what != TROUPE_UNCHANGED && what != TROUPE_TRANSIENT;
    struct entities *es = ctx->es;
    struct entity *e = ctx->e;
    uint64_t version = settle(ctx, changed);
    while (ctx->deferred_replies != NULL) {
        struct deferred *l = ctx->deferred_replies;
        struct message *m;
        ctx->deferred_replies = l->next;
        l->next = NULL;
        if (l->phase == DEFERRED_NEW) {
            settle_own(ctx, l, changed);
            continue;
        }
        while ((m = deferred__next(es, l)) != NULL)
            answer(es, e, l, m, version);
        l->phase = DEFERRED_KEPT;
        if (l->coming_n == 0 || l->coming_until_ns <= es->fx->now.mono_ns)
            deferred__free(e, l);
    }
}

void deferred__undo(struct troupe_ctx *ctx)
{
    struct deferred **at = &ctx->deferred_replies;
    while (*at != NULL) {
        struct deferred *l = *at;
        if (l->phase == DEFERRED_NEW) {
            at = &l->next;
            continue;
        }
        *at = l->next;
        l->next = NULL;
        free(l->answer);
        l->answer = NULL;
        l->answer_len = 0;
        l->status = TROUPE_OK;
        l->phase = DEFERRED_OWED;
    }
}
