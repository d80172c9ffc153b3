/* Decides which topics are protected, and who may read or publish to them. See policy.h. */
#include "node/topics/policy.h"

#include "node/calls/origin.h"
#include "node/kinds/policy_record.h"
#include "node/topics/presence.h"

bool policy__is_declared(const struct topics *ts, struct troupe_bytes topic)
{
    struct troupe_bytes kind, id;
    if (!name_split_topic(topic, &kind, &id))
        return false;
    const struct kind *k = kinds_named(ts->kinds, kind);
    return k != NULL ? k->is_protected : policy_is_recorded(ts->kinds, kind);
}

static void review_topic(struct topics *ts, struct topic *t)
{
    if (t->has_policy == policy__is_declared(ts, topic_name(t)))
        return;
    t->has_policy = !t->has_policy;
    topic__wake(ts, t);
}

void policy__review(struct topics *ts, bool ticks)
{
    bool changed = false;
    for (size_t i = 0; i < ts->kinds->n; i++) {
        changed |= ts->was_protected[i] != ts->kinds->all[i].is_protected;
        ts->was_protected[i] = ts->kinds->all[i].is_protected;
    }
    if (ticks) {
        uint64_t hash = name_text_hash(troupe_bytes_of(ts->kinds->opened.open));
        changed |= ts->kind_list_hash != hash;
        ts->kind_list_hash = hash;
    }
    for (uint32_t i = 0; changed && i < ts->buckets_n; i++) {
        for (struct topic *t = ts->buckets[i]; t != NULL; t = t->chain)
            review_topic(ts, t);
    }
}

/* The call never waits here. Missing roles are fetched for the caller's next read. */
bool policy__may_read_copy(struct topics *ts, const struct message *m, const struct topic *t)
{
    const struct kind *k = &ts->kinds->all[m->kind];
    uint8_t room[BEHALF_BYTES_MAX];
    bool applies = k->is_protected || (t != NULL && policy__protects(t)) ||
                   (m->access & ACCESS_NEEDS_POLICY) != 0;
    if (!applies)
        return true;
    if (!message_is_from_client(m)) /* the owner decides */
        return !message_has_bound_caller(m, k->name);
    const struct access_query q = {
        .kind = k->name, .id = message_id(m), .caller = message_behalf(m, room)};
    return access_check_right(ts->access, &q, ACCESS_VIEW, m->access) == ACCESS_ALLOWED;
}

bool policy__refuses_publish(struct topics *ts, struct message *m)
{
    uint8_t room[BEHALF_BYTES_MAX];
    char text[ERROR_TEXT_BYTES];
    bool allowed = policy__is_declared(ts, message_id(m)) ? (m->access & ACCESS_BYPASS) != 0
                                                          : (m->access & ACCESS_NEEDS_POLICY) == 0;
    if (allowed || !message_is_from_client(m))
        return false;
    const struct access_query q = {
        .kind = troupe_bytes_of("$topic"), .id = message_id(m), .caller = message_behalf(m, room)};
    request_fail_with(ts->calls, m, access_denial(text, &q, "publish to"));
    return true;
}
