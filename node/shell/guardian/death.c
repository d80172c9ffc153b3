/* See death.h. */
#include "node/shell/guardian/death.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "common/base/utf8.h"
#include "node/shell/guardian/source_line.h"

_Static_assert((int)STORE_WHY_BYTES_MAX >= (int)BLACK_BOX_TEXT_BYTES + 128, "why: how, and where");

enum {
    HOW_BYTES = 128,
    SOURCE_LINE_WAIT_S = 1,      /* the next run waits so long at most */
    STACK_NEAR_BYTES = 4096,     /* below its end … */
    STACK_FRAME_BYTES = 1 << 20, /* … or in what a function has just made room for */
};

static const char *name_of(int signum)
{
    switch (signum) {
    case SIGSEGV:
        return "segmentation fault";
    case SIGBUS:
        return "bus error";
    case SIGFPE:
        return "arithmetic fault (a division by 0?)";
    case SIGILL:
        return "illegal instruction";
    case SIGABRT:
        return "abort()";
    default:
        return strsignal(signum);
    }
}

/* What cannot be reached beside the end of the stack is what would have been its next page. */
static bool is_stack_full(const struct black_box_end *end)
{
    return atomic_load(&end->signal) == SIGSEGV && end->code > 0 && end->stack != 0 &&
           end->address + STACK_NEAR_BYTES >= end->stack &&
           end->address < end->stack + STACK_FRAME_BYTES;
}

/* Sent by another process, or of a kind that a program cannot bring about by itself. */
static bool is_from_outside(int signum, const struct black_box_end *end)
{
    static const int faults[] = {SIGSEGV, SIGBUS,  SIGFPE, SIGILL,
                                 SIGABRT, SIGTRAP, SIGSYS, SIGXCPU};
    if (atomic_load(&end->signal) == signum)
        return end->sender != 0;
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
        if (signum == faults[i])
            return false;
    }
    return true;
}

/* How it ended; whether that was its own doing. */
static bool tell_signal(const struct death_signs *signs, const struct black_box_end *end,
                        char how[HOW_BYTES])
{
    int signum = signs->ongoing ? atomic_load(&end->signal) : WTERMSIG(signs->status);
    if (signum == SIGKILL && signs->starved) {
        snprintf(how, HOW_BYTES, "killed by the kernel for lack of memory");
        return true;
    }
    if (is_from_outside(signum, end)) {
        snprintf(how, HOW_BYTES, "killed from outside by signal %d (%s)", signum,
                 strsignal(signum));
        return false;
    }
    snprintf(how, HOW_BYTES, "%s", is_stack_full(end) ? "stack overflow" : name_of(signum));
    return true;
}

static bool tell(const struct death_signs *signs, const struct black_box_end *end,
                 char how[HOW_BYTES])
{
    if (signs->stuck_ms > 0) {
        snprintf(how, HOW_BYTES, "timed out after %" PRIu64 ".%" PRIu64 " s",
                 signs->stuck_ms / 1000, signs->stuck_ms / 100 % 10);
        return true;
    }
    if (signs->late) {
        snprintf(how, HOW_BYTES, "it did not stop in time");
        return false;
    }
    if (!signs->ongoing && WIFEXITED(signs->status)) {
        snprintf(how, HOW_BYTES, "exit(%d)", WEXITSTATUS(signs->status));
        return true;
    }
    return tell_signal(signs, end, how);
}

static void tell_place(struct death *d, const struct black_box *box, const char *how)
{
    char text[BLACK_BOX_TEXT_BYTES], doing[BLACK_BOX_DOING_BYTES];
    black_box_describe(&d->at, text);
    snprintf(doing, sizeof doing, "%.*s", (int)sizeof doing - 1, box->doing);
    if (d->blamed)
        snprintf(d->why, sizeof d->why, "%s in %s", how, text);
    else if (doing[0] != '\0' && utf8_is_valid(troupe_bytes_of(doing)))
        snprintf(d->why, sizeof d->why, "%s while %s", how, doing);
    else
        snprintf(d->why, sizeof d->why, "%s", how);
}

static void tell_source_line(struct death *d, const struct black_box_place *place)
{
    char line[SOURCE_LINE_BYTES];
    size_t len = strlen(d->why);
    source_line_name(place, SOURCE_LINE_WAIT_S, line);
    if (line[0] != '\0')
        snprintf(d->why + len, sizeof d->why - len, ", at %s", line);
}

void death_read(struct death *d, const struct death_signs *signs, const struct black_box *box)
{
    char how[HOW_BYTES];
    *d = (struct death){.code = WIFEXITED(signs->status) ? WEXITSTATUS(signs->status) : -1};
    d->own_exit = !signs->ongoing && WIFEXITED(signs->status) && atomic_load(&box->end.left) != 0;
    if (d->own_exit)
        return;
    bool seen = black_box_read(box, &d->at);
    bool by_itself = tell(signs, &box->end, how);
    d->blamed = seen && d->at.running && by_itself;
    d->starved = signs->starved && signs->stuck_ms == 0 && !signs->ongoing &&
                 WIFSIGNALED(signs->status) && WTERMSIG(signs->status) == SIGKILL;
    tell_place(d, box, how);
    if (d->blamed && !signs->hurried)
        tell_source_line(d, &box->end.place);
}

struct store_death death_for_store(const struct death *d, uint64_t generation, uint32_t partitions)
{
    struct store_death out = {.generation = generation, .why = d->why, .version = ""};
    if (!d->blamed)
        return out;
    out.version = d->at.version;
    out.blamed.kind = troupe_bytes_of(d->at.kind);
    out.blamed.id = troupe_bytes(d->at.id, d->at.id_len);
    out.blamed.partition_id = name_partition(name_hash(out.blamed.kind, out.blamed.id),
                                             (unsigned)name_partition_bits(partitions));
    return out;
}
