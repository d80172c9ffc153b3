/* The map of wallets, in runs with keepers and workers: a worker's state is JSON already. */
#include <inttypes.h>

#include "tools/sim/faults/disk.h"
#include "tools/sim/wallets/wallets_impl.h"

enum { JSON_BYTES_MAX = 256 };

void wallets__map(struct world *w)
{
    w->wallets->mapped = group_is_on(w, GROUP_KEEPERS) && group_is_on(w, GROUP_WORKERS);
    if (w->wallets->mapped)
        store_memory_map(w->store, wallet_kind.name, false, true);
}

const char *wallets_draw_refused(struct world *w)
{
    if (w->wallets == NULL || !w->wallets->mapped || !world_chance(w, 300))
        return NULL;
    struct wallet *wallet = &wallets__bank(w, w->era)->wallets[dice_below(&w->dice, WALLETS_N)];
    wallet->was_refused = true;
    return wallet->id;
}

/* The tables may lag behind an ordinary save, but only transactions change a balance. */
void wallets__check_tables(struct world *w, const struct wallet *wallet)
{
    char json[JSON_BYTES_MAX];
    struct wallet_state s = {0};
    if (!w->wallets->mapped)
        return;
    if (store_memory_get_rows(w->store, wallet_kind.name, wallet->id, json, sizeof json))
        s = wallet_unpack(script_decode(&w->wallets->scratch, troupe_bytes_of(json)));
    if (s.balance != wallet->stored.balance)
        world_fail(
            w, "wallet/%s: the balance is %" PRId64 " in its row, and %" PRId64 " in the tables",
            wallet->id, wallet->stored.balance, s.balance);
}
