/* Records the outcome of a reload for each worker, and reloads external workers.
 *
 * The node cannot start an external worker. It sends `reload` to those whose hello offers that.
 * Such a worker starts its own successor, and answers `reloaded` when the node has welcomed the
 * successor or the attempt has failed. A worker that disconnects or stays silent has failed, too.
 *
 * `outcomes` has one entry for each copy of each command, followed by the external workers, and
 * then by the task processes that the new code turns out to need. Only the pool's thread writes it.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "node/shell/log/log.h"
#include "node/shell/workers/pool_impl.h"
#include "proto/json/scan.h"

enum { ANSWER_MS = 5000 /* beyond worker-wait, after which a worker gives up by itself */ };

/* Copies as many whole characters as fit. */
static void copy_text(char *to, size_t size, struct troupe_bytes text)
{
    size_t len = text.len < size ? text.len : size - 1;
    while (len > 0 && len < text.len && (text.data[len] & 0xC0) == 0x80)
        len--;
    if (len > 0)
        memcpy(to, text.data, len);
    to[len] = '\0';
}

/* Reads a JSON string. Returns false if the next value is not one. */
static bool read_text(struct json_scan *s, char *to, size_t size)
{
    struct arena arena;
    struct troupe_bytes text;
    arena_init(&arena, 0, 0);
    bool is_text = json_scan_string(s, &arena, &text);
    if (is_text)
        copy_text(to, size, text);
    arena_close(&arena);
    return is_text;
}

void pool__settle(struct worker_pool *p, struct outside_worker **outcome, const char *why)
{
    struct outside_worker *w = *outcome;
    if (w == NULL)
        return;
    *outcome = NULL;
    atomic_store(&p->hands_over, true);
    pthread_mutex_lock(&p->lock);
    w->state = why == NULL ? RELOAD_DONE : RELOAD_FAILED;
    copy_text(w->why, sizeof w->why, troupe_bytes_of(why == NULL ? "" : why));
    pthread_mutex_unlock(&p->lock);
    p->changed = true;
}

void pool__note_refusal(struct pool_process *process, struct troupe_bytes text)
{
    struct json_scan s = json_scan(text);
    read_text(&s, process->fault, sizeof process->fault);
}

/* Adds a pending outcome; under the lock. */
static struct outside_worker *add_outcome(struct worker_pool *p)
{
    p->outcomes[p->outcomes_n] = (struct outside_worker){.state = RELOAD_PENDING};
    return &p->outcomes[p->outcomes_n++];
}

void pool__await_tasks(struct worker_pool *p, const struct pool_child *child)
{
    struct pool_child *tasks = child->tasks;
    if (child->outcome == NULL || tasks == NULL || tasks->is_disabled)
        return;
    pthread_mutex_lock(&p->lock);
    tasks->outcome = add_outcome(p);
    pthread_mutex_unlock(&p->lock);
    if (tasks->now != NULL && tasks->now->welcome_ms != 0) /* started for another copy */
        pool__settle(p, &tasks->outcome, NULL);
}

void pool__read_hello(struct pool_conn *c, struct troupe_bytes hello)
{
    struct json_scan s = json_scan(hello);
    struct troupe_bytes name, value;
    c->runs_tasks = worker_hello_is_for_tasks(hello);
    if (!json_scan_enter(&s, '{'))
        return;
    while (json_scan_next(&s, '}') && json_scan_name(&s, &name) && json_scan_value(&s, &value)) {
        struct json_scan member = json_scan(value);
        if (troupe_bytes_equal(name, troupe_bytes_of("program")))
            read_text(&member, c->program, sizeof c->program);
        else if (troupe_bytes_equal(name, troupe_bytes_of("reloads")))
            c->reloads = troupe_bytes_equal(value, troupe_bytes_of("true"));
        else if (troupe_bytes_equal(name, troupe_bytes_of("has_tasks")))
            c->has_tasks = troupe_bytes_equal(value, troupe_bytes_of("true"));
        else if (troupe_bytes_equal(name, troupe_bytes_of("spare")) ||
                 troupe_bytes_equal(name, troupe_bytes_of("supervised")))
            c->is_supervised |= troupe_bytes_equal(value, troupe_bytes_of("true"));
        else if (troupe_bytes_equal(name, troupe_bytes_of("code")))
            c->code_hash = worker_hash(0, value);
        else if (troupe_bytes_equal(name, troupe_bytes_of("changed_ms")))
            json_scan_uint(&member, &c->changed_ms);
    }
}

/* ---- external workers ---- */

void pool__hear_reloaded(struct pool_conn *c, struct troupe_bytes text)
{
    char why[RELOAD_WHY_BYTES] = "its `reloaded` message is malformed";
    struct json_scan s = json_scan(text);
    c->is_replaced = json_scan_enter(&s, '[') && !json_scan_next(&s, ']') && !s.failed;
    if (c->is_replaced) {
        log_line(LOG_LEVEL_INFO, "an external worker was reloaded", "program", c->program, NULL);
        struct worker_frame *frame = worker_frame_new(c->id, WORKER_LEAVE, troupe_bytes(NULL, 0));
        if (frame != NULL)
            pool__tell_core(c->pool, frame);
    } else {
        read_text(&s, why, sizeof why);
        log_line(LOG_LEVEL_ERROR, "an external worker failed to reload and keeps its code",
                 "program", c->program, "why", why, NULL);
    }
    pool__settle(c->pool, &c->outcome, c->is_replaced ? NULL : why);
}

/* Returns whether this is the task connection of a worker that reloads by its other connection. */
static bool is_second_connection(const struct pool_conn *c)
{
    if (!c->runs_tasks || c->reloads)
        return false;
    for (struct list *l = c->pool->conns.next; l != &c->pool->conns; l = l->next) {
        const struct pool_conn *other = LIST_ENTRY(l, struct pool_conn, link);
        if (other->process == NULL && other->has_tasks && strcmp(other->program, c->program) == 0)
            return true;
    }
    return false;
}

/* Gives each external worker an outcome; under the lock. */
static void list_external(struct worker_pool *p)
{
    for (struct list *l = p->conns.next; l != &p->conns; l = l->next) {
        struct pool_conn *c = LIST_ENTRY(l, struct pool_conn, link);
        if (c->process != NULL || !c->welcome || c->closes || c->is_replaced || c->is_supervised ||
            is_second_connection(c))
            continue;
        struct outside_worker *w = &p->outcomes[p->outcomes_n++];
        *w = (struct outside_worker){.external = true,
                                     .state = c->reloads ? RELOAD_PENDING : RELOAD_UNSUPPORTED};
        memcpy(w->program, c->program, sizeof w->program);
        c->outcome = c->reloads ? w : NULL;
    }
}

static void ask_external(struct worker_pool *p)
{
    char text[48];
    snprintf(text, sizeof text, "{\"reload\":[%" PRIu64 "]}", p->options->wait_ms);
    p->reload_ms = pool__now(p) + p->options->wait_ms + ANSWER_MS;
    for (struct list *l = p->conns.next, *next; l != &p->conns; l = next) {
        struct pool_conn *c = LIST_ENTRY(l, struct pool_conn, link);
        next = l->next;
        if (c->outcome == NULL)
            continue;
        struct worker_frame *frame = worker_frame_new(c->id, WORKER_FRAME, troupe_bytes_of(text));
        if (frame != NULL)
            pool__send(p, frame);
        else
            pool__settle(p, &c->outcome, "the node is out of memory");
    }
}

/* ---- a whole reload ---- */

static void begin(struct worker_pool *p, uint32_t number)
{
    pthread_mutex_lock(&p->lock);
    p->reloads_begun = number;
    p->outcomes_n = 0;
    for (size_t i = 0; i < p->children_n; i++)
        p->children[i].outcome = p->children[i].follows_kinds ? NULL : add_outcome(p);
    list_external(p);
    pthread_mutex_unlock(&p->lock);
    ask_external(p);
    pool__renew(p);
}

uint64_t pool__look_at_reload(struct worker_pool *p, uint64_t now_ms)
{
    for (struct list *l = p->conns.next; l != &p->conns; l = l->next) {
        struct pool_conn *c = LIST_ENTRY(l, struct pool_conn, link);
        if (c->outcome != NULL && now_ms < p->reload_ms)
            return p->reload_ms; /* the next reload has to ask this worker's successor */
        pool__settle(p, &c->outcome, "the external worker did not answer within worker-wait");
    }
    uint32_t wanted = atomic_load(&p->reloads_wanted);
    if (wanted != p->reloads_begun && !p->leaving)
        begin(p, wanted);
    return UINT64_MAX;
}

bool worker_pool_last_reload(void *pool, struct arena *arena, struct outside_reload *reload)
{
    struct worker_pool *p = pool;
    pthread_mutex_lock(&p->lock);
    *reload = (struct outside_reload){
        .wanted = atomic_load(&p->reloads_wanted),
        .begun = p->reloads_begun,
        .workers = arena_calloc(arena, p->outcomes_n + 1, sizeof *p->outcomes),
        .workers_n = p->outcomes_n,
    };
    for (size_t i = 0; reload->workers != NULL && i < p->outcomes_n; i++) {
        reload->workers[i] = p->outcomes[i];
        if (p->outcomes[i].state == RELOAD_DONE && atomic_load(&p->hands_over))
            reload->workers[i].state = RELOAD_PENDING; /* a call could still reach the old code */
    }
    pthread_mutex_unlock(&p->lock);
    return reload->workers != NULL;
}
