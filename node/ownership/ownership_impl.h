/* What the files of this folder share. */
#ifndef TROUPE_NODE_OWNERSHIP_IMPL_H
#define TROUPE_NODE_OWNERSHIP_IMPL_H

#include "node/ownership/ownership.h"
#include "proto/pack.h"

/* Each store_slot of struct ownership_part has its answer read by the function x__done of its file.
 */

/* ---- register.c, renew.c ---- */

void register__done(void *owner, struct store_slot *slot);
void renew__done(void *owner, struct store_slot *slot);
void leave__done(void *owner, struct store_slot *slot);

/* ---- claims.c ---- */

void claims__done(void *owner, struct store_slot *slot);
/* Sets the time at which all proposed partitions are claimed again. */
void claims__schedule_sweep(struct ownership_part *st);
/* Notes the epochs of an answer to the claim that is not believed: if the answer was true, what is
 * in memory stays right. */
void claims__hear(struct ownership_part *st);
/* Returns whether another run may have owned the partition since the epoch of what is in memory. */
bool claims__had_other_owner(const struct ownership_part *st, const struct store_claimed *c);

/* ---- awaited.c: partitions that a crash recovery holds ---- */

/* Notes that a claim has left the partition out. False: out of memory. */
bool awaited__note(struct ownership_part *st, const struct store_awaited *row);
/* Notes that the partition does not wait, or not any more. */
void awaited__end(struct ownership_part *st, uint32_t partition_id);
/* Gives all holds their full time again: the store has failed a claim. */
void awaited__begin_anew(struct ownership_part *st);
/* Wants the partitions again, if that is due. */
void awaited__tick(struct ownership_part *st);
/* Returns whether some partitions of a claim have waited long enough. Then only these stay in it,
 * and the others go back to the next claim. */
bool awaited__pick_overdue(struct ownership_part *st, store_partition_id *partition_ids, size_t *n);
/* Returns whose crash recovery holds the partition, or NULL. */
const char *awaited__owner(const struct ownership_part *st, uint32_t partition_id);
/* Logs and counts what a claim has won in spite of a hold. Before the claim is applied. */
void awaited__tell_losses(struct ownership_part *st, const struct store_claim *claim);

/* ---- review.c: which partitions to claim ---- */

/* Begins to claim for this run, which has registered: what an earlier run had is claimed anew. */
void claims__begin(struct ownership_part *st);
/* Looks at one partition anew, or at all. whatever: claims also those that may not be free. */
void review__one(struct ownership_part *st, uint32_t partition_id, bool whatever);
void review__all(struct ownership_part *st, bool whatever);
/* Wants the proposed partitions, except those whose owners are confirmed and alive. */
void review__sweep(struct ownership_part *st);
/* Notes that the store, asked at asked_ns, has named a running owner of the partition. */
void review__confirm(struct ownership_part *st, uint32_t partition_id, uint64_t asked_ns);
/* Voids all confirmations, because a run may have ended. */
void review__doubt_owners(struct ownership_part *st);
/* Returns whether the store names this node as the owner, and it does not hold the partition. */
bool review__is_ours_unheld(const struct ownership_part *st, uint32_t partition_id);
/* Gives up a partition that may not be ours any more. What is in memory of it stays, and may be
 * right. */
void claims__let_go(struct ownership_part *st, uint32_t partition_id);
/* Gives up a partition as claims__let_go does, and claims it anew if it should be ours. */
void claims__lost(struct ownership_part *st, uint32_t partition_id);
/* Doubts what was given away, as the store has failed over. It may have lost handovers, and what
 * the new owners have done since; replies that tell of that do not leave. */
void claims__doubt_given(struct ownership_part *st);

/* ---- pace.c: how often the store is asked because of what others say ---- */

/* Counts one more request. lately: 0 at first, and the same for all requests of its kind. */
void pace__count(const struct ownership_part *st, uint64_t *lately);
/* Returns when the next claim may be sent; a time that is past: now. */
uint64_t pace__next_ns(uint64_t lately);

/* ---- map.c ---- */

void claims__map_done(void *owner, struct store_slot *slot);
/* Learns an owner from a claim's answer. Returns false if the map must be read instead. */
bool map__learn_missed(struct ownership_part *st, const struct store_missed *missed,
                       uint64_t asked_ns);
bool map__is_wanted(const struct ownership_part *st);

/* ---- gossip.c ---- */

/* Returns whether everything that was heard of the partition was heard before the store was asked,
 * at asked_ns. */
bool owner_gossip__is_settled(const struct ownership_part *st, uint32_t partition_id,
                              uint64_t asked_ns);
/* Notes what the store says, which was asked at asked_ns, in place of older hearsay. name "": the
 * partition has no owner. */
void owner_gossip__correct(struct ownership_part *st, uint32_t partition_id, const char *name,
                           uint64_t epoch, uint64_t asked_ns);

/* ---- failover.c ---- */

void failover__done(void *owner, struct store_slot *slot);
/* Forgets what was seen of the other nodes: this run has registered, and they may not know it. */
void failover__registered(struct ownership_part *st);
/* Reads the roster after a renewal. joins: the names that have become active since the last one. */
void failover__rows(struct ownership_part *st, const struct store_node *others, size_t n,
                    uint64_t joins);
/* Returns the age at which the store is to return a row unasked. */
uint32_t failover__overdue_ms(const struct ownership_part *st);
/* Returns when the node may be evicted if it is not heard of before. */
uint64_t failover__until_ns(const struct ownership_part *st, const struct node_info *n);

/* ---- waits.c: news for the log ---- */

void waits__rows_seen(struct ownership_part *st);
void waits__holder_seen(struct ownership_part *st, const struct store_node *holder,
                        uint64_t until_ns);

/* Returns whether the last renewal has failed, or the current one is overdue. */
bool promise__is_in_doubt(const struct ownership_part *st);

#endif
