/* The result of a call: the gRPC status codes, with their names and numbers
 * (https://grpc.io/docs/guides/status-codes/). A status other than OK comes with a message that
 * says what the caller can do. */
#ifndef TROUPE_STATUS_H
#define TROUPE_STATUS_H

#ifdef __cplusplus
extern "C" {
#endif

#define TROUPE_STATUS_MAP(X)                                                                       \
    X(OK, 0, "done")                                                                               \
    X(CANCELLED, 1, "cancelled by the caller")                                                     \
    X(UNKNOWN, 2, "unknown outcome: the call may or may not have been executed")                   \
    X(INVALID_ARGUMENT, 3, "invalid request")                                                      \
    X(DEADLINE_EXCEEDED, 4, "deadline exceeded")                                                   \
    X(NOT_FOUND, 5, "not found")                                                                   \
    X(ALREADY_EXISTS, 6, "already exists")                                                         \
    X(PERMISSION_DENIED, 7, "not allowed")                                                         \
    X(RESOURCE_EXHAUSTED, 8, "a limit was reached")                                                \
    X(FAILED_PRECONDITION, 9, "not allowed in the current state")                                  \
    X(ABORTED, 10, "aborted by a concurrent operation: retry")                                     \
    X(OUT_OF_RANGE, 11, "outside the valid range")                                                 \
    X(UNIMPLEMENTED, 12, "no such method")                                                         \
    X(INTERNAL, 13, "internal error")                                                              \
    X(UNAVAILABLE, 14, "temporarily unavailable: retry later")                                     \
    X(DATA_LOSS, 15, "data is lost or corrupt")                                                    \
    X(UNAUTHENTICATED, 16, "authentication required")

enum troupe_status {
#define X(name, number, text) TROUPE_##name = number,
    TROUPE_STATUS_MAP(X)
#undef X
};

enum { TROUPE_STATUS_COUNT = 17 };

/* Returns the status name as a static string, such as "NOT_FOUND", or "STATUS?" if unknown. */
__attribute__((visibility("default"))) const char *troupe_status_name(int status);

/* Ack levels: the durability of a change when the reply is sent. The caller requests a minimum, and
 * the reply reports the level reached. REPLICA falls back to DURABLE if no backup node can confirm.
 * See docs/guarantees.md. */
enum troupe_ack {
    TROUPE_ACK_MEMORY = 0,  /* in the owner's memory and trail (journal) */
    TROUPE_ACK_REPLICA = 1, /* also in a backup node's memory */
    TROUPE_ACK_DURABLE = 2, /* committed in the store */
};

#ifdef __cplusplus
}
#endif

#endif
