/* A state has a limit, and a call that would take it beyond that is refused at once, with the state
 * as before: after a commit that cannot be made it would be too late, for the caller of a dirty
 * call has its answer by then.
 *
 * To know a state's size it must be written, which is too much for each call. So it is known from
 * the last time, and what calls have brought since is added, if that is much. Only a call that may
 * exceed the limit by this measure runs between two looks at the state. A handler that makes much
 * out of little is detected when its state is saved (persist/save.c). */
#include "node/entities/run/limit.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/entities/rollback/savepoint.h"

enum { TOLD_S = 60 }; /* of each kind, that long at least between two lines in the log */

/* Logs once for each kind. `troupe dev` shows the line. */
static void advise(struct entities *es, const struct entity *e, struct kind *k)
{
    char size[LOG_NUMBER_BYTES];
    k->advised = true;
    log_add(es->fx, RUNTIME_INFO, "a state has grown past 10 KB: consider a table or log", "entity",
            entity__name(es, e), "bytes", log_number(size, e->state_bytes), NULL);
}

void limit__saved(struct entities *es, struct entity *e, size_t bytes)
{
    struct kind *k = &es->kinds->all[e->kind];
    uint64_t now = es->fx->now.mono_ns;
    char size[24], limit[24];
    e->state_bytes = (uint32_t)bytes;
    e->large = bytes >= STATE_LARGE_BYTES;
    if (bytes <= STATE_ADVISED_BYTES_MAX)
        return;
    if (!k->advised)
        advise(es, e, k);
    if (!e->large || (k->large_told_ns != 0 && now - k->large_told_ns < TOLD_S * NS_PER_S))
        return;
    k->large_told_ns = now;
    snprintf(size, sizeof size, "%zu", bytes);
    snprintf(limit, sizeof limit, "%u", es->self->config.state_bytes_max);
    log_add(es->fx, RUNTIME_WARN,
            "an entity's state is large: every save writes all of it, and calls that exceed the "
            "limit are rejected",
            "entity", entity__name(es, e), "bytes", size, "limit", limit, NULL);
}

bool limit__may_exceed(const struct entities *es, struct entity *e, size_t payload_bytes)
{
    uint64_t bytes = e->state_bytes + (uint64_t)payload_bytes;
    e->state_bytes = bytes > UINT32_MAX ? UINT32_MAX : (uint32_t)bytes;
    return bytes > es->self->config.state_bytes_max;
}

int limit__run(struct troupe_ctx *ctx, struct message *m, struct troupe_bytes payload,
               limit_run_cb run)
{
    struct entities *es = ctx->es;
    struct entity *e = ctx->e;
    struct troupe_bytes after;
    struct savepoint before;
    if (savepoint_take(&before, ctx, SAVEPOINT_EFFECTS | SAVEPOINT_STATE) != 0)
        return TROUPE_CRASH;
    int outcome = run(ctx, m, payload);
    bool changed = outcome > TROUPE_UNCHANGED && (outcome & ~TROUPE_STOP) != TROUPE_DELETE;
    int rc =
        changed ? context__capture(es, e, &before.arena, &after, ctx->crash, sizeof ctx->crash) : 0;
    e->state_bytes = (uint32_t)(changed && rc == 0 ? after.len : before.state.len);
    if (rc == TROUPE_ELIMIT) {
        ctx->crash[0] = '\0';
        outcome = savepoint_restore(&before, ctx) == 0 ? TROUPE_UNCHANGED : TROUPE_CRASH;
        ctx->payload = troupe_bytes(NULL, 0);
        context__decline(ctx, TROUPE_RESOURCE_EXHAUSTED,
                         "the state of the entity would be larger than %u bytes: keep data that "
                         "grows in a table or log",
                         es->self->config.state_bytes_max);
    } else if (rc != 0) {
        outcome = TROUPE_CRASH;
    }
    savepoint_release(&before);
    return outcome;
}

/* ---- messages ---- */

/* The sender is told; the log, too, for who knows whether the sender listens. */
bool limit__has_room(struct troupe_ctx *ctx, uint8_t kind)
{
    struct entities *es = ctx->es;
    uint64_t now_ns = es->fx->now.mono_ns;
    if (letters_have_room(es->calls, kind))
        return true;
    if (es->full_told_ns == 0 || now_ns - es->full_told_ns > FULL_TOLD_MS * NS_PER_MS) {
        es->full_told_ns = now_ns;
        log_add(es->fx, RUNTIME_WARN,
                "entities send messages faster than they are executed; rejecting new messages",
                "entity", entity__name(es, ctx->e), "to",
                kind == KIND_TOPIC ? "topics" : es->kinds->all[kind].def->name, NULL);
    }
    return false;
}
