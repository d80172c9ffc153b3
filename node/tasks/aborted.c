/* Attempts that were cancelled at their worker, but whose function may still be running.
 *
 * Neither a thread nor a promise can be interrupted, so such an attempt keeps its slot until the
 * worker sends `finish`. Only the end of the process stops a function that is stuck. The process is
 * replaced when tasks wait for the slot, or after a long time, and its other attempts finish first.
 *
 * A worker without `finishes` does not report the end, so its slots are free at once. */
#include <stdlib.h>

#include "node/tasks/attempt.h"

enum {
    REVIEW_MS = 250,
    STUCK_MS = 10000,           /* time for a function to end while tasks wait for its slot */
    STUCK_UNNEEDED_MS = 600000, /* the same while no task waits */
};

struct aborted {
    struct list link; /* in task_worker.aborted, oldest first */
    struct task_queue *queue;
    uint64_t number, since_ns;
    bool is_logged;
};

void aborted__add(const struct attempt *a)
{
    struct task_worker *tw = a->worker;
    protocol__notify(a, "cancel");
    struct aborted *x = tw->hello.finishes ? malloc(sizeof *x) : NULL;
    if (x == NULL)
        return;
    *x = (struct aborted){
        .queue = a->queue, .number = a->number, .since_ns = a->queue->es->fx->now.mono_ns};
    list_init(&x->link);
    list_push(&tw->aborted, &x->link);
    tw->aborted_n++;
    a->queue->aborted_n++;
}

static void release(struct task_worker *tw, struct aborted *x)
{
    tw->aborted_n--;
    x->queue->aborted_n--;
    x->queue->es->tasks->has_work = true;
    list_remove(&x->link);
    free(x);
}

void aborted__finish(struct task_worker *tw, uint64_t number)
{
    for (struct list *l = tw->aborted.next; l != &tw->aborted; l = l->next) {
        struct aborted *x = LIST_ENTRY(l, struct aborted, link);
        if (x->number == number) {
            release(tw, x);
            return;
        }
    }
}

void aborted__clear(struct task_worker *tw)
{
    struct list *node;
    while ((node = list_pop(&tw->aborted)) != NULL)
        release(tw, LIST_ENTRY(node, struct aborted, link));
}

/* ---- functions that do not end ---- */

static bool has_lasted(const struct aborted *x, uint64_t ms)
{
    return x->queue->es->fx->now.mono_ns - x->since_ns >= ms * NS_PER_MS;
}

/* Returns the oldest attempt that justifies replacing the process, or NULL. */
static struct aborted *find_stuck(const struct entities *es, const struct task_worker *tw)
{
    bool is_full = tw->attempts_n + tw->aborted_n == tw->hello.slots && es->tasks->ready_n > 0;
    for (struct list *l = tw->aborted.next; l != &tw->aborted; l = l->next) {
        struct aborted *x = LIST_ENTRY(l, struct aborted, link);
        if (has_lasted(x, is_full || x->queue->ready_n > 0 ? STUCK_MS : STUCK_UNNEEDED_MS))
            return x;
    }
    return NULL;
}

static void send_exit(struct entities *es, struct task_worker *tw)
{
    struct json_text json = {.arena = &es->tasks->scratch};
    json_text_put_literal(&json, "{\"exit\":[");
    for (struct list *l = tw->aborted.next; l != &tw->aborted; l = l->next) {
        json_text_put_literal(&json, l == tw->aborted.next ? "" : ",");
        json_text_put_uint(&json, LIST_ENTRY(l, struct aborted, link)->number);
    }
    json_text_put_literal(&json, "]}");
    tw->must_exit = !json.is_full;
    if (tw->must_exit)
        task_worker_send(es->workers, tw, troupe_bytes(json.data, json.len));
    arena_reset(json.arena);
}

/* An external worker has no successor until it exits. To keep other tasks running, it takes new
 * attempts for a long time, and exits as soon as it has none. */
static void replace(struct entities *es, struct task_worker *tw, struct aborted *stuck)
{
    if (!stuck->is_logged)
        log_add(es->fx, RUNTIME_WARN, "an aborted task does not stop; replacing its process",
                "task", stuck->queue->name, NULL);
    stuck->is_logged = true;
    if (tw->is_own)
        task_worker_replace(es->workers, tw);
    else
        tw->is_drained = tw->attempts_n == 0 || has_lasted(stuck, STUCK_UNNEEDED_MS);
    if (tw->attempts_n == 0 && task_worker_is_leaving(tw))
        send_exit(es, tw);
}

void aborted__review(struct entities *es)
{
    const struct list *all = &es->workers->task_workers;
    if (es->fx->now.mono_ns < es->tasks->review_ns)
        return;
    es->tasks->review_ns = es->fx->now.mono_ns + REVIEW_MS * NS_PER_MS;
    for (struct list *l = all->next; l != all; l = l->next) {
        struct task_worker *tw = LIST_ENTRY(l, struct task_worker, link);
        if (tw->must_exit || task_worker_is_debugged(tw))
            continue;
        struct aborted *stuck = find_stuck(es, tw);
        if (stuck != NULL)
            replace(es, tw, stuck);
        else
            tw->is_drained = false;
    }
}
