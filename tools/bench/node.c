/* See node.h. A node that does not start, or ends while it is being measured, shows the end of its
 * log. */
#include "tools/bench/node.h"

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/invariant.h"
#include "status.pb-c.h"
#include "tools/bench/bench.h"
#include "tools/bench/load.h"
#include "tools/bench/postgres_server.h"
#include "tools/bench/proof.h"

enum {
    START_TIMEOUT_S = 30,
    LOOK_TIMEOUT_MS = 10000,
    MIGRATE_TIMEOUT_MS = 60000,
    POPULATE_BATCH = 512,
    POPULATE_IN_FLIGHT = 8,
    GATHER_TIMEOUT_S = 60,
    BALANCE_TIMEOUT_S = 120,
    PARTITIONS = 4096,
};

void node_store_url(const struct bench *b, char url[PATH_MAX])
{
    static unsigned number;
    if (b->options->store != NULL)
        snprintf(url, PATH_MAX, "%s", b->options->store);
    else
        snprintf(url, PATH_MAX, "sqlite:%s/store-%u.db", b->sandbox.dir, ++number);
}

static int await_serving(struct bench *b, struct node *n)
{
    double until_s = now_s() + START_TIMEOUT_S;
    struct node_figures figures = {0};
    while (now_s() < until_s) {
        if (sandbox_has_exited(n->guardian))
            return bench_fail_with_log(b, n->log, "the node did not start");
        if (node_look(b, n, &figures) == 0 && figures.serving &&
            (n->pid = process_child(n->guardian)) > 0)
            return 0;
        sleep_s(0.01);
    }
    return bench_fail_with_log(b, n->log, "the node does not serve");
}

enum { FLAGS_MAX = 24, FLAG_BYTES = PATH_MAX + 32 };

/* The command line of a node. */
struct command {
    const char *argv[FLAGS_MAX + 1]; /* up to NULL */
    char texts[FLAGS_MAX][FLAG_BYTES];
    size_t n;
};

__attribute__((format(printf, 2, 3))) static void add(struct command *c, const char *format, ...)
{
    va_list args;
    INVARIANT(c->n < FLAGS_MAX);
    va_start(args, format);
    vsnprintf(c->texts[c->n], sizeof c->texts[c->n], format, args);
    va_end(args);
    c->argv[c->n] = c->texts[c->n];
    c->n++;
}

static int add_proof(struct bench *b, struct node *n, const char *name, struct command *c)
{
    n->proof = malloc(sizeof *n->proof);
    if (n->proof == NULL)
        return bench_fail(b, "out of memory");
    if (proof_make(b, n->proof, name) != 0)
        return -1;
    add(c, "--tls-ca=%s", n->proof->ca);
    add(c, "--tls-cert=%s", n->proof->node);
    add(c, "--tls-key=%s", n->proof->node_key);
    return 0;
}

static int make_command(struct bench *b, struct node *n, const char *store_url, const char *kinds,
                        struct command *c)
{
    static unsigned number;
    char name[64];
    snprintf(n->log, sizeof n->log, "%s/node-%u.log", b->sandbox.dir, ++number);
    snprintf(name, sizeof name, "bench-%d-%u", (int)getpid(), number);
    add(c, "%s", b->options->node);
    add(c, "--store=%s", store_url);
    add(c, "--kinds=%s/%s.so", b->options->kinds_dir, kinds);
    add(c, "--listen=%s", n->address);
    add(c, "--name=%s", name);
    add(c, "--cluster=%s", b->cluster[0] == '\0' ? "bench" : b->cluster);
    add(c, "--peer-listen=127.0.0.1:0");
    add(c, "--gossip-listen=127.0.0.1:0");
    if (b->no_trail)
        add(c, "--trail-max=0");
    if (b->quick_renewals)
        add(c, "--lease-renew=100ms");
    if (n->http_port != 0)
        add(c, "--http-listen=127.0.0.1:%u", n->http_port);
    for (const char *const *worker = b->workers; worker != NULL && *worker != NULL; worker++)
        add(c, "--worker=%s", *worker);
    return b->tls ? add_proof(b, n, name, c) : 0;
}

int node_start(struct bench *b, struct node *n, const char *store_url, const char *kinds)
{
    *n = (struct node){.http_port = b->http ? sandbox_free_port() : 0};
    if (access(b->options->node, X_OK) != 0)
        return bench_fail(b, "%s: %s; build it, or give --node", b->options->node, strerror(errno));
    snprintf(n->address, sizeof n->address, "127.0.0.1:%u", sandbox_free_port());
    struct command *command = calloc(1, sizeof *command);
    if (command == NULL)
        return bench_fail(b, "out of memory");
    int rc = make_command(b, n, store_url, kinds, command);
    if (rc == 0)
        n->guardian = sandbox_spawn(&b->sandbox, &(struct sandbox_child){.argv = command->argv,
                                                                         .output = n->log,
                                                                         .stdout_fd = -1,
                                                                         .end_signal = SIGKILL});
    free(command);
    if (rc != 0)
        return rc;
    if (n->guardian < 0)
        return bench_fail(b, "the node could not be started: %s", strerror(errno));
    struct troupe_client_options options = {
        .addresses = n->address, .no_ring = b->no_ring, .tls = b->tls ? &n->proof->tls : NULL};
    char errmsg[256];
    if (troupe_client_open(&n->client, &options, errmsg, sizeof errmsg) != 0)
        return bench_fail(b, "client: %s", errmsg);
    rc = await_serving(b, n);
    for (uint32_t i = 0; rc == 0 && i < b->options->clients - 1; i++) {
        if (troupe_client_open(&n->others[i], &options, errmsg, sizeof errmsg) != 0)
            rc = bench_fail(b, "client: %s", errmsg);
    }
    return rc;
}

void node_stop(struct bench *b, struct node *n)
{
    troupe_client_close(n->client);
    for (size_t i = 0; n->others[i] != NULL; i++)
        troupe_client_close(n->others[i]);
    if (n->guardian > 0) /* the node goes with it */
        sandbox_end(&b->sandbox, n->guardian, SIGKILL, 1000);
    free(n->proof);
    *n = (struct node){0};
}

/* ---- asking it ---- */

static bool read_status(struct troupe_bytes payload, struct node_figures *figures)
{
    Troupe__Rpc__NodeStatus *s = troupe__rpc__node_status__unpack(NULL, payload.len, payload.data);
    if (s == NULL)
        return false;
    *figures = (struct node_figures){
        .resident = s->entities_resident,
        .dirty = s->entities_dirty,
        .loading = s->entities_loading,
        .saves_in_flight = s->saves_in_flight,
        .rows_saved = s->rows_saved,
        .memory_bytes = s->memory_bytes,
        .calls = s->calls,
        .partitions = s->partitions,
        .partitions_proposed = s->partitions_proposed,
        .members = s->members_live,
        .rows_loaded = s->rows_loaded,
        .warmed = s->entities_warmed,
        .to_warm = s->partitions_to_warm,
        .partitions_owned = s->partitions_owned,
        .reminded = s->reminders,
        .sent = s->messages,
        .serving = strcmp(s->state, "serving") == 0,
    };
    troupe__rpc__node_status__free_unpacked(s, NULL);
    return true;
}

int node_look(struct bench *b, struct node *n, struct node_figures *figures)
{
    struct troupe_batch *batch = troupe_batch_new(n->client);
    if (batch == NULL)
        return bench_fail(b, "out of memory");
    troupe_batch_add(batch, troupe_bytes_of("$node"), troupe_bytes_of("self"),
                     troupe_bytes_of("status"), troupe_bytes(NULL, 0), TROUPE_ACK_MEMORY, 0);
    int rc = troupe_batch_send_wait(batch, LOOK_TIMEOUT_MS);
    const struct troupe_call_result *r = rc == 0 ? troupe_batch_result(batch, 0) : NULL;
    if (r == NULL || r->status != TROUPE_OK)
        rc = bench_fail(b, "the node does not tell its status: %.*s",
                        r == NULL ? 0 : (int)r->message.len,
                        r == NULL ? "" : (const char *)r->message.data);
    else if (!read_status(r->payload, figures))
        rc = bench_fail(b, "the node's status makes no sense");
    troupe_batch_free(batch);
    return rc;
}

static bool drain(struct node *n)
{
    struct troupe_batch *batch = troupe_batch_new(n->client);
    if (batch == NULL)
        return false;
    troupe_batch_add(batch, troupe_bytes_of("$node"), troupe_bytes_of("self"),
                     troupe_bytes_of("drain"), troupe_bytes(NULL, 0), TROUPE_ACK_MEMORY, 0);
    bool done = troupe_batch_send_wait(batch, LOOK_TIMEOUT_MS) == 0 &&
                troupe_batch_result(batch, 0)->status == TROUPE_OK;
    troupe_batch_free(batch);
    return done;
}

/* Refused until the two know each other. */
int node_own_all(struct bench *b, struct node *n, struct node *other)
{
    double until_s = now_s() + GATHER_TIMEOUT_S;
    struct node_figures owner = {0}, rest = {.partitions_owned = 1};
    while (owner.partitions_owned < PARTITIONS || rest.partitions_owned > 0) {
        if (now_s() > until_s)
            return bench_fail(b, "one node does not get all partitions");
        if (drain(other) && (node_look(b, n, &owner) != 0 || node_look(b, other, &rest) != 0))
            return -1;
        sleep_s(0.05);
    }
    return 0;
}

/* Tells whether each node owns what the ring proposes for it, and that is all there is. */
static int is_balanced(struct bench *b, struct node *nodes, unsigned n, bool *balanced)
{
    uint64_t owned = 0, partitions = 1;
    *balanced = true;
    for (unsigned i = 0; i < n; i++) {
        struct node_figures f = {0};
        if (node_look(b, &nodes[i], &f) != 0)
            return -1;
        *balanced &= f.members == n && f.partitions_owned == f.partitions_proposed;
        owned += f.partitions_owned;
        partitions = f.partitions;
    }
    *balanced &= owned == partitions;
    return 0;
}

int node_await_balance(struct bench *b, struct node *nodes, unsigned n)
{
    double until_s = now_s() + BALANCE_TIMEOUT_S;
    bool balanced = false;
    while (now_s() < until_s) {
        if (is_balanced(b, nodes, n, &balanced) != 0)
            return -1;
        if (balanced)
            return 0;
        sleep_s(0.02);
    }
    return bench_fail(b, "%u nodes are not balanced after %d s", n, BALANCE_TIMEOUT_S);
}

int node_wait_persisted(struct bench *b, struct node *n, double timeout_s)
{
    double until_s = now_s() + timeout_s;
    struct node_figures f = {0};
    while (now_s() < until_s) {
        if (sandbox_has_exited(n->pid))
            return bench_fail_with_log(b, n->log, "the node has ended");
        if (node_look(b, n, &f) != 0)
            return -1;
        if (f.dirty == 0 && f.saves_in_flight == 0 && f.loading == 0)
            return 0;
        sleep_s(0.05);
    }
    return bench_fail(b, "after %.0f s %llu entities are still not persisted", timeout_s,
                      (unsigned long long)f.dirty);
}

static int populate(struct bench *b, struct node *n, uint32_t entities, unsigned flags,
                    enum troupe_ack ack)
{
    struct every_call calls = {
        .entities = entities,
        .batch = POPULATE_BATCH,
        .method = troupe_bytes_of("set"),
        .payload = SET_64,
        .flags = flags,
        .ack = ack,
    };
    struct load_options options = {
        .client = n->client,
        .in_flight = POPULATE_IN_FLIGHT,
        .fill = every_call_fill,
        .data = &calls,
    };
    struct load *load = load_start(b, &options);
    return load == NULL ? -1 : load_finish(b, load);
}

int node_populate(struct bench *b, struct node *n, uint32_t entities, unsigned flags)
{
    return populate(b, n, entities, flags, TROUPE_ACK_MEMORY);
}

int node_populate_saved(struct bench *b, struct node *n, uint32_t entities, unsigned flags)
{
    return populate(b, n, entities, flags, TROUPE_ACK_DURABLE);
}

int node_migrate(struct bench *b, const char *store_url)
{
    char store[PATH_MAX + 16], log[PATH_MAX];
    snprintf(store, sizeof store, "--store=%s", store_url);
    snprintf(log, sizeof log, "%s/migrate.log", b->sandbox.dir);
    const char *argv[] = {b->options->node, "migrate", store, NULL};
    pid_t pid = sandbox_spawn(
        &b->sandbox, &(struct sandbox_child){
                         .argv = argv, .output = log, .stdout_fd = -1, .end_signal = SIGKILL});
    if (pid < 0)
        return bench_fail(b, "troupe-node migrate could not be started: %s", strerror(errno));
    int status = sandbox_end(&b->sandbox, pid, 0, MIGRATE_TIMEOUT_MS);
    if (status == -1 || !WIFEXITED(status) || WEXITSTATUS(status) != 0)
        return bench_fail_with_log(b, log, "troupe-node migrate failed");
    return 0;
}

int node_own_postgres(struct bench *b,
                      int (*measure)(struct bench *b, const char *database, const char *url))
{
    struct postgres_server server = {0};
    int rc = postgres_server_start(b, &server);
    if (rc == 0)
        rc = node_migrate(b, server.url);
    if (rc == 0)
        rc = measure(b, "Postgres", server.url);
    postgres_server_stop(b, &server);
    return rc;
}

int node_each_database(struct bench *b,
                       int (*measure)(struct bench *b, const char *database, const char *url))
{
    const char *url = b->options->store;
    if (url != NULL)
        return measure(b, strncmp(url, "postgres", 8) == 0 ? "Postgres" : "SQLite", url);
    int rc = measure(b, "SQLite", NULL);
    if (rc == 0 && postgres_server_exists())
        rc = node_own_postgres(b, measure);
    return rc;
}
