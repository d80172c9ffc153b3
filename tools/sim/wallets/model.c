/* See model.h. */
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "tools/sim/wallets/wallets_impl.h"

enum { DELAY_MS_MAX = 150, REFUSED_RUNS = 2, LISTENER_EVERY = 5 };

const char *const wallet_timer_names[WALLET_TIMERS] = {"0", "1", "2", "3"};

struct wallet_state wallet_unpack(struct troupe_bytes saved)
{
    struct wallet_state s = {0};
    INVARIANT(saved.len == 0 || saved.len == sizeof s);
    if (saved.len > 0)
        memcpy(&s, saved.data, sizeof s);
    return s;
}

bool wallet_listens(const char *id)
{
    struct store_key key = {.kind = troupe_bytes_of(wallet_kind.name), .id = troupe_bytes_of(id)};
    return wallets__find(wallets__world(), &key)->index % LISTENER_EVERY == 0;
}

/* ---- legs ---- */

static struct step *begin_step(struct world *w, const struct wallet_state *s,
                               const struct wallet_request *r)
{
    struct transfer *t = w->wallets->transfers.all[r->transfer];
    struct step *cause = wallets__step(w, r->cause);
    uint32_t number;
    struct step *step = wallets__add(w, &w->wallets->steps, sizeof *step, &number);
    *step = (struct step){.number = number,
                          .transfer = t,
                          .leg = &t->legs[r->leg],
                          .attempt = r->attempt,
                          .parent = wallets__step(w, s->head),
                          .last_move = wallets__step(w, s->last_move),
                          .earlier = t->last_step,
                          .ran_ns = w->now_ns};
    t->last_step = step;
    t->runs_n += r->leg == 0;
    if (r->leg == 0) {
        wallets__check_shown(w, cause, "a reminder or a durable send");
        step->execution = t->type == TRANSFER_CLIENT || t->type == TRANSFER_AUDIT ? 0 : number;
    } else if (cause != NULL) {
        step->cause = cause;
        step->execution = cause->execution;
    }
    if (w->trace_all)
        world_trace(w, "wallet/%s runs step %u after %u: transfer %u, attempt %u, leg %u of %u",
                    step->leg->wallet->id, number, s->head, t->number, r->attempt, r->leg,
                    t->legs_n);
    return step;
}

static struct wallet_call make_call(const struct step *cause, const struct transfer *t,
                                    uint32_t index)
{
    const struct leg *leg = &t->legs[index];
    return (struct wallet_call){
        .id = leg->wallet->id,
        .method = leg->action == LEG_GET ? "$get" : wallet_kind.methods[leg->method].name,
        .request = {.transfer = t->number,
                    .leg = index,
                    .attempt = t == cause->transfer ? cause->attempt : 0,
                    .cause = cause->number}};
}

static void add_calls(struct wallet_acts *a, const struct step *step, int64_t balance)
{
    const struct transfer *t = step->transfer, *sequel = step->leg->sequel;
    for (uint32_t i = 1; i < t->legs_n; i++) {
        if (t->legs[i].parent == step->leg - t->legs)
            a->also[a->also_n++] = make_call(step, t, i);
    }
    if (step->leg->action == LEG_CLOSE)
        a->also[0].request.carried = balance;
    if (sequel != NULL)
        *(sequel->type == TRANSFER_SEND ? &a->send : &a->reminder) = make_call(step, sequel, 0);
}

/* Uses a free timer only, so that a lost one stays visible. In a worker, a timer from before the
 * calm counts as free: its handler may have failed. */
static void set_timer(struct world *w, struct wallet_acts *a, struct wallet_state *s)
{
    const struct step *set = wallets__step(w, s->timers[a->timer]);
    if (set == NULL || (group_is_on(w, GROUP_WORKERS) && set->ran_ns < w->wallets->calm_ns))
        s->timers[a->timer] = s->head;
    else
        a->extras &= ~(unsigned)EXTRA_TIMER;
}

/* A reminder cannot be turned down for good, so it agrees in the end. */
static enum wallet_outcome decide(const struct step *step, const struct wallet_state *s)
{
    const struct transfer *t = step->transfer;
    const struct leg *leg = step->leg;
    bool overdrawn = leg->amount < 0 && s->balance < -WALLET_OVERDRAFT;
    if (t->type == TRANSFER_REMINDER
            ? leg->end == LEG_REFUSES && t->runs_n <= REFUSED_RUNS
            : leg->end == LEG_REFUSES || (overdrawn && t->type != TRANSFER_SEND))
        return WALLET_REFUSED;
    if (leg->end == LEG_CRASHES)
        return WALLET_CRASHED;
    return leg->action == LEG_CLOSE ? WALLET_DELETED
           : leg_writes(leg)        ? WALLET_CHANGED
                                    : WALLET_UNCHANGED;
}

struct wallet_acts wallet_run(struct wallet_state *s, struct troupe_bytes request)
{
    struct world *w = wallets__world();
    struct wallet_request r;
    INVARIANT(request.len == sizeof r);
    memcpy(&r, request.data, sizeof r);
    const struct step *step = begin_step(w, s, &r);
    const struct leg *leg = step->leg;
    struct wallet_acts a = {.extras = leg->extras,
                            .timer = step->number % WALLET_TIMERS,
                            .delay_ms = step->number * 7 % DELAY_MS_MAX,
                            .listener = leg->wallet->bank->wallets[step->number % WALLETS_N].id};
    if (leg_writes(leg)) {
        s->balance += leg->amount + r.carried;
        s->head = step->number;
        s->last_move = leg->action == LEG_NOTE ? s->last_move : step->number;
        s->entry = (a.extras & EXTRA_PUT) != 0 ? step->number : s->entry;
    }
    if ((a.extras & EXTRA_TIMER) != 0)
        set_timer(w, &a, s);
    add_calls(&a, step, s->balance);
    a.outcome = decide(step, s);
    if (a.outcome == WALLET_DELETED)
        *s = (struct wallet_state){0};
    a.reply = (struct wallet_reply){.state = *s, .step = step->number};
    return a;
}

/* ---- effects ---- */

static struct step *step_in(struct troupe_bytes payload)
{
    uint32_t number;
    INVARIANT(payload.len == sizeof number);
    memcpy(&number, payload.data, sizeof number);
    return wallets__step(wallets__world(), number);
}

void wallet_take_timer(const char *id, struct wallet_state *s, const char *name,
                       struct troupe_bytes payload)
{
    struct world *w = wallets__world();
    const struct step *step = step_in(payload);
    wallets__check_shown(w, step->leg->action == LEG_NOTE ? step->last_move : step, "a timer");
    uint32_t *timer = &s->timers[name[0] - '0'];
    if (*timer != step->number && !wallets__excuses_wallet(w, step->leg->wallet))
        world_fail(w, "wallet/%s: the timer of step %u fires, but the state has that of step %u",
                   id, step->number, *timer);
    *timer = 0;
}

void wallet_take_cast(struct troupe_bytes payload)
{
    wallets__check_shown(wallets__world(), step_in(payload), "a cast");
}

void wallet_take_event(struct troupe_bytes payload)
{
    wallets__check_shown(wallets__world(), step_in(payload), "an event");
}

void wallet_take_entry(const char *id, const struct wallet_state *s, struct troupe_bytes value)
{
    uint32_t entry = 0;
    for (size_t i = 0; i < value.len; i++)
        entry = entry * 10 + (uint32_t)(value.data[i] - '0');
    if (entry != s->entry)
        world_fail(wallets__world(), "wallet/%s: the table has step %u, and the state has step %u",
                   id, entry, s->entry);
}
