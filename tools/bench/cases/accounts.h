/* The entities of the benchmark `transactions`, on the plugins ledger and saga: bank/0 to bank/999
 * and stock/0 to stock/999. Generates their calls, and checks their sums. */
#ifndef TROUPE_TOOLS_BENCH_CASES_ACCOUNTS_H
#define TROUPE_TOOLS_BENCH_CASES_ACCOUNTS_H

#include "tools/bench/load.h"
#include "tools/bench/node.h"

enum { ACCOUNTS = 1000 };

enum workload {
    WORKLOAD_NONE,
    WORKLOAD_DEPOSIT,      /* a plain durable call */
    WORKLOAD_STOCK_READ,   /* of an entity that no transfer touches */
    WORKLOAD_TRANSFER,     /* between two accounts; on two nodes, one account of each */
    WORKLOAD_TRANSFER_4,   /* from one account to three */
    WORKLOAD_TRANSFER_HOT, /* always from the same account */
    WORKLOAD_ORDER,
    WORKLOAD_SAGA_ORDER, /* two calls: `place`, and `wait` for the end of the saga */
};

struct accounts {
    uint64_t deposits, orders; /* sent so far; a failed call fails the benchmark */
    /* The account numbers. The first `local` ones are on the first node. */
    uint32_t numbers[ACCOUNTS], local;
};

/* The data of accounts_fill. At most one running load may deposit or order. */
struct account_calls {
    struct accounts *accounts;
    enum workload workload;
    uint64_t random; /* any seed but 0 */
};

/* Funds all accounts and items of a new store. These three return 0, or -1 with errmsg in b. */
int accounts_open(struct bench *b, struct accounts *a, struct node *n);
/* Finds out which accounts are on n, after a second node has joined. */
int accounts_locate(struct bench *b, struct accounts *a, struct node *n);
/* Fails unless the sums of money and goods match the deposits and orders. No load may run. */
int accounts_check(struct bench *b, const struct accounts *a, struct node *n);

/* Adds one operation of a workload; a load_fill_cb. */
bool accounts_fill(void *account_calls, struct troupe_batch *batch);

#endif
