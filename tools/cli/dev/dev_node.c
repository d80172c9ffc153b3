/* The node of `troupe dev`: a process in a group of its own, so that Ctrl-C reaches this command
 * alone, which then stops the node. It ends with this command, however that ends. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/cli/dev/dev.h"
#include "tools/cli/dev/ports.h"

enum { HTTP_PORT = 7780 };

/* Reserves the wanted port, or if that is 0, the first free one from `usual` on. Returns the port,
 * or 0 after saying why there is none. */
static uint32_t find_port(const char *option, uint32_t wanted, uint32_t usual)
{
    uint32_t first = wanted != 0 ? wanted : usual,
             last = wanted != 0 ? wanted : usual + PORT_STEPS * PORT_STEP;
    for (uint32_t port = first; port <= last; port += PORT_STEP) {
        if (port_reserve(port, false) < 0)
            continue;
        if (port != first)
            printf("dev: port %u is in use; using --%s %u\n", first, option, port);
        return port;
    }
    fprintf(stderr, "troupe dev: cannot listen on port %u: %s; choose another with --%s\n", first,
            strerror(errno), option);
    return 0;
}

static bool find_address(char address[DEV_ADDRESS_BYTES], const char *setting, const char *option,
                         uint32_t wanted, uint32_t usual)
{
    if (setting != NULL) {
        snprintf(address, DEV_ADDRESS_BYTES, "%s", setting);
        return true;
    }
    uint32_t port = find_port(option, wanted, usual);
    snprintf(address, DEV_ADDRESS_BYTES, "127.0.0.1:%u", port);
    return port != 0;
}

bool dev_node_find_ports(struct dev_node *n)
{
    const struct dev_options *o = n->options;
    if (!find_address(n->address, o->listen, "port", o->port, PORT_USUAL) ||
        !find_address(n->http, o->http_listen, "http-port", o->http_port, HTTP_PORT))
        return false;
    if (o->inspect)
        n->inspect_port =
            find_port("inspect-port", o->inspect_port, n->project->language->inspect_port);
    return !o->inspect || n->inspect_port != 0;
}

/* Returns the worker's command with its debugger. */
static const char *worker_command(const struct dev_node *n)
{
    static char command[PROJECT_COMMAND_BYTES + 64];
    if (n->inspect_port != 0)
        snprintf(command, sizeof command, "%s --inspect %u", n->project->worker, n->inspect_port);
    else if (n->terminal[0] != '\0')
        snprintf(command, sizeof command, "/usr/bin/env TROUPE_DEV_TERMINAL=%s %s", n->terminal,
                 n->project->worker);
    else
        return n->project->worker;
    return command;
}

static void write_command(const struct dev_node *n, struct node_command *c)
{
    const struct dev_options *o = n->options;
    node_command_add(c, "name", "dev");
    node_command_add(c, "cluster", n->cluster);
    node_command_add(c, "store", n->store);
    node_command_add(c, "listen", n->address);
    node_command_add(c, "http-listen", n->http);
    node_command_add(c, "worker", worker_command(n));
    node_command_add(c, "task-grace", "0s"); /* the next run retries the tasks */
    node_command_add(c, "gossip", "off");
    node_command_add(c, "log-format", "json");
    node_command_add(c, "log-level", "info");
    node_command_add(c, "log-file", "");
    if (n->web[0] != '\0')
        node_command_add(c, "web", n->web);
    if (o->acl != NULL)
        node_command_add(c, "acl", o->acl);
    for (size_t i = 0; i < o->kinds.n; i++)
        node_command_add(c, "kinds", o->kinds.all[i]);
    node_command_append(c, &o->settings);
    if (o->inspect) /* only one process can have the port */
        node_command_add(c, "worker-copies", "1");
}

/* Returns a pipe with the greeting that node/shell/config/development.h requires, or -1. */
static int open_greeting(void)
{
    static const char greeting[] = "troupe dev\n";
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0 || write(ends[1], greeting, sizeof greeting - 1) < 0)
        return -1;
    return ends[0];
}

/* Runs in the child. `told`: gets the error if there is no program to run. */
static void begin(const struct dev_node *n, pid_t parent, int log, int told)
{
    static struct node_command command;
    sigset_t none;
    int input = open_greeting();
    sigemptyset(&none);
    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    if (input < 0 || dup2(input, 0) < 0 || dup2(log, 1) < 0 || dup2(log, 2) < 0 ||
        getppid() != parent)
        _exit(1);
    sigprocmask(SIG_SETMASK, &none, NULL);
    write_command(n, &command);
    node_command_run(&command, n->options->no_login ? NULL : "dev");
    if (write(told, &errno, sizeof errno) < 0)
        _exit(2);
    _exit(1);
}

bool dev_node_start(struct dev_node *n)
{
    int log[2], told[2], error = 0;
    if (pipe2(log, O_CLOEXEC) != 0 || pipe2(told, O_CLOEXEC) != 0) {
        perror("troupe dev");
        return false;
    }
    if (n->log >= 0)
        close(n->log);
    pid_t self = getpid();
    fflush(NULL);
    n->pid = fork();
    if (n->pid == 0)
        begin(n, self, log[1], told[1]);
    close(log[1]);
    close(told[1]);
    n->log = log[0];
    n->line_len = 0;
    fcntl(n->log, F_SETFL, O_NONBLOCK);
    if (n->pid < 0)
        error = errno;
    else if (read(told[0], &error, sizeof error) > 0)
        waitpid(n->pid, NULL, 0);
    close(told[0]);
    if (error != 0)
        node_command_explain("dev", error);
    return error == 0;
}

const char *dev_node_read(struct dev_node *n, size_t *len)
{
    static char line[DEV_LOG_BYTES];
    char *end;
    while ((end = memchr(n->line, '\n', n->line_len)) == NULL && n->line_len < sizeof n->line) {
        ssize_t got = read(n->log, n->line + n->line_len, sizeof n->line - n->line_len);
        if (got <= 0)
            return NULL;
        n->line_len += (size_t)got;
    }
    *len = end == NULL ? n->line_len : (size_t)(end - n->line);
    memcpy(line, n->line, *len);
    n->line_len -= *len + (end != NULL);
    memmove(n->line, n->line + *len + (end != NULL), n->line_len);
    return line;
}

bool dev_node_has_ended(struct dev_node *n, int *code)
{
    int status;
    if (n->pid == 0 || waitpid(n->pid, &status, WNOHANG) != n->pid)
        return false;
    n->pid = 0;
    *code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    return true;
}
