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
    report_one(m, s.refused, &m->told.refused,
               "the member table is full: node names must be stable across restarts");
}
