/* How many more connections the server accepts, and how many this node may therefore keep.
 *
 * A node needs its lease connection and one other. The rest of store-connections only makes it
 * faster, so it keeps those only while a reserve stays free for nodes that have none. Below half of
 * the reserve it gives connections back, and above the reserve it takes them again. The gap between
 * the two, and the random part of the interval, keep nodes from doing both in step.
 *
 * The question goes over the lease connection, which exists even on a full server. Its cost grows
 * with the server's connections, and so does the interval. Behind a pooler the server's figures say
 * nothing about the node's connections, and are ignored. A failed question changes no decision.
 *
 * The same question asks whether the server's standbys are all asynchronous. */
#include "storage/postgres/postgres.h"

enum {
    FIRST_MS = 1000, /* by then the node's own connections are open, and are counted */
    ASK_MS_MIN = 8000,
    ASK_MS_MAX = 60000,
    ASK_MS_PER_CONNECTION = 50,
    RESERVE_PART = 10,
    RESERVE_MAX = 10,
};

enum { ROLE_LIMIT, ROLE_USED = PG_LIMITS, BACKEND = 2 * PG_LIMITS, ASYNC_ONLY, COLUMNS };

/* ---- the question ---- */

/* Without pg_monitor, a role sees only the names and databases of WAL senders, not their
 * sync_state. But Troupe commits with synchronous_commit = on (settings.c), so the setting alone
 * decides whether commits wait. A logical subscriber is connected to a database, and backup tools
 * are known by their default names. */
#define ASYNC_STANDBYS_ONLY                                                                        \
    "pg_catalog.current_setting('synchronous_standby_names') = '' AND EXISTS ("                    \
    "SELECT FROM pg_catalog.pg_stat_replication r"                                                 \
    " JOIN pg_catalog.pg_stat_activity a USING (pid) WHERE a.datid IS NULL"                        \
    " AND r.application_name !~ '^(pg_basebackup|pg_receivewal|barman_.*)$')"

/* A pooler gives its clients process ids of its own. */
static bool is_direct(const struct pg_store *s, uint64_t backend)
{
    for (unsigned i = 0; i < s->conns_n; i++) {
        if (s->conns[i].state == PG_READY && (uint64_t)PQbackendPID(s->conns[i].pg) == backend)
            return true;
    }
    return false;
}

/* Returns whether the limits apply to this node's connections. */
static bool read_limits(const struct pg_store *s, const PGresult *result,
                        struct pg_limit limits[PG_LIMITS])
{
    if (PQntuples(result) != 1 || PQnfields(result) != COLUMNS)
        return false;
    for (int i = 0; i < PG_LIMITS; i++) {
        limits[i].allowed = (int32_t)pg_get_int(result, 0, ROLE_LIMIT + i);
        limits[i].used = (int64_t)pg_get_int(result, 0, ROLE_USED + i);
    }
    return is_direct(s, pg_get_int(result, 0, BACKEND));
}

/* Keeps the limit that has the fewest connections left. */
static void note_tightest(struct pg_room *room, const struct pg_limit limits[PG_LIMITS])
{
    struct pg_limit *least = &room->tightest;
    for (const struct pg_limit *l = limits; l < limits + PG_LIMITS; l++) {
        if (l->allowed >= 0 &&
            (least->allowed < 0 || l->allowed - l->used < least->allowed - least->used))
            *least = *l;
    }
}

static int room_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    struct pg_store *store = r->data;
    struct pg_limit limits[PG_LIMITS] = {0};
    bool applies = read_limits(s, result, limits);
    if (r == &s->extra.question)
        return applies && pg_extra_fits(s, limits) ? 0
                                                   : store__fail(r, TROUPE_EUNAVAILABLE, "no room");
    store->room.tightest = (struct pg_limit){.allowed = -1};
    store->room.server_used = limits[PG_LIMITS - 1].used;
    store->room.has_async_standbys_only = PQntuples(result) == 1 && PQnfields(result) == COLUMNS &&
                                          pg_get_bool(result, 0, ASYNC_ONLY);
    if (applies)
        note_tightest(&store->room, limits);
    return 0;
}

const struct pg_op PG_ROOM_OP = {
    .name = "troupe_room",
    .sql = "SELECT " PG_CONNECTION_LIMITS ", u.*, pg_catalog.pg_backend_pid(), " ASYNC_STANDBYS_ONLY
           " FROM (" PG_CONNECTIONS_USED ") u",
    .params = pg_no_params,
    .result = room_result,
};

/* ---- the node's share ---- */

static int64_t reserve_of(const struct pg_limit *limit)
{
    int64_t part = limit->allowed / RESERVE_PART;
    return part < 1 ? 1 : part > RESERVE_MAX ? RESERVE_MAX : part;
}

/* Counts the open connections among store-connections. */
static unsigned count_open(const struct pg_store *s)
{
    unsigned n = 0;
    for (unsigned i = 1; i < s->steady_n; i++)
        n += s->conns[i].state == PG_READY && s->conns[i].leaving == NULL;
    return n;
}

static unsigned decide(const struct pg_store *s)
{
    const struct pg_limit *limit = &s->room.tightest;
    int64_t wanted = s->steady_n - 1, n = count_open(s);
    int64_t unused = limit->allowed - limit->used, reserve = reserve_of(limit);
    if (limit->allowed < 0)
        return (unsigned)wanted;
    if (unused > reserve || 2 * unused < reserve)
        n += unused - reserve;
    return (unsigned)(n < 1 ? 1 : n > wanted ? wanted : n);
}

static void give_back(struct pg_store *s)
{
    for (unsigned i = s->steady_n - 1; i > 0 && count_open(s) > s->room.kept_n; i--) {
        if (s->conns[i].state == PG_READY && s->conns[i].leaving == NULL)
            s->conns[i].leaving = PG_GIVEN_BACK;
    }
}

static void answered(struct store_request *r)
{
    struct pg_store *s = r->data;
    struct pg_room *room = &s->room;
    room->asking = false;
    if (r->error != 0) {
        room->tightest = (struct pg_limit){.allowed = -1};
        return;
    }
    unsigned kept_n = decide(s), wanted_n = s->steady_n - 1;
    if (kept_n < wanted_n && room->kept_n == wanted_n)
        pg_log(s, STORE_LOG_WARN,
               "postgres: the server is nearly out of connections (%ld of %ld in use), so this "
               "node keeps only %u of its %u store-connections",
               (long)room->tightest.used, (long)room->tightest.allowed, kept_n, wanted_n);
    else if (kept_n == wanted_n && room->kept_n < wanted_n)
        pg_log(s, STORE_LOG_INFO, "postgres: the server has room for all store-connections again");
    room->kept_n = kept_n;
    give_back(s);
}

bool pg_room_withholds(const struct pg_conn *c)
{
    const struct pg_store *s = c->store;
    unsigned ahead = 0;
    if (c->state != PG_DOWN || pg_conn_is_lease(c) || pg_redial_is_scout(c))
        return false;
    for (const struct pg_conn *other = s->conns + 1; other < s->conns + s->steady_n; other++)
        ahead += other < c || other->state != PG_DOWN;
    return ahead >= s->room.kept_n;
}

/* ---- time ---- */

static uint64_t interval_ms(const struct pg_room *room)
{
    uint64_t ms = (uint64_t)room->server_used * ASK_MS_PER_CONNECTION;
    ms = ms < ASK_MS_MIN ? ASK_MS_MIN : ms > ASK_MS_MAX ? ASK_MS_MAX : ms;
    return ms + uv_hrtime() / 1000 % (ms / 2);
}

void pg_room_ask_soon(struct pg_store *s)
{
    uint64_t soon_ms = pg_now_ms(s) + FIRST_MS;
    if (s->room.ask_ms == 0 || soon_ms < s->room.ask_ms)
        s->room.ask_ms = soon_ms;
}

void pg_room_tick(struct pg_store *s, uint64_t now_ms)
{
    struct pg_room *room = &s->room;
    if (room->asking || now_ms < room->ask_ms || !(s->shares_lease || pg_share_is_idle(s)))
        return;
    room->asking = true;
    room->ask_ms = now_ms + interval_ms(room);
    room->question = (struct store_request){
        .data = s, .op = STORE_WAITS, .arena = &room->arena, .done = answered};
    store_submit(&s->base, &room->question);
}

void pg_room_tell(const struct store *base, struct store_room *out)
{
    const struct pg_store *s = (const struct pg_store *)(const void *)base;
    const struct pg_limit *limit = &s->room.tightest;
    *out = (struct store_room){.shares_lease = s->shares_lease,
                               .has_async_standbys_only = s->room.has_async_standbys_only};
    if (limit->allowed < 0 || s->conns[0].state != PG_READY)
        return;
    out->allowed = (uint32_t)limit->allowed;
    out->used = (uint32_t)limit->used;
    out->is_low = limit->allowed - limit->used <= reserve_of(limit);
}
