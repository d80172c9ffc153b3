/* The member in a scripted worker. */
#include "tools/sim/combined/model.h"
#include "tools/sim/combined/traces.h"
#include "tools/sim/json.h"

/* Belongs to script_call.writes: what earlier calls of the invocation have done. */
struct invocation_notes {
    bool changed_entries;
    uint32_t user; /* of the last call */
};

/* Returns SCRIPT_READ if the call can go on. After a write of the same invocation, an SDK would
 * answer the read itself. */
static enum script_outcome read_entry(struct script_call *c, const struct order *o,
                                      const struct member_state *s)
{
    const struct invocation_notes *notes = c->writes;
    uint32_t key = o->number % MEMBER_KEYS;
    struct script_answer answer;
    if (!order_has(o, EFFECT_READ) || (notes != NULL && notes->changed_entries))
        return SCRIPT_READ;
    if (!script_read(c, arena_printf(c->arena, "\"" MEMBER_TABLE "\",\"%s\"", member_keys[key]),
                     &answer))
        return SCRIPT_WAITS;
    if (!answer.ok)
        return SCRIPT_UNAVAILABLE;
    struct troupe_bytes entry = sim_json_element(sim_json_member(answer.reply, "entries"), 0);
    combined__check_entry(c->w, c->id, s->entries[key], sim_json_element(entry, 1));
    return SCRIPT_READ;
}

static void take_notes(struct script_call *c, const struct order *o)
{
    const struct invocation_notes *before = c->writes;
    struct invocation_notes notes = {.changed_entries = order_has(o, EFFECT_ENTRIES) ||
                                                        order_has(o, EFFECT_DELETE) ||
                                                        (before != NULL && before->changed_entries),
                                     .user = o->user};
    struct invocation_notes *kept = arena_alloc(c->arena, sizeof notes);
    INVARIANT(kept != NULL);
    *kept = notes;
    c->w->stats.combined.mixed_callers += before != NULL && before->user != o->user;
    c->writes = kept;
}

/* Returns SCRIPT_READ if the call can go on. An SDK drops the effects of a call that refuses, but
 * not its asks. */
static enum script_outcome apply_effects(struct script_call *c, struct step *step)
{
    const struct order *o = step->order;
    for (int i = 0; i < EFFECTS; i++) {
        if (order_has(o, (enum effect_id)i) && member_effects[i].in_worker != NULL &&
            (!step->refuses || i == EFFECT_ASK))
            member_effects[i].in_worker(c, step, o->children[i]);
    }
    if (!order_has(o, EFFECT_ASK))
        return SCRIPT_READ;
    if (c->answer == NULL)
        return SCRIPT_WAITS;
    if (c->answer->is_denied) {
        /* Once a transaction has ended, the node no longer knows that it trusted this caller. */
        step->is_abandoned = c->caller.len == 0 && o->transaction != NULL;
        if (!step->is_abandoned)
            combined__check_denied(c->w, o->children[EFFECT_ASK]);
        return SCRIPT_READ;
    }
    if (!c->answer->ok)
        return SCRIPT_UNAVAILABLE;
    combined__check_reply(c->w, o->children[EFFECT_ASK], c->answer->reply);
    return SCRIPT_READ;
}

static enum script_outcome finish(struct script_call *c, struct step *step)
{
    const struct order *o = step->order;
    combined__check_once(c->w, step, c);
    if (o->is_invalid) {
        script_effect(c, "[\"schedule\",\"never\",\"0 0 30 2 *\",\"UTC\",\"once\",null]");
    } else if (step->refuses) {
        c->text = arena_printf(c->arena, MEMBER_REFUSAL "%u", step->number);
        c->cause = arena_printf(
            c->arena, "{\"application\":{\"code\":\"" MEMBER_CODE "\",\"data\":%u}}", step->number);
        return SCRIPT_REFUSED;
    }
    take_notes(c, o);
    script_reply(c, &step->number, sizeof step->number);
    if (order_has(o, EFFECT_DELETE)) {
        c->state = troupe_bytes("", 0);
        return SCRIPT_DELETE;
    }
    if (order_has(o, EFFECT_STATE))
        c->state = troupe_bytes(&step->state, sizeof step->state);
    if (order_is(o, CHILD_IDLE) && c->state.len == 0) { /* an SDK returns the defaults */
        c->state = troupe_bytes(&step->state, sizeof step->state);
        script_effect(c, "[\"unchanged\"]");
    }
    return o->method == MEMBER_READ   ? SCRIPT_READ
           : o->method == MEMBER_SOON ? SCRIPT_SOON
                                      : SCRIPT_DURABLE;
}

static enum script_outcome run(struct script_call *c, struct member_request request)
{
    struct member_state s = member_unpack(c->state);
    const struct order *o = combined__order(c->w, request.order);
    combined__check_json_caller(c->w, o, c->caller, "the method");
    traces__run_in_worker(c, o);
    enum script_outcome outcome = read_entry(c, o, &s);
    if (outcome != SCRIPT_READ)
        return outcome;
    s.subscriptions += c->type == WORKER_EVENT && c->missed == TROUPE_MISSED_SOME;
    struct step *step = combined__run(c->w, c->id, s, request);
    combined__check_key(c->w, step, c->random);
    combined__check_again(c->w, step, c);
    outcome = apply_effects(c, step);
    return outcome != SCRIPT_READ ? outcome : finish(c, step);
}

/* Writes the same state again, with new values for the fields of history.h. */
static enum script_outcome rewrite(struct script_call *c)
{
    if (c->release->history_changes == 0 || c->state.len == 0)
        return SCRIPT_READ;
    c->state = arena_copy(c->arena, c->state);
    return SCRIPT_VOLATILE;
}

enum script_outcome member_script(struct script_call *c)
{
    if (c->asks_rows)
        return SCRIPT_READ;
    if (c->type == WORKER_START) {
        if (member_listens(c->w, c->id))
            script_effect(c, "[\"subscribe\",\"" MEMBER_TOPIC "\"]");
        return rewrite(c);
    }
    if (c->type == WORKER_UPGRADE)
        return rewrite(c);
    if (c->type == WORKER_SENT) { /* a refused send is dropped, not parked */
        struct json_scan s = json_scan(sim_json_member(c->json, "cause"));
        struct troupe_cause cause;
        if (!cause_scan(&s, c->arena, &cause))
            world_fail(c->w, "the report of a refused send has no cause");
        const struct step *refusal = combined__find_refusal(c->w, troupe_bytes_of(c->text), &cause);
        struct troupe_bytes request = script_decode(c->arena, sim_json_member(c->json, "request"));
        combined__check_report(c->w, request, refusal != NULL,
                               troupe_bytes_equal(sim_json_string(c->extra, "status"),
                                                  troupe_bytes_of("PERMISSION_DENIED")));
        traces__check_in_worker(c, combined__order(c->w, member_request_of(request).order));
        if (refusal != NULL && member_request_of(request).order != refusal->order->number &&
            refusal->order->transaction == NULL)
            combined__fail(c->w, refusal->order, "the report of its refusal has another request");
        if (refusal != NULL)
            combined__check_json_caller(c->w, refusal->order, c->caller, "the sender");
        return SCRIPT_READ;
    }
    if (sim_json_member(c->extra, "task").len == 0)
        return run(c, member_request_of(c->request));
    struct member_request request = member_request_of_label(sim_json_string(c->json, "label"));
    combined__check_outcome(
        c->w, request,
        troupe_bytes_equal(sim_json_string(c->json, "status"), troupe_bytes_of("ok")));
    return run(c, request);
}

struct script_roles member_script_roles(const struct script_call *c, struct troupe_bytes caller)
{
    struct member_roles roles = member_unpack(c->state).roles;
    uint32_t user =
        combined__find_user(sim_json_string(caller, "name"), sim_json_member(caller, "claims"));
    return (struct script_roles){
        .role = roles_include(roles, user) && !c->release->gives_no_roles ? MEMBER_ROLE : "",
        .parent = roles.parent == 0 ? "" : c->w->combined->active[roles.parent - 1]->id};
}
