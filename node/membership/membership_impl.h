/* What the files of this folder share. */
#ifndef TROUPE_NODE_MEMBERSHIP_IMPL_H
#define TROUPE_NODE_MEMBERSHIP_IMPL_H

#include "node/membership/membership.h"
#include "proto/pack.h"

enum {
    JOIN_WAIT_MS = 2000,    /* how long a node waits for the others to become members */
    REPORT_EVERY_MS = 60000 /* bad input is told to people so often */
};

/* ---- nodes.c ---- */

/* TROUPE_ENOMEM. */
int nodes__init(struct nodes *nodes, uint32_t max);
void nodes__close(struct nodes *nodes);
/* Reads what a member says of itself, a MemberMeta, into its entry, but for what its row tells.
 * False: it cannot be read. */
bool node__read_meta(struct members *m, struct node_info *n, struct troupe_bytes meta);
/* Returns whether the addresses in the metadata are those of the node's row. */
bool node__has_addresses(struct members *m, const struct node_info *n, struct troupe_bytes meta);
/* Returns the store's timeline as a member's record states it; 0 if it does not. */
uint64_t node__timeline_of(struct members *m, struct troupe_bytes meta);
/* Returns how long the node's run has existed, about, or longer. */
uint64_t node__age_ms(const struct members *m, const struct node_info *n);
/* Writes what this node says of itself; returns the length, or 0 when it is too long. */
size_t node__write_meta(const struct members *m, uint8_t out[SWIM_META_BYTES_MAX]);
/* Changes what the node tells of itself, which goes out with what is sent next. */
void node__set_meta(struct members *m);

/* ---- joining.c ---- */

void joining__contact_listed(struct members *m);
/* Contacts a member soon that is called dead, if its row is active: it may only be said so, and
 * takes it back when it hears of it. */
void joining__doubt_death(struct members *m, struct node_info *n);
/* Makes this node active once it has found the others, or has waited long enough. */
void joining__try(struct members *m);
/* Tells the members whether this node takes partitions, if that has changed. */
void joining__tell(struct members *m);

/* ---- trust.c ---- */

/* Decides what is believed: a swim_believes_cb, of which data is the struct members. */
bool trust__believes(void *data, const struct gossip_record *record);
/* Notes that a member has, by gossip, raised its incarnation, or gone from the state `was` to that
 * in its entry. */
void trust__state_changed(struct members *m, struct node_info *n, uint8_t was);
/* Reads the rows again if something is in doubt, and believes nodes that have been said to drain
 * for long enough. */
void trust__tick(struct members *m);
/* Returns when trust__tick has something to do; UINT64_MAX: never. */
uint64_t trust__next_ns(const struct members *m);

/* ---- learn.c ---- */

/* Notes what the machine has found out. */
void members__learn(struct members *m);
/* Notes what the machine has found out, then sends what it wants sent. To be called after each of
 * its steps. contact: the address that a frame to no member goes to. */
void members__perform(struct members *m, const char *contact);

/* ---- report.c ---- */

/* Tells people, once a minute, of gossip that should not come in. */
void members__report(struct members *m);

/* ---- ring.c ---- */

/* TROUPE_ENOMEM. */
int members__init_ring(struct members *m);
void members__close_ring(struct members *m);

#endif
