/* Log lines: their form, what is held back, and that nobody waits for the reader. Standard error is
 * a pipe here while a test runs; what went wrong is told on the true one. */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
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
#include "node/shell/log/tail.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { MANY = 20000, MESSAGES = 40, HANG_S = 60, TEXT_BYTES = 2 * LOG_PENDING_BYTES };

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
        text = text != NULL ? text : malloc(TEXT_BYTES);
        assert_true(text_len + (size_t)n < TEXT_BYTES);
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
    for (const char *at = text;
         at != NULL && (at = memchr(at, what[0], text_len - (size_t)(at - text))) != NULL; at++)
        n += strncmp(at, what, strlen(what)) == 0;
    return n;
}

/* Messages that are each another, so that none is held back as a repetition. */
static const char *message(size_t i)
{
    static char messages[MANY][8];
    snprintf(messages[i], sizeof messages[i], "m%zu", i);
    return messages[i];
}

/* Returns a text of which MANY overflow the sink's buffer. */
static const char *filler(void)
{
    static char bytes[LOG_PENDING_BYTES / MANY + 20];
    return memset(bytes, 'x', sizeof bytes - 1);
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

static void read_all(void)
{
    while (!log_drain()) /* the alarm is the deadline */
        read_on();
    read_on();
    log_flush(false);
    read_on();
}

static void expect_all_or_told(void)
{
    char *told;
    read_all();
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
        log_line(LOG_LEVEL_WARN, message(i), "filler", filler(), NULL);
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
        log_line(LOG_LEVEL_WARN, message(i), "filler", filler(), NULL);
    expect_all_or_told();
}

static void application_says(enum log_level level, const char *said)
{
    const struct log_field fields[] = {{"entity", "box/1"}, {"text", said}, {"method", "go"}};
    log_foreign(level, "says", fields, 3);
}

static void a_full_buffer_has_room_for_errors_and_the_node(void **state)
{
    (void)state;
    uint64_t before = log_count_lost();
    watch_pipe();
    for (size_t i = 0; i < MANY; i++)
        application_says(LOG_LEVEL_WARN, filler());
    uint64_t lost = log_count_lost() - before;
    assert_in_range(lost, 1, MANY / 2);
    for (int i = 0; i < 2 * LOG_BURST; i++)
        application_says(LOG_LEVEL_ERROR, filler());
    log_line(LOG_LEVEL_INFO, "own", "filler", filler(), NULL);
    read_all();
    assert_int_equal(lines_with("level=warn msg=says") + lost, MANY);
    assert_int_equal(lines_with("level=error msg=says"), 2 * LOG_BURST);
    assert_int_equal(lines_with("msg=own"), 1);
}

static void a_lagging_reader_gets_whole_lines_when_the_buffer_wraps(void **state)
{
    (void)state;
    watch_pipe();
    for (size_t i = 0; i < MANY; i++) {
        application_says(LOG_LEVEL_INFO, filler());
        if (i % 200 == 199)
            read_on();
    }
    read_all();
    size_t len = strcspn(text, "\n") + 1, time_len = strcspn(text, " ");
    assert_int_equal(text_len, MANY * len);
    for (size_t i = 1; i < MANY; i++)
        assert_true(memcmp(text + time_len, text + i * len + time_len, len - time_len) == 0);
}

static void a_long_text_continues_on_further_lines(void **state)
{
    (void)state;
    static char stack[30000];
    size_t len = 0, parts_n = 0;
    for (int i = 0; len < sizeof stack - 100; i++)
        len += (size_t)sprintf(stack + len, i < 500 ? "  at \"f%d\"\n" : "é\x01😀%d", i);
    watch_pipe();
    log_setup(LOG_FORMAT_JSON, LOG_LEVEL_INFO);
    application_says(LOG_LEVEL_ERROR, stack);
    read_all();
    const char *rest = stack;
    for (const char *at = text; *at != '\0'; at = strchr(at, '\n') + 1) {
        const char *said, *part, *method;
        json_t *line = json_loadb(at, strcspn(at, "\n"), 0, NULL);
        assert_int_equal(
            json_unpack(line, "{ssssss}", "text", &said, "part", &part, "method", &method), 0);
        assert_int_equal(strtoul(part, NULL, 10), ++parts_n);
        assert_string_equal(method, "go");
        assert_memory_equal(said, rest, strlen(said));
        rest += strlen(said);
        assert_true(parts_n > 1 || rest[-1] == '\n');
        json_decref(line);
    }
    assert_string_equal(rest, "");
}

static void text_cannot_forge_a_line_or_a_field(void **state)
{
    (void)state;
    watch_pipe();
    application_says(LOG_LEVEL_INFO, "\" method=x\r\nts=1\x1b[2J\xc2\x85\xe2\x80\xa8é");
    read_on();
    assert_string_equal(
        strstr(text, "text="),
        "text=\"\\\" method=x\\u000d\\nts=1\\u001b[2J\\u0085\\u2028é\" method=go\n");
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

static void the_tail_keeps_errors_and_the_lines_of_the_node(void **state)
{
    (void)state;
    struct arena arena;
    const struct outside_line *lines;
    uint64_t next, own_n = 0, errors_n = 0;
    arena_init(&arena, 0, 0);
    watch_pipe();
    log_line(LOG_LEVEL_INFO, "before the flood", NULL);
    for (int i = 0; i < 4 * LOG_TAIL_LINES; i++)
        application_says(i < 2 * LOG_TAIL_LINES ? LOG_LEVEL_ERROR : LOG_LEVEL_INFO, "x");
    read_all();
    assert_int_equal(log_tail_read(0, 0, LOG_TAIL_LINES, &arena, &lines, &next), LOG_TAIL_LINES);
    for (size_t i = 0; i < LOG_TAIL_LINES; i++) {
        own_n += strcmp(lines[i].message, "before the flood") == 0;
        errors_n += strcmp(lines[i].message, "says") == 0 && lines[i].level == LOG_LEVEL_ERROR;
    }
    assert_int_equal(own_n, 1);
    assert_int_equal(errors_n, LOG_TAIL_SHARE_LINES);
    next = lines[0].number;
    for (size_t i = 1; i < LOG_TAIL_LINES; i++) { /* paging crosses the gaps */
        const struct outside_line *one;
        assert_int_equal(log_tail_read(next, 0, 1, &arena, &one, &next), 1);
        assert_int_equal(one->number, lines[i].number);
    }
    arena_close(&arena);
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
        TEST(a_full_buffer_has_room_for_errors_and_the_node),
        TEST(a_lagging_reader_gets_whole_lines_when_the_buffer_wraps),
        TEST(a_long_text_continues_on_further_lines),
        TEST(text_cannot_forge_a_line_or_a_field),
        TEST(the_descriptor_stays_as_it_was),
        TEST(a_reader_that_has_gone_is_no_loss),
        TEST(the_tail_keeps_errors_and_the_lines_of_the_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
