/* See fresh.h. Unsaved changes travel with their partition, so a round counts only if the nodes
 * have had all partitions between them, and each the same ones from its first answer to its last.
 */
#include "tools/cli/data/fresh.h"

#include <stdlib.h>

#include "inventory.pb-c.h"
#include "tools/cli/common/duration.h"
#include "tools/cli/common/now.h"

enum { PAUSE_MS_MIN = 2, PAUSE_MS_MAX = 100 };

enum round { ROUND_SAVED, ROUND_AGAIN, ROUND_FAILED };

struct fresh {
    struct troupe_client *client;
    uint32_t timeout_ms;
    uint64_t until_ms, pause_ms;
    struct view *why;
};

/* Pauses, for longer each time. False: the time is over. */
static bool may_wait(struct fresh *f, const char *who, const char *what)
{
    char time[DURATION_TEXT_BYTES];
    if (now_ms() < f->until_ms) {
        pause_ms(f->pause_ms);
        f->pause_ms = 2 * f->pause_ms < PAUSE_MS_MAX ? 2 * f->pause_ms : PAUSE_MS_MAX;
        return true;
    }
    *f->why = (struct view){.code = TROUPE_DEADLINE_EXCEEDED, .answered = true};
    snprintf(f->why->message, sizeof f->why->message,
             "changes are still unsaved after %s (--timeout): %.80s %s. See `troupe status`",
             duration_text(f->timeout_ms, time), who, what);
    return false;
}

static bool ask(struct fresh *f, const char *node, uint64_t since, Troupe__Rpc__PersistAll *told)
{
    Troupe__Rpc__PersistAllRequest request = TROUPE__RPC__PERSIST_ALL_REQUEST__INIT;
    request.since = since;
    Troupe__Rpc__PersistAll *answer = (Troupe__Rpc__PersistAll *)(void *)view_call_node(
        f->client, node, "persist_all", &request.base, &troupe__rpc__persist_all__descriptor,
        f->timeout_ms, f->why);
    if (answer == NULL)
        return false;
    *told = *answer; /* numbers only */
    troupe__rpc__persist_all__free_unpacked(answer, NULL);
    return true;
}

static enum round await(struct fresh *f, const char *node, const Troupe__Rpc__PersistAll *first)
{
    Troupe__Rpc__PersistAll last;
    for (;;) {
        if (!ask(f, node, first->since, &last))
            return ROUND_FAILED;
        if (last.partitions != first->partitions || last.epochs != first->epochs)
            return ROUND_AGAIN;
        if (last.saved)
            return ROUND_SAVED;
        if (!may_wait(f, node, "still has changes"))
            return ROUND_FAILED;
    }
}

/* All nodes begin before the first one is waited for. */
static enum round run_round(struct fresh *f, const Troupe__Rpc__Members *all,
                            Troupe__Rpc__PersistAll *firsts)
{
    enum round round = ROUND_SAVED;
    uint64_t partitions = 0;
    for (size_t i = 0; i < all->n_members; i++) {
        if (!view_is_gone(all->members[i]) && !ask(f, all->members[i]->name, 0, &firsts[i]))
            return ROUND_FAILED;
        partitions += firsts[i].partitions;
    }
    for (size_t i = 0; i < all->n_members && round == ROUND_SAVED; i++)
        if (firsts[i].partitions > 0)
            round = await(f, all->members[i]->name, &firsts[i]);
    return round == ROUND_SAVED && partitions != all->partitions ? ROUND_AGAIN : round;
}

static enum round try_once(struct fresh *f)
{
    Troupe__Rpc__Members *all = (Troupe__Rpc__Members *)(void *)view_call(
        f->client, "members", NULL, &troupe__rpc__members__descriptor, f->timeout_ms, f->why);
    if (all == NULL)
        return ROUND_FAILED;
    Troupe__Rpc__PersistAll *firsts = calloc(all->n_members + 1, sizeof *firsts);
    enum round round = firsts == NULL ? ROUND_AGAIN : run_round(f, all, firsts);
    free(firsts);
    troupe__rpc__members__free_unpacked(all, NULL);
    bool node_is_away = f->why->code == TROUPE_UNAVAILABLE && f->why->answered;
    return round == ROUND_FAILED && node_is_away && now_ms() < f->until_ms ? ROUND_AGAIN : round;
}

bool fresh_save(struct troupe_client *client, uint32_t timeout_ms, struct view *why)
{
    struct fresh f = {client, timeout_ms, now_ms() + timeout_ms, PAUSE_MS_MIN, why};
    for (;;) {
        enum round round = try_once(&f);
        if (round != ROUND_AGAIN)
            return round == ROUND_SAVED;
        if (!may_wait(&f, "partitions", "are moving, or their node does not answer"))
            return false;
    }
}
