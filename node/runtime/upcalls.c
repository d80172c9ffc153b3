/* Who hears of what, and in which order: the entries of upcalls.h, each at the parts that it
 * concerns. */
#include "node/runtime/runtime_impl.h"

static void fenced(void *node, uint32_t partition_id, bool uncertain)
{
    struct runtime *rt = node;
    claims_fenced(&rt->ownership_part, partition_id, uncertain);
}

static void evicted(void *node)
{
    life__evicted(node);
}

static void failed(void *node, int code, const char *text)
{
    life__fail(node, code, text);
}

static void escalated(void *node, const char *text)
{
    stop__give_up(node, TROUPE_EREJECTED, text);
}

static void failed_over(void *node)
{
    life__failed_over(node);
}

static void rechecked(void *node)
{
    life__rechecked(node);
}

static void member_gone(void *node, uint32_t who)
{
    struct runtime *rt = node;
    incoming_lost_giver(&rt->handoffs, who, UINT64_MAX);
    claims_owner_gone(&rt->ownership_part, who);
}

static void run_gone(void *node, uint32_t who, uint64_t generation)
{
    struct runtime *rt = node;
    incoming_lost_giver(&rt->handoffs, who, generation);
}

static void owner_heard(void *node, uint32_t partition_id, uint32_t who)
{
    struct runtime *rt = node;
    incoming_owner_heard(&rt->handoffs, partition_id, who);
}

static void confirmed(void *node, uint32_t partition_id)
{
    struct runtime *rt = node;
    handoff_confirmed(&rt->handoffs, partition_id);
}

static void claim_unsure(void *node)
{
    struct runtime *rt = node;
    incoming_claim_unsure(&rt->handoffs);
}

static void kinds_changed(void *node)
{
    struct runtime *rt = node;
    claims_kinds_changed(&rt->ownership_part);
}

static void asks(void *node, struct runtime_request *request)
{
    struct runtime *rt = node;
    request_accept(&rt->router, request);
}

static void must_wake(void *node, const struct store_key *key, uint64_t due_ms)
{
    struct runtime *rt = node;
    reminders_must_wake(&rt->reminders, key, due_ms);
}

void upcalls__init(struct runtime *rt)
{
    rt->upcalls = (struct upcalls){
        .fenced = fenced,
        .evicted = evicted,
        .failed = failed,
        .escalated = escalated,
        .failed_over = failed_over,
        .rechecked = rechecked,
        .member_gone = member_gone,
        .run_gone = run_gone,
        .owner_heard = owner_heard,
        .confirmed = confirmed,
        .claim_unsure = claim_unsure,
        .kinds_changed = kinds_changed,
        .asks = asks,
        .must_wake = must_wake,
        .node = rt,
    };
}
