/* Which files of a run folder the next guardian finds again. Each guardian is a process that looks
 * at the first byte of each region, and marks it. */
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/black_box.h"
#include "node/shell/guardian/regions.h"
#include "tests/integration/fixtures/proc.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { NONE = 0, BOX = 1 << REGION_BLACK_BOX, ALL = (1 << REGIONS_N) - 1 };

static char dir[64], box[CONFIG_TEXT_BYTES + 16];
static struct config config;
static rlim_t file_bytes_max;

/* Returns a bit for each region that had the mark. */
static int found(void)
{
    int status;
    pid_t pid = fork();
    if (pid == 0) {
        void *regions[REGIONS_N];
        int marks = 0;
        signal(SIGXFSZ, SIG_IGN);
        if (file_bytes_max != 0)
            setrlimit(RLIMIT_FSIZE, &(struct rlimit){file_bytes_max, file_bytes_max});
        if (!regions_open(&config, regions))
            _exit(100);
        for (int i = 0; i < REGIONS_N; i++) {
            marks |= (*(char *)regions[i] != 0) << i;
            *(char *)regions[i] = 1;
        }
        _exit(marks);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static int set_up(void **state)
{
    (void)state;
    proc_temp_dir(dir);
    file_bytes_max = 0;
    config = (struct config){.name = "n1", .cluster = "c", .revision = "a"};
    snprintf(config.run_folder, sizeof config.run_folder, "%s/run", dir);
    snprintf(box, sizeof box, "%s/black-box", config.run_folder);
    assert_int_equal(found(), NONE);
    assert_int_equal(found(), ALL);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    proc_remove_dir(dir);
    return 0;
}

static void those_of_others_begin_anew(void **state)
{
    (void)state;
    strcpy(config.name, "n2");
    assert_int_equal(found(), NONE);
    strcpy(config.cluster, "d");
    assert_int_equal(found(), NONE);
    config.revision = "b";
    assert_int_equal(found(), 1 << REGION_HISTORY); /* the history outlives an upgrade */
    assert_int_equal(found(), ALL);
}

static void that_of_another_boot_begins_anew(void **state)
{
    (void)state;
    char label[256] = "";
    off_t at = sizeof(struct black_box);
    int fd = open(box, O_RDWR);
    assert_true(pread(fd, label, sizeof label - 1, at) > 0);
    assert_int_equal(pwrite(fd, "x", 1, at + (strstr(label, "boot=") + 5 - label)), 1);
    close(fd);
    assert_int_equal(found(), ALL & ~BOX);
}

static void what_is_no_such_file_is_replaced(void **state)
{
    (void)state;
    char other[96];
    struct stat st;
    assert_int_equal(truncate(box, 100), 0);
    assert_int_equal(found(), ALL & ~BOX);
    snprintf(other, sizeof other, "%s/other", dir);
    assert_true(rename(box, other) == 0 && symlink(other, box) == 0);
    assert_int_equal(found(), ALL & ~BOX);
    assert_true(unlink(box) == 0 && mkfifo(box, 0600) == 0);
    assert_int_equal(found(), ALL & ~BOX);
    assert_true(lstat(box, &st) == 0 && st.st_mode == (S_IFREG | 0600));
}

static void a_second_node_leaves_the_folder_alone(void **state)
{
    (void)state;
    int folder = open(config.run_folder, O_RDONLY);
    assert_int_equal(flock(folder, LOCK_EX), 0);
    strcpy(config.name, "n2");
    assert_int_equal(found(), NONE);
    close(folder);
    strcpy(config.name, "n1");
    assert_int_equal(found(), ALL);
}

static void without_a_folder_or_room_they_are_in_memory(void **state)
{
    (void)state;
    file_bytes_max = 2 * sizeof(struct black_box); /* the history is larger */
    strcpy(config.name, "n2");
    assert_int_equal(found(), NONE);
    assert_int_not_equal(access(box, F_OK), 0);
    strcat(config.run_folder, "/is/missing");
    assert_int_equal(found(), NONE);
    assert_int_equal(found(), NONE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(those_of_others_begin_anew),
        TEST(that_of_another_boot_begins_anew),
        TEST(what_is_no_such_file_is_replaced),
        TEST(a_second_node_leaves_the_folder_alone),
        TEST(without_a_folder_or_room_they_are_in_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
