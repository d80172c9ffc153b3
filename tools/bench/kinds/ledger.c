/* The kinds of the benchmark `transactions`. They have the names and messages of
 * apps/examples/saga, so the same load runs on both, but an order is one transaction here. */
#include <stdio.h>
#include <string.h>

#include "saga.pb-c.h"
#include "troupe/entity.h"

/* ---- stock and bank ---- */

static enum troupe_outcome add(struct troupe_ctx *ctx, void *state, const void *request)
{
    Saga__Store *store = state;
    const Saga__AmountRequest *r = request;
    if (r->amount > UINT64_MAX - store->free)
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "the amount is too large");
    store->free += r->amount;
    return TROUPE_DURABLE;
}

static enum troupe_outcome take(struct troupe_ctx *ctx, void *state, const void *request)
{
    Saga__Store *store = state;
    const Saga__AmountRequest *r = request;
    if (r->amount > store->free)
        return troupe_fail(ctx, TROUPE_FAILED_PRECONDITION, "not enough is left");
    store->free -= r->amount;
    return TROUPE_DURABLE;
}

static int also_amount(struct troupe_ctx *ctx, const char *kind, const char *id, const char *method,
                       uint64_t amount)
{
    Saga__AmountRequest r = SAGA__AMOUNT_REQUEST__INIT;
    r.amount = amount;
    return troupe_also_message(ctx, kind, id, method, &r.base);
}

/* Handles `transfer`, which pays 1 to each account in the payload, an array of uint32_t. */
static enum troupe_outcome transfer(struct troupe_ctx *ctx, void *state, size_t method,
                                    struct troupe_bytes payload)
{
    Saga__AmountRequest total = SAGA__AMOUNT_REQUEST__INIT;
    uint32_t number;
    for (size_t at = 0; at + sizeof number <= payload.len; at += sizeof number) {
        char id[16];
        memcpy(&number, (const char *)payload.data + at, sizeof number);
        snprintf(id, sizeof id, "%u", number);
        if (also_amount(ctx, "bank", id, "add", 1) != 0)
            return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "cannot add an account");
        total.amount++;
    }
    return take(ctx, state, &total);
}

/* ---- order ---- */

static enum troupe_outcome place(struct troupe_ctx *ctx, void *state, const void *request)
{
    Saga__Order *order = state;
    const Saga__PlaceRequest *r = request;
    if (order->stage != SAGA__STAGE__NEW)
        return troupe_fail(ctx, TROUPE_ALREADY_EXISTS, "the order was already placed");
    if (also_amount(ctx, "stock", r->item, "take", r->count) != 0 ||
        also_amount(ctx, "bank", r->account, "take", r->price) != 0)
        return troupe_fail(ctx, TROUPE_INVALID_ARGUMENT, "invalid item or account");
    if (troupe_set_text(&order->item, r->item) != 0 ||
        troupe_set_text(&order->account, r->account) != 0)
        return troupe_crash(ctx, "out of memory");
    order->count = r->count;
    order->price = r->price;
    order->has_goods = order->has_money = true;
    order->stage = SAGA__STAGE__CONFIRMED;
    troupe_reply_message(ctx, &order->base);
    return TROUPE_DURABLE;
}

#define TRANSACTION (TROUPE_METHOD_DURABLE | TROUPE_METHOD_TRANSACTION)
static const struct troupe_method order_methods[] = {
    {"place", &saga__place_request__descriptor, &saga__order__descriptor, TRANSACTION, place},
};
static const struct troupe_kind order_kind = {.name = "order",
                                              .methods = order_methods,
                                              .methods_n = 1,
                                              .state = &saga__order__descriptor,
                                              .state_is_message = true};

#define AMOUNT                                                                                     \
    &saga__amount_request__descriptor, &saga__nothing__descriptor,                                 \
        TROUPE_METHOD_DURABLE | TROUPE_METHOD_CHECKS_FIRST
static const struct troupe_method store_methods[] = {
    {"add", AMOUNT, add},
    {"take", AMOUNT, take},
    {"transfer", NULL, NULL, TRANSACTION, NULL},
};
#define STORE(name_)                                                                               \
    {                                                                                              \
        .name = (name_), .methods = store_methods, .methods_n = 3,                                 \
        .state = &saga__store__descriptor, .state_is_message = true, .call = transfer              \
    }
static const struct troupe_kind stock_kind = STORE("stock"), bank_kind = STORE("bank");

TROUPE_PLUGIN("ledger", "1", &order_kind, &stock_kind, &bank_kind)
