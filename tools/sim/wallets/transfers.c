/* Draws transfers: which wallets take part, who adds whom, and what each of them does. */
#include "tools/sim/wallets/wallets_impl.h"

enum { LEGS_DRAWN_MAX = 4, HOT_WALLETS = 2, AMOUNT_MAX = 1000 };

static struct transfer *add_transfer(struct world *w, enum transfer_type type)
{
    uint32_t number;
    struct transfer *t = wallets__add(w, &w->wallets->transfers, sizeof *t, &number);
    *t = (struct transfer){.number = number,
                           .type = type,
                           .begun_ns = w->now_ns,
                           .timeline = failover_is_shaking(w) ? UINT64_MAX : w->timeline};
    return t;
}

static struct leg *add_leg(struct transfer *t, struct wallet *wallet, enum leg_action action)
{
    struct leg *leg = &t->legs[t->legs_n++];
    *leg = (struct leg){.wallet = wallet,
                        .action = (uint8_t)action,
                        .method = action == LEG_LOOK ? WALLET_LOOK : WALLET_MOVE,
                        .parent = LEG_OF_CLIENT};
    return leg;
}

static bool is_sequel(const struct transfer *t)
{
    return t->type == TRANSFER_REMINDER || t->type == TRANSFER_SEND;
}

/* Returns a wallet that is not in the transfer yet. Reminders and sends must succeed in the end, so
 * they avoid fragile wallets. */
static struct wallet *draw_wallet(struct world *w, struct bank *bank, const struct transfer *t)
{
    for (;;) {
        uint32_t among = world_chance(w, w->wallets->hot_per_mille) ? HOT_WALLETS
                         : is_sequel(t)                             ? WALLETS_SOLID
                                                                    : WALLETS_N;
        struct wallet *wallet = &bank->wallets[dice_below(&w->dice, among)];
        uint32_t i = 0;
        while (i < t->legs_n && t->legs[i].wallet != wallet)
            i++;
        if (i == t->legs_n)
            return wallet;
    }
}

/* Only odd wallets use their table, so that the others have plain rows. */
static unsigned draw_extras(struct world *w, const struct leg *leg)
{
    unsigned extras = 0;
    for (unsigned bit = 0; bit < WALLET_EXTRAS; bit++)
        extras |= (unsigned)world_chance(w, 1U << bit == EXTRA_STOP ? 10 : 150) << bit;
    if (leg->wallet->index % 2 == 0)
        extras &= ~(unsigned)(EXTRA_PUT | EXTRA_READ);
    if (leg->wallet->index >= WALLETS_SOLID)
        extras &= ~(unsigned)EXTRA_TIMER;
    if (leg->action == LEG_NOTE)
        return extras & (EXTRA_TIMER | EXTRA_PUT | EXTRA_READ);
    return leg->action == LEG_MOVE ? extras : leg->action == LEG_LOOK ? extras & EXTRA_READ : 0;
}

/* Lets `parent` add the leg with `also`. */
static void attach(struct world *w, struct transfer *t, struct leg *leg, struct leg *parent)
{
    leg->parent = (uint8_t)(parent - t->legs);
    parent->method = world_chance(w, 500) ? WALLET_LEAD : WALLET_PAY;
}

static void draw_leg(struct world *w, struct transfer *t, struct wallet *wallet)
{
    struct leg *last = t->legs_n > 0 ? &t->legs[t->legs_n - 1] : NULL;
    bool inherits = last != NULL && last->action == LEG_CLOSE;
    enum leg_action action = LEG_MOVE;
    if (!inherits && world_chance(w, 150))
        action =
            last != NULL && t->type == TRANSFER_CLIENT && world_chance(w, 300) ? LEG_GET : LEG_LOOK;
    else if (!inherits && wallet->index >= WALLETS_SOLID && world_chance(w, 300))
        action = LEG_CLOSE;
    struct leg *leg = add_leg(t, wallet, action);
    leg->extras = draw_extras(w, leg);
    if (last == NULL || action == LEG_GET) /* only a client can ask for $get */
        return;
    struct leg *parent = &t->legs[dice_below(&w->dice, t->legs_n - 1)];
    if (inherits)
        attach(w, t, leg, last);
    else if (t->type != TRANSFER_CLIENT || world_chance(w, 150))
        attach(w, t, leg, parent->action == LEG_GET ? t->legs : parent);
}

/* The amounts add up to zero. */
static void draw_amounts(struct world *w, struct transfer *t)
{
    struct leg *first = NULL;
    for (struct leg *leg = t->legs; leg < t->legs + t->legs_n; leg++) {
        if (leg->action == LEG_MOVE && first == NULL) {
            first = leg;
        } else if (leg->action == LEG_MOVE) {
            leg->amount = (int64_t)dice_below(&w->dice, 2 * AMOUNT_MAX) - AMOUNT_MAX;
            first->amount -= leg->amount;
        }
    }
}

/* In a worker, a reminder is a transaction only if it adds a call. */
static void draw_transaction(struct world *w, struct transfer *t, struct wallet *first)
{
    uint64_t n = t->type != TRANSFER_REMINDER && world_chance(w, 50)
                     ? 1
                     : 2 + dice_below(&w->dice, LEGS_DRAWN_MAX - 1);
    draw_leg(w, t, first);
    while (t->legs_n < n || t->legs[t->legs_n - 1].action == LEG_CLOSE)
        draw_leg(w, t, draw_wallet(w, first->bank, t));
    if (t->legs_n == 1 && t->type != TRANSFER_CLIENT)
        t->legs[0].method = WALLET_LEAD;
    draw_amounts(w, t);
    struct leg *odd = &t->legs[dice_below(&w->dice, t->legs_n)];
    INVARIANT(odd->wallet != NULL);
    if (odd->action == LEG_GET)
        return;
    if (odd->wallet->index >= WALLETS_SOLID && !w->quiet && world_chance(w, 200))
        odd->end = LEG_CRASHES;
    else if (world_chance(w, 120))
        odd->end = LEG_REFUSES;
}

static void draw_sequel(struct world *w, struct leg *leg)
{
    if (leg->action != LEG_MOVE || leg->wallet->index >= WALLETS_SOLID || !world_chance(w, 150))
        return;
    struct transfer *t = add_transfer(w, world_chance(w, 500) ? TRANSFER_REMINDER : TRANSFER_SEND);
    leg->sequel = t;
    draw_transaction(w, t,
                     t->type == TRANSFER_SEND ? draw_wallet(w, leg->wallet->bank, t) : leg->wallet);
}

static void draw_audit(struct world *w, struct transfer *t, struct bank *bank)
{
    while (t->legs_n < WALLETS_N)
        add_leg(t, draw_wallet(w, bank, t), LEG_LOOK);
}

struct transfer *wallets__draw(struct world *w)
{
    static const enum transfer_type types[] = {
        TRANSFER_ALSO,   TRANSFER_ALSO,   TRANSFER_ALSO,  TRANSFER_ALSO, TRANSFER_ALSO,
        TRANSFER_CLIENT, TRANSFER_CLIENT, TRANSFER_AUDIT, TRANSFER_NOTE, TRANSFER_NOTE,
        TRANSFER_NOTE,   TRANSFER_LOOK,   TRANSFER_LOOK,  TRANSFER_VIEW};
    struct transfer *t = add_transfer(w, types[dice_below(&w->dice, sizeof types / sizeof *types)]);
    struct bank *bank = wallets__bank(w, era_draw(w));
    if (t->type == TRANSFER_AUDIT) {
        draw_audit(w, t, bank);
    } else if (transfer_is_transaction(t)) {
        draw_transaction(w, t, draw_wallet(w, bank, t));
        draw_sequel(w, &t->legs[dice_below(&w->dice, t->legs_n)]);
    } else {
        struct leg *leg =
            add_leg(t, draw_wallet(w, bank, t), t->type == TRANSFER_NOTE ? LEG_NOTE : LEG_LOOK);
        leg->extras = draw_extras(w, leg);
    }
    return t;
}

struct transfer *wallets__look(struct world *w, struct wallet *wallet)
{
    struct transfer *t = add_transfer(w, TRANSFER_LOOK);
    add_leg(t, wallet, LEG_LOOK)->extras = EXTRA_READ;
    return t;
}
