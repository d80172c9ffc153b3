/* See indexes_rig.h. */
#include "tests/unit/storage/contract/indexes_rig.h"

#include "common/base/section.h"

void index_rig_start(struct index_rig *rig)
{
    arena_init(&rig->arena, 0, 0);
    contract_init(&rig->q, STORE_OWNERS);
    contract_must_register(&rig->store, "a", 1);
    rig->epoch = contract_must_claim(&rig->store, "a", 1, RIG_PARTITION_ID);
    rig->cursor.len = 0;
    assert_string_equal(index_rig_changes(rig), "");
}

void index_rig_close(struct index_rig *rig)
{
    contract_free(&rig->q);
    contract_close(&rig->store);
    arena_close(&rig->arena);
}

struct store_request *index_rig_request(struct index_rig *rig, enum store_op op)
{
    contract_free(&rig->q);
    contract_init(&rig->q, op);
    return &rig->q.r;
}

void index_rig_run(struct index_rig *rig)
{
    if (contract_do(&rig->store, &rig->q) != 0)
        fail_msg("%s", rig->q.r.errmsg);
}

struct store_row index_rig_row_of(struct index_rig *rig, const char *id, uint64_t version,
                                  const struct index_row *rows, size_t n)
{
    uint8_t set[INDEX_SET_BYTES_MAX];
    struct store_row row = contract_row(RIG_PARTITION_ID, id, rig->epoch, version, "state");
    size_t len = n == 0 ? 0 : (size_t)(index_set_put(set, RIG_INDEX, 1, rows, n) - set);
    row.envelope =
        envelope_write(&(struct envelope){.index_set = troupe_bytes(set, len)}, &rig->arena);
    row.index_changed = true;
    row.stored = version > 1;
    return row;
}

struct troupe_bytes index_rig_key(struct index_rig *rig, char group)
{
    struct index_key key;
    if (group == '?' || group == '~')
        return group == '?' ? INDEX_KEY_MISSING : INDEX_KEY_STALE;
    index_key_begin(&key, troupe_bytes(&group, 1));
    return arena_copy(&rig->arena, index_key_bytes(&key));
}

struct store_row index_rig_row(struct index_rig *rig, const char *id, uint64_t version,
                               const char *text)
{
    struct index_row rows[INDEX_ROWS_MAX];
    size_t n = 0;
    for (; *text != '\0'; text += *text == ' ') {
        size_t len = strcspn(text, " ");
        rows[n++] = (struct index_row){index_rig_key(rig, *text), troupe_bytes(text + 1, len - 1)};
        text += len;
    }
    return index_rig_row_of(rig, id, version, rows, n);
}

const struct store_save *index_rig_save(struct index_rig *rig, struct store_row *rows, size_t n)
{
    store_sort_rows(rows, n);
    index_rig_request(rig, STORE_SAVE)->u.save =
        (struct store_save){.name = "a", .generation = 1, .rows = rows, .rows_n = n};
    index_rig_run(rig);
    return &rig->q.r.u.save;
}

void index_rig_put(struct index_rig *rig, const char *id, uint64_t version, const char *text)
{
    assert_int_equal(contract_must_save(&rig->store, "a", 1, index_rig_row(rig, id, version, text)),
                     1);
}

void index_rig_change(struct index_rig *rig, struct store_index_change change)
{
    index_rig_request(rig, STORE_KINDS)->u.kinds = (struct store_kinds){
        .name = "a", .generation = 1, .was = "", .is = "", .indexes = &change, .indexes_n = 1};
    index_rig_run(rig);
    rig->q.r.u.kinds.indexes = NULL;
    assert_true(rig->q.r.u.kinds.done);
}

struct store_page index_rig_page(void)
{
    return (struct store_page){.number = RIG_INDEX,
                               .from = troupe_bytes("\0\0", 2),
                               .to = troupe_bytes("\xff\xff", 2),
                               .limit = STORE_PAGE_ROWS_MAX,
                               .bytes_max = STORE_PAGE_BYTES_MAX};
}

struct store_page index_rig_query(struct index_rig *rig, struct store_page page)
{
    index_rig_request(rig, STORE_QUERY)->u.query = (struct store_query){&page, 1};
    index_rig_run(rig);
    rig->q.r.u.query.pages = NULL;
    return page;
}

const char *index_rig_rows(struct index_rig *rig)
{
    struct store_page page = index_rig_query(rig, index_rig_page());
    const char *text = "";
    for (size_t i = 0; i < page.rows_n; i++) {
        const struct store_page_row *row = &page.rows[i];
        text =
            arena_printf(&rig->arena, "%s%s%.*s:%c%.*s", text, i > 0 ? " " : "", (int)row->id.len,
                         row->id.data, row->key.data[0], (int)row->value.len, row->value.data);
    }
    return text;
}

const char *index_rig_changes(struct index_rig *rig)
{
    struct store_index_changes *changes =
        &index_rig_request(rig, STORE_INDEX_CHANGES)->u.index_changes;
    const char *text = "";
    changes->seen = rig->cursor;
    index_rig_run(rig);
    rig->cursor = arena_copy(&rig->arena, changes->now);
    for (const char *group = "?abcdefgh"; *group != '\0'; group++) {
        for (size_t i = 0; i < changes->tags_n; i++) {
            if (changes->tags[i] == index_tag(RIG_INDEX, index_rig_key(rig, *group)))
                text = arena_printf(&rig->arena, "%s%c", text, *group);
        }
    }
    assert_int_equal(strlen(text), changes->tags_n);
    return changes->all ? "all" : text;
}

void index_rig_trim(struct index_rig *rig, struct troupe_bytes seen)
{
    do {
        index_rig_request(rig, STORE_INDEX_TRIM)->u.index_trim.seen = seen;
        index_rig_run(rig);
    } while (rig->q.r.u.index_trim.more);
}
