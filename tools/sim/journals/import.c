/* An operator's import, which replaces a journal's state and entries with random ones. */
#include "common/base/invariant.h"
#include "inventory.pb-c.h"
#include "proto/pack.h"
#include "tools/sim/journals/journals_impl.h"
#include "tools/sim/workers/processes.h"

static void *allocate(struct arena *arena, size_t n, size_t bytes)
{
    void *room = arena_calloc(arena, n, bytes);
    INVARIANT(room != NULL);
    return room;
}

static Troupe__Rpc__ImportCollection *describe(struct arena *arena, const struct journal_state *s,
                                               uint32_t which)
{
    Troupe__Rpc__ImportCollection *c = allocate(arena, 1, sizeof *c);
    troupe__rpc__import_collection__init(c);
    c->name = pack_text(journal_kind.collections[which].name);
    c->first = which == JOURNAL_LOG ? s->trimmed + 1 : 0;
    c->next = which == JOURNAL_LOG ? s->last + 1 : 0;
    c->entries = allocate(arena, JOURNAL_KEYS, sizeof(Troupe__Rpc__ImportEntry *));
    for (uint32_t i = 1; i <= JOURNAL_KEYS; i++) {
        uint32_t key = which == JOURNAL_LOG ? s->trimmed + i : i;
        uint32_t value = s->values[which][key % JOURNAL_KEYS];
        if (value == 0)
            continue;
        Troupe__Rpc__ImportEntry *entry = allocate(arena, 1, sizeof *entry);
        troupe__rpc__import_entry__init(entry);
        entry->key = pack_binary(journal_key(which, key, allocate(arena, 1, ENTRY_SEQ_BYTES)));
        entry->value = pack_binary(troupe_bytes_of(arena_printf(arena, "%u", value)));
        entry->is_saved = true;
        c->entries[c->n_entries++] = entry;
    }
    return c;
}

struct troupe_bytes journals__import_request(struct world *w, uint32_t seed)
{
    struct arena *arena = &w->journals->scenario;
    struct journal_state s = {0};
    struct dice dice = {seed};
    for (uint32_t i = 0; i < 2 * JOURNAL_STEPS_MAX; i++)
        (void)journal_step(&s, &dice, false);
    Troupe__Rpc__ImportCollection *collections[] = {describe(arena, &s, JOURNAL_TABLE),
                                                    describe(arena, &s, JOURNAL_LOG)};
    Troupe__Rpc__ImportEntries entries = TROUPE__RPC__IMPORT_ENTRIES__INIT;
    Troupe__Rpc__ImportRequest request = TROUPE__RPC__IMPORT_REQUEST__INIT;
    entries.collections = collections;
    entries.n_collections = s.last == 0 ? 1 : 2; /* the model has no log before the first append */
    request.entries = &entries;
    request.state_version_1 = UINT32_MAX;
    request.replace = true;
    request.saved = pack_binary(processes_encode_state(w, troupe_bytes_of(journal_kind.name),
                                                       troupe_bytes(&s, sizeof s), arena));
    return pack_message(arena, &request.base);
}
