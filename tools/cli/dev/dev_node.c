/* The node of `troupe dev`: a process in a group of its own, so that Ctrl-C reaches this command
 * alone, which then stops the node. It ends with this command, however that ends. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/cli/dev/dev.h"

enum { PORT = 7700, HTTP_PORT = 7780, STEP = 10, STEPS = 100 };

static bool can_listen(int port)
{
    static const int one = 1;
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t)port),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    /* As servers do: a port whose last connections are fading away is free. */
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
    bool free = bind(fd, (struct sockaddr *)&address, sizeof address) == 0 && listen(fd, 1) == 0;
    close(fd);
    return free;
}

/* The node listens later than this command looks, and not at all while it starts anew. Another
 * `troupe dev` sees by an abstract socket, which has the scope of the port and ends with this
 * process, that the port is taken. */
static bool reserve(int port)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    int len = snprintf(name.sun_path + 1, sizeof name.sun_path - 1, "troupe-dev-%d", port);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)len);
    if (bind(fd, (struct sockaddr *)&name, size) == 0 && can_listen(port))
        return true;
    close(fd);
    return false;
}

static bool find_port(char address[DEV_ADDRESS_BYTES], int port)
{
    int steps = 0;
    while (steps < STEPS && !reserve(port + steps * STEP))
        steps++;
    snprintf(address, DEV_ADDRESS_BYTES, "127.0.0.1:%d", port + steps * STEP);
    return steps < STEPS;
}

bool dev_node_find_ports(struct dev_node *n)
{
    return find_port(n->address, PORT) && find_port(n->http, HTTP_PORT);
}

/* Runs the program that is beside this one, or else on the PATH. */
static void run(const struct dev_node *n)
{
    char path[4096 + 16];
    const char *const argv[] = {
        "troupe-node",   "--name",   "dev",
        "--cluster",     "dev",      "--store",
        n->store,        "--listen", n->address,
        "--http-listen", n->http,    "--worker",
        n->command,      "--gossip", "off",
        "--log-format",  "json",     n->web[0] != '\0' ? "--web" : NULL,
        n->web,          NULL,
    };
    ssize_t len = readlink("/proc/self/exe", path, 4096);
    path[len > 0 ? len : 0] = '\0';
    char *name = strrchr(path, '/');
    if (name != NULL) {
        snprintf(name + 1, sizeof path - (size_t)(name + 1 - path), "%s", argv[0]);
        dev_run(path, argv);
    }
    dev_run(argv[0], argv);
}

/* Runs in the child. `told`: gets the error if there is no program to run. */
static void begin(const struct dev_node *n, pid_t parent, int log, int told)
{
    sigset_t none;
    int nothing = open("/dev/null", O_RDONLY);
    sigemptyset(&none);
    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    if (nothing < 0 || dup2(nothing, 0) < 0 || dup2(log, 1) < 0 || dup2(log, 2) < 0 ||
        getppid() != parent)
        _exit(1);
    sigprocmask(SIG_SETMASK, &none, NULL);
    run(n);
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
        fprintf(stderr, "troupe dev: cannot run troupe-node: %s%s\n", strerror(error),
                error == ENOENT ? ". On Debian: apt-get install troupe-node" : "");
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
