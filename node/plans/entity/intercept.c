/* The messages of the durable-send protocol that no handler gets: duplicates, replies, and the
 * notice that a receipt can be dropped. See planning.h. */
#include "node/plans/entity/planning.h"
#include "node/workers/entity/invocation.h"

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
               !invocations__may_tell(es, e, &g.info, g.origin)) {
        invocations__keep(es, e, m);
        return true;
    } else if (sending__answered(es, e, letter_of(m), &g)) {
        handler__info(es, e, &g.info, g.origin, input);
    }
    letter_free(letter_of(m));
    return true;
}

/* ---- ahead of the mailbox ---- */

/* Returns the place behind the message that may be at a worker, and behind earlier replies. */
static struct list *place_ahead(const struct entities *es, struct entity *e)
{
    struct list *at = invocations__first_unsent(es, e);
    if (at == e->mailbox.next && at != &e->mailbox)
        at = at->next;
    while (at != &e->mailbox && LIST_ENTRY(at, struct message, link)->type == MESSAGE_REPLY)
        at = at->next;
    return at;
}

/* The sender's callback needs a turn, and its recipient gets nothing more until then. */
static void queue_ahead(struct entities *es, struct entity *e, struct message *m)
{
    struct list *at = place_ahead(es, e);
    if (!mailbox__push(es, e, m))
        return;
    if (at != &e->mailbox)
        mailbox__move_before(m, at);
    if (!runqueue__wait(es, e))
        mailbox__return(es, e);
}

bool planning__take_notice(struct entities *es, struct entity *e, struct message *m)
{
    struct given_up g;
    if (m->type != MESSAGE_REPLY && m->type != MESSAGE_CAST)
        return false;
    unsigned stops = entity__stops(es, e, INPUT_NOTICE);
    if (stops == WAIT_LOCK && entity__plans(e) != NULL)
        list_push(&e->extra->planning->notices, &m->link);
    else if (stops != 0)
        return false;
    else if (m->type == MESSAGE_REPLY && sending__gives_up(es, e, letter_of(m), &g))
        queue_ahead(es, e, m);
    else
        planning__intercept(es, e, m, INPUT_NOTICE);
    return true;
}

void planning__unlocked(struct entities *es, struct entity *e)
{
    struct list notices;
    if (entity__plans(e) == NULL)
        return;
    list_init(&notices);
    list_splice(&notices, &e->extra->planning->notices);
    for (struct list *l; (l = list_pop(&notices)) != NULL;) {
        struct message *m = LIST_ENTRY(l, struct message, link);
        if (!planning__take_notice(es, e, m))
            calls_post(es->calls, m);
    }
}
