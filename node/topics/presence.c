/* Follows polls, and decides when an entity gets a list and an owner a report: see presence.h. */
#include "node/topics/presence.h"

#include <stdlib.h>

enum {
    RETRY_MS = 250, /* before an unanswered list is repeated; doubles */
    RETRY_DOUBLINGS = 5,
    EMPTY_TRIES_MAX = 40, /* an empty list is given up after about five minutes */
};

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* ---- since when partitions are ours ---- */

/* Returns the time from which the lists of an owned partition are complete. Under the partition's
 * first owner they always are, because no entity can remember other users. */
static uint64_t complete_ns(struct topics *ts, uint32_t partition_id)
{
    struct tenure *tenure = &ts->presences->tenures[partition_id];
    uint64_t epoch = ts->ownership->entries[partition_id].epoch;
    if (tenure->epoch != epoch) {
        tenure->epoch = epoch;
        tenure->complete_ns = epoch == 1 ? 0 : ts->fx->now.mono_ns + PRESENCE_EXPIRY_MS * NS_PER_MS;
    }
    return tenure->complete_ns;
}

/* Allocates ts->presences if necessary. Returns false if out of memory. */
static bool note_tenures(struct topics *ts)
{
    uint32_t partitions = ts->self->config.partitions;
    if (ts->presences == NULL) {
        ts->presences = calloc(1, sizeof *ts->presences + partitions * sizeof(struct tenure));
        if (ts->presences == NULL)
            return false;
        wheel_init(&ts->presences->wheel, ts->fx->now.mono_ns);
        list_init(&ts->presences->due);
        list_init(&ts->presences->unreported);
    }
    for (uint32_t partition_id = 0; partition_id < partitions; partition_id++) {
        if (ownership_is_held(ts->ownership, partition_id))
            complete_ns(ts, partition_id);
    }
    return true;
}

void presence__follow_ownership(struct topics *ts)
{
    bool wanted = false;
    ts->presence_changes_n = ts->ownership->changes_n;
    for (size_t i = 0; i < ts->kinds->n; i++)
        wanted |= ts->kinds->all[i].def->wants_watchers;
    if (wanted)
        note_tenures(ts);
}

/* ---- polls ---- */

struct presence *presence__take(struct topics *ts, struct topic *t)
{
    if (t->presence != NULL || (ts->presences == NULL && !note_tenures(ts)))
        return t->presence;
    struct presence *p = calloc(1, sizeof *p);
    if (p == NULL)
        return NULL;
    p->topic = t;
    p->report_ns = p->timer_ns = UINT64_MAX;
    list_init(&p->due);
    list_init(&p->unreported);
    presence__wake(ts, p);
    t->presence = p;
    return p;
}

bool presence__is_wanted(const struct topics *ts, struct troupe_bytes topic)
{
    struct troupe_bytes kind, id;
    const char *why;
    if (!name_split_topic(topic, &kind, &id))
        return false;
    const struct kind *k = kinds_named(ts->kinds, kind);
    /* A node that lacks the kind leaves the decision to the owner. */
    return (k != NULL ? k->def->wants_watchers : kinds_have_opened(ts->kinds, kind)) &&
           name_check_id(id, &why) == 0;
}

void presence__enter(struct topics *ts, struct watch *w)
{
    struct poll *poll = w->poll;
    const struct rpc_request *rpc = poll->m->request->rpc;
    if (!behalf_has_caller(rpc) || rpc->proof == TROUPE_PROOF_SECRET ||
        rpc->caller.len > RPC_CALLER_BYTES_MAX)
        return;
    struct presence *p =
        presence__is_wanted(ts, topic_name(w->topic)) ? presence__take(ts, w->topic) : NULL;
    w->presence_entry =
        p == NULL ? NULL : presence_entries__take(ts, p, rpc->caller, REPORTER_SELF);
    if (w->presence_entry != NULL)
        w->presence_entry->polls_n++;
    poll->has_presence |= w->presence_entry != NULL;
}

static void update_by(struct topics *ts, struct presence *p, uint64_t ns)
{
    if (ns >= p->timer_ns)
        return;
    p->timer_ns = ns;
    wheel_set(&ts->presences->wheel, &p->timer, ns);
}

void presence__leave(struct topics *ts, const struct watch *w)
{
    INVARIANT(w->presence_entry->polls_n > 0);
    w->presence_entry->polls_n--;
    w->presence_entry->until_ns = ts->fx->now.mono_ns + PRESENCE_GRACE_MS * NS_PER_MS;
    update_by(ts, w->topic->presence, w->presence_entry->until_ns);
}

/* ---- lists ---- */

static void finish_list(struct presence *p)
{
    p->serial = p->retry_ns = 0;
    p->flags &= WATCHERS_PARTIAL;
}

/* Schedules a list for an entity that nobody watches. Half of the topics are left to watchers. */
static void owe_empty_list(struct topics *ts, struct troupe_bytes topic)
{
    const char *why;
    if (ts->topics_n >= TOPICS_MAX / 2 || name_check_topic(topic, &why) != 0)
        return;
    struct topic *t = topic__take(ts, topic);
    struct presence *p = t == NULL ? NULL : presence__take(ts, t);
    if (p != NULL)
        presence__outdate(ts, p, 0);
}

void presence__notice(struct topics *ts, const struct letter *notice)
{
    const struct topic *t = topic__find(ts, notice->id, notice->m.hash);
    struct presence *p = t == NULL ? NULL : t->presence;
    if (p == NULL) { /* an answer then means that the entity has run an outdated list */
        if (notice->status != WATCHERS_STARTED)
            owe_empty_list(ts, notice->id);
        return;
    }
    presence__wake(ts, p);
    if (notice->status == WATCHERS_STARTED || notice->status == WATCHERS_RESUMED) {
        presence__outdate(ts, p, 0);
        p->retry_ns = 0;
    } else if (notice->call_id != p->serial) {
        p->retry_ns = 0;
    } else if (notice->status == WATCHERS_DECLINED) {
        p->flags &= WATCHERS_PARTIAL;
    } else {
        finish_list(p);
    }
}

static void send_list(struct topics *ts, struct presence *p)
{
    const struct topic *t = p->topic;
    struct troupe_bytes kind, id;
    const struct kind *k =
        name_split_topic(topic_name(t), &kind, &id) ? kinds_named(ts->kinds, kind) : NULL;
    /* An empty partial list says nothing, and the complete one follows. */
    if (k == NULL || !k->def->wants_watchers || (p->users_n == 0 && p->flags == WATCHERS_PARTIAL)) {
        finish_list(p);
        return;
    }
    uint8_t *names = malloc(presence_entries__write(p, false, NULL) + 1);
    if (names == NULL)
        return;
    struct letter *l = letter_new(
        ts->calls, MESSAGE_EVENT, (uint8_t)(k - ts->kinds->all), 0, t->hash, id,
        troupe_bytes(names, presence_entries__write(p, false, names)), troupe_bytes(NULL, 0));
    free(names);
    if (l == NULL)
        return;
    l->call_id = p->serial;
    l->status = p->flags;
    calls_post(ts->calls, &l->m);
}

/* Sends the list if it is due. Returns when it is due again. An entity that arrives by a handoff
 * starts before its topic is ours, so its list waits here too. */
static uint64_t update_list(struct topics *ts, struct presence *p)
{
    uint64_t now_ns = ts->fx->now.mono_ns;
    if (p->tries >= EMPTY_TRIES_MAX && p->users_n == 0)
        finish_list(p);
    if (p->serial != 0 && now_ns >= p->retry_ns) {
        p->retry_ns = now_ns + (RETRY_MS * NS_PER_MS << earlier(p->tries++, RETRY_DOUBLINGS));
        if (p->topic->epoch != 0)
            send_list(ts, p);
    }
    return p->serial == 0 ? UINT64_MAX : p->retry_ns;
}

/* Returns when the list stops being partial, or UINT64_MAX. */
static uint64_t update_owner(struct topics *ts, struct presence *p)
{
    uint64_t end_ns = complete_ns(ts, p->topic->partition_id);
    p->report_ns = UINT64_MAX;
    if (p->epoch != p->topic->epoch && p->users_n > 0)
        presence__outdate(ts, p, WATCHERS_CHANGED);
    p->epoch = p->topic->epoch;
    if (ts->fx->now.mono_ns < end_ns) {
        p->flags |= WATCHERS_PARTIAL;
        return end_ns;
    }
    if ((p->flags & WATCHERS_PARTIAL) != 0)
        presence__outdate(ts, p, p->shrunk ? WATCHERS_CHANGED : 0);
    p->flags &= (uint8_t)~WATCHERS_PARTIAL;
    p->shrunk = false;
    return UINT64_MAX;
}

/* Queues a report if one is due. Returns when the next one is. */
static uint64_t update_follower(struct topics *ts, struct presence *p)
{
    uint64_t now_ns = ts->fx->now.mono_ns;
    if (now_ns < p->report_ns)
        return p->report_ns;
    if (list_is_empty(&p->unreported))
        list_push(&ts->presences->unreported, &p->unreported);
    p->report_ns = p->local_n == 0 ? UINT64_MAX : now_ns + PRESENCE_REPORT_MS * NS_PER_MS;
    return p->report_ns;
}

static void update(struct topics *ts, struct presence *p)
{
    uint64_t next_ns = presence_entries__expire(ts, p);
    next_ns = earlier(next_ns, p->topic->epoch != 0 ? update_owner(ts, p) : update_follower(ts, p));
    next_ns = earlier(next_ns, update_list(ts, p));
    list_remove(&p->due);
    if (next_ns == UINT64_MAX && p->entries_n == 0 && list_is_empty(&p->unreported))
        presence__free(ts, p->topic);
    else
        update_by(ts, p, next_ns);
}

void presence__flush(struct topics *ts)
{
    struct presences *all = ts->presences;
    struct timer *timer;
    struct list *l;
    while ((timer = wheel_expire(&all->wheel, ts->fx->now.mono_ns)) != NULL) {
        struct presence *p = LIST_ENTRY(timer, struct presence, timer);
        p->timer_ns = UINT64_MAX;
        presence__wake(ts, p);
    }
    while ((l = list_pop(&all->due)) != NULL)
        update(ts, LIST_ENTRY(l, struct presence, due));
}
