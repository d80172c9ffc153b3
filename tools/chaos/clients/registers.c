/* Registers: three threads read, write and compare-and-set the same one, and what they were
 * answered must be explained by one register (history.h). After HISTORY_OPS_MAX calls they take a
 * new one. The last ones are kept for a while and read once more before they are judged, so that
 * what was acknowledged has to outlive some faults. */
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/chaos/clients/clients.h"
#include "tools/chaos/clients/history.h"
#include "tools/chaos/clients/ledger.h"

enum {
    GROUPS_N = 4,
    GROUP_THREADS = 3,
    CALLS_MAX = HISTORY_OPS_MAX - 4, /* a thread each may be late, and the last read */
    KEPT_MAX = 12,                   /* of each group */
};

struct reg {
    struct history h;
    char id[64];
    uint32_t busy; /* calls under way */
    struct reg *next;
};

struct group {
    pthread_mutex_t lock;
    struct reg *now, *first, *last; /* first … last: full ones */
    uint32_t kept, regs_n, number;
    uint64_t tokens;
};

static struct group groups[GROUPS_N] = {{.lock = PTHREAD_MUTEX_INITIALIZER, .number = 0},
                                        {.lock = PTHREAD_MUTEX_INITIALIZER, .number = 1},
                                        {.lock = PTHREAD_MUTEX_INITIALIZER, .number = 2},
                                        {.lock = PTHREAD_MUTEX_INITIALIZER, .number = 3}};
static atomic_ullong judged_n, undecided_n, calls_n;

/* The ledger's, by the method of a history_op. */
static const char *const methods[] = {"read", "write", "put", "cas", "bump"};

/* ---- one call ---- */

static struct reg *current(struct clients *c, struct group *g)
{
    if (g->now != NULL && g->now->h.ops_n < CALLS_MAX)
        return g->now;
    struct reg *r = calloc(1, sizeof *r);
    if (r == NULL)
        abort();
    snprintf(r->id, sizeof r->id, "r-%s-%u-%u", c->run, g->number, g->regs_n++);
    if (g->now != NULL) {
        if (g->first == NULL)
            g->first = g->now;
        else
            g->last->next = g->now;
        g->last = g->now;
        g->kept++;
    }
    return g->now = r;
}

static bool send_op(struct clients *c, const struct reg *r, const struct history_op *op,
                    bool insist, struct reply *reply)
{
    const struct ledger_request request = {.token = op->token, .expected = op->expected};
    const struct call call = {.load = "registers",
                              .kind = "ledger",
                              .id = r->id,
                              .method = methods[op->method],
                              .payload = troupe_bytes(&request, sizeof request)};
    return insist ? clients_insist(c, &call, reply) : clients_call(c, &call, reply);
}

/* An answer that is not OK may hide that it has happened, or will. */
static void note(struct history_op *op, const struct reply *reply)
{
    struct ledger_reply r;
    if (reply->status != TROUPE_OK || reply->len != sizeof r)
        return;
    memcpy(&r, reply->data, sizeof r);
    op->outcome = HISTORY_DONE;
    op->end_ns = reply->end_ns;
    op->count = r.count;
    op->value = r.value;
    op->done = r.done != 0;
}

static void call_once(struct clients *c, struct group *g, uint64_t *dice, uint64_t *seen,
                      struct reply *reply)
{
    static const enum ledger_method choice[] = {LEDGER_READ, LEDGER_READ, LEDGER_PUT, LEDGER_PUT,
                                                LEDGER_CAS};
    pthread_mutex_lock(&g->lock);
    struct reg *r = current(c, g);
    struct history_op *op = &r->h.ops[r->h.ops_n++];
    *op = (struct history_op){.begin_ns = clients_now_ns(),
                              .end_ns = UINT64_MAX,
                              .method = (uint8_t)choice[clients_roll(dice, 5)],
                              .outcome = HISTORY_OPEN,
                              .durable = true,
                              .binds = true,
                              .sent = true,
                              .again = true};
    op->token = op->method == LEDGER_READ ? 0 : ++g->tokens;
    op->expected = op->method == LEDGER_CAS ? *seen : 0;
    r->busy++;
    pthread_mutex_unlock(&g->lock);
    send_op(c, r, op, false, reply);
    pthread_mutex_lock(&g->lock);
    note(op, reply);
    *seen = op->outcome == HISTORY_DONE ? op->value : *seen;
    r->busy--;
    pthread_mutex_unlock(&g->lock);
    atomic_fetch_add(&calls_n, 1);
}

/* ---- looking back ---- */

/* As say_wrong_history takes them. */
static void tell_calls(const struct history *h, char *text, size_t bytes)
{
    size_t at = 0;
    text[0] = '\0';
    for (uint32_t i = 0; i < h->ops_n && at < bytes; i++) {
        const struct history_op *op = &h->ops[i];
        bool done = op->outcome == HISTORY_DONE;
        at += (size_t)snprintf(text + at, bytes - at,
                               "%s{\"t\":%.4f,\"end\":%.4f,\"text\":\"%s %" PRIu64,
                               i == 0 ? "" : ",", say_seconds(op->begin_ns),
                               say_seconds(done ? op->end_ns : op->begin_ns + CALL_MS * 1000000ULL),
                               methods[op->method], op->token);
        if (done && at < bytes)
            at += (size_t)snprintf(text + at, bytes - at, ": %s%" PRIu64 " (#%" PRIu64 ")",
                                   op->done ? "" : "no, ", op->value, op->count);
        if (at < bytes)
            at += (size_t)snprintf(text + at, bytes - at, "\",\"outcome\":\"%s\"}",
                                   done ? "ok" : "unknown");
    }
}

static void judge(struct clients *c, struct reg *r, struct reply *reply)
{
    struct history_op *op = &r->h.ops[r->h.ops_n++];
    *op = (struct history_op){.begin_ns = clients_now_ns(),
                              .end_ns = UINT64_MAX,
                              .method = LEDGER_READ,
                              .outcome = HISTORY_OPEN,
                              .durable = true};
    if (!send_op(c, r, op, true, reply))
        say_wrong(c, "registers", "ledger/%s cannot be read: %s", r->id, reply->data);
    note(op, reply);
    enum history_verdict verdict = history_judge(&r->h);
    atomic_fetch_add(&judged_n, 1);
    atomic_fetch_add(&undecided_n, verdict == HISTORY_UNDECIDED);
    if (verdict == HISTORY_IMPOSSIBLE) {
        char entity[80], calls[8000];
        snprintf(entity, sizeof entity, "ledger/%s", r->id);
        tell_calls(&r->h, calls, sizeof calls);
        say_wrong_history(c, "registers", entity, "no order of its calls explains their answers",
                          calls);
        flockfile(stderr);
        fprintf(stderr, "ledger/%s, in seconds:\n", r->id);
        history_print(&r->h, stderr);
        funlockfile(stderr);
    }
    free(r);
}

/* The oldest full one, if there are more than `keep`; NULL: none, or it is still called. */
static struct reg *take_full(struct group *g, uint32_t keep)
{
    pthread_mutex_lock(&g->lock);
    struct reg *r = g->kept > keep && g->first->busy == 0 ? g->first : NULL;
    if (r != NULL) {
        g->first = r->next;
        g->kept--;
    }
    pthread_mutex_unlock(&g->lock);
    return r;
}

static void work(struct clients *c, uint32_t thread)
{
    struct reply reply;
    struct group *g = &groups[thread % GROUPS_N];
    uint64_t dice = c->seed * 1000 + 100 + thread, seen = 0;
    while (!atomic_load(&c->over)) {
        struct reg *r = take_full(g, KEPT_MAX);
        if (r != NULL)
            judge(c, r, &reply);
        call_once(c, g, &dice, &seen, &reply);
        clients_think(c, &dice);
    }
}

static void end(struct clients *c)
{
    static struct reply reply;
    for (size_t i = 0; i < GROUPS_N; i++) {
        for (struct reg *r; (r = take_full(&groups[i], 0)) != NULL;)
            judge(c, r, &reply);
        if (groups[i].now != NULL)
            judge(c, groups[i].now, &reply);
    }
    say_verdict("registers", calls_n, "%llu calls of %llu registers: linearizable (%llu undecided)",
                calls_n, judged_n, undecided_n);
}

const struct load registers_load = {"registers", GROUPS_N *GROUP_THREADS, work, end};
