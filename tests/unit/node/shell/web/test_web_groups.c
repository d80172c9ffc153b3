/* Which streams share a poll. A live query without a page must not join an earlier poll, whose page
 * may lack the client's own writes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include "node/gateway/stream.h"
#include "node/shell/web/web_impl.h"

/* last: cmocka needs the headers above */
#include <cmocka.h>

static struct web web;

void __wrap_web__ask(struct web_job *job, struct arena *arena, const atomic_bool *left);
void __wrap_web__ask(struct web_job *job, struct arena *arena, const atomic_bool *left)
{
    ((struct web_group *)job)->asked = false; /* so the group is freed with its last stream */
}

static struct troupe_bytes position(struct arena *arena, const char *name, const char *token)
{
    struct stream_topic topic = {.name = troupe_bytes_of(name), .token = troupe_bytes_of(token)};
    return stream__write(
        arena, &(struct stream){.caller = troupe_bytes_of(""), .topics = &topic, .topics_n = 1});
}

static void assert_sharing(const char *topic, const char *token, bool shares)
{
    struct web_stream first = {.web = &web}, opened = first, moved = first;
    struct arena arena;
    arena_init(&arena, 0, 0);
    arena_init(&web.scratch, 0, 0);
    list_init(&web.again);
    struct troupe_bytes shared = position(&arena, topic, token);
    web__watch(&first, shared, "");

    web__watch(&opened, shared, "");
    assert_int_equal(opened.group == first.group, shares);
    web__unwatch(&opened);

    web__watch(&moved, position(&arena, "other", ""), "");
    web__move(moved.group, shared, 1);
    assert_int_equal(moved.group == first.group, shares);
    web__unwatch(&moved);

    web__unwatch(&first);
    arena_close(&web.scratch);
    arena_close(&arena);
}

static void streams_share_a_poll_unless_a_query_awaits_its_first_page(void **state)
{
    assert_sharing("venue:7", "", true);
    assert_sharing("$query/show/all", "7", true);
    assert_sharing("$query/show/all", "", false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(streams_share_a_poll_unless_a_query_awaits_its_first_page),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
