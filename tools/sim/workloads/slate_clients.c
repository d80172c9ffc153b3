/* See slate_clients.h. Each has a slate of its own (slate.h), and one call to it under way at a
 * time, which it sends again under its request id until it is answered. So it knows exactly what is
 * on it: a deleted slate is empty, a crash leaves no trace, and a call that was answered does not
 * take effect once more, though copies of its attempts arrive late, and the slate has been deleted
 * since.
 *
 * With a call that was given up it gives up the slate, and takes a new one. So it does when the
 * store has failed over: what was committed may be gone.
 *
 * Where there are trails, a scribe also jots tokens down at level replica, which a crash must not
 * lose. Some slates have a last act that leaves them unknown, and is left to promises.h to judge: a
 * token from memory, and then a crash or a purge. */
#include "tools/sim/workloads/slate_clients.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/base/name.h"
#include "tools/sim/faults/strikes.h"
#include "tools/sim/workloads/slate.h"
#include "tools/sim/world.h"

enum {
    SLATE_CLIENTS_N = 3,
    SLATE_CLIENT_ID_FIRST = 3000, /* their client ids, from here on */
    CALLS_MAX = 50,               /* of one slate */
    THINK_MS_MAX = 800,
    TIMEOUT_MS_MAX = 3000,
    GIVE_UP_MS = 20000,
    LATE_MS_MAX = 8000,
    LATE_MAX = 4, /* copies on their way */
    SLACK_MS = 500,
};

/* The next step of a slate's last act. */
enum ending { ENDING_NONE, ENDING_SPOIL, ENDING_JOT, ENDING_PURGE, ENDING_OVER };

/* A copy of an attempt. */
struct late {
    struct slate_client *s; /* NULL: none */
    char slate[16];
    uint64_t sequence, token;
    enum slate_method method;
    uint8_t ack;
    bool purges;
};

struct slate_client {
    struct world *w;
    struct late late[LATE_MAX];
    uint32_t number, slates;
    bool busy;
    char slate[16];
    uint32_t calls;
    uint64_t timeline, sequence, token; /* the store's, when the slate was new; the call's */
    enum slate_method method;
    uint8_t ack;
    enum ending ending;
    uint32_t partition_id;
    uint64_t on_it[SLATE_TOKENS_MAX];
    uint32_t n;
    uint64_t ticket, give_up_ns, waits_until_ns;
};

struct slate_clients {
    struct slate_client all[SLATE_CLIENTS_N];
    uint64_t tokens;
};

static void next_call(struct world *w, void *data);
static void attempt(struct slate_client *s);

/* ---- slates ---- */

static bool is_lost(const struct slate_client *s)
{
    return s->calls == 0 || s->timeline != s->w->timeline;
}

static void take_another(struct slate_client *s)
{
    snprintf(s->slate, sizeof s->slate, "s%u-%u", s->number, s->slates++);
    s->calls = s->n = 0;
    s->partition_id = name_partition(name_hash(troupe_bytes_of("slate"), troupe_bytes_of(s->slate)),
                                     PARTITION_BITS);
    s->ending = ENDING_NONE;
    s->timeline = s->w->timeline;
}

static void finish(struct slate_client *s)
{
    struct world *w = s->w;
    s->busy = false;
    s->ticket++;
    if (is_lost(s) || s->calls >= CALLS_MAX || s->n >= SLATE_TOKENS_MAX - 2 ||
        s->ending == ENDING_OVER)
        s->calls = 0;
    world_at(w, w->now_ns + 1 + world_while(w, THINK_MS_MAX * WORLD_MS), next_call, s);
}

static void give_up(struct slate_client *s)
{
    s->calls = 0;
    finish(s);
}

/* ---- what must be on it ---- */

static void apply(struct slate_client *s)
{
    if (s->method == SLATE_PUT || s->method == SLATE_JOT)
        s->on_it[s->n++] = s->token;
    else if (s->method == SLATE_WIPE)
        s->n = 0;
}

static void compare(struct slate_client *s, struct troupe_bytes got)
{
    struct world *w = s->w;
    size_t len = s->n * sizeof s->on_it[0];
    if (got.len == len && (len == 0 || memcmp(got.data, s->on_it, len) == 0))
        return;
    if (s->method == SLATE_READ && excuse_if(w, EXCUSE_CLONE, w->lease_stolen))
        return;
    uint64_t last = 0;
    if (got.len >= 8)
        memcpy(&last, got.data + got.len - 8, 8);
    world_fail(w,
               "slate/%s: after %s %" PRIu64 " there are %zu tokens, the last one %" PRIu64
               ", and should be %u, the last one %" PRIu64,
               s->slate, slate_methods[s->method], s->token, got.len / 8, last, s->n,
               s->n == 0 ? 0 : s->on_it[s->n - 1]);
}

/* ---- answers ---- */

static void done(struct slate_client *s, const struct rpc_result *result)
{
    struct world *w = s->w;
    apply(s);
    w->stats.scribbled++;
    w->stats.wiped += s->method == SLATE_WIPE;
    if (result->status == TROUPE_OK && s->ending == ENDING_NONE)
        compare(s, result->payload);
    finish(s);
}

static void wait_until(struct slate_client *s, uint64_t ns);

static void answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                     uint64_t let_out_ns)
{
    struct slate_client *s = data;
    struct world *w = s->w;
    const struct rpc_result *result = &reply->results[0];
    (void)let_out_ns;
    if (!s->busy || s->ticket != ticket)
        return;
    if (excuse_if(w, EXCUSE_COMMITS, s->timeline != w->timeline)) {
        give_up(s);
        return;
    }
    switch ((enum troupe_status)result->status) {
    case TROUPE_OK:
        if (s->method == SLATE_SPOIL)
            world_fail(w, "slate/%s: a handler that crashed has answered", s->slate);
        done(s, result);
        break;
    case TROUPE_INTERNAL:
        if (s->method == SLATE_SPOIL) {
            w->stats.spoilt++;
            finish(s);
            break;
        }
        world_fail(w, "slate/%s: %s: %.*s", s->slate, slate_methods[s->method],
                   (int)result->message.len, (const char *)result->message.data);
        break;
    case TROUPE_ALREADY_EXISTS: /* its reply is not kept */
        done(s, result);
        break;
    case TROUPE_UNAVAILABLE:
    case TROUPE_ABORTED:
    case TROUPE_UNKNOWN:
    case TROUPE_DEADLINE_EXCEEDED:
    case TROUPE_RESOURCE_EXHAUSTED:
    case TROUPE_OUT_OF_RANGE: /* the node's clock is behind */
        s->ticket++;
        wait_until(s, w->now_ns + 10 * WORLD_MS);
        break;
    default:
        world_fail(w, "slate/%s: %s: %s: %.*s", s->slate, slate_methods[s->method],
                   troupe_status_name(result->status), (int)result->message.len,
                   (const char *)result->message.data);
    }
}

/* ---- asking ---- */

static void go_on(struct world *w, void *data)
{
    struct slate_client *s = data;
    if (!s->busy || s->waits_until_ns != w->now_ns)
        return;
    if (excuse_if(w, EXCUSE_COMMITS, s->timeline != w->timeline) || w->now_ns >= s->give_up_ns)
        give_up(s);
    else
        attempt(s);
}

static void wait_until(struct slate_client *s, uint64_t ns)
{
    s->waits_until_ns = ns;
    world_at(s->w, ns, go_on, s);
}

static void ask(struct slate_client *s, const struct late *what, uint32_t timeout_ms,
                ports_answered_cb cb, uint64_t ticket)
{
    struct world *w = s->w;
    struct rpc_call call = {
        .kind = troupe_bytes_of("slate"),
        .id = troupe_bytes_of(what->slate),
        .method = troupe_bytes_of(slate_methods[what->method]),
        .payload = troupe_bytes(&what->token, sizeof what->token),
        .ack = what->ack,
        .sequence = what->sequence,
    };
    if (what->purges)
        call = (struct rpc_call){
            .kind = call.kind, .id = call.id, .method = troupe_bytes_of("$purge")};
    struct rpc_request rpc = {.client = SLATE_CLIENT_ID_FIRST + s->number,
                              .calls = &call,
                              .calls_n = 1,
                              .timeout_ms = timeout_ms};
    ports_ask(w, (uint32_t)dice_below(&w->dice, w->nodes_n), &rpc, cb, s, ticket);
}

static void arrive_late(struct world *w, void *data)
{
    struct late *late = data;
    if (!w->clients_rest)
        ask(late->s, late, TIMEOUT_MS_MAX, ports_ignore, 0);
    late->s = NULL;
}

static void attempt(struct slate_client *s)
{
    struct world *w = s->w;
    struct late what = {
        .s = s, .sequence = s->sequence, .token = s->token, .method = s->method, .ack = s->ack};
    memcpy(what.slate, s->slate, sizeof what.slate);
    uint32_t timeout_ms = 200 + (uint32_t)dice_below(&w->dice, TIMEOUT_MS_MAX);
    wait_until(s, w->now_ns + (timeout_ms + SLACK_MS) * WORLD_MS);
    ask(s, &what, timeout_ms, answered, ++s->ticket);
    struct late *copy = &s->late[dice_below(&w->dice, LATE_MAX)];
    if (s->sequence == 0 || copy->s != NULL)
        return;
    *copy = what;
    world_at(w, w->now_ns + 1 + world_while(w, LATE_MS_MAX * WORLD_MS), arrive_late, copy);
}

/* While some may not have heard of a failover, what they acknowledge may be lost. */
static bool may_begin(const struct slate_client *s)
{
    const struct world *w = s->w;
    return w->deposed == NULL && w->now_ns > w->strays_until_ns && w->now_ns > w->outage_until_ns;
}

/* Purges the slate while a trail may have its record, and leaves it. */
static void purge(struct slate_client *s)
{
    struct late what = {.s = s, .purges = true};
    memcpy(what.slate, s->slate, sizeof what.slate);
    ask(s, &what, TIMEOUT_MS_MAX, ports_ignore, 0);
    if (dice_below(&s->w->dice, 8) == 0)
        strikes_aim(s->w, s->partition_id);
    give_up(s);
}

/* Changes the call that was drawn into a jot, or the next step of a last act, now and then. */
static void draw_jot(struct slate_client *s)
{
    struct world *w = s->w;
    if (s->ending == ENDING_SPOIL) {
        s->method = SLATE_SPOIL;
        s->ending = ENDING_JOT;
        return;
    }
    if (s->ending == ENDING_NONE && dice_below(&w->dice, 2) == 0)
        return;
    s->method = SLATE_JOT;
    s->ack = TROUPE_ACK_REPLICA;
    uint64_t how = dice_below(&w->dice, 12);
    if (s->ending == ENDING_JOT) {
        s->ending = ENDING_OVER;
    } else if (how < 2) {
        s->ending = how == 0 ? ENDING_PURGE : ENDING_SPOIL;
        s->ack = TROUPE_ACK_MEMORY;
    }
}

static void next_call(struct world *w, void *data)
{
    struct slate_client *s = data;
    static const enum slate_method methods[] = {SLATE_PUT,  SLATE_PUT,  SLATE_PUT,  SLATE_READ,
                                                SLATE_READ, SLATE_WIPE, SLATE_SPOIL};
    if (w->clients_rest || s->busy)
        return;
    if (is_lost(s) && !may_begin(s)) {
        s->calls = 0;
        world_at(w, w->now_ns + 100 * WORLD_MS, next_call, s);
        return;
    }
    if (is_lost(s))
        take_another(s);
    if (s->ending == ENDING_PURGE) {
        purge(s);
        return;
    }
    s->calls++;
    s->busy = true;
    s->method = methods[dice_below(&w->dice, sizeof methods / sizeof methods[0])];
    s->ack = s->method == SLATE_READ ? TROUPE_ACK_MEMORY : TROUPE_ACK_DURABLE;
    if (group_is_on(w, GROUP_TRAIL))
        draw_jot(s);
    s->token = ++w->slate_clients->tokens;
    bool has_id = s->method == SLATE_PUT || s->method == SLATE_WIPE || s->method == SLATE_JOT;
    s->sequence =
        has_id ? ((UINT64_C(1800000000000) + w->now_ns / WORLD_MS) << RPC_SEQUENCE_COUNTER_BITS) |
                     (s->token & 0xFFFFF)
               : 0;
    s->give_up_ns = w->now_ns + GIVE_UP_MS * WORLD_MS;
    attempt(s);
}

void slate_clients_open(struct world *w)
{
    w->slate_clients = calloc(1, sizeof *w->slate_clients);
    INVARIANT(w->slate_clients != NULL);
    for (uint32_t i = 0; i < SLATE_CLIENTS_N && group_is_on(w, GROUP_WIPES); i++) {
        struct slate_client *s = &w->slate_clients->all[i];
        *s = (struct slate_client){.w = w, .number = i};
        world_at(w, w->now_ns + dice_below(&w->dice, WORLD_S), next_call, s);
    }
}

void slate_clients_close(struct world *w)
{
    free(w->slate_clients);
}
