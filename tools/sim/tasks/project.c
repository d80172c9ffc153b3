/* The kind `project` starts and cancels tasks, and counts their outcomes. The same handlers run in
 * C and in a scripted worker. */
#include "project.pb-c.h"
#include "tools/sim/tasks/tasks_impl.h"

enum { OPEN_MAX = 4, MINUTE_MS = 60000 };

/* A running handler. Either `ctx` or `script` is set. */
struct handler {
    struct troupe_ctx *ctx;
    struct script_call *script;
    struct project *project;
    struct project_state state; /* a copy, which is kept if the handler succeeds */
};

/* ---- effects ---- */

static const char *const labels[PROJECT_LABELS] = {"0", "1", "2", "3"};
static const char *const names[PROJECT_LABELS] = {"once", "stream", "stream", "stream"};

static void cancel(const struct handler *h, uint32_t label)
{
    if (h->ctx != NULL)
        troupe_task_cancel(h->ctx, names[label], labels[label]);
    else
        script_effect(h->script, "[\"cancel_task\",\"%s\",\"%u\"]", names[label], label);
}

/* Returns false if the task is refused. A worker's whole call is refused later instead. */
static bool start(struct handler *h, struct project_order o, bool has_done)
{
    Troupe__Sim__Count input = TROUPE__SIM__COUNT__INIT;
    input.items = o.items;
    if (h->state.open[o.label] >= OPEN_MAX)
        return false;
    if (h->ctx == NULL)
        script_effect(h->script, "[\"task\",\"%s\",\"%u\",{\"items\":%u},%s]", names[o.label],
                      o.label, o.items, has_done ? "\"done\"" : "null");
    else if (troupe_task_start(h->ctx, names[o.label], labels[o.label], &input.base) != 0)
        return false;
    h->state.open[o.label] += has_done;
    return true;
}

static bool schedule(struct handler *h)
{
    h->state.scheduled = 1;
    h->state.rung_ms = 0; /* this node's clock may be behind the last turn */
    if (h->ctx != NULL)
        return troupe_remind_cron(h->ctx, "ring", "* * * * *", NULL, TROUPE_CATCH_UP_EACH,
                                  troupe_bytes(NULL, 0)) == 0;
    script_effect(h->script, "[\"schedule\",\"ring\",\"* * * * *\",\"UTC\",\"each\",null]");
    return true;
}

static bool publish_done(const struct handler *h, struct troupe_bytes key)
{
    char event[64];
    snprintf(event, sizeof event, "{\"done\":\"%.*s\"}", (int)key.len, (const char *)key.data);
    if (h->ctx != NULL)
        return troupe_publish(h->ctx, NULL, troupe_bytes_of(event)) == 0;
    script_effect(h->script, "[\"publish\",null,%s]", event);
    return true;
}

/* ---- handlers ---- */

static enum script_outcome run_method(struct handler *h, size_t method, struct troupe_bytes request)
{
    struct project_order o;
    if (method == PROJECT_NOTE)
        return SCRIPT_DURABLE;
    if (method == PROJECT_DELETE)
        return SCRIPT_DELETE;
    if (method == PROJECT_SCHEDULE)
        return schedule(h) ? SCRIPT_DURABLE : SCRIPT_REFUSED;
    INVARIANT(request.len == sizeof o);
    memcpy(&o, request.data, sizeof o);
    if (method != PROJECT_START)
        cancel(h, o.label);
    if (method != PROJECT_CANCEL && !start(h, o, method != PROJECT_DETACH || h->ctx != NULL))
        return SCRIPT_REFUSED;
    if (method == PROJECT_CRASH)
        return SCRIPT_FAILED;
    return method == PROJECT_REGRET ? SCRIPT_REFUSED : SCRIPT_SOON; /* tasks force the commit */
}

/* Sometimes fails, and sometimes starts a successor with the same label. */
static enum script_outcome run_done(struct handler *h, struct troupe_bytes key, uint32_t label,
                                    const char *outcome, struct troupe_bytes output)
{
    struct world *w = h->project->w;
    model__check_outcome(h->project, sim_json_tag(key), outcome, output);
    if (!w->quiet && projects__draw(w, h->ctx == NULL ? 8 : 40) == 0)
        return SCRIPT_FAILED;
    h->state.open[label]--;
    if (!w->ledgers_rest && projects__draw(w, 8) == 0) {
        cancel(h, label);
        start(h, (struct project_order){label, 2}, true);
    }
    return publish_done(h, key) ? SCRIPT_SOON : SCRIPT_FAILED;
}

static enum script_outcome run_ring(struct handler *h, uint64_t due_ms, uint64_t missed)
{
    uint64_t last_ms = h->state.rung_ms;
    /* A schedule skips turns only if it is days behind. */
    uint64_t turns = 1 + (h->project->w->has_skipped_days ? missed : 0);
    if (due_ms % MINUTE_MS != 0 || (last_ms != 0 && due_ms != last_ms + turns * MINUTE_MS))
        world_fail(h->project->w, "project/%s: the schedule fires for %" PRIu64 " after %" PRIu64,
                   h->project->id.text, due_ms, last_ms);
    h->state.rung_ms = due_ms;
    h->project->w->stats.schedule_turns++;
    return SCRIPT_DURABLE;
}

/* `users` has a bit for each watcher. */
static enum script_outcome run_watchers(const struct handler *h, unsigned users)
{
    struct project *p = h->project;
    if ((users & ~p->watched) != 0)
        world_fail(p->w, "project/%s is told of a user who never watched it", p->id.text);
    p->present = users;
    p->w->stats.presence_lists++;
    return SCRIPT_READ;
}

/* ---- in a worker ---- */

static enum script_outcome dispatch_script(struct handler *h, const struct script_call *c)
{
    if (c->type == WORKER_TYPES_N)
        return run_method(h, c->method, c->request);
    if (c->type == WORKER_WATCHERS) {
        struct troupe_bytes list = sim_json_member(c->json, "users"), user;
        unsigned users = 0;
        for (size_t i = 0; (user = sim_json_element(list, i)).len > 0; i++)
            users |= 1U << (user.data[1] - 'a');
        return run_watchers(h, users);
    }
    if (strcmp(c->name, "ring") == 0)
        return run_ring(h, sim_json_number(sim_json_member(c->extra, "due_ms")), c->missed);
    return run_done(h, sim_json_string(c->json, "key"),
                    (uint32_t)sim_json_number(sim_json_string(c->json, "label")),
                    (const char *)arena_copy(c->arena, sim_json_string(c->json, "status")).data,
                    sim_json_member(c->json, "output"));
}

enum script_outcome project_script(struct script_call *c)
{
    struct handler h = {.script = c, .project = projects__find(troupe_bytes_of(c->id))};
    if (c->state.len == sizeof h.state)
        memcpy(&h.state, c->state.data, sizeof h.state);
    enum script_outcome outcome = dispatch_script(&h, c);
    h.state.changes++;
    c->text = "the order is refused";
    if (outcome != SCRIPT_READ)
        c->state = arena_copy(
            c->arena, troupe_bytes(&h.state, outcome == SCRIPT_DELETE ? 0 : sizeof h.state));
    return outcome;
}

/* ---- in C ---- */

static struct handler begin(struct troupe_ctx *ctx, const struct project_state *state)
{
    return (struct handler){
        .ctx = ctx, .project = projects__find(troupe_self_id(ctx)), .state = *state};
}

static enum troupe_outcome conclude(const struct handler *h, struct project_state *state,
                                    enum script_outcome outcome)
{
    switch (outcome) {
    case SCRIPT_READ:
        return TROUPE_UNCHANGED;
    case SCRIPT_DELETE:
        return TROUPE_DELETE;
    case SCRIPT_REFUSED:
        return troupe_fail(h->ctx, TROUPE_ALREADY_EXISTS, "the order is refused");
    case SCRIPT_FAILED:
        return TROUPE_CRASH;
    default:
        *state = h->state;
        state->changes++;
        return outcome == SCRIPT_SOON ? TROUPE_DIRTY : TROUPE_DURABLE;
    }
}

static enum troupe_outcome project_call(struct troupe_ctx *ctx, void *state, size_t method,
                                        struct troupe_bytes payload)
{
    struct handler h = begin(ctx, state);
    return conclude(&h, state, run_method(&h, method, payload));
}

static enum script_outcome dispatch_info(struct handler *h, const struct troupe_info *info)
{
    if (info->type == TROUPE_INFO_REMINDER)
        return run_ring(h, info->due_ms, info->missed);
    if (info->type == TROUPE_INFO_WATCHERS) {
        unsigned users = 0;
        for (size_t i = 0; i < info->watchers_n; i++)
            users |= 1U << (info->watchers[i][0] - 'a');
        return run_watchers(h, users);
    }
    INVARIANT(info->type == TROUPE_INFO_TASK);
    const char *outcome = info->status == TROUPE_CANCELLED ? "cancelled" : "failed";
    if (troupe_task_result(h->ctx, info, &troupe__sim__count__descriptor) != NULL)
        outcome = "ok";
    return run_done(h, troupe_bytes_of(info->key), (uint32_t)(info->label[0] - '0'), outcome,
                    info->output);
}

static enum troupe_outcome project_info(struct troupe_ctx *ctx, void *state,
                                        const struct troupe_info *info)
{
    struct handler h = begin(ctx, state);
    return conclude(&h, state, dispatch_info(&h, info));
}

static int project_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new,
                         void **state)
{
    (void)ctx;
    *state = calloc(1, sizeof(struct project_state));
    INVARIANT(*state != NULL && (is_new || saved.len == sizeof(struct project_state)));
    if (!is_new)
        memcpy(*state, saved.data, saved.len);
    return 0;
}

static int project_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx;
    uint8_t *room = troupe_buffer_add(out, sizeof(struct project_state));
    if (room == NULL)
        return -1;
    memcpy(room, state, sizeof(struct project_state));
    return 0;
}

static void project_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx;
    (void)reason;
    free(state);
}

static const struct troupe_method methods[] = {
    [PROJECT_START] = {.name = "start"},
    [PROJECT_REPLACE] = {.name = "replace"},
    [PROJECT_DETACH] = {.name = "detach"},
    [PROJECT_CANCEL] = {.name = "cancel"},
    [PROJECT_REGRET] = {.name = "regret"},
    [PROJECT_CRASH] = {.name = "crash"},
    [PROJECT_DELETE] = {.name = "delete"},
    [PROJECT_SCHEDULE] = {.name = "schedule"},
    [PROJECT_NOTE] = {.name = "note",
                      .flags = TROUPE_METHOD_INTERNAL,
                      .request = &troupe__sim__count__descriptor,
                      .response = &troupe__sim__count__descriptor},
};

const struct troupe_kind project_kind = {
    .name = "project",
    .methods = methods,
    .methods_n = sizeof methods / sizeof methods[0],
    .options = {.idle_timeout_ms = 2000, .persist_interval_ms = 3000},
    .start = project_start,
    .call = project_call,
    .info = project_info,
    .save = project_save,
    .stop = project_stop,
    .wants_watchers = true,
};
