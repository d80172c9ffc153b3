/* Draws orders: their effects, their method, whether they refuse, and the orders that they cause.
 */
#include "tools/sim/combined/model.h"

enum {
    DEPTH_MAX = 2,
    LISTED_MAX = 3,
    DUE_MAX = 20, /* so that only relays fill a backlog */
    REFUSE_PER_MILLE = 80,
    DELAY_MS_MAX = 4000,
};

static void draw_effects(struct world *w, struct order *o, unsigned allowed);

static struct order *add_order(struct world *w, struct member *m, uint32_t user)
{
    struct order *o = combined__alloc(w, sizeof *o);
    *o = (struct order){.member = m,
                        .next_of_member = m->orders,
                        .user = user,
                        .drawn_ns = w->now_ns,
                        .timeline = failover_is_shaking(w) ? UINT64_MAX : w->timeline,
                        .claims_n = w->owners[m->key.partition_id].claims_n};
    o->number = combined__register(&w->combined->orders, o);
    m->orders = o;
    return o;
}

/* Adds `part` to the transaction of `o`, which begins one if it has none. */
static void join(struct order *o, struct order *part)
{
    if (o->transaction == NULL)
        o->transaction = o;
    if (part == o)
        return;
    struct order **last = &o->next_part;
    while (*last != NULL)
        last = &(*last)->next_part;
    *last = part;
    part->transaction = o->transaction;
}

/* A transaction may ask only methods that read. */
static bool must_read(const struct order *o)
{
    return order_is_via(o, EFFECT_ASK) && o->parent->transaction != NULL;
}

static struct order *add_child(struct world *w, struct order *o, enum effect_id effect,
                               struct member *m)
{
    unsigned flags = member_effects[effect].flags;
    struct order *child = add_order(w, m, (flags & CHILD_ANONYMOUS) != 0 ? 0 : o->user);
    o->children[effect] = child;
    child->parent = o;
    child->via = effect;
    child->depth = o->depth + 1;
    child->delay_ms = (uint32_t)world_while(w, DELAY_MS_MAX);
    if (effect == EFFECT_ALSO)
        join(o, child);
    else if (!must_read(child) && (flags & CHILD_IDLE) == 0)
        child->effects = EFFECT_BIT(EFFECT_STATE); /* so that the store shows its arrival */
    if ((flags & CHILD_IN_ROW) != 0 && !group_is_on(w, GROUP_WORKERS))
        join(child, child); /* the C kind has reminders_are_transactions */
    return child;
}

static bool has_backlog(const struct member *m)
{
    uint32_t n = 0;
    for (const struct order *o = m->orders; o != NULL; o = o->next_of_member) {
        for (int effect = 0; o->is_stored && o->timeline == m->orders->timeline && effect < EFFECTS;
             effect++)
            n += o->children[effect] != NULL && combined__is_due(o->children[effect]);
    }
    return n >= DUE_MAX;
}

static void draw_effect(struct world *w, struct order *o, enum effect_id id)
{
    const struct effect *effect = &member_effects[id];
    bool causes = (effect->flags & EFFECT_CAUSES) != 0;
    if (!world_chance(w, effect->per_mille) || (causes && o->depth == DEPTH_MAX) ||
        ((effect->flags & CHILD_ARRIVES) != 0 && has_backlog(o->member)))
        return;
    struct member *m = effect->choose(w, o);
    if (m == NULL)
        return;
    o->effects |= EFFECT_BIT(id);
    if ((effect->flags & EFFECT_WRITES) != 0)
        o->effects |= EFFECT_BIT(EFFECT_STATE);
    if (causes)
        draw_effects(w, add_child(w, o, id, m), effect->child_effects);
}

/* A reminder or an outcome is retried until it succeeds, so its transaction refuses only once. */
static void draw_refusal(struct world *w, struct order *o)
{
    const struct order *first = o->transaction != NULL ? o->transaction : o;
    if (order_is_via(o, EFFECT_ASK) || order_is_via(o, EFFECT_EVENT) || order_is(o, CHILD_IDLE) ||
        !world_chance(w, REFUSE_PER_MILLE))
        return;
    o->refusals = order_is(first, CHILD_IN_ROW) ? 1 : UINT32_MAX;
    o->effects |= EFFECT_BIT(EFFECT_STATE);
}

/* For reminders, outcomes and events, the method only stands for the ack level. */
static enum member_method draw_method(struct world *w, const struct order *o)
{
    if (order_is(o, CHILD_IDLE))
        return MEMBER_DURABLE;
    if ((o->effects & ~EFFECT_BIT(EFFECT_READ)) == 0)
        return MEMBER_READ;
    if (order_has(o, EFFECT_ALSO) && !group_is_on(w, GROUP_WORKERS))
        return MEMBER_TRANSACTION; /* only a worker can add calls without the declaration */
    if (order_has(o, EFFECT_ASK))
        return MEMBER_ASK;
    if (order_has(o, EFFECT_ALSO))
        return world_chance(w, 500) ? MEMBER_DURABLE : MEMBER_TRANSACTION;
    if (order_is_via(o, EFFECT_EVENT))
        return MEMBER_SOON;
    if (order_is_via(o, EFFECT_ASK) || order_is(o, CHILD_IN_ROW))
        return MEMBER_DURABLE;
    if (world_chance(w, 500))
        return MEMBER_SOON;
    return !order_is_via(o, EFFECT_CAST) && world_chance(w, 300) ? MEMBER_TRANSACTION
                                                                 : MEMBER_DURABLE;
}

static void draw_effects(struct world *w, struct order *o, unsigned allowed)
{
    if (must_read(o))
        allowed &= EFFECT_BIT(EFFECT_READ);
    for (int effect = 0; effect < EFFECTS; effect++) {
        if ((allowed & EFFECT_BIT(effect)) != 0)
            draw_effect(w, o, (enum effect_id)effect);
    }
    draw_refusal(w, o);
    o->method = draw_method(w, o);
    if (o->method == MEMBER_TRANSACTION)
        join(o, o);
}

struct order *combined__draw_call(struct world *w, struct member *m, uint32_t user)
{
    struct order *o = add_order(w, m, user);
    draw_effects(w, o, ~0U);
    o->is_invalid = o->refusals > 0 && o->transaction == NULL && o->number % 2 == 0 &&
                    !order_has(o, EFFECT_DELETE) && group_is_on(w, GROUP_WORKERS);
    return o;
}

struct order *combined__draw_list(struct world *w, struct member *m, uint32_t user)
{
    uint32_t n = 1 + (uint32_t)dice_below(&w->dice, LISTED_MAX);
    uint32_t place = (uint32_t)dice_below(&w->dice, n);
    uint32_t stride = world_chance(w, 500) ? 1 : MEMBERS_ACTIVE - 1; /* opposite orders conflict */
    struct order *listed[LISTED_MAX];
    for (uint32_t i = 0; i < n; i++) {
        uint32_t slot = (m->slot + (MEMBERS_ACTIVE + i - place) * stride) % MEMBERS_ACTIVE;
        listed[i] = add_order(w, w->combined->active[slot], user);
        join(listed[0], listed[i]);
    }
    for (uint32_t i = 0; i < n; i++) {
        /* In C, a read of entries is an effect, which a guest's reading call may not have here. */
        draw_effects(w, listed[i], user_is_guest(user) ? ~EFFECT_BIT(EFFECT_READ) : ~0U);
        bool is_plain = listed[i]->method == MEMBER_SOON || listed[i]->method == MEMBER_DURABLE;
        if (user_is_guest(user) && is_plain && world_chance(w, 900)) /* or else it is denied */
            listed[i]->method = MEMBER_TRANSACTION;
    }
    return listed[0];
}

struct order *combined__make_probe(struct world *w, uint32_t slot)
{
    struct order *first = NULL;
    for (uint32_t i = 0; i < MEMBERS_ACTIVE; i++) {
        struct order *o = add_order(w, w->combined->active[(slot + i) % MEMBERS_ACTIVE], 1);
        o->effects = EFFECT_BIT(EFFECT_STATE) | EFFECT_BIT(EFFECT_READ);
        o->method = MEMBER_DURABLE;
        first = first == NULL ? o : first;
        join(first, o);
    }
    return first;
}

struct order *combined__make_task(struct world *w, struct member *m, uint32_t ms)
{
    struct order *o = add_order(w, m, 1);
    struct order *outcome = add_child(w, o, EFFECT_TASK, m);
    o->effects = EFFECT_BIT(EFFECT_STATE) | EFFECT_BIT(EFFECT_TASK);
    o->method = outcome->method = MEMBER_DURABLE;
    outcome->delay_ms = ms;
    return o;
}

struct order *combined__make_roles(struct world *w, struct member *m, struct member_roles roles)
{
    struct order *o = add_order(w, m, 1);
    o->effects = EFFECT_BIT(EFFECT_STATE) | EFFECT_BIT(EFFECT_SHOW) | EFFECT_BIT(EFFECT_ROLES);
    o->method = MEMBER_DURABLE;
    o->roles = roles;
    return o;
}

struct order *combined__make_visit(struct world *w, struct member *m, struct member *other,
                                   uint32_t user)
{
    struct order *o = add_order(w, m, user);
    if (other == NULL)
        return o;
    struct order *part = add_order(w, other, user);
    o->effects = part->effects = EFFECT_BIT(EFFECT_STATE);
    o->method = part->method = MEMBER_TRANSACTION;
    join(o, part);
    return o;
}
