/* Sets the workload up, and ends it. See README.md. */
#include <stdlib.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/kinds.h"
#include "tools/sim/promises.h"
#include "tools/sim/wallets/wallets_impl.h"
#include "tools/sim/workers/processes.h"

enum {
    THINK_MS_MIN = 30,
    QUIESCE_MS = 2500, /* after an upheaval, before the cluster counts as steady */
    STEADY_MS = 1500,
    CALM_MS_MAX = 12000,
    SETTLE_S = 90, /* failed sends and reminders are retried with growing delays */
    LOOK_MS = 100,
};

static struct world *the_world;

struct world *wallets__world(void)
{
    return the_world;
}

struct bank *wallets__bank(struct world *w, uint64_t era)
{
    struct wallets *ws = w->wallets;
    struct bank *bank = ws->banks;
    while (bank != NULL && bank->era != era)
        bank = bank->next;
    if (bank != NULL)
        return bank;
    bank = arena_calloc(&ws->scenario, 1, sizeof *bank);
    INVARIANT(bank != NULL);
    bank->era = era;
    bank->next = ws->banks;
    ws->banks = bank;
    for (uint32_t i = 0; i < WALLETS_N; i++) {
        struct wallet *wallet = &bank->wallets[i];
        *wallet = (struct wallet){.bank = bank, .index = i};
        /* promises.c expects crashes of entities whose ID begins with "s". */
        snprintf(wallet->id, sizeof wallet->id, "%.15s",
                 era_id(i < WALLETS_SOLID ? "w" : "sw", ws->first_number + i, era).text);
        struct store_key *key = &wallet->key;
        key->kind = troupe_bytes_of(wallet_kind.name);
        key->id = troupe_bytes_of(wallet->id);
        key->partition_id = name_partition(name_hash(key->kind, key->id), PARTITION_BITS);
    }
    return bank;
}

struct wallet *wallets__find(const struct world *w, const struct store_key *key)
{
    if (w->wallets == NULL || !troupe_bytes_equal(key->kind, troupe_bytes_of(wallet_kind.name)))
        return NULL;
    for (struct bank *bank = w->wallets->banks; bank != NULL; bank = bank->next) {
        for (struct wallet *wallet = bank->wallets; wallet < bank->wallets + WALLETS_N; wallet++) {
            if (troupe_bytes_equal(wallet->key.id, key->id))
                return wallet;
        }
    }
    return NULL;
}

const char *wallets_draw_target(struct world *w, uint32_t *partition_id)
{
    const struct wallet *wallet =
        &wallets__bank(w, w->era)->wallets[dice_below(&w->dice, WALLETS_N)];
    *partition_id = wallet->key.partition_id;
    return wallet->id;
}

void *wallets__add(struct world *w, struct numbered *list, size_t bytes, uint32_t *number)
{
    if (++list->n >= list->room) {
        list->room = 2 * list->n;
        list->all = realloc(list->all, list->room * sizeof(void *));
        INVARIANT(list->all != NULL);
    }
    *number = list->n;
    list->all[list->n] = arena_calloc(&w->wallets->scenario, 1, bytes);
    INVARIANT(list->all[list->n] != NULL);
    return list->all[list->n];
}

struct step *wallets__step(const struct world *w, uint32_t number)
{
    INVARIANT(number <= w->wallets->steps.n);
    return number == 0 ? NULL : w->wallets->steps.all[number];
}

bool wallets__excuses_transfer(struct world *w, const struct transfer *t)
{
    return excuse_if(w, EXCUSE_TRANSACTIONS, t->timeline != w->timeline);
}

bool wallets__excuses_wallet(struct world *w, const struct wallet *wallet)
{
    return excuse_if(w, EXCUSE_TRANSACTIONS, wallet->bank->era != w->timeline);
}

/* Returns whether an earlier fault still has effects, or had them since the last look. */
static bool is_troubled(const struct world *w)
{
    uint64_t since_ns = w->now_ns - LOOK_MS * WORLD_MS;
    for (const struct node *n = w->nodes; n < w->nodes + w->nodes_n; n++) {
        if (!n->is_twin &&
            (n->run == NULL || n->run->stopping || n->requests_held_until_ns >= since_ns ||
             disk_prompt_since(n->run) >= since_ns))
            return true;
    }
    return processes_withhold_an_answer(w) || w->stray_request_ns >= since_ns ||
           (w->promises != NULL && w->promises->rows_locked);
}

bool wallets__is_steady(struct world *w, uint64_t since_ns)
{
    struct wallets *ws = w->wallets;
    const struct world_stats *s = &w->stats;
    uint64_t upheavals = s->starts + s->crashes + s->claims + s->transfers;
    if (ws->calm_ns == 0 || upheavals != ws->upheavals || is_troubled(w))
        ws->steady_ns = w->now_ns + QUIESCE_MS * WORLD_MS;
    ws->upheavals = upheavals;
    return ws->steady_ns <= since_ns;
}

/* ---- the end ---- */

static void pass_time(struct world *w)
{
    world_run(w, w->now_ns + LOOK_MS * WORLD_MS);
    faults_restart(w);
    wallets__is_steady(w, w->now_ns);
}

static bool is_due(struct world *w, const struct transfer *t, const struct leg *leg)
{
    const struct transfer *sequel = leg->sequel;
    if (sequel == NULL || leg->stored == NULL || wallets__is_stored(sequel))
        return false;
    for (const struct leg *l = sequel->legs; l < sequel->legs + sequel->legs_n; l++) {
        if ((l->end != LEG_AGREES || l->wallet->was_refused) && sequel->type == TRANSFER_SEND)
            return false;
    }
    return !wallets__excuses_transfer(w, t);
}

/* Returns what has not come to rest yet, or NULL. */
static const char *find_unsettled(struct world *w)
{
    struct wallets *ws = w->wallets;
    for (const struct wallet_client *c = ws->clients; c < ws->clients + WALLET_CLIENTS; c++) {
        if (c->transfer != NULL)
            return arena_printf(&ws->scratch, "transfer %u has no answer", c->transfer->number);
    }
    for (uint32_t i = 1; i <= ws->transfers.n; i++) {
        const struct transfer *t = ws->transfers.all[i];
        for (const struct leg *leg = t->legs; leg < t->legs + t->legs_n; leg++) {
            if (is_due(w, t, leg))
                return arena_printf(&ws->scratch, "the %s of transfer %u has not taken effect",
                                    leg->sequel->type == TRANSFER_SEND ? "send" : "reminder", i);
        }
    }
    return wallets__has_locks(w) ? "a node has a lock or a waiting transaction" : NULL;
}

static void await_rest(struct world *w)
{
    uint64_t end_ns = w->now_ns + SETTLE_S * WORLD_S;
    for (const char *why; !w->failed && (why = find_unsettled(w)) != NULL; pass_time(w)) {
        if (w->now_ns >= end_ns)
            world_fail(w, "%d s after all was calm, %s", SETTLE_S, why);
    }
}

void wallets_settle(struct world *w)
{
    struct wallets *ws = w->wallets;
    if (ws == NULL)
        return;
    wallets__is_steady(w, w->now_ns);
    ws->calm_ns = w->now_ns;
    while (!w->failed && w->now_ns < ws->calm_ns + CALM_MS_MAX * WORLD_MS &&
           w->now_ns < ws->steady_ns + STEADY_MS * WORLD_MS)
        pass_time(w);
    ws->rest = true;
    await_rest(w);
    struct bank *bank = wallets__bank(w, w->era);
    for (size_t i = 0; i < WALLETS_SOLID; i++)
        wallets__begin(&ws->clients[i], wallets__look(w, &bank->wallets[i]));
    await_rest(w);
}

_Static_assert(WALLET_CLIENTS >= WALLETS_SOLID,
               "each solid wallet needs a client for its last read");

/* ---- setup ---- */

void wallets_configure(struct world *w, struct runtime_config *config)
{
    if (w->wallets != NULL)
        sim_kinds_add(&w->wallets->scenario, config, &wallet_kind);
}

void wallets_open(struct world *w)
{
    if (!group_is_on(w, GROUP_TRANSACTIONS))
        return;
    struct wallets *ws = w->wallets = calloc(1, sizeof *ws);
    INVARIANT(ws != NULL);
    the_world = w;
    arena_init(&ws->scenario, 64 << 10, 0);
    arena_init(&ws->scratch, 16 << 10, 0);
    ws->think_ms = (uint32_t)THINK_MS_MIN << dice_below(&w->dice, 4);
    ws->hot_per_mille = (uint32_t)dice_below(&w->dice, 700);
    ws->first_number = 100 + (uint32_t)dice_below(&w->dice, 800);
    wallets__map(w);
    wallets__start_clients(w);
    wallets__watch_locks(w, NULL);
}

void wallets_close(struct world *w)
{
    if (w->wallets == NULL)
        return;
    the_world = NULL;
    arena_close(&w->wallets->scenario);
    arena_close(&w->wallets->scratch);
    free(w->wallets->transfers.all);
    free(w->wallets->steps.all);
    free(w->wallets);
}
