/* The result of a call: the gRPC status codes, with their names and numbers
 * (https://grpc.io/docs/guides/status-codes/). A status other than OK comes with a message that
 * says what the caller can do. */
#ifndef TROUPE_STATUS_H
#define TROUPE_STATUS_H

#include "troupe/bytes.h"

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

/* The reasons for which a call fails. docs/reference/errors.md explains each. */
#define TROUPE_REASON_MAP(X)                                                                       \
    X(APPLICATION, 1)                                                                              \
    X(NODE, 2)                                                                                     \
    X(NO_KIND, 3)                                                                                  \
    X(NO_METHOD, 4)                                                                                \
    X(AWAITS_DEPLOY, 5)                                                                            \
    X(ISOLATED, 6)                                                                                 \
    X(REQUEST_ID_RANGE, 7)                                                                         \
    X(RETRY_SAME_ID, 8)                                                                            \
    X(FAULT, 9)                                                                                    \
    X(TIME_LIMIT, 10)                                                                              \
    X(CONSTRAINT, 11)                                                                              \
    X(BUSY, 12)

enum troupe_reason {
    TROUPE_REASON_NONE = 0, /* no node has reported an error */
#define X(name, number) TROUPE_REASON_##name = number,
    TROUPE_REASON_MAP(X)
#undef X
};

enum { TROUPE_REASON_COUNT = 13 };

/* Returns the reason's name as a static string, such as "APPLICATION", or "NONE" if unknown. */
__attribute__((visibility("default"))) const char *troupe_reason_name(int reason);

enum troupe_execution {
    TROUPE_EXECUTION_NONE = 0, /* no node has reported an error */
    TROUPE_NOT_STARTED = 1,    /* this attempt of the call has had no effect */
    TROUPE_MAY_HAVE_RUN = 2,
};

enum { TROUPE_CODE_BYTES_MAX = 64, TROUPE_DATA_BYTES_MAX = 2048 };

/* The fields of an error. Decide by these and by the status, never by the message. A field that
 * does not apply is empty. */
struct troupe_cause {
    enum troupe_reason reason;
    enum troupe_execution execution;
    struct troupe_bytes refused_by; /* the KIND/ID of the entity that refused a transaction */
    struct troupe_bytes error_id;   /* for an end user: the node's log has the hidden message */
    /* With TROUPE_REASON_APPLICATION: the handler's own code, its data as JSON, and its sentence
     * without the node's additions. */
    struct troupe_bytes code, data, message;
};

/* Ack levels: the durability of a change when the reply is sent. The caller requests a minimum, and
 * the reply reports the level reached. See docs/guarantees.md. */
enum troupe_ack {
    TROUPE_ACK_MEMORY = 0,  /* in the owner's memory and trail (journal) */
    TROUPE_ACK_REPLICA = 1, /* survives the owner's machine: met and reported as DURABLE */
    TROUPE_ACK_DURABLE = 2, /* committed in the store */
};

#ifdef __cplusplus
}
#endif

#endif
