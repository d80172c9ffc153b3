/* Log lines: their form, what is held back, and that nobody waits for the reader. Standard error is
 * a pipe here while a test runs; what went wrong is told on the true one. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/shell/log/log.h"
#include "node/shell/log/sink.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { MANY = 20000, MESSAGES = 40, HANG_S = 60 };

static int true_stderr = -1, reader = -1;
static char *text; /* what was read */
static size_t text_len;

/* fds: the reader's end, the writer's. */
static void watch(const int fds[2])
{
    true_stderr = dup(STDERR_FILENO);
    reader = fds[0];
    assert_int_equal(dup2(fds[1], STDERR_FILENO), STDERR_FILENO);
    close(fds[1]);
    log_setup(LOG_FORMAT_LOGFMT, LOG_LEVEL_INFO);
    alarm(HANG_S); /* who waits for the reader waits for ever */
}

static void watch_pipe(void)
{
    int fds[2];
    assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
    assert_int_equal(fcntl(fds[0], F_SETFL, O_NONBLOCK), 0);
    watch(fds);
}

/* All that is there. */
static void read_on(void)
{
    char bytes[65536];
    ssize_t n;
    while ((n = read(reader, bytes, sizeof bytes)) > 0) {
        text = realloc(text, text_len + (size_t)n + 1);
        assert_non_null(text);
        memcpy(text + text_len, bytes, (size_t)n);
        text_len += (size_t)n;
        text[text_len] = '\0';
    }
}

static int look_away(void **state)
{
    (void)state;
    if (true_stderr < 0)
        return 0;
    log_flush(true);
    dup2(true_stderr, STDERR_FILENO);
    close(true_stderr);
    close(reader);
    true_stderr = reader = -1;
    log_setup(LOG_FORMAT_LOGFMT, LOG_LEVEL_INFO);
    alarm(0);
    free(text);
    text = NULL;
    text_len = 0;
    return 0;
}

static size_t lines_with(const char *what)
{
    size_t n = 0;
    for (const char *at = text; at != NULL && (at = strstr(at, what)) != NULL; at += strlen(what))
        n++;
    return n;
}

/* Messages that are each another, so that none is held back as a repetition. */
static const char *message(size_t i)
{
    static char messages[MANY][8];
    snprintf(messages[i], sizeof messages[i], "m%zu", i);
    return messages[i];
}

static void a_line_is_logfmt_or_json(void **state)
{
    (void)state;
    char out[LOG_LINE_BYTES_MAX];
    const struct log_field fields[] = {{"plain", "a-b"}, {"quoted", "a \"b\"\n"}, {"empty", ""}};
    log_format_line(out, LOG_FORMAT_LOGFMT, "T", LOG_LEVEL_WARN, "x y", fields, 3);
    assert_string_equal(out, "ts=T level=warn msg=\"x y\" plain=a-b quoted=\"a \\\"b\\\"\\n\"\n");
    log_format_line(out, LOG_FORMAT_JSON, "T", LOG_LEVEL_INFO, "x\xff", fields, 1);
    assert_string_equal(
        out, "{\"ts\":\"T\",\"level\":\"info\",\"msg\":\"x\\\\xff\",\"plain\":\"a-b\"}\n");
}

static void repetitions_are_held_back_and_counted(void **state)
{
    (void)state;
    watch_pipe();
    for (int i = 0; i < LOG_BURST + 7; i++)
        log_line(LOG_LEVEL_WARN, "again", NULL);
    log_flush(true);
    read_on();
    assert_int_equal(lines_with("msg=again"), LOG_BURST);
    assert_int_equal(lines_with("msg=\"repeated log lines were suppressed\" lines=7 like=again"),
                     1);
}

/* All of an application's lines have one message: its prints and its stack traces. */
static void repetitions_do_not_hold_back_another_level(void **state)
{
    (void)state;
    static const char says[] = "says";
    watch_pipe();
    for (int i = 0; i < 2 * (LOG_BURST + 7); i++)
        log_line(i % 2 == 0 ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, says, NULL);
    log_line(LOG_LEVEL_ERROR, says, NULL);
    log_flush(true);
    read_on();
    assert_int_equal(lines_with("level=info msg=says"), LOG_BURST);
    assert_int_equal(lines_with("level=warn msg=says"), LOG_BURST);
    assert_int_equal(lines_with("level=error msg=says"), 1);
    assert_int_equal(lines_with("lines=7 like=says"), 2);
}

static void what_finds_no_room_waits_for_it(void **state)
{
    (void)state;
    watch_pipe();
    assert_true(fcntl(reader, F_SETPIPE_SZ, 4096) > 0);
    for (size_t i = 0; i < MESSAGES; i++)
        log_line(LOG_LEVEL_WARN, message(i), "filler",
                 "0123456789012345678901234567890123456789"
                 "0123456789012345678901234567890123456789",
                 NULL);
    read_on();
    assert_true(lines_with("\n") < MESSAGES);
    for (size_t i = 0; i < MESSAGES; i++) {
        log_flush(false);
        read_on();
    }
    assert_int_equal(lines_with("\n"), MESSAGES);
    assert_int_equal(lines_with("lost"), 0);
}

static void expect_all_or_told(void)
{
    char *told;
    for (size_t i = 0; i < MANY && lines_with("the log reader is too slow") == 0; i++) {
        log_flush(false);
        read_on();
    }
    assert_int_equal(lines_with("the log reader is too slow\" lines="), 1);
    told = strstr(text, "the log reader is too slow\" lines=");
    size_t lost = strtoul(told + strlen("the log reader is too slow\" lines="), NULL, 10);
    assert_true(lost > 0);
    assert_int_equal(lines_with("msg=m") + lost, MANY);
}

static void nobody_waits_for_a_reader_who_has_stopped(void **state)
{
    (void)state;
    watch_pipe();
    for (size_t i = 0; i < MANY; i++)
        log_line(LOG_LEVEL_WARN, message(i), NULL);
    expect_all_or_told();
}

static void nor_at_a_socket(void **state)
{
    (void)state;
    int fds[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
    assert_int_equal(fcntl(fds[0], F_SETFL, O_NONBLOCK), 0);
    watch(fds);
    for (size_t i = 0; i < MANY; i++)
        log_line(LOG_LEVEL_WARN, message(i), NULL);
    expect_all_or_told();
}

/* Standard error is others', too: they find it as they knew it. */
static void the_descriptor_stays_as_it_was(void **state)
{
    (void)state;
    watch_pipe();
    log_line(LOG_LEVEL_WARN, "one", NULL);
    assert_int_equal(fcntl(STDERR_FILENO, F_GETFL) & O_NONBLOCK, 0);
}

static void a_reader_that_has_gone_is_no_loss(void **state)
{
    (void)state;
    signal(SIGPIPE, SIG_IGN); /* as the node does */
    watch_pipe();
    close(reader);
    reader = open("/dev/null", O_RDONLY | O_CLOEXEC);
    for (size_t i = 0; i < MANY; i++)
        log_line(LOG_LEVEL_WARN, message(i), NULL);
}

static void the_level_is_changed_and_goes_back(void **state)
{
    (void)state;
    watch_pipe();
    assert_false(log_level_change("loud", 0));
    assert_true(log_level_change("error", 0));
    log_line(LOG_LEVEL_WARN, "unseen", NULL);
    assert_true(log_level_change("debug", 3600000));
    log_flush(false);
    log_line(LOG_LEVEL_DEBUG, "shown", NULL);
    assert_in_range(log_level_now().left_ms, 1, 3600000);
    assert_true(log_level_change("debug", 1));
    while (strcmp(log_level_now().level, "info") != 0) /* the alarm is the deadline */
        log_flush(false);
    log_line(LOG_LEVEL_DEBUG, "unseen", NULL);
    read_on();
    assert_int_equal(lines_with("msg=unseen"), 0);
    assert_int_equal(lines_with("msg=shown"), 1);
    assert_int_equal(lines_with("changed the log level"), 4);
}

static off_t size_of(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 ? st.st_size : -1;
}

static void a_file_that_fails_is_told_of_and_tried_again(void **state)
{
    (void)state;
    static char path[64];
    char folder[] = "/tmp/troupe-log-XXXXXX";
    assert_non_null(mkdtemp(folder));
    snprintf(path, sizeof path, "%s/log", folder);
    watch_pipe();
    assert_int_equal(log_to_file(folder), EISDIR);
    assert_int_equal(log_to_file(path), 0);
    log_line(LOG_LEVEL_INFO, "filed", NULL);
    off_t one = size_of(path);
    assert_true(one > 0);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(rmdir(folder), 0);
    log_line(LOG_LEVEL_INFO, "astray", NULL);
    log_line(LOG_LEVEL_INFO, "astray", NULL);
    assert_int_equal(mkdir(folder, 0700), 0);
    log_line(LOG_LEVEL_INFO, "filed", NULL);
    assert_int_equal(size_of(path), one);
    assert_int_equal(log_to_file(NULL), 0);
    unlink(path);
    rmdir(folder);
    read_on();
    assert_int_equal(lines_with("msg=filed"), 0);
    assert_int_equal(lines_with("msg=astray"), 2);
    assert_int_equal(lines_with("cannot write the log file"), 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, look_away)
    const struct CMUnitTest tests[] = {
        TEST(a_line_is_logfmt_or_json),
        TEST(the_level_is_changed_and_goes_back),
        TEST(a_file_that_fails_is_told_of_and_tried_again),
        TEST(repetitions_are_held_back_and_counted),
        TEST(repetitions_do_not_hold_back_another_level),
        TEST(what_finds_no_room_waits_for_it),
        TEST(nobody_waits_for_a_reader_who_has_stopped),
        TEST(nor_at_a_socket),
        TEST(the_descriptor_stays_as_it_was),
        TEST(a_reader_that_has_gone_is_no_loss),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
