/* An order takes goods from stock/ITEM and money from bank/ACCOUNT, or neither. Every message is
 * executed exactly once, however long its receiver is away (troupe_send). So nobody asks again, and
 * nobody remembers what it has done for whom. docs/guides/recipes.md tells what holds under which
 * fault.
 */
#include <stdlib.h>
#include <string.h>

#include "saga.pb-c.h"
#include "troupe/entity.h"

enum { DAY_MS = 24 * 3600 * 1000, WAITING_MAX = 50 };

/* ---- stock and bank ---- */

static enum troupe_outcome add(struct troupe_ctx *ctx, void *state, const void *request)
{
    Saga__Store *store = state;
    const Saga__AmountRequest *r = request;
    if (r->amount > UINT64_MAX - store->free)
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "amount: there is no room for so much");
    store->free += r->amount;
    return TROUPE_DURABLE;
}

static enum troupe_outcome take(struct troupe_ctx *ctx, void *state, const void *request)
{
    Saga__Store *store = state;
    const Saga__AmountRequest *r = request;
    Saga__TakenRequest answer = SAGA__TAKEN_REQUEST__INIT;
    answer.money = r->money;
    answer.refused = r->amount > store->free;
    if (troupe_send_message(ctx, "order", r->order, "taken", &answer.base, 0) != 0)
        return troupe_fail(ctx, TROUPE_UNAVAILABLE,
                           "too many replies are pending: try again later");
    store->free -= answer.refused ? 0 : r->amount;
    return TROUPE_DURABLE;
}

/* ---- order ---- */

/* `add` or `take` for the bank, or for the stock. */
static int send(struct troupe_ctx *ctx, const Saga__Order *order, const char *method, bool money)
{
    Saga__AmountRequest r = SAGA__AMOUNT_REQUEST__INIT;
    r.order = (char *)(uintptr_t)troupe_self_id_text(ctx);
    r.money = money;
    r.amount = money ? order->price : order->count;
    return troupe_send_message(ctx, money ? "bank" : "stock", money ? order->account : order->item,
                               method, &r.base, 0);
}

static enum troupe_outcome end(struct troupe_ctx *ctx, Saga__Order *order, Saga__Stage stage)
{
    size_t n = order->n_waiting;
    order->stage = stage;
    order->n_waiting = 0;
    while (n > 0)
        troupe_reply_message_to(ctx, order->waiting[--n], &order->base);
    troupe_remind_cancel(ctx, "deadline");
    return TROUPE_DURABLE;
}

/* The compensation: what was taken is given back. */
static enum troupe_outcome cancel(struct troupe_ctx *ctx, Saga__Order *order)
{
    if ((order->has_goods && send(ctx, order, "add", false) != 0) ||
        (order->has_money && send(ctx, order, "add", true) != 0))
        return troupe_crash(ctx, "out of memory"); /* what has led here comes again */
    order->has_goods = order->has_money = false;
    return end(ctx, order, SAGA__STAGE__CANCELLED);
}

/* Stock or bank have answered; when the order is cancelled already, too late. */
static enum troupe_outcome taken(struct troupe_ctx *ctx, void *state, const void *request)
{
    Saga__Order *order = state;
    const Saga__TakenRequest *r = request;
    *(r->money ? &order->has_money : &order->has_goods) = !r->refused;
    if (r->refused || order->stage == SAGA__STAGE__CANCELLED)
        return cancel(ctx, order);
    if (order->has_money)
        return end(ctx, order, SAGA__STAGE__CONFIRMED);
    return send(ctx, order, "take", true) == 0 ? TROUPE_DURABLE : cancel(ctx, order);
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *info)
{
    if (info->type == TROUPE_INFO_SENT) /* failing parks the message for an operator */
        return troupe_fail(ctx, info->status, "a step was rejected");
    return info->type == TROUPE_INFO_REMINDER ? cancel(ctx, state) : TROUPE_UNCHANGED;
}

/* The same order again, from a client that has heard nothing, only tells how it is going. */
static enum troupe_outcome place(struct troupe_ctx *ctx, void *state, const void *request)
{
    Saga__Order *order = state;
    const Saga__PlaceRequest *r = request;
    bool is_new = order->stage == SAGA__STAGE__NEW;
    if (*r->item == '\0' || *r->account == '\0' || r->count == 0)
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "an order has item, count and account");
    if (strlen(troupe_self_id_text(ctx)) != troupe_self_id(ctx).len) /* another would be answered */
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "an order's id has no zero byte");
    if (is_new) {
        if (troupe_set_text(&order->item, r->item) != 0 ||
            troupe_set_text(&order->account, r->account) != 0 ||
            troupe_remind(ctx, "deadline", troupe_now_ms(ctx) + DAY_MS, 0, TROUPE_CATCH_UP_ONCE,
                          troupe_bytes(NULL, 0)) != 0)
            return troupe_crash(ctx, "out of memory");
        order->count = r->count;
        order->price = r->price;
        order->stage = SAGA__STAGE__OPEN;
        if (send(ctx, order, "take", false) != 0) /* nobody can have that name */
            cancel(ctx, order);
    } else if (strcmp(order->item, r->item) != 0 || strcmp(order->account, r->account) != 0 ||
               order->count != r->count || order->price != r->price) {
        return troupe_fail(ctx, TROUPE_ALREADY_EXISTS, "the id belongs to another order");
    }
    troupe_reply_message(ctx, &order->base);
    return is_new ? TROUPE_DURABLE : TROUPE_UNCHANGED;
}

/* Answers when the order is confirmed or cancelled. */
static enum troupe_outcome wait(struct troupe_ctx *ctx, void *state, const void *request)
{
    Saga__Order *order = state;
    if (order->stage == SAGA__STAGE__NEW)
        return troupe_fail(ctx, TROUPE_NOT_FOUND, "there is no such order: place it");
    if (order->stage != SAGA__STAGE__OPEN) {
        troupe_reply_message(ctx, &order->base);
        return TROUPE_UNCHANGED;
    }
    uint64_t *waiting = realloc(order->waiting, WAITING_MAX * sizeof *waiting);
    if (waiting == NULL)
        return troupe_crash(ctx, "out of memory");
    order->waiting = waiting;
    if (order->n_waiting == WAITING_MAX) /* the oldest has given up by now, or asks again */
        memmove(waiting, waiting + 1, --order->n_waiting * sizeof *waiting);
    waiting[order->n_waiting++] = troupe_reply_later(ctx);
    return TROUPE_TRANSIENT;
}

/* The requests name the account to charge, so users may call nothing. A back end needs $bypass. */
static const struct troupe_policy closed = {};

#define MESSAGES(request) &saga__##request##__descriptor, &saga__order__descriptor
static const struct troupe_method order_methods[] = {
    {"place", MESSAGES(place_request), TROUPE_METHOD_DURABLE | TROUPE_METHOD_CHECKS_FIRST, place},
    {"wait", MESSAGES(nothing), TROUPE_METHOD_NO_IDS, wait},
    {"taken", MESSAGES(taken_request), TROUPE_METHOD_DURABLE | TROUPE_METHOD_CHECKS_FIRST, taken},
};
static const struct troupe_kind order_kind = {.name = "order",
                                              .methods = order_methods,
                                              .methods_n = 3,
                                              .state = &saga__order__descriptor,
                                              .state_is_message = true,
                                              .policy = &closed,
                                              .info = info};

#define AMOUNT                                                                                     \
    &saga__amount_request__descriptor, &saga__nothing__descriptor,                                 \
        TROUPE_METHOD_DURABLE | TROUPE_METHOD_CHECKS_FIRST
static const struct troupe_method store_methods[] = {{"add", AMOUNT, add}, {"take", AMOUNT, take}};
#define STORE(name_)                                                                               \
    {                                                                                              \
        .name = name_, .methods = store_methods, .methods_n = 2,                                   \
        .state = &saga__store__descriptor, .state_is_message = true, .policy = &closed             \
    }
static const struct troupe_kind stock_kind = STORE("stock"), bank_kind = STORE("bank");

TROUPE_PLUGIN("saga", "1", &order_kind, &stock_kind, &bank_kind)
