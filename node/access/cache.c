/* Stores subjects and their entries in one hash table, and evicts the least recently used. */
#include <stdlib.h>

#include "node/access/access_impl.h"

enum {
    BUCKETS = 1 << 17,
    UNUSED_MS = 10000,
    TRIM_MAX = 16384, /* records per turn */
    /* Records with a pending request cannot be evicted, so the limit has a margin. */
    RECORDS_MAX = 2 * ACCESS_ENTRIES_MAX,
};

static void touch(struct access *a, struct cache_item *item)
{
    item->used_ns = a->fx->now.mono_ns;
    list_remove(&item->link);
    list_push(&a->items, &item->link);
}

/* The seed keeps clients from choosing ids that share a bucket. */
static struct cache_item **bucket_of(const struct access *a, uint64_t hash)
{
    return &a->buckets[(hash * a->seed >> 47) % BUCKETS];
}

static struct cache_item *find(const struct access *a, const struct cache_item *wanted)
{
    struct cache_item *item = a->buckets == NULL ? NULL : *bucket_of(a, wanted->hash);
    while (item != NULL && (item->hash != wanted->hash || item->subject != wanted->subject ||
                            !troupe_bytes_equal(item->key, wanted->key)))
        item = item->next;
    return item;
}

/* Returns a zeroed record of that size with a copy of the key, or NULL if out of memory. */
static void *add(struct access *a, const struct cache_item *wanted, size_t size)
{
    if (a->buckets == NULL) {
        a->buckets = calloc(BUCKETS, sizeof(struct cache_item *));
        a->seed = effects_random(a->fx) | 1;
    }
    struct cache_item *item = a->buckets == NULL ? NULL : calloc(1, size + wanted->key.len);
    if (item == NULL)
        return NULL;
    *item = *wanted;
    item->key.data = memcpy((uint8_t *)item + size, wanted->key.data, wanted->key.len);
    item->next = *bucket_of(a, item->hash);
    *bucket_of(a, item->hash) = item;
    list_init(&item->link);
    return item;
}

struct subject *cache__subject(struct access *a, struct troupe_bytes kind, struct troupe_bytes id,
                               bool adds)
{
    uint8_t key[NAME_KIND_BYTES_MAX + 1 + NAME_ID_BYTES_MAX];
    INVARIANT(kind.len <= NAME_KIND_BYTES_MAX && id.len > 0 && id.len <= NAME_ID_BYTES_MAX);
    memcpy(key, kind.data, kind.len);
    key[kind.len] = '\0';
    memcpy(key + kind.len + 1, id.data, id.len);
    const struct cache_item wanted = {.key = troupe_bytes(key, kind.len + 1 + id.len),
                                      .hash = name_hash(kind, id)};
    struct subject *s = (struct subject *)find(a, &wanted);
    if (s == NULL) {
        s = adds && a->subjects_n < RECORDS_MAX ? add(a, &wanted, sizeof *s) : NULL;
        if (s == NULL)
            return NULL;
        s->kind = troupe_bytes(s->item.key.data, kind.len);
        s->id = troupe_bytes(s->item.key.data + kind.len + 1, id.len);
        list_init(&s->probe.link);
        list_init(&s->fetch.link);
        list_init(&s->wanted);
        list_init(&s->waiters);
        a->subjects_n++;
    }
    touch(a, &s->item);
    return s;
}

struct role_entry *cache__entry(struct access *a, struct subject *s, struct troupe_bytes caller,
                                bool adds)
{
    INVARIANT(caller.len > 0);
    const struct cache_item wanted = {
        .subject = s, .key = caller, .hash = s->item.hash ^ name_text_hash(caller)};
    struct role_entry *e = (struct role_entry *)find(a, &wanted);
    if (e == NULL) {
        e = adds && a->entries_n < RECORDS_MAX ? add(a, &wanted, sizeof *e) : NULL;
        if (e == NULL)
            return NULL;
        list_init(&e->fetch_link);
        s->entries_n++;
        a->entries_n++;
    }
    touch(a, &e->item);
    touch(a, &s->item); /* a subject is evicted after its entries */
    return e;
}

/* ---- answers ---- */

static struct troupe_bytes append(char **to, const void *from, size_t len)
{
    if (len > 0)
        memcpy(*to, from, len);
    *to += len;
    return troupe_bytes(*to - len, len);
}

bool cache__store_rules(struct subject *s, const Troupe__Peer__Roles *answer, uint64_t asked_ns)
{
    if (asked_ns < s->item.asked_ns) /* a probe has overtaken this fetch */
        return true;
    size_t view = strlen(answer->view) + 1, output = strlen(answer->output) + 1;
    char *at = realloc(s->rules, view + output);
    if (at == NULL)
        return false;
    s->rules = at;
    append(&at, answer->view, view);
    append(&at, answer->output, output);
    s->protection = answer->protection;
    s->item.stamp = answer->stamp;
    s->item.asked_ns = asked_ns;
    return true;
}

bool cache__store_roles(struct role_entry *e, const Troupe__Peer__CallerRoles *answer,
                        uint64_t stamp, uint64_t asked_ns)
{
    size_t roles = strlen(answer->roles) + 1;
    char *at = realloc(e->roles, roles + answer->parent_kind.len + answer->parent_id.len);
    if (at == NULL)
        return false;
    e->roles = at;
    append(&at, answer->roles, roles);
    e->parent_kind = append(&at, answer->parent_kind.data, answer->parent_kind.len);
    e->parent_id = append(&at, answer->parent_id.data, answer->parent_id.len);
    e->item.stamp = stamp;
    e->item.asked_ns = asked_ns;
    return true;
}

/* ---- eviction ---- */

static bool is_busy(const struct cache_item *item)
{
    if (item->subject != NULL)
        return !list_is_empty(&((const struct role_entry *)item)->fetch_link);
    const struct subject *s = (const struct subject *)item;
    return s->entries_n > 0 || s->probe.is_out || !list_is_empty(&s->probe.link);
}

static void free_record(struct cache_item *item)
{
    free(item->subject != NULL ? ((struct role_entry *)item)->roles
                               : ((struct subject *)item)->rules);
    free(item);
}

static void evict(struct access *a, struct cache_item *item)
{
    struct cache_item **at = bucket_of(a, item->hash);
    while (*at != item)
        at = &(*at)->next;
    *at = item->next;
    list_remove(&item->link);
    if (item->subject != NULL) {
        item->subject->entries_n--;
        a->entries_n--;
    } else {
        INVARIANT(list_is_empty(&((struct subject *)item)->waiters));
        a->subjects_n--;
    }
    free_record(item);
}

void cache__trim(struct access *a)
{
    struct list *l = a->items.next;
    for (uint32_t n = 0; n < TRIM_MAX && l != &a->items; n++) {
        struct cache_item *item = LIST_ENTRY(l, struct cache_item, link);
        bool is_full = a->entries_n > ACCESS_ENTRIES_MAX || a->subjects_n > ACCESS_ENTRIES_MAX;
        if (!is_full && a->fx->now.mono_ns - item->used_ns < UNUSED_MS * NS_PER_MS)
            return;
        l = l->next;
        if (is_busy(item))
            touch(a, item);
        else
            evict(a, item);
    }
}

void cache__close(struct access *a)
{
    for (struct list *l = a->items.next, *next; l != &a->items; l = next) {
        next = l->next;
        free_record(LIST_ENTRY(l, struct cache_item, link));
    }
    free(a->buckets);
}
