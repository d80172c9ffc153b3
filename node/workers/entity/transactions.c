/* Invocations and transactions (transactions/entity/locks.h).
 *
 * A call locks its entity when its result is applied, since only the result shows whether the
 * handler has used `also`. Such a call ends its invocation: later calls would build on a state that
 * may be rolled back. An invocation can begin on top of a transaction batch. If the batch is sealed
 * before the result arrives, the result is held until the commit, so that the handler need not run
 * again.
 */
#include <stdlib.h>
#include <string.h>

#include "node/transactions/entity/locks_impl.h"
#include "node/workers/entity/invocation.h"

static struct message *first_message(const struct entity *e)
{
    return list_is_empty(&e->mailbox) ? NULL : LIST_ENTRY(e->mailbox.next, struct message, link);
}

/* ---- results ---- */

bool invocations__result_has_also(const struct invocation_result *r)
{
    if (r == NULL || r->what != INVOCATION_WORKED || r->effects.len <= 2)
        return false;
    struct json_scan s = json_scan(r->effects);
    struct troupe_bytes name;
    return json_scan_enter(&s, '[') && json_scan_next(&s, ']') && json_scan_enter(&s, '[') &&
           json_scan_next(&s, ']') && json_scan_value(&s, &name) &&
           troupe_bytes_equal(name, troupe_bytes_of("\"also\""));
}

/* A reminder's name is that of its method, and then a space and the label, if any. */
bool invocations__names_transaction(const struct kind *k, const struct troupe_info *i)
{
    if (i->type != TROUPE_INFO_REMINDER)
        return false;
    struct troupe_bytes name = info__timed_method(i);
    int method = name.len == 0 ? -1 : kind_method(k, name);
    return method >= 0 && !method_is_built_in(method) &&
           (k->def->methods[method].flags & TROUPE_METHOD_TRANSACTION) != 0;
}

bool invocations__reminder_transacts(const struct worker_entity *a, const struct troupe_info *i)
{
    return invocations__result_has_also(a->result) ||
           (a->result != NULL && a->result->what == INVOCATION_WORKED &&
            invocations__names_transaction(&a->es->kinds->all[a->e->kind], i));
}

bool invocations__result_can_transact(const struct worker_entity *a)
{
    const struct invocation_result *r = a->result;
    if (r == NULL || r->what != INVOCATION_WORKED || a->in_batch)
        return false;
    bool is_durable = r->keep == TROUPE_DURABLE || r->keep == TROUPE_DELETE;
    return is_durable && (invocations__classes_of(r->effects) & EFFECT_REPLIES) == 0;
}

bool invocations__lacks_result(const struct entities *es, const struct entity *e)
{
    const struct worker_entity *a = invocations__worker_entity(es, e);
    return a != NULL && (a->result == NULL || a->result->unfit);
}

void invocations__note_also(struct worker_entity *a, struct message *m,
                            const struct invocation_result *r)
{
    if (m->type == MESSAGE_EVENT || m->type == MESSAGE_REPLY || method_is_built_in(m->method) ||
        !invocations__result_has_also(r))
        return;
    m->transaction |= MESSAGE_TRANSACTS;
    a->es->kinds->all[m->kind].uses_also[m->method] = true;
}

/* An ordinary call with effects might defer its reply, which a transaction cannot. */
bool invocations__must_hold(const struct worker_entity *a, const struct invocation_result *r)
{
    const struct message *m = first_message(a->e);
    if (!a->e->in_transaction || m == NULL)
        return false;
    return !locks__admits_next(a->es, a->e) ||
           (r->effects.len > 2 && !locks__is_transaction(a->es, m) &&
            !invocations__result_has_also(r));
}

static struct troupe_bytes append(uint8_t **to, struct troupe_bytes bytes)
{
    if (bytes.len > 0)
        memcpy(*to, bytes.data, bytes.len);
    *to += bytes.len;
    return troupe_bytes(*to - bytes.len, bytes.len);
}

void invocations__hold(struct worker_entity *a, const struct invocation_result *r)
{
    INVARIANT(a->held == NULL);
    a->held = malloc(sizeof *r + r->reply.len + r->state.len + r->effects.len + r->text.len +
                     r->cause.len + r->index_rows.len + r->span.len + r->error_class.len +
                     r->error_frame.len + r->error_stack.len + r->error_message.len);
    if (a->held == NULL) /* the call goes to the worker again */
        return;
    uint8_t *to = (uint8_t *)(a->held + 1);
    *a->held = *r;
    a->held->reply = append(&to, r->reply);
    a->held->state = append(&to, r->state);
    a->held->effects = append(&to, r->effects);
    a->held->text = append(&to, r->text);
    a->held->cause = append(&to, r->cause);
    a->held->index_rows = append(&to, r->index_rows);
    a->held->span = append(&to, r->span);
    a->held->error_class = append(&to, r->error_class);
    a->held->error_frame = append(&to, r->error_frame);
    a->held->error_stack = append(&to, r->error_stack);
    a->held->error_message = append(&to, r->error_message);
}

void invocations__drop_held(struct worker_entity *a)
{
    free(a->held);
    a->held = NULL;
}

/* ---- the mailbox ---- */

bool invocations__has_chores(const struct entities *es, const struct entity *e)
{
    const struct worker_entity *a = invocations__worker_entity(es, e);
    return a != NULL && (a->todo != 0 || a->reread != NULL || a->keys != NULL ||
                         a->revision != es->kinds->all[e->kind].revision);
}

/* The first message counts even before the invocation is written: it may be the event in a->info.
 */
bool invocations__has_sent(const struct entities *es, const struct entity *e,
                           const struct message *m)
{
    const struct worker_entity *a = invocations__worker_entity(es, e);
    if (a == NULL || (!invocation_is_asked(&a->invocation) && a->held == NULL))
        return false;
    return m == first_message(e) || invocations__is_in_invocation(a, m);
}

struct list *invocations__first_unsent(const struct entities *es, struct entity *e)
{
    struct list *l = e->mailbox.next;
    while (l != &e->mailbox && invocations__has_sent(es, e, LIST_ENTRY(l, struct message, link)))
        l = l->next;
    return l;
}

/* ---- rollback ---- */

int invocations__restore(struct entities *es, struct entity *e, struct troupe_bytes state,
                         uint32_t version)
{
    struct worker_entity *a = invocations__worker_entity(es, e);
    invocations__drop_held(a);
    if (invocation_is_asked(&a->invocation)) { /* the worker has the undecided state */
        invocation_recall(es->workers, &a->invocation);
        invocations__forget_detached(a);
        invocations__want(es, e);
    }
    a->version = version;
    if (troupe_bytes_equal(a->state, state))
        return 0;
    uint8_t *copy = malloc(state.len + 1);
    if (copy == NULL)
        return TROUPE_ENOMEM;
    free((void *)(uintptr_t)a->state.data);
    a->state = append(&copy, state);
    return 0;
}
