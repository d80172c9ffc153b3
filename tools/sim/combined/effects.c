/* The table of effects. Each effect says which orders can have it, how a worker and a C kind apply
 * it, and what it guarantees. README.md explains how to add one. */
#include <string.h>

#include "tools/sim/combined/model.h"

enum {
    ASK_TIMEOUT_MS = 300,
    REMOVE_EVERY = 5,
    RELAY_PER_MILLE = 400,
    ROLE_PER_MILLE = 350,
    RELAY_BYTES = SMALL_BACKLOG_BYTES / 2,
};

const char *const member_keys[MEMBER_KEYS] = {"a", "b", "c"};

/* ---- helpers ---- */

struct text {
    char chars[24];
};

static struct text step_text(const struct step *step)
{
    struct text t;
    snprintf(t.chars, sizeof t.chars, "%u", step->number);
    return t;
}

/* The bytes live until the end of the enclosing block. */
#define REQUEST(step, child)                                                                       \
    troupe_bytes(&(struct member_request){(child)->number, (step)->number},                        \
                 sizeof(struct member_request))

static const char *request_json(struct script_call *c, const struct step *step,
                                const struct order *child)
{
    struct troupe_bytes request = REQUEST(step, child);
    return script_json(c, request.data, request.len);
}

static const char *method_of(const struct order *o)
{
    return member_kind.methods[o->method].name;
}

static struct member *choose_self(struct world *w, struct order *o)
{
    (void)w;
    return o->member;
}

static struct member *choose_any(struct world *w, struct order *o)
{
    (void)o;
    return w->combined->active[dice_below(&w->dice, MEMBERS_ACTIVE)];
}

/* ---- also ---- */

/* An entity can take part in a transaction only once. A guest's reminder or outcome adds none,
 * because it would be repeated for as long as the policy denies that part. */
static struct member *choose_participant(struct world *w, struct order *o)
{
    struct member *m = choose_any(w, o);
    if (user_is_guest(o->user) && order_is(o, CHILD_IN_ROW))
        return NULL;
    for (const struct order *part = o->transaction; part != NULL; part = part->next_part) {
        if (part->member == m)
            return NULL;
    }
    return m == o->member ? NULL : m;
}

static void also_in_worker(struct script_call *c, const struct step *step,
                           const struct order *child)
{
    script_also(c, "member", child->member->id, method_of(child), request_json(c, step, child));
}

static int also_in_c(struct troupe_ctx *ctx, const struct step *step, const struct order *child)
{
    return troupe_also(ctx, "member", child->member->key.id, method_of(child),
                       REQUEST(step, child));
}

/* ---- entries: script.c makes a worker's read, because the handler has to wait for it ---- */

static uint32_t key_of(const struct step *step)
{
    return step->order->number % MEMBER_KEYS;
}

static int read_in_c(struct troupe_ctx *ctx, const struct step *step, const struct order *child)
{
    (void)child;
    return troupe_entry_get(ctx, MEMBER_TABLE, troupe_bytes_of(member_keys[key_of(step)]),
                            key_of(step));
}

static void change_entry(struct step *step)
{
    step->state.entries[key_of(step)] = step->order->number % REMOVE_EVERY == 0 ? 0 : step->number;
}

static void entry_in_worker(struct script_call *c, const struct step *step,
                            const struct order *child)
{
    const char *key = member_keys[key_of(step)];
    (void)child;
    if (step->state.entries[key_of(step)] == 0)
        script_effect(c, "[\"remove\",\"" MEMBER_TABLE "\",\"%s\"]", key);
    else
        script_effect(c, "[\"put\",\"" MEMBER_TABLE "\",\"%s\",%u]", key, step->number);
}

static int entry_in_c(struct troupe_ctx *ctx, const struct step *step, const struct order *child)
{
    struct troupe_bytes key = troupe_bytes_of(member_keys[key_of(step)]);
    struct text value = step_text(step);
    (void)child;
    if (step->state.entries[key_of(step)] == 0)
        return troupe_entry_delete(ctx, MEMBER_TABLE, key);
    return troupe_entry_put(ctx, MEMBER_TABLE, key, troupe_bytes_of(value.chars));
}

/* ---- ask ---- */

/* Members ask only those in later slots, so that asks form no cycle. A transaction must not ask
 * one of its parts, and only a first part that has added all the others knows them. */
static struct member *choose_asked(struct world *w, struct order *o)
{
    struct member *m = choose_any(w, o);
    if (o->transaction != NULL && o->transaction != o)
        return NULL;
    for (const struct order *part = o->next_part; part != NULL; part = part->next_part) {
        if (part->parent == NULL || part->member == m)
            return NULL;
    }
    return m->slot > o->member->slot ? m : NULL;
}

/* Every run asks the same question, as its key requires. */
static void ask_in_worker(struct script_call *c, const struct step *step, const struct order *child)
{
    script_ask(c, "member", child->member->id, method_of(child), REQUEST(step->first, child),
               ASK_TIMEOUT_MS);
}

static int ask_in_c(struct troupe_ctx *ctx, const struct step *step, const struct order *child)
{
    return troupe_call(ctx, "member", child->member->key.id, method_of(child), REQUEST(step, child),
                       ASK_TIMEOUT_MS, child->number);
}

/* ---- send and cast ---- */

static void send_in_worker(struct script_call *c, const struct step *step,
                           const struct order *child)
{
    script_effect(c, "[\"send\",\"member\",\"%s\",\"%s\",%s,0]", child->member->id,
                  method_of(child), request_json(c, step, child));
}

static int send_in_c(struct troupe_ctx *ctx, const struct step *step, const struct order *child)
{
    return troupe_send(ctx, "member", child->member->key.id, method_of(child), REQUEST(step, child),
                       0);
}

static struct member *choose_same_recipient(struct world *w, struct order *o)
{
    (void)w;
    return o->children[EFFECT_SEND] == NULL ? NULL : o->children[EFFECT_SEND]->member;
}

/* Two members pass relays back and forth. Each has room for one, so they can both be full. */
static struct member *choose_relayed(struct world *w, struct order *o)
{
    bool begins = o->parent == NULL && o->member->slot < 2 && w->combined->has_relays &&
                  world_chance(w, RELAY_PER_MILLE);
    return begins || order_is_via(o, EFFECT_RELAY) ? w->combined->active[1 - o->member->slot]
                                                   : NULL;
}

static struct troupe_bytes pad_request(const struct step *step, const struct order *child,
                                       size_t len)
{
    static uint8_t padded[RELAY_BYTES];
    memcpy(padded, REQUEST(step, child).data, sizeof(struct member_request));
    return troupe_bytes(padded, len);
}

static void relay_in_worker(struct script_call *c, const struct step *step,
                            const struct order *child)
{
    struct troupe_bytes request = pad_request(step, child, RELAY_BYTES / 2); /* in hexadecimal */
    script_effect(c, "[\"send\",\"member\",\"%s\",\"%s\",", child->member->id, method_of(child));
    json_text_put_literal(&c->effects, script_json(c, request.data, request.len));
    json_text_put_literal(&c->effects, ",0]");
}

static int relay_in_c(struct troupe_ctx *ctx, const struct step *step, const struct order *child)
{
    return troupe_send(ctx, "member", child->member->key.id, method_of(child),
                       pad_request(step, child, RELAY_BYTES), 0);
}

static void cast_in_worker(struct script_call *c, const struct step *step,
                           const struct order *child)
{
    script_effect(c, "[\"cast\",\"member\",\"%s\",\"%s\",%s]", child->member->id, method_of(child),
                  request_json(c, step, child));
}

static int cast_in_c(struct troupe_ctx *ctx, const struct step *step, const struct order *child)
{
    return troupe_cast(ctx, "member", child->member->key.id, method_of(child),
                       REQUEST(step, child));
}

static struct member *choose_nudged(struct world *w, struct order *o)
{
    struct member *m = w->combined->members;
    (void)o;
    while (m != NULL && !m->is_deleted)
        m = m->next;
    return m;
}

/* ---- reminder and task ---- */

static void remind_in_worker(struct script_call *c, const struct step *step,
                             const struct order *child)
{
    script_effect(c, "[\"remind\",\"later %u\",%" PRIu64 ",0,\"once\",%s]", step->number,
                  c->now_ms + child->delay_ms, request_json(c, step, child));
}

static int remind_in_c(struct troupe_ctx *ctx, const struct step *step, const struct order *child)
{
    struct text name = step_text(step);
    return troupe_remind(ctx, name.chars, troupe_now_ms(ctx) + child->delay_ms, 0,
                         TROUPE_CATCH_UP_ONCE, REQUEST(step, child));
}

static void task_in_worker(struct script_call *c, const struct step *step,
                           const struct order *child)
{
    script_effect(c, "[\"task\",\"" MEMBER_TASK "\",\"%u.%u\",null,\"done\"]", child->number,
                  step->number);
}

static int task_in_c(struct troupe_ctx *ctx, const struct step *step, const struct order *child)
{
    struct text label;
    snprintf(label.chars, sizeof label.chars, "%u.%u", child->number, step->number);
    return troupe_task_start(ctx, MEMBER_TASK, label.chars, NULL);
}

/* ---- event ---- */

static struct member *choose_listener(struct world *w, struct order *o)
{
    (void)o;
    return w->combined->active[0];
}

static void publish_in_worker(struct script_call *c, const struct step *step,
                              const struct order *child)
{
    script_effect(c, "[\"publish\",\"" MEMBER_TOPIC "\",%s]", request_json(c, step, child));
}

static int publish_in_c(struct troupe_ctx *ctx, const struct step *step, const struct order *child)
{
    return troupe_publish(ctx, MEMBER_TOPIC, REQUEST(step, child));
}

/* ---- show and roles ---- */

static void show_in_worker(struct script_call *c, const struct step *step,
                           const struct order *child)
{
    const char *json = script_json(c, &step->number, sizeof step->number);
    (void)child;
    script_effect(c, "[\"publish\",null,%s],[\"view\",%s]", json, json);
}

static int show_in_c(struct troupe_ctx *ctx, const struct step *step, const struct order *child)
{
    struct text text = step_text(step);
    (void)child;
    int rc = troupe_view_set(ctx, troupe_bytes_of(text.chars));
    return rc != 0 ? rc : troupe_publish(ctx, NULL, troupe_bytes_of(text.chars));
}

/* Parents can form cycles, and chains beyond the limit. */
static struct member *choose_roles(struct world *w, struct order *o)
{
    for (uint32_t guest = 0; guest < MEMBER_GUESTS; guest++)
        o->roles.guests |= (uint32_t)world_chance(w, ROLE_PER_MILLE) << guest;
    o->roles.parent = (uint32_t)dice_below(&w->dice, 1 + MEMBERS_PERMANENT);
    return o->member;
}

static void change_roles(struct step *step)
{
    step->state.roles = step->order->roles;
}

/* ---- delete: it is the handler's outcome ---- */

/* A member is deleted at most once, and only after the store has had a state of it. An empty state
 * then means the deletion. Earlier orders can still create the member again. */
static struct member *choose_deleted(struct world *w, struct order *o)
{
    struct member *m = o->member;
    unsigned dropped =
        EFFECT_BIT(EFFECT_ENTRIES) | EFFECT_BIT(EFFECT_REMINDER) | EFFECT_BIT(EFFECT_TASK);
    if (m->slot < MEMBERS_PERMANENT || m->deletion != NULL || m->stored == NULL ||
        (o->effects & dropped) != 0)
        return NULL;
    m->deletion = o;
    combined__add_member(w, m->slot);
    return m;
}

static void clear_state(struct step *step)
{
    step->state = (struct member_state){0};
}

/* ---- the table ---- */

#define ALL     (EFFECT_BIT(EFFECTS) - 1)
#define LOCAL   (ALL & ~(EFFECT_BIT(EFFECT_ALSO) | EFFECT_BIT(EFFECT_ASK)))
#define MESSAGE (EFFECT_WRITES | EFFECT_CAUSES)
#define SEND    (MESSAGE | CHILD_ARRIVES | CHILD_AFTER_COMMIT | CHILD_SENT)

const struct effect member_effects[EFFECTS] = {
    [EFFECT_ALSO] = {"also", 350, EFFECT_CAUSES | CHILD_INLINE, ALL, choose_participant, NULL,
                     also_in_worker, also_in_c},
    [EFFECT_STATE] = {"state", 600, EFFECT_WRITES, 0, choose_self, NULL, NULL, NULL},
    [EFFECT_READ] = {"read", 100, 0, 0, choose_self, NULL, NULL, read_in_c},
    [EFFECT_ENTRIES] = {"entries", 250, EFFECT_WRITES, 0, choose_self, change_entry,
                        entry_in_worker, entry_in_c},
    [EFFECT_ASK] = {"ask", 250, EFFECT_CAUSES | CHILD_INLINE, LOCAL, choose_asked, NULL,
                    ask_in_worker, ask_in_c},
    [EFFECT_SEND] = {"send", 120, SEND, ALL, choose_any, NULL, send_in_worker, send_in_c},
    [EFFECT_NEXT_SEND] = {"next send", 600, SEND, ALL, choose_same_recipient, NULL, send_in_worker,
                          send_in_c},
    [EFFECT_RELAY] = {"relay", 1000, SEND, ALL, choose_relayed, NULL, relay_in_worker, relay_in_c},
    [EFFECT_CAST] = {"cast", 120, MESSAGE, LOCAL, choose_any, NULL, cast_in_worker, cast_in_c},
    [EFFECT_NUDGE] = {"nudge", 60, MESSAGE | CHILD_IDLE, 0, choose_nudged, NULL, cast_in_worker,
                      cast_in_c},
    [EFFECT_REMINDER] = {"reminder", 120, MESSAGE | CHILD_ARRIVES | CHILD_IN_ROW, ALL, choose_self,
                         NULL, remind_in_worker, remind_in_c},
    [EFFECT_TASK] = {"task", 50, MESSAGE | CHILD_ARRIVES | CHILD_IN_ROW | CHILD_AFTER_COMMIT, ALL,
                     choose_self, NULL, task_in_worker, task_in_c},
    [EFFECT_EVENT] = {"event", 80, MESSAGE | CHILD_ANONYMOUS, LOCAL, choose_listener, NULL,
                      publish_in_worker, publish_in_c},
    [EFFECT_SHOW] = {"show", 250, EFFECT_WRITES, 0, choose_self, NULL, show_in_worker, show_in_c},
    [EFFECT_ROLES] = {"roles", 120, EFFECT_WRITES, 0, choose_roles, change_roles, NULL, NULL},
    [EFFECT_DELETE] = {"delete", 40, EFFECT_WRITES, 0, choose_deleted, clear_state, NULL, NULL},
};

const char *combined_effect_name(enum effect_id effect)
{
    return member_effects[effect].name;
}

bool combined_effect_causes_call(enum effect_id effect)
{
    return (member_effects[effect].flags & (EFFECT_CAUSES | CHILD_IDLE)) == EFFECT_CAUSES;
}
