/* Request ids that were executed, and whose reply is still to come. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/entities/dedup/dedup.h"
#include "proto/rpc.h"
#include "troupe/status.h"

static const struct dedup_time now = {.now_ms = UINT64_C(1800000000000),
                                      .window_ms = DEDUP_WINDOW_MS};

static struct dedup_id id_of(uint64_t client, uint64_t counter)
{
    return (struct dedup_id){client, now.now_ms << RPC_SEQUENCE_COUNTER_BITS | counter, 0};
}

static void owe(struct dedup **d, struct dedup_id id)
{
    struct dedup_reply reply = {.status = DEDUP_OWED};
    assert_int_equal(dedup_add(d, &id, &now, &reply), 0);
}

static void answer(struct dedup **d, struct dedup_id id, const char *text)
{
    struct dedup_reply reply = {.status = TROUPE_OK, .payload = troupe_bytes_of(text)};
    assert_int_equal(dedup_answer(d, &id, &now, &reply), 0);
}

/* text NULL: it is owed. */
static void expect(const struct dedup *d, struct dedup_id id, const char *text)
{
    struct dedup_found found;
    assert_int_equal(dedup_look(d, &id, &now, &found), DEDUP_DONE);
    assert_int_equal(found.reply.status, text == NULL ? DEDUP_OWED : TROUPE_OK);
    assert_int_equal(found.reply.kept, text != NULL);
    assert_true(text == NULL || troupe_bytes_equal(found.reply.payload, troupe_bytes_of(text)));
}

/* Replies of all lengths, in whatever order; the others stay as they are. */
static void a_reply_takes_the_place(void **state)
{
    (void)state;
    enum { IDS = 100 };
    struct dedup *d = NULL;
    char text[IDS + 1];
    memset(text, 'x', sizeof text - 1);
    text[IDS] = '\0';
    for (uint64_t i = 0; i < IDS; i++)
        owe(&d, id_of(1 + i % 3, i));
    for (uint64_t n = 0; n < IDS; n++) {
        uint64_t i = n * 37 % IDS;
        expect(d, id_of(1 + i % 3, i), NULL);
        answer(&d, id_of(1 + i % 3, i), text + i);
        expect(d, id_of(1 + i % 3, i), text + i);
    }
    for (uint64_t i = 0; i < IDS; i++)
        expect(d, id_of(1 + i % 3, i), text + i);
    dedup_free(d);
}

static void both_survive_being_persisted(void **state)
{
    (void)state;
    struct dedup *d = NULL, *read = NULL;
    struct arena arena;
    arena_init(&arena, 0, 0);
    owe(&d, id_of(1, 1));
    owe(&d, id_of(1, 2));
    answer(&d, id_of(1, 1), "done");
    assert_int_equal(dedup_parse(&read, dedup_write(d, &arena), &now), 0);
    expect(read, id_of(1, 1), "done");
    expect(read, id_of(1, 2), NULL); /* not kept */
    answer(&read, id_of(1, 2), "");
    expect(read, id_of(1, 2), "");
    dedup_free(d);
    dedup_free(read);
    arena_close(&arena);
}

/* The client has given the others up; what is still owed may be asked for. */
static void an_ack_spares_what_is_above(void **state)
{
    (void)state;
    struct dedup *d = NULL;
    struct dedup_found found;
    for (uint64_t i = 1; i <= 4; i++)
        owe(&d, id_of(1, i));
    struct dedup_id next = id_of(1, 5), first = id_of(1, 1);
    next.acked = id_of(1, 3).sequence;
    owe(&d, next);
    assert_int_equal(dedup_look(d, &first, &now, &found), DEDUP_OLD);
    answer(&d, id_of(1, 3), "3");
    expect(d, id_of(1, 3), "3");
    assert_int_equal(dedup_look(d, &first, &now, &found), DEDUP_OLD);
    answer(&d, id_of(1, 5), "5"); /* which has brought the ack */
    assert_int_equal(dedup_look(d, &first, &now, &found), DEDUP_OLD);
    dedup_free(d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_reply_takes_the_place),
        cmocka_unit_test(both_survive_being_persisted),
        cmocka_unit_test(an_ack_spares_what_is_above),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
