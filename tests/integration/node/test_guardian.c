/* The guardian and a node that dies in all ways that there are. The node is this program itself,
 * started with the way as its argument: a process under guard that registers, says in the black box
 * that it runs a callback, and dies. Its next run tells what it was told of that, and ends. */
#include <dlfcn.h>
#include <setjmp.h>
#include <signal.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>
#include <uv.h>

#include "node/shell/guardian/guardian.h"
#include "node/shell/log/log.h"
#include "node/shell/node.h"
#include "node/shell/system/last_words.h"
#include "tests/integration/fixtures/proc.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
enum { HAS_LAST_WORDS = 0 };
#else
enum { HAS_LAST_WORDS = 1 };
#endif

/* ---- the node: how it dies ---- */

static int *volatile nothing; /* volatile: the compiler sees through all else */
static volatile int depth_max = INT32_MAX;

static void touch_nothing(void)
{
    *nothing = 1;
}

static int go_down(int depth)
{
    volatile char much[4096];
    much[0] = (char)depth;
    return depth < depth_max ? go_down(depth + 1) + much[0] : 0;
}

static void fill_the_stack(void)
{
    depth_max = go_down(0);
}

static void divide(void)
{
#if defined(__x86_64__)
    __asm__ volatile("xorl %%ecx, %%ecx; idivl %%ecx" : : : "eax", "ecx", "edx");
#else
    raise(SIGFPE);
#endif
}

/* A file that has become shorter than its mapping. */
static void read_behind_the_end(void)
{
    FILE *f = tmpfile();
    if (f == NULL || ftruncate(fileno(f), 4096) != 0)
        exit(99);
    volatile char *at = mmap(NULL, 4096, PROT_READ, MAP_SHARED, fileno(f), 0);
    if (ftruncate(fileno(f), 0) == 0)
        exit(at[0] + 98);
}

static void run_for_ever(void)
{
    for (;;)
        continue;
}

static void leave_early(void)
{
    exit(3);
}

static void kill_itself(void)
{
    kill(getpid(), SIGKILL);
}

static void slip(const char *function)
{
    void (*f)(void);
    void *plugin = dlopen(SLIP_PLUGIN, RTLD_NOW), *symbol = dlsym(plugin, function);
    last_words_add_plugin(plugin);
    memcpy(&f, &symbol, sizeof f);
    f();
}

static void slip_itself(void)
{
    slip("slip_itself");
}

static void slip_in_libc(void)
{
    slip("slip_in_libc");
}

static void slip_by_call(void)
{
    slip("slip_by_call");
}

static void slip_by_abort(void)
{
    slip("slip_by_abort");
}

/* With "c:LINE" behind it, or "so+OFFSET" on a machine that is too busy for addr2line. */
#define IN_PLUGIN(how) how " in the method book of venue/42, at slip_plugin.", how

static const struct way {
    const char *name;
    void (*die)(void);
    const char *how, *how_without_words; /* NULL: the same */
    bool blamed;
} ways[] = {
    {"pointer", touch_nothing, "segmentation fault in the method book of venue/42", NULL, true},
    {"stack", fill_the_stack, "stack overflow in the method book of venue/42",
     "segmentation fault in the method book of venue/42", true},
    {"abort", abort, "abort() in the method book of venue/42", NULL, true},
    {"divide", divide, "arithmetic fault (a division by 0?) in the method book of venue/42", NULL,
     true},
    {"bus", read_behind_the_end, "bus error in the method book of venue/42", NULL, true},
    {"plugin", slip_itself, IN_PLUGIN("segmentation fault"), true},
    {"libc", slip_in_libc, IN_PLUGIN("segmentation fault"), true},
    {"call", slip_by_call, IN_PLUGIN("segmentation fault"), true},
    {"assert", slip_by_abort, IN_PLUGIN("abort()"), true},
    {"exit", leave_early, "exit(3) in the method book of venue/42", NULL, true},
    {"loop", run_for_ever, " s in the method book of venue/42", NULL, true},
    {"killed", kill_itself, "killed from outside by signal 9 (Killed)", NULL, false},
};

/* ---- the node: its registration ---- */

struct registration {
    struct store *store;
    struct store_request request;
    struct arena arena;
};

static void on_closed(void *data)
{
    (void)data;
}

static void on_registered(struct store_request *r)
{
    struct registration *reg = r->data;
    if (r->error == TROUPE_EBUSY) { /* its guardian has seen that one end */
        r->u.reg.supersede = true;
        r->u.reg.supersede_generation = r->u.reg.holder.generation;
        r->u.reg.supersede_renew_seq = r->u.reg.holder.renew_seq;
        store_submit(reg->store, r);
        return;
    }
    store_close(reg->store, on_closed, NULL);
}

static uint64_t register_run(const struct config *config, const struct guardian_link *guardian_link)
{
    static struct registration reg;
    uv_loop_t loop;
    char errmsg[STORE_ERRMSG_BYTES];
    struct store_options options = {
        .url = config->store, .cluster = config->cluster, .loop = &loop};
    uv_loop_init(&loop);
    if (store_open(&reg.store, &options, errmsg) != 0)
        _exit(98);
    arena_init(&reg.arena, 0, 0);
    reg.request = (struct store_request){
        .data = &reg, .op = STORE_REGISTER, .arena = &reg.arena, .done = on_registered};
    reg.request.u.reg = (struct store_register){.name = config->name,
                                                .incarnation = (uint64_t)getpid(),
                                                .ttl_ms = 5000,
                                                .former = guardian_link->former};
    store_submit(reg.store, &reg.request);
    uv_run(&loop, UV_RUN_DEFAULT);
    uv_loop_close(&loop);
    arena_close(&reg.arena);
    return reg.request.error == 0 ? reg.request.u.reg.generation : 0;
}

/* ---- the node ---- */

static const struct way *way;

static void begin_callback(struct black_box *box)
{
    black_box_add_kind(box, "user", "1");
    black_box_add_kind(box, "venue", "2.0");
    black_box_add_method(box, "book");
    black_box_begin(box, (struct black_box_task){.kind = 1}, troupe_bytes_of("42"));
}

static enum node_exit die_once(const struct config *config,
                               const struct guardian_link *guardian_link)
{
    uint64_t generation = register_run(config, guardian_link);
    if (generation == 0 || write(guardian_link->report_fd, &generation, sizeof generation) < 0)
        return NODE_EXIT_STORE;
    if (guardian_link->buried != 0)
        return guardian_link->buried + 1 == generation ? NODE_EXIT_OK : NODE_EXIT_FAULT;
    last_words_prepare_thread();
    begin_callback(guardian_link->box);
    way->die();
    return NODE_EXIT_FAULT;
}

/* Until it is killed, whatever else it is told. */
static enum node_exit ignore_all(const struct config *config,
                                 const struct guardian_link *guardian_link)
{
    signal(SIGTERM, SIG_IGN);
    node_release_signals();
    printf("ignores\n");
    fflush(stdout);
    while (pause() < 0)
        continue;
    return NODE_EXIT_OK;
}

static enum node_exit die_loading(const struct config *config,
                                  const struct guardian_link *guardian_link)
{
    black_box_set_doing(guardian_link->box, "loading the kinds of bad.so");
    touch_nothing();
    return NODE_EXIT_OK;
}

static int be_node(const char *what)
{
    static struct config config = {
        .name = "n1", .cluster = "c", .store = "sqlite:troupe.db", .partitions = 4096};
    config.handler_timeout_ms = strcmp(what, "loop") == 0 ? 300 : 20000;
    config.stop_timeout_ms = 100;
    log_setup(LOG_FORMAT_LOGFMT, LOG_LEVEL_INFO);
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    node_hold_signals();
    for (size_t i = 0; i < sizeof ways / sizeof ways[0]; i++) {
        if (strcmp(ways[i].name, what) == 0)
            way = &ways[i];
    }
    return guardian_run(&config, way != NULL                    ? die_once
                                 : strcmp(what, "loading") == 0 ? die_loading
                                                                : ignore_all);
}

/* ---- the tests ---- */

static char dir[64], self[512];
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

static void start(const char *what)
{
    static const char *const env[] = {"ASAN_OPTIONS=handle_segv=0:handle_sigbus=0:handle_sigfpe=0:"
                                      "detect_leaks=0",
                                      "TSAN_OPTIONS=handle_segv=0:handle_sigbus=0:handle_sigfpe=0",
                                      NULL};
    proc_start(&node, &(struct proc_options){
                          .argv = (const char *const[]){self, what, NULL}, .env = env, .dir = dir});
}

static int read_text(void *text, int columns, char **values, char **names)
{
    (void)columns, (void)names;
    snprintf(text, 1024, "%s", values[0]);
    return 0;
}

static void assert_stored(const char *sql, const char *wanted)
{
    char path[96], text[1024] = "";
    sqlite3 *db;
    snprintf(path, sizeof path, "%s/troupe.db", dir);
    assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
    assert_int_equal(sqlite3_exec(db, sql, read_text, text, NULL), SQLITE_OK);
    assert_int_equal(sqlite3_close(db), SQLITE_OK);
    if (strstr(text, wanted) == NULL || (wanted[0] == '\0' && text[0] != '\0'))
        fail_msg("%s: %s: '%s', not '%s'\n%s", way->name, sql, text, wanted, node.log);
}

static void each_death_is_told_apart(void **state)
{
    for (size_t i = 0; i < sizeof ways / sizeof ways[0]; i++) {
        way = &ways[i];
        bool plain = HAS_LAST_WORDS || way->how_without_words == NULL;
        const char *how = plain ? way->how : way->how_without_words;
        start(way->name);
        int code = proc_wait_exit(&node, PROC_TIMEOUT_MS);
        if (code != NODE_EXIT_OK)
            fail_msg("%s: exit code %d\n%s", way->name, code, node.log);
        assert_stored("SELECT why FROM node_death", how);
        assert_stored("SELECT why FROM blame", way->blamed ? how : "");
        assert_stored("SELECT kind || '/' || id || ' ' || version || ' ' || strikes FROM blame",
                      way->blamed ? "venue/42 2.0 1" : "");
        tear_down(state);
        set_up(state);
    }
}

/* SIGTERM ends also a node that does not hear it. */
static void who_does_not_stop_is_ended(void **state)
{
    (void)state;
    start("ignores");
    assert_non_null(proc_wait_line(&node, "ignores", PROC_TIMEOUT_MS));
    proc_signal(&node, SIGTERM);
    assert_int_equal(proc_wait_exit(&node, PROC_TIMEOUT_MS), NODE_EXIT_FAULT);
    assert_true(proc_has_line(&node, "it did not stop in time"));
}

/* It would do so again and again. */
static void who_dies_loading_is_not_started_again(void **state)
{
    (void)state;
    start("loading");
    assert_int_equal(proc_wait_exit(&node, PROC_TIMEOUT_MS), NODE_EXIT_KINDS);
    assert_true(proc_has_line(&node, "segmentation fault while loading the kinds of bad.so"));
}

int main(int argc, char **argv)
{
    if (argc > 1)
        return be_node(argv[1]);
    ssize_t len = readlink("/proc/self/exe", self, sizeof self - 1);
    if (len <= 0)
        return 1;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_death_is_told_apart, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_does_not_stop_is_ended, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_dies_loading_is_not_started_again, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
