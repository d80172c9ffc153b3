/* Writes to collections, and their undo: see collections.h. */
#include "node/collections/collections.h"

#include <stdlib.h>

#include "common/base/invariant.h"
#include "common/base/name.h"

/* ---- changes ---- */

struct entry_change *collections__append(struct collection *c, const struct section_change *from,
                                         uint64_t number)
{
    const uint64_t seed[] = {c->number, number};
    size_t value_len = from->removed ? 0 : from->value.len;
    INVARIANT(from->key.len <= ENTRY_KEY_BYTES_MAX && value_len <= ENTRY_VALUE_BYTES_MAX);
    size_t bytes = sizeof(struct entry_change) + from->key.len + value_len;
    INVARIANT(bytes > 0);
    struct entry_change *change = malloc(bytes);
    if (change == NULL)
        return NULL;
    *change = (struct entry_change){
        .number = number,
        .priority = (uint32_t)name_text_hash(troupe_bytes(seed, sizeof seed)),
        .version = from->version,
        .value_len = (uint32_t)value_len,
        .key_len = (uint16_t)from->key.len,
        .removed = from->removed,
    };
    if (from->key.len > 0)
        memcpy(change->data, from->key.data, from->key.len);
    if (value_len > 0)
        memcpy(change->data + from->key.len, from->value.data, value_len);
    list_push(&c->changes, &change->link);
    return change;
}

static size_t pending_cost(const struct collection *c, const struct entry_change *change)
{
    return change != NULL && change->number > c->base ? collections__cost(change) : 0;
}

void collections__enter(struct collection *c, struct entry_change *change)
{
    overlay_insert(change->removed ? &c->deleted : &c->overlay, change);
    c->bytes += collections__cost(change);
    c->pending_bytes += pending_cost(c, change);
}

static void leave(struct collection *c, struct entry_change *change)
{
    c->bytes -= collections__cost(change);
    c->pending_bytes -= pending_cost(c, change);
    overlay_remove(change->removed ? &c->deleted : &c->overlay, change);
}

static void free_change(struct entry_change *change)
{
    list_remove(&change->link);
    free(change);
}

void collections__discard(struct collection *c, struct entry_change *change)
{
    leave(c, change);
    free_change(change);
}

void collections__displace(const struct collections *cs, struct collection *c,
                           struct entry_change *change)
{
    if (cs->marks_n == 0 || change->number > c->marks[cs->marks_n - 1].point.head) {
        free_change(change);
        return;
    }
    change->displaced = true;
    collections__push(&c->marks[cs->marks_n - 1].displaced, change);
}

/* ---- collections ---- */

void collections_init(struct collections *cs)
{
    list_init(&cs->all);
    list_init(&cs->dropped);
    for (size_t i = 0; i < COLLECTIONS_MARKS_MAX; i++)
        list_init(&cs->retired[i]);
    cs->marks_n = 0;
    cs->system_bytes_max = OVERLAY_BYTES_MAX;
}

static void free_collection(struct collection *c)
{
    for (size_t i = 0; i < COLLECTIONS_MARKS_MAX; i++) {
        while (c->marks[i].displaced != NULL)
            free_change(collections__pop(&c->marks[i].displaced));
    }
    for (struct list *l; (l = list_pop(&c->changes)) != NULL;)
        free(collections__change_at(l));
    cache_clear(&c->cache);
    free(c);
}

static void free_all(struct list *collections)
{
    for (struct list *l; (l = list_pop(collections)) != NULL;)
        free_collection(collection_at(l));
}

void collections_close(struct collections *cs)
{
    free_all(&cs->all);
    free_all(&cs->dropped);
    while (cs->marks_n > 0)
        free_all(&cs->retired[--cs->marks_n]);
}

void collections__retire(struct collections *cs, struct collection *c)
{
    if (cs->marks_n > 0 && c->marks[cs->marks_n - 1].point.head != 0)
        list_push(&cs->retired[cs->marks_n - 1], &c->link);
    else
        free_collection(c);
}

struct collection *collections_find(const struct collections *cs, struct troupe_bytes name,
                                    bool hidden)
{
    if (cs == NULL)
        return NULL;
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next) {
        struct collection *c = collection_at(l);
        if (c->hidden == hidden && troupe_bytes_equal(troupe_bytes_of(c->name), name))
            return c;
    }
    return NULL;
}

size_t collections_pending_bytes(const struct collections *cs)
{
    size_t bytes = 0;
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next)
        bytes += collection_at(l)->pending_bytes;
    return bytes;
}

/* Returns the room as it is once `old`, a change of `c` or NULL, has been replaced. */
static size_t room_without(const struct collections *cs, const struct collection *c,
                           const struct entry_change *old)
{
    size_t pending = 0, staged = 0;
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next) {
        pending += collection_at(l)->is_system ? 0 : collection_at(l)->pending_bytes;
        staged += collection_at(l)->is_system ? 0 : collection_at(l)->staged_bytes;
    }
    if (old != NULL) {
        pending -= pending_cost(c, old);
        staged -= old->number > c->kept.head ? collections__cost(old) : 0;
    }
    size_t room = pending < PENDING_BYTES_MAX ? PENDING_BYTES_MAX - pending : 0;
    return room < STAGED_BYTES_MAX - staged ? room : STAGED_BYTES_MAX - staged;
}

size_t collections_room(const struct collections *cs)
{
    return cs == NULL ? STAGED_BYTES_MAX : room_without(cs, NULL, NULL);
}

bool collections_exist(const struct collections *cs)
{
    if (cs == NULL)
        return false;
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next) {
        if (!collection_at(l)->is_system)
            return true;
    }
    return false;
}

size_t collections_memory(const struct collections *cs)
{
    size_t bytes = 0;
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next)
        bytes += sizeof(struct collection) + collection_at(l)->bytes;
    return bytes;
}

/* ---- staging ---- */

int collections_add(struct collections *cs, struct troupe_bytes name, bool hidden, bool is_log,
                    uint64_t random, struct collection **added)
{
    size_t alike_n = 0;
    bool is_system = collection_is_system(name, hidden);
    INVARIANT(collection_name_is_valid(name) && collections_find(cs, name, hidden) == NULL);
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next)
        alike_n += collection_at(l)->hidden == hidden && collection_at(l)->is_system == is_system;
    if (alike_n == (is_system ? SYSTEM_COLLECTIONS_MAX : COLLECTIONS_MAX))
        return TROUPE_ELIMIT;
    struct collection *c = *added = calloc(1, sizeof *c + name.len + 1);
    if (c == NULL)
        return TROUPE_ENOMEM;
    c->number = (random & INT64_MAX) == 0 ? 1 : random & INT64_MAX;
    c->head = 1; /* creating the collection is the first change */
    c->low = c->next = is_log;
    c->hidden = hidden;
    c->is_system = is_system;
    memcpy(c->name, name.data, name.len);
    list_init(&c->changes);
    cache_init(&c->cache, c->number);
    list_push(&cs->all, &c->link);
    return 0;
}

int collections_write(struct collections *cs, struct collection *c,
                      const struct section_change *change)
{
    uint64_t seq = entry_key_seq(change->key);
    INVARIANT(!collection_is_log(c) || (seq >= c->low && seq <= ENTRY_SEQ_MAX));
    struct entry_change *old = collection_change(c, change->key);
    size_t cost = CHANGE_OVERHEAD_BYTES + change->key.len + change->value.len;
    if (!c->is_system && cost > room_without(cs, c, old))
        return TROUPE_ELIMIT;
    struct entry_change *added = collections__append(c, change, c->head + 1);
    if (added == NULL)
        return TROUPE_ENOMEM;
    if (old != NULL && old->number > c->kept.head) {
        c->staged_bytes -= collections__cost(old);
        collections__discard(c, old);
    } else if (old != NULL) {
        leave(c, old);
        collections__push(&c->replaced, old);
    }
    collections__enter(c, added);
    c->staged_bytes += collections__cost(added);
    c->head++;
    if (collection_is_log(c) && seq >= c->next)
        c->next = seq + 1;
    return 0;
}

void collection_set_bounds(struct collection *c, uint64_t low, uint64_t next)
{
    INVARIANT(collection_is_log(c) && low >= c->low && next >= c->next);
    INVARIANT(low <= next && next <= ENTRY_SEQ_MAX + 1);
    c->low = low;
    c->next = next;
    c->head++;
}

void collections_drop(struct collections *cs, struct collection *c)
{
    list_remove(&c->link);
    if (c->kept.head == 0)
        free_collection(c);
    else
        list_push(&cs->dropped, &c->link);
}

void collections_drop_all(struct collections *cs)
{
    for (struct list *l = cs->all.next, *next; l != &cs->all; l = next) {
        next = l->next;
        if (!collection_at(l)->is_system)
            collections_drop(cs, collection_at(l));
    }
}

void collections_reveal(struct collections *cs)
{
    for (struct list *l = cs->all.next, *next; l != &cs->all; l = next) {
        struct collection *c = collection_at(l);
        next = l->next;
        if (collection_is_upload(c)) {
            c->hidden = false;
            c->head++;
        } else if (!c->is_system) {
            collections_drop(cs, c);
        }
    }
}

/* ---- keeping and undoing ---- */

/* Returns a change below the log's `low`, or NULL. */
static struct entry_change *find_trimmed(const struct collection *c)
{
    uint8_t room[ENTRY_SEQ_BYTES];
    struct troupe_bytes low = entry_seq_key(c->low, room);
    struct entry_change *change = overlay_next(c->overlay, low, true, false);
    return change != NULL ? change : overlay_next(c->deleted, low, true, false);
}

static void keep(const struct collections *cs, struct collection *c)
{
    struct entry_change *change;
    while ((change = collections__pop(&c->replaced)) != NULL)
        collections__displace(cs, c, change);
    while (c->low > c->kept.low && (change = find_trimmed(c)) != NULL) {
        leave(c, change);
        collections__displace(cs, c, change);
    }
    c->staged_bytes = 0;
    c->kept.head = c->head;
    c->kept.low = c->low;
    c->kept.next = c->next;
    c->kept.hidden = c->hidden;
}

static void undo(struct collection *c)
{
    for (struct list *l = c->changes.prev, *previous;
         l != &c->changes && collections__change_at(l)->number > c->kept.head; l = previous) {
        previous = l->prev;
        collections__discard(c, collections__change_at(l));
    }
    for (struct entry_change *change; (change = collections__pop(&c->replaced)) != NULL;)
        collections__enter(c, change);
    c->staged_bytes = 0;
    c->head = c->kept.head;
    c->low = c->kept.low;
    c->next = c->kept.next;
    c->hidden = c->kept.hidden;
}

void collections_keep(struct collections *cs)
{
    for (struct list *l; (l = list_pop(&cs->dropped)) != NULL;) {
        undo(collection_at(l)); /* a retired collection has nothing staged */
        collections__retire(cs, collection_at(l));
    }
    for (struct list *l = cs->all.next; l != &cs->all; l = l->next)
        keep(cs, collection_at(l));
}

void collections_undo(struct collections *cs)
{
    list_splice(&cs->all, &cs->dropped);
    for (struct list *l = cs->all.next, *next; l != &cs->all; l = next) {
        next = l->next;
        if (collection_at(l)->kept.head == 0)
            collections_drop(cs, collection_at(l));
        else
            undo(collection_at(l));
    }
}
