/* See accounts.h. */
#include "tools/bench/cases/accounts.h"

#include <inttypes.h>

#include "saga.pb-c.h"
#include "tools/bench/bench.h"

enum { FUNDS = 1000000000, PRICE = 9, PAYEES_MAX = 3, MESSAGE_BYTES = 64, TIMEOUT_MS = 60000 };

/* ---- calls ---- */

static void add_call(struct troupe_batch *batch, const char *kind, uint64_t number,
                     const char *method, struct troupe_bytes payload)
{
    char id[24];
    troupe_batch_add(batch, troupe_bytes_of(kind), troupe_bytes(id, write_decimal(id, number)),
                     troupe_bytes_of(method), payload, TROUPE_ACK_MEMORY, 0);
}

static struct troupe_bytes pack_amount(uint8_t out[MESSAGE_BYTES], uint64_t amount)
{
    Saga__AmountRequest r = SAGA__AMOUNT_REQUEST__INIT;
    r.amount = amount;
    return troupe_bytes(out, saga__amount_request__pack(&r, out));
}

static uint32_t draw(struct account_calls *c, uint32_t below)
{
    return (uint32_t)((random_next(&c->random) >> 32) % below);
}

/* Pays accounts that differ from each other and from the payer. */
static void add_transfer(struct account_calls *c, struct troupe_batch *batch, uint32_t from,
                         uint32_t payees)
{
    uint32_t to[PAYEES_MAX], share = (ACCOUNTS - 1) / payees;
    for (uint32_t i = 0; i < payees; i++)
        to[i] = (from + 1 + i * share + draw(c, share)) % ACCOUNTS;
    add_call(batch, "bank", from, "transfer", troupe_bytes(to, payees * sizeof *to));
}

static void add_remote_transfer(struct account_calls *c, struct troupe_batch *batch)
{
    const struct accounts *a = c->accounts;
    uint32_t pair[] = {a->numbers[draw(c, a->local)],
                       a->numbers[a->local + draw(c, ACCOUNTS - a->local)]};
    uint32_t payer = draw(c, 2);
    add_call(batch, "bank", pair[payer], "transfer", troupe_bytes(&pair[1 - payer], sizeof *pair));
}

static void add_order(struct account_calls *c, struct troupe_batch *batch)
{
    char item[24] = "", account[24] = "";
    uint8_t packed[MESSAGE_BYTES];
    Saga__PlaceRequest r = SAGA__PLACE_REQUEST__INIT;
    write_decimal(item, draw(c, ACCOUNTS));
    write_decimal(account, draw(c, ACCOUNTS));
    r.item = item;
    r.account = account;
    r.count = 1;
    r.price = PRICE;
    uint64_t order = c->accounts->orders++;
    add_call(batch, "order", order, "place",
             troupe_bytes(packed, saga__place_request__pack(&r, packed)));
    if (c->workload == WORKLOAD_SAGA_ORDER)
        add_call(batch, "order", order, "wait", troupe_bytes(NULL, 0));
}

bool accounts_fill(void *data, struct troupe_batch *batch)
{
    struct account_calls *c = data;
    uint8_t packed[MESSAGE_BYTES];
    switch (c->workload) {
    case WORKLOAD_NONE:
        return false;
    case WORKLOAD_DEPOSIT:
        c->accounts->deposits++;
        add_call(batch, "bank", draw(c, ACCOUNTS), "add", pack_amount(packed, 1));
        break;
    case WORKLOAD_STOCK_READ:
        add_call(batch, "stock", draw(c, ACCOUNTS), "$get", troupe_bytes(NULL, 0));
        break;
    case WORKLOAD_TRANSFER:
        if (c->accounts->local < ACCOUNTS)
            add_remote_transfer(c, batch);
        else
            add_transfer(c, batch, draw(c, ACCOUNTS), 1);
        break;
    case WORKLOAD_TRANSFER_4:
        add_transfer(c, batch, draw(c, ACCOUNTS), PAYEES_MAX);
        break;
    case WORKLOAD_TRANSFER_HOT:
        add_transfer(c, batch, 0, 1);
        break;
    case WORKLOAD_ORDER:
    case WORKLOAD_SAGA_ORDER:
        add_order(c, batch);
        break;
    }
    return true;
}

/* ---- all accounts at once ---- */

/* Calls each entity of a kind. Returns the batch for the caller to free, or NULL with errmsg. */
static struct troupe_batch *call_all(struct bench *b, struct troupe_client *client,
                                     const char *kind, const char *method,
                                     struct troupe_bytes payload)
{
    struct troupe_batch *batch = troupe_batch_new(client);
    if (batch == NULL) {
        bench_fail(b, "out of memory");
        return NULL;
    }
    for (uint32_t i = 0; i < ACCOUNTS; i++)
        add_call(batch, kind, i, method, payload);
    int rc = troupe_batch_send_wait(batch, TIMEOUT_MS);
    if (rc != 0)
        bench_fail(b, "%s %s: %s", kind, method, troupe_error_text(rc));
    for (uint32_t i = 0; i < ACCOUNTS && rc == 0; i++) {
        enum troupe_status status = troupe_batch_result(batch, i)->status;
        if (status != TROUPE_OK)
            rc = bench_fail(b, "%s/%u %s: %s", kind, i, method, troupe_status_name(status));
    }
    if (rc == 0)
        return batch;
    troupe_batch_free(batch);
    return NULL;
}

static int fund(struct bench *b, struct node *n, const char *kind)
{
    uint8_t packed[MESSAGE_BYTES];
    struct troupe_batch *batch = call_all(b, n->client, kind, "add", pack_amount(packed, FUNDS));
    if (batch == NULL)
        return -1;
    troupe_batch_free(batch);
    return 0;
}

int accounts_open(struct bench *b, struct accounts *a, struct node *n)
{
    *a = (struct accounts){.local = ACCOUNTS};
    return fund(b, n, "bank") == 0 ? fund(b, n, "stock") : -1;
}

int accounts_locate(struct bench *b, struct accounts *a, struct node *n)
{
    /* A node names the owner only of the calls that it has forwarded. */
    struct troupe_client_options options = {.addresses = n->address, .no_ring = true};
    struct troupe_client *client;
    char errmsg[256];
    if (troupe_client_open(&client, &options, errmsg, sizeof errmsg) != 0)
        return bench_fail(b, "client: %s", errmsg);
    struct troupe_batch *batch = call_all(b, client, "bank", "$get", troupe_bytes(NULL, 0));
    int rc = batch == NULL ? -1 : 0;
    uint32_t local = 0, remote = ACCOUNTS;
    for (uint32_t i = 0; i < ACCOUNTS && rc == 0; i++)
        a->numbers[troupe_batch_result(batch, i)->owner_node.len == 0 ? local++ : --remote] = i;
    troupe_batch_free(batch);
    troupe_client_close(client);
    if (rc == 0 && (local == 0 || local == ACCOUNTS))
        rc = bench_fail(b, "one of the two nodes has all accounts");
    a->local = local;
    return rc;
}

static int check_sum(struct bench *b, struct node *n, const char *kind, uint64_t expected)
{
    struct troupe_batch *batch = call_all(b, n->client, kind, "$get", troupe_bytes(NULL, 0));
    uint64_t sum = 0;
    if (batch == NULL)
        return -1;
    for (uint32_t i = 0; i < ACCOUNTS; i++) {
        struct troupe_bytes state = troupe_batch_result(batch, i)->payload;
        Saga__Store *store = saga__store__unpack(NULL, state.len, state.data);
        if (store != NULL) {
            sum += store->free;
            saga__store__free_unpacked(store, NULL);
        }
    }
    troupe_batch_free(batch);
    if (sum != expected)
        return bench_fail(b, "the sum of %s is %" PRIu64 ", not %" PRIu64, kind, sum, expected);
    return 0;
}

int accounts_check(struct bench *b, const struct accounts *a, struct node *n)
{
    uint64_t funds = (uint64_t)ACCOUNTS * FUNDS;
    if (check_sum(b, n, "bank", funds + a->deposits - a->orders * PRICE) != 0)
        return -1;
    return check_sum(b, n, "stock", funds - a->orders);
}
