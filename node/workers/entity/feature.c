/* Connects workers to the core: see node/entities/features.h. */
#include "node/workers/entity/entries.h"
#include "node/workers/entity/errand.h"

static int init(struct entities *es)
{
    size_t bytes = sizeof *es->errands + es->self->config.partitions * sizeof(uint64_t);
    es->errands = arena_calloc(es->self->arena, 1, bytes);
    if (es->errands == NULL)
        return TROUPE_ENOMEM;
    list_init(&es->errands->queue);
    list_init(&es->errands->questions);
    es->workers->owner = (struct errand_owner){
        .owner = es,
        .write = errands__write,
        .answered = errands__answered,
        .declined = errands__declined,
        .failed = errands__failed,
        .says = errands__says,
        .asks = errands__asks,
        .reads = errands__reads,
        .declares = errands__declares,
        .code_changed = errands__code_changed,
    };
    return workers_init(es->workers);
}

static void send_errands(struct entities *es)
{
    if (es->self->config.programs_n == 0 && list_is_empty(&es->workers->task_workers))
        return;
    errands__flush(es);
    workers_flush(es->workers);
}

static uint64_t next_ns(const struct entities *es)
{
    return workers_next_ns(es->workers);
}

static bool has_work(const struct entities *es)
{
    return !list_is_empty(&es->errands->queue) || errands__have_questions(es);
}

static void gained(struct entities *es, uint32_t pid)
{
    es->errands->again_until_ms[pid] = es->fx->now.wall_ms;
}

static void forget(struct entities *es, struct entity *e)
{
    announced__forget(e);
}

const struct feature workers_feature = {
    .init = init,
    .detach = errands__close_questions, /* they may wait in mailboxes */
    .resume_work = errands__send_questions,
    .before_saves = send_errands,
    .next_ns = next_ns,
    .has_work = has_work,
    .gained = gained,
    .forget = forget,
};
