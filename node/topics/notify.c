/* Decides when a watch with `views` gets a changed view.
 *
 * The node keeps nothing between polls. The watcher's view token has the digest of its last view,
 * and the time at which that change was sent. On another node the time is meaningless, which at
 * worst delays one update by MERGE_MS. */
#include <inttypes.h>

#include "node/topics/topics_impl.h"

enum { MERGE_MS = 50, DIGEST_DIGITS = 16, TIME_DIGITS = 8 };

static uint64_t parse_hex(const char *text, size_t digits)
{
    uint64_t n = 0;
    for (size_t i = 0; i < digits; i++)
        n = n << 4 | (uint64_t)(text[i] <= '9' ? text[i] - '0' : text[i] - 'a' + 10);
    return n;
}

void notify__begin(struct watch *w, const char *token)
{
    struct troupe_bytes kind, id;
    w->wants_views = name_split_topic(topic_name(w->topic), &kind, &id);
    w->poll->is_periodic |= w->wants_views; /* an evicted copy has to be requested again */
    if (strspn(token, "0123456789abcdef") != DIGEST_DIGITS + TIME_DIGITS)
        return;
    w->view_digest = parse_hex(token, DIGEST_DIGITS);
    w->view_ms = (uint32_t)parse_hex(token + DIGEST_DIGITS, TIME_DIGITS);
}

static uint32_t now_ms(const struct topics *ts)
{
    return (uint32_t)(ts->fx->now.mono_ns / NS_PER_MS);
}

char *notify__token(const struct topics *ts, struct arena *arena, uint64_t digest, bool is_change)
{
    return arena_printf(arena, "%016" PRIx64 "%08" PRIx32, digest, is_change ? now_ms(ts) : 0);
}

void notify__defer(struct topics *ts, struct poll *p, uint32_t ms)
{
    uint64_t due_ns = ts->fx->now.mono_ns + ms * NS_PER_MS;
    if (list_is_empty(&ts->deferred) || due_ns < ts->deferred_ns)
        ts->deferred_ns = due_ns;
    if (list_is_empty(&p->deferred))
        list_push(&ts->deferred, &p->deferred);
}

enum view_update notify__decide(struct topics *ts, const struct watch *w)
{
    struct topic *t = w->topic;
    uint32_t age_ms = now_ms(ts) - w->view_ms;
    if (w->view_ms != 0 && age_ms < MERGE_MS) {
        notify__defer(ts, w->poll, MERGE_MS - age_ms);
        return UPDATE_NONE;
    }
    if (!view__is_ready(ts, t))
        return view__is_late(t) ? UPDATE_NONE : UPDATE_AWAITED;
    return t->view == NULL || view__digest(t) == w->view_digest ? UPDATE_NONE : UPDATE_DUE;
}

void notify__wake_deferred(struct topics *ts)
{
    if (ts->fx->now.mono_ns < ts->deferred_ns)
        return;
    for (struct list *l; (l = list_pop(&ts->deferred)) != NULL;)
        poll__wake(ts, LIST_ENTRY(l, struct poll, deferred));
}
