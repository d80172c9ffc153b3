/* Changes at the ack levels `memory` and `replica`, which means `durable`, and at both mixed.
 * Each thread has a few ledgers, some busy and some nearly at rest, and looks at all of them in
 * turn. Call n has the token n, so a count that goes back tells exactly which changes are gone.
 *
 * Whether they may be gone depends on who has died, which only the runner knows: the load reports a
 * `loss`, with the store's history of the partition, and losses.py judges it. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/name.h"
#include "tools/chaos/clients/clients.h"
#include "tools/chaos/clients/ledger.h"

enum {
    THREADS_N = 12,
    LEDGERS_N = 12, /* of a thread: each level at each pace */
    PACES_N = 4,
    CHANGES_MAX = 100,
    THOUGHTS_N = 2, /* pauses in a round */
};

enum level { AT_MEMORY, AT_REPLICA, AT_BOTH, LEVELS_N };

struct change {
    uint64_t begin_ns;
    enum troupe_ack ack; /* as answered */
};

struct book {
    char id[64];
    enum level level;
    uint32_t count; /* of changes that were acknowledged */
    struct change changes[CHANGES_MAX];
};

static atomic_ullong checked_n, answered_n[TROUPE_ACK_DURABLE + 1];

static void begin(struct clients *c, struct book *k)
{
    static atomic_uint books_n;
    snprintf(k->id, sizeof k->id, "a-%s-%u", c->run, atomic_fetch_add(&books_n, 1));
    k->count = 0;
}

/* ---- losses ---- */

/* Leaves the history as JSON in the reply. */
static bool ask_history(struct clients *c, uint32_t partition, struct reply *reply)
{
    char request[32];
    snprintf(request, sizeof request, "{\"partition\":%u}", partition);
    const struct call call = {.load = "acks",
                              .kind = "$node",
                              .id = "self",
                              .method = "history",
                              .payload = troupe_bytes_of(request),
                              .json = true,
                              .hasty = true};
    return clients_insist(c, &call, reply);
}

/* Reports the changes behind the first `kept`, for each level apart. */
static void report_loss(struct clients *c, const struct book *k, uint32_t kept, struct reply *reply)
{
    uint32_t lost_n[TROUPE_ACK_DURABLE + 1] = {0};
    uint64_t newest_ns[TROUPE_ACK_DURABLE + 1] = {0}, noticed_ns = reply->end_ns;
    uint32_t partition =
        name_partition(name_hash(troupe_bytes_of("ledger"), troupe_bytes_of(k->id)),
                       (unsigned)name_partition_bits(PARTITIONS_DEFAULT));
    for (uint32_t i = kept; i < k->count; i++) {
        lost_n[k->changes[i].ack]++;
        newest_ns[k->changes[i].ack] = k->changes[i].begin_ns;
    }
    bool has_history = ask_history(c, partition, reply);
    for (enum troupe_ack ack = TROUPE_ACK_MEMORY; ack <= TROUPE_ACK_DURABLE; ack++) {
        const char *level = ack == TROUPE_ACK_MEMORY ? "memory" : "durable";
        if (lost_n[ack] > 0)
            say(noticed_ns,
                "\"what\":\"loss\",\"entity\":\"ledger/%s\",\"partition\":%u,\"ack\":\"%s\","
                "\"changes\":%u,\"newest\":%.4f,\"history\":%s",
                k->id, partition, level, lost_n[ack], say_seconds(newest_ns[ack]),
                has_history ? (const char *)reply->data : "{}");
    }
}

/* ---- calls ---- */

/* Holds the count before the call against what was acknowledged. `unknown` further changes may
 * have happened. Returns whether the ledger is as its book says. */
static bool check(struct clients *c, const struct book *k, uint64_t count, uint32_t unknown,
                  struct reply *reply)
{
    atomic_fetch_add(&checked_n, 1);
    if (count > k->count + unknown)
        say_wrong(c, "acks", "ledger/%s counts %" PRIu64 ", and must count %u at most", k->id,
                  count, k->count + unknown);
    else if (count < k->count)
        report_loss(c, k, (uint32_t)count, reply);
    return count == k->count;
}

/* Reads the ledger; with `last`, only when the store has all of it. Returns as check does. */
static bool look(struct clients *c, const struct book *k, bool last, uint32_t unknown,
                 struct reply *reply)
{
    struct ledger_reply r;
    const struct ledger_request request = {0};
    const struct call call = {.load = "acks",
                              .kind = "ledger",
                              .id = k->id,
                              .method = "read",
                              .payload = troupe_bytes(&request, sizeof request),
                              .hasty = !last};
    if (!clients_insist(c, &call, reply) || reply->len != sizeof r) {
        say_wrong(c, "acks", "ledger/%s cannot be read: %s", k->id, reply->data);
        return false;
    }
    memcpy(&r, reply->data, sizeof r);
    return check(c, k, r.count, unknown, reply);
}

/* Returns whether the book can go on. After a call without an answer it cannot: that change may
 * come at any time, and would hide a loss. */
static bool change(struct clients *c, struct book *k, uint64_t *dice, struct reply *reply)
{
    struct ledger_reply r;
    const struct ledger_request request = {.token = k->count + 1};
    bool at_replica = k->level == AT_BOTH ? clients_roll(dice, 2) == 0 : k->level == AT_REPLICA;
    const struct call call = {.load = "acks",
                              .kind = "ledger",
                              .id = k->id,
                              .method = "write",
                              .payload = troupe_bytes(&request, sizeof request),
                              .hasty = true,
                              .least = at_replica ? TROUPE_ACK_REPLICA : TROUPE_ACK_MEMORY};
    if (!clients_call(c, &call, reply) || reply->len != sizeof r) {
        look(c, k, true, 1, reply);
        return false;
    }
    if (reply->ack != TROUPE_ACK_DURABLE && (at_replica || reply->ack != TROUPE_ACK_MEMORY)) {
        say_wrong(c, "acks", "ledger/%s was asked for the level %d, and has answered at %d", k->id,
                  (int)call.least, (int)reply->ack);
        return false;
    }
    const struct change done = {.begin_ns = reply->begin_ns, .ack = reply->ack};
    atomic_fetch_add(&answered_n[done.ack], 1);
    memcpy(&r, reply->data, sizeof r);
    if (!check(c, k, r.count - 1, 0, reply))
        return false;
    k->changes[k->count++] = done;
    if (k->count == CHANGES_MAX)
        look(c, k, true, 0, reply);
    return k->count < CHANGES_MAX;
}

static void work(struct clients *c, uint32_t thread)
{
    struct reply reply;
    struct book books[LEDGERS_N];
    uint64_t dice = c->seed * 1000 + 700 + thread;
    for (uint32_t i = 0; i < LEDGERS_N; i++) {
        books[i].level = (enum level)(i % LEVELS_N);
        begin(c, &books[i]);
    }
    while (!atomic_load(&c->over)) {
        for (uint32_t i = 0; i < LEDGERS_N; i++) {
            /* The slowest are changed in one round of 27, so that some have nothing unsaved. */
            static const uint64_t rounds[PACES_N] = {1, 3, 9, 27};
            struct book *k = &books[i];
            bool changes = k->count == 0 || clients_roll(&dice, rounds[i % PACES_N]) == 0;
            if (!(changes ? change(c, k, &dice, &reply) : look(c, k, false, 0, &reply)))
                begin(c, k);
            if (i % (LEDGERS_N / THOUGHTS_N) == 0)
                clients_think(c, &dice);
        }
    }
    for (uint32_t i = 0; i < LEDGERS_N; i++)
        look(c, &books[i], true, 0, &reply);
}

static void end(struct clients *c)
{
    (void)c;
    say_verdict("acks", checked_n, "%llu changes were acknowledged at memory, %llu as durable",
                answered_n[TROUPE_ACK_MEMORY], answered_n[TROUPE_ACK_DURABLE]);
}

const struct load acks_load = {"acks", THREADS_N, work, end};
