/* The "@" entry of a lease row. Nodes of other versions read it, so its text must not change. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/kinds/interface.h"
#include "node/kinds/kinds_impl.h"

#define ROW "box:0,@00c0ffee.1700000000000.IUFAgQCoAQiYCCVAY0uQYkABAIAIrCBYCBCACACABAAIRgAEBFDAAkgE"

static void the_entry_keeps_its_text(void **state)
{
    (void)state;
    static const char text[] =
        "{\"protocol\":1,\"kinds\":[{\"name\":\"box\",\"methods\":["
        "{\"name\":\"get\",\"keep\":\"read\"},{\"name\":\"add\",\"keep\":\"soon\","
        "\"request\":{\"type\":\"object\",\"properties\":{\"by\":{\"maximum\":9}}}}]}]}";
    static const struct troupe_kind callbacks;
    char why[WORKER_WHY_BYTES];
    struct kinds_list row = {0};
    uint8_t filter[INTERFACE_FILTER_BYTES_MAX];
    struct worker_hello hello;
    struct arena arena;
    arena_init(&arena, 0, 0);
    assert_int_equal(worker_hello_read(&arena, troupe_bytes_of(text), &callbacks, &hello, why), 0);
    const struct worker_kind *box = &hello.kinds[0];
    struct interface i = {.filter = troupe_bytes(filter, interface_build(&box, 1, filter)),
                          .since_ms = 1700000000000,
                          .code = 0xc0ffee};
    kinds__add(&row, troupe_bytes_of("box"), 0);
    interface_write(&i, &row);
    assert_string_equal(row.text, ROW);
    free(row.text);
    arena_close(&arena);
}

static void the_entry_is_read_among_others(void **state)
{
    (void)state;
    struct troupe_bytes box = troupe_bytes_of("box");
    uint64_t add = interface_method(box, troupe_bytes_of("add"));
    struct interface i = interface_read(ROW ",crate:1");
    assert_true(i.code == 0xc0ffee && i.since_ms == 1700000000000);
    assert_true(interface_has_method(&i, add) && interface_lists_parameters(&i, add));
    assert_true(interface_has_parameter(&i, add, troupe_bytes_of("by")));
    assert_false(interface_has_parameter(&i, add, troupe_bytes_of("to")));
    assert_false(interface_has_method(&i, interface_method(box, troupe_bytes_of("extra"))));
    assert_int_equal(interface_read("box:0").filter.len, 0);
    assert_int_equal(interface_read("box:0,@00c0ffee").filter.len, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_entry_keeps_its_text),
        cmocka_unit_test(the_entry_is_read_among_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
