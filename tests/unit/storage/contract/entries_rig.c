/* See entries_rig.h. */
#include "tests/unit/storage/contract/entries_rig.h"

static uint8_t *append(uint8_t *to, struct troupe_bytes bytes)
{
    if (bytes.len > 0)
        memcpy(to, bytes.data, bytes.len);
    return to + bytes.len;
}

void contract_change(struct arena *a, struct section_collection *c, struct troupe_bytes key,
                     struct troupe_bytes value)
{
    size_t len = c->changes.len + SECTION_CHANGE_BYTES + key.len + value.len;
    uint8_t *changes = arena_alloc(a, len);
    assert_non_null(changes);
    section_put_change(append(changes, c->changes),
                       &(struct section_change){.number = ++c->head,
                                                .version = UINT32_MAX,
                                                .removed = value.data == NULL,
                                                .key = key,
                                                .value = value});
    c->changes = troupe_bytes(changes, len);
}

void contract_push(struct arena *a, struct section_collection *c, const char *value)
{
    uint8_t key[ENTRY_SEQ_BYTES];
    contract_change(a, c, entry_seq_key(c->next++, key), troupe_bytes_of(value));
}

struct troupe_bytes contract_section(struct arena *a, const struct section_collection *all,
                                     size_t n)
{
    size_t len = SECTION_HEAD_BYTES;
    for (size_t i = 0; i < n; i++)
        len += SECTION_COLLECTION_BYTES + all[i].name.len + all[i].changes.len;
    uint8_t *section = arena_alloc(a, len);
    assert_non_null(section);
    uint8_t *to = section_put_head(section, false);
    for (size_t i = 0; i < n; i++)
        to = append(section_put_collection(to, &all[i]), all[i].changes);
    return envelope_write(&(struct envelope){.version = 3,
                                             .section = troupe_bytes(section, len),
                                             .window = troupe_bytes_of("window")},
                          a);
}

void contract_save_sample(struct contract_store *s, uint64_t epoch, const char *id)
{
    struct arena a;
    struct store_row row = contract_row(5, id, epoch, 1, "state");
    struct section_collection all[] = {
        {.name = troupe_bytes_of("t"), .number = 1},
        {.name = troupe_bytes_of("l"), .number = 2, .low = 1, .next = ENTRY_SEQ_MAX - 1},
        {.name = troupe_bytes_of("l"), .number = 3, .low = 1, .next = 1, .hidden = true},
        {.name = troupe_bytes_of("d"), .number = 4, .low = 1, .next = 1},
    };
    arena_init(&a, 0, 0);
    contract_change(&a, &all[0], troupe_bytes_of(""), troupe_bytes_of(""));
    contract_change(&a, &all[0], troupe_bytes_of("é"), troupe_bytes_of("1"));
    for (size_t i = 1; i < 4; i++)
        contract_push(&a, &all[i], "old");
    row.envelope = contract_section(&a, all, 4);
    assert_int_equal(contract_must_save(s, "a", 1, row), 1);
    all[1].changes.len = 0;
    all[1].low = all[1].next;
    contract_push(&a, &all[1], "new");
    row.version++;
    row.envelope = contract_section(&a, all, 3);
    assert_int_equal(contract_must_save(s, "a", 1, row), 1);
    arena_close(&a);
}
