/* See combined.h. */
#include "tools/sim/mutants/combined.h"

#include "node/entities/dedup/archive_impl.h"
#include "node/entities/format/format.h"
#include "node/entities/rollback/savepoint.h"
#include "node/membership/links.h"
#include "node/tasks/tasks_impl.h"
#include "node/workers/entity/invocation.h"
#include "proto/peer_method.h"
#include "tools/sim/wrap.h"

static enum mutant is;

void mutant_combined_open(enum mutant mutant)
{
    is = mutant;
}

/* ---- callers ---- */

WRAP(bool, invocations__same_caller, (const struct message *a, const struct message *b))
{
    struct troupe_bytes of_a = message_relayed_behalf(a);
    if (is == MUTANT_BEHALF_SHARED && of_a.len > 0)
        return troupe_bytes_equal(of_a, message_relayed_behalf(b));
    return __real_invocations__same_caller(a, b);
}

/* ---- keys in entries ---- */

WRAP(int, archive_finish, (struct dedup * d))
{
    struct archive *a = d->archive;
    if (is == MUTANT_ARCHIVE_IGNORED && a->buckets != NULL)
        memset(a->buckets, 0, a->buckets_n * sizeof *a->buckets);
    return __real_archive_finish(d);
}

static int skip_chunk(void *data, struct troupe_bytes key, struct troupe_bytes value)
{
    (void)data, (void)key, (void)value;
    return 0;
}

WRAP(int, archive_write, (struct dedup * d, const struct archive_store *store))
{
    struct archive_store used = *store;
    if (is == MUTANT_ARCHIVE_UNWRITTEN && archive_stored_bytes(d) > archive_changed_bytes(d))
        used.put = skip_chunk;
    return __real_archive_write(d, &used);
}

/* ---- cuts ---- */

WRAP(void, relay_ask, (struct members * m, uint32_t via, struct runtime_peer_request *peer))
{
    if (is == MUTANT_PREPARE_UNRELAYED && peer->rpc.calls_n > 0 &&
        rpc_call_is_for_peer(peer->rpc.calls) &&
        peer_method_of(peer->rpc.calls) == PEER_METHOD_PREPARE)
        via = NODE_NONE;
    __real_relay_ask(m, via, peer);
}

/* ---- errors of C handlers ---- */

WRAP(int, savepoint_restore, (struct savepoint * s, struct troupe_ctx *ctx))
{
    bool is_of_callback = (s->parts & SAVEPOINT_RECORDED) == 0;
    if (is_of_callback && is == MUTANT_ERROR_KEEPS_STATE)
        s->parts &= ~(unsigned)SAVEPOINT_STATE;
    struct list kept;
    list_init(&kept);
    if (is_of_callback && is == MUTANT_ERROR_KEEPS_CASTS)
        list_splice(&kept, &ctx->letters);
    int rc = __real_savepoint_restore(s, ctx);
    list_splice(&ctx->letters, &kept);
    return rc;
}

/* ---- deleted entities ---- */

WRAP(unsigned, invocations__classes_of, (struct troupe_bytes effects))
{
    unsigned ignored = is == MUTANT_IDLE_REVIVES ? EFFECT_UNCHANGED : 0;
    return __real_invocations__classes_of(effects) & ~ignored;
}

/* ---- tasks ---- */

WRAP(bool, tasks__renew_locked, (struct entities * es, struct entity *e, struct message *m))
{
    return is != MUTANT_LOCK_STOPS_RENEWAL && __real_tasks__renew_locked(es, e, m);
}

WRAP(int, plans_roll_back, (struct plans * p))
{
    if (is == MUTANT_PLANS_NOT_UNDONE) {
        plans_unmark(p);
        return 0;
    }
    int rc = __real_plans_roll_back(p);
    if (is != MUTANT_ROLLBACK_RENEWS || rc != 0)
        return rc;
    for (struct plan_task *t = task_first(p); t != NULL; t = task_next(p, t)) {
        if (t->phase == TASK_RUNNING)
            tasks__schedule(t);
    }
    return 0;
}
