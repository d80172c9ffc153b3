/* The troupe command against a real node: what it prints, its exit codes, and a load that goes on
 * through the death of the node. */
#include <inttypes.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/integration/fixtures/node_proc.h"
#include "tests/support/ports.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { WORDS_MAX = 16, CLI_TIMEOUT_MS = 120000 };

static char dir[64], address[NODE_ADDRESS_BYTES], listen_on[NODE_ADDRESS_BYTES];
static struct proc node = {.out = -1}, cli = {.out = -1}, other = {.out = -1};

static void start_node_with(const char *memory_max)
{
    proc_close(&node); /* of the run before, if it was killed */
    node_start(&node, dir,
               (const char *const[]){"--kinds", NODE_GIGBOOK, "--kinds", NODE_COUNTER, "--kinds",
                                     TEST_CHAT, "--name", "alone", "--listen", listen_on,
                                     "--memory-max", memory_max, NULL});
    node_wait_ready(&node, address);
    assert_string_equal(address, listen_on);
}

static void start_node(void)
{
    start_node_with("0");
}

static int set_up(void **state)
{
    (void)state;
    proc_temp_dir(dir);
    snprintf(listen_on, sizeof listen_on, "127.0.0.1:%d", ports_reserve(3));
    start_node();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    proc_close(&cli);
    proc_close(&other);
    proc_close(&node);
    proc_remove_dir(dir);
    return 0;
}

static void start_one(struct proc *p, const char *const *words)
{
    char node_variable[NODE_ADDRESS_BYTES + 16];
    const char *argv[WORDS_MAX] = {TEST_CLI};
    int n = 1;
    for (; words[n - 1] != NULL; n++) {
        assert_true(n < WORDS_MAX - 1);
        argv[n] = words[n - 1];
    }
    argv[n] = NULL;
    snprintf(node_variable, sizeof node_variable, "TROUPE_NODE=%s", listen_on);
    proc_close(p);
    proc_start(p, &(struct proc_options){
                      .argv = argv, .env = (const char *const[]){node_variable, NULL}, .dir = dir});
}

static void start_cli(const char *const *words)
{
    start_one(&cli, words);
}

/* Runs the command to its end; what it printed is in cli.log. */
static int run_cli(const char *const *words)
{
    start_cli(words);
    int code = proc_wait_exit(&cli, CLI_TIMEOUT_MS);
    proc_has_line(&cli, "");
    return code;
}

#define RUN(...) run_cli((const char *const[]){__VA_ARGS__, NULL})

static void expect_output(const char *text)
{
    if (!proc_has_line(&cli, text))
        fail_msg("no line with \"%s\" in:\n%s", text, cli.log);
}

static void a_gig_is_booked(void **state)
{
    (void)state;
    const char *booking = "{\"slot\": \"2026-12-31T20:00Z\", \"user\": \"7\"}";
    assert_int_equal(RUN("get", "venue/42"), 1);
    expect_output("NOT_FOUND: ");
    assert_int_equal(RUN("call", "venue/42", "create", "{\"name\": \"Hall\"}"), 0);
    expect_output("\"created\":true");
    assert_int_equal(RUN("call", "venue/42", "book", booking, "--ack", "durable", "--json"), 0);
    expect_output("{\"status\":\"OK\",\"ack\":\"durable\",");
    assert_int_equal(
        RUN("call", "venue/42", "book", "{\"slot\": \"2026-12-31T20:00Z\", \"user\": \"8\"}"), 1);
    expect_output("ALREADY_EXISTS: ");
    assert_int_equal(RUN("get", "venue/42"), 0);
    expect_output("\"name\":\"Hall\"");
    expect_output("\"user\":\"7\"");
}

/* What is shown can be pasted. */
static void methods_are_shown_with_examples(void **state)
{
    (void)state;
    assert_int_equal(RUN("methods", "counter"), 0);
    expect_output("  troupe call counter/ID incr '{\"by\": \"1\"}'");
    expect_output("  {\"value\": \"1\"}");
    assert_int_equal(RUN("call", "counter/ID", "incr", "{\"by\": \"1\"}"), 0);
    assert_int_equal(RUN("methods", "coutner"), 1);
    expect_output("NOT_FOUND: no node has a kind 'coutner'");
    assert_int_equal(RUN("kinds"), 0);
    expect_output("counter  open");
}

static void costs_are_shown(void **state)
{
    (void)state;
    assert_int_equal(RUN("top", "--by", "calls"), 0);
    expect_output("No entities were called recently.");
    assert_int_equal(RUN("call", "counter/7", "incr", "{\"by\": \"1\"}"), 0);
    assert_int_equal(RUN("top"), 0); /* the node has gone on counting */
    expect_output("ENTITY");
    expect_output("counter/7");
    expect_output("counter incr");
    assert_int_equal(RUN("top", "--json", "--limit", "1"), 0);
    expect_output("{\"nodes\":[{\"node\":");
    assert_int_equal(RUN("top", "--by", "size"), 2);
}

/* What a program does that watches: it keeps the last token, and goes on from there. */
static void topics_are_watched(void **state)
{
    (void)state;
    char token[64];
    start_one(&other, (const char *const[]){"watch", "chat:lobby", "news", "venue:1", "--count",
                                            "4", NULL});
    for (int i = 0; i < 3; i++) /* the topics may come in any order */
        assert_non_null(proc_wait_line(&other, "\"now\":", CLI_TIMEOUT_MS));
    assert_int_equal(RUN("topics"), 0);
    expect_output("HOSTED");
    assert_int_equal(RUN("call", "chat/lobby", "say", "{\"name\": \"ann\", \"text\": \"hello\"}"),
                     0);
    assert_int_equal(RUN("publish", "news", "the doors are open", "--json"), 0);
    expect_output("{\"status\":\"OK\",\"token\":\"");
    assert_int_equal(RUN("publish", "chat:lobby", "{\"text\": \"forged\"}"), 1); /* has a policy */
    assert_int_equal(RUN("call", "chat/lobby", "say", "{\"name\": \"bob\", \"text\": \"hi\"}"), 0);
    assert_int_equal(RUN("publish", "venue:1", "{\"slot\": \"by hand\"}"), 0);
    assert_int_equal(proc_wait_exit(&other, CLI_TIMEOUT_MS), 0);
    proc_has_line(&other, "");
    assert_non_null(
        strstr(other.log, "\"event\":{\"number\":\"1\",\"name\":\"ann\",\"text\":\"hello\""));
    assert_non_null(strstr(other.log, "\"event\":\"the doors are open\""));
    assert_non_null(strstr(other.log, "\"slot\":\"by hand\""));

    const char *first = strstr(other.log, "\"event\":{\"number\":\"1\"");
    while (first > other.log && strncmp(first, "\"token\":\"", 9) != 0)
        first--;
    assert_int_equal(sscanf(first, "\"token\":\"%63[0-9.]", token), 1);
    assert_int_equal(RUN("watch", "chat:lobby", "--from", token, "--count", "1"), 0);
    expect_output("\"text\":\"hi\"");

    assert_int_equal(RUN("view", "chat/lobby", "--max-age", "1s"), 0);
    expect_output("\"text\":\"hello\"");
    assert_int_equal(RUN("view", "counter/1"), 1);
    expect_output("NOT_FOUND: the entity has no view");
    assert_int_equal(RUN("publish", "venue:1", "{\"txt\": 1}"), 1);
    expect_output("INVALID_ARGUMENT: json: there is no field");
    char long_query[300];
    snprintf(long_query, sizeof long_query, "$query/chat/by_name?eq=%0255d", 0);
    assert_int_equal(RUN("publish", long_query, "x", "--text"), 2);
    expect_output("a topic is 1 to 255 bytes");
    assert_int_equal(RUN("publish", "$other/news", "x", "--text"), 0);
    assert_false(proc_has_line(&cli, "the topic of the entity"));
    assert_int_equal(RUN("watch", "news", "--from", "rubbish"), 1);
    expect_output("\"end\":\"INVALID_ARGUMENT\"");
    assert_int_equal(RUN("watch", ""), 2);
    assert_int_equal(RUN("watch", "--node", "127.0.0.1:1", "--timeout=100ms", "news"), 3);
    start_cli((const char *const[]){"watch", "chat/lobby", NULL});
    proc_wait_line(&cli, "the topic of the entity chat/lobby is chat:lobby", CLI_TIMEOUT_MS);
    proc_wait_line(&cli, "\"now\":null", CLI_TIMEOUT_MS);
    proc_signal(&cli, SIGINT);
    assert_int_equal(proc_wait_exit(&cli, CLI_TIMEOUT_MS), 0);
}

static void mistakes_are_explained(void **state)
{
    (void)state;
    assert_int_equal(RUN("call", "venue/42", "bok", "{}"), 1);
    expect_output("UNIMPLEMENTED: ");
    assert_int_equal(RUN("call", "veneu/42", "book", "{}"), 1);
    expect_output("NOT_FOUND: ");
    assert_int_equal(RUN("call", "venue/42", "create", "{\"nmae\": \"Hall\"}"), 1);
    expect_output("INVALID_ARGUMENT: ");
    assert_int_equal(RUN("call", "venue/42", "create", "{\"name\": "), 2);
    expect_output("the payload is not JSON");
    assert_int_equal(RUN("statsu"), 2);
    expect_output("did you mean \"status\"?");
}

static void options_may_come_before_the_command(void **state)
{
    (void)state;
    char node_is[NODE_ADDRESS_BYTES + 16];
    snprintf(node_is, sizeof node_is, "--node=%s", listen_on);
    assert_int_equal(RUN("--node", listen_on, "call", "counter/1", "incr"), 0);
    assert_int_equal(RUN(node_is, "--json", "--timeout", "5s", "get", "counter/1"), 0);
    expect_output("{\"status\":\"OK\"");
    assert_int_equal(RUN("--node", "127.0.0.1:1", "--timeout=100ms", "get", "counter/1"), 3);
    assert_int_equal(RUN("--node", "get"), 2); /* its value; no command */
    assert_int_equal(RUN("--node"), 2);
    assert_int_equal(RUN("--json"), 2);
    assert_int_equal(RUN("--ack", "durable", "call", "counter/1", "incr"), 2);
    expect_output("must come after the command");
    assert_int_equal(RUN("--nod", listen_on, "status"), 2);
    expect_output("did you mean --node?");
}

static void the_status_is_shown(void **state)
{
    (void)state;
    assert_int_equal(RUN("call", "counter/1", "incr"), 0);
    assert_int_equal(RUN("status"), 0);
    expect_output("alone: serving");
    expect_output("counter");
    expect_output("4,096 of 4,096 owned");
    expect_output("1 resident");
    expect_output("HEALTHY");
    assert_int_equal(RUN("check"), 0);
    expect_output("1 live node, 4,096 partitions");
    assert_int_equal(RUN("status", "--json"), 0);
    expect_output("\"entities_resident\":\"1\"");
    start_cli((const char *const[]){"status", "--watch=100ms", NULL});
    for (int i = 0; i < 3; i++)
        assert_non_null(proc_wait_line(&cli, "alone: serving", PROC_TIMEOUT_MS));
    proc_signal(&cli, SIGINT);
    assert_int_equal(proc_wait_exit(&cli, PROC_TIMEOUT_MS), 0); /* of the last look */
    node_stop(&node);
    assert_int_equal(RUN("status", "--timeout", "300ms"), 3);
    expect_output("is it running?");
}

/* A file of increments: round after round over so many counters. */
static void write_increments(const char *name, int rounds, int counters)
{
    char path[128];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    for (int round = 0; round < rounds; round++)
        for (int i = 0; i < counters; i++)
            fprintf(
                file,
                "{\"entity\": \"counter/%d\", \"method\": \"incr\", \"payload\": {\"by\": 1}}\n",
                i);
    assert_int_equal(fclose(file), 0);
}

static long counter_value(int counter)
{
    char entity[32], text[NODE_REPLY_BYTES];
    snprintf(entity, sizeof entity, "counter/%d", counter);
    assert_int_equal(node_call_once(address, entity, "read", "", text), TROUPE_OK);
    const char *at = strstr(text, "\"value\":\"");
    assert_non_null(at);
    return strtol(at + strlen("\"value\":\""), NULL, 10);
}

static void a_file_is_loaded(void **state)
{
    (void)state;
    write_increments("lines", 100, 200);
    assert_int_equal(RUN("load", "lines"), 0);
    expect_output("20,000 calls: 20,000 OK, 0 failed");
    for (int i = 0; i < 200; i += 37)
        assert_int_equal(counter_value(i), 100);
    assert_int_equal(RUN("load", "lines", "--json", "--batch", "1", "--in-flight", "100"), 0);
    expect_output("\"ok\":20000,\"failed\":0,\"malformed\":0");
    assert_int_equal(counter_value(0), 200);
}

/* The node is killed in the middle of a durable load and started again, three times over: the load
 * ends as if nothing had been, and every increment has happened exactly once. */
static void a_load_survives_the_node(void **state)
{
    (void)state;
    enum { ROUNDS = 300, COUNTERS = 20, KILLS = 3 };
    write_increments("lines", ROUNDS, COUNTERS);
    start_cli((const char *const[]){"load", "lines", "--ack", "durable", "--batch", "4",
                                    "--in-flight", "8", "--timeout", "60s", NULL});
    long seen = 0;
    for (int kill = 0; kill < KILLS; kill++) {
        long until = proc_now_ms() + PROC_TIMEOUT_MS, value;
        while ((value = counter_value(0)) < seen + ROUNDS / 6 && proc_now_ms() < until)
            continue;
        assert_true(value > seen);
        seen = value;
        proc_close(&node); /* SIGKILL */
        start_node();
        assert_true(counter_value(0) >= seen);
    }
    assert_int_equal(proc_wait_exit(&cli, CLI_TIMEOUT_MS), 0);
    expect_output("6,000 calls: 6,000 OK, 0 failed");
    for (int i = 0; i < COUNTERS; i++)
        assert_int_equal(counter_value(i), ROUNDS);
}

static void a_full_mailbox_loses_no_line(void **state)
{
    (void)state;
    write_increments("lines", 1100, 1);
    assert_int_equal(RUN("load", "lines", "--batch", "4096"), 0);
    assert_int_equal(counter_value(0), 1100);
}

/* A booking needs its venue's `create` before it, and keeps the venue in memory until its user has
 * been told. */
static void a_load_waits_for_memory_and_the_status_tells(void **state)
{
    enum { VENUES = 600 };
    char path[128];
    tear_down(state);
    proc_temp_dir(dir);
    start_node_with("32K");
    snprintf(path, sizeof path, "%s/lines", dir);
    FILE *file = fopen(path, "w");
    for (int i = 0; i < VENUES; i++)
        fprintf(file,
                "{\"entity\":\"venue/%d\",\"method\":\"create\",\"payload\":{\"name\":\"x\"}}\n"
                "{\"entity\":\"venue/%d\",\"method\":\"book\",\"payload\":"
                "{\"slot\":\"2099-01-01T20:00Z\",\"user\":\"%d\"}}\n",
                i, i, i);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(RUN("load", "lines"), 0);
    expect_output("1,200 calls: 1,200 OK, 0 failed");
    long until = proc_now_ms() + PROC_TIMEOUT_MS;
    while ((RUN("status") != 1 || !proc_has_line(&cli, "raise memory-max")) &&
           proc_now_ms() < until)
        RUN("load", "lines"); /* the node notes its figures once in a second, and keeps ten */
    expect_output("it rejects calls for lack of memory");
}

static void a_list_goes_on_behind_a_name(void **state)
{
    (void)state;
    write_increments("lines", 1, 50);
    assert_int_equal(RUN("load", "lines", "--ack", "durable"), 0);
    for (int odd = 0; odd < 2; odd++) {
        assert_int_equal(RUN("export", "counter", "--after", "7"), 0);
        char *behind = strdup(cli.log);
        assert_int_equal(RUN("export", "counter", "--after", "counter/7"), 0);
        assert_int_equal(strcmp(cli.log, behind) != 0, odd);
        assert_int_equal(proc_has_line(&cli, "resuming after counter/counter/7"), odd);
        free(behind);
        assert_int_equal(RUN("call", "counter/counter/7", "incr", "--ack", "durable"), 0);
    }
}

static void expect_escaped(void)
{
    expect_output("\\u009b\\u202e");
    assert_null(strpbrk(cli.log, "\033\x9b\xae"));
}

static void text_of_others_is_shown_and_not_obeyed(void **state)
{
    (void)state;
    const char *venue = "venue/\033[2J\xc2\x9b\xe2\x80\xae\xe2\x80\xac";
    assert_int_equal(RUN("call", venue, "create", "{\"name\": \"Hall\"}"), 0);
    assert_int_equal(
        RUN("call", venue, "book",
            "{\"slot\": \"2099-01-01T20:00Z\", \"user\": \"\\u001b[2J\\u009b\\u202e\"}"),
        0);
    expect_escaped();
    assert_int_equal(
        RUN("call", venue, "book", "{\"slot\": \"2099-01-01T20:00Z\", \"user\": \"8\"}"), 1);
    expect_escaped();
    assert_int_equal(RUN("list", "venue"), 0);
    expect_escaped();
    assert_int_equal(RUN("export", "venue"), 0);
    expect_escaped();
}

int main(void)
{
#define WITH_NODE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        WITH_NODE(a_gig_is_booked),
        WITH_NODE(methods_are_shown_with_examples),
        WITH_NODE(costs_are_shown),
        WITH_NODE(topics_are_watched),
        WITH_NODE(mistakes_are_explained),
        WITH_NODE(options_may_come_before_the_command),
        WITH_NODE(the_status_is_shown),
        WITH_NODE(a_file_is_loaded),
        WITH_NODE(a_load_survives_the_node),
        WITH_NODE(a_full_mailbox_loses_no_line),
        WITH_NODE(a_load_waits_for_memory_and_the_status_tells),
        WITH_NODE(a_list_goes_on_behind_a_name),
        WITH_NODE(text_of_others_is_shown_and_not_obeyed),
    };
    return cmocka_run_group_tests_name("cli and node", tests, NULL, NULL);
}
