/* Users who watch a project. They assemble the output of its tasks from `$task` events and
 * `$output`, as the SDKs do, and check the result. A watcher moves on when its project gets no more
 * calls and shows no task. */
#include "tools/sim/tasks/tasks_impl.h"
#include "topic.pb-c.h"

enum { TIMEOUT_MS = 2000, SLACK_MS = 500, RETRY_MS = 300, THINK_MS_MAX = 200 };

struct shown_task {
    struct shown_task *next;
    const struct known_task *task;
    uint64_t attempt, items[PROJECT_ITEMS_MAX], items_n;
    bool open;  /* a page would show the task */
    bool done;  /* the event of `done` has arrived */
    bool ended; /* `ended` has arrived for this attempt */
};

struct task_watcher {
    struct world *w;
    uint32_t index, node;
    struct project *project;
    struct shown_task *shown;
    uint64_t ticket, next_ns;
    bool must_read;
    char token[48];
};

/* ---- output ---- */

/* Returns NULL if the task was never committed. */
static struct shown_task *find(struct task_watcher *v, struct troupe_bytes key)
{
    const struct known_task *task = model__task(v->project, sim_json_tag(key), "a watcher");
    struct shown_task *s = v->shown;
    while (s != NULL && s->task != task)
        s = s->next;
    if (s == NULL && task != NULL) {
        s = projects__alloc(v->w, sizeof *s);
        *s = (struct shown_task){.next = v->shown, .task = task};
        v->shown = s;
    }
    return s;
}

static void append(const struct task_watcher *v, struct shown_task *s, uint64_t from,
                   struct troupe_bytes items)
{
    struct troupe_bytes item;
    while (s->items_n < PROJECT_ITEMS_MAX &&
           (item = sim_json_element(items, s->items_n - from)).len > 0) {
        s->items[s->items_n++] = sim_json_number(item);
        v->w->stats.task_items++;
    }
    /* A grant that shares the commit of a delete is never stored, and has only earlier items. */
    bool is_unstored_grant =
        s->task->row != v->project->rows_n && !model__has_attempt(s->task, s->attempt);
    for (uint64_t i = 0; i < s->items_n; i++)
        model__check_item(s->task, s->attempt - is_unstored_grant, i, s->items[i], "a watcher");
}

static void apply(struct task_watcher *v, struct troupe_bytes update)
{
    struct shown_task *s = find(v, sim_json_string(update, "key"));
    uint64_t attempt = sim_json_number(sim_json_member(update, "attempt"));
    uint64_t from = sim_json_number(sim_json_member(update, "from"));
    struct troupe_bytes items = sim_json_member(update, "items");
    bool ends = sim_json_member(update, "ended").len > 0;
    if (s == NULL || attempt < s->attempt)
        return;
    const struct known_task *t = s->task;
    if ((s->ended && (attempt == s->attempt || !t->was_parked)) || (s->done && !ends))
        model__fail(v->project, t->tag, "a watcher gets output after the task's end");
    bool is_stored = t->row == v->project->rows_n; /* a delete can share the commit of a grant */
    if (is_stored) {
        model__attempt(t, attempt, "a watcher");
        if (ends && !t->was_parked)
            model__fail(v->project, t->tag, "a watcher sees the task's end before its commit");
    }
    /* `from` is the checkpoint only in the event of a grant, which may have been missed. */
    bool is_grant = !ends && sim_json_element(items, 0).len == 0;
    if (attempt > s->attempt + is_grant)
        s->items_n = 0;
    else if (attempt > s->attempt && from < s->items_n)
        s->items_n = from;
    s->attempt = attempt;
    s->ended = ends;
    s->open = !ends;
    if (from > s->items_n)
        v->must_read = true;
    else if (is_stored || sim_json_element(items, 0).len > 0)
        append(v, s, from, items);
}

static void take_output(struct task_watcher *v, struct troupe_bytes reply)
{
    struct troupe_bytes tasks = sim_json_member(reply, "tasks"), update;
    v->must_read = false;
    for (struct shown_task *s = v->shown; s != NULL; s = s->next)
        s->open = false;
    for (size_t i = 0; (update = sim_json_element(tasks, i)).len > 0; i++)
        apply(v, update);
}

static void take_event(struct task_watcher *v, struct troupe_bytes event)
{
    struct troupe_bytes update = sim_json_member(event, "$task");
    struct shown_task *s = update.len > 0 ? NULL : find(v, sim_json_string(event, "done"));
    if (v->w->trace_all)
        world_trace(v->w, "watcher %u of project/%s gets %.*s", v->index, v->project->id.text,
                    (int)event.len, (const char *)event.data);
    if (update.len > 0)
        apply(v, update);
    if (s == NULL)
        return;
    if (s->done || s->ended)
        model__fail(v->project, s->task->tag, "a watcher sees `done` twice, or after `ended`");
    s->done = true;
}

static void take_news(struct task_watcher *v, struct troupe_bytes bytes)
{
    Troupe__Rpc__PollReply *reply = troupe__rpc__poll_reply__unpack(NULL, bytes.len, bytes.data);
    INVARIANT(reply != NULL);
    if (reply->n_news > 0) {
        const Troupe__Rpc__News *news = reply->news[0];
        v->must_read = news->resync || v->token[0] == '\0';
        snprintf(v->token, sizeof v->token, "%s", news->token);
        for (size_t i = 0; i < news->n_events; i++)
            take_event(v,
                       troupe_bytes(news->events[i]->payload.data, news->events[i]->payload.len));
    }
    troupe__rpc__poll_reply__free_unpacked(reply, NULL);
}

/* ---- calls ---- */

static void call_next(struct world *w, void *data);

static void wait_ms(struct task_watcher *v, uint32_t ms)
{
    v->ticket++;
    v->next_ns = v->w->now_ns + 1 + ms * WORLD_MS;
    world_at(v->w, v->next_ns, call_next, v);
}

static void answered(void *data, uint64_t ticket, const struct rpc_reply *reply, uint64_t sent_ns)
{
    struct task_watcher *v = data;
    const struct rpc_result *r = &reply->results[0];
    (void)sent_ns;
    if (ticket != v->ticket)
        return;
    if (r->status != TROUPE_OK) {
        wait_ms(v, RETRY_MS);
        return;
    }
    if (v->must_read)
        take_output(v, r->payload);
    else
        take_news(v, r->payload);
    wait_ms(v, v->index == 0 ? 0 : projects__draw(v->w, THINK_MS_MAX));
}

static bool shows_a_task(const struct task_watcher *v)
{
    bool open = false;
    for (const struct shown_task *s = v->shown; s != NULL; s = s->next)
        open |= s->open;
    return open;
}

static void choose_project(struct task_watcher *v)
{
    struct project *active = v->w->projects->active[v->index];
    if (v->project == active || v->w->ledgers_rest || shows_a_task(v))
        return;
    v->project = active;
    v->shown = NULL;
    v->must_read = false;
    v->token[0] = '\0';
    active->watched |= 1U << v->index;
}

static void call_next(struct world *w, void *data)
{
    struct task_watcher *v = data;
    char topic[64], user = (char)('a' + v->index);
    uint8_t packed[256];
    if (v->next_ns != w->now_ns)
        return;
    choose_project(v);
    if (w->nodes[v->node].run == NULL || (!w->quiet && projects__draw(w, 10) == 0))
        v->node = projects__draw(w, w->nodes_n - 1);
    Troupe__Rpc__Watch watch = TROUPE__RPC__WATCH__INIT, *watches[] = {&watch};
    Troupe__Rpc__PollRequest poll = TROUPE__RPC__POLL_REQUEST__INIT;
    snprintf(topic, sizeof topic, "project:%s", v->project->id.text);
    watch.topic = topic;
    watch.token = v->token;
    poll.watches = watches;
    poll.n_watches = 1;
    struct rpc_call call = {.kind = v->project->key.kind,
                            .id = v->project->key.id,
                            .method = troupe_bytes_of("$output")};
    if (!v->must_read)
        call = (struct rpc_call){
            .kind = troupe_bytes_of("$topic"),
            .id = troupe_bytes_of("self"),
            .method = troupe_bytes_of("poll"),
            .payload = troupe_bytes(packed, troupe__rpc__poll_request__pack(&poll, packed))};
    struct rpc_request rpc = {.timeout_ms = TIMEOUT_MS,
                              .caller = troupe_bytes(&user, 1),
                              .proof = TROUPE_PROOF_TOKEN,
                              .calls = &call,
                              .calls_n = 1};
    wait_ms(v, TIMEOUT_MS + SLACK_MS);
    ports_ask(w, v->node, &rpc, answered, v, v->ticket);
}

void task_watchers__open(struct world *w)
{
    struct task_watcher *all = projects__alloc(w, PROJECT_WATCHERS * sizeof *all);
    w->projects->watchers = all;
    for (uint32_t i = 0; i < PROJECT_WATCHERS; i++) {
        all[i] = (struct task_watcher){.w = w, .index = i};
        choose_project(&all[i]);
        wait_ms(&all[i], RETRY_MS);
    }
}

const struct project *task_watchers__unsettled(const struct world *w, const char **why)
{
    for (uint32_t i = 0; i < PROJECT_WATCHERS; i++) {
        const struct task_watcher *v = &w->projects->watchers[i];
        *why = "a watcher still shows a task";
        /* A task whose start a failover has rolled back gets no `ended`. */
        if (shows_a_task(v) && !era_excuses(v->w, era_of(v->project->key.id)))
            return v->project;
        *why = "a watcher is not listed as present";
        if (v->project->present == 1U << i)
            continue;
        if (v->project->may_be_removed) /* a list alone must not undo a removal */
            projects__recreate(v->project);
        return v->project;
    }
    return NULL;
}
