/* See access.h. */
#include "tools/sim/mutants/access.h"

#include "node/access/access_impl.h"
#include "node/access/entity/guard.h"
#include "node/topics/policy.h"
#include "node/transactions/entity/locks.h"
#include "tools/sim/wrap.h"

static enum mutant is;
static uint64_t replied_ns; /* the time of the node that is taking replies */

void mutant_access_open(enum mutant mutant)
{
    is = mutant;
}

/* ---- the cache ---- */

WRAP(struct runtime_request *, access_take_replies,
     (struct access * a, struct runtime_request *replies))
{
    replied_ns = a->fx->now.mono_ns;
    return __real_access_take_replies(a, replies);
}

static uint64_t age_from(uint64_t asked_ns)
{
    return is == MUTANT_AGE_FROM_REPLY && replied_ns > asked_ns ? replied_ns : asked_ns;
}

WRAP(bool, cache__store_rules,
     (struct subject * s, const Troupe__Peer__Roles *answer, uint64_t asked_ns))
{
    return __real_cache__store_rules(s, answer, age_from(asked_ns));
}

WRAP(bool, cache__store_roles,
     (struct role_entry * e, const Troupe__Peer__CallerRoles *answer, uint64_t stamp,
      uint64_t asked_ns))
{
    return __real_cache__store_roles(e, answer, stamp, age_from(asked_ns));
}

WRAP(bool, fetch__probe, (struct access * a, struct subject *s))
{
    if (is == MUTANT_FAILURE_RENEWS && s->probe.retry_ns != 0 && s->item.asked_ns != 0)
        s->item.asked_ns = a->fx->now.mono_ns;
    return __real_fetch__probe(a, s);
}

WRAP(struct role_entry *, cache__entry,
     (struct access * a, struct subject *s, struct troupe_bytes caller, bool adds))
{
    for (struct list *l = a->items.next; is == MUTANT_CLAIMS_IGNORED && l != &a->items;
         l = l->next) {
        const struct cache_item *item = LIST_ENTRY(l, struct cache_item, link);
        if (item->subject == s &&
            strcmp(behalf_read(item->key).name, behalf_read(caller).name) == 0)
            caller = item->key;
    }
    return __real_cache__entry(a, s, caller, adds);
}

WRAP(uint64_t, access_time_of, (struct access * a, struct runtime_request *r))
{
    return is == MUTANT_CACHE_DENIES ? 1 : __real_access_time_of(a, r);
}

WRAP(uint64_t, access_time_of_message, (struct access * a, struct message *m))
{
    return is == MUTANT_CACHE_DENIES ? 1 : __real_access_time_of_message(a, m);
}

/* ---- calls of entities ---- */

WRAP(bool, guard__checks_relayed, (const struct kind *k, const struct message *m))
{
    return !(is == MUTANT_SEND_UNCHECKED && m->sent) && __real_guard__checks_relayed(k, m);
}

WRAP(struct troupe_bytes, behalf_checked, (struct troupe_bytes behalf))
{
    return __real_behalf_checked(is == MUTANT_BINDING_LOST ? behalf_identity(behalf) : behalf);
}

WRAP(bool, behalf_find_roles,
     (struct troupe_bytes behalf, struct troupe_bytes kind, struct troupe_bytes id,
      struct passed_roles *found))
{
    *found = (struct passed_roles){};
    return __real_behalf_find_roles(behalf, kind, id, found) ||
           (is == MUTANT_ROLES_OF_SENDER && found->roles.len > 0);
}

/* ---- the owner ---- */

WRAP(uint64_t, roles__stamp, (struct entities * es, struct entity *e))
{
    struct kind *k = &es->kinds->all[e->kind];
    uint64_t version = e->version;
    uint32_t revision = k->revision;
    e->version = is == MUTANT_STAMP_NO_CHANGES ? 0 : version;
    k->revision = is == MUTANT_STAMP_NO_RELOADS ? 0 : revision;
    uint64_t stamp = __real_roles__stamp(es, e);
    e->version = version;
    k->revision = revision;
    return stamp;
}

WRAP(enum guard_step, guard__check, (struct troupe_ctx * ctx))
{
    if (is != MUTANT_OWN_ROLES_CACHED || ctx->kind->worker != NULL ||
        guard__screen(ctx->es, ctx->e, ctx->m) != RULE_NEEDS_ROLES)
        return __real_guard__check(ctx);
    const struct access_query q = {
        .kind = ctx->kind->name, .id = message_id(ctx->m), .caller = context__behalf(ctx)};
    if (access_check_roles(ctx->es->access, &q, guard__rule(ctx->kind, ctx->m)) == ACCESS_ALLOWED)
        return GUARD_RUN;
    return __real_guard__check(ctx);
}

WRAP(void, participant_call,
     (struct entities * es, struct participant *p, const struct rpc_call *call))
{
    if (is == MUTANT_FIRST_CALL_ONLY && !p->is_first)
        p->access = ACCESS_BYPASS;
    __real_participant_call(es, p, call);
}

/* ---- topics ---- */

WRAP(bool, policy__may_read_copy,
     (struct topics * ts, const struct message *m, const struct topic *t))
{
    return is == MUTANT_COPY_UNCHECKED || __real_policy__may_read_copy(ts, m, t);
}
