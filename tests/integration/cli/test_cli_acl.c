/* Nodes with an ACL: who may do what, by tokens, by the user that a program runs as, and for calls
 * that another node forwards; how the file is replaced; and what `troupe token` and `troupe acl`
 * say. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "tests/integration/fixtures/node_proc.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum {
    WORDS_MAX = 24,
    CLI_TIMEOUT_MS = 60000,
    PATH_BYTES = 128,
    IDS = 64,
    REFUSED = 50,
    REPLY_BYTES = 4096
};

static char dir[64], address[NODE_ADDRESS_BYTES], variable[PATH_BYTES + 16];
static struct proc nodes[2] = {{.out = -1}, {.out = -1}}, cli = {.out = -1};

static int run_cli(const char *const *words)
{
    const char *argv[WORDS_MAX] = {TEST_CLI}, *const env[] = {variable, NULL};
    for (int n = 0; words[n] != NULL; n++) {
        assert_true(n < WORDS_MAX - 2);
        argv[n + 1] = words[n];
    }
    proc_close(&cli);
    proc_start(&cli, &(struct proc_options){.argv = argv, .env = env, .dir = dir});
    int code = proc_wait_exit(&cli, CLI_TIMEOUT_MS);
    proc_has_line(&cli, "");
    return code;
}

#define RUN(...) run_cli((const char *const[]){__VA_ARGS__, NULL})

/* The exit code, and a line of the output. */
#define EXPECT(code, text, ...)                                                                    \
    do {                                                                                           \
        int is = RUN(__VA_ARGS__);                                                                 \
        if (is != (code) || !proc_has_line(&cli, text))                                            \
            fail_msg("exit code %d, and not %d with \"%s\":\n%s", is, code, text, cli.log);        \
    } while (0)

static void write_file(const char *name, const char *mode, const char *text)
{
    char path[PATH_BYTES];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    FILE *f = fopen(path, mode);
    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static void use_node(const char *at)
{
    snprintf(variable, sizeof variable, "TROUPE_NODE=%s", at);
}

static int set_up(void **state)
{
    (void)state;
    proc_temp_dir(dir);
    use_node("");
    EXPECT(0, "for alice, with the role write", "token", "create", "--role", "write", "--for",
           "alice");
    EXPECT(0, "", "token", "create", "--role", "read", "--for", "bob");
    EXPECT(0, "", "token", "create", "--role", "operate", "--for", "olga");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    proc_close(&cli);
    proc_close(&nodes[0]);
    proc_close(&nodes[1]);
    proc_remove_dir(dir);
    return 0;
}

static void start_alone(void)
{
    node_start(
        &nodes[0], dir,
        (const char *const[]){"--store", "memory:", "--kinds", NODE_COUNTER, "--acl", "acl", NULL});
    node_wait_ready(&nodes[0], address);
    use_node(address);
}

static void tokens(void **state)
{
    (void)state;
    char text[NODE_REPLY_BYTES];
    start_alone();
    EXPECT(1, "UNAUTHENTICATED: not executed: authentication required", "call", "counter/a",
           "incr");
    EXPECT(0, "{\"value\":\"1\"}", "call", "counter/a", "incr", "--token-file", "alice.token");
    EXPECT(0, "{\"value\":\"1\"}", "call", "counter/a", "read", "--token-file", "bob.token");
    EXPECT(0, "\"value\":\"1\"", "get", "counter/a", "--token-file", "bob.token");
    EXPECT(1, "PERMISSION_DENIED: not executed: bob may not call incr of counter/a (roles: read)",
           "call", "counter/a", "incr", "--token-file", "bob.token");
    EXPECT(1, "alice may not call drain of $node/self", "call", "$node/self", "drain",
           "--token-file", "alice.token");
    EXPECT(0, "HEALTHY", "status", "--token-file", "olga.token");
    write_file("eve.token", "w", "troupe_0123456789012345678901234567890123456789\n");
    EXPECT(2, "eve.token: the file is world-readable", "call", "counter/a", "read", "--token-file",
           "eve.token");
    char path[PATH_BYTES];
    snprintf(path, sizeof path, "%s/eve.token", dir);
    assert_int_equal(chmod(path, 0600), 0);
    EXPECT(1, "UNAUTHENTICATED: not executed: this node does not know the token", "call",
           "counter/a", "read", "--token-file", "eve.token");
    assert_int_equal(node_call_once(address, "nothing/a", "x", "", text), TROUPE_UNAUTHENTICATED);
    assert_int_equal(node_call_once(address, "$node/self", "status", "", text),
                     TROUPE_UNAUTHENTICATED);
}

/* The reply as it comes, without the request's number. */
static size_t ask_raw(nng_socket socket, const struct rpc_call *call, uint8_t reply[REPLY_BYTES])
{
    uint8_t bytes[512];
    struct rpc_call copy = *call;
    struct rpc_request request = {.timeout_ms = 1000, .calls = &copy, .calls_n = 1};
    size_t len = REPLY_BYTES;
    assert_true(rpc_request_size(&request) <= sizeof bytes);
    assert_int_equal(nng_send(socket, bytes, rpc_request_encode(&request, bytes), 0), 0);
    assert_int_equal(nng_recv(socket, reply, &len, 0), 0);
    return len;
}

/* Whatever he asks for, and whether there is such a thing or not, he gets the same bytes, which say
 * what he has to do. So no uid, no name, no address, no store and no kind is in them. */
static void strangers_learn_nothing(void **state)
{
    (void)state;
    static const char *const asked[][3] = {
        {"counter", "a", "read"},      {"counter", "a", "$get"},    {"counter", "a", "nothing"},
        {"nothing", "a", "read"},      {"$node", "self", "status"}, {"$node", "self", "members"},
        {"$node", "self", "ring"},     {"$node", "self", "kinds"},  {"$node", "self", "methods"},
        {"$node", "other", "nothing"}, {"$peer", "self", "take"},   {"$topic", "news", "publish"}};
    uint8_t first[REPLY_BYTES], reply[REPLY_BYTES];
    size_t first_len = 0;
    start_alone();
    nng_socket socket = node_dial(address);
    for (size_t i = 0; i < sizeof asked / sizeof asked[0]; i++) {
        struct rpc_call call = {.kind = troupe_bytes_of(asked[i][0]),
                                .id = troupe_bytes_of(asked[i][1]),
                                .method = troupe_bytes_of(asked[i][2])};
        size_t len = ask_raw(socket, &call, i == 0 ? first : reply);
        first_len = i == 0 ? len : first_len;
        if (len != first_len || (i > 0 && memcmp(first, reply, len) != 0))
            fail_msg("%s/%s %s is answered otherwise", asked[i][0], asked[i][1], asked[i][2]);
    }
    assert_non_null(memmem(first, first_len, "authentication required", 12));
    nng_close(socket);
}

/* Calls incr with an id that is made of a key, which is the same for everybody. */
static bool counts_to(nng_socket socket, const char *token_file, const char *value)
{
    char path[PATH_BYTES], token[RPC_TOKEN_BYTES_MAX + 2] = "";
    uint8_t bytes[512], reply[REPLY_BYTES];
    struct rpc_call call = {.kind = troupe_bytes_of("counter"),
                            .id = troupe_bytes_of("a"),
                            .method = troupe_bytes_of("incr"),
                            .sequence = rpc_key_sequence((uint64_t)time(NULL) * 1000),
                            .format = RPC_JSON};
    struct rpc_request request = {
        .timeout_ms = 5000, .client = rpc_key_client(17), .calls = &call, .calls_n = 1};
    size_t len = sizeof reply;
    snprintf(path, sizeof path, "%s/%s", dir, token_file);
    FILE *f = fopen(path, "r");
    assert_non_null(f);
    assert_non_null(fgets(token, sizeof token, f));
    assert_int_equal(fclose(f), 0);
    request.token = troupe_bytes(token, strcspn(token, "\n"));
    assert_true(rpc_request_size(&request) <= sizeof bytes);
    assert_int_equal(nng_send(socket, bytes, rpc_request_encode(&request, bytes), 0), 0);
    assert_int_equal(nng_recv(socket, reply, &len, 0), 0);
    return memmem(reply, len, value, strlen(value)) != NULL;
}

static void a_guessed_key_is_another_one(void **state)
{
    (void)state;
    start_alone();
    nng_socket socket = node_dial(address);
    assert_true(counts_to(socket, "alice.token", "{\"value\":\"1\"}"));
    assert_true(counts_to(socket, "olga.token", "{\"value\":\"2\"}"));
    assert_true(counts_to(socket, "alice.token", "{\"value\":\"1\"}"));
    nng_close(socket);
}

/* Topics and the entities that they tell of. */
static void topics(void **state)
{
    (void)state;
    write_file("acl", "a",
               "allow fan $topic counter:${sub} poll\nallow fan $topic news poll\n"
               "allow fan counter ${sub} $view\n"
               "allow fan $topic counter:open poll\n");
    EXPECT(0, "", "token", "create", "--role", "fan", "--for", "fred");
    start_alone();
    EXPECT(1, "fred may not call publish of $topic/news", "publish", "news", "x", "--text",
           "--token-file", "fred.token");
    EXPECT(0, "", "publish", "news", "x", "--text", "--token-file", "alice.token");
    char text[NODE_REPLY_BYTES];
    static const char poll[] = "{\"watches\":[{\"topic\":\"news\"}],\"wait_ms\":1}";
    assert_int_equal(node_call_once(address, "$topic/x", "poll", poll, text),
                     TROUPE_UNAUTHENTICATED);
    EXPECT(0, "", "call", "$topic/x", "poll", poll, "--token-file", "fred.token");
    EXPECT(0, "", "call", "$topic/x", "poll",
           "{\"watches\":[{\"topic\":\"counter:fred\"}],\"wait_ms\":1}", "--token-file",
           "fred.token");
    EXPECT(1, "fred may not call poll of $topic/counter:alice", "call", "$topic/x", "poll",
           "{\"watches\":[{\"topic\":\"news\"},{\"topic\":\"counter:alice\"}],\"wait_ms\":1}",
           "--token-file", "fred.token");
    EXPECT(1, "fred may not call $view of counter/open", "call", "$topic/x", "poll",
           "{\"watches\":[{\"topic\":\"counter:open\"}],\"wait_ms\":1}", "--token-file",
           "fred.token");
}

/* Who the members are is told to none of them. */
static void roles_that_may_watch(void **state)
{
    (void)state;
    static const char *const tokens[] = {"vic.token", "bob.token", "alice.token"};
    EXPECT(0, "", "token", "create", "--role", "view", "--for", "vic");
    EXPECT(0, "", "token", "create", "--role", "observe", "--for", "oscar");
    start_alone();
    for (size_t i = 0; i < sizeof tokens / sizeof tokens[0]; i++) {
        const char *const watch[] = {TEST_CLI,       "watch",   "news", "counter:a",
                                     "--token-file", tokens[i], NULL},
                          *const env[] = {variable, NULL};
        proc_close(&nodes[1]);
        proc_start(&nodes[1], &(struct proc_options){.argv = watch, .env = env, .dir = dir});
        for (int n = 0; n < 2; n++)
            assert_non_null(proc_wait_line(&nodes[1], "\"now\":null", CLI_TIMEOUT_MS));
        EXPECT(0, "", "publish", "news", "x", "--text", "--token-file", "alice.token");
        assert_non_null(proc_wait_line(&nodes[1], "\"event\":\"x\"", CLI_TIMEOUT_MS));
    }
    EXPECT(1, "oscar may not call poll of $topic/news", "watch", "news", "--token-file",
           "oscar.token");
}

/* On a socket of the machine, the system says who the other end is. */
static void users_of_this_machine(void **state)
{
    (void)state;
    char listen[PATH_BYTES], line[64];
    snprintf(listen, sizeof listen, "ipc://%s/node", dir);
    snprintf(line, sizeof line, "bind read uid:%ld\n", (long)getuid());
    write_file("acl", "a", line);
    node_start(&nodes[0], dir,
               (const char *const[]){"--store", "memory:", "--kinds", NODE_COUNTER, "--acl", "acl",
                                     "--listen", listen, NULL});
    assert_non_null(proc_wait_line(&nodes[0], "\"msg\":\"ready\"", PROC_TIMEOUT_MS));
    use_node(listen);
    EXPECT(0, "value", "call", "counter/a", "read");
    snprintf(line, sizeof line, "uid:%ld may not call incr", (long)getuid());
    EXPECT(1, line, "call", "counter/a", "incr");
    EXPECT(0, "{\"value\":\"1\"}", "call", "counter/a", "incr", "--token-file", "alice.token");
}

static void the_file_is_replaced(void **state)
{
    (void)state;
    start_alone();
    write_file("acl", "a", "deny write counter locked *\nalow write * *\n");
    proc_signal(&nodes[0], SIGHUP);
    assert_non_null(
        proc_wait_line(&nodes[0], "acl: line 8, column 1: 'alow' is not one of", PROC_TIMEOUT_MS));
    EXPECT(0, "{\"value\":\"1\"}", "call", "counter/locked", "incr", "--token-file", "alice.token");
    EXPECT(1, "acl: line 8, column 1", "acl", "check");
}

static void read_record(char lines[NODE_REPLY_BYTES])
{
    char path[PATH_BYTES];
    snprintf(path, sizeof path, "%s/audit", dir);
    assert_true(proc_read_file(path, lines, NODE_REPLY_BYTES));
}

static void expect_record(const char *text)
{
    char lines[NODE_REPLY_BYTES] = "";
    read_record(lines);
    if (strstr(lines, text) == NULL)
        fail_msg("no \"%s\" in:\n%s", text, lines);
}

/* Those of one address are held back when they are many. */
static void refusals_are_counted(void)
{
    int n = 0;
    char lines[NODE_REPLY_BYTES] = "";
    nng_socket socket = node_dial(address);
    for (int i = 0; i < 2 * REFUSED; i++)
        assert_int_equal(node_call(socket, "counter/a", "read", "", lines), TROUPE_UNAUTHENTICATED);
    nng_close(socket);
    read_record(lines);
    for (const char *at = lines; (at = strstr(at, "\"refused\"")) != NULL; at++)
        n++;
    assert_in_range(n, 2, 2 * REFUSED - 1);
}

static void the_audit(void **state)
{
    (void)state;
    char lines[NODE_REPLY_BYTES] = "";
    node_start(&nodes[0], dir,
               (const char *const[]){"--store", "memory:", "--kinds", NODE_COUNTER, "--acl", "acl",
                                     "--audit-file", "audit", "--audit", "write", NULL});
    node_wait_ready(&nodes[0], address);
    use_node(address);
    EXPECT(0, "", "call", "counter/a", "incr", "--token-file", "alice.token");
    EXPECT(0, "", "call", "counter/a", "read", "--token-file", "bob.token");
    EXPECT(1, "", "call", "counter/a", "incr", "--token-file", "bob.token");
    EXPECT(1, "alice may not call $purge", "purge", "counter/a", "--yes", "--token-file",
           "alice.token");
    EXPECT(1, "PERMISSION_DENIED", "export", "counter", "--token-file", "alice.token");
    EXPECT(0, "counter/a is purged", "purge", "counter/a", "--yes", "--token-file", "olga.token");
    RUN("call", "$node/self", "undrain", "--token-file", "olga.token");
    expect_record("\"msg\":\"call\",\"caller\":\"alice\",\"address\":\"127.0.0.1\",\"entity\":"
                  "\"counter/a\",\"method\":\"incr\",\"status\":\"OK\"");
    expect_record("\"msg\":\"refused\",\"caller\":\"bob\"");
    expect_record("\"caller\":\"olga\",\"address\":\"127.0.0.1\",\"entity\":\"counter/a\","
                  "\"method\":\"$purge\",\"status\":\"OK\"");
    expect_record("\"caller\":\"olga\",\"address\":\"127.0.0.1\",\"entity\":\"$node/self\","
                  "\"method\":\"undrain\"");
    read_record(lines);
    assert_null(strstr(lines, "\"method\":\"read\",\"status\":\"OK\""));
    refusals_are_counted();
}

/* Node 1 lets alice write, node 2 only read: what she calls at the first one, the second refuses if
 * the entity is its own. */
static void the_owner_looks_again(void **state)
{
    (void)state;
    char first[NODE_ADDRESS_BYTES], id[32];
    bool done = false, refused = false;
    write_file("strict", "w", "bind read alice\n");
    for (int i = 0; i < 2; i++) {
        node_start(&nodes[i], dir,
                   (const char *const[]){"--name", i == 0 ? "n1" : "n2", "--store",
                                         "sqlite:store.db", "--kinds", NODE_COUNTER, "--acl",
                                         i == 0 ? "acl" : "strict", NULL});
        node_wait_ready(&nodes[i], address);
        if (i == 0)
            snprintf(first, sizeof first, "%s", address);
    }
    use_node(first);
    long end_ms = proc_now_ms() + PROC_TIMEOUT_MS;
    for (int i = 0; !(done && refused) && proc_now_ms() < end_ms; i++) {
        snprintf(id, sizeof id, "counter/%d", i % IDS);
        int code = RUN("call", id, "incr", "--token-file", "alice.token");
        done = done || code == 0;
        refused = refused || (code == 1 && proc_has_line(&cli, "alice may not call incr"));
    }
    assert_true(done && refused);
}

static void the_line_that_decides(void **state)
{
    (void)state;
    write_file("acl", "a", "deny write venue vip-* *\n");
    EXPECT(0, "built-in rule: allow write * *", "acl", "check", "alice", "venue/42", "book");
    EXPECT(1, "line 7: deny write venue vip-* *", "acl", "check", "alice", "venue/vip-1", "book");
    EXPECT(1, "it depends on whether the method is read-only", "acl", "check", "bob", "venue/42",
           "book");
    EXPECT(1, "entities that a `deny` hides", "acl", "check", "alice", "venue/all", "$query");
    EXPECT(1, "no rule allows it", "acl", "check", "eve", "venue/42", "book");
    EXPECT(2, "invalid caller", "acl", "check", "e/ve", "venue/42", "book");
    EXPECT(1, "alice.token: File exists", "token", "create", "--role", "read", "--for", "alice");
    EXPECT(2, "defines the role \"wriet\"", "token", "create", "--role", "wriet", "--for", "carl");
    EXPECT(2, "a name must have", "token", "create", "--role", "read", "--for", "uid:0");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(tokens, set_up, tear_down),
        cmocka_unit_test_setup_teardown(strangers_learn_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_guessed_key_is_another_one, set_up, tear_down),
        cmocka_unit_test_setup_teardown(topics, set_up, tear_down),
        cmocka_unit_test_setup_teardown(roles_that_may_watch, set_up, tear_down),
        cmocka_unit_test_setup_teardown(users_of_this_machine, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_file_is_replaced, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_audit, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_owner_looks_again, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_line_that_decides, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
