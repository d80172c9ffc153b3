/* See page.h. */
#include "node/collections/page.h"

#include "common/base/invariant.h"

enum { CHUNK_BYTES = 2048, EXPECTED_VALUE_BYTES = 4096, WANTED_BYTES_MIN = 64 << 10 };
enum { RECALLS_MAX = 8 }; /* for one read; many deleted keys would otherwise make a long step */

void page_init(struct page *p, struct troupe_bytes from, struct troupe_bytes to, uint32_t limit,
               bool reverse)
{
    INVARIANT(limit <= ENTRIES_READ_MAX);
    *p = (struct page){.from = from, .to = to, .limit = limit, .reverse = reverse};
    arena_init(&p->arena, CHUNK_BYTES, 0);
}

void page_close(struct page *p)
{
    arena_close(&p->arena);
}

void page_restart(struct page *p)
{
    page_close(p);
    page_init(p, p->from, p->to, p->limit, p->reverse);
}

static bool fits(const struct collection *c, uint64_t number, uint64_t applied)
{
    return c->number == number && c->floor <= applied && applied <= c->head;
}

struct bounds {
    struct troupe_bytes from, to;
};

static struct bounds narrow(struct bounds b, struct troupe_bytes from, struct troupe_bytes to)
{
    return (struct bounds){entry_key_compare(from, b.from) > 0 ? from : b.from,
                           entry_key_compare(to, b.to) < 0 ? to : b.to};
}

static bool contains(struct bounds b, struct troupe_bytes key)
{
    return entry_key_compare(b.from, key) <= 0 && entry_key_compare(key, b.to) < 0;
}

static struct bounds bounds_of(struct page *p, const struct collection *c)
{
    struct bounds b = {p->from, p->to};
    if (!collection_is_log(c))
        return b;
    return narrow(b, entry_seq_key(c->low, p->low), entry_seq_key(c->next, p->next));
}

/* Returns the part of the range for which the store has not answered. */
static struct bounds unread(const struct page *p, struct bounds b)
{
    if (p->answers_n == 0)
        return b;
    return p->reverse ? narrow(b, b.from, p->last)
                      : narrow(b, troupe_bytes(p->last.data, p->last.len + 1), b.to);
}

/* ---- merging ---- */

struct merge {
    struct page *p;
    const struct collection *c;
    struct bounds all, unread;
    const struct entry_change *change; /* the overlay's next value in the range, or NULL */
    size_t stored_at;
    uint64_t unread_seen_n; /* values passed in `unread` */
};

/* Returns the lowest sequence number whose key is not below the bound. */
static uint64_t seq_from(struct troupe_bytes bound)
{
    return entry_key_seq(troupe_bytes(bound.data, ENTRY_SEQ_BYTES)) + (bound.len > ENTRY_SEQ_BYTES);
}

/* Returns how many keys can exist within the bounds, or UINT64_MAX for many. */
static uint64_t count_keys(const struct collection *c, struct bounds b)
{
    if (entry_key_compare(b.from, b.to) >= 0)
        return 0;
    if (collection_is_log(c))
        return seq_from(b.to) - seq_from(b.from);
    bool is_one = b.to.len == b.from.len + 1 && b.to.data[b.from.len] == 0 &&
                  troupe_bytes_equal(troupe_bytes(b.to.data, b.from.len), b.from);
    return is_one ? 1 : UINT64_MAX;
}

/* Returns whether the store may have an unknown key before m->change, or before the range ends. It
 * has none if the overlay has a value for each possible key. */
static bool may_miss_key(const struct merge *m)
{
    struct bounds b = m->unread;
    if (m->p->complete || m->c->floor == 0)
        return false;
    if (m->change == NULL)
        return count_keys(m->c, b) > m->unread_seen_n;
    struct troupe_bytes key = entry_change_key(m->change);
    if (!contains(b, key))
        return false;
    if (m->p->reverse)
        return count_keys(m->c, narrow(b, key, b.to)) > m->unread_seen_n + 1;
    return count_keys(m->c, narrow(b, b.from, key)) > m->unread_seen_n;
}

static void seek(struct merge *m, struct troupe_bytes key, bool inclusive)
{
    m->change = overlay_next(m->c->overlay, key, m->p->reverse, inclusive);
    if (m->change != NULL && !contains(m->all, entry_change_key(m->change)))
        m->change = NULL;
}

/* Returns the next stored entry that is still current, or NULL. */
static const struct store_entry *next_stored(struct merge *m)
{
    for (; m->stored_at < m->p->stored_n; m->stored_at++) {
        const struct store_entry *entry = &m->p->stored[m->stored_at];
        if (contains(m->all, entry->key) && collection_change(m->c, entry->key) == NULL)
            return entry;
    }
    return NULL;
}

/* Takes the next entry. Returns 0, TROUPE_ENOTFOUND at the end of the range, or TROUPE_EBUSY. */
static int take_next(struct merge *m, struct store_entry *out)
{
    const struct store_entry *stored = next_stored(m);
    const struct entry_change *change = m->change;
    if (stored != NULL &&
        (change == NULL ||
         (entry_key_compare(stored->key, entry_change_key(change)) > 0) == m->p->reverse)) {
        m->stored_at++;
        *out = *stored;
        return 0;
    }
    if (may_miss_key(m))
        return TROUPE_EBUSY;
    if (change == NULL)
        return TROUPE_ENOTFOUND;
    *out =
        (struct store_entry){entry_change_key(change), entry_change_value(change), change->version};
    m->unread_seen_n += contains(m->unread, out->key);
    seek(m, out->key, false);
    return 0;
}

int page_merge(struct page *p, const struct collection *c, struct arena *arena,
               struct page_result *out)
{
    *out = (struct page_result){.entries = arena_alloc(arena, p->limit * sizeof *out->entries)};
    if (out->entries == NULL)
        return TROUPE_ENOMEM;
    if (c == NULL)
        return 0;
    if (p->answers_n > 0 && (!fits(c, p->number, p->applied) || c->low < p->asked_low))
        page_restart(p);
    struct merge m = {.p = p, .c = c, .all = bounds_of(p, c)};
    if (count_keys(c, m.all) == 1 && overlay_find(c->deleted, m.all.from) != NULL)
        return 0;
    m.unread = p->complete ? m.all : unread(p, m.all);
    seek(&m, p->reverse ? m.all.to : m.all.from, !p->reverse);
    for (size_t bytes = 0; out->n < p->limit;) {
        struct store_entry next;
        int rc = take_next(&m, &next);
        if (rc != 0)
            return rc == TROUPE_ENOTFOUND ? 0 : rc;
        bytes += next.value.len;
        out->truncated = bytes > ENTRIES_READ_BYTES_MAX;
        if (out->truncated)
            break;
        out->entries[out->n++] = (struct troupe_entry){
            next.key, next.value, collection_is_log(c) ? entry_key_seq(next.key) : 0, next.version};
    }
    return 0;
}

/* ---- the store ---- */

/* A further request means large values or many deleted keys, so it asks for more. */
struct store_range page_wanted(struct page *p, const struct collection *c)
{
    INVARIANT(!p->complete && p->limit > 0);
    /* A log may grow before the store reads it, and its cached last page should outlast a push. So
     * a range that reaches `next` has no end. */
    struct bounds b = bounds_of(p, c);
    if (collection_is_log(c) && entry_key_compare(p->to, entry_seq_key(c->next, p->next)) >= 0)
        b.to = ENTRY_KEYS_END;
    b = unread(p, b);
    bool first = p->answers_n == 0;
    p->asked_low = first || c->low > p->asked_low ? c->low : p->asked_low;
    return (struct store_range){
        .number = c->number,
        .from = b.from,
        .to = b.to,
        .reverse = p->reverse,
        .limit = p->answers_n < 2 ? p->limit : ENTRIES_READ_MAX,
        .bytes_max =
            first ? WANTED_BYTES_MIN + p->limit * EXPECTED_VALUE_BYTES : ENTRIES_READ_BYTES_MAX,
    };
}

/* A change after `applied` replaces the stored entry, and stays as long as the answer fits. One
 * that a mark can still roll back does not count. */
static bool is_outdated(const struct collection *c, const struct store_range *answer, size_t i)
{
    const struct entry_change *change = collection_change(c, answer->entries[i].key);
    uint64_t marked = c->marks[0].point.head;
    return change != NULL && change->number > answer->applied &&
           (marked == 0 || change->number <= marked);
}

static bool copy_entries(struct page *p, const struct collection *c,
                         const struct store_range *answer)
{
    struct store_entry *all =
        arena_alloc(&p->arena, (p->stored_n + answer->entries_n) * sizeof *all);
    if (all == NULL)
        return false;
    if (p->stored_n > 0)
        memcpy(all, p->stored, p->stored_n * sizeof *all);
    p->stored = all;
    for (size_t i = 0; i < answer->entries_n; i++) {
        const struct store_entry *from = &answer->entries[i];
        if (is_outdated(c, answer, i))
            continue;
        struct store_entry *to = &all[p->stored_n++];
        *to = (struct store_entry){arena_copy(&p->arena, from->key),
                                   arena_copy(&p->arena, from->value), from->version};
        if (to->key.data == NULL || to->value.data == NULL)
            return false;
    }
    return true;
}

int page_add(struct page *p, const struct collection *c, const struct store_range *answer)
{
    size_t n = answer->entries_n;
    if (c == NULL || !fits(c, answer->number, answer->applied))
        return TROUPE_EVERSION;
    for (size_t i = 0; i < n; i++) {
        if (collection_is_log(c) && answer->entries[i].key.len != ENTRY_SEQ_BYTES)
            return TROUPE_EMALFORMED;
    }
    if (p->answers_n++ == 0 || answer->applied < p->applied)
        p->applied = answer->applied;
    p->number = answer->number;
    p->complete = range_is_complete(answer);
    if (n > 0)
        p->last = arena_copy(&p->arena, answer->entries[n - 1].key);
    return copy_entries(p, c, answer) && (n == 0 || p->last.data != NULL) ? 0 : TROUPE_ENOMEM;
}

/* ---- the cache ---- */

int page_recall(struct page *p, struct collection *c, struct arena *arena, struct page_result *out)
{
    /* The overlay still has every change, so the cache can follow a table from its start. */
    if (c != NULL && !collection_is_log(c) && c->floor == 0 && c->cache.root == NULL &&
        c->cache.misses >= 0)
        cache_add(&c->cache,
                  &(struct store_range){.to = ENTRY_KEYS_END, .limit = 1, .bytes_max = 1});
    int rc = page_merge(p, c, arena, out);
    if (rc != TROUPE_EBUSY || p->answers_n > 0)
        return rc;
    while (rc == TROUPE_EBUSY) {
        struct store_range range = page_wanted(p, c);
        range.applied = c->floor;
        if (p->answers_n == RECALLS_MAX || !cache_read(&c->cache, &range, arena) ||
            page_add(p, c, &range) != 0) {
            page_restart(p); /* these answers would be void as soon as `floor` rises */
            return TROUPE_EBUSY;
        }
        rc = page_merge(p, c, arena, out);
    }
    return rc;
}

/* If a failover loses a transaction, its mark rolls back changes that the store had applied. */
void page_remember(struct collection *c, const struct store_range *answer)
{
    uint64_t marked = c->marks[0].point.head;
    if (fits(c, answer->number, answer->applied) && (marked == 0 || answer->applied <= marked))
        cache_add(&c->cache, answer);
}
