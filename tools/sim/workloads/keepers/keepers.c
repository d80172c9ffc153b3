/* See keepers.h: the beginning, and what must be true at the end. */
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/workloads/keepers/keepers_impl.h"

enum {
    STEP_MS = 20,
    LOOK_MS = 250,
    REST_MS = 15000, /* for questions, their late copies and transactions to end */
    /* Refused rows, and messages, are tried again after five minutes at the latest. */
    SETTLE_MS = STORE_BEHIND_RETRY_MS_MAX + 100000,
};

void keepers_open(struct world *w)
{
    if (!group_is_on(w, GROUP_KEEPERS))
        return;
    w->keepers = calloc(1, sizeof *w->keepers);
    INVARIANT(w->keepers != NULL);
    keepers__start_application(w);
    keepers__start_askers(w);
}

void keepers_close(struct world *w)
{
    if (w->keepers == NULL)
        return;
    for (uint32_t i = 0; i < w->keepers->records_n; i++)
        free(w->keepers->records[i]);
    free(w->keepers->records);
    free(w->keepers);
}

static void pass_time(struct world *w, uint64_t ms)
{
    world_run(w, w->now_ns + ms * WORLD_MS);
    faults_restart(w);
}

/* Returns whether the question is answered as wanted. */
static bool ask(struct world *w, enum ask what, struct record *r)
{
    struct asker *a = &w->keepers->askers[0];
    keepers__ask(a, what, r);
    while (!w->failed && a->now.asker != NULL)
        pass_time(w, STEP_MS);
    return a->agreed;
}

/* Returns what is not as it must be at rest, or NULL. */
typedef const char *(*lack_cb)(struct world *w, struct record *r);

static const char *lack_of_agreement(struct world *w, struct record *r)
{
    struct shelf rows;
    if (keepers__missing(w, r, true) != 0)
        return "an acknowledged token is missing";
    keepers__rows(w, r, &rows);
    if (rows.n != r->truth.n ||
        memcmp(rows.tokens, r->truth.tokens, rows.n * sizeof rows.tokens[0]) != 0)
        return "its rows differ from its saved state";
    return ask(w, ASK_READ, r) ? NULL : "a read differs from its rows";
}

static const char *lack_of_take(struct world *w, struct record *r)
{
    if (!ask(w, ASK_TAKE, r) || !r->troupe)
        return "it cannot be taken";
    if (keepers__write(w, r))
        return "it is taken, and the application may write";
    return ask(w, ASK_PUT, r) ? NULL : "it is taken, and cannot be changed by a call";
}

static const char *lack_of_give_back(struct world *w, struct record *r)
{
    if (!ask(w, ASK_GIVE_BACK, r) || r->troupe)
        return "it cannot be given back";
    return keepers__write(w, r) ? NULL : "it is given back, and the application may not write";
}

static void await(struct world *w, struct record *r, lack_cb lack)
{
    uint64_t end_ns = w->now_ns + SETTLE_MS * WORLD_MS;
    for (const char *what; !w->failed && (what = lack(w, r)) != NULL; pass_time(w, LOOK_MS)) {
        if (w->now_ns >= end_ns)
            world_fail(w, "shelf/%s, which %s: all is calm for %d s, and %s", r->id,
                       r->troupe ? "Troupe keeps" : "the tables keep", SETTLE_MS / 1000, what);
    }
}

/* Acts as `troupe outbox shelf/ID --retry`, only where an injected fault may have parked a message.
 */
static void retry_parked(struct world *w)
{
    for (uint32_t i = 0; i < w->keepers->records_n; i++) {
        const struct record *r = w->keepers->records[i];
        struct rpc_call call = {.kind = r->key.kind,
                                .id = r->key.id,
                                .method = troupe_bytes_of("$plans"),
                                .payload =
                                    troupe_bytes_of("\x10\x01\x18\x01")}; /* messages, retry */
        struct rpc_request rpc = {.calls = &call, .calls_n = 1, .timeout_ms = LOOK_MS};
        if (r->parked.n > 0)
            ports_ask(w, w->owners[r->key.partition_id].node, &rpc, ports_ignore, NULL, 0);
    }
}

void keepers_settle(struct world *w)
{
    struct keepers *k = w->keepers;
    if (k == NULL || w->failed)
        return;
    k->rest = true;
    store_memory_refuse(w->store, NULL); /* a failover may have brought a refusal back */
    for (uint32_t ms = 0; ms < REST_MS; ms += LOOK_MS) {
        retry_parked(w);
        pass_time(w, LOOK_MS);
    }
    for (uint32_t i = 0; i < k->records_n; i++)
        await(w, k->records[i], lack_of_agreement);
    for (uint32_t i = 0; i < k->records_n && !w->failed; i++) {
        struct record *r = k->records[i];
        await(w, r, keepers__write(w, r) ? lack_of_take : lack_of_give_back);
    }
    for (uint32_t i = 0; i < k->records_n; i++)
        await(w, k->records[i], lack_of_agreement);
}
