/* On whose behalf a message is sent: a caller (troupe/caller.h) as one run of bytes. Letters, plans
 * and calls between nodes all bear it in this form, and a handler reads it where it lies:
 *
 *     identity:      proof (1 byte), name, 0, through, 0, claims, 0
 *     binding:       'p', bypassed kinds, 0
 *     passed roles:  kind, 0, id, 0, roles, 0, parent's kind, 0, parent's id, 0   (repeated)
 *
 * No bytes: nobody. With TROUPE_PROOF_SECRET the name is empty.
 *
 * The *binding* makes the rules of policies apply to the calls that entities make for this caller.
 * A caller with `$bypass` has none, and neither has work that Troupe 0.5 stored. An anonymous
 * client has a binding after an empty identity, which tells it from work without a caller.
 *
 * *Passed roles* are the caller's own roles in entities that wait for the call, and so could not
 * answer $roles. They are never stored. Pure. */
#ifndef TROUPE_PROTO_BEHALF_H
#define TROUPE_PROTO_BEHALF_H

#include "proto/rpc.h"
#include "troupe/caller.h"

enum {
    BEHALF_KINDS_BYTES_MAX = 400, /* of the bypassed kinds */
    BEHALF_BYTES_MAX =
        1 + 2 * (RPC_CALLER_BYTES_MAX + 1) + RPC_CLAIMS_BYTES_MAX + 1 + BEHALF_KINDS_BYTES_MAX + 2,
    BEHALF_READ_BYTES_MAX = 16384, /* with passed roles */
};

/* Returns whether the request's caller has proved something. */
static inline bool behalf_has_caller(const struct rpc_request *rpc)
{
    return rpc->caller.len > 0 && rpc->proof != TROUPE_PROOF_NONE;
}

/* Writes the request's caller into `room`, and returns those bytes. None: there is no caller, or a
 * part of him is too long, or holds a 0. */
struct troupe_bytes behalf_write(const struct rpc_request *rpc, uint8_t room[BEHALF_BYTES_MAX]);
/* Returns the caller, whose texts point into the bytes, with on_behalf set. Bytes that are none of
 * behalf_write's give nobody. */
struct troupe_caller behalf_read(struct troupe_bytes behalf);
/* Returns bytes of the wire or the store if they have the form above, else none. */
struct troupe_bytes behalf_checked(struct troupe_bytes behalf);
/* Returns whether valid bytes have a caller who is not anonymous. */
static inline bool behalf_is_identified(struct troupe_bytes behalf)
{
    return behalf.len > 0 && behalf.data[0] != TROUPE_PROOF_NONE;
}
/* Returns the word for a proof; "unknown" for one of a newer program. */
const char *behalf_proof_word(enum troupe_proof proof);

/* ---- policies ---- */

/* Appends a binding to the `len` bytes that behalf_write has left in `room`, and returns the whole.
 * `bypassed` lists the kinds whose policies do not apply, separated by spaces. */
struct troupe_bytes behalf_bind(uint8_t room[BEHALF_BYTES_MAX], size_t len,
                                struct troupe_bytes bypassed);
/* Returns whether the rules of this kind apply to the caller. */
bool behalf_is_bound(struct troupe_bytes behalf, struct troupe_bytes kind);
/* Return the first bytes: the identity alone, or all but the passed roles. */
struct troupe_bytes behalf_identity(struct troupe_bytes behalf);
struct troupe_bytes behalf_without_roles(struct troupe_bytes behalf);

/* A caller's own roles in one entity. No part may contain a 0. */
struct passed_roles {
    struct troupe_bytes kind, id;
    struct troupe_bytes roles;                  /* behalf_find_roles terminates them */
    struct troupe_bytes parent_kind, parent_id; /* empty: no parent */
};

/* Returns a copy in the arena with these roles added. Returns `behalf` itself if it has no binding,
 * or there is no room. */
struct troupe_bytes behalf_add_roles(struct arena *arena, struct troupe_bytes behalf,
                                     const struct passed_roles *roles);
/* Returns whether the entity's roles were passed. The result points into `behalf`. */
bool behalf_find_roles(struct troupe_bytes behalf, struct troupe_bytes kind, struct troupe_bytes id,
                       struct passed_roles *found);

/* ---- forwarding ---- */

/* Copies who has made a request into one that is sent on for it. False: the arena is full. */
bool behalf_pass_on(struct arena *arena, const struct rpc_request *from, struct rpc_request *to);

#endif
