/* On whose behalf a message is sent: a caller (troupe/caller.h) as one run of bytes. Letters, plans
 * and calls between nodes all bear it in this form, and a handler reads it where it lies:
 *
 *     proof (1 byte), name, 0, through, 0, claims, 0
 *
 * No bytes: nobody. With TROUPE_PROOF_SECRET the name is empty. A newer program may add bytes
 * behind these. Pure. */
#ifndef TROUPE_PROTO_BEHALF_H
#define TROUPE_PROTO_BEHALF_H

#include "proto/rpc.h"
#include "troupe/caller.h"

enum {
    BEHALF_BYTES_MAX = 1 + 2 * (RPC_CALLER_BYTES_MAX + 1) + RPC_CLAIMS_BYTES_MAX + 1,
    BEHALF_READ_BYTES_MAX = 2048, /* with what a newer program adds */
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
/* Returns bytes of the wire or the store if they are behalf_write's, else none. */
struct troupe_bytes behalf_checked(struct troupe_bytes behalf);
/* Returns the word for a proof; "unknown" for one of a newer program. */
const char *behalf_proof_word(enum troupe_proof proof);

/* Copies who has made a request into one that is sent on for it. False: the arena is full. */
bool behalf_pass_on(struct arena *arena, const struct rpc_request *from, struct rpc_request *to);

#endif
