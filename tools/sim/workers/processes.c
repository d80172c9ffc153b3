/* See processes.h. */
#include "tools/sim/workers/processes.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/built_in.h"
#include "common/base/invariant.h"
#include "node/entities/entities.h"
#include "node/workers/entity/state.h"
#include "tools/sim/combined/combined.h"
#include "tools/sim/journals/journals.h"
#include "tools/sim/kinds.h"
#include "tools/sim/tasks/tasks.h"
#include "tools/sim/wallets/wallets.h"
#include "tools/sim/workers/script.h"
#include "tools/sim/world.h"

enum {
    PROCESSES_MAX = 4,
    WITHHELD_MAX = 16,
    WORKER_SILENT_MS = 2000, /* the setting worker-timeout */
    RESTART_MS = 100,
    LEAVE_MS_MAX = 500,
    HANDLER_US_MAX = 20000, /* in the slowest of scenarios */
    SLOW_MS_MAX = 600,      /* of one invocation, in a slow spell */
    LATE_MS_MAX = 9000,     /* beyond the time after which the node cancels a call */
    DECLINE_MS = 200,       /* after which a blocked worker reports */
    SPELL_MS_MAX = 8000,
    ABSENT_MS_MAX = 2 * WORKERS_AWAY_MS,
    FAULT_EVERY_MS_MIN = 2000,
};

enum role { ROLE_KINDS, ROLE_PROJECT_TASKS, ROLE_MEMBER_TASKS };

struct process {
    struct process *next; /* all of the scenario */
    struct run *run;
    uint64_t id;
    struct release release;
    enum role role;
    /* The code of a task process, once it has connected. */
    struct task_script *tasks;
    struct member_tasks *member_tasks;
    bool gone, hangs, leaves, is_spare;
    bool hides_data; /* see struct release */
    bool declines;   /* starts no invocation until it reads `declined` */
    struct {
        uint64_t number, until_ns;
    } withheld[WITHHELD_MAX]; /* the latest invocations that it answers late or never */
    uint32_t withheld_n;
    bool extra;         /* is not started again: it has been replaced, or was started to help */
    struct list asking; /* invocations that wait for the answer to a question */
};

/* A frame on its way to the node, or an invocation that a worker keeps. */
struct parcel {
    struct list link; /* in `pending`, in a run's inbox, or in a process's `asking` */
    struct process *process;
    uint64_t number; /* of the invocation */
    bool reads;      /* the invocation waits for entries */
    struct worker_frame *frame;
};

struct processes {
    struct process *all;
    uint64_t last_id;
    struct list pending;            /* parcels on the agenda */
    struct list inboxes[NODES_MAX]; /* parcels that have arrived at a paused node */
    uint64_t handler_ns, fault_every_ms, fault_kinds;
    uint64_t slow_until_ns[NODES_MAX], absent_until_ns[NODES_MAX], erring_until_ns;
    uint32_t erring_per_mille;
    bool has_erred;

    struct arena scenario, event;     /* freed at the end of the scenario, and of each event */
    const struct worker_hello *hello; /* without the changes of releases */
};

static struct process *start_process(struct run *run, bool extra, uint64_t in_ns);

static bool has_tasks(const struct world *w)
{
    return group_is_on(w, GROUP_TASKS) || group_is_on(w, GROUP_COMBINED);
}

static bool lives(const struct process *p)
{
    return !p->gone && !p->run->dead;
}

/* ---- from a worker to its node ---- */

static struct parcel *parcel_new(struct process *p, enum worker_frame_what what,
                                 struct troupe_bytes bytes, struct list *list)
{
    struct parcel *parcel = calloc(1, sizeof *parcel);
    INVARIANT(parcel != NULL);
    parcel->process = p;
    parcel->frame = worker_frame_new(p->id, what, bytes);
    INVARIANT(parcel->frame != NULL);
    list_push(list, &parcel->link);
    return parcel;
}

static void parcel_free(struct parcel *parcel)
{
    list_remove(&parcel->link);
    free(parcel->frame);
    free(parcel);
}

static void parcels_free(struct list *list)
{
    for (struct list *l; (l = list_pop(list)) != NULL;)
        parcel_free(LIST_ENTRY(l, struct parcel, link));
}

static void empty_inbox(struct world *w, void *data)
{
    struct node *n = data;
    struct list *inbox = &w->processes->inboxes[n->index], *l;
    while (!node_is_paused(n) && (l = list_pop(inbox)) != NULL) {
        struct parcel *parcel = LIST_ENTRY(l, struct parcel, link);
        struct run *run = parcel->process->run;
        if (!run->dead)
            run_step(run,
                     &(struct runtime_event){.type = RUNTIME_WORKER, .u.worker = parcel->frame});
        parcel_free(parcel);
    }
    if (!list_is_empty(inbox))
        world_at(w, n->paused_until_ns, empty_inbox, n);
}

/* The worker writes the frame now, unless it has ended or hangs. */
static void write_frame(struct world *w, void *data)
{
    struct parcel *parcel = data;
    struct process *p = parcel->process;
    struct list *inbox = &w->processes->inboxes[p->run->node->index];
    enum worker_frame_what what = parcel->frame->what;
    if (!lives(p) || (p->hangs && what == WORKER_FRAME)) {
        parcel_free(parcel);
        return;
    }
    if (w->trace_all)
        world_trace(w, "worker %" PRIu64 " to %s: %s%.*s", p->id, p->run->node->client,
                    what == WORKER_GONE    ? "gone"
                    : what == WORKER_LEAVE ? "is to leave"
                                           : "",
                    (int)parcel->frame->len, (const char *)parcel->frame->bytes);
    p->gone = what == WORKER_GONE;
    if (p->gone && !p->extra)
        start_process(p->run, false, RESTART_MS * WORLD_MS)->role = p->role;
    bool first = list_is_empty(inbox);
    list_remove(&parcel->link);
    list_push(inbox, &parcel->link);
    if (first)
        empty_inbox(w, p->run->node);
}

static void say(struct process *p, enum worker_frame_what what, struct troupe_bytes bytes,
                uint64_t in_ns)
{
    struct world *w = p->run->node->w;
    world_at(w, w->now_ns + 1 + in_ns, write_frame,
             parcel_new(p, what, bytes, &w->processes->pending));
}

static void end_process(struct process *p, uint64_t in_ns)
{
    say(p, WORKER_GONE, troupe_bytes("", 0), in_ns);
}

bool process_is_running(const struct process *p)
{
    return lives(p) && !p->hangs;
}

void process_write(struct process *p, const char *frame)
{
    say(p, WORKER_FRAME, troupe_bytes_of(frame), 0);
}

void process_exit(struct process *p)
{
    end_process(p, 0);
}

void process_start_spare(const struct process *p)
{
    struct process *spare = start_process(p->run, true, RESTART_MS * WORLD_MS);
    spare->role = p->role;
    spare->is_spare = true;
}

bool process_is_spare(const struct process *p)
{
    return p->is_spare;
}

/* ---- starting ---- */

static uint32_t count_processes(const struct run *run)
{
    uint32_t n = 0;
    for (const struct process *p = run->node->w->processes->all; p != NULL; p = p->next)
        n += p->run == run && !p->gone && p->role == ROLE_KINDS;
    return n;
}

static bool has_releases(const struct world *w)
{
    return group_is_on(w, GROUP_RELEASES) || group_is_on(w, GROUP_COMBINED);
}

/* A node takes all kinds of a changed `hello`, so a release omits those that it must not get. */
static struct troupe_bytes write_hello(struct world *w, const struct release *release)
{
    struct json_text t = {.arena = &w->processes->event};
    unsigned omitted = 0;
    for (size_t i = 0; i < SCRIPT_KINDS; i++) {
        const char *name = script_kinds[i].def->name;
        bool unused = (strcmp(name, "slate") == 0 && group_is_on(w, GROUP_TRAPS)) ||
                      (strcmp(name, "shelf") == 0 && !group_is_on(w, GROUP_KEEPERS));
        if ((unused && has_releases(w)) ||
            (strcmp(name, "journal") == 0 && !group_is_on(w, GROUP_COLLECTIONS)) ||
            (strcmp(name, "wallet") == 0 && !group_is_on(w, GROUP_TRANSACTIONS)) ||
            (strcmp(name, "member") == 0 && !group_is_on(w, GROUP_COMBINED)) ||
            (strcmp(name, "project") == 0 && !group_is_on(w, GROUP_TASKS)))
            omitted |= 1U << i;
    }
    script_hello(&t, release, omitted);
    return troupe_bytes(t.data, t.len);
}

static const struct worker_hello *read_hello(struct world *w, const struct release *release)
{
    char why[WORKER_WHY_BYTES];
    struct arena *arena = &w->processes->scenario;
    struct worker_hello *hello = arena_alloc(arena, sizeof *hello);
    INVARIANT(hello != NULL);
    int rc = worker_hello_read(arena, write_hello(w, release), &invocation_callbacks, hello, why);
    INVARIANT(rc == 0);
    return hello;
}

static void say_hello(struct world *w, struct process *p)
{
    p->release = releases_on_disk(w, p->run->node->index);
    p->release.hides_data = p->hides_data;
    if (p->hides_data && !releases_are_recorded(w, &p->release)) {
        end_process(p, 0);
        return;
    }
    struct troupe_bytes hello = write_hello(w, &p->release);
    const char *frame = arena_printf(&w->processes->event, "{\"hello\":%.*s}", (int)hello.len,
                                     (const char *)hello.data);
    say(p, WORKER_FRAME, troupe_bytes_of(frame), 0);
}

static void connect_process(struct world *w, void *data)
{
    struct process *p = data;
    if (!lives(p))
        return;
    if (!w->quiet && w->now_ns < w->processes->absent_until_ns[p->run->node->index])
        world_at(w, w->now_ns + WORLD_S, connect_process, p);
    else if (p->hangs) /* the shell ends a process that sends no hello */
        end_process(p, WORKER_SILENT_MS * WORLD_MS);
    else if (p->role == ROLE_PROJECT_TASKS)
        p->tasks = task_script_start(w, p);
    else if (p->role == ROLE_MEMBER_TASKS)
        p->member_tasks = member_tasks_start(p->run, p);
    else
        say_hello(w, p);
}

static struct process *start_process(struct run *run, bool extra, uint64_t in_ns)
{
    struct world *w = run->node->w;
    struct processes *ps = w->processes;
    struct process *p = arena_calloc(&ps->scenario, 1, sizeof *p);
    INVARIANT(p != NULL);
    *p = (struct process){.next = ps->all, .run = run, .id = ++ps->last_id, .extra = extra};
    list_init(&p->asking);
    ps->all = p;
    world_at(w, w->now_ns + in_ns, connect_process, p);
    return p;
}

/* Returns the kind as the workers have it, or NULL if it runs in C in this scenario. */
static const struct troupe_kind *in_worker(const struct world *w, struct troupe_bytes name)
{
    if (!group_is_on(w, GROUP_WORKERS) ||
        (group_is_on(w, GROUP_TRAPS) && troupe_bytes_equal(name, troupe_bytes_of("slate"))))
        return NULL;
    const struct worker_hello *hello = w->processes->hello;
    for (size_t i = 0; i < hello->kinds_n; i++) {
        if (troupe_bytes_equal(name, troupe_bytes_of(hello->kinds[i].kind.name)))
            return &hello->kinds[i].kind;
    }
    return NULL;
}

static bool exists_in_c(const char *name)
{
    for (size_t i = 0; i < sizeof sim_kinds / sizeof sim_kinds[0]; i++) {
        if (strcmp(sim_kinds[i]->name, name) == 0)
            return true;
    }
    return strcmp(project_kind.name, name) == 0 || strcmp(journal_kind.name, name) == 0 ||
           strcmp(wallet_kind.name, name) == 0 || strcmp(member_kind.name, name) == 0;
}

void processes_start(struct run *run, struct runtime_config *config)
{
    struct world *w = run->node->w;
    struct processes *ps = w->processes;
    if (ps == NULL)
        return;
    config->worker_timeout_ms = WORKER_SILENT_MS;
    if (group_is_on(w, GROUP_TASKS))
        start_process(run, false, world_while(w, RESTART_MS * WORLD_MS))->role = ROLE_PROJECT_TASKS;
    if (group_is_on(w, GROUP_COMBINED))
        start_process(run, false, world_while(w, RESTART_MS * WORLD_MS))->role = ROLE_MEMBER_TASKS;
    if (!group_is_on(w, GROUP_WORKERS))
        return;
    struct release release = releases_on_disk(w, run->node->index);
    run->meter_version = release.version;
    const struct worker_hello *hello = !has_releases(w) ? ps->hello : read_hello(w, &release);
    const struct worker_hello **programs =
        arena_alloc(&ps->scenario, sizeof(struct worker_hello *));
    const struct troupe_kind **kinds =
        arena_calloc(&ps->scenario, config->kinds_n + hello->kinds_n, sizeof(struct troupe_kind *));
    INVARIANT(kinds != NULL && programs != NULL);
    for (size_t i = 0; i < config->kinds_n; i++) {
        kinds[i] = config->kinds[i];
        if (in_worker(w, troupe_bytes_of(kinds[i]->name)) != NULL)
            kinds[i] = &worker_hello_kind(hello, kinds[i]->name)->kind;
    }
    for (size_t i = 0; i < hello->kinds_n; i++) {
        if (!exists_in_c(hello->kinds[i].kind.name))
            kinds[config->kinds_n++] = &hello->kinds[i].kind;
    }
    programs[0] = hello;
    config->kinds = kinds;
    config->programs = programs;
    config->programs_n = 1;
    for (uint64_t n = 1 + dice_below(&w->dice, 2); n > 0; n--)
        start_process(run, false, world_while(w, RESTART_MS * WORLD_MS));
}

/* ---- invocations ---- */

enum misdeed {
    MISDEED_LATE,
    MISDEED_TWICE,
    MISDEED_NEVER,
    MISDEED_DIES,
    MISDEED_GARBAGE,
    MISDEED_RESULT,
    MISDEEDS
};

/* Returns MISDEEDS for an invocation that goes well. */
static enum misdeed draw_misdeed(struct world *w)
{
    struct processes *ps = w->processes;
    if (w->quiet || w->now_ns >= ps->erring_until_ns || !world_chance(w, ps->erring_per_mille))
        return MISDEEDS;
    static const enum misdeed shares[] = {MISDEED_LATE,    MISDEED_LATE,   MISDEED_TWICE,
                                          MISDEED_TWICE,   MISDEED_NEVER,  MISDEED_DIES,
                                          MISDEED_GARBAGE, MISDEED_RESULT, MISDEED_RESULT,
                                          MISDEED_RESULT,  MISDEED_RESULT};
    w->stats.worker_faults++;
    return shares[dice_below(&w->dice, sizeof shares / sizeof shares[0])];
}

static uint64_t draw_handler_ns(const struct process *p)
{
    struct world *w = p->run->node->w;
    bool slow = !w->quiet && w->now_ns < w->processes->slow_until_ns[p->run->node->index];
    return world_while(w, slow ? SLOW_MS_MAX * WORLD_MS : w->processes->handler_ns);
}

static void withhold(struct process *p, struct troupe_bytes invocation, uint64_t until_ns)
{
    uint32_t at = p->withheld_n++ % WITHHELD_MAX;
    p->withheld[at].number = strtoull((const char *)invocation.data + 1, NULL, 10);
    p->withheld[at].until_ns = until_ns;
}

static void note_cancels(struct process *p, struct troupe_bytes list)
{
    struct json_scan s = json_scan(list);
    struct troupe_bytes item;
    for (json_scan_enter(&s, '['); json_scan_next(&s, ']') && json_scan_value(&s, &item);) {
        for (size_t i = 0; i < WITHHELD_MAX; i++) {
            if (p->withheld[i].number == strtoull((const char *)item.data, NULL, 10))
                p->withheld[i].until_ns = 0;
        }
    }
}

bool processes_withhold_an_answer(const struct world *w)
{
    for (struct process *p = w->processes == NULL ? NULL : w->processes->all; p; p = p->next) {
        for (size_t i = 0; i < WITHHELD_MAX; i++) {
            if (p->withheld[i].until_ns > w->now_ns && lives(p))
                return true;
        }
    }
    return false;
}

/* Returns the worker's mistake, if any. */
static enum misdeed run_invocation(struct process *p, struct troupe_bytes invocation,
                                   const struct script_answer *answer)
{
    struct world *w = p->run->node->w;
    struct json_text t = {.arena = &w->processes->event};
    enum misdeed misdeed = draw_misdeed(w);
    enum script_fault fault =
        misdeed != MISDEED_RESULT
            ? SCRIPT_WELL
            : (enum script_fault)(1 + dice_below(&w->dice, SCRIPT_FAULTS - 1));
    uint64_t in_ns =
        misdeed == MISDEED_LATE ? world_while(w, LATE_MS_MAX * WORLD_MS) : draw_handler_ns(p);
    enum script_message sends = script_run(w, &p->release, invocation, answer, fault, &t);
    bool asks = sends != SCRIPT_SENDS_DONE;
    INVARIANT(!t.is_full);
    w->stats.invocations++;
    w->stats.questions += sends == SCRIPT_SENDS_CALL;
    if (asks) { /* the number follows the invocation's bracket */
        struct parcel *kept = parcel_new(p, WORKER_FRAME, invocation, &p->asking);
        kept->number = strtoull((const char *)invocation.data + 1, NULL, 10);
        kept->reads = sends == SCRIPT_SENDS_READ;
    }
    if (misdeed == MISDEED_LATE || misdeed == MISDEED_NEVER)
        withhold(p, invocation, misdeed == MISDEED_LATE ? w->now_ns + in_ns : UINT64_MAX);
    if (misdeed == MISDEED_DIES)
        end_process(p, in_ns);
    else if (misdeed != MISDEED_NEVER)
        say(p, WORKER_FRAME, troupe_bytes(t.data, misdeed == MISDEED_GARBAGE ? t.len / 2 : t.len),
            in_ns);
    if (misdeed == MISDEED_TWICE && !asks)
        say(p, WORKER_FRAME, troupe_bytes(t.data, t.len),
            in_ns + world_while(w, SLOW_MS_MAX * WORLD_MS));
    return misdeed;
}

/* Runs a new invocation. Every other late one blocks the worker, which declines the later
 * invocations. */
static void start_invocation(struct process *p, struct troupe_bytes invocation)
{
    struct arena *arena = &p->run->node->w->processes->event;
    uint64_t number = strtoull((const char *)invocation.data + 1, NULL, 10);
    if (run_invocation(p, invocation, NULL) != MISDEED_LATE || number % 2 == 0)
        return;
    p->declines = true;
    say(p, WORKER_FRAME,
        troupe_bytes_of(arena_printf(arena, "{\"decline\":[%" PRIu64 "]}", number)),
        DECLINE_MS * WORLD_MS);
}

/* Takes [number, status, reply], and goes on with the invocation that has asked. */
static void take_answer(struct process *p, struct troupe_bytes json)
{
    struct json_text t = {.arena = &p->run->node->w->processes->event};
    struct script_answer answer;
    uint64_t number = script_parse_answer(json, &answer);
    answer.reply = answer.ok ? script_decode(t.arena, answer.reply) : troupe_bytes(NULL, 0);
    for (struct list *l = p->asking.next; l != &p->asking; l = l->next) {
        struct parcel *invocation = LIST_ENTRY(l, struct parcel, link);
        if (invocation->number == number) {
            json_text_put(&t, (const char *)invocation->frame->bytes, invocation->frame->len);
            if (invocation->reads)
                json_text_put(&t, (const char *)json.data, json.len);
            run_invocation(p, troupe_bytes(t.data, t.len), invocation->reads ? NULL : &answer);
            parcel_free(invocation);
            return;
        }
    }
}

static bool mentions(struct troupe_bytes text, const char *words)
{
    return text.len > 0 && memmem(text.data, text.len, words, strlen(words)) != NULL;
}

bool processes_retry_outdated(const struct run *run)
{
    struct world *w = run->node->w;
    struct release started = {.version = run->meter_version, .member_version = UINT32_MAX};
    if (!mentions(troupe_bytes_of(run->fx.failure), "has state version") ||
        !releases_is_outdated(w, &started))
        return false;
    world_at(w, w->now_ns + RESTART_MS * WORLD_MS, node_start_again, run->node);
    return true;
}

/* A node that wakes from a pause may read a `hello` from before the last change of a version. */
static void check_refusal(const struct process *p, struct troupe_bytes why)
{
    struct world *w = p->run->node->w;
    w->stats.releases_refused += p->hides_data;
    if (p->hides_data || (mentions(why, "cannot be compared") && !w->no_faults))
        return;
    if (!mentions(why, "has state version") || !releases_is_outdated(w, &p->release))
        world_fail(w, "%s refuses a worker: %.*s", p->run->node->client, (int)why.len,
                   (const char *)why.data);
}

/* `cancel` stops no answer, which the protocol allows: the node has to drop those answers. */
static void read_frame(struct process *p, struct troupe_bytes frame)
{
    struct world *w = p->run->node->w;
    struct troupe_bytes list, item;
    if ((p->tasks != NULL && task_script_read(p->tasks, frame)) ||
        (p->member_tasks != NULL && member_tasks_read(p->member_tasks, frame)))
        return;
    bool invocations = worker_frame_is(frame, "do", &list);
    if (invocations || worker_frame_is(frame, "answer", &list)) {
        struct json_scan s = json_scan(list);
        for (json_scan_enter(&s, '['); json_scan_next(&s, ']') && json_scan_value(&s, &item);) {
            if (!invocations)
                take_answer(p, item);
            else if (!p->declines)
                start_invocation(p, item);
        }
    } else if (worker_frame_is(frame, "declined", &list)) {
        p->declines = false;
    } else if (worker_frame_is(frame, "cancel", &list)) {
        note_cancels(p, list);
    } else if (worker_frame_is(frame, "ping", &list)) {
        say(p, WORKER_FRAME, troupe_bytes_of("{\"pong\":[]}"), 0);
    } else if (worker_frame_is(frame, "leave", &list)) {
        end_process(p,
                    world_while(w, LEAVE_MS_MAX * WORLD_MS)); /* perhaps before all is answered */
    } else if (worker_frame_is(frame, "refused", &list)) {
        check_refusal(p, list);
    } else if (p->hides_data && w->timeline == 0 && worker_frame_is(frame, "welcome", &list)) {
        world_fail(w, "%s accepts code that hides data", p->run->node->client);
    }
}

static void deliver(struct run *run, const struct worker_frame *f)
{
    struct world *w = run->node->w;
    struct process *p = w->processes->all;
    while (p->id != f->worker)
        p = p->next;
    world_note(w, f->worker * 31 + f->len);
    if (w->trace_all)
        world_trace(w, "%s to worker %" PRIu64 ": %.*s", run->node->client, p->id, (int)f->len,
                    (const char *)f->bytes);
    if (f->what == WORKER_END || f->what == WORKER_CLOSE)
        end_process(p, 0);
    else if (f->what == WORKER_HELP && count_processes(run) < PROCESSES_MAX)
        start_process(run, true, RESTART_MS * WORLD_MS);
    else if (f->what == WORKER_FRAME && process_is_running(p))
        read_frame(p, troupe_bytes(f->bytes, f->len));
}

void processes_send(struct run *run, struct worker_frame *frames)
{
    for (struct worker_frame *f = frames, *next; f != NULL; f = next) {
        next = f->next;
        if (run != NULL)
            deliver(run, f);
        free(f);
    }
}

/* ---- faults ---- */

enum fault {
    FAULT_KILL,
    FAULT_HANG,
    FAULT_RELOAD,
    FAULT_ABSENCE,
    FAULT_SLOW,
    FAULT_ERRING,
    FAULTS
};

/* Strikes one of the run's workers, or all of them. */
static void strike(struct run *run, enum fault fault)
{
    struct world *w = run->node->w;
    for (struct process *p = w->processes->all; p != NULL; p = p->next) {
        if (p->run != run || p->gone || p->leaves)
            continue;
        bool only_one = fault == FAULT_KILL || fault == FAULT_HANG;
        if (only_one && has_tasks(w) && world_chance(w, 500))
            continue; /* the newest process would always have the same role */
        w->stats.worker_faults++;
        p->hangs |= fault == FAULT_HANG;
        if (fault == FAULT_KILL || fault == FAULT_ABSENCE)
            end_process(p, 0);
        if (fault == FAULT_RELOAD && !p->extra) {
            p->leaves = p->extra = true;
            start_process(run, false, 0)->role = p->role;
            say(p, WORKER_LEAVE, troupe_bytes("", 0), RESTART_MS * WORLD_MS);
        }
        if (only_one)
            return;
    }
}

void processes_reload(struct run *run)
{
    strike(run, FAULT_RELOAD);
    if (group_is_on(run->node->w, GROUP_RELEASES))
        start_process(run, true, RESTART_MS * WORLD_MS)->hides_data = true;
}

static void something_happens(struct world *w, void *data)
{
    static const char *const names[FAULTS] = {"one is killed",     "one hangs",
                                              "they are reloaded", "they stay away",
                                              "they are slow",     "all workers make mistakes"};
    struct processes *ps = w->processes;
    if (w->quiet)
        return;
    world_at(w, w->now_ns + 1 + world_while(w, ps->fault_every_ms * WORLD_MS), something_happens,
             data);
    enum fault fault = (enum fault)dice_below(&w->dice, FAULTS);
    struct node *n = &w->nodes[dice_below(&w->dice, w->nodes_n)];
    if ((ps->fault_kinds >> fault & 1) == 0 || n->run == NULL)
        return;
    world_trace(w, "workers of %s: %s", n->client, names[fault]);
    uint64_t until_ns =
        w->now_ns +
        world_while(w, (fault == FAULT_ABSENCE ? ABSENT_MS_MAX : SPELL_MS_MAX) * WORLD_MS);
    if (fault == FAULT_ABSENCE)
        ps->absent_until_ns[n->index] = until_ns;
    if (fault == FAULT_SLOW) {
        ps->slow_until_ns[n->index] = until_ns;
    } else if (fault == FAULT_ERRING) {
        ps->erring_until_ns = until_ns;
        ps->erring_per_mille = 1 + (uint32_t)dice_below(&w->dice, 200);
    } else {
        strike(n->run, fault);
    }
    ps->has_erred = true;
}

/* ---- the scenario ---- */

void processes_open(struct world *w)
{
    if (!group_is_on(w, GROUP_WORKERS) && !has_tasks(w))
        return;
    struct processes *ps = w->processes = calloc(1, sizeof *ps);
    INVARIANT(ps != NULL);
    arena_init(&ps->scenario, 16 << 10, 0);
    arena_init(&ps->event, 64 << 10, 0);
    list_init(&ps->pending);
    for (size_t i = 0; i < NODES_MAX; i++)
        list_init(&ps->inboxes[i]);
    ps->hello = read_hello(w, &(struct release){0});
    ps->handler_ns = HANDLER_US_MAX * UINT64_C(1000) >> 2 * dice_below(&w->dice, 4);
    ps->fault_kinds = dice_throw(&w->dice);
    ps->fault_kinds |= dice_throw(&w->dice);
    ps->fault_every_ms = (uint64_t)FAULT_EVERY_MS_MIN << dice_below(&w->dice, 4);
    world_at(w, w->now_ns + 2 * WORLD_S, something_happens, NULL);
}

void processes_close(struct world *w)
{
    struct processes *ps = w->processes;
    if (ps == NULL)
        return;
    parcels_free(&ps->pending);
    for (size_t i = 0; i < NODES_MAX; i++)
        parcels_free(&ps->inboxes[i]);
    for (struct process *p = ps->all; p != NULL; p = p->next)
        parcels_free(&p->asking);
    arena_close(&ps->scenario);
    arena_close(&ps->event);
    free(ps);
}

/* ---- for clients and checks ---- */

struct rpc_request processes_encode_request(struct world *w, const struct rpc_request *rpc,
                                            struct arena *arena)
{
    struct rpc_request encoded = *rpc;
    if (!group_is_on(w, GROUP_WORKERS))
        return encoded;
    encoded.calls = arena_calloc(arena, rpc->calls_n, sizeof *rpc->calls);
    INVARIANT(encoded.calls != NULL);
    for (size_t i = 0; i < rpc->calls_n; i++) {
        struct rpc_call *call = &encoded.calls[i];
        *call = rpc->calls[i];
        if (in_worker(w, call->kind) != NULL && built_in_named(call->method) < 0)
            call->payload = script_encode(arena, call->payload);
    }
    return encoded;
}

/* Returns whether docs/reference/worker-protocol.md promises this error for one of the injected
 * faults. */
static bool is_workers_fault(const struct rpc_result *r)
{
    static const char *const causes[] = {SCRIPT_FAILURE, "no_such_kind", "an invalid result",
                                         "crashes its worker", "its start failed"};
    bool found = false;
    for (size_t i = 0; i < sizeof causes / sizeof causes[0]; i++)
        found |= mentions(r->message, causes[i]);
    return found && (r->status == TROUPE_INTERNAL || r->status == TROUPE_DATA_LOSS ||
                     r->status == TROUPE_FAILED_PRECONDITION);
}

void processes_decode_reply(struct world *w, const struct rpc_request *rpc, struct rpc_reply *reply,
                            struct arena *arena)
{
    for (size_t i = 0; w->processes != NULL && i < reply->results_n; i++) {
        const struct rpc_call *call = &rpc->calls[i];
        struct rpc_result *r = &reply->results[i];
        int built_in = built_in_named(call->method);
        if (in_worker(w, call->kind) == NULL)
            continue;
        if (r->status == TROUPE_OK && (built_in < 0 || built_in == METHOD_VIEW))
            r->payload = script_decode(arena, r->payload);
        /* A slate's `spoil` is meant to fail. */
        if (w->processes->has_erred && is_workers_fault(r) &&
            !troupe_bytes_equal(call->method, troupe_bytes_of("spoil")))
            r->status = TROUPE_UNAVAILABLE;
    }
}

struct troupe_bytes processes_decode(const struct world *w, struct troupe_bytes kind,
                                     struct troupe_bytes bytes)
{
    return in_worker(w, kind) == NULL ? bytes : script_decode(&w->processes->event, bytes);
}

struct troupe_bytes processes_encode_state(const struct world *w, struct troupe_bytes kind,
                                           struct troupe_bytes state, struct arena *arena)
{
    return in_worker(w, kind) == NULL ? state : script_encode_state(arena, state);
}

void processes_next_event(struct world *w)
{
    if (w->processes != NULL)
        arena_reset(&w->processes->event);
}
