/* See spawner.h. Owner and spawner talk over a socket that keeps messages whole.
 *
 * The spawner is a fork of a process that may have threads, and executes nothing else. So it calls
 * only what is safe in a signal handler: no malloc, no stdio. Nor does a fork run the handlers that
 * libraries have for forks: libuv's would close descriptors that have long been others. */
#include "node/shell/workers/spawner.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "troupe/error.h"

enum {
    OWNER_FD = 3, /* the spawner's end of the socket */
    OWNER_DIED = SIGUSR1,
    CANNOT_RUN = 127, /* as a shell says it */
    LAST_MS = 1000,   /* for killed programs to be gone */
    OOM_SCORE_RAISE = 500,
    OOM_SCORE_MAX = 1000,
};

struct order {
    uint32_t number, command;
    int32_t signum; /* 0: start the command, with the descriptors that come along */
};

/* The descriptors of an order; -1: none. */
struct files {
    int output, directory;
};

/* ---- the programs, in the spawner ---- */

struct program {
    uint32_t number;
    pid_t pid;
};

struct nursery {
    const struct spawner_options *options;
    pid_t owner;
    int signals; /* a descriptor */
    struct program all[SPAWNER_PROGRAMS_MAX];
    size_t n;
};

static void say(const char *text)
{
    ssize_t n = write(STDERR_FILENO, text, strlen(text));
    (void)n; /* nobody reads it */
}

static void tell(const struct spawner_news *news)
{
    ssize_t n = send(OWNER_FD, news, sizeof *news, MSG_NOSIGNAL);
    (void)n; /* an owner that has died is noticed elsewhere */
}

/* Raises the inherited oom_score_adj, so that the kernel kills a program before its owner when
 * memory runs out. If /proc does not allow that, the kernel chooses by size. */
static void be_expendable(void)
{
    char text[8] = {0};
    int fd = open("/proc/self/oom_score_adj", O_RDWR | O_CLOEXEC), score = 0;
    if (read(fd, text, sizeof text - 1) <= 0)
        return;
    for (const char *c = text; *c >= '0' && *c <= '9'; c++) /* a negative score counts as 0 */
        score = 10 * score + (*c - '0');
    score = score + OOM_SCORE_RAISE < OOM_SCORE_MAX ? score + OOM_SCORE_RAISE : OOM_SCORE_MAX;
    char *end = text + sizeof text, *digits = end;
    for (; score > 0; score /= 10)
        *--digits = (char)('0' + score % 10);
    ssize_t n = write(fd, digits, (size_t)(end - digits));
    (void)n;
}

static void enter_directory(const char *path, int directory)
{
    if (path[0] == '\0' || (directory >= 0 ? fchdir(directory) : chdir(path)) == 0)
        return;
    const char *why = strerrordesc_np(errno);
    say("cannot enter the worker directory ");
    say(path);
    say(": ");
    say(why == NULL ? "unknown error" : why);
    say("\n");
    _exit(CANNOT_RUN);
}

/* A program begins with a clean slate: the owner ignores signals and holds others back, and an exec
 * keeps that. It tells of its start itself, so that its owner knows it before it can do anything.
 */
static void be_program(const struct spawner_options *o, const struct order *order,
                       struct files files, pid_t spawner)
{
    static char sh[] = "sh", c[] = "-c";
    union { /* exec does not write to it */
        const char *given;
        char *wanted;
    } text = {o->commands[order->command]};
    char *const argv[] = {sh, c, text.wanted, NULL};
    sigset_t none;
    setsid();
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != spawner) /* the spawner died before that took effect */
        _exit(CANNOT_RUN);
    tell(&(struct spawner_news){.number = order->number, .pid = getpid()});
    be_expendable();
    if (files.output >= 0) {
        dup2(files.output, STDOUT_FILENO);
        dup2(files.output, STDERR_FILENO);
    }
    enter_directory(o->directory, files.directory);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    execve("/bin/sh", argv, o->env);
    say("cannot start: failed to execute /bin/sh\n");
    _exit(CANNOT_RUN);
}

static void start(struct nursery *all, const struct order *order, struct files files)
{
    pid_t spawner = getpid(), pid = -1;
    if (all->n < SPAWNER_PROGRAMS_MAX)
        pid = _Fork();
    if (pid == 0)
        be_program(all->options, order, files, spawner);
    if (pid > 0) {
        all->all[all->n++] = (struct program){.number = order->number, .pid = pid};
        return;
    }
    static const char why[] = "cannot start: there are too many processes, or too little memory\n";
    ssize_t n = files.output < 0 ? 0 : write(files.output, why, sizeof why - 1);
    (void)n;
    tell(&(struct spawner_news){.number = order->number, .status = CANNOT_RUN << 8, .ended = true});
}

/* The program may not have its session yet; then it has started nothing either. */
static void send_signal(pid_t pid, int signum)
{
    if (kill(-pid, signum) != 0)
        kill(pid, signum);
}

/* Takes leave of programs that have ended. What they have started goes with them, before the number
 * can be another process's. */
static void reap(struct nursery *all, bool tells)
{
    siginfo_t info = {0};
    while (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid != 0) {
        struct spawner_news news = {.pid = info.si_pid, .ended = true};
        kill(-info.si_pid, SIGKILL);
        waitpid(info.si_pid, &news.status, 0);
        for (size_t i = 0; i < all->n; i++) {
            if (all->all[i].pid != info.si_pid)
                continue;
            news.number = all->all[i].number;
            all->all[i] = all->all[--all->n];
            if (tells)
                tell(&news);
            break;
        }
        info.si_pid = 0;
    }
}

static void end_all(struct nursery *all)
{
    struct pollfd p = {.fd = all->signals, .events = POLLIN};
    for (size_t i = 0; i < all->n; i++)
        send_signal(all->all[i].pid, SIGKILL);
    reap(all, false);
    while (all->n > 0 && poll(&p, 1, LAST_MS) == 1) {
        struct signalfd_siginfo info;
        ssize_t n = read(all->signals, &info, sizeof info);
        (void)n;
        reap(all, false);
    }
    if (all->options->file != NULL)
        unlink(all->options->file);
    if (all->options->folder != NULL)
        rmdir(all->options->folder);
}

/* ---- the spawner's life ---- */

/* Takes an order, and the descriptors that may come with it. False: there is no owner any more. */
static bool take_order(struct nursery *all)
{
    struct order order;
    struct files files = {-1, -1};
    union {
        struct cmsghdr head;
        char bytes[CMSG_SPACE(sizeof files)];
    } more;
    struct iovec bytes = {.iov_base = &order, .iov_len = sizeof order};
    struct msghdr m = {.msg_iov = &bytes,
                       .msg_iovlen = 1,
                       .msg_control = more.bytes,
                       .msg_controllen = sizeof more.bytes};
    ssize_t n = recvmsg(OWNER_FD, &m, MSG_CMSG_CLOEXEC);
    if (n <= 0)
        return n < 0 && errno == EINTR;
    const struct cmsghdr *head = CMSG_FIRSTHDR(&m);
    if (head != NULL)
        memcpy(&files, CMSG_DATA(head), head->cmsg_len - CMSG_LEN(0));
    if (order.signum == 0)
        start(all, &order, files);
    for (size_t i = 0; i < all->n; i++) {
        if (order.signum != 0 && all->all[i].number == order.number)
            send_signal(all->all[i].pid, order.signum);
    }
    if (files.output >= 0)
        close(files.output);
    if (files.directory >= 0)
        close(files.directory);
    return true;
}

/* Takes nothing of the owner's along: no port that the next run wants to listen on, no log that
 * somebody reads to its end, no handler of signals. */
static int forget_owner(int fd)
{
    int nothing = open("/dev/null", O_RDWR);
    sigset_t news, all;
    for (int i = 0; nothing >= 0 && i < OWNER_FD; i++)
        dup2(nothing, i);
    if (fd != OWNER_FD)
        dup2(fd, OWNER_FD);
    closefrom(OWNER_FD + 1);
    fcntl(OWNER_FD, F_SETFD, FD_CLOEXEC);
    for (int i = 1; i < NSIG; i++)
        signal(i, SIG_DFL);
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    sigemptyset(&news);
    sigaddset(&news, SIGCHLD);
    sigaddset(&news, OWNER_DIED);
    return signalfd(-1, &news, SFD_CLOEXEC | SFD_NONBLOCK);
}

static void be_spawner(const struct spawner_options *options, int fd, pid_t owner)
{
    static struct nursery all;
    all = (struct nursery){.options = options, .owner = owner};
    setsid();
    prctl(PR_SET_NAME, "troupe-spawner");
    all.signals = forget_owner(fd);
    prctl(PR_SET_PDEATHSIG, OWNER_DIED);
    struct pollfd from[] = {{.fd = OWNER_FD, .events = POLLIN},
                            {.fd = all.signals, .events = POLLIN}};
    while (getppid() == owner) { /* a fork of the owner may hold the socket open */
        struct signalfd_siginfo info;
        if (poll(from, 2, -1) < 0 && errno != EINTR)
            break;
        while (read(all.signals, &info, sizeof info) > 0)
            ;
        reap(&all, true);
        if (from[0].revents != 0 && !take_order(&all))
            break;
    }
    end_all(&all);
    _exit(0);
}

/* ---- the owner's side ---- */

int spawner_open(struct spawner *s, const struct spawner_options *options)
{
    int ends[2];
    pid_t owner = getpid();
    *s = (struct spawner){.fd = -1};
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return TROUPE_EIO;
    pid_t pid = _Fork();
    if (pid == 0)
        be_spawner(options, ends[1], owner);
    int why = errno;
    close(ends[1]);
    if (pid < 0) {
        close(ends[0]);
        errno = why;
        return TROUPE_EIO;
    }
    *s = (struct spawner){.fd = ends[0], .pid = pid};
    return 0;
}

static bool give_order(struct spawner *s, const struct order *order, struct files files)
{
    union {
        struct cmsghdr head;
        char bytes[CMSG_SPACE(sizeof files)];
    } more = {.bytes = {0}};
    union { /* sendmsg does not write to it */
        const struct order *given;
        void *wanted;
    } text = {order};
    struct iovec bytes = {.iov_base = text.wanted, .iov_len = sizeof *order};
    struct msghdr m = {.msg_iov = &bytes, .msg_iovlen = 1};
    if (files.output >= 0) {
        size_t len = files.directory >= 0 ? sizeof files : sizeof files.output;
        m.msg_control = more.bytes;
        m.msg_controllen = CMSG_SPACE(len);
        more.head = (struct cmsghdr){
            .cmsg_len = CMSG_LEN(len), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
        memcpy(CMSG_DATA(&more.head), &files, len);
    }
    return s->fd >= 0 && sendmsg(s->fd, &m, MSG_NOSIGNAL) == (ssize_t)sizeof *order;
}

bool spawner_start(struct spawner *s, uint32_t number, uint32_t command, int output, int directory)
{
    return give_order(s, &(struct order){.number = number, .command = command},
                      (struct files){output, directory});
}

void spawner_signal(struct spawner *s, uint32_t number, int signum)
{
    give_order(s, &(struct order){.number = number, .signum = signum}, (struct files){-1, -1});
}

int spawner_read(struct spawner *s, struct spawner_news *news)
{
    ssize_t n;
    do {
        n = recv(s->fd, news, sizeof *news, MSG_DONTWAIT);
    } while (n < 0 && errno == EINTR);
    if (n == (ssize_t)sizeof *news)
        return 1;
    return n < 0 && errno == EAGAIN ? 0 : -1;
}

void spawner_close(struct spawner *s)
{
    if (s->fd < 0)
        return;
    close(s->fd);
    s->fd = -1;
    while (waitpid(s->pid, NULL, 0) < 0 && errno == EINTR)
        ;
}
