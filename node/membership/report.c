/* Gossip that should not come in: counted, and told to people once a minute. */
#include "node/membership/membership_impl.h"

static void report_one(struct members *m, uint64_t now, uint64_t *told, const char *text)
{
    char number[LOG_NUMBER_BYTES];
    if (now <= *told)
        return;
    log_add(m->fx, RUNTIME_WARN, text, "frames", log_number(number, now - *told), NULL);
    *told = now;
}

void members__report(struct members *m)
{
    struct swim_stats s;
    if (m->fx->now.mono_ns < m->report_ns)
        return;
    m->report_ns = m->fx->now.mono_ns + REPORT_EVERY_MS * NS_PER_MS;
    swim_stats(m->swim, &s);
    report_one(m, s.foreign, &m->told.foreign,
               "received gossip from another cluster: check --join and reused addresses");
    report_one(m, s.malformed + m->owners_malformed_n, &m->told.malformed,
               "received invalid gossip: the sender is incompatible or is not a node");
    report_one(m, s.conflicts, &m->told.conflicts,
               "another node has this node's name: give one of them a different --name");
    report_one(
        m, s.echoes, &m->told.echoes,
        "this node reached itself at a peer's address: check join, and advertise on all nodes");
    report_one(m, s.refused, &m->told.refused,
               "the member table is full: node names must be stable across restarts");
}

static const char *const texts[REFUSALS] = {
    [REFUSED_RUN] = "ignored gossip about a node that is not in the store",
    [REFUSED_LEFT] = "ignored gossip that a node has left: the store disagrees",
    [REFUSED_ADDRESS] = "ignored gossip with a node address that differs from the store",
    [REFUSED_INCARNATION] = "ignored gossip with an impossible incarnation number",
    [REFUSED_DRAINING] = "ignored gossip that a node is draining: the node denied it",
    [REFUSED_OWNER] = "ignored gossip with an impossible partition owner",
    [REFUSED_TAKE] = "rejected a handoff that the owner did not confirm",
    [REFUSED_GIVEN] = "a handoff notice did not come from the previous owner; checking the store",
    [REFUSED_SPEAKER] =
        "ignored a node whose certificate does not match the name it claims: its key may be stolen",
};

void members_refuse(struct members *m, enum members_refusal why, struct troupe_bytes name,
                    uint64_t n)
{
    char count[LOG_NUMBER_BYTES], about[STORE_NAME_BYTES_MAX + 1];
    uint64_t now = m->fx->now.mono_ns, *told_ns = &m->refused_told_ns[why];
    m->refused_n[why] += n;
    if (*told_ns != 0 && now - *told_ns < REPORT_EVERY_MS * NS_PER_MS)
        return;
    *told_ns = now;
    size_t len = name.len < sizeof about ? name.len : sizeof about - 1;
    if (len > 0)
        memcpy(about, name.data, len);
    about[len] = '\0';
    log_add(m->fx, RUNTIME_WARN, texts[why], "node", about, "so_far",
            log_number(count, m->refused_n[why]), NULL);
}

uint64_t members_refused(const struct members *m, enum members_refusal why)
{
    return m->refused_n[why];
}
