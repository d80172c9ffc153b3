/* See last_words.h. */
#include "node/shell/system/last_words.h"

#include <dlfcn.h>
#include <execinfo.h>
#include <link.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <ucontext.h>
#include <unistd.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
enum { HAS_SANITIZER = 1 };
#else
enum { HAS_SANITIZER = 0 };
#endif

enum { HANDLER_STACK_BYTES = 64 << 10, FRAMES_MAX = 48 };

struct plugin {
    const struct link_map *map;
    struct black_box_place place; /* without an offset */
};

/* The process's: handlers get no data. */
static struct {
    struct black_box *box;
    pid_t pid;
    atomic_flag said;
    struct plugin *plugins;
    size_t plugins_n;
} self = {.said = ATOMIC_FLAG_INIT};

/* Of the interrupted code; 0: not known for this machine. */
struct registers {
    uint64_t stack, instruction;
};

static struct registers registers_of(const void *context)
{
    const ucontext_t *c = context;
#if defined(__x86_64__)
    return (struct registers){(uint64_t)c->uc_mcontext.gregs[REG_RSP],
                              (uint64_t)c->uc_mcontext.gregs[REG_RIP]};
#elif defined(__aarch64__)
    return (struct registers){c->uc_mcontext.sp, c->uc_mcontext.pc};
#else
    (void)c;
    return (struct registers){0};
#endif
}

/* Returns where a function would return to that has just been called; 0: not known. */
static uintptr_t caller_of(const void *context)
{
#if defined(__x86_64__)
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): registers are numbers */
    return *(const uintptr_t *)registers_of(context).stack;
#elif defined(__aarch64__)
    return ((const ucontext_t *)context)->uc_mcontext.regs[30];
#else
    (void)context;
    return 0;
#endif
}

/* Returns the program or library that has the address; NULL: none has. */
static const struct link_map *object_of(uintptr_t address)
{
    Dl_info info;
    void *map;
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): registers are numbers */
    return dladdr1((void *)address, &info, &map, RTLD_DL_LINKMAP) != 0 ? map : NULL;
}

/* Notes the address if it is a plug-in's, and returns whether it is. */
static bool note_place(uintptr_t address)
{
    const struct link_map *map = object_of(address);
    for (size_t i = 0; i < self.plugins_n; i++) {
        if (self.plugins[i].map != map)
            continue;
        self.box->end.place = self.plugins[i].place;
        self.box->end.place.offset = address - map->l_addr;
        return true;
    }
    return false;
}

/* Notes the innermost frame of a plug-in: strlen(NULL) faults in libc. Neither dladdr1 nor
 * backtrace is safe in a handler. If they fault, the process ends as it would have; if they hang in
 * a callback, the guardian's watchdog ends it. */
static void find_place(const void *context)
{
    void *frames[FRAMES_MAX];
    uintptr_t instruction = registers_of(context).instruction;
    if (object_of(instruction) == NULL) { /* a call through a bad pointer */
        note_place(caller_of(context) - 1);
        return;
    }
    if (note_place(instruction))
        return;
    int n = backtrace(frames, FRAMES_MAX);
    for (int i = 0; i < n && !note_place((uintptr_t)frames[i] - 1); i++) /* - 1: in the call */
        continue;
}

/* The handler is taken away before it runs, so the fault ends the process when it comes again; what
 * was sent does not come again by itself. */
static void on_signal(int signum, siginfo_t *info, void *context)
{
    bool sent = info->si_code <= 0;
    if (getpid() == self.pid && !atomic_flag_test_and_set(&self.said)) {
        struct black_box_end *end = &self.box->end;
        end->code = info->si_code;
        end->sender = sent && info->si_pid != self.pid ? info->si_pid : 0;
        end->address = sent ? 0 : (uint64_t)(uintptr_t)info->si_addr;
        end->stack = registers_of(context).stack;
        if (end->sender == 0 && atomic_load(&self.box->turn) % 2 == 1)
            find_place(context);
        atomic_store(&end->signal, signum);
    }
    if (sent)
        raise(signum);
}

/* In a callback, other handlers at the exit would wait for threads that wait for the callback. */
static void on_end(int status, void *data)
{
    const struct black_box *box = data;
    if (getpid() == self.pid && atomic_load(&box->end.left) == 0 &&
        atomic_load(&box->turn) % 2 == 1)
        _exit(status);
}

void last_words_install(struct black_box *box)
{
    static const int signals[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP, SIGSYS};
    struct sigaction action = {.sa_sigaction = on_signal,
                               .sa_flags = SA_SIGINFO | SA_ONSTACK | (int)SA_RESETHAND};
    self.box = box;
    self.pid = getpid();
    madvise(box, sizeof *box, MADV_DONTFORK);
    on_exit(on_end, box);
    sigemptyset(&action.sa_mask);
    for (size_t i = 0; !HAS_SANITIZER && i < sizeof signals / sizeof signals[0]; i++)
        sigaction(signals[i], &action, NULL);
}

void last_words_add_plugin(void *object)
{
    struct link_map *map;
    struct stat file;
    void *frame;
    if (self.box == NULL || dlinfo(object, RTLD_DI_LINKMAP, (void *)&map) != 0 ||
        stat(map->l_name, &file) != 0)
        return;
    struct plugin *all = reallocarray(self.plugins, self.plugins_n + 1, sizeof *all);
    if (all == NULL)
        return;
    struct plugin *p = &all[self.plugins_n++];
    self.plugins = all;
    *p = (struct plugin){map, {.inode = file.st_ino, .modified_s = file.st_mtime}};
    snprintf(p->place.file, sizeof p->place.file, "%s", map->l_name);
    backtrace(&frame, 1); /* the first call loads a library, which a handler cannot */
}

void last_words_prepare_thread(void)
{
    static _Thread_local bool prepared;
    static _Thread_local char stack[HANDLER_STACK_BYTES];
    if (prepared || self.box == NULL || HAS_SANITIZER)
        return;
    prepared = true;
    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
}

void last_words_leave(struct black_box *box, int code)
{
    atomic_store(&box->end.left, code + 1);
}
