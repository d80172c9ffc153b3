/* troupe load FILE: many calls, one JSON object per line. Reads the file; run.c does the rest. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/utf8.h"
#include "tools/cli/common/output.h"
#include "tools/cli/load/backslashes.h"
#include "tools/cli/load/line_reader.h"
#include "tools/cli/load/run.h"

enum { DEFAULT_BATCH = 64, DEFAULT_IN_FLIGHT = 32 };

static const char about[] =
    "Sends one call for each line of FILE (\"-\" for standard input). Each line is a JSON\n"
    "object; payload and ack are optional:\n"
    "\n"
    "  {\"entity\": \"venue/42\", \"method\": \"create\", \"payload\": {\"name\": \"Hall\"}, "
    "\"ack\": \"durable\"}\n"
    "\n"
    "A line {\"transaction\": [CALL, ...]} runs up to 16 such calls as one transaction.\n"
    "\n"
    "Calls to the same entity are sent in file order. Calls that a node rejects because it\n"
    "is full are retried. See docs/reference/import.md for ordering and error handling.\n"
    "\n"
    "Examples:\n"
    "  troupe load bookings.jsonl --errors errors.jsonl\n"
    "  zcat places.jsonl.gz | troupe load - --batch 128";

static const char epilogue[] =
    "Malformed lines are reported and skipped. The load stops if no node replies, or if all\n"
    "calls are rejected for the duration of --timeout.\n"
    "\n"
    "Exit codes: 0 all lines succeeded; 1 some failed; 2 usage error; 3 no reply.";

struct load {
    struct load_run run;
    int ack;
    bool strict;
    const char *encoding;
    struct line_reader reader;
    struct load_backslashes backslashes;
};

static bool is_blank(struct troupe_bytes line)
{
    for (size_t i = 0; i < line.len; i++)
        if (line.data[i] != ' ' && line.data[i] != '\t')
            return false;
    return true;
}

static int take_line(struct load *l, struct troupe_bytes text)
{
    struct load_line line;
    char why[LOAD_WHY_BYTES];
    if (is_blank(text))
        return 0;
    load_backslashes_note(&l->backslashes, text, l->run.line);
    if (!load_line_parse(&line, text, (enum troupe_ack)l->ack, why)) {
        load_report_malformed(&l->run.report, l->run.line, why);
        return 0;
    }
    int rc = load_run_add(&l->run, &line);
    load_line_close(&line);
    return rc;
}

/* Input that comes slowly must not wait for full batches. */
static bool input_pauses(const struct line_reader *reader)
{
    size_t have = reader->end - reader->begin;
    if (reader->at_end || (have > 0 && memchr(reader->buffer + reader->begin, '\n', have) != NULL))
        return false;
    struct pollfd ready = {.fd = reader->text.fd, .events = POLLIN};
    return poll(&ready, 1, 0) == 0;
}

static bool is_too_strict(struct load *l)
{
    return l->strict && load_report_counts(&l->run.report).malformed > 0;
}

/* Reads and sends until the end or until it has to stop; 0, or an exit code after saying why. */
static int run_lines(struct load *l, const char *path)
{
    struct troupe_bytes line;
    int rc = 0;
    while (rc == 0 && !load_run_must_stop(&l->run) && !is_too_strict(l)) {
        if (input_pauses(&l->reader))
            rc = load_run_flush(&l->run);
        enum line_result result = rc != 0 ? LINE_END : line_reader_next(&l->reader, &line);
        if (result == LINE_END || result == LINE_INTERRUPTED)
            break;
        if (result == LINE_ERROR) {
            bool is_refused = errno == EILSEQ && l->run.line == 0;
            fprintf(stderr, "troupe load: %s: %s\n", path, l->reader.text.why);
            if (is_refused)
                return EXIT_USAGE;
            fprintf(stderr, "Stopped after line %" PRIu64 ".\n", l->run.line);
            return EXIT_ANSWERED;
        }
        l->run.line = l->reader.number;
        l->run.read_bytes = l->reader.read_bytes;
        if (result == LINE_TOO_LONG)
            load_report_malformed(&l->run.report, l->run.line, "longer than 16 MiB");
        else
            rc = take_line(l, line);
    }
    return rc;
}

/* Reads a regular file once before any call is sent, so that repeating the command with another
 * --encoding runs no call twice. Returns 0, or an exit code after saying why. */
static int check_encoding(struct load *l, const char *path, int fd)
{
    struct stat file;
    if (fstat(fd, &file) != 0 || !S_ISREG(file.st_mode))
        return 0;
    l->run.whole_bytes = (uint64_t)file.st_size;
    off_t start = lseek(fd, 0, SEEK_CUR);
    struct line_reader reader;
    struct troupe_bytes line;
    line_reader_init(&reader, fd);
    enum line_result result =
        text_reader_set_encoding(&reader.text, l->encoding) ? LINE_OK : LINE_ERROR;
    while (result == LINE_OK || result == LINE_TOO_LONG) {
        result = line_reader_next(&reader, &line);
        if (result == LINE_OK && !utf8_is_valid(line))
            break;
    }
    if (result == LINE_OK)
        fprintf(stderr, "troupe load: %s: line %" PRIu64 " is not UTF-8: %s\n", path, reader.number,
                TEXT_READER_ADVICE);
    else if (result != LINE_END)
        fprintf(stderr, "troupe load: %s: %s\n", path, reader.text.why);
    line_reader_close(&reader);
    lseek(fd, start, SEEK_SET);
    return result == LINE_END ? 0 : EXIT_USAGE;
}

static int run(struct load *l, const char *path)
{
    int rc = load_run_begin(&l->run);
    if (rc != 0)
        return rc;
    rc = load_run_end(&l->run, run_lines(l, path));
    if (rc == EXIT_USAGE) /* nothing was sent */
        return rc;
    load_report_finish(&l->run.report, l->run.seconds, l->run.common.json);
    load_backslashes_warn(&l->backslashes);
    rc = load_run_exit_code(&l->run, rc);
    if (is_too_strict(l) && !streams_have_stopped(&l->run.streams))
        fprintf(stderr, "Stopped at line %" PRIu64 ", which is malformed (--strict).\n",
                l->run.line);
    return rc;
}

static int open_files(struct load *l, const char *path)
{
    bool is_stdin = strcmp(path, "-") == 0;
    int fd = is_stdin ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        fprintf(stderr, "troupe load: %s: %s\n", path, strerror(errno));
        return EXIT_USAGE;
    }
    int rc;
    line_reader_init(&l->reader, fd);
    if (text_reader_set_encoding(&l->reader.text, l->encoding)) {
        const char *name = is_stdin ? "standard input" : path;
        rc = load_run_open(&l->run, fd);
        if (rc == 0)
            rc = check_encoding(l, name, fd);
        if (rc == 0)
            rc = run(l, name);
        rc = load_run_close(&l->run, rc);
    } else {
        rc = usage_error("load", "%s", l->reader.text.why);
    }
    line_reader_close(&l->reader);
    if (!is_stdin)
        close(fd);
    return rc;
}

int command_load(int argc, char **argv)
{
    struct load l = {.run = {.command = "load",
                             .contents = "calls",
                             .common.timeout_ms = LOAD_TIMEOUT_MS,
                             .batch_calls = DEFAULT_BATCH,
                             .in_flight = DEFAULT_IN_FLIGHT,
                             .flags = TROUPE_CALL_JSON},
                     .encoding = TEXT_READER_DEFAULT};
    char *arguments[1];
    int n;
    const struct option options[] = {
        NUMBER_OPTION("batch", &l.run.batch_calls, 1, 4096, "N",
                      "calls per batch, 1 to 4,096 (default 64)"),
        NUMBER_OPTION("in-flight", &l.run.in_flight, 1, STREAMS_MAX, "N",
                      "concurrent batches, 1 to 1,024 (default 32)"),
        CHOICE_OPTION("ack", &l.ack, output_acks, "LEVEL",
                      "ack level for lines without one (default: memory)"),
        TEXT_OPTION("errors", &l.run.errors_path, "FILE",
                    "write all errors to FILE as JSON Lines\n"
                    "(default: show the first 10)"),
        TEXT_OPTION("replies", &l.run.replies_path, "FILE",
                    "write all replies to FILE as JSON Lines, in order of\n"
                    "arrival, with their input line numbers"),
        TEXT_OPTION("encoding", &l.encoding, "NAME", TEXT_READER_HELP),
        FLAG_OPTION("strict", &l.strict, "stop at the first malformed line"),
        {0},
    };
    const struct usage usage = USAGE("load", "FILE", 1, 1, &l.run.common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    return rc != OPTIONS_GO_ON ? rc : open_files(&l, arguments[0]);
}
