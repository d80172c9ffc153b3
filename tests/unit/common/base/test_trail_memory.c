/* The trail's memory: against an oracle, after a death at every instruction, and after damage. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <signal.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/checksums/crc32c.h"
#include "common/base/trail.h"
#include "tools/sim/random.h"

static bool is_whole(const struct trail_reader *r)
{
    return r->state == TRAIL_KNOWN && !r->missing && r->damaged_n == 0;
}

enum { ENTITIES = 300, STATE_BYTES_MAX = 70000 };
static const char UID[] = "01234567-89ab-cdef-0123-456789abcdef";

/* An entity's number is its record's partition. */
static struct {
    uint8_t *memory;
    size_t bytes, reserved, reserve_max;
    struct trail trail;
    trail_slot slots[ENTITIES];
    uint64_t versions[ENTITIES]; /* the oracle; 0: no record */
} w;

/* Memory that is not reserved faults, as a file does behind its end. */
static bool reserve(void *data, size_t bytes)
{
    (void)data;
    if (bytes > w.reserve_max)
        return false;
    w.reserved = bytes > w.reserved ? bytes : w.reserved;
    return mprotect(w.memory, bytes, PROT_READ | PROT_WRITE) == 0;
}

static void release(void *data, size_t offset, size_t bytes)
{
    (void)data;
    assert_int_equal(madvise(w.memory + offset, bytes, MADV_REMOVE), 0);
    assert_int_equal(mprotect(w.memory + offset, bytes, PROT_NONE), 0);
}

static void open_trail(size_t bytes)
{
    memset(&w, 0, sizeof w);
    w.bytes = w.reserve_max = bytes;
    w.memory = mmap(NULL, bytes, PROT_NONE, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    assert_true(w.memory != MAP_FAILED);
    assert_int_equal(trail_init(&w.trail, w.memory, bytes), 0);
    w.trail.reserve = reserve;
    assert_true(trail_begin(&w.trail, UID, 7));
}

static int close_trail(void **state)
{
    (void)state;
    trail_close(&w.trail);
    return munmap(w.memory, w.bytes);
}

static bool put(uint32_t entity, size_t state_bytes)
{
    static uint8_t bytes[STATE_BYTES_MAX];
    struct record r = {.partition_id = entity,
                       .version = w.versions[entity] + 1,
                       .kind = troupe_bytes_of("k"),
                       .id = troupe_bytes_of("i"),
                       .state = troupe_bytes(bytes, state_bytes)};
    memset(bytes, (int)(entity + r.version), state_bytes);
    bool done = trail_put(&w.trail, &w.slots[entity], &r);
    w.versions[entity] += done;
    return done;
}

static void drop(uint32_t entity)
{
    trail_drop(&w.trail, &w.slots[entity]);
    w.versions[entity] = 0;
}

static struct trail_reader read_all(const uint8_t *memory, size_t bytes, uint64_t found[ENTITIES])
{
    struct trail_reader r;
    struct record record;
    memset(found, 0, ENTITIES * sizeof *found);
    trail_read(&r, memory, bytes);
    while (trail_next(&r, &record, NULL)) {
        assert_true(record.partition_id < ENTITIES && found[record.partition_id] == 0);
        found[record.partition_id] = record.version;
    }
    return r;
}

static void assert_as_the_oracle(void)
{
    uint64_t found[ENTITIES];
    struct trail_reader r = read_all(w.memory, w.reserved, found);
    assert_true(is_whole(&r));
    assert_string_equal(r.uid, UID);
    assert_memory_equal(found, w.versions, sizeof found);
}

static void it_holds_what_was_put_last(void **state)
{
    static const size_t sizes[] = {TRAIL_BYTES_MIN, 50000, (1 << 20) + 8, 32 << 20};
    struct dice dice = dice_new(1);
    for (size_t s = 0; s < sizeof sizes / sizeof sizes[0]; s++) {
        if (s > 0)
            close_trail(state);
        open_trail(sizes[s]);
        uint32_t refused_n = 0;
        for (int i = 0; i < 10000; i++) {
            uint32_t entity = (uint32_t)dice_below(&dice, ENTITIES);
            if (dice_below(&dice, 4) == 0)
                drop(entity);
            else
                refused_n +=
                    !put(entity, dice_below(&dice, STATE_BYTES_MAX >> dice_below(&dice, 12)));
            if (i % 250 == 0)
                assert_as_the_oracle();
        }
        assert_int_equal(refused_n > 0, s < 3);
        for (uint32_t entity = 0; entity < ENTITIES; entity++)
            drop(entity);
        assert_as_the_oracle();
        assert_int_equal(trail_records(&w.trail) + trail_bytes_used(&w.trail), 0);
        assert_int_equal(slabs_taken_bytes(&w.trail.slabs), 0);
    }
}

static void growing_states_use_the_front_again_and_again(void **state)
{
    (void)state;
    open_trail(256 << 20);
    for (size_t bytes = 0; bytes < 4000; bytes += 40) {
        for (uint32_t entity = 0; entity < ENTITIES; entity++)
            assert_true(put(entity, bytes));
    }
    assert_as_the_oracle();
    assert_in_range(w.reserved, ENTITIES * 4000, 2 * ENTITIES * 4000);
}

static void room_that_was_promised_is_there_until_the_file_cannot_grow(void **state)
{
    (void)state;
    open_trail(256 << 20);
    w.reserve_max = 3 << 20;
    uint32_t entity = 0;
    while (trail_has_room(&w.trail, 30000))
        assert_true(put(entity++, 30000));
    assert_in_range(entity, 40, 100);
    while (put(entity, 30000))
        entity++;
    assert_false(put(0, 30000));
    assert_as_the_oracle();
    drop(1);
    assert_true(put(0, 30000));
}

static void the_head_tells_of_the_run(void **state)
{
    uint64_t found[ENTITIES];
    (void)state;
    open_trail(1 << 16);
    put(1, 10);
    trail_set_missing(&w.trail, true);
    assert_true(trail_begin(&w.trail, UID, 8));
    struct trail_reader r = read_all(w.memory, w.reserved, found);
    assert_true(r.generation == 8 && r.missing && !is_whole(&r) && found[1] == 1);

    for (size_t at = 0; at < 256; at += 200) { /* both labels, as a later format has them */
        w.memory[at + 4]++;
        uint32_t crc = crc32c(w.memory + at + 4, 52);
        memcpy(w.memory + at, &crc, sizeof crc);
    }
    assert_int_equal(read_all(w.memory, w.reserved, found).state, TRAIL_FOREIGN);
    assert_int_equal(found[1], 0);
    memset(w.memory, 0xff, 256);
    assert_int_equal(read_all(w.memory, w.reserved, found).state, TRAIL_NAMELESS);
    assert_int_equal(found[1], 1);
    trail_erase(w.memory, w.reserved);
    assert_int_equal(read_all(w.memory, w.reserved, found).state, TRAIL_EMPTY);
}

/* Without the number of slots, one that is wiped looks like one that was never used. */
static void a_trail_that_has_lost_its_count_is_not_whole(void **state)
{
    enum { COUNT_AT = 56 };
    uint64_t found[ENTITIES];
    (void)state;
    open_trail(1 << 16);
    put(1, 10);
    memset(w.memory + COUNT_AT, 0, 8);
    struct trail_reader r = read_all(w.memory, w.reserved, found);
    assert_true(r.state == TRAIL_KNOWN && found[1] == 1 && !is_whole(&r));
}

/* Eight bytes lie in two records, or two slots, at most. */
static void damage_costs_only_what_it_hits_and_is_told(void **state)
{
    struct dice dice = dice_new(2);
    uint64_t found[ENTITIES];
    uint32_t hits_n = 0;
    (void)state;
    open_trail(1 << 16);
    for (uint32_t entity = 0; entity < 100; entity++)
        assert_true(put(entity, dice_below(&dice, 200)) && put(entity, dice_below(&dice, 200)));
    for (size_t at = 0; at + 8 <= w.reserved; at += at < 2500 ? 1 : 1 + dice_below(&dice, 60)) {
        uint64_t was, wild = dice_below(&dice, 2) == 0 ? 0 : dice_throw(&dice);
        uint32_t lost_n = 0;
        memcpy(&was, w.memory + at, 8);
        memcpy(w.memory + at, &wild, 8);
        struct trail_reader r = read_all(w.memory, w.reserved, found);
        memcpy(w.memory + at, &was, 8);
        for (uint32_t entity = 0; entity < ENTITIES; entity++) {
            assert_true(found[entity] == 0 || found[entity] == w.versions[entity]);
            lost_n += found[entity] != w.versions[entity];
        }
        assert_true(r.state == TRAIL_KNOWN && r.generation == 7);
        assert_true(lost_n <= 2 && lost_n == r.damaged_n);
        hits_n += lost_n > 0;
    }
    assert_true(hits_n > 100);
}

static void a_writer_goes_on_over_damage(void **state)
{
    (void)state;
    open_trail(1 << 18);
    for (uint32_t entity = 0; entity < 100; entity++)
        assert_true(put(entity, 100));
    memset(w.memory + 256, 0x5a, w.reserved - 256);
    for (uint32_t entity = 0; entity < 100; entity++)
        assert_true(put(entity, 100));
    assert_as_the_oracle();
}

/* The versions of entities 0 and 1 that the writer goes through. */
static const uint64_t STAGES[][2] = {{1, 0}, {2, 0}, {2, 1}, {3, 1}, {3, 2}, {0, 2}, {0, 0}};

static void write_stages(void)
{
    if (ptrace(PTRACE_TRACEME, 0, NULL, NULL) != 0)
        _exit(1);
    raise(SIGSTOP);
    put(0, 20);
    put(1, 20); /* into the place that has just been freed */
    put(0, 100);
    trail_begin(&w.trail, UID, 8);
    put(1, 20);
    drop(0);
    drop(1);
    trail_erase(w.memory, w.reserved);
    raise(SIGSTOP);
    _exit(0);
}

/* A process that is stopped has left in shared memory what a killed one would. */
static void the_writer_may_die_at_any_instruction(void **state)
{
    uint64_t found[ENTITIES];
    size_t stage = 0, last = sizeof STAGES / sizeof STAGES[0] - 1;
    int status;
    (void)state;
    open_trail(1 << 16);
    w.trail.reserve = NULL;
    assert_true(reserve(NULL, w.bytes) && put(0, 20));
    pid_t child = fork();
    if (child == 0)
        write_stages();
    assert_int_equal(waitpid(child, &status, 0), child);
    if (!WIFSTOPPED(status)) {
        print_message("skipped: this system does not allow ptrace\n");
        skip();
    }
    bool sound = true;
    do {
        struct trail_reader r = read_all(w.memory, w.bytes, found);
        stage += stage < last && memcmp(found, STAGES[stage + 1], sizeof STAGES[0]) == 0;
        sound = memcmp(found, STAGES[stage], sizeof STAGES[0]) == 0 && r.damaged_n == 0 &&
                (stage == last || (is_whole(&r) && r.generation - 7 < 2));
    } while (sound && ptrace(PTRACE_SINGLESTEP, child, NULL, NULL) == 0 &&
             waitpid(child, &status, 0) == child && WSTOPSIG(status) == SIGTRAP);
    kill(child, SIGKILL);
    waitpid(child, &status, 0);
    assert_true(sound);
    assert_int_equal(stage, last);
    assert_int_equal(read_all(w.memory, w.bytes, found).state, TRAIL_EMPTY);
}

static size_t resident_bytes(void)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE), n = 0;
    unsigned char *pages = malloc(w.bytes / page);
    assert_int_equal(mincore(w.memory, w.bytes, pages), 0);
    for (size_t i = 0; i < w.bytes / page; i++)
        n += pages[i] & 1;
    free(pages);
    return n * page;
}

/* Between floods a few records go on changing, wherever they lie. What is released faults. */
static void memory_is_given_back_around_the_records_that_stay(void **state)
{
    (void)state;
    struct dice dice = {3};
    uint64_t found[ENTITIES];
    open_trail(64 << 20);
    w.trail.release = release;
    for (int flood = 0; flood < 6; flood++) {
        for (uint32_t i = 0; i < ENTITIES; i++)
            assert_true(put(i, i % 50 == 49 ? 100 : STATE_BYTES_MAX - dice_below(&dice, 100)));
        assert_true(resident_bytes() > 19 << 20);
        for (uint32_t i = 0; i < ENTITIES; i++) {
            uint32_t other = (uint32_t)dice_below(&dice, ENTITIES / 50) * 50 + 49;
            if (i % 50 != 49)
                drop(i);
            assert_true(put(other, dice_below(&dice, 3) == 0 ? 100 : dice_below(&dice, 3000)));
            trail_shrink(&w.trail);
        }
        assert_true(resident_bytes() < 7 << 20);
        struct trail_reader r = read_all(w.memory, w.reserved, found);
        assert_true(is_whole(&r));
        assert_memory_equal(found, w.versions, sizeof found);
    }
    trail_erase(w.memory, w.trail.reach);
    assert_int_equal(read_all(w.memory, w.reserved, found).state, TRAIL_EMPTY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(it_holds_what_was_put_last, close_trail),
        cmocka_unit_test_teardown(growing_states_use_the_front_again_and_again, close_trail),
        cmocka_unit_test_teardown(room_that_was_promised_is_there_until_the_file_cannot_grow,
                                  close_trail),
        cmocka_unit_test_teardown(memory_is_given_back_around_the_records_that_stay, close_trail),
        cmocka_unit_test_teardown(the_head_tells_of_the_run, close_trail),
        cmocka_unit_test_teardown(a_trail_that_has_lost_its_count_is_not_whole, close_trail),
        cmocka_unit_test_teardown(damage_costs_only_what_it_hits_and_is_told, close_trail),
        cmocka_unit_test_teardown(a_writer_goes_on_over_damage, close_trail),
        cmocka_unit_test_teardown(the_writer_may_die_at_any_instruction, close_trail),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
