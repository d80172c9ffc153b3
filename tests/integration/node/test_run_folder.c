/* A real node that is killed together with its guardian, and what the next one finds in the run
 * folder. No test may run the machine out of memory: where the kernel is to have done it, the count
 * in the dead guardian's notes is lowered. */
#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <unistd.h>

#include "node/shell/guardian/guardian_notes.h"
#include "tests/integration/fixtures/node_proc.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

static char dir[64], address[NODE_ADDRESS_BYTES], text[NODE_REPLY_BYTES];
static struct proc node;

static int set_up(void **state)
{
    (void)state;
    proc_temp_dir(dir);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    proc_close(&node);
    proc_remove_dir(dir);
    return 0;
}

static void start_with(const char *kinds, const char *folder)
{
    node_start(&node, dir,
               (const char *const[]){"--kinds", kinds, "--name", "alone", "--run-folder", folder,
                                     "--handler-timeout", "0", NULL});
}

static void start(void)
{
    start_with(TEST_FAULTY, "run");
    node_wait_ready(&node, address);
}

static int open_in_dir(const char *name, int flags)
{
    char path[128];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    int fd = open(path, flags | O_CLOEXEC);
    assert_true(fd >= 0);
    return fd;
}

static void *map(const char *name, size_t bytes)
{
    int fd = open_in_dir(name, O_RDWR);
    void *at = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    close(fd);
    assert_true(at != MAP_FAILED);
    return at;
}

static void rest(long until_ms)
{
    assert_true(proc_now_ms() < until_ms);
    poll(NULL, 0, 20);
}

/* Kills the guardian, and waits until its node has gone with it. */
static void kill_both(void)
{
    proc_close(&node);
    int folder = open_in_dir("run", O_RDONLY);
    for (long until = proc_now_ms() + PROC_TIMEOUT_MS; flock(folder, LOCK_EX | LOCK_NB) != 0;)
        rest(until);
    close(folder);
}

static void pretend_that_memory_ran_out(void)
{
    struct guardian_notes *notes = map("run/guardian", sizeof *notes);
    notes->starved -= 2;
    guardian_notes_write(notes, notes);
    munmap(notes, sizeof *notes);
}

static void enter_a_callback(void)
{
    struct black_box *box = map("run/black-box", sizeof *box);
    struct black_box_report at;
    long until = proc_now_ms() + PROC_TIMEOUT_MS;
    nng_socket socket = node_dial(address);
    nng_socket_set_ms(socket, NNG_OPT_RECVTIMEO, 200);
    while (!black_box_read(box, &at) || !at.running || strcmp(at.method, "loop") != 0) {
        node_call(socket, "faulty/a", "loop", "", text);
        rest(until);
    }
    nng_close(socket);
    munmap(box, sizeof *box);
}

static int read_text(void *unused, int columns, char **values, char **names)
{
    (void)unused, (void)columns, (void)names;
    snprintf(text, sizeof text, "%s", values[0]);
    return 0;
}

static const char *stored(const char *sql)
{
    char path[96];
    sqlite3 *db;
    text[0] = '\0';
    snprintf(path, sizeof path, "%s/troupe.db", dir);
    assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
    sqlite3_busy_timeout(db, PROC_TIMEOUT_MS);
    assert_int_equal(sqlite3_exec(db, sql, read_text, NULL, NULL), SQLITE_OK);
    assert_int_equal(sqlite3_close(db), SQLITE_OK);
    return text;
}

static void who_ate_the_memory_is_blamed_once(void **state)
{
    (void)state;
    start();
    enter_a_callback();
    kill_both();
    pretend_that_memory_ran_out();
    start_with("missing.so", "run"); /* a guardian that never reaches the store hands it on */
    assert_int_equal(proc_wait_exit(&node, PROC_TIMEOUT_MS), 6);
    proc_close(&node);
    start();
    assert_true(proc_has_line(&node, "the node died in the callback of an entity"));
    assert_false(proc_has_line(&node, "for an unknown reason"));
    node_stop(&node);
    pretend_that_memory_ran_out();
    start();
    assert_false(proc_has_line(&node, "died"));
    node_stop(&node);
    assert_string_equal(stored("SELECT strikes || ' ' || why FROM blame"),
                        "1 killed by the kernel for lack of memory in the method loop of faulty/a");
}

/* Asks for the seconds of a line that is never 0 or -1 while a node runs, until a figure is the
 * last of them. Returns how many stretches of figures there are, with gaps between them. */
static int stretches(void)
{
    for (long until = proc_now_ms() + PROC_TIMEOUT_MS;; rest(until)) {
        int n = 0;
        double last = -1;
        node_call_once(address, "$node/self", "series",
                       "{\"span\": \"minute\", \"names\": [\"process_memory\"]}", text);
        char *at = strstr(text, "\"values\":[");
        for (at = at == NULL ? NULL : strchr(at, '['); at != NULL && *at != ']';) {
            double value = strtod(at + 1, &at);
            n += last < 0 && value > 0;
            last = value;
        }
        if (last > 0)
            return n;
    }
}

static void wait_for_stretches(int n)
{
    for (long until = proc_now_ms() + PROC_TIMEOUT_MS; stretches() < n;)
        rest(until);
}

static void an_idle_node_keeps_its_history_and_blames_nobody(void **state)
{
    (void)state;
    start();
    assert_int_equal(node_call_once(address, "faulty/a", "good", "", text), TROUPE_OK);
    wait_for_stretches(1);
    kill_both();
    start();
    wait_for_stretches(2);
    node_stop(&node);
    assert_non_null(strstr(stored("SELECT why FROM node_death"), "killed"));
    assert_string_equal(stored("SELECT why FROM blame"), "");
}

static void without_a_folder_the_history_outlives_the_node(void **state)
{
    (void)state;
    char path[64], child[32];
    start_with(TEST_FAULTY, "is/missing");
    node_wait_ready(&node, address);
    assert_true(proc_has_line(&node, "run-folder cannot be used"));
    wait_for_stretches(1);
    snprintf(path, sizeof path, "/proc/%d/task/%d/children", (int)node.pid, (int)node.pid);
    assert_true(proc_read_file(path, child, sizeof child));
    assert_int_equal(kill((pid_t)strtol(child, NULL, 10), SIGKILL), 0);
    node_wait_ready(&node, address);
    wait_for_stretches(2);
    node_stop(&node);
}

/* The test's lock stands for a large node that is still dying. */
static void a_guardian_waits_for_a_dying_node(void **state)
{
    (void)state;
    start();
    proc_close(&node);
    int folder = open_in_dir("run", O_RDONLY);
    assert_int_equal(flock(folder, LOCK_EX), 0);
    start_with(TEST_FAULTY, "run");
    assert_non_null(proc_wait_line(&node, "waiting for the previous node", PROC_TIMEOUT_MS));
    close(folder);
    node_wait_ready(&node, address);
    assert_false(proc_has_line(&node, "run-folder cannot be used"));
    node_stop(&node);
}

static void a_guardian_does_not_wait_for_a_living_one(void **state)
{
    (void)state;
    start();
    kill_both();
    int mark = open_in_dir("run/lock", O_RDWR);
    assert_int_equal(lockf(mark, F_LOCK, 0), 0);
    start();
    assert_true(proc_has_line(&node, "another node uses it"));
    assert_false(proc_has_line(&node, "waiting for the previous node"));
    close(mark);
    node_stop(&node);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(who_ate_the_memory_is_blamed_once),
        TEST(an_idle_node_keeps_its_history_and_blames_nobody),
        TEST(a_guardian_waits_for_a_dying_node),
        TEST(a_guardian_does_not_wait_for_a_living_one),
        TEST(without_a_folder_the_history_outlives_the_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
