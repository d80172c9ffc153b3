/* Finds out whether an entity already has the entries of an import: see import_entries.h. */
#include "node/collections/entity/held_call.h"
#include "node/entities/format/format.h"
#include "node/ops/entity/import_entries.h"

enum { FIRST_PAGE = 32 }; /* most collections are small, and small reads share a store request */

static uint64_t hash_of(struct troupe_bytes name, uint64_t a, uint64_t b, uint64_t c)
{
    const uint64_t parts[] = {name_text_hash(name), a, b, c};
    return name_text_hash(troupe_bytes(parts, sizeof parts));
}

static uint64_t hash_entry(const struct kind *k, struct troupe_bytes name, struct troupe_bytes key,
                           struct troupe_bytes value, uint32_t version)
{
    return hash_of(name, name_text_hash(key), k->format->hash(value), version);
}

static uint64_t digest_of(const struct kind *k, const struct collection *c)
{
    struct troupe_bytes name = troupe_bytes_of(c->name);
    uint64_t sum = !c->hidden && c->next > 1 ? hash_of(name, c->low, c->next, 0) : 0;
    for (const struct list *l = c->changes.prev; l != &c->changes; l = l->prev) {
        const struct entry_change *change = LIST_ENTRY((uintptr_t)l, struct entry_change, link);
        if (change->number <= c->kept.head)
            break;
        if (!change->removed)
            sum += hash_entry(k, name, entry_change_key(change), entry_change_value(change),
                              change->version);
    }
    return sum;
}

uint64_t import_entries__digest(const struct troupe_ctx *ctx, bool hidden)
{
    const struct collections *cs = entity__collections(ctx->e);
    uint64_t sum = 0;
    if (cs == NULL)
        return 0;
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next) {
        const struct collection *c = collection_at(l);
        sum += c->hidden == hidden && !c->is_system ? digest_of(ctx->kind, c) : 0;
    }
    return sum;
}

/* Returns the visible collection whose name follows `after`, or NULL. */
static const struct collection *next_collection(const struct entity *e, struct troupe_bytes after)
{
    const struct collections *cs = entity__collections(e);
    const struct collection *next = NULL;
    if (cs == NULL)
        return NULL;
    for (const struct list *l = cs->all.next; l != &cs->all; l = l->next) {
        const struct collection *c = collection_at(l);
        if (!c->hidden && entry_key_compare(troupe_bytes_of(c->name), after) > 0 &&
            (next == NULL || strcmp(c->name, next->name) < 0))
            next = c;
    }
    return next;
}

bool import_entries__exist(const struct entity *e)
{
    return next_collection(e, troupe_bytes(NULL, 0)) != NULL;
}

static void reply(struct troupe_ctx *ctx, bool is_same)
{
    Troupe__Rpc__Import same = TROUPE__RPC__IMPORT__INIT;
    same.outcome = TROUPE__RPC__IMPORT__OUTCOME__SAME;
    if (is_same)
        troupe_reply_message(ctx, &same.base);
    else
        context__fail(ctx, TROUPE_ALREADY_EXISTS,
                      "%s already exists with different entries; use --replace to overwrite it",
                      entity__name(ctx->es, ctx->e));
}

/* Subtracts the page from the expected digest in q->ids[1], and reads the next page. */
static void subtract(struct troupe_ctx *ctx, const struct entry_query *q,
                     const struct page_result *page)
{
    struct entry_query next = {.ids[1] = q->ids[1], .name = q->name, .is_log = q->is_log};
    for (size_t i = 0; i < page->n; i++) {
        const struct troupe_entry *entry = &page->entries[i];
        next.ids[1] -= hash_entry(ctx->kind, q->name, entry->key, entry->value, entry->version);
    }
    const struct collection *c = next_collection(ctx->e, q->name);
    if (page->n > 0 && (page->truncated || page->n == q->range.limit)) {
        next.range.after = page->entries[page->n - 1].key;
        next.range.limit = ENTRIES_READ_MAX;
    } else if (c != NULL) {
        next.name = troupe_bytes_of(c->name);
        next.is_log = collection_is_log(c);
        next.range.limit = FIRST_PAGE;
    } else {
        reply(ctx, next.ids[1] == 0);
        return;
    }
    held_call__read(ctx, next, subtract);
}

void import_entries__compare(struct troupe_ctx *ctx, uint64_t digest)
{
    subtract(ctx, &(struct entry_query){.ids[1] = digest}, &(struct page_result){0});
}
