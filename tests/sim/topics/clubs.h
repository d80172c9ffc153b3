/* The kind `club`, whose policy lets members watch. Members are named by one letter, and "b" may
 * also see task output. Its methods take text: `admit` replaces the members, `say` publishes,
 * `show` sets the view, `both` does both, and `close` deletes the club. */
#ifndef TROUPE_TESTS_SIM_TOPICS_CLUBS_H
#define TROUPE_TESTS_SIM_TOPICS_CLUBS_H

#include "troupe/entity.h"

extern const struct troupe_kind club_kind;

extern struct clubs {
    char present[32]; /* the users in the last list of watchers */
    bool was_present[128];
    bool is_parent_broken; /* club/parent, from which "p" inherits a role, cannot start */
    unsigned roles_n;      /* calls of `roles` */
} clubs;

#endif
