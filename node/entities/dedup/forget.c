/* See dedup.h. What is forgotten, and what stays of it. */
#include "common/base/invariant.h"
#include "node/entities/dedup/dedup_impl.h"

enum {
    FULL_BYTES = DEDUP_BYTES_MAX / 8 * 7, /* it is brought down to this, so that it is not done for
                                             each call */
    CROWDED_BYTES = FULL_BYTES / 4 * 3,
    RECENT_REPLY_BYTES = DEDUP_BYTES_MAX / 8, /* see make_room */
};

static const uint64_t AHEAD_MS_ANY = UINT64_C(1) << 43; /* 278 years: the half of all sequences */

/* Not before its own sequence is past, by so much: the horizon would close the time until then to
 * others. */
static bool may_drop(const struct entry *e, const struct dedup_time *time, uint64_t age_ms)
{
    return rpc_id_is_key(e->client, e->sequence) || /* keys do not raise the horizon */
           dedup__is_past(e->sequence, e->floor, time, age_ms);
}

/* Entries of silent clients never move to the archive, so many of them get no extra room. */
static bool is_roomy(const struct dedup *d)
{
    return d->is_roomy && d->silent_n <= DEDUP_SILENT_REPLIES;
}

static bool has_room(const struct dedup *d, uint32_t weight)
{
    return d->bytes + weight <= DEDUP_BYTES_MAX ||
           (is_roomy(d) && d->bytes + weight <= DEDUP_ROOMY_BYTES_MAX);
}

static uint64_t oldest_ms(const struct dedup *d, const struct dedup_time *time)
{
    DEDUP_EACH(d, at, e)
    {
        if (may_drop(e, time, 0))
            return dedup__since(time->now_ms, e->at_ms);
    }
    return 0;
}

uint64_t dedup__ahead_ms(const struct dedup *d, const struct dedup_time *time, bool silent)
{
    uint64_t reach = time->window_ms;
    if (d == NULL || d->bytes < CROWDED_BYTES || is_roomy(d))
        return silent ? AHEAD_MS_ANY : reach / 2;
    uint64_t oldest = oldest_ms(d, time);
    return (oldest < reach ? oldest : reach) / 2;
}

/* ---- below a floor ---- */

bool dedup__sweep(struct dedup *d, uint64_t client, uint64_t floor)
{
    if (floor == 0 || d->n == 0)
        return false;
    struct entry *last = dedup__entry(d, d->last);
    if (last->client == client && last->floor == floor && last->sequence >= floor) {
        last->flags &= (uint8_t)~ENTRY_ALONE;
        return false; /* the same sweep preceded that entry */
    }
    bool none_left = true;
    DEDUP_EACH_OF(d, client, e)
    {
        bool alone = (e->flags & ENTRY_ALONE) != 0;
        e->flags &= (uint8_t)~ENTRY_ALONE;
        if (e->sequence >= floor)
            return false; /* nearly always in order; lower entries behind it go the next time */
        if (e->floor <= floor)
            dedup__remove(d, e);
        else
            none_left = false;
        if (alone)
            break;
    }
    return none_left;
}

static uint32_t count(const struct dedup *d, uint64_t client)
{
    uint32_t n = 0;
    DEDUP_EACH(d, at, e)
    n += e->client == client;
    return n;
}

/* Returns the lowest floor above which the client has no more than so many entries. */
static uint64_t floor_over(const struct dedup *d, uint64_t client, uint32_t left)
{
    uint64_t low = 0, high = d->newest + 1;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        uint32_t n = 0;
        DEDUP_EACH(d, at, e)
        n += e->client == client && e->sequence >= middle;
        if (n <= left)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

/* Keeps only so many of the client's entries: those with the highest sequences, which need not be
 * the latest. The floor that this makes stays with one of them. It refuses first attempts that were
 * drawn before and arrive only now, so that nothing but the bound on the bytes is a reason. */
static void trim(struct dedup *d, uint64_t client, uint32_t left)
{
    INVARIANT(left > 0 && count(d, client) > left);
    uint64_t floor = floor_over(d, client, left);
    struct entry *kept = NULL;
    DEDUP_EACH(d, at, e)
    {
        if (e->client != client)
            continue;
        if (e->sequence >= floor)
            kept = e;
        else
            dedup__remove(d, e);
    }
    INVARIANT(kept != NULL);
    dedup__raise(d, kept, floor);
}

/* ---- beyond the horizon ---- */

/* A key has no sequence of its own, only the time of some attempt. */
static void drop(struct dedup *d, struct entry *e)
{
    if (!rpc_id_is_key(e->client, e->sequence))
        dedup__raise_horizon(d, e->sequence, e->floor);
    dedup__remove(d, e);
}

static void strip(struct dedup *d, struct entry *e)
{
    dedup__modify(d, dedup__offset(d, e));
    dedup__discount(d, e);
    e->len = 0;
    e->flags &= (uint8_t)~ENTRY_KEPT;
    dedup__count(d, e);
}

static bool is_old(const struct entry *e, const struct dedup_time *time, uint64_t age_ms)
{
    return dedup__since(time->now_ms, e->at_ms) >= age_ms;
}

/* ---- of clients that ack nothing ---- */

/* Forgets the reply. Of all that is forgotten of a client so, the highest sequence stays. */
static void fold(struct dedup *d, struct entry *forgotten)
{
    strip(d, forgotten);
    dedup__raise(d, forgotten, forgotten->sequence + 1);
    DEDUP_EACH(d, at, e)
    {
        if (e == forgotten)
            return;
        if (e->client != forgotten->client || !dedup__is_floor(e))
            continue;
        dedup__remove(d, e->sequence < forgotten->sequence ? e : forgotten);
        return;
    }
}

/* Keeps the latest replies, however old they are, and all of the last half minute. */
static void fold_old(struct dedup *d, const struct dedup_time *time)
{
    uint32_t more = d->silent_n > DEDUP_SILENT_REPLIES ? d->silent_n - DEDUP_SILENT_REPLIES : 0;
    DEDUP_EACH(d, at, e)
    {
        if (more == 0 || !is_old(e, time, DEDUP_KEEP_MS))
            return;
        if (!dedup__is_silent(e))
            continue;
        fold(d, e);
        more--;
    }
}

/* ---- of the others, and the floors ---- */

/* Drops replies that are older than half a minute, until no more than so many bytes are left. */
static void strip_old(struct dedup *d, const struct dedup_time *time, uint32_t bytes)
{
    DEDUP_EACH(d, at, e)
    {
        if (d->bytes - d->exempt_bytes <= bytes || !is_old(e, time, DEDUP_KEEP_MS))
            return;
        if (e->len > 0 && !dedup__is_exempt(e))
            strip(d, e);
    }
}

/* Drops replies, and then ids. */
static void shrink(struct dedup *d, const struct dedup_time *time, uint32_t bytes)
{
    strip_old(d, time, bytes);
    DEDUP_EACH(d, at, e)
    {
        if (d->bytes - d->exempt_bytes <= bytes || !is_old(e, time, DEDUP_KEEP_MS))
            return;
        if (!dedup__is_exempt(e) && may_drop(e, time, DEDUP_KEEP_MS))
            drop(d, e);
    }
}

void dedup__expire(struct dedup *d, const struct dedup_time *time)
{
    uint64_t past_ms = time->window_ms < DEDUP_KEEP_MS ? time->window_ms : DEDUP_KEEP_MS;
    DEDUP_EACH(d, at, e)
    {
        if (!is_old(e, time, time->window_ms))
            return;
        if (!dedup__is_silent(e) && !dedup__is_floor(e) && may_drop(e, time, past_ms))
            drop(d, e);
    }
}

/* ---- when it is too much ---- */

/* Drops an entry because of a limit, and counts an executed key whose window has not passed. */
static void evict(struct dedup *d, struct entry *e, const struct dedup_time *time)
{
    d->evicted_n += rpc_client_is_key(e->client) && !dedup__is_key_rejection(e) &&
                    !is_old(e, time, time->window_ms);
    drop(d, e);
}

static bool fits(const struct dedup *d, const struct dedup_time *time, uint32_t weight)
{
    return has_room(d, weight) && (time->ids_max == 0 || d->n < time->ids_max);
}

/* Drops the oldest rejections of keys until an entry of `weight` bytes fits. */
static void drop_rejections(struct dedup *d, const struct dedup_time *time, uint32_t weight)
{
    DEDUP_EACH(d, at, e)
    {
        if (fits(d, time, weight))
            return;
        if (dedup__is_key_rejection(e))
            drop(d, e);
    }
}

bool dedup__fit_rejection(struct dedup *d, const struct dedup_time *time, uint32_t weight)
{
    if (fits(d, time, weight))
        return true;
    dedup__expire(d, time);
    fold_old(d, time);
    shrink(d, time, DEDUP_BUDGET_BYTES);
    drop_rejections(d, time, weight);
    return fits(d, time, weight);
}

/* Drops the oldest replies of a full window, but keeps up to `spared` bytes of recent ones. */
static void strip_to_fit(struct dedup *d, const struct dedup_time *time, uint32_t spared)
{
    DEDUP_EACH(d, at, e)
    {
        uint32_t reply_bytes = d->bytes - d->n * dedup__weight(0);
        if (d->bytes > FULL_BYTES && e->len > 0 &&
            (reply_bytes > spared || is_old(e, time, DEDUP_KEEP_MS)))
            strip(d, e);
    }
}

static void evict_old_keys(struct dedup *d, const struct dedup_time *time)
{
    DEDUP_EACH(d, at, e)
    {
        if (d->bytes <= FULL_BYTES || !is_old(e, time, DEDUP_KEEP_MS))
            return;
        if (rpc_client_is_key(e->client) && may_drop(e, time, DEDUP_KEEP_MS))
            evict(d, e, time);
    }
}

/* Replies go first. The newest outlast old keys, because most retries come within seconds. Then
 * clients with many unacked calls lose their older ids. Then the oldest ids of any client go, and
 * finally those that are ahead of the clock. */
static void make_room(struct dedup *d, uint64_t client, const struct dedup_time *time)
{
    strip_to_fit(d, time, RECENT_REPLY_BYTES);
    evict_old_keys(d, time);
    strip_to_fit(d, time, 0);
    for (int i = 0; i < 4 && d->bytes > FULL_BYTES; i++) {
        uint32_t n = count(d, client);
        if (n > DEDUP_CLIENT_REPLIES)
            trim(d, client, n / 2);
        client = dedup__entry(d, d->head)->client;
    }
    DEDUP_EACH(d, at, e)
    {
        if (d->bytes > FULL_BYTES && may_drop(e, time, 0))
            evict(d, e, time);
    }
    DEDUP_EACH(d, at, e)
    {
        if (d->bytes > FULL_BYTES)
            evict(d, e, time);
    }
}

/* Makes place for an id when the kind wants no more than so many. */
static void keep_latest(struct dedup *d, const struct dedup_time *time)
{
    DEDUP_EACH(d, at, e)
    {
        if (d->n < time->ids_max)
            return;
        if (may_drop(e, time, 0))
            evict(d, e, time);
    }
}

void dedup__forget(struct dedup *d, const struct dedup_id *id, const struct dedup_time *time,
                   uint32_t weight)
{
    /* Each rule below stops at the first young entry, unless the window is full. */
    uint64_t young_ms = time->window_ms < DEDUP_KEEP_MS ? time->window_ms : DEDUP_KEEP_MS;
    if (d->n > 0 && !is_old(dedup__entry(d, d->head), time, young_ms) && fits(d, time, weight))
        return;
    uint32_t own = dedup__acks_nothing(id) || rpc_client_is_key(id->client) ? 0 : weight;
    dedup__expire(d, time);
    fold_old(d, time);
    drop_rejections(d, time, weight);
    if (time->ids_max > 0)
        keep_latest(d, time);
    shrink(d, time, own < DEDUP_BUDGET_BYTES ? DEDUP_BUDGET_BYTES - own : 0);
    if (!has_room(d, weight))
        make_room(d, id->client, time);
}
