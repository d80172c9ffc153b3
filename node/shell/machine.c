/* See machine.h. */
#include "node/shell/machine.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/shell/config/nodes.h"
#include "node/shell/connections_check.h"
#include "node/shell/external_workers.h"
#include "node/shell/guardian/guardian.h"
#include "node/shell/log/log.h"
#include "node/shell/log/sink.h"
#include "node/shell/node_impl.h"
#include "node/shell/retired.h"
#include "node/shell/system/clock.h"
#include "node/shell/system/lineage.h"
#include "node/shell/system/ready_file.h"
#include "node/shell/system/siblings.h"

enum {
    UNNUMBERED = MACHINE_NODES_MAX, /* the index of the node that runs with nodes = 1 */
    POLL_MS = 20,                   /* while nodes are starting */
    IDLE_MS = 1000,
    RESTART_MS = 1000, /* at least, between two starts of a guardian */
};

struct child {
    pid_t pid; /* 0: not running */
    bool due;  /* to be started at start_ns */
    bool retired;
    uint64_t start_ns;
};

struct machine {
    struct config *config;
    struct child children[SIBLINGS_MAX];
    struct siblings *shared;
    sigset_t signals, before;
    int http_fd;
    char http_bound[HTTP_ADDRESS_BYTES];
    struct worker_socket unnumbered; /* worker-listen itself, while the nodes start */
    bool ready, stopping;
    int code;
};

bool machine_open_log_file(const struct config *config)
{
    int error = log_to_file(config->log_file[0] == '\0' ? NULL : config->log_file);
    if (error != 0)
        fprintf(stderr, "troupe-node: log-file: %s: %s\n", config->log_file, strerror(error));
    return error == 0;
}

static int run_node(const struct config *config, node_run_cb run)
{
    static struct black_box box; /* that nobody reads, without a guardian */
    if (!config->guardian)
        return (int)run(config, &(struct guardian_link){.report_fd = -1, .box = &box});
    lineage_open();
    return guardian_run(config, run);
}

/* ---- children ---- */

static int be_child(struct machine *m, unsigned index, pid_t parent)
{
    char errmsg[CONFIG_ERRMSG_BYTES];
    struct config *c = m->config;
    bool retired = m->children[index].retired;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) /* the parent died before that took effect */
        return NODE_EXIT_FAULT;
    sigprocmask(SIG_SETMASK, &m->before, NULL);
    log_sink_forget();
    if (m->unnumbered.fd >= 0)
        close(m->unnumbered.fd);
    if (index != UNNUMBERED && (retired ? nodes_identify : nodes_derive)(c, index, errmsg) != 0) {
        fprintf(stderr, "troupe-node: %s\n", errmsg);
        return NODE_EXIT_USAGE;
    }
    if (!machine_open_log_file(c) && !retired) /* a trail matters more than its log */
        return NODE_EXIT_USAGE;
    if (retired || index != UNNUMBERED)
        log_name_instance(c->name);
    if (retired)
        retired_prepare(c);
    siblings_join((struct sibling_link){
        .shared = m->shared, .self = &m->shared->all[index], .http_fd = m->http_fd});
    return run_node(c, retired ? retired_run : node_run);
}

/* Returns whether a child remains to be started. */
static bool start_due(struct machine *m)
{
    bool more = false;
    for (unsigned i = 0; i < SIBLINGS_MAX; i++) {
        struct child *child = &m->children[i];
        if (child->due && clock_now().mono_ns >= child->start_ns) {
            pid_t parent = getpid(), pid = fork();
            if (pid == 0)
                exit(be_child(m, i, parent));
            if (pid < 0)
                log_line(LOG_LEVEL_ERROR, "cannot start the node process; retrying", "why",
                         strerror(errno), NULL);
            child->pid = pid < 0 ? 0 : pid;
            child->due = pid < 0;
            child->start_ns = clock_now().mono_ns + RESTART_MS * NS_PER_MS;
        }
        more |= child->due;
    }
    return more;
}

static void signal_all(const struct machine *m, int signum)
{
    for (size_t i = 0; i < SIBLINGS_MAX; i++) {
        if (m->children[i].pid != 0)
            kill(m->children[i].pid, signum);
    }
}

static void note_code(struct machine *m, int code)
{
    if (m->code == NODE_EXIT_OK)
        m->code = code;
}

static void begin_stop(struct machine *m)
{
    m->stopping = true;
    for (size_t i = 0; i < SIBLINGS_MAX; i++) {
        if (m->children[i].due) /* a killed guardian's trail stays unwritten */
            note_code(m, NODE_EXIT_FAULT);
        m->children[i].due = false;
    }
}

static void ended(struct machine *m, unsigned index, int status)
{
    char name[CONFIG_TEXT_BYTES], how[64];
    struct child *child = &m->children[index];
    int code = WIFEXITED(status) ? WEXITSTATUS(status) : NODE_EXIT_FAULT;
    child->pid = 0;
    int len = snprintf(name, sizeof name, "%.63s", m->config->name);
    if (index != UNNUMBERED)
        snprintf(name + len, sizeof name - (size_t)len, "-%u", index);
    snprintf(how, sizeof how, "%s %d", WIFEXITED(status) ? "exit code" : "signal",
             WIFEXITED(status) ? code : WTERMSIG(status));
    if (m->stopping) {
        note_code(m, code);
    } else if (WIFSIGNALED(status) && m->config->guardian) {
        log_line(LOG_LEVEL_ERROR, "a guardian was killed; restarting it", "name", name, "how", how,
                 NULL);
        child->due = true;
    } else if (child->retired) { /* the guardian has logged any failure */
        atomic_store(&m->shared->all[index].recovering, false);
    } else {
        log_line(LOG_LEVEL_WARN, "a node has exited; stopping the other nodes of this machine",
                 "name", name, "how", how, NULL);
        note_code(m, code);
        begin_stop(m);
        signal_all(m, SIGTERM);
    }
}

/* Also reaps the orphans that the first process of a container inherits. */
static void reap(struct machine *m)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        for (unsigned i = 0; i < SIBLINGS_MAX; i++) {
            if (m->children[i].pid == pid)
                ended(m, i, status);
        }
    }
}

static bool has_children(const struct machine *m)
{
    for (size_t i = 0; i < SIBLINGS_MAX; i++) {
        if (m->children[i].pid != 0 || m->children[i].due)
            return true;
    }
    return false;
}

/* ---- the parent ---- */

static void pass_on(struct machine *m, const siginfo_t *info)
{
    if (info->si_signo != SIGHUP)
        begin_stop(m);
    /* The terminal sends Ctrl-C to all processes that exist, and a second one aborts tasks. */
    if (info->si_signo != SIGINT || info->si_code != SI_KERNEL || !m->ready)
        signal_all(m, info->si_signo);
}

static void look_at_readiness(struct machine *m)
{
    char address[SIBLING_ADDRESS_BYTES] = "", nodes[24];
    for (size_t i = 0; i < m->config->nodes; i++) {
        if (!atomic_load(&m->shared->all[i].was_ready))
            return;
    }
    m->ready = true;
    memcpy(address, m->shared->all[0].address, sizeof address - 1);
    snprintf(nodes, sizeof nodes, "%u", (unsigned)m->config->nodes);
    log_line(LOG_LEVEL_INFO, "all nodes are ready", "nodes", nodes, "address", address, "http",
             m->http_bound, NULL);
    node__write_ready_file(m->config, address);
    node__notify_ready();
}

static void refuse_shared_worker(struct machine *m)
{
    log_line(LOG_LEVEL_ERROR,
             "a worker connected to worker-listen, but each node needs its own worker; set nodes = "
             "auto, or start one for each numbered address",
             "address", m->config->worker_listen, NULL);
    note_code(m, NODE_EXIT_USAGE);
    begin_stop(m);
    signal_all(m, SIGTERM);
}

static void supervise(struct machine *m)
{
    bool announces = m->config->nodes > 1; /* a single node announces itself */
    external_workers_listen(m->config, &m->unnumbered);
    while (has_children(m)) {
        siginfo_t info = {0};
        bool starting = announces && !m->ready && !m->stopping;
        if (!starting)
            worker_socket_close(&m->unnumbered);
        else if (external_workers_has_come(&m->unnumbered))
            refuse_shared_worker(m);
        else
            look_at_readiness(m);
        long ms = start_due(m) || starting ? POLL_MS : IDLE_MS;
        int signum =
            sigtimedwait(&m->signals, &info,
                         &(struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000});
        if (signum == SIGCHLD)
            reap(m);
        else if (signum > 0)
            pass_on(m, &info);
        log_flush(false);
    }
    worker_socket_close(&m->unnumbered);
    if (m->ready)
        ready_file_remove(m->config->ready_file);
}

static enum node_exit bind_http(struct machine *m)
{
    char errmsg[HTTP_ERRMSG_BYTES];
    const char *address = m->config->http_listen;
    uint64_t busy_until_ns = 0;
    int rc;
    if (address[0] == '\0')
        return NODE_EXIT_OK;
    do {
        rc = http_bind(&m->http_fd, address, m->http_bound, errmsg);
    } while (rc == TROUPE_EBUSY && node__may_become_free(&busy_until_ns, address));
    if (rc == 0)
        return NODE_EXIT_OK;
    log_line(LOG_LEVEL_ERROR, "cannot listen for HTTP: change http-listen or probe-listen", "why",
             errmsg, NULL);
    return NODE_EXIT_ADDRESS;
}

static bool has_trail(const struct config *config, unsigned index)
{
    char errmsg[CONFIG_ERRMSG_BYTES];
    if (!config->guardian || config->run_folder[0] == '\0')
        return false;
    struct config c = *config;
    return (index == UNNUMBERED || nodes_identify(&c, index, errmsg) == 0) &&
           retired_finds_trail(c.run_folder);
}

/* Decides which children to start. Returns their number. */
static unsigned plan(struct machine *m)
{
    unsigned n = 0;
    for (unsigned i = 0; i < SIBLINGS_MAX; i++) {
        bool runs = m->config->nodes == 1 ? i == UNNUMBERED : i < m->config->nodes;
        m->children[i] = (struct child){.due = runs || has_trail(m->config, i), .retired = !runs};
        n += m->children[i].due;
    }
    return n;
}

static enum node_exit prepare(struct machine *m)
{
    m->shared =
        mmap(NULL, sizeof *m->shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (m->shared == MAP_FAILED) {
        log_line(LOG_LEVEL_ERROR, "cannot start", "why", strerror(errno), NULL);
        return NODE_EXIT_FAULT;
    }
    for (unsigned i = 0; i < SIBLINGS_MAX; i++)
        atomic_store(&m->shared->all[i].recovering, m->children[i].due && has_trail(m->config, i));
    signal(SIGCHLD, SIG_DFL); /* an inherited SIG_IGN would discard the exit codes */
    sigemptyset(&m->signals);
    sigaddset(&m->signals, SIGTERM);
    sigaddset(&m->signals, SIGINT);
    sigaddset(&m->signals, SIGHUP);
    sigaddset(&m->signals, SIGCHLD);
    sigprocmask(SIG_BLOCK, &m->signals, &m->before);
    if (m->config->nodes == 1)
        return NODE_EXIT_OK;
    ready_file_remove(m->config->ready_file);
    if (m->config->run_folder[0] != '\0')
        mkdir(m->config->run_folder, 0700); /* each guardian reports an unusable folder */
    return connections_check(m->config) ? bind_http(m) : NODE_EXIT_STORE;
}

int machine_run(struct config *config)
{
    static struct machine m;
    m = (struct machine){.config = config, .http_fd = -1};
    if (config->machine[0] != '\0' || plan(&m) == 1) /* --instance runs only that node */
        return run_node(config, node_run);
    m.code = (int)prepare(&m);
    if (m.code == NODE_EXIT_OK)
        supervise(&m);
    else if (node__is_told_to_stop()) /* while it waited for the address */
        m.code = NODE_EXIT_OK;
    log_flush(true);
    return m.code;
}
