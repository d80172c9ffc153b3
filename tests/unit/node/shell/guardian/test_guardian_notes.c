/* The death that a guardian reads from the notes and the black box of the one before. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include "node/shell/guardian/guardian_notes.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { STARVED = 3, GENERATION = 7 };

#define S_NS  UINT64_C(1000000000)
#define AT_NS (1000 * S_NS)

static struct black_box box;
static struct guardian_notes notes;
static struct untold_death found;

/* A run that has registered, and is in a callback of venue/42. */
static int set_up(void **state)
{
    (void)state;
    memset(&box, 0, sizeof box);
    black_box_set_generation(&box, GENERATION);
    black_box_add_kind(&box, "venue", "1");
    black_box_add_method(&box, "book");
    black_box_begin(&box, (struct black_box_task){0}, troupe_bytes_of("42"));
    guardian_notes_write(
        &notes, &(struct guardian_notes){.at_ns = AT_NS, .running = true, .starved = STARVED});
    return 0;
}

static void read_after(uint64_t s, unsigned long starved)
{
    guardian_notes_read(&notes, &box, AT_NS + s * S_NS, starved, &found);
}

static void assert_found(uint64_t generation, bool blamed, const char *why)
{
    assert_int_equal(found.generation, generation);
    assert_int_equal(found.death.blamed, blamed);
    assert_string_equal(found.death.why, why);
}

static void who_ran_when_memory_ran_out_is_blamed(void **state)
{
    (void)state;
    read_after(300, STARVED + 2);
    assert_found(GENERATION, true,
                 "killed by the kernel for lack of memory in the method book of venue/42");
    black_box_end(&box);
    read_after(1, STARVED + 2);
    assert_found(GENERATION, false, "killed by the kernel for lack of memory");
}

static void a_plain_kill_blames_nobody(void **state)
{
    (void)state;
    read_after(1, STARVED);
    assert_found(GENERATION, false, "killed from outside by signal 9 (Killed)");
}

static void a_node_that_was_dying_keeps_its_cause(void **state)
{
    (void)state;
    box.end.signal = SIGSEGV;
    read_after(1, STARVED);
    assert_found(GENERATION, true, "segmentation fault in the method book of venue/42");
    box.end.signal = -12345;
    read_after(1, STARVED);
    assert_false(found.death.blamed);
}

static void a_callback_without_an_end_keeps_its_blame(void **state)
{
    (void)state;
    notes.stuck_ms = 4000;
    guardian_notes_write(&notes, &notes);
    read_after(1, STARVED);
    assert_found(GENERATION, true, "timed out after 4.0 s in the method book of venue/42");
}

static void a_death_that_the_store_knows_is_not_told_again(void **state)
{
    (void)state;
    notes.running = false;
    guardian_notes_write(&notes, &notes);
    read_after(1, STARVED + 2);
    assert_found(0, false, "");
}

static void a_node_that_left_has_not_died(void **state)
{
    (void)state;
    box.end.left = 1;
    read_after(1, STARVED + 2);
    assert_found(0, false, "");
}

static void old_notes_prove_nothing(void **state)
{
    (void)state;
    read_after(GUARDIAN_NOTES_AGE_S_MAX, STARVED + 2);
    assert_found(0, false, "");
    guardian_notes_read(&notes, &box, AT_NS - 1, STARVED + 2, &found);
    assert_found(0, false, "");
}

static void damage_blames_nobody(void **state)
{
    for (size_t i = 0; i < sizeof notes; i++) {
        ((uint8_t *)&notes)[i] ^= 1;
        read_after(1, STARVED + 2);
        assert_found(0, false, "");
        ((uint8_t *)&notes)[i] ^= 1;
    }
    for (int byte = 0; byte < 256; byte += 15) {
        memset(&box, byte, sizeof box);
        read_after(1, STARVED + 2);
        assert_found(0, false, "");
    }
    set_up(state);
    box.generation++;
    read_after(1, STARVED + 2);
    assert_found(0, false, "");
}

static void a_death_is_handed_on_until_a_run_has_registered(void **state)
{
    (void)state;
    notes.untold = (struct untold_death){GENERATION - 1, {.blamed = true, .why = "earlier"}};
    guardian_notes_write(&notes, &notes);
    read_after(1, STARVED);
    assert_int_equal(found.generation, GENERATION);
    memset(&box, 0, sizeof box);
    read_after(1, STARVED);
    assert_found(GENERATION - 1, true, "earlier");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(who_ran_when_memory_ran_out_is_blamed, set_up),
        cmocka_unit_test_setup(a_plain_kill_blames_nobody, set_up),
        cmocka_unit_test_setup(a_node_that_was_dying_keeps_its_cause, set_up),
        cmocka_unit_test_setup(a_callback_without_an_end_keeps_its_blame, set_up),
        cmocka_unit_test_setup(a_death_that_the_store_knows_is_not_told_again, set_up),
        cmocka_unit_test_setup(a_node_that_left_has_not_died, set_up),
        cmocka_unit_test_setup(old_notes_prove_nothing, set_up),
        cmocka_unit_test_setup(damage_blames_nobody, set_up),
        cmocka_unit_test_setup(a_death_is_handed_on_until_a_run_has_registered, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
