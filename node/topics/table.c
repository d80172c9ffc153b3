/* The topics that are known to this node, by hash, and by partition: each partition is a *home*,
 * which remembers who owned it when its topics were last told. When the ownership of partitions
 * says something else, they look anew whom they are heard from. */
#include <stdlib.h>

#include "node/membership/links.h"
#include "node/topics/policy.h"
#include "node/topics/presence.h"

enum {
    BUCKETS_MIN = 64,
    HOMES_PER_TICK = 64, /* looked through for topics that nobody uses */
};

struct topic *topic__find(const struct topics *ts, struct troupe_bytes name, uint64_t hash)
{
    struct topic *t = ts->buckets == NULL ? NULL : ts->buckets[hash & (ts->buckets_n - 1)];
    while (t != NULL && (t->hash != hash || !troupe_bytes_equal(topic_name(t), name)))
        t = t->chain;
    return t;
}

static bool make_homes(struct topics *ts)
{
    uint32_t partitions = ts->self->config.partitions;
    ts->homes = calloc(partitions, sizeof *ts->homes);
    if (ts->homes == NULL)
        return false;
    for (uint32_t partition_id = 0; partition_id < partitions; partition_id++) {
        ts->homes[partition_id].node = NODE_NONE;
        list_init(&ts->homes[partition_id].topics);
    }
    return true;
}

/* Room for one more. */
static bool grow(struct topics *ts)
{
    if (ts->topics_n < ts->buckets_n)
        return true;
    uint32_t n = ts->buckets_n == 0 ? BUCKETS_MIN : ts->buckets_n * 2;
    struct topic **buckets = calloc(n, sizeof *buckets);
    if (buckets == NULL || (ts->homes == NULL && !make_homes(ts))) {
        free(buckets);
        return false;
    }
    for (uint32_t i = 0; i < ts->buckets_n; i++) {
        for (struct topic *t = ts->buckets[i], *next; t != NULL; t = next) {
            next = t->chain;
            t->chain = buckets[t->hash & (n - 1)];
            buckets[t->hash & (n - 1)] = t;
        }
    }
    free(ts->buckets);
    ts->buckets = buckets;
    ts->buckets_n = n;
    return true;
}

/* ---- whose it is ---- */

/* The node that can be asked about the partition; NODE_NONE: this one, or none is known. */
static uint32_t owner_of(const struct topics *ts, uint32_t partition_id)
{
    const struct ownership_entry *e = &ts->ownership->entries[partition_id];
    const struct node_info *n = members_node(ts->members, e->node);
    bool good = members_is_on(ts->members) && !ownership_is_held(ts->ownership, partition_id) &&
                n != NULL && e->node != ts->members->me && links_can_serve(n);
    return good ? e->node : NODE_NONE;
}

/* epoch 0: the topic is not ours any more. */
static void set_epoch(struct topics *ts, struct topic *t, uint64_t epoch)
{
    ts->owned_n += (uint32_t)(epoch != 0) - (uint32_t)(t->epoch != 0);
    t->epoch = epoch;
}

/* The partition has become ours. Only if it was handed over, with word of where the topic stood, is
 * it known that no event is missing. That word may be false: nothing stands where we are to begin.
 */
static void own(struct topics *ts, struct topic *t, bool expected)
{
    struct position start = {ts->ownership->entries[t->partition_id].epoch, ts->stamp + 1};
    expected = expected && t->hint.epoch != 0 && t->hint.epoch < start.epoch;
    source__detach(t);
    view__forget(ts, t);
    t->told = t->over = false;
    set_epoch(ts, t, start.epoch);
    if (!expected)
        ts->stamp++;
    if (!expected || !t->heard || !position_equal(t->hint, t->last)) {
        if (t->heard)
            subscribe__note_gap(t);
        events__restart(ts, t, expected ? t->hint : start);
    }
    t->heard = true;
    t->hint = (struct position){0, 0};
    topic__wake(ts, t);
    presence__move(ts, t);
}

static void settle(struct topics *ts, struct topic *t)
{
    if (ownership_is_held(ts->ownership, t->partition_id)) {
        if (t->epoch != ts->ownership->entries[t->partition_id].epoch)
            own(ts, t, false);
        return;
    }
    if (t->epoch != 0) {
        set_epoch(ts, t, 0);
        interest__wake(t, false); /* other nodes hear that it has moved */
        view__forget(ts, t);
    }
    uint32_t node = owner_of(ts, t->partition_id);
    if (t->source != NULL && t->source->node == node)
        return;
    source__detach(t);
    if (node == NODE_NONE || !source__attach(ts, t, node))
        ts->homeless = true;
    else
        presence__move(ts, t);
    view__forget(ts, t);
}

static void note_home(struct topics *ts, uint32_t partition_id)
{
    const struct ownership_entry *e = &ts->ownership->entries[partition_id];
    ts->homes[partition_id].epoch = e->epoch;
    ts->homes[partition_id].node = e->node;
    ts->homes[partition_id].held = ownership_is_held(ts->ownership, partition_id);
}

static void settle_home(struct topics *ts, uint32_t partition_id)
{
    struct topic_home *home = &ts->homes[partition_id];
    note_home(ts, partition_id);
    for (struct list *l = home->topics.next; l != &home->topics; l = l->next)
        settle(ts, LIST_ENTRY(l, struct topic, place));
}

static bool has_moved(const struct topics *ts, uint32_t partition_id)
{
    const struct topic_home *home = &ts->homes[partition_id];
    const struct ownership_entry *e = &ts->ownership->entries[partition_id];
    return home->epoch != e->epoch || home->node != e->node ||
           home->held != ownership_is_held(ts->ownership, partition_id);
}

void topic__follow_ownership(struct topics *ts)
{
    if (ts->changes_n == ts->ownership->changes_n || ts->homes == NULL)
        return;
    ts->changes_n = ts->ownership->changes_n;
    for (uint32_t partition_id = 0; partition_id < ts->self->config.partitions; partition_id++) {
        if (!list_is_empty(&ts->homes[partition_id].topics) && has_moved(ts, partition_id))
            settle_home(ts, partition_id);
    }
}

void topic__lose_source(struct topics *ts, struct topic *t)
{
    source__detach(t);
    view__forget(ts, t);
    ts->homeless = true;
}

void topics_arrive(struct topics *ts, uint32_t partition_id)
{
    if (ts->homes == NULL)
        return;
    struct list *all = &ts->homes[partition_id].topics;
    for (struct list *l = all->next; l != all; l = l->next)
        own(ts, LIST_ENTRY(l, struct topic, place), true);
}

/* ---- making and freeing ---- */

struct topic *topic__take(struct topics *ts, struct troupe_bytes name)
{
    uint64_t hash = name_topic_hash(name);
    struct topic *t = topic__find(ts, name, hash);
    if (t == NULL && ts->topics_n < TOPICS_MAX && grow(ts))
        t = calloc(1, sizeof *t + name.len + 1);
    if (t == NULL)
        return NULL;
    t->used_ns = ts->fx->now.mono_ns;
    if (t->len != 0) {
        if (t->over) /* somebody wants it again */
            t->over = false;
        return t;
    }
    struct list *lists[] = {&t->place,   &t->at_source,   &t->news,
                            &t->watches, &t->subscribers, &t->interests};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        list_init(lists[i]);
    t->hash = hash;
    t->partition_id = name_partition(hash, ts->self->partition_bits);
    t->len = (uint8_t)name.len;
    memcpy(t->name, name.data, name.len);
    t->has_policy = policy__is_declared(ts, name);
    t->chain = ts->buckets[hash & (ts->buckets_n - 1)];
    ts->buckets[hash & (ts->buckets_n - 1)] = t;
    ts->topics_n++;
    if (list_is_empty(&ts->homes[t->partition_id].topics))
        note_home(ts, t->partition_id);
    list_push(&ts->homes[t->partition_id].topics, &t->place);
    settle(ts, t);
    return t;
}

void topic__free(struct topics *ts, struct topic *t)
{
    struct topic **at = &ts->buckets[t->hash & (ts->buckets_n - 1)];
    while (*at != t)
        at = &(*at)->chain;
    *at = t->chain;
    ts->topics_n--;
    set_epoch(ts, t, 0);
    interest__forget_all(t);
    subscribe__free(t);
    presence__free(ts, t);
    events__drop(ts, t);
    view__free(ts, t);
    source__detach(t);
    list_remove(&t->place);
    list_remove(&t->news);
    free(t);
}

/* ---- time ---- */

static bool is_used(const struct topics *ts, const struct topic *t)
{
    return !list_is_empty(&t->watches) || !list_is_empty(&t->subscribers) ||
           !list_is_empty(&t->interests) || t->presence != NULL ||
           ts->fx->now.mono_ns - t->used_ns < UNUSED_MS * NS_PER_MS;
}

static void sweep(struct topics *ts, struct list *all)
{
    for (struct list *l = all->next, *next; l != all; l = next) {
        struct topic *t = LIST_ENTRY(l, struct topic, place);
        next = l->next;
        view__tick(ts, t);
        if (is_used(ts, t) || t->over)
            continue;
        if (t->source == NULL || !t->told) {
            topic__free(ts, t);
            continue;
        }
        t->over = true; /* freed when its source has been told */
        source__tell(t);
    }
}

static void find_homes(struct topics *ts)
{
    ts->homeless = false;
    for (uint32_t partition_id = 0; partition_id < ts->self->config.partitions; partition_id++) {
        if (!list_is_empty(&ts->homes[partition_id].topics) && !ts->homes[partition_id].held)
            settle_home(ts, partition_id);
    }
}

void topic__tick(struct topics *ts)
{
    ts->tick_ns = ts->fx->now.mono_ns + TICK_MS * NS_PER_MS;
    if (ts->homes == NULL)
        return;
    if (ts->homeless)
        find_homes(ts);
    for (uint32_t i = 0; i < HOMES_PER_TICK; i++) {
        sweep(ts, &ts->homes[ts->sweep_partition_id].topics);
        ts->sweep_partition_id = (ts->sweep_partition_id + 1) % ts->self->config.partitions;
    }
}
