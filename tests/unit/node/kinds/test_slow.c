/* Calls that took long: how their time is split, and how often the log tells of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/kinds/kinds.h"
#include "tests/unit/node/node_parts.h"

static const struct troupe_method methods[] = {{.name = "book"}};
static const struct troupe_kind venue = {.name = "venue", .methods = methods, .methods_n = 1};

struct scenario {
    struct node_parts p;
    struct kind kind;
    struct kinds kinds;
    struct rpc_call call;
    struct rpc_request rpc;
    struct rpc_result result;
    struct message m;
    struct runtime_request r;
    uint64_t came_ns;
};

/* A call to venue/42 has come. */
static void begin(struct scenario *s)
{
    *s = (struct scenario){.kind.def = &venue, .call.id = troupe_bytes("42", 2)};
    node_parts_open_lower(&s->p);
    s->p.self.config.slow_call_ms = 100;
    s->kinds = (struct kinds){.all = &s->kind, .n = 1, .self = &s->p.self, .fx = &s->p.fx};
    s->rpc = (struct rpc_request){.calls = &s->call, .calls_n = 1};
    s->m = (struct message){.type = MESSAGE_REQUEST, .request = &s->r};
    s->r = (struct runtime_request){.rpc = &s->rpc, .calls = &s->m};
    s->r.reply = (struct rpc_reply){.results = &s->result, .results_n = 1};
    s->came_ns = s->p.fx.now.mono_ns;
}

static void run_after(struct scenario *s, uint64_t ms)
{
    node_parts_pass(&s->p, ms);
    s->m.ran_at = message_ticks(s->p.fx.now.mono_ns);
}

/* Times are told in ticks, of about a millisecond. */
static void assert_split(const struct scenario *s, uint64_t queue, uint64_t handler, uint64_t gate,
                         uint64_t commit)
{
    const struct slow_call *w = &s->kinds.slow.worst;
    const uint64_t told[] = {w->queue_ms, w->handler_ms, w->gate_ms, w->commit_ms};
    const uint64_t wanted[] = {queue, handler, gate, commit};
    for (size_t i = 0; i < 4; i++)
        assert_in_range(told[i] + 2, wanted[i], wanted[i] + 4);
}

static void the_time_is_split(void **state)
{
    (void)state;
    struct scenario s;
    begin(&s);
    run_after(&s, 200);
    node_parts_pass(&s.p, 30); /* another commit is under way */
    s.m.committing_at = message_ticks(s.p.fx.now.mono_ns);
    node_parts_pass(&s.p, 70);
    slow__note(&s.kinds, &s.r, s.came_ns);
    assert_string_equal(s.kinds.slow.worst.what, "venue/42 book");
    assert_int_equal(s.kinds.slow.worst.took_ms, 300);
    assert_split(&s, 200, 0, 30, 70);
    node_parts_close(&s.p);
}

static void a_long_step_is_the_handlers(void **state)
{
    (void)state;
    struct scenario s;
    begin(&s);
    run_after(&s, 10);
    uint64_t began_ns = s.p.fx.now.mono_ns;
    node_parts_pass(&s.p, 150);
    slow_note_step(&s.kinds.slow, began_ns, s.p.fx.now.mono_ns);
    s.m.committing_at = message_ticks(s.p.fx.now.mono_ns);
    node_parts_pass(&s.p, 5);
    slow__note(&s.kinds, &s.r, s.came_ns);
    assert_split(&s, 10, 150, 0, 5);
    node_parts_close(&s.p);
}

static void what_never_ran_has_waited(void **state)
{
    (void)state;
    struct scenario s;
    begin(&s);
    node_parts_pass(&s.p, 400);
    slow__note(&s.kinds, &s.r, s.came_ns);
    assert_split(&s, 400, 0, 0, 0);
    node_parts_close(&s.p);
    begin(&s);
    run_after(&s, 0);
    s.m.committing_at = MESSAGE_IN_GATE; /* its deadline came before the commit */
    node_parts_pass(&s.p, 400);
    slow__note(&s.kinds, &s.r, s.came_ns);
    assert_split(&s, 0, 0, 0, 400);
    node_parts_close(&s.p);
}

static void other_nodes_tell_of_their_calls(void **state)
{
    (void)state;
    struct scenario s;
    begin(&s);
    s.m.elsewhere = true;
    node_parts_pass(&s.p, 400);
    slow__note(&s.kinds, &s.r, s.came_ns);
    assert_int_equal(s.kinds.slow.calls_n, 0);
    node_parts_close(&s.p);
}

static void the_log_tells_of_the_slowest_in_a_while(void **state)
{
    (void)state;
    static const uint64_t took_ms[] = {300, 1500, 200};
    struct scenario s;
    begin(&s);
    node_parts_pass(&s.p, 150);
    slow__note(&s.kinds, &s.r, s.came_ns);
    slow_tell(&s.kinds);
    assert_int_equal(node_parts_take_logged(&s.p, "calls were slow"), 1);
    for (size_t i = 0; i < 3; i++) {
        slow__note(&s.kinds, &s.r, s.p.fx.now.mono_ns - took_ms[i] * NS_PER_MS);
        slow_tell(&s.kinds);
    }
    assert_int_equal(node_parts_take_logged(&s.p, "calls were slow"), 0);
    assert_int_equal(s.kinds.slow.worst.took_ms, 1500);
    node_parts_pass(&s.p, SLOW_TOLD_EVERY_MS);
    slow_tell(&s.kinds);
    assert_int_equal(node_parts_take_logged(&s.p, "calls were slow"), 1);
    slow_tell(&s.kinds);
    assert_int_equal(node_parts_take_logged(&s.p, "calls were slow"), 0);
    assert_int_equal(s.kinds.slow.calls_n, 4);
    node_parts_close(&s.p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_time_is_split),
        cmocka_unit_test(a_long_step_is_the_handlers),
        cmocka_unit_test(what_never_ran_has_waited),
        cmocka_unit_test(other_nodes_tell_of_their_calls),
        cmocka_unit_test(the_log_tells_of_the_slowest_in_a_while),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
