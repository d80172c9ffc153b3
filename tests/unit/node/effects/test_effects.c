/* What a part gets from the world, and what leaves: the time, requests to the store and their
 * slots, gossip, the log. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/node/node_parts.h"

static void the_time_never_goes_back(void **state)
{
    (void)state;
    struct node_parts p;
    node_parts_open_lower(&p);
    uint64_t now = p.fx.now.mono_ns;
    effects_set_time(&p.fx, (struct runtime_time){.mono_ns = now - 5, .wall_ms = 7});
    assert_int_equal(p.fx.now.mono_ns, now);
    assert_int_equal(p.fx.now.wall_ms, 7); /* this clock may be set back */
    node_parts_pass(&p, 10);
    assert_int_equal(p.fx.now.mono_ns, now + 10 * NS_PER_MS);
    assert_int_equal(p.fx.opened_ns, now);
    node_parts_close(&p);
}

static void the_same_seed_gives_the_same_numbers(void **state)
{
    (void)state;
    struct node_parts p;
    node_parts_open_lower(&p);
    effects_seed(&p.fx, 1);
    uint64_t first = effects_random(&p.fx), second = effects_random(&p.fx);
    assert_int_not_equal(first, second);
    effects_seed(&p.fx, 1);
    assert_int_equal(effects_random(&p.fx), first);
    assert_int_equal(effects_random(&p.fx), second);
    node_parts_close(&p);
}

/* ---- requests to the store ---- */

static void note_answer(void *owner, struct store_request *request)
{
    *(struct store_request **)owner = request;
}

static void an_answer_finds_who_asked(void **state)
{
    (void)state;
    struct node_parts p;
    struct store_request *heard[2] = {NULL, NULL};
    struct store_callback callbacks[2] = {{note_answer, &heard[0]}, {note_answer, &heard[1]}};
    struct store_request requests[2] = {{.op = STORE_LOAD}, {.op = STORE_SAVE}};
    node_parts_open_lower(&p);
    for (size_t i = 0; i < 2; i++)
        effects_submit(&p.fx, &requests[i], &callbacks[i]);
    struct store_request *out = effects_take_store(&p.fx);
    assert_ptr_equal(out, &requests[0]);
    assert_ptr_equal(out->next, &requests[1]);
    assert_null(requests[1].next);
    assert_null(effects_take_store(&p.fx));
    effects_answered(&p.fx, &requests[1]);
    assert_null(heard[0]);
    assert_ptr_equal(heard[1], &requests[1]);
    assert_true(effects_store_is_out(&p.fx));
    effects_answered(&p.fx, &requests[0]);
    assert_ptr_equal(heard[0], &requests[0]);
    assert_false(effects_store_is_out(&p.fx));
    node_parts_close(&p);
}

static void each_failure_waits_longer_up_to_a_limit(void **state)
{
    (void)state;
    struct node_parts p;
    node_parts_open_lower(&p);
    for (uint32_t failures = 0; failures < 100; failures++) {
        uint64_t ms = failures < 6 ? (uint64_t)STORE_RETRY_MS_MIN << failures : STORE_RETRY_MS_MAX;
        uint64_t ns = effects_backoff(&p.fx, failures);
        assert_in_range(ns, ms * NS_PER_MS, (ms + ms / 2) * NS_PER_MS);
    }
    node_parts_close(&p);
}

static void slot_answered(void *owner, struct store_slot *slot)
{
    assert_false(slot->out);
    *(int *)owner += 1;
}

static void a_slot_has_one_request_out(void **state)
{
    (void)state;
    struct node_parts p;
    struct store_slot slot = {0};
    int answers = 0;
    node_parts_open_lower(&p);
    slot_init(&slot, slot_answered, &answers);
    assert_true(slot_is_free(&p.fx, &slot));
    assert_int_equal(slot_next_ns(&p.fx, &slot, true), p.fx.now.mono_ns);
    assert_int_equal(slot_next_ns(&p.fx, &slot, false), UINT64_MAX);
    slot_submit(&p.fx, &slot, STORE_RENEW);
    assert_false(slot_is_free(&p.fx, &slot));
    assert_int_equal(slot_next_ns(&p.fx, &slot, true), UINT64_MAX);
    node_parts_answer(&p, node_parts_asked_once(&p, STORE_RENEW), 0);
    assert_int_equal(answers, 1);
    assert_true(slot_is_free(&p.fx, &slot));
    arena_close(&slot.arena);
    node_parts_close(&p);
}

static void a_slot_pauses_after_a_failure(void **state)
{
    (void)state;
    struct node_parts p;
    struct store_slot slot = {0};
    int answers = 0;
    node_parts_open_lower(&p);
    slot_init(&slot, slot_answered, &answers);
    slot_failed(&p.fx, &slot);
    slot_failed(&p.fx, &slot);
    assert_int_equal(slot.failures, 2);
    assert_false(slot_is_free(&p.fx, &slot));
    uint64_t next = slot_next_ns(&p.fx, &slot, true);
    assert_in_range(next - p.fx.now.mono_ns, 100 * NS_PER_MS, 150 * NS_PER_MS);
    node_parts_pass(&p, 150);
    assert_true(slot_is_free(&p.fx, &slot));
    slot_failed(&p.fx, &slot);
    slot_worked(&slot);
    assert_true(slot_is_free(&p.fx, &slot));
    assert_int_equal(slot.failures, 0);
    node_parts_close(&p);
}

/* ---- gossip ---- */

static void frames_leave_in_order_as_copies(void **state)
{
    (void)state;
    struct node_parts p;
    char text[] = "one";
    node_parts_open_lower(&p);
    frames_push(&p.fx, "a:1", "n1", troupe_bytes_of(text), 5, false);
    text[0] = 'x';
    frames_push(&p.fx, "b:2", "", troupe_bytes(NULL, 0), 6, true);
    frames_push(&p.fx, "", "n3", troupe_bytes_of(text), 7, false); /* nobody to send it to */
    struct runtime_frame *one = frames_take(&p.fx), *two = one->next;
    assert_string_equal(one->address, "a:1");
    assert_string_equal(one->node, "n1");
    assert_int_equal(one->len, 3);
    assert_memory_equal(one->bytes, "one", 3);
    assert_int_equal(one->expires_ns, 5);
    assert_string_equal(two->address, "b:2");
    assert_true(two->redial && !one->redial);
    assert_null(two->next);
    assert_null(frames_take(&p.fx));
    free(one);
    free(two);
    node_parts_close(&p);
}

static void frames_beyond_the_limit_are_dropped(void **state)
{
    (void)state;
    struct node_parts p;
    node_parts_open_lower(&p);
    for (int i = 0; i < 5000; i++)
        frames_push(&p.fx, "a:1", "n1", troupe_bytes_of("frame"), 0, false);
    size_t n = 0;
    for (struct runtime_frame *f = frames_take(&p.fx), *next; f != NULL; f = next, n++) {
        next = f->next;
        free(f);
    }
    assert_int_equal(n, 4096);
    frames_push(&p.fx, "a:1", "n1", troupe_bytes_of("frame"), 0, false); /* there is room again */
    assert_non_null(p.fx.frames);
    node_parts_close(&p);
}

/* ---- the log ---- */

static void a_line_has_its_fields(void **state)
{
    (void)state;
    struct node_parts p;
    char number[LOG_NUMBER_BYTES], who[] = "ada";
    size_t n;
    node_parts_open_lower(&p);
    log_add(&p.fx, RUNTIME_WARN, "hello", "who", who, "n", log_number(number, UINT64_MAX), NULL);
    who[0] = 'x';
    const struct runtime_log *lines = log_take(&p.fx, &n);
    assert_int_equal(n, 1);
    assert_int_equal(lines[0].level, RUNTIME_WARN);
    assert_string_equal(lines[0].message, "hello");
    assert_string_equal(lines[0].fields[0].key, "who");
    assert_string_equal(lines[0].fields[0].value, "ada");
    assert_string_equal(lines[0].fields[1].value, "18446744073709551615");
    assert_null(lines[0].fields[2].key);
    log_take(&p.fx, &n);
    assert_int_equal(n, 0);
    node_parts_close(&p);
}

static void lines_that_do_not_fit_are_counted(void **state)
{
    (void)state;
    struct node_parts p;
    size_t n;
    node_parts_open_lower(&p);
    for (int i = 0; i < LOGS_MAX + 3; i++)
        log_add(&p.fx, RUNTIME_INFO, "line", NULL);
    log_take(&p.fx, &n);
    assert_int_equal(n, LOGS_MAX);
    log_add(&p.fx, RUNTIME_INFO, "later", NULL);
    const struct runtime_log *lines = log_take(&p.fx, &n);
    assert_int_equal(n, 2);
    assert_string_equal(lines[0].fields[0].key, "lines_dropped");
    assert_string_equal(lines[0].fields[0].value, "3");
    assert_string_equal(lines[1].message, "later");
    node_parts_close(&p);
}

static void the_application_has_its_own_buffer(void **state)
{
    enum { LINES = 500 };
    static const char nuls[LOG_TEXT_BYTES_MAX + 1];
    (void)state;
    struct node_parts p;
    struct application_line line = {.level = RUNTIME_INFO, .text = troupe_bytes(nuls, sizeof nuls)};
    size_t n;
    node_parts_open_lower(&p);
    log_add(&p.fx, RUNTIME_INFO, "first", NULL);
    for (int i = 0; i < LINES; i++)
        log_application(&p.fx, &line);
    uint64_t lost_n = p.fx.log.lost_n;
    assert_in_range(lost_n, 100, 120);
    line.level = RUNTIME_ERROR;
    log_application(&p.fx, &line);
    for (int i = 1; i < LOGS_MAX; i++)
        log_add(&p.fx, RUNTIME_INFO, "own", NULL);
    const struct runtime_log *lines = log_take(&p.fx, &n);
    assert_int_equal(n, LINES - lost_n + 1 + LOGS_MAX);
    assert_string_equal(lines[0].message, "first");
    assert_true(lines[1].is_foreign && !lines[n - 1].is_foreign);
    assert_string_equal(lines[1].fields[0].value + LOG_TEXT_BYTES_MAX - 1, "?…");
    node_parts_close(&p);
}

static void lines_name_the_trace_that_they_belong_to(void **state)
{
    (void)state;
    struct node_parts p;
    size_t n;
    node_parts_open_lower(&p);
    trace_begin(&p.fx, troupe_bytes_of("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"));
    log_add(&p.fx, RUNTIME_WARN, "gone", "who", "ada", NULL);
    trace_end(&p.fx);
    log_add(&p.fx, RUNTIME_WARN, "back", NULL);
    const struct runtime_log *lines = log_take(&p.fx, &n);
    assert_int_equal(n, 2);
    assert_string_equal(lines[0].fields[1].key, "trace_id");
    assert_string_equal(lines[0].fields[1].value, "0af7651916cd43dd8448eb211c80319c");
    assert_null(lines[1].fields[0].key);
    node_parts_close(&p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_time_never_goes_back),
        cmocka_unit_test(the_same_seed_gives_the_same_numbers),
        cmocka_unit_test(an_answer_finds_who_asked),
        cmocka_unit_test(each_failure_waits_longer_up_to_a_limit),
        cmocka_unit_test(a_slot_has_one_request_out),
        cmocka_unit_test(a_slot_pauses_after_a_failure),
        cmocka_unit_test(frames_leave_in_order_as_copies),
        cmocka_unit_test(frames_beyond_the_limit_are_dropped),
        cmocka_unit_test(a_line_has_its_fields),
        cmocka_unit_test(lines_that_do_not_fit_are_counted),
        cmocka_unit_test(lines_name_the_trace_that_they_belong_to),
        cmocka_unit_test(the_application_has_its_own_buffer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
