/* See tables_rig.h. */
#include "tests/unit/storage/contract/tables_rig.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/name.h"

struct tables_rig rig;

int rig_set_up(void **state)
{
    (void)state;
    rig.bed.fixture = rig.tables->store;
    rig.bed.fixture->create(rig.bed.fixture, rig.bed.url);
    bed_open(&rig.s, &rig.bed);
    contract_must_register(&rig.s, "a", 7);
    for (store_partition_id partition_id = 0; partition_id < CONTRACT_PARTITIONS; partition_id++)
        rig.partition_ids[partition_id] = partition_id;
    int rc = contract_claim(&rig.s, &rig.q, "a", 1, rig.partition_ids, CONTRACT_PARTITIONS);
    rig.epoch = rc == 0 ? rig.q.r.u.claim.claimed[0].epoch : 0;
    return rc;
}

int rig_tear_down(void **state)
{
    (void)state;
    contract_free(&rig.q);
    contract_close(&rig.s);
    rig.bed.fixture->destroy(rig.bed.fixture, rig.bed.url);
    return 0;
}

void rig_use_map(bool reads)
{
    rig.tables->use_map(rig.bed.fixture, rig.bed.url, reads);
}

bool rig_set(const char *id, int n)
{
    return rig.tables->set(rig.bed.fixture, rig.bed.url, id, n);
}

int rig_get(const char *id)
{
    return rig.tables->get(rig.bed.fixture, rig.bed.url, id);
}

struct store_request *rig_begin(enum store_op op)
{
    contract_free(&rig.q);
    contract_init(&rig.q, op);
    return &rig.q.r;
}

int rig_run(void)
{
    contract_submit(&rig.s, &rig.q);
    return contract_wait(&rig.s, &rig.q);
}

void rig_must_run(void)
{
    if (contract_do(&rig.s, &rig.q) != 0)
        fail_msg("%s", rig.q.r.errmsg);
}

struct store_key rig_key_of(const char *id)
{
    struct store_key key = {.kind = troupe_bytes_of("k"), .id = troupe_bytes_of(id)};
    key.partition_id =
        name_partition(name_hash(key.kind, key.id), name_partition_bits(CONTRACT_PARTITIONS));
    return key;
}

struct store_row rig_row_of(const char *id, uint64_t version, const char *json)
{
    return (struct store_row){.key = rig_key_of(id),
                              .epoch = rig.epoch,
                              .version = version,
                              .deleted = json == NULL,
                              .state = troupe_bytes_of(json == NULL ? "" : "state"),
                              .tables = STORE_TABLES_STATE,
                              .json = troupe_bytes_of(json)};
}

void rig_save(struct store_row *rows, size_t n)
{
    rig_begin(STORE_SAVE)->u.save =
        (struct store_save){.name = "a", .generation = 1, .rows = rows, .rows_n = n};
    rig_must_run();
}

void rig_save_one(struct store_row row)
{
    rig_save(&row, 1);
}

void rig_write_one(struct store_row row)
{
    rig_begin(STORE_TABLES_WRITE)->u.tables_write = (struct store_tables_write){&row, 1};
    rig_must_run();
}

int rig_read_keys(const struct store_key *keys, size_t n)
{
    rig_begin(STORE_TABLES_READ)->u.tables_read =
        (struct store_tables_read){.kind = troupe_bytes_of("k"), .keys = keys, .keys_n = n};
    return rig_run();
}

int rig_n_read(size_t i)
{
    const struct store_tables_state *state = &rig.q.r.u.tables_read.states[i];
    char text[64];
    assert_true(state->kept_by_tables);
    if (state->json.len == 0)
        return TABLES_NO_ROW;
    snprintf(text, sizeof text, "%.*s", (int)state->json.len, (const char *)state->json.data);
    const char *n = strstr(text, "\"n\"");
    assert_non_null(n);
    return (int)strtol(n + 3 + strspn(n + 3, " :"), NULL, 10);
}

const struct store_changes *rig_changes(uint64_t after, uint32_t rows_max)
{
    rig_begin(STORE_CHANGES)->u.changes =
        (struct store_changes){.after = after, .rows_max = rows_max};
    rig_must_run();
    return &rig.q.r.u.changes;
}

void rig_drop(const uint64_t *numbers, size_t n)
{
    rig_begin(STORE_CHANGES_DROP)->u.changes_drop = (struct store_changes_drop){numbers, n};
    rig_must_run();
}

void rig_drop_all(void)
{
    while (rig_changes(0, 1)->notes_n > 0) {
        uint64_t number = rig.q.r.u.changes.notes[0].number;
        rig_drop(&number, 1);
    }
}

const struct store_behind *rig_behind(const store_partition_id *partition_ids, size_t n)
{
    rig_begin(STORE_BEHIND)->u.behind = (struct store_behind){
        .partition_ids = partition_ids, .partition_ids_n = n, .rows_max = 10, .counts = true};
    rig_must_run();
    return &rig.q.r.u.behind;
}
