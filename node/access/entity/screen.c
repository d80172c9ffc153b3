/* Decides what a policy can decide without the entity's state, and words the denials. */
#include <stdio.h>

#include "node/access/entity/guard.h"
#include "node/calls/origin.h"
#include "node/kinds/policy_record.h"

/* The calls inside a transaction are checked one by one, and $later continues an admitted call. */
static bool is_exempt(const struct kind *k, const struct message *m)
{
    if (!message_is_from_client(m))
        return !guard__checks_relayed(k, m);
    return method_has(m->method, BUILT_IN_OPERATES | BUILT_IN_HAS_CALLS | BUILT_IN_CONTINUES) ||
           (k->is_protected && (m->access & ACCESS_BYPASS) != 0);
}

/* A client can undo any call of its own transaction, so the method's author has to agree. */
static bool is_undeclared_write(const struct kind *k, const struct message *m)
{
    return (m->transaction & MESSAGE_DIRECT) != 0 && !method_is_built_in(m->method) &&
           (k->def->methods[m->method].flags & (TROUPE_METHOD_READ | TROUPE_METHOD_TRANSACTION)) ==
               0;
}

const char *guard__rule(const struct kind *k, const struct message *m)
{
    const struct troupe_policy *policy = k->def->policy;
    if (policy == NULL)
        return NULL;
    if (!method_is_built_in(m->method))
        return policy_rule(policy, k->def->methods[m->method].name);
    if (m->method == METHOD_GET &&
        !message_is_from_client(m)) /* the state shows at least as much */
        return policy->view;
    return m->method == METHOD_VIEW     ? policy->view
           : m->method == METHOD_OUTPUT ? policy->output
                                        : NULL;
}

/* A reserved id also restricts `read` methods, because their sends and reminders create the entity.
 */
static enum rule_verdict screen(const struct kind *k, const struct message *m, bool is_reserved)
{
    uint8_t room[BEHALF_BYTES_MAX];
    if (!guard__applies(k, m) || is_exempt(k, m))
        return RULE_ALLOWS;
    if (is_undeclared_write(k, m))
        return RULE_DENIES;
    const char *name = behalf_read(message_behalf(m, room)).name;
    if (is_reserved && !method_is_built_in(m->method))
        return guard__decide_reserved(guard__rule(k, m), troupe_bytes_of(name), message_id(m));
    return rule_decide(guard__rule(k, m), troupe_bytes_of(name), message_id(m));
}

/* A cast with `sent` only settles a durable message. */
static bool is_call_from_entity(const struct message *m)
{
    return !message_is_from_client(m) && m->type != MESSAGE_REPLY &&
           !(m->type == MESSAGE_CAST && m->sent) && !method_is_built_in(m->method);
}

enum rule_verdict guard__screen(const struct entities *es, const struct entity *e,
                                const struct message *m)
{
    const struct kind *k = &es->kinds->all[e->kind];
    bool is_reserved = e->absent && guard__is_reserved(es, e);
    /* A child's late message would recreate its parent with a blank state. */
    if (is_reserved && is_call_from_entity(m) && policy_is_claimable(es->kinds, k))
        return RULE_DENIES;
    return screen(k, m, is_reserved);
}

/* Returns whether the call would be admitted without roles if the entity had not been deleted. */
static bool is_stopped_by_deletion(const struct entities *es, const struct entity *e,
                                   const struct message *m)
{
    return e->absent && guard__screen(es, e, m) != RULE_ALLOWS &&
           screen(&es->kinds->all[e->kind], m, false) == RULE_ALLOWS;
}

enum rule_verdict guard__screen_ahead(const struct entities *es, const struct entity *e,
                                      const struct message *m)
{
    if (e->mailbox.next != &m->link && is_stopped_by_deletion(es, e, m))
        return RULE_DENIES; /* an earlier call may create the entity */
    return guard__screen(es, e, m);
}

static struct rpc_error denial(char text[ERROR_TEXT_BYTES], const struct kind *k,
                               const struct message *m)
{
    uint8_t room[BEHALF_BYTES_MAX];
    const char *kind = k->def->name, *method = kind_method_name(k, m->method);
    if (k->is_protected && k->def->policy == NULL)
        return error_format(
            text, TROUPE_PERMISSION_DENIED, NOT_STARTED(NODE),
            "the policy of %s was removed. Restore it, or run: troupe kinds forget '$access.%s'",
            kind, kind);
    if (is_undeclared_write(k, m) && guard__rule(k, m) != NULL)
        return error_format(text, TROUPE_PERMISSION_DENIED, NOT_STARTED(NODE),
                            "a client's transaction could undo %s of %s. If that is harmless, "
                            "declare the method as \"transaction\"",
                            method, kind);
    char action[NAME_KIND_BYTES_MAX + sizeof "call  of"];
    snprintf(action, sizeof action, "call %s of", method);
    const struct access_query q = {
        .kind = k->name, .id = message_id(m), .caller = message_behalf(m, room)};
    if (!message_is_from_client(m))
        return access_relayed_denial(text, &q, action);
    bool can_have_rule = !method_is_built_in(m->method) || m->method == METHOD_VIEW;
    return can_have_rule && rule_is_empty(guard__rule(k, m))
               ? access_unlisted_denial(text, &q, action)
               : access_denial(text, &q, action);
}

/* A method that a reload has removed gets the error for that instead. A durable send may have been
 * executed already, which only its entity knows. */
bool guard__refuses(struct entities *es, struct message *m)
{
    const struct kind *k = &es->kinds->all[m->kind];
    char text[ERROR_TEXT_BYTES];
    if (m->sent || screen(k, m, false) != RULE_DENIES ||
        (k->worker != NULL && !method_is_built_in(m->method) &&
         kind_worker_method(k, m->method) == NULL))
        return false;
    message_refuse_with(es->calls, m, denial(text, k, m));
    return true;
}

int guard__deny(struct troupe_ctx *ctx, struct message *m, struct troupe_bytes payload)
{
    struct worker_entity *a = invocations__worker_entity(ctx->es, ctx->e);
    char text[ERROR_TEXT_BYTES];
    (void)payload;
    if (a != NULL && !method_is_built_in(m->method))
        a->result = NULL;
    if (is_stopped_by_deletion(ctx->es, ctx->e, m))
        return context__fail_as(ctx, TROUPE_PERMISSION_DENIED, NOT_STARTED(NODE),
                                "%.160s was deleted, and its ID is reserved. Use another ID",
                                entity__name(ctx->es, ctx->e));
    return context__fail_with(ctx, denial(text, ctx->kind, m));
}
