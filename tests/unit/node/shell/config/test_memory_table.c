/* The sum of the limits on memory, and the container's limit as the kernel's files tell it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/shell/log/log.h"
#include "node/shell/memory_table.h"
#include "node/shell/system/procfs.h"
#include "tests/integration/fixtures/proc.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

#define MIB (UINT64_C(1) << 20)

static char dir[64];
static struct config config;
static struct memory_table table;

static int set_up(void **state)
{
    (void)state;
    proc_temp_dir(dir);
    config = (struct config){.store = "postgres://db/troupe",
                             .gossip = true,
                             .guardian = true,
                             .http_listen = "127.0.0.1:7780",
                             .worker_copies = 1,
                             .memory_max = 512 * MIB,
                             .rpc_memory_max = 128 * MIB};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    proc_remove_dir(dir);
    return 0;
}

static bool fits(uint64_t mib)
{
    memory_table_make(&table, &config, mib * MIB);
    return memory_table_fits(&table);
}

static void each_port_and_worker_counts(void **state)
{
    (void)state;
    assert_true(fits(0) && fits(1737) && !fits(1736));
    strcpy(config.worker, "a\nb");
    config.worker_copies = 2;
    assert_true(fits(1737 + 512) && !fits(1736 + 512));
    config.worker[0] = config.http_listen[0] = '\0';
    config.gossip = false;
    assert_true(fits(1161) && !fits(1160));
    config.memory_max = config.rpc_memory_max = UINT64_MAX / 2;
    assert_false(fits(1 << 30));
}

static void what_has_no_limit_never_fits(void **state)
{
    (void)state;
    config.memory_max = 0;
    assert_true(fits(0) && !fits(1 << 20));
    config.memory_max = MIB;
    strcpy(config.audit_file, "/dev/stdout");
    assert_true(fits(1 << 20));
    strcpy(config.store, "memory:");
    assert_false(fits(1 << 20));
    strcpy(config.store, "sqlite:/dev/shm/troupe.db");
    assert_true(access("/dev/shm", F_OK) != 0 || !fits(1 << 20));
}

static void the_warning_names_the_settings(void **state)
{
    (void)state;
    char path[96], text[2048];
    int before = dup(STDERR_FILENO);
    snprintf(path, sizeof path, "%s/log", dir);
    FILE *log = fopen(path, "a");
    dup2(fileno(log), STDERR_FILENO);
    log_setup(LOG_FORMAT_LOGFMT, LOG_LEVEL_INFO);
    fits(2048);
    memory_table_check(&table);
    fits(1024);
    memory_table_check(&table);
    dup2(before, STDERR_FILENO);
    memory_table_print(&table, log);
    fclose(log);
    assert_true(proc_read_file(path, text, sizeof text));
    assert_null(strstr(text, "2048 MiB"));
    assert_non_null(strstr(text, "container=\"1024 MiB\" sum=\"1737 MiB\" settings=\"memory-max: "
                                 "743 MiB, rpc-memory-max: 640 MiB, fixed: 354 MiB\""));
    assert_non_null(strstr(text, " 1024 MiB  too small"));
}

static void the_trail_takes_what_fits(void **state)
{
    (void)state;
    config.trail_max = 256 * MIB;
    assert_true(fits(1737 + 256));
    assert_int_equal(table.trail_bytes, 256 * MIB);
    assert_true(fits(1737 + 100));
    memory_table_apply(&table, &config);
    assert_int_equal(config.trail_max, 100 * MIB);
    assert_false(fits(128)); /* a small container that was too small before */
    assert_int_equal(table.trail_bytes, 5 * MIB);
}

static void put(const char *name, const char *text)
{
    char path[256];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    for (char *slash = path + strlen(dir); (slash = strchr(slash + 1, '/')) != NULL;) {
        *slash = '\0';
        mkdir(path, 0700);
        *slash = '/';
    }
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    fputs(text, f);
    fclose(f);
}

static void the_least_limit_of_version_2_counts(void **state)
{
    (void)state;
    assert_int_equal(procfs_memory_limit(dir), 0);
    put("proc/self/cgroup", "nonsense\n0::/pods/a:b/node\n");
    put("sys/fs/cgroup/pods/a:b/node/memory.max", "max\n");
    assert_int_equal(procfs_memory_limit(dir), 0);
    put("sys/fs/cgroup/pods/a:b/memory.max", "2000\n");
    put("sys/fs/cgroup/pods/memory.max", "3000\n");
    assert_int_equal(procfs_memory_limit(dir), 2000);
    put("proc/self/cgroup", "0::/\n"); /* in a namespace of its own */
    put("sys/fs/cgroup/memory.max", "1000\n");
    assert_int_equal(procfs_memory_limit(dir), 1000);
}

static void version_1_may_have_only_the_own_group_mounted(void **state)
{
    (void)state;
    put("proc/self/cgroup", "0::/\n5:cpu:/docker/1\n4:memory:/docker/1\n");
    put("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    assert_int_equal(procfs_memory_limit(dir), 0);
    put("sys/fs/cgroup/memory/memory.limit_in_bytes", "4000\n");
    assert_int_equal(procfs_memory_limit(dir), 4000);
}

static void cpu_quotas_of_both_versions_count(void **state)
{
    (void)state;
    put("proc/self/cgroup", "0::/a/b\n");
    put("sys/fs/cgroup/a/b/cpu.max", "max 100000\n");
    assert_int_equal(procfs_cpu_limit(dir), 0);
    put("sys/fs/cgroup/a/cpu.max", "350000 100000\n");
    assert_int_equal(procfs_cpu_limit(dir), 4);
    put("proc/self/cgroup", "0::/a\n6:cpuset:/\n5:cpuacct,cpu:/c\n");
    put("sys/fs/cgroup/cpu/c/cpu.cfs_period_us", "50000\n");
    put("sys/fs/cgroup/cpu/c/cpu.cfs_quota_us", "-1\n");
    assert_int_equal(procfs_cpu_limit(dir), 0);
    put("sys/fs/cgroup/cpu/c/cpu.cfs_quota_us", "400000\n");
    assert_int_equal(procfs_cpu_limit(dir), 8);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(cpu_quotas_of_both_versions_count),
        TEST(each_port_and_worker_counts),
        TEST(what_has_no_limit_never_fits),
        TEST(the_warning_names_the_settings),
        TEST(the_trail_takes_what_fits),
        TEST(the_least_limit_of_version_2_counts),
        TEST(version_1_may_have_only_the_own_group_mounted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
