/* The troupe command: its parts, and its commands as functions against a fake node. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "status.pb-c.h"
#include "tests/support/ports.h"
#include "tests/unit/sdk/c/fake_node.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/cli.h"
#include "tools/cli/common/duration.h"
#include "tools/cli/common/near.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/settings.h"
#include "tools/cli/load/line.h"
#include "tools/cli/load/line_reader.h"
#include "troupe/status.h"

/* ---- parts ---- */

static void typos_are_recognised(void **state)
{
    (void)state;
    static const char *const words[] = {"call", "get", "load", "status"};
    static const char *const cases[][2] = {
        {"cal", "call"},
        {"staus", "status"},
        {"stauts", "status"},
        {"laod", "load"},
        {"statusses", "status"},
        {"gte", "get"},
        {"venue", NULL},
        {"", NULL},
        {"a-word-that-is-longer-than-thirty-two-characters", NULL},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *meant = near_find(cases[i][0], words, 4);
        assert_int_equal(meant == NULL, cases[i][1] == NULL);
        if (meant != NULL)
            assert_string_equal(meant, cases[i][1]);
    }
}

static void durations_are_read_and_written(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint32_t ms; /* 0: not a duration */
    } cases[] = {
        {"500ms", 500},
        {"5s", 5000},
        {"5", 5000},
        {"1.5m", 90000},
        {"2min", 120000},
        {"1h", 3600000},
        {".5s", 500},
        {"0", 0},
        {"0.1ms", 0},
        {"2h", 0},
        {"5x", 0},
        {"", 0},
        {"-5s", 0},
        {"inf", 0},
        {"0x10s", 0},
        {"1e3ms", 0},
        {"5 s", 0},
        {"nan", 0},
        {"9999999999999999999999s", 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint32_t ms = 0;
        if (duration_parse(cases[i].text, &ms) != (cases[i].ms != 0) || ms != cases[i].ms)
            fail_msg("\"%s\" is taken for %u ms", cases[i].text, ms);
    }
    char text[DURATION_TEXT_BYTES];
    assert_string_equal(duration_text(850, text), "850 ms");
    assert_string_equal(duration_text(4250, text), "4.2 s");
    assert_string_equal(duration_text(192000, text), "3 min 12 s");
    assert_string_equal(duration_text(5 * 3600000 + 7 * 60000, text), "5 h 7 min");
    assert_string_equal(duration_text(UINT64_C(12) * 86400000 + 3 * 3600000, text), "12 d 3 h");
    char number[OUTPUT_NUMBER_BYTES];
    assert_string_equal(output_number(0, number), "0");
    assert_string_equal(output_number(999, number), "999");
    assert_string_equal(output_number(1234567, number), "1,234,567");
    assert_string_equal(output_number(UINT64_MAX, number), "18,446,744,073,709,551,615");
    assert_string_equal(output_bytes(1023, number), "1023 B");
    assert_string_equal(output_bytes(50435000, number), "48.1 MiB");
}

static void json_is_indented_and_not_rewritten(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"{}", "{}"},
        {"[ ]", "[]"},
        {"42.4", "42.4"},
        {"{\"a\":42.4,\"b\":[1,{\"c\":[]}]}",
         "{\n  \"a\": 42.4,\n  \"b\": [\n    1,\n    {\n      \"c\": []\n    }\n  ]\n}"},
        {"[\"\\\\\", \n \"{\\\",:\"]", "[\n  \"\\\\\",\n  \"{\\\",:\"\n]"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char *text = NULL;
        size_t len = 0;
        FILE *file = open_memstream(&text, &len);
        output_indented(file, troupe_bytes_of(cases[i][0]));
        fclose(file);
        assert_string_equal(text, cases[i][1]);
        free(text);
    }
}

/* A temporary file that holds a text; the descriptor is at its beginning. */
static int file_with(const void *text, size_t len)
{
    char path[] = "/tmp/troupe-cli-XXXXXX";
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    unlink(path);
    assert_int_equal(write(fd, text, len), len);
    assert_int_equal(lseek(fd, 0, SEEK_SET), 0);
    return fd;
}

static void lines_are_read_as_they_are(void **state)
{
    (void)state;
    static const char text[] = "first\n\r\n\nfourth\r\nlast\0one";
    static const char *const lines[] = {"first", "", "", "fourth"};
    struct line_reader reader;
    struct troupe_bytes line;
    int fd = file_with(text, sizeof text - 1);
    line_reader_init(&reader, fd);
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(line_reader_next(&reader, &line), LINE_OK);
        assert_true(troupe_bytes_equal(line, troupe_bytes_of(lines[i])));
        assert_int_equal(reader.number, i + 1);
    }
    assert_int_equal(line_reader_next(&reader, &line), LINE_OK);
    assert_true(troupe_bytes_equal(line, troupe_bytes("last\0one", 8)));
    assert_int_equal(line_reader_next(&reader, &line), LINE_END);
    assert_int_equal(line_reader_next(&reader, &line), LINE_END);
    assert_int_equal(reader.read_bytes, sizeof text - 1);
    line_reader_close(&reader);
    close(fd);
}

/* A byte-order mark, and all line ends; the last CR comes alone, and its LF later. */
static void lines_of_other_systems_are_read(void **state)
{
    (void)state;
    static const char *const parts[] = {"\357\273\277first\rsecond\r\n", "third\r", "\nfourth\r"};
    static const char *const lines[] = {"first", "second", "third", "fourth"};
    struct line_reader reader;
    struct troupe_bytes line;
    int fds[2];
    assert_int_equal(pipe2(fds, O_NONBLOCK | O_CLOEXEC), 0);
    line_reader_init(&reader, fds[0]);
    for (size_t part = 0, i = 0; part < 3; part++) {
        assert_int_equal(write(fds[1], parts[part], strlen(parts[part])), strlen(parts[part]));
        if (part == 2)
            close(fds[1]);
        for (enum line_result rc; (rc = line_reader_next(&reader, &line)) == LINE_OK; i++) {
            assert_true(i < 4 && troupe_bytes_equal(line, troupe_bytes_of(lines[i])));
            assert_int_equal(reader.number, i + 1);
        }
        assert_int_equal(i, part == 2 ? 4 : 2);
    }
    line_reader_close(&reader);
    close(fds[0]);
}

static void long_lines_are_skipped(void **state)
{
    (void)state;
    size_t big = (size_t)LINE_BYTES_MAX + 1;
    size_t sizes[] = {LINE_BYTES_MAX, big, 3 * big, 10};
    char *text = malloc(big * 6);
    size_t len = 0;
    for (size_t i = 0; i < 4; i++) {
        memset(text + len, 'a' + (int)i, sizes[i]);
        len += sizes[i];
        text[len++] = '\n';
    }
    struct line_reader reader;
    struct troupe_bytes line;
    int fd = file_with(text, len);
    line_reader_init(&reader, fd);
    assert_int_equal(line_reader_next(&reader, &line), LINE_OK);
    assert_int_equal(line.len, LINE_BYTES_MAX);
    assert_int_equal(line_reader_next(&reader, &line), LINE_TOO_LONG);
    assert_int_equal(line_reader_next(&reader, &line), LINE_TOO_LONG);
    assert_int_equal(line_reader_next(&reader, &line), LINE_OK);
    assert_int_equal(reader.number, 4);
    assert_true(troupe_bytes_equal(line, troupe_bytes_of("dddddddddd")));
    assert_int_equal(line_reader_next(&reader, &line), LINE_END);
    assert_true(reader.capacity <= 2 * (size_t)LINE_BYTES_MAX + (1 << 20));
    line_reader_close(&reader);
    close(fd);
    free(text);
}

static void a_load_line_is_a_call(void **state)
{
    (void)state;
    struct load_line line;
    char why[LOAD_WHY_BYTES];
    const char *text =
        "{\"ack\": \"durable\", \"entity\": \"venue/4 \\\"2\\\"/x\", \"method\": \"book\","
        " \"payload\": {\"slot\": [1, 2.5, \"\\u00e4\"]}}";
    assert_true(load_line_parse(&line, troupe_bytes_of(text), TROUPE_ACK_MEMORY, why));
    assert_true(troupe_bytes_equal(line.kind, troupe_bytes_of("venue")));
    assert_true(troupe_bytes_equal(line.id, troupe_bytes_of("4 \"2\"/x")));
    assert_true(troupe_bytes_equal(line.method, troupe_bytes_of("book")));
    assert_true(
        troupe_bytes_equal(line.payload, troupe_bytes_of("{\"slot\":[1,2.5,\"\xc3\xa4\"]}")));
    assert_int_equal(line.ack, TROUPE_ACK_DURABLE);
    load_line_close(&line);
    text = "{\"entity\": \"a/1\", \"payload\": [18446744073709551615], \"method\": \"add\"}";
    assert_true(load_line_parse(&line, troupe_bytes_of(text), TROUPE_ACK_MEMORY, why));
    assert_true(troupe_bytes_equal(line.payload, troupe_bytes_of("[18446744073709551615]")));
    load_line_close(&line);
    text = "{\"entity\": \"user/1\", \"method\": \"touch\"}";
    assert_true(load_line_parse(&line, troupe_bytes_of(text), TROUPE_ACK_REPLICA, why));
    assert_int_equal(line.payload.len, 0);
    assert_int_equal(line.ack, TROUPE_ACK_REPLICA);
    load_line_close(&line);
}

static void bad_load_lines_are_explained(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"{\"entity\": \"venue/1\"", "column 20"},
        {"[]", "must be a JSON object"},
        {"17", "must be a JSON object"},
        {"{\"entity\": \"venue/1\"}", "\"method\" is missing"},
        {"{\"method\": \"x\"}", "\"entity\" is missing"},
        {"{\"entity\": 1, \"method\": \"x\"}", "\"entity\" must be a string"},
        {"{\"entity\": \"venue\", \"method\": \"x\"}", "kind/id"},
        {"{\"entity\": \"V/1\", \"method\": \"x\"}", "a-z"},
        {"{\"entity\": \"v/1\", \"method\": \"x\", \"ack\": \"safe\"}", "\"durable\""},
        {"{\"entity\": \"v/1\", \"method\": \"x\", \"ack\": 2}", "\"durable\""},
        {"{\"entity\": \"v/1\", \"method\": \"x\", \"paylaod\": {}}", "did you mean \"payload\""},
        {"{\"entity\": \"v/1\", \"method\": \"x\", \"zebra\": {}}", "expected entity"},
        {"{\"entity\": \"v/1\", \"entity\": \"v/2\", \"method\": \"x\"}", "duplicate"},
        {"{\"entity\": \"v/\xe9\"}", "not UTF-8: pass --encoding"},
        {"[", "jq -c"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct load_line line;
        char why[LOAD_WHY_BYTES] = "";
        bool ok = load_line_parse(&line, troupe_bytes_of(cases[i][0]), TROUPE_ACK_MEMORY, why);
        if (ok || strstr(why, cases[i][1]) == NULL)
            fail_msg("%s gives \"%s\", not \"%s\"", cases[i][0], why, cases[i][1]);
    }
}

/* ---- commands ---- */

enum { ENTITIES = 100 };

/* Answers by the method: "taken" ALREADY_EXISTS, "down" UNAVAILABLE, "echo" its payload; counts per
 * entity, whose payloads must come as 0, 1, 2 … */
struct world {
    unsigned calls, next[ENTITIES];
    bool in_order, json, released;
    enum troupe_ack ack;
    uint64_t sequence;
    unsigned requests, room; /* see answer_tightly */
    Troupe__Rpc__NodeStatus status;
    uint8_t packed[1024];
};

/* One entity is held back, until it is released. */
static struct troupe_bytes pack_quarantine(struct world *w)
{
    Troupe__Rpc__Quarantine all = TROUPE__RPC__QUARANTINE__INIT;
    Troupe__Rpc__Quarantined e = TROUPE__RPC__QUARANTINED__INIT, *at = &e;
    char entity[] = "venue/4/\xC3\xA9", why[] = "exit(3) in start of venue/4/\xC3\xA9";
    e.entity = entity;
    e.why = why;
    e.ended_node = true;
    e.strikes = 2;
    e.age_ms = 3000;
    e.left_ms = 297000;
    all.entities = &at;
    all.n_entities = !w->released;
    return troupe_bytes(w->packed, troupe__rpc__quarantine__pack(&all, w->packed));
}

static struct troupe_bytes pack_release(struct world *w, struct troupe_bytes payload)
{
    Troupe__Rpc__Release answer = TROUPE__RPC__RELEASE__INIT;
    Troupe__Rpc__ReleaseRequest *r =
        troupe__rpc__release_request__unpack(NULL, payload.len, payload.data);
    answer.released = !w->released && r != NULL && strcmp(r->kind, "venue") == 0 &&
                      r->id.len == 4 && memcmp(r->id.data, "4/\xC3\xA9", 4) == 0;
    w->released |= answer.released;
    troupe__rpc__release_request__free_unpacked(r, NULL);
    return troupe_bytes(w->packed, troupe__rpc__release__pack(&answer, w->packed));
}

static void one_call(struct world *w, const struct rpc_call *call, struct rpc_result *result)
{
    w->calls++;
    w->ack = (enum troupe_ack)call->ack;
    w->sequence = call->sequence;
    w->json = call->format == RPC_JSON;
    result->payload = call->payload;
    if (troupe_bytes_equal(call->method, troupe_bytes_of("taken"))) {
        result->status = TROUPE_ALREADY_EXISTS;
        result->message = troupe_bytes_of("it is there");
    } else if (troupe_bytes_equal(call->method, troupe_bytes_of("down"))) {
        result->status = TROUPE_UNAVAILABLE;
        result->message = troupe_bytes_of("its node is away");
    } else if (troupe_bytes_equal(call->method, troupe_bytes_of("$get"))) {
        result->payload = troupe_bytes_of("{\"name\":\"Hall\"}");
    } else if (troupe_bytes_equal(call->method, troupe_bytes_of("status"))) {
        result->payload =
            troupe_bytes(w->packed, troupe__rpc__node_status__pack(&w->status, w->packed));
    } else if (troupe_bytes_equal(call->method, troupe_bytes_of("quarantine"))) {
        result->payload = pack_quarantine(w);
    } else if (troupe_bytes_equal(call->method, troupe_bytes_of("release"))) {
        result->payload = pack_release(w, call->payload);
    } else if (troupe_bytes_equal(call->method, troupe_bytes_of("members")) ||
               troupe_bytes_equal(call->method, troupe_bytes_of("ring"))) {
        result->status = TROUPE_UNIMPLEMENTED;
        result->message = troupe_bytes_of("$node has no such method; it has status");
    } else if (troupe_bytes_equal(call->method, troupe_bytes_of("count"))) {
        char id[16] = "", number[16] = "";
        memcpy(id, call->id.data, call->id.len);
        memcpy(number, call->payload.data, call->payload.len);
        if ((unsigned)atoi(number) != w->next[atoi(id)]++)
            w->in_order = false;
    }
}

static enum fake_action answer(void *data, const struct rpc_request *request,
                               struct rpc_reply *reply)
{
    for (size_t i = 0; i < request->calls_n; i++)
        one_call(data, &request->calls[i], &reply->results[i]);
    return FAKE_REPLY;
}

static void refuse(struct rpc_result *result, uint64_t version, enum troupe_ack ack)
{
    *result = (struct rpc_result){.status = TROUPE_RESOURCE_EXHAUSTED,
                                  .version = version,
                                  .ack = (uint8_t)ack,
                                  .message = troupe_bytes_of("raise memory-max")};
}

/* Has no room for every third request, and in the others for the first `room` calls. "full" is
 * refused by its handler, "empty" by that of an entity without a version, "never" by the node,
 * "later" by the node in the first request; at the first "lost" the connection breaks. */
static enum fake_action answer_tightly(void *data, const struct rpc_request *request,
                                       struct rpc_reply *reply)
{
    struct world *w = data;
    if (w->requests++ == 0 &&
        troupe_bytes_equal(request->calls[0].method, troupe_bytes_of("lost"))) {
        w->requests = 2;
        return FAKE_HANG_UP;
    }
    for (size_t i = 0; i < request->calls_n; i++) {
        struct troupe_bytes method = request->calls[i].method;
        if (w->requests % 3 == 0 || i >= w->room ||
            troupe_bytes_equal(method, troupe_bytes_of("never")) ||
            (w->requests == 1 && troupe_bytes_equal(method, troupe_bytes_of("later"))))
            refuse(&reply->results[i], 0, TROUPE_ACK_MEMORY);
        else if (troupe_bytes_equal(method, troupe_bytes_of("full")))
            refuse(&reply->results[i], 1, TROUPE_ACK_MEMORY);
        else if (troupe_bytes_equal(method, troupe_bytes_of("empty")))
            refuse(&reply->results[i], 0, TROUPE_ACK_DURABLE);
        else
            one_call(w, &request->calls[i], &reply->results[i]);
    }
    return FAKE_REPLY;
}

struct fixture {
    struct world world;
    struct fake_node *node;
    char out[4096], err[8192];
};

static int set_up(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    troupe__rpc__node_status__init(&f->world.status);
    f->world.in_order = true;
    f->node = fake_node_start(0, NULL, answer, &f->world);
    setenv("TROUPE_NODE", fake_node_address(f->node), 1);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    fake_node_stop(f->node);
    free(f);
    return 0;
}

static void slurp(int fd, char *text, size_t size)
{
    ssize_t n = pread(fd, text, size - 1, 0);
    text[n < 0 ? 0 : n] = '\0';
    close(fd);
}

/* Runs a command with its output captured; words end with NULL. */
static int run(struct fixture *f, int (*command)(int, char **), const char *const *words)
{
    char *argv[16];
    int argc = 0;
    for (; words[argc] != NULL; argc++)
        argv[argc] = strdup(words[argc]);
    argv[argc] = NULL;
    int out = file_with("", 0), err = file_with("", 0);
    fflush(stdout);
    fflush(stderr);
    int old_out = dup(STDOUT_FILENO), old_err = dup(STDERR_FILENO);
    dup2(out, STDOUT_FILENO);
    dup2(err, STDERR_FILENO);
    int rc = command(argc, argv);
    fflush(stdout);
    fflush(stderr);
    dup2(old_out, STDOUT_FILENO);
    dup2(old_err, STDERR_FILENO);
    close(old_out);
    close(old_err);
    slurp(out, f->out, sizeof f->out);
    slurp(err, f->err, sizeof f->err);
    for (int i = 0; i < argc; i++)
        free(argv[i]);
    return rc;
}

#define RUN(f, command, ...) run(f, command, (const char *const[]){__VA_ARGS__, NULL})

static void call_prints_the_reply(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(RUN(f, command_call, "call", "venue/1", "echo", "{\"a\": 1}"), EXIT_OK);
    assert_string_equal(f->out, "{\"a\": 1}\n");
    assert_string_equal(f->err, "");
    assert_true(f->world.json && f->world.sequence != 0);
    assert_int_equal(f->world.ack, TROUPE_ACK_MEMORY);
    assert_int_equal(
        RUN(f, command_call, "call", "--no-id", "--ack=durable", "--", "venue/1", "echo"), EXIT_OK);
    assert_string_equal(f->out, "");
    assert_int_equal(f->world.sequence, 0);
    assert_int_equal(f->world.ack, TROUPE_ACK_DURABLE);
    assert_int_equal(RUN(f, command_call, "call", "venue/1", "echo", "[1]", "--json"), EXIT_OK);
    assert_string_equal(f->out,
                        "{\"status\":\"OK\",\"ack\":\"memory\",\"version\":\"0\",\"reply\":[1]}\n");
    assert_int_equal(RUN(f, command_get, "get", "venue/1"), EXIT_OK);
    assert_string_equal(f->out, "{\"name\":\"Hall\"}\n");
}

static void explain_wraps_lines(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(RUN(f, command_explain, "explain", "the node died"), EXIT_OK);
    assert_memory_equal(f->out, "the node died\n  means: ", 23);
    assert_non_null(strstr(f->out, "\n    "));
    assert_non_null(strstr(f->out, "\n  do: "));
    for (const char *line = f->out, *end; (end = strchr(line, '\n')) != NULL; line = end + 1)
        assert_true(output_width(line, (size_t)(end - line)) <= 100);
    assert_int_equal(RUN(f, command_explain, "explain", "connections_low"), EXIT_OK);
    assert_non_null(strstr(f->out, "connections_low\n  means: Only the "));
}

static void call_reads_its_payload_from_a_file(void **state)
{
    struct fixture *f = *state;
    char path[] = "/tmp/troupe-cli-XXXXXX", at[64];
    int fd = mkstemp(path);
    assert_int_equal(write(fd, "\xEF\xBB\xBF{\"x\":2}", 10), 10);
    close(fd);
    snprintf(at, sizeof at, "@%s", path);
    assert_int_equal(RUN(f, command_call, "call", "venue/1", "echo", at), EXIT_OK);
    assert_string_equal(f->out, "{\"x\":2}\n");
    unlink(path);
    assert_int_equal(RUN(f, command_call, "call", "venue/1", "echo", at), EXIT_USAGE);
    assert_non_null(strstr(f->err, "No such file"));
}

static void errors_have_their_exit_codes(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(RUN(f, command_call, "call", "venue/1", "taken"), EXIT_ANSWERED);
    assert_string_equal(f->err, "ALREADY_EXISTS: it is there\n");
    assert_int_equal(RUN(f, command_call, "call", "venue/1", "taken", "--json"), EXIT_ANSWERED);
    assert_string_equal(
        f->out, "{\"status\":\"ALREADY_EXISTS\",\"message\":\"it is there\",\"answered\":true,"
                "\"reason\":\"NODE\",\"execution\":\"MAY_HAVE_RUN\"}\n");
    assert_int_equal(RUN(f, command_call, "call", "venue/1", "echo", "{"), EXIT_USAGE);
    assert_non_null(strstr(f->err, "line 1, column 1"));
    assert_string_equal(f->out, "");
    static const struct { /* programs get one line, whatever is wrong */
        const char *entity, *method, *payload, *why;
    } wrong[] = {
        {"venue/1", "echo", "{", "the payload is not JSON: line 1, column 1"},
        {"venue", "echo", "{}", "\\\"venue\\\": "},
        {"venue/1", "echo", "@/no/such/file", "/no/such/file: No such file"},
    };
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        assert_int_equal(RUN(f, command_call, "call", wrong[i].entity, wrong[i].method,
                             wrong[i].payload, "--json"),
                         EXIT_USAGE);
        assert_ptr_equal(strstr(f->out, "{\"status\":\"INVALID_ARGUMENT\",\"message\":\""), f->out);
        assert_non_null(strstr(f->out, wrong[i].why));
        assert_ptr_equal(strchr(f->out, '\n'), f->out + strlen(f->out) - 1);
    }
    assert_int_equal(RUN(f, command_call, "call", "venue/1"), EXIT_USAGE);
    assert_int_equal(RUN(f, command_call, "call", "venue/1", "x", "y", "z"), EXIT_USAGE);
    assert_non_null(strstr(f->err, "unexpected argument \"z\"; usage: troupe call KIND/ID"));
    assert_int_equal(RUN(f, command_call, "call", "venue/1", "x", "{a:", "1}"), EXIT_USAGE);
    assert_non_null(strstr(f->err, "put the JSON in single quotes"));
    assert_int_equal(RUN(f, command_call, "call", "venue/1", "x", "--akc", "durable"), EXIT_USAGE);
    assert_non_null(strstr(f->err, "did you mean --ack?"));
    assert_int_equal(RUN(f, command_call, "call", "venue/1", "x", "--timeout"), EXIT_USAGE);
    assert_non_null(strstr(f->err, "needs a value"));
    char address[32];
    snprintf(address, sizeof address, "127.0.0.1:%d", ports_reserve(1));
    assert_int_equal(RUN(f, command_get, "get", "venue/1", "--timeout=200ms", "--node", address),
                     EXIT_UNREACHED);
    assert_non_null(strstr(f->err, "is it running?"));
    assert_int_equal(RUN(f, command_get, "get", "venue/1", "--node", "host:port"), EXIT_USAGE);
}

/* As a command: prints a result with that status and an owner. */
static int show_result(int argc, char **argv)
{
    (void)argc;
    struct troupe_call_result r = {.status = (enum troupe_status)atoi(argv[0]),
                                   .message = troupe_bytes_of("no"),
                                   .owner_node = troupe_bytes_of("n2"),
                                   .owner_address = troupe_bytes_of("10.0.0.2:7700")};
    output_result(&r, false);
    return 0;
}

static void an_owner_is_worth_a_try_only_if_it_has_not_answered(void **state)
{
    struct fixture *f = *state;
    RUN(f, show_result, "14"); /* UNAVAILABLE */
    assert_string_equal(f->err, "UNAVAILABLE: no\nIts owner is n2 at 10.0.0.2:7700; try --node "
                                "10.0.0.2:7700.\n");
    RUN(f, show_result, "4");
    assert_non_null(strstr(f->err, "try --node"));
    static const char *const answers[] = {"2", "3", "5", "6", "8", "9", "10", "11", "12", "13"};
    for (size_t i = 0; i < sizeof answers / sizeof answers[0]; i++) {
        RUN(f, show_result, answers[i]);
        assert_null(strstr(f->err, "try --node"));
    }
}

static void status_tells_how_the_node_is(void **state)
{
    struct fixture *f = *state;
    char serving[] = "serving", suspended[] = "suspended", name[] = "node-1",
         store[] = "sqlite:troupe.db", error[] = "disk full", user[] = "user", venue[] = "venue";
    char *kinds[] = {user, venue};
    f->world.status.name = name;
    f->world.status.state = serving;
    f->world.status.store = store;
    f->world.status.store_ok = true;
    f->world.status.kinds = kinds;
    f->world.status.n_kinds = 2;
    f->world.status.entities_resident = 135233;
    f->world.status.partitions = f->world.status.partitions_owned = 4096;
    f->world.status.persist_lag_ms = 1250;
    assert_int_equal(RUN(f, command_status, "status", "--one"), EXIT_OK);
    assert_non_null(strstr(f->out, "node-1: serving"));
    assert_non_null(strstr(f->out, "user, venue"));
    assert_non_null(strstr(f->out, "4,096 of 4,096 owned"));
    assert_non_null(strstr(f->out, "135,233 resident"));
    assert_non_null(strstr(f->out, "lag 1.2 s"));
    assert_non_null(strstr(f->out, "verdict      HEALTHY\n"));
    f->world.status.store_ok = false;
    f->world.status.store_error = error;
    char text[] = "it cannot use its store: disk full";
    Troupe__Rpc__Trouble condition = TROUPE__RPC__TROUBLE__INIT, *conditions[] = {&condition};
    condition.text = text;
    f->world.status.troubles = conditions;
    f->world.status.n_troubles = 1;
    assert_int_equal(RUN(f, command_status, "status", "--one"), EXIT_ANSWERED);
    assert_non_null(strstr(f->out, "NOT USABLE: disk full"));
    assert_non_null(strstr(f->out, "verdict      DEGRADED\n             node-1: it cannot use "
                                   "its store: disk full\n"));
    f->world.status.store_ok = true;
    f->world.status.state = suspended;
    assert_int_equal(RUN(f, command_status, "status", "--one", "--json"), EXIT_ANSWERED);
    json_t *json = json_loads(f->out, 0, NULL);
    assert_string_equal(json_string_value(json_object_get(json, "verdict")), "DEGRADED");
    json_t *status = json_object_get(json_array_get(json_object_get(json, "nodes"), 0), "status");
    assert_string_equal(json_string_value(json_object_get(status, "state")), "suspended");
    assert_string_equal(json_string_value(json_object_get(status, "entities_resident")), "135233");
    json_decref(json);
}

static void an_unsupported_request_names_the_remedy(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(RUN(f, command_members, "members"), EXIT_ANSWERED);
    assert_string_equal(f->out, "");
    assert_non_null(strstr(f->err, "use the troupe command of the node's version"));
    assert_int_equal(RUN(f, command_ring, "ring", "--json"), EXIT_ANSWERED);
    assert_non_null(
        strstr(f->out, "{\"status\":\"UNIMPLEMENTED\",\"message\":\"the node does not"));
}

/* ---- load ---- */

static void write_file(char *path, const char *text)
{
    strcpy(path, "/tmp/troupe-load-XXXXXX");
    int fd = mkstemp(path);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    close(fd);
}

static void load_makes_every_call_in_order(void **state)
{
    struct fixture *f = *state;
    char path[32];
    write_file(path, "");
    FILE *file = fopen(path, "w");
    for (int round = 0; round < 50; round++)
        for (int i = 0; i < ENTITIES; i++)
            fprintf(file, "{\"entity\": \"venue/%d\", \"method\": \"count\", \"payload\": %d}\n", i,
                    round);
    fclose(file);
    assert_int_equal(RUN(f, command_load, "load", path, "--batch", "7", "--in-flight", "9"),
                     EXIT_OK);
    assert_int_equal(f->world.calls, 50 * ENTITIES);
    assert_true(f->world.in_order);
    for (int i = 0; i < ENTITIES; i++)
        assert_int_equal(f->world.next[i], 50);
    assert_non_null(strstr(f->err, "5,000 calls: 5,000 OK, 0 failed"));
    assert_string_equal(f->out, "");
    unlink(path);
}

static void become_tight(struct fixture *f, unsigned room)
{
    fake_node_stop(f->node);
    f->world.room = room;
    f->node = fake_node_start(0, NULL, answer_tightly, &f->world);
    setenv("TROUPE_NODE", fake_node_address(f->node), 1);
}

static void load_repeats_what_found_no_room_in_order(void **state)
{
    become_tight(*state, 4);
    load_makes_every_call_in_order(state);
}

static void load_repeats_nothing_that_has_run_or_was_overtaken(void **state)
{
    struct fixture *f = *state;
    char path[32];
    become_tight(f, 100);
    write_file(path, "{\"entity\": \"venue/1\", \"method\": \"full\"}\n"
                     "{\"entity\": \"venue/2\", \"method\": \"never\"}\n"
                     "{\"entity\": \"venue/2\", \"method\": \"echo\"}\n"
                     "{\"entity\": \"venue/3\", \"method\": \"empty\"}\n");
    assert_int_equal(RUN(f, command_load, "load", path, "--in-flight", "1"), EXIT_ANSWERED);
    assert_non_null(strstr(f->err, "line 1: RESOURCE_EXHAUSTED: raise memory-max"));
    assert_non_null(strstr(
        f->err, "line 2: RESOURCE_EXHAUSTED: not executed because the node was full, and not"));
    assert_int_equal(f->world.requests, 1);
    unlink(path);
}

static void load_repeats_a_call_behind_which_another_entity_has_run(void **state)
{
    struct fixture *f = *state;
    char path[32];
    become_tight(f, 100);
    write_file(path, "{\"entity\": \"venue/1\", \"method\": \"later\"}\n"
                     "{\"entity\": \"venue/2\", \"method\": \"echo\"}\n");
    assert_int_equal(RUN(f, command_load, "load", path, "--in-flight", "1"), EXIT_OK);
    assert_int_equal(f->world.calls, 2);
    unlink(path);
}

static void load_waits_for_room_after_a_lost_answer(void **state)
{
    struct fixture *f = *state;
    char path[32];
    become_tight(f, 100);
    write_file(path, "{\"entity\": \"venue/1\", \"method\": \"lost\"}\n");
    assert_int_equal(RUN(f, command_load, "load", path), EXIT_OK);
    assert_int_equal(f->world.calls, 1);
    unlink(path);
}

static void load_gives_up_when_nothing_moves_and_names_every_line(void **state)
{
    struct fixture *f = *state;
    char path[32];
    become_tight(f, 0);
    write_file(path, "{\"entity\": \"venue/1\", \"method\": \"echo\"}\n"
                     "{\"entity\": \"venue/1\", \"method\": \"echo\"}\n"
                     "{\"entity\": \"venue/1\", \"method\": \"echo\"}\n");
    assert_int_equal(RUN(f, command_load, "load", path, "--batch", "1", "--timeout", "5s"),
                     EXIT_ANSWERED);
    assert_non_null(strstr(f->err, "line 1: RESOURCE_EXHAUSTED: raise memory-max"));
    assert_non_null(strstr(f->err, "line 2: CANCELLED: not sent"));
    assert_non_null(strstr(f->err, "Stopped after line 2: all calls were rejected for 5.0 s"));
    assert_in_range(f->world.requests, 2, 40);
    unlink(path);
}

static void load_reports_what_failed(void **state)
{
    struct fixture *f = *state;
    char path[32], errors[] = "/tmp/troupe-errors-XXXXXX", text[4096];
    close(mkstemp(errors));
    write_file(path, "{\"entity\": \"venue/1\", \"method\": \"echo\"}\n"
                     "not json\n"
                     "\n"
                     "{\"entity\": \"venue/1\", \"method\": \"taken\", \"ack\": \"durable\"}\n"
                     "{\"entity\": \"venue/1\", \"methud\": \"echo\"}\n"
                     "{\"entity\": \"venue/2\", \"method\": \"echo\"}");
    assert_int_equal(RUN(f, command_load, "load", path, "--errors", path), EXIT_USAGE);
    assert_non_null(strstr(f->err, "would overwrite the input file of calls"));
    assert_int_equal(RUN(f, command_load, "load", path), EXIT_ANSWERED);
    assert_non_null(strstr(f->err, "line 2: malformed: not JSON"));
    assert_non_null(strstr(f->err, "line 4: ALREADY_EXISTS: it is there"));
    assert_non_null(strstr(f->err, "line 5: malformed: unknown key \"methud\""));
    assert_non_null(strstr(f->err, "3 calls: 2 OK, 1 failed"));
    assert_non_null(strstr(f->err, "malformed lines      2"));
    assert_int_equal(RUN(f, command_load, "load", path, "--json", "--errors", errors),
                     EXIT_ANSWERED);
    json_t *json = json_loads(f->out, 0, NULL);
    assert_int_equal(json_integer_value(json_object_get(json, "ok")), 2);
    assert_int_equal(json_integer_value(json_object_get(json, "malformed")), 2);
    assert_int_equal(
        json_integer_value(json_object_get(json_object_get(json, "errors"), "ALREADY_EXISTS")), 1);
    json_decref(json);
    assert_string_equal(f->err, "");
    slurp(open(errors, O_RDONLY), text, sizeof text);
    assert_non_null(strstr(text, "{\"line\":4,\"status\":\"ALREADY_EXISTS\",\"message\":"));
    assert_non_null(strstr(text, "{\"line\":5,\"status\":\"malformed\","));
    f->world.calls = 0;
    assert_int_equal(RUN(f, command_load, "load", path, "--strict"), EXIT_ANSWERED);
    assert_non_null(strstr(f->err, "Stopped at line 2"));
    assert_int_equal(f->world.calls, 1); /* what came before it is sent */
    unlink(path);
    unlink(errors);
}

static void load_keeps_the_replies(void **state)
{
    struct fixture *f = *state;
    char path[32], replies[] = "/tmp/troupe-replies-XXXXXX", text[4096];
    close(mkstemp(replies));
    write_file(path,
               "{\"entity\": \"venue/1\", \"method\": \"echo\", \"payload\": {\"a\": \"\\n\"}}\n"
               "{\"entity\": \"venue/1\", \"method\": \"taken\"}\n"
               "{\"entity\": \"venue/2\", \"method\": \"echo\", \"payload\": {}}\n");
    assert_int_equal(RUN(f, command_load, "load", path, "--replies", replies), EXIT_ANSWERED);
    slurp(open(replies, O_RDONLY), text, sizeof text);
    assert_non_null(strstr(text, "{\"line\":1,\"status\":\"OK\",\"reply\":{\"a\":\"\\n\"}}\n"));
    assert_non_null(
        strstr(text, "{\"line\":2,\"status\":\"ALREADY_EXISTS\",\"message\":\"it is there"));
    assert_non_null(strstr(text, "{\"line\":3,\"status\":\"OK\",\"reply\":{}}\n"));
    assert_non_null(strstr(f->err, "line 2: ALREADY_EXISTS"));
    assert_int_equal(RUN(f, command_load, "load", path, "--replies", "/nonexistent/file"),
                     EXIT_USAGE);
    assert_non_null(strstr(f->err, "--replies /nonexistent/file: No such file"));
    assert_int_equal(RUN(f, command_load, "load", path, "--replies", "/dev/full"), EXIT_ANSWERED);
    assert_non_null(strstr(f->err, "--replies /dev/full: No space left"));
    unlink(path);
    unlink(replies);
}

struct follower {
    int input; /* of the load, which goes on as long as this is open */
    const char *replies;
    bool has_seen;
};

/* Ends the input when the first reply is in the file, or after 5 s. */
static void *follow(void *data)
{
    struct follower *follower = data;
    char text[256];
    for (int i = 0; i < 1000 && !follower->has_seen; i++) {
        slurp(open(follower->replies, O_RDONLY), text, sizeof text);
        follower->has_seen = strchr(text, '\n') != NULL;
        nanosleep(&(struct timespec){.tv_nsec = 5000000}, NULL);
    }
    close(follower->input);
    return NULL;
}

static void load_shows_replies_as_they_come(void **state)
{
    static const char line[] = "{\"entity\": \"venue/1\", \"method\": \"echo\"}\n";
    struct fixture *f = *state;
    char input[32], replies[] = "/tmp/troupe-replies-XXXXXX";
    int ends[2];
    pthread_t thread;
    close(mkstemp(replies));
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], line, sizeof line - 1), sizeof line - 1);
    struct follower follower = {.input = ends[1], .replies = replies};
    snprintf(input, sizeof input, "/dev/fd/%d", ends[0]);
    assert_int_equal(pthread_create(&thread, NULL, follow, &follower), 0);
    assert_int_equal(RUN(f, command_load, "load", input, "--replies", replies), EXIT_OK);
    pthread_join(thread, NULL);
    assert_true(follower.has_seen);
    close(ends[0]);
    unlink(replies);
}

/* Looks for a time at which the file has one line, and no more. */
static void *look_for_one_line(void *data)
{
    struct follower *follower = data;
    char text[512];
    for (int i = 0; i < 1000 && !follower->has_seen; i++) {
        slurp(open(follower->replies, O_RDONLY), text, sizeof text);
        const char *end = strchr(text, '\n');
        follower->has_seen = end != NULL && end[1] == '\0';
        nanosleep(&(struct timespec){.tv_nsec = 5000000}, NULL);
    }
    return NULL;
}

/* One call of a message is tried again and again; the other one's answer does not wait for it. */
static void load_shows_replies_before_the_rest(void **state)
{
    struct fixture *f = *state;
    char path[32], replies[] = "/tmp/troupe-replies-XXXXXX", text[1024];
    pthread_t thread;
    close(mkstemp(replies));
    write_file(path, "{\"entity\": \"venue/1\", \"method\": \"down\"}\n"
                     "{\"entity\": \"venue/2\", \"method\": \"echo\"}\n");
    struct follower follower = {.replies = replies};
    assert_int_equal(pthread_create(&thread, NULL, look_for_one_line, &follower), 0);
    assert_int_equal(RUN(f, command_load, "load", path, "--replies", replies, "--in-flight", "1",
                         "--timeout", "1s"),
                     EXIT_ANSWERED);
    pthread_join(thread, NULL);
    assert_true(follower.has_seen);
    slurp(open(replies, O_RDONLY), text, sizeof text);
    assert_ptr_equal(strstr(text, "{\"line\":2,\"status\":\"OK\""), text);
    assert_non_null(strstr(text, "\n{\"line\":1,\"status\":\"UNAVAILABLE\""));
    assert_non_null(strstr(f->err, "2 calls: 1 OK, 1 failed"));
    unlink(path);
    unlink(replies);
}

static void load_stops_when_nobody_answers(void **state)
{
    struct fixture *f = *state;
    char path[32], address[32];
    write_file(path, "");
    FILE *file = fopen(path, "w");
    for (int i = 0; i < 5000; i++)
        fprintf(file, "{\"entity\": \"venue/%d\", \"method\": \"echo\"}\n", i);
    fclose(file);
    snprintf(address, sizeof address, "127.0.0.1:%d", ports_reserve(1));
    assert_int_equal(RUN(f, command_load, "load", path, "--node", address, "--timeout", "200ms",
                         "--batch", "10", "--in-flight", "4"),
                     EXIT_UNREACHED);
    assert_non_null(strstr(f->err, "line 1"));
    assert_non_null(strstr(f->err, "More errors are not shown"));
    assert_non_null(strstr(f->err, "Stopped after line"));
    assert_null(strstr(f->err, "5,000 calls"));
    assert_int_equal(RUN(f, command_load, "load", "/nonexistent/file"), EXIT_USAGE);
    assert_int_equal(RUN(f, command_load, "load", "/"), EXIT_ANSWERED); /* a folder */
    assert_non_null(strstr(f->err, "directory"));
    assert_int_equal(RUN(f, command_load, "load", path, "--batch", "5000"), EXIT_USAGE);
    unlink(path);
}

static void what_is_held_back_is_shown_and_released(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(RUN(f, command_quarantine, "quarantine"), EXIT_OK);
    assert_non_null(strstr(f->out, "venue/4/\xC3\xA9  for 4 min 57 s        2  3.0s  all"));
    assert_int_equal(RUN(f, command_quarantine, "quarantine", "--json"), EXIT_OK);
    assert_non_null(strstr(f->out, "\"entity\":\"venue/4/\xC3\xA9\""));
    assert_int_equal(RUN(f, command_release, "release", "venue/5"), EXIT_ANSWERED);
    assert_non_null(strstr(f->err, "venue/5 is not quarantined"));
    assert_int_equal(RUN(f, command_release, "release", "venue/"), EXIT_USAGE);
    assert_int_equal(RUN(f, command_release, "release", "venue/4/\xC3\xA9"), EXIT_OK);
    assert_int_equal(RUN(f, command_quarantine, "quarantine"), EXIT_OK);
    assert_string_equal(f->out, "no entities are quarantined\n");
}

/* The last test: the settings are read once. */
static void the_nodes_settings_are_read_as_it_reads_them(void **state)
{
    (void)state;
    char path[64];
    write_file(path, "\xEF\xBB\xBFname = n1\r\n  listen = 127.0.0.1:8701   # for clients\r\n"
                     "\ttls_ca = \"ca.pem\"\r\n");
    setenv("TROUPE_CONFIG", path, 1);
    assert_string_equal(setting_of("TROUPE_LISTEN"), "127.0.0.1:8701");
    assert_string_equal(setting_of("TROUPE_TLS_CA"), "ca.pem");
    assert_null(setting_of("TROUPE_ACL"));
    unsetenv("TROUPE_CONFIG");
    unlink(path);
}

int main(void)
{
#define WITH_NODE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(typos_are_recognised),
        cmocka_unit_test(durations_are_read_and_written),
        cmocka_unit_test(json_is_indented_and_not_rewritten),
        cmocka_unit_test(lines_are_read_as_they_are),
        cmocka_unit_test(lines_of_other_systems_are_read),
        cmocka_unit_test(long_lines_are_skipped),
        cmocka_unit_test(a_load_line_is_a_call),
        cmocka_unit_test(bad_load_lines_are_explained),
        WITH_NODE(call_prints_the_reply),
        WITH_NODE(explain_wraps_lines),
        WITH_NODE(call_reads_its_payload_from_a_file),
        WITH_NODE(errors_have_their_exit_codes),
        WITH_NODE(an_owner_is_worth_a_try_only_if_it_has_not_answered),
        WITH_NODE(status_tells_how_the_node_is),
        WITH_NODE(an_unsupported_request_names_the_remedy),
        WITH_NODE(what_is_held_back_is_shown_and_released),
        WITH_NODE(load_makes_every_call_in_order),
        WITH_NODE(load_repeats_what_found_no_room_in_order),
        WITH_NODE(load_repeats_nothing_that_has_run_or_was_overtaken),
        WITH_NODE(load_repeats_a_call_behind_which_another_entity_has_run),
        WITH_NODE(load_waits_for_room_after_a_lost_answer),
        WITH_NODE(load_gives_up_when_nothing_moves_and_names_every_line),
        WITH_NODE(load_reports_what_failed),
        WITH_NODE(load_keeps_the_replies),
        WITH_NODE(load_shows_replies_as_they_come),
        WITH_NODE(load_shows_replies_before_the_rest),
        WITH_NODE(load_stops_when_nobody_answers),
        cmocka_unit_test(the_nodes_settings_are_read_as_it_reads_them),
    };
    return cmocka_run_group_tests_name("cli", tests, NULL, NULL);
}
