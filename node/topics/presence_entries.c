/* The sorted set of a topic's presence entries: see presence.h. Users beyond the limit get no
 * presence entry, so they never displace a listed user. Their next poll or report tries again. */
#include <stdlib.h>

#include "node/topics/presence.h"

enum { LIMIT_LOG_MS = 60000 };

static int compare_name(const struct presence_entry *s, struct troupe_bytes name)
{
    int order = memcmp(s->name, name.data, s->len < name.len ? s->len : name.len);
    return order != 0 ? order : (int)s->len - (int)name.len;
}

static bool has_name(const struct presence *p, uint32_t i, struct troupe_bytes name)
{
    return i < p->entries_n && compare_name(p->entries[i], name) == 0;
}

static bool is_first_of_user(const struct presence *p, uint32_t i)
{
    return i == 0 || strcmp(p->entries[i - 1]->name, p->entries[i]->name) != 0;
}

/* Returns the index of the presence entry, or the index at which it belongs. */
static uint32_t search(const struct presence *p, struct troupe_bytes name, uint64_t reporter)
{
    uint32_t low = 0, high = p->entries_n;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        int order = compare_name(p->entries[middle], name);
        if (order < 0 || (order == 0 && p->entries[middle]->reporter < reporter))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool has_room(struct topics *ts, const struct presence *p, bool is_new_user)
{
    struct presences *all = ts->presences;
    if (p->users_n + is_new_user <= PRESENCE_USERS_MAX && all->entries_n < PRESENCE_ENTRIES_MAX)
        return true;
    if (ts->fx->now.mono_ns >= all->quiet_ns) {
        all->quiet_ns = ts->fx->now.mono_ns + LIMIT_LOG_MS * NS_PER_MS;
        log_add(ts->fx, RUNTIME_WARN, "too many users are watching, so presence omits some",
                "topic", p->topic->name, NULL);
    }
    return false;
}

static bool grow(struct presence *p)
{
    if (p->entries_n < p->entries_cap)
        return true;
    uint32_t cap = p->entries_cap * 2 + 2;
    struct presence_entry **entries = realloc(p->entries, cap * sizeof(struct presence_entry *));
    if (entries == NULL)
        return false;
    p->entries = entries;
    p->entries_cap = cap;
    return true;
}

struct presence_entry *presence_entries__take(struct topics *ts, struct presence *p,
                                              struct troupe_bytes name, uint64_t reporter)
{
    INVARIANT(name.len > 0 && name.len <= RPC_CALLER_BYTES_MAX);
    uint32_t i = search(p, name, reporter);
    if (has_name(p, i, name) && p->entries[i]->reporter == reporter)
        return p->entries[i];
    bool is_new_user = !has_name(p, i, name) && (i == 0 || !has_name(p, i - 1, name));
    struct presence_entry *s =
        has_room(ts, p, is_new_user) && grow(p) ? calloc(1, sizeof *s + name.len + 1) : NULL;
    if (s == NULL)
        return NULL;
    s->reporter = reporter;
    s->len = (uint8_t)name.len;
    memcpy(s->name, name.data, name.len);
    memmove(p->entries + i + 1, p->entries + i,
            (p->entries_n - i) * sizeof(struct presence_entry *));
    p->entries[i] = s;
    p->entries_n++;
    p->users_n += is_new_user;
    ts->presences->entries_n++;
    if (reporter == REPORTER_SELF) {
        p->local_n++;
        p->report_ns = 0;
    }
    if (is_new_user && p->topic->epoch != 0) {
        if ((p->flags & WATCHERS_CHANGED) == 0) /* ends the backoff of a declined list */
            p->retry_ns = 0;
        presence__outdate(ts, p, WATCHERS_CHANGED | WATCHERS_JOINED);
    }
    presence__wake(ts, p);
    return s;
}

void presence_entries__end_grace(struct topics *ts, struct presence *p, struct troupe_bytes name)
{
    if (name.len == 0)
        return;
    uint32_t i = search(p, name, REPORTER_SELF);
    if (!has_name(p, i, name) || p->entries[i]->reporter != REPORTER_SELF)
        return;
    p->entries[i]->until_ns = 0;
    presence__wake(ts, p);
}

uint64_t presence_entries__expire(struct topics *ts, struct presence *p)
{
    uint64_t next_ns = UINT64_MAX;
    uint32_t kept = 0, users_n = 0;
    for (uint32_t i = 0; i < p->entries_n; i++) {
        struct presence_entry *s = p->entries[i];
        uint64_t until_ns = s->polls_n > 0 ? UINT64_MAX : s->until_ns;
        if (until_ns > ts->fx->now.mono_ns) {
            next_ns = until_ns < next_ns ? until_ns : next_ns;
            p->entries[kept] = s;
            users_n += is_first_of_user(p, kept++);
            continue;
        }
        if (s->reporter == REPORTER_SELF) {
            p->local_n--;
            p->report_ns = 0;
        }
        ts->presences->entries_n--;
        free(s);
    }
    if (users_n != p->users_n && p->topic->epoch != 0) {
        p->shrunk = true;
        presence__outdate(ts, p, WATCHERS_CHANGED);
    }
    p->entries_n = kept;
    p->users_n = users_n;
    return next_ns;
}

size_t presence_entries__write(const struct presence *p, bool local_only, uint8_t *to)
{
    size_t len = 0;
    for (uint32_t i = 0; i < p->entries_n; i++) {
        const struct presence_entry *s = p->entries[i];
        if (local_only ? s->reporter != REPORTER_SELF : !is_first_of_user(p, i))
            continue;
        if (to != NULL)
            memcpy(to + len, s->name, s->len + 1U);
        len += s->len + 1U;
    }
    return len;
}

void presence__free(struct topics *ts, struct topic *t)
{
    struct presence *p = t->presence;
    if (p == NULL)
        return;
    for (uint32_t i = 0; i < p->entries_n; i++)
        free(p->entries[i]);
    ts->presences->entries_n -= p->entries_n;
    wheel_cancel(&ts->presences->wheel, &p->timer);
    list_remove(&p->due);
    list_remove(&p->unreported);
    free(p->entries);
    free(p);
    t->presence = NULL;
}
