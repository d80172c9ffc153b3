/* See worker.h. The worker connects to a socket in a private temporary folder, which is removed as
 * soon as it has connected. A worker that exits, stays silent or breaks the protocol fails the
 * check. A signal that ends this command also ends its workers. */
#include "tools/cli/precheck/worker.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/os/worker_environment.h"
#include "proto/worker_features.h"
#include "tools/cli/common/now.h"

enum { FRAME_BYTES_MAX = 16 << 20, POLL_MS = 50, CANNOT_RUN = 127, TMPDIR_BYTES_MAX = 70 };
enum { GROUPS_MAX = PRECHECK_WORKERS_MAX + PRECHECK_TASK_WORKERS_MAX };

/* Resources that the signal handler releases. */
static volatile sig_atomic_t groups[GROUPS_MAX];
static struct sockaddr_un address = {.sun_family = AF_UNIX};
static char folder[TMPDIR_BYTES_MAX + 24];

static bool fail(struct precheck_worker *w, const char *why)
{
    snprintf(w->why, sizeof w->why, "%s", why);
    return false;
}

/* ---- the process ---- */

static void remove_socket(void)
{
    unlink(address.sun_path);
    rmdir(folder);
    address.sun_path[0] = folder[0] = '\0';
}

static void end_by_signal(int number)
{
    for (size_t i = 0; i < GROUPS_MAX; i++)
        if (groups[i] != 0)
            kill(-groups[i], SIGKILL);
    remove_socket();
    signal(number, SIG_DFL);
    raise(number);
}

static void replace_group(pid_t old, pid_t group)
{
    size_t i = 0;
    while (i < GROUPS_MAX - 1 && groups[i] != old)
        i++;
    groups[i] = group;
}

static bool listen_privately(int listener)
{
    const char *tmp = getenv("TMPDIR");
    if (tmp == NULL || tmp[0] != '/' || strlen(tmp) > TMPDIR_BYTES_MAX)
        tmp = "/tmp";
    snprintf(folder, sizeof folder, "%s/troupe-check-XXXXXX", tmp);
    if (mkdtemp(folder) == NULL)
        return false;
    snprintf(address.sun_path, sizeof address.sun_path, "%s/socket", folder);
    return bind(listener, (struct sockaddr *)&address, sizeof address) == 0 &&
           listen(listener, 1) == 0;
}

/* Returns the worker's environment, or NULL. The caller frees the array, but not its entries. */
static char **make_environment(const struct precheck_worker *w, char *socket_entry)
{
    char *const *given = w->environment != NULL ? w->environment : environ;
    size_t n = 0, used = 0;
    while (given[n] != NULL)
        n++;
    char **all = calloc(n + 4, sizeof *all);
    if (all == NULL)
        return NULL;
    static char no_bytecode[] = "PYTHONDONTWRITEBYTECODE=1";
    static char kinds[] = "TROUPE_WORKER_ROLE=kinds", tasks[] = "TROUPE_WORKER_ROLE=tasks";
    all[used++] = socket_entry;
    all[used++] = no_bytecode;
    all[used++] = w->runs_tasks ? tasks : kinds;
    for (size_t i = 0; i < n; i++)
        if (worker_inherits(given[i]))
            all[used++] = given[i];
    return all;
}

static bool spawn(struct precheck_worker *w)
{
    char entry[sizeof address.sun_path + 32];
    snprintf(entry, sizeof entry, "TROUPE_WORKER_SOCKET=%s", address.sun_path);
    char **environment = make_environment(w, entry);
    pid_t pid = environment == NULL ? -1 : fork();
    if (pid == 0) {
        int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
        setpgid(0, 0);
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (nothing >= 0 && dup2(nothing, STDIN_FILENO) >= 0 &&
            dup2(STDERR_FILENO, STDOUT_FILENO) >= 0 &&
            (w->directory == NULL || chdir(w->directory) == 0))
            execle("/bin/sh", "sh", "-c", w->command, (char *)NULL, environment);
        _exit(CANNOT_RUN);
    }
    free(environment);
    if (pid < 0)
        return false;
    setpgid(pid, pid);
    replace_group(0, pid);
    w->pid = pid;
    return true;
}

/* Waits until the descriptor is ready. Returns false if the worker exits or the time is up. */
static bool await(struct precheck_worker *w, int fd, short events, uint64_t until_ms)
{
    struct pollfd p = {.fd = fd, .events = events};
    while (now_ms() < until_ms) {
        siginfo_t info = {0};
        if (poll(&p, 1, POLL_MS) == 1)
            return true;
        if (waitid(P_PID, (id_t)w->pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0 &&
            info.si_pid != 0) {
            snprintf(w->why, sizeof w->why, "the worker exited with %s %d",
                     info.si_code == CLD_EXITED ? "code" : "signal", info.si_status);
            return false;
        }
    }
    return fail(w, "the worker did not respond in time; if it is slow, increase --timeout");
}

/* ---- frames ---- */

/* Reads (POLLIN) or writes (POLLOUT) exactly `len` bytes. */
static bool transfer(struct precheck_worker *w, short direction, void *bytes, size_t len,
                     uint64_t until_ms)
{
    for (char *at = bytes; len > 0;) {
        if (!await(w, w->socket, direction, until_ms))
            return false;
        ssize_t n = direction == POLLIN ? recv(w->socket, at, len, 0)
                                        : send(w->socket, at, len, MSG_NOSIGNAL);
        if (n < 0 && (errno == EAGAIN || errno == EINTR))
            continue;
        if (n <= 0)
            return fail(w, "the worker closed the connection");
        at += n;
        len -= (size_t)n;
    }
    return true;
}

/* Sends a frame and frees it. */
static bool send_frame(struct precheck_worker *w, json_t *frame, uint64_t until_ms)
{
    char *text = json_dumps(frame, JSON_COMPACT);
    json_decref(frame);
    if (text == NULL)
        return fail(w, "the data is not valid UTF-8");
    size_t len = strlen(text);
    uint32_t head = htonl((uint32_t)len);
    bool sent = len > FRAME_BYTES_MAX ? fail(w, "the data exceeds the frame limit of 16 MiB")
                                      : transfer(w, POLLOUT, &head, sizeof head, until_ms) &&
                                            transfer(w, POLLOUT, text, len, until_ms);
    free(text);
    return sent;
}

/* Returns the body of the next message with that name, which the caller frees; or NULL. */
static json_t *receive(struct precheck_worker *w, const char *name, uint64_t until_ms)
{
    json_t *body = NULL;
    uint32_t head = 0;
    while (body == NULL && transfer(w, POLLIN, &head, sizeof head, until_ms)) {
        size_t len = ntohl(head);
        char *text = len <= FRAME_BYTES_MAX ? malloc(len + 1) : NULL;
        json_t *frame = NULL;
        fail(w, "the worker sent an invalid frame");
        if (text != NULL && transfer(w, POLLIN, text, len, until_ms))
            frame = json_loadb(text, len, JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, NULL);
        free(text);
        if (frame == NULL)
            break;
        body = json_incref(json_object_get(frame, name));
        json_decref(frame);
    }
    return body;
}

/* ---- the conversation ---- */

/* Reads the hello, and sends the welcome. */
static bool greet(struct precheck_worker *w, uint64_t until_ms)
{
    w->hello = receive(w, "hello", until_ms);
    if (w->hello == NULL)
        return false;
    if ((int)json_number_value(json_object_get(w->hello, "protocol")) != 1 ||
        (!w->runs_tasks && json_array_size(json_object_get(w->hello, "kinds")) == 0))
        return fail(w, "the worker's hello must have protocol 1 and at least one kind");
    return send_frame(w,
                      json_pack("{s:{s:s, s:s, s:i, s:i, s:o}}", "welcome", "node", "check",
                                "cluster", "check", "ping_ms", (int)w->timeout_ms, "state_max",
                                FRAME_BYTES_MAX, "features",
                                json_loads("[" WORKER_CODE_FEATURES "]", 0, NULL)),
                      until_ms);
}

bool precheck_worker_start(struct precheck_worker *w)
{
    const struct sigaction action = {.sa_handler = end_by_signal};
    uint64_t until_ms = now_ms() + w->timeout_ms;
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGHUP, &action, NULL);
    w->socket = -1;
    int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (listener < 0 || !listen_privately(listener) || !spawn(w)) {
        snprintf(w->why, sizeof w->why, "cannot start the worker with a socket in %s: %s", folder,
                 strerror(errno));
    } else if (await(w, listener, POLLIN, until_ms)) {
        w->socket = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (w->socket < 0)
            fail(w, strerror(errno));
    }
    if (listener >= 0)
        close(listener);
    remove_socket();
    return w->socket >= 0 && greet(w, until_ms);
}

static const json_t *find_named(const json_t *all, const char *name)
{
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *one = json_array_get(all, i);
        const char *found = json_string_value(json_object_get(one, "name"));
        if (found != NULL && strcmp(found, name) == 0)
            return one;
    }
    return NULL;
}

const json_t *precheck_worker_kind(const struct precheck_worker *w, const char *name)
{
    return find_named(json_object_get(w->hello, "kinds"), name);
}

bool precheck_worker_has_task(const struct precheck_worker *w, const char *name)
{
    return find_named(json_object_get(w->hello, "tasks"), name) != NULL;
}

json_t *precheck_worker_ask_task(struct precheck_worker *w, json_t *request)
{
    uint64_t until_ms = now_ms() + w->timeout_ms;
    return send_frame(w, json_pack("{s:o}", "check", request), until_ms)
               ? receive(w, "checked", until_ms)
               : NULL;
}

json_t *precheck_worker_ask(struct precheck_worker *w, const char *kind, const char *id,
                            json_t *request)
{
    uint64_t until_ms = now_ms() + w->timeout_ms;
    json_int_t n = ++w->asked_n;
    json_t *call =
        json_pack("[s, s, o, I, I, {}]", "check", "$check", request, (json_int_t)wall_ms(), n);
    bool has_bounds =
        json_array_size(json_object_get(precheck_worker_kind(w, kind), "collections")) > 0;
    if (!send_frame(w,
                    json_pack("{s:[[I, s, s, n, i, b, [o], o*]]}", "do", n, kind, id, 0, 0, call,
                              has_bounds ? json_object() : NULL),
                    until_ms))
        return NULL;
    json_t *done = receive(w, "done", until_ms);
    json_t *result = json_incref(json_array_get(json_array_get(json_array_get(done, 0), 1), 0));
    if (done != NULL && result == NULL)
        fail(w, "the worker sent no result");
    json_decref(done);
    return result;
}

void precheck_worker_stop(struct precheck_worker *w)
{
    if (w->pid == 0)
        return;
    kill(-w->pid, SIGKILL);
    replace_group(w->pid, 0);
    waitpid(w->pid, NULL, 0);
    if (w->socket >= 0)
        close(w->socket);
    json_decref(w->hello);
    w->pid = 0;
}
