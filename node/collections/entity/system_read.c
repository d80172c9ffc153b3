/* Reads an entity's system collections, one page after the other: see system.h. Nothing changes
 * them meanwhile, so the pages fit together.
 *
 * While the store fails, the read is repeated, and the entity's calls wait for their deadlines. If
 * the entries do not match the row, the entity counts as damaged, and nothing is overwritten. */
#include <stdio.h>

#include "node/collections/entity/entries_read.h"
#include "node/collections/entity/system.h"

static bool waits(const struct entity *e, const struct entry_query *q);
static void done(struct entities *es, struct entity *e, const struct entry_query *q,
                 const struct entry_answer *answer);

static const struct entry_reader reader = {.waits = waits, .done = done};

/* Returns the place of the first owner whose entries are unread, or of the list's end. */
static size_t next_owner(const struct entity *e)
{
    size_t i = 0;
    while (system__owners[i] != NULL && !system__owners[i]->is_unread(e))
        i++;
    return i;
}

static int read_page(struct entities *es, struct entity *e, size_t owner)
{
    const struct entity_entries *own = entity__entries(e);
    const char *why;
    struct entry_query q = {.reader = &reader,
                            .ids = {own->serial, owner},
                            .name = troupe_bytes_of(system__owners[owner]->name),
                            .is_system = true,
                            .range = {.limit = ENTRIES_READ_MAX}};
    if (own->read_key_len > 0)
        q.range.after = troupe_bytes(own->read_key, own->read_key_len);
    return entries__read(es, e, &q, &why);
}

static bool waits(const struct entity *e, const struct entry_query *q)
{
    return e->partial && entity__entries(e)->serial == q->ids[0];
}

static int take_page(struct entities *es, struct entity *e, const struct system_owner *owner,
                     const struct page_result *page)
{
    struct entity_entries *own = entity__entries(e);
    INVARIANT(own != NULL);
    for (const struct troupe_entry *at = page->entries; at < page->entries + page->n; at++) {
        int rc = at->key.len == 0 || at->key.len > sizeof own->read_key
                     ? TROUPE_EMALFORMED
                     : owner->read(es, e, at->key, at->value);
        if (rc != 0)
            return rc;
        memcpy(own->read_key, at->key.data, at->key.len);
        own->read_key_len = (uint8_t)at->key.len;
    }
    if (page->n == ENTRIES_READ_MAX || page->truncated)
        return 0;
    own->read_key_len = 0;
    return owner->finish(es, e);
}

static void fail(struct entities *es, struct entity *e, int rc)
{
    char why[160];
    snprintf(why, sizeof why, "its stored backlog or keys cannot be read: %s",
             troupe_error_text(rc));
    if (rc == TROUPE_EMALFORMED)
        entity__damaged(es, e, why);
    else
        entity__crash(es, e, why);
}

static void done(struct entities *es, struct entity *e, const struct entry_query *q,
                 const struct entry_answer *answer)
{
    int rc = 0;
    if (answer->status == TROUPE_OK)
        rc = take_page(es, e, system__owners[q->ids[1]], &answer->page);
    else if (answer->status != TROUPE_UNAVAILABLE)
        rc = answer->status == TROUPE_RESOURCE_EXHAUSTED ? TROUPE_ENOMEM : TROUPE_EMALFORMED;
    else if (es->self->phase == RUNTIME_STOPPING)
        return;
    size_t owner = next_owner(e);
    if (rc == 0 && system__owners[owner] != NULL)
        rc = read_page(es, e, owner);
    if (rc != 0) {
        fail(es, e, rc);
    } else if (system__owners[owner] == NULL) {
        entity__resume(es, e);
    }
}

int system__read(struct entities *es, struct entity *e)
{
    size_t owner = next_owner(e);
    if (system__owners[owner] == NULL)
        return 0;
    if (entity__entries(e) == NULL)
        return TROUPE_EMALFORMED;
    kinds_set_mark(es->kinds, MARK_BACKLOG); /* the first user may have died too soon */
    entity__await_entries(e);
    return read_page(es, e, owner);
}
