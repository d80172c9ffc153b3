/* $node's methods `reload` and `last_reload`. The driver does the work, and knows the outcome. */
#include "common/base/utf8.h"
#include "node/ops/ops_impl.h"

static const char *const states[] = {
    [RELOAD_PENDING] = "pending",
    [RELOAD_DONE] = "done",
    [RELOAD_FAILED] = "failed",
    [RELOAD_UNSUPPORTED] = "unsupported",
};

/* Returns how many connected workers the node itself will replace. Workers that are still leaving
 * after the previous reload do not count. */
static uint32_t count_own_workers(const struct ops *ops)
{
    const struct outside *outside = ops->self->config.outside;
    uint32_t all = 0;
    for (size_t i = 0; outside != NULL && i < outside->programs_n; i++) {
        uint32_t n = ops->entities->workers->programs[i].workers_n;
        all += n < outside->copies ? n : outside->copies;
    }
    return all;
}

static bool has_pool(const struct ops *ops)
{
    return ops->self->config.outside != NULL && ops->self->config.outside->pool != NULL;
}

/* Returns false if memory runs out. */
static bool read_last(const struct ops *ops, struct arena *arena, struct outside_reload *last)
{
    const struct outside *outside = ops->self->config.outside;
    *last = (struct outside_reload){0};
    return !has_pool(ops) || outside->last_reload(outside->pool, arena, last);
}

/* Makes a worker's output or a file's line valid UTF-8, in place. */
static char *mend(char *text)
{
    if (utf8_is_valid(troupe_bytes_of(text)))
        return text;
    for (char *c = text; *c != '\0'; c++) {
        if ((unsigned char)*c >= 0x80)
            *c = '?';
    }
    return text;
}

static void let_go(struct message *m)
{
    m->waiter = NULL;
}

static const struct waiter waiter = {.let_go = let_go, .what = KEPT_FOR_RELOAD};

static void answer(struct ops *ops, struct message *m, const struct node_reload *reload,
                   const char *rejected)
{
    struct arena *arena = m->request->arena;
    Troupe__Rpc__Reload out = TROUPE__RPC__RELOAD__INIT;
    char *why = arena_printf(arena, "%s", rejected);
    out.node = pack_text(ops->self->config.name);
    out.workers = reload->workers;
    out.number = reload->number;
    out.rejected = why == NULL ? NULL : mend(why);
    request_finish_packed(ops->calls, m,
                          why == NULL ? troupe_bytes(NULL, 0) : pack_message(arena, &out.base));
}

void ops__reload(struct ops *ops, struct message *m)
{
    const struct outside *outside = ops->self->config.outside;
    struct node_reload *wanted = &ops->reload_wanted;
    struct outside_reload last;
    wanted->workers = count_own_workers(ops);
    if (has_pool(ops) && read_last(ops, m->request->arena, &last))
        wanted->number = last.wanted + 1;
    ops->reloads = true;
    log_add(ops->fx, RUNTIME_INFO, "an operator requested a reload", NULL);
    if (outside == NULL || !outside->reports_reloads) {
        answer(ops, m, wanted, "");
        return;
    }
    m->waiter = &waiter;
    list_push(&wanted->calls, &m->link);
}

/* Starts one reload at a time, so that no call gets the outcome of files read before it came. */
bool ops_take_reload(struct ops *ops)
{
    struct node_reload *wanted = &ops->reload_wanted, *told = &ops->reload_told;
    if (!ops->reloads || !list_is_empty(&told->calls))
        return false;
    ops->reloads = false;
    told->workers = wanted->workers;
    told->number = wanted->number;
    list_splice(&told->calls, &wanted->calls);
    return true;
}

void ops_reloaded(struct ops *ops, const char *rejected)
{
    while (!list_is_empty(&ops->reload_told.calls)) {
        struct message *m = LIST_ENTRY(ops->reload_told.calls.next, struct message, link);
        message_unlink(ops->calls, m);
        answer(ops, m, &ops->reload_told, rejected);
    }
}

static struct troupe_bytes pack_last(const struct ops *ops, struct arena *arena)
{
    Troupe__Rpc__LastReload out = TROUPE__RPC__LAST_RELOAD__INIT;
    struct outside_reload last;
    if (!read_last(ops, arena, &last))
        return troupe_bytes(NULL, 0);
    Troupe__Rpc__WorkerReload *all = arena_calloc(arena, last.workers_n + 1, sizeof *all);
    out.workers = arena_calloc(arena, last.workers_n + 1, sizeof(void *));
    if (all == NULL || out.workers == NULL)
        return troupe_bytes(NULL, 0);
    out.node = pack_text(ops->self->config.name);
    out.number = last.begun;
    out.requested = last.wanted;
    for (size_t i = 0; i < last.workers_n; i++) {
        struct outside_worker *w = &last.workers[i];
        troupe__rpc__worker_reload__init(&all[i]);
        all[i].external = w->external;
        all[i].program = mend(w->program);
        all[i].state = pack_text(states[w->state]);
        all[i].why = mend(w->why);
        out.workers[out.n_workers++] = &all[i];
    }
    return pack_message(arena, &out.base);
}

void ops__last_reload(struct ops *ops, struct message *m)
{
    ops__changed(ops); /* a status that follows has to show the new code */
    request_finish_packed(ops->calls, m, pack_last(ops, m->request->arena));
}
