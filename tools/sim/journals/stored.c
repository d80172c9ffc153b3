/* The checks of the store: 1 and 5 of README.md, and durable calls. */
#include <inttypes.h>

#include "common/base/invariant.h"
#include "storage/memory/database.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/journals/journals_impl.h"
#include "tools/sim/workers/processes.h"

enum { SETTLE_S = 30, LOOK_MS = 250 };

static struct store_range read_stored(struct world *w, struct store_range range)
{
    struct store_request read = {.op = STORE_ENTRIES, .arena = &w->journals->scratch};
    range.bytes_max = ENTRIES_READ_BYTES_MAX;
    read.u.entries = (struct store_entries){&range, 1};
    disk_run(w, &read);
    INVARIANT(read.error == 0);
    return range;
}

uint64_t journals__applied(struct world *w, uint32_t partition_id, uint64_t number)
{
    return read_stored(
               w, (struct store_range){.partition_id = partition_id, .number = number, .limit = 1})
        .applied;
}

/* Returns zeros if there is no row. The row is valid until the next call. */
static struct store_row load(struct world *w, const struct journal *j, struct section *section)
{
    struct store_row row;
    arena_rewind(&w->journals->scratch);
    if (!disk_load(w, &j->key, &w->journals->scratch, &row))
        row = (struct store_row){0};
    if (!section_of_row(row.envelope, section))
        section->applied = true;
    return row;
}

/* ---- rows ---- */

/* Adds the collection's stored entries and pending changes to `s`. Returns false if they are not
 * within its counters. */
static bool rebuild(struct world *w, uint32_t partition_id, const struct section_collection *c,
                    struct journal_state *s)
{
    uint32_t which = c->next != 0 ? JOURNAL_LOG : JOURNAL_TABLE;
    uint8_t low[ENTRY_SEQ_BYTES];
    struct store_range range = {
        .partition_id = partition_id, .number = c->number, .limit = JOURNAL_KEYS + 1};
    struct section_change change;
    if (which == JOURNAL_LOG) {
        range.from = entry_seq_key(c->low, low);
        s->trimmed = (uint32_t)c->low - 1;
        s->last = (uint32_t)c->next - 1;
    }
    range = read_stored(w, range);
    for (size_t i = 0; i < range.entries_n; i++) {
        struct journal_entry e = journal_entry(which, range.entries[i].key, range.entries[i].value);
        if (which == JOURNAL_LOG && e.key > s->last)
            return false;
        s->values[which][e.key % JOURNAL_KEYS] = e.value;
    }
    for (struct troupe_bytes rest = c->changes; section_next_change(&rest, &change);) {
        struct journal_entry e = journal_entry(which, change.key, change.value);
        s->values[which][e.key % JOURNAL_KEYS] = e.value;
    }
    return c->base <= range.applied && range.applied <= c->head;
}

static void check_calls(struct world *w, const struct journal *j, const struct journal_state *s)
{
    if (s->repeats > 0)
        world_fail(w, "journal/%s: a call has taken effect twice", j->id);
    for (uint32_t i = 0; i < JOURNAL_CLIENTS; i++) {
        if (s->tokens[i] < j->durable[i])
            world_fail(w, "journal/%s: the store lacks the durable call %u of client %u", j->id,
                       j->durable[i], i);
    }
}

struct store_row journals__check_row(struct world *w, struct journal *j)
{
    struct section section;
    struct store_row row = load(w, j, &section);
    struct journal_state s = journal_unpack(processes_decode(w, j->key.kind, row.state));
    struct journal_state rebuilt = {0};
    bool fits = true;
    for (size_t i = 0; i < section.n; i++)
        fits &= rebuild(w, j->key.partition_id, &section.all[i], &rebuilt);
    if (!fits || memcmp(&s, &rebuilt, offsetof(struct journal_state, tokens)) != 0)
        world_fail(w, "journal/%s: the stored entries do not match version %" PRIu64, j->id,
                   row.version);
    check_calls(w, j, &s);
    return row;
}

/* ---- requests ---- */

/* Returns the sum of `applied` over the collections of a row that is being saved. */
static uint64_t sum_applied(struct world *w, const struct store_row *row)
{
    struct section section;
    uint64_t sum = 0;
    section_of_row(row->envelope, &section);
    for (const struct section_collection *c = section.all; c < section.all + section.n; c++) {
        uint64_t applied = journals__applied(w, row->key.partition_id, c->number);
        if (w->trace_all)
            world_trace(w,
                        "journal/%.*s version %" PRIu64 ": %.*s %" PRIx64 " has base %" PRIu64
                        ", applied %" PRIu64 ", head %" PRIu64,
                        (int)row->key.id.len, (const char *)row->key.id.data, row->version,
                        (int)c->name.len, (const char *)c->name.data, c->number, c->base, applied,
                        c->head);
        sum += applied;
    }
    return sum;
}

void journals_saving(struct world *w, const struct store_save *save)
{
    for (size_t i = 0; i < save->rows_n; i++) {
        struct journal *j = journals__find(w, &save->rows[i].key);
        if (j != NULL)
            j->applied = sum_applied(w, &save->rows[i]);
    }
}

static void saved(struct world *w, const struct store_row *row, bool rescue)
{
    struct journal *j = journals__find(w, &row->key);
    if (j == NULL)
        return;
    struct store_row now = journals__check_row(w, j);
    bool written = !row->gap && now.epoch == row->epoch && now.version == row->version;
    if (w->trace_all && (rescue || row->gap))
        world_trace(w, "journal/%s: the %s has %s gap", j->id, rescue ? "rescue" : "save",
                    row->gap ? "a" : "no");
    w->stats.rescued_sections += written && rescue;
    if ((rescue || !written) && sum_applied(w, row) != j->applied)
        world_fail(w, "journal/%s: a %s row has changed the entries", j->id,
                   rescue ? "rescued" : "skipped");
    if (row->gap && w->timeline == 0)
        world_fail(w, "journal/%s: version %" PRIu64 " has a gap without a failover", j->id,
                   row->version);
}

void journals_committed(struct world *w, const struct store_request *r)
{
    if (w->journals == NULL)
        return;
    for (size_t i = 0; r->op == STORE_SAVE && i < r->u.save.rows_n; i++)
        saved(w, &r->u.save.rows[i], r->u.save.rescue);
    if (r->op == STORE_ENTRIES)
        w->stats.store_reads += r->u.entries.ranges_n;
    if (r->op != STORE_REAP || r->u.reap.removed_n == 0)
        return;
    w->stats.reaped += r->u.reap.removed_n;
    for (size_t i = 0; i < JOURNALS_N; i++)
        journals__check_row(w, &w->journals->all[i]);
}

/* ---- the end ---- */

static bool has_pending(struct world *w, uint32_t partition_id, const struct section *section)
{
    bool pending = false;
    for (size_t i = 0; i < section->n; i++)
        pending |=
            journals__applied(w, partition_id, section->all[i].number) < section->all[i].head;
    return pending;
}

/* Returns what is left to do in the store, or NULL. Changes the tree, which is a copy. */
static const char *find_leftover(struct world *w, struct tree *entries)
{
    struct journals *js = w->journals;
    struct store_reap reap = {.limit = 1};
    struct section section;
    for (const struct journal *j = js->all; j < js->all + JOURNALS_N; j++) {
        load(w, j, &section);
        int unlisted_n = stored_entries_drop(entries, &j->key, &section);
        tree_finish(entries, false);
        if (has_pending(w, j->key.partition_id, &section) &&
            journals__entity(w->nodes[w->owners[j->key.partition_id].node].run, j) == NULL)
            return arena_printf(&js->scratch, "journal/%s has pending changes", j->id);
        if (unlisted_n != 0)
            return arena_printf(&js->scratch, "journal/%s has an unlisted collection", j->id);
    }
    stored_entries_reap(entries, &reap);
    return reap.removed_n > 0 ? "the store has entries to reap" : NULL;
}

static const char *find_unsettled(struct world *w)
{
    struct tree copy = {0};
    for (size_t i = 0; i < JOURNAL_CLIENTS; i++) {
        if (!w->journals->clients[i].is_served)
            return "a client of journals is not served";
    }
    struct entered in = store_memory__enter(w->store);
    bool copied = tree_clone(&in.cluster->entries, &copy);
    database_leave(in);
    INVARIANT(copied);
    const char *why = find_leftover(w, &copy);
    tree_close(&copy);
    return why;
}

void journals_settle(struct world *w)
{
    uint64_t begun_ns = w->now_ns;
    while (w->journals != NULL && !w->failed && find_unsettled(w) != NULL) {
        if (w->now_ns >= begun_ns + SETTLE_S * WORLD_S)
            world_fail(w, "%d s after all was calm, %s", SETTLE_S, find_unsettled(w));
        world_run(w, w->now_ns + LOOK_MS * WORLD_MS);
        faults_restart(w);
    }
}
