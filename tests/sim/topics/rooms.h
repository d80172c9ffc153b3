/* The kind `room`, in C and in a simulated worker. It records the lists of watchers that it gets,
 * and changes nothing for them. Its methods: `open` saves the room, `close` deletes it. */
#ifndef TROUPE_TESTS_SIM_TOPICS_ROOMS_H
#define TROUPE_TESTS_SIM_TOPICS_ROOMS_H

#include "sdk/testkit/cluster/testcluster.h"

enum { ROOM_IDLE_MS = 40000 };

extern struct rooms {
    /* Each list that differs from the one before: "[ann bob]", followed by "?" if it is partial. */
    char lists[1024], last[128];
    size_t lists_n, users_n; /* all lists; the names in the last one */
    uint32_t worker_ms;      /* how long the worker takes to answer */
    bool fills_table;        /* the worker's `open` puts a user into the table $watchers */
} rooms;

void rooms_open(struct testcluster *t, bool in_worker);
void rooms_close(struct testcluster *t);

#endif
