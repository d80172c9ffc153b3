/* What an entity waits for: answers to its own calls, its timers, and the moment from which it is
 * idle. One timer of the node's wheel stands for the earliest. */
#include <stdlib.h>

#include "node/entities/run/provenance.h"

static void free_outcall(struct entities *es, struct outcall *call)
{
    wheel_cancel(&es->fx->wheel, &call->timer);
    list_remove(&call->link);
    free(call);
}

struct outcall *timers__new_outcall(struct troupe_ctx *ctx, struct troupe_bytes id, uint64_t tag)
{
    struct troupe_bytes behalf = context__behalf(ctx);
    struct outcall *call =
        entity__extra(ctx->e) == NULL ? NULL : calloc(1, sizeof *call + id.len + behalf.len);
    if (call == NULL)
        return NULL;
    call->call_id = ++ctx->es->next_call_id;
    call->tag = tag;
    call->trace = provenance__trace(ctx);
    call->made_ns = ctx->es->fx->now.mono_ns;
    call->caller = ctx->e;
    call->id_len = (uint8_t)id.len;
    if (id.len > 0)
        memcpy(call->id, id.data, id.len);
    call->behalf_len = (uint16_t)behalf.len;
    if (behalf.len > 0)
        memcpy(call->id + id.len, behalf.data, behalf.len);
    call->timer.type = TIMER_OUTCALL;
    return call;
}

void timers__await_outcall(struct entities *es, struct outcall *call, uint64_t due_ns)
{
    list_push(&call->caller->extra->outcalls, &call->link);
    wheel_set(&es->fx->wheel, &call->timer, due_ns);
}

struct outcall *timers__find_outcall(const struct entity *e, uint64_t call_id)
{
    if (e->extra == NULL)
        return NULL;
    for (struct list *l = e->extra->outcalls.next; l != &e->extra->outcalls; l = l->next) {
        struct outcall *call = LIST_ENTRY(l, struct outcall, link);
        if (call->call_id == call_id)
            return call;
    }
    return NULL;
}

struct outcall *timers__take_outcall(struct entities *es, struct entity *e, uint64_t call_id)
{
    struct outcall *call = timers__find_outcall(e, call_id);
    if (call == NULL)
        return NULL;
    wheel_cancel(&es->fx->wheel, &call->timer);
    list_remove(&call->link);
    timers__rearm(es, e);
    return call;
}

struct troupe_info timers__reply_info(const struct entities *es, const struct outcall *call,
                                      enum troupe_status status, struct troupe_bytes payload)
{
    if (call->reads)
        return (struct troupe_info){
            .type = TROUPE_INFO_ENTRIES,
            .tag = call->tag,
            .status = status == TROUPE_DEADLINE_EXCEEDED ? TROUPE_UNAVAILABLE : status,
            .payload = payload,
            .name = (const char *)call->id,
            .kind = "",
            .method = "",
        };
    const struct troupe_kind *callee = es->kinds->all[call->kind].def;
    return (struct troupe_info){
        .type = TROUPE_INFO_REPLY,
        .tag = call->tag,
        .status = status,
        .payload = payload,
        .name = "",
        .kind = callee->name,
        .id = troupe_bytes(call->id, call->id_len),
        .method = kind_method_name(&es->kinds->all[call->kind], call->method),
    };
}

struct timer_label *timers__new_label(struct troupe_bytes name, struct troupe_bytes payload)
{
    INVARIANT(name.len <= TIMER_NAME_BYTES_MAX);
    struct timer_label *label = calloc(1, sizeof *label + name.len + 1 + payload.len);
    if (label == NULL)
        return NULL;
    memcpy(label->name, name.data, name.len);
    if (payload.len > 0)
        memcpy(label->name + name.len + 1, payload.data, payload.len);
    label->payload = troupe_bytes(label->name + name.len + 1, payload.len);
    return label;
}

struct entity_timer timers__take(struct entity_extra *x, uint32_t i)
{
    struct entity_timer timer = x->timers[i];
    x->timers[i] = x->timers[--x->timers_n];
    return timer;
}

uint32_t timers__earliest(const struct entity_extra *x)
{
    uint32_t best = 0;
    for (uint32_t i = 1; i < x->timers_n; i++) {
        if (x->timers[i].due_ns < x->timers[best].due_ns)
            best = i;
    }
    return best;
}

/* When the first of the entity's own timers is due; UINT64_MAX: there is none. */
static uint64_t next_ns(const struct entity *e)
{
    const struct entity_extra *x = e->extra;
    return x == NULL || x->timers_n == 0 ? UINT64_MAX : x->timers[timers__earliest(x)].due_ns;
}

void timers__forget(struct entities *es, struct entity *e)
{
    struct entity_extra *x = e->extra;
    if (x == NULL)
        return;
    for (uint32_t i = 0; i < x->timers_n; i++)
        free(x->timers[i].label);
    x->timers_n = 0;
    struct list *node;
    while ((node = list_pop(&x->outcalls)) != NULL)
        free_outcall(es, LIST_ENTRY(node, struct outcall, link));
}

uint64_t timers__idle_ns(const struct entities *es, const struct entity *e)
{
    uint64_t ms = es->kinds->all[e->kind].options.idle_timeout_ms;
    if (entity__is_blank(e) && (!e->table_backed || e->absent) && ms > BLANK_IDLE_MS)
        ms = BLANK_IDLE_MS; /* somebody asked for what does not exist */
    if (e->used_ns == 0)
        return 0; /* nobody has */
    return keeper__is_provisional(es, e) ? keeper__idle_ns(e) : e->used_ns + ms * NS_PER_MS;
}

/* Returns whether the entity waits for something that exists only in memory. */
static bool waits_in_memory(const struct entities *es, const struct entity *e)
{
    const struct entity_extra *x = e->extra;
    if (e->partial || invocations__is_busy(es, e))
        return true;
    return x != NULL && (x->timers_n > 0 || x->subscriptions_n > 0 || !list_is_empty(&x->outcalls));
}

bool timers__have_due(const struct entities *es, const struct entity *e)
{
    const struct entity_extra *x = e->extra;
    uint64_t now_ns = es->fx->now.mono_ns;
    return (x != NULL && x->timers_n > 0 && x->timers[timers__earliest(x)].due_ns <= now_ns) ||
           (x != NULL && planning__next_ns(es, e) <= now_ns);
}

bool timers__has_business(const struct entities *es, const struct entity *e)
{
    return waits_in_memory(es, e) || (e->extra != NULL && planning__is_busy(es, e));
}

bool timers__must_stay(const struct entities *es, const struct entity *e)
{
    return waits_in_memory(es, e) || planning__is_working(es, e);
}

void timers__rearm(struct entities *es, struct entity *e)
{
    uint64_t next = next_ns(e);
    uint64_t planned = e->extra == NULL ? UINT64_MAX : planning__next_ns(es, e);
    if (!timers__has_business(es, e) || keeper__is_provisional(es, e)) {
        uint64_t idle = timers__idle_ns(es, e);
        next = idle < next ? idle : next;
    }
    if (e->owes && e->extra->deferred_tidy_ns < next)
        next = e->extra->deferred_tidy_ns;
    next = planned < next ? planned : next;
    if (e->slowed && backlog__next_ns(es, e) < next)
        next = backlog__next_ns(es, e);
    if (next == UINT64_MAX)
        wheel_cancel(&es->fx->wheel, &e->wake);
    else
        wheel_set(&es->fx->wheel, &e->wake, next);
}
