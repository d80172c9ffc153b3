/* The code of a task process (docs/reference/worker-protocol.md#tasks). An attempt emits the number
 * of items that its input names. In between it saves checkpoints, calls its entity, fails, hangs
 * until its timeout, or kills the process. Some attempts ignore `cancel`, for a while or forever.
 */
#include <stdarg.h>

#include "tools/sim/tasks/tasks_impl.h"
#include "tools/sim/workers/processes.h"

enum { SLOTS_MAX = 8, STEP_MS_MAX = 400, ASK_TIMEOUT_MS = 1000, LINGER_MS_MAX = 3000 };
enum { STUCK_S = 630 }; /* the node replaces a process with a stuck function after ten minutes */

struct task_script {
    struct world *w;
    struct process *process;
    struct list attempts;                  /* attempts that hold a slot */
    uint32_t slots, attempts_n, aborted_n; /* attempts_n includes the aborted ones */
    uint32_t once_n;                       /* attempts with a `concurrency` of 1 */
    bool leaves;
};

struct script_attempt {
    struct list link;
    struct task_script *script;
    struct project *project;
    struct known_task *task; /* NULL only after a lossy failover */
    uint64_t id, tag, number;
    uint64_t items, wanted_items, timeout_ns;
    uint32_t step_ms;
    unsigned unsaved; /* bit n: the checkpoint after n items is not confirmed */
    bool awaits_saved, stopped, aborted, runs_once;
};

static void say(const struct task_script *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static void say(const struct task_script *s, const char *format, ...)
{
    char frame[400];
    va_list args;
    va_start(args, format);
    vsnprintf(frame, sizeof frame, format, args);
    va_end(args);
    process_write(s->process, frame);
}

struct task_script *task_script_start(struct world *w, struct process *process)
{
    struct task_script *s = projects__alloc(w, sizeof *s);
    *s =
        (struct task_script){.w = w, .process = process, .slots = 2 + projects__draw(w, SLOTS_MAX)};
    list_init(&s->attempts);
    say(s,
        "{\"hello\":{\"protocol\":1,\"code\":\"%u\",\"slots\":%u,\"finishes\":true,\"%s\":true,"
        "\"tasks\":["
        "{\"name\":\"stream\",\"timeout_ms\":%d,\"attempts\":3},"
        "{\"name\":\"once\",\"timeout_ms\":%d,\"attempts\":1,\"concurrency\":1}]}}",
        projects__draw(w, 2), s->slots, process_is_spare(process) ? "spare" : "spares",
        PROJECT_TIMEOUT_MS, PROJECT_TIMEOUT_MS);
    return s;
}

/* ---- running an attempt ---- */

static void exit_if_done(const struct task_script *s)
{
    if (s->leaves && s->attempts_n == s->aborted_n)
        process_exit(s->process);
}

static void free_slot(struct script_attempt *a, bool failed)
{
    if (list_is_empty(&a->link))
        return;
    list_remove(&a->link);
    a->script->attempts_n--;
    a->script->aborted_n -= a->aborted;
    a->script->once_n -= a->runs_once;
    a->stopped = true;
    if (a->task != NULL)
        a->task->errors_n += failed && !a->aborted;
    exit_if_done(a->script);
}

/* Returns whether the attempt has failed, hangs, or has killed its process. */
static bool misbehave(struct world *w, struct script_attempt *a)
{
    uint32_t choice = projects__draw(w, 200);
    if (choice >= 14 || w->ledgers_rest || (w->quiet && !w->no_faults))
        return false;
    if (choice >= 3) {
        say(a->script, "{\"finish\":[[%" PRIu64 ",\"%s\",\"the task failed\"]]}", a->id,
            choice < 5 ? "INVALID_ARGUMENT" : "INTERNAL");
        free_slot(a, true);
    } else if (choice == 0 && !w->quiet) {
        process_exit(a->script->process);
    }
    return true;
}

static void step_later(struct script_attempt *a);

static void step(struct world *w, void *data)
{
    struct script_attempt *a = data;
    const struct task_script *s = a->script;
    if (a->stopped || !process_is_running(s->process) || misbehave(w, a))
        return;
    if (a->items >= a->wanted_items) {
        say(s, "{\"finish\":[[%" PRIu64 ",\"OK\",{\"items\":%" PRIu64 "}]]}", a->id, a->items);
        free_slot(a, false);
        return;
    }
    uint64_t item = item_of(a->tag, a->number, a->items++);
    uint32_t choice = projects__draw(w, 16);
    say(s, "{\"emit\":[[%" PRIu64 ",%" PRIu64 "]]}", a->id, item);
    a->awaits_saved = choice < 2;
    if (choice < 4) {
        a->unsaved |= 1U << a->items;
        say(s, "{\"checkpoint\":[[%" PRIu64 ",%" PRIu64 "]]}", a->id, item);
    }
    if (choice == 4)
        say(s,
            "{\"call\":[[%" PRIu64 ",%" PRIu64 ",\"%" PRIu64
            "\",\"project\",\"%s\",\"note\",{},%d]]}",
            a->id, a->id, item, a->project->id.text, ASK_TIMEOUT_MS);
    else if (!a->awaits_saved)
        step_later(a);
}

static void step_later(struct script_attempt *a)
{
    struct world *w = a->script->w;
    world_at(w, w->now_ns + 1 + projects__draw(w, a->step_ms) * WORLD_MS, step, a);
}

/* ---- messages from the node ---- */

static void check_start(const struct script_attempt *a, uint64_t resumed, bool runs_once)
{
    struct known_task *t = a->task;
    struct known_attempt *granted = t == NULL ? NULL : model__attempt(t, a->number, "a worker");
    if (granted == NULL)
        return;
    if (granted->ran || (runs_once && t->runs_n > 0 && !t->was_parked))
        model__fail(a->project, a->tag, "attempt %" PRIu64 " is a forbidden rerun", a->number);
    if (granted->resumed != resumed)
        model__fail(a->project, a->tag, "an attempt resumes from %" PRIu64 ", expected %" PRIu64,
                    resumed, granted->resumed);
    if (a->script->w->no_faults && t->runs_n > t->errors_n)
        model__fail(a->project, a->tag, "attempt %" PRIu64 " starts without a fault", a->number);
    granted->ran = true;
    t->runs_n++;
}

static void read_run(struct task_script *s, struct troupe_bytes element)
{
    struct world *w = s->w;
    struct troupe_bytes task = sim_json_element(element, 1);
    uint64_t resumed = sim_json_number(sim_json_member(task, "resumed"));
    struct script_attempt *a = projects__alloc(w, sizeof *a);
    *a = (struct script_attempt){
        .script = s,
        .project = projects__find(sim_json_string(task, "id")),
        .id = sim_json_number(sim_json_element(element, 0)),
        .tag = sim_json_tag(sim_json_string(task, "key")),
        .number = sim_json_number(sim_json_member(task, "attempt")),
        .items = items_before(resumed),
        .wanted_items = sim_json_number(sim_json_member(sim_json_member(task, "input"), "items")),
        .timeout_ns = w->now_ns + (PROJECT_TIMEOUT_MS - 1) * WORLD_MS,
        .step_ms = projects__draw(w, 3) == 0 ? 5 : STEP_MS_MAX,
    };
    a->task = model__task(a->project, a->tag, "a worker");
    a->runs_once = troupe_bytes_equal(sim_json_string(task, "name"), troupe_bytes_of("once"));
    check_start(a, resumed, a->runs_once);
    s->once_n += a->runs_once;
    if (s->once_n > 1)
        world_fail(w, "a task worker runs more functions than `concurrency` allows");
    list_push(&s->attempts, &a->link);
    if (++s->attempts_n > s->slots || s->leaves)
        world_fail(w, "a task worker gets an attempt although it is full or leaving");
    w->stats.task_attempts++;
    w->stats.task_resumes += resumed != 0;
    step_later(a);
}

/* Returns NULL if the attempt has ended. */
static struct script_attempt *find(const struct task_script *s, struct troupe_bytes id)
{
    for (struct list *l = s->attempts.next; l != &s->attempts; l = l->next) {
        struct script_attempt *a = LIST_ENTRY(l, struct script_attempt, link);
        if (a->id == sim_json_number(id))
            return a;
    }
    return NULL;
}

static void read_saved(struct task_script *s, struct troupe_bytes element)
{
    struct script_attempt *a = find(s, element);
    if (a == NULL)
        return;
    INVARIANT(a->unsaved != 0);
    if (a->task != NULL &&
        items_before(a->task->checkpoint) < (uint64_t)__builtin_ctz(a->unsaved) &&
        a->task->row == a->project->rows_n)
        model__fail(a->project, a->tag, "a checkpoint is acknowledged before its commit");
    a->unsaved &= a->unsaved - 1;
    if (a->awaits_saved && a->unsaved == 0)
        step_later(a);
}

static void end_aborted(struct world *w, void *data)
{
    struct script_attempt *a = data;
    if (list_is_empty(&a->link) || !process_is_running(a->script->process))
        return;
    say(a->script, "{\"finish\":[[%" PRIu64 ",\"CANCELLED\",\"\"]]}", a->id);
    free_slot(a, false);
}

static void read_cancel(struct task_script *s, struct troupe_bytes element)
{
    struct script_attempt *a = find(s, element);
    if (a == NULL)
        return;
    struct world *w = s->w;
    uint32_t choice = projects__draw(w, 30);
    a->aborted = true;
    a->stopped = choice >= 10;
    s->aborted_n++;
    if (a->task != NULL)
        a->task->errors_n += w->now_ns >= a->timeout_ns;
    if (choice > 0 || w->quiet)
        world_at(w, w->now_ns + 1 + (a->stopped ? 0 : projects__draw(w, LINGER_MS_MAX) * WORLD_MS),
                 end_aborted, a);
    else
        w->projects->stuck_until_ns = w->now_ns + STUCK_S * WORLD_S;
    exit_if_done(s);
}

static void read_exit(struct task_script *s, struct troupe_bytes element)
{
    if (s->attempts_n > s->aborted_n)
        world_fail(s->w, "a task worker has to exit before its other attempts have finished");
    process_exit(s->process);
}

static void read_spare(struct task_script *s, struct troupe_bytes element)
{
    process_start_spare(s->process);
}

static void read_answer(struct task_script *s, struct troupe_bytes element)
{
    struct script_attempt *a = find(s, sim_json_element(element, 0));
    struct troupe_bytes status = sim_json_element(element, 1);
    if (troupe_bytes_equal(status, troupe_bytes_of("\"PERMISSION_DENIED\"")))
        world_fail(s->w, "a task may not call an internal method");
    s->w->stats.task_calls += troupe_bytes_equal(status, troupe_bytes_of("\"OK\""));
    if (a != NULL)
        step_later(a);
}

bool task_script_read(struct task_script *s, struct troupe_bytes frame)
{
    static const struct {
        const char *name;
        void (*read)(struct task_script *s, struct troupe_bytes element);
    } messages[] = {{"run", read_run},       {"saved", read_saved}, {"cancel", read_cancel},
                    {"answer", read_answer}, {"exit", read_exit},   {"spare", read_spare}};
    struct troupe_bytes list, element;
    for (size_t m = 0; m < sizeof messages / sizeof messages[0]; m++) {
        if (!worker_frame_is(frame, messages[m].name, &list))
            continue;
        for (size_t i = 0; (element = sim_json_element(list, i)).len > 0; i++)
            messages[m].read(s, element);
        return true;
    }
    if (!worker_frame_is(frame, "leave", &list))
        return false;
    s->leaves = true;
    exit_if_done(s);
    return true;
}
