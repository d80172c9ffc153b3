/* Handles the invocations that a worker answers or declines.
 *
 * A suspended node applies no results, because another node may own the entity. Answers that arrive
 * then are kept until the suspension ends, so that their handlers need not run again. To the owner,
 * such an invocation looks like one at a slow worker: it recalls the invocation if the entity is
 * lost. */
#include <stdlib.h>

#include "node/workers/results.h"
#include "node/workers/workers_impl.h"

static bool is_suspended(const struct workers *ws)
{
    return ws->self->phase == RUNTIME_SUSPENDED;
}

static void hand_over(struct workers *ws, struct invocation *r, struct invocation_answer *answer)
{
    r->again = false;
    r->single_n -= r->single_n > 0;
    if (r->single_n == 0)
        invocations__forgive(r);
    ws->owner.answered(ws->owner.owner, r, answer->results, answer->n);
}

/* ---- kept answers ---- */

/* Returns false if memory is short. */
static bool keep(struct workers *ws, struct invocation *r, const struct invocation_answer *answer)
{
    r->kept = worker_frame_new(0, WORKER_FRAME, answer->text);
    if (r->kept != NULL)
        list_push(&ws->kept, &r->link);
    return r->kept != NULL;
}

void answers__forget(struct invocation *r)
{
    list_remove(&r->link);
    free(r->kept);
    r->kept = NULL;
}

bool answers__are_due(const struct workers *ws)
{
    return !list_is_empty(&ws->kept) && !is_suspended(ws);
}

void answers__release(struct workers *ws)
{
    while (answers__are_due(ws)) {
        struct invocation *r = LIST_ENTRY(list_pop(&ws->kept), struct invocation, link);
        struct worker_frame *kept = r->kept;
        struct json_scan s = json_scan(troupe_bytes(kept->bytes, kept->len));
        struct invocation_answer *answer = invocation_answer_read(&s, &ws->arena);
        r->kept = NULL;
        if (answer != NULL) {
            hand_over(ws, r, answer);
        } else { /* out of memory */
            r->again = true;
            invocation_ask(ws, r);
        }
        free(kept);
        arena_reset(&ws->arena);
    }
}

/* ---- messages ---- */

bool answers__done(struct workers *ws, struct worker *w, struct json_scan *s)
{
    struct invocation_answer *answer;
    if (!invocation_answers_read(s, &ws->arena, &answer) || json_scan_next(s, '}') ||
        !json_scan_is_done(s))
        return false;
    for (; answer != NULL; answer = answer->next) {
        uint64_t number = answer->number;
        struct invocation *r = invocations__find(w, number);
        if (r == NULL) {
            w->program->dropped_n++;
            continue;
        }
        invocations__drop(ws, r);
        w->answered = number > w->answered ? number : w->answered;
        if (!is_suspended(ws) || answer->malformed || !keep(ws, r, answer))
            hand_over(ws, r, answer);
        if (answer->malformed)
            return false;
    }
    return true;
}

bool answers__decline(struct workers *ws, struct worker *w, struct troupe_bytes text)
{
    struct json_scan s = json_scan(text);
    uint64_t last_started;
    if (!json_scan_enter(&s, '[') || !json_scan_next(&s, ']') || !json_scan_uint(&s, &last_started))
        return false;
    while (!list_is_empty(&w->out)) {
        struct invocation *r = LIST_ENTRY(w->out.prev, struct invocation, link);
        if (r->number <= last_started)
            break;
        invocations__drop(ws, r);
        ws->owner.declined(ws->owner.owner, r);
        invocations__ask_first(ws, r);
        w->has_declined = true;
    }
    workers__send(ws, w, WORKER_FRAME, troupe_bytes_of("{\"declined\":[]}"));
    workers__note_blocked(ws, w);
    return true;
}
