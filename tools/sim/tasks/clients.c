/* Clients and an operator call a few projects at a time. They abandon each project after a while,
 * so that only its wake row can make a new owner load it. */
#include "common/base/name.h"
#include "status.pb-c.h"
#include "tools/sim/kinds.h"
#include "tools/sim/peek.h"
#include "tools/sim/tasks/tasks_impl.h"
#include "tools/sim/workers/processes.h"

enum {
    THINK_MS_MAX = 400,
    TIMEOUT_MS = 2000,
    ORDERS_PER_PROJECT = 12, /* on average */
    DEPLOY_MS_MAX = 3000,
    GRACE_MS = 2 * PROJECT_TIMEOUT_MS,
    SETTLE_S = 400, /* more than the longest backoff */
    LOOK_MS = 500,
};

static struct world *the_world; /* for C handlers and wrapped functions */

struct project *projects__find(struct troupe_bytes id)
{
    struct project *p = the_world->projects->all;
    while (p != NULL && !troupe_bytes_equal(p->key.id, id))
        p = p->next;
    INVARIANT(p != NULL);
    return p;
}

static struct project *add_project(struct world *w)
{
    struct projects *ps = w->projects;
    struct project *p = projects__alloc(w, sizeof *p);
    *p = (struct project){.next = ps->all, .w = w, .id = era_id("j", ps->made_n++, w->era)};
    p->key.kind = troupe_bytes_of(project_kind.name);
    p->key.id = troupe_bytes_of(p->id.text);
    p->key.partition_id = name_partition(name_hash(p->key.kind, p->key.id), PARTITION_BITS);
    ps->all = p;
    return p;
}

/* ---- orders ---- */

/* The ticket says whether the method is internal. model.c checks what all other calls do. */
static void answered(void *data, uint64_t ticket, const struct rpc_reply *reply, uint64_t sent_ns)
{
    const struct project *p = data;
    (void)sent_ns;
    if (ticket != 0 && reply->results[0].status == TROUPE_OK)
        world_fail(p->w, "project/%s: a client has called an internal method", p->id.text);
}

static void call(struct project *p, const char *method, struct troupe_bytes payload)
{
    struct rpc_call one = {.kind = p->key.kind,
                           .id = p->key.id,
                           .method = troupe_bytes_of(method),
                           .payload = payload};
    struct rpc_request rpc = {.timeout_ms = TIMEOUT_MS, .calls = &one, .calls_n = 1};
    p->may_be_removed |= strcmp(method, "delete") == 0 || strcmp(method, "$purge") == 0;
    if (p->w->trace_all)
        world_trace(p->w, "a client calls project/%s %s", p->id.text, method);
    ports_ask(p->w, projects__draw(p->w, p->w->nodes_n - 1), &rpc, answered, p,
              strcmp(method, "note") == 0);
}

void projects__recreate(struct project *p)
{
    struct project_order order = {0};
    call(p, "cancel", troupe_bytes(&order, sizeof order));
}

/* Acts as `troupe tasks ENTITY` with --retry or --cancel. */
static void operate(struct project *p, bool retry)
{
    uint8_t packed[16];
    Troupe__Rpc__PlansRequest request = TROUPE__RPC__PLANS_REQUEST__INIT;
    request.tasks = true;
    request.retry = retry;
    request.drop = !retry;
    p->may_be_retried |= retry;
    call(p, "$plans", troupe_bytes(packed, troupe__rpc__plans_request__pack(&request, packed)));
}

static void send_order(struct world *w, struct project *p)
{
    static const char *const common[] = {"start", "start", "start", "replace", "detach", "cancel"};
    static const char *const rare[] = {"regret", "crash", "delete", "schedule"};
    struct project_order order = {.label = projects__draw(w, PROJECT_LABELS)};
    order.items = projects__draw(w, PROJECT_ITEMS_MAX + 1);
    uint32_t choice = projects__draw(w, 45);
    if (choice < 4)
        call(p, rare[choice], troupe_bytes(&order, sizeof order));
    else if (choice < 6)
        call(p, choice == 4 ? "$purge" : "note", troupe_bytes(NULL, 0));
    else if (choice < 9)
        operate(p, choice != 6);
    else
        call(p, common[choice % 6], troupe_bytes(&order, sizeof order));
}

static void next_order(struct world *w, void *data)
{
    if (w->ledgers_rest)
        return;
    struct project **active = &w->projects->active[projects__draw(w, PROJECTS_ACTIVE)];
    if (projects__draw(w, ORDERS_PER_PROJECT) == 0)
        *active = add_project(w);
    do /* some orders race each other */
        send_order(w, *active);
    while (projects__draw(w, 5) == 0);
    world_at(w, w->now_ns + 1 + projects__draw(w, THINK_MS_MAX) * WORLD_MS, next_order, data);
}

/* Reloads or restarts one node at a time, in a run without faults. */
static void deploy(struct world *w, void *data)
{
    struct node *n = &w->nodes[projects__draw(w, w->nodes_n - 1)];
    bool all_serve = w->now_ns < WORLD_BEGIN_NS + w->seconds * WORLD_S;
    for (uint32_t i = 0; i + 1 < w->nodes_n; i++) {
        const struct run *run = w->nodes[i].run;
        all_serve &= run != NULL && !run->stopping && run->fx.phase == RUNTIME_SERVING;
    }
    if (!all_serve)
        faults_restart(w);
    else if (projects__draw(w, 2) == 0)
        processes_reload(n->run);
    else
        node_stop(n);
    world_at(w, w->now_ns + WORLD_S + projects__draw(w, DEPLOY_MS_MAX) * WORLD_MS, deploy, data);
}

/* ---- the end ---- */

/* Reads the store instead of calling the projects, which would load them. Retries parked tasks. */
static bool is_settled(struct world *w, char *why, size_t size)
{
    const char *what;
    const struct project *late = task_watchers__unsettled(w, &what);
    for (struct project *p = w->projects->all; p != NULL; p = p->next) {
        enum project_work work = model__work(p);
        if (work == WORK_PARKED)
            operate(p, true);
        if (work != WORK_NONE) {
            late = p;
            what = "a task has not ended, or the schedule is overdue";
        }
    }
    if (late != NULL)
        snprintf(why, size, "project/%s: %s", late->id.text, what);
    return late == NULL;
}

/* Also requires that no node holds an attempt or a slot. */
static bool is_idle(struct world *w, char *why, size_t size)
{
    if (!is_settled(w, why, size))
        return false;
    for (uint32_t i = 0; i < w->nodes_n; i++) {
        snprintf(why, size, "%s has leaked an attempt or a slot", w->nodes[i].client);
        if (w->nodes[i].run != NULL && peek_has_tasks(w->nodes[i].run->rt))
            return false;
    }
    return true;
}

static void wait_for(struct world *w, bool (*holds)(struct world *, char *, size_t),
                     uint64_t end_ns)
{
    char why[128];
    while (!w->failed && !holds(w, why, sizeof why)) {
        if (w->now_ns >= end_ns)
            world_fail(w, "%d s or more after all was calm: %s", SETTLE_S, why);
        world_run(w, w->now_ns + LOOK_MS * WORLD_MS);
        faults_restart(w);
    }
}

void projects_settle(struct world *w)
{
    uint64_t end_ns = w->now_ns + SETTLE_S * WORLD_S;
    if (w->projects == NULL)
        return;
    wait_for(w, is_settled, end_ns);
    wait_for(w, is_idle,
             w->projects->stuck_until_ns > end_ns ? w->projects->stuck_until_ns : end_ns);
}

/* ---- setup ---- */

void projects_configure(struct world *w, struct runtime_config *config)
{
    static const uint32_t graces_ms[] = {0, GRACE_MS / 16, GRACE_MS};
    if (w->projects == NULL)
        return;
    sim_kinds_add(&w->projects->arena, config, &project_kind);
    config->task_grace_ms = w->no_faults ? GRACE_MS : graces_ms[projects__draw(w, 3)];
}

void projects_open(struct world *w, uint64_t seed)
{
    if (!group_is_on(w, GROUP_TASKS))
        return;
    struct projects *ps = w->projects = calloc(1, sizeof *ps);
    INVARIANT(ps != NULL);
    the_world = w;
    ps->dice.state = ~seed;
    arena_init(&ps->arena, 16 << 10, 0);
    for (uint32_t i = 0; i < PROJECTS_ACTIVE; i++)
        ps->active[i] = add_project(w);
    task_watchers__open(w);
    world_at(w, w->now_ns + WORLD_S, next_order, NULL);
    if (w->no_faults && !group_is_on(w, GROUP_RELEASES)) /* releases do their own reloads */
        world_at(w, w->now_ns + 3 * WORLD_S, deploy, NULL);
}

void projects_close(struct world *w)
{
    if (w->projects != NULL)
        arena_close(&w->projects->arena);
    free(w->projects);
}
