/* See guardian_notes.h. */
#include "node/shell/guardian/guardian_notes.h"

#include <signal.h>
#include <sys/wait.h>

static uint64_t sum_of(const struct guardian_notes *notes)
{
    return name_text_hash(troupe_bytes((const uint8_t *)notes + sizeof notes->sum,
                                       sizeof *notes - sizeof notes->sum));
}

void guardian_notes_write(struct guardian_notes *to, const struct guardian_notes *notes)
{
    struct guardian_notes whole = *notes;
    whole.sum = sum_of(&whole); /* first: short of memory, the guardian may stall at any call */
    memcpy(to, &whole, sizeof whole);
}

static bool are_good(const struct guardian_notes *notes, uint64_t now_ns)
{
    return notes->sum == sum_of(notes) && notes->at_ns <= now_ns &&
           (now_ns - notes->at_ns) / 1000000000 < GUARDIAN_NOTES_AGE_S_MAX;
}

void guardian_notes_read(const struct guardian_notes *notes, const struct black_box *box,
                         uint64_t now_ns, unsigned long starved, struct untold_death *untold)
{
    *untold = (struct untold_death){0};
    if (!are_good(notes, now_ns))
        return;
    uint64_t generation = notes->running ? black_box_generation(box) : 0;
    if (generation == 0) { /* no run has registered since, and told the store with that */
        *untold = notes->untold;
        return;
    }
    if (atomic_load(&box->end.left) != 0)
        return;
    /* A node that outlives its guardian gets SIGKILL, unless it is dying of a signal already. */
    int signum = atomic_load(&box->end.signal);
    const struct death_signs signs = {.status = W_EXITCODE(0, SIGKILL),
                                      .ongoing = signum > 0 && signum < NSIG,
                                      .stuck_ms = notes->stuck_ms,
                                      .late = notes->late,
                                      .starved = starved != notes->starved};
    untold->generation = generation;
    death_read(&untold->death, &signs, box);
}
