/* Checks the store's index sets, index rows and change log, and keeps the snapshots. */
#include <stdlib.h>

#include "node/kinds/index_registry.h"
#include "storage/memory/database.h"
#include "storage/request.h"
#include "tools/sim/combined/indexes/model.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/workers/processes.h"

static struct troupe_bytes key_of(struct index_key *key, enum member_index index, uint32_t group,
                                  uint32_t rank)
{
    index_key_begin(key, troupe_bytes_of(editions__group(index, group)));
    index_key_add_number(key, rank);
    return index_key_bytes(key);
}

static bool is_row(struct index_row row, enum member_index index, uint32_t group,
                   const struct member_rows *expected)
{
    struct index_key key;
    return troupe_bytes_equal(row.key, key_of(&key, index, group, expected->rank)) &&
           troupe_bytes_equal(row.value, troupe_bytes_of(expected->value));
}

/* ---- a set matches its state ---- */

void member_note_failed_visit(struct world *w, const char *id)
{
    const struct store_key key = {.kind = troupe_bytes_of(member_kind.name),
                                  .id = troupe_bytes_of(id)};
    combined__find(w, &key)->has_failed_visit = true;
}

/* Returns whether the part has the rows that its revision gives, or else the placeholder. The ids
 * of the permanent members ascend with their slots. */
static bool read_part(const struct world *w, struct index_part part, enum member_index index,
                      const struct member *m, const struct member_state *state)
{
    struct member_part *out = &m->parts->of[index];
    bool is_revised = editions__is_revised(w, index, part.revision);
    bool has_row = index_part_next(&part);
    out->is_present = true;
    out->is_missing = has_row && troupe_bytes_equal(part.row.key, INDEX_KEY_MISSING);
    out->is_stale = has_row && troupe_bytes_equal(part.row.key, INDEX_KEY_STALE);
    out->has_failed =
        has_row && m->has_failed_visit && troupe_bytes_equal(part.row.key, INDEX_KEY_FAILED);
    if (out->is_missing || out->is_stale || out->has_failed)
        has_row = index_part_next(&part);
    /* A failure of other code than the registered one only leaves the part stale. */
    bool has_failed_elsewhere = out->is_stale && !has_row && m->has_failed_visit;
    if (!out->is_missing && !out->has_failed && !has_failed_elsewhere)
        out->rows = editions__rows(is_revised ? EDITION_REVISED : EDITION_BOTH, index, state);
    out->agrees[is_revised] = !out->is_missing;
    out->agrees[!is_revised] = !out->is_missing && (index == BY_MEMBER || out->rows.groups == 0);
    for (uint32_t group = 0; group < MEMBERS_PERMANENT; group++) {
        if ((out->rows.groups >> group & 1) == 0)
            continue;
        if (!has_row || !is_row(part.row, index, group, &out->rows))
            return false;
        has_row = index_part_next(&part);
    }
    return !has_row;
}

void combined__check_index_set(struct world *w, struct member *m, const struct store_row *row)
{
    if (m->parts == NULL)
        m->parts = combined__alloc(w, sizeof *m->parts);
    *m->parts = (struct member_parts){.exists = row != NULL && !row->deleted};
    if (row == NULL)
        return;
    struct member_state state = member_unpack(processes_decode(w, m->key.kind, row->state));
    for (enum member_index i = 0; i < MEMBER_INDEXES; i++) {
        struct index_part part;
        if (index_set_find(store__index_set(row), editions__number(i), &part) &&
            !read_part(w, part, i, m, &state))
            world_fail(w, "member/%s: its set does not match step %u in index %s", m->id,
                       state.head, editions__index_name(i));
        w->stats.combined.placeholders += m->parts->of[i].is_missing || m->parts->of[i].is_stale;
    }
}

/* ---- the table matches the sets ---- */

/* Returns the index's revision in the cluster's list; 0 if it has none, or is being dropped. */
static uint32_t registered_revision(const char *list, enum member_index index)
{
    for (const char *at = list; (at = strstr(at, "$index.")) != NULL; at++) {
        struct registered_index entry;
        if (registry__parse(troupe_bytes(at, strcspn(at, ":")), &entry) &&
            entry.number == editions__number(index))
            return entry.revision;
    }
    return 0;
}

/* Checks the placeholders, and that the page's flags admit each absent or outdated part. Returns
 * the registered revision. */
static uint32_t check_flags(struct world *w, enum member_index index, const struct store_page *page)
{
    struct entered in = store_memory__enter(w->store);
    const struct stored_indexes *stored = &in.cluster->indexes;
    uint32_t revision = registered_revision(cluster_kinds(in.cluster), index);
    int64_t missing_n = stored_indexes_count(stored, page->number, INDEX_KEY_MISSING, UINT32_MAX);
    int64_t stale_n = stored_indexes_count(stored, page->number, INDEX_KEY_STALE, UINT32_MAX);
    int64_t failed_n = stored_indexes_count(stored, page->number, INDEX_KEY_FAILED, UINT32_MAX);
    database_leave(in);
    bool is_revised = editions__is_revised(w, index, revision);
    for (const struct member *m = w->combined->members; m != NULL; m = m->next) {
        if (m->parts == NULL || !m->parts->exists)
            continue;
        const struct member_part *part = &m->parts->of[index];
        missing_n -= part->is_missing;
        stale_n -= part->is_stale;
        failed_n -= part->has_failed;
        if (revision != 0 && !page->incomplete &&
            (!part->is_present || (!part->agrees[is_revised] && !page->stale)))
            world_fail(w, "member/%s: index %s counts as built, but %s", m->id,
                       editions__index_name(index),
                       part->is_present ? "has the rows of other code" : "lacks it");
    }
    if (missing_n != 0 || stale_n != 0 || failed_n != 0)
        world_fail(w, "index %s: the table differs from the sets in its placeholders",
                   editions__index_name(index));
    return revision;
}

/* Returns the number of rows in the stored sets, and writes them unless `rows` is NULL. */
static size_t list_rows(const struct world *w, enum member_index index, struct model_row *rows)
{
    size_t n = 0;
    for (const struct member *m = w->combined->members; m != NULL; m = m->next) {
        for (uint32_t group = 0; m->parts != NULL && group < MEMBERS_PERMANENT; group++) {
            const struct member_rows *own = &m->parts->of[index].rows;
            if ((own->groups >> group & 1) != 0 && rows != NULL)
                rows[n] = (struct model_row){m, group, *own};
            n += own->groups >> group & 1;
        }
    }
    return n;
}

/* Returns the current snapshot, with its rows in the scratch arena. */
static struct snapshot check_table(struct world *w, enum member_index index)
{
    struct snapshot s = {
        .since_ns = w->now_ns, .until_ns = UINT64_MAX, .n = list_rows(w, index, NULL)};
    struct store_page page = {.number = editions__number(index),
                              .from = troupe_bytes("\0\0", 2),
                              .to = troupe_bytes("\xfe\xff", 2), /* below INDEX_KEY_FAILED */
                              .limit = (uint32_t)s.n + 1,
                              .bytes_max = STORE_PAGE_BYTES_MAX};
    struct store_request query = {
        .op = STORE_QUERY, .arena = &w->combined->scratch, .u.query = {&page, 1}};
    s.rows = arena_calloc(query.arena, s.n + 1, sizeof *s.rows);
    disk_run(w, &query);
    INVARIANT(s.rows != NULL && query.error == 0);
    list_rows(w, index, s.rows);
    qsort(s.rows, s.n, sizeof *s.rows, pages__compare_rows);
    bool equal = page.rows_n == s.n;
    for (size_t i = 0; equal && i < s.n; i++)
        equal = troupe_bytes_equal(page.rows[i].id, s.rows[i].member->key.id) &&
                is_row((struct index_row){page.rows[i].key, page.rows[i].value}, index,
                       s.rows[i].group, &s.rows[i].rows);
    if (!equal)
        world_fail(w, "index %s: the table differs from the sets", editions__index_name(index));
    s.incomplete = check_flags(w, index, &page) == 0 || page.incomplete;
    s.stale = page.stale;
    return s;
}

/* ---- each change is logged ---- */

/* Returns a bit for each group in which the snapshots differ. */
static unsigned changed_groups(const struct snapshot *a, const struct snapshot *b)
{
    unsigned groups = 0;
    for (size_t i = 0, k = 0; i < a->n || k < b->n;) {
        int order = i == a->n ? 1 : k == b->n ? -1 : pages__compare_rows(&a->rows[i], &b->rows[k]);
        if (order != 0 || strcmp(a->rows[i].rows.value, b->rows[k].rows.value) != 0)
            groups |= 1U << (order < 0 ? a->rows[i].group : b->rows[k].group);
        i += order <= 0;
        k += order >= 0;
    }
    return groups;
}

static void check_logged(struct world *w, const struct store_index_changes *log,
                         enum member_index index, struct troupe_bytes key)
{
    for (size_t i = 0; i < log->tags_n; i++) {
        if (log->tags[i] == index_tag(editions__number(index), key))
            return;
    }
    if (log->seen.len > 0)
        world_fail(w, "index %s: a commit has not logged its change", editions__index_name(index));
}

static void check_index(struct world *w, enum member_index index,
                        const struct store_index_changes *log)
{
    struct snapshot **current = &w->combined->indexes->current[index], now = check_table(w, index);
    unsigned groups = changed_groups(*current, &now);
    bool has_new_flags = now.incomplete != (*current)->incomplete || now.stale != (*current)->stale;
    struct index_key key;
    if (groups == 0 && !has_new_flags)
        return;
    if (has_new_flags) {
        world_trace(w, "index %s is %s", editions__index_name(index),
                    now.incomplete ? "incomplete"
                    : now.stale    ? "stale"
                                   : "ready");
        check_logged(w, log, index, INDEX_KEY_MISSING);
        w->stats.combined.backfills += !now.incomplete && !now.stale && now.n > 0;
    }
    for (uint32_t group = 0; group < MEMBERS_PERMANENT; group++) {
        if ((groups >> group & 1) != 0)
            check_logged(w, log, index, key_of(&key, index, group, 0));
    }
    size_t bytes = (now.n + 1) * sizeof *now.rows;
    now.rows = memcpy(combined__alloc(w, bytes), now.rows, bytes);
    now.earlier = *current;
    now.earlier->until_ns = w->now_ns;
    *current = memcpy(combined__alloc(w, sizeof now), &now, sizeof now);
}

void combined__check_index_rows(struct world *w, bool failed_over)
{
    struct member_indexes *x = w->combined->indexes;
    struct store_request log = {.op = STORE_INDEX_CHANGES, .arena = &w->combined->scratch};
    arena_rewind(log.arena);
    if (!failed_over)
        log.u.index_changes.seen = x->cursor;
    disk_run(w, &log);
    INVARIANT(log.error == 0);
    x->cursor = arena_copy(&w->combined->scenario, log.u.index_changes.now);
    for (enum member_index i = 0; i < MEMBER_INDEXES; i++)
        check_index(w, i, &log.u.index_changes);
}
