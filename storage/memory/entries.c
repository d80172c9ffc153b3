/* See entries.h. The first byte of a key in the tree selects what SQL has as a table or index:
 *
 *   COLLECTION  partition, number            the value is a struct counters
 *   ENTRY       partition, number, key       the entry's value and version
 *   OWNED       partition, kind, id, number  a collection that has not been dropped
 *   GARBAGE     partition, number            a collection that REAP must visit
 *
 * Numbers are big-endian. Names and `hidden` are not stored, because only SQL reads them. */
#include "storage/memory/entries.h"

#include "common/base/name.h"
#include "storage/request.h"

enum space { COLLECTION, ENTRY, OWNED, GARBAGE };
enum { NUMBER_BYTES = ENTRY_SEQ_BYTES, PREFIX_BYTES = 1 + 2 * NUMBER_BYTES };

struct counters {
    uint64_t applied, low; /* `applied` is 0 if the collection has been dropped */
};

struct path {
    size_t len;
    uint8_t bytes[PREFIX_BYTES + ENTRY_KEY_BYTES_MAX + 1];
};

_Static_assert(2 * NUMBER_BYTES + NAME_KIND_BYTES_MAX + NAME_ID_BYTES_MAX <= ENTRY_KEY_BYTES_MAX,
               "a path in OWNED fits");

/* ---- paths: each function returns the path so far ---- */

static struct troupe_bytes add_bytes(struct path *p, struct troupe_bytes bytes)
{
    if (bytes.len > 0)
        memcpy(p->bytes + p->len, bytes.data, bytes.len);
    p->len += bytes.len;
    return troupe_bytes(p->bytes, p->len);
}

static struct troupe_bytes add_number(struct path *p, uint64_t number)
{
    uint8_t bytes[NUMBER_BYTES];
    return add_bytes(p, entry_seq_key(number, bytes));
}

static struct troupe_bytes path_of(struct path *p, enum space space, uint64_t partition_id,
                                   uint64_t number)
{
    p->bytes[0] = (uint8_t)space;
    p->len = 1;
    add_number(p, partition_id);
    return add_number(p, number);
}

static struct troupe_bytes entry_path(struct path *p, uint64_t partition_id, uint64_t number,
                                      struct troupe_bytes key)
{
    path_of(p, ENTRY, partition_id, number);
    return add_bytes(p, key);
}

static struct troupe_bytes owned_path(struct path *p, const struct store_key *key, uint64_t number)
{
    path_of(p, OWNED, key->partition_id, key->kind.len);
    add_bytes(p, key->kind);
    add_number(p, key->id.len);
    add_bytes(p, key->id);
    return add_number(p, number);
}

/* ---- collections ---- */

static uint64_t number_of(const struct tree_item *item)
{
    return entry_key_seq(troupe_bytes(item->bytes + item->key_len - NUMBER_BYTES, NUMBER_BYTES));
}

/* Returns whether the collection has a row. Otherwise its counters are 0. */
static bool find(const struct tree *t, uint64_t partition_id, uint64_t number, struct counters *out)
{
    struct path from, to;
    const struct tree_item *item =
        tree_first(t, path_of(&from, COLLECTION, partition_id, number),
                   path_of(&to, COLLECTION, partition_id, number + 1), false);
    *out = (struct counters){0};
    if (item != NULL)
        memcpy(out, tree_value(item).data, sizeof *out);
    return item != NULL;
}

static bool put(struct tree *t, uint64_t partition_id, uint64_t number, struct counters counters,
                bool has_garbage)
{
    struct path p;
    return tree_stage(
               t, &(struct section_change){.key = path_of(&p, COLLECTION, partition_id, number),
                                           .value = troupe_bytes(&counters, sizeof counters)}) &&
           (!has_garbage || tree_stage(t, &(struct section_change){
                                              .key = path_of(&p, GARBAGE, partition_id, number)}));
}

static bool apply(struct tree *t, const struct store_key *key, const struct section_collection *c)
{
    struct path p;
    struct counters was;
    struct section_change change;
    bool found = find(t, key->partition_id, c->number, &was);
    if (was.applied == c->head)
        return true;
    if (!found && !tree_stage(t, &(struct section_change){.key = owned_path(&p, key, c->number)}))
        return false;
    for (struct troupe_bytes rest = c->changes; section_next_change(&rest, &change);) {
        change.key = entry_path(&p, key->partition_id, c->number, change.key);
        if (!tree_stage(t, &change))
            return false;
    }
    return put(t, key->partition_id, c->number, (struct counters){c->head, c->low},
               found && c->low > was.low);
}

int stored_entries_drop(struct tree *t, const struct store_key *key, const struct section *keep)
{
    struct path from, to;
    struct troupe_bytes end = owned_path(&to, key, UINT64_MAX);
    const struct tree_item *item;
    uint64_t number = 0;
    int dropped_n = 0;
    while ((item = tree_first(t, owned_path(&from, key, number + 1), end, false)) != NULL) {
        number = number_of(item);
        if (keep != NULL && store__lists(keep, number))
            continue;
        if (!tree_stage(t, &(struct section_change){.key = tree_key(item), .removed = true}) ||
            !put(t, key->partition_id, number, (struct counters){0}, true))
            return -1;
        dropped_n++;
    }
    return dropped_n;
}

bool stored_entries_save(struct tree *t, struct store_row *row, bool rescue)
{
    struct section s;
    section_of_row(row->envelope, &s);
    for (size_t i = 0; i < s.n; i++) {
        struct counters was;
        bool dropped = find(t, row->key.partition_id, s.all[i].number, &was) && was.applied == 0;
        row->gap |= dropped || was.applied < s.all[i].base || was.applied > s.all[i].head;
    }
    if (row->gap || rescue)
        return true;
    for (size_t i = 0; i < s.n; i++) {
        if (!apply(t, &row->key, &s.all[i]))
            return false;
    }
    return stored_entries_drop(t, &row->key, &s) >= 0;
}

/* ---- ENTRIES ---- */

static int read_range(const struct tree *t, struct store_request *r, struct store_range *range)
{
    struct path first, end;
    struct troupe_bytes from = entry_path(&first, range->partition_id, range->number, range->from);
    struct troupe_bytes to =
        entry_path(&end, range->partition_id, range->number + (range->to.len == 0), range->to);
    size_t bytes = 0;
    for (const struct tree_item *item; (item = tree_first(t, from, to, range->reverse)) != NULL;) {
        struct store_entry entry = {
            .key = troupe_bytes(item->bytes + PREFIX_BYTES, (size_t)item->key_len - PREFIX_BYTES),
            .value = tree_value(item),
            .version = item->version};
        if (!store__add_entry(r, range, &entry, &bytes))
            break;
        if (range->reverse) {
            to = tree_key(item);
        } else {
            entry_path(&first, range->partition_id, range->number, entry.key);
            from = add_bytes(&first, troupe_bytes("", 1));
        }
    }
    return r->error;
}

int stored_entries_read(const struct tree *t, struct store_request *r)
{
    for (size_t i = 0; i < r->u.entries.ranges_n; i++) {
        struct store_range *range = &r->u.entries.ranges[i];
        struct counters counters;
        find(t, range->partition_id, range->number, &counters);
        range->applied = counters.applied;
        if (range->applied > 0 && read_range(t, r, range) != 0)
            return r->error;
    }
    return 0;
}

/* ---- REAP ---- */

/* Deletes one collection's garbage. Returns false if the limit has left some. */
static bool reap_one(struct tree *t, struct store_reap *reap, uint64_t partition_id,
                     uint64_t number)
{
    struct path first, end;
    struct counters counters;
    find(t, partition_id, number, &counters);
    bool dropped = counters.applied == 0;
    if (reap->for_purge && !dropped)
        return true;
    struct troupe_bytes from = path_of(&first, ENTRY, partition_id, number);
    struct troupe_bytes to = path_of(&end, ENTRY, partition_id, number + dropped);
    if (!dropped)
        to = add_number(&end, counters.low);
    for (const struct tree_item *item; (item = tree_first(t, from, to, false)) != NULL;) {
        if (reap->removed_n == reap->limit)
            return false;
        tree_remove(t, tree_key(item));
        reap->removed_n++;
    }
    tree_remove(t, path_of(&first, GARBAGE, partition_id, number));
    if (dropped)
        tree_remove(t, path_of(&first, COLLECTION, partition_id, number));
    return true;
}

void stored_entries_reap(struct tree *t, struct store_reap *reap)
{
    struct path from, to;
    uint64_t partition_id = reap->for_purge ? reap->partition_id : 0, number = 0;
    struct troupe_bytes end =
        path_of(&to, GARBAGE, reap->for_purge ? partition_id + 1 : UINT64_MAX, 0);
    const struct tree_item *item;
    while (!reap->more && (item = tree_first(t, path_of(&from, GARBAGE, partition_id, number + 1),
                                             end, false)) != NULL) {
        partition_id = entry_key_seq(troupe_bytes(item->bytes + 1, NUMBER_BYTES));
        number = number_of(item);
        reap->more = !reap_one(t, reap, partition_id, number);
    }
}
