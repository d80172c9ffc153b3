/* Makes an index set from the rows that the code has given, and from the registry. */
#include "node/indexes/entity/indexing.h"

struct writer {
    const struct index_builder *builder;
    size_t rows_n, bytes; /* count toward the entity's limits */
    /* The part being written. Its rows begin at 1, between the places for a placeholder. */
    uint32_t revision;
    bool has_failed;
    size_t n;
    struct index_row rows[1 + INDEX_ROWS_MAX + 1];
};

static bool take_new_rows(struct writer *w, const struct registered_index *index)
{
    const struct index_builder *b = w->builder;
    for (size_t i = 0; i < b->parts_n; i++) {
        if (index_number(b->def, &b->def->indexes[i]) != index->number ||
            index_conflicts(&b->def->indexes[i], index->version, index->rule))
            continue;
        w->revision = index_revision(b->def, &b->def->indexes[i], b->code);
        w->has_failed = b->parts[i].has_failed;
        w->n = b->parts[i].n;
        memcpy(w->rows + 1, b->rows + b->parts[i].from, w->n * sizeof *w->rows);
        return true;
    }
    return false;
}

/* Takes the rows of the old part, if they fit beside the new ones. Returns whether they were stale.
 */
static bool take_old_rows(struct writer *w, struct index_part part)
{
    bool was_stale = false;
    size_t n = 0;
    while (index_part_next(&part)) {
        if (troupe_bytes_equal(part.row.key, INDEX_KEY_FAILED))
            w->has_failed = true;
        else if (index_key_is_placeholder(part.row.key))
            was_stale = true;
        else if (n++ < INDEX_ROWS_MAX)
            w->rows[n] = part.row;
    }
    if (w->rows_n + n > INDEX_ROWS_MAX)
        return was_stale;
    size_t bytes = index_rows_bytes(w->rows + 1, n);
    if (w->bytes + bytes <= INDEX_ROWS_BYTES_MAX) {
        w->rows_n += n;
        w->bytes += bytes;
        w->n = n;
        w->revision = part.revision;
    }
    return was_stale;
}

static uint8_t *put_part(struct writer *w, uint8_t *to, const struct registered_index *index,
                         struct troupe_bytes old_set, enum old_rows old)
{
    struct index_part part;
    bool is_stale = false, is_kept = false;
    w->n = w->revision = 0;
    w->has_failed = false;
    if (!take_new_rows(w, index) && old != OLD_ROWS_WRONG &&
        index_set_find(old_set, index->number, &part)) {
        is_stale = take_old_rows(w, part) || old == OLD_ROWS_STALE;
        is_kept = old == OLD_ROWS_KEPT && w->revision != 0;
    }
    if (is_stale || (w->revision != index->revision && !is_kept)) {
        w->rows[0] =
            (struct index_row){.key = w->revision == 0 ? INDEX_KEY_MISSING : INDEX_KEY_STALE};
        return index_set_put(to, index->number, w->revision, w->rows, w->n + 1);
    }
    if (w->has_failed)
        w->rows[++w->n] = (struct index_row){.key = INDEX_KEY_FAILED};
    return index_set_put(to, index->number, w->revision, w->rows + 1, w->n);
}

struct troupe_bytes indexing__compose(const struct index_builder *b, const struct kind *k,
                                      struct troupe_bytes old_set, enum old_rows old)
{
    uint8_t set[INDEX_SET_BYTES_MAX], *to = set;
    struct writer w;
    w.builder = b;
    w.rows_n = b->rows_n;
    w.bytes = b->bytes;
    for (size_t i = 0; i < k->registered_n; i++) {
        if (!registry_is_dropping(&k->registered[i]))
            to = put_part(&w, to, &k->registered[i], old_set, old);
    }
    return arena_copy(b->arena,
                      to == set ? troupe_bytes("", 0) : troupe_bytes(set, (size_t)(to - set)));
}
