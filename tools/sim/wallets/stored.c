/* The checks of the store. A row names its last step, and so stores all steps that led to it. */
#include <inttypes.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/wallets/wallets_impl.h"
#include "tools/sim/workers/processes.h"

bool wallets__is_stored(const struct transfer *t)
{
    for (const struct leg *leg = t->legs; leg < t->legs + t->legs_n; leg++) {
        if (leg_writes(leg) && leg->stored == NULL)
            return false;
    }
    return true;
}

void wallets__check_shown(struct world *w, const struct step *step, const char *what)
{
    if (step != NULL && step->stored_ns == 0 && !wallets__excuses_transfer(w, step->transfer))
        world_fail(w, "wallet/%s: %s shows step %u of transfer %u, which is not committed",
                   step->leg->wallet->id, what, step->number, step->transfer->number);
}

bool wallets__is_fresh(struct world *w, const struct step *step, uint64_t at_ns)
{
    const struct wallet *wallet = step->leg->wallet;
    if (step->last_move == NULL && wallet->index >= WALLETS_SOLID)
        return true; /* the wallet may have been deleted at any time */
    uint64_t ns = step->last_move == NULL ? wallet->first_move_ns : step->last_move->outdated_ns;
    return ns == 0 || ns >= at_ns || wallets__excuses_wallet(w, wallet) ||
           excuse_if(w, EXCUSE_CLONE, w->lease_stolen);
}

void wallets_recorded(struct world *w, const struct store_key *key, struct troupe_bytes state)
{
    if (wallets__find(w, key) == NULL)
        return;
    struct wallet_state s = wallet_unpack(processes_decode(w, key->kind, state));
    wallets__check_shown(w, wallets__step(w, s.last_move), "a record for the trail");
}

/* ---- steps ---- */

static void note_leg(struct world *w, struct step *step)
{
    struct transfer *t = step->transfer;
    struct leg *leg = step->leg;
    if (leg->stored != NULL && !wallets__excuses_transfer(w, t))
        world_fail(w, "wallet/%s: transfer %u takes effect twice, as steps %u and %u",
                   leg->wallet->id, t->number, leg->stored->number, step->number);
    leg->stored = step;
    if (t->changed || !transfer_is_transaction(t))
        return;
    t->changed = true;
    t->next_changed = w->wallets->changed;
    w->wallets->changed = t;
}

static void note_in_chain(struct world *w, const struct step *step)
{
    struct wallet *wallet = step->leg->wallet;
    struct step *parent = step->parent;
    uint64_t *ns = step->last_move == NULL ? &wallet->first_move_ns : &step->last_move->outdated_ns;
    if (step->leg->action != LEG_NOTE && *ns == 0)
        *ns = w->now_ns;
    wallet->tips_n += step->leg->action != LEG_CLOSE;
    if (parent != NULL && !parent->continued) {
        parent->continued = true;
        wallet->tips_n--;
    }
}

/* Notes that the store has the step, and so all that came before. A deleted row names no step, so
 * the step that has received the wallet's balance stands for the deletion. */
static void note_stored(struct world *w, struct step *step)
{
    for (; step != NULL && step->stored_ns == 0; step = step->parent) {
        step->stored_ns = w->now_ns;
        note_leg(w, step);
        note_in_chain(w, step);
        if (step->cause != NULL && step->cause->leg->action == LEG_CLOSE)
            note_stored(w, step->cause);
    }
}

/* ---- transfers ---- */

/* Returns whether a run of the leg, which only reads, still saw the current state at at_ns. */
static bool has_fresh_run(struct world *w, const struct leg *leg, const struct step *other,
                          uint64_t at_ns)
{
    for (const struct step *s = other->transfer->last_step; s != NULL; s = s->earlier) {
        if (s->leg == leg && s->execution == other->execution && s->attempt == other->attempt &&
            (s->last_move == NULL || s->last_move->stored_ns != 0) &&
            wallets__is_fresh(w, s, at_ns))
            return true;
    }
    return false;
}

/* A transaction holds all of its locks when its last handler runs. */
static const char *find_stale_read(struct world *w, const struct transfer *t,
                                   const struct step *last)
{
    for (const struct leg *leg = t->legs; leg < t->legs + t->legs_n; leg++) {
        if (leg->action == LEG_LOOK && !has_fresh_run(w, leg, last, last->ran_ns) &&
            !wallets__excuses_wallet(w, leg->wallet))
            return "is committed, although a wallet that it has read had changed";
    }
    return NULL;
}

/* A node forgets a refusal if the entity leaves memory before its next change. */
static bool may_have_forgotten(const struct transfer *t)
{
    return t->legs[0].wallet->loaded_ns > t->begun_ns;
}

/* Returns what is wrong with a transaction that has just reached the store, or NULL. */
static const char *find_flaw(struct world *w, const struct transfer *t)
{
    const struct step *last = NULL;
    for (const struct leg *leg = t->legs; leg < t->legs + t->legs_n; leg++) {
        const struct step *step = leg->stored;
        if (leg->end != LEG_AGREES && t->type != TRANSFER_REMINDER)
            return "is committed, although a participant has refused";
        if (step == NULL)
            continue;
        if (last != NULL && (step->execution != last->execution || step->attempt != last->attempt))
            return "is committed with parts of different runs";
        last = last == NULL || step->ran_ns > last->ran_ns ? step : last;
    }
    INVARIANT(last != NULL);
    if ((t->unexecuted >> last->attempt & 1) != 0)
        return "is committed by an attempt that was answered \"not executed\"";
    if (t->refused && !excuse_if(w, EXCUSE_REJECTION, may_have_forgotten(t)))
        return "is committed after its caller was told of a refusal";
    return find_stale_read(w, t, last);
}

static void check_transfers(struct world *w)
{
    for (struct transfer *t; (t = w->wallets->changed) != NULL;) {
        w->wallets->changed = t->next_changed;
        t->changed = false;
        if (!wallets__is_stored(t)) {
            world_fail(w, "transfer %u of wallet/%s is in some of its rows, but not in all",
                       t->number, t->legs[0].wallet->id);
            continue;
        }
        const char *flaw = find_flaw(w, t);
        if (flaw != NULL && !wallets__excuses_transfer(w, t))
            world_fail(w, "transfer %u of wallet/%s %s", t->number, t->legs[0].wallet->id, flaw);
        w->stats.transactions++;
        w->stats.sequels += t->type == TRANSFER_REMINDER || t->type == TRANSFER_SEND;
    }
}

/* ---- rows ---- */

/* Reads the wallet's row after a request that has tried to write `sent`. NULL: after a failover. */
static void read_row(struct world *w, struct wallet *wallet, const struct store_row *sent)
{
    struct store_row row;
    arena_rewind(&w->wallets->scratch);
    if (!disk_load(w, &wallet->key, &w->wallets->scratch, &row))
        row = (struct store_row){0};
    if (sent != NULL && sent->epoch == wallet->epoch && sent->version == wallet->version &&
        name_text_hash(sent->state) != wallet->hash && !wallets__excuses_wallet(w, wallet))
        world_fail(w, "wallet/%s: two rows are version %" PRIu64 " of epoch %" PRIu64, wallet->id,
                   sent->version, sent->epoch);
    wallet->epoch = row.epoch;
    wallet->version = row.version;
    wallet->hash = name_text_hash(row.state);
    wallet->stored = wallet_unpack(processes_decode(w, wallet->key.kind, row.state));
    note_stored(w, wallets__step(w, wallet->stored.head));
    wallets__check_tables(w, wallet);
}

static void check_bank(struct world *w, const struct bank *bank)
{
    int64_t sum = 0;
    for (const struct wallet *wallet = bank->wallets; wallet < bank->wallets + WALLETS_N;
         wallet++) {
        const struct step *head = wallets__step(w, wallet->stored.head);
        sum += wallet->stored.balance;
        if ((wallet->tips_n != (head != NULL) || (head != NULL && head->continued)) &&
            !wallets__excuses_wallet(w, wallet))
            world_fail(w, "wallet/%s: the row with step %u forgets what was committed before",
                       wallet->id, wallet->stored.head);
    }
    if (sum != 0)
        world_fail(w, "the stored balances of era %" PRIu64 " add up to %" PRId64, bank->era, sum);
}

void wallets_committed(struct world *w, const struct store_request *r)
{
    struct wallet *wallet;
    size_t rows_n;
    bool written = false;
    for (size_t i = 0; r->op == STORE_LOAD && i < r->u.load.keys_n; i++) {
        if ((wallet = wallets__find(w, &r->u.load.keys[i])) != NULL)
            wallet->loaded_ns = w->now_ns;
    }
    const struct store_row *rows = disk_rows(r, &rows_n);
    for (size_t i = 0; i < rows_n; i++) {
        if ((wallet = wallets__find(w, &rows[i].key)) != NULL)
            read_row(w, wallet, &rows[i]);
        written |= wallet != NULL;
    }
    if (!written)
        return;
    check_transfers(w);
    for (const struct bank *bank = w->wallets->banks; bank != NULL; bank = bank->next)
        check_bank(w, bank);
}

void wallets_fail_over(struct world *w)
{
    for (struct bank *bank = w->wallets == NULL ? NULL : w->wallets->banks; bank;
         bank = bank->next) {
        for (struct wallet *wallet = bank->wallets; wallet < bank->wallets + WALLETS_N; wallet++)
            read_row(w, wallet, NULL);
        check_bank(w, bank);
    }
}
