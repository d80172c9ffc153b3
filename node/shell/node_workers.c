/* Between the core and the workers of the node. */
#include "node/shell/log/log.h"
#include "node/shell/node_impl.h"

enum node_exit node__open_workers(struct node *n)
{
    char errmsg[WORKER_POOL_ERRMSG_BYTES];
    const struct config *c = n->config;
    n->workers_options = (struct worker_pool_options){
        .commands = c->worker,
        .copies = (uint32_t)c->worker_copies,
        .listen = c->worker_listen,
        .kinds = c->worker_kinds,
        .wait_ms = c->worker_wait_ms,
    };
    n->figures.outside.programs_n = config_worker_programs(c);
    n->figures.outside.copies = (uint32_t)c->worker_copies;
    int rc;
    do {
        rc = worker_pool_open(&n->workers, &n->workers_options, errmsg);
    } while (rc == TROUPE_EBUSY && node__may_become_free(n, c->worker_listen));
    if (rc != 0) {
        log_line(LOG_LEVEL_ERROR, "cannot start workers", "why", errmsg, NULL);
        return rc == TROUPE_EBUSY ? NODE_EXIT_ADDRESS : NODE_EXIT_WORKERS;
    }
    rc = n->workers == NULL ? 0 : worker_pool_wait(n->workers, node__is_told_to_stop, errmsg);
    if (rc == 0)
        return NODE_EXIT_OK;
    if (rc != TROUPE_ECLOSED)
        log_line(LOG_LEVEL_ERROR,
                 rc == TROUPE_EINVAL
                     ? "a worker declared invalid kinds; the node is exiting"
                     : "workers did not start within worker-wait; the node is exiting",
                 "why", errmsg, NULL);
    return rc == TROUPE_EINVAL ? NODE_EXIT_KINDS : NODE_EXIT_WORKERS;
}

static void on_frames(void *data, struct worker_frame *frames)
{
    struct node *n = data;
    core_push_workers(&n->core, frames);
    core_run(&n->core);
}

void node__start_workers(struct node *n)
{
    worker_pool_start(n->workers, on_frames, n);
}

void node__to_workers(void *data, struct worker_frame *frames)
{
    worker_pool_take(((struct node *)data)->workers, frames);
}
