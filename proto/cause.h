/* The cause of an error: the fields that programs read, while people read the message. See struct
 * troupe_cause, and the message Cause in rpc.proto.
 *
 * Inside a node a cause travels encoded, next to the status and the message. It is empty if the
 * error was stored without one. No code derives a cause from the message. Pure. */
#ifndef TROUPE_PROTO_CAUSE_H
#define TROUPE_PROTO_CAUSE_H

#include "common/base/arena.h"
#include "proto/json/scan.h"
#include "proto/json/text.h"
#include "troupe/status.h"

enum {
    ERROR_TEXT_BYTES = 512, /* of a message that a node makes, with its NUL */
    CAUSE_BYTES_MAX = 3200,
};

struct rpc_error {
    enum troupe_status status;
    struct troupe_bytes text;
    struct troupe_bytes cause; /* encoded */
};

/* Returns an encoded cause without further fields. The bytes are static. */
struct troupe_bytes cause_plain(enum troupe_reason reason, enum troupe_execution execution);
#define NOT_STARTED(reason)  cause_plain(TROUPE_REASON_##reason, TROUPE_NOT_STARTED)
#define MAY_HAVE_RUN(reason) cause_plain(TROUPE_REASON_##reason, TROUPE_MAY_HAVE_RUN)

/* Returns an error of the node that makes no promise about execution. `text` is not copied. */
static inline struct rpc_error node_error(enum troupe_status status, const char *text)
{
    return (struct rpc_error){status, troupe_bytes_of(text), MAY_HAVE_RUN(NODE)};
}

/* Decodes an error's cause. The fields point into the error. A cause that is empty, malformed or
 * past a limit gives NODE and MAY_HAVE_RUN. */
struct troupe_cause cause_of(struct rpc_error error);
/* Encodes the cause of an error with the message `text`. The fields must be within their limits. If
 * the arena is full, the result has only the reason and the execution. */
struct troupe_bytes cause_encode(struct arena *arena, const struct troupe_cause *cause,
                                 struct troupe_bytes text);
/* Like cause_encode, without an arena. */
struct troupe_bytes cause_encode_into(uint8_t room[CAUSE_BYTES_MAX],
                                      const struct troupe_cause *cause, struct troupe_bytes text);
/* Copies an error into the arena; its text then ends with a NUL. If the arena is full, the copy
 * keeps the status, the reason and the execution, and its text says so. */
struct rpc_error error_copy(struct arena *arena, struct rpc_error error);

/* Return whether the application's code and data are valid and within their limits, or empty. */
bool cause_code_is_valid(struct troupe_bytes code);
bool cause_data_is_valid(struct troupe_bytes data);

/* Returns whether the called entity's node has this reason, rather than a participant's node. */
static inline bool cause_is_own(const struct troupe_cause *cause, enum troupe_reason reason)
{
    return cause->reason == reason && cause->refused_by.len == 0;
}

/* Returns whether the message may tell of the application's code or of the cluster's machines. */
bool cause_is_private(enum troupe_status status, const struct troupe_cause *cause);

/* ---- the stored form: the text, a NUL and the cause. Data before 0.5 has only the text. ---- */

size_t error_stored_size(struct rpc_error error);
void error_store(struct rpc_error error, uint8_t *out);
/* The result points into `stored`. */
struct rpc_error error_from_stored(enum troupe_status status, struct troupe_bytes stored);

/* ---- JSON (cause_json.c): see docs/reference/errors.md ---- */

/* Writes the members of the JSON form, separated by commas, without braces. */
void cause_put_members(struct json_text *t, const struct troupe_cause *cause);
/* Reads the JSON form as a worker sends it. The code and the data are not checked against their
 * limits. Returns false if the value is not such an object. */
bool cause_scan(struct json_scan *s, struct arena *arena, struct troupe_cause *cause);

#endif
