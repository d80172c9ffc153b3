/* A backup, n1, and single Copies that the test sends it in the name of the owner n0: late, twice,
 * damaged, or from the wrong node. The backup has no kind `ghost`, of which the records are. */
#include "common/base/name.h"
#include "common/base/record.h"
#include "node/replicas/held_saved.h"
#include "peer.pb-c.h"
#include "proto/pack.h"
#include "tests/sim/fixtures/stories.h"

static const char KIND[] = "ghost";
static struct record ghost; /* an entity in a partition of n0 */
static Troupe__Peer__Copy blank;
static uint64_t copies_bytes_max;

/* The backup's answer. */
struct copied {
    enum troupe_status status;
    bool full;
    size_t sealed_n;
};

static void ignore(struct store_request *request)
{
}

/* The caller closes the arena. */
static void ask_store(struct store_request *r, struct arena *arena)
{
    arena_init(arena, 0, 0);
    r->arena = arena;
    r->done = ignore;
    store_submit(t.store, r);
    store_memory_poll(t.store, SIZE_MAX);
    assert_int_equal(r->error, 0);
}

static void tune(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->copies_bytes_max = copies_bytes_max;
}

static void start(uint64_t bytes_max)
{
    static char id[16];
    struct arena arena;
    struct store_request r = {.op = STORE_OWNERS};
    copies_bytes_max = bytes_max;
    t.tune = tune;
    start_calm(3);
    testcluster_run(&t, 3000);
    ask_store(&r, &arena);
    const struct store_owner *row;
    uint32_t i = 0;
    do {
        snprintf(id, sizeof id, "%u", i++);
        ghost = (struct record){.kind = troupe_bytes_of(KIND), .id = troupe_bytes_of(id)};
        ghost.pid = name_partition(name_hash(ghost.kind, ghost.id), 8);
        row = &r.u.owners.owners[ghost.pid];
    } while (strcmp(r.u.owners.nodes[row->node].name, "n0") != 0);
    ghost.epoch = row->epoch;
    arena_close(&arena);
    blank = (Troupe__Peer__Copy)TROUPE__PEER__COPY__INIT;
    blank.from = pack_binary(troupe_bytes_of("n0"));
    blank.from_generation = stats_of(0).generation;
    blank.to_generation = stats_of(1).generation;
    blank.number = 1;
    t.speaker = "n0";
}

static void pair(void)
{
    struct arena arena;
    struct store_backed partition = {ghost.pid, ghost.epoch};
    struct store_request r = {.op = STORE_BACKUP,
                              .u.backup = {.name = "n0",
                                           .generation = blank.from_generation,
                                           .what = STORE_BACKUP_PAIR,
                                           .number = 1000,
                                           .backup = "n1",
                                           .backup_generation = blank.to_generation,
                                           .partitions = &partition,
                                           .partitions_n = 1}};
    ask_store(&r, &arena);
    assert_true(r.u.backup.done[0]);
    arena_close(&arena);
}

/* Returns the version of the ghost's row; 0: there is none. */
static uint64_t stored(void)
{
    struct arena arena;
    struct store_key key = {.pid = ghost.pid, .kind = ghost.kind, .id = ghost.id};
    struct store_request r = {.op = STORE_LOAD, .u.load = {.keys = &key, .keys_n = 1}};
    ask_store(&r, &arena);
    uint64_t version = r.u.load.found[0] ? r.u.load.rows[0].version : 0;
    arena_close(&arena);
    return version;
}

static struct copied send_copy(const Troupe__Peer__Copy *copy)
{
    struct arena arena;
    arena_init(&arena, 0, 0);
    t.as_node = true;
    struct testcluster_answer a = testcluster_call(&t, 1, "$peer", "self", "copy",
                                                   pack_message(&arena, &copy->base), 0, 1000);
    t.as_node = false;
    arena_close(&arena);
    Troupe__Peer__Copied *c = troupe__peer__copied__unpack(NULL, a.payload.len, a.payload.data);
    assert_non_null(c);
    struct copied copied = {a.status, c->full != 0, c->n_sealed};
    for (size_t i = 0; i < c->n_sealed; i++)
        assert_int_equal(c->sealed[i]->pid, ghost.pid);
    troupe__peer__copied__free_unpacked(c, NULL);
    return copied;
}

/* Returns a Copy of the record at that version, valid until the next one. */
static Troupe__Peer__Copy copy_of(struct record r, uint64_t version, uint64_t number)
{
    static uint8_t bytes[8192];
    Troupe__Peer__Copy copy = blank;
    r.version = version;
    record_write(&r, bytes);
    copy.records = (ProtobufCBinaryData){record_bytes(&r), bytes};
    copy.number = number;
    return copy;
}

static struct copied offer(struct record r, uint64_t version)
{
    Troupe__Peer__Copy copy = copy_of(r, version, version);
    return send_copy(&copy);
}

static void assert_confirmed(struct copied c)
{
    assert_int_equal(c.status, TROUPE_OK);
    assert_false(c.full);
    assert_int_equal(c.sealed_n, 0);
}

static void say_saved(uint64_t epoch, uint64_t version)
{
    uint8_t bytes[64];
    struct held_saved saved = {ghost.pid, epoch, version, ghost.kind, ghost.id};
    Troupe__Peer__Copy copy = blank;
    held_saved_write(bytes, &saved);
    copy.saved = (ProtobufCBinaryData){held_saved_size(&saved), bytes};
    assert_confirmed(send_copy(&copy));
}

static void say_forget(uint64_t number)
{
    Troupe__Peer__Partition p = TROUPE__PEER__PARTITION__INIT, *all[] = {&p};
    Troupe__Peer__Copy copy = blank;
    p.pid = ghost.pid;
    p.epoch = ghost.epoch;
    copy.forget = all;
    copy.n_forget = 1;
    copy.number = number;
    assert_confirmed(send_copy(&copy));
}

static uint64_t held(void)
{
    return stats_of(1).copies.held;
}

static bool takes_no_memory(struct testcluster *tc, uint32_t n)
{
    return stats_of(n).copies.held_bytes == 0;
}

static uint64_t lost(void)
{
    return stats_of(1).copies.losses->partitions + stats_of(2).copies.losses->partitions;
}

static void the_newest_record_stays_until_it_is_saved(void **state)
{
    start(0);
    assert_confirmed(offer(ghost, 5));
    assert_confirmed(offer(ghost, 3));
    assert_confirmed(offer(ghost, 5));
    say_saved(ghost.epoch, 4);
    say_saved(ghost.epoch + 1, 9);
    assert_int_equal(held(), 1);
    say_saved(ghost.epoch, 5);
    assert_int_equal(held(), 0);
    assert_true(testcluster_until(&t, takes_no_memory, 1, 40000));
    assert_int_equal(stored(), 0);
}

static void a_late_forget_leaves_the_next_pair_alone(void **state)
{
    start(0);
    assert_confirmed(offer(ghost, 5));
    say_forget(4);
    assert_int_equal(held(), 1);
    say_forget(6);
    assert_int_equal(held(), 0);
}

static void a_record_that_nobody_frees_is_written(void **state)
{
    start(0);
    assert_confirmed(offer(ghost, 5));
    testcluster_run(&t, 55000);
    assert_int_equal(stored(), 0);
    assert_true(testcluster_until(&t, takes_no_memory, 1, 80000));
    assert_int_equal(stored(), 5);
}

static void only_the_right_runs_are_heard(void **state)
{
    start(0);
    Troupe__Peer__Copy copy = copy_of(ghost, 1, 1);
    t.speaker = "n2";
    assert_int_equal(send_copy(&copy).status, TROUPE_PERMISSION_DENIED);
    t.speaker = NULL;
    copy.from = pack_binary(troupe_bytes_of("nobody"));
    assert_int_equal(send_copy(&copy).status, TROUPE_UNAVAILABLE);
    copy.from = blank.from;
    copy.from_generation++;
    assert_int_equal(send_copy(&copy).status, TROUPE_UNAVAILABLE);
    assert_int_equal(held(), 0);

    testcluster_crash(&t, 1);
    t.nodes[1].believes = STORE_FATE_BURIED;
    start_node(1);
    assert_int_equal(offer(ghost, 1).status, TROUPE_NOT_FOUND);
    assert_int_equal(held(), 0);
}

static void damage_is_refused(void **state)
{
    start(0);
    Troupe__Peer__Copy copy = copy_of(ghost, 1, 1);
    for (size_t i = 0; i < copy.records.len; i++) {
        Troupe__Peer__Copy cut = copy;
        cut.records.len = i;
        assert_int_equal(send_copy(&cut).status, i == 0 ? TROUPE_OK : TROUPE_INVALID_ARGUMENT);
        copy.records.data[i] ^= 0x40;
        assert_int_equal(send_copy(&copy).status, TROUPE_INVALID_ARGUMENT);
        copy.records.data[i] ^= 0x40;
    }
    copy.saved = (ProtobufCBinaryData){HELD_SAVED_HEAD_BYTES - 1, copy.records.data};
    assert_int_equal(send_copy(&copy).status, TROUPE_INVALID_ARGUMENT);
    struct record r = ghost;
    r.pid = UINT32_MAX;
    assert_int_equal(offer(r, 1).status, TROUPE_INVALID_ARGUMENT);
    assert_int_equal(held(), 0);
    ghost.pid = UINT32_MAX;
    say_saved(1, 1);
    say_forget(1);
}

static void lower_epochs_are_refused(void **state)
{
    start(0);
    struct record later = ghost;
    later.epoch += 7; /* which the store has never given out */
    assert_confirmed(offer(ghost, 5));
    assert_confirmed(offer(later, 1));
    assert_int_equal(offer(ghost, 6).sealed_n, 1);
    assert_true(testcluster_until(&t, takes_no_memory, 1, 140000));
    assert_int_equal(stored(), 5);
}

static void no_room_is_told(void **state)
{
    static const uint8_t large[4096];
    start(2048);
    struct record grown = ghost;
    grown.state = troupe_bytes(large, sizeof large);
    assert_confirmed(offer(ghost, 1));
    assert_true(offer(grown, 2).full);
    assert_int_equal(stats_of(1).copies.no_room, 1);
    assert_in_range(stats_of(1).copies.held_bytes, 1, 2048);
    pair();
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
    assert_int_equal(stored(), 1);
}

static void an_ended_owner_gets_nothing_confirmed(void **state)
{
    start(0);
    pair();
    assert_confirmed(offer(ghost, 5));
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
    assert_int_equal(offer(ghost, 6).sealed_n, 1);
    assert_int_equal(stored(), 5);
    assert_int_equal(held() + lost(), 0);
}

/* A claimant knows of the owner's end before the backup's next renewal tells of it. */
static void a_claimants_word_has_the_partition_sealed(void **state)
{
    struct arena arena;
    Troupe__Peer__Release release = TROUPE__PEER__RELEASE__INIT;
    start(0);
    pair();
    assert_confirmed(offer(ghost, 5));
    testcluster_crash(&t, 0);
    struct store_request r = {.op = STORE_LEAVE,
                              .u.leave = {.name = "n0", .generation = blank.from_generation}};
    ask_store(&r, &arena);
    t.speaker = "n2";
    release.from = pack_binary(troupe_bytes_of("n2"));
    t.as_node = true;
    assert_int_equal(testcluster_call(&t, 1, "$peer", "self", "release",
                                      pack_message(&arena, &release.base), 0, 1000)
                         .status,
                     TROUPE_OK);
    arena_close(&arena);
    testcluster_run(&t, 10);
    assert_int_equal(stored(), 5);
    t.speaker = "n0";
    assert_int_equal(offer(ghost, 6).sealed_n, 1);
}

/* Gives the next save of any node this fate. */
static void doom_next_save(struct testcluster_fate fate)
{
    t.fault.op = STORE_SAVE;
    t.fault.n = 1;
    t.fault.fate = fate;
}

static bool has_begun_that_save(struct testcluster *tc, uint32_t unused)
{
    return tc->fault.n == 0;
}

static const struct testcluster_fate REFUSED = {
    .lost = true, .refused = true, .error = TROUPE_EREJECTED};

static void a_write_frees_only_what_it_has_written(void **state)
{
    start(0);
    pair();
    assert_confirmed(offer(ghost, 5));
    doom_next_save((struct testcluster_fate){.back_ns = 100 * TESTCLUSTER_MS});
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, has_begun_that_save, 0, 20000));
    assert_confirmed(offer(ghost, 6));
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
    assert_int_equal(stored(), 6);
}

static bool is_awaited(struct testcluster *tc, uint32_t unused)
{
    return stats_of(1).copies.partitions_awaited + stats_of(2).copies.partitions_awaited > 0;
}

static void a_refused_record_keeps_its_partition_unreleased(void **state)
{
    start(0);
    pair();
    assert_confirmed(offer(ghost, 5));
    doom_next_save(REFUSED);
    t.fault.n = 1000;
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, is_awaited, 0, 20000));
    testcluster_run(&t, 3000);
    assert_true(is_awaited(&t, 0));
    t.fault.n = 0;
    assert_true(testcluster_until(&t, is_balanced, 2, 3000));
    assert_int_equal(stored(), 5);
    assert_int_equal(lost(), 0);
}

static void a_backup_that_stops_tries_refused_records_again(void **state)
{
    start(0);
    pair();
    assert_confirmed(offer(ghost, 5));
    doom_next_save(REFUSED);
    assert_true(testcluster_until(&t, has_begun_that_save, 0, 100000)); /* the record is old */
    testcluster_run(&t, 5000);
    assert_int_equal(stored(), 0);
    testcluster_stop(&t, 1);
    assert_true(testcluster_until(&t, is_down, 1, 20000));
    assert_int_equal(stored(), 5);
}

static void a_backup_that_never_heard_of_the_pair_releases_it(void **state)
{
    start(0);
    pair();
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, is_balanced, 2, 9000));
    assert_int_equal(lost(), 0);
}

static void a_backup_that_stops_seals_and_releases(void **state)
{
    start(0);
    pair();
    assert_confirmed(offer(ghost, 5));
    testcluster_stop(&t, 1);
    assert_int_equal(offer(ghost, 6).sealed_n, 1);
    assert_true(testcluster_until(&t, is_down, 1, 20000));
    assert_int_equal(stored(), 5);
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, has_all, 2, 20000));
    assert_int_equal(stats_of(2).copies.losses->partitions, 0);
}

static void a_backup_that_holds_nothing_stops_without_the_store(void **state)
{
    start(0);
    assert_confirmed(send_copy(&blank));
    ask_node(1, "drain");
    assert_true(testcluster_until(&t, has_none, 1, 20000));
    t.store_down = true;
    testcluster_stop(&t, 1);
    assert_true(testcluster_until(&t, is_down, 1, 20000));
}

static void an_evicted_backup_still_writes(void **state)
{
    start(0);
    assert_confirmed(offer(ghost, 5));
    t.nodes[1].store_cut = true;
    assert_true(testcluster_until(&t, is_suspended, 1, 10000));
    assert_int_equal(offer(ghost, 6).status, TROUPE_UNAVAILABLE);
    testcluster_run(&t, 10000);
    t.nodes[1].store_cut = false;
    testcluster_run(&t, 4000);
    assert_true(stats_of(1).generation > blank.to_generation);
    assert_int_equal(stored(), 5);
    assert_int_equal(held(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(the_newest_record_stays_until_it_is_saved),
        STORY(a_late_forget_leaves_the_next_pair_alone),
        STORY(a_record_that_nobody_frees_is_written),
        STORY(only_the_right_runs_are_heard),
        STORY(damage_is_refused),
        STORY(lower_epochs_are_refused),
        STORY(no_room_is_told),
        STORY(an_ended_owner_gets_nothing_confirmed),
        STORY(a_claimants_word_has_the_partition_sealed),
        STORY(a_write_frees_only_what_it_has_written),
        STORY(a_refused_record_keeps_its_partition_unreleased),
        STORY(a_backup_that_stops_tries_refused_records_again),
        STORY(a_backup_that_never_heard_of_the_pair_releases_it),
        STORY(a_backup_that_stops_seals_and_releases),
        STORY(a_backup_that_holds_nothing_stops_without_the_store),
        STORY(an_evicted_backup_still_writes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
