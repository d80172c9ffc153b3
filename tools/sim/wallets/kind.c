/* The wallet as a kind in C. */
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "tools/sim/wallets/wallets_impl.h"

enum { RESTARTS_MAX = 1000 }; /* crashes are frequent, and must not lead to quarantine */

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)is_new;
    struct wallet_state *s = *state = malloc(sizeof *s);
    INVARIANT(s != NULL);
    *s = wallet_unpack(saved);
    /* This fails after a move or a rollback, which must bring the timers along. */
    for (size_t i = 0; i < WALLET_TIMERS; i++) {
        if (s->timers[i] != 0)
            (void)troupe_timer_set_named(ctx, wallet_timer_names[i], 0,
                                         troupe_bytes(&s->timers[i], sizeof s->timers[i]));
    }
    if (wallet_listens(troupe_self_id_text(ctx)))
        (void)troupe_subscribe(ctx, WALLET_TOPIC);
    return 0;
}

static struct troupe_bytes payload_of(const struct wallet_call *call)
{
    return troupe_bytes(&call->request, sizeof call->request);
}

static int use_table(struct troupe_ctx *ctx, const struct wallet_acts *a, const char *value)
{
    int rc = 0;
    if ((a->extras & EXTRA_READ) != 0)
        rc = troupe_entry_get(ctx, WALLET_TABLE, troupe_bytes_of(WALLET_KEY), 0);
    if (rc == 0 && (a->extras & EXTRA_PUT) != 0)
        rc = troupe_entry_put(ctx, WALLET_TABLE, troupe_bytes_of(WALLET_KEY),
                              troupe_bytes_of(value));
    return rc;
}

static int act(struct troupe_ctx *ctx, const struct wallet_acts *a)
{
    struct troupe_bytes step = troupe_bytes(&a->reply.step, sizeof a->reply.step);
    char number[16];
    snprintf(number, sizeof number, "%u", a->reply.step);
    int rc = use_table(ctx, a, number);
    for (const struct wallet_call *c = a->also; rc == 0 && c < a->also + a->also_n; c++)
        rc = troupe_also(ctx, "wallet", troupe_bytes_of(c->id), c->method, payload_of(c));
    if (rc == 0 && a->send.id != NULL)
        rc = troupe_send(ctx, "wallet", troupe_bytes_of(a->send.id), a->send.method,
                         payload_of(&a->send), 0);
    if (rc == 0 && a->reminder.id != NULL)
        rc = troupe_remind(ctx, number, troupe_now_ms(ctx) + a->delay_ms, 0, TROUPE_CATCH_UP_ONCE,
                           payload_of(&a->reminder));
    if (rc == 0 && (a->extras & EXTRA_TIMER) != 0)
        rc = troupe_timer_set_named(ctx, wallet_timer_names[a->timer], a->delay_ms, step);
    if (rc == 0 && (a->extras & EXTRA_CAST) != 0)
        rc = troupe_cast(ctx, "wallet", troupe_bytes_of(a->listener), "hear", step);
    if (rc == 0 && (a->extras & EXTRA_PUBLISH) != 0)
        rc = troupe_publish(ctx, WALLET_TOPIC, step);
    if (rc == 0 && (a->extras & EXTRA_VIEW) != 0)
        rc = troupe_view_set(ctx, step);
    return rc;
}

static enum troupe_outcome run(struct troupe_ctx *ctx, struct wallet_state *kept,
                               struct troupe_bytes request)
{
    struct wallet_state s = *kept;
    struct wallet_acts a = wallet_run(&s, request);
    int rc = act(ctx, &a);
    if (rc == TROUPE_EVERSION)
        return troupe_fail(ctx, TROUPE_UNAVAILABLE, "%s", troupe_error_text(rc));
    if (rc != 0)
        world_fail(wallets__world(), "wallet/%s: an effect of step %u fails: %s",
                   troupe_self_id_text(ctx), a.reply.step, troupe_error_text(rc));
    *kept = s;
    if (a.outcome == WALLET_CRASHED)
        return troupe_crash(ctx, "crashed on request");
    if (a.outcome == WALLET_REFUSED)
        return troupe_fail(ctx, TROUPE_ALREADY_EXISTS, WALLET_REFUSAL "%u", a.reply.step);
    troupe_reply(ctx, troupe_bytes(&a.reply, sizeof a.reply));
    if (a.outcome != WALLET_CHANGED)
        return a.outcome == WALLET_DELETED ? TROUPE_DELETE : TROUPE_UNCHANGED;
    return TROUPE_DIRTY | ((a.extras & EXTRA_STOP) != 0 ? TROUPE_STOP : 0);
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    if (method != WALLET_HEAR)
        return run(ctx, state, payload);
    wallet_take_cast(payload);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome take_info(struct troupe_ctx *ctx, void *state,
                                     const struct troupe_info *info)
{
    const char *id = troupe_self_id_text(ctx);
    if (info->type == TROUPE_INFO_REMINDER)
        return run(ctx, state, info->payload);
    if (info->type == TROUPE_INFO_TIMER) {
        wallet_take_timer(id, state, info->name, info->payload);
        return TROUPE_DIRTY;
    }
    if (info->type == TROUPE_INFO_EVENT)
        wallet_take_event(info->payload);
    if (info->type == TROUPE_INFO_ENTRIES && info->status == TROUPE_OK)
        wallet_take_entry(id, state,
                          info->entries_n > 0 ? info->entries[0].value : troupe_bytes(NULL, 0));
    return TROUPE_UNCHANGED;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx;
    uint8_t *room = troupe_buffer_add(out, sizeof(struct wallet_state));
    if (room == NULL)
        return -1;
    memcpy(room, state, sizeof(struct wallet_state));
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx;
    (void)reason;
    free(state);
}

#define METHODS(pay_flags)                                                                         \
    (const struct troupe_method[WALLET_METHODS])                                                   \
    {                                                                                              \
        [WALLET_LOOK] = {.name = "look", .flags = TROUPE_METHOD_READ},                             \
        [WALLET_MOVE] = {.name = "move"},                                                          \
        [WALLET_LEAD] = {.name = "lead",                                                           \
                         .flags = TROUPE_METHOD_TRANSACTION | TROUPE_METHOD_DURABLE},              \
        [WALLET_PAY] = {.name = "pay", .flags = (pay_flags)},                                      \
        [WALLET_HEAR] = {.name = "hear", .flags = TROUPE_METHOD_READ},                             \
    }

static const struct troupe_collection table = {.name = WALLET_TABLE};

const struct troupe_kind wallet_kind = {
    .name = "wallet",
    .methods = METHODS(TROUPE_METHOD_TRANSACTION),
    .methods_n = WALLET_METHODS,
    .options = {.idle_timeout_ms = 1000, .persist_interval_ms = 2000, .max_restarts = RESTARTS_MAX},
    .start = start,
    .call = call,
    .info = take_info,
    .save = save,
    .stop = stop,
    .collections = &table,
    .collections_n = 1,
    .reminders_are_transactions = true,
};

const struct troupe_kind wallet_script_kind = {
    .name = "wallet",
    .methods = METHODS(0),
    .methods_n = WALLET_METHODS,
    .options = {.idle_timeout_ms = 1000, .persist_interval_ms = 2000},
    .collections = &table,
    .collections_n = 1,
};
