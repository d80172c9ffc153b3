/* The latency of calls while `troupe reload` replaces a method with another. Calls arrive at a
 * fixed rate (pace.h), so a pause counts against every call that was due in it. Only the time from
 * the start of the command until shortly after its end is measured, because a longer window would
 * hide the pause. The baseline is an equally long window without a reload. */
#include <errno.h>
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "tools/bench/bench.h"
#include "tools/bench/node.h"
#include "tools/bench/pace.h"
#include "tools/bench/sdks.h"

enum {
    CALLS_PER_S = 5000,
    RELOADS = 4, /* per round */
    RELOADS_BRIEF = 2,
    AFTER_MS = 250, /* covers the new worker's first calls */
    P99_MS_MAX = 100,
    TIMEOUT_MS = 60000,
    LATENCIES_MAX = 1000000,
    BATCH = 64,
    IN_FLIGHT = 64,
    METHOD_BYTES = 32,
};

struct language {
    const char *name, *command, *file;
    const char *source; /* each # stands for the number of the release */
};

static const struct language python = {
    .name = "Python",
    .command = "python3 -m troupe",
    .file = "app.py",
    .source = "from troupe import Entity, read, volatile\n"
              "class Tally(Entity):\n"
              "    value: int = 0\n"
              "    note: str = 'y' * 180\n"
              "    @read\n"
              "    def release#(self) -> None: ...\n"
              "    @volatile\n"
              "    def add(self) -> None: self.value += 1\n",
};

static const struct language typescript = {
    .name = "TypeScript",
    .command = "node " BENCH_TYPESCRIPT,
    .file = "app.mjs",
    .source = "import { Entity } from 'troupe';\n"
              "export class Tally extends Entity {\n"
              "  static calls = { release#: 'read', add: 'volatile' };\n"
              "  value = 0;\n"
              "  note = 'y'.repeat(180);\n"
              "  release#() {}\n"
              "  add() { this.value += 1; }\n"
              "}\n",
};

struct reloads {
    struct bench *b;
    const struct language *language;
    char file[PATH_MAX];
    unsigned release;
    struct node node;
    struct latencies during, without;
    struct latencies ignored; /* has no room */
    struct figure *p99, *slowest;
};

static int write_release(struct reloads *r)
{
    FILE *f = fopen(r->file, "we");
    if (f == NULL)
        return bench_fail(r->b, "%s: %s", r->file, strerror(errno));
    r->release++;
    for (const char *c = r->language->source; *c != '\0'; c++) {
        if (*c == '#')
            fprintf(f, "%u", r->release);
        else
            fputc(*c, f);
    }
    return fclose(f) == 0 ? 0 : bench_fail(r->b, "%s: %s", r->file, strerror(errno));
}

static int call_each(struct reloads *r, const char *method, uint32_t entities)
{
    struct every_call calls = {.kind = "tally",
                               .entities = entities,
                               .batch = BATCH,
                               .method = troupe_bytes_of(method),
                               .payload = troupe_bytes_of("{}"),
                               .flags = TROUPE_CALL_JSON};
    struct load *load = load_start(r->b, &(struct load_options){.client = r->node.client,
                                                                .in_flight = IN_FLIGHT,
                                                                .fill = every_call_fill,
                                                                .data = &calls});
    return load == NULL ? -1 : load_finish(r->b, load);
}

/* Runs the `troupe` next to the node's program, and checks that the new method answers. */
static int reload(struct reloads *r)
{
    struct bench *b = r->b;
    char node[PATH_MAX], program[PATH_MAX], log[PATH_MAX], method[METHOD_BYTES];
    snprintf(node, sizeof node, "%s", b->options->node);
    snprintf(program, sizeof program, "%s/troupe", dirname(node));
    snprintf(log, sizeof log, "%s/reload.log", b->sandbox.dir);
    const char *argv[] = {program, "reload", "--node", r->node.address, NULL};
    pid_t pid = sandbox_spawn(
        &b->sandbox, &(struct sandbox_child){
                         .argv = argv, .output = log, .stdout_fd = -1, .end_signal = SIGKILL});
    if (pid < 0 || sandbox_end(&b->sandbox, pid, 0, TIMEOUT_MS) != 0)
        return bench_fail_with_log(b, log, "`troupe reload` failed, or is not next to troupe-node");
    snprintf(method, sizeof method, "release%u", r->release);
    return call_each(r, method, 1);
}

static int measure_reload(struct reloads *r, struct pace *pace)
{
    if (write_release(r) != 0)
        return -1;
    double from_s = now_s();
    pace_note(pace, &r->during);
    if (reload(r) != 0)
        return -1;
    sleep_s(AFTER_MS / 1e3);
    double window_s = now_s() - from_s;
    pace_note(pace, &r->ignored);
    sleep_s(r->b->options->seconds / 2);
    pace_note(pace, &r->without);
    sleep_s(window_s);
    pace_note(pace, &r->ignored);
    return 0;
}

static void add_quantile(struct reloads *r, struct figure *f, double quantile)
{
    series_add(&f->measured, latencies_quantile_us(&r->during, quantile) / 1000);
    series_add(&f->limit, latencies_quantile_us(&r->without, quantile) / 1000);
}

static int measure_round(struct reloads *r)
{
    char why[256];
    int rc = 0;
    r->during.n = r->without.n = 0;
    struct pace *pace = pace_start(r->b, &(struct pace_options){.clients = {r->node.client},
                                                                .clients_n = 1,
                                                                .calls_per_s = CALLS_PER_S,
                                                                .entities = r->b->options->entities,
                                                                .kind = "tally",
                                                                .method = "add",
                                                                .timeout_ms = TIMEOUT_MS,
                                                                .latencies = &r->ignored});
    if (pace == NULL)
        return -1;
    sleep_s(r->b->options->seconds / 2);
    for (int i = 0; rc == 0 && i < (r->b->options->brief ? RELOADS_BRIEF : RELOADS); i++)
        rc = measure_reload(r, pace);
    if (rc == 0 && pace_failed(pace, why) > 0)
        rc = bench_fail(r->b, "calls failed, the first one with %s", why);
    pace_stop(pace);
    add_quantile(r, r->p99, 0.99);
    add_quantile(r, r->slowest, 1);
    return rc;
}

static int prepare(struct reloads *r)
{
    struct bench *b = r->b;
    char url[PATH_MAX], command[2 * PATH_MAX];
    const char *commands[] = {command, NULL};
    snprintf(r->file, sizeof r->file, "%s/%s", b->sandbox.dir, r->language->file);
    snprintf(command, sizeof command, "%s '%s'", r->language->command, r->file);
    node_store_url(b, url);
    if (latencies_open(&r->during, LATENCIES_MAX) != 0 ||
        latencies_open(&r->without, LATENCIES_MAX) != 0)
        return bench_fail(b, "out of memory");
    if (write_release(r) != 0)
        return -1;
    b->workers = commands;
    int rc = node_start(b, &r->node, url, "counter");
    b->workers = NULL;
    return rc != 0 ? rc : call_each(r, "add", b->options->entities);
}

static struct figure *add_figure(struct bench *b, const char *language, const char *what)
{
    struct figure *f = report_add(&b->report, "ms", "reload, %s: latency at %d calls/s, %s",
                                  language, CALLS_PER_S, what);
    figure_limit(f, "no reload");
    return f;
}

static int measure_language(struct bench *b, const struct language *language)
{
    struct reloads r = {.b = b, .language = language};
    r.p99 = add_figure(b, language->name, "99 %");
    r.slowest = add_figure(b, language->name, "slowest");
    figure_target(r.p99, TARGET_AT_MOST, P99_MS_MAX);
    int rc = prepare(&r);
    for (uint32_t round = 0; rc == 0 && round < b->options->rounds; round++) {
        bench_say("reload, %s %s", language->name, bench_round(b, round));
        rc = measure_round(&r);
    }
    node_stop(b, &r.node);
    latencies_close(&r.during);
    latencies_close(&r.without);
    return rc;
}

int bench_reload(struct bench *b)
{
    sdks_use_python(b);
    if (measure_language(b, &python) != 0)
        return -1;
    if (sdks_have_typescript(b))
        return measure_language(b, &typescript);
    bench_say("reload: without TypeScript, as Node.js 26 or %s is missing", BENCH_TYPESCRIPT);
    return 0;
}
