/* Holds calls and messages back while nodes run different worker code.
 *
 * A message is held if its entity's node does not understand it and another node does
 * (interface.h). The node that forwards it checks this, and so does the owner. Rows are read only
 * once a second, but the node that changed last knows of the difference at once. Before a final
 * refusal, the owner reads the rows again.
 *
 * A single call waits at the node that received it. A call in a batch would delay the batch's other
 * replies, so it gets UNAVAILABLE, and its client retries. A durable send is retried by its sender.
 */
#ifndef TROUPE_NODE_KINDS_MIXED_H
#define TROUPE_NODE_KINDS_MIXED_H

#include "node/calls/calls.h"
#include "node/kinds/interface.h"

struct kinds;

struct mixed {
    struct interface own;
    bool interfaces_differ; /* between this node and another active one */
    uint64_t asked_ns;      /* when the renewal was sent that brought the current rows */
    uint64_t held_ns;       /* when a message was last held for code; 0: not since nodes differ */
    char held[2 * NAME_KIND_BYTES_MAX + 2]; /* "kind.method" of the last held message */
    uint8_t filter[INTERFACE_FILTER_BYTES_MAX];
};

/* Each of the next three functions returns whether a message must be held. It changes nothing. */

/* Judges a message before it runs here (owner NULL) or is forwarded. Requires interfaces_differ. */
enum message_hold mixed_judge(const struct kinds *kinds, const struct message *m,
                              const char *owner);
/* Judges a message whose method this node does not have. */
enum message_hold mixed_judge_unknown(const struct kinds *kinds, const struct message *m);
/* Judges a message whose request does not fit the method's parameters on this node. */
enum message_hold mixed_judge_unfit(const struct kinds *kinds, const struct message *m);

/* Parks the message, or refuses it as retryable. */
void mixed_hold(struct kinds *kinds, struct message *m, enum message_hold hold);
/* Refuses a held message as retryable. */
void mixed_refuse(const struct kinds *kinds, struct message *m);
/* Returns whether the workers of another active node have the method. */
bool mixed_is_elsewhere(const struct kinds *kinds, struct troupe_bytes kind,
                        struct troupe_bytes method);

#endif
