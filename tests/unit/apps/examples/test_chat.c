/* The example `chat`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "chat.pb-c.h"
#include "troupe/test.h"

static int setup(void **state)
{
    *state = world_open(troupe_plugin());
    return 0;
}

static int teardown(void **state)
{
    world_close(*state);
    return 0;
}

static enum troupe_status say(struct world *w, const char *name, const char *text)
{
    char json[2048];
    snprintf(json, sizeof json, "{\"name\": \"%s\", \"text\": \"%s\"}", name, text);
    return world_call_json(w, "chat/tea", "say", json);
}

static const Chat__Room *look(struct world *w, uint64_t after)
{
    Chat__ReadRequest r = CHAT__READ_REQUEST__INIT;
    r.after = after;
    assert_int_equal(world_call(w, "chat/tea", "read", &r), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_UNCHANGED);
    return world_reply(w);
}

static void lines_are_read_in_pages(void **state)
{
    struct world *w = *state;
    char text[24];
    for (int i = 1; i <= 105; i++) {
        snprintf(text, sizeof text, "line %d", i);
        assert_int_equal(say(w, "ann", text), TROUPE_OK);
        assert_int_equal(w->outcome, TROUPE_DURABLE);
    }
    world_crash(w, NULL);
    const Chat__Room *room = look(w, 0);
    assert_int_equal(room->n_lines, 100);
    assert_int_equal(room->lines[0]->number, 6);
    assert_string_equal(room->lines[99]->text, "line 105");
    room = look(w, 103);
    assert_int_equal(room->n_lines, 2);
    assert_int_equal(room->lines[0]->number, 104);
    assert_int_equal(look(w, 105)->n_lines, 0);
    assert_int_equal(world_call_json(w, "chat/tea", "read", "{\"before\": 6}"), TROUPE_OK);
    room = world_reply(w);
    assert_int_equal(room->n_lines, 5);
    assert_string_equal(room->lines[0]->text, "line 1");
    assert_int_equal(((const Chat__Room *)world_state(w, "chat/tea"))->n_lines, 20);
}

static void a_room_from_before_the_log_keeps_its_lines(void **state)
{
    struct world *w = *state;
    Chat__Line each[100], *lines[100];
    Chat__Room old = CHAT__ROOM__INIT;
    uint8_t packed[1024];
    for (old.lines = lines; old.n_lines < 100; old.n_lines++) {
        chat__line__init(lines[old.n_lines] = &each[old.n_lines]);
        each[old.n_lines].number = old.last = 401 + old.n_lines;
    }
    world_put_state(w, "chat/tea", 0, troupe_bytes(packed, chat__room__pack(&old, packed)));
    assert_int_equal(look(w, 0)->n_lines, 100);
    assert_int_equal(say(w, "", "refused"), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(say(w, "ann", "hello"), TROUPE_OK);
    world_reload(w, NULL);
    assert_int_equal(look(w, 0)->lines[99]->number, 501);
    assert_int_equal(look(w, 450)->lines[0]->number, 451);
    assert_int_equal(world_call_json(w, "chat/tea", "read", "{\"before\": 402}"), TROUPE_OK);
    assert_int_equal(((const Chat__Room *)world_reply(w))->n_lines, 1);
}

/* Who watches chat:tea gets each line; who comes in sees the latest. */
static void lines_are_published_and_shown(void **state)
{
    struct world *w = *state;
    const Chat__Room *shown = world_view(w, "chat/tea");
    assert_int_equal(shown->n_lines, 0);
    for (int i = 0; i < 25; i++)
        assert_int_equal(say(w, "ann", i == 24 ? "bye" : "hello"), TROUPE_OK);
    const struct world_event *event = world_published(w, 24);
    assert_non_null(event);
    assert_string_equal(event->topic, "chat:tea");
    assert_string_equal(event->from, "chat/tea");
    const Chat__Line *line = event->message;
    assert_string_equal(line->text, "bye");
    assert_null(world_published(w, 25));
    shown = world_view(w, "chat/tea");
    assert_int_equal(shown->n_lines, 20);
    assert_string_equal(shown->lines[19]->text, "bye");

    world_reload(w, "chat/tea");
    shown = world_view(w, "chat/tea");
    assert_int_equal(shown->n_lines, 20);
}

static void who_is_silent_leaves(void **state)
{
    struct world *w = *state;
    assert_int_equal(say(w, "ann", "hello"), TROUPE_OK);
    for (int i = 0; i < 10; i++) {
        assert_int_equal(world_call_json(w, "chat/tea", "read", "{\"name\": \"bob\"}"), TROUPE_OK);
        assert_int_equal(w->outcome, TROUPE_TRANSIENT);
        assert_int_equal(((const Chat__Room *)world_reply(w))->n_members, i < 5 ? 2 : 1);
        world_advance(w, 12000);
    }
    assert_string_equal(look(w, 0)->members[0]->name, "bob");
    world_advance(w, 90000);
    assert_int_equal(look(w, 0)->n_members, 0);
    assert_null(world_timer(w, "chat/tea", 0)); /* nothing keeps the room in memory */
}

static void members_that_were_saved_leave_too(void **state)
{
    struct world *w = *state;
    assert_int_equal(say(w, "ann", "hello"), TROUPE_OK);
    world_crash(w, NULL);
    assert_int_equal(look(w, 0)->n_members, 1);
    world_advance(w, 90000);
    assert_int_equal(look(w, 0)->n_members, 0);
}

static void others_see_who_types(void **state)
{
    struct world *w = *state;
    assert_int_equal(world_call_json(w, "chat/tea", "type", "{\"name\": \"ann\"}"), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_TRANSIENT);
    assert_true(look(w, 0)->members[0]->typing_ms > world_now_ms(w));
    world_handoff(w); /* a timer moves along */
    assert_non_null(world_timer(w, "chat/tea", 0));
    assert_int_equal(say(w, "ann", "hello"), TROUPE_OK);
    assert_int_equal(look(w, 0)->members[0]->typing_ms, 0);
}

static void what_is_too_long_or_too_much_is_refused(void **state)
{
    struct world *w = *state;
    char text[1002], json[64];
    memset(text, 'x', sizeof text - 1);
    text[sizeof text - 1] = '\0';
    assert_int_equal(say(w, "ann", text), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(say(w, "ann", ""), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(say(w, "", "hello"), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(say(w, text + 900, "hello"), TROUPE_INVALID_ARGUMENT);
    for (int i = 0; i <= 200; i++) {
        snprintf(json, sizeof json, "{\"name\": \"member %d\"}", i);
        assert_int_equal(world_call_json(w, "chat/tea", "type", json),
                         i < 200 ? TROUPE_OK : TROUPE_RESOURCE_EXHAUSTED);
    }
    assert_int_equal(say(w, "member 7", "hello"), TROUPE_OK);
}

static void a_room_that_nobody_enters_does_not_stay(void **state)
{
    struct world *w = *state;
    assert_int_equal(world_call(w, "chat/empty", "read", NULL), TROUPE_OK);
    world_advance(w, 90000);
    assert_false(world_is_running(w, "chat/empty"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(lines_are_read_in_pages, setup, teardown),
        cmocka_unit_test_setup_teardown(a_room_from_before_the_log_keeps_its_lines, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(lines_are_published_and_shown, setup, teardown),
        cmocka_unit_test_setup_teardown(who_is_silent_leaves, setup, teardown),
        cmocka_unit_test_setup_teardown(members_that_were_saved_leave_too, setup, teardown),
        cmocka_unit_test_setup_teardown(others_see_who_types, setup, teardown),
        cmocka_unit_test_setup_teardown(what_is_too_long_or_too_much_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(a_room_that_nobody_enters_does_not_stay, setup, teardown),
    };
    return cmocka_run_group_tests_name("chat", tests, NULL, NULL);
}
