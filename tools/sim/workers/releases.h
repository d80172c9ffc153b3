/* Rolling releases of the workers' code, in runs with GROUP_RELEASES.
 *
 * A release adds or removes one feature, or raises the state version of `meter` (meters.h). It also
 * reorders the methods of all kinds. It reaches the nodes' disks one by one, and each node reloads
 * its workers. Some releases are rolled back, halfway or at their end. Workers and nodes start with
 * the code on their disk.
 *
 * Each release also changes the meters' layout harmlessly, and must be accepted. Beside it comes a
 * worker that would hide data, which must be refused unless a failover has lost the record. */
#ifndef TROUPE_TOOLS_SIM_WORKERS_RELEASES_H
#define TROUPE_TOOLS_SIM_WORKERS_RELEASES_H

#include <stdbool.h>
#include <stdint.h>

enum release_feature {
    FEATURE_BASE, /* every release has it */
    FEATURE_METHOD,
    FEATURE_PARAMETER,
    FEATURE_SCHEMA, /* a wider range of values */
    FEATURE_KIND,
    FEATURES,
};

struct release {
    uint32_t number; /* 0: the run has no releases */
    uint32_t version;
    unsigned features;        /* bits of enum release_feature */
    bool gives_no_roles;      /* the members' policy gives nobody a role */
    bool hides_data;          /* renames a field of the meters without a declaration */
    uint32_t edition;         /* of the members' indexes, which have their own deploys */
    uint32_t history_changes; /* records per member; 0: no history */
    uint32_t member_version;
};

static inline bool release_has(const struct release *r, enum release_feature feature)
{
    return (r->features >> feature & 1) != 0;
}

struct world;

void releases_open(struct world *w);
/* Returns the highest number of a release so far. */
uint32_t releases_made_n(const struct world *w);
void releases_close(struct world *w);
/* Starts the releases and their workload. */
void releases_begin(struct world *w);
/* Gives all nodes a last release with all features, so that every message can be delivered. */
void releases_end(struct world *w);
/* Gives all nodes one more release, with gives_no_roles. */
void releases_withdraw_roles(struct world *w);

struct release releases_on_disk(const struct world *w, uint32_t node);
/* Returns whether the store has made a state version final that the release cannot read. */
bool releases_is_outdated(const struct world *w, const struct release *r);
/* Returns whether the record has a saved layout of `meter` in the release's version. */
bool releases_are_recorded(const struct world *w, const struct release *r);
/* Returns whether the feature was deployed to a node by then, and has not been withdrawn since. */
bool releases_offer(const struct world *w, enum release_feature feature, uint64_t since_ns);

#endif
