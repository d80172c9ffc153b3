/* The code of the members' task process. An attempt only waits and then succeeds; ../tasks covers
 * output, checkpoints and failures. The first attempt of a task takes the drawn time. */
#include "tools/sim/combined/model.h"
#include "tools/sim/combined/traces.h"
#include "tools/sim/json.h"
#include "tools/sim/workers/processes.h"

enum { RETRY_MS = 100 };

struct member_tasks {
    struct run *run;
    struct process *process;
    struct member_attempt *attempts;
    bool leaves;
};

struct member_tasks *member_tasks_start(struct run *run, struct process *process)
{
    struct member_tasks *tasks = combined__alloc(run->node->w, sizeof *tasks);
    *tasks = (struct member_tasks){.run = run, .process = process};
    process_write(process, "{\"hello\":{\"protocol\":1,\"program\":\"members\",\"code\":\"0\","
                           "\"tasks\":[{\"name\":\"" MEMBER_TASK "\"}]}}");
    return tasks;
}

static void exit_if_done(const struct member_tasks *tasks)
{
    const struct member_attempt *a = tasks->attempts;
    while (a != NULL && (a->finished || a->aborted))
        a = a->next_of_process;
    if (tasks->leaves && a == NULL)
        process_exit(tasks->process);
}

static void finish(struct world *w, void *data)
{
    struct member_attempt *a = data;
    char frame[160], span[TRACE_BYTES];
    if (a->aborted || !process_is_running(a->tasks->process))
        return;
    a->finished = true;
    traces__task_span(w, a->cause->order->children[EFFECT_TASK], span);
    snprintf(frame, sizeof frame, "{\"finish\":[[%" PRIu64 ",\"OK\",{},null,{\"span\":\"%s\"}]]}",
             a->id, span);
    process_write(a->tasks->process, frame);
    exit_if_done(a->tasks);
}

static void check_attempt(struct world *w, const struct order *o, const struct member_attempt *a)
{
    combined__check_cause(w, o, a->cause);
    for (const struct member_attempt *other = a->earlier; other != NULL; other = other->earlier) {
        if (other->cause != a->cause)
            continue;
        if (other->key != a->key)
            combined__fail(w, o, "the key of its task has changed in attempt %" PRIu64, a->number);
        if (other->number == a->number && !combined__excuses(w, o, EXCUSE_MESSAGES))
            combined__fail(w, o, "attempt %" PRIu64 " of its task starts twice", a->number);
    }
}

static void start_attempt(struct member_tasks *tasks, struct troupe_bytes element)
{
    struct world *w = tasks->run->node->w;
    struct troupe_bytes task = sim_json_element(element, 1);
    struct member_request request = member_request_of_label(sim_json_string(task, "label"));
    struct order *o = combined__order(w, request.order);
    struct member_attempt *a = combined__alloc(w, sizeof *a);
    *a = (struct member_attempt){.earlier = o->attempts,
                                 .next_of_process = tasks->attempts,
                                 .tasks = tasks,
                                 .run = tasks->run,
                                 .cause = combined__step(w, request.cause),
                                 .id = sim_json_number(sim_json_element(element, 0)),
                                 .number = sim_json_number(sim_json_member(task, "attempt")),
                                 .key = sim_json_tag(sim_json_string(task, "key"))};
    o->attempts = tasks->attempts = a;
    combined__check_json_caller(w, o, sim_json_element(element, 2), "its task");
    traces__check_task(w, o, task);
    check_attempt(w, o, a);
    world_at(w, w->now_ns + 1 + (a->earlier == NULL ? o->delay_ms : RETRY_MS) * WORLD_MS, finish,
             a);
}

static void abort_attempt(struct member_tasks *tasks, struct troupe_bytes element)
{
    for (struct member_attempt *a = tasks->attempts; a != NULL; a = a->next_of_process)
        a->aborted |= a->id == sim_json_number(element) && !a->finished;
}

bool member_tasks_read(struct member_tasks *tasks, struct troupe_bytes frame)
{
    struct troupe_bytes list, element;
    bool starts = worker_frame_is(frame, "run", &list);
    if (starts || worker_frame_is(frame, "cancel", &list)) {
        for (size_t i = 0; (element = sim_json_element(list, i)).len > 0; i++)
            (starts ? start_attempt : abort_attempt)(tasks, element);
    } else if (worker_frame_is(frame, "leave", &list)) {
        tasks->leaves = true;
    } else {
        return false;
    }
    exit_if_done(tasks);
    return true;
}

void combined__check_outcome(struct world *w, struct member_request request, bool ok)
{
    const struct order *o = combined__order(w, request.order);
    const struct member_attempt *a = o->attempts;
    while (a != NULL && !(a->finished && a->cause->number == request.cause))
        a = a->earlier;
    if (!ok)
        combined__fail(w, o, "its task has failed, although no attempt fails");
    else if (a == NULL)
        combined__fail(w, o, "its task has succeeded, although no attempt has finished");
}
