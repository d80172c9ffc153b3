/* A database failover during a rescue. The test answers the store requests itself. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/trail.h"
#include "node/trail/rescue.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { PARTITIONS = 2, NOW_NS = 1000000 };

static void add_record(struct rescue *rescue, store_partition_id partition_id)
{
    static uint8_t bytes[PARTITIONS][128];
    struct record record = {.partition_id = partition_id,
                            .epoch = 1,
                            .version = 1,
                            .kind = troupe_bytes_of("k"),
                            .id = troupe_bytes_of(partition_id == 0 ? "a" : "b")};
    record_write(&record, bytes[partition_id]);
    assert_int_equal(
        rescue_add(rescue, &record, troupe_bytes(bytes[partition_id], record_bytes(&record)), 1),
        0);
}

/* The new server may lack the claim that fenced the row, so the row must be offered again. */
static void a_fenced_row_is_written_after_a_failover(void **state)
{
    (void)state;
    struct rescue *rescue =
        rescue_open(&(struct rescue_options){.name = "a", .generation = 1, .rows_max = 1});
    for (unsigned i = 0; i < PARTITIONS; i++)
        add_record(rescue, (store_partition_id)i);
    struct store_request *request = rescue_next(rescue, NOW_NS);
    assert_non_null(request);
    store_partition_id fenced = request->u.save.rows[0].key.partition_id;
    request->server = 1;
    request->u.save.fenced = &fenced;
    request->u.save.fenced_n = 1;
    rescue_answer(rescue, request, NOW_NS);
    while ((request = rescue_next(rescue, NOW_NS)) != NULL) {
        request->server = 2;
        rescue_answer(rescue, request, NOW_NS);
    }
    size_t n;
    const struct rescue_partition *partitions = rescue_partitions(rescue, &n);
    assert_int_equal(n, PARTITIONS);
    for (size_t i = 0; i < n; i++)
        assert_int_equal(partitions[i].outcome, RESCUE_WRITTEN);
    rescue_close(rescue);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_fenced_row_is_written_after_a_failover)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
