/* Runs orders in the model, for both kind.c and script.c, and checks what a handler is given. A
 * handler may run for a call whose result is dropped, so stored.c checks what takes effect. */
#include <stdlib.h>
#include <string.h>

#include "node/plans/entity/plan.h"
#include "tools/sim/combined/model.h"
#include "tools/sim/json.h"

struct member_state member_unpack(struct troupe_bytes saved)
{
    struct member_state s = {0};
    INVARIANT(saved.len == 0 || saved.len == sizeof s);
    if (saved.len > 0)
        memcpy(&s, saved.data, sizeof s);
    return s;
}

struct member_request member_request_of(struct troupe_bytes payload)
{
    struct member_request r;
    INVARIANT(payload.len >= sizeof r); /* a relay is padded */
    memcpy(&r, payload.data, sizeof r);
    return r;
}

struct member_request member_request_of_label(struct troupe_bytes label)
{
    char text[24], *dot;
    snprintf(text, sizeof text, "%.*s", (int)label.len, (const char *)label.data);
    uint32_t order = (uint32_t)strtoul(text, &dot, 10);
    INVARIANT(*dot == '.');
    return (struct member_request){order, (uint32_t)strtoul(dot + 1, NULL, 10)};
}

bool member_listens(const struct world *w, const char *id)
{
    return strcmp(w->combined->active[0]->id, id) == 0;
}

/* ---- running ---- */

/* A C kind's call has no key, so each run of its parent makes a new one. A new subscription can
 * begin with events that the member has had. */
static uint64_t delivery_of(const struct world *w, const struct step *step)
{
    const struct order *o = step->order;
    if (step->cause == NULL)
        return 0;
    if (o->via == EFFECT_ALSO || (o->via == EFFECT_ASK && group_is_on(w, GROUP_WORKERS)))
        return step->cause->delivery;
    uint64_t subscription = o->via == EFFECT_EVENT ? step->state.subscriptions : 0;
    return subscription << 32 | step->cause->number;
}

void combined__check_cause(struct world *w, const struct order *o, const struct step *cause)
{
    if (cause == NULL || order_is(o, CHILD_INLINE))
        return;
    /* A reminder that fires early reveals nothing: its own change waits for the same commit. */
    bool needs_commit = order_is(o, CHILD_AFTER_COMMIT) ||
                        (order_is_durable(cause->order) && !order_is(o, CHILD_IN_ROW));
    if (cause->refuses)
        combined__fail(w, o, "it is caused by step %u, which has refused", cause->number);
    else if (needs_commit && !cause->was_committed && !combined__excuses(w, o, EXCUSE_MESSAGES))
        combined__fail(w, o, "it is caused by step %u, which is not committed", cause->number);
}

static struct step *add_step(struct world *w, struct order *o, struct member_state state,
                             uint32_t cause)
{
    struct step *step = combined__alloc(w, sizeof *step);
    *step = (struct step){.order = o,
                          .earlier = o->steps,
                          .parent = combined__step(w, state.head),
                          .cause = combined__step(w, cause),
                          .first = step,
                          .state = state,
                          .refuses = o->steps_n++ < o->refusals};
    step->number = combined__register(&w->combined->steps, step);
    step->root = step->parent == NULL ? step->number : step->parent->root;
    step->delivery = delivery_of(w, step);
    for (struct step *s = o->steps; s != NULL; s = s->earlier)
        step->first = s->delivery == step->delivery ? s : step->first;
    o->steps = step;
    return step;
}

struct step *combined__run(struct world *w, const char *id, struct member_state state,
                           struct member_request request)
{
    struct order *o = combined__order(w, request.order);
    struct step *step = add_step(w, o, state, request.cause);
    if (w->trace_all)
        world_trace(w, "member/%s runs step %u after %u: order %u, effects %#x, cause %u%s", id,
                    step->number, state.head, o->number, o->effects, request.cause,
                    step->refuses ? ", refused" : "");
    if (strcmp(id, o->member->id) != 0)
        combined__fail(w, o, "it runs on member/%s", id);
    if (step->parent != NULL && step->parent->refuses && !step->parent->order->is_invalid)
        combined__fail(w, o, "it runs on the state of step %u, which has refused", state.head);
    combined__check_cause(w, o, step->cause);
    combined__check_admitted(w, o, state.roles);
    if (order_has(o, EFFECT_STATE))
        step->state.head = step->number;
    for (int effect = 0; effect < EFFECTS; effect++) {
        if (order_has(o, (enum effect_id)effect) && member_effects[effect].change != NULL)
            member_effects[effect].change(step);
    }
    return step;
}

/* ---- other checks ---- */

/* A failover can make a sender number its messages anew, and the key follows from that number. */
static bool excuses_key(struct world *w, const struct order *o)
{
    while (order_is(o, CHILD_INLINE))
        o = o->parent;
    return order_is(o, CHILD_SENT) && combined__excuses(w, o, EXCUSE_MESSAGES);
}

void combined__check_key(struct world *w, struct step *step, uint64_t key)
{
    const struct order *o = step->order;
    struct step **bucket = &w->combined->by_key[key % KEY_BUCKETS];
    step->key = key;
    if (order_is(o, CHILD_ANONYMOUS))
        return;
    if (step->first != step) {
        w->stats.combined.repeated_keys++;
        if (step->first->key != key && !excuses_key(w, o))
            combined__fail(w, o, "step %u has the key %" PRIu64 ", but step %u had %" PRIu64,
                           step->number, key, step->first->number, step->first->key);
        return;
    }
    for (const struct step *s = *bucket; s != NULL; s = s->next_in_bucket) {
        if (s->key == key && s->order != o && !excuses_key(w, s->order))
            combined__fail(w, o, "step %u has the key of order %u", step->number, s->order->number);
    }
    step->next_in_bucket = *bucket;
    *bucket = step;
}

void combined__check_reply(struct world *w, struct order *o, struct troupe_bytes reply)
{
    uint32_t number = 0;
    if (reply.len == sizeof number)
        memcpy(&number, reply.data, sizeof number);
    const struct step *step = combined__step(w, number);
    o->acknowledged = true;
    if (step == NULL || step->order != o || step->refuses || step->is_abandoned)
        combined__fail(w, o, "it gets the reply of step %u", number);
    else if (order_has(o, EFFECT_STATE) && order_is_durable(o) && !step->was_committed &&
             !combined__excuses(w, o, EXCUSE_COMMITS))
        combined__fail(w, o, "step %u is acknowledged, but not committed", number);
}

void combined__check_entry(struct world *w, const char *id, uint32_t expected,
                           struct troupe_bytes value)
{
    uint64_t read = value.len == 0 ? 0 : sim_json_number(value);
    if (read != expected)
        world_fail(w, "member/%s: a read finds the entry of step %" PRIu64 ", expected step %u", id,
                   read, expected);
}

static void note_clocks(const struct world *w, const struct step *step)
{
    struct order *o = step->order;
    const struct owner *owner = &w->owners[o->member->key.partition_id];
    if (o->parent == NULL || o->via != EFFECT_REMINDER)
        return;
    for (const struct step *s = step->earlier; s != NULL; s = s->earlier)
        o->ran_ahead |=
            s->ran_ns <= owner->since_ns && s->wall_ms > owner->since_wall_ms + PLAN_CLOCK_STEP_MS;
}

static bool excuses_clock(struct world *w, const struct order *o)
{
    while (o->parent != NULL && (o->via == EFFECT_ASK || o->via == EFFECT_ALSO))
        o = o->parent;
    return excuse_if(w, EXCUSE_OWNER_CLOCK, o->ran_ahead);
}

void combined__check_again(struct world *w, struct step *step, const struct script_call *c)
{
    const struct order *o = step->order;
    step->invocation = c->invocation ^ c->now_ms << 20;
    step->ran_ns = w->now_ns;
    step->wall_ms = c->now_ms;
    step->again = c->again;
    note_clocks(w, step);
    if (c->again || o->parent == NULL || o->via != EFFECT_ASK)
        return;
    for (const struct step *s = step->earlier; s != NULL; s = s->earlier) {
        if (s->key == step->key && s->invocation != step->invocation && !s->again &&
            !combined__excuses(w, o, EXCUSE_COMMITS) && !excuses_clock(w, o))
            combined__fail(w, o, "step %u repeats step %u without `again`", step->number,
                           s->number);
    }
}

/* An invocation's first call can run on top of a transaction, which a conflict rolls back. A new
 * owner repeats the invocations of the previous one, and a deletion forgets the request IDs. */
void combined__check_once(struct world *w, struct step *step, const struct script_call *c)
{
    const struct order *o = step->order;
    if (!w->no_faults || o->parent != NULL || o->transaction != NULL || step->refuses ||
        !order_has(o, EFFECT_STATE) || o->member->deletion != NULL ||
        w->owners[o->member->key.partition_id].claims_n != o->claims_n)
        return;
    step->is_final = c->index > 0 && !c->near_batch;
    w->stats.combined.single_runs += step->is_final;
    for (const struct step *s = step->earlier; s != NULL; s = s->earlier) {
        if (s->is_final && s->invocation != step->invocation)
            combined__fail(w, o, "step %u repeats step %u without a fault", step->number,
                           s->number);
    }
}

const struct step *combined__find_refusal(struct world *w, struct troupe_bytes message,
                                          const struct troupe_cause *cause)
{
    char text[256], sentence[64];
    snprintf(text, sizeof text, "%.*s", (int)message.len,
             message.len > 0 ? (const char *)message.data : "");
    const char *at = strstr(text, MEMBER_REFUSAL);
    if (at == NULL)
        return NULL;
    uint32_t number = (uint32_t)strtoul(at + strlen(MEMBER_REFUSAL), NULL, 10);
    snprintf(sentence, sizeof sentence, MEMBER_REFUSAL "%u", number);
    if (cause->reason != TROUPE_REASON_APPLICATION ||
        !troupe_bytes_equal(cause->code, troupe_bytes_of(MEMBER_CODE)) ||
        !troupe_bytes_equal(cause->data, troupe_bytes_of(sentence + strlen(MEMBER_REFUSAL))) ||
        !troupe_bytes_equal(cause->message, troupe_bytes_of(sentence)))
        world_fail(w, "the refusal \"%s\" arrives without its code, data or sentence", text);
    return combined__step(w, number);
}
