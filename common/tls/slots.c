/* See slots.h. Strangers stand in a list in the order in which they came, so the first one is at
 * hand; those of one address in a bucket, which is about as long as the limit for one address. All
 * speakers are looked through only when all slots are taken. */
#include "common/tls/slots.h"

#include <arpa/inet.h>
#include <string.h>

#include "common/base/invariant.h"

enum { NETWORK_BYTES = 8 };

static const uint8_t mapped[12] = {[10] = 0xFF, [11] = 0xFF}; /* ::ffff:a.b.c.d */

/* ---- addresses ---- */

void slots_host(uint8_t host[SLOTS_HOST_BYTES], bool v6, const void *address)
{
    static const uint8_t own[NETWORK_BYTES] = {0}; /* ::1, and mapped ones */
    memcpy(host, mapped, sizeof mapped);
    memcpy(v6 ? host : host + sizeof mapped, address, v6 ? SLOTS_HOST_BYTES : 4);
    bool is_link_local = host[0] == 0xFE && (host[1] & 0xC0) == 0x80;
    if (!is_link_local && memcmp(host, own, sizeof own) != 0)
        memset(host + NETWORK_BYTES, 0, SLOTS_HOST_BYTES - NETWORK_BYTES);
}

bool slots_stream_host(nng_stream *stream, uint8_t host[SLOTS_HOST_BYTES])
{
    nng_sockaddr sa;
    memset(host, 0, SLOTS_HOST_BYTES);
    if (nng_stream_get_addr(stream, NNG_OPT_REMADDR, &sa) != 0 ||
        (sa.s_family != NNG_AF_INET && sa.s_family != NNG_AF_INET6))
        return false;
    bool v6 = sa.s_family == NNG_AF_INET6;
    slots_host(host, v6, v6 ? (void *)sa.s_in6.sa_addr : &sa.s_in.sa_addr);
    return true;
}

bool slots_is_same(const uint8_t a[SLOTS_HOST_BYTES], const uint8_t b[SLOTS_HOST_BYTES])
{
    return memcmp(a, b, SLOTS_HOST_BYTES) == 0;
}

bool slots_is_loopback(const uint8_t host[SLOTS_HOST_BYTES])
{
    static const uint8_t six[SLOTS_HOST_BYTES] = {[15] = 1};
    return slots_is_same(host, six) ||
           (memcmp(host, mapped, sizeof mapped) == 0 && host[sizeof mapped] == 127);
}

size_t slots_hash(const uint8_t host[SLOTS_HOST_BYTES])
{
    uint64_t words[2];
    memcpy(words, host, sizeof words);
    uint64_t mixed = (words[0] ^ words[1]) * UINT64_C(0x9E3779B97F4A7C15);
    return (size_t)(mixed >> 32);
}

void slots_host_text(const uint8_t host[SLOTS_HOST_BYTES], char text[SLOTS_TEXT_BYTES])
{
    static const uint8_t none[SLOTS_HOST_BYTES];
    bool v4 = memcmp(host, mapped, sizeof mapped) == 0;
    _Static_assert(SLOTS_TEXT_BYTES >= INET6_ADDRSTRLEN, "any address has room");
    if (slots_is_same(host, none))
        memcpy(text, "ipc", sizeof "ipc");
    else if (inet_ntop(v4 ? AF_INET : AF_INET6, v4 ? host + sizeof mapped : host, text,
                       SLOTS_TEXT_BYTES) == NULL)
        text[0] = '\0';
}

static size_t bucket_of(const uint8_t host[SLOTS_HOST_BYTES])
{
    return slots_hash(host) % SLOTS_BUCKETS;
}

/* ---- who has to go ---- */

/* Of each kind the one that was silent for longest; NULL: there is none. */
struct choice {
    struct slot *any, *unknown;
};

static uint64_t since(const struct slot *p)
{
    return atomic_load_explicit(&p->since_ms, memory_order_relaxed);
}

static void older(struct slot **best, struct slot *p)
{
    if (*best == NULL || since(p) < since(*best))
        *best = p;
}

static struct slot *either(const struct choice *c)
{
    return c->unknown != NULL ? c->unknown : c->any;
}

/* The first one, of those who are not known if there is one. */
static struct slot *first_stranger(const struct slots *ps)
{
    struct choice c = {0};
    for (struct list *node = ps->strangers.next; node != &ps->strangers && c.unknown == NULL;
         node = node->next) {
        struct slot *p = LIST_ENTRY(node, struct slot, link);
        c.any = c.any == NULL ? p : c.any;
        c.unknown = p->known ? NULL : p;
    }
    return either(&c);
}

static bool may_go(const struct slots *ps, const struct slot *p, uint64_t now_ms)
{
    bool spared = since(p) + ps->limits.spared_ms > now_ms;
    return !spared && (ps->is_busy == NULL || !ps->is_busy(p));
}

static struct slot *silent_speaker(const struct slots *ps, uint64_t now_ms)
{
    struct choice c = {0};
    for (struct list *node = ps->speakers.next; node != &ps->speakers; node = node->next) {
        struct slot *p = LIST_ENTRY(node, struct slot, link);
        if (!may_go(ps, p, now_ms))
            continue;
        older(&c.any, p);
        if (!p->known)
            older(&c.unknown, p);
    }
    return either(&c);
}

struct slot *slots_victim(const struct slots *ps, uint64_t now_ms)
{
    struct slot *p = first_stranger(ps);
    return p != NULL ? p : silent_speaker(ps, now_ms);
}

/* How many are from there, and who of them goes first. */
static uint32_t count_host(const struct slots *ps, const uint8_t host[SLOTS_HOST_BYTES],
                           uint64_t now_ms, struct slot **victim)
{
    uint32_t n = 0;
    struct slot *stranger = NULL, *speaker = NULL;
    const struct list *bucket = &ps->hosts[bucket_of(host)];
    for (struct list *node = bucket->next; node != bucket; node = node->next) {
        struct slot *p = LIST_ENTRY(node, struct slot, by_host);
        if (!slots_is_same(p->host, host))
            continue;
        n++;
        if (!p->spoke)
            older(&stranger, p);
        else if (may_go(ps, p, now_ms))
            older(&speaker, p);
    }
    *victim = stranger != NULL ? stranger : speaker;
    return n;
}

static enum slots_room room_if(struct slot *victim)
{
    return victim != NULL ? SLOTS_ROOM_IF : SLOTS_FULL;
}

enum slots_room slots_ask(const struct slots *ps, const uint8_t host[SLOTS_HOST_BYTES], bool known,
                          uint64_t now_ms, struct slot **victim)
{
    const struct slots_limits *l = &ps->limits;
    uint32_t host_max = known ? l->known_host_max : l->host_max;
    uint32_t max = known ? l->max : l->max - l->kept;
    *victim = NULL;
    if (ps->n >= host_max && count_host(ps, host, now_ms, victim) >= host_max)
        return room_if(*victim);
    *victim = NULL;
    if (ps->strangers_n >= l->strangers_max)
        *victim = first_stranger(ps);
    else if (ps->n >= max)
        *victim = slots_victim(ps, now_ms);
    else
        return SLOTS_ROOM;
    return room_if(*victim);
}

/* ---- coming and going ---- */

void slots_init(struct slots *ps, const struct slots_limits *limits,
                bool (*is_busy)(const struct slot *p))
{
    INVARIANT(limits->kept < limits->max && limits->strangers_max > 0 && limits->host_max > 0);
    *ps = (struct slots){.limits = *limits, .is_busy = is_busy};
    list_init(&ps->strangers);
    list_init(&ps->speakers);
    for (size_t i = 0; i < SLOTS_BUCKETS; i++)
        list_init(&ps->hosts[i]);
}

void slots_take(struct slots *ps, struct slot *p, uint64_t now_ms)
{
    p->spoke = false;
    atomic_store_explicit(&p->since_ms, now_ms, memory_order_relaxed);
    list_init(&p->link);
    list_init(&p->by_host);
    list_push(&ps->strangers, &p->link);
    list_push(&ps->hosts[bucket_of(p->host)], &p->by_host);
    ps->n++;
    ps->strangers_n++;
}

static bool has_slot(const struct slot *p)
{
    return !list_is_empty(&p->by_host);
}

void slots_spoke(struct slots *ps, struct slot *p)
{
    if (!has_slot(p) || p->spoke)
        return;
    p->spoke = true;
    list_remove(&p->link);
    list_push(&ps->speakers, &p->link);
    ps->strangers_n--;
}

void slots_rest(struct slots *ps, struct slot *p, uint64_t now_ms)
{
    if (!has_slot(p))
        return;
    ps->strangers_n += p->spoke;
    p->spoke = false;
    atomic_store_explicit(&p->since_ms, now_ms, memory_order_relaxed);
    list_remove(&p->link);
    list_push(&ps->strangers, &p->link);
}

void slots_leave(struct slots *ps, struct slot *p)
{
    if (!has_slot(p))
        return;
    list_remove(&p->by_host);
    list_remove(&p->link);
    ps->n--;
    if (!p->spoke)
        ps->strangers_n--;
    INVARIANT(ps->strangers_n <= ps->n);
}

void slots_move(struct slots *ps, struct slot *p, const uint8_t host[SLOTS_HOST_BYTES])
{
    if (!has_slot(p))
        return;
    memcpy(p->host, host, sizeof p->host);
    list_remove(&p->by_host);
    list_push(&ps->hosts[bucket_of(host)], &p->by_host);
}

bool slots_host_is_full(const struct slots *ps, const uint8_t host[SLOTS_HOST_BYTES])
{
    uint32_t n = 0;
    const struct list *bucket = &ps->hosts[bucket_of(host)];
    if (ps->n - ps->strangers_n < ps->limits.host_max)
        return false;
    for (struct list *node = bucket->next; node != bucket; node = node->next) {
        const struct slot *p = LIST_ENTRY(node, struct slot, by_host);
        n += p->spoke && slots_is_same(p->host, host);
    }
    return n >= ps->limits.host_max;
}

void slots_met(struct slots *ps, const uint8_t host[SLOTS_HOST_BYTES])
{
    struct list *bucket = &ps->hosts[bucket_of(host)];
    for (struct list *node = bucket->next; node != bucket; node = node->next) {
        struct slot *p = LIST_ENTRY(node, struct slot, by_host);
        p->known |= slots_is_same(p->host, host);
    }
}
