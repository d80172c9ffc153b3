/* Plug-ins of an older interface are taken, and nothing is read of them that they do not have. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/shell/core/kinds.h"
#include "node/shell/core/kinds_old.h"

static struct kinds loaded[3]; /* they stay until the process ends */
static size_t loaded_n;

static void test_older_interface(void **plugin)
{
    char errmsg[KINDS_ERRMSG_BYTES] = "";
    struct kinds *kinds = &loaded[loaded_n++];
    int rc = kinds_load(kinds, *plugin, errmsg);
    assert_string_equal(errmsg, "");
    assert_int_equal(rc, 0);
    assert_int_equal(kinds->n, 1);
    const struct troupe_kind *k = kinds->all[0];
    assert_string_equal(k->name, "old");
    assert_int_equal(k->methods_n, 2);
    assert_string_equal(k->methods[0].name, "one");
    assert_string_equal(k->methods[1].name, "two");
    assert_int_equal(k->methods[1].flags, TROUPE_METHOD_DURABLE);
    assert_null(k->methods[0].handle);
    assert_null(k->methods[1].handle);
    const struct troupe_kind_options *o = &k->options;
    assert_int_equal(o->idle_timeout_ms, 71);
    assert_int_equal(o->persist_interval_ms, 72);
    assert_int_equal(o->mailbox_max, 73);
    assert_int_equal(o->max_restarts, 74);
    assert_int_equal(o->restart_window_ms, 75);
    assert_int_equal(o->request_window_ms, 77);
    assert_int_equal(o->request_ids_max, 0);
    assert_non_null(k->call);
    assert_false(k->state_is_message);
    bool second = strcmp(*plugin, OLD_PLUGIN_1) != 0, third = strcmp(*plugin, OLD_PLUGIN_3) == 0;
    assert_int_equal(k->state_version, second ? 5 : 0);
    assert_null(k->upgrade);
    assert_int_equal(k->save_as != NULL, second);
    assert_int_equal(k->save_as_oldest, second ? 4 : 0);
    assert_int_equal(k->escalate, third ? TROUPE_ESCALATE_NODE : TROUPE_ESCALATE_KIND);
    assert_int_equal(k->breaker_entities, third ? 81 : UINT32_MAX);
    assert_int_equal(k->breaker_window_ms, third ? 82 : 0);
}

static void test_later_members_are_not_read(void **state)
{
    (void)state;
    static const ProtobufCMessageDescriptor view = {.name = "View"};
    const struct troupe_kind old = {.view = &view, .wants_watchers = true, .collections_n = 1};
    const struct troupe_kind *kinds[] = {&old};
    for (uint32_t abi = 4; abi <= 7; abi++) {
        struct troupe_plugin plugin = {.abi = abi, .kinds = kinds, .kinds_n = 1};
        struct troupe_kind kind;
        assert_true(abi < KINDS_PRESENT_ABI);
        assert_int_equal(kinds_old_convert(&plugin, 0, &kind), 0);
        assert_ptr_equal(kind.view, &view);
        assert_int_equal(kind.wants_watchers, abi == 7);
        assert_int_equal(kind.collections_n, 0);
    }
}

int main(void)
{
    static char first[] = OLD_PLUGIN_1, second[] = OLD_PLUGIN_2, third[] = OLD_PLUGIN_3;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate(test_older_interface, first),
        cmocka_unit_test_prestate(test_older_interface, second),
        cmocka_unit_test_prestate(test_older_interface, third),
        cmocka_unit_test(test_later_members_are_not_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
