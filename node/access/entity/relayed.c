/* Decides which calls of entities and tasks a policy checks: those of a method with a rule, if a
 * client has caused them. A method without a rule is closed to clients, and open to entities. */
#include "node/access/entity/guard.h"
#include "node/calls/origin.h"
#include "node/entities/run/provenance.h"

static bool is_from_itself(const struct kind *k, const struct message *m)
{
    uint8_t room[SENDER_BYTES_MAX];
    return troupe_bytes_equal(message_sender(m), provenance__name(k->name, message_id(m), room));
}

bool guard__checks_relayed(const struct kind *k, const struct message *m)
{
    return m->type != MESSAGE_REPLY && m->type != MESSAGE_EVENT &&
           !rule_is_empty(guard__rule(k, m)) && message_has_bound_caller(m, k->name) &&
           !is_from_itself(k, m);
}

void guard__note_send(struct troupe_ctx *ctx, const struct kind *to, int method,
                      struct troupe_bytes id)
{
    struct entities *es = ctx->es;
    if (!es->self->config.is_development || to->def->policy == NULL || to->told_of_rule[method])
        return;
    const char *name = to->def->methods[method].name, *rule = policy_rule(to->def->policy, name);
    if (rule_is_empty(rule) || rule_lists_any(rule, "@anybody") ||
        !behalf_is_bound(context__behalf(ctx), to->name) ||
        (to == ctx->kind && troupe_bytes_equal(id, troupe_self_id(ctx))))
        return;
    es->kinds->all[to - es->kinds->all].told_of_rule[method] = true;
    log_add(
        es->fx, RUNTIME_WARN,
        "a message is sent to a method with a rule, and is parked if the rule denies its caller "
        "at delivery: send it to an internal method",
        "entity", entity__name(es, ctx->e), "kind", to->def->name, "method", name, "rule", rule,
        NULL);
}
