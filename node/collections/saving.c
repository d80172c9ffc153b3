/* Collections on their way to the store and back, and the retention of applied changes: see
 * collections.h. */
#include "common/base/invariant.h"
#include "node/collections/collections.h"

/* Returns the link of the first change after this number, or the end of the list. */
static struct list *first_after(const struct collection *c, uint64_t number)
{
    const struct list *l = c->changes.prev;
    while (l != &c->changes && collections__change_at(l)->number > number)
        l = l->prev;
    return l->next;
}

static struct collection *find_number(const struct list *collections, uint64_t number)
{
    for (const struct list *l = collections->next; l != collections; l = l->next) {
        if (collection_at(l)->number == number)
            return collection_at(l);
    }
    return NULL;
}

/* Finds a collection that is in use, or that a rollback can bring back. */
static struct collection *find_anywhere(const struct collections *cs, uint64_t number)
{
    struct collection *c = find_number(&cs->all, number);
    for (size_t i = 0; c == NULL && i < cs->marks_n; i++)
        c = find_number(&cs->retired[i], number);
    return c;
}

/* ---- sections ---- */

static uint8_t *put_collection(uint8_t *start, const struct collection *c)
{
    INVARIANT(c->head == c->kept.head && c->floor <= c->base && c->base <= c->head);
    struct section_collection out = {
        .name = troupe_bytes_of(c->name),
        .hidden = c->hidden,
        .number = c->number,
        .floor = c->base,
        .base = c->base,
        .head = c->head,
        .low = c->low,
        .next = c->next,
    };
    uint8_t *changes = start + SECTION_COLLECTION_BYTES + out.name.len, *to = changes;
    for (const struct list *l = first_after(c, out.floor); l != &c->changes; l = l->next) {
        const struct entry_change *change = collections__change_at(l);
        if (change->displaced)
            continue;
        to = section_put_change(to, &(struct section_change){.number = change->number,
                                                             .version = change->version,
                                                             .removed = change->removed,
                                                             .key = entry_change_key(change),
                                                             .value = entry_change_value(change)});
    }
    out.changes = troupe_bytes(changes, (size_t)(to - changes));
    section_put_collection(start, &out);
    return to;
}

struct troupe_bytes collections_section(const struct collections *cs, struct arena *arena)
{
    size_t room = SECTION_HEAD_BYTES;
    INVARIANT(list_is_empty(&cs->dropped));
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next) {
        const struct collection *c = collection_at(l);
        room += SECTION_COLLECTION_BYTES + strlen(c->name) + c->pending_bytes;
    }
    uint8_t *start = arena_alloc(arena, room);
    if (start == NULL)
        return troupe_bytes(NULL, room);
    uint8_t *to = section_put_head(start, false);
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next)
        to = put_collection(to, collection_at(l));
    return troupe_bytes(start, (size_t)(to - start));
}

static int load_collection(struct collections *cs, const struct section_collection *from,
                           uint32_t now_s)
{
    struct collection *c;
    struct section_change next;
    int rc = collections_add(cs, from->name, from->hidden, from->next != 0, from->number, &c);
    if (rc != 0)
        return rc;
    c->floor = from->floor;
    c->base = from->base;
    c->head = from->head;
    c->low = from->low;
    c->next = from->next;
    for (struct troupe_bytes rest = from->changes; section_next_change(&rest, &next);) {
        if (collection_change(c, next.key) != NULL)
            return TROUPE_EMALFORMED;
        struct entry_change *change = collections__append(c, &next, next.number);
        if (change == NULL)
            return TROUPE_ENOMEM;
        change->applied_s = now_s;
        collections__enter(c, change);
    }
    return 0;
}

int collections_load(struct collections *cs, const struct section *from, uint32_t now_s)
{
    int rc = 0;
    for (size_t i = 0; i < from->n && rc == 0; i++)
        rc = load_collection(cs, &from->all[i], now_s);
    collections_keep(cs);
    return rc;
}

/* ---- the store's answer ---- */

static void advance_base(struct collection *c, uint64_t base, uint32_t now_s)
{
    INVARIANT(c->base <= base && base <= c->head);
    INVARIANT(c->marks[0].point.head == 0 || base <= c->marks[0].point.head);
    for (struct list *l = first_after(c, c->base);
         l != &c->changes && collections__change_at(l)->number <= base; l = l->next) {
        struct entry_change *change = collections__change_at(l);
        change->applied_s = now_s;
        c->pending_bytes -= change->displaced ? 0 : collections__cost(change);
    }
    c->base = base;
}

void collections_applied(struct collections *cs, const struct section *saved, uint32_t now_s)
{
    for (size_t i = 0; i < saved->n; i++) {
        struct collection *c = find_anywhere(cs, saved->all[i].number);
        if (c != NULL)
            advance_base(c, saved->all[i].head, now_s);
    }
}

/* ---- retention ---- */

static struct entry_change *oldest_change(const struct collection *c)
{
    return collections__change_at(c->changes.next);
}

/* Returns the collection with the oldest applied change, among the system collections or among the
 * others; or NULL. Sets *bytes to the size of their overlays. */
static struct collection *find_oldest(const struct collections *cs, bool is_system, size_t *bytes)
{
    struct collection *oldest = NULL;
    *bytes = 0;
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next) {
        struct collection *c = collection_at(l);
        if (c->is_system != is_system)
            continue;
        *bytes += c->bytes;
        if (c->bytes > c->pending_bytes &&
            (oldest == NULL || oldest_change(c)->applied_s < oldest_change(oldest)->applied_s))
            oldest = c;
    }
    return oldest;
}

static bool forget(struct collections *cs, bool is_system, uint32_t before_s, size_t bytes_max)
{
    size_t bytes;
    for (struct collection *c; (c = find_oldest(cs, is_system, &bytes)) != NULL;) {
        struct entry_change *change = oldest_change(c);
        if (change->applied_s >= before_s && bytes <= bytes_max)
            return true;
        INVARIANT(change->number > c->floor && change->number <= c->base);
        c->floor = change->number;
        cache_update(&c->cache, change);
        if (change->displaced)
            list_remove(&change->link); /* freed when the mark is popped */
        else
            collections__discard(c, change);
    }
    return false;
}

bool collections_forget(struct collections *cs, uint32_t before_s)
{
    bool remain = forget(cs, false, before_s, OVERLAY_BYTES_MAX);
    return forget(cs, true, before_s, cs->system_bytes_max) || remain;
}
