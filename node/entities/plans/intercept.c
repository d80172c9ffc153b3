/* The messages of the durable-send protocol that no handler gets: duplicates, replies, and the
 * notice that a receipt can be dropped. See planning.h. */
#include "node/entities/plans/planning.h"

static bool answer_duplicate(struct entities *es, struct entity *e, struct message *m,
                             enum entity_input input)
{
    struct troupe_ctx ctx;
    INVARIANT(entity__admits(es, e, input));
    context__open(&ctx, es, e, m);
    if (!receiving__knows(&ctx)) {
        context__close(&ctx);
        return false;
    }
    breaker__not_tried(es, e);
    handler__conclude(&ctx, TROUPE_UNCHANGED);
    return true;
}

bool planning__intercept(struct entities *es, struct entity *e, struct message *m,
                         enum entity_input input)
{
    struct given_up g;
    if (m->type == MESSAGE_REQUEST || m->type == MESSAGE_CALL)
        return answer_duplicate(es, e, m, input);
    if (m->type == MESSAGE_CAST) {
        receiving__settled(es, e, letter_of(m));
    } else if (sending__gives_up(es, e, letter_of(m), &g) &&
               !errands__may_tell(es, e, &g.info, g.behalf)) {
        errands__keep(es, e, m);
        return true;
    } else if (sending__answered(es, e, letter_of(m), &g)) {
        handler__info(es, e, &g.info, g.behalf, input);
    }
    letter_free(letter_of(m));
    return true;
}
