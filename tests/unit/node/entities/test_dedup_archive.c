/* The archive of keys and request ids, against an oracle that remembers every call. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/entities/dedup/archive.h"
#include "proto/rpc.h"
#include "tools/sim/random.h"
#include "troupe/error.h"
#include "troupe/status.h"

enum { STORED_MAX = 8192, KEY_BYTES = 17, ROW_BYTES = 4096, HOUR_MS = 3600000 };

static struct fixture {
    struct dedup *d;
    struct dedup_time time;
    uint32_t row_bytes;
    struct dice dice;
    struct stored {
        uint8_t key[KEY_BYTES];
        uint8_t *value;
        size_t len;
    } stored[STORED_MAX]; /* by key */
    size_t stored_n, written_bytes;
    uint32_t fails_in; /* the store fails its n-th next request; 0: none */
} f;

static uint8_t payload[DEDUP_REPLY_BYTES_MAX];

/* ---- the store ---- */

static size_t place_of(struct troupe_bytes key)
{
    size_t i = 0;
    assert_int_equal(key.len, KEY_BYTES);
    while (i < f.stored_n && memcmp(f.stored[i].key, key.data, KEY_BYTES) < 0)
        i++;
    return i;
}

static bool has_key(size_t i, struct troupe_bytes key)
{
    return i < f.stored_n && memcmp(f.stored[i].key, key.data, KEY_BYTES) == 0;
}

static void erase(size_t i)
{
    free(f.stored[i].value);
    memmove(f.stored + i, f.stored + i + 1, (--f.stored_n - i) * sizeof f.stored[0]);
}

static void erase_all(void)
{
    while (f.stored_n > 0)
        erase(f.stored_n - 1);
}

static int store_remove(void *data, struct troupe_bytes key)
{
    size_t i = place_of(key);
    if (f.fails_in > 0 && --f.fails_in == 0)
        return TROUPE_ENOMEM;
    assert_true(has_key(i, key));
    erase(i);
    return 0;
}

static int store_put(void *data, struct troupe_bytes key, struct troupe_bytes value)
{
    size_t i = place_of(key);
    if (f.fails_in > 0 && --f.fails_in == 0)
        return TROUPE_ENOMEM;
    if (has_key(i, key))
        erase(i);
    assert_true(f.stored_n < STORED_MAX);
    memmove(f.stored + i + 1, f.stored + i, (f.stored_n++ - i) * sizeof f.stored[0]);
    f.stored[i] = (struct stored){.value = malloc(value.len), .len = value.len};
    memcpy(f.stored[i].key, key.data, KEY_BYTES);
    memcpy(f.stored[i].value, value.data, value.len);
    f.written_bytes += value.len;
    return 0;
}

/* ---- what an entity does ---- */

static void overflow(void)
{
    if (archive_is_due(f.d, &f.time, f.row_bytes))
        archive_take(f.d, &f.time, f.row_bytes, dice_throw(&f.dice));
    archive_forget(&f.d, &f.time);
}

static void save(void)
{
    overflow();
    if (archive_close_if_empty(f.d))
        erase_all();
    while (archive_write(f.d, &(struct archive_store){NULL, store_put, store_remove}) != 0)
        ;
    assert_int_equal(archive_changed_bytes(f.d), 0);
}

/* Saves the window and parses it on a node whose clock is ahead by so much. */
static void move(int64_t ahead_ms)
{
    struct arena arena;
    arena_init(&arena, 0, 0);
    dedup_follow_clock(f.d, &f.time);
    struct troupe_bytes row = dedup_write(f.d, &arena);
    dedup_free(f.d);
    f.time.now_ms += (uint64_t)ahead_ms;
    struct dedup_time time = f.time;
    time.behind_ms = ahead_ms;
    time.behind_until_ms = UINT64_MAX;
    assert_int_equal(dedup_parse(&f.d, row, &time), 0);
    assert_int_equal(archive_is_announced(row), f.stored_n > 0);
    assert_int_equal(archive_is_unread(f.d), f.stored_n > 0);
    arena_close(&arena);
}

static int read_stored(void)
{
    int rc = 0;
    for (const struct stored *s = f.stored; s < f.stored + f.stored_n && rc == 0; s++)
        rc = archive_read(f.d, troupe_bytes(s->key, KEY_BYTES), troupe_bytes(s->value, s->len), 1);
    return rc != 0 || !archive_is_unread(f.d) ? rc : archive_finish(f.d);
}

static void reload(void)
{
    save();
    move(0);
    assert_int_equal(read_stored(), 0);
}

static struct dedup_id key_id(uint64_t key)
{
    return (struct dedup_id){rpc_key_client(key), rpc_key_sequence(f.time.now_ms), 0};
}

static struct dedup_id request_id(uint64_t client, uint64_t ms, uint64_t counter)
{
    uint64_t sequence = ms << RPC_SEQUENCE_COUNTER_BITS | counter;
    return (struct dedup_id){client, sequence, sequence};
}

static struct dedup_found found;

static enum dedup_verdict look(struct dedup_id id)
{
    return dedup_look(f.d, &id, &f.time, &found);
}

static void add(struct dedup_id id, size_t reply_len)
{
    assert_int_equal(look(id), DEDUP_NEW);
    if (f.d != NULL)
        overflow();
    memcpy(payload, &id.client, sizeof id.client);
    struct dedup_reply reply = {.payload = {payload, reply_len}};
    assert_int_equal(dedup_add(&f.d, &id, &f.time, &reply), 0);
}

static void assert_replayed(struct dedup_id id)
{
    assert_int_equal(look(id), DEDUP_DONE);
    assert_true(found.reply.kept && found.reply.payload.len >= sizeof id.client);
    assert_memory_equal(found.reply.payload.data, &id.client, sizeof id.client);
}

static int open_fixture(void **state)
{
    f = (struct fixture){.time = {.now_ms = 1800000000000, .window_ms = DEDUP_WINDOW_MS},
                         .row_bytes = ROW_BYTES};
    return 0;
}

static int close_fixture(void **state)
{
    dedup_free(f.d);
    erase_all();
    return 0;
}

/* ---- the oracle ---- */

enum { CALLS = 3000, CLIENTS = 40 };

struct call {
    struct dedup_id id;
    uint64_t executed_ms; /* by a clock that never steps */
    bool is_acked;
};

static void check_retry(const struct call *c, uint64_t true_ms)
{
    bool is_key = rpc_id_is_key(c->id.client, c->id.sequence);
    struct dedup_id id = is_key ? key_id(c->id.client) : c->id;
    uint64_t age_ms = true_ms - c->executed_ms;
    if (!c->is_acked && age_ms < (rpc_client_is_key(id.client) ? f.time.window_ms : DEDUP_KEEP_MS))
        assert_replayed(id);
    else if (!is_key)
        assert_int_not_equal(look(id), DEDUP_NEW);
}

/* Keys, UUIDv7 keys, and clients that ack all but their last call, or all but their last four. */
static struct dedup_id draw_id(struct call *calls, uint32_t n, bool only_keys)
{
    uint64_t what = only_keys ? 0 : dice_below(&f.dice, 4);
    if (what == 0)
        return key_id(n + 1);
    if (what == 1)
        return request_id(rpc_key_client(n + 1), f.time.now_ms, n);
    struct dedup_id id = request_id(1 + dice_below(&f.dice, CLIENTS), f.time.now_ms, n);
    uint32_t waiting = id.client % 2 == 0 ? 0 : 3;
    for (struct call *c = calls + n; c-- > calls;) {
        if (c->id.client != id.client)
            continue;
        if (c->is_acked)
            break;
        c->is_acked = waiting == 0;
        if (waiting > 0) {
            waiting--;
            id.acked = c->id.sequence;
        }
    }
    return id;
}

static void change_clock(void)
{
    int64_t ms = dice_below(&f.dice, 2) == 0 ? HOUR_MS : -HOUR_MS;
    if (dice_below(&f.dice, 2) == 0) {
        f.time.now_ms += (uint64_t)ms;
        f.time.steps_ms += ms;
        return;
    }
    save();
    move(ms);
    assert_int_equal(read_stored(), 0);
}

static void tell_scenario(uint64_t seed)
{
    static const uint32_t row_bytes[] = {1, 100, ROW_BYTES};
    static struct call calls[CALLS];
    bool steps = seed % 2 == 0; /* request ids need a right clock */
    uint64_t true_ms = 0;
    size_t stored_max = 0;
    f.dice = (struct dice){seed};
    f.row_bytes = row_bytes[seed % 3];
    for (uint32_t n = 0; n < CALLS; n++) {
        uint64_t pause_ms = dice_below(&f.dice, dice_below(&f.dice, 100) == 0 ? 200000 : 100);
        true_ms += pause_ms;
        f.time.now_ms += pause_ms;
        calls[n] = (struct call){.id = draw_id(calls, n, steps), .executed_ms = true_ms};
        add(calls[n].id, 8 + dice_below(&f.dice, 200));
        uint64_t event = dice_below(&f.dice, 200);
        f.fails_in = (uint32_t)dice_below(&f.dice, 8);
        if (event == 1 && steps) {
            change_clock();
        } else if (event < 5) {
            reload();
        } else if (event < 100) {
            save();
        }
        for (int i = 0; i < 4; i++)
            check_retry(&calls[n - dice_below(&f.dice, i == 0 || n < 99 ? n + 1 : 99)], true_ms);
        stored_max = f.stored_n > stored_max ? f.stored_n : stored_max;
    }
    assert_true(stored_max > 3 && dedup_take_evicted(f.d) == 0);
    save();
    f.time.now_ms += DEDUP_WINDOW_MS;
    reload();
    assert_int_equal(f.stored_n, 0);
    for (uint32_t n = 0; n < CALLS; n++) {
        bool is_key = rpc_id_is_key(calls[n].id.client, calls[n].id.sequence);
        assert_int_equal(look(calls[n].id), is_key ? DEDUP_NEW : DEDUP_OLD);
    }
}

static void every_retry_gets_what_is_promised(void **state)
{
    for (uint64_t seed = 0; seed < 12; seed++) {
        tell_scenario(seed);
        close_fixture(state);
        open_fixture(state);
    }
}

/* ---- cases ---- */

static void each_key_is_stored_once(void **state)
{
    enum { KEYS = 20000, REPLY_BYTES = 40 };
    for (uint64_t key = 1; key <= KEYS; key++) {
        f.time.now_ms += 100; /* most of them expire */
        add(key_id(key), REPLY_BYTES);
        save();
        assert_true(dedup_block_bytes(f.d) < 8 * ROW_BYTES);
    }
    assert_true(f.written_bytes < KEYS * (REPLY_BYTES + 30));
    assert_replayed(key_id(KEYS - DEDUP_WINDOW_MS / 100 + 1));
    assert_int_equal(look(key_id(KEYS / 2)), DEDUP_NEW);
}

static void many_clients_get_their_replies(void **state)
{
    enum { BUYERS = 10000 };
    uint64_t ms = f.time.now_ms;
    for (uint64_t client = 1; client <= BUYERS; client++)
        add(request_id(client, ms - client % 3000, 0), 100);
    f.time.now_ms += DEDUP_KEEP_MS - 1000;
    reload();
    for (uint64_t client = 1; client <= BUYERS; client++)
        assert_replayed(request_id(client, ms - client % 3000, 0));
    assert_int_equal(look(request_id(BUYERS + 1, ms - 5000, 0)), DEDUP_NEW);
}

static void a_client_that_acks_needs_no_archive(void **state)
{
    for (uint64_t i = 1000; i < 20000; i++) {
        struct dedup_id id = request_id(1, f.time.now_ms, i);
        id.acked -= 999;
        add(id, 8);
    }
    assert_int_equal(archive_stored_bytes(f.d), 0);
}

static void replies_are_dropped_before_keys(void **state)
{
    enum { LARGE = 6000, KEYS = 250000 };
    for (uint64_t key = 1; key <= LARGE; key++)
        add(key_id(key), DEDUP_REPLY_BYTES_MAX);
    reload();
    assert_true(look(key_id(1)) == DEDUP_DONE && !found.reply.kept);
    assert_replayed(key_id(LARGE - 3000));
    assert_int_equal(dedup_take_evicted(f.d), 0);
    for (uint64_t key = LARGE + 1; key <= KEYS; key++)
        add(key_id(key), 8);
    uint32_t evicted_n = dedup_take_evicted(f.d);
    assert_in_range(evicted_n, 1, KEYS - 170000);
    assert_int_equal(look(key_id(evicted_n)), DEDUP_NEW);
    assert_int_equal(look(key_id(evicted_n + 1)), DEDUP_DONE);
    assert_true(dedup_memory(f.d) <= DEDUP_ARCHIVE_BYTES_MAX + DEDUP_BYTES_MAX);
    reload();
    assert_replayed(key_id(KEYS - 1000));
}

static void request_ids_and_rejections_displace_no_key(void **state)
{
    const struct dedup_reply rejection = {.status = TROUPE_NOT_FOUND, .payload = {payload, 4000}};
    for (uint64_t key = 1; key <= 1000; key++)
        add(key_id(key), 100);
    struct dedup_id ahead = request_id(1, f.time.now_ms + 200000, 0);
    add(ahead, 8);
    for (uint64_t i = 2; i < 6000; i++) {
        struct dedup_id id = key_id(1000 + i);
        add(request_id(i, ++f.time.now_ms, 0), 4000);
        assert_int_equal(dedup_reject(&f.d, &id, &f.time, &rejection), 0);
    }
    assert_replayed(key_id(1));
    assert_int_equal(look(request_id(2, f.time.now_ms - 5997, 0)), DEDUP_OLD);
    assert_int_equal(look(ahead), DEDUP_DONE); /* kept, so the horizon stays in the past */
    assert_int_equal(look(request_id(7000, f.time.now_ms, 0)), DEDUP_NEW);
}

static void ids_max_bounds_the_archive(void **state)
{
    f.time.ids_max = 1000;
    for (uint64_t key = 1; key <= 5000; key++) {
        add(key_id(key), 8);
        assert_replayed(key_id(key > 1000 ? key - 999 : 1));
    }
    assert_int_equal(look(key_id(3500)), DEDUP_NEW);
    assert_in_range(dedup_take_evicted(f.d), 3500, 4000);
}

static void an_archived_id_can_be_answered(void **state)
{
    const struct dedup_id ids[] = {key_id(1), request_id(2, f.time.now_ms, 0)};
    f.row_bytes = 1;
    for (const struct dedup_id *id = ids; id < ids + 2; id++) {
        assert_int_equal(dedup_add(&f.d, id, &f.time, &(struct dedup_reply){.status = DEDUP_OWED}),
                         0);
        reload();
        assert_true(look(*id) == DEDUP_DONE && found.reply.status == DEDUP_OWED);
        struct dedup_reply reply = {.payload = troupe_bytes(&id->client, sizeof id->client)};
        assert_int_equal(dedup_answer(&f.d, id, &f.time, &reply), 0);
        assert_replayed(*id);
        reload();
        assert_replayed(*id);
    }
}

static void an_archived_rejection_applies_to_earlier_attempts(void **state)
{
    struct dedup_id id = key_id(1);
    struct dedup_reply reply = {.status = TROUPE_NOT_FOUND};
    f.row_bytes = 1;
    assert_int_equal(dedup_reject(&f.d, &id, &f.time, &reply), 0);
    f.time.now_ms += 1000;
    reload();
    assert_int_equal(f.stored_n, 1);
    assert_false(dedup_was_rejected(f.d, &id, &f.time, 999, &reply));
    assert_true(dedup_was_rejected(f.d, &id, &f.time, 1001, &reply));
    assert_int_equal(reply.status, TROUPE_NOT_FOUND);
    assert_int_equal(look(id), DEDUP_NEW);
}

static void missing_or_damaged_chunks_are_noticed(void **state)
{
    f.row_bytes = 1;
    for (size_t damage = 0; damage < 4; damage++) {
        for (uint64_t key = 1; key <= 3; key++)
            add(key_id(key), 8);
        save();
        move(0);
        move(0); /* an unread window is written as it was read */
        assert_int_equal(look(key_id(1)), DEDUP_OLD);
        if (damage < 3)
            erase(damage);
        else
            f.stored[1].len--;
        assert_int_equal(read_stored(), TROUPE_EMALFORMED);
        close_fixture(state);
        f.d = NULL;
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_fixture, close_fixture)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_retry_gets_what_is_promised),
        TEST(each_key_is_stored_once),
        TEST(many_clients_get_their_replies),
        TEST(a_client_that_acks_needs_no_archive),
        TEST(replies_are_dropped_before_keys),
        TEST(request_ids_and_rejections_displace_no_key),
        TEST(ids_max_bounds_the_archive),
        TEST(an_archived_id_can_be_answered),
        TEST(an_archived_rejection_applies_to_earlier_attempts),
        TEST(missing_or_damaged_chunks_are_noticed),
    };
    return cmocka_run_group_tests_name("archive", tests, NULL, NULL);
}
