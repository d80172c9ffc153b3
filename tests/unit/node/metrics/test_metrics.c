/* The text that Prometheus reads, held against Prometheus' own checker, promtool; and the table of
 * docs/reference/metrics.md, which is made from the code. TROUPE_REWRITE=1 writes it anew. */
#include <unistd.h>

#include "node/kinds/tally.h"
#include "node/metrics/metrics.h"
#include "tests/unit/node/node_parts.h"

enum { DOCUMENT_BYTES = 256 << 10 };

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    (void)ctx, (void)state, (void)method, (void)payload;
    return TROUPE_CRASH;
}

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)ctx, (void)saved, (void)is_new, (void)state;
    return -1;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx, (void)state, (void)out;
    return -1;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx, (void)state, (void)reason;
}

static const struct troupe_method methods[] = {{.name = "book"}, {.name = "cancel"}};
static const struct troupe_kind venue = {.name = "venue",
                                         .methods = methods,
                                         .methods_n = 2,
                                         .start = start,
                                         .call = call,
                                         .save = save,
                                         .stop = stop};

static struct node_parts parts;
static struct arena arena;

static int open_scenario(void **state)
{
    (void)state;
    node_parts_open(&parts, "n\"\\1", false, &venue);
    arena_init(&arena, 0, 0);
    return 0;
}

static int close_scenario(void **state)
{
    (void)state;
    arena_close(&arena);
    node_parts_close(&parts);
    return 0;
}

/* ---- calls that were answered ---- */

static const char trace[] = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

/* A request with `n` calls of that method, which came `took_us` ago, and now leaves. */
static void answered(uint8_t method, enum troupe_status status, size_t n, uint64_t took_us)
{
    struct rpc_call calls[4] = {{.format = RPC_PROTOBUF}};
    struct rpc_request rpc = {
        .timeout_ms = 1000, .traceparent = troupe_bytes_of(trace), .calls = calls, .calls_n = n};
    struct runtime_request r;
    assert_int_equal(runtime_request_init(&r, &arena, &rpc), 0);
    r.deadline_ns = parts.fx.now.mono_ns - took_us * 1000 + 1000 * NS_PER_MS;
    for (size_t i = 0; i < n; i++) {
        r.calls[i].kind = 0;
        r.calls[i].method = method;
        r.reply.results[i].status = (uint8_t)status;
    }
    tally_replies(&parts.kinds, &r);
}

static const char *write_text(bool openmetrics)
{
    static struct histogram commits;
    struct runtime_stats stats = {
        .phase = RUNTIME_SERVING,
        .calls = 7,
        .persist_lag_ms = 1500,
        .store_ok = true,
        .partitions = 256,
        .commit_latency = &commits,
        .outside.ports[PORT_WEB] = {.open = 1, .accepted = 2, .refused = 3, .tls_failures = 4}};
    struct metrics_source source = {.stats = &stats, .kinds = &parts.kinds, .self = &parts.self};
    struct troupe_bytes text = metrics_write(&source, openmetrics, &arena);
    assert_non_null(text.data);
    assert_int_equal(strlen((const char *)text.data), text.len);
    return (const char *)text.data;
}

static void assert_has(const char *text, const char *line)
{
    if (strstr(text, line) == NULL)
        fail_msg("'%s' is not in:\n%s", line, text);
}

static void figures_become_lines(void **state)
{
    (void)state;
    answered(0, TROUPE_OK, 3, 150);
    answered(1, TROUPE_NOT_FOUND, 1, 30000);
    answered(METHOD_GET, TROUPE_OK, 1, 0);
    const char *text = write_text(false);
    assert_has(text,
               "# TYPE troupe_calls_total counter\n"
               "troupe_calls_total{kind=\"venue\",method=\"$get\",status=\"OK\"} 1\n"
               "troupe_calls_total{kind=\"venue\",method=\"book\",status=\"OK\"} 3\n"
               "troupe_calls_total{kind=\"venue\",method=\"cancel\",status=\"NOT_FOUND\"} 1\n");
    assert_has(text, "troupe_call_duration_seconds_bucket{kind=\"venue\",le=\"0.0001\"} 1\n"
                     "troupe_call_duration_seconds_bucket{kind=\"venue\",le=\"0.0002\"} 4\n");
    assert_has(text, "troupe_call_duration_seconds_bucket{kind=\"venue\",le=\"0.05\"} 5\n");
    assert_has(text, "troupe_call_duration_seconds_bucket{kind=\"venue\",le=\"+Inf\"} 5\n"
                     "troupe_call_duration_seconds_sum{kind=\"venue\"} 0.03045\n"
                     "troupe_call_duration_seconds_count{kind=\"venue\"} 5\n");
    assert_has(text, "\ntroupe_persist_lag_seconds 1.5\n");
    assert_has(text, "\ntroupe_store_up 1\n");
    assert_has(text, "\ntroupe_partitions 256\n");
    assert_has(text, "\ntroupe_connections{port=\"web\"} 1\n");
    assert_has(text, "\ntroupe_connections_accepted_total{port=\"web\"} 2\n");
    assert_has(text, "\ntroupe_connections_refused_total{port=\"web\"} 3\n");
    assert_has(text, "\ntroupe_tls_failures_total{port=\"web\"} 4\n");
    assert_has(text, "troupe_info{node=\"n\\\"\\\\1\",cluster=\"troupe\"");
    assert_has(text, "troupe_node_phase{phase=\"serving\"} 1\n");
}

static void a_call_that_another_node_has_answered_does_not_count(void **state)
{
    (void)state;
    struct rpc_call calls[2] = {{.format = RPC_PROTOBUF}};
    struct rpc_request rpc = {.timeout_ms = 1000, .calls = calls, .calls_n = 2};
    struct runtime_request r;
    assert_int_equal(runtime_request_init(&r, &arena, &rpc), 0);
    r.calls[0].kind = 0;
    r.calls[0].elsewhere = true; /* and the other one has never found a kind */
    tally_replies(&parts.kinds, &r);
    assert_int_equal(tally_sum(&parts.kinds.all[0]).calls, 0);
}

static void openmetrics_names_counters_without_total_and_ends(void **state)
{
    (void)state;
    answered(0, TROUPE_OK, 3, 150);
    answered(0, TROUPE_OK, 1, 5000); /* the first of the bucket that begins there */
    const char *text = write_text(true);
    assert_has(text, "le=\"0.0002\"} 3 # {trace_id=\"0af7651916cd43dd8448eb211c80319c\"} 0.00015 ");
    assert_has(text, "le=\"0.005\"} 3\n");
    assert_has(text, "le=\"0.01\"} 4 # {trace_id=");
    assert_has(text, "le=\"1.0\"} 4\n");
    assert_has(text, "# TYPE troupe_requests counter\ntroupe_requests_total 0\n");
    assert_string_equal(text + strlen(text) - strlen("# EOF\n"), "# EOF\n");
}

static void promtool_finds_nothing_to_say(void **state)
{
    (void)state;
    if (system("command -v promtool >/dev/null") != 0) {
        print_message("skipped: promtool is missing (tools/setup --for ci)\n");
        skip();
    }
    answered(0, TROUPE_OK, 3, 150);
    FILE *promtool = popen("promtool check metrics", "w");
    assert_non_null(promtool);
    fputs(write_text(false), promtool);
    assert_int_equal(pclose(promtool), 0);
}

/* ---- the document ---- */

static const char begins[] = "<!-- from the code: node/metrics/table.c -->\n",
                  ends[] = "<!-- end -->";

static void the_document_is_true(void **state)
{
    (void)state;
    const char *path = TEST_SOURCE "/docs/reference/metrics.md";
    struct troupe_bytes table = metrics_document(&arena);
    char *old = arena_calloc(&arena, 1, DOCUMENT_BYTES);
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    assert_true(fread(old, 1, DOCUMENT_BYTES - 1, file) < DOCUMENT_BYTES - 1);
    fclose(file);
    const char *begin = strstr(old, begins), *end = strstr(old, ends);
    assert_true(begin != NULL && end != NULL);
    begin += strlen(begins);
    if (getenv("TROUPE_REWRITE") != NULL) {
        file = fopen(path, "w");
        assert_non_null(file);
        fprintf(file, "%.*s%s%s", (int)(begin - old), old, (const char *)table.data, end);
        fclose(file);
    } else if ((size_t)(end - begin) != table.len || memcmp(begin, table.data, table.len) != 0) {
        fail_msg("docs/reference/metrics.md is out of date: run this test with TROUPE_REWRITE=1");
    }
}

#define SCENARIO(name) cmocka_unit_test_setup_teardown(name, open_scenario, close_scenario)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(figures_become_lines),
        SCENARIO(a_call_that_another_node_has_answered_does_not_count),
        SCENARIO(openmetrics_names_counters_without_total_and_ends),
        SCENARIO(promtool_finds_nothing_to_say),
        SCENARIO(the_document_is_true),
    };
    return cmocka_run_group_tests_name("metrics", tests, NULL, NULL);
}
