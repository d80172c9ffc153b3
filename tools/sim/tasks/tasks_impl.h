/* Types and functions that the files of this folder share. */
#ifndef TROUPE_TOOLS_SIM_TASKS_TASKS_IMPL_H
#define TROUPE_TOOLS_SIM_TASKS_TASKS_IMPL_H

#include <inttypes.h>

#include "common/base/invariant.h"
#include "proto/json/scan.h"
#include "tools/sim/json.h"
#include "tools/sim/tasks/tasks.h"

enum {
    PROJECTS_ACTIVE = 3, /* entities that get calls at a time */
    PROJECT_LABELS = 4,
    PROJECT_WATCHERS = 2,
    PROJECT_ITEMS_MAX = 10,
    PROJECT_TIMEOUT_MS = 4000, /* of an attempt */
};

/* ---- the kind ---- */

enum project_method {
    PROJECT_START,
    PROJECT_REPLACE, /* cancels a task and starts another with the same label */
    PROJECT_DETACH,  /* in a worker, starts a task without `done` */
    PROJECT_CANCEL,
    PROJECT_REGRET, /* replaces a task, then refuses the call */
    PROJECT_CRASH,  /* replaces a task, then crashes */
    PROJECT_DELETE,
    PROJECT_SCHEDULE,
    PROJECT_NOTE, /* internal; tasks call it */
};

struct project_order {
    uint32_t label, items;
};

struct project_state {
    uint64_t rung_ms; /* the due time of the schedule's last turn */
    uint32_t changes, scheduled;
    int32_t open[PROJECT_LABELS]; /* tasks started, minus outcomes received */
};

/* ---- the model: what the store has committed, and what workers have run ---- */

struct known_attempt {
    struct known_attempt *next;
    uint64_t number;
    uint64_t resumed; /* the checkpoint at the grant, or 0 */
    bool ran;
};

struct known_task {
    struct known_task *next;
    struct project *project;
    uint64_t tag; /* the first half of the key */
    struct known_attempt *attempts;
    uint64_t attempt, checkpoint, items, wanted_items;
    uint64_t token;      /* 0 unless an attempt is running */
    const char *outcome; /* "ok", "failed", "cancelled", or NULL */
    uint64_t row;        /* the value of project.rows_n when the task was last in the row */
    bool was_parked;
    uint32_t runs_n, errors_n; /* attempts that workers ran; those that failed on purpose */
};

struct project {
    struct project *next;
    struct world *w;
    struct era_id id;
    struct store_key key;
    struct known_task *tasks;
    uint64_t rows_n;           /* commits so far */
    bool may_be_removed;       /* a client has tried to delete or purge the project */
    bool may_be_retried;       /* an operator has asked to retry its tasks */
    unsigned watched, present; /* bits of watchers: those that ever polled; those listed last */
};

struct projects {
    struct dice dice;
    struct arena arena; /* freed at the end of the run */
    struct project *all, *active[PROJECTS_ACTIVE];
    uint32_t made_n;
    uint64_t stuck_until_ns; /* a function that ignores `cancel` can hold its slot until then */
    struct task_watcher *watchers;
};

/* Returns a random number below n. */
static inline uint32_t projects__draw(struct world *w, uint32_t n)
{
    return (uint32_t)dice_below(&w->projects->dice, n);
}

/* Returns zeroed memory that lasts until the end of the run. */
static inline void *projects__alloc(struct world *w, size_t bytes)
{
    void *memory = arena_calloc(&w->projects->arena, 1, bytes);
    INVARIANT(memory != NULL);
    return memory;
}

/* Returns an output item, which names its task, attempt and position in decimal digits. A
 * checkpoint is the last item before it. */
static inline uint64_t item_of(uint64_t tag, uint64_t attempt, uint64_t index)
{
    return (tag % 10000 * 10000 + attempt) * 100 + index;
}
static inline uint64_t item_attempt(uint64_t item)
{
    return item / 100 % 10000;
}
static inline uint64_t items_before(uint64_t checkpoint)
{
    return checkpoint == 0 ? 0 : checkpoint % 100 + 1;
}

/* ---- clients.c ---- */

/* Makes a call that recreates the project if it was removed. */
void projects__recreate(struct project *p);
/* Returns the project with this ID in the current run. */
struct project *projects__find(struct troupe_bytes id);

/* ---- model.c ---- */

/* Fails the run, unless a lossy failover may have rolled the project back. */
void model__fail(const struct project *p, uint64_t tag, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Return what was committed. Otherwise they call model__fail and return NULL. `who` has seen it. */
struct known_task *model__task(const struct project *p, uint64_t tag, const char *who);
struct known_attempt *model__attempt(const struct known_task *t, uint64_t number, const char *who);
bool model__has_attempt(const struct known_task *t, uint64_t number);
/* Checks an item against the output of an attempt, including the part that it resumed. */
void model__check_item(const struct known_task *t, uint64_t attempt, uint64_t index, uint64_t item,
                       const char *who);
/* Checks what `done` receives. `output` is a JSON array. */
void model__check_outcome(const struct project *p, uint64_t tag, const char *outcome,
                          struct troupe_bytes output);

enum project_work { WORK_NONE, WORK_PENDING, WORK_PARKED };
/* Returns whether the project's row has tasks or an overdue schedule. */
enum project_work model__work(const struct project *p);

/* ---- watchers.c ---- */

void task_watchers__open(struct world *w);
/* Returns a project whose watcher still shows a task or is not listed as present; or NULL. */
const struct project *task_watchers__unsettled(const struct world *w, const char **why);

#endif
