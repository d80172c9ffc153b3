/* The handlers of the scripted worker. The first six kinds do what the C kinds of the same names
 * do, with the same payloads and states, so that the same clients and checks apply. The other three
 * are for what only workers can do, and are described in tickets.h and listeners.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "tools/chaos/clients/ledger.h"
#include "tools/sim/combined/combined.h"
#include "tools/sim/journals/journals.h"
#include "tools/sim/tasks/tasks.h"
#include "tools/sim/wallets/wallets.h"
#include "tools/sim/workers/script.h"
#include "tools/sim/workloads/account.h"
#include "tools/sim/workloads/listeners.h"
#include "tools/sim/workloads/planner.h"
#include "tools/sim/workloads/post.h"
#include "tools/sim/workloads/shelf.h"
#include "tools/sim/workloads/slate.h"
#include "tools/sim/workloads/tickets.h"
#include "tools/sim/world.h"

enum { CREDIT_TIMEOUT_MS = 300, CREDIT_RETRY_MS_MAX = 600, TALLY_TIMEOUT_MS = 800 };

/* ---- states ---- */

/* Copies a state of a fixed size. A new entity's state is all zeros. */
static void load(const struct script_call *c, void *state, size_t bytes)
{
    memset(state, 0, bytes);
    if (c->state.len == bytes)
        memcpy(state, c->state.data, bytes);
}

static void store(struct script_call *c, const void *state, size_t bytes)
{
    c->state = arena_copy(c->arena, troupe_bytes(state, bytes));
}

/* Adds a token to a state that is a list of tokens. */
static void append(struct script_call *c, uint64_t token)
{
    uint8_t *state = arena_alloc(c->arena, c->state.len + sizeof token);
    INVARIANT(state != NULL);
    if (c->state.len > 0)
        memcpy(state, c->state.data, c->state.len);
    memcpy(state + c->state.len, &token, sizeof token);
    c->state = troupe_bytes(state, c->state.len + sizeof token);
}

static uint64_t last_token(const struct script_call *c)
{
    uint64_t token = 0;
    if (c->state.len > 0)
        memcpy(&token, c->state.data + c->state.len - sizeof token, sizeof token);
    return token;
}

static uint64_t own_era(const struct script_call *c)
{
    return era_of(troupe_bytes_of(c->id));
}

/* Returns the ID of another entity of the same era. */
static const char *peer(const struct script_call *c, const char *prefix, uint64_t number)
{
    struct era_id id = era_id(prefix, number, own_era(c));
    return arena_printf(c->arena, "%s", id.text);
}

/* ---- ledger, slate, post ---- */

static enum script_outcome run_ledger(struct script_call *c)
{
    struct ledger_request r;
    script_request(c, &r, sizeof r);
    bool done = c->method != LEDGER_CAS || last_token(c) == r.expected;
    bool changes = done && c->method != LEDGER_READ;
    if (changes)
        append(c, r.token);
    struct ledger_reply reply = {
        .count = c->state.len / sizeof r.token, .value = last_token(c), .done = done};
    script_reply(c, &reply, sizeof reply);
    if (changes && (r.flags & LEDGER_STOPS) != 0)
        script_effect(c, "[\"stop\"]");
    if (!changes)
        return SCRIPT_READ;
    return c->method == LEDGER_WRITE || c->method == LEDGER_BUMP ? SCRIPT_SOON : SCRIPT_DURABLE;
}

static enum script_outcome run_slate(struct script_call *c)
{
    uint64_t token;
    script_request(c, &token, sizeof token);
    if (c->method == SLATE_SPOIL)
        return SCRIPT_FAILED;
    if (c->method == SLATE_WIPE) {
        store(c, "", 0);
        return SCRIPT_DELETE;
    }
    if (c->method != SLATE_READ)
        append(c, token);
    c->reply = c->state;
    return c->method == SLATE_READ  ? SCRIPT_READ
           : c->method == SLATE_JOT ? SCRIPT_SOON
                                    : SCRIPT_DURABLE;
}

static enum script_outcome run_post(struct script_call *c)
{
    uint64_t n;
    load(c, &n, sizeof n);
    bool puts = c->type != WORKER_START;
    if (puts) {
        n++;
        store(c, &n, sizeof n);
        script_reply(c, &n, sizeof n);
        script_effect(c, "[\"publish\",null,%s]", script_json(c, &n, sizeof n));
    }
    script_effect(c, "[\"view\",%s]", script_json(c, &n, sizeof n));
    return puts ? SCRIPT_DURABLE : SCRIPT_READ;
}

/* ---- account: a timer asks the payee, where the C kind calls it ---- */

static void store_account(struct script_call *c, const struct account_state *a)
{
    uint8_t *saved = arena_alloc(c->arena, account_saved_bytes(a));
    INVARIANT(saved != NULL);
    account_pack(a, saved);
    c->state = troupe_bytes(saved, account_saved_bytes(a));
}

static struct account_payment *first_open(struct account_state *a)
{
    for (uint32_t i = 0; i < a->paid_n; i++) {
        if (a->paid[i].open != 0)
            return &a->paid[i];
    }
    return NULL;
}

/* Two accounts that ask each other wait until a timeout, so retries come at random times. */
static void credit_later(struct script_call *c, struct account_state *a, bool soon)
{
    if (first_open(a) != NULL)
        script_effect(c, "[\"timer\",\"credit\",%" PRIu64 ",null]",
                      soon ? 0 : c->random % CREDIT_RETRY_MS_MAX);
}

static enum script_outcome ask_payee(struct script_call *c, struct account_state *a)
{
    struct account_payment *p = first_open(a);
    if (p == NULL)
        return SCRIPT_READ;
    struct account_request r = {.token = p->token,
                                .amount = p->amount,
                                .from = (uint32_t)(c->id[0] - '0'),
                                .to = p->to,
                                .era = own_era(c)};
    if (!script_ask(c, "account", peer(c, "", p->to), "credit", troupe_bytes(&r, sizeof r),
                    CREDIT_TIMEOUT_MS))
        return SCRIPT_WAITS;
    p->open = !c->answer->ok;
    store_account(c, a);
    credit_later(c, a, c->answer->ok);
    return SCRIPT_SOON;
}

static enum script_outcome pay(struct script_call *c, struct account_state *a,
                               struct account_request r)
{
    INVARIANT(a->paid_n < ACCOUNT_TOKENS_MAX);
    a->paid[a->paid_n++] =
        (struct account_payment){.token = r.token, .amount = r.amount, .to = r.to, .open = 1};
    a->balance -= r.amount;
    r.sequence = ++a->notes_sent[r.to];
    store_account(c, a);
    script_effect(c, "[\"cast\",\"account\",\"%s\",\"note\",%s]", peer(c, "", r.to),
                  script_json(c, &r, sizeof r));
    credit_later(c, a, true);
    return SCRIPT_DURABLE;
}

static enum script_outcome credit(struct script_call *c, struct account_state *a,
                                  const struct account_request *r)
{
    for (uint32_t i = 0; i < a->credited_n; i++) {
        if (a->credited[i] == r->token)
            return SCRIPT_READ;
    }
    INVARIANT(a->credited_n < ACCOUNT_TOKENS_MAX);
    a->credited[a->credited_n++] = r->token;
    a->balance += r->amount;
    store_account(c, a);
    return SCRIPT_DURABLE;
}

static enum script_outcome note(struct script_call *c, struct account_state *a,
                                const struct account_request *r)
{
    uint64_t seen = a->note_seen[r->from];
    if ((r->sequence == seen && !era_excuses(c->w, own_era(c))) ||
        (r->sequence < seen && !account_may_reorder(r)))
        return script_complain(c, "note %" PRIu64 " of account/%u comes after %" PRIu64,
                               r->sequence, r->from, seen);
    a->note_seen[r->from] = r->sequence;
    store_account(c, a);
    return SCRIPT_SOON;
}

static enum script_outcome run_account(struct script_call *c)
{
    static struct account_state a; /* too large for the stack of each call */
    struct account_request r;
    account_unpack(&a, c->state);
    if (c->type == WORKER_TIMER)
        return ask_payee(c, &a);
    if (c->type == WORKER_START) {
        credit_later(c, &a, false);
        return SCRIPT_READ;
    }
    script_request(c, &r, sizeof r);
    if (c->method == ACCOUNT_PAY)
        return pay(c, &a, r);
    if (c->method != ACCOUNT_LOOK) {
        account_check_committed(&r);
        return c->method == ACCOUNT_CREDIT ? credit(c, &a, &r) : note(c, &a, &r);
    }
    struct account_reply reply = {.balance = a.balance};
    for (uint32_t i = 0; i < a.paid_n; i++)
        reply.open_n += a.paid[i].open;
    script_reply(c, &reply, sizeof reply);
    if (reply.open_n == 0 || !c->w->quiet)
        return SCRIPT_READ;
    credit_later(c, &a, false); /* a timer whose handler has failed does not fire again */
    return SCRIPT_VOLATILE;
}

/* ---- planner ---- */

static enum script_outcome plan(struct script_call *c, struct planner_state *s)
{
    struct planner_order o;
    script_request(c, &o, sizeof o);
    for (uint64_t i = 0; i < o.count; i++) {
        const struct planner_message m = {(uint64_t)(c->id[0] - '0'), ++s->sent[o.to]};
        script_effect(c, "[\"send\",\"planner\",\"%s\",\"take\",%s,0]", peer(c, "", o.to),
                      script_json(c, &m, sizeof m));
    }
    if (o.count == 1) {
        const struct planner_message m = {(uint64_t)(c->id[0] - '0'), 1 + o.due_in_ms};
        script_effect(c, "[\"send\",\"planner\",\"%s\",\"offer\",%s,0]", peer(c, "", o.to),
                      script_json(c, &m, sizeof m));
        s->offered[o.to] += m.number;
    }
    if (s->bells[o.bell] == 0) {
        s->bells[o.bell] = ++s->set_n;
        script_effect(c, "[\"remind\",\"%" PRIu64 "\",%" PRIu64 ",0,\"once\",%s]", o.bell,
                      c->now_ms + o.due_in_ms, script_json(c, &s->set_n, sizeof s->set_n));
    }
    store(c, s, sizeof *s);
    return SCRIPT_DURABLE;
}

static enum script_outcome take(struct script_call *c, struct planner_state *s)
{
    struct planner_message m;
    script_request(c, &m, sizeof m);
    if (m.number != s->taken[m.from] + 1 && !era_excuses(c->w, own_era(c)))
        return script_complain(c, "message %" PRIu64 " of planner/%" PRIu64 " comes, not %" PRIu64,
                               m.number, m.from, s->taken[m.from] + 1);
    s->taken[m.from] = m.number;
    store(c, s, sizeof *s);
    return SCRIPT_SOON;
}

/* Refuses offers at random. The sender's handler fails too, so a refused offer is parked. */
static enum script_outcome consider(struct script_call *c, struct planner_state *s)
{
    struct planner_message m;
    if (c->type == WORKER_SENT || c->now_ms % 7 < 3) {
        c->text = "the offer is refused";
        return SCRIPT_REFUSED;
    }
    script_request(c, &m, sizeof m);
    s->accepted[m.from] += m.number;
    store(c, s, sizeof *s);
    return SCRIPT_SOON;
}

static enum script_outcome ring(struct script_call *c, struct planner_state *s)
{
    uint64_t number, *bell = &s->bells[c->name[0] - '0'];
    script_request(c, &number, sizeof number);
    if (*bell != number && !era_excuses(c->w, own_era(c)))
        return script_complain(c, "reminder %" PRIu64 " comes, and %" PRIu64 " is set", number,
                               *bell);
    *bell = 0;
    s->rung_n++;
    store(c, s, sizeof *s);
    return SCRIPT_DURABLE;
}

static enum script_outcome run_planner(struct script_call *c)
{
    struct planner_state s;
    load(c, &s, sizeof s);
    if (c->type == WORKER_REMINDER)
        return ring(c, &s);
    if (strcmp(c->name, "offer") == 0)
        return consider(c, &s);
    if (c->type == WORKER_SENT)
        return era_excuses(c->w, own_era(c)) ? SCRIPT_READ
                                             : script_complain(c, "a message is given up");
    if (c->method != PLANNER_LOOK)
        return c->method == PLANNER_PLAN ? plan(c, &s) : take(c, &s);
    script_reply(c, &s, sizeof s);
    return SCRIPT_READ;
}

/* ---- shelf: its state is the JSON that its map reads and writes ---- */

static enum script_outcome run_shelf(struct script_call *c)
{
    struct shelf s = {0};
    struct shelf_order order = {0};
    if (c->type == WORKER_SENT) { /* the text is the token; see keepers_records.c */
        order.token = (uint32_t)strtoul(c->text, NULL, 10);
        c->method = SHELF_PUT;
    }
    if (c->type == WORKER_TYPES_N)
        script_request(c, &order, sizeof order);
    else if (order.token == 0)
        return SCRIPT_READ;
    if (c->method == SHELF_PUT && shelf_refuses(&order, c->now_ms)) {
        c->text = arena_printf(c->arena, "%u", order.token);
        return SCRIPT_REFUSED;
    }
    if (c->method == SHELF_PASS) {
        script_effect(c, "[\"send\",\"shelf\",\"%s\",\"put\",%s,0]", order.to,
                      script_json(c, &order, sizeof order));
        if (c->state.len == 0 || c->state.data[0] != '{') /* a real worker saves an object */
            c->state = troupe_bytes_of("{\"tokens\":[]}");
        return SCRIPT_DURABLE;
    }
    if (c->state.len > 0 && c->state.data[0] == '{')
        shelf_unpack(&s, c->state);
    if (c->method != SHELF_READ) {
        INVARIANT(s.n < SHELF_TOKENS_MAX);
        s.tokens[s.n++] = order.token;
    }
    struct json_text t = {.arena = c->arena};
    json_text_put_literal(&t, "{\"tokens\":[");
    for (uint32_t i = 0; i < s.n; i++) {
        json_text_put_literal(&t, i == 0 ? "" : ",");
        json_text_put_uint(&t, s.tokens[i]);
    }
    json_text_put_literal(&t, "]}");
    *(c->method == SHELF_READ ? &c->reply : &c->state) = troupe_bytes(t.data, t.len);
    return c->method == SHELF_READ  ? SCRIPT_READ
           : c->method == SHELF_PUT ? SCRIPT_DURABLE
                                    : SCRIPT_SOON;
}

/* ---- ticket and tally ---- */

/* The payload of a ticket's reminder. */
struct open_ticket {
    uint64_t token, call;
};

static enum script_outcome run_ticket(struct script_call *c)
{
    struct open_ticket t = {.call = c->random};
    if (c->type == WORKER_REMINDER) {
        script_request(c, &t, sizeof t);
        if (!script_ask(c, "tally", c->id, "add", troupe_bytes(&t.token, sizeof t.token),
                        TALLY_TIMEOUT_MS))
            return SCRIPT_WAITS;
        if (!c->answer->ok)
            return SCRIPT_FAILED;
        script_effect(c, "[\"answer\",%" PRIu64 ",%s]", t.call,
                      script_json(c, c->answer->reply.data, c->answer->reply.len));
        return SCRIPT_DURABLE;
    }
    script_request(c, &t.token, sizeof t.token);
    if (tickets_have(c->state, t.token) && !era_excuses(c->w, own_era(c)))
        return script_complain(c, "ticket %" PRIu64 " is opened twice", t.token);
    append(c, t.token);
    script_effect(c, "[\"later\"]");
    script_effect(c, "[\"remind\",\"%" PRIu64 "\",%" PRIu64 ",0,\"once\",%s]", t.token,
                  c->now_ms + c->random % TICKET_DELAY_MS_MAX, script_json(c, &t, sizeof t));
    return SCRIPT_DURABLE;
}

static enum script_outcome run_tally(struct script_call *c)
{
    uint64_t token;
    script_request(c, &token, sizeof token);
    if (tickets_have(c->state, token) && !era_excuses(c->w, own_era(c)))
        return script_complain(c, "ticket %" PRIu64 " is added twice", token);
    append(c, token);
    script_reply(c, &token, sizeof token);
    return SCRIPT_DURABLE;
}

/* ---- listener ---- */

struct listener {
    uint64_t last;    /* the event before; 0: none */
    uint64_t started; /* 1: no event has come since the entity's last start */
};

/* Returns whether `missed` tells the truth about event n. After a start, the entity may be on a
 * node that is behind the one before. */
static bool is_gap_told(const struct listener *l, uint64_t n, uint64_t missed)
{
    return missed == TROUPE_MISSED_SOME ? n > l->last || l->started : n == l->last + 1 + missed;
}

static enum script_outcome run_listener(struct script_call *c)
{
    struct listener l;
    load(c, &l, sizeof l);
    if (c->type == WORKER_TYPES_N)
        return SCRIPT_READ;
    if (c->type == WORKER_START) {
        script_effect(c, "[\"subscribe\",\"post:%s\"]", peer(c, LISTENERS_POST, 0));
        l.started = 1;
    } else {
        uint64_t n;
        script_request(c, &n, sizeof n);
        c->w->stats.heard++;
        c->w->stats.gaps += c->missed != 0;
        c->w->stats.counted_gaps += c->missed != 0 && c->missed != TROUPE_MISSED_SOME;
        if (l.last != 0 && !is_gap_told(&l, n, c->missed) && !era_excuses(c->w, own_era(c)) &&
            !excuse_if(c->w, EXCUSE_CLONE, c->w->lease_stolen))
            return script_complain(c,
                                   "event %" PRIu64 " follows %" PRIu64 ", with %" PRId64 " missed",
                                   n, l.last, (int64_t)c->missed);
        l = (struct listener){.last = n};
    }
    store(c, &l, sizeof l);
    return SCRIPT_VOLATILE;
}

/* ---- the list ---- */

#define ONE_METHOD(kind, method, method_flags)                                                     \
    {                                                                                              \
        .name = (kind),                                                                            \
        .methods = (const struct troupe_method[]){{.name = (method), .flags = (method_flags)}},    \
        .methods_n = 1, .options = {                                                               \
            .idle_timeout_ms = 5000                                                                \
        }                                                                                          \
    }

static const struct troupe_kind ticket_kind = ONE_METHOD("ticket", "open", TROUPE_METHOD_DURABLE);
static const struct troupe_kind tally_kind = ONE_METHOD("tally", "add", TROUPE_METHOD_DURABLE);
static const struct troupe_kind listener_kind = ONE_METHOD("listener", "ping", TROUPE_METHOD_READ);

const struct script_kind script_kinds[SCRIPT_KINDS] = {
    {&ledger_kind, 0, false, run_ledger, 0},
    {&slate_kind, 0, false, run_slate, 0},
    {&post_kind, 1U << WORKER_START, false, run_post, 0},
    {&account_kind, 1U << WORKER_START | 1U << WORKER_TIMER, false, run_account, 0},
    {&planner_kind, 1U << WORKER_REMINDER | 1U << WORKER_SENT, false, run_planner, 0},
    {&shelf_kind,
     1U << WORKER_START | 1U << WORKER_SENT | 1U << WORKER_JUDGE | 1U << WORKER_TAKEN |
         1U << WORKER_REREAD,
     true, run_shelf, 0},
    {&ticket_kind, 1U << WORKER_REMINDER, false, run_ticket, 0},
    {&tally_kind, 0, false, run_tally, 0},
    {&listener_kind, 1U << WORKER_START | 1U << WORKER_EVENT, false, run_listener, 0},
    {&project_kind, 1U << WORKER_REMINDER | 1U << WORKER_WATCHERS, false, project_script, 0},
    {&journal_kind, 0, false, journal_script, 0},
    {&wallet_script_kind,
     1U << WORKER_START | 1U << WORKER_TIMER | 1U << WORKER_REMINDER | 1U << WORKER_SENT |
         1U << WORKER_EVENT,
     false, wallet_script, 0},
    {&member_kind,
     1U << WORKER_START | 1U << WORKER_REMINDER | 1U << WORKER_SENT | 1U << WORKER_EVENT |
         1U << WORKER_UPGRADE,
     false, member_script, 1U << MEMBER_ASK},
};
