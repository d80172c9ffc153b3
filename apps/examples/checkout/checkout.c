/* The order of ../saga/saga.c as a transaction. It takes goods from stock/ITEM and money from
 * bank/ACCOUNT in one commit, so it needs no stages, compensation or deadline. */
#include <string.h>

#include "checkout.pb-c.h"
#include "troupe/entity.h"

/* ---- stock and bank: ordinary methods ---- */

static enum troupe_outcome add(struct troupe_ctx *ctx, void *state, const void *request)
{
    Checkout__Store *store = state;
    const Checkout__AmountRequest *r = request;
    if (r->amount > UINT64_MAX - store->free)
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "the amount is too large");
    store->free += r->amount;
    troupe_reply_message(ctx, &store->base);
    return TROUPE_DURABLE;
}

static enum troupe_outcome take(struct troupe_ctx *ctx, void *state, const void *request)
{
    Checkout__Store *store = state;
    const Checkout__AmountRequest *r = request;
    if (r->amount > store->free)
        return troupe_fail(ctx, TROUPE_FAILED_PRECONDITION, "not enough is left");
    store->free -= r->amount;
    troupe_reply_message(ctx, &store->base);
    return TROUPE_DURABLE;
}

/* ---- order ---- */

static int also_take(struct troupe_ctx *ctx, const char *kind, const char *id, uint64_t amount)
{
    Checkout__AmountRequest r = CHECKOUT__AMOUNT_REQUEST__INIT;
    r.amount = amount;
    return troupe_also_message(ctx, kind, id, "take", &r.base);
}

static bool is_same(const Checkout__Order *a, const Checkout__Order *b)
{
    return strcmp(a->item, b->item) == 0 && strcmp(a->account, b->account) == 0 &&
           a->count == b->count && a->price == b->price;
}

/* Placing the same order again changes nothing. */
static enum troupe_outcome place(struct troupe_ctx *ctx, void *state, const void *request)
{
    Checkout__Order *order = state;
    const Checkout__Order *r = request;
    if (r->count == 0)
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "count must be at least 1");
    if (order->count > 0 && !is_same(order, r))
        return troupe_fail(ctx, TROUPE_ALREADY_EXISTS, "the id belongs to another order");
    if (order->count > 0) {
        troupe_reply_message(ctx, &order->base);
        return TROUPE_UNCHANGED;
    }
    if (also_take(ctx, "stock", r->item, r->count) != 0 ||
        also_take(ctx, "bank", r->account, r->price) != 0)
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "item and account must be valid ids");
    if (troupe_set_text(&order->item, r->item) != 0 ||
        troupe_set_text(&order->account, r->account) != 0)
        return troupe_crash(ctx, "out of memory");
    order->count = r->count;
    order->price = r->price;
    troupe_reply_message(ctx, &order->base);
    return TROUPE_DURABLE;
}

/* The requests name the account to charge, so users may call nothing. A back end needs $bypass. */
static const struct troupe_policy closed = {};

static const struct troupe_method order_methods[] = {
    {"place", &checkout__order__descriptor, &checkout__order__descriptor, TROUPE_METHOD_TRANSACTION,
     place},
};
static const struct troupe_kind order_kind = {.name = "order",
                                              .methods = order_methods,
                                              .methods_n = 1,
                                              .state = &checkout__order__descriptor,
                                              .state_is_message = true,
                                              .policy = &closed};

#define AMOUNT                                                                                     \
    &checkout__amount_request__descriptor, &checkout__store__descriptor,                           \
        TROUPE_METHOD_DURABLE | TROUPE_METHOD_CHECKS_FIRST
static const struct troupe_method store_methods[] = {{"add", AMOUNT, add}, {"take", AMOUNT, take}};
#define STORE(name_)                                                                               \
    {                                                                                              \
        .name = name_, .methods = store_methods, .methods_n = 2,                                   \
        .state = &checkout__store__descriptor, .state_is_message = true, .policy = &closed         \
    }
static const struct troupe_kind stock_kind = STORE("stock"), bank_kind = STORE("bank");

TROUPE_PLUGIN("checkout", "1", &order_kind, &stock_kind, &bank_kind)
