/* Rows that the store cannot write or read, among others that it can, whatever their places in the
 * batch. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/node/entities/alone.h"

enum { ALL = 6, STEP_MS = 50, PATIENCE_MS = 2000, QUARANTINE_MS = 1000 };

static const char *const IDS[ALL] = {"a", "b", "c", "d", "e", "f"};

static bool has_another(const struct store_save *save, const char *good)
{
    for (size_t i = 0; i < save->rows_n; i++) {
        if (!troupe_bytes_equal(save->rows[i].key.id, troupe_bytes_of(good)))
            return true;
    }
    return false;
}

/* Answers what the store is asked: it refuses each save with another row than the good one. */
static void answer(struct alone *a, const char *good)
{
    entities_collect(&a->es);
    for (struct store_request *r = effects_take_store(&a->p.fx), *next; r != NULL; r = next) {
        next = r->next;
        assert_int_equal(r->op, STORE_SAVE);
        r->refused = has_another(&r->u.save, good);
        r->error = r->refused ? TROUPE_EUNAVAILABLE : 0;
        r->u.save.applied = r->refused ? 0 : r->u.save.rows_n;
        effects_answered(&a->p.fx, r);
    }
}

static void the_good_one_is_saved_soon(void **state)
{
    (void)state;
    for (size_t good = 0; good < ALL; good++) {
        struct alone a;
        struct caller callers[ALL];
        alone_open(&a);
        for (size_t i = 0; i < ALL; i++)
            alone_call(&a, &callers[i], IDS[i], TALLY_READ, 0);
        alone_store(&a, 0);
        for (size_t i = 0; i < ALL; i++)
            alone_call(&a, &callers[i], IDS[i], TALLY_KEEP, 0);
        for (int ms = 0; ms < PATIENCE_MS && !is_answered(&callers[good]); ms += STEP_MS) {
            answer(&a, IDS[good]);
            alone_wait(&a, STEP_MS);
        }
        for (size_t i = 0; i < ALL; i++)
            assert_int_equal(is_answered(&callers[i]), i == good);
        alone_close(&a);
    }
}

/* ---- loads ---- */

enum { LOADED = 100 };

/* A store that cannot read some rows, or not many at once. */
struct reader {
    struct alone a;
    struct caller callers[LOADED];
    char ids[LOADED][8];
    bool bad[LOADED];
    bool ends;   /* by a bad row the server's process ends: nobody hears which one it was */
    size_t most; /* keys that it can do in time */
    uint32_t requests;
};

static struct reader *open_reader(void)
{
    struct reader *r = calloc(1, sizeof *r);
    assert_non_null(r);
    r->most = LOADED;
    alone_open(&r->a);
    for (size_t i = 0; i < LOADED; i++)
        snprintf(r->ids[i], sizeof r->ids[i], "%zu", i);
    return r;
}

static void close_reader(struct reader *r)
{
    alone_close(&r->a);
    free(r);
}

static void call_all(struct reader *r)
{
    for (size_t i = 0; i < LOADED; i++)
        alone_call(&r->a, &r->callers[i], r->ids[i], TALLY_READ, 0);
}

static bool has_bad(const struct reader *r, const struct store_load *load)
{
    for (size_t i = 0; i < load->keys_n; i++) {
        char id[16] = ""; /* a key's has no zero behind it */
        memcpy(id, load->keys[i].id.data, load->keys[i].id.len);
        if (r->bad[atoi(id)])
            return true;
    }
    return false;
}

/* Tells of the first entity alone that it was in use lately. */
static void tell_recent(const struct reader *r, struct store_request *request)
{
    struct store_recent *recent = &request->u.recent;
    recent->saved = arena_calloc(request->arena, 1, sizeof *recent->saved);
    recent->saved_n = 1;
    recent->saved->key = (struct store_key){.partition_id = alone_partition_id(r->ids[0]),
                                            .kind = troupe_bytes_of("tally"),
                                            .id = troupe_bytes_of(r->ids[0])};
}

/* Answers all loads, and those that follow at once; there is no row. */
static void read_all(struct reader *r)
{
    struct store_request *request;
    entities_collect(&r->a.es);
    while ((request = effects_take_store(&r->a.p.fx)) != NULL) {
        for (struct store_request *next; request != NULL; request = next) {
            struct store_load *load = &request->u.load;
            next = request->next;
            if (request->op == STORE_RECENT) {
                tell_recent(r, request);
                effects_answered(&r->a.p.fx, request);
                continue;
            }
            r->requests++;
            load->rows = arena_calloc(request->arena, load->keys_n, sizeof *load->rows);
            load->found = arena_calloc(request->arena, load->keys_n, sizeof *load->found);
            request->error = has_bad(r, load) ? TROUPE_EUNAVAILABLE : 0;
            request->refused = request->error != 0 && !r->ends;
            snprintf(request->errmsg, sizeof request->errmsg, "invalid page");
            if (load->keys_n > r->most) {
                node_parts_pass(&r->a.p, 5000); /* which is all the time that it has */
                request->error = TROUPE_EUNAVAILABLE;
            }
            effects_answered(&r->a.p.fx, request);
        }
        alone_wait(&r->a, 0);
        entities_collect(&r->a.es);
    }
}

static size_t answered(const struct reader *r, enum troupe_status status)
{
    size_t n = 0;
    for (size_t i = 0; i < LOADED; i++)
        n += is_answered(&r->callers[i]) && r->callers[i].request.reply.results[0].status == status;
    return n;
}

static void a_row_that_cannot_be_read_holds_up_no_other(void **state)
{
    (void)state;
    static const size_t places[] = {0, 37, LOADED - 1};
    for (size_t i = 0; i < 3; i++) {
        struct reader *r = open_reader();
        struct caller *bad = &r->callers[places[i]];
        r->bad[places[i]] = true;
        call_all(r);
        read_all(r);
        assert_int_equal(answered(r, TROUPE_OK), LOADED - 1);
        expect_status(bad, TROUPE_UNAVAILABLE);
        struct troupe_bytes why = bad->request.reply.results[0].message;
        assert_non_null(memmem(why.data, why.len, "invalid page", 12));
        assert_in_range(r->requests, 1, 30);

        r->bad[places[i]] = false; /* somebody has repaired it */
        alone_wait(&r->a, QUARANTINE_MS);
        alone_call(&r->a, bad, r->ids[places[i]], TALLY_READ, 0);
        read_all(r);
        expect_status(bad, TROUPE_OK);
        close_reader(r);
    }
}

/* The node does not ask for each row without a pause, and goes on when they can be read again. */
static void a_store_that_can_read_none_is_left_in_peace(void **state)
{
    (void)state;
    struct reader *r = open_reader();
    memset(r->bad, true, sizeof r->bad);
    call_all(r);
    read_all(r);
    assert_in_range(answered(r, TROUPE_UNAVAILABLE), 1, 10);
    assert_in_range(r->requests, 1, 30);
    size_t refused = answered(r, TROUPE_UNAVAILABLE);
    memset(r->bad, false, sizeof r->bad);
    for (int ms = 0; ms < PATIENCE_MS; ms += STEP_MS) {
        alone_wait(&r->a, STEP_MS);
        read_all(r);
    }
    assert_int_equal(answered(r, TROUPE_OK), LOADED - refused);
    close_reader(r);
}

/* Nobody has asked for it: so it is not tried again. */
static void a_row_that_cannot_be_read_is_warmed_once(void **state)
{
    (void)state;
    struct reader *r = open_reader();
    r->bad[0] = true;
    entities_warm(&r->a.es, alone_partition_id(r->ids[0]));
    for (int ms = 0; ms < PATIENCE_MS; ms += STEP_MS) {
        read_all(r);
        alone_wait(&r->a, STEP_MS);
    }
    assert_int_equal(r->requests, 1);
    assert_int_equal(entities_resident(&r->a.es), 0);
    close_reader(r);
}

static void expect_in_time(struct reader *r, size_t good)
{
    call_all(r);
    for (int ms = 0; ms < 60000 && answered(r, TROUPE_OK) < good; ms += STEP_MS) {
        read_all(r);
        alone_wait(&r->a, STEP_MS);
    }
    assert_int_equal(answered(r, TROUPE_OK), good);
    close_reader(r);
}

static void loads_that_take_too_long_become_smaller(void **state)
{
    (void)state;
    struct reader *r = open_reader();
    r->most = 10;
    expect_in_time(r, LOADED);
}

static void a_row_that_ends_the_server_lets_the_others_by(void **state)
{
    (void)state;
    struct reader *r = open_reader();
    r->ends = r->bad[37] = true;
    expect_in_time(r, LOADED - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_good_one_is_saved_soon),
        cmocka_unit_test(a_row_that_cannot_be_read_holds_up_no_other),
        cmocka_unit_test(a_store_that_can_read_none_is_left_in_peace),
        cmocka_unit_test(a_row_that_cannot_be_read_is_warmed_once),
        cmocka_unit_test(loads_that_take_too_long_become_smaller),
        cmocka_unit_test(a_row_that_ends_the_server_lets_the_others_by),
    };
    return cmocka_run_group_tests_name("refused", tests, NULL, NULL);
}
