/* Decides a rule from the cache, and schedules the requests that are needed for that.
 *
 * Any unexpired answer can allow. A denial needs answers that were requested after the query's
 * since_ns, for the whole chain of parents. So a new role works at once. */
#include "node/access/access_impl.h"

enum { JUMP_MS = 100 };

/* The monotonic clock may stand still while a machine is suspended, which only the wall clock
 * shows. */
static void notice_clock_jump(struct access *a)
{
    int64_t offset_ms = (int64_t)(a->fx->now.wall_ms - a->fx->now.mono_ns / NS_PER_MS);
    if (offset_ms > a->clock_offset_ms - JUMP_MS && offset_ms < a->clock_offset_ms + JUMP_MS)
        return;
    a->clock_offset_ms = offset_ms;
    a->jumped_ns = access_now(a);
}

static bool is_younger(const struct access *a, const struct cache_item *item, uint64_t ms)
{
    return item->asked_ns > a->jumped_ns && a->fx->now.mono_ns < item->asked_ns + ms * NS_PER_MS;
}

static bool has_current_stamp(const struct cache_item *entry)
{
    return entry->stamp != 0 && entry->stamp == entry->subject->item.stamp;
}

/* Schedules the cheapest request that can renew the record. Returns false after a recent failure.
 */
static bool renew(struct access *a, struct cache_item *item)
{
    if (item->subject == NULL)
        return fetch__probe(a, (struct subject *)item);
    return has_current_stamp(item) ? fetch__probe(a, item->subject)
                                   : fetch__roles(a, (struct role_entry *)item);
}

/* Returns whether the record is unexpired. Renews it ahead of its expiry. */
static bool use(struct access *a, struct cache_item *item)
{
    if (item->subject != NULL && has_current_stamp(item) &&
        item->asked_ns < item->subject->item.asked_ns)
        item->asked_ns = item->subject->item.asked_ns;
    if (!is_younger(a, item, ACCESS_LIFETIME_MS))
        return false;
    if (!is_younger(a, item, ACCESS_RENEW_MS))
        renew(a, item);
    return true;
}

static enum access_verdict await(struct access *a, const struct access_query *q,
                                 struct cache_item *item)
{
    if (q->only_cached)
        return ACCESS_PENDING;
    if (item == NULL || !renew(a, item))
        return ACCESS_FAILED;
    struct subject *s = item->subject != NULL ? item->subject : (struct subject *)item;
    if (q->waiter != NULL) {
        list_remove(&q->waiter->link);
        list_push(&s->waiters, &q->waiter->link);
    }
    return ACCESS_PENDING;
}

struct chain {
    uint64_t hashes[1 + ACCESS_PARENTS_MAX];
    size_t n;
};

/* Adds an entity to the chain. Returns false at an invalid name, a cycle or the limit. */
static bool extend(struct chain *chain, struct troupe_bytes kind, struct troupe_bytes id)
{
    const char *why;
    if (chain->n > ACCESS_PARENTS_MAX || name_check_id(id, &why) != 0 ||
        name_check_kind(kind, &why) != 0 || kind.data[0] == '$')
        return false;
    uint64_t hash = name_hash(kind, id);
    for (size_t i = 0; i < chain->n; i++) {
        if (chain->hashes[i] == hash)
            return false;
    }
    chain->hashes[chain->n++] = hash;
    return true;
}

enum access_verdict access_check_roles(struct access *a, const struct access_query *q,
                                       const char *rule)
{
    struct chain chain = {.hashes = {q->child}, .n = q->child != 0};
    struct troupe_bytes kind = q->kind, id = q->id;
    struct cache_item *too_old = NULL; /* the first entry that cannot deny */
    struct troupe_bytes caller = behalf_identity(q->caller);
    notice_clock_jump(a);
    while (extend(&chain, kind, id)) {
        struct passed_roles passed;
        if (behalf_find_roles(q->caller, kind, id, &passed)) {
            if (rule_lists_any(rule, (const char *)passed.roles.data))
                return ACCESS_ALLOWED;
            kind = passed.parent_kind;
            id = passed.parent_id;
            continue;
        }
        struct subject *s = cache__subject(a, kind, id, !q->only_cached);
        struct role_entry *e = s == NULL ? NULL : cache__entry(a, s, caller, !q->only_cached);
        if (e == NULL || !use(a, &e->item))
            return await(a, q, too_old != NULL ? too_old : (struct cache_item *)e);
        if (q->visit != NULL)
            q->visit(q->data, kind, id, e->roles);
        if (rule_lists_any(rule, e->roles))
            return ACCESS_ALLOWED;
        if (too_old == NULL && e->item.asked_ns <= q->since_ns)
            too_old = &e->item;
        kind = e->parent_kind;
        id = e->parent_id;
    }
    return too_old == NULL ? ACCESS_DENIED : await(a, q, too_old);
}

static enum rule_verdict decide_by_rule(const struct subject *s, const struct access_query *q,
                                        const char *rule, unsigned marks)
{
    if (s->protection == TROUPE__PEER__ROLES__PROTECTION__NONE)
        return (marks & ACCESS_NEEDS_POLICY) == 0 ? RULE_ALLOWS : RULE_DENIES;
    if ((marks & ACCESS_BYPASS) != 0)
        return RULE_ALLOWS;
    return rule_decide(rule, troupe_bytes_of(behalf_read(q->caller).name), q->id);
}

enum access_verdict access_check_right(struct access *a, const struct access_query *q,
                                       enum access_right right, unsigned marks)
{
    if (marks == ACCESS_BYPASS)
        return ACCESS_ALLOWED;
    notice_clock_jump(a);
    struct subject *s = cache__subject(a, q->kind, q->id, !q->only_cached);
    if (s == NULL || !use(a, &s->item))
        return await(a, q, (struct cache_item *)s);
    const char *rule = right == ACCESS_VIEW ? s->rules : strchr(s->rules, '\0') + 1;
    enum rule_verdict verdict = decide_by_rule(s, q, rule, marks);
    if (verdict == RULE_NEEDS_ROLES)
        return access_check_roles(a, q, rule);
    if (verdict == RULE_ALLOWS)
        return ACCESS_ALLOWED;
    return s->item.asked_ns > q->since_ns ? ACCESS_DENIED : await(a, q, &s->item);
}
