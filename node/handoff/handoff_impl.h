/* What the files of this folder share. */
#ifndef TROUPE_NODE_HANDOFF_IMPL_H
#define TROUPE_NODE_HANDOFF_IMPL_H

#include "node/handoff/handoff.h"
#include "proto/pack.h"

/* ---- handoff.c ---- */

/* Changes a batch's phase; there is no other way. */
void handoff__move(struct handoff *h, enum handoff_phase phase);

/* ---- out.c ---- */

/* Keeps a batch here that is FREEZING, STREAMING, or COMMITTING while nothing can have been moved.
 * why: for the log. */
void handoff__abort(struct handoffs *hs, struct handoff *h, const char *why);

/* ---- stream.c ---- */

/* Goes from FREEZING to STREAMING: sends all that the batch holds, or aborts the batch. */
void handoff__stream(struct handoffs *hs, struct handoff *h);

/* ---- commit.c ---- */

/* Goes to COMMITTING: asks the store to move the batch, also once more after an unknown outcome. */
void handoff__send_commit(struct handoffs *hs, struct handoff *h);
void handoff__commit_done(void *owner, struct store_slot *slot);
/* Tells the other node that the batch is its own, also once more. The phase is TELLING. */
void handoff__send_given(struct handoffs *hs, struct handoff *h);

/* ---- message.c ---- */

/* Fills in who gives to whom, and which batch. What it points to is in hs. */
void handoff__name(const struct handoffs *hs, const struct handoff *h, Troupe__Peer__Transfer *t);
/* Sends the other node a message about the batch: take, given or keep. False: out of memory. */
bool handoff__tell(struct handoffs *hs, struct handoff *h, enum peer_method method,
                   const ProtobufCMessage *payload);

/* ---- vouch.c ---- */

/* Asks the giver whether the batch is its own, unless that is being asked. */
void vouch__ask(struct handoffs *hs, struct incoming *in);
/* Returns whether what was said of the batch comes from its giver, by the token. If not, the giver
 * is asked, and will say it again. */
bool vouch__is_true(struct handoffs *hs, struct incoming *in, uint64_t token);

/* ---- incoming.c ---- */

/* Changes an incoming batch's phase; there is no other way. */
void incoming__move(struct incoming *in, enum incoming_phase phase);
struct troupe_bytes transfer_bytes(ProtobufCBinaryData data);
/* Returns whether the message names a giver. */
bool incoming__is_valid(const Troupe__Peer__Transfer *t);
/* Returns the batch that a message is about; NULL: there is none. */
struct incoming *incoming__find(struct handoffs *hs, const Troupe__Peer__Transfer *t);
struct incoming *incoming__of(struct handoffs *hs, uint32_t node, uint64_t from_generation,
                              uint64_t number);
/* Returns a free place; NULL: too many batches are coming. */
struct incoming *incoming__place(struct handoffs *hs);
/* Returns whether the partition is among those of the batch. */
bool incoming__has(const struct incoming *in, uint32_t partition_id);
bool incoming__is_whole(const struct incoming *in);
/* Frees the place. What has come of the batch is dropped, but for partitions that are ours now. */
void incoming__forget(struct handoffs *hs, struct incoming *in);
/* Returns a batch that is to bring this partition; NULL: there is none. */
struct incoming *incoming__bringing(struct handoffs *hs, uint32_t partition_id);
/* Asks the store for the outcome, if the batch has come whole: the giver will not tell it. */
void incoming__orphan(struct handoffs *hs, struct incoming *in);
/* Does what is due: batches whose giver is silent, and orphans that the store has judged. */
void incoming__tick(struct handoffs *hs);

#endif
