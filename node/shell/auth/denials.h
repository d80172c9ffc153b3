/* Throttles the users whom policies deny repeatedly, at the rates of throttle.h. A denial can cost
 * a load and a worker's turn.
 *
 * A backend's connection carries many users, so it is not paused. Instead, the calls of the one
 * user get RESOURCE_EXHAUSTED, which clients retry. Any thread. */
#ifndef TROUPE_NODE_SHELL_AUTH_DENIALS_H
#define TROUPE_NODE_SHELL_AUTH_DENIALS_H

#include "node/calls/calls.h"

struct denials;

/* now_ms: a monotonic clock. Returns NULL if out of memory. */
struct denials *denials_open(uint64_t (*now_ms)(void));
/* Accepts NULL. */
void denials_close(struct denials *d);

/* Refuses the calls of an authenticated request while its user is throttled. */
void denials_throttle(struct denials *d, struct runtime_request *r);
/* Returns whether the runtime has denied call i of a finished request. */
bool denials_has(const struct runtime_request *r, size_t i);
/* Counts the runtime's denials in a finished request against its user. If it has no user, returns
 * their number, for the throttle of the address. Otherwise returns 0. */
uint32_t denials_count(struct denials *d, const struct runtime_request *r);

#endif
