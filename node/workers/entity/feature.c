/* Connects workers to the core: see node/entities/features.h. */
#include "node/workers/entity/entries.h"
#include "node/workers/entity/invocation.h"

static int init(struct entities *es)
{
    size_t bytes = sizeof *es->invocations + es->self->config.partitions * sizeof(uint64_t);
    es->invocations = arena_calloc(es->self->arena, 1, bytes);
    if (es->invocations == NULL)
        return TROUPE_ENOMEM;
    list_init(&es->invocations->queue);
    list_init(&es->invocations->questions);
    es->workers->owner = (struct invocation_owner){
        .owner = es,
        .write = invocations__write,
        .answered = invocations__answered,
        .declined = invocations__declined,
        .failed = invocations__failed,
        .says = invocations__says,
        .asks = invocations__asks,
        .reads = invocations__reads,
        .declares = invocations__declares,
        .code_changed = invocations__code_changed,
    };
    return workers_init(es->workers);
}

static void send_invocations(struct entities *es)
{
    if (es->self->config.programs_n == 0 && list_is_empty(&es->workers->task_workers))
        return;
    invocations__flush(es);
    workers_flush(es->workers);
}

static uint64_t next_ns(const struct entities *es)
{
    return workers_next_ns(es->workers);
}

static bool has_work(const struct entities *es)
{
    return !list_is_empty(&es->invocations->queue) || invocations__have_questions(es);
}

static void gained(struct entities *es, uint32_t partition_id)
{
    es->invocations->again_until_ms[partition_id] = es->fx->now.wall_ms;
}

static void forget(struct entities *es, struct entity *e)
{
    announced__forget(e);
}

const struct feature workers_feature = {
    .init = init,
    .detach = invocations__close_questions, /* they may wait in mailboxes */
    .resume_work = invocations__send_questions,
    .before_saves = send_invocations,
    .next_ns = next_ns,
    .has_work = has_work,
    .gained = gained,
    .forget = forget,
};
