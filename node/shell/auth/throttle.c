/* See throttle.h. A bucket is one number, the time at which it is full again (the "generic cell
 * rate algorithm" of ATM networks): a refusal moves it on by the time that a token takes. An
 * address has a few entries in which it can stand, so that looking it up does not depend on how
 * many there are. */
#include "node/shell/auth/throttle.h"

#include <string.h>

enum {
    WAYS = 4,
    TOKEN_MS = 1000 / THROTTLE_PER_S,
    BURST_MS = THROTTLE_BURST * TOKEN_MS,
    DEBT_MS_MAX = BURST_MS + THROTTLE_WAIT_MS_MAX,
};

static size_t set_of(const uint8_t host[SLOTS_HOST_BYTES])
{
    return slots_hash(host) % (THROTTLE_ADDRESSES / WAYS) * WAYS;
}

static uint32_t wait_of(const struct throttle_entry *e, uint64_t now_ms)
{
    return e->full_ms > now_ms + BURST_MS ? (uint32_t)(e->full_ms - now_ms - BURST_MS) : 0;
}

uint32_t throttle_spend(struct throttle *p, const uint8_t host[SLOTS_HOST_BYTES], uint32_t refusals,
                        uint64_t now_ms)
{
    struct throttle_entry *set = &p->entries[set_of(host)], *e = set;
    for (size_t i = 0; i < WAYS && !slots_is_same(e->host, host); i++)
        if (slots_is_same(set[i].host, host) || set[i].full_ms < e->full_ms)
            e = &set[i];
    if (!slots_is_same(e->host, host))
        *e = (struct throttle_entry){0};
    memcpy(e->host, host, sizeof e->host);
    uint64_t from_ms = e->full_ms > now_ms ? e->full_ms : now_ms;
    uint64_t full_ms = from_ms + (uint64_t)refusals * TOKEN_MS;
    e->full_ms = full_ms < now_ms + DEBT_MS_MAX ? full_ms : now_ms + DEBT_MS_MAX;
    return wait_of(e, now_ms);
}

uint32_t throttle_wait(const struct throttle *p, const uint8_t host[SLOTS_HOST_BYTES],
                       uint64_t now_ms)
{
    const struct throttle_entry *set = &p->entries[set_of(host)];
    for (size_t i = 0; i < WAYS; i++)
        if (slots_is_same(set[i].host, host))
            return wait_of(&set[i], now_ms);
    return 0;
}
